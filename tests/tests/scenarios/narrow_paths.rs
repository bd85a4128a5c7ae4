//! Paths that silently drop large datagrams, and pass the heartbeats.

use decury::endpoint::Reached;
use decury::order::Order;
use decury_tests::sim::HostId;
use decury_tests::sim::host::Habits;
use decury_tests::sim::network::{Fault, NetworkRule, RuleId};
use decury_tests::sim::scripted_world::GroupStage;

use crate::{ALL_ORDERS, N, millis, seconds};

/// What a packet of 1,200 bytes carries over IPv4.
const LARGEST: usize = 1_172;

/// Returns three members with sealed datagrams, whose leader is host 0.
fn three(order: Order, rests: bool) -> GroupStage {
    let mut stage = GroupStage::of_habits(&[Habits { rests, ..Habits::default() }; 3], order);
    for host in &N[..3] {
        stage.join(*host);
        stage.until_view(&N[..=host.0]);
    }
    stage.pass(seconds(5));
    stage
}

fn narrow(stage: &mut GroupStage, links: &[(HostId, HostId)], largest: usize) -> Vec<RuleId> {
    let directions = links.iter().flat_map(|&(a, b)| [(a, b), (b, a)]);
    directions
        .map(|(from, to)| stage.world.add_rule(NetworkRule::on(from, to, Fault::Mtu(largest))))
        .collect()
}

/// Sends a large message, and lets all members chat for ten seconds. By then, `readers` must have it and what followed.
fn send_and_chat(stage: &mut GroupStage, sender: HostId, readers: &[HostId]) {
    let said = [stage.sends(sender, 3_000), stage.says(sender)].map(Option::unwrap);
    for round in 0..40 {
        stage.says(N[round % 3]);
        stage.pass(millis(250));
    }
    for reader in readers {
        if !said.iter().all(|message| stage.heard(*reader).contains(message)) {
            stage.fail(&format!("{reader} still waits for the large message"));
        }
    }
}

#[test]
fn a_relay_takes_the_place_of_a_narrow_link() {
    for (order, rests) in ALL_ORDERS.into_iter().zip([false, true, false, true]) {
        let mut stage = three(order, rests);
        let views = stage.views(N[0]);
        let rules = narrow(&mut stage, &[(N[0], N[1])], LARGEST);
        send_and_chat(&mut stage, N[0], &N[..3]);
        assert_eq!(stage.reached(N[0], N[1]), "n2".parse().ok().map(Reached::Via));
        assert_eq!(stage.views(N[0]), views);

        stage.release_all(rules);
        stage.until("the link is used again", |stage| stage.reached(N[0], N[1]) == Some(Reached::Direct));
        stage.ends_well();
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_others_continue_without_a_member_behind_a_narrow_path() {
    for order in ALL_ORDERS {
        for (cut_off, largest, rests) in [(0, LARGEST, false), (1, LARGEST, true), (2, 600, false)] {
            let [a, b] = [N[(cut_off + 1) % 3], N[(cut_off + 2) % 3]];
            let mut stage = three(order, rests);
            narrow(&mut stage, &[(N[cut_off], a), (N[cut_off], b)], largest);
            send_and_chat(&mut stage, a, &[a, b]);
            send_and_chat(&mut stage, b, &[a, b]);
            let views = stage.views(a);
            send_and_chat(&mut stage, a, &[a, b]);
            assert_eq!((stage.views(a), stage.members(a).len()), (views, 2), "{order}: the rest is stable");
            stage.ends_well();
        }
    }
}

#[test]
fn the_others_continue_when_a_members_own_large_message_cannot_leave() {
    for order in ALL_ORDERS {
        let mut stage = three(order, false);
        narrow(&mut stage, &[(N[0], N[1]), (N[0], N[2])], LARGEST);
        send_and_chat(&mut stage, N[0], &N[..1]);
        send_and_chat(&mut stage, N[1], &N[1..3]);
        stage.ends_well();
    }
}
