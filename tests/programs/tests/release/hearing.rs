//! What a node gets, and what it must never get.

use serde_json::Value;

use crate::harness::RunningNode;

/// Waits for a message, by whichever route it comes.
pub(super) fn gets(node: &RunningNode, text: &str) -> Value {
    node.event(text, |event| event["text"] == text && event["from"].is_string())
}

/// Ends a node, and checks that it has never had this text.
pub(super) fn never_got(mut node: RunningNode, text: &str) {
    node.types("!q");
    for event in node.ended().said.lines {
        assert!(!event.to_string().contains(text), "{event}");
    }
}
