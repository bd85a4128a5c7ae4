//! Nodes meet at a tracker, and talk.

use crate::harness::TestWorld;
use crate::process::program;

#[test]
fn two_nodes_meet_through_a_tracker_and_show_one_order() {
    let world = TestWorld::new();
    let arguments = ["tracker", "--listen", &world.bind, "--data", ":memory:"];
    let tracker = world.run_tracker(program("decury").args(arguments));
    let mut nodes = ["ann", "bob"].map(|name| world.node(name, &["--tracker", &tracker.address]));
    for node in &mut nodes {
        node.types("!j vote total");
    }
    for node in &mut nodes {
        node.sees("vote", &["ann", "bob"]);
        // With this delay, each node has its own line long before the other one's.
        node.types("!fault delay=200ms");
    }
    nodes[0].types("tea");
    nodes[1].types("coffee");

    let [at_ann, at_bob] = nodes.each_ref().map(|node| node.texts("vote", 2));
    assert_eq!(at_ann, at_bob);
    assert!(at_ann == ["tea", "coffee"] || at_ann == ["coffee", "tea"], "{at_ann:?}");
}
