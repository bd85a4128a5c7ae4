//! Uniformity (`safe`): if one member delivers a message unmarked, all members that continue deliver it too.
//!
//! This covers every unmarked delivery, also those with which a view ends, and on every side of a partition. Each member
//! of the view that continues delivers the message in that view and in the same position, even if the first member
//! crashes or is cut off right after delivering.
//!
//! Marks must be rare, or the promise would be empty. Only the last messages of a view may have one, and only if a
//! member took no part in the view change.
//!
//! Promised: "Otherwise it is flagged as non-uniform."

use decury::base::id::MemberId;
use decury::order::Order;

use super::delivery_sequences::{MemberSequence, Sequences, ViewLines};
use super::{Check, Verdict};
use crate::sim::host_event::HistoryRecord;
use crate::sim::members::SimMembers;

const ALL: [Order; 4] = [Order::Fifo, Order::Causal, Order::Total, Order::Safe];

#[derive(Clone, Debug, Default)]
pub(super) struct Uniformity {
    lines: Sequences,
}

impl Check for Uniformity {
    fn promise(&self) -> &'static str {
        "uniformity"
    }

    fn observe(&mut self, record: &HistoryRecord, _before: &SimMembers) -> Verdict {
        let Some((order, line)) = self.lines.observe(record, &ALL) else { return Ok(()) };
        let [.., last] = &line.places[..] else { return Ok(()) };
        if last.uniform.is_some() != (order == Order::Safe) {
            return Err(format!("{} is delivered with {:?} as its mark, in {order}", last.id, last.uniform));
        }
        match line.places.iter().rev().nth(1) {
            Some(before) if before.is_marked() && !last.is_marked() => {
                Err(format!("{}, unmarked, is delivered after {}, which is marked", last.id, before.id))
            }
            _ => Ok(()),
        }
    }

    fn finish(&mut self, roster: &SimMembers) -> Verdict {
        for view in self.lines.views().filter(|view| view.order == Order::Safe) {
            for (member, line) in &view.of {
                marks(view, *member, line)?;
                self.all_have_installed(view, *member, line)?;
                for (other, others) in &view.of {
                    if other != member && (others.next.is_some() || view.has(roster, *other)) {
                        is_beginning(view, (*member, line), (*other, others))?;
                    }
                }
            }
        }
        Ok(())
    }
}

impl Uniformity {
    /// Checks that no member has continued without a view in which another one delivered an unmarked message.
    fn all_have_installed(&self, view: &ViewLines, member: MemberId, line: &MemberSequence) -> Verdict {
        let Some(place) = line.unmarked().next() else { return Ok(()) };
        let later = || self.lines.views().filter(|later| later.group == view.group && later.id > view.id);
        let skips =
            |id: &MemberId| !view.of.contains_key(id) && later().any(|later| later.of.contains_key(id));
        match view.members.iter().map(|other| other.id).find(skips) {
            Some(other) => {
                Err(format!("{member} delivered {} in {}, which {other} never had", place.id, view.id))
            }
            None => Ok(()),
        }
    }
}

/// Checks that a member has marked only messages that it may mark.
fn marks(view: &ViewLines, member: MemberId, line: &MemberSequence) -> Verdict {
    let Some(place) = line.places.iter().find(|place| place.is_marked()) else { return Ok(()) };
    if place.is_live() {
        return Err(format!("{member} marks {} before {} has ended", place.id, view.id));
    }
    let took_part = |other: MemberId| {
        let next = view.of.get(&other).and_then(|of| of.next);
        other == member || line.leavers.contains(&other) || (next.is_some() && next == line.next)
    };
    match view.members.iter().all(|other| took_part(other.id)) {
        true => Err(format!("{member} marks {} in {}, though all members took part", place.id, view.id)),
        false => Ok(()),
    }
}

/// Checks that one member's unmarked deliveries are the beginning of the other's deliveries.
fn is_beginning(view: &ViewLines, a: (MemberId, &MemberSequence), b: (MemberId, &MemberSequence)) -> Verdict {
    for (n, place) in a.1.unmarked().enumerate() {
        let there = b.1.places.get(n).map(|other| other.id);
        if there != Some(place.id) {
            let has = there.map_or("nothing".to_owned(), |other| other.to_string());
            let (one, two, id, n) = (a.0, b.0, place.id, n + 1);
            return Err(format!("{one} delivered {id} as number {n} in {}, {two} has {has} there", view.id));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use decury::order::Order;

    use crate::sim::scripted_history::ScriptedHistory;

    const PROMISE: &str = "uniformity";

    /// Two members of a view of four send and then vanish. One of them has delivered the other's message.
    fn beginning() -> ScriptedHistory {
        let mut story = ScriptedHistory::new(Order::Safe);
        story.view(1, &[0, 1, 2, 3]);
        story.send(2, 1);
        story.send(3, 1);
        story.deliver_at(2, 3, 1, 1);
        story.kill(2);
        story.kill(3);
        story.wait(Duration::from_millis(1));
        story
    }

    #[test]
    fn the_others_deliver_a_lost_member_s_deliveries_in_the_same_place() {
        let mut story = beginning();
        story.view_with(0, (2, &[0, 1]), &[3, 2], 1);
        story.view_with(1, (2, &[0, 1]), &[3, 2], 1);
        story.end();
        story.holds();
    }

    #[test]
    fn a_missing_delivery_is_detected() {
        let mut story = beginning();
        story.view_with(0, (2, &[0]), &[], 1);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn another_place_is_detected_even_if_no_two_deliveries_are_reversed() {
        let mut story = beginning();
        story.view_with(0, (2, &[0, 1]), &[2, 3], 1);
        story.view_with(1, (2, &[0, 1]), &[2, 3], 1);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn the_others_may_not_know_that_all_had_a_lost_member_s_delivery() {
        let mut story = beginning();
        story.mark(true);
        story.view_with(0, (2, &[0, 1]), &[3], 1);
        story.view_with(1, (2, &[0, 1]), &[3], 1);
        story.end();
        story.holds();
    }

    #[test]
    fn a_member_that_is_cut_off_must_mark_what_only_it_has() {
        for is_marked in [true, false] {
            let mut story = ScriptedHistory::new(Order::Safe);
            story.view(1, &[0, 1, 2]);
            story.send(0, 1);
            story.wait(Duration::from_millis(1));
            story.mark(is_marked);
            story.view_with(0, (2, &[0]), &[0], 1);
            story.view(3, &[1, 2]);
            story.end();
            if is_marked { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn an_unmarked_delivery_in_a_view_that_another_member_skips_is_detected() {
        let mut story = ScriptedHistory::new(Order::Safe);
        story.view(1, &[0, 1]);
        story.view_with(0, (2, &[0, 1]), &[], 1);
        story.send(0, 1);
        story.deliver_at(0, 0, 1, 1);
        story.kill(0);
        story.view(3, &[1]);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn a_mark_without_a_view_change_is_detected() {
        let mut story = beginning();
        story.mark(true);
        story.deliver_at(0, 3, 1, 1);
        story.deliver_at(1, 3, 1, 1);
        story.wait(Duration::from_millis(1));
        story.view(2, &[0, 1]);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn a_marked_message_before_an_unmarked_one_is_detected() {
        let mut story = beginning();
        story.mark(true);
        story.deliver_at(0, 3, 1, 1);
        story.mark(false);
        story.deliver_at(0, 2, 1, 2);
        story.breaks(PROMISE);
    }

    #[test]
    fn a_mark_although_all_members_continue_is_detected() {
        let mut story = ScriptedHistory::new(Order::Safe);
        story.view(1, &[0, 1]);
        story.send(0, 1);
        story.mark(true);
        story.view_with(0, (2, &[0, 1]), &[0], 1);
        story.view_with(1, (2, &[0, 1]), &[0], 1);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn a_mark_although_the_leaver_took_part_in_the_view_change_is_detected() {
        for was_silent in [true, false] {
            let mut story = ScriptedHistory::new(Order::Safe);
            story.view(1, &[0, 1]);
            story.send(1, 1);
            story.leave(1);
            story.mark(true);
            if !was_silent {
                story.keeps_quiet();
            }
            story.view_with(0, (2, &[0]), &[1], 1);
            story.left_unheard(1);
            story.end();
            if was_silent { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_uniform_delivery_in_another_order_is_detected() {
        let mut story = ScriptedHistory::new(Order::Total);
        story.view(1, &[0, 1]);
        story.send(0, 1);
        story.mark(false);
        story.deliver_at(0, 0, 1, 1);
        story.breaks(PROMISE);
    }
}
