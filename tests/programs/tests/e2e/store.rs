//! Data that survives the program, through kill -9 at any time, a full disk and a damaged file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::harness::{RunningNode, RunningTracker, TestWorld, messages};
use crate::process::signal;
use crate::pseudo_terminal::PseudoTerminal;

/// Returns the ids of the last messages that a node has stored, oldest first.
fn history(node: &mut RunningNode, what: &str) -> Vec<String> {
    let line = node.types(&format!("!h {what}"));
    let answer = node.answer(line);
    assert_eq!(answer["event"], "history", "{answer}");
    let messages = answer["messages"].as_array().unwrap().iter();
    messages.map(|message| message["id"].as_str().unwrap().to_owned()).collect()
}

/// Returns the ids of the messages that a node has shown, without those that an earlier run may have shown.
fn shown(node: &RunningNode) -> Vec<String> {
    node.until("its messages", |said| {
        Some(
            messages(&said.lines, "lobby")
                .filter(|message| message["again"] != true)
                .map(|message| message["id"].as_str().unwrap().to_owned())
                .collect(),
        )
    })
}

fn start(world: &TestWorld, tracker: &RunningTracker, name: &str) -> RunningNode {
    world.node(name, &["--tracker", &tracker.address])
}

fn events<'a>(lines: &'a [Value], kind: &'a str) -> impl Iterator<Item = &'a Value> {
    lines.iter().filter(move |event| event["event"] == kind)
}

#[test]
fn a_node_killed_in_mid_stream_keeps_its_messages_and_returns_to_its_groups() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "total", ["ann", "bob"]);
    ann.types("!j other");
    ann.sees("other", &["ann"]);
    ann.types("!w lobby");
    bob.counts(1..=100_000);
    ann.messages("lobby", 3_000);
    let kept = history(&mut ann, "lobby 1000");
    let before = shown(&ann);
    bob.messages("lobby", 10_000);
    ann.kill();
    let mut ann = start(&world, &tracker, "ann");
    for group in ["lobby", "other"] {
        ann.event("its return", |event| event["event"] == "joined" && event["group"] == group);
    }
    let line = ann.types("I am back");
    assert_eq!(ann.answer(line)["group"], "lobby", "the current group has changed");
    let after = history(&mut ann, "lobby 1000");
    assert_eq!(after.len(), 1_000);
    let count = |id: &String| id.rsplit_once('-').unwrap().1.parse::<u64>().unwrap();
    let (first, last) = (count(&kept[0]), count(kept.last().unwrap()));
    assert!(last - first == 999, "the stored messages have gaps");
    let unique: BTreeSet<&String> = after.iter().collect();
    assert_eq!(unique.len(), after.len(), "a message is stored twice");
    let twice =
        shown(&ann).into_iter().filter(|id| before[..before.len().min(last as usize)].contains(id)).count();
    assert_eq!(twice, 0, "stored messages are shown again");
}

#[test]
fn a_group_keeps_its_order_when_a_node_that_names_none_returns_first() {
    let world = TestWorld::new();
    for group in ["lobby:total", "lobby"] {
        let tracker = world.tracker();
        let mut ann = world.node("ann", &["--tracker", &tracker.address, "--join", group]);
        assert_eq!(ann.event("the group", |event| event["event"] == "joined")["order"], "total");
        ann.kill();
    }
}

#[test]
fn messages_missed_while_away_arrive_even_if_all_nodes_have_restarted() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    ann.types("!q");
    ann.ended();
    bob.sees("lobby", &["bob"]);
    bob.types("you missed this");
    bob.hears("lobby", "bob", "you missed this");
    assert_eq!(history(&mut bob, "lobby").len(), 1);
    bob.kill();
    let ann = start(&world, &tracker, "ann");
    ann.sees("lobby", &["ann"]);
    let bob = start(&world, &tracker, "bob");
    let missed = ann.hears("lobby", "bob", "you missed this");
    assert_eq!((&missed["caught_up"], &missed["clock"]["bob"]), (&true.into(), &1.into()));
    drop((ann, bob));
    let _bob = start(&world, &tracker, "bob");
    let mut cleo = start(&world, &tracker, "cleo");
    cleo.types("!j lobby");
    cleo.hears("lobby", "bob", "you missed this");
}

#[test]
fn only_leaving_makes_a_node_forget_a_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = start(&world, &tracker, "ann");
    for line in ["!j one", "!j two fifo", "!j three"] {
        let line = ann.types(line);
        assert_eq!(ann.answer(line)["event"], "joined");
    }
    let line = ann.types("!e one");
    assert_eq!(ann.answer(line)["event"], "left");
    for end in ["!q", "TERM", "input", "KILL"] {
        match end {
            "!q" => _ = ann.types("!q"),
            "input" => ann.close_input(),
            signal => ann.signal(signal),
        }
        ann.ended();
        ann = start(&world, &tracker, "ann");
        let two = ann.event("the return", |event| event["event"] == "joined" && event["group"] == "two");
        assert_eq!(two["order"], "fifo");
        ann.event("the return", |event| event["event"] == "joined" && event["group"] == "three");
        let line = ann.types("!w one");
        assert_eq!(ann.answer(line)["event"], "error", "{end}");
    }
}

#[test]
fn a_restarted_node_gets_its_name_at_once_and_no_other_node_does() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = start(&world, &tracker, "ann");
    let first = ann.event("ready", |event| event["event"] == "ready");
    // To the tracker, its connection still looks open.
    ann.signal("STOP");
    let mut thief = world.start_in("thief", "ann", &["--ui", "json", "--tracker", &tracker.address]);
    assert_eq!(thief.ended().code, Some(1));
    thief.event("the refusal", |event| event["code"] == "name_taken");
    ann.kill();
    let again = start(&world, &tracker, "ann");
    let second = again.event("ready", |event| event["event"] == "ready");
    assert_eq!(again.signs_in(), tracker.address);
    assert_eq!(first["fingerprint"], second["fingerprint"]);
}

#[test]
fn private_messages_of_a_killed_node_arrive_once() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = (start(&world, &tracker, "ann"), start(&world, &tracker, "bob"));
    ann.types("!p bob 0");
    ann.event("its receipt", |event| event["event"] == "receipt");
    bob.signal("STOP");
    let last = (1..=20).map(|number| ann.types(&format!("!p bob {number}"))).last().unwrap();
    ann.answer(last);
    ann.kill();
    bob.kill();
    let mut ann = start(&world, &tracker, "ann");
    let notice = ann.notice("outbox");
    assert_eq!(notice["user"], "bob");
    let line = ann.types("!p bob 21");
    assert_eq!(ann.answer(line)["event"], "sent");
    let bob = start(&world, &tracker, "bob");
    bob.event("the last", |event| event["event"] == "private" && event["text"] == "21");
    let is_delivered = |event: &&Value| event["state"] == "delivered";
    ann.until("all receipts", |said| {
        (events(&said.lines, "receipt").filter(is_delivered).count() == 21).then_some(())
    });
    bob.until("each once", |said| {
        // The former run has shown the first message just before its end.
        let new = events(&said.lines, "private").filter(|event| event["again"] != true);
        let texts: Vec<&str> = new.flat_map(|event| event["text"].as_str()).collect();
        assert_eq!(texts, (1..=21).map(|number| number.to_string()).collect::<Vec<_>>());
        Some(())
    });
    assert_eq!(history(&mut ann, "@bob 100").len(), 22);
}

/// Returns the private messages that a node has shown, each with whether it was marked as perhaps shown before.
fn private(lines: &[Value]) -> BTreeMap<String, bool> {
    let message = |event: &Value| (event["text"].as_str().unwrap().to_owned(), event["again"] == true);
    events(lines, "private").map(message).collect()
}

#[test]
fn messages_on_the_disk_of_a_killed_node_that_was_not_read_are_shown_by_its_next_run() {
    const COUNT: usize = 200;
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = (start(&world, &tracker, "ann"), start(&world, &tracker, "bob"));
    let unread = bob.unread();
    for number in 0..COUNT {
        ann.types(&format!("!p bob {number} {}", "x".repeat(3_000)));
    }
    ann.until("all receipts", |said| (events(&said.lines, "receipt").count() == COUNT).then_some(()));
    signal(bob.id(), "KILL");
    drop(unread);
    let read = private(&bob.ended().said.lines);
    let bob = start(&world, &tracker, "bob");
    bob.until("the rest", |said| {
        let again = private(&said.lines);
        assert!(again.values().all(|is_marked| *is_marked));
        let all: BTreeSet<&String> = read.keys().chain(again.keys()).collect();
        (all.len() == COUNT).then_some(())
    });
}

#[test]
fn a_history_survives_the_program_and_leaving_the_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    for number in 1..=30 {
        ann.types(&format!("number {number}"));
    }
    bob.messages("lobby", 30);
    ann.types("!e");
    ann.types("!q");
    assert_eq!(ann.ended().code, Some(0));
    let mut ann = start(&world, &tracker, "ann");
    let line = ann.types("!h lobby");
    let answer = ann.answer(line);
    let texts: Vec<&str> =
        answer["messages"].as_array().unwrap().iter().flat_map(|message| message["text"].as_str()).collect();
    assert_eq!(texts, (11..=30).map(|number| format!("number {number}")).collect::<Vec<_>>());
    let first = &answer["messages"][0];
    assert_eq!((&first["from"], &first["caught_up"]), (&"ann".into(), &false.into()));
    assert!(first["at"].as_u64().unwrap() > 1_700_000_000_000_000);
    let line = ann.types("!h nowhere");
    assert_eq!(ann.answer(line)["code"], "no_such_group");
}

#[test]
fn a_damaged_store_is_reported_and_stays_as_it_is() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = start(&world, &tracker, "ann");
    let line = ann.types("!j lobby");
    assert_eq!(ann.answer(line)["event"], "joined");
    ann.kill();
    let [file, log] = ["node.db", "node.db-wal"].map(|file| world.data("ann").join(file));
    let mut bytes = fs::read(&file).unwrap();
    bytes[..512].fill(0xee);
    fs::write(&file, &bytes).unwrap();
    let logged = fs::read(&log).unwrap();
    let mut ann = world.start("ann", &["--ui", "json", "--tracker", &tracker.address]);
    let ended = ann.ended();
    assert_eq!(ended.code, Some(1));
    assert_eq!(ended.said.errors.len(), 1, "{:?}", ended.said.errors);
    let error = &ended.said.errors[0];
    assert!(error.contains("node.db is damaged") && error.contains("move it away"), "{error}");
    assert!(fs::read(&file).unwrap() == bytes && fs::read(&log).unwrap() == logged, "the files were changed");
}

/// Starts a tracker and ann, for whom [`limit_files`] can simulate a full disk.
#[cfg(target_os = "linux")]
fn on_a_small_disk(world: &TestWorld) -> (RunningTracker, RunningNode) {
    let tracker = world.tracker();
    let ann = world.start_deaf_to("XFSZ", "ann", &["--ui", "json", "--tracker", &tracker.address]);
    ann.event("ready", |event| event["event"] == "ready");
    (tracker, ann)
}

/// Limits the size of a process's files, which simulates a full disk.
#[cfg(target_os = "linux")]
fn limit_files(node: &RunningNode, bytes: Option<u64>) {
    use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

    let limit = Rlimit { current: bytes, ..getrlimit(Resource::Fsize) };
    prlimit(Pid::from_raw(node.id().cast_signed()), Resource::Fsize, limit).unwrap();
}

#[test]
#[cfg(target_os = "linux")]
fn a_private_message_that_a_full_disk_does_not_keep_is_shown_and_confirmed_later() {
    let world = TestWorld::new();
    let (tracker, mut ann) = on_a_small_disk(&world);
    let mut bob = start(&world, &tracker, "bob");
    limit_files(&ann, Some(4096));
    let line = bob.types("!p ann psst");
    let sent = bob.answer(line);
    ann.event("the message", |event| event["event"] == "private" && event["id"] == sent["id"]);
    ann.notice("store_trouble");
    // A receipt would arrive before this answer.
    ann.types("!p bob yes?");
    bob.event("the answer", |event| event["event"] == "private");
    let receipts = bob.until("its events", |said| Some(events(&said.lines, "receipt").count()));
    assert_eq!(receipts, 0);
    limit_files(&ann, None);
    bob.event("the receipt", |event| event["event"] == "receipt" && event["id"] == sent["id"]);
}

#[test]
fn no_private_message_is_lost_with_a_deleted_log_and_a_crash() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    bob.types("!p ann before");
    bob.event("the receipt", |event| event["event"] == "receipt");
    std::fs::remove_file(world.data("ann").join("node.db-wal")).unwrap();
    bob.types("!p ann after");
    ann.notice("store_trouble");
    ann.kill();

    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.event("the repetition", |event| event["event"] == "private" && event["text"] == "after");
    let line = ann.types("!h bob");
    let history = ann.answer(line);
    let texts = Vec::from_iter(history["messages"].as_array().unwrap().iter().map(|it| &it["text"]));
    assert_eq!(texts, ["before", "after"]);
}

#[test]
fn a_node_whose_data_is_deleted_says_at_its_end_that_messages_are_lost() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann] = world.lobby(&tracker, "causal", ["ann"]);
    std::fs::remove_dir_all(world.data("ann")).unwrap();
    ann.types("hello");
    ann.notice("store_trouble");
    ann.types("!q");
    let bye = ann.event("its last event", |event| event["event"] == "bye");
    assert!(bye["why"].as_str().unwrap().contains("not saved, because the data directory"), "{bye}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_full_disk_is_reported_and_the_node_continues_until_there_is_room() {
    let world = TestWorld::new();
    let (tracker, mut ann) = on_a_small_disk(&world);
    ann.types("!j lobby");
    ann.sees("lobby", &["ann"]);
    limit_files(&ann, Some(4096));
    // Together they exceed SQLite's cache.
    for number in 1..=200 {
        ann.types(&format!("number {number}{}", ".".repeat(15_000)));
    }
    ann.notice("store_trouble");
    ann.messages("lobby", 200);
    assert_eq!(history(&mut ann, "lobby 1000").len(), 200, "requests see the records that wait");
    limit_files(&ann, None);
    let back = ann.notice("store_back");
    assert!(back["text"].as_str().unwrap().contains("none are missing"), "{back}");
    assert_eq!(history(&mut ann, "lobby 1000").len(), 200);
    ann.kill();
    let mut ann = start(&world, &tracker, "ann");
    assert_eq!(history(&mut ann, "lobby 1000").len(), 200);
}

#[test]
fn a_node_with_its_data_in_memory_stores_nothing() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--ui", "json", "--tracker", tracker.address.as_str()];
    let mut ann = world.start_in(":memory:", "ann", &arguments);
    ann.types("!j lobby");
    ann.sees("lobby", &["ann"]);
    let line = ann.types("hello");
    ann.answer(line);
    ann.hears("lobby", "ann", "hello");
    assert_eq!(history(&mut ann, "lobby").len(), 1);
    ann.kill();
    let mut ann = world.start_in(":memory:", "ann", &arguments);
    let line = ann.types("!h lobby");
    assert_eq!(ann.answer(line)["code"], "no_such_group");
    assert!(!Path::new(":memory:").exists());
}

#[test]
fn the_pass_phrase_of_an_exported_key_is_typed_without_an_echo() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &["--no-tracker"]);
    ann.types("!q");
    assert_eq!(ann.ended().code, Some(0));
    let file = world.data("key");
    let run = |task, typed: &[&str]| {
        let mut terminal =
            PseudoTerminal::start(&world, "ann", &["identity", task, file.to_str().unwrap()], &[]);
        for (phrase, question) in typed.iter().zip([":", "the same again:"]) {
            terminal.until(question, |_, line| line.trim_end().ends_with(question));
            terminal.press(&format!("{phrase}\r"));
        }
        let code = terminal.ended();
        assert!(!terminal.bytes().contains("hors"), "it is on the screen");
        (code, terminal)
    };
    assert_eq!(run("export", &["a horse", "a horse"]).0, 0);
    assert!(std::fs::read_to_string(&file).unwrap().starts_with("decury sealed identity"));
    let (code, terminal) = run("import", &["a house"]);
    assert_eq!(code, 1);
    terminal.until("the reason", |above, _| above.concat().contains("wrong pass phrase"));
    assert_eq!(run("import", &["a horse"]).0, 0);
}

#[test]
fn messages_name_the_order_of_a_group_that_an_option_returns_to() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    for text in ["first run", "second run"] {
        let mut ann = world.node("ann", &["--tracker", &tracker.address, "--join", "lobby:total"]);
        ann.sees("lobby", &["ann"]);
        ann.types(text);
        assert_eq!(ann.hears("lobby", "ann", text)["order"], "total");
        ann.close_input();
        ann.ended();
    }
}
