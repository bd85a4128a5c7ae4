//! The labels of group messages: when each was written, under which name, and its sort time.
//!
//! A program of the library reads a text as it is, so none of that is in the message. A member works them out from the sender's card
//! and the message's sending time, and history passes them on beside the message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, MemberId, UserName};
use decury::base::limits::{GROUPS_MAX, INSERTED_WITHIN, MEMBERS_MAX};
use decury::base::stamp;
use decury::base::time::Instant;
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury_model::messages::times::{self, Times};
use decury_model::payload::private_codec;
use decury_model::payload::stamp::Stamp;
use decury_model::{Chat, LiveDelivery, Notice, Origin, Restored};

use super::{Core, Effect};

/// How far a member's clock may be ahead before the user is told.
const AHEAD_MAX: Duration = Duration::from_secs(3_600);

/// The last sending time of each sender. Messages in a burst have none of their own.
#[derive(Clone, Debug, Default)]
pub(super) struct SendingTimes {
    last: BTreeMap<MemberId, Instant>,
    /// The members whose clocks are reported as ahead.
    ahead: BTreeSet<UserName>,
}

impl Core {
    /// Returns the times of a message that comes in now. `told` are those that sync has brought.
    pub(super) fn place(
        &mut self,
        chat: Chat,
        origin: Origin,
        message: &StoredMessage,
        told: Times,
    ) -> Times {
        let today = self.time_of_day();
        match (chat, origin) {
            (_, Origin::Synced { .. }) => {
                self.sort_times.note_past(chat, told.sort_time.unwrap_or(0));
                told
            }
            (Chat::Group(group), Origin::Live(delivery)) => self.write_label(group, message, delivery, today),
            (Chat::Group(group), _) => self.read_label(group, message, today),
            (Chat::User(_), _) => {
                let written = private_codec::written_at(message.id);
                self.sort_times.of_last(chat, written, 0);
                Times { written, sort_time: None }
            }
        }
    }

    fn write_label(
        &mut self,
        group: GroupName,
        message: &StoredMessage,
        delivery: LiveDelivery,
        today: u64,
    ) -> Times {
        let &StoredMessage { id, from, .. } = message;
        let written = self.time_of_writing(id.sender, delivery.sent_at);
        // A computer that writes alone may lack the messages above which a newcomer's floor lies. He must still get this one.
        if from == self.config.name && !self.endpoint.has_company(group) {
            let floors = self.rosters.entries(group).filter_map(|(_, entry)| entry.floor);
            self.sort_times.note_past(Chat::Group(group), floors.max().unwrap_or(0).saturating_sub(1));
        }
        let sort_time = self.sort_times.of_live(group, message, delivery.position.is_some(), written, today);
        if let Some(card) = self.endpoint.stamp(id.sender.incarnation)
            && let Some(written) = written
        {
            let label = stamp::label(card, written, sort_time);
            self.endpoint.set_label(group, id, label);
        }
        let ahead = Duration::from_micros(written.unwrap_or(0).saturating_sub(today));
        let reported = &mut self.sending_times.ahead;
        if ahead > AHEAD_MAX && today > 0 && reported.len() < MEMBERS_MAX && reported.insert(from) {
            self.notice(None, Notice::ClockAhead { user: from, ahead });
        }
        Times { written, sort_time: Some(sort_time) }
    }

    fn time_of_writing(&mut self, sender: MemberId, sent_at: Option<Instant>) -> Option<u64> {
        let (card, times) = (self.endpoint.stamp(sender.incarnation)?, &mut self.sending_times.last);
        if times.len() > GROUPS_MAX * MEMBERS_MAX {
            times.clear();
        }
        times.extend(sent_at.map(|at| (sender, at)));
        Some(stamp::micros(card)?.saturating_add(times.get(&sender)?.as_micros()))
    }

    fn read_label(&mut self, group: GroupName, message: &StoredMessage, today: u64) -> Times {
        let label = self.endpoint.label(group, message.id).cloned();
        let stamp = label.as_deref().and_then(Stamp::decode);
        let written = stamp.as_ref().map(|stamp| stamp.micros);
        // A label without a name may come from a member who does not know it.
        if let Some(stamp) = stamp.filter(|stamp| stamp.name.is_some()) {
            match self.author(message) {
                Some(key) => self.take_stamp(message.from, key, stamp),
                None => self.keep_waiting_label(message.from, stamp),
            }
        }
        let sort_time = match label.as_deref().and_then(stamp::sort_time) {
            Some(named) => times::believed(named, written),
            None => self.sort_times.of_last(Chat::Group(group), written, today),
        };
        self.sort_times.note_past(Chat::Group(group), sort_time);
        self.sort_times.note_caught_up(group, sort_time);
        Times { written, sort_time: Some(sort_time) }
    }

    /// Keeps the name of an author whose key is unknown. A newcomer cannot check the signatures from before a removal.
    fn keep_waiting_label(&mut self, author: UserName, stamp: Stamp) {
        self.waiting_labels.insert(author, stamp);
        self.push(Effect::ShowNames);
    }

    /// Takes such a name, now that a group has told the author's key.
    pub(crate) fn take_waiting_label(&mut self, author: UserName, key: UserKey) {
        if let Some(stamp) = self.waiting_labels.remove(&author) {
            self.take_stamp(author, key, stamp);
        }
    }

    /// Returns the key that has signed a message, or else that of its sender.
    fn author(&self, message: &StoredMessage) -> Option<UserKey> {
        let signer = message.proof.as_ref().filter(|_| message.proven).map(|proof| proof.author);
        signer.or_else(|| self.people.key(message.from))
    }

    /// Returns the label of a stored message.
    ///
    /// It has the name that the author's key has chosen. The name on this user's screen can rest on a wrong answer about a key,
    /// which must not spread to others.
    fn label(&self, message: &StoredMessage, times: Times) -> Option<Bytes> {
        let key = self.author(message).or_else(|| self.people.profile_key(message.from));
        let author = key.and_then(|key| self.people.get(key));
        let name = author.filter(|it| !it.is_blocked).and_then(|it| it.display_name.clone());
        Some(stamp::label(&Stamp { micros: 0, name }.encode(), times.written?, times.sort_time?))
    }

    /// Encodes a stored message and its label, for a letter.
    pub(crate) fn encode_labelled(&self, message: &StoredMessage, times: Times) -> Vec<u8> {
        let mut bytes = message.encode();
        if let Some(label) = self.label(message, times) {
            bytes.extend(message.label(label).encode());
        }
        bytes
    }

    /// Adds what sync has brought to the messages that a group passes on.
    pub(super) fn offer_to_newcomers(&mut self, chat: Chat, messages: &[(StoredMessage, Times)]) {
        let Chat::Group(group) = chat else { return };
        let last = &messages[messages.len().saturating_sub(INSERTED_WITHIN)..];
        let labelled =
            last.iter().map(|(message, times)| (message.clone(), self.label(message, *times))).collect();
        self.endpoint.insert_history(group, labelled);
    }

    /// Puts the labels of a former run behind their messages.
    pub(crate) fn restore_labels(&self, restored: &mut Restored) {
        let labelled = |message: StoredMessage| {
            let label = restored.times.get(&message.id).and_then(|times| self.label(&message, *times));
            let label = label.map(|label| message.label(label));
            std::iter::once(message).chain(label)
        };
        for former in restored.former.values_mut() {
            former.messages = std::mem::take(&mut former.messages).into_iter().flat_map(labelled).collect();
        }
    }
}
