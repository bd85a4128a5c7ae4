//! Finds the events that only show a user's place passing between her computers. For her, no one has come or gone.

use std::collections::BTreeMap;

use decury::base::id::{GroupName, UserName};
use decury_model::{DeviceNotice, Notice, SessionEvent};

#[derive(Debug, Default)]
pub(super) struct Turns {
    has_other_computer: bool,
    /// The users who are in each group with that computer.
    elsewhere: BTreeMap<GroupName, Vec<UserName>>,
}

impl Turns {
    /// Follows an event, and returns whether it is such an event. `was_in` says whether this node has had a view of a group.
    pub(super) fn covers(&mut self, event: &SessionEvent, was_in: impl Fn(GroupName) -> bool) -> bool {
        match event {
            SessionEvent::Notice { notice: Notice::Device(notice), .. } => {
                match notice {
                    DeviceNotice::Met => self.has_other_computer = true,
                    DeviceNotice::Gone => *self = Turns::default(),
                    DeviceNotice::Following(group, users) => _ = self.elsewhere.insert(*group, users.clone()),
                    _ => {}
                }
                false
            }
            SessionEvent::Joined { re: None, group, .. } => self.has_other_computer && was_in(*group),
            SessionEvent::View { group, joined, left, .. } => {
                let known = self.elsewhere.remove(group).unwrap_or_default();
                left.is_empty() && !joined.is_empty() && joined.iter().all(|user| known.contains(user))
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use decury::base::id::{Incarnation, MemberId, ViewId};
    use decury::endpoint::{Cause, ViewInfo};
    use decury::order::Order;

    use super::*;

    #[test]
    fn only_the_events_of_a_turn_are_covered() {
        let (group, mut turns) = ("camp".parse().unwrap(), Turns::default());
        let id = ViewId { number: 1, coordinator: MemberId { incarnation: Incarnation(1), join: 0 } };
        let view = ViewInfo { id, order: Order::Causal, members: Default::default() };
        let entered =
            SessionEvent::Joined { re: None, group, view: view.clone(), current: true, is_open: true };
        let merged = |user: &str| {
            let (joined, view) = (vec![user.parse().unwrap()], view.clone());
            SessionEvent::View {
                group,
                view,
                joined,
                left: Vec::new(),
                away: Vec::new(),
                cause: Cause::Merge,
            }
        };
        let notice = |notice: DeviceNotice| SessionEvent::Notice { re: None, notice: notice.into() };
        let following = notice(DeviceNotice::Following(group, vec!["bob".parse().unwrap()]));
        for (event, is_covered) in [
            (entered.clone(), false),
            (notice(DeviceNotice::Met), false),
            (following.clone(), false),
            (merged("bob"), true),
            (entered, true),
            (following, false),
            (merged("cid"), false),
        ] {
            assert_eq!(turns.covers(&event, |_| true), is_covered, "{event:?}");
        }
    }
}
