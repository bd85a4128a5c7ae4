//! People whose computers run different builds.

use super::Build;
use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::people::ask;

/// Users of `decury` at one tracker.
pub(super) struct Household {
    pub(super) world: TestWorld,
    tracker: RunningTracker,
}

impl Household {
    pub(super) fn new(tracker: Build) -> Household {
        eprintln!("at the tracker {tracker:?}");
        let world = TestWorld::new();
        Household { tracker: tracker.tracker(&world, &[]), world }
    }

    pub(super) fn start(&self, build: Build, data: &str, name: &str) -> RunningNode {
        self.start_with(build, data, &["--name", name])
    }

    pub(super) fn start_with(&self, build: Build, data: &str, arguments: &[&str]) -> RunningNode {
        let node =
            build.decury(&self.world, data, &[&["--tracker", &self.tracker.address], arguments].concat());
        node.event("ready", |event| event["event"] == "ready");
        node
    }

    /// Starts Ann, Bob and Cid, who join Ann's secret group `camp` in this order, and greet each other.
    pub(super) fn camp(&self, builds: [Build; 3]) -> [RunningNode; 3] {
        const NAMES: [&str; 3] = ["ann", "bob", "cid"];
        let mut nodes = [0, 1, 2].map(|n| self.start(builds[n], NAMES[n], NAMES[n]));
        ask(&mut nodes[0], "!j camp --secret");
        let accept = accept_line(&mut nodes[0]);
        for node in &mut nodes[1..] {
            assert_eq!(ask(node, &accept)["event"], "joined");
        }
        for node in &mut nodes {
            node.sees("camp", &NAMES);
            node.types("hello");
        }
        for node in &nodes {
            for name in NAMES {
                node.hears("camp", name, "hello");
            }
        }
        nodes
    }

    pub(super) fn add_computer(&self, first: &mut RunningNode, build: Build, data: &str) -> RunningNode {
        let code = ask(first, "!device")["code"].as_str().unwrap().to_owned();
        let second = build.decury(&self.world, data, &["--tracker", &self.tracker.address, &code]);
        let request = second.says("type: ");
        assert_eq!(ask(first, request.split_once("type: ").unwrap().1)["kind"], "device_paired");
        second.event("ready", |event| event["event"] == "ready");
        second
    }
}

/// Returns the line with which another user joins this node's current group.
pub(super) fn accept_line(node: &mut RunningNode) -> String {
    format!("!j {}", ask(node, "!invite")["text"].as_str().unwrap())
}
