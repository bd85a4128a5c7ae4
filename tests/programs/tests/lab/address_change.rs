//! Tests of hosts whose address changes while their users talk, through DHCP or a move to another network.

use crate::harness::RunningNode;
use crate::hosts::TestLab;
use crate::partition::all_talk;

/// All tests in this file.
pub(crate) const ALL: &[(&str, fn())] = &[
    ("a_changed_address_is_reported_and_the_group_continues", changed),
    ("a_node_whose_bound_address_is_gone_uses_another", bound),
    ("nodes_discover_each_other_over_link_local_ipv6", only_ipv6),
];

/// The tracker and the other node learn the new address without a user's help.
fn changed() {
    let lab = TestLab::new(2);
    let _tracker = lab.tracker();
    let names = ["ann", "bob"];
    let [mut ann, mut bob] = lab.lobby("causal", names, &["--suspect-after", "3s"]);
    move_host(&lab, &ann, "10.77.0.99");
    all_talk(&mut [&mut ann, &mut bob], "from elsewhere");
    // A new node finds this one at its new address.
    let line = bob.types("!p ann are you there?");
    bob.event("a receipt", |event| event["event"] == "receipt" && event["by"] == "ann");
    assert_eq!(bob.answer(line)["event"], "sent");
}

fn bound() {
    let lab = TestLab::new(2);
    let address = lab.address("ann", 7401);
    let ann = lab.node("ann", &["--no-tracker", "--bind", &address, "--join", "lobby"]);
    ann.sees("lobby", &["ann"]);
    let bob = lab.node("bob", &["--no-tracker", "--bind", "[::]:0", "--peer", &address, "--join", "lobby"]);
    let (mut ann, mut bob) = (ann, bob);
    for node in [&ann, &bob] {
        node.sees("lobby", &["ann", "bob"]);
    }
    move_host(&lab, &ann, "10.77.0.99");
    // A node that sees the moment without any address says this in two notices.
    for named in [&address, "10.77.0.99:7401"] {
        ann.event(&format!("a notice about {named}"), |event| {
            event["kind"] == "address_changed" && event["text"].as_str().unwrap().contains(named)
        });
    }
    for node in [&ann, &bob] {
        node.sees("lobby", &["ann", "bob"]);
    }
    all_talk(&mut [&mut ann, &mut bob], "from elsewhere");
}

fn only_ipv6() {
    let lab = TestLab::new(2);
    let names = ["ann", "bob"];
    // In a network without a router, hosts have only link-local addresses.
    lab.readdress("ann", "fe80::a/64");
    lab.readdress("bob", "fe80::b/64");
    let arguments = ["--no-tracker", "--discover", "--bind", "[::]:0", "--join", "lobby"];
    let [mut ann, mut bob] = names.map(|name| lab.node(name, &arguments));
    for node in [&ann, &bob] {
        node.sees("lobby", &names);
    }
    all_talk(&mut [&mut ann, &mut bob], "over IPv6 alone");
}

/// Replaces the address of the node's host, and waits for the node's notice.
fn move_host(lab: &TestLab, node: &RunningNode, to: &str) {
    lab.readdress(&node.name, &format!("{to}/24"));
    node.notice("address_changed");
}
