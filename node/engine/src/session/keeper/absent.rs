//! A member who is away, and the messages that the member's mailbox may lack.

use std::collections::VecDeque;
use std::time::Duration;

use decury::base::id::MessageId;
use decury::base::limits::STORE_MESSAGES;
use decury::base::time::Instant;
use decury::endpoint::Spread;
use decury::noise::LETTER_OVERHEAD;
use decury_model::messages::rows::MessageRange;
use decury_model::payload::private_codec::GROUP_LETTER_HEAD;
use decury_tracker::client::{LIVENESS_EVERY, has_answered};
use decury_tracker::limits::LETTER_PART_MAX;
use decury_tracker::protocol::messages::FoundUser;

use super::report::STORED_MAX;

/// Time that each member gives those before it to store a message.
const TURN: Duration = Duration::from_secs(5);
/// Time in which a running node contacts the tracker, after another one has looked for it.
const ANSWERS_WITHIN: Duration = Duration::from_secs(1);
/// Pause before the next attempt, if the user is signed in and not in the group yet, or no tracker answers.
pub(super) const AGAIN_AFTER: Duration = Duration::from_secs(5);
/// The size of the messages in one letter, so that it has one part. A longer message is alone in its letter.
const LETTER_ROOM: usize = LETTER_PART_MAX - LETTER_OVERHEAD - GROUP_LETTER_HEAD;

/// The number of messages that the store is asked for at once.
const READ_MAX: usize = 128;

/// A message of the group. Only the store has its content.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeptMessage {
    pub(super) id: MessageId,
    /// When the first member may store it.
    pub(super) at: Instant,
}

/// The condition that the messages are waiting for.
#[derive(Clone, Debug)]
pub(super) enum KeeperStage {
    /// This member's turn, and this time.
    Waiting { until: Instant },
    /// The tracker's answer whether the user is away.
    Asking,
    /// The next messages, from the store.
    Reading,
    /// The tracker's answer to a letter with these messages.
    Posting(Vec<MessageRange>),
    /// The user's return, because the tracker accepts no more.
    Refused,
}

/// A member who is away.
#[derive(Clone, Debug)]
pub(super) struct AbsentMember {
    /// The last message of each sender before those in the queue.
    pub(super) before: Vec<MessageId>,
    /// Messages that the user or the mailbox has, as far as this member knows: one range for each of the last senders.
    pub(super) stored: Vec<MessageRange>,
    queue: VecDeque<KeptMessage>,
    pub(super) stage: KeeperStage,
    /// When the tracker passed on the first request that the user's node has not answered.
    sought_at: Option<Instant>,
}

/// The messages of one letter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LetterContent {
    pub(super) bytes: Vec<u8>,
    /// The same messages by sender.
    pub(super) content: Vec<MessageRange>,
    /// The last message.
    pub(super) id: MessageId,
}

impl AbsentMember {
    /// `has_before` says whether the user has the messages up to `before`.
    pub(super) fn new(now: Instant, before: Vec<MessageId>, has_before: bool) -> AbsentMember {
        let stage = KeeperStage::Waiting { until: now };
        let range = |id: &MessageId| MessageRange { sender: id.sender, first: 1, last: id.count };
        let stored = before.iter().filter(|_| has_before).map(range).collect();
        AbsentMember { before, stored, queue: VecDeque::new(), stage, sought_at: None }
    }

    /// Returns the first message that waits.
    pub(super) fn first(&self) -> Option<MessageId> {
        self.queue.front().map(|message| message.id)
    }

    fn is_stored(&self, id: MessageId) -> bool {
        self.stored.iter().any(|range| range.contains(id))
    }

    /// Returns whether a message is in the mailbox or on its way there. `None` if it is neither.
    pub(super) fn spread(&self, id: MessageId) -> Option<Spread> {
        if self.is_stored(id) {
            return Some(Spread::Stored);
        }
        let is_queued = self.queue.iter().rev().any(|message| message.id == id);
        (is_queued && !matches!(self.stage, KeeperStage::Refused)).then_some(Spread::Sent)
    }

    /// Whether another message can wait.
    pub(super) fn has_room(&self) -> bool {
        self.queue.len() < STORE_MESSAGES && !matches!(self.stage, KeeperStage::Refused)
    }

    /// Adds a message, unless it is stored or too many wait.
    pub(super) fn push(&mut self, message: KeptMessage) {
        if !self.is_stored(message.id) && self.has_room() {
            self.queue.push_back(message);
        }
    }

    /// Does the same for a message that may precede others of its sender.
    pub(super) fn insert(&mut self, message: KeptMessage) {
        let MessageId { sender, count } = message.id;
        match self.queue.iter().position(|other| other.id.sender == sender && other.id.count >= count) {
            None => self.push(message),
            Some(place)
                if self.queue[place].id.count > count && !self.is_stored(message.id) && self.has_room() =>
            {
                self.queue.insert(place, message);
            }
            Some(_) => {}
        }
    }

    /// Returns when it is this member's turn to store the next message.
    pub(super) fn due(&self, rank: u32) -> Option<Instant> {
        let KeeperStage::Waiting { until } = self.stage else { return None };
        Some(until.max(self.queue.front()?.at + TURN * rank))
    }

    /// Handles that the user is signed in. Returns when to ask again.
    ///
    /// Returns `None` if the node does not answer: the tracker counts a sleeping machine as connected for a while.
    pub(super) fn handle_signed_in(&mut self, now: Instant, found: &FoundUser) -> Option<Instant> {
        let sought_at = *self.sought_at.get_or_insert(now);
        if now < sought_at + ANSWERS_WITHIN {
            return Some(sought_at + ANSWERS_WITHIN);
        }
        has_answered(found, now.since(sought_at) + LIVENESS_EVERY).then(|| {
            self.sought_at = Some(now);
            now + AGAIN_AFTER
        })
    }

    /// Waits for another turn, because another member is storing messages.
    pub(super) fn yield_turn(&mut self, now: Instant, rank: u32) {
        self.wait_until(now + TURN * rank);
    }

    /// Stores nothing before this time.
    pub(super) fn wait_until(&mut self, at: Instant) {
        if let KeeperStage::Waiting { until } = &mut self.stage {
            *until = at;
        }
    }

    /// Whether this member has nothing to store at the moment.
    pub(super) fn is_idle(&self, rank: u32) -> bool {
        match self.stage {
            KeeperStage::Waiting { .. } => rank > 0 || self.queue.is_empty(),
            KeeperStage::Asking | KeeperStage::Reading | KeeperStage::Posting(_) => false,
            KeeperStage::Refused => true,
        }
    }

    /// Returns the messages to read for the next letter.
    pub(super) fn next_ids(&self) -> Vec<MessageId> {
        self.queue.iter().take(READ_MAX).map(|message| message.id).collect()
    }

    /// Gives up messages that the store no longer has.
    pub(super) fn skip(&mut self, gone: &[MessageId]) {
        self.queue.retain(|message| !gone.contains(&message.id));
    }

    /// Returns a letter with the first of these encoded messages that still wait. Those of each sender have no gap.
    pub(super) fn next_letter(
        &self,
        messages: impl Iterator<Item = (MessageId, Vec<u8>)>,
    ) -> Option<LetterContent> {
        let (mut bytes, mut content, mut last) = (Vec::new(), Vec::<MessageRange>::new(), None);
        let waiting = self.next_ids();
        for (id, encoded) in messages.filter(|(id, _)| waiting.contains(id)) {
            let MessageId { sender, count } = id;
            if !bytes.is_empty() && bytes.len() + encoded.len() > LETTER_ROOM {
                break;
            }
            match content.iter().position(|range| range.sender == sender) {
                Some(place) if content[place].last.checked_add(1) == Some(count) => {
                    content[place].last = count
                }
                None if content.len() < STORED_MAX => {
                    content.push(MessageRange { sender, first: count, last: count });
                }
                _ => break,
            }
            bytes.extend(encoded);
            last = Some(id);
        }
        Some(LetterContent { bytes, content, id: last? })
    }

    /// Removes these messages, because the user or the mailbox has them.
    pub(super) fn settle(&mut self, stored: &[MessageRange]) {
        self.queue.retain(|message| !stored.iter().any(|range| range.contains(message.id)));
        for &(mut range) in stored {
            if let Some(place) = self.stored.iter().position(|former| former.sender == range.sender) {
                let former = self.stored.remove(place);
                let is_next = range.first <= former.last.saturating_add(1)
                    && former.first <= range.last.saturating_add(1);
                if is_next {
                    (range.first, range.last) = (range.first.min(former.first), range.last.max(former.last));
                }
            }
            self.stored.push(range);
        }
        let surplus = self.stored.len().saturating_sub(STORED_MAX);
        self.stored.drain(..surplus);
    }
}

#[cfg(test)]
mod tests {
    use decury::base::id::{Incarnation, MemberId};

    use super::*;

    /// Returns a message whose time stands for its length.
    fn message(sender: u64, count: u64, len: u32) -> KeptMessage {
        let id = MessageId { sender: MemberId { incarnation: Incarnation(sender), join: 0 }, count };
        KeptMessage { id, at: Instant::ZERO + Duration::from_micros(len.into()) }
    }

    fn absent(messages: &[KeptMessage]) -> AbsentMember {
        let mut absent = AbsentMember::new(Instant::ZERO, Vec::new(), false);
        messages.iter().for_each(|message| absent.push(*message));
        absent
    }

    /// Returns the letters, each with its size and its ranges of messages.
    fn letters(mut absent: AbsentMember) -> Vec<(usize, Vec<[u64; 3]>)> {
        let mut letters = Vec::new();
        let encoded = |message: &KeptMessage| (message.id, vec![7; message.at.as_micros() as usize]);
        while let Some(letter) = absent.next_letter(absent.queue.iter().map(encoded)) {
            absent.settle(&letter.content);
            let ranges = letter.content.iter().map(|it| [it.sender.incarnation.0, it.first, it.last]);
            letters.push((letter.bytes.len(), ranges.collect()));
        }
        assert_eq!(absent.first(), None);
        letters
    }

    #[test]
    fn a_letter_has_as_many_messages_as_fit_or_one_that_is_longer() {
        let messages = [message(1, 1, 3_000), message(2, 1, 4_000), message(1, 2, 60_000), message(1, 3, 1)];
        let expected = [(7_000, vec![[1, 1, 1], [2, 1, 1]]), (60_000, vec![[1, 2, 2]]), (1, vec![[1, 3, 3]])];
        assert_eq!(letters(absent(&messages)), expected);
    }

    #[test]
    fn a_letter_never_covers_a_message_that_it_does_not_have() {
        let messages = [1, 2, 4, 3].map(|count| message(1, count, 1));
        let expected = [(2, vec![[1, 1, 2]]), (1, vec![[1, 4, 4]]), (1, vec![[1, 3, 3]])];
        assert_eq!(letters(absent(&messages)), expected);
    }

    #[test]
    fn messages_that_the_user_had_before_are_not_stored() {
        let mut absent = AbsentMember::new(Instant::ZERO, vec![message(1, 5, 1).id], true);
        [4, 5, 6].into_iter().for_each(|count| absent.push(message(1, count, 1)));
        assert_eq!(letters(absent), [(1, vec![[1, 6, 6]])]);
    }

    #[test]
    fn a_message_between_stored_ones_is_still_stored() {
        let sender = message(1, 1, 1).id.sender;
        let mut absent = absent(&[]);
        absent.settle(&[1, 3].map(|count| MessageRange { sender, first: count, last: count }));
        absent.push(message(1, 2, 1));
        assert_eq!(letters(absent), [(1, vec![[1, 2, 2]])]);
    }

    #[test]
    fn members_store_messages_in_turn() {
        let waiting = absent(&[message(1, 1, 0)]);
        assert_eq!([0, 2].map(|rank| waiting.due(rank)), [Instant::ZERO, Instant::ZERO + 2 * TURN].map(Some));
        assert_eq!(absent(&[]).due(0), None);
    }
}
