//! One user's computers, of which one runs the release and one today's build.

use serde_json::Value;

use super::{BOTH_WAYS, quit};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;

fn key(node: &RunningNode) -> Value {
    node.event("ready", |event| event["event"] == "ready")["fingerprint"].clone()
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_computer_of_the_other_build_is_added_follows_and_takes_over() {
    for (first, second) in BOTH_WAYS {
        eprintln!("{first:?} adds {second:?}");
        let world = TestWorld::new();
        let tracker = first.tracker(&world, &[]);
        let mut desk = first.decury(&world, "desk", &["--tracker", &tracker.address, "--name", "ann"]);
        ask(&mut desk, "!nick Änne");
        ask(&mut desk, "!j camp --secret");
        let invitation = ask(&mut desk, "!invite")["text"].as_str().unwrap().to_owned();
        let mut bob = second.start(&world, "bob", &["--tracker", &tracker.address, &invitation]);
        desk.sees("camp", &["ann", "bob"]);
        bob.types("!p ann psst");
        desk.event("the private message", |event| event["text"] == "psst");

        let code = ask(&mut desk, "!device")["code"].as_str().unwrap().to_owned();
        let mut laptop = second.decury(&world, "laptop", &["--tracker", &tracker.address, &code]);
        let request = laptop.says("type: ");
        assert_eq!(ask(&mut desk, request.split_once("type: ").unwrap().1)["kind"], "device_paired");
        assert_eq!(key(&laptop), key(&desk));
        laptop.event("her name", |event| event["user"] == "ann" && event["display_name"] == "Änne");
        laptop.event("the private message", |event| event["event"] == "backfill" && event["text"] == "psst");

        laptop.notice("following");
        laptop.types("from the laptop");
        assert_eq!(bob.event("her line", |event| event["text"] == "from the laptop")["from"], "ann");
        bob.types("to both");
        laptop.event("his line", |event| event["text"] == "to both");
        ask(&mut laptop, "!nick Anna");
        desk.event("her new name", |event| event["user"] == "ann" && event["display_name"] == "Anna");

        quit(desk);
        laptop.sees("camp", &["ann", "bob"]);
        laptop.types("alone now");
        bob.event("her last line", |event| event["text"] == "alone now");
    }
}
