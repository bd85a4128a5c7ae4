//! Hosts that rest: what silence costs, how soon a crash shows, and thin links.

use std::time::Duration;

use decury::order::Order;
use decury_tests::sim::frames::FrameKind;
use decury_tests::sim::host::Habits;
use decury_tests::sim::network::{Effect, Hosts, NetworkRule};
use decury_tests::sim::plan::Meeting;
use decury_tests::sim::scripted_world::GroupStage;

use crate::{ALL_ORDERS, N, millis, seconds};

/// Bytes of the headers of Ethernet, IPv6 and UDP.
const HEADERS: u64 = 62;

fn resting(members: usize, order: Order) -> GroupStage {
    GroupStage::of_habits(&vec![Habits { rests: true, ..Habits::default() }; members], order)
}

fn silent(members: usize, order: Order) -> GroupStage {
    let mut stage = resting(members, order);
    stage.gather();
    stage.pass(seconds(65));
    stage
}

/// Returns the bytes a second that each member sends in this time.
fn cost(stage: &mut GroupStage, time: Duration) -> u64 {
    let before = stage.world.figures();
    stage.pass(time);
    let after = stage.world.figures();
    (after.bytes - before.bytes + HEADERS * (after.sent - before.sent))
        / time.as_secs()
        / stage.world.hosts().count() as u64
}

#[test]
#[ignore = "slow: .ci/run"]
fn ten_silent_members_send_little() {
    let cost_of_rest = cost(&mut silent(10, Order::Total), seconds(600));
    assert!(cost_of_rest <= 200, "{cost_of_rest} bytes a second");

    let mut watchful = GroupStage::of_habits(&[Habits::default(); 10], Order::Total);
    watchful.gather();
    watchful.pass(seconds(2));
    let cost = cost(&mut watchful, seconds(8));
    assert!(cost <= 11_000, "{cost} bytes a second");
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_line_starts_no_heartbeats_among_the_others() {
    for order in [Order::Fifo, Order::Causal, Order::Total] {
        let mut stage = silent(10, order);
        let rule = stage.watch(FrameKind::Hello, Hosts::ALL, Hosts::ALL);
        for _ in 0..19 {
            stage.says(N[3]);
            stage.pass(seconds(1));
        }
        let (heartbeats, keepalives) = (stage.world.hits(rule), 10 * 9);
        assert!(heartbeats <= keepalives, "{order}: {heartbeats}");
        stage.ends_well();
    }
}

#[test]
fn a_crash_shows_within_a_minute_and_at_once_when_someone_writes() {
    for order in ALL_ORDERS {
        for (writes, within) in [(false, seconds(30)), (true, millis(2_300))] {
            let mut stage = silent(5, order);
            let killed_at = stage.world.now();
            stage.kill(N[4]);
            if writes {
                let last = *stage.members(N[0]).iter().rfind(|host| **host != N[4]).unwrap();
                stage.says(last);
            }
            stage.until_view(&N[..4]);
            let took = stage.world.now().since(killed_at);
            assert!(took <= within, "{order}: {took:?}");
            stage.ends_well();
        }
    }
}

#[test]
fn a_link_that_has_died_in_silence_is_avoided_without_a_view_change() {
    let mut stage = silent(4, Order::Total);
    let views = stage.views(N[0]);
    stage.cut_both(N[0], N[1]);
    let line = stage.says(N[0]).unwrap();
    stage.until_delivered(N[1], line);
    stage.pass(seconds(60));
    assert_eq!((stage.views(N[0]), stage.suspicions()), (views, 0));
    let cost = cost(&mut stage, seconds(300));
    assert!(cost <= 200, "{cost} bytes a second");
    stage.ends_well();
}

/// The reader gets the writer's probes through the tracker, and his direct answers are lost.
#[test]
fn the_tracker_soon_relays_to_a_member_who_only_reads() {
    for (writer, reader) in [(N[0], N[1]), (N[1], N[0])] {
        let mut stage = GroupStage::of_sessions(2, &Meeting::Tracker, Order::Causal);
        for &host in &N[..2] {
            stage.world.habits(host).rests = true;
            stage.world.start(host);
            stage.join(host);
        }
        stage.until_view(&N[..2]);
        stage.pass(seconds(65));
        // The next keepalive would show the fault too, so it must be far off.
        let keepalives = stage.watch(FrameKind::Hello, reader, writer);
        stage.until_hit(keepalives, 1);
        stage.pass(seconds(1));

        stage.cut_both(writer, reader);
        let cut_at = stage.world.now();
        let line = stage.says(writer).unwrap();
        stage.until("the reader has the line", |stage| stage.heard(reader).contains(&line));
        let took = stage.world.now().since(cut_at);
        assert!(took <= seconds(8), "{took:?}");
        stage.ends_well();
    }
}

/// One exchange serves both, whichever of them has asked last.
#[test]
fn two_silent_members_share_their_keepalives() {
    for asker in [N[0], N[1]] {
        let mut stage = silent(2, Order::Causal);
        let lost = stage.mute(asker, Hosts::ALL);
        stage.says(asker);
        stage.pass(millis(500));
        stage.discard(lost);
        stage.pass(seconds(60));
        let heartbeats = stage.watch(FrameKind::Hello, Hosts::ALL, Hosts::ALL);
        stage.pass(seconds(200));
        // Ten exchanges take twenty, and a few more repeat the links.
        assert!(stage.world.hits(heartbeats) < 30, "{}", stage.world.hits(heartbeats));
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_router_that_forgets_early_splits_a_group_only_until_the_keepalives_have_adapted() {
    for (members, inside, forgets_after) in
        [(2, 0, 15), (2, 1, 15), (3, 0, 15), (3, 1, 15), (3, 2, 15), (2, 0, 8), (2, 1, 8)]
    {
        let mut stage = resting(members, Order::Causal);
        let router = Effect::Router { inside: N[inside], forgets_after: seconds(forgets_after) };
        let rule = stage.world.add_rule(NetworkRule::everywhere(router));
        stage.gather();
        let lost_at_first = stage.world.hits(rule);
        let keepalives = stage.watch(FrameKind::Hello, N[inside], Hosts::ALL);
        // A line from outside comes just after the router has forgotten the last keepalive.
        for outside in (0..members).filter(|&host| host != inside).cycle().take(6) {
            stage.pass(seconds(60));
            stage.until_hit(keepalives, stage.world.hits(keepalives) + 1);
            stage.pass(seconds(forgets_after + 1));
            stage.says(N[outside]);
        }
        stage.pass(seconds(60));
        stage.until_view(&N[..members]);
        let (lost, views) = (stage.world.hits(rule), stage.views(N[0]));
        assert!(lost > lost_at_first, "the router has forgotten nothing");

        for silence in 5..=24 {
            for &author in &N[..members] {
                stage.pass(seconds(silence));
                stage.says(author);
            }
        }
        let now = (stage.world.hits(rule), stage.views(N[0]));
        assert_eq!(now, (lost, views), "host {inside} of {members} behind a router of {forgets_after} s");
        stage.ends_well();
    }
}

#[test]
fn a_member_that_does_not_rest_notices_crashes_as_always() {
    let rests = Habits { rests: true, ..Habits::default() };
    let mut stage = GroupStage::of_habits(&[rests, rests, Habits::default()], Order::Causal);
    stage.gather();
    stage.pass(seconds(30));
    let killed_at = stage.world.now();
    stage.kill(N[1]);
    stage.until_view(&[N[0], N[2]]);
    assert!(stage.world.now().since(killed_at) <= millis(2_300));
    stage.ends_well();
}

/// Forms a group, and lets its members write a line every two seconds. Returns the median time until all have one.
fn talk(mut stage: GroupStage) -> Duration {
    stage.gather();
    stage.pass(seconds(20));
    let (all, views) = (Vec::from_iter(stage.world.hosts()), stage.views(N[0]));
    let mut times = Vec::new();
    for &author in all.iter().cycle().take(15) {
        let Some(line) = stage.sends(author, 150) else { panic!("{author:?} cannot send") };
        let began = stage.world.now();
        stage.until("all have the line", |stage| all.iter().all(|&host| stage.has_delivered(host, line)));
        times.push(stage.world.now().since(began));
        stage.pass(seconds(2).saturating_sub(stage.world.now().since(began)));
    }
    assert_eq!(stage.views(N[0]), views, "no view change");
    stage.ends_well();
    times.sort();
    times[times.len() / 2]
}

#[test]
#[ignore = "slow: .ci/run"]
fn groups_form_and_talk_on_thin_links() {
    // These lines carry no headers, so they have less than 64, 32 and 9.6 kbit/s.
    for (members, carries) in [(10, 6), (5, 3), (3, 1)] {
        let mut stage = resting(members, Order::Causal);
        for &host in &N[..members] {
            let effect = Effect::Narrow { carries, queue: 3_000 + 500 * carries };
            stage.world.add_rule(NetworkRule { from: host.into(), to: Hosts::ALL, effect });
        }
        let median = talk(stage);
        assert!(median < seconds(3), "{members} members: {median:?}");
    }
}

#[test]
fn a_group_forms_with_a_round_trip_of_a_second_and_a_half() {
    let mut stage = resting(5, Order::Causal);
    stage.world.network().set_latency(millis(750), millis(760));
    stage.world.history.expect_reach(seconds(30));
    assert!(talk(stage) < seconds(1));
}
