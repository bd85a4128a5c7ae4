//! Tests `scripts/demo`: a tracker and three users in panes of tmux.

use std::os::unix::fs::symlink;
use std::path::Path;

use crate::background::one_line;
use crate::harness::TestWorld;
use crate::process::{path_of, program};
use crate::tmux::Tmux;

const DEMO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/demo");

#[test]
#[cfg_attr(not(has_tmux), ignore = "needs tmux")]
fn the_demo_shows_three_users_side_by_side() {
    let world = TestWorld::new();
    let mut tmux = Tmux::new(&world);
    let mut demo = tmux.command(DEMO);
    let node = program("node");
    demo.arg("--programs").arg(Path::new(node.get_program()).parent().unwrap()).arg("total");
    let started = demo.env("DEMO_DETACHED", "1").output().unwrap();
    assert!(started.status.success(), "{}", String::from_utf8_lossy(&started.stderr));
    tmux.session = String::from_utf8_lossy(&started.stdout).trim().to_owned();
    for pane in 1..=3 {
        tmux.shows(pane, "(3 here)");
    }
    tmux.press(1, &["hello from a pane", "Enter"]);
    for pane in 2..=3 {
        tmux.shows(pane, "ann: hello from a pane");
    }
    tmux.shows(0, "cleo has joined");
}

#[test]
#[cfg_attr(not(has_tmux), ignore = "needs tmux")]
fn the_demo_names_a_program_that_is_missing_or_fails() {
    let world = TestWorld::new();
    let tmux = Tmux::new(&world);
    let programs = world.data("programs");
    std::fs::create_dir(&programs).unwrap();
    let failure = || {
        let mut demo = tmux.command(DEMO);
        demo.args(["--programs", "programs"]).current_dir(world.data(""));
        one_line(world.run("demo", demo.env("DEMO_DETACHED", "1")).ended(), 1)
    };
    assert_eq!(failure(), "scripts/demo: there is no program tracker in programs");
    // A node refuses the options of a tracker.
    symlink(path_of("node"), programs.join("tracker")).unwrap();
    assert_eq!(failure(), "scripts/demo: there is no program node in programs");
    symlink(path_of("node"), programs.join("node")).unwrap();
    let said = failure();
    assert!(said.contains("the tracker did not start: ") && said.contains("--listen"), "{said}");
}
