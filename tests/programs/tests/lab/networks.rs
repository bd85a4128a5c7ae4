//! Tests of networks in which nodes cannot simply reach each other: routers, firewalls, and machines that sleep.

use crate::harness::RunningNode;
use crate::hosts::{TRACKER, TRACKER_IPV6, TestLab};
use crate::partition::{all_talk, are_one_again};

/// A list of tests with their names.
pub(crate) type Tests = &'static [(&'static str, fn())];

/// All tests in this file, by the kinds of connection that they need.
pub(crate) const ALL: &[(&str, Tests)] = &[
    (
        "lan",
        &[
            ("a_suspended_node_rejoins_its_group_when_it_continues", sleep),
            ("an_invitation_brings_the_tracker_of_its_host_for_later_starts_too", hosted_tracker),
        ],
    ),
    ("ipv6", &[("nodes_with_only_ipv6_connect_with_and_without_a_tracker", ipv6)]),
    ("dead-ipv4,dead-ipv6", &[("nodes_use_the_ip_family_that_works_or_the_tracker", dead_family)]),
    ("mtu-1280", &[("long_messages_pass_a_network_with_a_small_mtu", small_mtu)]),
    (
        "nat,no-udp",
        &[
            ("nodes_behind_routers_connect_directly_or_over_the_tracker", routers),
            ("nodes_can_use_a_tracker_behind_a_router", tracker_behind_router),
        ],
    ),
];

/// The arguments of a node that can be reached at all of its addresses.
const ANYWHERE: [&str; 4] = ["--tracker", TRACKER, "--bind", "[::]:0"];

/// The same for hosts with only IPv6, in the group `lobby`.
const ANYWHERE_IPV6: [&str; 6] = ["--tracker", TRACKER_IPV6, "--bind", "[::]:0", "--join", "lobby"];

/// Waits until each of these nodes has a view with exactly these members.
fn see(nodes: &[&RunningNode], names: &[&str]) {
    nodes.iter().for_each(|node| _ = node.sees("lobby", names));
}

fn is_received(from: &mut RunningNode, to: &str) {
    let line = from.types(&format!("!p {to} in private"));
    let sent = from.answer(line);
    assert_eq!(sent["event"], "sent", "{sent}");
    from.event("a receipt", |event| event["event"] == "receipt" && event["id"] == sent["id"]);
}

/// The routers of ann and bob keep ports. Cid's router does not, and dan's blocks UDP.
fn routers() {
    let lab = TestLab::with(4, "nat,nat,symmetric,no-udp");
    let _tracker = lab.tracker();
    let names = ["ann", "bob", "cid", "dan"];
    let mut nodes = names.map(|name| lab.node(name, &ANYWHERE));
    nodes.iter().for_each(|node| _ = node.event("ready", |event| event["event"] == "ready"));
    let [ann, _, cid, _] = &mut nodes;
    is_received(ann, "bob");
    let line = cid.types("!p ann hello");
    assert_eq!(cid.answer(line)["code"], "unreachable");

    nodes.iter_mut().for_each(|node| _ = node.types("!j lobby"));
    see(&nodes.each_ref(), &names);
    let [ann, bob, cid, dan] = &mut nodes;
    ann.reaches("bob", "direct");
    for person in ["ann", "bob", "dan"] {
        cid.reaches(person, "relay");
    }
    all_talk(&mut [ann, bob, cid, dan], "together");
    all_talk(&mut [ann, dan], &"long".repeat(10_000));
    is_received(dan, "cid");
}

fn tracker_behind_router() {
    let lab = TestLab::with(2, "nat");
    let group = ["--bind", "0.0.0.0:0", "--join", "lobby"];
    let mut ann = lab.node("ann", &[&group[..], &["--host=0.0.0.0:7400"]].concat());
    ann.sees("lobby", &["ann"]);
    let mut bob = lab.node("bob", &[&group[..], &["--tracker", &lab.address("ann", 7400)]].concat());
    see(&[&ann, &bob], &["ann", "bob"]);
    all_talk(&mut [&mut ann, &mut bob], "together");
}

fn ipv6() {
    let lab = TestLab::with(4, "ipv6");
    let _tracker = lab.tracker_at("[::]:7400");
    let names = ["ann", "bob"];
    let [mut ann, mut bob] = names.map(|name| lab.node(name, &ANYWHERE_IPV6));
    let unaided = ["--no-tracker", "--discover", "--bind", "[::]:0", "--join", "lobby"];
    let [mut cid, mut dan] = ["cid", "dan"].map(|name| lab.node(name, &unaided));
    see(&[&ann, &bob], &names);
    see(&[&cid, &dan], &["cid", "dan"]);
    all_talk(&mut [&mut ann, &mut bob], "together");
    all_talk(&mut [&mut cid, &mut dan], "together");
}

/// Ann and bob have addresses of both families, but only IPv6 works. For cid only IPv4 works.
fn dead_family() {
    let lab = TestLab::with(3, "dead-ipv4,dead-ipv4,dead-ipv6");
    let _tracker = lab.tracker_at("[::]:7400");
    let node = |name, tracker| lab.node(name, &["--tracker", tracker, "--bind", "[::]:0", "--join", "lobby"]);
    let mut ann = node("ann", TRACKER_IPV6);
    let mut bob = node("bob", TRACKER_IPV6);
    let mut cid = node("cid", TRACKER);
    see(&[&ann, &bob, &cid], &["ann", "bob", "cid"]);
    ann.reaches("bob", "direct");
    cid.reaches("ann", "relay");
    all_talk(&mut [&mut ann, &mut bob, &mut cid], "together");
}

fn small_mtu() {
    let lab = TestLab::with(2, "mtu-1280");
    let _tracker = lab.tracker_at("[::]:7400");
    let names = ["ann", "bob"];
    let [mut ann, mut bob] = names.map(|name| lab.node(name, &ANYWHERE_IPV6));
    see(&[&ann, &bob], &names);
    all_talk(&mut [&mut ann, &mut bob], &"long".repeat(10_000));
}

fn sleep() {
    let lab = TestLab::new(3);
    let _tracker = lab.tracker();
    let names = ["ann", "bob", "cid"];
    let [mut ann, mut bob, mut cid] = lab.lobby("causal", names, &[]);
    cid.signal("STOP");
    see(&[&ann, &bob], &names[..2]);
    cid.signal("CONT");
    are_one_again(&[&ann, &bob, &cid], &names);
    all_talk(&mut [&mut ann, &mut bob, &mut cid], "together");
}

fn hosted_tracker() {
    let lab = TestLab::new(2);
    let mut ann = lab.node("ann", &["--host=0.0.0.0:7400", "--bind", "0.0.0.0:0", "--join", "lobby"]);
    ann.sees("lobby", &["ann"]);
    let line = ann.types("!invite");
    let invitation = ann.answer(line)["text"].as_str().unwrap().to_owned();
    for arguments in [&["--bind", "0.0.0.0:0", &invitation][..], &["--bind", "0.0.0.0:0"]] {
        let mut bob = lab.node("bob", arguments);
        assert_eq!(bob.signs_in(), lab.address("ann", 7400));
        bob.sees("lobby", &["ann", "bob"]);
        bob.types("!q");
        assert_eq!(bob.ended().code, Some(0));
    }
}
