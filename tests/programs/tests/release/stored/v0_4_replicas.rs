//! The directories that replicas of 0.4.0 have written, with stamps and kept outputs.

use std::io::{self, Read, Write};

use decury::{CommandStamp, Node, Replica, ReplicaOptions, StateMachine};
use serde_json::json;

use super::V0_4;
use crate::harness::TestWorld;
use crate::process::PATIENCE;

/// The program's version, with which it has written the directories.
const VERSION: u32 = 2;

/// The state that has written the directories: each command's text, index and time in microseconds.
#[derive(Default)]
struct Journal {
    stamp: CommandStamp,
    lines: Vec<(String, u64, u128)>,
}

impl StateMachine for Journal {
    type Command = String;
    /// The command's index.
    type Output = u64;

    fn before_apply(&mut self, stamp: CommandStamp) {
        self.stamp = stamp;
    }

    fn apply(&mut self, text: String) -> u64 {
        self.lines.push((text, self.stamp.index, self.stamp.time.as_micros()));
        self.stamp.index
    }

    fn save_output(&self, index: &u64) -> Option<Vec<u8>> {
        Some(index.to_le_bytes().to_vec())
    }

    fn load_output(&self, saved: &[u8]) -> Option<u64> {
        saved.try_into().ok().map(u64::from_le_bytes)
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, &self.lines)?)
    }

    fn load(from: &mut dyn Read) -> io::Result<Journal> {
        Ok(Journal { lines: serde_json::from_reader(from)?, ..Journal::default() })
    }
}

#[test]
fn any_two_directories_have_all_commands_with_their_stamps_and_outputs() {
    for names in [["ann", "bob"], ["ann", "cid"], ["bob", "cid"]] {
        eprintln!("{names:?}");
        let world = TestWorld::new();
        V0_4.restore(&world, "replicas");
        let nodes =
            names.map(|name| Node::builder(name).bind(&world.bind).suspect_after(PATIENCE).start().unwrap());
        nodes[1].add_peer(&nodes[0].address().to_string()).unwrap();
        let journals = nodes.each_ref().map(|node| {
            // The state and the voters can come only from the directory.
            let options =
                ReplicaOptions::new(["nobody"]).join_only().version(VERSION).give_up_after(PATIENCE);
            let options = options.directory(world.data("replicas").join(node.name().as_str()));
            Replica::start(node, "journal", options, Journal::default()).unwrap()
        });

        for journal in &journals {
            let lines = journal.read(|journal| journal.lines.clone()).wait().unwrap();
            assert_eq!(json!(lines), V0_4.facts()["journal"]);
            assert_eq!(journal.info().unwrap().oldest_version, VERSION);
            // Each command's text is also the name of its caller.
            for (text, index, _) in lines {
                assert_eq!(journal.submit_once(&text, 1, &text).wait().unwrap(), Some(index), "{text}");
            }
        }

        journals[0].submit(&"today".to_owned()).wait().unwrap();
        let lines = journals[1].read(|journal| journal.lines.clone()).wait().unwrap();
        let [.., (_, stored_index, stored_time), (text, index, time)] = &lines[..] else {
            panic!("{lines:?}")
        };
        assert_eq!(text, "today");
        assert!(index > stored_index && time >= stored_time, "{lines:?}");
        let comparison = journals[0].compare_states().wait().unwrap();
        assert_eq!(comparison.groups, [nodes.each_ref().map(Node::name)]);
    }
}
