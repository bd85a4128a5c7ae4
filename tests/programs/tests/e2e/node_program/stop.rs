//! Tests of the end: requested in four ways, and forced by a closed output.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::process::Child;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::node_program::run::{NodeProgram, ProgramDir, program, program_after};

#[test]
fn every_requested_end_exits_with_code_0_and_reports_its_cause() {
    for (way, why) in [
        ("!q", None),
        ("end of input", Some("end of input (use --stay to keep running)")),
        ("INT", Some("ended by SIGINT")),
        ("TERM", Some("ended by SIGTERM")),
        ("HUP", Some("ended by SIGHUP")),
    ] {
        if way == "HUP" && ignores_hangup() {
            continue;
        }
        let (mut node, _) = NodeProgram::hosting("ann", &[]);
        match way {
            "!q" => node.type_line("!q"),
            "end of input" => node.close_input(),
            signal => node.signal(signal),
        }
        let ended = node.ended_by_itself();
        assert_eq!((ended.code(), &ended.last()["event"]), (Some(0), &"bye".into()), "{way}");
        assert_eq!(ended.last()["why"].as_str(), why, "{way}");
        assert_eq!(ended.stderr, "", "{way}");
    }
}

/// Whether this process was started with SIGHUP ignored, by `nohup` for example. Its nodes then ignore it too.
fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & 1 == 1)
}

/// A node in json mode without a tracker, after a line of shell that sets what it inherits.
fn node_after(shell: &str) -> NodeProgram {
    let data = ProgramDir::new();
    let arguments = ["--name", "ann", "--no-tracker", "--ui", "json", "--bind", "127.0.0.1", "--data"];
    let mut node = NodeProgram::spawn(program_after(shell, &[&arguments[..], &[data.path()]].concat()), data);
    node.wait_for("ready");
    node
}

#[test]
fn a_node_started_with_nohup_outlives_its_terminal() {
    let mut node = node_after("trap '' HUP");
    node.signal("HUP");
    node.type_line("!g");
    assert_eq!(node.answer(1)["event"], "groups");
    node.signal("TERM");
    let ended = node.ended_by_itself();
    assert_eq!((ended.code(), &ended.last()["why"]), (Some(0), &"ended by SIGTERM".into()));
}

#[test]
fn a_file_size_limit_is_reported_and_the_node_continues() {
    let mut node = node_after("ulimit -f 800");
    node.type_line("!j lobby");
    node.wait_for("joined");
    let text = "x".repeat(60_000);
    (0..20).for_each(|_| node.type_line(&text));
    assert_eq!(node.wait_until("a word", |event| event["event"] == "notice")["kind"], "store_trouble");
    node.type_line("!q");
    assert_eq!(node.ended_by_itself().code(), Some(0));
}

#[test]
fn the_exit_code_is_1_if_the_end_of_the_input_cancels_a_text() {
    let scripts = [
        ("!j lobby\nthe disk is full\n", 1),
        ("!j lobby\nthe disk is full\n!q\n", 1),
        ("!p bob the disk is full\n", 1),
        ("!frobnicate\n!j lobby\n!lm\n", 0),
    ];
    // It accepts connections, and never answers.
    let tracker = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let nodes = scripts.map(|(script, code)| {
        let mut node = NodeProgram::start("cron", &["--tracker", &tracker.local_addr().unwrap().to_string()]);
        node.type_bytes(script.as_bytes());
        node.close_input();
        (node, script, code)
    });
    for (node, script, code) in nodes {
        let ended = node.ended();
        assert_eq!(ended.code(), Some(code), "{script}: {:?}", ended.events);
        assert_eq!(ended.stderr.contains("before 1 message could be sent"), code == 1, "{}", ended.stderr);
    }
}

#[test]
fn unreadable_input_is_reported() {
    let data = ProgramDir::new();
    let mut node = program(&["--name", "ann", "--no-tracker", "--bind", "127.0.0.1", "--data", data.path()]);
    // A directory can be opened, but reading it fails.
    let output = node.stdin(std::fs::File::open("/").unwrap()).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(stderr.contains("node: cannot read the input: Is a directory"), "{stderr}");
}

#[test]
fn the_input_that_nohup_leaves_is_empty() {
    let mut node = program(&["--name", "ann", "--no-tracker", "--bind", "127.0.0.1", "--data", ":memory:"]);
    let output = node.stdin(std::fs::File::create("/dev/null").unwrap()).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(0));
    assert!(stderr.contains("use --stay"), "{stderr}");
}

#[test]
fn a_node_always_ends_after_a_short_input() {
    // Without a tracker and other nodes, nothing else wakes the node.
    let arguments = ["--no-tracker", "--data", ":memory:"];
    for input in ["!j lobby\nhello\n", "!j lobby\nhello", "!g\n", "hello", "\n", ""] {
        let nodes = (0..20).map(|_| {
            let mut node = NodeProgram::start("ann", &arguments);
            node.type_bytes(input.as_bytes());
            node.close_input();
            node
        });
        for node in nodes.collect::<Vec<_>>() {
            let ended = node.ended_by_itself();
            let code = i32::from(input == "hello");
            assert_eq!((ended.code(), &ended.last()["event"]), (Some(code), &"bye".into()), "{input:?}");
            let heard = ended.events.iter().filter(|event| event["event"] == "message").count();
            assert_eq!(heard, usize::from(input.starts_with("!j")), "{input:?}");
        }
    }
}

#[test]
fn a_history_requested_in_a_pipe_includes_the_lines_before_it() {
    for _ in 0..10 {
        let mut node = NodeProgram::start("ann", &["--no-tracker"]);
        node.type_bytes(b"!j lobby total\nhello\n!h\n");
        node.close_input();
        assert_eq!(node.answer(3)["messages"][0]["text"], "hello");
        assert_eq!(node.ended_by_itself().code(), Some(0));
    }
}

#[test]
fn unread_output_is_reported_and_shown_again_by_the_next_start() {
    const LINES: usize = 150;
    let data = ProgramDir::new();
    let arguments =
        ["--no-tracker", "--bind", "127.0.0.1", "--ui", "json", "--name", "ann", "--data", data.path()];
    let mut child = program(&arguments).spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    let text = "x".repeat(1_000);
    let lines: String = (0..LINES).map(|number| format!("{number} {text}\n")).collect();
    stdin.write_all(format!("!j lobby\n{lines}").as_bytes()).unwrap();
    drop(stdin);
    // Its end does not wait for the reader, who comes later.
    let mut stdout = child.stdout.take().unwrap();
    let mut stderr = String::new();
    child.stderr.take().unwrap().read_to_string(&mut stderr).unwrap();
    assert_eq!(code_of(child), Some(1), "{stderr}");
    assert!(stderr.contains("the output was not read in time"), "{stderr}");
    let mut read = String::new();
    stdout.read_to_string(&mut read).unwrap();
    // The last line may be cut.
    let read = read.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let mut shown: BTreeSet<u64> =
        read.filter(|event| event["event"] == "message").map(|event| seq(&event)).collect();
    let mut node = NodeProgram::spawn(program(&arguments), data);
    while shown.len() < LINES {
        let again = node.wait_for("message");
        assert_eq!(again["again"], true);
        shown.insert(seq(&again));
    }
    assert_eq!(node.ended().code(), Some(0));
}

fn seq(message: &Value) -> u64 {
    message["seq"].as_u64().unwrap()
}

#[test]
fn a_node_ends_after_a_short_input_even_if_its_output_is_not_read() {
    let arguments =
        ["--name", "ann", "--no-tracker", "--data", ":memory:", "--bind", "127.0.0.1", "--ui", "json"];
    for input in ["!j lobby\nhello\n", ""] {
        let mut child = program(&arguments).spawn().unwrap();
        drop(child.stdout.take());
        // The node may end before it reads the input.
        _ = child.stdin.take().unwrap().write_all(input.as_bytes());
        assert_eq!(code_of(child), Some(1), "{input:?}");
    }
}

/// Waits for a program to end, and returns its exit code.
fn code_of(mut child: Child) -> Option<i32> {
    let deadline = Instant::now() + Duration::from_secs(20);
    loop {
        match child.try_wait().unwrap() {
            Some(status) => return status.code(),
            None if Instant::now() < deadline => std::thread::sleep(Duration::from_millis(5)),
            None => {
                _ = child.kill();
                panic!("it does not end");
            }
        }
    }
}

#[test]
fn with_stay_a_node_runs_on_after_the_end_of_input() {
    let (mut node, tracker) = NodeProgram::hosting("ann", &["--stay"]);
    node.type_line("!g");
    node.close_input();
    node.answer(1);
    // The node is still there for a node that starts later.
    let other = NodeProgram::start("ann", &["--tracker", &tracker]).ended_by_itself();
    assert!(other.events.iter().any(|event| event["code"] == "name_taken"), "{:?}", other.events);
    node.signal("INT");
    let ended = node.ended_by_itself();
    assert_eq!((ended.code(), &ended.last()["event"]), (Some(0), &"bye".into()));
}

#[test]
fn a_closed_output_ends_the_node() {
    for ui in ["json", "line"] {
        let data = ProgramDir::new();
        let arguments = ["--name", "ann", "--host=127.0.0.1:0", "--bind", "127.0.0.1", "--data", data.path()];
        let mut child =
            program(&[&arguments[..], &["--ui", ui, "--join", "lobby"]].concat()).spawn().unwrap();
        drop(child.stdout.take());
        let mut stdin = child.stdin.take().unwrap();
        // The node notices the closed pipe when it writes. A child of another test may keep the pipe open for a
        // moment.
        let deadline = Instant::now() + Duration::from_secs(20);
        let code = loop {
            assert!(Instant::now() < deadline, "{ui}: it does not notice");
            _ = stdin.write_all(b"hello\n");
            if let Some(status) = child.try_wait().unwrap() {
                break status.code();
            }
            std::thread::sleep(Duration::from_millis(20));
        };
        let mut stderr = String::new();
        child.stderr.take().unwrap().read_to_string(&mut stderr).unwrap();
        assert_eq!(code, Some(1), "{ui}: {stderr}");
        assert_eq!(stderr.lines().filter(|line| line.starts_with("node: ")).count(), 1, "{stderr}");
        assert!(stderr.contains("cannot write to the output"), "{stderr}");
    }
}

#[test]
fn a_stalled_reader_pauses_the_input_and_loses_nothing() {
    const LINES: usize = 20_000;
    let data = ProgramDir::new();
    let arguments = ["--name", "ann", "--host=127.0.0.1:0", "--bind", "127.0.0.1", "--data", data.path()];
    let arguments = [&arguments[..], &["--ui", "json", "--join", "lobby"]].concat();
    let mut child = program(&arguments).env("RUST_LOG", "decury_node=debug").spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    let written = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&written);
    let writer = std::thread::spawn(move || {
        for number in 0..LINES {
            writeln!(stdin, "{number} {}", "x".repeat(1_000)).unwrap();
            count.fetch_add(1, Ordering::Relaxed);
        }
    });
    let (stalled, stall) = channel();
    let errors = BufReader::new(child.stderr.take().unwrap()).lines();
    std::thread::spawn(move || {
        let told = errors.map_while(Result::ok).filter(|line| line.contains("pausing the input"));
        told.for_each(|_| _ = stalled.send(()));
    });
    stall.recv_timeout(Duration::from_secs(20)).expect("it takes input though nobody reads");
    let taken = written.load(Ordering::Relaxed);
    assert!(taken < LINES / 2, "{taken} lines were taken though nobody reads");
    let events = BufReader::new(child.stdout.take().unwrap()).lines();
    let events = events.map(|line| serde_json::from_str::<serde_json::Value>(&line.unwrap()).unwrap());
    let texts = events.filter(|event| event["event"] == "message").map(|event| event["text"].to_string());
    let numbers: Vec<usize> =
        texts.map(|text| text[1..].split(' ').next().unwrap().parse().unwrap()).collect();
    assert!(numbers.into_iter().eq(0..LINES));
    writer.join().unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn line_mode_keeps_stdout_for_messages() {
    let data = ProgramDir::new();
    let arguments = ["--name", "ann", "--host=127.0.0.1:0", "--bind", "127.0.0.1", "--data", data.path()];
    let mut child = program(&arguments).spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(lines.next().unwrap().unwrap().starts_with("you are ann, at 127.0.0.1:"));
    stdin.write_all(b"hello?\n!q\n").unwrap();
    assert!(lines.next().unwrap().unwrap().starts_with("line 1: no current group"));
    assert_eq!(lines.next().unwrap().unwrap(), "bye: 0 sent, 0 delivered");
    assert_eq!(lines.next().unwrap().unwrap(), "node: line 1 was not sent");
    let output = child.wait_with_output().unwrap();
    assert_eq!((output.status.code(), &output.stdout[..]), (Some(1), &b""[..]));
}
