//! The tasks that a session has for the disk with other files than its own, and the answers, as plain data.

use std::path::PathBuf;

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury_model::records::files::{FileCopy, Shelf};
use decury_model::{FileHash, FileOffer, Shape};

use super::packet::{OfferTag, PieceRequest};

/// A node that wants pieces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asker {
    pub(super) node: Incarnation,
    pub(crate) request: PieceRequest,
    pub(super) tag: Option<OfferTag>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileTask {
    /// Read the size and the hash of a file that the user wants to offer. [`FileReply::Described`] answers it.
    Describe { number: u32, path: PathBuf },
    /// Read pieces that a node wants. [`FileReply::Read`] answers it.
    Read {
        place: FilePlace,
        /// The node and its request, which determines the range to read.
        asker: Asker,
    },
    /// Begin to write a file, or continue one that an earlier attempt has begun. [`FileReply::Begun`] answers it.
    Begin {
        number: u32,
        /// Where it goes.
        target: Target,
        /// The file's name, size and hash.
        offer: FileOffer,
        /// The places on this computer from which it may be copied.
        sources: Vec<FilePlace>,
    },
    /// Look whether a file is at one of these places. [`FileReply::Found`] answers it.
    Find { number: u32, places: Vec<FilePlace> },
    /// Write the next part of a file. [`FileReply::Written`] answers it.
    Write {
        number: u32,
        /// The position of its first byte.
        at: u64,
        bytes: Bytes,
    },
    /// Move a file within the data directory to the kept ones, unless it is there. [`FileReply::Kept`] answers it.
    Keep {
        number: u32,
        hash: FileHash,
        /// Its present place.
        from: PathBuf,
        /// Its place among the kept ones.
        to: PathBuf,
    },
    /// Delete the copy at this place, if there is one. It is damaged, or a kept one has taken its place.
    Remove(PathBuf),
    /// Delete a copy in the data directory. [`FileReply::Deleted`] answers it.
    Delete { copy: FileCopy, path: PathBuf },
    /// List the copies, and delete incomplete ones. [`FileReply::Listed`] answers it.
    List {
        /// The folder of each shelf.
        folders: Vec<(Shelf, PathBuf)>,
        /// The files whose downloads continue.
        running: Vec<FileHash>,
    },
    /// Check the hash of a complete file, and give it its name. [`FileReply::Finished`] answers it.
    Finish { number: u32 },
    /// Delete what has arrived of a file.
    Discard {
        number: u32,
        /// Where it was to go, and its offer, if an earlier attempt may have left a part.
        part: Option<(Target, FileOffer)>,
    },
}

/// A place at which a file is expected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilePlace {
    pub path: PathBuf,
    pub bytes: u64,
    /// The time of its last change, in microseconds since 1970. No one edits a copy in the data directory, so that has none.
    pub modified_us: Option<u64>,
}

/// The place of a file that arrives.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// One that the user has chosen.
    User {
        /// The directory or the new file, if the user has named any.
        path: Option<PathBuf>,
        /// The place of an attempt that has failed. If it is another one, the incomplete file there is deleted.
        former: Option<PathBuf>,
    },
    /// A shelf in the data directory.
    Store {
        shelf: Shelf,
        /// The copy's place there.
        path: PathBuf,
        /// The bytes that must stay free on the disk.
        spare: u64,
    },
}

/// The reason why a file cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unread {
    /// Nothing has its path. A disk that is unplugged may come back.
    Missing,
    /// Its size or its time is another one.
    Changed,
    /// The system has refused.
    Refused,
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
        number: u32,
        /// The file, from the root directory on.
        path: PathBuf,
        /// The file, or the reason why it cannot be read.
        found: Result<FoundFile, String>,
    },
    /// A part of an offered file.
    Read {
        place: FilePlace,
        /// The node that wants it.
        asker: Asker,
        bytes: Result<Bytes, Unread>,
    },
    /// The places have been looked at.
    Found {
        number: u32,
        /// Whether the file is at one of them.
        is_there: bool,
    },
    /// The file is among the kept ones.
    Kept {
        number: u32,
        /// The copy, or the reason why there is none.
        copy: Result<FileCopy, String>,
    },
    /// A copy is deleted, or stays until the next start.
    Deleted(FileCopy),
    /// The copies, sorted by hash, unless a folder cannot be read.
    Listed(Option<Vec<FileCopy>>),
    /// The file can be written.
    Begun {
        number: u32,
        /// The directory or the new file to write, from the root directory on.
        path: PathBuf,
        /// The bytes that are there: from an earlier attempt, or from a source on this computer.
        done: u64,
    },
    /// A part of the file is written.
    Written {
        number: u32,
        /// The bytes that are there now.
        done: u64,
    },
    /// The file is complete and has the expected content.
    Finished {
        number: u32,
        path: PathBuf,
        /// When it was last changed, in microseconds since 1970.
        modified_us: u64,
        /// The copy, if that place is in the data directory.
        copy: Option<FileCopy>,
    },
    /// The file was complete, but had another content. It is deleted.
    Spoiled { number: u32 },
    /// The file cannot be written.
    Failed {
        number: u32,
        /// The reason, for the user.
        why: String,
        /// The bytes that the disk lacks, if that is the reason.
        lacking: u64,
    },
}
