//! An offered file as the user sees it.

use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use serde::Serialize;

use super::file_offer::FileOffer;
use crate::base::chat::Chat;

/// The state of a file.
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
    /// The state.
    pub state: FileState,
    /// The number of bytes that have arrived.
    pub done: u64,
    /// The speed while the file is on its way.
    pub bytes_per_s: Option<u64>,
    /// The user who fetches the file from this node, if the state is about that.
    pub by: Option<UserName>,
    /// The file's place on this node's disk.
    pub path: Option<PathBuf>,
    /// When the file there was last changed, in microseconds since 1970. Others get it only if this is still so, and not at
    /// all without it.
    pub modified_us: Option<u64>,
    /// The reason for a failure.
    pub why: Option<String>,
    /// Whether the file is on its way, but no node in reach has it. Its author does.
    pub lacks_source: bool,
    /// Whether this is the last report: the offer is withdrawn, or has made room for newer ones.
    pub is_forgotten: bool,
}

impl FileReport {
    /// Whether others can get the file from this node, as far as is known.
    pub fn is_there(&self) -> bool {
        matches!(self.state, FileState::Offered | FileState::Complete) && self.modified_us.is_some()
    }

    /// Whether this computer has offered the file. The user's files from other computers are fetched like any other.
    pub fn is_sent_by(&self, me: UserName) -> bool {
        let is_fetched = self.by.is_none() && matches!(self.state, FileState::Running | FileState::Complete);
        self.from == me && self.path.is_some() && !is_fetched && !self.is_elsewhere()
    }

    /// Whether the file is on offer, and this computer does not have it.
    pub fn is_elsewhere(&self) -> bool {
        self.by.is_none() && self.state == FileState::Offered && self.modified_us.is_none()
    }

    /// Returns the user for whom a download waits.
    pub fn waits_for(&self) -> Option<UserName> {
        self.lacks_source.then_some(self.from)
    }

    /// Whether others can get the file from this place on this node's disk.
    pub fn is_offered_at(&self, path: &Path) -> bool {
        self.is_there() && self.path.as_deref() == Some(path)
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
            modified_us: None,
            why: None,
            lacks_source: false,
            is_forgotten: false,
        }
    }
}
