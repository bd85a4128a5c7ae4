//! Tests of scripts as people write and save them: no text reaches a group that it was not meant for.

use std::cell::RefCell;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::Value;

use crate::node_program::run::{NodeProgram, ProgramDir};

const ALONE: [&str; 3] = ["--no-tracker", "--join", "lobby"];

/// Runs a script, and returns all events.
fn run(script: &[u8], arguments: &[&str]) -> Vec<Value> {
    let mut node = NodeProgram::start("ann", &[&ALONE, arguments].concat());
    node.type_bytes(script);
    let ended = node.ended();
    let is_refusal = |event: &Value| {
        ["no_current_group", "no_such_user", "looks_like_command"].iter().any(|code| event["code"] == *code)
    };
    assert_eq!(ended.code(), Some(i32::from(ended.events.iter().any(is_refusal))), "{}", ended.stderr);
    ended.events
}

/// Returns the messages and the errors of a script.
fn outcome(script: &[u8]) -> Vec<String> {
    let brief = |event: &Value| match event["event"].as_str()? {
        "message" => Some(format!("#{} {}", event["group"].as_str()?, event["text"].as_str()?)),
        "error" => Some(format!("{} {}", event["re"], event["code"].as_str()?)),
        _ => None,
    };
    run(script, &["--data", ":memory:"]).iter().filter_map(brief).collect()
}

/// Returns the first answer to a line. It may have overtaken that to an earlier line.
fn answer(node: &mut NodeProgram, line: u64) -> Value {
    let earlier = node.events().iter().find(|event| event["re"] == line).cloned();
    earlier.unwrap_or_else(|| node.answer(line))
}

fn notice<'a>(events: &'a [Value], kind: &str) -> Option<&'a Value> {
    events.iter().find(|event| event["kind"] == kind)
}

#[test]
fn a_script_means_the_same_however_it_is_saved() {
    let script = "\u{feff}!j ops\r\ngrüße\r\n";
    let utf16: Vec<u8> = script.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for saved in [script.as_bytes(), &utf16, script.replace('\n', "").as_bytes()] {
        assert_eq!(outcome(saved), ["#ops grüße"], "{saved:?}");
    }
    let utf32: Vec<u8> = script.chars().flat_map(|c| u32::from(c).to_le_bytes()).collect();
    for saved in [&utf16[2..], &utf32] {
        let mut node = NodeProgram::start("ann", &ALONE);
        node.type_bytes(saved);
        let ended = node.ended();
        assert_eq!(ended.code(), Some(1));
        assert_eq!(ended.stderr.matches("UTF-16 without a byte order mark").count(), 1, "{}", ended.stderr);
        assert!(ended.events.iter().all(|event| event["event"] != "message"));
    }
}

#[test]
fn a_line_that_is_not_meant_for_the_group_does_not_reach_it() {
    assert_eq!(outcome(b"!j my team\nfor my team only\n"), ["#my-team for my team only"]);
    assert_eq!(outcome(b"!j team totl\nfor my team only\n"), ["1 bad_command", "2 no_current_group"]);
    assert_eq!(outcome(b"\xef\xbb\xbf!p bob psst\n"), ["1 no_such_user"]);
    assert_eq!(outcome(b" !p bob psst\n  hello\n"), ["1 looks_like_command", "#lobby   hello"]);
}

#[test]
fn an_invitation_is_accepted_with_j_and_never_posted() {
    let mut ann = NodeProgram::start("ann", &["--no-tracker"]);
    ann.type_line("!j ops --secret\n!invite");
    let invitation = ann.wait_for("invite")["text"].as_str().unwrap().to_owned();
    let wrapped = format!("\"{}\r\n{}\"", &invitation[..60], &invitation[60..]);
    let mut bob = NodeProgram::start("bob", &ALONE);
    bob.type_bytes(format!("{wrapped}\nhello\n!j {wrapped}\nhello\n").as_bytes());
    assert_eq!(answer(&mut bob, 1)["code"], "looks_like_invitation");
    assert_eq!(answer(&mut bob, 3)["code"], "no_current_group");
    assert_eq!(answer(&mut bob, 6)["group"], "ops");
    assert_eq!(ann.wait_for("message")["text"], "hello");
    assert_eq!(bob.ended().last()["sent"], 1);
}

/// Returns lines that are meant as `!j` or `!w`, with any arguments.
fn changes_of_group() -> impl Strategy<Value = Vec<u8>> {
    let command = "[ \t\u{feff}\u{200b}]{0,2}(![jJwW]|/join|!switch|/goto|!create|!jion)";
    let word = "[a-z]{1,3}|[a-z]{41,55}|secret-[0-9a-f]{32}|Total|--secret|decury:AI[A-Z2-7]{0,40}|\\PC{1,8}";
    let words = prop::collection::vec(word, 0..4).prop_map(|words| words.join(" ").into_bytes());
    let bytes = prop::collection::vec(any::<u8>().prop_filter("one line", |byte| *byte != b'\n'), 0..12);
    let arguments = prop_oneof![12 => words, 3 => bytes, 1 => Just(vec![b'x'; 70_000])];
    (command, arguments).prop_map(|(command, arguments)| [command.as_bytes(), b" ", &arguments].concat())
}

#[test]
fn after_any_refused_join_or_switch_the_next_text_goes_nowhere() {
    let node = RefCell::new((NodeProgram::start("ann", &[&ALONE[..], &["--data", ":memory:"]].concat()), 0));
    let config =
        Config { cases: 300, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() };
    let checked = TestRunner::new(config).run(&changes_of_group(), |line| {
        let (node, lines) = &mut *node.borrow_mut();
        node.type_bytes(&[b"!w lobby\n", &line[..], b"\nfor the new group\n"].concat());
        *lines += 3;
        let [former, change, text] = [*lines - 2, *lines - 1, *lines].map(|line| answer(node, line));
        prop_assert_eq!(&former["group"], "lobby");
        match change["event"] == "error" {
            true => prop_assert_eq!(&text["event"], "error", "{}", change),
            false => prop_assert_eq!(&text["group"], &change["group"]),
        }
        Ok(())
    });
    checked.unwrap();
}

#[test]
fn an_export_has_the_lines_before_it_and_is_private() {
    for memory in [&[][..], &["--data", ":memory:"]] {
        let directory = ProgramDir::new();
        fs::create_dir(directory.path()).unwrap();
        let path = format!("{}/my log", directory.path());
        let events = run(format!("hi\n!export shiviz '{path}'\n").as_bytes(), memory);
        assert_eq!(notice(&events, "exported").unwrap()["count"], 1);
        let expected = "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\nann {\"ann\":1}\nhi\n";
        assert_eq!(fs::read_to_string(&path).unwrap(), expected);
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}

#[test]
fn an_export_from_memory_says_how_many_messages_it_lacks() {
    let directory = ProgramDir::new();
    fs::create_dir(directory.path()).unwrap();
    let lines = format!("{}\n", "x".repeat(60_000)).repeat(142);
    let script = format!("{lines}!export shiviz {}/log\n", directory.path());
    let events = run(script.as_bytes(), &["--data", ":memory:"]);
    let text = notice(&events, "exported").unwrap()["text"].as_str().unwrap();
    assert!(text.starts_with("wrote 139 messages, without 3 earlier ones"), "{text}");
}

#[test]
fn a_lower_history_limit_is_announced_before_it_deletes() {
    let data = ProgramDir::new();
    run(format!("{}\n", "x".repeat(60_000)).repeat(40).as_bytes(), &["--data", data.path()]);
    let lowered = || {
        let events = run(b"hi\n!h 100\n", &["--data", data.path(), "--history", "1M"]);
        let history = events.iter().find(|event| event["event"] == "history").unwrap();
        (notice(&events, "history_exceeded").is_some(), history["messages"].as_array().unwrap().len())
    };
    assert_eq!(lowered(), (true, 41));
    assert!(lowered().0);
    assert_eq!(lowered(), (false, 20));
}

#[test]
fn a_node_promises_no_storage_at_its_own_tracker() {
    let (mut node, _) = NodeProgram::hosting("ann", &["--join", "lobby"]);
    node.type_line("!keep lobby on");
    assert!(node.answer(1)["text"].as_str().unwrap().contains("ends with it"));
}
