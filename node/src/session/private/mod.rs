//! Private messages: locates the receiver's node and sends the messages in order.
//!
//! If the receiver shares a group or an open conversation with this node, no tracker is needed. Otherwise this node
//! asks the tracker for the receiver's node. Meanwhile the messages wait in the receiver's queue, as do those that
//! the endpoint has no room for.
//!
//! If the receiver is away, the tracker gets a letter (`letters.rs`). Without a tracker, messages to known users wait
//! here.
//!
//! After `sent`, a message is stored until it is confirmed, in this run of the program or a later one. If the
//! receiver's node disappears before that, the author gets one notice, and the message is sent again when the
//! receiver is back.

mod letters;
mod queue;

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{MessageId, UserName};
use decury::base::limits::MESSAGE_MAX;
use decury::base::time::Instant;
use decury::endpoint::{self, Correspondent, SendError};
use decury::machine::Wakeup;
use decury_tracker::protocol::messages::{FoundUser, TrackerRefusal};

use crate::model::journal_record::UnconfirmedMessage;
use crate::model::payload::private_codec;
use crate::model::{ErrorCode, JournalRecord, Notice, SessionEvent, Text};
use crate::session::context::Core;
use crate::session::mail::outbox::PostedLetters;
use crate::session::network::reachability::AbsenceCause;
use crate::tracker_client::{QuestionFailure, Reply, TrackerQuestion};
use queue::{KnownStatus, PrivateMessage, PrivateQueues, QueueStage};

/// Time after which the endpoint is tried again if it had no room and has not reported any since.
const AGAIN_AFTER: Duration = Duration::from_secs(1);
/// Time to wait for an unreachable user if there is no tracker.
const SOUGHT_FOR: Duration = Duration::from_secs(1);

/// The private messages from this node, and where their receivers are.
#[derive(Clone, Debug)]
pub(crate) struct PrivateMessages {
    pub(crate) queues: PrivateQueues,
    pub(crate) posted: PostedLetters,
}

/// The result of writing a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WriteOutcome {
    /// The message is refused, or waits behind others.
    Done,
    /// The message is the next one for its receiver, so [`PrivateMessages::look_for`] follows.
    LookForReceiver,
    /// There is no room for this text yet, and its line can wait.
    NoRoom(Bytes),
}

impl PrivateMessages {
    /// Restores the sent but unconfirmed messages of a former run.
    pub(crate) fn new(outbox: Vec<UnconfirmedMessage>) -> PrivateMessages {
        let mut queues = PrivateQueues::default();
        queues.restore(outbox);
        PrivateMessages { queues, posted: PostedLetters::default() }
    }

    /// Tells the user about the messages of a former run that are not confirmed yet.
    pub(crate) fn announce_outbox(&self, core: &mut Core) {
        for (user, count) in self.queues.waiting() {
            core.notice(None, Notice::Outbox { user, count });
        }
    }

    /// Whether all messages have been sent.
    pub(crate) fn is_idle(&self) -> bool {
        self.queues.is_idle()
    }

    /// Whether a message to this user has not been sent yet.
    pub(crate) fn has_unsent(&self, to: UserName) -> bool {
        self.queues.has_unsent(to)
    }

    /// Moves the messages to a user who has another name from now on.
    pub(crate) fn rename(&mut self, from: UserName, to: UserName) {
        self.queues.rename(from, to);
    }

    /// Returns the users whose nodes the tracker is being asked for.
    pub(crate) fn asked(&self) -> BTreeSet<UserName> {
        self.queues.asked().collect()
    }

    /// Accepts a message to a user, or refuses it.
    #[must_use]
    pub(crate) fn write(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        to: UserName,
        text: Bytes,
    ) -> WriteOutcome {
        if text.is_empty() || text.len() > MESSAGE_MAX {
            core.error(re, ErrorCode::TooLong, SendError::Size.to_string());
        } else if to == core.config.name {
            let text = format!("you are {to}; private messages can only go to other users");
            core.error(re, ErrorCode::BadCommand, text);
        } else if self.queues.is_full(to, text.len()) {
            let text = format!("too many messages are waiting for {to}; message not sent");
            core.error(re, ErrorCode::MailboxFull, text);
        } else if self.queues.has_room(to, text.len()) {
            let id = self.queues.next_id(to, || core.endpoint.reserve_id());
            if self.queues.push(PrivateMessage { re, to, id, text, status: KnownStatus::Nothing }) {
                return WriteOutcome::LookForReceiver;
            }
        } else if core.config.input_can_wait {
            return WriteOutcome::NoRoom(text);
        } else {
            core.error(re, ErrorCode::Busy, SendError::Busy.to_string());
        }
        WriteOutcome::Done
    }

    /// Sends the queued messages if the user can be reached, and asks the tracker otherwise.
    ///
    /// Returns whether messages were sent or refused, so that there may be room for lines that wait.
    #[must_use]
    pub(crate) fn look_for(&mut self, core: &mut Core, now: Instant, to: UserName) -> bool {
        if let Some(node) = core.endpoint.find(to) {
            self.post(core, now, &node);
            return true;
        }
        // Trackers know names without marks only.
        if core.config.trackers.is_empty() || to.is_marked() {
            return self.await_receiver(core, now, to);
        }
        if self.queues.must_yield(to) {
            self.queues.pause(now, to);
            return false;
        }
        self.queues.set_stage(to, QueueStage::Asking);
        core.tracker.ask(now, TrackerQuestion::Find { user: to });
        false
    }

    /// Waits for a user who is out of reach while there is no tracker. The search for peers may still find the user.
    ///
    /// Returns whether the time is over and the messages are refused.
    fn await_receiver(&mut self, core: &mut Core, now: Instant, to: UserName) -> bool {
        let sought = match self.queues.stage(to) {
            Some(QueueStage::Seeking { until }) => Some(until),
            Some(QueueStage::Away { .. }) => None,
            _ => core.endpoint.is_searching().then_some(now + SOUGHT_FOR),
        };
        if let Some(until) = sought.filter(|&until| until > now) {
            self.queues.set_stage(to, QueueStage::Seeking { until });
            return false;
        }
        if let Some(other) = core.other_with_name(to) {
            self.refuse_unsent(core, now, to, ErrorCode::KeyMismatch, &other_key(to, other));
            return true;
        }
        if core.known_users.key(to).is_some() {
            self.hold(core, now, to);
            return true;
        }
        match core.seen().contains(&to) {
            true => self.refuse_unsent(core, now, to, ErrorCode::NotHere, &not_here(to)),
            false => self.refuse_unsent(core, now, to, ErrorCode::NoSuchUser, &unknown(to)),
        }
        true
    }

    /// Passes a user's queued messages to the endpoint, as far as it has room.
    fn post(&mut self, core: &mut Core, now: Instant, node: &Correspondent) {
        let to = node.name;
        while let Some(message) = self.queues.next(to) {
            let payload = private_codec::encode(message.id, &message.text);
            match core.endpoint.send_private(now, node, payload) {
                Ok(id) => {
                    core.note_key_of(node.incarnation);
                    self.note_sent(core, to, id);
                }
                Err(SendError::Busy) => {
                    self.queues.set_stage(to, QueueStage::Full { again: now + AGAIN_AFTER });
                    return;
                }
                Err(SendError::Size | SendError::NotAMember) => {
                    return self.refuse_unsent(core, now, to, ErrorCode::NotHere, &not_here(to));
                }
            }
        }
    }

    /// Records that the endpoint has accepted the next message to a user.
    fn note_sent(&mut self, core: &mut Core, to: UserName, id: MessageId) {
        if let Some(PrivateMessage { re, id, text, .. }) = self.queues.sent(to, id) {
            core.record_sent(re, to, id, text);
        }
    }

    /// Handles the tracker's answer about a user's node. `why` is the reason if the node is out of reach.
    ///
    /// If the user has come into reach meanwhile, the messages go there, since the tracker's information may be
    /// older. Returns whether messages were sent or refused, so that there may be room for lines that wait.
    #[must_use]
    pub(crate) fn handle_found(
        &mut self,
        core: &mut Core,
        now: Instant,
        to: UserName,
        result: Result<Reply, QuestionFailure>,
        why: Option<AbsenceCause>,
    ) -> bool {
        if self.queues.stage(to) != Some(QueueStage::Asking) {
            return false;
        }
        let found = || reached(core, now, to, result.as_ref().ok()?);
        if let Some(node) = core.endpoint.find(to).or_else(found) {
            core.note_seen(to);
            self.post(core, now, &node);
            return true;
        }
        let other = match &result {
            Ok(Reply::Found(found)) => core.other_at(found.contact.incarnation),
            _ => core.other_with_name(to),
        };
        if let Some(other) = other {
            self.refuse_unsent(core, now, to, ErrorCode::KeyMismatch, &other_key(to, other));
            return true;
        }
        let (code, text) = match result {
            Ok(Reply::Away { key }) => {
                self.write_letters(core, now, to, key);
                return true;
            }
            Ok(Reply::Found(FoundUser { key: Some(key), .. })) if self.needs_letters(to, why) => {
                self.write_letters(core, now, to, key);
                return true;
            }
            Err(_) if core.known_users.key(to).is_some() => {
                self.hold(core, now, to);
                return true;
            }
            Ok(Reply::Found(_)) => match why {
                Some(AbsenceCause::Unreachable(obstacle) | AbsenceCause::CutOff(obstacle)) => {
                    (ErrorCode::Unreachable, format!("cannot reach {to}; message not sent: {obstacle}"))
                }
                Some(AbsenceCause::Silent) => (ErrorCode::NotHere, not_here(to)),
                // The user may come into reach in a moment.
                None => return false,
            },
            Err(QuestionFailure::Refused(TrackerRefusal::NoSuchUser)) if !core.seen().contains(&to) => {
                (ErrorCode::NoSuchUser, unknown(to))
            }
            Err(QuestionFailure::Refused(TrackerRefusal::NoSuchUser | TrackerRefusal::Away)) => {
                (ErrorCode::NotHere, not_here(to))
            }
            _ => {
                let text =
                    format!("{to} is in none of your groups, and no tracker answers; message not sent");
                (ErrorCode::TrackerUnavailable, text)
            }
        };
        self.refuse_unsent(core, now, to, code, &text);
        true
    }

    /// Whether messages to a user who is signed in, but out of reach, go through the mailbox.
    fn needs_letters(&self, to: UserName, why: Option<AbsenceCause>) -> bool {
        match why {
            // The tracker counts a machine that has gone to sleep as connected until its lease ends.
            Some(AbsenceCause::Silent | AbsenceCause::CutOff(_)) => true,
            // Messages that were answered with `sent` must arrive.
            Some(AbsenceCause::Unreachable(_)) => self.queues.has_sent(to),
            None => false,
        }
    }

    /// Refuses unsent messages, because their receiver cannot be reached. Sent messages continue to wait.
    pub(crate) fn refuse_unsent(
        &mut self,
        core: &mut Core,
        now: Instant,
        to: UserName,
        code: ErrorCode,
        text: &str,
    ) {
        for message in self.queues.refuse(now, to) {
            core.error(message.re, code, text.to_owned());
        }
    }

    pub(crate) fn timeout(&self, core: &Core) -> Option<Wakeup> {
        self.queues.timeout().filter(|_| core.phase.is_writing())
    }

    /// Returns the users to look for again: those with a scheduled retry for which `is_due` returns true.
    pub(crate) fn due(&self, core: &Core, is_due: impl Fn(UserName, Instant) -> bool) -> Vec<UserName> {
        if core.phase.is_writing() { self.queues.paused(is_due) } else { Vec::new() }
    }

    /// Handles the endpoint's events about messages in both directions.
    pub(crate) fn handle_event(&mut self, core: &mut Core, now: Instant, event: endpoint::Event) {
        match event {
            endpoint::Event::Private { from, id, sent_at, payload } => {
                receive(core, now, from, id, sent_at, payload);
            }
            endpoint::Event::Confirmed { to, id } => self.handle_confirmed(core, to, id),
            endpoint::Event::Unconfirmed { to, .. } => self.handle_unconfirmed(core, now, to),
            _ => {}
        }
    }

    /// The other's node has a message for good. The message stays in the store until the receipt is shown.
    fn handle_confirmed(&mut self, core: &mut Core, by: UserName, id: MessageId) {
        if let Some(PrivateMessage { id, text, status, .. }) = self.queues.confirm(by, id) {
            let is_late = matches!(status, KnownStatus::Unconfirmed | KnownStatus::Stored);
            let late = is_late.then(|| Text::new(text));
            core.emit(SessionEvent::Receipt { id, by, late });
        }
    }

    /// A conversation is over before all of it was confirmed.
    fn handle_unconfirmed(&mut self, core: &mut Core, now: Instant, to: UserName) {
        for PrivateMessage { re, id, text, .. } in self.queues.interrupt(now, to) {
            let text = Text::new(text).excerpt();
            let text = format!("{to} has not confirmed {text}; it will be sent again when {to} is back");
            core.emit(SessionEvent::Error { re, code: ErrorCode::NotHere, id: Some(id), text });
        }
        for PrivateMessage { re, to, id, text, .. } in self.queues.overflow() {
            let text = Text::new(text).excerpt();
            let text = format!("{to} has not confirmed {text}; given up, because too many users are away");
            core.append(JournalRecord::Settled { id });
            core.emit(SessionEvent::Error { re, code: ErrorCode::Abandoned, id: Some(id), text });
        }
    }

    /// Refuses all unsent messages at the end of the session, so that each line gets its answer.
    pub(crate) fn give_up(&mut self, core: &mut Core) {
        for (message, stage) in self.queues.give_up() {
            match stage {
                QueueStage::Asking | QueueStage::Away { .. } | QueueStage::Seeking { .. } => {
                    core.unanswered(message.re);
                }
                QueueStage::Full { .. } | QueueStage::InFlight | QueueStage::Posting => {
                    core.abandoned(message.re);
                }
            }
        }
    }

    /// Tells the user about own messages without a confirmation, because this node ends. A later run sends them again.
    pub(crate) fn end(&self, core: &mut Core) {
        for &PrivateMessage { re, to, id, .. } in self.queues.unconfirmed() {
            let text = match core.journal.is_in_trouble() {
                true => format!("{to} has not confirmed this message, and it could not be saved: it is lost"),
                false if core.config.is_guest => {
                    format!(
                        "{to} has not confirmed this message, and a guest's node cannot send it again later"
                    )
                }
                false => {
                    format!("{to} has not confirmed this message; it will be sent again at the next start")
                }
            };
            core.emit(SessionEvent::Error { re, code: ErrorCode::Abandoned, id: Some(id), text });
        }
    }
}

/// Handles a private message from another user. It is confirmed to the sender once it is durable here.
///
/// `id_here` is its id in this conversation. Its own id stays the same if it is sent again.
fn receive(
    core: &mut Core,
    now: Instant,
    from: UserName,
    id_here: MessageId,
    sent_at: Option<Instant>,
    payload: Bytes,
) {
    if let Some((id, text)) = private_codec::decode(id_here, payload)
        && core.journal.note_private(from, id, id_here.sender)
    {
        core.note_received(now, None, id_here, sent_at);
        core.note_seen(from);
        core.note_key_of(id_here.sender.incarnation);
        core.append(JournalRecord::PrivateReceived { from, id, text: text.clone() });
        let (to, text) = (core.config.name, Text::new(text));
        core.emit_when_stored(SessionEvent::Private { from, to, id, text, stored: false, again: false });
    }
    core.accept_when_stored(now, id_here);
}

/// The node that the tracker has found, if it is in reach. Its name may not be known otherwise yet.
fn reached(core: &Core, now: Instant, name: UserName, reply: &Reply) -> Option<Correspondent> {
    let Reply::Found(found) = reply else { return None };
    let contact = &found.contact;
    let (incarnation, addresses) = (contact.incarnation, contact.addresses.clone());
    let is_reached = contact.name == name && core.endpoint.reaches(now, incarnation);
    let is_reached = is_reached && core.other_at(incarnation).is_none();
    is_reached.then_some(Correspondent { name, incarnation, addresses })
}

fn other_key(to: UserName, other: UserName) -> String {
    format!(
        "{other} has a different key from the {to} you know; message not sent. Write to {other} if you mean that user, or \
         compare codes with !verify {other}"
    )
}

fn unknown(to: UserName) -> String {
    format!("unknown user {to}; message not sent")
}

fn not_here(to: UserName) -> String {
    format!("{to} is away; message not sent")
}
