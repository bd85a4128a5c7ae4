//! Nodes without a tracker: named peers, the local network, and a tracker that is gone for good.

use std::net::{Ipv4Addr, UdpSocket};

use serde_json::Value;

use crate::harness::{RunningNode, TestWorld};

/// The address at which nodes look for each other on the local network.
const MULTICAST: Ipv4Addr = Ipv4Addr::new(239, 255, 68, 67);

/// Returns a name that no other run on this machine uses.
fn own(name: &str) -> String {
    format!("{name}{}", std::process::id())
}

/// Returns the address at which a node can be reached.
fn address(node: &RunningNode) -> String {
    let ready = node.event("ready", |event| event["event"] == "ready");
    assert_eq!(ready["tracker"], Value::Null);
    ready["udp"].as_str().unwrap().to_owned()
}

fn alone(world: &TestWorld, name: &str, arguments: &[&str]) -> RunningNode {
    world.node(name, &[&["--no-tracker"], arguments].concat())
}

#[test]
fn nodes_in_a_chain_of_peers_find_each_other_and_all_groups_and_users() {
    let world = TestWorld::new();
    let mut ann = alone(&world, "ann", &["--join", "lobby:total"]);
    ann.sees("lobby", &["ann"]);
    let mut bob = alone(&world, "bob", &["--peer", &address(&ann)]);
    let mut cid = alone(&world, "cid", &["--peer", &address(&bob), "--join", "lobby"]);
    for node in [&ann, &cid] {
        node.sees("lobby", &["ann", "cid"]);
    }
    bob.notice("peer_met");
    cid.types("found you");
    ann.hears("lobby", "cid", "found you");
    let line = cid.types("!p bob psst");
    assert_eq!(cid.answer(line)["event"], "sent");
    bob.event("a private message", |event| event["event"] == "private" && event["text"] == "psst");
    let line = cid.types("!g");
    let groups = cid.answer(line)["groups"].clone();
    assert_eq!((&groups[0]["name"], &groups[0]["order"]), (&"lobby".into(), &"total".into()));
    assert_eq!((&groups[0]["members"], &groups[1]), (&2.into(), &Value::Null));
    let line = bob.types("!lm lobby");
    let member = bob.answer(line)["members"][0].clone();
    assert_eq!((&member["name"], &member["reached"]), (&"ann".into(), &"direct".into()));
    let line = cid.types("!peer nowhere");
    assert_eq!(cid.answer(line)["code"], "bad_command");
    ann.types("!q");
    assert_eq!(ann.ended().code, Some(0));
    cid.sees("lobby", &["cid"]);
}

#[test]
fn a_second_user_with_a_known_name_has_a_marked_one() {
    let world = TestWorld::new();
    let mut ann = alone(&world, "ann", &["--join", "lobby"]);
    let there = address(&ann);
    let arguments = ["--no-tracker", "--peer", &there, "--join", "lobby"];
    let mut bob = world.node("bob", &arguments);
    ann.sees("lobby", &["ann", "bob"]);
    bob.types("!q");
    assert_eq!(bob.ended().code, Some(0));
    ann.sees("lobby", &["ann"]);

    let mut other = world.start_in("other", "bob", &[&["--ui", "json"], &arguments[..]].concat());
    other.sees("lobby", &["ann", "bob"]);
    let marked = ann.notice("key_changed")["user"].as_str().unwrap().to_owned();
    assert!(marked.starts_with("bob~") && marked.len() == "bob~7f3a91c2".len(), "{marked}");
    ann.sees("lobby", &["ann", &marked]);
    other.types("hello");
    ann.hears("lobby", &marked, "hello");
    let line = ann.types("!m bob a secret");
    assert_eq!(ann.answer(line)["code"], "key_mismatch");
    let line = ann.types(&format!("!m {marked} who are you?"));
    assert_eq!(ann.answer(line)["to"], marked);
    let private = other.event("a private message", |event| event["event"] == "private");
    assert_eq!((&private["from"], &private["text"]), (&"ann".into(), &"who are you?".into()));
}

#[test]
#[cfg_attr(not(has_ipv6), ignore = "needs IPv6")]
fn a_node_with_both_ip_families_relays_between_nodes_with_one() {
    let world = TestWorld::new();
    let join = ["--join", "lobby"];
    let ann = alone(&world, "ann", &[&join[..], &["--bind", "[::]:0"]].concat());
    let port = address(&ann).rsplit_once(':').unwrap().1.to_owned();
    let [mut bob, mut cid] = [("bob", "[::1]"), ("cid", "127.0.0.1")].map(|(name, host)| {
        let (bind, peer) = (format!("{host}:0"), format!("{host}:{port}"));
        alone(&world, name, &[&join[..], &["--bind", &bind, "--peer", &peer]].concat())
    });
    for node in [&ann, &bob, &cid] {
        node.sees("lobby", &["ann", "bob", "cid"]);
    }
    bob.types("over IPv6");
    cid.hears("lobby", "bob", "over IPv6");
    cid.types("over IPv4");
    bob.hears("lobby", "cid", "over IPv4");
    bob.reaches("cid", "via ann");
    let met = |node: &RunningNode| node.notice("peer_met")["text"].to_string();
    assert!(met(&bob).contains("[::1]") && met(&cid).contains("at 127.0.0.1"));
}

#[test]
fn the_same_group_created_twice_merges_once_a_peer_is_named() {
    let world = TestWorld::new();
    let mut nodes = ["ann", "bob"].map(|name| alone(&world, name, &["--join", "lobby"]));
    for (node, name) in nodes.iter().zip(["ann", "bob"]) {
        node.sees("lobby", &[name]);
    }
    let there = address(&nodes[0]);
    let line = nodes[1].types(&format!("!peer {there}"));
    assert_eq!(nodes[1].answer(line)["kind"], "peer_tried");
    for node in &nodes {
        assert_eq!(node.sees("lobby", &["ann", "bob"])["cause"], "merge");
    }
    nodes[1].types("together");
    nodes[0].hears("lobby", "bob", "together");
}

#[test]
fn an_eleventh_member_continues_beside_a_full_group_and_merges_when_one_leaves() {
    let world = TestWorld::new();
    let first = alone(&world, "user0", &["--join", "lobby"]);
    first.sees("lobby", &["user0"]);
    let there = address(&first);
    let names: Vec<String> = (1..10).map(|number| format!("user{number}")).collect();
    let rest = names.iter().map(|name| alone(&world, name, &["--peer", &there, "--join", "lobby"]));
    let mut nodes: Vec<RunningNode> = std::iter::once(first).chain(rest).collect();
    let ten: Vec<&str> = std::iter::once("user0").chain(names.iter().map(String::as_str)).collect();
    for node in &nodes {
        node.sees("lobby", &ten);
    }
    let mut late = alone(&world, "late", &["--join", "lobby"]);
    late.sees("lobby", &["late"]);
    late.types(&format!("!peer {there}"));
    let refused = late.notice("merge_refused");
    assert_eq!(refused["group"], "lobby");
    late.types("on my own");
    late.hears("lobby", "late", "on my own");
    nodes[9].types("!q");
    assert_eq!(nodes[9].ended().code, Some(0));
    let all = [&ten[..9], &["late"]].concat();
    for node in nodes[..9].iter().chain([&late]) {
        node.sees("lobby", &all);
        node.hears("lobby", "late", "on my own");
    }
}

#[test]
fn nodes_find_each_other_on_the_local_network_or_report_that_they_cannot() {
    let here = Ipv4Addr::LOCALHOST;
    let heard = UdpSocket::bind((here, 0)).and_then(|socket| socket.join_multicast_v4(&MULTICAST, &here));
    let world = TestWorld::new();
    // Other nodes on this machine that look for peers may be found too.
    let (ours, [ann, bob]) = (own("lobby"), ["ann", "bob"].map(own));
    let nodes = [&ann, &bob]
        .map(|name| alone(&world, name, &["--discover", "--bind", "127.0.0.1:0", "--join", &ours]));
    for node in &nodes {
        match heard {
            Ok(()) => _ = node.sees(&ours, &[&ann, &bob]),
            Err(_) => {
                let is_told = |line: &String| line.starts_with("--discover cannot search");
                node.until("a word", |said| said.errors.iter().any(is_told).then_some(()));
            }
        }
    }
}

#[test]
fn without_the_tracker_the_group_continues_and_newcomers_join_through_peers() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let gone = tracker.address.clone();
    let [mut ann, mut bob, mut cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    tracker.kill();
    ann.counts(1..=50);
    bob.messages("lobby", 50);
    cid.kill();
    for node in [&ann, &bob] {
        assert_eq!(node.sees("lobby", &["ann", "bob"])["cause"], "suspected");
    }
    let there = bob.event("ready", |event| event["event"] == "ready")["udp"].as_str().unwrap().to_owned();
    let mut dan = world.node("dan", &["--tracker", &gone, "--peer", &there]);
    let line = dan.types("!j lobby");
    assert_eq!(dan.answer(line)["event"], "joined");
    for node in [&ann, &bob, &dan] {
        node.sees("lobby", &["ann", "bob", "dan"]);
    }
    bob.types("!q");
    assert_eq!(bob.ended().code, Some(0));
    for node in [&ann, &dan] {
        node.sees("lobby", &["ann", "dan"]);
    }
    dan.types("it goes on");
    ann.hears("lobby", "dan", "it goes on");
    let line = ann.types("!g");
    assert_eq!(ann.answer(line)["groups"][0]["members"], 2);
}

#[test]
fn nodes_that_were_all_killed_find_each_other_and_their_group_again() {
    let world = TestWorld::new();
    let ann = alone(&world, "ann", &["--join", "lobby:total"]);
    let bob = alone(&world, "bob", &["--join", "lobby", "--peer", &address(&ann)]);
    let mut cid = alone(&world, "cid", &["--join", "lobby", "--peer", &address(&bob)]);
    for node in [&ann, &bob, &cid] {
        node.sees("lobby", &["ann", "bob", "cid"]);
    }
    cid.types("remember this");
    let mut nodes = [ann, bob, cid];
    for node in &mut nodes {
        node.hears("lobby", "cid", "remember this");
        // Once the node reports a join, it is on disk, and so are the peers that it met before.
        let line = node.types("!j other");
        assert_eq!(node.answer(line)["event"], "joined");
    }
    nodes.iter_mut().for_each(RunningNode::kill);
    let mut ann = alone(&world, "ann", &[]);
    let mut cid = alone(&world, "cid", &[]);
    for group in ["lobby", "other"] {
        for node in [&ann, &cid] {
            node.sees(group, &["ann", "cid"]);
        }
    }
    ann.types("!w lobby");
    ann.types("here again");
    cid.hears("lobby", "ann", "here again");
    let line = cid.types("!h lobby");
    assert_eq!(cid.answer(line)["messages"][0]["text"], "remember this");
    let line = cid.types("!u b*");
    let bob = &cid.answer(line)["users"][0];
    assert_eq!((&bob["name"], &bob["online"]), (&"bob".into(), &false.into()));
}

#[test]
fn two_sides_with_users_of_one_name_merge() {
    let world = TestWorld::new();
    let start = |data: &str, name: &str| {
        world.start_in(data, name, &["--ui", "json", "--no-tracker", "--join", "lobby"])
    };
    let mut nodes = [start("one", "ann"), start("two", "ann")];
    for node in &nodes {
        node.sees("lobby", &["ann"]);
    }
    let there = address(&nodes[0]);
    nodes[1].types(&format!("!peer {there}"));
    for node in &nodes {
        node.event("both", |event| event["members"].as_array().is_some_and(|members| members.len() == 2));
    }
    nodes[1].types("hello");
    let hello = nodes[0].event("the text", |event| event["text"] == "hello");
    assert!(hello["from"].as_str().unwrap().starts_with("ann~"), "{hello}");
    nodes[1].types("!e lobby");
    nodes[1].types("!q");
    assert_eq!(nodes[1].ended().code, Some(0));
}

#[test]
fn a_node_without_tracker_and_peers_explains_what_to_do() {
    let world = TestWorld::new();
    let ann = world.start("ann", &["--no-tracker"]);
    ann.until("what to do", |said| {
        said.errors.iter().find(|line| line.contains("no peers yet; connect with !peer ADDR")).cloned()
    });
    for (arguments, words) in [
        (&["--no-tracker", "--host"][..], "cannot be used with"),
        (&["--no-tracker", "--peer", "nowhere"], "HOST:PORT"),
    ] {
        let mut refused = world.start("bob", arguments);
        let ended = refused.ended();
        assert_eq!(ended.code, Some(2));
        assert!(ended.said.errors.iter().any(|line| line.contains(words)), "{:?}", ended.said.errors);
    }
}
