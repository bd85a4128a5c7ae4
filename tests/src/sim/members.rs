//! The members of all groups, with their states as far as the records show.

use std::collections::BTreeMap;

use decury::base::id::{GroupName, MemberId, ViewId};
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::endpoint::ViewInfo;

use super::host_event::{HistoryRecord, HostEvent};
use super::host_id::HostId;

/// The state of a member's stay in its group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stay {
    /// The member has asked to join and is not in a view yet.
    Joining,
    /// The member is in this view.
    In(ViewInfo),
    /// The member asked to leave at this time, and was in this view, if any.
    Leaving(Instant, Option<ViewInfo>),
    /// The member left, was refused, or was killed.
    Over,
}

/// A member's state, as far as the records show.
#[derive(Clone, Debug)]
pub struct SimMember {
    /// The member's host.
    pub host: HostId,
    /// The member's group.
    pub group: GroupName,
    /// The state of its stay.
    pub stay: Stay,
    /// Number of messages that it has sent, and how many of them it has delivered.
    pub own: (u64, u64),
}

/// All members with their states.
#[derive(Clone, Debug, Default)]
pub struct SimMembers {
    seats: BTreeMap<MemberId, SimMember>,
}

impl SimMembers {
    /// Returns every member that has ever existed.
    pub fn seats(&self) -> impl Iterator<Item = (MemberId, &SimMember)> {
        self.seats.iter().map(|(member, seat)| (*member, seat))
    }

    /// Returns one member's state.
    pub fn seat(&self, member: MemberId) -> Option<&SimMember> {
        self.seats.get(&member)
    }

    /// Returns the living members of a group that want to be in it.
    pub fn wanted(&self, group: GroupName) -> impl Iterator<Item = (MemberId, &SimMember)> {
        self.seats()
            .filter(move |(_, seat)| seat.group == group && matches!(seat.stay, Stay::Joining | Stay::In(_)))
    }

    /// Returns the view that all members who want to be in the group share.
    ///
    /// Returns `None` if there is none, or if it has any other member.
    pub fn common_view(&self, group: GroupName) -> Option<&ViewInfo> {
        let mut common: Option<&ViewInfo> = None;
        let mut count = 0;
        for (_, seat) in self.wanted(group) {
            let Stay::In(view) = &seat.stay else { return None };
            if common.is_some_and(|common| common.id != view.id) {
                return None;
            }
            common = Some(view);
            count += 1;
        }
        common.filter(|view| view.members.len() == count)
    }

    /// Returns the full view of a group that more users want to join than fit.
    ///
    /// Ten members must share it, and all others that are in a view must share a second one.
    pub fn full_view(&self, group: GroupName) -> Option<&ViewInfo> {
        let mut views: BTreeMap<ViewId, (&ViewInfo, usize)> = BTreeMap::new();
        for (_, seat) in self.wanted(group) {
            if let Stay::In(view) = &seat.stay {
                views.entry(view.id).or_insert((view, 0)).1 += 1;
            }
        }
        let are_shared = views.len() <= 2 && views.values().all(|(view, count)| view.members.len() == *count);
        let full = views.values().find(|(_, count)| *count == MEMBERS_MAX);
        full.filter(|_| are_shared).map(|(view, _)| *view)
    }

    /// Updates the members' states after an event.
    pub(super) fn note(&mut self, record: &HistoryRecord) {
        match &record.event {
            HostEvent::Killed => {
                for seat in self.seats.values_mut().filter(|seat| seat.host == record.host) {
                    seat.stay = Stay::Over;
                }
            }
            HostEvent::Joining { group, member } => {
                let seat = SimMember { host: record.host, group: *group, stay: Stay::Joining, own: (0, 0) };
                self.seats.insert(*member, seat);
            }
            HostEvent::View { member, view, .. } => self.change(*member, |stay| match stay {
                Stay::Leaving(_, current) => *current = Some(view.clone()),
                stay => *stay = Stay::In(view.clone()),
            }),
            HostEvent::Leaving { member, .. } => self.change(*member, |stay| match stay {
                Stay::Joining => *stay = Stay::Leaving(record.at, None),
                Stay::In(view) => *stay = Stay::Leaving(record.at, Some(view.clone())),
                Stay::Leaving(..) | Stay::Over => {}
            }),
            HostEvent::Refused { member, .. } | HostEvent::Left { member, .. } => {
                self.change(*member, |stay| *stay = Stay::Over);
            }
            HostEvent::Sent { id, .. } => {
                if let Some(seat) = self.seats.get_mut(&id.sender) {
                    seat.own.0 += 1;
                }
            }
            HostEvent::Delivered { member, delivery, .. } => {
                if delivery.id.sender == *member
                    && let Some(seat) = self.seats.get_mut(member)
                {
                    seat.own.1 += 1;
                }
            }
            HostEvent::Clock(_)
            | HostEvent::Rests
            | HostEvent::Started { .. }
            | HostEvent::Measured { .. }
            | HostEvent::Noticed { .. }
            | HostEvent::Ending
            | HostEvent::Restored { .. }
            | HostEvent::Stopped(_)
            | HostEvent::DiskStalled(_)
            | HostEvent::Keeps(_)
            | HostEvent::Disturbed(_)
            | HostEvent::CaughtUp { .. }
            | HostEvent::Gap { .. }
            | HostEvent::PrivateSent { .. }
            | HostEvent::Listed { .. }
            | HostEvent::PrivatePromised { .. }
            | HostEvent::PrivateShown { .. }
            | HostEvent::Confirmed { .. }
            | HostEvent::Unconfirmed { .. }
            | HostEvent::Posted { .. }
            | HostEvent::Stored { .. }
            | HostEvent::Settled { .. }
            | HostEvent::Receipt { .. }
            | HostEvent::Delayed { .. } => {}
        }
    }

    fn change(&mut self, member: MemberId, change: impl FnOnce(&mut Stay)) {
        if let Some(seat) = self.seats.get_mut(&member) {
            change(&mut seat.stay);
        }
    }
}
