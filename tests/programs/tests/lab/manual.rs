//! The chats of the README and the guide, one after another, as a reader tries them on the same computers.

use crate::harness::RunningNode;
use crate::hosts::TestLab;
use crate::process::program;

/// All tests in this file.
pub(crate) const ALL: &[(&str, fn())] = &[("the_chats_work_in_sequence_with_the_same_homes", in_sequence)];

const PAGES: [&str; 2] =
    [include_str!("../../../../README.md"), include_str!("../../../../docs/guide/networks.md")];
const FIRST_CHAT: &str = include_str!("../../../../docs/guide/first-chat.md");
/// What the guide writes for the address of Ann's computer.
const ANNS_ADDRESS: &str = "192.0.2.7";

/// A command of the manual.
struct Shown {
    program: &'static str,
    arguments: Vec<&'static str>,
    /// The host on which the reader runs it.
    host: &'static str,
}

impl Shown {
    fn parse(line: &'static str) -> Option<Shown> {
        let line = line.strip_prefix("cargo run --bin ")?;
        let (command, comment) = line.split_once('#').unwrap_or((line, ""));
        let mut words = command.split_whitespace().filter(|word| *word != "--");
        let host = if comment.contains("the other") { "bob" } else { "ann" };
        Some(Shown { program: words.next()?, arguments: words.collect(), host })
    }

    fn begins_a_chat(&self) -> bool {
        self.program != "node" || self.arguments.iter().any(|word| word.starts_with("--host"))
    }

    fn user(&self) -> &'static str {
        self.arguments.iter().skip_while(|word| **word != "--name").nth(1).unwrap()
    }

    fn start(&self, lab: &TestLab) -> RunningNode {
        let address = lab.address("ann", 0);
        let ip = address.strip_suffix(":0").unwrap();
        let mut command = program(self.program);
        command.args(self.arguments.iter().map(|word| word.replace(ANNS_ADDRESS, ip)));
        command.env("XDG_STATE_HOME", lab.path(self.host)).env("BROWSER", "true");
        if self.program == "node" {
            command.env("DECURY_UI", "json");
        }
        lab.world.run(self.program, &mut lab.at(self.host, command))
    }
}

fn in_sequence() {
    let lab = TestLab::new(2);
    let commands = Vec::from_iter(PAGES.iter().flat_map(|page| page.lines()).filter_map(Shown::parse));
    let chats = Vec::from_iter(commands.chunk_by(|_, next| !next.begins_a_chat()));
    assert_eq!(chats.iter().map(|chat| chat.len()).collect::<Vec<_>>(), [2, 3, 1, 2]);
    for (number, chat) in chats.into_iter().enumerate() {
        match chat {
            [open] if open.program == "decury" => open_and_stop(&lab, open),
            [tracker, nodes @ ..] if tracker.program == "tracker" => {
                let mut tracker = tracker.start(&lab);
                tracker.event("its address", |_| true);
                talk(&lab, nodes, number);
                tracker.signal("INT");
                tracker.ended();
            }
            nodes => talk(&lab, nodes, number),
        }
    }

    assert!(FIRST_CHAT.contains("`decury open --name bob`"));
    open_and_stop(&lab, &Shown { program: "decury", arguments: vec!["open", "--name", "bob"], host: "ann" });
}

fn talk(lab: &TestLab, commands: &[Shown], number: usize) {
    let users = Vec::from_iter(commands.iter().map(Shown::user));
    let mut nodes = Vec::new();
    for command in commands {
        let mut node = command.start(lab);
        node.signs_in();
        if !command.arguments.contains(&"--join") {
            node.types("!j lobby");
        }
        nodes.push(node);
    }
    let text = format!("chat {number}");
    for node in &mut nodes {
        node.sees("lobby", &users);
        node.types(&text);
    }
    for node in &nodes {
        for user in &users {
            node.hears("lobby", user, &text);
        }
    }
    for mut node in nodes.into_iter().rev() {
        node.types("!q");
        assert_eq!(node.ended().code, Some(0));
    }
}

fn open_and_stop(lab: &TestLab, open: &Shown) {
    let opened = open.start(lab).ended();
    let arguments = [&open.arguments[1..], &["stop"]].concat();
    let stopped = Shown { arguments, ..*open }.start(lab).ended();
    assert_eq!((opened.code, stopped.code), (Some(0), Some(0)));
}
