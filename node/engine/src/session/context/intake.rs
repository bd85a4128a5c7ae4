//! The one way into the store and onto a screen, for the messages of all routes.
//!
//! [`Core::accept`] yields one record and one event. The parts of the session follow the record (`router/records.rs`), and the
//! front ends follow the event. Sync also brings messages that are here already, so its events wait for the store's answer.
//!
//! A feature that hooks into the routes one by one misses some. So this is also the only place that keeps deleted messages out.
//! `router/dropping.rs` removes those that are inside.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MemberId, MessageId, UserName};
use decury::base::recent::Recent;
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury_model::groups::invitation_line;
use decury_model::messages::erasure::{Erasure, ErasureDates};
use decury_model::messages::times::Times;
use decury_model::payload::erased::deciding_ids;
use decury_model::payload::{self, group_codec, private_codec};
use decury_model::records::journal_record::{HistoryEntry, UNSHOWN_MAX};
use decury_model::{Accepted, Arrival, Chat, JournalRecord, Login, Origin, Restored, SessionEvent, Text};

use super::Core;
use super::duplicates::DuplicateFilter;

/// What the entrance remembers of earlier messages.
#[derive(Clone, Debug)]
pub(crate) struct Intake {
    /// The private messages that have come.
    pub(crate) private: DuplicateFilter,
    /// What the user has deleted of each conversation.
    pub(crate) erasures: BTreeMap<Chat, Erasure>,
    /// The groups in whose current view a screen shows no message yet.
    unopened: BTreeSet<GroupName>,
    /// The messages in a group's letters whose withdrawals have come with them, each with the author of that withdrawal.
    withdrawn: Recent<MessageId, UserName>,
    /// The messages in each group's last letters. A member has meant those for this user.
    in_letters: BTreeMap<GroupName, BTreeSet<MessageId>>,
}

impl Intake {
    pub(super) fn new(restored: &Restored) -> Intake {
        Intake {
            private: DuplicateFilter::new(&restored.last_private),
            erasures: restored.erasures.clone(),
            unopened: BTreeSet::new(),
            withdrawn: Recent::new(UNSHOWN_MAX),
            in_letters: BTreeMap::new(),
        }
    }

    pub(crate) fn is_in_letter(&self, group: GroupName, id: MessageId) -> bool {
        self.in_letters.get(&group).is_some_and(|ids| ids.contains(&id))
    }

    /// Notes a group's letters, before the endpoint delivers their messages.
    pub(crate) fn note_letters(&mut self, group: GroupName, messages: &[StoredMessage]) {
        self.in_letters.insert(group, messages.iter().map(|message| message.id).collect());
        // No event may show a text that one of them takes back.
        for message in messages {
            if let Some(target) = payload::withdrawn_by(Chat::Group(group), &message.payload) {
                self.withdrawn.insert(target, message.from);
            }
        }
    }

    /// Whether a message that comes in is one that the user has deleted, or amends one.
    fn is_erased(&self, chat: Chat, (message, times): &(StoredMessage, Times)) -> bool {
        let &StoredMessage { id, from, ref payload, .. } = message;
        let is_dated = |dates: ErasureDates| {
            // An edit has the author of its message, whose sort time is unknown.
            let sort_time = |its| if its == id { times.sort_time } else { None };
            deciding_ids(chat, id, payload).any(|its| dates.covers(chat, from, its, sort_time(its)))
        };
        let by_dates = self.erasures.get(&chat).and_then(|erasure| erasure.by_dates);
        self.names_as_erased(chat, id, payload) || by_dates.is_some_and(is_dated)
    }

    /// Whether a deletion names a message, or the one that it amends.
    pub(crate) fn names_as_erased(&self, chat: Chat, id: MessageId, payload: &Bytes) -> bool {
        self.erasures_of(chat).any(|erasure| erasure.takes(chat, id, payload))
    }

    /// Returns the deletions that can name messages of a conversation. A person's handle changes if a namesake gets the name.
    fn erasures_of(&self, chat: Chat) -> impl Iterator<Item = &Erasure> {
        let is_it = move |other: Chat| match (chat, other) {
            (Chat::User(user), Chat::User(other)) => Login::from(user).is_of(other),
            _ => chat == other,
        };
        self.erasures.iter().filter(move |(other, _)| is_it(**other)).map(|(_, erasure)| erasure)
    }

    pub(super) fn begin_view(&mut self, group: GroupName) {
        self.unopened.insert(group);
    }

    /// Whether a live message is the first of its view. Reactions and the like are not drawn, so they cannot carry the mark.
    fn opens_view(&mut self, group: GroupName, payload: &Bytes) -> bool {
        let is_drawn = || group_codec::is_line(payload) && group_codec::subscription(payload).is_none();
        self.unopened.contains(&group) && is_drawn() && self.unopened.remove(&group)
    }
}

impl Core {
    /// Takes in messages. Only sync brings several, and knows their times. Returns whether any has passed the checks.
    ///
    /// Private ones come with the other person's key, if that is known.
    pub(crate) fn accept(
        &mut self,
        chat: Chat,
        correspondent: Option<UserKey>,
        mut origin: Origin,
        mut messages: Vec<(StoredMessage, Times)>,
    ) -> bool {
        debug_assert!(origin.is_synced() || messages.len() == 1);
        debug_assert!(chat.group().is_none() || correspondent.is_none());
        messages.retain(|(message, _)| self.admits(origin, message));
        for (message, times) in &mut messages {
            *times = self.place(chat, origin, message, *times);
        }
        if !self.people.retired().is_empty() {
            messages.retain_mut(|(message, times)| self.is_in_time(chat, message, *times));
        }
        // What the user writes here is new, and the outbox needs it.
        if origin != Origin::Written {
            let is_unwanted = |message: &mut _| {
                self.intake.is_erased(chat, message) || self.is_from_absence(chat, origin, message)
            };
            for (message, _) in Vec::from_iter(messages.extract_if(.., is_unwanted)) {
                self.pass_over(chat, origin, message.id);
            }
        }
        if messages.is_empty() {
            return false;
        }
        for (message, times) in &messages {
            if let Chat::Group(group) = chat {
                self.note_delivered(group, message.id);
                self.sort_times.note_stored(group, times.sort_time.unwrap_or(0), message.id);
                if let Origin::Live(delivery) = &mut origin {
                    delivery.opens_view = self.intake.opens_view(group, &message.payload);
                }
            }
        }
        let (line, hidden) = if origin.is_synced() {
            self.offer_to_newcomers(chat, &messages);
            (None, self.people.blocked())
        } else {
            (self.line_of(chat, origin, &messages[0]), Vec::new())
        };
        let mut offers = Vec::new();
        for (message, _) in &messages {
            offers.extend(self.offer_numbers.of_message(chat, message).map(|number| (message.id, number)));
        }
        self.append(JournalRecord::Accepted(Accepted {
            chat,
            correspondent,
            origin,
            messages,
            hidden,
            offers,
        }));
        if let Some(line) = line {
            self.show(chat, origin, line);
        }
        true
    }

    /// Lets an unwanted message count as come, without keeping it.
    fn pass_over(&mut self, chat: Chat, origin: Origin, id: MessageId) {
        match chat {
            _ if origin.is_synced() => {}
            Chat::Group(group) => {
                self.note_delivered(group, id);
                self.endpoint.remove_stored(group, &|stored| stored.id == id);
            }
            Chat::User(user) => self.append(JournalRecord::Heard(user, id)),
        }
    }

    /// Does what [`Core::accept`] does for a private message from this user and key.
    pub(crate) fn accept_private(
        &mut self,
        origin: Origin,
        (from, key): (UserName, Option<UserKey>),
        id: MessageId,
        text: Bytes,
    ) -> bool {
        let message = StoredMessage::direct(id, from, text);
        let is_new = self.accept(Chat::User(from), key, origin, vec![(message, Times::default())]);
        // A letter may come after the user has accepted its key's successor. It follows the earlier ones to that person.
        let is_late = key.is_some_and(|key| self.people.is_retired(key));
        if is_new && is_late && self.people.answered_names().contains(&from.into()) {
            let persons = self.people.persons_by_key(from.into());
            if let Some(&(known, person)) = persons.iter().find(|(known, _)| Some(known.key) == key) {
                self.append(JournalRecord::Filed(known, person));
            }
        }
        is_new
    }

    /// Whether this is a visitor's node, and has never met the user.
    pub(crate) fn is_closed_to(&self, user: UserName) -> bool {
        self.config.host.is_some() && self.people.key(user).is_none()
    }

    /// Returns the id for a program's private text, which comes without one. Its number is the time of day, which dates it.
    pub(crate) fn id_for_program(&self, from: UserName, node: Incarnation) -> MessageId {
        let sender = MemberId { incarnation: node, join: 0 };
        let next = self.intake.private.last_count(from, sender).saturating_add(1);
        MessageId { sender, count: self.time_of_day().max(next) }
    }

    /// Does what [`Core::accept_private`] does for one that the user has written here. It is written to the key to which the handle leads now.
    pub(crate) fn accept_written(&mut self, to: UserName, id: MessageId, text: Bytes) {
        let message = StoredMessage::direct(id, self.config.name, text);
        self.accept(Chat::User(to), self.people.key(to), Origin::Written, vec![(message, Times::default())]);
    }

    /// Whether a message is stored. A group has dropped its duplicates, and other members need a blocked user's messages.
    fn admits(
        &mut self,
        origin: Origin,
        &StoredMessage { id, from, ref payload, .. }: &StoredMessage,
    ) -> bool {
        let conversation = match origin {
            Origin::Direct(conversation) => Some(conversation),
            Origin::Stored => None,
            Origin::Live(_) | Origin::CaughtUp | Origin::Written | Origin::Synced { .. } => return true,
        };
        if !self.intake.private.insert(from, id, conversation) || self.is_closed_to(from) {
            return false;
        }
        // Before its key was replaced, the sender had the handle that the successor has now.
        let heir = self.people.key(from).and_then(|key| self.people.heir_of(from, key));
        if heir.is_some_and(|heir| heir != from && self.intake.private.contains(heir, id)) {
            return false;
        }
        self.note_seen(from);
        if let Some(conversation) = conversation {
            self.meet_node(conversation.incarnation);
        }
        // A visitor gets a group's new key only together with its host.
        let has_forbidden_key = self.config.host.is_some() && invitation_line::is_follow_text(payload);
        !has_forbidden_key && !self.people.is_blocked(from, None)
    }

    /// Returns false for a message that a retired key has written too late. An earlier one keeps its author's name.
    fn is_in_time(&self, chat: Chat, message: &mut StoredMessage, times: Times) -> bool {
        let (people, from) = (&self.people, message.from);
        let signer = message.proof.as_ref().filter(|_| message.proven).map(|proof| proof.author);
        let named =
            || people.retirements().find(|it| from == people.name_of(it.name, it.old)).map(|it| it.old);
        let Some((key, cutoff)) = signer.or_else(named).and_then(|key| Some((key, people.cutoff(key)?)))
        else {
            return true;
        };
        let is_placed_before = times.sort_time.or(times.written).is_some_and(|time| time <= cutoff);
        // A sort time and the cutoff both depend on other people's clocks. These two dates are from the author's alone.
        let is_written_before =
            || times.written.zip(people.owners_date(key)).is_some_and(|(at, end)| at <= end);
        let is_early = key == self.me || is_placed_before || is_written_before();
        let Chat::Group(group) = chat else { return is_early };
        if is_early {
            message.from = people.heir_of(from, key).unwrap_or(from);
        }
        // The user's word alone takes no one out of a group. While the others read that key's lines, the user does too.
        is_early || (self.member(group, key).can_read() && !people.has_statement(key))
    }

    /// Returns a message as the user sees it, if at all. The store reports what an amendment changes.
    fn line_of(
        &self,
        chat: Chat,
        origin: Origin,
        (message, times): &(StoredMessage, Times),
    ) -> Option<HistoryEntry> {
        let &StoredMessage { id, from, proven, ref clock, ref payload, ref proof } = message;
        let is_blocked = self.people.is_blocked(from, proof.as_ref().map(|proof| proof.author));
        if origin == Origin::Written || is_blocked || payload::hidden(chat, payload).is_some() {
            return None;
        }
        let is_withdrawn = self.intake.withdrawn.get(&id) == Some(&from);
        let text = if is_withdrawn { Text::withdrawn() } else { payload::text(chat, payload) }
            .written(times.written);
        let at = self.time_of_day();
        Some(HistoryEntry {
            id,
            from,
            at,
            caught_up: origin.is_caught_up(),
            clock: clock.clone(),
            proven,
            text,
        })
    }

    /// Reports a new message. A private one waits until it is durable, as its sender will not send it again.
    pub(crate) fn show(&mut self, chat: Chat, origin: Origin, message: HistoryEntry) {
        let arrival = self.arrival(chat, origin, message);
        if arrival.is_private() {
            self.emit_when_stored(SessionEvent::Message(arrival));
        } else {
            self.emit(SessionEvent::Message(arrival));
        }
    }

    pub(crate) fn arrival(&self, chat: Chat, origin: Origin, message: HistoryEntry) -> Arrival {
        let (to, order) = match chat {
            Chat::User(user) if user == message.from => (Some(self.config.name), None),
            Chat::User(user) => (Some(user), None),
            Chat::Group(group) => {
                let order = self.rosters.order(group).or_else(|| Some(self.endpoint.view(group)?.order));
                (None, Some(order.unwrap_or_default()))
            }
        };
        let is_from_stranger = chat == Chat::User(message.from) && !self.is_in_common_group(message.from);
        Arrival { chat, to, order, message, origin, again: false, is_from_stranger }
    }

    /// Takes back the event of a private message that sync has brought before. It still waits for its record.
    pub(crate) fn drop_repeated(&mut self, chat: Chat, id: MessageId) {
        let is_repeated =
            |it: &Arrival| (it.chat, it.message.id) == (chat, id) && it.is_private() && !it.again;
        let place = self
            .events
            .iter()
            .rposition(|(_, event)| matches!(event, SessionEvent::Message(it) if is_repeated(it)));
        if let Some(place) = place {
            self.events.remove(place);
        }
    }

    /// Replaces the text in the event of a letter whose withdrawal has come with it.
    pub(crate) fn replace_unshown(&mut self, chat: Chat, erased: MessageId, content: &Bytes) {
        for (_, event) in &mut self.events {
            if let SessionEvent::Message(arrival) = event
                && (arrival.chat, arrival.message.id, arrival.origin) == (chat, erased, Origin::Stored)
            {
                arrival.message.text = private_codec::text(erased, content.clone());
            }
        }
    }
}
