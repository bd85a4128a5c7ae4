//! Tests of hosts with several addresses, and with many interfaces.

use decury_model::Invitation;

use crate::harness::RunningNode;
use crate::hosts::TestLab;
use crate::library_node;
use crate::networks::Tests;
use crate::partition::all_talk;

/// All tests in this file, by a kind of connection that needs the same of this machine: IPv6 and nftables.
pub(crate) const ALL: &[(&str, Tests)] = &[(
    "dead-ipv6",
    &[
        ("a_node_answers_through_a_firewall_from_the_address_that_was_asked", second_address),
        ("a_node_whose_asked_address_is_gone_answers_from_another", second_address_gone),
        ("an_invitation_names_the_local_network_before_the_bridges_of_containers", invitation),
        ("discovery_listens_on_more_than_twenty_interfaces", many_interfaces),
        ("discovery_listens_on_a_new_interface_after_many_have_vanished", vanished_interfaces),
    ],
)];

const DISCOVER: [&str; 6] = ["--no-tracker", "--discover", "--bind", "0.0.0.0:0", "--join", "lobby"];

/// Bob and Cid let in nothing but answers. Ann runs the program, and Dan the library.
fn second_address() {
    for (bind, [of_ann, of_dan], length) in [
        ("0.0.0.0:7401", ["10.77.0.102", "10.77.0.105"], "24"),
        ("[::]:7401", ["10.77.0.102", "10.77.0.105"], "24"),
        ("[::]:7401", ["[fd77::102]", "[fd77::105]"], "64 nodad preferred_lft 0"),
    ] {
        let lab = TestLab::with(4, "dual");
        for (host, address, client) in [("ann", of_ann, "bob"), ("dan", of_dan, "cid")] {
            lab.ip(host, &format!("address add dev eth0 {}/{length}", address.trim_matches(['[', ']'])));
            // The client cannot open its firewall for the first address by sending there.
            lab.filter(client, "input", "meta l4proto udp ct state new");
            lab.filter(client, "output", "ip daddr 10.77.0.0/26 meta l4proto udp");
            lab.filter(client, "output", "ip6 daddr fd77::/120 meta l4proto udp");
        }
        let arguments = ["--no-tracker", "--bind", bind, "--join", "lobby"];
        let mut ann = lab.node("ann", &arguments);
        let mut bob = lab.node("bob", &[&arguments[..], &["--peer", &format!("{of_ann}:7401")]].concat());
        let _dan = lab.library_node("dan", bind, Some("127.0.0.1:7401"));
        let cid = lab.library_node("cid", bind, Some(&format!("{of_dan}:7401")));
        for node in [&ann, &bob] {
            node.sees("lobby", &["ann", "bob"]);
        }
        all_talk(&mut [&mut ann, &mut bob], &"long".repeat(10_000));
        library_node::sees(&cid, 2);
    }
}

fn second_address_gone() {
    let lab = TestLab::with(2, "dual");
    lab.ip("ann", "address add dev eth0 fd77::102/64 nodad");
    let arguments = ["--no-tracker", "--bind", "[::]:7401", "--join", "lobby"];
    let mut ann = lab.node("ann", &arguments);
    let mut bob = lab.node("bob", &[&arguments[..], &["--peer", "[fd77::102]:7401"]].concat());
    for node in [&ann, &bob] {
        node.sees("lobby", &["ann", "bob"]);
    }
    lab.ip("ann", "address delete dev eth0 fd77::102/64");
    all_talk(&mut [&mut ann, &mut bob], &"long".repeat(10_000));
}

/// Adds a bridge with a network of its own.
fn add_bridge(lab: &TestLab, host: &str, name: &str, number: usize) {
    lab.ip(host, &format!("link add {name} up type bridge"));
    lab.ip(host, &format!("address add 172.18.{number}.1/24 dev {name}"));
}

/// Moves a host's address to a new interface, which is the last one in the kernel's order.
pub(crate) fn connect_last(lab: &TestLab, host: &str) {
    let address = lab.address(host, 0);
    lab.ip(host, "address flush dev eth0");
    lab.ip(host, "link add lan0 up type bridge");
    lab.ip(host, "link set eth0 master lan0");
    lab.ip(host, &format!("address add {}/24 dev lan0", address.trim_end_matches(":0")));
}

fn invitation() {
    let lab = TestLab::new(1);
    for (number, name) in ["docker0", "br-3f2a9c0d11e2", "virbr0", "guests"].into_iter().enumerate() {
        add_bridge(&lab, "ann", name, number);
    }
    connect_last(&lab, "ann");
    let mut ann = lab.node("ann", &["--no-tracker", "--bind", "0.0.0.0:7401", "--join", "lobby"]);
    ann.sees("lobby", &["ann"]);
    let line = ann.types("!invite");
    let invitation: Invitation = ann.answer(line)["text"].as_str().unwrap().parse().unwrap();
    assert_eq!(invitation.addresses[0].to_string(), lab.address("ann", 7401));
}

/// Creates a lab in which Ann and Bob have 24 more interfaces. Their announcements do not leave, so they must hear Cid's.
fn crowded_lab() -> TestLab {
    let lab = TestLab::new(3);
    for host in ["ann", "bob"] {
        lab.ip(host, "address flush dev eth0");
        lab.filter(host, "output", "udp dport 7468");
        add_interfaces(&lab, host);
    }
    lab
}

/// Gives a host 24 more interfaces.
pub(crate) fn add_interfaces(lab: &TestLab, host: &str) {
    for number in 0..24 {
        // Neither name nor address shows that this is no real network.
        lab.ip(host, &format!("link add a{number} up type veth peer name b{number}"));
        lab.ip(host, &format!("link set b{number} up"));
        lab.ip(host, &format!("address add 172.18.{number}.7/24 dev a{number}"));
    }
}

pub(crate) fn delete_interfaces(lab: &TestLab, host: &str) {
    for number in 0..24 {
        lab.ip(host, &format!("link delete a{number}"));
    }
}

fn many_interfaces() {
    let lab = crowded_lab();
    ["ann", "bob"].into_iter().for_each(|host| connect_last(&lab, host));
    let (ann, bob) = (lab.node("ann", &DISCOVER), lab.library_node("bob", "0.0.0.0:0", None));
    let _cid = lab.node("cid", &DISCOVER);
    ann.sees("lobby", &["ann", "bob", "cid"]);
    library_node::sees(&bob, 3);
}

/// An open group stays hidden in a new network until its user does something there.
pub(crate) fn writes_in_the_new_network(node: &mut RunningNode) {
    let is_new = |text: &str| text.contains("changed to 10.77.");
    node.event("the new address", |event| event["text"].as_str().is_some_and(is_new));
    node.types("anyone here?");
}

fn vanished_interfaces() {
    let lab = crowded_lab();
    let (mut ann, bob) = (lab.node("ann", &DISCOVER), lab.library_node("bob", "0.0.0.0:0", None));
    ann.sees("lobby", &["ann"]);
    library_node::sees(&bob, 1);
    for host in ["ann", "bob"] {
        delete_interfaces(&lab, host);
        connect_last(&lab, host);
    }
    writes_in_the_new_network(&mut ann);
    let _cid = lab.node("cid", &DISCOVER);
    ann.sees("lobby", &["ann", "bob", "cid"]);
    library_node::sees(&bob, 3);
}
