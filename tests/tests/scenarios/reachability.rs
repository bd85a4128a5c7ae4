//! Schedules about reachability, and about groups of more than ten nodes.

use std::time::Duration;

use decury::order::Order;
use decury_tests::sim::HostId;
use decury_tests::sim::host_event::Noticed;
use decury_tests::sim::scripted_world::GroupStage;

use crate::{N, millis, seconds};

/// Returns how many views each of these hosts installs within `duration` seconds.
fn views_within(stage: &mut GroupStage, hosts: &[HostId], duration: u64) -> Vec<usize> {
    let before: Vec<usize> = hosts.iter().map(|host| stage.views(*host)).collect();
    stage.pass(seconds(duration));
    hosts.iter().zip(before).map(|(host, before)| stage.views(*host) - before).collect()
}

/// One link is dead for good in one direction, and there are no relays. The partition is stable, with few views.
#[test]
fn one_way_without_a_relay() {
    let mut stage = GroupStage::with(3, Order::Causal);
    stage.cut_detours();
    stage.cut(N[0], N[1]);
    let first = views_within(&mut stage, &N[..3], 120);
    assert!(first.iter().all(|&views| views <= 20), "{first:?} views in the first two minutes");
    let later = views_within(&mut stage, &N[..3], 120);
    assert!(later.iter().all(|&views| views <= 10), "{later:?} views in the next two minutes");
    stage.ends_well();
}

/// Four nodes, one link that is dead in both directions, and no relays: a handful of views, not hundreds.
#[test]
fn flapping() {
    let mut stage = GroupStage::with(4, Order::Causal);
    stage.cut_detours();
    stage.cut_both(N[0], N[1]);
    let first = views_within(&mut stage, &N[..4], 120);
    assert!(first.iter().all(|&views| views <= 20), "{first:?} views in the first two minutes");
    let later = views_within(&mut stage, &N[..4], 120);
    assert!(later.iter().all(|&views| views <= 10), "{later:?} views in the next two minutes");
    stage.ends_well();
}

/// The only link between {0, 1} and {2, 3, 4} flaps for an hour, and then holds.
///
/// No side is torn apart, there are few views, and soon afterwards there is only one.
#[test]
#[ignore = "long: scripts/release-check"]
fn flap_bridge() {
    for (down, up) in [(700, 900), (647, 873)] {
        bridge_flaps(millis(down), millis(up));
    }
}

/// The link is down one to seven times as long as `least_down`, and up one to five times as long as `least_up`.
fn bridge_flaps(least_down: Duration, least_up: Duration) {
    let mut stage = GroupStage::with(5, Order::Causal);
    for (near, far) in [(0, 2), (0, 3), (0, 4), (1, 3), (1, 4)] {
        stage.cut_both(N[near], N[far]);
    }
    stage.pass(seconds(10));
    let before: Vec<usize> = N[..5].iter().map(|host| stage.views(*host)).collect();
    let mut said = Vec::new();
    let (mut passed, mut turn) = (millis(0), 0u32);
    while passed < seconds(3_600) {
        let (down, up) = (least_down * (1 + turn % 7), least_up * (1 + turn % 5));
        let cut = stage.cut_both(N[1], N[2]);
        stage.pass(down);
        stage.release_all(cut);
        if turn.is_multiple_of(20) {
            said.extend([N[0], N[4]].into_iter().filter_map(|host| stage.says(host)));
        }
        stage.pass(up);
        (passed, turn) = (passed + down + up, turn + 1);
    }
    for (host, before) in N[..5].iter().zip(before) {
        let views = stage.views(*host) - before;
        assert!(views <= 300, "{host} had {views} views in an hour with {turn} flaps");
    }
    for side in [&N[..2], &N[2..5]] {
        for host in side {
            let torn = stage.views_without(*host, side);
            assert!(torn.is_empty(), "{host} lost members of its side in {turn} flaps: {torn:?}");
        }
    }
    stage.until_view(&N[..5]);
    stage.until("all members have caught up", |stage| {
        N[..5].iter().all(|host| said.iter().all(|message| stage.heard(*host).contains(message)))
    });
    stage.ends_well();
}

/// One node hears the other, which does not hear it. No node stays frozen, and the partition is stable.
#[test]
fn hear_only() {
    let mut stage = GroupStage::with(2, Order::Causal);
    stage.cut(N[0], N[1]);
    stage.until_view(&[N[0]]);
    stage.until_view(&[N[1]]);
    let views = views_within(&mut stage, &N[..2], 120);
    assert_eq!(views, [0, 0], "views in two minutes");
    for host in [N[0], N[1]] {
        let message = stage.says(host).unwrap();
        stage.until_delivered(host, message);
    }
    stage.ends_well();
}

/// Two nodes suspect each other, and a third one hears both. Their views have different ids, and finally merge.
#[test]
fn dueling() {
    for time in [2_500, 5_000, 20_000] {
        let mut stage = GroupStage::with(3, Order::Causal);
        stage.cut_detours();
        let cut = stage.cut_both(N[0], N[1]);
        for _ in 0..time / 500 {
            for host in [N[0], N[1], N[2]] {
                stage.says(host);
            }
            stage.pass(millis(500));
        }
        stage.release_all(cut);
        // If the view has not split yet, only the next heartbeats end the suspicions.
        stage.pass(millis(500));
        stage.until_view(&[N[0], N[1], N[2]]);
        stage.ends_well();
    }
}

/// Nine members split into five and four, one node joins each side, and the sides merge.
///
/// The merged view has ten members. A twelfth node is refused, and the eleventh gets in when there is room.
#[test]
#[ignore = "long: scripts/release-check"]
fn eleven() {
    let mut stage = GroupStage::with(9, Order::Causal);
    let guests = [stage.add_host(), stage.add_host()];
    let (left, right) = ([&N[..5], &guests[..1]].concat(), [&N[5..9], &guests[1..]].concat());
    let parted = stage.partition(&[&left, &right]);
    stage.until_view(&N[..5]);
    stage.until_view(&N[5..9]);
    for guest in guests {
        stage.join(guest);
    }
    stage.until_view(&left);
    stage.until_view(&right);
    stage.release_all(parted);
    let largest = |stage: &GroupStage| N[..11].iter().map(|host| stage.members(*host).len()).max();
    stage.until("ten are in one view", |stage| largest(stage) == Some(10));
    stage.pass(seconds(5));
    let outside: Vec<HostId> = N[..11].iter().filter(|n| stage.members(**n).len() != 10).copied().collect();
    assert_eq!(outside.len(), 1, "outside: {outside:?}");
    assert_eq!(stage.members(outside[0]), outside, "the eleventh has its own view");
    let told = |stage: &GroupStage, host: HostId| {
        stage.noticed(host).iter().filter(|notice| **notice == Noticed::MergeRefused).count()
    };
    for host in &N[..11] {
        assert_eq!(told(&stage, *host), usize::from(*host == outside[0]), "{host}");
    }
    let alone = stage.says(outside[0]).unwrap();
    stage.until_delivered(outside[0], alone);
    // A twelfth node is refused as often as it asks, beside the full view as well.
    let twelfth = stage.add_host();
    stage.join(twelfth);
    let views = views_within(&mut stage, &N[..11], 30);
    assert!(views.iter().all(|&views| views == 0), "{views:?} views without a reason");
    assert!(stage.refusals(twelfth) > 10 && stage.view(twelfth).is_none());
    stage.leave(twelfth);

    let leaver = *N[..11].iter().find(|host| **host != outside[0]).unwrap();
    stage.leave(leaver);
    let rest: Vec<HostId> = N[..11].iter().filter(|host| **host != leaver).copied().collect();
    stage.until_view(&rest);
    stage.until("they have caught up on its message", |stage| {
        rest.iter().all(|host| stage.heard(*host).contains(&alone))
    });
    assert_eq!(told(&stage, outside[0]), 1);
    stage.ends_well();
}

/// A full view, and an eleventh node whose view has a lower id, are in reach. No view changes until there is room.
#[test]
#[ignore = "long: scripts/release-check"]
fn leftover_leads() {
    let mut stage = GroupStage::empty(11, Order::Causal);
    let parted = stage.isolate(N[10]);
    stage.join(N[10]);
    stage.until_view(&[N[10]]);
    for host in &N[..10] {
        stage.join(*host);
    }
    stage.until_view(&N[..10]);
    assert!(stage.view_id(N[10]) < stage.view_id(N[0]));
    stage.release_all(parted);
    let views = views_within(&mut stage, &N[..11], 60);
    assert!(views.iter().all(|&views| views == 0), "{views:?} views without a reason");
    stage.leave(N[4]);
    let rest: Vec<HostId> = N[..11].iter().filter(|host| **host != N[4]).copied().collect();
    stage.until_view(&rest);
    stage.ends_well();
}

/// Two single nodes merge beside a full view, which has the lowest id.
#[test]
#[ignore = "slow: .ci/run"]
fn two_leftovers() {
    let mut stage = GroupStage::empty(13, Order::Causal);
    let parted = stage.partition(&[&N[..10], &N[10..13]]);
    for host in &N[..10] {
        stage.join(*host);
    }
    stage.until_view(&N[..10]);
    // The others go through several views, until theirs has a higher id.
    stage.join(N[10]);
    stage.join(N[11]);
    stage.until_view(&[N[10], N[11]]);
    while stage.view_id(N[10]) < stage.view_id(N[0]) {
        stage.join(N[12]);
        stage.until_view(&[N[10], N[11], N[12]]);
        stage.leave(N[12]);
        stage.until_view(&[N[10], N[11]]);
    }
    let split = stage.cut_both(N[10], N[11]);
    stage.until_view(&[N[10]]);
    stage.until_view(&[N[11]]);
    let full = stage.view_id(N[0]);
    stage.release_all(parted);
    stage.release_all(split);
    stage.until_view(&[N[10], N[11]]);
    stage.pass(seconds(30));
    assert_eq!(stage.view_id(N[0]), full, "the full view changed");
    stage.ends_as_it_is();
}
