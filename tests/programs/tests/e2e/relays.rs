//! Links that are cut in one or both directions, so that a third member relays.

use crate::harness::{RunningNode, TestWorld};

fn fault(node: &mut RunningNode, spec: &str) {
    let line = node.types(&format!("!fault {spec}"));
    assert_eq!(node.answer(line)["event"], "fault");
}

#[test]
fn a_member_relays_around_a_dead_link_until_it_heals() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--ui", "json", "--tracker", &tracker.address, "--join", "lobby:total"];
    let arguments = [&arguments[..], &["--suspect-after", "3s"]].concat();
    let names = ["ann", "bob", "cid"];
    let [mut ann, mut bob, mut cid] = names.map(|name| world.start(name, &arguments));
    let mut rounds = 0;
    let mut all_hear_all = |nodes: [&mut RunningNode; 3]| {
        rounds += 1;
        let nodes = nodes.map(|node| {
            node.types(&format!("{} in round {rounds}", node.name));
            &*node
        });
        for node in nodes {
            names.iter().for_each(|from| _ = node.hears("lobby", from, &format!("{from} in round {rounds}")));
        }
    };
    for node in [&ann, &bob, &cid] {
        node.sees("lobby", &names);
    }
    ann.reaches("bob", "direct");
    let before = [&ann, &bob, &cid].map(|node| node.views("lobby"));

    // First bob no longer hears ann. Then ann no longer hears bob either.
    fault(&mut bob, "from=ann,cut");
    ann.reaches("bob", "via cid");
    bob.reaches("ann", "via cid");
    all_hear_all([&mut ann, &mut bob, &mut cid]);
    fault(&mut ann, "from=bob,cut");
    bob.reaches("ann", "via cid");
    all_hear_all([&mut ann, &mut bob, &mut cid]);
    cid.reaches("ann", "direct");

    fault(&mut bob, "clear");
    fault(&mut ann, "clear");
    ann.reaches("bob", "direct");
    bob.reaches("ann", "direct");
    all_hear_all([&mut ann, &mut bob, &mut cid]);
    assert_eq!([&ann, &bob, &cid].map(|node| node.views("lobby")), before, "views changed");
    [&ann, &bob, &cid].into_iter().for_each(RunningNode::has_suspected_nobody);
}

#[test]
fn a_newcomer_cut_off_from_one_member_joins_through_another() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments =
        ["--ui", "json", "--tracker", &tracker.address, "--join", "lobby", "--suspect-after", "3s"];
    let mut ann = world.start("ann", &[&arguments[..], &["--fault", "from=cid,cut"]].concat());
    ann.sees("lobby", &["ann"]);
    let bob = world.start("bob", &arguments);
    bob.sees("lobby", &["ann", "bob"]);
    let mut cid = world.start("cid", &[&arguments[..], &["--fault", "from=ann,cut"]].concat());
    for node in [&ann, &bob, &cid] {
        node.sees("lobby", &["ann", "bob", "cid"]);
    }
    cid.types("over bob");
    ann.hears("lobby", "cid", "over bob");
    ann.types("me too");
    cid.hears("lobby", "ann", "me too");
    ann.reaches("cid", "via bob");
}

#[test]
fn the_debug_log_explains_a_route_a_suspicion_and_a_view_change_without_the_text() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments =
        ["--ui", "json", "--tracker", &tracker.address, "--join", "lobby", "--suspect-after", "3s"];
    let mut verbose = crate::process::program("node");
    verbose.env("RUST_LOG", "debug");
    let mut ann = world.start_as(verbose, "ann", "ann", &arguments);
    ann.sees("lobby", &["ann"]);
    let [mut bob, mut cid] = ["bob", "cid"].map(|name| world.start(name, &arguments));
    ann.sees("lobby", &["ann", "bob", "cid"]);
    ann.reaches("bob", "direct");
    bob.types("!fault from=ann,cut");
    ann.reaches("bob", "via cid");
    ann.types("a secret");
    bob.hears("lobby", "ann", "a secret");
    bob.kill();
    cid.kill();
    for words in [
        ": via ",
        "suspecting ",
        " is suspected",
        "promising attempt",
        "cut of attempt",
        "#lobby: installing",
    ] {
        ann.until(words, |said| said.errors.iter().any(|line| line.contains(words)).then_some(()));
    }
    ann.types("!q");
    assert!(!ann.ended().said.errors.iter().any(|line| line.contains("a secret")));
}
