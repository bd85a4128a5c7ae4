//! Parcels: sealed letters that members carry for each other (`docs/internals/messages.md`).

use bytes::Bytes;
use decury::base::id::{GroupId, MessageId};
use decury::base::limits::MESSAGE_MAX;
use decury::base::list::List;
use decury::identity::UserKey;
use decury::noise::LETTER_OVERHEAD;
use serde::{Deserialize, Serialize};

use super::holding::Holding;
use super::kind::PARCEL;
use super::{decode_kind, encode_kind};
use crate::Login;

/// The number of ids by which a removed user may know a group.
const FORMER_IDS: usize = 32;

/// The sender's name for a parcel. A later parcel with this name replaces it.
pub type ParcelId = [u8; 16];

/// A letter that only its receiver can open.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parcel {
    pub from: UserKey,
    /// The sender's login name, to which the seal is bound.
    pub name: Login,
    pub to: UserKey,
    /// The letter, and then the parcel's id.
    pub sealed: Bytes,
}

/// What the seal of a [`Parcel`] hides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ParcelContent {
    Message {
        /// The unconfirmed message before it.
        after: Option<MessageId>,
        id: MessageId,
        text: Bytes,
    },
    /// The sender has stored this private message.
    Receipt(MessageId),
    /// The sender has removed the receiver from the group that had these ids.
    Removed(List<GroupId, FORMER_IDS>),
    /// The sender has stored these messages, which the receiver has written in a group.
    Holding(Holding),
    /// An encoded [`Note`](super::note::Note).
    Note(Bytes),
}

/// A private message about a parcel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CarrierNote {
    /// Asks the receiver to carry a parcel of the sender.
    Hold(Parcel),
    /// Says whether the parcel is on the carrier's disk.
    Held(ParcelId, bool),
    /// Hands over a parcel for the receiver.
    Deliver(Parcel),
}

impl Parcel {
    /// Returns the id, which follows the letter.
    pub fn id(&self) -> ParcelId {
        self.sealed.last_chunk().copied().unwrap_or_default()
    }

    pub fn letter(&self) -> &[u8] {
        &self.sealed[..self.sealed.len().saturating_sub(size_of::<ParcelId>())]
    }
}

impl ParcelContent {
    pub fn encode(&self) -> Bytes {
        encode_kind(PARCEL, self)
    }

    /// Decodes what a seal has hidden.
    pub fn decode(bytes: &[u8]) -> Option<ParcelContent> {
        decode_kind(PARCEL, bytes).filter(|content| match content {
            ParcelContent::Message { text, .. } => (1..=MESSAGE_MAX).contains(&text.len()),
            _ => true,
        })
    }
}

impl CarrierNote {
    /// Encodes the note as a private message.
    pub fn encode(&self) -> Bytes {
        encode_kind(PARCEL, self)
    }

    /// Decodes a private message, if it is a valid note about a parcel.
    pub fn decode(payload: &[u8]) -> Option<CarrierNote> {
        decode_kind(PARCEL, payload).filter(|note| match note {
            CarrierNote::Hold(parcel) | CarrierNote::Deliver(parcel) => parcel.sealed.len() > LETTER_OVERHEAD,
            CarrierNote::Held(..) => true,
        })
    }
}
