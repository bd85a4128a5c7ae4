//! What sync asks of the store, and what it tells the user.

use std::collections::BTreeSet;

use decury::base::id::{Incarnation, MessageId, UserName};
use decury::identity::UserKey;

use crate::base::chat::Chat;
use crate::payload::sync::{Listed, Part, PartDigest, Query, Span};

/// The most messages that a node names to ask whether they are withdrawn. With more, it asks for a list.
pub const NAMED_MAX: usize = 256;

/// Another node's query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Serving {
    /// The node that asks.
    pub node: Incarnation,
    /// The number that the answer repeats.
    pub number: u32,
    pub chat: Chat,
    /// The lowest sort time that the node may learn of.
    pub floor: u64,
    /// The private messages that the node may learn of. A group has only its floor.
    pub keys: Option<KeyFilter>,
    /// Whether the node belongs to this user.
    pub is_own: bool,
    /// Whether it gets [`Answer::KeyedMessages`](crate::payload::sync::Answer::KeyedMessages).
    pub is_keyed: bool,
    /// What the node asks for.
    pub query: Query,
}

/// Selects private messages by the keys with which they were exchanged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyFilter {
    /// The keys of one person.
    pub keys: BTreeSet<UserKey>,
    /// Whether it also selects the messages that are stored without a key.
    pub has_keyless: bool,
}

/// A request to find out what another store has that this one lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The number that the result repeats.
    pub number: u32,
    pub chat: Chat,
    /// The user of the other store.
    pub source: UserKey,
    /// The lowest sort time that is wanted from the other store.
    pub wanted_from: u64,
    /// What the other store has.
    pub theirs: Theirs,
}

/// What another store has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Theirs {
    /// Adjacent parts.
    Parts {
        /// The sort time before which the first one ends.
        to: u64,
        parts: Vec<Part>,
    },
    /// Single messages.
    List {
        listed: Vec<Listed>,
        /// The floor of the other store's user.
        floor: u64,
        /// Whether that is this user, on another computer.
        is_own: bool,
    },
    /// Perhaps proofs for messages that are unproven here.
    Proofs,
    /// Perhaps withdrawals that a comparison does not show, because they are below a floor or below this store's horizon.
    ///
    /// The result has the latest lines from there, and one more than [`NAMED_MAX`] if there are so many.
    Withdrawals {
        /// The floor that this node's user has there.
        floor: u64,
    },
    /// Withdrawals of these messages.
    Withdrawn(Vec<MessageId>),
    /// Its last pin, and then the pinned message with its edit.
    Pinned(Vec<Listed>),
}

/// The result of a [`Comparison`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Difference {
    /// The sort time below which this store wants nothing.
    pub horizon: u64,
    /// The latest first.
    pub parts: Vec<DifferingPart>,
    /// The messages to ask for, the latest first.
    pub wanted: Vec<MessageId>,
    /// The stored messages that get other times.
    pub moved: Vec<Listed>,
}

/// A span in which two stores differ, and the number of messages that each has there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DifferingPart {
    pub span: Span,
    /// Its hash in the other store.
    pub hash: PartDigest,
    /// The number of messages in the other store.
    pub theirs: u32,
    /// The number of messages in this one.
    pub own: u32,
}

/// How far a sync has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncProgress {
    pub chat: Chat,
    /// The user from whom messages come, unless they come from another computer of this node's user.
    pub source: Option<UserName>,
    /// The number of messages that have come.
    pub count: u32,
    /// An estimate of their final number.
    pub expected: u32,
}
