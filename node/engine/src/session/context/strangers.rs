//! The room for private messages from strangers. Anyone in reach can send some, and nothing is deleted to make room for more.
//!
//! A stranger shares no group with the user, who has neither verified nor answered him. Once strangers have filled their room,
//! this node confirms no further message of one, so it waits with its sender.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::UserName;
use decury::endpoint::StoredMessage;
use decury_model::{Chat, JournalRecord, Notice, Restored, payload};

use super::Core;

/// The bytes of all conversations with strangers.
const ROOM: u64 = 64 << 20;
/// The bytes that a message and a conversation count beside their texts. The latter bounds the number of strangers.
const MESSAGE_COST: u64 = 64;
const CONVERSATION_COST: u64 = 16 << 10;

#[derive(Clone, Debug)]
pub(super) struct Strangers {
    me: UserName,
    /// The bytes of each private conversation in which the user has not written.
    unanswered: BTreeMap<UserName, u64>,
    /// The users to whom the user has written.
    answered: BTreeSet<UserName>,
    history_limit: u64,
    has_told: bool,
}

impl Strangers {
    pub(super) fn new(me: UserName, restored: &mut Restored) -> Strangers {
        let unanswered = std::mem::take(&mut restored.unanswered);
        let with_messages = restored.highest.iter().filter(|(_, highest)| **highest > 0);
        let users = with_messages.filter_map(|(chat, _)| chat.user());
        let is_answered = |user: &UserName| {
            !unanswered.contains_key(user) && !restored.erasures.contains_key(&Chat::User(*user))
        };
        let answered = users.filter(is_answered).collect();
        Strangers { me, unanswered, answered, history_limit: restored.history_limit, has_told: false }
    }

    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match record {
            JournalRecord::Accepted(accepted) => {
                let Some(user) = accepted.chat.user().filter(|user| !self.answered.contains(user)) else {
                    return;
                };
                // A stranger's node could claim that the user has written a message, or has withdrawn one.
                let is_answer = |it: &StoredMessage| {
                    it.from == self.me && it.proven && payload::hidden(accepted.chat, &it.payload).is_none()
                };
                if accepted.messages.iter().any(|(message, _)| is_answer(message)) {
                    self.unanswered.remove(&user);
                    self.answered.insert(user);
                    return;
                }
                let added =
                    accepted.messages.iter().map(|(message, _)| MESSAGE_COST + message.payload.len() as u64);
                let bytes = self.unanswered.entry(user).or_default();
                *bytes = self.history_limit.min(*bytes + added.sum::<u64>());
            }
            JournalRecord::Erased(Chat::User(user), ..) => _ = self.unanswered.remove(user),
            _ => {}
        }
    }
}

impl Core {
    pub(super) fn is_in_common_group(&self, user: UserName) -> bool {
        self.people.key(user).is_some_and(|key| self.shares_a_group(key))
    }

    fn is_stranger(&self, user: UserName) -> bool {
        !self.is_in_common_group(user)
            && !self.strangers.answered.contains(&user)
            && !self.people.is_verified(user)
    }

    /// Whether this node takes private messages from a user at present.
    pub(crate) fn has_room_for(&self, user: UserName) -> bool {
        if !self.is_stranger(user) {
            return true;
        }
        let of_strangers = self.strangers.unanswered.iter().filter(|(user, _)| self.is_stranger(**user));
        of_strangers.map(|(_, bytes)| CONVERSATION_COST + bytes).sum::<u64>() < ROOM
    }

    /// Whether a private message that has come must wait with its sender. The user hears of the first.
    pub(crate) fn turns_away(&mut self, user: UserName) -> bool {
        if self.has_room_for(user) {
            return false;
        }
        if !std::mem::replace(&mut self.strangers.has_told, true) {
            self.notice(None, Notice::StrangersWait);
        }
        true
    }
}

#[cfg(test)]
impl Core {
    /// Acts as if this stranger had sent all that fits.
    pub(crate) fn fill_room_of_strangers(&mut self, user: UserName) {
        self.strangers.unanswered.insert(user, ROOM);
    }
}
