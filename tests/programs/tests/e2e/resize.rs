//! Tests a window that changes its size while a user types a long line: no received message disappears.

use std::time::{Duration, Instant};

use rustix::fs::{Mode, OFlags};
use rustix::termios::tcgetwinsize;

use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::process::{PATIENCE, program};
use crate::tmux::Tmux;

/// Ann, who types in a window with a shell, and bob, who talks to her.
struct Window {
    tmux: Tmux,
    bob: RunningNode,
    /// The rows with bob's messages.
    said: Vec<String>,
}

impl Window {
    fn open(world: &TestWorld, tracker: &RunningTracker) -> Window {
        let mut tmux = Tmux::new(world);
        let bob = world.node("bob", &["--tracker", &tracker.address, "--join", "lobby"]);
        tmux.session = "ann".to_owned();
        let session = ["-f", "/dev/null", "new-session", "-d", "-s", "ann", "-x", "40", "-y", "24"];
        tmux.says(&[&session[..], &["bash", "--norc", "--noprofile", "-i"]].concat());
        let (node, data) = (program("node"), world.data("ann"));
        let options = format!("--name ann --bind 127.0.0.1:0 --join lobby --tracker {}", tracker.address);
        let command = format!("{} {options} --data {}", node.get_program().display(), data.display());
        tmux.press(0, &[&command, "Enter"]);
        bob.sees("lobby", &["ann", "bob"]);
        tmux.shows(0, "lobby>");
        let mut window = Window { tmux, bob, said: Vec::new() };
        (1..=9).for_each(|number| window.bob_says(&format!("number {number}")));
        window
    }

    fn resize(&self, columns: &str, rows: &str) {
        self.tmux.says(&["resize-window", "-t", "ann", "-x", columns, "-y", rows]);
        // tmux passes a new size on with a delay.
        let terminal = self.tmux.says(&["display-message", "-p", "-t", "ann", "#{pane_tty}"]);
        let terminal =
            rustix::fs::open(terminal.trim(), OFlags::RDONLY | OFlags::NOCTTY, Mode::empty()).unwrap();
        let deadline = Instant::now() + PATIENCE;
        loop {
            let size = tcgetwinsize(&terminal).unwrap();
            if size.ws_col.to_string() == columns && size.ws_row.to_string() == rows {
                return;
            }
            assert!(Instant::now() < deadline, "the terminal keeps its size: {size:?}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Sends a message from bob, and checks that ann's window shows it and all earlier ones.
    fn bob_says(&mut self, text: &str) {
        self.bob.types(text);
        let row = format!("#lobby bob: {text}\n");
        let screen = self.tmux.shows(0, &row);
        self.said.push(row);
        let lost: Vec<&String> = self.said.iter().filter(|row| !screen.contains(*row)).collect();
        assert!(lost.is_empty(), "lost {lost:?}:\n{screen}");
    }
}

#[test]
#[cfg_attr(not(has_tmux), ignore = "needs tmux")]
fn messages_above_a_long_line_survive_every_change_of_the_window() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut window = Window::open(&world, &tracker);
    window.tmux.press(0, &[&("long line ".repeat(20) + "%")]);
    window.tmux.shows(0, "%");
    // With the cursor at the line's beginning, the terminal may remove the rows below it.
    for key in ["End", "Home"] {
        window.tmux.press(0, &[key]);
        for (columns, rows) in [("100", "24"), ("40", "24"), ("40", "9"), ("130", "24"), ("25", "24")] {
            window.resize(columns, rows);
            window.tmux.press(0, &["x"]);
            window.bob_says(&format!("{columns} columns, {rows} rows, {key}"));
        }
    }
}

#[test]
#[cfg_attr(not(has_tmux), ignore = "needs tmux")]
fn messages_above_a_long_line_survive_a_change_of_the_window_while_the_node_is_stopped() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut window = Window::open(&world, &tracker);
    window.tmux.press(0, &[&("long line ".repeat(20) + "%")]);
    window.tmux.shows(0, "%");
    for (round, columns) in ["150", "40", "150"].into_iter().enumerate() {
        window.tmux.press(0, &["C-z"]);
        window.tmux.runs(0, "bash");
        window.tmux.press(0, &[&format!("echo stopped $(({round} + 1)) times"), "Enter"]);
        window.tmux.shows(0, &format!("stopped {} times", round + 1));
        window.resize(columns, "24");
        window.tmux.press(0, &["fg", "Enter"]);
        window.tmux.press(0, &[&format!("round{round}")]);
        window.tmux.shows(0, &format!("round{round}"));
        window.bob_says(&format!("{columns} columns"));
    }
}
