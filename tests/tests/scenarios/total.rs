//! Schedules about the total order: missing proposals, decisions known to few members, and view changes.

use decury::base::id::{MessageId, ViewId};
use decury::order::Order;
use decury::wire::Frame;
use decury_tests::sim::HostId;
use decury_tests::sim::frames::FrameKind;
use decury_tests::sim::network::{Fault, FrameFilter, Hosts, NetworkRule, Ratio, RuleId};
use decury_tests::sim::scripted_world::GroupStage;

use crate::messages::{comes_after_the_promise, data_of};
use crate::{N, millis, seconds};

/// The orders with one sequence for all members.
const ONE_SEQUENCE: [Order; 2] = [Order::Total, Order::Safe];

fn total(hosts: usize) -> GroupStage {
    GroupStage::with(hosts, Order::Total)
}

/// Waits until this host has delivered this message by a decision that others do not know.
///
/// In `safe` it must not do that, so this waits until it could have, and checks that it has not.
fn until_ahead(stage: &mut GroupStage, order: Order, host: HostId, message: MessageId) {
    match order {
        Order::Safe => {
            stage.pass(millis(50));
            assert!(!stage.has_delivered(host, message));
        }
        _ => stage.until_delivered(host, message),
    }
}

/// Sends a message, which must be accepted.
pub(crate) fn said(stage: &mut GroupStage, host: HostId) -> MessageId {
    stage.says(host).unwrap_or_else(|| stage.fail(&format!("{host} does not accept a message")))
}

/// Returns these two messages in the order in which a host has delivered them.
fn order(stage: &GroupStage, host: HostId, one: MessageId, other: MessageId) -> [MessageId; 2] {
    let both = stage.deliveries(host).into_iter().filter(|id| [one, other].contains(id));
    both.collect::<Vec<_>>()
        .try_into()
        .unwrap_or_else(|_| stage.fail(&format!("{host} lacks one of the two")))
}

/// m0 is undecided at n1 and unknown to n0, which has delivered m1. They change views together, and both deliver
/// m0 after m1.
#[test]
fn lacker() {
    for kind in ONE_SEQUENCE {
        let mut stage = GroupStage::with(3, kind);
        let lost = stage.lose(data_of(2, ..), Hosts::ALL, N[0]);
        let m0 = stage.says(N[2]).unwrap();
        stage.pass(millis(10));
        let m1 = stage.says(N[0]).unwrap();
        stage.until_delivered(N[0], m1);
        assert!(!stage.has_delivered(N[1], m1));
        stage.kill(N[2]);
        let cut = stage.watch(FrameKind::Cut, N[0], N[1]);
        stage.until_hit(cut, 1);
        stage.release(lost);
        stage.until_view(&[N[0], N[1]]);
        for host in [N[0], N[1]] {
            assert_eq!(order(&stage, host, m0, m1), [m1, m0]);
        }
        stage.ends_well();
    }
}

/// A sender's m1 is final by a crashed member's proposal, and its m2 is undecided. m1 must come before m2.
#[test]
fn fifo_raise() {
    for kind in ONE_SEQUENCE {
        let mut stage = GroupStage::with(3, kind);
        stage.lose(data_of(0, 2..), Hosts::ALL, N[2]);
        // Messages of n2, which no member receives, raise its proposals.
        stage.lose(data_of(2, ..), N[2], Hosts::ALL);
        for _ in 0..3 {
            stage.says(N[2]);
            stage.pass(millis(1));
        }
        let [m1, m2, other] = [N[0], N[0], N[1]].map(|host| stage.says(host).unwrap());
        stage.pass(millis(50));
        assert!(!stage.has_delivered(N[1], m2) && !stage.has_delivered(N[0], m2));
        stage.kill(N[2]);
        stage.until_view(&[N[0], N[1]]);
        for host in [N[0], N[1]] {
            assert_eq!(order(&stage, host, m2, m1), [m1, m2]);
            assert!(stage.has_delivered(host, other));
        }
        assert_eq!(stage.deliveries(N[0]), stage.deliveries(N[1]));
        stage.ends_well();
    }
}

/// t delivers m1, sends m2 and crashes. x has proposed a priority for m2 before it learned the decision on m1. All
/// must deliver m1 before m2.
#[test]
fn late_final_causal() {
    for sender_dies in [false, true] {
        let mut stage = total(4);
        let (x, sender, t) = (N[0], N[2], N[3]);
        stage.hold(FrameKind::Decisions, sender, [N[0], N[1]]);
        let m1 = stage.says(sender).unwrap();
        stage.until_delivered(t, m1);
        let proposals = stage.watch(FrameKind::Proposals, x, t);
        let decisions = stage.lose(FrameKind::Decisions, t, Hosts::ALL);
        let m2 = stage.says(t).unwrap();
        stage.until_hit(proposals, 1);
        stage.kill(t);
        if sender_dies {
            stage.kill(sender);
        }
        assert!(!stage.has_delivered(x, m1));
        let rest = if sender_dies { &N[..2] } else { &N[..3] };
        stage.until_view(rest);
        stage.release(decisions);
        for host in rest {
            assert_eq!(order(&stage, *host, m2, m1), [m1, m2]);
        }
        stage.ends_well();
    }
}

/// n1 has delivered m9 by a decision that n0 never gets, and the sender crashes. n0 must deliver m9 at
/// the same place.
#[test]
fn forgotten_final() {
    for kind in ONE_SEQUENCE {
        let mut stage = GroupStage::with(3, kind);
        stage.lose(FrameKind::Decisions, N[2], N[0]);
        let late = stage.hold(data_of(0, ..), N[0], N[1]);
        let repairs = stage.lose(data_of(0, ..), N[2], N[1]);
        let other = stage.says(N[0]).unwrap();
        stage.pass(millis(10));
        let m9 = stage.says(N[2]).unwrap();
        until_ahead(&mut stage, kind, N[1], m9);
        stage.kill(N[2]);
        let promise = stage.watch(FrameKind::Promise, N[1], Hosts::ALL);
        stage.until_hit(promise, 1);
        assert!(!stage.has_delivered(N[0], m9));
        stage.release_all([late, repairs]);
        stage.until_view(&[N[0], N[1]]);
        for host in [N[0], N[1]] {
            assert_eq!(stage.deliveries(host), [m9, other]);
        }
        stage.ends_well();
    }
}

/// m0 reaches b, undecided, after b has promised and delivered m1. Then b promises again. All must deliver
/// m0 after m1.
#[test]
fn late_data() {
    for known_to_c in [true, false] {
        let mut stage = total(4);
        let (b, c) = (N[1], N[2]);
        let late = stage.hold(data_of(3, ..), N[3], b);
        let repairs = stage.lose(data_of(3, ..), [N[0], c], b);
        if !known_to_c {
            // No member proposes for m0. c does not reach m1, because it does not know that m1 is decided.
            stage.lose(data_of(3, ..), N[3], [N[0], c]);
            stage.lose(FrameKind::Decisions, b, [N[0], c]);
        }
        let m0 = stage.says(N[3]).unwrap();
        stage.pass(millis(10));
        let m1 = stage.says(b).unwrap();
        stage.until_delivered(b, m1);
        assert!(!stage.has_delivered(c, m1));
        stage.kill(N[3]);
        let cut = stage.hold(FrameKind::Cut, N[0], Hosts::ALL);
        stage.until_hit(cut, 2);
        stage.release(late);
        stage.pass(millis(20));
        stage.kill(N[0]);
        stage.discard(cut);
        stage.release(repairs);
        stage.until_view(&[b, c]);
        for host in [b, c] {
            assert_eq!(order(&stage, host, m0, m1), [m1, m0]);
        }
        stage.ends_well();
    }
}

/// m1 is stable, and all promisers have forgotten it. One knows the decision on m2 of the same sender.
///
/// Nothing may be decided about m1, and m2 must keep its priority.
#[test]
fn stable_forgotten() {
    for kind in ONE_SEQUENCE {
        let mut stage = GroupStage::with(3, kind);
        let m1 = stage.says(N[2]).unwrap();
        stage.pass(seconds(1));
        stage.lose(FrameKind::Decisions, N[2], N[0]);
        let m2 = stage.says(N[2]).unwrap();
        until_ahead(&mut stage, kind, N[1], m2);
        // This message is undecided, with a proposal above m2.
        stage.lose(FrameKind::Proposals, N[2], N[0]);
        let other = stage.says(N[0]).unwrap();
        stage.pass(millis(50));
        assert!(!stage.has_delivered(N[0], m2) && !stage.has_delivered(N[1], other));
        stage.kill(N[2]);
        stage.until_view(&[N[0], N[1]]);
        for host in [N[0], N[1]] {
            assert_eq!(stage.deliveries(host), [m1, m2, other]);
        }
        stage.ends_well();
    }
}

/// The second message of a sender arrives before the first. The receiver must not propose a priority for it yet.
#[test]
fn gap_propose() {
    for kind in ONE_SEQUENCE {
        let mut stage = GroupStage::with(3, kind);
        let first = stage.hold(data_of(0, 1..=1), Hosts::ALL, N[1]);
        let proposals = stage.watch(FrameKind::Proposals, N[1], Hosts::ALL);
        let both = [stage.says(N[0]).unwrap(), stage.says(N[0]).unwrap()];
        stage.pass(millis(500));
        assert_eq!(stage.world.hits(proposals), 0, "proposed beyond a gap");
        stage.release(first);
        for host in &N[..3] {
            stage.until_delivered(*host, both[1]);
            assert_eq!(stage.deliveries(*host), both);
        }
        stage.ends_well();
    }
}

/// The state after a change to Y = {n0, n1, n2}, which only n0 has installed. n3 and n4 are not in Y.
struct LoneTotalInstaller {
    stage: GroupStage,
    m0: MessageId,
    m1: MessageId,
}

/// Makes n0 install Y alone, with m0 after m1, and vanish.
///
/// n0 has delivered m1, but the others have not: m0, which is undecided and unknown to n0, stands before it.
fn n0_installs_alone() -> LoneTotalInstaller {
    let mut stage = total(4);
    let lost = stage.lose(data_of(3, ..), Hosts::ALL, N[0]);
    let m0 = said(&mut stage, N[3]);
    stage.pass(millis(10));
    let m1 = said(&mut stage, N[1]);
    stage.until_delivered(N[0], m1);
    stage.kill(N[3]);
    let cut = stage.watch(FrameKind::Cut, N[0], N[1]);
    stage.until_hit(cut, 1);
    stage.release(lost);
    vanish_with_y(&mut stage, &[N[0], N[1], N[2]]);
    assert_eq!(order(&stage, N[0], m0, m1), [m1, m0]);
    LoneTotalInstaller { stage, m0, m1 }
}

/// Makes all members of Y ready. Only its leader n0 learns that, installs Y, and is cut off from all others.
pub(crate) fn vanish_with_y(stage: &mut GroupStage, y: &[HostId]) {
    let former = stage.view_id(N[0]);
    let lost = stage.lose(FrameKind::Ready, Hosts::ALL, Hosts::one(N[0]).others());
    let late: Vec<RuleId> = y[1..].iter().map(|host| stage.hold(ready_beyond(former), *host, N[0])).collect();
    stage.until("the others are ready", |stage| late.iter().all(|rule| stage.world.held(*rule) > 0));
    let mute = stage.mute(N[0], Hosts::ALL);
    stage.release_all(late);
    stage.until("n0 installs", |stage| stage.members(N[0]) == y);
    assert!(y[1..].iter().all(|host| stage.view_id(*host) == former));
    stage.isolate(N[0]);
    stage.release_all([lost, mute]);
}

/// Selects frames that report readiness for an attempt beyond this one.
pub(crate) fn ready_beyond(attempt: Option<ViewId>) -> FrameFilter {
    FrameFilter::new(
        format!("ready beyond {attempt:?}"),
        move |_, frame| matches!(frame, Frame::Ready(ready) if ready.missing == 0 && Some(ready.attempt) > attempt),
    )
}

/// One member installs Y, for which all are ready, and is cut off. The rest continues with X, which must keep
/// the order of Y.
#[test]
fn adopted() {
    let LoneTotalInstaller { mut stage, m0, m1 } = n0_installs_alone();
    assert!(!stage.has_delivered(N[1], m1) && !stage.has_delivered(N[2], m1));
    stage.until_view(&[N[1], N[2]]);
    for host in [N[1], N[2]] {
        assert_eq!(order(&stage, host, m0, m1), [m1, m0], "not in the order of Y");
    }
    stage.ends_well();
}

/// Two members were ready for Y, whose coordinator vanished, and then for X, which no member installs.
///
/// The view after X must still have the priorities of Y.
#[test]
fn adopt_rank() {
    let LoneTotalInstaller { mut stage, m0, m1 } = n0_installs_alone();
    let y = stage.view_id(N[0]);
    let ready = [N[1], N[2]].map(|host| stage.lose(ready_beyond(y), host, Hosts::ALL));
    stage.until("both are ready for X", |stage| ready.iter().all(|rule| stage.world.hits(*rule) > 0));
    let prepare = stage.watch(FrameKind::Prepare, Hosts::ALL, Hosts::ALL);
    stage.until_hit(prepare, 1);
    stage.release_all(ready);
    stage.until_view(&[N[1], N[2]]);
    for host in [N[1], N[2]] {
        assert_eq!(order(&stage, host, m0, m1), [m1, m0], "not by the priorities of Y");
    }
    stage.ends_well();
}

/// Y = {a, c} gives m0 a low priority. a installs it and vanishes.
///
/// e is not in Y, has delivered past m0 by the sender's decision, and continues with c. The decision that e
/// knows must win.
#[test]
fn outsider_ahead() {
    let mut stage = total(4);
    let (a, c, e, sender) = (N[0], N[1], N[2], N[3]);
    let late = stage.hold(data_of(3, ..), Hosts::ALL, e);
    stage.lose(FrameKind::Decisions, sender, [a, c]);
    let m0 = stage.says(sender).unwrap();
    stage.pass(millis(10));
    let m1 = stage.says(c).unwrap();
    stage.until_delivered(e, m1);
    stage.release(late);
    stage.until_delivered(e, m0);
    assert!(!stage.has_delivered(a, m1) && !stage.has_delivered(c, m1));
    let promise = stage.lose(FrameKind::Promise, e, a);
    stage.kill(sender);
    vanish_with_y(&mut stage, &[a, c]);
    assert_eq!(order(&stage, a, m0, m1), [m0, m1]);
    stage.release(promise);
    stage.until_view(&[c, e]);
    for host in [c, e] {
        assert_eq!(order(&stage, host, m0, m1), [m1, m0], "the decision is forgotten");
    }
    stage.ends_well();
}

/// Like `adopted`, but X includes an outsider, and X2 follows without it.
///
/// Here the order of Y may be reversed, which is the one exception in the promise.
#[test]
fn adopted_through_outsider() {
    let mut stage = total(5);
    let (a, c, d, outsider, sender) = (N[0], N[1], N[2], N[3], N[4]);
    let late = stage.hold(data_of(4, ..), Hosts::ALL, outsider);
    let m0 = stage.says(sender).unwrap();
    stage.pass(millis(10));
    let m1 = stage.says(c).unwrap();
    stage.until_delivered(outsider, m1);
    // The outsider proposes a priority for m0 above m1. Only the outsider knows that proposal.
    let proposals = stage.lose(FrameKind::Proposals, outsider, sender);
    stage.release(late);
    stage.until_hit(proposals, 1);
    let promise = stage.lose(FrameKind::Promise, outsider, a);
    stage.kill(sender);
    vanish_with_y(&mut stage, &[a, c, d]);
    assert_eq!(order(&stage, a, m0, m1), [m0, m1]);
    stage.release(promise);
    // Both members are ready for X, but neither installs it.
    let y = stage.view_id(a);
    let ready = [c, d].map(|host| stage.lose(ready_beyond(y), host, Hosts::ALL));
    stage.until("both are ready for X", |stage| ready.iter().all(|rule| stage.world.hits(*rule) > 0));
    stage.kill(outsider);
    let prepare = stage.watch(FrameKind::Prepare, Hosts::ALL, Hosts::ALL);
    stage.until_hit(prepare, 1);
    stage.release_all(ready);
    stage.until_view(&[c, d]);
    for host in [c, d] {
        assert_eq!(order(&stage, host, m0, m1), [m1, m0]);
    }
    stage.ends_well();
}

/// A decision of the suspected member arrives after the promise. It must not lead to a delivery, but to a report in
/// the next promise.
#[test]
fn deliver_while_frozen() {
    for kind in ONE_SEQUENCE {
        let mut stage = GroupStage::with(4, kind);
        let late = stage.hold(FrameKind::Decisions, N[3], N[1]);
        stage.lose(FrameKind::Decisions, N[3], [N[0], N[2]]);
        let message = stage.says(N[3]).unwrap();
        stage.pass(millis(50));
        comes_after_the_promise(stage, late, message);
    }
}

/// One datagram in ten is lost while five members send. All messages arrive in one sequence, without a suspicion.
#[test]
#[ignore = "long: scripts/release-check"]
fn ten_percent_loss() {
    const EACH: usize = 200;
    for kind in ONE_SEQUENCE {
        let mut stage = GroupStage::with(5, kind);
        let prepare = stage.watch(FrameKind::Prepare, Hosts::ALL, Hosts::ALL);
        stage.world.add_rule(NetworkRule::everywhere(Fault::Loss(Ratio(1, 10))));
        for _ in 0..EACH {
            for host in &N[..5] {
                stage.says(*host).unwrap();
            }
            stage.pass(millis(20));
        }
        stage.pass(seconds(10));
        let first = stage.positions(N[0]);
        assert_eq!(first.len(), 5 * EACH);
        assert!(first.windows(2).all(|pair| pair[0].1.map(|position| position + 1) == pair[1].1));
        for host in &N[1..5] {
            assert_eq!(stage.positions(*host), first);
        }
        assert_eq!(stage.world.hits(prepare), 0, "a member was suspected");
        stage.ends_as_it_is();
    }
}
