//! The commands of one build against a background node of the other, as after an upgrade or a roll back.

use serde_json::{Value, json};

use super::{BOTH_WAYS, Build, gets_private};
use crate::background::Ann;
use crate::harness::TestWorld;

/// Enough for a busy machine.
const WAIT: &str = "--wait=50s";

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn status_send_tail_and_stop_reach_a_background_node_of_the_other_build() {
    for (node, client) in BOTH_WAYS {
        eprintln!("commands of {client:?}, and a node of {node:?}");
        let world = TestWorld::new();
        let tracker = world.tracker();
        let ann = Ann::new(&world, &tracker);
        let begin = |build: Build, arguments: &[&str]| {
            world.run("decury", &mut build.instead_of("decury", ann.command(arguments)))
        };
        let run = |build: Build, arguments: &[&str], code: i32| -> Vec<Value> {
            let ended = begin(build, arguments).ended();
            assert_eq!(ended.code, Some(code), "{arguments:?}: {:?}", ended.said.errors);
            ended.said.lines
        };
        let [mut bob] = world.lobby(&tracker, "causal", ["bob"]);
        run(node, &["start", "--join", "lobby"], 0);
        bob.sees("lobby", &["ann", "bob"]);
        let own_status = run(node, &["status", "--json"], 0).remove(0);

        let mut tail = begin(client, &["tail", "-f", "--json", "lobby"]);
        bob.types("hello");
        tail.hears("lobby", "bob", "hello");
        let status = run(client, &["status", "--json"], 0).remove(0);
        for field in ["running", "user", "pid", "version"] {
            assert!(!status[field].is_null() && status[field] == own_status[field], "{field} in {status}");
        }
        assert_eq!(status["conversations"][0]["group"], "lobby");
        assert_eq!(status["conversations"][0]["unread"], 1);

        run(client, &["send", WAIT, "lobby", "to all"], 0);
        bob.hears("lobby", "ann", "to all");
        tail.hears("lobby", "ann", "to all");
        run(client, &["send", WAIT, "@bob", "psst"], 0);
        gets_private(&bob, "psst");
        run(client, &["send", "nowhere", "lost"], 1);
        let stored = run(client, &["tail", "--json", "lobby"], 0);
        let texts: Vec<&Value> = stored.iter().map(|message| &message["text"]).collect();
        assert_eq!(texts, [&json!("hello"), &json!("to all")]);

        run(client, &["stop"], 0);
        assert_eq!(tail.ended().code, Some(1));
        assert_eq!(run(client, &["status", "--json"], 3)[0]["running"], false);
        bob.sees("lobby", &["bob"]);
    }
}
