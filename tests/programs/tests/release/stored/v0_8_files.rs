//! The files of 0.8.0: own, opened and cached ones, a visitor's, and one that `!send` knows by its path.
//!
//! Each file contains its name and a newline.

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value;

use super::whole::restore_backup;
use super::{HOST, V0_8, WITH_CACHE, address};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::process;

/// The path and the time of last change with which Ann has sent `by-path.txt`.
const SENT_PATH: &str = "/tmp/decury-camp/by-path.txt";
const SENT_MODIFIED: Duration = Duration::from_secs(1_700_000_000);

/// Copies Ann's directory, and gives her `by-path.txt` as it was when she sent it. Returns the file's path.
///
/// Tests run side by side, so the path in her store is changed to one in this world. No program has opened the store yet.
fn restore_ann_with_her_sent_file(world: &TestWorld) -> PathBuf {
    let path = world.data("by-path.txt");
    fs::copy(V0_8.path("by-path.txt"), &path).unwrap();
    File::options().write(true).open(&path).unwrap().set_modified(UNIX_EPOCH + SENT_MODIFIED).unwrap();

    V0_8.restore(world, "ann");
    let store = rusqlite::Connection::open(world.data("ann/node.db")).unwrap();
    for table in ["files", "paths"] {
        let sql = format!("UPDATE {table} SET path = ? WHERE path = ?");
        assert_eq!(store.execute(&sql, [path.to_str().unwrap(), SENT_PATH]).unwrap(), 1);
    }
    path
}

fn listed(node: &mut RunningNode, name: &str) -> Value {
    let answer = ask(node, "!files");
    answer["files"].as_array().unwrap().iter().find(|file| file["name"] == name).unwrap().clone()
}

/// Lets a node save a file, and compares the bytes.
fn assert_saves(world: &TestWorld, node: &mut RunningNode, name: &str) {
    let number = listed(node, name)["number"].as_u64().unwrap();
    let path = world.data(&format!("saved-by-{}-{name}", node.name));
    node.types(&format!("!accept {number} {}", path.display()));
    node.downloads(number.try_into().unwrap());
    assert_eq!(fs::read_to_string(path).unwrap(), format!("{name}\n"));
}

/// Starts Bob, who has only his own files, and waits until he is in camp with this node and its visitors.
fn start_bob(world: &TestWorld, peer: &RunningNode, members: &[&str]) -> RunningNode {
    V0_8.restore(world, "bob");
    let bob = world.node("bob", &["--no-tracker", "--peer", &address(peer)]);
    bob.sees("camp", members);
    peer.sees("camp", members);
    bob
}

#[test]
fn an_upload_is_still_served() {
    let world = TestWorld::new();
    let ann = V0_8.start(&world, "ann", "ann", &[]);
    assert_saves(&world, &mut start_bob(&world, &ann, &["ann", "bob"]), "own.txt");
}

#[test]
fn a_file_that_was_sent_by_its_path_is_copied_in_and_then_outlasts_its_original() {
    let world = TestWorld::new();
    let path = restore_ann_with_her_sent_file(&world);
    let mut ann = world.node("ann", &["--no-tracker"]);
    process::wait_until("the copy", || listed(&mut ann, "by-path.txt")["path"] != path.to_str().unwrap());
    assert_eq!(fs::read_to_string(&path).unwrap(), "by-path.txt\n");
    fs::write(path, "the next report").unwrap();
    assert_saves(&world, &mut start_bob(&world, &ann, &["ann", "bob"]), "by-path.txt");
}

#[test]
fn an_opened_file_is_still_there_without_a_cache() {
    let world = TestWorld::new();
    let opened = listed(&mut V0_8.start(&world, "ann", "ann", &[]), "opened.txt");
    assert_eq!(opened["state"], "complete");
    assert_eq!(fs::read_to_string(opened["path"].as_str().unwrap()).unwrap(), "opened.txt\n");
}

#[test]
fn the_cache_has_the_files_of_authors_who_are_away() {
    let world = TestWorld::new();
    V0_8.restore(&world, "ann");
    let mut ann = world.node("ann", &WITH_CACHE);
    assert_saves(&world, &mut ann, "cached.txt");
    assert_saves(&world, &mut ann, "visitor.txt");
}

#[test]
fn the_upload_of_a_visitor_is_still_served() {
    let world = TestWorld::new();
    V0_8.restore(&world, "cid");
    let cid = world.node("cid", &HOST);
    assert_saves(&world, &mut start_bob(&world, &cid, &["bob", "cid", "pia"]), "visitor.txt");
}

#[test]
fn a_backup_is_restored_with_the_upload_and_the_opened_file() {
    let world = TestWorld::new();
    restore_backup(V0_8, &world, "ann.decury", None);
    let mut ann = world.node("ann", &["--no-tracker"]);
    let opened = listed(&mut ann, "opened.txt");
    assert_eq!(fs::read_to_string(opened["path"].as_str().unwrap()).unwrap(), "opened.txt\n");
    assert_saves(&world, &mut start_bob(&world, &ann, &["ann", "bob"]), "own.txt");
}

#[test]
fn the_author_hears_of_an_original_that_has_changed_before_it_was_copied_in() {
    let world = TestWorld::new();
    fs::write(restore_ann_with_her_sent_file(&world), "the next report").unwrap();
    let ann = world.node("ann", &["--no-tracker"]);
    let mut bob = start_bob(&world, &ann, &["ann", "bob"]);
    let number = listed(&mut bob, "by-path.txt")["number"].clone();
    bob.types(&format!("!accept {number} {}", world.data("saved.txt").display()));
    ann.notice("file_damaged");
}
