//! Takes the README's walk with real programs: a tracker, and two nodes that show one order.

#![allow(clippy::unwrap_used, reason = "a setup that fails is a test that fails")]

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use serde_json::Value;

/// The time after which a test stops waiting. Anything expected comes much sooner.
const PATIENCE: Duration = Duration::from_secs(60);

/// A running program, which is killed when this value is dropped.
struct Program {
    child: Child,
    lines: Receiver<String>,
}

impl Program {
    /// Starts a program that knows nothing of the user who runs the tests.
    fn start(path: &str, arguments: &[&str], home: &Path) -> Program {
        let mut command = Command::new(path);
        for (variable, _) in std::env::vars().filter(|(name, _)| name.starts_with("DECURY_")) {
            command.env_remove(variable);
        }
        command.env("XDG_CONFIG_HOME", home).env("XDG_STATE_HOME", home);
        let mut child = command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = channel();
        thread::spawn(move || output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Program { child, lines }
    }

    fn type_line(&mut self, line: &str) {
        writeln!(self.child.stdin.as_mut().unwrap(), "{line}").unwrap();
    }

    fn next_line(&self) -> String {
        self.lines.recv_timeout(PATIENCE).unwrap()
    }

    /// Skips to the next event of JSON mode that fits.
    fn until(&self, fits: impl Fn(&Value) -> bool) -> Value {
        loop {
            let event = serde_json::from_str(&self.next_line()).unwrap();
            if fits(&event) {
                return event;
            }
        }
    }

    fn next_text(&self) -> String {
        let message = self.until(|event| event["event"] == "message");
        message["text"].as_str().unwrap().to_owned()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

#[test]
fn two_nodes_meet_through_a_tracker_and_show_one_order() {
    let home = tempfile::tempdir().unwrap();
    let arguments = ["tracker", "--listen", "127.0.0.1:0", "--data", ":memory:"];
    let tracker = Program::start(env!("CARGO_BIN_EXE_decury"), &arguments, home.path());
    let greeting = tracker.next_line();
    let address = greeting.strip_prefix("listening on ").unwrap();

    let mut nodes = ["ann", "bob"].map(|name| {
        let arguments = ["--name", name, "--tracker", address, "--bind", "127.0.0.1:0", "--ui", "json"];
        Program::start(env!("CARGO_BIN_EXE_node"), &arguments, home.path())
    });
    for node in &mut nodes {
        node.type_line("!j vote total");
    }
    for node in &mut nodes {
        node.until(|event| event["members"].as_array().is_some_and(|members| members.len() == 2));
        // With this delay, each node has its own line long before the other one's.
        node.type_line("!fault delay=200ms");
    }
    nodes[0].type_line("tea");
    nodes[1].type_line("coffee");

    let [at_ann, at_bob] = nodes.each_ref().map(|node| [node.next_text(), node.next_text()]);
    assert_eq!(at_ann, at_bob);
    assert!(at_ann == ["tea", "coffee"] || at_ann == ["coffee", "tea"], "{at_ann:?}");
}
