//! Events and errors of a group, as data.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use thiserror::Error;

use super::{Batch, Message};
use crate::base::id::{GroupName, MemberId, MessageId, UserName, ViewId};
use crate::base::time::Instant;
use crate::identity::UserKey;
use crate::order::Order;
use crate::wire::membership::Refusal;

/// The reason why a message was not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SendError {
    /// This node is not in the group, or is leaving it.
    #[error("not a member of that group")]
    NotAMember,
    /// The send window and the queue before it are full. [`Event::Writable`] follows when there is room.
    #[error("too many messages are waiting to be sent; try again in a moment")]
    Busy,
    /// The message is empty, or longer than [`limits::PAYLOAD_MAX`](crate::base::limits::PAYLOAD_MAX).
    #[error("the message is empty or too long")]
    Size,
}

/// A view, as the application sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViewInfo {
    /// The view's identity.
    pub id: ViewId,
    /// The group's order.
    pub order: Order,
    /// Its members, by rank.
    pub members: Vec<ViewMember>,
}

/// A member, as the application sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ViewMember {
    /// The member's id, which is new for each stay in the group.
    pub id: MemberId,
    /// The user's name.
    pub name: UserName,
    /// The user's key, if datagrams are protected.
    pub key: Option<UserKey>,
}

impl ViewInfo {
    /// Returns the members' names, by rank.
    pub fn names(&self) -> impl Iterator<Item = UserName> {
        self.members.iter().map(|member| member.name)
    }
}

/// The reason why a view changed. If there are several, the first of these counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// Two sides of a partition became one again.
    Merge,
    /// A member was suspected.
    Suspected,
    /// A member left.
    Leave,
    /// A member joined.
    Join,
}

/// An event for the application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// This node has joined a group. This is its first view.
    Joined {
        /// The group.
        group: GroupName,
        /// The view, which includes this node.
        view: ViewInfo,
    },
    /// The group has a new view. All members that continue together see it at the same place between messages.
    View {
        /// The group.
        group: GroupName,
        /// The new view.
        view: ViewInfo,
        /// Users that joined.
        joined: Vec<UserName>,
        /// Users that are gone.
        left: Vec<UserName>,
        /// The reason for the change.
        cause: Cause,
    },
    /// A message is delivered.
    Message(Message),
    /// This node has left the group.
    Left {
        /// The group.
        group: GroupName,
        /// False if leaving timed out: the others may lack this node's last messages, or it has not delivered them itself.
        clean: bool,
    },
    /// The group did not accept this node. The join is over.
    Refused {
        /// The group.
        group: GroupName,
        /// The reason.
        reason: Refusal,
    },
    /// A member has been silent for the suspicion time.
    ///
    /// That was noticed by this node, or by those that decided the next view without the member.
    Suspected {
        /// The group.
        group: GroupName,
        /// The suspected member.
        member: UserName,
    },
    /// A suspected member responds again, or is in the view again.
    Back {
        /// The group.
        group: GroupName,
        /// The member.
        member: UserName,
    },
    /// All other members are suspected and out of reach. This node continues alone.
    Alone {
        /// The group.
        group: GroupName,
    },
    /// The group has been waiting for a member for a while.
    ///
    /// That is half a second, or half the suspicion time if that is less. In `total` and `safe` it may wait for
    /// the member's part in ordering a message, in every order for its part in a view change. A sender also waits
    /// for a member that has stopped reading or acknowledging. There is one event for each wait.
    WaitingFor {
        /// The group.
        group: GroupName,
        /// The member that it waits for.
        member: UserName,
    },
    /// Another view of this group is in reach and full, so this node's view continues beside it.
    ///
    /// The two merge when there is room. There is one event in each view of this node, once the other view has been
    /// in reach for a second.
    MergeRefused {
        /// The group.
        group: GroupName,
    },
    /// There is room again after [`SendError::Busy`].
    Writable {
        /// The group.
        group: GroupName,
    },
    /// Some earlier messages are missing. This event follows right after a view.
    ///
    /// They are no longer stored, or the members that have them are out of reach. In that case they may still arrive
    /// after a later merge.
    HistoryGap {
        /// The group.
        group: GroupName,
    },
    /// This node counts these messages as known, and all earlier ones of their senders. This event follows history.
    ///
    /// They have arrived, were sent before this node joined, or are stored nowhere any more. An application that keeps the
    /// group's state for the next start ([`Former`](crate::endpoint::Former)) adds them, so that they don't count as missed
    /// then. It adds other messages when they are delivered, except for history, of which something may still be missing.
    HistoryKnown {
        /// The group.
        group: GroupName,
        /// The last such message of each sender.
        last: Vec<MessageId>,
    },
    /// A private message has arrived. It may be a person's text, or come from `Group::send_to`.
    ///
    /// The sender gets no receipt before [`Endpoint::accept_private`](crate::endpoint::Endpoint::accept_private).
    Private {
        /// The sender's name.
        from: UserName,
        /// The message's identity. `id.count` is its sequence number in the conversation, starting at 1.
        id: MessageId,
        /// When the sender's application submitted it, by the sender's clock, if known.
        sent_at: Option<Instant>,
        /// The message's content.
        payload: Bytes,
    },
    /// The receiver's node has accepted a private message of this node.
    Confirmed {
        /// The receiver.
        to: UserName,
        /// The message.
        id: MessageId,
    },
    /// A private conversation is over, and these messages have no receipt.
    ///
    /// The other node did not answer for too long, ended, or accepts no more messages. The messages may have arrived
    /// before, but will not arrive any more.
    Unconfirmed {
        /// The receiver.
        to: UserName,
        /// This node's messages, in the order of sending.
        ids: Vec<MessageId>,
    },
    /// There is room for private messages again after [`SendError::Busy`].
    PrivateWritable {
        /// The receiver.
        to: UserName,
    },
}

/// An item in the queue between a group and its application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// Messages.
    Batch(Batch),
    /// Any other event.
    Event(Event),
    /// The view has lost members, and ends with messages that those may lack. These members continue together.
    Transitional(Vec<UserName>),
    /// The members of the view that the next event announces, by the view that they come from.
    Sides(Vec<Vec<UserName>>),
}

impl Delivery {
    /// Returns the room that the item takes in flow control.
    pub fn fragments(&self) -> usize {
        match self {
            Delivery::Batch(batch) => batch.fragments(),
            Delivery::Event(_) | Delivery::Transitional(_) | Delivery::Sides(_) => 1,
        }
    }
}

impl From<Event> for Delivery {
    fn from(event: Event) -> Delivery {
        Delivery::Event(event)
    }
}

/// How this node reaches a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reached {
    /// The member is this node.
    Me,
    /// Both nodes reach each other directly.
    Direct,
    /// Both nodes reach each other through this user's node, and maybe more. At least one direct link is dead one way.
    Via(UserName),
    /// Both nodes reach each other through a relay outside of the group: the tracker.
    Relay,
    /// The member is out of reach at the moment.
    No,
}

/// A member, and how this node reaches it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberStatus {
    /// The member's identity.
    pub id: MemberId,
    /// The user's name.
    pub name: UserName,
    /// How this node reaches it.
    pub reached: Reached,
    /// The smoothed round-trip time, once measured.
    pub rtt: Option<Duration>,
}

/// A message that is received but not delivered, and the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldMessage {
    /// The message's identity.
    pub id: MessageId,
    /// The sender.
    pub from: UserName,
    /// The input that its delivery is waiting for.
    pub waits_for: WaitsFor,
}

/// The input that a message is waiting for. As text: `ann-7`, `cid's proposal`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitsFor {
    /// Another message, by its sender and its number.
    Message(UserName, MissingNumber),
    /// `total` and `safe`: this member's proposal for the message's priority.
    Proposal(UserName),
    /// `total` and `safe`: the decision on the message's priority by this member, its sender.
    Decision(UserName),
    /// `safe`: this member's acknowledgement that it holds the message and its final priority.
    Acknowledgement(UserName),
    /// The end of a view change, during which nothing is delivered.
    View,
    /// Messages from before this node's view, which it is still catching up on.
    Past,
}

/// The number of a missing message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingNumber {
    /// Sequence number among the sender's messages in the group, starting at 1.
    Count(u64),
    /// Sequence number among the sender's messages in the current view, starting at 1. It is used while the sender's
    /// earlier messages are unknown.
    InView(u64),
}

impl fmt::Display for WaitsFor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WaitsFor::Message(of, MissingNumber::Count(count)) => write!(f, "{of}-{count}"),
            WaitsFor::Message(of, MissingNumber::InView(index)) => {
                write!(f, "{of}'s message {index} in this view")
            }
            WaitsFor::Proposal(of) => write!(f, "{of}'s proposal"),
            WaitsFor::Decision(of) => write!(f, "{of}'s decision"),
            WaitsFor::Acknowledgement(of) => write!(f, "{of}'s acknowledgement"),
            WaitsFor::View => f.write_str("the change of view"),
            WaitsFor::Past => f.write_str("what was said before"),
        }
    }
}
