//! Turns a group's deliveries into the events of its reader: the node, or the group's own handle.

use std::sync::Arc;
use std::time::Duration;

use super::inbox::Content;
use super::tenant::Tenant;
use crate::base::id::UserName;
use crate::endpoint::{Cause, Delivery, Event, ViewInfo};
use crate::node::{GroupEvent, ViewChange};
use crate::order::Order;

/// The settings and the state of a group that has a handle.
#[derive(Debug, Default)]
pub(in crate::node) struct Audience {
    voters: Vec<UserName>,
    pub(in crate::node) tenant: Option<Arc<dyn Tenant>>,
    pub(super) leave_if_stuck: Option<Duration>,
    /// The sides of the next view.
    sides: Vec<Vec<UserName>>,
    /// The other order that was reported last.
    pub(super) conflict: Option<Order>,
}

impl Audience {
    pub(in crate::node) fn new(voters: Vec<UserName>, leave_if_stuck: Option<Duration>) -> Audience {
        Audience { voters, leave_if_stuck, ..Audience::default() }
    }

    /// Returns what the handle reads for a delivery, if anything.
    pub(super) fn translate(&mut self, delivery: Delivery) -> Option<Content> {
        let event = match delivery {
            Delivery::Batch(batch) => return Some(Content::Batch(batch)),
            Delivery::Transitional(members) => GroupEvent::Transitional(members),
            Delivery::Sides(sides) => {
                self.sides = sides;
                return None;
            }
            Delivery::Event(Event::Joined { view, .. }) => {
                self.view(view.names().collect(), Vec::new(), Cause::Join, view)
            }
            Delivery::Event(Event::View { view, joined, left, cause, .. }) => {
                self.view(joined, left, cause, view)
            }
            Delivery::Event(Event::HistoryGap { .. }) => GroupEvent::HistoryGap,
            Delivery::Event(Event::Suspected { member, .. }) => GroupEvent::Suspected(member),
            Delivery::Event(Event::Back { member, .. }) => GroupEvent::Back(member),
            Delivery::Event(Event::WaitingFor { member, .. }) => GroupEvent::WaitingFor(member),
            Delivery::Event(Event::MergeRefused { .. }) => GroupEvent::MergeRefused,
            Delivery::Event(_) => return None,
        };
        Some(Content::Group(event))
    }

    fn view(
        &mut self,
        joined: Vec<UserName>,
        left: Vec<UserName>,
        cause: Cause,
        view: ViewInfo,
    ) -> GroupEvent {
        let is_primary =
            2 * view.names().filter(|name| self.voters.contains(name)).count() > self.voters.len();
        let sides = std::mem::take(&mut self.sides);
        GroupEvent::View(ViewChange {
            id: view.id,
            members: view.members,
            joined,
            left,
            cause,
            sides,
            is_primary,
        })
    }
}
