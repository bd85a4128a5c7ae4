//! The events at a host, as its user could see them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MemberId, MessageId, UserName, ViewId};
use decury::base::time::Instant;
use decury::endpoint::{Cause, Former, Latency, VectorClock, ViewInfo, ViewMember};
use decury::order::Placed;

use super::host_clock::HostClock;
use super::host_id::HostId;

/// An event at a host, as its user could see it.
#[derive(Clone, Debug)]
pub struct HistoryRecord {
    /// The world's time of the event.
    pub at: Instant,
    /// The host.
    pub host: HostId,
    /// The event.
    pub event: HostEvent,
}

/// The changes that a view reports since the one before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViewDifference {
    /// The new members.
    pub joined: Vec<UserName>,
    /// The members that are gone.
    pub left: Vec<UserName>,
    /// The cause of the change.
    pub cause: Cause,
}

impl ViewDifference {
    /// Returns the differences between two views of a group, if no member came from another view.
    pub(super) fn between(prior: &ViewInfo, view: &ViewInfo) -> ViewDifference {
        let without = |all: &ViewInfo, others: &ViewInfo| -> Vec<UserName> {
            let rest = all.members.iter().filter(|member| !others.members.contains(member));
            rest.map(|&ViewMember { name, .. }| name).collect()
        };
        let (joined, left) = (without(view, prior), without(prior, view));
        let cause = if left.is_empty() { Cause::Join } else { Cause::Leave };
        ViewDifference { joined, left, cause }
    }
}

/// The kinds of events.
#[derive(Clone, Debug)]
pub enum HostEvent {
    /// The host has this clock for its whole life.
    Clock(HostClock),
    /// The host's programs let silent peers rest.
    Rests,
    /// The program was started.
    Started {
        /// The program's incarnation.
        incarnation: Incarnation,
        /// The user's name.
        name: UserName,
    },
    /// The started program has a disk with this state from former runs.
    Restored {
        /// The state of each group.
        former: BTreeMap<GroupName, Former>,
    },
    /// The program was killed and lost everything except what is on its disk.
    Killed,
    /// The node asked to join a group.
    Joining {
        /// Which.
        group: GroupName,
        /// The member id that it will have.
        member: MemberId,
    },
    /// The node was not admitted to a group.
    Refused {
        /// By which group.
        group: GroupName,
        /// The member id that it would have had.
        member: MemberId,
    },
    /// The node reported a new view.
    View {
        /// The view's group.
        group: GroupName,
        /// The member that reported it.
        member: MemberId,
        /// The view.
        view: ViewInfo,
        /// The reported change since the view before, or `None` if it is reported as the first.
        change: Option<ViewDifference>,
    },
    /// The node sent a message to a group.
    Sent {
        /// The group.
        group: GroupName,
        /// The message.
        id: MessageId,
        /// The message's content.
        payload: Bytes,
    },
    /// The node delivered a message of a group.
    Delivered {
        /// The group.
        group: GroupName,
        /// The member that delivered it.
        member: MemberId,
        /// The message.
        delivery: Delivery,
    },
    /// A new member, or one whose side merged, received a message from the history.
    CaughtUp {
        /// The group.
        group: GroupName,
        /// The member that received it.
        member: MemberId,
        /// The message.
        delivery: Delivery,
    },
    /// A member was informed that a part of the history is missing.
    Gap {
        /// The group.
        group: GroupName,
        /// The member.
        member: MemberId,
    },
    /// After everything had converged, the node listed the groups with their numbers of members.
    Listed {
        /// The groups, sorted by name.
        groups: Vec<(GroupName, usize)>,
    },
    /// The node sent a private message.
    PrivateSent {
        /// The receiving user.
        to: UserName,
        /// The message.
        id: MessageId,
        /// The message's content.
        payload: Bytes,
    },
    /// The node reported that this private message will be sent again until it is settled, whatever happens.
    PrivatePromised {
        /// The message.
        id: MessageId,
    },
    /// The node showed its user a private message.
    PrivateShown {
        /// The sender's name, as reported to the node.
        from: UserName,
        /// The message.
        id: MessageId,
        /// The message's content.
        payload: Bytes,
        /// Whether the node said that an earlier run may have shown it.
        again: bool,
    },
    /// The node learned that this private message was received.
    Confirmed {
        /// The message.
        id: MessageId,
    },
    /// The node learned that the receiver will no longer get this private message, unless it already has.
    Unconfirmed {
        /// The message.
        id: MessageId,
    },
    /// The node learned that this private message waits at a tracker that comes back after every crash.
    Posted {
        /// The message.
        id: MessageId,
    },
    /// This private message to the node is on its disk.
    Stored {
        /// The message.
        id: MessageId,
    },
    /// The node's disk has recorded that this private message of its own must not be sent again.
    Settled {
        /// The message.
        id: MessageId,
    },
    /// The node learned that this private message is on the receiver's disk.
    Receipt {
        /// The message.
        id: MessageId,
    },
    /// The node learned that there is no receipt so far, and that the message is sent until there is.
    Delayed {
        /// The message.
        id: MessageId,
    },
    /// The node reported a message's latency on arrival.
    Measured {
        /// The message.
        id: MessageId,
        /// The latency by the node's own clock.
        latency: Latency,
    },
    /// A member got a notice about others in its group.
    Noticed {
        /// The group.
        group: GroupName,
        /// The member.
        member: MemberId,
        /// The notice.
        notice: Noticed,
    },
    /// The host's process is stopped until this time.
    Stopped(Instant),
    /// The host's disk commits nothing until this time. A session's events may wait as long.
    DiskStalled(Instant),
    /// The host's user asks for this group's messages while away.
    Keeps(GroupName),
    /// Exactly these links are disturbed from now on, each in one direction. This event belongs to no host.
    Disturbed(BTreeSet<(HostId, HostId)>),
    /// The program is about to end and leaves its groups first.
    ///
    /// It was asked to end, or its tracker no longer accepts it.
    Ending,
    /// The node asked to leave a group.
    Leaving {
        /// Which.
        group: GroupName,
        /// The node's member id there.
        member: MemberId,
    },
    /// The node has left the group.
    Left {
        /// Which.
        group: GroupName,
        /// The node's member id there.
        member: MemberId,
        /// Whether the other members are known to have its last messages.
        clean: bool,
    },
}

/// A notice that a member gets about others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Noticed {
    /// This user is not responding.
    Suspected(UserName),
    /// This user is back.
    Back(UserName),
    /// No other member can be reached.
    Alone,
    /// The group waits for this user.
    WaitingFor(UserName),
    /// This user is in the group, but the network keeps the two apart.
    Unreachable(UserName),
    /// A bad link keeps this user out, or the member itself if there is none.
    KeptOut(Option<UserName>),
    /// The member's view does not merge with another one, which is full.
    MergeRefused,
}

/// A delivered message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The view in which it was delivered.
    pub view: ViewId,
    /// Its sender's name.
    pub from: UserName,
    /// Its id.
    pub id: MessageId,
    /// `total` and `safe`: position in the group's sequence.
    pub position: Option<u64>,
    /// `safe`: whether the uniformity promise covers the delivery; `Some(false)` marks the message.
    pub uniform: Option<bool>,
    /// `total` and `safe`: the step that fixed the message's priority.
    pub placed: Option<Placed>,
    /// The message's vector clock.
    pub clock: VectorClock,
    /// The message's content.
    pub payload: Bytes,
    /// Whether the node has found no proof of the author, although datagrams are protected.
    pub is_doubted: bool,
}
