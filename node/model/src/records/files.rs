//! The store's offers and copies of files.
//!
//! An *offer* belongs to a message, and has a number and a state. A *copy* belongs to a hash, and serves all offers with that hash.

use std::collections::BTreeSet;
use std::path::PathBuf;

use decury::base::id::{GroupName, MessageId, UserName};
use serde::Serialize;

use crate::{Chat, FileHash, FileReport};

/// The number of offers in a list.
pub const LISTED_MAX: usize = 1_000;
/// The size up to which a file is small. The cache takes larger ones only if they come quickly.
pub const SMALL_MAX: u64 = 8_000_000;

/// The folder of the data directory in which a copy lies, under the name of its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shelf {
    /// Other people's files that the user has not opened.
    Cache,
    /// The opened ones, and the user's own. A backup has these.
    Kept,
}

/// A copy in the data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileCopy {
    /// The hash of its content.
    pub hash: FileHash,
    /// Its true size. An offer may claim another.
    pub bytes: u64,
    pub shelf: Shelf,
}

/// The reason why a copy goes. A missing record is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Removal {
    /// The store has a record that someone has deleted it.
    Deleted,
    /// It is another person's file, and makes room.
    Room,
    /// The same file is among the kept ones now.
    Kept,
}

/// A copy that must go, if it is there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Surplus {
    pub hash: FileHash,
    /// The bytes that it frees, as far as the store knows.
    pub bytes: u64,
    pub why: Removal,
}

/// A change of offers or copies. Other people's offers come with their messages, and all go with them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileRecord {
    /// The user offers a file. Its message follows.
    Offered(Box<FileReport>),
    /// An offer has this state.
    State(Box<FileReport>),
    /// The bytes of the offer with this number have come from another node.
    Fetched(u32),
    /// The user's offer with this number no longer depends on this computer: another node has its file, or it is withdrawn.
    Shared(u32),
    /// A copy has arrived on its shelf.
    Copy(FileCopy),
    /// A page reads the kept copy with this hash once more.
    Read(FileHash),
    /// A copy is no longer there.
    CopyGone(FileHash, Shelf),
    /// The copy with this hash has another content. It stays until a good one replaces it.
    Damaged(FileHash),
    /// The disk has deleted this [`Surplus`].
    Removed(FileHash),
    /// The offer for which this copy was made has been refused.
    Refused(FileHash),
    /// The user deletes the kept files that have no offer.
    StraysDeleted,
    /// The data directory has these copies, and no others. They are sorted by hash.
    Found(Vec<FileCopy>),
    /// A new computer has told its user that it has her files.
    OwnFilesCopied,
}

/// A question about offers or copies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileQuery {
    /// Which offers are these?
    Offers(OfferChoice),
    /// Who may get the file with this hash, and where is it?
    Content(FileHash),
    /// Which files should be fetched unasked?
    Wanted(Box<Wishes>),
    /// Which copies must go?
    Surplus(RoomLimits),
}

/// Some offers. Those of the users in a list are left out.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OfferChoice {
    /// The one with this number.
    Number(u32),
    OfMessage(Chat, MessageId),
    /// The last one from another user, or else the user's last whose file is elsewhere.
    Last,
    /// The latest [`LISTED_MAX`], the oldest first.
    Latest(Vec<UserName>),
}

/// The answer to a [`FileQuery`] of the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileAnswer {
    Offers(Vec<FileReport>),
    /// What is known about the hash.
    Content(Content),
    /// The next ones, the latest first. There are no more if this is empty.
    Wanted(Vec<WantedFile>),
    /// The next ones, and the room that all take at present.
    Surplus(Vec<Surplus>, FileRoom),
}

/// What a computer knows about one hash.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    /// Its offers. Of those that differ only in their numbers, it has the latest.
    pub offers: Vec<KnownOffer>,
    /// The copy in the data directory.
    pub copy: Option<FileCopy>,
    /// Whether that has proved to have another content.
    pub is_damaged: bool,
}

/// An offer, as far as serving it is concerned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownOffer {
    pub file: FileReport,
    /// Whether its bytes are known to have come from its conversation or its author.
    ///
    /// Otherwise Eve could get a private file by offering its hash in a group, and then asking for it.
    pub is_genuine: bool,
}

/// The files that are fetched unasked, in the order in which that happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileClass {
    /// Other people's, up to [`SMALL_MAX`].
    Small,
    /// The user's own.
    Own,
    /// The rest.
    Large,
}

/// The place of an offer in the order of time.
pub type OfferPlace = (u64, u32);

/// A search for files to fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wishes {
    pub class: FileClass,
    /// The offers up to this number are left out.
    pub above: u32,
    /// The place at which an earlier answer has ended.
    pub before: Option<OfferPlace>,
    /// The size of the cache.
    pub limit: u64,
    /// The people whose files the cache takes.
    pub company: Company,
}

/// The people whose files the cache takes. A stranger must not be able to fill the disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Company {
    /// All members of these groups.
    pub groups: BTreeSet<GroupName>,
    /// These users, in private.
    pub users: BTreeSet<UserName>,
    /// But never these.
    pub blocked: Vec<UserName>,
}

impl Company {
    /// Whether an offer is from these people.
    pub fn has(&self, file: &FileReport) -> bool {
        let is_member = match file.to {
            Chat::Group(group) => self.groups.contains(&group),
            Chat::User(_) => self.users.contains(&file.from),
        };
        is_member && !self.blocked.contains(&file.from)
    }
}

/// A file to fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WantedFile {
    /// Its offer.
    pub file: FileReport,
    pub place: OfferPlace,
    /// The copy that is there already: for another offer, on the wrong shelf, or damaged.
    pub copy: Option<FileCopy>,
}

/// The room that copies may take, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RoomLimits {
    /// For those in the cache. Large ones get half of it.
    pub cache: Option<u64>,
    /// What the disk lacks for the next file.
    pub lacking: u64,
}

/// The bytes that the copies take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct FileRoom {
    /// The user's own files.
    pub own: u64,
    /// Other people's that the user has opened.
    pub opened: u64,
    /// Other people's that the user has not opened.
    pub unopened: u64,
    /// Kept files whose messages this store does not know, because it is older than they are.
    pub stray: u64,
}

/// What only the server of a page needs to know about copies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyNews {
    /// They take this room now.
    Room(FileRoom),
    /// The kept copy with this hash is gone, so its offers are no longer complete.
    Gone(FileHash),
    /// The file with this number is at this path, or not here.
    Place(u32, Option<PathBuf>),
}
