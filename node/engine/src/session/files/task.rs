//! The tasks that a session has for the disk with other files than its own, and the answers, as plain data.

use std::path::PathBuf;

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury_model::records::files::{Content, FileCopy, Shelf, Surplus};
use decury_model::{FileHash, FileOffer, Shape};

use super::packet::{OfferTag, PieceRequest};

/// A node that wants pieces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asker {
    pub(super) node: Incarnation,
    pub(crate) request: PieceRequest,
    pub(super) tag: Option<OfferTag>,
}

/// Names one piece of work on the disk, from its task to its last answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Job(u64);

impl Job {
    /// Counts on, and returns the new name.
    pub(super) fn next(&mut self) -> Job {
        self.0 += 1;
        *self
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileTask {
    /// Read the size and the hash of a file that the user wants to offer. [`FileReply::Described`] answers it.
    Describe {
        job: Job,
        path: PathBuf,
        /// The folder of uploads. A file that is no upload is copied there first.
        uploads: PathBuf,
        /// Whether it may tell where it was taken.
        is_original: bool,
    },
    /// Read pieces that a node wants. [`FileReply::Read`] answers it.
    Read {
        place: FilePlace,
        /// The node and its request, which determines the range to read.
        asker: Asker,
    },
    /// Find out whether a place has this content. [`FileReply::Checked`] answers it.
    Check {
        hash: FileHash,
        place: FilePlace,
        /// A file that was last changed at this time is known to have it.
        sound_at: Option<u64>,
    },
    /// Begin to write a file, or continue one that an earlier attempt has begun. [`FileReply::Begun`] answers it.
    Begin {
        job: Job,
        /// Where it goes.
        target: Target,
        /// The file's name, size and hash.
        offer: FileOffer,
        /// A file on this computer that has its content.
        source: Option<PathBuf>,
    },
    /// Write the next part of a file. [`FileReply::Written`] answers it.
    Write {
        job: Job,
        /// The position of its first byte.
        at: u64,
        bytes: Bytes,
    },
    /// Move a file within the data directory to the kept ones, unless it is there. [`FileReply::Kept`] answers it.
    Keep {
        job: Job,
        hash: FileHash,
        /// Its present place.
        from: PathBuf,
        /// Its place among the kept ones.
        to: PathBuf,
    },
    /// Delete the copies of a hash. [`FileReply::Removed`] answers it, unless the reason is that the file is kept now.
    Remove { folders: Vec<(Shelf, PathBuf)>, copy: Surplus },
    /// List the copies, and delete incomplete ones. [`FileReply::Listed`] answers it.
    List {
        /// The folder of each shelf.
        folders: Vec<(Shelf, PathBuf)>,
        /// The files whose downloads continue.
        running: Vec<FileHash>,
    },
    /// Check the hash of a complete file, and give it its name. [`FileReply::Finished`] answers it.
    Finish(Job),
    /// Stop writing a file, and leave what has arrived for a later attempt.
    Close(Job),
    /// Stop writing a file, and delete what has arrived.
    Discard(Job),
    /// Delete what earlier attempts have left of a file.
    DiscardParts { target: Target, offer: FileOffer },
}

/// A place at which a file is expected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilePlace {
    pub path: PathBuf,
    pub bytes: u64,
    /// The time of its last change, in microseconds since 1970. No one edits a copy in the data directory, so that has none.
    pub modified_us: Option<u64>,
}

impl FilePlace {
    /// Returns the places at which the user has saved a file.
    pub(super) fn saved(content: &Content) -> impl Iterator<Item = FilePlace> {
        let saved = content
            .offers
            .iter()
            .map(|offer| &offer.file)
            .filter(|file| file.is_there() && !file.is_in_store);
        saved.filter_map(|file| {
            Some(FilePlace {
                path: file.path.clone()?,
                bytes: file.offer.bytes,
                modified_us: file.modified_us,
            })
        })
    }

    pub(super) fn is_in_store(&self) -> bool {
        self.modified_us.is_none()
    }
}

/// The room that a copy must leave on the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Margin {
    /// The spare room.
    Spare,
    /// Twice that, so that a file which comes unasked leaves room for messages.
    Double,
    /// Only writing finds out whether it fits.
    Unchecked,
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
        margin: Margin,
    },
}

/// The reason why a file cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unread {
    /// Nothing has its path. A disk that is unplugged may come back.
    Missing,
    /// Its size, its time or its content is another one.
    Changed,
    /// The system has refused.
    Refused,
}

/// A file that a user wants to offer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundFile {
    /// The file's name, size and hash.
    pub offer: FileOffer,
    /// Its place in the data directory.
    pub upload: PathBuf,
    /// Its size on a screen, if it is a picture.
    pub shape: Option<Shape>,
}

/// An answer to a [`FileTask`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileReply {
    /// The file as it can be offered.
    Described {
        job: Job,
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
    /// A place has been checked.
    Checked {
        hash: FileHash,
        place: FilePlace,
        /// When the file there was last changed, if it is sound.
        result: Result<u64, Unread>,
    },
    /// The file is among the kept ones.
    Kept {
        job: Job,
        /// The copy, or the reason why there is none.
        copy: Result<FileCopy, String>,
        /// Whether it has not replaced one.
        is_new: bool,
    },
    /// A copy is deleted, or else stays until the next start.
    Removed { copy: Surplus, is_gone: bool },
    /// The copies, sorted by hash, unless a folder cannot be read.
    Listed(Option<Vec<FileCopy>>),
    /// The file can be written.
    Begun {
        job: Job,
        /// The directory or the new file to write, from the root directory on.
        path: PathBuf,
        /// The bytes that are there: from an earlier attempt, or from a source on this computer.
        done: u64,
    },
    /// A part of the file is written.
    Written {
        job: Job,
        /// The bytes that are there now.
        done: u64,
    },
    /// The file is complete and has the expected content.
    Finished {
        job: Job,
        path: PathBuf,
        /// When it was last changed, in microseconds since 1970.
        modified_us: u64,
        /// The copy, if that place is in the data directory.
        copy: Option<FileCopy>,
    },
    /// The file was complete, but had another content. It is deleted.
    Spoiled(Job),
    /// The file cannot be written.
    Failed {
        job: Job,
        /// The reason, for the user.
        why: String,
        /// The bytes that the disk lacks, if that is the reason.
        lacking: u64,
    },
}
