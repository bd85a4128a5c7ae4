//! Restores the backups of the releases since 0.3.0, and compares a node with what such a release has said about its data.

use serde_json::{Value, json};

use super::{Release, covers, fingerprint};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::process::program;
use crate::web::SocketPage;

pub(super) const WITH_PAGE: [&str; 3] = ["--no-tracker", "--web", "127.0.0.1:0"];

/// Checks that a node which serves its page has all that the release has reported about this data directory.
pub(super) fn assert_whole(release: Release, node: &mut RunningNode, directory: &str) {
    let facts = &release.facts()[directory];
    assert_eq!(fingerprint(node), facts["fingerprint"]);
    for old in facts["events"].as_array().unwrap() {
        node.event(&old.to_string(), |new| covers(new, old));
    }
    for (question, old) in facts["answers"].as_object().unwrap() {
        let new = ask(node, question);
        assert!(covers(&new, old), "{directory} answers {question} with\n{new}\nand the release with\n{old}");
    }
    for (chat, old_items) in facts["timelines"].as_object().unwrap() {
        // This start may have added lines.
        let shown = timeline(node, chat);
        let mut new_items = shown.iter();
        for old in old_items.as_array().unwrap() {
            let is_shown = match old["content"]["value"].as_str().and_then(|line| line.split_once(' ')) {
                // The group's details say who is away.
                Some((_, "is away")) => continue,
                Some((user, verb @ ("joined" | "left"))) => {
                    shown.iter().any(|new| includes_line(new, old, user, verb))
                }
                _ => new_items.any(|new| is_same_item(new, old)),
            };
            assert!(is_shown, "{chat} of {directory} lacks {old}");
        }
    }
}

/// Whether an item says that a user has joined or left. Adjacent lines are one item, with the time of the first.
fn includes_line(new: &Value, old: &Value, user: &str, verb: &str) -> bool {
    let name = user.split_once('~').map_or(user, |(name, _)| name);
    let mut clauses = new["content"]["value"].as_str().unwrap_or_default().split("; ");
    new["at"].as_u64() <= old["at"].as_u64() && clauses.any(|it| it.contains(name) && it.contains(verb))
}

/// Returns what the screens show in a conversation: messages with their receipts, and system lines.
fn timeline(node: &RunningNode, chat: &str) -> Vec<Value> {
    let scene = scene(node, chat);
    scene["items"][0]["values"].as_array().unwrap_or_else(|| panic!("no items in {scene}")).clone()
}

/// Returns the first update of a screen that opens a conversation.
pub(super) fn scene(node: &RunningNode, chat: &str) -> Value {
    let mut page = SocketPage::open(node);
    page.types(
        &json!({ "timeline": { "open": { "chat": chat, "around": null, "reach": 100 } } }).to_string(),
    );
    page.types(&json!({ "timeline": "next" }).to_string());
    page.event(|event| event["event"] == "timeline")
}

fn is_same_item(new: &Value, old: &Value) -> bool {
    if old["content"]["kind"] != "system" {
        // A reply to the reader has a mark, which is worked out and not stored. The releases have marked only names.
        let mut unmarked = new.clone();
        if new["content"]["value"]["quote"].is_object()
            && let Some(flags) = unmarked["content"]["value"]["flags"].as_array_mut()
        {
            flags.retain(|flag| flag != "mention");
        }
        return covers(new, old) || covers(&unmarked, old);
    }
    // The words of a system line may improve.
    new["content"]["kind"] == "system" && new["at"] == old["at"]
}

/// Restores one of the release's backups as ann's data directory.
pub(super) fn restore_backup(release: Release, world: &TestWorld, file: &str, pass_phrase: Option<String>) {
    let mut restore = program("decury");
    restore.arg("restore").arg(release.path(file)).arg("--data").arg(world.data("ann"));
    if let Some(pass_phrase) = pass_phrase {
        restore.env("DECURY_PASS_PHRASE", pass_phrase);
    }
    let ended = world.run("restore", &mut restore).ended();
    assert_eq!(ended.code, Some(0), "{:?}", ended.said.errors);
}
