//! The labels of group messages: when each was written, under which name, and its sort time.
//!
//! A text must stay as release 0.1.0 reads it, so none of that is in the message. A member works them out from the sender's card
//! and the message's sending time, and history passes them on beside the message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{MemberId, UserName};
use decury::base::limits::{GROUPS_MAX, MEMBERS_MAX};
use decury::base::time::Instant;
use decury::endpoint::{Message, StoredMessage};

use super::Core;
use crate::model::payload::stamp::Stamp;
use crate::model::times::{self, Times};
use crate::model::{Chat, Notice, Restored};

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
    /// Returns the label and the times of a message that is delivered now.
    pub(crate) fn label(&mut self, now: Instant, message: &Message) -> (Option<Bytes>, Times) {
        let today = self.time_of_day(now);
        if message.caught_up {
            return self.read_label(message, today);
        }
        let written = self.time_of_writing(message);
        let sort_time = self.sort_times.of_live(message, written, today);
        let card = self.endpoint.card(message.id.sender.incarnation);
        let label = card.zip(written).map(|(card, written)| Stamp::label(card, written, sort_time));
        if let Some(label) = &label {
            self.endpoint.set_label(message.group, message.id, label.clone());
        }
        let ahead = Duration::from_micros(written.unwrap_or(0).saturating_sub(today));
        let reported = &mut self.sending_times.ahead;
        if ahead > AHEAD_MAX && today > 0 && reported.len() < MEMBERS_MAX && reported.insert(message.from) {
            self.notice(None, Notice::ClockAhead { user: message.from, ahead });
        }
        (label, Times { written, sort_time: Some(sort_time) })
    }

    fn time_of_writing(&mut self, &Message { id, sent_at, .. }: &Message) -> Option<u64> {
        let (card, times) = (self.endpoint.card(id.sender.incarnation)?, &mut self.sending_times.last);
        if times.len() > GROUPS_MAX * MEMBERS_MAX {
            times.clear();
        }
        times.extend(sent_at.map(|at| (id.sender, at)));
        Some(Stamp::micros(card)?.saturating_add(times.get(&id.sender)?.as_micros()))
    }

    fn read_label(&mut self, message: &Message, today: u64) -> (Option<Bytes>, Times) {
        let Message { group, from, id, .. } = *message;
        let label = self.endpoint.label(group, id).cloned();
        let signer = message.proof.as_ref().filter(|_| message.proven).map(|proof| proof.author);
        let stamp = label.as_deref().and_then(Stamp::decode);
        let written = stamp.as_ref().map(|stamp| stamp.micros);
        if let Some((key, stamp)) = signer.or_else(|| self.known_users.key(from)).zip(stamp) {
            self.note_name(from, key, stamp);
        }
        let sort_time = match label.as_deref().and_then(Stamp::sort_time) {
            Some(named) => times::believed(named, written),
            None => self.sort_times.of_last(Chat::Group(group), written, today),
        };
        self.sort_times.note_past(Chat::Group(group), sort_time);
        (label, Times { written, sort_time: Some(sort_time) })
    }

    /// Puts the labels of a former run behind their messages.
    pub(crate) fn restore_labels(&self, restored: &mut Restored) {
        let labelled = |message: StoredMessage| {
            let name = self.people.names().get(&message.from).map(|name| name.chosen());
            let label = restored.times.get(&message.id).and_then(|times| {
                let stamp = Stamp { micros: 0, name }.encode();
                Some(message.label(Stamp::label(&stamp, times.written?, times.sort_time?)))
            });
            std::iter::once(message).chain(label)
        };
        for former in restored.former.values_mut() {
            former.messages = std::mem::take(&mut former.messages).into_iter().flat_map(labelled).collect();
        }
    }
}
