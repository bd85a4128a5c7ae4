//! One sequence (`total`, `safe`): members that stay together deliver the identical sequence.
//!
//! Their positions are equal and rise by one. No two members deliver two messages in opposite orders.
//!
//! `total` has one exception. Two members that left the view by different installs, or by a crash, may differ on a
//! pair of messages if a view change, not the sender, fixed the priority of one of them for one of the two members.
//! Each delivery says what fixed its priority, so only such pairs are excused. In `safe` the exception applies to
//! marked messages only.
//!
//! A view's positions begin where the longest of its members' previous sequences ended. Messages that two members
//! deliver during the view have equal positions, even if the members part later.
//!
//! Promised: "except for messages that were ordered during the view change."

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, MemberId, MessageId, ViewId};
use decury::endpoint::ViewMember;
use decury::order::{Order, Placed};

use super::delivery_sequences::{DeliveryPlace, MemberSequence, Sequences, ViewLines};
use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::members::SimMembers;

#[derive(Clone, Debug, Default)]
pub(super) struct Sequence {
    lines: Sequences,
    /// Whether the groups are older than the records: then the first positions may be any.
    is_late: bool,
    /// The sent messages of each group whose senders have not reported their delivery.
    unreported: BTreeMap<GroupName, BTreeSet<MessageId>>,
}

impl Sequence {
    /// Accepts any position as the first.
    pub(super) fn begin_late(&mut self) {
        self.is_late = true;
    }
}

impl Check for Sequence {
    fn promise(&self) -> &'static str {
        "one sequence"
    }

    fn observe(&mut self, record: &HistoryRecord, _before: &SimMembers) -> Verdict {
        match &record.event {
            HostEvent::Sent { group, id, .. } => _ = self.unreported.entry(*group).or_default().insert(*id),
            HostEvent::Delivered { group, member, delivery } if delivery.id.sender == *member => {
                self.unreported.entry(*group).or_default().remove(&delivery.id);
            }
            _ => {}
        }
        let line = self.lines.observe(record, &[Order::Total, Order::Safe]);
        let (Some((_, line)), HostEvent::Delivered { member, .. }) = (line, &record.event) else {
            return Ok(());
        };
        let [before @ .., new] = &line.places[..] else { return Ok(()) };
        let (Some(position), Some(_)) = (new.position, new.placed) else {
            return Err(format!("{member} delivered {} without its position or what fixed it", new.id));
        };
        match before.last() {
            Some(last) if last.position != position.checked_sub(1) => {
                let last = last.position.unwrap_or_default();
                Err(format!("{member} delivered {} at position {position} right after {last}", new.id))
            }
            Some(last) if new.is_live() && !last.is_live() => {
                Err(format!("{member} delivered {} after {}, which ended the view", new.id, last.id))
            }
            _ => Ok(()),
        }
    }

    fn finish(&mut self, roster: &SimMembers) -> Verdict {
        let mut bases = Bases::new();
        for view in self.lines.views() {
            let is_first = bases.keys().all(|(group, _)| *group != view.group);
            let unreported = self.unreported.get(&view.group).map_or(0, |ids| ids.len() as u64);
            let base = begins(view, &bases, is_first && self.is_late, unreported)?;
            bases.insert((view.group, view.id), (view, base));
            let all: Vec<(&MemberId, &MemberSequence)> = view.of.iter().collect();
            for (n, &(a, one)) in all.iter().enumerate() {
                for &(b, other) in &all[n + 1..] {
                    match view.are_together(roster, *a, *b) {
                        true => is_identical(view, (*a, one), (*b, other))?,
                        false => agrees(view, (*a, one), (*b, other))?,
                    }
                }
            }
        }
        Ok(())
    }
}

/// The position before a view's first message.
#[derive(Clone, Copy, Debug)]
struct Base {
    position: u64,
    /// Whether this position is exact. Otherwise the real one may be higher.
    is_exact: bool,
    /// Whether a leaver has handed the group over, and no delivery has shown the position since.
    is_handed_over: bool,
}

/// Each view, and where its positions begin.
type Bases<'a> = BTreeMap<(GroupName, ViewId), (&'a ViewLines, Base)>;

/// Returns where the positions of a view begin.
///
/// They begin at the same position at all members, after everything that these have delivered before. If `is_late`,
/// they may have delivered more than is known.
fn begins(view: &ViewLines, bases: &Bases<'_>, is_late: bool, unreported: u64) -> Result<Base, String> {
    let firsts = view.of.iter().filter_map(|(member, line)| Some((*member, line.places.first()?.position?)));
    let mut first: Option<(MemberId, u64)> = None;
    for (member, position) in firsts {
        match first {
            Some((other, same)) if same != position => {
                return Err(format!(
                    "{} begins at position {position} at {member}, at {same} at {other}",
                    view.id
                ));
            }
            _ => first = Some((member, position)),
        }
    }
    let end = |(member, line): (&MemberId, &MemberSequence)| {
        let &(former, base) = bases.get(&(view.group, line.former?))?;
        let delivered = former.of.get(member).map_or(0, |line| line.places.len() as u64);
        Some(Base { position: base.position + delivered, ..base })
    };
    let ends: Vec<Base> = view.of.iter().filter_map(end).collect();
    let position = ends.iter().map(|end| end.position).max().unwrap_or(0);
    let is_exact = !is_late
        && view.members.iter().all(|ViewMember { id: member, .. }| view.of.contains_key(member))
        && ends.iter().all(|end| end.is_exact);
    // Members that left with this view may have delivered more than those that are in it.
    let former = bases.iter().filter(|((group, _), _)| *group == view.group);
    let lengths = former.flat_map(|(_, (former, base))| {
        former.of.values().map(|line| base.position + line.places.len() as u64)
    });
    // A leaver can hand the group to new members alone, and end before it has reported its last deliveries.
    let is_handed_over = ends.iter().any(|end| end.is_handed_over)
        || (ends.is_empty() && view.members.iter().all(|member| member.id != view.id.coordinator));
    let most = lengths.max().unwrap_or(0) + if is_handed_over { unreported } else { 0 };
    match first.map(|(_, first)| first.saturating_sub(1)) {
        None => Ok(Base { position, is_exact, is_handed_over }),
        Some(begun) if begun == position || (begun > position && (!is_exact || begun <= most)) => {
            Ok(Base { position: begun, is_exact: true, is_handed_over: false })
        }
        Some(begun) => Err(format!("{} begins after position {begun}, not after {position}", view.id)),
    }
}

/// Checks that two members that stayed together have delivered the identical sequence.
fn is_identical(view: &ViewLines, a: (MemberId, &MemberSequence), b: (MemberId, &MemberSequence)) -> Verdict {
    let places = |line: &MemberSequence| -> Vec<_> {
        line.places.iter().map(|place| (place.id, place.position, place.uniform)).collect()
    };
    match places(a.1) == places(b.1) {
        true => Ok(()),
        false => Err(format!(
            "{} and {} stayed together in {} and delivered different sequences",
            a.0, b.0, view.id
        )),
    }
}

/// Checks that two members that parted agree on the messages covered by the promise.
fn agrees(view: &ViewLines, a: (MemberId, &MemberSequence), b: (MemberId, &MemberSequence)) -> Verdict {
    let place: BTreeMap<MessageId, (usize, &DeliveryPlace)> =
        promised(view.order, b.1).enumerate().map(|(n, place)| (place.id, (n, place))).collect();
    let mut last: Option<(usize, MessageId)> = None;
    for one in promised(view.order, a.1) {
        let Some(&(n, other)) = place.get(&one.id) else { continue };
        if let Some((_, before)) = last.filter(|&(last, _)| last > n) {
            return Err(format!(
                "{} delivered {before} before {} in {}, {} the other way round, and neither is excused",
                a.0, one.id, view.id, b.0
            ));
        }
        if one.is_live() && other.is_live() && one.position != other.position {
            let (id, here, there) = (one.id, one.position, other.position);
            return Err(format!(
                "{id} stands at {here:?} at {}, at {there:?} at {}, in {}",
                a.0, b.0, view.id
            ));
        }
        last = Some((n, one.id));
    }
    Ok(())
}

/// Returns the deliveries that the promise covers even between members that parted.
fn promised(order: Order, line: &MemberSequence) -> impl Iterator<Item = &DeliveryPlace> {
    let is_promised = move |place: &&DeliveryPlace| {
        place.placed != Some(Placed::ByTheChange) || (order == Order::Safe && !place.is_marked())
    };
    line.places.iter().filter(is_promised)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use decury::order::{Order, Placed};

    use crate::sim::scripted_history::ScriptedHistory;

    const PROMISE: &str = "one sequence";

    /// A view of three members, two of which have sent a message each. Nothing is delivered yet.
    fn beginning() -> ScriptedHistory {
        beginning_in(Order::Total)
    }

    fn beginning_in(order: Order) -> ScriptedHistory {
        let mut story = ScriptedHistory::new(order);
        story.view(1, &[0, 1, 2]);
        story.send(0, 1);
        story.send(1, 1);
        story
    }

    /// `host` delivers both messages, the one from `first` before the other.
    fn both(story: &mut ScriptedHistory, host: usize, first: usize) {
        for (from, position) in [(first, 1), (1 - first, 2)] {
            story.wait(Duration::from_millis(1));
            story.deliver_at(host, from, 1, position);
        }
    }

    #[test]
    fn the_same_sequence_is_fine() {
        let mut story = beginning();
        (0..3).for_each(|host| both(&mut story, host, 0));
        story.end();
        story.holds();
    }

    #[test]
    fn another_sequence_is_detected() {
        let mut story = beginning();
        both(&mut story, 0, 0);
        both(&mut story, 1, 1);
        both(&mut story, 2, 0);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn another_sequence_of_a_member_that_parted_is_detected() {
        let mut story = beginning();
        both(&mut story, 0, 0);
        both(&mut story, 1, 0);
        both(&mut story, 2, 1);
        story.wait(Duration::from_millis(1));
        story.view(2, &[0, 1]);
        story.view(3, &[2]);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn another_sequence_of_a_member_that_crashed_is_detected() {
        let mut story = beginning();
        both(&mut story, 2, 1);
        story.kill(2);
        both(&mut story, 0, 0);
        both(&mut story, 1, 0);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn priorities_fixed_by_a_view_change_may_differ_between_members_that_parted() {
        let mut story = beginning();
        both(&mut story, 0, 0);
        both(&mut story, 1, 0);
        story.wait(Duration::from_millis(1));
        story.view_with(2, (3, &[2]), &[1, 0], 1);
        story.view(2, &[0, 1]);
        story.end();
        story.holds();
    }

    #[test]
    fn in_safe_priorities_fixed_by_a_view_change_may_not_differ() {
        let mut story = beginning_in(Order::Safe);
        story.view_with(0, (2, &[0, 1]), &[0, 1], 1);
        story.view_with(1, (2, &[0, 1]), &[0, 1], 1);
        story.view_with(2, (3, &[2]), &[1, 0], 1);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn in_safe_marked_messages_may_differ_between_members_that_parted() {
        let mut story = beginning_in(Order::Safe);
        story.mark(true);
        story.view_with(0, (2, &[0, 1]), &[0, 1], 1);
        story.view_with(1, (2, &[0, 1]), &[0, 1], 1);
        story.view_with(2, (3, &[2]), &[1, 0], 1);
        story.end();
        story.holds();
    }

    #[test]
    fn in_safe_marked_messages_may_not_differ_between_members_that_continue_together() {
        for senders in [[0, 1], [1, 0]] {
            let mut story = beginning_in(Order::Safe);
            story.kill(0);
            story.mark(true);
            story.view_with(1, (2, &[1, 2]), &[0, 1], 1);
            story.mark(senders == [1, 0]);
            story.view_with(2, (2, &[1, 2]), &senders, 1);
            story.end();
            story.breaks(PROMISE);
        }
    }

    #[test]
    fn priorities_fixed_by_a_view_change_may_not_differ_between_members_that_continue_together() {
        let mut story = beginning();
        story.view_with(0, (2, &[0, 1, 2]), &[0, 1], 1);
        story.view_with(1, (2, &[0, 1, 2]), &[1, 0], 1);
        story.view_with(2, (2, &[0, 1, 2]), &[0, 1], 1);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn priorities_fixed_by_the_sender_may_not_differ_even_if_they_came_with_the_install() {
        for stalls in [false, true] {
            let mut story = beginning();
            both(&mut story, 0, 0);
            both(&mut story, 1, 0);
            // A reader that was stalled gets everything at one instant.
            story.placed_at_install(if stalls { Placed::BySender } else { Placed::AtTheEnd });
            story.view_with(2, (3, &[2]), &[1, 0], 1);
            story.view(2, &[0, 1]);
            story.end();
            story.breaks(PROMISE);
        }
    }

    #[test]
    fn another_sequence_of_a_member_that_left_in_haste_is_detected() {
        let mut story = beginning();
        both(&mut story, 0, 0);
        both(&mut story, 1, 0);
        story.leave(2);
        both(&mut story, 2, 1);
        story.left(2);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn a_delivery_after_the_end_of_its_view_is_detected() {
        let mut story = beginning();
        story.deliver_placed(0, (0, 1), 1, Placed::AtTheEnd);
        story.deliver_at(0, 1, 1, 2);
        story.breaks(PROMISE);
    }

    #[test]
    fn deliveries_before_the_install_may_not_differ_between_members_that_parted() {
        let mut story = beginning();
        both(&mut story, 0, 0);
        both(&mut story, 1, 0);
        both(&mut story, 2, 1);
        story.send(2, 1);
        story.wait(Duration::from_millis(1));
        story.view_with(2, (3, &[2]), &[2], 3);
        story.view(2, &[0, 1]);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn a_gap_in_the_positions_is_detected() {
        let mut story = beginning();
        story.deliver_at(0, 0, 1, 1);
        story.deliver_at(0, 1, 1, 3);
        story.breaks(PROMISE);
    }

    #[test]
    fn positions_that_differ_are_detected() {
        let mut story = beginning();
        for (host, position) in [(0, 1), (1, 2), (2, 1)] {
            story.deliver_at(host, 0, 1, position);
            story.deliver_at(host, 1, 1, position + 1);
        }
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn positions_that_differ_between_members_that_parted_are_detected() {
        let mut story = beginning();
        both(&mut story, 0, 0);
        story.deliver_at(2, 1, 1, 1);
        story.kill(2);
        both(&mut story, 1, 0);
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn a_newcomer_continues_the_positions_of_members_that_left_with_the_view() {
        for (first, is_right) in [(1, true), (2, true), (3, true), (4, false)] {
            let mut story = beginning();
            (0..3).for_each(|host| both(&mut story, host, 0));
            story.view(2, &[3]);
            story.send(3, 1);
            story.deliver_at(3, 3, 1, first);
            story.end();
            let is_broken = story.broken().is_some_and(|violation| violation.promise == PROMISE);
            assert_eq!(is_broken, !is_right, "{first}");
        }
    }

    #[test]
    fn a_view_that_does_not_begin_where_the_longest_sequence_ended_is_detected() {
        for (first, is_right) in [(1, false), (2, false), (3, true), (4, false)] {
            let mut story = beginning();
            both(&mut story, 0, 0);
            both(&mut story, 1, 0);
            story.view(2, &[0, 1]);
            story.view(3, &[2]);
            story.view(4, &[0, 1, 2, 3]);
            story.send(3, 1);
            (0..4).for_each(|host| story.deliver_at(host, 3, 1, first));
            story.end();
            // Another promise covers missing history.
            let is_broken = story.broken().is_some_and(|violation| violation.promise == PROMISE);
            assert_eq!(is_broken, !is_right, "{first}");
        }
    }
}
