//! A script learns what has become of its messages, and why. The manual's bot does what the manual says.

use std::fs;
use std::io::Write as _;
use std::process::{Command, Stdio};

use crate::background::{Ann, WAIT, one_line};
use crate::harness::{RunningNode, TestWorld};
use crate::process::{self, program};

const JSON_MODE: &str = include_str!("../../../../docs/reference/json.md");

#[test]
fn a_script_fails_if_one_of_its_messages_is_refused() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ends = |lines: &[&str]| {
        let mut ann = world.node("ann", &["--tracker", &tracker.address]);
        let numbers = Vec::from_iter(lines.iter().map(|line| ann.types(line)));
        ann.answer(numbers[numbers.len() - 1]);
        ann.close_input();
        ann.ended()
    };
    assert_eq!(one_line(ends(&["no group yet", "nor now"]), 1), "node: line 1 was not sent, nor was 1 more");
    let long = "x".repeat(70_000);
    for refused in
        [&long, "!p nobody hello", " !j other", "!send lobby missing", "!text \"open", "!p #other hello"]
    {
        assert_eq!(one_line(ends(&["!j lobby", "before", refused]), 1), "node: line 3 was not sent");
    }
    assert_eq!(ends(&["!j lobby", "!frobnicate", "!h no such thing", "sent"]).code, Some(0));
}

#[test]
fn send_says_that_it_is_alone_in_a_new_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let mut bob = world.node("bob", &["--tracker", &tracker.address]);
    bob.types("!j ops --secret");
    bob.sees("ops", &["bob"]);
    ann.runs(&["start", "--join", "ops"], 0);
    process::wait_until("her group", || {
        ann.runs(&["status", "--json"], 0)[0]["conversations"][0]["joined"] == true
    });
    let said = ann.fails(&["--join", "ops", "send", "--wait=0s", "ops", "the disk is full"], 3);
    assert!(said.contains("alone in #ops, an open group") && said.contains("needs an invitation"), "{said}");
}

#[test]
fn send_and_status_name_a_changed_token() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let (address, mut bob) = (tracker.address.clone(), ann.meets_bob(&tracker));
    bob.types("!q");
    bob.ended();
    tracker.kill();
    fs::write(world.data("token"), "sesame").unwrap();
    let mut closed = program("tracker");
    closed.args(["--listen", &address, "--data", ":memory:", "--token-file"]).arg(world.data("token"));
    let _closed = world.run_tracker(&mut closed);
    let status = || format!("{:?}", ann.runs(&["status"], 0));
    process::wait_until("the cause", || status().contains("token"));
    assert!(!status().contains("still trying"), "{}", status());
    let said = ann.fails(&["send", "--wait=0s", "lobby", "hello"], 3);
    assert!(said.contains("it is kept") && said.contains("token"), "{said}");
}

#[test]
fn a_mistake_in_the_command_line_names_the_way_out() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    for text in ["-5 degrees", "- milk", "--- report ---"] {
        assert!(ann.fails(&["send", "lobby", text], 2).contains("needs -- before it"), "{text}");
    }
    assert!(ann.fails(&["send", "lobby", "--wiat", "1s"], 2).contains("--wait"));
    for option in ["--tracker", "--peer", "--bind", "--host"] {
        let said = ann.fails(&[&format!("{option}=127.0.0.010:7400"), "status"], 2);
        assert!(said.contains("without leading zeros"), "{said}");
    }
    ann.founds_lobby();
    ann.runs(&["send", "--wait=0s", "lobby", "--", "-5 degrees"], 3);
    assert_eq!(ann.texts("lobby", 9), ["-5 degrees"]);
}

#[test]
fn each_line_of_a_pipe_is_posted_as_it_comes() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let [bob] = world.lobby(&tracker, "causal", ["bob"]);
    let mut send = ann.begins(&["--join", "lobby", "send", WAIT, "lobby", "--lines"]);
    send.types("  !q \u{1b}[31mred\u{1b}[0m\r");
    bob.hears("lobby", "ann", "  !q red");
    send.types("");
    send.types(&"x".repeat(70_000));
    send.types("after");
    send.close_input();
    assert!(one_line(send.ended(), 1).starts_with("line 3: "));
    let texts = Vec::from_iter(bob.messages("lobby", 2).iter().map(|message| message["text"].clone()));
    assert_eq!(texts, ["  !q red", "after"]);

    let mut binary = ann.begins(&["send", WAIT, "lobby", "--lines"]);
    binary.types("a\0b");
    binary.close_input();
    assert!(one_line(binary.ended(), 1).contains("zero byte"));

    let mut private = ann.begins(&["send", WAIT, "@bob", "--lines"]);
    private.counts(1..=100);
    private.close_input();
    assert_eq!(private.ended().code, Some(0));
    bob.event("the last line", |event| event["event"] == "private" && event["text"] == "decury 100");
    assert!(ann.fails(&["send", "lobby", "text", "--lines"], 2).contains("--lines"));
}

#[test]
fn more_lines_than_may_wait_arrive_once_and_in_order() {
    let count = 500;
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let bob = ann.meets_bob(&tracker);
    let mut send = ann.command(&["send", WAIT, "lobby", "--lines"]).stdin(Stdio::piped()).spawn().unwrap();
    let lines = String::from_iter((0..count).map(|number| format!("{number}\n")));
    send.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    assert!(send.wait().unwrap().success());
    let texts =
        bob.messages("lobby", count).into_iter().map(|message| message["text"].as_str().unwrap().to_owned());
    assert!(texts.eq(lines.lines()));
}

#[test]
fn an_input_that_stays_open_gets_the_hint() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    Ann::new(&world, &tracker).begins(&["send", "lobby"]).says("add --lines");
}

/// Pings the bot in the current group, or in private, and waits for the reply to just that message.
fn ping(node: &mut RunningNode, line: &str) {
    let line = node.types(line);
    let id = node.event("its id", |event| event["event"] == "sent" && event["re"] == line)["id"].clone();
    let reply = node.event("the reply", |event| event["from"] == "bot" && event["reply_to"] == id);
    assert!(reply["text"].as_str().unwrap().starts_with("pong\n"), "{reply}");
}

/// Starts the bot of the manual. The first argument is its owner.
fn start_bot(world: &TestWorld, arguments: &[&str]) -> RunningNode {
    let section = JSON_MODE.split_once("## A whole bot").unwrap().1;
    let source = section.split_once("```python\n").unwrap().1.split_once("```").unwrap().0;
    let path = world.data("bot.py");
    fs::write(&path, source).unwrap();
    let programs = process::path_of("decury").parent().unwrap().to_owned();
    let mut bot = Command::new("python3");
    bot.arg(path)
        .args(arguments)
        .args(["--no-discover", "--bind", &world.bind, "--data"])
        .arg(world.data("bot"));
    bot.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));
    world.run("bot", bot.env("XDG_CONFIG_HOME", "/dev/null"))
}

#[test]
fn the_bot_of_the_manual_answers_a_laptop_while_the_desktop_runs_in_the_background() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let bob = ann.meets_bob(&tracker);
    let in_lobby = ["--tracker", &tracker.address, "--join", "lobby"];
    let _bot = start_bot(&world, &[&["ann"], &in_lobby[..]].concat());
    bob.sees("lobby", &["ann", "bob", "bot"]);
    ann.runs_script("decury identity export - | decury identity import - --data laptop");
    let mut laptop = world.decury("laptop", &[&["--name", "ann"], &in_lobby[..]].concat());
    laptop.notice("following");
    ping(&mut laptop, "@bot ping");
    assert_eq!(bob.event("her line", |event| event["text"] == "@bot ping")["event"], "message");
}

#[test]
fn the_bot_of_the_manual_ignores_a_stranger_and_is_the_same_after_a_restart() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let start = |name| world.decury(name, &["--name", name, "--tracker", &tracker.address]);
    let [mut ann, mut eve] = ["ann", "eve"].map(start);
    ann.types("!j camp --secret");
    ann.types("!invite");
    let invitation = ann.event("the invitation", |event| event["event"] == "invite")["text"].clone();
    let mut bot = start_bot(&world, &["ann", invitation.as_str().unwrap(), "--tracker", &tracker.address]);
    ann.sees("camp", &["ann", "bot"]);
    eve.signs_in();
    eve.types("!p bot ping");
    eve.event("her tick", |event| event["event"] == "receipt" && event["state"] == "delivered");
    ping(&mut ann, "!p bot ping");
    eve.types("!p ann hello");
    assert_eq!(ann.event("her message", |event| event["from"] == "eve")["stranger"], true);
    assert_eq!(ann.event("its reply", |event| event["from"] == "bot").get("stranger"), None);

    bot.kill();
    ann.sees("camp", &["ann"]);
    let _bot = start_bot(&world, &["ann"]);
    ann.sees("camp", &["ann", "bot"]);
    ping(&mut ann, "@bot ping");
    assert!(eve.until("her events", |said| Some(said.lines.iter().all(|event| event["from"] != "bot"))));
}

#[test]
fn the_bot_of_the_manual_answers_through_a_removal_and_a_continuation() {
    let world = TestWorld::new();
    let [mut ann, mut bob, mut eve] = ["ann", "bob", "eve"].map(|name| world.decury(name, &["--name", name]));
    ann.types("!j camp --secret");
    ann.types("!invite");
    let invitation = ann.event("the invitation", |event| event["event"] == "invite")["text"].clone();
    let invitation = invitation.as_str().unwrap();
    ann.types("@bot ping");
    for node in [&mut bob, &mut eve] {
        node.types(&format!("!j {invitation}"));
    }
    ann.sees("camp", &["ann", "bob", "eve"]);

    let _bot = start_bot(&world, &["bob", invitation]);
    for node in [&ann, &bob] {
        node.sees("camp", &["ann", "bob", "bot", "eve"]);
    }
    ping(&mut ann, "@bot ping");
    ping(&mut bob, "!p bot ping");

    ann.types("!remove eve");
    ann.notice("removed");
    ann.sees("camp", &["ann", "bob", "bot"]);
    ping(&mut ann, "@bot ping");
    let replies = ann
        .until("her events", |said| Some(said.lines.iter().filter(|event| event["from"] == "bot").count()));
    assert_eq!(replies, 2, "the bot has answered a message from before it came");

    ann.types("!q");
    bob.sees("camp", &["bob", "bot"]);
    let line = bob.types("!secret ann");
    assert_eq!(bob.answer(line)["kind"], "secured");
    bob.until("the bot to follow", |said| {
        let mut since = said.lines.iter().skip_while(|event| event["re"] != line);
        since
            .find(|event| event["members"].as_array().is_some_and(|all| all.contains(&"bot".into())))
            .cloned()
    });
    ping(&mut bob, "@bot ping");
}
