//! The labels of group messages: when each was written, and under which name.
//!
//! A text must stay as release 0.1.0 reads it, so neither is in the message. A member works them out from the sender's card
//! and the message's sending time, and history passes them on beside the message.

use std::collections::BTreeMap;

use bytes::Bytes;
use decury::base::id::MemberId;
use decury::base::limits::{GROUPS_MAX, MEMBERS_MAX};
use decury::base::time::Instant;
use decury::endpoint::{Message, StoredMessage};

use super::Core;
use crate::model::Restored;
use crate::model::payload::stamp::Stamp;

/// The last sending time of each sender. Messages in a burst have none of their own.
#[derive(Clone, Debug, Default)]
pub(super) struct SendingTimes(BTreeMap<MemberId, Instant>);

impl Core {
    /// Returns the label of a message that is delivered now.
    pub(crate) fn label(&mut self, message: &Message) -> Option<Bytes> {
        let Message { group, from, id, .. } = *message;
        if message.caught_up {
            let label = self.endpoint.label(group, id)?.clone();
            let signer = message.proof.as_ref().filter(|_| message.proven).map(|proof| proof.author);
            if let Some((key, stamp)) =
                signer.or_else(|| self.known_users.key(from)).zip(Stamp::decode(&label))
            {
                self.note_name(from, key, stamp);
            }
            return Some(label);
        }
        let (card, times) = (self.endpoint.card(id.sender.incarnation)?, &mut self.sending_times.0);
        if times.len() > GROUPS_MAX * MEMBERS_MAX {
            times.clear();
        }
        times.extend(message.sent_at.map(|at| (id.sender, at)));
        let label = Stamp::at(card, Stamp::micros(card)?.saturating_add(times.get(&id.sender)?.as_micros()));
        self.endpoint.set_label(group, id, label.clone());
        Some(label)
    }

    /// Puts the labels of a former run behind their messages.
    pub(crate) fn restore_labels(&self, restored: &mut Restored) {
        let labelled = |message: StoredMessage| {
            let stamp = |&micros| Stamp {
                micros,
                name: self.people.names().get(&message.from).map(|name| name.chosen()),
            };
            let label = restored.written.get(&message.id).map(|at| message.label(stamp(at).encode()));
            std::iter::once(message).chain(label)
        };
        for former in restored.former.values_mut() {
            former.messages = std::mem::take(&mut former.messages).into_iter().flat_map(labelled).collect();
        }
    }
}
