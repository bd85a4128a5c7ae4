//! Links cut in one or both directions while relays keep all members in reach. Only `!lm` shows the difference.

use decury::endpoint::Reached;
use decury::order::Order;
use decury_tests::sim::HostId;
use decury_tests::sim::scripted_world::GroupStage;

use crate::{ALL_ORDERS, N, millis, seconds};

fn via(host: HostId) -> Option<Reached> {
    host.to_string().parse().ok().map(Reached::Via)
}

fn is_over_any(reached: Option<Reached>, relays: &[HostId]) -> bool {
    relays.iter().any(|relay| reached == via(*relay))
}

/// Returns both directions of each of these links.
fn both_ways(links: &[(HostId, HostId)]) -> Vec<(HostId, HostId)> {
    links.iter().flat_map(|&(a, b)| [(a, b), (b, a)]).collect()
}

/// Links each host with the next one.
fn chain(hosts: &[HostId]) -> Vec<(HostId, HostId)> {
    hosts.windows(2).map(|pair| (pair[0], pair[1])).collect()
}

fn ring(hosts: &[HostId]) -> Vec<(HostId, HostId)> {
    let closed = hosts.last().copied().zip(hosts.first().copied());
    chain(hosts).into_iter().chain(closed).collect()
}

/// Lets all hosts send for a while. All messages must arrive, without a suspicion or a new view.
fn talk_undisturbed(stage: &mut GroupStage, hosts: &[HostId], rounds: u64) {
    let views = |stage: &GroupStage| hosts.iter().map(|host| stage.views(*host)).collect::<Vec<_>>();
    let (before, suspicions) = (views(stage), stage.suspicions());
    let mut said = Vec::new();
    for round in 0..rounds {
        for (host, size) in hosts.iter().zip([20, 300, 4_000, 20].into_iter().cycle()) {
            said.extend(stage.sends(*host, if round == 0 { size } else { 20 }));
        }
        stage.pass(millis(100));
    }
    for host in hosts {
        let last = said[said.len() - hosts.len()..].to_vec();
        last.into_iter().for_each(|message| stage.until_delivered(*host, message));
    }
    if (views(stage), stage.suspicions()) != (before, suspicions) {
        stage.fail("a member was suspected, or a view has changed");
    }
}

/// One link is dead for good in one direction, and the third member relays. No view changes.
#[test]
fn one_way() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(3, order);
        stage.cut(N[0], N[1]);
        talk_undisturbed(&mut stage, &N[..3], 100);
        stage.pass(seconds(60));
        assert_eq!(stage.reached(N[0], N[1]), via(N[2]));
        assert_eq!(stage.reached(N[1], N[0]), via(N[2]), "it is heard through the third member");
        assert_eq!(stage.reached(N[2], N[0]), Some(Reached::Direct));
        talk_undisturbed(&mut stage, &N[..3], 10);
        stage.ends_as_it_is();
    }
}

/// Ten members form a chain, so that each hears at most two others.
#[test]
#[ignore = "long: scripts/release-check"]
fn chain_of_ten() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(10, order);
        stage.cut_all_but(&N[..10], &both_ways(&chain(&N[..10])));
        talk_undisturbed(&mut stage, &N[..10], 60);
        assert_eq!(stage.reached(N[0], N[9]), via(N[1]));
        assert_eq!(stage.reached(N[4], N[9]), via(N[5]));
        assert_eq!(stage.reached(N[4], N[5]), Some(Reached::Direct));
        stage.ends_as_it_is();
    }
}

/// Ten members form a ring, in which each hears only one member and is heard by another.
#[test]
#[ignore = "long: scripts/release-check"]
fn ring_of_ten_that_goes_one_way() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(10, order);
        stage.cut_all_but(&N[..10], &ring(&N[..10]));
        talk_undisturbed(&mut stage, &N[..10], 60);
        assert_eq!(stage.reached(N[3], N[1]), via(N[4]));
        stage.ends_as_it_is();
    }
}

/// Each member still takes the next one for well connected, and must pass on the news about links all the same.
#[test]
fn a_settled_group_survives_with_only_one_way_rings() {
    let links = [ring(&N[..4]), chain(&[N[3], N[4], N[5], N[0]])].concat();
    for phase in 0..4 {
        let mut stage = GroupStage::with(6, Order::Causal);
        talk_undisturbed(&mut stage, &N[..6], 5 + phase);
        stage.pass(millis(37 * phase));
        stage.cut_all_but(&N[..6], &links);
        stage.pass(seconds(3));
        assert_eq!(stage.suspicions(), 0, "phase {phase}");
        stage.ends_as_it_is();
    }
}

/// A link dies and heals repeatedly. Each time, the route changes within a second.
#[test]
fn a_dying_link_is_avoided_and_used_again_within_a_second() {
    let mut stage = GroupStage::with(4, Order::Total);
    for links in [&[(N[0], N[1])][..], &both_ways(&[(N[0], N[1])])] {
        for _ in 0..3 {
            let cut: Vec<_> = links.iter().map(|&(from, to)| stage.cut(from, to)).collect();
            stage.pass(seconds(1));
            assert!(is_over_any(stage.reached(N[0], N[1]), &N[2..4]));
            talk_undisturbed(&mut stage, &N[..4], 3);
            stage.release_all(cut);
            stage.pass(seconds(1));
            assert_eq!(stage.reached(N[0], N[1]), Some(Reached::Direct));
            assert_eq!(stage.reached(N[1], N[0]), Some(Reached::Direct));
            // A link that fails again sooner is on probation.
            stage.pass(seconds(8));
        }
    }
    assert_eq!(stage.suspicions(), 0);
    stage.ends_well();
}

/// There are two relays, and the one in use dies. The other one takes over, and only the dead one is missing.
#[test]
fn a_dead_relay_is_replaced() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(4, order);
        stage.cut_both(N[0], N[1]);
        talk_undisturbed(&mut stage, &N[..4], 20);
        let (relay, other) = match stage.reached(N[0], N[1]) == via(N[2]) {
            true => (N[2], N[3]),
            false => (N[3], N[2]),
        };
        assert_eq!(stage.reached(N[0], N[1]), via(relay));
        stage.kill(relay);
        stage.until_view(&[N[0], N[1], other]);
        assert_eq!(stage.reached(N[0], N[1]), via(other));
        assert_eq!(stage.suspicions(), 3, "each member suspects the dead one");
        talk_undisturbed(&mut stage, &[N[0], N[1], other], 20);
        stage.ends_well();
    }
}

/// A newcomer has a working link to only one member. It joins, and leaves again.
#[test]
fn a_newcomer_in_reach_of_only_one_member_joins() {
    let mut stage = GroupStage::with(4, Order::Causal);
    let guest = stage.add_host();
    let cut: Vec<_> = N[1..4].iter().flat_map(|host| stage.cut_both(guest, *host)).collect();
    stage.join(guest);
    stage.until_view(&N[..5]);
    stage.pass(seconds(2));
    assert_eq!(stage.reached(guest, N[3]), via(N[0]));
    talk_undisturbed(&mut stage, &N[..5], 20);
    stage.leave(guest);
    stage.until("the guest has left", |stage| stage.left(guest) == Some(true));
    stage.until_view(&N[..4]);
    stage.release_all(cut);
    stage.ends_as_it_is();
}

/// A partition of three sides heals by three one-way links that form a ring. All sides merge.
#[test]
fn sides_in_reach_by_a_ring_of_single_links_merge() {
    let mut stage = GroupStage::with(6, Order::Total);
    let sides = [&N[..2], &N[2..4], &N[4..6]];
    let parted = stage.partition(&sides);
    for side in sides {
        stage.until_view(side);
    }
    let within = [(N[0], N[1]), (N[2], N[3]), (N[4], N[5])];
    let between = [(N[1], N[2]), (N[3], N[4]), (N[5], N[0])];
    stage.cut_all_but(&N[..6], &[both_ways(&within), between.to_vec()].concat());
    stage.release_all(parted);
    stage.until_view(&N[..6]);
    talk_undisturbed(&mut stage, &N[..6], 20);
    stage.ends_as_it_is();
}
