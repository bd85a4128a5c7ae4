//! Checks private messages: they arrive once, in the order of each sender.
//!
//! A receipt is compared with the receiver's disk. The message must be there, whatever happens to the program
//! afterwards. Some run must show it, and a second one only if it says so.
//!
//! A message that waits at the tracker arrives even if its sender never runs again.
//!
//! Endpoints have no disk, so there a message is confirmed or given up. Sessions send a message until there is a
//! receipt, in later runs as well. Between two users in one view no message is late while there are no faults.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use decury::base::id::{Incarnation, MemberId, MessageId, UserName};
use decury::base::time::Instant;

use super::undisturbed::Calm;
use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::host_id::HostId;
use crate::sim::members::{SimMembers, Stay};

#[derive(Clone, Debug, Default)]
pub(super) struct PrivateCheck {
    /// Whether a forged number may make duplicates of new messages.
    pub(super) are_receipts_excused: bool,
    /// The running node of each host.
    running: BTreeMap<HostId, Incarnation>,
    /// The user and host of each run.
    runs: BTreeMap<Incarnation, (UserName, HostId)>,
    /// Hosts with a disk. Later runs there resend a message until there is a receipt.
    keepers: BTreeSet<HostId>,
    /// Messages that later runs send again.
    promised: BTreeSet<MessageId>,
    sent: BTreeMap<MessageId, SentPrivately>,
    /// Messages that are neither confirmed nor given up.
    open: BTreeSet<MessageId>,
    /// Open messages that were reported as late.
    delayed: BTreeSet<MessageId>,
    /// Messages reported to an endpoint as confirmed.
    confirmed: BTreeSet<MessageId>,
    /// Messages with a receipt, and the run that got it.
    receipts: BTreeMap<MessageId, Incarnation>,
    /// Messages whose sender's disk has recorded the receipt.
    done: BTreeSet<MessageId>,
    /// Messages that wait at the tracker, or have waited there.
    posted: BTreeSet<MessageId>,
    /// Messages on their receiver's disk.
    stored: BTreeSet<MessageId>,
    /// Messages on a disk that no run has shown, and the host.
    unshown: BTreeMap<MessageId, HostId>,
    /// The last message that each user has received from each sender.
    shown: BTreeMap<(UserName, MemberId), u64>,
    /// The last promised message that each user has received from each other one, numbered in the order of sending.
    last: BTreeMap<(UserName, UserName), usize>,
    calm: Calm,
}

#[derive(Clone, Debug)]
struct SentPrivately {
    to: UserName,
    /// The receiver's running node at that time.
    node: Option<Incarnation>,
    payload: Bytes,
    at: Instant,
    /// Number of messages sent before this one.
    number: usize,
    /// Whether sender and receiver were in one view at that time.
    are_together: bool,
}

impl PrivateCheck {
    /// Whether every message is settled, and all disks have recorded it.
    ///
    /// A message is settled when it is confirmed or given up, or when no running node could settle it.
    pub(super) fn is_settled(&self) -> bool {
        self.undone().is_none()
            && self.unseen().is_none()
            && self.unfetched().is_none()
            && !self.open.iter().any(|id| self.must_settle(*id))
    }

    /// Returns a message whose receipt has not reached its sender's disk although the run that got it is alive.
    fn undone(&self) -> Option<MessageId> {
        let mut undone = self.receipts.iter().filter(|(id, _)| !self.done.contains(id));
        undone.find(|(_, node)| self.is_running(**node)).map(|(id, _)| *id)
    }

    /// Returns a message that is on the disk of a running host, and that no run there has shown.
    fn unseen(&self) -> Option<MessageId> {
        let mut unshown = self.unshown.iter();
        unshown.find(|(_, host)| self.running.contains_key(host)).map(|(id, _)| *id)
    }

    /// Returns a message that has reached the tracker, and not its receiver, who is there.
    fn unfetched(&self) -> Option<MessageId> {
        let is_awaited = |id: &MessageId| self.sent.get(id).is_some_and(|sent| self.is_there(sent.to));
        self.posted.difference(&self.stored).copied().find(is_awaited)
    }

    fn is_there(&self, user: UserName) -> bool {
        self.running.keys().any(|host| self.name_at(*host) == Some(user))
    }

    /// Whether this message must still be settled.
    ///
    /// An endpoint must confirm it or report it as late within some time. A session keeps it, in later runs too, until
    /// its receiver is running, and then it must be confirmed.
    fn must_settle(&self, id: MessageId) -> bool {
        let Some((_, host)) = self.runs.get(&id.sender.incarnation) else { return false };
        let can_arrive = || self.sent.get(&id).is_some_and(|sent| self.is_there(sent.to));
        match self.is_running(id.sender.incarnation) {
            true => !(self.delayed.contains(&id) || self.promised.contains(&id)) || can_arrive(),
            false => {
                let is_known = self.keepers.contains(host) && self.promised.contains(&id);
                self.running.contains_key(host) && is_known && can_arrive()
            }
        }
    }

    fn name_of(&self, node: Incarnation) -> Option<UserName> {
        self.runs.get(&node).map(|run| run.0)
    }

    fn name_at(&self, host: HostId) -> Option<UserName> {
        self.name_of(*self.running.get(&host)?)
    }

    fn is_running(&self, incarnation: Incarnation) -> bool {
        self.running.values().any(|running| *running == incarnation)
    }

    /// `again` says that an earlier run may have shown the message.
    fn shown(
        &mut self,
        host: HostId,
        (from, id): (UserName, MessageId),
        payload: &Bytes,
        again: bool,
    ) -> Verdict {
        let Some(sent) = self.sent.get(&id) else {
            return Err(format!("{host} showed {id}, which was never sent"));
        };
        let (to, number) = (sent.to, sent.number);
        if self.name_at(host) != Some(to) {
            return Err(format!("{host} showed {id}, which was sent to {to}"));
        }
        if sent.payload != *payload {
            return Err(format!("{host} showed {id} with other content than was sent"));
        }
        if self.name_of(id.sender.incarnation) != Some(from) {
            return Err(format!("{host} showed {id} with the wrong sender {from}"));
        }
        self.unshown.remove(&id);
        if again && self.shown.get(&(to, id.sender)).is_some_and(|last| *last >= id.count) {
            return Ok(());
        }
        let last = self.shown.insert((to, id.sender), id.count).unwrap_or(0);
        if last >= id.count || self.is_gap(to, id.sender, last, id.count) {
            return Err(format!("{host} showed {id} after number {last} of the same sender"));
        }
        // A message that a crash kept from being promised may arrive late, or never.
        if self.promised.contains(&id)
            && self.last.insert((from, to), number).is_some_and(|last| last > number)
        {
            return Err(format!("{host} showed {id} after a later message from {from}"));
        }
        Ok(())
    }

    /// Whether the sender sent this user another message between two of its messages.
    fn is_gap(&self, to: UserName, sender: MemberId, after: u64, before: u64) -> bool {
        let first = MessageId { sender, count: after + 1 };
        self.sent.range(first..MessageId { sender, count: before }).any(|(_, sent)| sent.to == to)
    }

    /// Handles that the sender learns that its message was received.
    fn settled(&mut self, id: MessageId) -> Verdict {
        // A later run may not know that there was a receipt.
        let is_former = self.sent.contains_key(&id) && !self.is_running(id.sender.incarnation);
        match self.open.remove(&id) || is_former {
            true => Ok(()),
            false => Err(format!("{id} was confirmed, but was not pending")),
        }
    }

    /// Handles that the sender learns that its message may not have been received.
    fn late(&self, id: MessageId) -> Verdict {
        match self.sent.get(&id) {
            Some(sent) if sent.are_together && self.calm.was_well_at(sent.at) => {
                Err(format!("{id} is late or given up, although all is well and {} is there", sent.to))
            }
            _ => Ok(()),
        }
    }
}

impl Check for PrivateCheck {
    fn promise(&self) -> &'static str {
        "private messages"
    }

    fn observe(&mut self, record: &HistoryRecord, before: &SimMembers) -> Verdict {
        self.calm.observe(record);
        match &record.event {
            HostEvent::Started { incarnation, name } => {
                self.running.insert(record.host, *incarnation);
                self.runs.insert(*incarnation, (*name, record.host));
            }
            HostEvent::Restored { .. } => _ = self.keepers.insert(record.host),
            HostEvent::Killed => {
                self.running.remove(&record.host);
            }
            HostEvent::PrivateSent { to, id, payload } => {
                self.open.insert(*id);
                let node = self.running.values().find(|node| self.name_of(**node) == Some(*to)).copied();
                let speaker = id.sender.incarnation;
                let are_together = node.is_some_and(|node| are_together(before, speaker, node));
                let (at, payload, number) = (record.at, payload.clone(), self.sent.len());
                let sent = SentPrivately { to: *to, node, payload, at, number, are_together };
                if self.sent.insert(*id, sent).is_some() {
                    return Err(format!("the id {id} was given to two messages"));
                }
            }
            HostEvent::PrivatePromised { id } => _ = self.promised.insert(*id),
            HostEvent::PrivateShown { from, id, payload, again } => {
                return self.shown(record.host, (*from, *id), payload, *again);
            }
            HostEvent::Posted { id } => _ = self.posted.insert(*id),
            HostEvent::Stored { id } => {
                self.stored.insert(*id);
                self.unshown.insert(*id, record.host);
            }
            HostEvent::Receipt { id } if !self.stored.contains(id) && !self.are_receipts_excused => {
                return Err(format!("there is a receipt for {id}, which is on no disk"));
            }
            HostEvent::Receipt { id } => {
                if let Some(node) = self.running.get(&record.host) {
                    self.receipts.insert(*id, *node);
                }
                return self.settled(*id);
            }
            HostEvent::Settled { id } => _ = self.done.insert(*id),
            HostEvent::Confirmed { id } => {
                self.confirmed.insert(*id);
                return self.settled(*id);
            }
            HostEvent::Delayed { id } => {
                self.delayed.insert(*id);
                return self.late(*id);
            }
            HostEvent::Unconfirmed { id } if !self.open.remove(id) => {
                return Err(format!("{id} was given up, but was not pending"));
            }
            HostEvent::Unconfirmed { id } => return self.late(*id),
            _ => {}
        }
        Ok(())
    }

    fn finish(&mut self, _roster: &SimMembers) -> Verdict {
        let node = |id| self.sent.get(id).and_then(|sent| sent.node);
        for (id, node) in self.confirmed.iter().filter_map(|id| Some((id, node(id)?))) {
            let Some(SentPrivately { to, .. }) = self.sent.get(id) else { continue };
            let shown = self.shown.get(&(*to, id.sender)).is_some_and(|&count| count >= id.count);
            if self.is_running(node) && !shown {
                return Err(format!("{id} was confirmed, but {to} has not shown it"));
            }
        }
        if let Some(id) = self.unseen() {
            return Err(format!("{id} is on its receiver's disk, but was never shown there"));
        }
        if let Some(id) = self.unfetched() {
            return Err(format!("{id} was stored by the tracker, but its receiver never got it"));
        }
        if let Some(id) = self.undone() {
            return Err(format!("{id} has a receipt, but is still on its sender's disk"));
        }
        match self.open.iter().find(|id| self.must_settle(**id)) {
            Some(id) => Err(format!("{id} is neither confirmed nor given up")),
            None => Ok(()),
        }
    }
}

fn are_together(roster: &SimMembers, one: Incarnation, other: Incarnation) -> bool {
    let views = |node| {
        roster.seats().filter_map(move |(member, seat)| match &seat.stay {
            Stay::In(view) if member.incarnation == node => Some((seat.group, view.id)),
            _ => None,
        })
    };
    one != other && views(one).any(|view| views(other).any(|theirs| theirs == view))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::scripted_history::{ScriptedHistory, member};

    const PROMISE: &str = "private messages";

    fn id(count: u64) -> MessageId {
        MessageId { sender: MemberId { join: 7, ..member(0) }, count }
    }

    fn text(count: u64) -> Bytes {
        Bytes::from(count.to_string())
    }

    /// Creates a story in which host 0 has sent host 1 three messages.
    fn beginning() -> ScriptedHistory {
        let mut story = ScriptedHistory::with_view(1, &[0, 1, 2]);
        story.disturb(|_, _| true);
        for count in 1..=3 {
            story.tell(
                0,
                HostEvent::PrivateSent { to: "n1".parse().unwrap(), id: id(count), payload: text(count) },
            );
        }
        story
    }

    fn show(story: &mut ScriptedHistory, host: usize, count: u64) {
        let from = "n0".parse().unwrap();
        story.tell(host, HostEvent::PrivateShown { from, id: id(count), payload: text(count), again: false });
    }

    #[test]
    fn messages_shown_in_order_and_confirmed_or_given_up_are_fine() {
        let mut story = beginning();
        show(&mut story, 1, 1);
        show(&mut story, 1, 2);
        story.tell(0, HostEvent::Confirmed { id: id(1) });
        story.tell(0, HostEvent::Unconfirmed { id: id(2) });
        story.tell(0, HostEvent::Unconfirmed { id: id(3) });
        story.end();
        story.holds();
    }

    #[test]
    fn a_message_given_up_without_a_reason_is_found() {
        for wrong in [false, true] {
            let mut story = ScriptedHistory::with_view(1, &[0, 1, 2]);
            story.disturb(|_, _| wrong);
            story.tell(0, HostEvent::PrivateSent { to: "n1".parse().unwrap(), id: id(1), payload: text(1) });
            story.tell(0, HostEvent::Unconfirmed { id: id(1) });
            story.end();
            if wrong { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn twice_out_of_order_or_at_another_host_is_seen() {
        for (host, counts) in [(1, vec![1, 1]), (1, vec![2]), (1, vec![1, 3]), (2, vec![1])] {
            let mut story = beginning();
            counts.into_iter().for_each(|count| show(&mut story, host, count));
            story.breaks(PROMISE);
        }
    }

    #[test]
    fn a_confirmation_without_a_delivery_is_seen_at_the_end() {
        let mut story = beginning();
        (1..=3).for_each(|count| story.tell(0, HostEvent::Confirmed { id: id(count) }));
        show(&mut story, 1, 1);
        story.holds();
        story.end();
        story.breaks(PROMISE);
    }

    #[test]
    fn a_receipt_for_what_is_on_no_disk_is_seen_whatever_becomes_of_the_receiver() {
        for is_stored in [true, false] {
            let mut story = beginning();
            if is_stored {
                story.tell(1, HostEvent::Stored { id: id(1) });
            }
            story.kill(1);
            story.tell(0, HostEvent::Receipt { id: id(1) });
            if is_stored { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_message_that_has_reached_the_tracker_must_arrive_without_its_sender() {
        for is_fetched in [true, false] {
            let mut story = beginning();
            story.tell(0, HostEvent::Posted { id: id(1) });
            story.kill(0);
            if is_fetched {
                story.tell(1, HostEvent::Stored { id: id(1) });
                show(&mut story, 1, 1);
            }
            story.end();
            if is_fetched { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_stored_message_that_is_never_shown_is_found_at_the_end() {
        for is_killed in [true, false] {
            let mut story = beginning();
            (1..=3).for_each(|count| story.tell(1, HostEvent::Stored { id: id(count) }));
            (1..=3).for_each(|count| story.tell(0, HostEvent::Receipt { id: id(count) }));
            (1..=3).for_each(|count| story.tell(0, HostEvent::Settled { id: id(count) }));
            if is_killed {
                story.kill(1);
            }
            story.end();
            if is_killed { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_restarted_run_shows_unshown_messages_and_marks_repeated_ones() {
        for (again, counts) in [(true, &[1][..]), (true, &[1, 2]), (false, &[1, 2]), (false, &[2])] {
            let mut story = beginning();
            story.tell(1, HostEvent::Stored { id: id(1) });
            show(&mut story, 1, 1);
            story.tell(1, HostEvent::Stored { id: id(2) });
            story.kill(1);
            let (incarnation, name) = (Incarnation(99), "n1".parse().unwrap());
            story.tell(1, HostEvent::Started { incarnation, name });
            for &count in counts {
                let (from, id, payload) = ("n0".parse().unwrap(), id(count), text(count));
                story.tell(1, HostEvent::PrivateShown { from, id, payload, again });
            }
            (1..=3).for_each(|count| story.tell(0, HostEvent::Confirmed { id: id(count) }));
            story.end();
            let is_well = counts.contains(&2) && (again || !counts.contains(&1));
            if is_well { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_receipt_of_which_the_sender_s_disk_does_not_know_is_seen_at_the_end() {
        for is_settled in [true, false] {
            let mut story = beginning();
            for count in 1..=3 {
                story.tell(1, HostEvent::Stored { id: id(count) });
                show(&mut story, 1, count);
                story.tell(0, HostEvent::Receipt { id: id(count) });
                if is_settled || count == 1 {
                    story.tell(0, HostEvent::Settled { id: id(count) });
                }
            }
            story.end();
            if is_settled { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_late_message_must_arrive_if_its_receiver_is_there() {
        for is_there in [true, false] {
            let mut story = beginning();
            (1..=3).for_each(|count| story.tell(0, HostEvent::Delayed { id: id(count) }));
            if !is_there {
                story.kill(1);
            }
            story.end();
            if is_there { story.breaks(PROMISE) } else { story.holds() }
        }
    }

    #[test]
    fn a_new_message_that_overtakes_a_promised_one_is_found() {
        let mut story = beginning();
        story.tell(0, HostEvent::PrivatePromised { id: id(1) });
        let later = MessageId { sender: MemberId { join: 8, ..member(0) }, count: 1 };
        let to = "n1".parse().unwrap();
        story.tell(0, HostEvent::PrivateSent { to, id: later, payload: text(9) });
        story.tell(0, HostEvent::PrivatePromised { id: later });
        story.tell(
            1,
            HostEvent::PrivateShown {
                from: "n0".parse().unwrap(),
                id: later,
                payload: text(9),
                again: false,
            },
        );
        story.holds();
        show(&mut story, 1, 1);
        story.breaks(PROMISE);
    }

    #[test]
    fn an_abandoned_message_is_found_at_the_end() {
        let mut story = beginning();
        story.end();
        story.breaks(PROMISE);
        let mut story = beginning();
        story.kill(0);
        story.end();
        story.holds();
    }
}
