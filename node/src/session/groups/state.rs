//! This node's state in each group that it is in, joining or leaving.

use decury::base::id::GroupId;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury::order::Order;

/// A request to be in a group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JoinIntent {
    /// The input line that made the request.
    pub(crate) re: Option<u64>,
    /// The requested order.
    pub(crate) order: Option<Order>,
    /// Whether peers have said that they are in the group, and none of them was.
    pub(crate) is_misled: bool,
    /// Whether to ask no one, because another node has the user's place.
    pub(super) is_alone: bool,
}

impl JoinIntent {
    pub(crate) fn new(re: Option<u64>, order: Option<Order>) -> JoinIntent {
        JoinIntent { re, order, is_misled: false, is_alone: false }
    }

    /// Returns the order that the group had when this node was in it, if the node returns by itself.
    pub(super) fn former_order(&self) -> Option<Order> {
        self.order.filter(|_| self.re.is_none())
    }
}

/// This node's state in a group, from `Asking` to `Leaving`. A failure can end it at any point.
#[derive(Clone, Debug)]
pub(crate) enum GroupState {
    /// The node asks the tracker, or without one the peers, for the group's order and members.
    Asking(JoinIntent),
    /// No tracker has answered, so the node waits for the next sign-in. A request from a program fails instead.
    Waiting(JoinIntent),
    /// The node asks the members to admit it.
    Joining {
        /// The request to answer.
        intent: JoinIntent,
        /// The group's id.
        id: GroupId,
        /// The group's order, according to the tracker.
        order: Order,
        /// When to ask the tracker for members again, or `None` while it is being asked.
        refresh: Option<Instant>,
        /// When the join fails.
        until: Instant,
    },
    /// The node is a member.
    Member {
        /// The group's id.
        id: GroupId,
        /// The group's order.
        order: Order,
        /// The number of records that must be durable before the group accepts commands. They include the record that
        /// makes this node return to the group.
        since: u64,
    },
    /// The endpoint is leaving the group.
    Leaving(Leave),
}

/// The reason for leaving a group, which determines the next step.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Leave {
    /// The user or the session's end requires it.
    Requested {
        /// The input line to answer.
        re: Option<u64>,
    },
    /// The join has failed, and the failure is reported already. Nothing follows.
    GivenUp,
    /// The join had no result and starts again.
    Retry(JoinIntent),
}

impl GroupState {
    pub(crate) fn is_member(&self) -> bool {
        matches!(self, GroupState::Member { .. })
    }

    /// Returns the order that the group has, or that the user has asked for.
    pub(crate) fn order(&self) -> Option<Order> {
        match *self {
            GroupState::Asking(intent)
            | GroupState::Waiting(intent)
            | GroupState::Leaving(Leave::Retry(intent)) => intent.order,
            GroupState::Joining { order, .. } | GroupState::Member { order, .. } => Some(order),
            GroupState::Leaving(_) => None,
        }
    }

    pub(crate) fn timeout(&self) -> Option<Wakeup> {
        let GroupState::Joining { refresh, until, .. } = self else { return None };
        let at = refresh.map_or(*until, |refresh| refresh.min(*until));
        Some(Wakeup { at, reason: "session: join timeout" })
    }

    /// Whether the request to join still needs an answer.
    pub(crate) fn is_joining(&self) -> bool {
        matches!(
            self,
            GroupState::Asking(_)
                | GroupState::Waiting(_)
                | GroupState::Joining { .. }
                | GroupState::Leaving(Leave::Retry(_))
        )
    }
}
