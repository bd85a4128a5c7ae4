//! What sync asks of the store, and what it tells the user.

use decury::base::id::{Incarnation, MessageId, UserName};

use super::chat::Chat;
use super::payload::sync::{Listed, Part, Query, Span};

/// Another node's query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Serving {
    pub(crate) node: Incarnation,
    pub(crate) number: u32,
    pub(crate) chat: Chat,
    /// The lowest sort time that the node may learn of.
    pub(crate) floor: u64,
    /// Whether the node belongs to this user.
    pub(crate) is_own: bool,
    pub(crate) query: Query,
}

/// A request to find out what another store has that this one lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    pub(crate) number: u32,
    pub(crate) chat: Chat,
    pub(crate) theirs: Theirs,
}

/// What another store has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Theirs {
    /// Adjacent parts, of which the first ends before this sort time.
    Parts { to: u64, parts: Vec<Part> },
    /// These messages. The other store's user has this floor.
    List { listed: Vec<Listed>, floor: u64 },
    /// Perhaps proofs for messages that are unproven here.
    Proofs,
    /// Perhaps withdrawals of messages below the floor that this node's user has there.
    Withdrawals { floor: u64 },
}

/// The result of a [`Comparison`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Difference {
    /// The sort time below which this store wants nothing.
    pub(crate) horizon: u64,
    /// The latest first.
    pub(crate) parts: Vec<DifferingPart>,
    /// The messages to ask for, the latest first.
    pub(crate) wanted: Vec<MessageId>,
    /// The stored messages that get other times.
    pub(crate) moved: Vec<Listed>,
}

/// A span in which two stores differ, and the number of messages that each has there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DifferingPart {
    pub(crate) span: Span,
    pub(crate) theirs: u32,
    pub(crate) own: u32,
}

/// How far a sync has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncProgress {
    /// The conversation.
    pub chat: Chat,
    /// The user from whom messages come, unless they come from another computer of this node's user.
    pub source: Option<UserName>,
    /// The number of messages that have come.
    pub count: u32,
    /// An estimate of their final number.
    pub expected: u32,
}
