//! `decury send --lines` keeps each line until a disk has it.

use std::io::Write as _;
use std::process::Stdio;
use std::thread;

use crate::background::{Ann, WAIT};
use crate::harness::{RunningNode, TestWorld};
use crate::process;

/// Returns the texts in a member's history of the group.
fn history(world: &TestWorld, member: &mut RunningNode) -> Vec<String> {
    let path = world.data("export.json");
    _ = std::fs::remove_file(&path);
    let line = member.types(&format!("!export json {}", path.display()));
    member.answer(line);
    let export: serde_json::Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    let messages = export["messages"].as_array().unwrap().iter();
    messages
        .filter_map(|message| message["text"].as_str()?.strip_prefix("line "))
        .map(str::to_owned)
        .collect()
}

/// Many lines are equal, since those are the hardest to tell apart after a kill.
fn posts_through(restarts: usize, count: usize) {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let mut bob = ann.meets_bob(&tracker);
    let expected = Vec::from_iter((0..count).map(|number| (number / 3).to_string()));
    let mut send = ann.command(&["send", WAIT, "lobby", "--lines"]).stdin(Stdio::piped()).spawn().unwrap();
    let mut input = send.stdin.take().unwrap();
    for (round, part) in expected.chunks(count / restarts).enumerate() {
        let lines = String::from_iter(part.iter().map(|text| format!("line {text}\n")));
        let early: usize = part[part.len() / 4].parse().unwrap();
        thread::scope(|scope| {
            scope.spawn(|| input.write_all(lines.as_bytes()).unwrap());
            process::wait_until("some of these lines", || {
                let last = ann.texts("lobby", 1).pop().unwrap_or_default();
                last.strip_prefix("line ").is_some_and(|number| number.parse::<usize>().unwrap() >= early)
            });
            if round % 2 == 0 {
                let node = ann.pid();
                process::signal(node, "KILL");
                process::wait_for_end(node);
            } else {
                ann.runs(&["stop"], 0);
            }
            ann.runs(&["start"], 0);
        });
    }
    drop(input);
    assert!(send.wait().unwrap().success());
    process::wait_until("all lines at Bob", || history(&world, &mut bob).len() >= count);
    let had = history(&world, &mut bob);
    let difference = had.iter().zip(&expected).position(|(had, expected)| had != expected);
    assert_eq!((had.len(), difference), (count, None));
}

#[test]
fn lines_arrive_once_and_in_order_through_stops_and_kills() {
    posts_through(4, 2_400);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_hundred_thousand_lines_arrive_once_and_in_order_through_ten_stops_and_kills() {
    posts_through(10, 100_000);
}

#[test]
fn a_pipe_starts_a_node_for_its_next_line_and_gives_way_to_start() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let bob = ann.meets_bob(&tracker);
    let mut send = ann.begins(&["send", WAIT, "lobby", "--lines"]);
    send.types("one");
    bob.hears("lobby", "ann", "one");
    ann.runs(&["stop"], 0);
    send.types("two");
    bob.event("the second line", |event| event["text"] == "two");
    let temporary = ann.pid();
    ann.runs(&["start"], 0);
    assert_ne!(ann.pid(), temporary);
    send.types("three");
    send.close_input();
    assert_eq!(send.ended().code, Some(0));
    assert_eq!(ann.texts("lobby", 9), ["one", "two", "three"]);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_pipe_waits_for_room_while_its_receiver_is_away_and_says_so_once() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let start_bob =
        || world.decury("bob", &["--name", "bob", "--tracker", &tracker.address, "--join", "lobby"]);
    ann.runs(&["start", "--join", "lobby"], 0);
    let mut bob = start_bob();
    bob.sees("lobby", &["ann", "bob"]);
    bob.types("!q");
    bob.ended();

    let mut send = ann.begins(&["send", WAIT, "@bob", "--lines"]);
    send.counts(1..=1_100);
    send.close_input();
    send.says("when there is room");
    let bob = start_bob();
    let end = send.ended();
    assert_eq!((end.code, end.said.errors.len()), (Some(0), 1));
    bob.event("the last line", |event| event["text"] == "decury 1100");
    let texts = bob.until("his events", |said| {
        let private = said.lines.iter().filter(|event| event["event"] == "private");
        Some(Vec::from_iter(private.map(|event| event["text"].as_str().unwrap().to_owned())))
    });
    assert_eq!(texts, Vec::from_iter((1..=1_100).map(|number| format!("decury {number}"))));
}
