//! Gives each offer of a file its number, at the moment at which its message goes to the store.

use decury::base::id::{MessageId, UserName};
use decury::base::recent::Recent;
use decury::endpoint::StoredMessage;
use decury_model::records::files::FileRecord;
use decury_model::{Chat, FileOffer, FileReport, FileState, JournalRecord, Restored, payload};

/// The number of offers whose messages may wait for their events. Those of blocked users never get one.
const UNSHOWN_MAX: usize = 4_096;

#[derive(Clone, Debug)]
pub(crate) struct OfferNumbers {
    me: UserName,
    last: u32,
    /// The last number of the former runs.
    restored: u32,
    /// The user's offers whose messages have not come. They have had their numbers since the command.
    unsent: Vec<FileReport>,
    /// The other offers, until their messages are reported.
    unshown: Recent<(Chat, MessageId), u32>,
}

impl OfferNumbers {
    pub(super) fn new(me: UserName, restored: &mut Restored) -> OfferNumbers {
        let (last, unsent) = (restored.last_file, std::mem::take(&mut restored.unsent_files));
        OfferNumbers { me, last, restored: last, unsent, unshown: Recent::new(UNSHOWN_MAX) }
    }

    pub(crate) fn next(&mut self) -> u32 {
        self.last += 1;
        self.last
    }

    pub(crate) fn last(&self) -> u32 {
        self.last
    }

    pub(crate) fn unsent(&self) -> &[FileReport] {
        &self.unsent
    }

    /// Returns the number of the offer that a message makes, if it makes one.
    pub(super) fn of_message(&mut self, chat: Chat, message: &StoredMessage) -> Option<u32> {
        let offer = payload::offer(chat, &message.payload)?;
        if message.from == self.me
            && let Some(number) = self.take_unsent(chat, &offer)
        {
            return Some(number);
        }
        // The store takes only the first of two routes.
        if let Some(&number) = self.unshown.get(&(chat, message.id)) {
            return Some(number);
        }
        let number = self.next();
        self.unshown.insert((chat, message.id), number);
        Some(number)
    }

    /// The message of a former run's offer may never come, so it must not take the place of a new one.
    fn take_unsent(&mut self, chat: Chat, offer: &FileOffer) -> Option<u32> {
        let fitting = self.unsent.iter().enumerate().filter(|(_, file)| file.offer == *offer);
        let (place, _) = fitting
            .filter(|(_, file)| file.to == chat || (file.to.user().is_some() && chat.user().is_some()))
            .min_by_key(|(_, file)| (file.to != chat, file.number <= self.restored, file.number))?;
        Some(self.unsent.remove(place).number)
    }

    /// Returns the number of an offer whose message is reported now, unless the user knows it.
    pub(crate) fn take_unshown(&mut self, chat: Chat, id: MessageId) -> Option<u32> {
        self.unshown.remove(&(chat, id))
    }

    /// Forgets an offer that has gone. Returns whether the user has heard of it.
    pub(crate) fn forget(&mut self, number: u32) -> bool {
        self.unsent.retain(|file| file.number != number);
        let message = self.unshown.iter().find(|(_, its)| **its == number).map(|(message, _)| *message);
        message.and_then(|message| self.unshown.remove(&message)).is_none()
    }

    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match record {
            JournalRecord::File(FileRecord::Offered(file)) => self.unsent.push(FileReport::clone(file)),
            JournalRecord::File(FileRecord::State(file)) => {
                let Some(place) = self.unsent.iter().position(|it| it.number == file.number) else { return };
                if file.state == FileState::Failed {
                    self.unsent.remove(place);
                } else {
                    self.unsent[place] = FileReport::clone(file);
                }
            }
            _ => {}
        }
    }
}
