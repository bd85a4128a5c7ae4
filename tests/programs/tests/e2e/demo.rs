//! Tests `scripts/demo`: a tracker and three users in panes of tmux.

use std::path::Path;

use crate::harness::TestWorld;
use crate::process::program;
use crate::tmux::Tmux;

#[test]
#[cfg_attr(not(has_tmux), ignore = "needs tmux")]
fn the_demo_shows_three_users_side_by_side() {
    let world = TestWorld::new();
    let mut tmux = Tmux::new(&world);
    let mut demo = tmux.command(concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/demo"));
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
}
