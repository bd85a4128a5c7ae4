//! FIFO order: each sender's messages are delivered in the order of sending.
//!
//! Within the view of sending there are no gaps. In a group with mailboxes, a member that has reported a gap in the
//! history may get the missing messages late.
//!
//! Promised: "After a gap, messages can arrive late"

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{MemberId, MessageId, ViewId};

use super::mail_readers::MailReaders;
use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::members::SimMembers;

#[derive(Clone, Debug, Default)]
pub(super) struct FifoOrder {
    /// The last message of each sender that a member delivered, and its view; `None` for history.
    last: BTreeMap<(MemberId, MemberId), (Option<ViewId>, u64)>,
    /// The first message delivered from each sender in a view, and the first member to do so.
    first: BTreeMap<(ViewId, MemberId), (u64, MemberId)>,
    /// The members that were told of a gap.
    told: BTreeSet<MemberId>,
    mail: MailReaders,
}

impl Check for FifoOrder {
    fn promise(&self) -> &'static str {
        "first in, first out"
    }

    fn observe(&mut self, record: &HistoryRecord, _before: &SimMembers) -> Verdict {
        self.mail.observe(record);
        let (member, delivery) = match &record.event {
            HostEvent::Delivered { member, delivery, .. } => (member, delivery),
            HostEvent::CaughtUp { member, delivery, .. } => return self.caught_up(*member, delivery.id),
            HostEvent::Gap { group, member } if self.mail.are_in(*group) => {
                self.told.insert(*member);
                return Ok(());
            }
            _ => return Ok(()),
        };
        let (id, view) = (delivery.id, delivery.view);
        let last = self.last.insert((*member, id.sender), (Some(view), id.count));
        match last {
            Some((_, count)) if id.count <= count => {
                Err(format!("{member} delivered {id} after number {count} of the same sender"))
            }
            Some((same, count)) if same == Some(view) && id.count != count + 1 => Err(format!(
                "{member} delivered {id} right after number {count} of the same sender in {view}"
            )),
            Some((same, _)) if same == Some(view) => Ok(()),
            _ => {
                let (first, who) = *self.first.entry((view, id.sender)).or_insert((id.count, *member));
                if first == id.count {
                    return Ok(());
                }
                Err(format!(
                    "in {view} {member} begins with {id}, {who} began with number {first} of that sender"
                ))
            }
        }
    }
}

impl FifoOrder {
    fn caught_up(&mut self, member: MemberId, id: MessageId) -> Verdict {
        let last = self.last.get(&(member, id.sender)).copied();
        if last.is_some_and(|(_, count)| id.count < count) && self.told.contains(&member) {
            return Ok(());
        }
        self.last.insert((member, id.sender), (None, id.count));
        match last {
            Some((_, count)) if id.count <= count => {
                Err(format!("{member} catches up on {id} after number {count} of the same sender"))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::sim::host_event::HostEvent;
    use crate::sim::scripted_history::{ScriptedHistory, delivered, member};

    const PROMISE: &str = "first in, first out";

    fn beginning() -> ScriptedHistory {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        for count in 1..=3 {
            story.send(0, count);
        }
        story
    }

    #[test]
    fn the_order_of_sending_is_fine() {
        let mut story = beginning();
        for count in 1..=3 {
            story.deliver(1, 0, count);
        }
        story.holds();
    }

    #[test]
    fn a_reversed_order_is_detected() {
        let mut story = beginning();
        story.deliver(1, 0, 2);
        story.deliver(1, 0, 1);
        story.breaks(PROMISE);
    }

    #[test]
    fn a_gap_is_detected() {
        let mut story = beginning();
        story.deliver(1, 0, 1);
        story.deliver(1, 0, 3);
        story.breaks(PROMISE);
    }

    #[test]
    fn a_gap_at_the_beginning_of_a_view_is_detected() {
        let mut story = beginning();
        story.deliver(0, 0, 1);
        story.deliver(1, 0, 2);
        story.breaks(PROMISE);
    }

    #[test]
    fn history_may_come_late_only_with_mail_and_after_a_reported_gap() {
        for (is_told, has_mail) in [(false, true), (true, false), (true, true)] {
            let mut story = beginning();
            story.view(2, &[0, 1, 2]);
            if has_mail {
                story.tell(1, HostEvent::Keeps("g".parse().unwrap()));
            }
            if is_told {
                story.tell(1, HostEvent::Gap { group: "g".parse().unwrap(), member: member(1) });
            }
            for count in [2, 1] {
                let event = delivered(2, 0, count).into_what(1);
                let HostEvent::Delivered { group, member, delivery } = event else { panic!() };
                story.tell(1, HostEvent::CaughtUp { group, member, delivery });
            }
            if is_told && has_mail { story.holds() } else { story.breaks(PROMISE) }
        }
    }
}
