//! Limits in virtual time: how long a view change stops the senders, and how soon sides merge after healing.

use std::time::Duration;

use decury::base::time::Instant;
use decury::order::Order;
use decury_tests::sim::HostId;
use decury_tests::sim::frames::FrameKind;
use decury_tests::sim::network::Hosts;
use decury_tests::sim::scripted_world::GroupStage;

use crate::{ALL_ORDERS, N, millis, seconds};

const ROUND_TRIP: Duration = Duration::from_millis(50);
/// How often each member sends a message, which is the precision of measured pauses.
const TICK: Duration = Duration::from_millis(1);

/// Creates members that have measured their round trips, on a network without loss.
fn company(members: usize, order: Order) -> GroupStage {
    let mut stage = GroupStage::with(members, order);
    stage.world.network().set_latency(ROUND_TRIP / 2, ROUND_TRIP / 2);
    stage.pass(seconds(2));
    stage
}

/// Returns the longest pause between two messages of one member around an event.
///
/// All members of `after` send from a moment before the event until a moment after they are in one view.
fn longest_pause(
    stage: &mut GroupStage,
    after: &[HostId],
    happens: impl FnOnce(&mut GroupStage),
) -> Duration {
    let began = stage.world.now();
    talk_until(stage, after, |stage| stage.world.now().since(began) >= ROUND_TRIP);
    let views: Vec<usize> = after.iter().map(|host| stage.views(*host)).collect();
    happens(stage);
    talk_until(stage, after, |stage| {
        after.iter().zip(&views).all(|(host, before)| stage.views(*host) > *before)
    });
    let installed = stage.world.now();
    talk_until(stage, after, |stage| stage.world.now().since(installed) >= ROUND_TRIP);
    stage.until_view(after);
    longest_pause_since(stage, after, began)
}

fn longest_pause_since(stage: &GroupStage, hosts: &[HostId], began: Instant) -> Duration {
    let pauses = hosts.iter().filter_map(|host| {
        let times: Vec<Instant> = stage.own_deliveries(*host).into_iter().filter(|at| *at >= began).collect();
        times.windows(2).map(|pair| pair[1].since(pair[0])).max()
    });
    pauses.max().unwrap_or_default()
}

fn talk_until(stage: &mut GroupStage, hosts: &[HostId], done: impl Fn(&GroupStage) -> bool) {
    let limit = stage.world.now() + seconds(20);
    while !done(stage) {
        hosts.iter().for_each(|host| _ = stage.says(*host));
        stage.pass(TICK);
        assert!(stage.world.now() < limit, "no new view");
    }
}

fn at_most(round_trips: u32, pause: Duration, what: &str) {
    let limit = ROUND_TRIP * round_trips + 3 * TICK;
    assert!(pause <= limit, "{what}: senders paused for {pause:?}, more than {limit:?}");
}

#[test]
#[ignore = "long: scripts/release-check"]
fn senders_pause_for_two_round_trips_when_a_member_leaves() {
    for (order, leaver) in ALL_ORDERS.into_iter().flat_map(|order| [(order, N[0]), (order, N[9])]) {
        let mut stage = company(10, order);
        let rest: Vec<HostId> = N[..10].iter().filter(|host| **host != leaver).copied().collect();
        let pause = longest_pause(&mut stage, &rest, |stage| stage.leave(leaver));
        at_most(2, pause, &format!("{order} leave"));
        stage.ends_well();
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn senders_pause_for_two_round_trips_when_a_member_joins() {
    let mut stage = company(9, Order::Causal);
    let guest = stage.add_host();
    let before: Vec<HostId> = N[..9].to_vec();
    let began = stage.world.now();
    talk_until(&mut stage, &before, |stage| stage.world.now().since(began) >= ROUND_TRIP);
    stage.join(guest);
    talk_until(&mut stage, &before, |stage| before.iter().all(|host| stage.members(*host).len() == 10));
    let installed = stage.world.now();
    talk_until(&mut stage, &before, |stage| stage.world.now().since(installed) >= ROUND_TRIP);
    at_most(2, longest_pause_since(&stage, &before, began), "join");
}

#[test]
#[ignore = "long: scripts/release-check"]
fn senders_pause_for_two_round_trips_after_a_crash_and_three_with_a_fetch() {
    for (fetched, round_trips) in [(false, 2), (true, 3)] {
        let mut stage = company(10, Order::Causal);
        if fetched {
            // No other member may learn that one has the message, or it would be repaired at once.
            stage.lose(FrameKind::Data, N[9], Hosts::one(N[4]).others());
            stage.lose(FrameKind::Acks, N[4], Hosts::ALL);
            let last = stage.says(N[9]).unwrap();
            stage.until_delivered(N[4], last);
        }
        stage.kill(N[9]);
        // The dead member acknowledges nothing. Everything sent until it is suspected must fit into the windows.
        stage.pass(seconds(2) - ROUND_TRIP * 4);
        let pause = longest_pause(&mut stage, &N[..9], |_| {});
        at_most(round_trips, pause, if fetched { "crash with a fetch" } else { "crash" });
        assert!(!fetched || pause > ROUND_TRIP * 2, "nothing was fetched: {pause:?}");
        stage.ends_well();
    }
}

/// The pause ends with the next delivery. Ordering it takes one more round trip in `total`, and two in `safe`.
#[test]
#[ignore = "long: scripts/release-check"]
fn senders_pause_for_two_round_trips_when_sides_merge() {
    for (order, ordering) in ALL_ORDERS.into_iter().zip([0, 0, 1, 2]) {
        let mut stage = company(10, order);
        let parted = stage.partition(&[&N[..5], &N[5..10]]);
        stage.until_view(&N[..5]);
        stage.until_view(&N[5..10]);
        stage.pass(seconds(2));
        let pause = longest_pause(&mut stage, &N[..10], |stage| stage.release_all(parted));
        at_most(2 + ordering, pause, &format!("{order} merge"));
        stage.ends_well();
    }
}

/// Sides merge and catch up soon after healing, however many they are, and however long they were apart.
#[test]
#[ignore = "long: scripts/release-check"]
fn sides_merge_and_catch_up_within_five_seconds_after_healing() {
    let sides: [&[&[HostId]]; 3] =
        [&[&N[..5], &N[5..10]], &[&N[..9], &N[9..10]], &[&N[..4], &N[4..7], &N[7..10]]];
    let mut orders = ALL_ORDERS.into_iter().cycle();
    for apart in [seconds(3), seconds(20), seconds(60), seconds(600)] {
        for sides in sides {
            let order = orders.next().unwrap();
            let mut stage = company(10, order);
            let parted = stage.partition(sides);
            stage.pass(apart);
            for side in sides {
                stage.until_view(side);
            }
            let said: Vec<_> = N[..10].iter().filter_map(|host| stage.says(*host)).collect();
            stage.pass(seconds(1));
            stage.release_all(parted);
            let healed = stage.world.now();
            stage.until_view(&N[..10]);
            let heard = |stage: &GroupStage, host: &HostId| {
                let heard = stage.heard(*host);
                said.iter().all(|message| heard.contains(message))
            };
            stage.until("all members have caught up", |stage| N[..10].iter().all(|host| heard(stage, host)));
            let took = stage.world.now().since(healed);
            assert!(took <= seconds(5), "{order}, {} sides, {apart:?} apart: {took:?}", sides.len());
        }
    }
}

/// The view after a crash comes at most 300 ms after the suspicion.
#[test]
#[ignore = "slow: .ci/run"]
fn the_view_without_a_dead_member_follows_the_suspicion_at_once() {
    let mut times: Vec<Duration> = Vec::new();
    for victim in [N[0], N[5], N[9]] {
        let mut stage = company(10, Order::Causal);
        let rest: Vec<HostId> = N[..10].iter().filter(|host| **host != victim).copied().collect();
        stage.kill(victim);
        let killed = stage.world.now();
        stage.until_view(&rest);
        times.push(stage.world.now().since(killed));
    }
    let limit = decury::base::limits::SUSPECT_AFTER + millis(300);
    assert!(times.iter().all(|time| *time <= limit), "{times:?} until the view, more than {limit:?}");
}
