//! The tasks that a session has for the disk with other files than its own, and the answers, as plain data.

use std::path::PathBuf;

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury_model::{FileOffer, Shape};

use super::packet::PieceRequest;

/// A task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileTask {
    /// Read the size and the hash of a file that the user wants to offer. [`FileReply::Described`] answers it.
    Describe {
        /// The file's number.
        number: u32,
        /// The file.
        path: PathBuf,
    },
    /// Read pieces that a node wants. [`FileReply::Read`] answers it.
    Read {
        /// The file's number.
        number: u32,
        /// The file.
        path: PathBuf,
        /// The expected size.
        bytes: u64,
        /// The expected time of its last change, in microseconds since 1970.
        modified_us: u64,
        /// The node.
        to: Incarnation,
        /// The wanted pieces, which determine the range to read.
        request: PieceRequest,
    },
    /// Begin to write a file, or continue one that an earlier attempt has begun. [`FileReply::Begun`] answers it.
    Begin {
        /// The file's number.
        number: u32,
        /// The directory or the new file that the user has named, if any.
        path: Option<PathBuf>,
        /// The place of an attempt that has failed. If it is another one, the incomplete file there is deleted.
        former: Option<PathBuf>,
        /// The file's name, size and hash.
        offer: FileOffer,
    },
    /// Write the next part of a file. [`FileReply::Written`] answers it.
    Write {
        /// The file's number.
        number: u32,
        /// The position of its first byte.
        at: u64,
        /// The content.
        bytes: Bytes,
    },
    /// Write as much of a file as a copy in the cache has. [`FileReply::Written`] answers it.
    Copy {
        /// The file's number.
        number: u32,
        /// The copy.
        from: PathBuf,
    },
    /// Delete a copy in the cache.
    Delete {
        /// The copy.
        path: PathBuf,
    },
    /// Check the hash of a complete file, and give it its name. [`FileReply::Finished`] answers it.
    Finish {
        /// The file's number.
        number: u32,
    },
    /// Delete a file that is no longer needed, if it is only a copy for the page. The user's own files stay.
    Release {
        /// The file's number.
        number: u32,
        /// The file, or the directory in which it was to arrive.
        path: PathBuf,
    },
    /// Delete what has arrived of a file.
    Discard {
        /// The file's number.
        number: u32,
        /// The directory or the new file that the user has named, if any.
        path: Option<PathBuf>,
        /// The file's name, size and hash.
        offer: FileOffer,
    },
}

/// A file that a user wants to offer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundFile {
    /// The file's name, size and hash.
    pub offer: FileOffer,
    /// When it was last changed, in microseconds since 1970.
    pub modified_us: u64,
    /// Its size on a screen, if it is a picture.
    pub shape: Option<Shape>,
}

/// An answer to a [`FileTask`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileReply {
    /// The file as it can be offered.
    Described {
        /// The file's number.
        number: u32,
        /// The file, from the root directory on.
        path: PathBuf,
        /// The file, or the reason why it cannot be read.
        found: Result<FoundFile, String>,
    },
    /// A part of an offered file.
    Read {
        /// The file's number.
        number: u32,
        /// The node that wants it.
        to: Incarnation,
        /// The pieces that the node wants.
        request: PieceRequest,
        /// The content. `None` if the file is gone or has changed.
        bytes: Option<Bytes>,
    },
    /// The file can be written.
    Begun {
        /// The file's number.
        number: u32,
        /// The directory or the new file to write, from the root directory on.
        path: PathBuf,
        /// The bytes that are there from an earlier attempt.
        done: u64,
    },
    /// A part of the file is written.
    Written {
        /// The file's number.
        number: u32,
        /// The bytes that are there now.
        done: u64,
    },
    /// The file is complete and has the expected content.
    Finished {
        /// The file's number.
        number: u32,
        /// The file's place.
        path: PathBuf,
        /// When it was last changed, in microseconds since 1970.
        modified_us: u64,
    },
    /// The file cannot be written.
    Failed {
        /// The file's number.
        number: u32,
        /// The reason, for the user.
        why: String,
    },
}

impl FileReply {
    pub(super) fn number(&self) -> u32 {
        match *self {
            FileReply::Described { number, .. }
            | FileReply::Read { number, .. }
            | FileReply::Begun { number, .. }
            | FileReply::Written { number, .. }
            | FileReply::Finished { number, .. }
            | FileReply::Failed { number, .. } => number,
        }
    }
}
