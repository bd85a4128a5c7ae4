//! Schedules of uniform delivery: what members know about each other's messages when a side continues without the
//! others.

use decury::base::id::MessageId;
use decury::order::Order;
use decury_tests::sim::HostId;
use decury_tests::sim::frames::FrameKind;
use decury_tests::sim::host_event::Noticed;
use decury_tests::sim::network::{Effect, FrameFilter, Hosts, NetworkRule};
use decury_tests::sim::scripted_world::GroupStage;
use decury_tests::sim::world::{Mishap, Trap, Trigger};

use crate::messages::data_of;
use crate::total::{ready_beyond, said, vanish_with_y};
use crate::{N, millis, seconds};

fn safe(hosts: usize) -> GroupStage {
    GroupStage::with(hosts, Order::Safe)
}

/// Checks that these hosts have delivered exactly these messages, each unmarked or not.
fn have(stage: &GroupStage, hosts: &[HostId], wanted: &[(MessageId, bool)]) {
    for host in hosts {
        let marks = stage.marks(*host);
        if marks != wanted {
            stage.fail(&format!("{host} has {marks:?} in place of {wanted:?}"));
        }
    }
}

/// A member is cut off, and then sends. Only it ever has the message in this view, so it marks it.
#[test]
fn a_member_that_is_cut_off_marks_its_message() {
    let mut stage = safe(3);
    stage.partition(&[&N[..1], &N[1..3]]);
    let message = said(&mut stage, N[0]);
    stage.until_view(&N[..1]);
    stage.until_view(&N[1..3]);
    have(&stage, &N[..1], &[(message, false)]);
    have(&stage, &N[1..3], &[]);
    stage.ends_well();
}

/// All members take part in a leave, so the install proves that all have a message that was still undecided.
#[test]
fn a_leave_marks_nothing() {
    let mut stage = safe(3);
    let lost = stage.lose(FrameKind::Proposals, Hosts::ALL, Hosts::ALL);
    let message = said(&mut stage, N[0]);
    stage.pass(millis(50));
    stage.leave(N[2]);
    stage.until_view(&N[..2]);
    have(&stage, &N[..2], &[(message, true)]);
    stage.discard(lost);
    stage.ends_well();
}

/// Two messages are pending when their senders are separated: each side delivers its own one first, and marks
/// both.
#[test]
fn two_sided_cut() {
    let mut stage = safe(4);
    let lost = stage.lose(FrameKind::Proposals, Hosts::ALL, Hosts::ALL);
    let [m0, m2] = [N[0], N[2]].map(|host| said(&mut stage, host));
    stage.pass(millis(50));
    stage.partition(&[&N[..2], &N[2..4]]);
    stage.discard(lost);
    stage.until_view(&N[..2]);
    stage.until_view(&N[2..4]);
    have(&stage, &N[..2], &[(m0, false), (m2, false)]);
    have(&stage, &N[2..4], &[(m2, false), (m0, false)]);
    stage.ends_well();
}

/// As in two-sided-cut, but both messages are decided, and only acknowledgements are missing: both sides deliver the
/// same sequence. Neither side can know that, so both mark it.
#[test]
fn two_sided_cut_after_the_decisions() {
    let mut stage = safe(4);
    let lost = stage.lose(FrameKind::Decided, Hosts::ALL, Hosts::ALL);
    let [m0, m2] = [N[0], N[2]].map(|host| said(&mut stage, host));
    stage.pass(millis(500));
    have(&stage, &N[..4], &[]);
    stage.partition(&[&N[..2], &N[2..4]]);
    stage.discard(lost);
    stage.until_view(&N[..2]);
    stage.until_view(&N[2..4]);
    let sequence = stage.marks(N[0]);
    assert!(
        [[m0, m2], [m2, m0]].iter().any(|either| sequence == either.map(|id| (id, false))),
        "{sequence:?}"
    );
    have(&stage, &N[..4], &sequence);
    stage.ends_well();
}

/// A sender's decision reaches two members that have promised a view change without the sender. They do not
/// acknowledge it, so no member delivers the message unmarked because of them while they are about to put it last.
#[test]
fn ack_after_promise() {
    let mut stage = safe(5);
    let (side, others) = (&N[..2], &N[2..4]);
    let late = stage.hold(FrameKind::Decisions, others[0], [N[0], N[1]]);
    let message = said(&mut stage, others[0]);
    stage.pass(millis(50));
    stage.lose(FrameKind::Prepare, N[0], [N[2], N[3]]);
    stage.lose(FrameKind::Prepare, [N[2], N[3]], [N[0], N[1]]);
    let cut = stage.hold(FrameKind::Cut, N[0], N[1]);
    stage.kill(N[4]);
    stage.until_hit(cut, 1);
    let acknowledged = stage.watch(FrameKind::Decided, [N[0], N[1]], Hosts::ALL);
    stage.release(late);
    stage.pass(millis(100));
    if stage.world.hits(acknowledged) > 0 {
        stage.fail("acknowledged after a promise");
    }
    have(&stage, &N[..4], &[]);
    stage.partition(&[side, others]);
    stage.release(cut);
    stage.until_view(side);
    have(&stage, side, &[(message, false)]);
    stage.until_view(others);
    have(&stage, others, &[(message, false)]);
    stage.ends_well();
}

/// The sender is ready for Y. Another member installs Y and vanishes with it. The sender continues to X with a member
/// that was not in Y, and whose own message would come first: the decision of Y stands.
#[test]
fn safe_sender_ready() {
    let mut stage = safe(4);
    let (a, outsider, sender, dead) = (N[0], N[1], N[2], N[3]);
    stage.lose(FrameKind::Proposals, dead, Hosts::ALL);
    let [ours, theirs] = [sender, outsider].map(|host| said(&mut stage, host));
    stage.pass(millis(50));
    let promise = stage.lose(FrameKind::Promise, outsider, a);
    let prepare = stage.lose(FrameKind::Prepare, outsider, Hosts::ALL);
    stage.kill(dead);
    vanish_with_y(&mut stage, &[a, sender]);
    have(&stage, &[a], &[(ours, false), (theirs, false)]);
    stage.release_all([promise, prepare]);
    stage.until_view(&[outsider, sender]);
    have(&stage, &[outsider, sender], &[(ours, false), (theirs, false)]);
    stage.ends_well();
}

/// Y decides about a dead member's message without that member's decision, which a member outside of Y knows. Members
/// of Y deliver the message last, and members that know the decision deliver it in its place.
#[test]
fn outsider_ahead() {
    let mut stage = safe(4);
    let (a, c, outsider, sender) = (N[0], N[1], N[2], N[3]);
    stage.lose(FrameKind::Decisions, sender, [a, c]);
    let m0 = said(&mut stage, sender);
    stage.pass(millis(10));
    let m1 = said(&mut stage, c);
    stage.pass(millis(50));
    have(&stage, &N[..4], &[]);
    let promise = stage.lose(FrameKind::Promise, outsider, a);
    stage.kill(sender);
    vanish_with_y(&mut stage, &[a, c]);
    have(&stage, &[a], &[(m1, false), (m0, false)]);
    stage.release(promise);
    stage.until_view(&[c, outsider]);
    have(&stage, &[c, outsider], &[(m0, false), (m1, false)]);
    stage.ends_well();
}

/// In `total`, a member that was not in Y and has left again may reverse the order of Y. `safe` has no such
/// exception: a message that no member knows to be decided comes last on all sides.
#[test]
fn adopted_through_outsider() {
    let mut stage = safe(5);
    let (a, c, d, outsider, sender) = (N[0], N[1], N[2], N[3], N[4]);
    let late = stage.hold(data_of(4, ..), Hosts::ALL, outsider);
    let m0 = said(&mut stage, sender);
    stage.pass(millis(10));
    let m1 = said(&mut stage, c);
    stage.until_delivered(outsider, m1);
    let proposals = stage.lose(FrameKind::Proposals, outsider, sender);
    stage.release(late);
    stage.until_hit(proposals, 1);
    let promise = stage.lose(FrameKind::Promise, outsider, a);
    stage.kill(sender);
    vanish_with_y(&mut stage, &[a, c, d]);
    have(&stage, &[a], &[(m1, false), (m0, false)]);
    stage.release(promise);
    let y = stage.view_id(a);
    let ready = [c, d].map(|host| stage.lose(ready_beyond(y), host, Hosts::ALL));
    stage.until("both are ready for X", |stage| ready.iter().all(|rule| stage.world.hits(*rule) > 0));
    stage.kill(outsider);
    // An attempt that still waits for the outsider would leave time for X to be installed.
    let gone = Noticed::Suspected("n3".parse().unwrap());
    stage.until("the outsider is suspected", |stage| stage.noticed(c).contains(&gone));
    let prepare = stage.watch(FrameKind::Prepare, Hosts::ALL, Hosts::ALL);
    stage.until_hit(prepare, 1);
    stage.release_all(ready);
    stage.until_view(&[c, d]);
    have(&stage, &[c, d], &[(m1, false), (m0, false)]);
    stage.ends_well();
}

/// The member that delivers first crashes or is disconnected at once: all others deliver the same message in the same
/// position.
#[test]
fn the_first_member_to_deliver_crashes_at_once() {
    for mishap in
        [Mishap::Kill(N[3]), Mishap::Rules(NetworkRule::partition(&[Hosts::one(N[3])]), seconds(60))]
    {
        let mut stage = safe(4);
        // Only the acknowledgements to n3 arrive.
        let lost: Vec<_> =
            N[..3].iter().map(|host| stage.lose(FrameKind::Decided, Hosts::ALL, *host)).collect();
        let trigger = Trigger::Delivery(N[3]);
        stage.world.set_trap(Trap { trigger, count: 3, what: mishap });
        let said: Vec<MessageId> = N[..4].iter().map(|host| said(&mut stage, *host)).collect();
        stage.until("n3 has delivered", |stage| stage.deliveries(N[3]).len() >= 3);
        assert!(N[..3].iter().all(|host| stage.deliveries(*host).is_empty()));
        stage.release_all(lost);
        stage.until_view(&N[..3]);
        let first: Vec<MessageId> =
            stage.marks(N[3]).iter().filter(|(_, uniform)| *uniform).map(|(id, _)| *id).collect();
        assert!(first.len() >= 3);
        for host in &N[..3] {
            assert_eq!(stage.deliveries(*host)[..first.len()], first);
            assert!(said.iter().all(|message| stage.has_delivered(*host, *message)));
        }
        stage.ends_well();
    }
}

/// Acknowledgements may be late or lost: members request the lost ones, and other datagrams carry them.
#[test]
fn lost_acknowledgements_are_asked_for() {
    let mut stage = safe(3);
    let lost = stage.lose(FrameKind::Decided, N[1], N[0]);
    let message = said(&mut stage, N[0]);
    stage.pass(millis(10));
    assert!(!stage.has_delivered(N[0], message) && stage.has_delivered(N[2], message));
    stage.release(lost);
    let began = stage.world.now();
    stage.until_delivered(N[0], message);
    assert!(stage.world.now().since(began) < millis(100));
    stage.ends_as_it_is();
}

/// Many simultaneous messages need few more datagrams than in `total`.
#[test]
#[ignore = "slow: .ci/run"]
fn many_messages_share_their_acknowledgements() {
    let datagrams = |order| {
        let mut stage = GroupStage::with(5, order);
        let all = Effect::watch(FrameFilter::new("all", |_, _| true));
        let sent = stage.world.add_rule(NetworkRule::everywhere(all));
        for _ in 0..200 {
            for host in &N[..5] {
                stage.says(*host);
            }
            stage.pass(millis(1));
        }
        stage.pass(millis(100));
        stage.world.hits(sent)
    };
    let (total, safe) = (datagrams(Order::Total), datagrams(Order::Safe));
    assert!(safe * 10 < total * 12, "{total} datagrams in total, {safe} in safe");
}

/// Two messages share a final priority, and n2 knows only that of the first: n1 delivers only the first.
#[test]
fn a_place_shared_by_two_messages() {
    let mut stage = safe(3);
    let second = stage.hold(data_of(0, 2..=2), Hosts::ALL, N[2]);
    let first_decision = stage.hold(FrameKind::Decisions, Hosts::ALL, N[2]);
    let word = stage.hold(FrameKind::Decided, N[2], N[1]);
    let messages = [said(&mut stage, N[0]), said(&mut stage, N[0])];
    stage.until("the first is decided", |stage| stage.world.held(first_decision) > 0);
    // n2 proposes the same priority for both messages, before it learns of any decision.
    let proposal = stage.hold(FrameKind::Proposals, N[2], N[0]);
    stage.release(second);
    stage.until("n2 proposes for the second", |stage| stage.world.held(proposal) > 0);
    stage.pass(millis(5));
    stage.release(first_decision);
    stage.until("n2 acknowledges the first", |stage| stage.world.held(word) > 0);
    stage.pass(millis(20));
    let second_decision = stage.lose(FrameKind::Decisions, Hosts::ALL, N[2]);
    stage.release(proposal);
    stage.until_hit(second_decision, 1);
    stage.pass(millis(20));
    stage.release(word);
    stage.until_delivered(N[1], messages[0]);
    stage.pass(millis(20));
    have(&stage, &[N[1]], &[(messages[0], true)]);
    stage.release(second_decision);
    stage.until_delivered(N[1], messages[1]);
    stage.ends_well();
}
