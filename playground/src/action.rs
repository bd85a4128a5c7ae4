//! What a student can do. A run is nothing but a list of these, so undo, the slider and links are all replays.

use serde::{Deserialize, Serialize};
use thiserror::Error;

pub(super) const NAMES: [&str; 5] = ["ann", "bob", "cid", "dee", "eve"];
pub(super) const ACTIONS_MAX: usize = 500;
/// A set of messages is a [`MessageSet`].
pub(super) const MESSAGES_MAX: usize = 30;
/// The number of characters in a message. It then always fits one fragment.
pub(super) const TEXT_MAX: usize = 100;

/// One bit for each message, by its index.
pub(super) type MessageSet = u32;

/// Members and messages are named by their indices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    Write(usize, String),
    Deliver(PacketName),
    Drop(PacketName),
    Duplicate(PacketName),
    /// Delivers all acknowledgements and confirmations.
    Acknowledge,
    /// Lets time pass until something happens.
    TimeOut,
    Crash(usize),
    /// Moves a member to the other side of a partition.
    Cut(usize),
    Heal,
    /// Delivers and waits until nothing is left to do.
    Finish,
}

/// Sender, receiver, kind and message. It means the oldest such packet, and has the same meaning in all four orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PacketName(
    pub(super) usize,
    pub(super) usize,
    pub(super) PacketKind,
    pub(super) Option<usize>,
);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum PacketKind {
    Message,
    Proposal,
    Decision,
    /// Says which of the receiver's messages have arrived.
    Acknowledgement,
    /// Says which decisions have arrived.
    Confirmation,
}

impl PacketKind {
    pub(super) fn is_receipt(self) -> bool {
        matches!(self, PacketKind::Acknowledgement | PacketKind::Confirmation)
    }
}

/// The reason why a run cannot be played.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(super) enum Refusal {
    #[error("This link is damaged. Copy all of it once more.")]
    Malformed,
    #[error("A run has two to five members.")]
    Members,
    #[error("There is no such step or exercise.")]
    NoSuchTask,
    #[error("A run has at most {ACTIONS_MAX} actions. Undo some, or start again.")]
    TooManyActions,
    #[error("A run has at most {MESSAGES_MAX} messages. Undo some, or start again.")]
    TooManyMessages,
    #[error(
        "The members of this run have waited for as long as they can. Undo some actions, or start again."
    )]
    TooLong,
    #[error("A message is one line of 1 to {TEXT_MAX} characters.")]
    Text,
    #[error("That member is not running.")]
    NoSuchMember,
    #[error(
        "That packet is not in flight. If it is from a link, that is damaged or from another version of Decury."
    )]
    NoSuchPacket,
}
