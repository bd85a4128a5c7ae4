//! Deletes a conversation for the user alone.
//!
//! 1. The store lists the last message of each run that it has. That becomes the [`Erasure`].
//! 2. The entrance keeps those messages out from now on, and `dropping` removes their copies from memory.
//! 3. The store saves the deletion, and `devices` passes it on to the user's other computers. They begin at step 2.
//! 4. The store removes the messages. Then the user gets the answer.

use decury_model::messages::erasure::{Erasure, ErasureDates, Inventory};
use decury_model::payload::device::SharedChat;
use decury_model::records::journal_record::{ErasedOn, StoreTrouble};
use decury_model::{Chat, Command, ErrorCode, JournalRecord, PeopleNotice, Sentence, sentence};

use super::dropping::Dropped;
use crate::session::Session;
use crate::session::queries::erasures::{AwaitedInventory, Erasing};

impl Session {
    /// Deletes all that this computer has of a conversation, once the user's earlier lines are part of it.
    pub(super) fn erase(&mut self, re: Option<u64>, chat: Chat) {
        if self.is_history_behind(chat) || !self.files.has_offered_all(&self.core) {
            return self.postpone(re, Command::Erase(chat));
        }
        let parts = self.parts_of(chat);
        let sort_time = parts.iter().map(|part| self.core.sort_times.highest_in(*part)).max().unwrap_or(0);
        // These wait for their group itself, which may take days.
        let has_waiting_lines = self.waiting.has_message(chat);
        self.waiting.drop_messages(&mut self.core, chat);
        match chat {
            Chat::Group(group) if self.core.history_of(group).is_none() && has_waiting_lines => {
                self.waiting.save(&mut self.core, self.private.unlocated());
                self.core.report_change(re, PeopleNotice::Erased(chat, ErasedOn::ThisComputer));
            }
            Chat::Group(group) if self.core.history_of(group).is_none() => {
                let text = Sentence::advising(
                    sentence!("you have never been in {group}"),
                    sentence!("put @ before a person's name"),
                );
                self.core.error(re, ErrorCode::NotAMember, text);
            }
            Chat::User(user) if sort_time == 0 => {
                self.core.error(re, ErrorCode::NoSuchUser, sentence!("you have no conversation with {user}"));
            }
            _ => {
                let dates = ErasureDates { sort_time, at: self.core.time_of_day(), heard: None };
                self.take_inventory(Erasing { re, chat, place: ErasedOn::ThisComputer }, dates);
            }
        }
    }

    /// Deletes what the user has deleted on another computer. That one repeats it at each meeting.
    pub(super) fn follow_erasure(&mut self, chat: &SharedChat, erasure: &Erasure) {
        let Some(chat) = self.own_chat(chat) else { return };
        let mut is_new = false;
        for part in self.parts_of(chat) {
            if self.core.intake.erasures.entry(part).or_default().merge(erasure) {
                self.record_erasure(part, erasure.clone(), ErasedOn::AnotherComputer);
                is_new = true;
            }
        }
        if is_new {
            self.erasures
                .await_sweep(&mut self.core, Erasing { re: None, chat, place: ErasedOn::AnotherComputer });
        }
    }

    /// Does the same for a deletion of release 0.6.0. The store finds out which messages that means here.
    pub(crate) fn follow_dated_erasure(&mut self, chat: &SharedChat, dates: ErasureDates) {
        let Some(chat) = self.own_chat(chat) else { return };
        let known = self.core.intake.erasures.get(&chat).map(|known| known.dates).unwrap_or_default();
        // Such a computer also tells back what this one has told it.
        if known.and(dates) != known {
            self.take_inventory(Erasing { re: None, chat, place: ErasedOn::AnotherComputer }, dates);
        }
    }

    fn take_inventory(&mut self, erasing: Erasing, dates: ErasureDates) {
        let parts = self.parts_of(erasing.chat);
        for &part in &parts {
            let is_last = parts.last() == Some(&part);
            self.erasures
                .ask_for_inventory(&mut self.core, AwaitedInventory { erasing, part, is_last, dates });
        }
    }

    pub(super) fn handle_inventory(&mut self, inventory: Result<Inventory, StoreTrouble>) {
        let Some(AwaitedInventory { erasing, part, is_last, dates }) = self.erasures.take_inventory() else {
            return;
        };
        let Inventory { last, heard } = match inventory {
            Ok(inventory) => inventory,
            Err(trouble) => {
                let text = sentence!("your messages in {part} are not deleted, because {trouble}");
                return self.core.error(erasing.re, ErrorCode::StoreUnavailable, text);
            }
        };
        let known = self.core.intake.erasures.entry(part).or_default();
        let erasure = match erasing.place {
            ErasedOn::ThisComputer => Erasure::new(known.rank(&last), ErasureDates { heard, ..dates }, None),
            ErasedOn::AnotherComputer => Erasure::new(known.rank(&last), dates, Some(dates)),
        };
        known.merge(&erasure);
        self.record_erasure(part, erasure, erasing.place);
        if is_last {
            self.erasures.await_sweep(&mut self.core, erasing);
        }
    }

    fn record_erasure(&mut self, chat: Chat, erasure: Erasure, place: ErasedOn) {
        // The records of the other holders go first. Otherwise a crash could leave a deleted letter in the outbox.
        self.drop_texts(chat, Dropped::Erased(&erasure));
        // New messages sort after those that only the other computer had, since other members still show them.
        if erasure.dates.sort_time > self.core.sort_times.highest_in(chat) {
            self.core.sort_times.note_past(chat, erasure.dates.sort_time);
        }
        self.core.append(JournalRecord::Erased(chat, Box::new(erasure), place));
    }

    /// Returns this computer's name for a conversation. It ignores a group that it has never been in.
    fn own_chat(&mut self, chat: &SharedChat) -> Option<Chat> {
        match *chat {
            SharedChat::Group(ref identity) => self.core.find_history(identity).map(Chat::Group),
            SharedChat::Private(name, key) => {
                self.core.update_people(|people| people.know(name, key));
                Some(Chat::User(self.core.people.name_of(name, key)))
            }
        }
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
