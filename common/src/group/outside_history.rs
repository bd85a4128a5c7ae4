//! Messages that reach a member another way than from the group, such as through a mailbox.
//!
//! They are merged with what the group itself sends, as after a partition: each appears once, as history. The other
//! members may lack them too. They compare what they know in each view change, so this member asks for one.

use std::time::Duration;

use super::deliveries::Deliveries;
use super::history::catch_up::RecoveredHistory;
use super::history::check::HistoryCheck;
use super::history::merge::merge_lists;
use super::{Group, StoredMessage};
use crate::base::id::{MessageId, ViewId};
use crate::base::limits::PAST_MESSAGES_MAX;
use crate::base::time::Instant;
use crate::membership::KnownSenders;
use crate::wire::membership::HistoryMessage;

/// Longest wait for messages that the current view may still deliver. Invented ones must not block the others.
const VIEW_DECIDES_WITHIN: Duration = Duration::from_secs(30);

impl StoredMessage {
    /// Encodes the message for a member that is away. Several encoded messages can follow each other.
    pub fn encode(&self) -> Vec<u8> {
        // Encoding into memory cannot fail.
        postcard::to_stdvec(&self.to_wire()).unwrap_or_default()
    }

    /// Decodes messages that follow each other. Nothing proves yet who has written them.
    pub fn decode_all(mut bytes: &[u8]) -> Option<Vec<StoredMessage>> {
        let mut messages = Vec::new();
        while !bytes.is_empty() {
            let (message, rest) = postcard::take_from_bytes::<HistoryMessage>(bytes).ok()?;
            if messages.len() == PAST_MESSAGES_MAX {
                return None;
            }
            messages.push(StoredMessage::from_wire(message));
            bytes = rest;
        }
        Some(messages)
    }
}

impl Group {
    /// Delivers those of the messages that this member lacks.
    ///
    /// Returns false if earlier messages are still on their way to the application, or some of these may be.
    pub fn add_history(
        &mut self,
        now: Instant,
        mut messages: Vec<StoredMessage>,
        before: &[MessageId],
    ) -> bool {
        let Some(view) = self.membership.view().filter(|_| self.joined) else { return false };
        if !self.deliveries.is_caught_up() {
            return false;
        }
        // Others may have removed this member before it knows that. Its view then still delivers what they have stored.
        let is_of_member = |message: &StoredMessage| view.contains(message.id.sender);
        if messages.iter().any(|message| is_of_member(message) && !self.has_delivered(message.id))
            && now.since(*self.outside_waits_since.get_or_insert(now)) < VIEW_DECIDES_WITHIN
        {
            return false;
        }
        self.outside_waits_since = None;
        self.deliveries.history.labels.take_from(&mut messages);
        messages.retain(|message| !is_of_member(message));
        // This sorts the messages of each sender, and removes duplicates.
        let mut messages = merge_lists(vec![messages]);
        let mut check = HistoryCheck::new(self.lineage(), view);
        check.begun = self.deliveries.history.unsigned();
        check.check(&mut messages);
        let before: Vec<MessageId> = before.iter().copied().filter(|&id| !self.has_delivered(id)).collect();
        self.deliveries.add_history(now, view.id, messages, &before);
        true
    }

    /// Asks for a new view if this member has history that the others may lack.
    ///
    /// A change that has begun does not count, because this member has already said what it knows.
    pub(super) fn share_history(&mut self) {
        if !self.membership.is_frozen()
            && std::mem::take(&mut self.deliveries.has_unshared)
            && self.membership.view().is_some_and(|view| view.members.len() > 1)
        {
            self.membership.renew();
        }
    }
}

impl Deliveries {
    fn add_history(
        &mut self,
        now: Instant,
        view: ViewId,
        mut entries: Vec<StoredMessage>,
        before: &[MessageId],
    ) {
        entries.retain(|entry| !self.knows(entry.id));
        let stored = self.history.ids();
        let is_there = |id: &MessageId| {
            self.knows(*id) || stored.contains(id) || entries.iter().any(|entry| entry.id == *id)
        };
        let has_gap = !before.iter().all(is_there);
        self.pass_history(
            now,
            view,
            RecoveredHistory { entries, claimed: KnownSenders::default(), has_gap, lacks_some: false },
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{GroupId, Incarnation, MemberId};
    use crate::group::history::store::{Former, History};
    use crate::group::{Event, HistorySettings};

    const NOW: Instant = Instant::ZERO;

    fn message(sender: u64, count: u64) -> StoredMessage {
        let id = MessageId { sender: MemberId { incarnation: Incarnation(sender), join: 0 }, count };
        let clock = [("ann".parse().unwrap(), count)].into_iter().collect();
        StoredMessage { clock, ..StoredMessage::direct(id, "ann".parse().unwrap(), vec![7; 3].into()) }
    }

    /// Returns a member that knows the first message of sender 1.
    fn deliveries() -> Deliveries {
        let mut former = Former::nothing(GroupId(1));
        former.known.insert(message(1, 1).id.sender, 1);
        Deliveries::new("lobby".parse().unwrap(), History::new(HistorySettings::new(10, 100), former.into()))
    }

    fn delivered(deliveries: &mut Deliveries) -> (Vec<(u64, u64)>, bool) {
        let (mut ids, mut has_gap) = (Vec::new(), false);
        while let Some(crate::group::Delivery::Event(event)) = deliveries.poll(false) {
            match event {
                Event::Message(message) if message.caught_up => {
                    ids.push((message.id.sender.incarnation.0, message.id.count));
                }
                Event::HistoryGap { .. } => has_gap = true,
                Event::HistoryKnown { .. } => {}
                other => panic!("{other:?}"),
            }
        }
        (ids, has_gap)
    }

    #[test]
    fn messages_survive_their_encoding() {
        let messages = [message(1, 1), message(2, u64::MAX)];
        let bytes = messages.each_ref().map(StoredMessage::encode).concat();
        let unproven = messages.map(|message| StoredMessage { proven: false, ..message });
        assert_eq!(StoredMessage::decode_all(&bytes), Some(unproven.to_vec()));
        assert_eq!(StoredMessage::decode_all(&bytes[..bytes.len() - 1]), None);
        let many = message(1, 1).encode().repeat(PAST_MESSAGES_MAX + 1);
        assert_eq!(StoredMessage::decode_all(&many), None);
    }

    #[test]
    fn overlapping_letters_give_each_message_once_and_in_order() {
        let letters = [(1, 1), (1, 3), (2, 1), (1, 2), (1, 3), (2, 1)];
        let merged = merge_lists(vec![letters.map(|(sender, count)| message(sender, count)).to_vec()]);
        let expected = [(1, 1), (1, 2), (1, 3), (2, 1)].map(|(sender, count)| message(sender, count));
        assert_eq!(merged, expected);
    }

    #[test]
    fn only_missed_messages_are_delivered_and_a_gap_is_reported() {
        let view = ViewId { number: 1, coordinator: message(1, 1).id.sender };
        let mut deliveries = deliveries();
        let messages = [(1, 1), (1, 2), (2, 1), (1, 3)].map(|(sender, count)| message(sender, count));
        deliveries.add_history(NOW, view, messages.to_vec(), &[]);
        assert!(!deliveries.is_caught_up(), "the application has not read them");
        assert_eq!(delivered(&mut deliveries), (vec![(1, 2), (2, 1), (1, 3)], false));
        deliveries.add_history(NOW, view, messages.to_vec(), &[]);
        assert_eq!(delivered(&mut deliveries), (vec![], false));
        deliveries.add_history(NOW, view, vec![message(2, 3), message(1, 4), message(1, 0)], &[]);
        assert_eq!(delivered(&mut deliveries), (vec![(2, 3), (1, 4)], true));
    }

    #[test]
    fn a_message_after_a_missing_one_is_not_delivered_again_when_the_store_has_dropped_it() {
        let view = ViewId { number: 1, coordinator: message(1, 1).id.sender };
        let mut deliveries = deliveries();
        deliveries.add_history(NOW, view, vec![message(1, 3)], &[]);
        deliveries.add_history(NOW, view, (1..=300).map(|count| message(2, count)).collect(), &[]);
        assert_eq!(delivered(&mut deliveries).0.len(), 301);
        assert!(!deliveries.history.ids().contains(&message(1, 3).id));
        deliveries.add_history(NOW, view, vec![message(1, 2), message(1, 3)], &[]);
        assert_eq!(delivered(&mut deliveries).0, [(1, 2)]);
    }

    #[test]
    fn a_missing_message_of_another_sender_is_a_gap_too() {
        let view = ViewId { number: 1, coordinator: message(1, 1).id.sender };
        for (before, has_gap) in [((1, 1), false), ((2, 1), false), ((3, 1), true)] {
            let mut deliveries = deliveries();
            let before = message(before.0, before.1).id;
            deliveries.add_history(NOW, view, vec![message(2, 1), message(2, 2)], &[before]);
            assert_eq!(delivered(&mut deliveries), (vec![(2, 1), (2, 2)], has_gap), "{before}");
        }
    }

    #[test]
    fn a_message_after_a_missing_one_counts_as_known_once_that_has_come() {
        let view = ViewId { number: 1, coordinator: message(1, 1).id.sender };
        let mut deliveries = deliveries();
        let known =
            |deliveries: &Deliveries| deliveries.history.known().get(&message(1, 1).id.sender).copied();
        deliveries.add_history(NOW, view, vec![message(1, 4), message(1, 5)], &[]);
        assert_eq!(delivered(&mut deliveries), (vec![(1, 4), (1, 5)], true));
        assert_eq!(known(&deliveries), Some(1));
        assert!(!deliveries.has_unshared);
        let entries = (2..=4).map(|count| message(1, count)).collect();
        let claimed = KnownSenders::from_iter([(message(1, 4).id.sender, 4)]);
        let history = RecoveredHistory { entries, claimed, has_gap: false, lacks_some: false };
        deliveries.pass_history(NOW, view, history);
        assert_eq!(delivered(&mut deliveries), (vec![(1, 2), (1, 3)], false));
        assert_eq!(known(&deliveries), Some(5));
        assert!(deliveries.has_unshared, "the source lacks the last one");
    }
}
