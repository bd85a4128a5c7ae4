//! Private messages: locates the receiver's node and sends the messages in order.
//!
//! If the receiver shares a group or an open conversation with this node, no tracker is needed. Otherwise
//! `network/reachability.rs` locates the receiver. Meanwhile the messages wait in the receiver's queue, as do those that
//! the endpoint has no room for.
//!
//! If the receiver is away, the tracker gets a letter (`letters.rs`). Without a tracker, messages to known users wait
//! here. So do those to programs of the library (`programs.rs`).
//!
//! After `sent`, a message is stored until it is confirmed, in this run of the program or a later one. If the
//! receiver's node disappears before that, the author gets one notice, and the message is sent again when the
//! receiver is back.
//!
//! A message to a user who is away goes this way:
//!
//! 1. `private/mod.rs` queues the message of `!p bob`, finds no reachable node of Bob, and pushes `Effect::Locate`.
//! 2. `network/reachability.rs` asks the tracker, decides that Bob is away, and pushes `Effect::Located`.
//! 3. `private/letters.rs` records the message, which gives `sent`, and hands it to the outbox.
//! 4. `mail/outbox.rs` seals it, posts it part by part, and pushes `Effect::Posted`.
//! 5. `private/letters.rs` reports `stored`.
//! 6. When Bob signs in, his `mail/inbox.rs` opens the stored message. Once it is on his disk, it is shown, and the tracker replaces it
//!    with a receipt for the sender.
//! 7. The sender's inbox pushes `Effect::Receipt`, and `private/letters.rs` reports `receipt`. If another computer of the
//!    sender reads her mailbox, that one passes the receipt on.

mod letters;
mod programs;
mod queue;
mod recalling;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{Incarnation, MessageId, UserName};
use decury::base::limits::MESSAGE_MAX;
use decury::base::time::Instant;
use decury::endpoint::{Correspondent, SendError};
use decury::machine::Wakeup;
use decury_model::base::obstacle::AbsenceCause;
use decury_model::groups::invitation_line;
use decury_model::messages::rows::Receipt;
use decury_model::payload::private_codec;
use decury_model::records::journal_record::UnsentLine;
use decury_model::records::private::UnconfirmedMessage;
use decury_model::{AccountNotice, Chat, DisplayName, ErrorCode, Notice, SessionEvent};
use decury_model::{Sentence, sentence};
use decury_tracker::client::QuestionFailure;
use decury_tracker::protocol::messages::TrackerRefusal;

use crate::session::context::wrong_size;
use crate::session::context::{Core, Effect, Part, People, Refusal, Whereabouts};
use crate::session::mail::Outbox;
use programs::Passage;
use queue::{KnownStatus, PrivateMessage, PrivateQueues, QueueStage};
pub(crate) use recalling::{Fate, Recalled};

/// Time after which the endpoint is tried again if it had no room and has not reported any since.
const AGAIN_AFTER: Duration = Duration::from_secs(1);
/// Time to wait for an unreachable user if there is no tracker.
const SOUGHT_FOR: Duration = Duration::from_secs(1);
/// Time for the card of a new peer. A node of the library never shows one.
const CARD_WITHIN: Duration = Duration::from_secs(5);
/// Time in which a computer that has come online learns who is in its groups.
const LISTED_WITHIN: Duration = Duration::from_secs(30);

/// The private messages from this node, and where their receivers are.
#[derive(Clone, Debug)]
pub(crate) struct PrivateMessages {
    pub(crate) queues: PrivateQueues,
    /// The display name that each user's mailbox has got in this run.
    introduced: BTreeMap<UserName, DisplayName>,
    /// Until when a message with a group's key waits for the card of each node.
    cards_due: BTreeMap<Incarnation, Instant>,
    /// Since when the tracker denies the receiver of each accepted message.
    unknown_since: BTreeMap<UserName, Instant>,
}

impl PrivateMessages {
    /// Restores the sent but unconfirmed messages of a former run.
    pub(crate) fn new(outbox: Vec<UnconfirmedMessage>) -> PrivateMessages {
        let mut queues = PrivateQueues::default();
        queues.restore(outbox);
        PrivateMessages {
            queues,
            introduced: BTreeMap::new(),
            cards_due: BTreeMap::new(),
            unknown_since: BTreeMap::new(),
        }
    }

    /// Returns the messages that have not been sent yet, with the numbers of their lines.
    pub(crate) fn unsent(&self) -> impl Iterator<Item = (Chat, Option<u64>, &Bytes)> {
        self.queues.unsent().map(|message| (Chat::User(message.to), message.re, &message.text))
    }

    /// Returns the unsent messages whose receivers are being looked for, which may take seconds.
    pub(crate) fn unlocated(&self) -> Vec<UnsentLine> {
        let line = |message: &PrivateMessage| UnsentLine {
            chat: Chat::User(message.to),
            order: None,
            key: None,
            payload: message.text.clone(),
            id: Some(message.id),
            sent_at: None,
        };
        self.queues.unlocated().map(line).collect()
    }

    /// Accepts a message to a user, or refuses it. Returns the text if there is no room yet and the line can wait.
    ///
    /// `former_id` is the id under which a former run may have sent it.
    #[must_use]
    pub(crate) fn write(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        to: UserName,
        former_id: Option<MessageId>,
        text: Bytes,
    ) -> Option<Bytes> {
        // That run was killed just after it had put the message into the outbox.
        if former_id.is_some_and(|id| self.queues.find(to, id).is_some()) {
            return None;
        }
        if text.is_empty() || text.len() > MESSAGE_MAX {
            core.error(re, ErrorCode::TooLong, wrong_size());
        } else if to == core.config.name {
            let text = sentence!("you are {to}; private messages can only go to other users");
            core.error(re, ErrorCode::BadCommand, text);
        } else if core.people.refuses_me(to) && re.is_some() {
            let text = if core.people.is_retired(core.me) {
                let fact = sentence!("this computer's key is retired, so {to} drops what it writes");
                Sentence::advising(fact, sentence!("type !newkey first"))
            } else {
                let fact =
                    sentence!("{to} has accepted another key as yours, and drops what this computer writes");
                Sentence::advising(fact, sentence!("call {to}, who can take that back"))
            };
            core.error(re, ErrorCode::NotAllowed, text);
        } else if core.config.host.is_some() && core.people.key(to).is_none() {
            core.error(
                re,
                ErrorCode::NoSuchUser,
                sentence!("{to} is no member of your group; message not sent"),
            );
        } else if core.people.is_blocked(to, None) && re.is_some() {
            core.error(
                re,
                ErrorCode::NotAllowed,
                Sentence::advising(
                    sentence!("you have blocked {to}"),
                    sentence!("to write, first type !unblock {to:#}"),
                ),
            );
        } else if self.queues.is_full(to, text.len()) {
            let text = sentence!("too many messages are waiting for {to}; message not sent");
            core.error(re, ErrorCode::MailboxFull, text);
        } else if self.queues.has_room(to, text.len()) {
            self.queues.skip_to(core.time_of_day());
            let id = former_id.unwrap_or_else(|| self.queues.next_id(to, || core.endpoint.reserve_id()));
            if self.queues.push(PrivateMessage::new(re, to, id, text)) {
                self.look_for(core, to);
            }
            // The question to the tracker stays open, but its answer may take longer than the program runs.
            let is_stuck = self.queues.stage(to) == Some(QueueStage::Asking) && !core.tracker.can_post();
            if is_stuck
                && core.keeps_unsent()
                && core.namesake_in_reach(to).is_none()
                && self.accept(core, to)
            {
                core.notice(None, AccountNotice::MessageWaits { user: to });
            }
        } else if core.config.input_can_wait {
            return Some(text);
        } else {
            core.no_room(re);
        }
        None
    }

    /// Looks again for the users whose messages wait, if `is_due` returns true for them and the time of their retry.
    pub(crate) fn look_again(&mut self, core: &mut Core, is_due: impl Fn(UserName, Instant) -> bool) {
        if core.phase.is_writing() {
            self.queues.paused(is_due).into_iter().for_each(|to| self.look_for(core, to));
        }
    }

    /// Sends the queued messages if the user can be reached, and has the user located otherwise.
    fn look_for(&mut self, core: &mut Core, to: UserName) {
        if core.people.awaits_trust(to) {
            self.hold(core, to);
        } else if let Some(node) = core.endpoint.find(to) {
            self.send(core, &node);
        } else if core.config.trackers.is_empty() || !People::owns_name(to) {
            // Trackers know names without marks only.
            self.await_receiver(core, to);
        } else if self.queues.must_yield(to) {
            self.queues.pause(core.now, to);
        } else {
            self.queues.set_stage(to, QueueStage::Asking);
            core.push(Effect::Locate(to));
        }
    }

    /// Waits for a user who is out of reach while there is no tracker. The search for peers may still find the user.
    fn await_receiver(&mut self, core: &mut Core, to: UserName) {
        let sought = match self.queues.stage(to) {
            Some(QueueStage::Seeking { until }) => Some(until),
            Some(QueueStage::Away { .. }) => None,
            _ => core.endpoint.is_searching().then_some(core.now + SOUGHT_FOR),
        };
        if let Some(until) = sought.filter(|&until| until > core.now) {
            self.queues.set_stage(to, QueueStage::Seeking { until });
        } else if let Some(other) = core.namesake_in_reach(to) {
            let refusal = other_key(core, to, other);
            self.refuse_unsent(core, to, refusal);
        } else if core.people.key(to).is_some() {
            self.hold(core, to);
        } else {
            self.refuse_unsent(core, to, not_found(core, to));
        }
    }

    /// Passes a user's queued messages to the endpoint, as far as it has room.
    fn send(&mut self, core: &mut Core, node: &Correspondent) {
        core.push(Effect::RetryLines);
        let to = node.name;
        if core.is_strange_visitor(node.incarnation) && !self.queues.has_sent(to) {
            let text = sentence!("{to} is a visitor, and in none of your groups; message not sent");
            return self.refuse_unsent(core, to, (ErrorCode::NotAllowed, text));
        }
        while let Some(message) = self.queues.next(to) {
            // A visitor gets a key only together with its host. This node may not have known it as one.
            let has_key = message.has_key();
            if has_key && core.endpoint.card(node.incarnation).is_none() {
                let until = *self.cards_due.entry(node.incarnation).or_insert(core.now + CARD_WITHIN);
                if core.now < until {
                    return self.queues.set_stage(to, QueueStage::Full { again: core.now + AGAIN_AFTER });
                }
            }
            self.cards_due.remove(&node.incarnation);
            if has_key && core.host_tag(node.incarnation).is_some() {
                let id = message.id;
                self.queues.settle(to, id);
                self.queues.set_stage(to, QueueStage::InFlight);
                core.give_up_private(to, id);
                continue;
            }
            if message.status != KnownStatus::Nothing
                && let Some(key) = invitation_line::key_to_follow(&message.text)
            {
                core.push(Effect::RepeatOffer(to, key));
            }
            let payload = match programs::passage(core, node.incarnation, message) {
                Passage::Payload(payload) => payload,
                Passage::Unknown => {
                    return self.queues.set_stage(to, QueueStage::Full { again: core.now + AGAIN_AFTER });
                }
                Passage::NeedsGroup => return self.await_group(core, to),
                Passage::Never => {
                    self.withhold(core, to, message.id);
                    continue;
                }
            };
            match core.send_private(node, payload) {
                Ok(id) => {
                    core.meet_node(node.incarnation);
                    if let Some(PrivateMessage { re, id, text, .. }) =
                        self.queues.sent((to, core.people.key(to)), id)
                    {
                        core.record_sent(re, to, id, text);
                    }
                }
                Err(SendError::Busy) => {
                    self.queues.set_stage(to, QueueStage::Full { again: core.now + AGAIN_AFTER });
                    return;
                }
                Err(SendError::Size | SendError::NotAMember) => {
                    return self.refuse_unsent(core, to, not_here(to));
                }
            }
        }
        // The message for which the queue was waiting may have been settled meanwhile.
        self.queues.set_stage(to, QueueStage::InFlight);
    }

    /// Sends, posts, holds or refuses the messages to a user who has been located.
    pub(crate) fn handle_located(
        &mut self,
        core: &mut Core,
        outbox: &mut Outbox,
        to: UserName,
        whereabouts: Whereabouts,
    ) {
        use AbsenceCause::{CutOff, Silent, Unreachable};
        if self.queues.stage(to) != Some(QueueStage::Asking) {
            return;
        }
        let refusal = match whereabouts {
            _ if core.people.awaits_trust(to) => return self.hold(core, to),
            Whereabouts::InReach(node) => return self.send(core, &node),
            Whereabouts::Away(key) | Whereabouts::OutOfReach(Some(key), Silent | CutOff(_)) => {
                return self.write_letters(core, outbox, to, key);
            }
            // Messages that were answered with `sent` must arrive.
            Whereabouts::OutOfReach(Some(key), Unreachable(_)) if self.queues.has_sent(to) => {
                return self.write_letters(core, outbox, to, key);
            }
            Whereabouts::Unknown(_) if core.people.key(to).is_some() => return self.hold(core, to),
            Whereabouts::Unknown(QuestionFailure::Unavailable) if core.keeps_unsent() => {
                return self.hold(core, to);
            }
            Whereabouts::Namesake(other) if core.is_attended || !core.people.is_unexplained(other) => {
                return self.hold(core, to);
            }
            Whereabouts::Namesake(other) => other_key(core, to, other),
            Whereabouts::OutOfReach(_, Unreachable(obstacle) | CutOff(obstacle)) => {
                (ErrorCode::Unreachable, sentence!("cannot reach {to}; message not sent: {obstacle}"))
            }
            Whereabouts::OutOfReach(None, Silent)
            | Whereabouts::Unknown(QuestionFailure::Refused(TrackerRefusal::Away)) => not_here(to),
            Whereabouts::Unknown(QuestionFailure::Refused(TrackerRefusal::NoSuchUser)) => {
                if core.keeps_unsent() && !core.seen().contains(&to) && !core.is_listed_anywhere(to) {
                    self.drop_misaddressed(core, to);
                }
                not_found(core, to)
            }
            Whereabouts::Unknown(_) => (
                ErrorCode::TrackerUnavailable,
                sentence!("{to} is in none of your groups, and no tracker answers; message not sent"),
            ),
        };
        self.refuse_unsent(core, to, refusal);
    }

    /// Gives up the messages that were accepted while no tracker could say that their receiver does not exist.
    ///
    /// A tracker knows no program of the library, and may answer before a member has named that one. So this waits a while.
    fn drop_misaddressed(&mut self, core: &mut Core, to: UserName) {
        let since = *self.unknown_since.entry(to).or_insert(core.now);
        self.unknown_since.retain(|&user, _| self.queues.has_sent(user));
        if core.now.since(since) < LISTED_WITHIN {
            return;
        }
        self.unknown_since.remove(&to);
        while let Some(id) =
            self.queues.next(to).filter(|it| it.status != KnownStatus::Nothing).map(|it| it.id)
            && let Some(PrivateMessage { re, text, .. }) = self.queues.settle(to, id)
        {
            let text = sentence!(
                "unknown user {to}; {text} is given up",
                text = private_codec::text(id, text).excerpt()
            );
            core.give_up_private(to, id);
            core.emit(SessionEvent::Error { re, code: ErrorCode::NoSuchUser, id: Some(id), text });
        }
    }

    /// Refuses unsent messages, because their receiver cannot be reached. Sent messages continue to wait.
    fn refuse_unsent(&mut self, core: &mut Core, to: UserName, (code, text): Refusal) {
        self.queues
            .refuse(core.now, to)
            .iter()
            .for_each(|message| core.error(message.re, code, text.clone()));
        core.push(Effect::RetryLines);
    }

    /// The other's node has a message for good. The message stays in the store until the receipt is shown.
    pub(crate) fn handle_confirmed(&mut self, core: &mut Core, by: UserName, id: MessageId) {
        let Some(message) = self.queues.confirm(by, id) else { return };
        if Self::settle_adopted(core, &message) {
            return;
        }
        let PrivateMessage { re, id, text, status, .. } = message;
        // A node acknowledges what a retired key sends, and then drops it.
        if core.people.refuses_me(by) {
            core.give_up_private(by, id);
            let text = private_codec::text(id, text).excerpt();
            let text = sentence!("{by} may not get {text}, because this computer's key is retired");
            return core.emit(SessionEvent::Error { re, code: ErrorCode::Abandoned, id: Some(id), text });
        }
        let is_late = matches!(status, KnownStatus::Unconfirmed | KnownStatus::Carried | KnownStatus::Stored);
        let late = is_late.then(|| private_codec::text(id, text));
        core.record_fate(by, id, Receipt::Delivered);
        core.emit(SessionEvent::Receipt { id, by, late });
    }

    /// A conversation is over before all of it was confirmed.
    pub(crate) fn handle_unconfirmed(&mut self, core: &mut Core, to: UserName) {
        for PrivateMessage { re, id, text, .. } in self.queues.interrupt(core.now, to) {
            let text = private_codec::text(id, text).excerpt();
            let text = sentence!("{to} has not confirmed {text}; it will be sent again when {to} is back");
            core.emit(SessionEvent::Error { re, code: ErrorCode::NotHere, id: Some(id), text });
        }
        for PrivateMessage { re, to, id, text, .. } in self.queues.overflow() {
            core.give_up_private(to, id);
            core.note_dropped(re);
            let text = private_codec::text(id, text).excerpt();
            let text = sentence!("{to} has not confirmed {text}; given up, because too many users are away");
            core.emit(SessionEvent::Error { re, code: ErrorCode::Abandoned, id: Some(id), text });
        }
    }

    /// Tells the user about own messages without a confirmation, because this node ends. A later run sends them again.
    pub(crate) fn end(&self, core: &mut Core) {
        if core.config.is_guest || core.journal.is_in_trouble() {
            self.queues.only_here().for_each(|message| core.note_dropped(message.re));
        }
        for &PrivateMessage { re, to, id, ref text, .. } in self.queues.unconfirmed() {
            let text = private_codec::text(id, text.clone()).excerpt();
            let text = match core.journal.is_in_trouble() {
                true => sentence!("{to} has not confirmed {text}, and it could not be saved: it is lost"),
                false if core.config.is_guest => {
                    sentence!("{to} has not confirmed {text}, and a guest's node cannot send it again later")
                }
                false => {
                    sentence!("{to} has not confirmed {text}; it will be sent again at the next start")
                }
            };
            core.emit(SessionEvent::Error { re, code: ErrorCode::Abandoned, id: Some(id), text });
        }
    }
}

impl Part for PrivateMessages {
    /// Tells the user about the messages of a former run that are not confirmed yet.
    fn announce(&mut self, core: &mut Core) {
        for (user, _) in self.queues.waiting() {
            let count = self.queues.to(user).filter(|message| !core.elsewhere.has(message.id)).count();
            if count > 0 {
                core.notice(None, Notice::Outbox { user, count });
            }
        }
    }

    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        self.queues.timeout().filter(|_| core.phase.is_writing())
    }

    /// Whether all messages have been sent.
    fn is_idle(&self, _: &Core) -> bool {
        self.queues.is_idle()
    }

    /// Keeps the unsent messages for the next run, or refuses them, so that each line gets its answer.
    fn give_up(&mut self, core: &mut Core) {
        for (to, _) in self.queues.waiting() {
            let is_known = core.people.key(to).is_some() && !core.config.is_guest;
            if is_known || (core.keeps_unsent() && !core.config.trackers.is_empty()) {
                self.accept(core, to);
            }
        }
        for (message, stage) in self.queues.give_up() {
            core.note_dropped(message.re);
            match stage {
                QueueStage::Asking | QueueStage::Away { .. } | QueueStage::Seeking { .. } => {
                    let (to, text) = (message.to, private_codec::text(message.id, message.text).excerpt());
                    let text = sentence!("{text} was not sent, because you quit before {to} was found");
                    core.error(message.re, ErrorCode::TrackerUnavailable, text);
                }
                QueueStage::Full { .. } | QueueStage::InFlight | QueueStage::Posting => {
                    core.abandoned(message.re);
                }
            }
        }
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        let now = core.now;
        self.look_again(core, |_, again| again <= now);
    }
}

/// Refuses a script's message, and asks about the key that is the reason.
fn other_key(core: &mut Core, to: UserName, other: UserName) -> Refusal {
    if let Some(key) = core.people.key(other) {
        core.meet(other, key);
    }
    let text = Sentence::advising(
        sentence!("{other} has a different key from the {to} you know; message not sent"),
        sentence!("Write to {other:#} if you mean that user, or compare codes with !verify {other:#}"),
    );
    (ErrorCode::KeyMismatch, text)
}

fn not_found(core: &Core, to: UserName) -> Refusal {
    match core.seen().contains(&to) {
        true => not_here(to),
        false => (ErrorCode::NoSuchUser, sentence!("unknown user {to}; message not sent")),
    }
}

fn not_here(to: UserName) -> Refusal {
    (ErrorCode::NotHere, sentence!("{to} is away; message not sent"))
}
