//! Schedules of messages that are delayed, lost or cut short during view changes.

use decury::base::id::MessageId;
use decury::order::Order;
use decury::wire::Frame;
use decury_tests::sim::frames::FrameKind;
use decury_tests::sim::network::{Fault, FrameFilter, Hosts, NetworkRule, Ratio, RuleId};
use decury_tests::sim::scripted_world::GroupStage;

use crate::{ALL_ORDERS, N, millis, seconds};

/// Matches the fragments from the sender of this rank whose numbers are in the given range.
pub(crate) fn data_of(sender: u8, range: impl std::ops::RangeBounds<u64> + 'static) -> FrameFilter {
    FrameFilter::new(
        format!("data of r{sender}"),
        move |_, frame| matches!(frame, Frame::Data(data) if data.sender == sender && range.contains(&data.seq)),
    )
}

/// Data from a suspected member arrives after the promise: it is stored and reported in the next promise, but not
/// delivered.
#[test]
fn deliver_while_frozen() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(4, order);
        let late = stage.hold(data_of(3, ..), N[3], N[1]);
        stage.lose(data_of(3, ..), N[3], [N[0], N[2]]);
        let message = stage.says(N[3]).unwrap();
        stage.pass(millis(1));
        comes_after_the_promise(stage, late, message);
    }
}

/// n3 dies. The missing part of its message reaches n1 only after n1 has promised, and then the coordinator n0 dies
/// as well.
pub(crate) fn comes_after_the_promise(mut stage: GroupStage, late: RuleId, message: MessageId) {
    stage.kill(N[3]);
    let cut = stage.hold(FrameKind::Cut, N[0], Hosts::ALL);
    stage.until_hit(cut, 2);
    stage.release(late);
    stage.pass(millis(100));
    assert!(!stage.has_delivered(N[1], message), "delivered after a promise");
    stage.kill(N[0]);
    stage.discard(cut);
    stage.until_view(&[N[1], N[2]]);
    assert!(stage.has_delivered(N[1], message) && stage.has_delivered(N[2], message), "not reported");
    stage.ends_well();
}

/// m2 is held back, and its cause is lost with two dead members: all members discard m2.
#[test]
fn lost_cause() {
    let mut stage = GroupStage::with(4, Order::Causal);
    // n2's cause reaches only n3, whose answer reaches all members.
    stage.lose(data_of(2, ..), Hosts::ALL, [N[0], N[1]]);
    let cause = stage.says(N[2]).unwrap();
    stage.until_delivered(N[3], cause);
    let answer = stage.says(N[3]).unwrap();
    stage.pass(millis(50));
    stage.kill(N[2]);
    stage.kill(N[3]);
    stage.until_view(&[N[0], N[1]]);
    for host in [N[0], N[1]] {
        assert!(!stage.has_delivered(host, answer), "{host} delivered an answer without its question");
    }
    stage.ends_well();
}

/// Messages of the next view arrive twice before its install: none is lost, and none is delivered early.
#[test]
fn early_data() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(3, order);
        let rules = [FrameKind::Ready, FrameKind::Install].map(|kind| stage.hold(kind, Hosts::ALL, N[2]));
        stage.world.add_rule(NetworkRule::everywhere(Fault::Duplicate(Ratio(1, 1), millis(20))));
        stage.kill(N[1]);
        stage.until("n0 has moved on", |stage| stage.members(N[0]) == [N[0], N[2]]);
        let early = [stage.says(N[0]).unwrap(), stage.says(N[0]).unwrap()];
        stage.pass(millis(100));
        stage.release_all(rules);
        stage.until_view(&[N[0], N[2]]);
        for message in early {
            stage.until_delivered(N[2], message);
        }
        stage.ends_well();
    }
}

/// The sender dies between two fragments, and the cut falls into the message: only complete messages are delivered.
#[test]
fn torn() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(3, order);
        let whole = stage.sends(N[2], 3_000).unwrap();
        stage.until_delivered(N[0], whole);
        let lost = stage.lose(data_of(2, 7..), N[2], Hosts::ALL);
        let torn = stage.sends(N[2], 10_000).unwrap();
        stage.until_hit(lost, 2);
        stage.pass(millis(20));
        stage.kill(N[2]);
        stage.until_view(&[N[0], N[1]]);
        for host in [N[0], N[1]] {
            assert!(stage.has_delivered(host, whole) && !stage.has_delivered(host, torn));
        }
        stage.ends_well();
    }
}

/// The sender dies, one survivor holds the first fragment and another the second: the change ends, and the message is
/// lost.
#[test]
fn halves() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(3, order);
        stage.lose(data_of(2, 2..=2), N[2], N[0]);
        stage.lose(data_of(2, 1..=1), N[2], N[1]);
        // The two do not repair it for each other before the change either.
        let repairs = [stage.lose(data_of(2, ..), N[0], N[1]), stage.lose(data_of(2, ..), N[1], N[0])];
        let message = stage.sends(N[2], 2_000).unwrap();
        stage.pass(millis(20));
        stage.kill(N[2]);
        let prepare = stage.watch(FrameKind::Prepare, Hosts::ALL, Hosts::ALL);
        stage.until_hit(prepare, 1);
        stage.release_all(repairs);
        stage.until_view(&[N[0], N[1]]);
        assert!(!stage.has_delivered(N[0], message) && !stage.has_delivered(N[1], message));
        stage.ends_well();
    }
}

/// A hundred views follow within a minute, with full windows: no sender starves afterwards.
#[test]
#[ignore = "long: scripts/release-check"]
fn churn_credit() {
    let mut stage = GroupStage::with(3, Order::Causal);
    let guest = stage.add_host();
    let began = stage.world.now();
    for _ in 0..50 {
        // Send until no more is accepted, so that windows and queues are full.
        for host in [N[0], N[1], N[2]] {
            while stage.sends(host, 2_000).is_some() {}
        }
        stage.join(guest);
        stage.until("the guest is in", |stage| stage.members(guest).len() == 4);
        stage.leave(guest);
        stage.until("the guest is out", |stage| stage.view(guest).is_none());
    }
    assert!(stage.views(N[0]) >= 100 && stage.world.now().since(began) <= seconds(60));
    stage.pass(seconds(5));
    for host in [N[0], N[1], N[2]] {
        assert!(stage.says(host).is_some(), "{host} is still busy");
    }
    stage.ends_well();
}

/// A member is frozen and receives nothing while its application sends: it sends no message before an install.
#[test]
#[ignore = "slow: .ci/run"]
fn no_thaw() {
    let mut stage = GroupStage::with(4, Order::Causal);
    stage.kill(N[3]);
    let prepare = stage.watch(FrameKind::Promise, N[2], Hosts::ALL);
    stage.until_hit(prepare, 1);
    stage.mute(Hosts::ALL, N[2]);
    stage.mute(N[2], Hosts::ALL);
    let before = stage.view_id(N[2]);
    let sent = stage.watch(FrameKind::Data, N[2], Hosts::ALL);
    let message = stage.says(N[2]).unwrap();
    let mut frozen = 0;
    while stage.view_id(N[2]) == before && frozen < 600 {
        frozen += 1;
        assert_eq!(stage.world.hits(sent), 0, "a frozen member sends");
        assert!(!stage.has_delivered(N[2], message), "a frozen member delivers");
        stage.pass(seconds(1));
    }
    assert!(frozen > 1, "it was frozen for {frozen} s");
    stage.ends_well();
}

/// The only holder of a message is itself frozen: it still answers requests, and the change ends.
#[test]
fn frozen_holder() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(4, order);
        stage.lose(data_of(3, ..), N[3], [N[0], N[2]]);
        let repairs = stage.lose(data_of(3, ..), N[1], Hosts::ALL);
        let message = stage.says(N[3]).unwrap();
        stage.pass(millis(10));
        stage.kill(N[3]);
        let promise = stage.watch(FrameKind::Promise, N[1], Hosts::ALL);
        stage.until_hit(promise, 1);
        assert!(!stage.has_delivered(N[0], message) && !stage.has_delivered(N[2], message));
        stage.release(repairs);
        stage.until_view(&[N[0], N[1], N[2]]);
        assert!(stage.has_delivered(N[0], message) && stage.has_delivered(N[2], message));
        stage.ends_well();
    }
}

/// Five hundred messages are missing, and answers are partial or arrive twice: the traffic grows only with the number
/// of missing messages.
#[test]
fn fetch_storm() {
    const LACKING: u64 = 500;
    let mut stage = GroupStage::with(3, Order::Fifo);
    stage.lose(data_of(2, ..), N[2], N[0]);
    let repairs = stage.lose(data_of(2, ..), N[1], N[0]);
    for _ in 0..LACKING {
        stage.says(N[2]).unwrap();
    }
    stage.until("n1 has them all", |stage| stage.deliveries(N[1]).len() as u64 == LACKING);
    stage.kill(N[2]);
    let promise = stage.watch(FrameKind::Promise, N[1], Hosts::ALL);
    stage.until_hit(promise, 1);
    stage.release(repairs);
    stage.world.add_rule(NetworkRule::on(N[1], N[0], Fault::Loss(Ratio(1, 4))));
    stage.world.add_rule(NetworkRule::on(N[1], N[0], Fault::Duplicate(Ratio(1, 4), millis(30))));
    let data = stage.watch(FrameKind::Data, N[1], N[0]);
    let requests = stage.watch(FrameKind::RepairRequest, N[0], N[1]);
    stage.until_view(&[N[0], N[1]]);
    assert_eq!(stage.deliveries(N[0]).len() as u64, LACKING);
    let (data, requests) = (stage.world.hits(data), stage.world.hits(requests));
    assert!(requests < 100 && data < 3 * LACKING, "{requests} requests, {data} datagrams of answers");
    stage.ends_well();
}

/// The sender dies, and two members hold different parts of the end of its stream: together they complete it, and the
/// positions of the next view start after it.
#[test]
fn an_end_in_two_hands() {
    for order in [Order::Total, Order::Safe] {
        let mut stage = GroupStage::with(3, order);
        let lost =
            [(2, N[0]), (3, N[1])].map(|(seq, host)| stage.lose(data_of(2, seq..=seq), Hosts::ALL, host));
        let messages: Vec<MessageId> = (0..3).filter_map(|_| stage.says(N[2])).collect();
        stage.pass(millis(5));
        stage.kill(N[2]);
        let cut = stage.watch(FrameKind::Cut, N[0], N[1]);
        stage.until_hit(cut, 1);
        stage.release_all(lost);
        stage.until_view(&[N[0], N[1]]);
        let next = stage.says(N[1]).unwrap();
        for host in [N[0], N[1]] {
            stage.until_delivered(host, next);
            let all = messages.iter().copied().chain([next]).zip((1..).map(Some));
            assert_eq!(stage.positions(host), all.collect::<Vec<_>>(), "{order}");
        }
        stage.ends_well();
    }
}
