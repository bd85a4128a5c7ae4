//! The data of 0.7.0 with more than 1,000 files, their uploads and their cache.
//!
//! That release has forgotten the oldest offers. A later one may know them again, so no test expects them to be missing.

use std::fs;

use serde_json::Value;

use super::whole::restore_backup;
use super::{V0_7, WITH_CACHE, address, covers};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;

fn album() -> TestWorld {
    let world = TestWorld::new();
    V0_7.unpack(&world, "album.tar.gz");
    world
}

/// Returns the release's answer to `!files` at a user's node.
fn known_files(world: &TestWorld, user: &str) -> Vec<Value> {
    let facts: Value = serde_json::from_slice(&fs::read(world.data("files.json")).unwrap()).unwrap();
    facts[user].as_array().unwrap().clone()
}

/// Checks that a node lists each file that the release knew, with the same number and state. Returns its list.
fn assert_files_are_listed(world: &TestWorld, node: &mut RunningNode) -> Vec<Value> {
    let listed = ask(node, "!files")["files"].as_array().unwrap().clone();
    let known = known_files(world, &node.name);
    assert_eq!(known.len(), 1_000);
    for old in &known {
        let new = listed.iter().find(|new| new["number"] == old["number"]);
        assert!(new.is_some_and(|new| covers(new, old)), "{} has {new:?} in place of {old}", node.name);
    }
    listed
}

/// Lets a node save all that an author still offers it, and compares the bytes. Returns the number of those files.
fn save_all_from(world: &TestWorld, node: &mut RunningNode, author: &str) -> usize {
    let mut files = known_files(world, &node.name);
    files.retain(|file| file["from"] == author && file["state"] == "offered");
    let folder = world.data(&format!("saved-by-{}", node.name));
    fs::create_dir(&folder).unwrap();
    for file in &files {
        let (name, number) = (file["name"].as_str().unwrap(), file["number"].as_u64().unwrap());
        node.types(&format!("!accept {number} {}", folder.join(name).display()));
        node.downloads(number.try_into().unwrap());
        assert_eq!(fs::read_to_string(folder.join(name)).unwrap(), format!("{name}\n"));
    }
    files.len()
}

/// Checks that Bob gets all of Ann's uploads from her node.
fn assert_uploads_are_served(world: &TestWorld, ann: &RunningNode) {
    fs::remove_dir_all(world.data("bob/file-cache")).unwrap();
    let mut bob = world.node("bob", &["--no-tracker", "--peer", &address(ann)]);
    bob.sees("album", &["ann", "bob"]);
    ann.sees("album", &["ann", "bob"]);
    assert_eq!(save_all_from(world, &mut bob, "ann"), 519);
}

#[test]
fn files_keep_their_numbers_and_states_and_the_oldest_keep_their_messages() {
    let world = album();
    for user in ["ann", "bob"] {
        let mut node = world.node(user, &WITH_CACHE);
        assert_files_are_listed(&world, &mut node);
        assert_eq!(ask(&mut node, "!find ann-1.txt")["messages"][0]["file_name"], "ann-1.txt");
    }
}

#[test]
fn a_file_that_the_page_has_fetched_is_still_there() {
    let world = album();
    let listed = assert_files_are_listed(&world, &mut world.node("ann", &WITH_CACHE));
    let fetched = listed.iter().find(|file| file["name"] == "bob-1.txt").unwrap();
    assert_eq!(fs::read_to_string(fetched["path"].as_str().unwrap()).unwrap(), "bob-1.txt\n");
}

#[test]
fn the_cache_has_the_files_of_an_author_who_is_away() {
    let world = album();
    assert_eq!(save_all_from(&world, &mut world.node("ann", &WITH_CACHE), "bob"), 478);
}

#[test]
fn uploads_are_still_served() {
    let world = album();
    assert_uploads_are_served(&world, &world.node("ann", &WITH_CACHE));
}

#[test]
fn a_backup_is_restored_with_its_files_and_uploads() {
    let world = album();
    fs::remove_dir_all(world.data("ann")).unwrap();
    restore_backup(V0_7, &world, "album.decury", None);
    let mut ann = world.node("ann", &["--no-tracker"]);
    assert_files_are_listed(&world, &mut ann);
    assert_uploads_are_served(&world, &ann);
}
