//! Deletes a conversation for the user alone. `devices` passes that on to the user's other computers.

use decury_model::messages::erasure::Erasure;
use decury_model::{Chat, Command, ErrorCode, JournalRecord, PeopleNotice, Sentence, sentence};

use crate::session::Session;
use crate::session::context::Part as _;

impl Session {
    /// Deletes all that this computer has of a conversation, once the user's earlier lines are part of it.
    pub(super) fn erase(&mut self, re: Option<u64>, chat: Chat) {
        if self.is_history_behind(chat) || !self.files.is_idle(&self.core) {
            return self.postpone(re, Command::Erase(chat));
        }
        let mut erasure = Erasure::default();
        for part in self.parts_of(chat) {
            erasure = erasure.and(self.core.sort_times.erasure_at(part, self.core.time_of_day()));
        }
        match chat {
            Chat::Group(group) if self.core.history_of(group).is_none() => {
                let text = Sentence::advising(
                    sentence!("you have never been in {group}"),
                    "put @ before a person's name",
                );
                self.core.error(re, ErrorCode::NotAMember, text);
            }
            Chat::User(user) if erasure.sort_time == 0 => {
                self.core.error(re, ErrorCode::NoSuchUser, sentence!("you have no conversation with {user}"));
            }
            _ => {
                self.apply_erasure(chat, erasure);
                self.core.report_change(re, PeopleNotice::Erased(chat));
            }
        }
    }

    /// Deletes what the user has deleted on another computer. That one repeats it at each meeting.
    pub(super) fn follow_erasure(&mut self, chat: Chat, erasure: Erasure) {
        let had_messages = self.core.sort_times.has_messages(chat);
        if self.apply_erasure(chat, erasure) && had_messages {
            self.core.report_change(None, PeopleNotice::Erased(chat));
        }
    }

    /// Returns whether the deletion is new here.
    fn apply_erasure(&mut self, chat: Chat, erasure: Erasure) -> bool {
        let mut is_new = false;
        for part in self.parts_of(chat) {
            let core = &mut self.core;
            let known = core.sort_times.erasure(part).unwrap_or_default();
            let erasure = erasure.and(known);
            if erasure == known {
                continue;
            }
            is_new = true;
            // The outbox goes first, because only the deletion makes the store overwrite its free space.
            if let Chat::User(user) = part {
                self.private.erase(core, user, erasure);
            }
            core.sort_times.note_erasure(part, erasure);
            core.append(JournalRecord::Erased(part, erasure));
        }
        is_new
    }

    /// Returns a conversation, and those from before the user accepted the same person's new keys.
    fn parts_of(&self, chat: Chat) -> Vec<Chat> {
        let mut parts = vec![chat];
        for (former, person) in self.core.people.former_names() {
            if Chat::User(person) == chat && self.core.sort_times.has_messages(Chat::User(former)) {
                parts.push(Chat::User(former));
            }
        }
        parts
    }
}
