//! Tests of invalid lines: each gets an answer, nothing is sent, and the next line is read.

mod scripts;

use crate::node_program::run::NodeProgram;

#[test]
fn an_invalid_line_gets_an_error_with_its_line_number() {
    let (mut node, _) = NodeProgram::hosting("ann", &[]);
    for (line, (typed, code)) in (1..).zip([
        ("!jion lobby", "bad_command"),
        ("!j", "bad_command"),
        ("!lm a/b", "bad_name"),
        ("!j lobby casual", "bad_command"),
        ("hello?", "no_current_group"),
        ("!lm", "no_current_group"),
        ("!w lobby", "no_such_group"),
        ("!e lobby", "no_such_group"),
        ("!p bob", "bad_command"),
        (">> b/b: hi", "bad_name"),
        ("!p ann hi", "bad_command"),
        (">> bob: hi", "no_such_user"),
        ("!why", "no_current_group"),
        ("!h 5", "no_current_group"),
    ]) {
        node.type_line(typed);
        let answer = node.answer(line);
        assert_eq!((&answer["event"], &answer["code"]), (&"error".into(), &code.into()), "{typed}");
        assert!(!answer["text"].as_str().unwrap().is_empty());
    }
    let ended = node.ended();
    assert_eq!((ended.code(), &ended.last()["sent"]), (Some(1), &0.into()));
}

#[test]
fn too_long_lines_and_invalid_utf8_are_rejected_as_a_whole() {
    let (mut node, _) = NodeProgram::hosting("ann", &[]);
    let seventy_kib = [vec![b'x'; 70 * 1024], b"\n".to_vec()].concat();
    let ten_megabytes = [vec![b'x'; 10_000_000], b"\n".to_vec()].concat();
    for (line, (bytes, code)) in (1..).zip([
        (&seventy_kib[..], "too_long"),
        (b"\xff\xfe\n", "bad_text"),
        (&ten_megabytes, "too_long"),
        (b"!j \xc3\n", "bad_text"),
    ]) {
        node.type_bytes(bytes);
        assert_eq!(node.answer(line)["code"], code);
    }
    node.type_bytes(b"\n\r\n!help j\r\n");
    let help = node.answer(7);
    assert_eq!((&help["event"], &help["command"]), (&"help".into(), &"j".into()));
    assert_eq!(node.ended().code(), Some(1));
}

#[test]
fn the_last_line_needs_no_line_feed() {
    let (mut node, _) = NodeProgram::hosting("ann", &[]);
    node.type_bytes(b"!g");
    node.close_input();
    assert_eq!(node.answer(1)["event"], "groups");
    assert_eq!(node.ended().code(), Some(0));
}

#[test]
fn lines_that_wait_for_a_missing_tracker_do_not_keep_the_program() {
    for input in [&b"hello\n"[..], b"hello\n!q\n"] {
        let mut node = NodeProgram::start("ann", &["--tracker", "127.0.0.1:1", "--join", "lobby"]);
        node.type_bytes(input);
        if !input.ends_with(b"!q\n") {
            node.close_input();
        }
        let ended = node.ended_by_itself();
        assert_eq!(ended.code(), Some(1));
        assert!(ended.events.iter().any(|event| event["re"] == 1 && event["event"] == "error"));
    }
}
