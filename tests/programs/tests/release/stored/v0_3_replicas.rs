//! The directories that replicas of 0.3.0 have written.

use decury::{Node, Replica, ReplicaOptions};
use serde_json::json;

use super::{Release, V0_3};
use crate::harness::TestWorld;
use crate::process::PATIENCE;
use crate::release::map::Map;

#[test]
fn any_two_directories_have_the_voters_and_all_acknowledged_commands() {
    assert_any_two_have_the_map(V0_3);
}

/// Checks the directories that the voters ann, bob and cid of a release's `replicated_map` have written.
pub(super) fn assert_any_two_have_the_map(release: Release) {
    for names in [["ann", "bob"], ["ann", "cid"], ["bob", "cid"]] {
        let world = TestWorld::new();
        release.restore(&world, "replicas");
        let nodes =
            names.map(|name| Node::builder(name).bind(&world.bind).suspect_after(PATIENCE).start().unwrap());
        nodes[1].add_peer(&nodes[0].address().to_string()).unwrap();
        let maps = nodes.each_ref().map(|node| {
            // The voters must come from the directory, since this list counts only for a first start.
            let options = ReplicaOptions::new(["nobody"]).give_up_after(PATIENCE);
            let options = options.directory(world.data("replicas").join(node.name().as_str()));
            Replica::start(node, "map", options, Map::default()).unwrap()
        });
        for map in &maps {
            assert_eq!(map.read(|map| json!(map.0)).wait().unwrap(), release.facts()["map"], "{names:?}");
            let voters = map.info().unwrap().voters;
            assert!(voters.iter().map(|voter| voter.as_str()).eq(["ann", "bob", "cid"]), "{voters:?}");
        }
        let former = maps[0].submit(&("answer".to_owned(), "43".to_owned())).wait().unwrap();
        assert_eq!(former.as_deref(), Some("42"));
        assert_eq!(maps[1].read(|map| map.0["answer"].clone()).wait().unwrap(), "43");
    }
}
