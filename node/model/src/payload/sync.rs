//! The private messages with which a node fetches what another one has stored (`docs/internals/sync.md`).

use bytes::Bytes;
use decury::base::id::{GroupId, MemberId, MessageId, UserName, ViewId};
use decury::base::limits::{MEMBERS_MAX, PAYLOAD_MAX};
use decury::base::list::List;
use decury::identity::{Author, AuthorProof, MessageHash, UserKey};
use serde::{Deserialize, Deserializer, Serialize};

use super::kind::SYNC;
use super::{decode_kind, encode_kind};
use crate::Login;
use crate::groups::roster::{ROSTER_ENTRIES, RosterEntry};
use crate::messages::rows::MessageRange;
use crate::messages::times;

/// The number of parts in an answer.
pub const PARTS_MAX: usize = 64;
/// The most messages that a query may want in each part.
pub const PART_SIZE_MAX: u32 = 4_096;
/// The number of messages in a list.
pub const LISTED_MAX: usize = 4_096;
/// The number of ranges in an answer about what is read.
pub const READ_RANGES_MAX: usize = 128;
/// The number of messages that one query asks for.
pub const ASKED_MAX: usize = 1_024;
/// The most bytes of messages after which an answer begins no further run.
pub const PAGE_BYTES: u32 = 128 << 10;
/// The number of messages under one signature that travel together.
pub const RUN_MAX: usize = 2_048;
/// The most bytes that those may have.
pub const RUN_BYTES: usize = 256 << 10;
/// The bytes of an encoded answer.
pub const ANSWER_BYTES: usize = 512 << 10;
/// The bytes of each piece in which an answer travels.
pub const PIECE_BYTES: usize = 16 << 10;

/// A conversation as both nodes name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scope {
    /// A group, in a view that both nodes are in.
    Group(GroupId, ViewId),
    /// The private messages between the two users.
    Private,
    /// A group, between two computers of one user.
    OwnGroup(GroupId),
    /// Between those, the private messages with the user who has this login name and key.
    OwnPrivate(Login, UserKey),
}

impl Scope {
    /// Whether both nodes belong to one user.
    pub fn is_own(self) -> bool {
        matches!(self, Scope::OwnGroup(_) | Scope::OwnPrivate(..))
    }
}

/// What a node has more to give of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct News {
    /// The lowest sort time.
    pub from: u64,
    /// Whether all of it has just been written, so that it should be fetched at once.
    pub is_live: bool,
}

impl News {
    /// The news that no message is new, but that one is read or confirmed.
    pub const ABOUT_STATES: News = News { from: u64::MAX, is_live: true };

    /// Returns the news that messages from this sort time on have changed.
    pub fn since(from: u64) -> News {
        News { from, is_live: false }
    }

    /// Returns news that covers both.
    pub fn and(self, other: News) -> News {
        News { from: self.from.min(other.from), is_live: self.is_live && other.is_live }
    }
}

/// A private message of sync.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SyncNote {
    /// A query, with the number that the pieces of its answer repeat.
    Ask(u32, Scope, Query),
    /// The next bytes of an encoded [`Answer`], and whether they are the last.
    Piece(u32, Bytes, bool),
    /// The sender has more to give.
    Changed(Scope, News),
    /// The sender's user leaves this group for good.
    Leaving(GroupId),
}

/// The sort times from `from` up to, but without, `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The first sort time.
    pub from: u64,
    /// The first sort time after the span.
    pub to: u64,
}

impl Span {
    /// A [`Query::List`] of this span asks for the last pin, its message and that one's edit. Earlier releases list nothing.
    pub const PINNED: Span = Span { from: 0, to: 0 };

    /// Whether it contains no time.
    pub fn is_empty(self) -> bool {
        self.from >= self.to
    }

    /// Whether it contains this time.
    pub fn contains(self, time: u64) -> bool {
        (self.from..self.to).contains(&time)
    }
}

/// What a node wants to know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// The group's roster.
    Roster,
    /// How far the user has read. Only the user's own nodes learn that.
    Read,
    /// The hashes of a span's parts.
    Parts {
        span: Span,
        /// The number of messages in a part.
        size: u32,
    },
    /// The latest messages of a span, without their contents.
    List {
        span: Span,
        /// Their number.
        limit: u32,
    },
    /// Whole messages.
    Messages {
        /// Their ids, in rising order.
        ids: List<MessageId, ASKED_MAX>,
        /// The size that the answer should have.
        bytes: u32,
        /// What is wanted of them.
        wish: Wish,
    },
    /// The messages that the latest withdrawals of a span erase, each with its withdrawal's sort time. No floor limits that.
    Withdrawn {
        span: Span,
        /// Their number.
        limit: u32,
    },
}

/// What a node wants of the messages that it names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wish {
    /// It lacks them.
    Copies,
    /// It has unproven copies.
    Proofs,
    /// It has them although they are below its floor or its horizon, and wants to erase those that are withdrawn.
    Withdrawals,
}

/// The answer to a [`Query`]. Parts and lists begin with the latest messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The source cannot answer now.
    Later,
    /// The source has nothing for the asker.
    Nothing,
    Roster {
        /// The other users.
        entries: List<(UserKey, RosterEntry), ROSTER_ENTRIES>,
        /// Whether the source's user will not return after this run.
        is_guest: bool,
    },
    /// The user has read the messages up to this sort time, and those in the ranges.
    Read(
        u64,
        #[serde(deserialize_with = "if_present", skip_serializing_if = "<[_]>::is_empty")]
        List<MessageRange, READ_RANGES_MAX>,
    ),
    /// Adjacent parts.
    Parts {
        parts: List<Part, PARTS_MAX>,
        /// Whether the span has earlier messages.
        has_more: bool,
    },
    List {
        listed: List<Listed, LISTED_MAX>,
        /// Whether the span has earlier ones.
        has_more: bool,
    },
    /// Whole messages.
    Messages {
        /// The number of ids that are answered, counted from the first.
        done: u32,
        /// Those that the source gives, with the others under their signatures.
        runs: List<Run, ASKED_MAX>,
    },
    /// Whole private messages, for another computer of the user.
    KeyedMessages {
        /// The number of ids that are answered, counted from the first.
        done: u32,
        /// Those that the source gives.
        runs: List<(Run, Exchange), ASKED_MAX>,
    },
}

/// Reads a field with which an answer need not end.
fn if_present<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(from: D) -> Result<T, D::Error> {
    Ok(T::deserialize(from).unwrap_or_default())
}

/// What only the user's own computers know about a private message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchange {
    /// The other person's key, if it is known.
    pub correspondent: Option<UserKey>,
    /// Whether the user has written it, and its receiver has not confirmed it.
    pub is_unconfirmed: bool,
}

/// The messages from a sort time up to the next part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The first sort time.
    pub from: u64,
    /// The number of messages.
    pub count: u32,
    /// A hash that differs if the messages do.
    pub hash: PartDigest,
}

/// The hash of a [`Part`].
pub type PartDigest = [u8; 16];

/// A message without its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    pub id: MessageId,
    pub sort_time: u64,
    /// Its time of writing.
    pub written: Option<u64>,
}

impl Listed {
    /// Returns the times that this copy gets from another store's, if they are others.
    ///
    /// No member can move a message before its time of writing, or else before that member's own floor.
    pub fn moved_by(self, theirs: Listed, floor: u64) -> Option<Listed> {
        let written = self.written.or(theirs.written.filter(|written| *written >= floor));
        let offered = times::believed(theirs.sort_time, written.or(Some(floor)));
        // A time that was only guessed may have been too low.
        let sort_time = if written == self.written { offered.min(self.sort_time) } else { offered };
        Some(Listed { id: self.id, sort_time, written }).filter(|moved| *moved != self)
    }
}

/// Successive messages of one sender.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// The sender's membership.
    pub sender: MemberId,
    /// The count of the first one.
    pub first: u64,
    /// The sender's login name.
    pub name: UserName,
    /// The key by which the source knows that name, unless the proof has it.
    pub key: Option<UserKey>,
    /// The signature under the last one.
    pub proof: Option<AuthorProof>,
    /// Whether the source has them all as proven. Only the user's own nodes believe that.
    pub is_proven: bool,
    pub rows: List<RunRow, RUN_MAX>,
}

/// A message in a [`Run`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunRow {
    /// Its place in the conversation.
    pub sort_time: u64,
    /// When its author wrote it, in microseconds since 1970.
    pub written: Option<u64>,
    pub clock: List<(UserName, u64), MEMBERS_MAX>,
    pub payload: Bytes,
}

impl RunRow {
    /// Returns an upper bound of the encoded size.
    pub fn weight(&self) -> usize {
        25 + self.payload.len() + self.clock.iter().map(|(name, _)| 11 + name.as_str().len()).sum::<usize>()
    }
}

impl Run {
    /// Creates a run without messages.
    pub fn new(sender: MemberId, first: u64, name: UserName) -> Run {
        Run { sender, first, name, key: None, proof: None, is_proven: true, rows: List::new() }
    }

    /// Returns an upper bound of the encoded size.
    pub fn weight(&self) -> usize {
        130 + self.name.as_str().len() + self.rows.iter().map(RunRow::weight).sum::<usize>()
    }

    /// Whether a sender can have written these messages.
    fn is_valid(&self) -> bool {
        self.first > 0 && self.rows.iter().all(|row| (1..=PAYLOAD_MAX).contains(&row.payload.len()))
    }

    /// Returns the ids of the messages.
    pub fn ids(&self) -> impl Iterator<Item = MessageId> + use<> {
        let sender = self.sender;
        (self.first..=u64::MAX).take(self.rows.len()).map(move |count| MessageId { sender, count })
    }

    /// Returns the author's key, as far as the source says.
    pub fn author(&self) -> Option<UserKey> {
        self.proof.map(|proof| proof.author).or(self.key)
    }

    /// Whether the proof is for exactly these messages, in a group with one of these ids.
    pub fn is_signed(&self, lineage: &[GroupId]) -> bool {
        let Some(proof) = self.proof.filter(|proof| usize::from(proof.messages) == self.rows.len()) else {
            return false;
        };
        lineage.iter().any(|&group| {
            let mut hash =
                MessageHash::new(&Author { group, member: self.sender, name: self.name }, self.first);
            for row in &self.rows {
                hash.add(&row.payload);
            }
            hash.is_signed(&proof)
        })
    }
}

impl SyncNote {
    /// Encodes the note as a private message.
    pub fn encode(&self) -> Bytes {
        encode_kind(SYNC, self)
    }

    /// Decodes a private message, if it is a valid note of sync.
    pub fn decode(payload: &[u8]) -> Option<SyncNote> {
        decode_kind(SYNC, payload)
    }
}

impl Answer {
    pub fn encode(&self) -> Bytes {
        // Encoding into memory cannot fail.
        postcard::to_stdvec(self).unwrap_or_default().into()
    }

    /// Decodes the pieces of an answer.
    pub fn decode(bytes: &[u8]) -> Option<Answer> {
        let answer = postcard::from_bytes(bytes).ok()?;
        let is_valid = match &answer {
            Answer::Messages { runs, .. } => runs.iter().all(Run::is_valid),
            Answer::KeyedMessages { runs, .. } => runs.iter().all(|(run, _)| run.is_valid()),
            _ => true,
        };
        is_valid.then_some(answer)
    }
}
