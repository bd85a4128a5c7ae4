//! An attacker who sees everything on the network, and sends it again.

use crate::hosts::{TRACKER, TestLab};

/// All tests in this file.
pub(crate) const ALL: &[(&str, fn())] =
    &[("a_capture_shows_no_text_and_no_name_and_replaying_it_changes_nothing", eavesdropper)];

const USERS: [&str; 2] = ["annabella.lighthouse", "bartholomew.harbour"];
const TEXTS: [&str; 2] = ["meet-at-the-old-pier", "bring-the-blue-lantern"];

fn eavesdropper() {
    let mut lab = TestLab::new(2);
    lab.says("capture");
    let _tracker = lab.tracker();
    let start = |host: &str, user: &str| {
        lab.node_of(host, user, &["--tracker", TRACKER, "--bind", "0.0.0.0:0", "--join", "submarine-crew"])
    };
    let [mut ann, mut bob] = [start("ann", USERS[0]), start("bob", USERS[1])];
    ann.sees("submarine-crew", &USERS);
    bob.sees("submarine-crew", &USERS);
    ann.types(TEXTS[0]);
    bob.hears("submarine-crew", USERS[0], TEXTS[0]);
    bob.types(&format!("!p {} {}", USERS[0], TEXTS[1]));
    ann.event("the private message", |event| event["event"] == "private" && event["text"] == TEXTS[1]);
    lab.send_plain("ann", "10.77.0.1", "a-text-without-encryption");

    assert_ne!(lab.asks("find a-text-without-encryption"), 0, "the capture works");
    for secret in USERS.into_iter().chain(TEXTS).chain(["submarine-crew"]) {
        assert_eq!(lab.asks(&format!("find {secret}")), 0, "{secret} is readable");
    }
    assert!(lab.asks("replay").as_u64().unwrap() > 50);
    ann.types("still here");
    ann.hears("submarine-crew", USERS[0], "still here");
    bob.hears("submarine-crew", USERS[0], "still here");
    let is_text = |event: &&serde_json::Value| event["event"] == "message" || event["event"] == "private";
    for (node, heard) in [(&ann, 3), (&bob, 2)] {
        let count = node.until("its messages", |said| Some(said.lines.iter().filter(is_text).count()));
        assert_eq!(count, heard, "nothing arrives twice");
    }
}
