//! The deliveries of each member in each view of a group.
//!
//! The checks of `total` and `safe` compare them.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, MemberId, MessageId, UserName, ViewId};
use decury::endpoint::{ViewInfo, ViewMember};
use decury::order::{Order, Placed};

use crate::sim::host_event::{HistoryRecord, HostEvent, Noticed};
use crate::sim::members::{SimMembers, Stay};

/// A delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DeliveryPlace {
    pub(super) id: MessageId,
    pub(super) position: Option<u64>,
    pub(super) uniform: Option<bool>,
    pub(super) placed: Option<Placed>,
}

impl DeliveryPlace {
    pub(super) fn is_marked(&self) -> bool {
        self.uniform == Some(false)
    }

    /// Whether the message was delivered during the view, not at its end.
    pub(super) fn is_live(&self) -> bool {
        self.placed == Some(Placed::BySender)
    }
}

/// The deliveries of one member in one view.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberSequence {
    pub(super) places: Vec<DeliveryPlace>,
    /// The member's previous view.
    pub(super) former: Option<ViewId>,
    /// The member's next view.
    pub(super) next: Option<ViewId>,
    /// The members that left with that view change and took part in it.
    ///
    /// They are the ones that are gone without having been reported silent.
    pub(super) leavers: BTreeSet<MemberId>,
}

impl MemberSequence {
    /// The messages before the first marked one.
    pub(super) fn unmarked(&self) -> impl Iterator<Item = &DeliveryPlace> {
        self.places.iter().take_while(|place| !place.is_marked())
    }
}

/// One view, with the deliveries of all its members.
#[derive(Clone, Debug)]
pub(super) struct ViewLines {
    pub(super) group: GroupName,
    pub(super) id: ViewId,
    pub(super) order: Order,
    pub(super) members: Vec<ViewMember>,
    /// The deliveries by member, for the members known to have installed the view.
    pub(super) of: BTreeMap<MemberId, MemberSequence>,
}

impl ViewLines {
    /// Whether two members continued to the same next view, or are both still in this one.
    pub(super) fn are_together(&self, roster: &SimMembers, a: MemberId, b: MemberId) -> bool {
        match (self.next(a), self.next(b)) {
            (Some(x), Some(y)) => x == y,
            (None, None) => self.has(roster, a) && self.has(roster, b),
            _ => false,
        }
    }

    fn next(&self, member: MemberId) -> Option<ViewId> {
        self.of.get(&member)?.next
    }

    /// Whether the member is still in this view.
    pub(super) fn has(&self, roster: &SimMembers, member: MemberId) -> bool {
        let seat = roster.seat(member);
        seat.is_some_and(|seat| matches!(&seat.stay, Stay::In(info) if info.id == self.id))
    }
}

/// The deliveries in all views.
#[derive(Clone, Debug, Default)]
pub(super) struct Sequences {
    current: BTreeMap<MemberId, (GroupName, ViewId)>,
    /// Users reported to each member as not responding, and not yet as back.
    silent: BTreeMap<MemberId, BTreeSet<UserName>>,
    views: BTreeMap<(GroupName, ViewId), ViewLines>,
}

impl Sequences {
    /// Takes a record, if it concerns a group with one of these orders.
    ///
    /// For a delivery, returns the group's order and the line that the delivery was added to.
    pub(super) fn observe(
        &mut self,
        record: &HistoryRecord,
        orders: &[Order],
    ) -> Option<(Order, &MemberSequence)> {
        match &record.event {
            HostEvent::View { group, member, view, .. } if orders.contains(&view.order) => {
                let former = self.current.insert(*member, (*group, view.id));
                if let Some(at) = former {
                    self.go_on(at, *member, view);
                }
                let lines = self.views.entry((*group, view.id)).or_insert_with(|| ViewLines {
                    group: *group,
                    id: view.id,
                    order: view.order,
                    members: view.members.clone(),
                    of: BTreeMap::new(),
                });
                let former = former.map(|(_, view)| view);
                lines.of.insert(*member, MemberSequence { former, ..MemberSequence::default() });
            }
            HostEvent::Delivered { member, delivery, .. } => {
                let at = *self.current.get(member)?;
                let order = self.views.get(&at)?.order;
                let line = self.line(at, *member)?;
                let (id, position) = (delivery.id, delivery.position);
                let (uniform, placed) = (delivery.uniform, delivery.placed);
                line.places.push(DeliveryPlace { id, position, uniform, placed });
                return Some((order, line));
            }
            HostEvent::Noticed { member, notice: Noticed::Suspected(user), .. } => {
                self.silent.entry(*member).or_default().insert(*user);
            }
            HostEvent::Noticed { member, notice: Noticed::Back(user), .. } => {
                self.silent.entry(*member).or_default().remove(user);
            }
            HostEvent::Left { member, .. } => _ = self.current.remove(member),
            _ => {}
        }
        None
    }

    /// Moves a member on to its next view.
    fn go_on(&mut self, at: (GroupName, ViewId), member: MemberId, next: &ViewInfo) {
        let Some(view) = self.views.get_mut(&at) else { return };
        let Some(line) = view.of.get_mut(&member) else { return };
        let silent = self.silent.get(&member);
        let stays = |user: UserName| next.members.iter().any(|&ViewMember { name, .. }| name == user);
        let is_silent = |user: &UserName| silent.is_some_and(|silent| silent.contains(user));
        let gone =
            view.members.iter().filter(|&&ViewMember { name: user, .. }| !stays(user) && !is_silent(&user));
        (line.next, line.leavers) = (Some(next.id), gone.map(|&ViewMember { id: gone, .. }| gone).collect());
    }

    fn line(&mut self, at: (GroupName, ViewId), member: MemberId) -> Option<&mut MemberSequence> {
        self.views.get_mut(&at)?.of.get_mut(&member)
    }

    /// Returns all views, by group and then by id.
    pub(super) fn views(&self) -> impl Iterator<Item = &ViewLines> {
        self.views.values()
    }
}
