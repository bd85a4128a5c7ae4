//! Links that are bad but alive, and stay so. `sim::run::lasting` has the checks.

use std::time::Duration;

use decury::endpoint::Reached;
use decury::order::Order;
use decury_tests::sim::host::Habits;
use decury_tests::sim::host_event::Noticed;
use decury_tests::sim::network::{Effect, Fault, Hosts, NetworkRule, Ratio};
use decury_tests::sim::plan::Plan;
use decury_tests::sim::plan::ailment::{Ailment, BadLink, Defect, Direction, Lasting};
use decury_tests::sim::scripted_world::GroupStage;
use decury_tests::sim::{report, run};

use crate::{N, millis, seconds};

const WATCHFUL: bool = false;
const RESTING: bool = true;

/// Runs a `total` group with a fault that lasts so many seconds.
fn endures(hosts: usize, rests: bool, length: u64, ailment: Ailment) {
    let mut plan = Plan::quiet(1, hosts, Order::Total);
    plan.hosts.fill(Habits { rests, ..Habits::default() });
    endures_in(plan, length, ailment);
}

fn endures_in(mut plan: Plan, length: u64, ailment: Ailment) {
    plan.is_sealed = true;
    plan.lasting = Some(Lasting { ailment, length: seconds(length) });
    let outcome = run::run(&plan);
    assert!(outcome.violation.is_none(), "{}", report::report(&plan, &outcome));
}

fn link(from: usize, to: usize, defect: Defect) -> BadLink {
    BadLink { from: N[from], to: N[to], defect }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_slow_link_is_no_worse_than_a_dead_one() {
    for (rests, delay) in [(WATCHFUL, 3), (RESTING, 5), (WATCHFUL, 30)] {
        endures(3, rests, 60, Ailment::Links(vec![link(0, 2, Defect::Slow(seconds(delay)))]));
    }
}

#[test]
fn a_flapping_link_with_a_long_round_trip_stays_avoided_at_rest() {
    let mut stage = GroupStage::of_habits(&[Habits { rests: true, ..Habits::default() }; 3], Order::Total);
    for host in &N[..3] {
        stage.join(*host);
        stage.until_view(&N[..=host.0]);
    }
    let links = vec![link(0, 1, Defect::Flapping(seconds(8))), link(1, 0, Defect::Slow(millis(430)))];
    for rule in Ailment::Links(links).rules(Hosts::of(&N[..3])) {
        stage.world.add_rule(rule);
    }
    for round in 0..480 {
        stage.says(N[round % 3]);
        stage.pass(millis(250));
        if round >= 160 {
            assert_eq!(
                stage.reached(N[0], N[1]),
                "n2".parse().ok().map(Reached::Via),
                "{}",
                stage.world.now()
            );
        }
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_lossy_link_is_avoided() {
    for percent in [60, 90] {
        let links = [(0, 2), (2, 0)].map(|(from, to)| link(from, to, Defect::Lossy(percent)));
        endures(3, WATCHFUL, 60, Ailment::Links(links.to_vec()));
    }

    // Copies keep the latency low on any route, but only for a few messages.
    let mut stage = GroupStage::with(3, Order::Total);
    let effect = Fault::Loss(Ratio(60, 100)).into();
    stage.world.add_rule(NetworkRule { from: N[0].into(), to: N[2].into(), effect });
    stage.pass(seconds(30));
    for _ in 0..60 {
        stage.pass(seconds(1));
        assert_eq!(stage.reached(N[0], N[2]), "n1".parse().ok().map(Reached::Via), "{}", stage.world.now());
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_link_that_loses_too_little_to_be_avoided_delays_no_message() {
    for (rests, percent) in [(WATCHFUL, 30), (WATCHFUL, 40), (RESTING, 30), (RESTING, 40)] {
        let mut links = [(0, 2), (2, 0)].map(|(from, to)| link(from, to, Defect::Lossy(percent))).to_vec();
        endures(3, rests, 120, Ailment::Links(links.clone()));
        // The route around a dead link may lead over the lossy one.
        links.extend([(1, 2), (2, 1)].map(|(from, to)| link(from, to, Defect::Lossy(100))));
        endures(4, rests, 60, Ailment::Links(links));
    }
}

#[test]
fn a_link_that_only_seemed_to_heal_delays_no_message() {
    for rests in [WATCHFUL, RESTING] {
        let mut stage = GroupStage::of_habits(&[Habits { rests, ..Habits::default() }; 3], Order::Fifo);
        stage.gather();
        let is_direct = |stage: &GroupStage| stage.reached(N[0], N[2]) == Some(Reached::Direct);
        let cut = stage.cut(N[0], N[2]);
        stage.says(N[0]);
        stage.until("the link is avoided", |stage| !is_direct(stage));
        stage.discard(cut);
        stage.until("the link is used again", is_direct);

        stage.cut(N[0], N[2]);
        let (message, sent_at) = (stage.says(N[0]).unwrap(), stage.world.now());
        stage.until_delivered(N[2], message);
        assert!(stage.world.now().since(sent_at) < millis(10), "{}", stage.world.now());
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn members_whose_links_are_all_slow_form_one_view() {
    for (delay, is_from_the_start) in [(1, false), (5, true)] {
        let pairs = [(0, 1), (1, 0), (0, 2), (2, 0), (1, 2), (2, 1)];
        let links = pairs.map(|(from, to)| link(from, to, Defect::Slow(seconds(delay)))).to_vec();
        endures(3, WATCHFUL, 20, Ailment::AllSlow { links, is_from_the_start });
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_slow_member_is_kept_out_and_told_why() {
    endures(4, WATCHFUL, 30, Ailment::Member(N[3], Direction::In, Defect::Slow(seconds(3))));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_resting_relay_keeps_no_slow_member_in() {
    for (order, delay) in [(Order::Total, 2_600), (Order::Causal, 3_500)] {
        let mut plan = Plan::quiet(1, 3, order);
        plan.hosts[1].rests = RESTING;
        endures_in(plan, 30, Ailment::Member(N[2], Direction::In, Defect::Slow(millis(delay))));
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_lossy_member_holds_the_others_up_rarely() {
    endures(4, WATCHFUL, 120, Ailment::Member(N[3], Direction::In, Defect::Lossy(90)));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_member_that_keeps_dropping_out_must_wait() {
    endures(4, WATCHFUL, 120, Ailment::Member(N[0], Direction::Both, Defect::Flapping(seconds(6))));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_pause_does_not_delay_the_detection_of_a_crash() {
    for (length, victim) in [(1_500, 2), (4_500, 2), (1_500, 0), (4_500, 0)] {
        let pause =
            Ailment::Pause { host: N[0], length: millis(length), calm: seconds(1), victim: N[victim] };
        endures(3, RESTING, 0, pause);
    }
}

/// Returns how long a crash holds up a resting group, one of whose members has paused so soon after they began to meet.
fn wait_after_early_pause(start: Duration, length: Duration, paused: usize, victim: usize) -> Duration {
    let mut stage = GroupStage::of_habits(&[Habits { rests: true, ..Habits::default() }; 3], Order::Total);
    delay(&mut stage, Hosts::ALL, Hosts::ALL, millis(10));
    for &host in &N[..3] {
        stage.join(host);
    }
    stage.pass(start);
    stage.world.pause(N[paused], length);
    stage.pass(length);
    stage.until_view(&N[..3]);
    stage.kill(N[victim]);
    let killed_at = stage.world.now();
    stage.says(N[0]);
    stage.until("the others go on", |stage| !stage.members(N[0]).contains(&N[victim]));
    stage.world.now().since(killed_at)
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_pause_during_the_first_meeting_does_not_delay_the_detection_of_a_crash() {
    let mut late = Vec::new();
    for start in [0, 30, 60, 90, 125, 160, 200, 400] {
        for length in [300, 700, 1_500] {
            for (paused, victim) in [(0, 2), (1, 1), (1, 2), (2, 1)] {
                let wait = wait_after_early_pause(millis(start), millis(length), paused, victim);
                if wait > millis(2_300) {
                    late.push((start, length, paused, victim, wait));
                }
            }
        }
    }
    assert_eq!(late, []);
}

fn delay(stage: &mut GroupStage, from: impl Into<Hosts>, to: impl Into<Hosts>, time: Duration) {
    let effect = Fault::Delay(time, time).into();
    stage.world.add_rule(NetworkRule { from: from.into(), to: to.into(), effect });
}

#[test]
fn a_link_is_used_for_as_long_as_the_suspicion_time_allows_its_round_trip() {
    let via = "n1".parse().ok().map(Reached::Via);
    let cases = [
        (500, 0, Some(Reached::Direct)),
        (600, 600, Some(Reached::Direct)),
        (1_200, 0, Some(Reached::Direct)),
    ];
    for (there, back, expected) in cases.into_iter().chain([(1_000, 1_000, via), (700, 1_400, via)]) {
        let mut stage = GroupStage::with(3, Order::Fifo);
        delay(&mut stage, N[0], N[2], millis(there));
        delay(&mut stage, N[2], N[0], millis(back));
        stage.pass(seconds(12));
        assert_eq!((stage.reached(N[0], N[2]), stage.suspicions()), (expected, 0), "{there} and {back} ms");
    }
}

#[test]
fn a_slow_member_does_not_delay_the_detection_of_a_crash() {
    let mut stage = GroupStage::of_habits(&[Habits { rests: true, ..Habits::default() }; 3], Order::Causal);
    delay(&mut stage, Hosts::ALL, N[2], seconds(3));
    stage.world.history.expect_reach(seconds(60));
    stage.gather();
    stage.pass(seconds(30));
    stage.kill(N[1]);
    let (killed_at, known) = (stage.world.now(), stage.noticed(N[0]).len());
    stage.says(N[0]);
    let crashed = Noticed::Suspected("n1".parse().unwrap());
    stage.until("the crash is noticed", |stage| stage.noticed(N[0])[known..].contains(&crashed));
    assert!(stage.world.now().since(killed_at) <= millis(2_300), "{}", stage.world.now());
}

/// Lets these members write in turn, four lines a second.
fn talk(stage: &mut GroupStage, members: usize, time: Duration) {
    for line in 0..time.as_millis() as usize / 250 {
        stage.says(N[line % members]);
        stage.pass(millis(250));
    }
}

fn is_whole(stage: &GroupStage, members: usize) -> bool {
    N[..members].iter().all(|&host| stage.members(host).len() == members)
}

/// Checks that all members are in one view after this time, and that it stays.
fn settles_within(stage: &mut GroupStage, members: usize, limit: Duration) {
    talk(stage, members, limit);
    assert!(is_whole(stage, members), "apart at {}", stage.world.now());
    let view = stage.view_id(N[0]);
    talk(stage, members, seconds(20));
    assert!(N[..members].iter().all(|&host| stage.view_id(host) == view));
}

#[test]
#[ignore = "slow: .ci/run"]
fn two_halves_merge_after_an_outage_of_their_satellite_link() {
    let mut stage = GroupStage::of_habits(&[Habits::default(); 10], Order::Total);
    stage.gather();
    let halves = [Hosts::of(&N[..5]), Hosts::of(&N[5..10])];
    for (from, to) in [(halves[0], halves[1]), (halves[1], halves[0])] {
        // This line carries no headers, so it has less than 1 Mbit/s.
        let line = Effect::Narrow { carries: 90, queue: 90_000 };
        for effect in [Fault::Loss(Ratio(1, 100)).into(), line] {
            stage.world.add_rule(NetworkRule { from, to, effect });
        }
        delay(&mut stage, from, to, millis(300));
    }
    talk(&mut stage, 10, seconds(5));
    let outage = stage.partition(&[&N[..5], &N[5..10]]);
    talk(&mut stage, 10, seconds(3));
    assert!(!is_whole(&stage, 10));
    stage.release_all(outage);
    settles_within(&mut stage, 10, seconds(20));
    stage.ends_well();
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_member_returns_on_links_that_lose_as_much_as_the_others() {
    let mut stage = GroupStage::of_habits(&[Habits::default(); 5], Order::Total);
    stage.gather();
    stage.world.add_rule(NetworkRule::everywhere(Fault::Loss(Ratio(30, 100))));
    for _ in 0..4 {
        talk(&mut stage, 5, seconds(10));
        let outage = stage.isolate(N[4]);
        talk(&mut stage, 4, seconds(3));
        stage.release_all(outage);
        talk(&mut stage, 4, seconds(20));
        assert!(is_whole(&stage, 5), "apart at {}", stage.world.now());
    }
    stage.ends_well();
}

/// Returns five members in a chain, whose third hop loses so much in both directions.
fn lossy_chain(rests: bool, percent: u32) -> GroupStage {
    let mut stage = GroupStage::of_habits(&[Habits { rests, ..Habits::default() }; 5], Order::Total);
    stage.gather();
    let hops = N[..5].windows(2).flat_map(|pair| [(pair[0], pair[1]), (pair[1], pair[0])]);
    stage.cut_all_but(&N[..5], &Vec::from_iter(hops));
    talk(&mut stage, 5, seconds(15));
    for (from, to) in [(N[2], N[3]), (N[3], N[2])] {
        stage.world.add_rule(NetworkRule::on(from, to, Fault::Loss(Ratio(percent, 100))));
    }
    stage
}

/// Cuts that hop until the group has split.
fn split_chain(stage: &mut GroupStage) {
    let outage = stage.cut_both(N[2], N[3]);
    talk(stage, 5, seconds(5));
    assert!(!is_whole(stage, 5));
    stage.release_all(outage);
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_halves_of_a_chain_merge_over_a_hop_that_loses_less_than_half() {
    for rests in [WATCHFUL, RESTING] {
        let mut stage = lossy_chain(rests, 30);
        for _ in 0..2 {
            talk(&mut stage, 5, seconds(15));
            split_chain(&mut stage);
            let healed_at = stage.world.now();
            while !is_whole(&stage, 5) {
                assert!(stage.world.now().since(healed_at) < seconds(15), "apart at {}", stage.world.now());
                talk(&mut stage, 5, millis(1_250));
            }
        }
        stage.ends_well();
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_hop_that_loses_more_than_half_keeps_them_apart() {
    let mut stage = lossy_chain(WATCHFUL, 65);
    talk(&mut stage, 5, seconds(10));
    split_chain(&mut stage);
    let views = stage.views(N[0]);
    talk(&mut stage, 5, seconds(30));
    assert_eq!(stage.views(N[0]), views);
    stage.ends_well();
}

#[test]
fn a_route_may_take_a_good_round_trip_for_each_hop() {
    let mut stage = GroupStage::of_habits(&[Habits::default(); 3], Order::Causal);
    delay(&mut stage, Hosts::ALL, Hosts::ALL, millis(500));
    stage.cut_both(N[0], N[2]);
    for &host in &N[..3] {
        stage.join(host);
    }
    settles_within(&mut stage, 3, seconds(30));

    // The relay's word ends that patience.
    stage.kill(N[2]);
    stage.pass(seconds(2));
    assert!(stage.noticed(N[0]).ends_with(&[Noticed::Suspected("n2".parse().unwrap())]));
}

#[test]
fn a_view_stays_while_a_slow_relay_takes_over() {
    let mut stage = GroupStage::of_habits(&[Habits::default(); 3], Order::Total);
    delay(&mut stage, Hosts::ALL, Hosts::ALL, millis(500));
    stage.gather();
    stage.pass(seconds(10));
    stage.cut_both(N[0], N[2]);
    settles_within(&mut stage, 3, Duration::ZERO);
    stage.ends_well();
}
