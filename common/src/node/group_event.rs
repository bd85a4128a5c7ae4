//! The events of a [`Group`](super::Group).

use std::borrow::Cow;

use bytes::Bytes;

use crate::base::id::{Incarnation, UserName, ViewId};
use crate::endpoint::{Batch, Cause, Message, RequestNumber, ViewMember};
use crate::order::Order;

/// An event of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupEvent {
    /// The group has a new list of members. The first one comes when this node has joined.
    ///
    /// All members that continue together see it at the same place between the messages.
    View(ViewChange),
    /// A message to all members, this one's own included.
    Message(Message),
    /// Several such messages. Only [`Group::next_batch`](super::Group::next_batch) returns this.
    Batch(Batch),
    /// A message to this member alone. It has no place in the group's order.
    Direct(Direct),
    /// Such a message whose sender waits for [`Group::answer`](super::Group::answer) or [`Group::decline`](super::Group::decline).
    Request(Request),
    /// A message from before this node joined, or from another side of a partition. It follows a view.
    History(Message),
    /// Some history is missing: it is older than [what a new member gets](crate::GroupOptions::history), it is no longer
    /// stored, or its holders are out of reach. The history that has come follows.
    HistoryGap,
    /// The view has lost members by a crash or a partition. Only these members continue together.
    ///
    /// The lost members may lack the messages between this event and the next view, or have them in another order. In
    /// [`Order::Safe`], they hold all messages before this event. In the other orders they may lack some of those too.
    Transitional(Vec<UserName>),
    /// A member has been silent for the suspicion time. A view without it usually follows.
    Suspected(UserName),
    /// A suspected member responds again, or its name is in the view again, perhaps after a restart.
    Back(UserName),
    /// The group has been waiting for this member for half a second: for its answers, or for its application to read.
    ///
    /// Each member names the one that it waits for itself. In [`Order::Total`] and [`Order::Safe`] that can be a sender
    /// who in turn waits for a third member.
    WaitingFor(UserName),
    /// Messages of [`Group::send_to`](super::Group::send_to) may not have arrived, because their receiver is gone.
    #[non_exhaustive]
    Undelivered {
        /// The receiver.
        to: UserName,
        /// The number of messages. They are the last ones that it was sent.
        messages: usize,
    },
    /// Another view of this group is in reach, but is full or has a member with one of this view's names.
    MergeRefused,
    /// A peer is in a group with this name and another order. That is another group, and the two never meet.
    OrderConflict(Order),
}

/// A new view, and how it came about.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ViewChange {
    /// The view's identity. The ids that one member sees rise.
    pub id: ViewId,
    /// The members, in the same sequence at each of them.
    pub members: Vec<ViewMember>,
    /// The members that are new to this one. In its first view, these are all.
    pub joined: Vec<UserName>,
    /// The members that are gone. One that has restarted at once is here and in `joined`.
    pub left: Vec<UserName>,
    /// The reason for the change.
    pub cause: Cause,
    /// The members by the view that they come from. A merge has several sides. New members are in none.
    ///
    /// The members of one side have delivered the same messages in their last view.
    pub sides: Vec<Vec<UserName>>,
    /// Whether the view has more than half of the [voters](crate::GroupOptions::voters). Without voters, none does.
    ///
    /// Two sides of a partition cannot both keep a primary view. But a member notices a partition late, and has a
    /// former view until then. For a lock or a leader, take a [`Replica`](crate::Replica).
    pub is_primary: bool,
}

impl ViewChange {
    /// Returns the members' names.
    pub fn names(&self) -> impl Iterator<Item = UserName> {
        self.members.iter().map(|member| member.name)
    }
}

/// A message from [`Group::send_to`](super::Group::send_to), or a person's private text from the messenger.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Direct {
    /// The sender's name.
    pub from: UserName,
    /// The message's content.
    pub payload: Bytes,
}

impl Direct {
    /// Returns the content as text. Invalid characters become `\u{fffd}`.
    pub fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.payload)
    }
}

/// A request from [`Group::ask`](super::Group::ask) or [`Group::ask_all`](super::Group::ask_all).
///
/// It can be answered or declined later, and from any thread. If it is only dropped, its sender waits until her time is up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The sender's name.
    pub from: UserName,
    /// The request's content.
    pub payload: Bytes,
    pub(super) node: Incarnation,
    pub(super) number: RequestNumber,
}

impl Request {
    /// Returns the content as text. Invalid characters become `\u{fffd}`.
    pub fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.payload)
    }
}
