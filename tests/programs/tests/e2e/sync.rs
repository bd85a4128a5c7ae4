//! Holes that catching up leaves, with real programs.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::age::{quit, start};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;

fn write(node: &mut RunningNode, count: u64) {
    node.counts(1..=count);
    node.messages("lobby", count as usize);
}

fn backfilled(node: &RunningNode) -> Vec<Value> {
    node.notice("synced");
    node.until("its events", |said| {
        Some(said.lines.iter().filter(|it| it["event"] == "backfill").cloned().collect())
    })
}

fn exported(node: &mut RunningNode, path: &Path) -> String {
    ask(node, &format!("!export text {}", path.display()));
    fs::read_to_string(path).unwrap()
}

#[test]
fn a_member_who_has_missed_more_than_members_keep_gets_all_once_and_in_the_same_order() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    ask(&mut bob, "!nick Bobby");
    ann.event("his card", |event| event["event"] == "name");
    quit(bob);
    write(&mut ann, 9_000);
    quit(ann);

    let mut ann = start(&world, &tracker, "ann");
    assert_eq!(ask(&mut ann, "!lm")["away"][0]["name"], "bob");
    let mut bob = start(&world, &tracker, "bob");
    let all = [backfilled(&bob), bob.messages("lobby", 1)].concat();
    let ids: BTreeSet<&str> = all.iter().filter_map(|message| message["id"].as_str()).collect();
    assert_eq!((all.len(), ids.len()), (9_000, 9_000));
    let texts = |export: String| {
        Vec::from_iter(export.lines().map(|line| line.rsplit(' ').next().map(str::to_owned)))
    };
    let [at_ann, at_bob] =
        [(&mut ann, "ann.txt"), (&mut bob, "bob.txt")].map(|(node, file)| exported(node, &world.data(file)));
    assert_eq!(texts(at_ann), texts(at_bob));
}

#[test]
fn a_member_who_first_meets_a_newcomer_gets_the_rest_from_the_author() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, cid] = world.lobby(&tracker, "causal", ["ann", "cid"]);
    quit(cid);
    write(&mut ann, 150);
    let mut dee = start(&world, &tracker, "dee");
    dee.messages("lobby", 100);
    quit(ann);

    let mut cid = start(&world, &tracker, "cid");
    cid.messages("lobby", 100);
    assert!(exported(&mut cid, &world.data("before.txt")).starts_with("(some messages are missing here)"));
    let _ann = start(&world, &tracker, "ann");
    assert_eq!(backfilled(&cid).len(), 50);
    let after = exported(&mut cid, &world.data("after.txt"));
    assert!(after.lines().count() == 150 && !after.contains("missing"));
    assert_eq!(exported(&mut dee, &world.data("dee.txt")).lines().count(), 100);
}

#[test]
fn with_a_tracker_decury_leaves_messages_for_absent_members_until_keep_off() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let start =
        |name| world.decury(name, &["--name", name, "--tracker", &tracker.address, "--join", "lobby"]);
    let mut ann = start("ann");
    ann.sees("lobby", &["ann"]);
    let mut bob = start("bob");
    ann.sees("lobby", &["ann", "bob"]);
    bob.types("good night");
    ann.hears("lobby", "bob", "good night");
    bob.notice("keep_on");
    quit(bob);
    ann.types("while you were away");
    quit(ann);
    let mut bob = start("bob");
    bob.hears("lobby", "ann", "while you were away");
    bob.types("!keep lobby off");
    bob.notice("keep_off");
    quit(bob);
    let mut bob = start("bob");
    bob.sees("lobby", &["bob"]);
    bob.types("!q");
    assert!(bob.ended().said.lines.iter().all(|event| event["kind"] != "keep_on"));
}

#[test]
fn decury_keeps_a_photo_for_a_member_who_comes_after_its_author_has_quit() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    let _pi = world.decury("pi", &["--name", "pi", "--tracker", &tracker.address, "--join", "lobby"]);
    bob.sees("lobby", &["ann", "bob", "pi"]);
    quit(bob);
    fs::write(world.data("photo.jpg"), vec![7; 200_000]).unwrap();
    ann.types(&format!("!send lobby {}", world.data("photo.jpg").display()));
    ann.event("the copy", |event| event["by"] == "pi" && event["state"] == "complete");
    quit(ann);
    let mut bob = start(&world, &tracker, "bob");
    bob.event("the offer", |event| event["event"] == "file");
    bob.types(&format!("!accept 1 {}", world.data("bob").display()));
    assert_eq!(bob.downloads(1)["done"], 200_000);
    assert!(!world.data("bob").join("file-cache").exists(), "`node` fetches nothing unasked");
}

#[test]
fn a_restored_backup_gets_its_private_messages_and_withdrawals_back() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    let regretted = ask(&mut ann, "!p bob regretted")["id"].clone();
    bob.event("the message", |event| event["event"] == "private");
    quit(ann);
    let (file, backup) = (world.data("ann").join("node.db"), world.data("backup.db"));
    fs::copy(&file, &backup).unwrap();

    let mut ann = start(&world, &tracker, "ann");
    ask(&mut ann, &format!("!unsend {}", regretted.as_str().unwrap()));
    ask(&mut ann, "!p bob later");
    bob.event("the next one", |event| event["text"] == "later");
    quit(ann);
    fs::copy(&backup, &file).unwrap();

    let ann = start(&world, &tracker, "ann");
    let back = backfilled(&ann);
    assert!(matches!(&back[..], [it] if it["text"] == "later" && it["to"] == "bob" && it["proven"] == false));
    ann.event("the withdrawal", |event| event["event"] == "unsent" && event["id"] == regretted);
}
