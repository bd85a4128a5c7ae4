//! Display names, times of writing, amendments, blocks, removals and exports, with real programs.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::harness::{RunningNode, TestWorld};

/// Types a line, and returns its first answer.
pub(crate) fn ask(node: &mut RunningNode, line: &str) -> Value {
    let line = node.types(line);
    node.answer(line)
}

/// Sends a line, and returns the id of its message.
fn send(node: &mut RunningNode, line: &str) -> String {
    let sent = ask(node, line);
    assert_eq!(sent["event"], "sent", "{sent}");
    sent["id"].as_str().unwrap().to_owned()
}

fn gets(node: &RunningNode, kind: &str, id: &str) -> Value {
    node.event(kind, |event| event["event"] == kind && event["id"] == id)
}

fn quit(mut node: RunningNode) {
    node.types("!q");
    assert_eq!(node.ended().code, Some(0));
}

fn history(node: &mut RunningNode, of: &str) -> Vec<Value> {
    ask(node, &format!("!h {of}"))["messages"].as_array().unwrap().clone()
}

fn is_on_disk(directory: &Path, text: &str) -> bool {
    let files = fs::read_dir(directory).unwrap().filter_map(|file| fs::read(file.unwrap().path()).ok());
    files.into_iter().any(|bytes| bytes.windows(text.len()).any(|part| part == text.as_bytes()))
}

/// Lets these nodes accept an invitation to the inviter's current group.
fn invite<const N: usize>(inviter: &mut RunningNode, others: [&mut RunningNode; N]) -> String {
    let invitation = ask(inviter, "!invite")["text"].as_str().unwrap().to_owned();
    others.into_iter().for_each(|node| assert_eq!(ask(node, &format!("!j {invitation}"))["event"], "joined"));
    invitation
}

#[test]
fn names_titles_and_times_reach_a_newcomer_after_their_author_has_gone() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    assert_eq!(ask(&mut ann, "!nick 李 <b>Ann</b>")["kind"], "nick");
    send(&mut ann, "!topic Summer *camp*");
    let id = send(&mut ann, "hello");
    let live = gets(&bob, "message", &id);
    assert_eq!(live["display_name"], "李 <b>Ann</b>");
    assert_eq!(live["written_at"], gets(&ann, "message", &id)["written_at"]);
    assert!(live["written_at"].as_u64().unwrap().abs_diff(live["at"].as_u64().unwrap()) < 60_000_000);
    quit(ann);
    quit(bob);
    let arguments = ["--tracker", &tracker.address, "--join", "lobby"];
    let bob = world.node("bob", &arguments);
    bob.sees("lobby", &["bob"]);
    let mut cid = world.node("cid", &arguments);
    let caught_up = gets(&cid, "message", &id);
    let stored = history(&mut cid, "lobby");
    for message in [&caught_up, &stored[0]] {
        assert_eq!(
            (&message["written_at"], &message["display_name"]),
            (&live["written_at"], &live["display_name"])
        );
    }
    assert_eq!(stored.len(), 1, "a title is no line");
    cid.event("the title", |event| event["event"] == "topic" && event["text"] == "Summer *camp*");
    assert_eq!(ask(&mut cid, &format!("!nick {}", "x".repeat(33)))["code"], "too_long");
}

#[test]
fn users_whose_names_look_alike_show_their_login_names() {
    let world = TestWorld::new();
    let [mut ann, bob, mut eve] = world.lobby(&world.tracker(), "causal", ["ann", "bob", "eve"]);
    ask(&mut ann, "!nick Sara");
    bob.event("the name", |event| event["event"] == "name" && event["display_name"] == "Sara");
    ask(&mut eve, "!nick S\u{430}ra");
    bob.event("its end", |event| {
        event["event"] == "name" && event["user"] == "ann" && event["display_name"].is_null()
    });
    for node in [&mut ann, &mut eve] {
        assert!(gets(&bob, "message", &send(node, "it is me"))["display_name"].is_null());
    }
}

#[test]
fn only_the_author_edits_and_a_withdrawn_text_leaves_disk_search_and_history() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "total", ["ann", "bob"]);
    let [kept, gone] = ["at sevn", "swordfish"].map(|text| send(&mut ann, text));
    gets(&bob, "message", &gone);
    assert_eq!(ask(&mut bob, &format!("!edit {kept} never"))["code"], "not_allowed");
    assert_eq!(ask(&mut bob, &format!("!react {kept} yes"))["code"], "bad_text");
    send(&mut bob, &format!("!react {kept} +1"));
    send(&mut ann, &format!("!edit {kept} at seven"));
    send(&mut ann, &format!("!edit last tunafish {}", "x".repeat(9_000)));
    send(&mut ann, "!unsend last");
    let mut cid = world.node("cid", &["--tracker", &tracker.address, "--join", "lobby"]);
    for node in [&mut ann, &mut bob, &mut cid] {
        assert_eq!(gets(node, "reaction", &kept)["emoji"], "👍");
        assert_eq!(gets(node, "edited", &kept)["text"], "at seven");
        assert_eq!(gets(node, "unsent", &gone)["from"], "ann");
        let lines = history(node, "lobby");
        assert_eq!(
            (&lines[0]["text"], &lines[0]["reactions"]),
            (&json!("at seven"), &json!([{ "from": "bob", "emoji": "👍" }]))
        );
        assert_eq!((lines.len(), &lines[1]["unsent"]), (2, &json!(true)));
        assert_eq!(ask(node, "!find fish")["messages"], json!([]));
        assert!(
            is_on_disk(&world.data(&node.name), "at seven") && !is_on_disk(&world.data(&node.name), "fish")
        );
    }
    let dan = world.node("dan", &["--tracker", &tracker.address, "--join", "lobby"]);
    assert_eq!(gets(&dan, "message", &gone)["text"], "(withdrawn)");
    assert!(!is_on_disk(&world.data("dan"), "fish"));
}

#[test]
fn a_mailbox_keeps_names_times_and_amendments_and_a_private_conversation_is_exported() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--tracker", &tracker.address];
    quit(world.node("bob", &arguments));
    let mut ann = world.node("ann", &arguments);
    ask(&mut ann, "!nick Ånn");
    assert_eq!(ask(&mut ann, "!w @bob")["with"], "bob");
    let first = send(&mut ann, "two\tlins");
    let edit = send(&mut ann, "!edit last two lines");
    gets(&ann, "receipt", &edit);
    let written_at = history(&mut ann, "")[0]["written_at"].clone();
    quit(ann);
    let mut bob = world.node("bob", &arguments);
    let letter = gets(&bob, "private", &first);
    assert!(
        written_at.is_u64() && letter["written_at"] == written_at && letter["display_name"] == "Ånn",
        "{letter}"
    );
    assert_eq!(gets(&bob, "edited", &first)["with"], "ann");
    let reply = send(&mut bob, &format!("!re {first} yes"));
    assert_eq!(gets(&world.node("ann", &arguments), "private", &reply)["reply_to"], first);
    ask(&mut bob, "!w @ann");
    let [text, json] = ["text", "json"].map(|format| {
        let path = world.data(format);
        assert_eq!(ask(&mut bob, &format!("!export {format} {}", path.display()))["count"], 2);
        fs::read_to_string(path).unwrap()
    });
    assert_eq!(
        Vec::from_iter(text.lines().map(|line| &line[20..])),
        ["Ånn (edited): two lines", "bob (reply): yes"]
    );
    let exported: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(
        (&exported["with"], &exported["messages"]),
        (&json!("ann"), &json!(history(&mut bob, "@ann")))
    );
}

#[test]
fn the_last_message_is_the_private_one_after_a_private_line() {
    let world = TestWorld::new();
    let (mut ann, mut bob) = (world.node("ann", &["--no-tracker"]), world.node("bob", &["--no-tracker"]));
    ask(&mut ann, "!j camp --secret");
    invite(&mut ann, [&mut bob]);
    ann.sees("camp", &["ann", "bob"]);
    send(&mut ann, "hello");
    let private = send(&mut ann, "!p bob psst");
    send(&mut ann, "!edit last pst");
    assert_eq!(gets(&bob, "edited", &private)["text"], "pst");
    assert_eq!(history(&mut bob, "camp")[0]["text"], "hello");
    for (line, hint) in [("!p Böb hi", "did you mean bob?"), ("!w bob", "!w @bob")] {
        let answer = ask(&mut ann, line);
        assert!(answer["text"].as_str().unwrap().contains(hint), "{answer}");
    }
}

#[test]
fn a_block_hides_a_user_also_after_a_restart_until_it_ends() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut eve] = world.lobby(&tracker, "causal", ["ann", "eve"]);
    assert_eq!(ask(&mut ann, "!block eve")["kind"], "blocked");
    quit(ann);
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.sees("lobby", &["ann", "eve"]);
    let whisper = send(&mut eve, "!p ann psst");
    eve.event("the receipt", |event| event["id"] == whisper && event["state"] == "delivered");
    send(&mut eve, "boo");
    send(&mut eve, "!topic after");
    quit(eve);
    ann.event("her departure", |event| event["event"] == "view" && event["left"] == json!(["eve"]));
    assert_eq!(history(&mut ann, "lobby"), [Value::Null; 0]);
    assert!(ann.until("nothing of eve", |said| Some(
        said.lines.iter().all(|it| it["text"] != "boo" && it["text"] != "psst" && it["event"] != "topic")
    )));
    ask(&mut ann, "!unblock eve");
    ann.event("the title", |event| event["event"] == "topic");
    assert_eq!(history(&mut ann, "lobby")[0]["text"], "boo");
    assert!(!is_on_disk(&world.data("ann"), "psst"));
}

#[test]
fn a_removed_user_stays_out_and_an_absent_member_follows_with_the_history() {
    let world = TestWorld::new();
    let [mut ann, mut bob, mut cid, mut eve] =
        ["ann", "bob", "cid", "eve"].map(|name| world.node(name, &["--no-tracker"]));
    ask(&mut ann, "!j camp --secret");
    let old = invite(&mut ann, [&mut bob, &mut cid, &mut eve]);
    [&ann, &bob, &cid].into_iter().for_each(|node| _ = node.sees("camp", &["ann", "bob", "cid", "eve"]));
    quit(cid);
    let before = send(&mut ann, "before");
    assert_eq!(ask(&mut ann, "!admin bob")["kind"], "admin");
    bob.notice("admin");
    assert_eq!(ask(&mut bob, "!remove ann")["code"], "not_allowed");
    assert_eq!(ask(&mut bob, "!remove eve")["kind"], "removed");
    assert_eq!([&ann, &eve].map(|node| node.notice("removed")["user"].clone()), ["eve", "eve"]);
    let after = send(&mut ann, "after");
    gets(&bob, "message", &after);
    quit(bob);
    eve.event("its end", |event| event["event"] == "left");
    assert_eq!(ask(&mut eve, &format!("!j {old}"))["code"], "not_invited");
    let cid = world.node("cid", &["--no-tracker"]);
    assert!([before, after].iter().all(|id| gets(&cid, "message", id)["proven"].is_null()));
    assert!(history(&mut eve, "camp").iter().all(|message| message["text"] != "after"));
}

#[test]
fn an_open_group_is_offered_to_become_secret() {
    let world = TestWorld::new();
    let [mut ann, mut bob, _eve] = world.lobby(&world.tracker(), "causal", ["ann", "bob", "eve"]);
    assert_eq!(ask(&mut ann, "!remove eve")["code"], "not_secret");
    assert_eq!(ask(&mut ann, "!secret eve")["kind"], "secured");
    let invitation = bob.event("the invitation", |event| event["event"] == "private")["text"].clone();
    ask(&mut bob, "!e lobby");
    let joined = ask(&mut bob, &format!("!j {}", invitation.as_str().unwrap().rsplit(' ').next().unwrap()));
    assert_eq!(joined["open"], false, "{joined}");
    gets(&ann, "message", &send(&mut bob, "among us"));
}

#[test]
fn a_program_follows_a_pin_and_sees_who_has_reacted() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    let plan = ask(&mut ann, "the plan")["id"].clone();
    assert_eq!(ask(&mut ann, "!pin last")["text"], "everyone who joins later can read this message");
    let pinned = bob.event("the pin", |event| event["event"] == "pinned");
    assert_eq!([&pinned["group"], &pinned["id"], &pinned["from"]], [&"lobby".into(), &plan, &"ann".into()]);
    assert_eq!(ask(&mut bob, "!pin")["messages"][0]["text"], "the plan");

    bob.types("!react ann +1");
    bob.types("!pin -");
    let unpinned = ann.event("its end", |event| event["event"] == "pinned" && event["from"] == "bob");
    assert!(unpinned.get("id").unwrap().is_null());
    assert_eq!(ask(&mut ann, "!info last")["members"][0]["emoji"], "👍");
}
