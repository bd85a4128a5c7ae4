//! The private messages between two computers of one user (`docs/guide/computers.md`).

use std::fmt;

use bytes::Bytes;
use decury::base::id::{GroupId, GroupName, MessageId, UserName};
use decury::base::limits::{GROUPS_MAX, MEMBERS_MAX};
use decury::base::list::List;
use decury::base::version::Reserved;
use decury::identity::UserKey;
use decury::order::Order;
use serde::{Deserialize, Serialize};

use super::kind::DEVICE;
use super::{decode_kind, encode_kind};
use crate::groups::conversation::{Conversation, GroupIdentity};
use crate::groups::subscription::{SUBSCRIPTIONS_MAX, Subscription};
use crate::messages::erasure::{ErasedRun, ErasureDates};
use crate::messages::rows::MessageRange;
use crate::people::choice::DatedChoice;
use crate::people::person::PersonFact;
use crate::{Login, PairingSecret};

/// The number of choices in one note.
pub const CHOICES_MAX: usize = 128;
/// The number of facts about people in one note.
pub const FACTS_MAX: usize = 128;
/// The number of runs in one note about a deletion.
pub const ERASED_MAX: usize = 1_024;
/// The number of things that a computer names as only its own.
pub const UNSHARED_MAX: usize = 64;
const TRACKERS_MAX: usize = 8;
/// Begins the name of a node that only asks for a key.
pub const REQUEST_PREFIX: &str = "new-computer-";

/// Whether this is the name of such a node, and so of no person.
pub fn is_key_request(name: UserName) -> bool {
    name.as_str().starts_with(REQUEST_PREFIX)
}

/// A note. Only the first four come from or go to a node that lacks the user's key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeviceNote {
    /// A new computer has the secret of a code, and shows this number to its user.
    Pair(PairingSecret, u32),
    /// The code is right, and the user is asked for that number.
    Asked,
    /// The user has typed it.
    Welcome(Box<Welcome>),
    /// The code is used, too old or withdrawn.
    Refused,
    /// Where the sender is.
    Status(Status),
    /// What the user has decided.
    Choices(List<DatedChoice, CHOICES_MAX>),
    /// No node sends this.
    Reserved(Reserved),
    /// All other users who want a group's messages in their mailboxes, with their login names.
    Subscribers(GroupId, List<(Login, Subscription), SUBSCRIPTIONS_MAX>),
    /// The user's decision about a group.
    Group(Box<GroupChoice>),
    /// What the sender knows about people.
    People(List<PersonFact, FACTS_MAX>),
    /// The user has deleted the messages of this group up to these dates. Only release 0.6.0 has stored such deletions.
    ErasedGroup(Box<GroupIdentity>, ErasureDates),
    /// The same for the conversation with this person.
    ErasedPrivate(Login, UserKey, ErasureDates),
    /// The sender lacks the receiver's status. It may have given the receiver up for a while, which that has not noticed.
    StatusWanted,
    /// This member of a group has these messages, which were written on the receiver.
    DeliveredTo(GroupId, Login, UserKey, MessageRange),
    /// The user has deleted these messages of a conversation.
    Erased(SharedChat, ErasureDates, List<ErasedRun, ERASED_MAX>),
    /// The sender is a new computer, and has fetched all that sync brings. What else does the receiver have?
    UnsharedWanted,
    /// The answer: all that the receiver does not get from the sender, in words for the user.
    Unshared(List<String, UNSHARED_MAX>),
    /// The departure in the next note was no decision of the user: an admin has removed her.
    Removed(Box<GroupChoice>),
    /// The user has returned to a secret group, and her absence has lasted until this sort time.
    Returned(Box<GroupIdentity>, u64),
    /// The mailbox has brought this user's receipt for a private message that the sender has not written.
    Receipt(Login, UserKey, MessageId),
    /// When the sender gives up the user's place in a view. This precedes its status.
    Yields(Yields),
    /// The user has written in this group on the sender, which lacks her place there.
    PlaceWanted(GroupId),
}

/// When a computer gives the user's place in a view to another one that asks for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Yields {
    /// This holds for a computer until it has said otherwise.
    #[default]
    Never,
    /// It keeps the place if it has started first, because a program reads its events.
    UnlessFirst,
    Always,
}

/// A conversation as all computers of a user know it. Their handles differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SharedChat {
    Group(Box<GroupIdentity>),
    /// The one with a person.
    Private(Login, UserKey),
}

/// The user has joined a group, or has left it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupChoice {
    /// When, in microseconds since 1970.
    pub at: u64,
    /// The group's handle at the sender.
    pub handle: GroupName,
    pub conversation: Conversation,
    /// Its order, unless the user has left it.
    pub order: Option<Order>,
}

/// What a new computer needs for its first start.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The user's secret key.
    pub secret: [u8; 32],
    /// The trackers that other computers can reach.
    pub trackers: List<String, TRACKERS_MAX>,
    pub token: Option<[u8; 16]>,
}

impl fmt::Debug for Welcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Welcome")
    }
}

/// The groups that a node is in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// Its time of day at its start. Among equals, the node that has started first takes the user's place in a view.
    pub started: u64,
    /// Each group with the other users in its view.
    pub groups: List<(GroupId, List<UserKey, MEMBERS_MAX>), GROUPS_MAX>,
}

impl DeviceNote {
    /// Encodes the note as a private message.
    pub fn encode(&self) -> Bytes {
        encode_kind(DEVICE, self)
    }

    /// Decodes a private message, if it is a valid note between computers.
    pub fn decode(payload: &[u8]) -> Option<DeviceNote> {
        decode_kind(DEVICE, payload)
    }
}
