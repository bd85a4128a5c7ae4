//! An offered file as the user sees it.

use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use serde::Serialize;

use super::file_offer::FileOffer;
use crate::base::chat::Chat;
use crate::{Language, Sentence, sentence};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum FileState {
    /// The user can accept the file, or others can if it is the user's own.
    Offered,
    /// The file is on its way.
    Running,
    /// The file has arrived.
    Complete,
    /// The user does not want the file, or does not offer it any more.
    Cancelled,
    /// The file cannot be read, written or found.
    Failed,
}

/// An offered file with its state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileReport {
    /// The file's number at this node.
    pub number: u32,
    /// The user who offers it.
    pub from: UserName,
    /// The group or the user who gets the offer.
    pub to: Chat,
    /// The file's name, size and hash.
    pub offer: FileOffer,
    pub state: FileState,
    /// The number of bytes that have arrived.
    pub done: u64,
    /// The speed while the file is on its way.
    pub bytes_per_s: Option<u64>,
    /// The user who fetches the file from this node, if the state is about that.
    pub by: Option<UserName>,
    /// The file's place on this node's disk.
    pub path: Option<PathBuf>,
    /// Whether that is the copy in the data directory, and no place that the user has chosen.
    pub is_in_store: bool,
    /// When the file there was last changed, in microseconds since 1970, if it is there. A copy in the data directory has 0.
    pub modified_us: Option<u64>,
    /// The reason for a failure.
    pub why: Option<String>,
    /// Whether the file is on its way, but no node in reach has it. Its author does.
    pub lacks_source: bool,
    /// The member for whose copy the download waits, so that the file crosses a thin link once.
    pub follows: Option<UserName>,
    /// Whether this is the last report: the message is deleted.
    pub is_forgotten: bool,
}

impl FileReport {
    /// Says that the author's node lacks the file.
    pub fn not_offered(&self) -> Sentence {
        sentence!("{author:#} does not offer it at present; you can try again later", author = self.from)
    }

    /// Returns `why` for a reader. It is stored as English text, so the reasons with names or figures are told by their words.
    pub fn reason(&self, language: Language) -> Option<String> {
        let sentence = match self.why.as_deref()? {
            why if language == Language::ENGLISH => return Some(why.to_owned()),
            why if why == self.not_offered().to_string() => self.not_offered(),
            why if why.starts_with("the disk is too full") => sentence!("the disk is full"),
            why => Sentence::words(why),
        };
        Some(sentence.worded(&language))
    }

    /// Whether others can get the file from this node, as far as is known.
    pub fn is_there(&self) -> bool {
        matches!(self.state, FileState::Offered | FileState::Complete) && self.modified_us.is_some()
    }

    /// Whether this computer has offered the file. The user's files from other computers are fetched like any other.
    pub fn is_sent_by(&self, me: UserName) -> bool {
        let is_fetched = self.by.is_none() && matches!(self.state, FileState::Running | FileState::Complete);
        self.from == me && (self.path.is_some() || self.is_in_store) && !is_fetched && !self.is_elsewhere()
    }

    /// Whether the file is on offer, and this computer does not have it.
    pub fn is_elsewhere(&self) -> bool {
        self.by.is_none() && self.state == FileState::Offered && self.modified_us.is_none()
    }

    /// Returns the user for whom a download waits.
    pub fn waits_for(&self) -> Option<UserName> {
        self.lacks_source.then_some(self.from)
    }

    /// Returns the conversation of the offer at this user's node.
    pub fn chat(&self, me: UserName) -> Chat {
        match self.to {
            Chat::User(_) if self.from != me => Chat::User(self.from),
            to => to,
        }
    }

    /// Sets the path of a copy in the data directory. The store has none, because that directory may move.
    pub fn locate(&mut self, kept: &Path) {
        if self.is_in_store {
            self.path = Some(kept.join(self.offer.hash.to_string()));
        }
    }

    /// Notes that the copy in the data directory is gone. The file can be fetched again.
    pub fn lose_copy(&mut self) {
        if self.is_in_store && self.is_there() {
            *self = FileReport::new(self.number, self.from, self.to, self.offer.clone());
        }
    }

    /// Returns a file that has just been offered.
    pub fn new(number: u32, from: UserName, to: Chat, offer: FileOffer) -> FileReport {
        FileReport {
            number,
            from,
            to,
            offer,
            state: FileState::Offered,
            done: 0,
            bytes_per_s: None,
            by: None,
            path: None,
            is_in_store: false,
            modified_us: None,
            why: None,
            lacks_source: false,
            follows: None,
            is_forgotten: false,
        }
    }
}
