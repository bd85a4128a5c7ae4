//! IP multicast, and the number of datagrams that a message costs.

use decury::base::rng::Rng;
use decury::order::Order;
use decury_tests::sim::host::Habits;
use decury_tests::sim::network::{Effect, Hosts, NetworkRule};
use decury_tests::sim::scripted_world::GroupStage;

use crate::{ALL_ORDERS, N, millis, seconds};

fn group(members: usize, order: Order, multicast: bool) -> GroupStage {
    let mut stage = GroupStage::of_habits(&vec![Habits { multicast, ..Habits::default() }; members], order);
    stage.gather();
    stage.pass(seconds(1));
    stage
}

/// Lets the first host send a burst until all have it. Returns its bytes on the wire for a hundred bytes of text.
fn burst(stage: &mut GroupStage) -> u64 {
    let before = stage.world.figures().bytes;
    let Some(last) = (0..100).filter_map(|_| stage.sends(N[0], 2_000)).last() else {
        panic!("nothing was sent")
    };
    stage
        .until("all have the burst", |stage| stage.world.hosts().all(|host| stage.has_delivered(host, last)));
    (stage.world.figures().bytes - before) / 2_000
}

#[test]
fn a_burst_leaves_its_sender_once() {
    for order in ALL_ORDERS {
        let mut stage = group(5, order, true);
        let cost = burst(&mut stage);
        assert!(cost < 200, "{order}: {cost}");
        stage.ends_well();
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn members_are_served_one_by_one_while_multicast_misses_them() {
    let mut stage = group(5, Order::Total, true);
    let views = stage.views(N[0]);
    for (to, copies) in [(Hosts::from(N[4]), 2), (Hosts::ALL, 4)] {
        let rule = stage.world.add_rule(NetworkRule { from: Hosts::ALL, to, effect: Effect::NoMulticast });
        burst(&mut stage);
        let (lost, cost) = (stage.world.hits(rule), burst(&mut stage));
        assert!((100 * copies..100 * copies + 150).contains(&cost), "{copies} copies cost {cost}");
        assert!(copies < 4 || stage.world.hits(rule) - lost < 40, "only probes are cast");
        stage.release(rule);
        for _ in 0..40 {
            stage.says(N[0]);
            stage.pass(millis(250));
        }
        assert!(burst(&mut stage) < 200, "multicast is back");
    }
    assert_eq!((stage.views(N[0]), stage.suspicions()), (views, 0));
    stage.ends_well();
}

#[test]
fn a_steady_sender_notices_that_multicast_has_stopped() {
    let mut stage = group(4, Order::Total, true);
    // This opens the congestion window. A full one would end the stream, and so lead to a timeout.
    burst(&mut stage);
    stage.world.add_rule(NetworkRule { from: Hosts::ALL, to: N[3].into(), effect: Effect::NoMulticast });
    let first = stage.says(N[0]).unwrap();
    for _ in 0..100 {
        stage.pass(millis(2));
        stage.says(N[0]);
    }
    assert!(stage.has_delivered(N[3], first), "the message waits for the end of the stream");
    stage.ends_well();
}

#[test]
fn new_keys_replace_old_ones_and_a_member_forges_nothing() {
    let habits = Habits { multicast: true, rests: true, ..Habits::default() };
    let mut stage = GroupStage::of_habits(&[habits; 4], Order::Causal);
    stage.gather();
    stage.pass(seconds(130));
    stage.says(N[0]);
    stage.pass(seconds(1));
    stage.world.forge_casts(seconds(10), 1, Rng::from_seed(1));
    assert!(burst(&mut stage) < 200);
    assert!(stage.world.stats(N[1]).datagrams_refused >= 100);
    stage.ends_well();
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_lone_message_in_total_order_costs_three_datagrams_for_each_peer_or_eleven_in_all() {
    for (multicast, most) in [(false, 30), (true, 15)] {
        let mut stage = group(10, Order::Total, multicast);
        let before = stage.world.figures().sent;
        for &sender in N[..10].iter().cycle().take(200) {
            stage.says(sender);
            stage.pass(millis(5));
        }
        let sent = stage.world.figures().sent - before;
        assert!(sent <= 200 * most, "{sent} datagrams for 200 messages");
        stage.ends_well();
    }
}
