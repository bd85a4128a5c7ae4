//! The queues of unconfirmed private messages from this node, one for each receiver.
//!
//! A message keeps its id and its place from when it is typed until the receiver's node has confirmed it. The
//! messages at the front of a queue are in flight, all in one conversation. When the conversation ends, they wait
//! again in their places, and the next conversation sends the queue from its beginning. So a message never overtakes
//! another, whichever node crashes, and the receiver may drop every message whose number is not above the last one it
//! knows.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{MemberId, MessageId, UserName};
use decury::base::limits::{QUEUE_BYTES, QUEUE_MESSAGES};
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury::machine::Wakeup;
use decury_model::groups::invitation_line;
use decury_model::records::private::{MailRecall, UnconfirmedMessage};
use decury_model::{Chat, Login, payload};
use decury_tracker::limits::{MAILBOX_BYTES, MAILBOX_MESSAGES};

/// The number of users with unsent messages, and so of pending requests to the tracker.
const UNSENT_USERS_MAX: usize = 32;
/// The number of simultaneous searches for absent users.
const SEARCHES_MAX: usize = 32;
/// The number of absent users with unconfirmed messages.
const AWAY_USERS_MAX: usize = 64;
/// The first pause between two searches for an absent user. Each further pause is twice as long.
const AWAY_FOR: Duration = Duration::from_secs(1);
/// The longest pause between two searches for an absent user.
const AWAY_FOR_MAX: Duration = Duration::from_secs(8);
/// How far the time in a message's number may be ahead of the clock, in microseconds.
const AHEAD_MAX: u64 = 1_000_000;

/// A private message from this node.
#[derive(Clone, Debug)]
pub(crate) struct PrivateMessage {
    /// The input line with the message.
    pub(crate) re: Option<u64>,
    pub(crate) to: UserName,
    pub(crate) id: MessageId,
    pub(crate) text: Bytes,
    pub(crate) status: KnownStatus,
    /// The key that it is written to, once it is sent.
    pub(crate) key: Option<UserKey>,
    /// Whether the receiver's mailbox has it.
    pub(crate) has_letter: bool,
}

impl PrivateMessage {
    /// Creates a message that the user has just typed.
    pub(crate) fn new(re: Option<u64>, to: UserName, id: MessageId, text: Bytes) -> PrivateMessage {
        PrivateMessage { re, to, id, text, status: KnownStatus::Nothing, key: None, has_letter: false }
    }

    /// Creates one that a former run or another computer has sent.
    pub(crate) fn sent_earlier(
        UnconfirmedMessage { to, key, id, text, .. }: UnconfirmedMessage,
    ) -> PrivateMessage {
        PrivateMessage { status: KnownStatus::Unconfirmed, key, ..PrivateMessage::new(None, to, id, text) }
    }

    /// Whether the session has written it, to bring a group's new key.
    pub(super) fn has_key(&self) -> bool {
        self.re.is_none() && invitation_line::is_follow_text(&self.text)
    }

    /// Whether a recall of another message has taken this one's letter along.
    fn has_lost_letter(&self) -> bool {
        self.status == KnownStatus::Stored && !self.has_letter
    }
}

/// The last status of a message that its author knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KnownStatus {
    /// No status yet: the message may still be refused.
    Nothing,
    /// The message is sent. From now on it is stored until it is confirmed.
    Sent,
    /// The message is unconfirmed so far.
    Unconfirmed,
    /// A member carries the message.
    Carried,
    /// The message waits in the receiver's mailbox at the tracker.
    Stored,
}

/// The condition that a queue is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QueueStage {
    /// Confirmations: all messages are in flight.
    InFlight,
    /// The tracker's answer about the user's node.
    Asking,
    /// The tracker's answer to a letter with the first message that it does not have.
    Posting,
    /// Room in the endpoint, or the receiver's handshake or card.
    Full {
        /// When to try again.
        again: Instant,
    },
    /// The user's node to come into reach, since there is no tracker.
    Seeking {
        /// When to stop waiting.
        until: Instant,
    },
    /// The user's return.
    Away {
        /// When to look for the user again.
        again: Instant,
    },
}

impl QueueStage {
    /// Returns when to try again.
    fn again(self) -> Option<Instant> {
        match self {
            QueueStage::Full { again }
            | QueueStage::Away { again }
            | QueueStage::Seeking { until: again } => Some(again),
            QueueStage::InFlight | QueueStage::Asking | QueueStage::Posting => None,
        }
    }
}

/// The messages to one user, in the order of typing. A queue is never empty.
#[derive(Clone, Debug)]
struct Queue {
    messages: VecDeque<PrivateMessage>,
    /// The ids in their conversation of the messages in flight, which are the first ones of the queue.
    in_flight: VecDeque<MessageId>,
    stage: QueueStage,
    /// The length of the next pause between two searches for the user.
    pause: Duration,
    /// The queue's number, in the order of creation.
    number: u64,
}

impl Queue {
    fn wait(&mut self, now: Instant) {
        self.stage = QueueStage::Away { again: now + self.pause };
        self.pause = AWAY_FOR_MAX.min(self.pause * 2);
    }

    fn is_away(&self) -> bool {
        matches!(self.stage, QueueStage::Away { .. })
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PrivateQueues {
    queues: BTreeMap<UserName, Queue>,
    /// The number of queues created so far.
    begun: u64,
    /// The sender in the ids of this run's messages, and the number of the last message.
    sender: Option<MemberId>,
    count: u64,
}

impl PrivateQueues {
    /// Restores the sent but unconfirmed messages of a former run.
    pub(crate) fn restore(&mut self, messages: Vec<UnconfirmedMessage>) {
        for message in messages.into_iter().map(PrivateMessage::sent_earlier) {
            self.queue(message.to, QueueStage::Away { again: Instant::ZERO }).messages.push_back(message);
        }
    }

    /// Adds a message of another computer at its place in the order of writing, unless it is there.
    pub(super) fn adopt(&mut self, message: UnconfirmedMessage) {
        // That computer has posted it if it could, and has told the user.
        let message = PrivateMessage {
            status: KnownStatus::Stored,
            has_letter: true,
            ..PrivateMessage::sent_earlier(message)
        };
        let queue = self.queue(message.to, QueueStage::Away { again: Instant::ZERO });
        if queue.messages.iter().any(|known| known.id == message.id) {
            return;
        }
        let is_earlier = |known: &&PrivateMessage| {
            known.status != KnownStatus::Nothing && known.id.count < message.id.count
        };
        let earlier = queue.messages.iter().skip(queue.in_flight.len()).take_while(is_earlier).count();
        queue.messages.insert(queue.in_flight.len() + earlier, message);
    }

    fn queue(&mut self, to: UserName, stage: QueueStage) -> &mut Queue {
        self.queues.entry(to).or_insert_with(|| {
            self.begun += 1;
            let (messages, in_flight) = Default::default();
            Queue { messages, in_flight, stage, pause: AWAY_FOR, number: self.begun }
        })
    }

    /// Gives the next message this time of day as its number, unless that is unknown (0).
    pub(super) fn skip_to(&mut self, time: u64) {
        // The numbers of one sender only rise, so a clock that is set back needs a new sender.
        if time > 0 && self.count.saturating_sub(time) > AHEAD_MAX {
            self.sender = None;
            self.count = 0;
        }
        self.count = self.count.max(time.saturating_sub(1));
    }

    /// Returns the id of the next message. `sender` provides a unique sender.
    pub(super) fn next_id(&mut self, to: UserName, sender: impl FnOnce() -> MemberId) -> MessageId {
        // A user may later get the messages that wait for a namesake. After a higher number of the same sender, they would
        // count as duplicates.
        let namesakes = self.queues.iter().filter(|(user, _)| **user != to && Login::from(to).is_of(**user));
        if namesakes
            .filter_map(|(_, queue)| queue.messages.back())
            .any(|last| Some(last.id.sender) == self.sender)
        {
            self.sender = None;
        }
        self.count += 1;
        MessageId { sender: *self.sender.get_or_insert_with(sender), count: self.count }
    }

    /// Gives the next messages a sender of their own.
    pub(super) fn change_sender(&mut self) {
        self.sender = None;
    }

    /// Returns the messages to a user, the oldest first.
    pub(crate) fn to(&self, user: UserName) -> impl Iterator<Item = &PrivateMessage> {
        self.queues.get(&user).into_iter().flat_map(|queue| &queue.messages)
    }

    /// Returns the users with queued messages, and the number of messages for each.
    pub(crate) fn waiting(&self) -> Vec<(UserName, usize)> {
        self.queues.iter().map(|(to, queue)| (*to, queue.messages.len())).collect()
    }

    /// Returns the sent messages to each absent user for whom carriers are needed.
    ///
    /// They are not if the mailbox has all messages, unless a carrier may still have a text that is replaced.
    pub(crate) fn stranded(&self) -> Vec<(UserName, Vec<(MessageId, &Bytes)>)> {
        let mut stranded = Vec::new();
        for (&to, queue) in &self.queues {
            let needs_carriers = |message: &PrivateMessage| {
                !message.has_letter || payload::is_erased(Chat::User(to), &message.text)
            };
            if queue.is_away() && queue.messages.iter().any(needs_carriers) {
                let sent = queue.messages.iter().filter(|message| message.status != KnownStatus::Nothing);
                stranded.push((to, sent.map(|message| (message.id, &message.text)).collect()));
            }
        }
        stranded
    }

    pub(super) fn unsent(&self) -> impl Iterator<Item = &PrivateMessage> {
        self.with_status(KnownStatus::Nothing)
    }

    /// Returns the sent messages that neither their receiver, nor a carrier, nor a mailbox has confirmed.
    pub(super) fn only_here(&self) -> impl Iterator<Item = &PrivateMessage> {
        self.with_status(KnownStatus::Sent).chain(self.with_status(KnownStatus::Unconfirmed))
    }

    fn with_status(&self, status: KnownStatus) -> impl Iterator<Item = &PrivateMessage> {
        self.queues.values().flat_map(|queue| &queue.messages).filter(move |it| it.status == status)
    }

    pub(super) fn unlocated(&self) -> impl Iterator<Item = &PrivateMessage> {
        self.queues
            .values()
            .filter(|queue| matches!(queue.stage, QueueStage::Asking | QueueStage::Seeking { .. }))
            .flat_map(|queue| &queue.messages)
            .filter(|message| message.status == KnownStatus::Nothing)
    }

    /// Whether all messages have been sent, directly or to the tracker.
    pub(crate) fn is_idle(&self) -> bool {
        let is_posting = |queue: &Queue| match queue.stage {
            QueueStage::Posting => true,
            QueueStage::Asking => queue.messages.iter().any(PrivateMessage::has_lost_letter),
            _ => false,
        };
        !self.queues.values().any(is_posting) && self.unsent().next().is_none()
    }

    /// Whether a message to this user has not been sent yet.
    pub(crate) fn has_unsent(&self, to: UserName) -> bool {
        self.unsent().any(|message| message.to == to)
    }

    /// Whether a message to this user has been sent, and is not confirmed.
    pub(super) fn has_sent(&self, to: UserName) -> bool {
        let first = self.queues.get(&to).and_then(|queue| queue.messages.front());
        first.is_some_and(|message| message.status != KnownStatus::Nothing)
    }

    /// Whether a search for this user must wait, so that the user's commands still have room at the tracker.
    pub(super) fn must_yield(&self, to: UserName) -> bool {
        let is_busy = |queue: &&Queue| matches!(queue.stage, QueueStage::Asking | QueueStage::Posting);
        self.queues.values().filter(is_busy).count() >= SEARCHES_MAX && !self.has_unsent(to)
    }

    /// Whether there is room for another message of `len` bytes.
    pub(crate) fn has_room(&self, to: UserName, len: usize) -> bool {
        let bytes: usize = self.unsent().map(|message| message.text.len()).sum();
        let mut users: BTreeSet<UserName> = self.unsent().map(|message| message.to).collect();
        users.insert(to);
        let room = self.unsent().count() < QUEUE_MESSAGES && bytes + len <= QUEUE_BYTES;
        room && users.len() <= UNSENT_USERS_MAX
    }

    /// Whether as many messages wait for an absent user as a mailbox would take.
    pub(super) fn is_full(&self, to: UserName, len: usize) -> bool {
        let queue =
            self.queues.get(&to).filter(|queue| queue.is_away() || queue.stage == QueueStage::Posting);
        let Some(queue) = queue else { return false };
        let bytes: usize = queue.messages.iter().map(|message| message.text.len()).sum();
        queue.messages.len() >= MAILBOX_MESSAGES || bytes + len > MAILBOX_BYTES
    }

    /// Appends a message to its receiver's queue. Returns whether to look for the receiver now.
    pub(crate) fn push(&mut self, message: PrivateMessage) -> bool {
        let queue = self.queue(message.to, QueueStage::InFlight);
        queue.messages.push_back(message);
        matches!(queue.stage, QueueStage::InFlight | QueueStage::Away { .. })
    }

    /// Marks all messages to a user as sent to this key. Returns those that were not.
    pub(crate) fn accept(&mut self, to: UserName, key: Option<UserKey>) -> Vec<PrivateMessage> {
        let messages = self.queues.get_mut(&to).into_iter().flat_map(|queue| &mut queue.messages);
        let unsent = messages.filter(|message| message.status == KnownStatus::Nothing);
        let mark = |message: &mut PrivateMessage| {
            message.status = KnownStatus::Sent;
            message.key = key;
            message.clone()
        };
        unsent.map(mark).collect()
    }

    /// Lets the messages to an absent user wait for a while.
    pub(crate) fn pause(&mut self, now: Instant, to: UserName) {
        if let Some(queue) = self.queues.get_mut(&to) {
            queue.wait(now);
        }
    }

    /// Returns the first message to a user that the tracker does not have.
    pub(super) fn unposted(&self, to: UserName) -> Option<&PrivateMessage> {
        self.queues.get(&to)?.messages.iter().find(|message| !message.has_letter)
    }

    /// Whether the messages to a user are on their way to that user's node.
    pub(crate) fn is_in_flight(&self, to: UserName) -> bool {
        self.stage(to) == Some(QueueStage::InFlight)
    }

    /// Returns the unconfirmed message right before this one.
    pub(crate) fn before(&self, to: UserName, id: MessageId) -> Option<MessageId> {
        self.queues
            .get(&to)?
            .messages
            .iter()
            .map(|message| message.id)
            .take_while(|other| *other != id)
            .last()
    }

    pub(crate) fn find(&mut self, to: UserName, id: MessageId) -> Option<&mut PrivateMessage> {
        self.queues.get_mut(&to)?.messages.iter_mut().find(|message| message.id == id)
    }

    pub(super) fn replace_text(&mut self, to: UserName, id: MessageId, content: &Bytes) {
        if let Some(message) = self.find(to, id) {
            message.text = content.clone();
        }
    }

    /// Records that the tracker has a message. Returns its text if the author does not know that yet.
    pub(crate) fn note_stored(&mut self, to: UserName, id: MessageId) -> Option<Bytes> {
        let message = self.find(to, id)?;
        message.has_letter = true;
        let former = std::mem::replace(&mut message.status, KnownStatus::Stored);
        (former != KnownStatus::Stored).then(|| message.text.clone())
    }

    /// Records that a member carries a message. Returns whether that is news, unless the message is settled.
    pub(super) fn note_carried(&mut self, to: UserName, id: MessageId) -> Option<bool> {
        let message = self.find(to, id)?;
        let is_news = matches!(message.status, KnownStatus::Sent | KnownStatus::Unconfirmed);
        if is_news {
            message.status = KnownStatus::Carried;
        }
        Some(is_news)
    }

    /// Whether no later message waits for this user.
    pub(super) fn is_last(&self, to: UserName, id: MessageId) -> bool {
        self.queues.get(&to).and_then(|queue| queue.messages.back()).is_some_and(|last| last.id == id)
    }

    /// Records that a message stays here for now. Returns its input line if the author does not know that yet.
    pub(super) fn note_unconfirmed(&mut self, to: UserName, id: MessageId) -> Option<Option<u64>> {
        let message = self.find(to, id).filter(|message| message.status == KnownStatus::Sent)?;
        message.status = KnownStatus::Unconfirmed;
        Some(message.re)
    }

    /// Removes a message because the receiver's node has it, whichever way it came.
    pub(crate) fn settle(&mut self, to: UserName, id: MessageId) -> Option<PrivateMessage> {
        let queue = self.queues.get_mut(&to)?;
        let place = queue.messages.iter().position(|message| message.id == id)?;
        queue.in_flight.remove(place);
        let message = queue.messages.remove(place);
        if queue.messages.is_empty() {
            self.queues.remove(&to);
        }
        message
    }

    /// Returns the next message to send to a user.
    pub(crate) fn next(&self, to: UserName) -> Option<&PrivateMessage> {
        let queue = self.queues.get(&to)?;
        queue.messages.get(queue.in_flight.len())
    }

    /// Records that the next message is in flight under this id, to this key.
    ///
    /// Returns the message if its author does not know yet that it is sent.
    pub(crate) fn sent(
        &mut self,
        (to, key): (UserName, Option<UserKey>),
        id: MessageId,
    ) -> Option<PrivateMessage> {
        let queue = self.queues.get_mut(&to)?;
        let message = queue.messages.get_mut(queue.in_flight.len())?;
        queue.in_flight.push_back(id);
        queue.stage = QueueStage::InFlight;
        let is_first = message.status == KnownStatus::Nothing;
        is_first.then(|| {
            message.status = KnownStatus::Sent;
            message.key = key;
            message.clone()
        })
    }

    /// Removes the message that is in flight under this id, because the receiver's node has it.
    pub(super) fn confirm(&mut self, to: UserName, id: MessageId) -> Option<PrivateMessage> {
        let queue = self.queues.get_mut(&to)?;
        queue.in_flight.front().filter(|first| **first == id)?;
        queue.in_flight.pop_front();
        queue.pause = AWAY_FOR;
        let message = queue.messages.pop_front();
        if queue.messages.is_empty() {
            self.queues.remove(&to);
        }
        message
    }

    /// Ends the conversation with a user: the messages in flight wait again.
    ///
    /// Returns those messages whose author does not know yet that they are unconfirmed.
    pub(super) fn interrupt(&mut self, now: Instant, to: UserName) -> Vec<PrivateMessage> {
        let Some(queue) = self.queues.get_mut(&to) else { return Vec::new() };
        let count = std::mem::take(&mut queue.in_flight).len();
        queue.wait(now);
        let unreported =
            queue.messages.iter_mut().take(count).filter(|message| message.status == KnownStatus::Sent);
        let mark = |message: &mut PrivateMessage| {
            message.status = KnownStatus::Unconfirmed;
            message.clone()
        };
        unreported.map(mark).collect()
    }

    /// Removes the oldest queue of an absent user if there are too many. Queues that a mailbox has do not count.
    pub(super) fn overflow(&mut self) -> VecDeque<PrivateMessage> {
        let is_stored = |queue: &Queue| queue.messages.iter().all(|it| it.has_letter);
        let away = || self.queues.iter().filter(|(_, queue)| queue.is_away() && !is_stored(queue));
        let first = away().min_by_key(|(_, queue)| queue.number).map(|(to, _)| *to);
        let first = first.filter(|_| away().count() > AWAY_USERS_MAX);
        first.and_then(|to| self.queues.remove(&to)).map(|queue| queue.messages).unwrap_or_default()
    }

    /// Removes and returns the unsent messages to an absent user. Messages that were sent continue to wait.
    pub(crate) fn refuse(&mut self, now: Instant, to: UserName) -> Vec<PrivateMessage> {
        let Some(queue) = self.queues.get_mut(&to) else { return Vec::new() };
        let unsent = queue.take_unsent();
        match queue.messages.len() {
            0 => _ = self.queues.remove(&to),
            sent if sent == queue.in_flight.len() => queue.stage = QueueStage::InFlight,
            _ => queue.wait(now),
        }
        unsent
    }

    /// Lets all messages wait again, because the user's node starts afresh with another key.
    pub(crate) fn restart(&mut self) {
        self.sender = None;
        for to in Vec::from_iter(self.queues.keys().copied()) {
            self.forget_copies(to);
        }
        for queue in self.queues.values_mut() {
            queue.in_flight.clear();
            queue.stage = QueueStage::Away { again: Instant::ZERO };
        }
    }

    /// Notes that neither the mailbox nor a carrier has the messages to a user any more, so that they get them again.
    pub(crate) fn forget_copies(&mut self, to: UserName) {
        for message in self.queues.get_mut(&to).into_iter().flat_map(|queue| &mut queue.messages) {
            message.has_letter = false;
            if matches!(message.status, KnownStatus::Carried | KnownStatus::Stored) {
                message.status = KnownStatus::Unconfirmed;
            }
        }
    }

    /// Notes that the tracker has removed these letters to a user.
    pub(super) fn forget_letters(&mut self, to: UserName, removed: &MailRecall) {
        for message in self.queues.get_mut(&to).into_iter().flat_map(|queue| &mut queue.messages) {
            message.has_letter &= !removed.has(message.id);
        }
    }

    /// Removes and returns all unsent messages at the end of the session, each with the condition it waited for.
    pub(crate) fn give_up(&mut self) -> Vec<(PrivateMessage, QueueStage)> {
        let unsent = |queue: &mut Queue| {
            let stage = queue.stage;
            queue.take_unsent().into_iter().map(move |message| (message, stage))
        };
        self.queues.values_mut().flat_map(unsent).collect()
    }

    /// Moves the messages to a user who has another name from now on. They are sent again, in the order of writing.
    pub(crate) fn rename(&mut self, from: UserName, to: UserName) {
        let Some(renamed) = self.queues.remove(&from) else { return };
        let this_run = self.sender.map(|sender| sender.incarnation);
        let queue = self.queue(to, QueueStage::InFlight);
        queue.in_flight.clear();
        queue.stage = QueueStage::Away { again: Instant::ZERO };
        queue.messages.extend(renamed.messages.into_iter().map(|message| PrivateMessage { to, ..message }));
        // Those of former runs come first.
        let place = |PrivateMessage { id, .. }: &PrivateMessage| {
            (Some(id.sender.incarnation) == this_run).then_some((id.sender.join, id.count))
        };
        queue.messages.make_contiguous().sort_by_key(place);
    }

    /// Returns the messages whose last known status is that they were sent.
    pub(crate) fn unconfirmed(&self) -> impl Iterator<Item = &PrivateMessage> {
        self.with_status(KnownStatus::Sent)
    }

    pub(crate) fn stage(&self, to: UserName) -> Option<QueueStage> {
        self.queues.get(&to).map(|queue| queue.stage)
    }

    pub(super) fn set_stage(&mut self, to: UserName, stage: QueueStage) {
        if let Some(queue) = self.queues.get_mut(&to) {
            queue.stage = stage;
        }
    }

    pub(crate) fn timeout(&self) -> Option<Wakeup> {
        let at = self.queues.values().filter_map(|queue| queue.stage.again()).min()?;
        Some(Wakeup { at, reason: "session: retry a private message" })
    }

    /// Returns the users with a scheduled retry for which `is_due` returns true.
    pub(super) fn paused(&self, is_due: impl Fn(UserName, Instant) -> bool) -> Vec<UserName> {
        let due = |&(&to, queue): &(&UserName, &Queue)| queue.stage.again().is_some_and(|at| is_due(to, at));
        self.queues.iter().filter(due).map(|(to, _)| *to).collect()
    }
}

impl Queue {
    fn take_unsent(&mut self) -> Vec<PrivateMessage> {
        // The unsent messages are the last ones in the queue.
        let sent = self.messages.iter().take_while(|message| message.status != KnownStatus::Nothing).count();
        self.messages.split_off(sent).into()
    }
}

#[cfg(test)]
mod tests {
    use decury::base::id::Incarnation;

    use super::*;

    const NOW: Instant = Instant::ZERO;

    fn id(join: u32, count: u64) -> MessageId {
        MessageId { sender: MemberId { incarnation: Incarnation(1), join }, count }
    }

    fn push(queues: &mut PrivateQueues, to: UserName) -> MessageId {
        let id = queues.next_id(to, || id(0, 0).sender);
        queues.push(PrivateMessage::new(None, to, id, Bytes::from_static(b"x")));
        id
    }

    fn next(queues: &PrivateQueues, to: UserName) -> Option<u64> {
        queues.next(to).map(|message| message.id.count)
    }

    #[test]
    fn a_message_keeps_its_place_until_it_is_confirmed() {
        let mut queues = PrivateQueues::default();
        let bob = "bob".parse().unwrap();
        (0..4).for_each(|_| _ = push(&mut queues, bob));
        (1..=3).for_each(|count| assert!(queues.sent((bob, None), id(1, count)).is_some()));
        assert_eq!(queues.confirm(bob, id(1, 1)).map(|message| message.id.count), Some(1));
        assert!(queues.confirm(bob, id(1, 3)).is_none(), "not before the second");
        assert_eq!(next(&queues, bob), Some(4));
        assert_eq!(queues.interrupt(NOW, bob).len(), 2, "the two that were in flight");
        assert!(queues.confirm(bob, id(1, 2)).is_none(), "of a conversation that is over");
        assert_eq!(next(&queues, bob), Some(2));
        assert_eq!(queues.refuse(NOW, bob).len(), 1, "the one that was never sent");
        push(&mut queues, bob);
        let resent: Vec<u64> = (1..=3)
            .map(|count| {
                let next = next(&queues, bob).unwrap();
                queues.sent((bob, None), id(2, count));
                next
            })
            .collect();
        assert_eq!(resent, [2, 3, 5]);
        assert_eq!(queues.interrupt(NOW, bob).len(), 1, "of the others that was said before");
        (1..=3).for_each(|count| _ = queues.sent((bob, None), id(3, count)));
        (1..=3).for_each(|count| assert!(queues.confirm(bob, id(3, count)).is_some()));
        assert_eq!(queues.waiting(), []);
    }

    #[test]
    fn a_message_with_a_receipt_from_the_mailbox_confirms_no_other() {
        let (mut queues, bob) = (PrivateQueues::default(), "bob".parse().unwrap());
        let [first, second] = [(); 2].map(|()| push(&mut queues, bob));
        (1..=2).for_each(|count| _ = queues.sent((bob, None), id(1, count)));
        assert!(queues.settle(bob, first).is_some());
        assert!(queues.confirm(bob, id(1, 1)).is_none());
        assert_eq!(queues.confirm(bob, id(1, 2)).map(|message| message.id), Some(second));
    }

    #[test]
    fn when_too_many_users_are_away_the_queue_that_began_first_is_given_up() {
        let mut queues = PrivateQueues::default();
        let users = (0..=AWAY_USERS_MAX).rev().map(|n| format!("user{n}").parse().unwrap());
        let users: Vec<UserName> = users.collect();
        for to in &users {
            assert!(queues.overflow().is_empty());
            let id = push(&mut queues, *to);
            queues.sent((*to, None), id);
            queues.interrupt(NOW, *to);
        }
        assert_eq!(queues.overflow().iter().map(|message| message.to).collect::<Vec<_>>(), users[..1]);
        assert!(queues.overflow().is_empty());
    }
}
