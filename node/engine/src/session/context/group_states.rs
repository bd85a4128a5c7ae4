//! This node's state in each group that it is in, joining or leaving.

use std::collections::BTreeMap;

use decury::base::id::{GroupId, GroupName};
use decury::base::time::Instant;
use decury::endpoint::ViewInfo;
use decury::machine::Wakeup;
use decury::order::Order;

use super::{Core, Effect};

/// The states of all groups. Only `groups` changes them.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupStates(pub(crate) BTreeMap<GroupName, GroupState>);

impl GroupStates {
    /// Returns the state of a group, unless this node has nothing to do with it.
    pub(crate) fn get(&self, group: GroupName) -> Option<&GroupState> {
        self.0.get(&group)
    }

    /// Whether this node has nothing to do with any group.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the groups that this node is in.
    pub(crate) fn joined(&self) -> impl Iterator<Item = GroupName> + use<> {
        select(&self.0, GroupState::is_member)
    }

    /// Returns the id of a group that this node is in.
    pub(crate) fn id(&self, group: GroupName) -> Option<GroupId> {
        match self.get(group) {
            Some(&GroupState::Member { id, .. }) => Some(id),
            _ => None,
        }
    }

    pub(crate) fn with_id(&self, id: GroupId) -> Option<GroupName> {
        self.joined().find(|group| self.id(*group) == Some(id))
    }

    /// Returns the group that this node is joining under this id.
    pub(crate) fn entering(&self, id: GroupId) -> Option<GroupName> {
        let is_meant =
            |state: &GroupState| matches!(state, GroupState::Joining { id: its, .. } if *its == id);
        self.0.iter().find(|(_, state)| is_meant(state)).map(|(group, _)| *group)
    }

    pub(crate) fn is_member(&self, group: GroupName) -> bool {
        self.get(group).is_some_and(GroupState::is_member)
    }

    /// Whether this node is leaving a group for good.
    pub(crate) fn is_leaving(&self, group: GroupName) -> bool {
        matches!(self.get(group), Some(GroupState::Leaving(Leave::Requested { .. } | Leave::GivenUp)))
    }

    /// Whether this node is still joining a group.
    pub(crate) fn is_joining(&self) -> bool {
        self.0.values().any(GroupState::is_joining)
    }
}

impl Core {
    /// Returns the view of a group, if this node is in it under its present key.
    pub(crate) fn view(&self, group: GroupName) -> Option<ViewInfo> {
        let is_changing_key =
            self.effects.iter().any(|it| matches!(it, Effect::Follow(its, _) if *its == group));
        self.endpoint.view(group).filter(|_| self.groups.is_member(group) && !is_changing_key)
    }
}

/// A request to be in a group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JoinIntent {
    /// The input line that made the request.
    pub(crate) re: Option<u64>,
    /// The requested order.
    pub(crate) order: Option<Order>,
    /// Whether peers have said that they are in the group, and none of them was.
    pub(crate) is_misled: bool,
    /// Whether to ask no one, because the members have not let this node in.
    pub(crate) is_alone: bool,
}

impl JoinIntent {
    pub(crate) fn new(re: Option<u64>, order: Option<Order>) -> JoinIntent {
        JoinIntent { re, order, is_misled: false, is_alone: false }
    }

    /// Returns the order that the group had when this node was in it, if the node returns by itself.
    pub(crate) fn former_order(&self) -> Option<Order> {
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
        id: GroupId,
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

/// Returns the groups whose entries match now, so that the map can change while they are handled.
pub(crate) fn select<T>(
    map: &BTreeMap<GroupName, T>,
    matches: impl Fn(&T) -> bool,
) -> std::vec::IntoIter<GroupName> {
    Vec::from_iter(map.iter().filter(|(_, entry)| matches(entry)).map(|(group, _)| *group)).into_iter()
}
