//! `decury` without options, on fresh hosts in one network.

use serde_json::json;

use crate::harness::RunningNode;
use crate::hosts::TestLab;
use crate::process::program;

/// All tests in this file.
pub(crate) const ALL: &[(&str, fn())] = &[
    ("fresh_hosts_meet_and_meet_again_at_new_addresses", meet),
    ("a_host_that_starts_without_a_network_says_so_and_meets_others_later", without_network),
    ("a_firewall_gets_a_hint_with_the_ports_that_open_it", firewall),
    ("a_second_user_of_one_host_gets_another_port", port_in_use),
    ("decury_and_node_on_one_host_meet_with_the_option_that_both_name", beside_node),
    ("hosts_meet_with_only_broadcast_or_only_multicast", one_way),
];

fn talk(ann: &mut RunningNode, bob: &RunningNode, text: &str) {
    [&*ann, bob].iter().for_each(|node| _ = node.sees("camp", &["ann", "bob"]));
    ann.types(text);
    bob.hears("camp", "ann", text);
}

fn meet() {
    let lab = TestLab::new(2);
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| lab.decury(name, &["--name", name]));
    let join = ann.types("!j camp");
    assert_eq!(ann.answer(join)["open"], true);
    bob.event("ann's group", |event| {
        event["users"] == json!(["ann"]) && event["groups"][0]["name"] == "camp"
    });
    bob.types("!j camp");
    talk(&mut ann, &bob, "hello");
    for (node, address) in [(&mut ann, "10.77.0.121/24"), (&mut bob, "10.77.0.122/24")] {
        node.types("!q");
        let said = node.ended().said;
        let is_alarm = |event: &&serde_json::Value| {
            event["event"] == "error"
                || ["firewall", "nobody_near", "tracker_awaited"].iter().any(|kind| event["kind"] == *kind)
        };
        assert_eq!((said.lines.iter().find(is_alarm), &said.errors[..]), (None, &[][..]));
        lab.readdress(&node.name, address);
    }
    let [mut ann, bob] = ["ann", "bob"].map(|name| lab.decury(name, &[]));
    talk(&mut ann, &bob, "hello again");
}

fn without_network() {
    let lab = TestLab::new(2);
    lab.ip("ann", "link set eth0 down");
    let [mut ann, bob] = ["ann", "bob"].map(|name| lab.decury(name, &["--name", name, "--join", "camp"]));
    ann.says("this computer is in no network");
    ann.sees("camp", &["ann"]);
    lab.ip("ann", "link set eth0 up");
    talk(&mut ann, &bob, "plugged in");
    ann.types("!q");
    assert_eq!(ann.ended().said.errors.len(), 1);
}

fn firewall() {
    let lab = TestLab::new(2);
    lab.filter("bob", "input", "meta l4proto udp");
    let [mut ann, bob] = ["ann", "bob"].map(|name| lab.decury(name, &["--name", name, "--join", "camp"]));
    let hint = ann.notice("firewall");
    assert!(hint["text"].as_str().unwrap().ends_with("the ports 7467 and 7468"), "{hint}");
    lab.unfilter("bob");
    lab.filter("bob", "input", "udp dport != { 7467, 7468 }");
    talk(&mut ann, &bob, "through the wall");
}

fn port_in_use() {
    let lab = TestLab::new(1);
    let mut ann = lab.decury("ann", &["--name", "ann", "--join", "camp"]);
    ann.sees("camp", &["ann"]);
    let bob = lab.decury("ann", &["--name", "bob", "--join", "camp"]);
    bob.says("another program has the UDP port 7467");
    talk(&mut ann, &bob, "next door");
}

fn beside_node() {
    let lab = TestLab::new(1);
    for (name, user) in [("decury", "ann"), ("node", "bob")] {
        let mut command = program(name);
        command.args(["--name", user, "--data", ":memory:", "--ui", "line"]);
        let has_option = |line: &String| line.contains("--discover");
        lab.run("ann", command).until("the hint", |said| said.errors.iter().any(has_option).then_some(()));
    }
    let mut ann = lab.decury("ann", &["--name", "ann", "--join", "camp"]);
    let bob = lab.node_of("ann", "bob", &["--bind", "[::]:0", "--discover", "--join", "camp"]);
    talk(&mut ann, &bob, "next door");
}

fn one_way() {
    for dropped in ["multicast", "broadcast"] {
        let lab = TestLab::new(2);
        for name in ["ann", "bob"] {
            lab.filter(name, "input", &format!("udp dport 7468 meta pkttype {dropped}"));
        }
        let [mut ann, bob] = ["ann", "bob"].map(|name| lab.decury(name, &["--name", name, "--join", "camp"]));
        talk(&mut ann, &bob, "hello");
    }
}
