//! The other nodes of the group, as far as this node knows: their state, join requests, and contacts.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Membership;
use super::view::View;
use super::{merge_plan, standoff};
use crate::base::address::Addresses;
use crate::base::id::{Incarnation, MemberId, UserName, ViewId};
use crate::base::limits::{CANDIDATES_MAX, MEMBERS_MAX};
use crate::base::time::Instant;
use crate::identity::Member;
use crate::mesh::Mesh;
use crate::wire::Beacon;

/// How long a beacon counts against older ones, unless it is repeated. Each heartbeat repeats it.
const BEACON_HOLDS: Duration = Duration::from_secs(1);
/// Time after which a join request expires unless it is repeated.
const APPLICANT_KEPT: Duration = Duration::from_secs(2);
/// How long a suspected member's place is reserved against joiners. The member may only be cut off.
pub const PLACE_KEPT: Duration = Duration::from_secs(15);
/// The first and the longest wait after a failed merge.
const MERGE_WAIT: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// The least wait on a route that is only tolerable, in suspicion times. A flapping link looks so between its outages.
const TOLERABLE_FOR: u32 = 3;
/// Time in one view, or in silence, after which a peer's failed merges are forgotten.
const MERGE_FORGOTTEN: Duration = Duration::from_secs(60);

/// The state of a node in the group, by its newest beacon.
#[derive(Clone, Debug)]
pub(super) struct RosterNode {
    pub(super) view: Option<ViewId>,
    pub(super) beacon: Beacon,
    /// Since when it has been frozen.
    pub(super) frozen_at: Option<Instant>,
    /// When it said so last.
    at: Instant,
}

/// The effect of a beacon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BeaconNews {
    None,
    Changed,
    /// This is the first beacon of its node.
    First,
}

#[derive(Clone, Debug)]
pub(super) struct Applicant {
    pub(super) member: Member,
    /// The view that it comes from; `None` for a joiner.
    pub(super) view: Option<ViewId>,
    /// When it first asked, and (`at`) when it last did.
    pub(super) since: Instant,
    at: Instant,
}

impl Applicant {
    fn is_fresh(&self, now: Instant, mesh: &Mesh, nodes: &BTreeMap<Incarnation, RosterNode>) -> bool {
        let node = self.member.id.incarnation;
        // The node has given up that request, and entered the group anew. It would not answer for its former self.
        if nodes.get(&node).is_some_and(|known| known.beacon.member > self.member.id) {
            return false;
        }
        let is_in_its_view =
            self.view.is_some() && nodes.get(&node).is_some_and(|known| known.view == self.view);
        let kept =
            if is_in_its_view && mesh.rests_with(node) { standoff::REQUEST_KEPT } else { APPLICANT_KEPT };
        now.since(self.at) < kept.max(mesh.repeat_after(Duration::ZERO) * 4)
    }
}

/// A node to look for.
#[derive(Clone, Debug)]
struct RosterContact {
    addresses: Addresses,
    /// The user's name, if known.
    name: Option<UserName>,
    /// When it was last mentioned.
    at: Instant,
}

/// The history of merges with one peer.
#[derive(Clone, Copy, Debug)]
struct MergeAttempts {
    /// The wait after the last failure.
    wait: Duration,
    not_before: Instant,
    /// When the last merge with it succeeded.
    merged_at: Option<Instant>,
}

impl MergeAttempts {
    fn first(now: Instant) -> MergeAttempts {
        MergeAttempts { wait: Duration::ZERO, not_before: now, merged_at: None }
    }
}

/// Returns when a peer that must wait so long may return, if its links stay as they are.
fn probation_end(now: Instant, mesh: &Mesh, node: Incarnation, wait: Duration) -> Option<Instant> {
    let if_good = mesh.health(node).good_since().map(|since| since + wait);
    let longer_wait = wait.max(mesh.suspect_after_of(node) * TOLERABLE_FOR);
    let if_tolerable = mesh.tolerable_since(now, node).map(|since| since + longer_wait);
    if_good.into_iter().chain(if_tolerable).min()
}

/// A view of this group that this node is not in.
#[derive(Clone, Debug, Default)]
pub(super) struct Foreign {
    /// Its current number of members, by their own account.
    pub(super) members: usize,
    /// Its members in reach, by rank.
    pub(super) nodes: BTreeMap<u8, Incarnation>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Roster {
    nodes: BTreeMap<Incarnation, RosterNode>,
    applicants: BTreeMap<Incarnation, Applicant>,
    contacts: BTreeMap<Incarnation, RosterContact>,
    merges: BTreeMap<Incarnation, MergeAttempts>,
    places: Vec<(UserName, Instant)>,
    /// Whether a node that has dropped out must prove its links to return.
    pub(super) is_guarding: bool,
    /// The nodes that are too slow for another member of the view, with their round trips.
    pub(super) too_slow: BTreeMap<Incarnation, Duration>,
}

impl Membership {
    /// The user's name of a node: a member, a participant of a view change, or an applicant.
    pub fn name_of(&self, node: Incarnation) -> Option<UserName> {
        let members = self.view.iter().flat_map(|view| &view.members);
        let participants = self.change.iter().flat_map(|change| &change.prepare.participants);
        let known = members.chain(participants).find(|member| member.id.incarnation == node);
        known.or_else(|| Some(&self.roster.applicants.get(&node)?.member)).map(|member| member.name)
    }
}

impl Roster {
    /// Adds a node to look for. If there are too many, the one mentioned longest ago is dropped.
    pub(super) fn add_contact(
        &mut self,
        now: Instant,
        node: Incarnation,
        name: Option<UserName>,
        addresses: &Addresses,
    ) {
        let name = name.or_else(|| self.contacts.get(&node)?.name);
        self.contacts.insert(node, RosterContact { addresses: addresses.clone(), name, at: now });
        if self.contacts.len() > CANDIDATES_MAX {
            let oldest = self.contacts.iter().min_by_key(|(_, contact)| contact.at).map(|(&node, _)| node);
            oldest.map(|node| self.contacts.remove(&node));
        }
    }

    /// Forgets a node that is not, or no longer, in the group.
    pub(super) fn forget(&mut self, node: Incarnation) {
        self.contacts.remove(&node);
        self.nodes.remove(&node);
        self.applicants.remove(&node);
        self.merges.remove(&node);
    }

    /// Forgets a replaced member. If the new one runs on the same node, the node stays known.
    pub(super) fn forget_replaced(&mut self, node: Incarnation, view: &View) {
        if view.rank_of_node(node).is_none() {
            self.forget(node);
        }
    }

    /// Forgets other nodes that have the name of a member.
    ///
    /// They are usually former incarnations. Even if one belongs to another user, it could not join, because names in
    /// a view are unique. If such a node exists, it finds this view by itself.
    pub(super) fn forget_same_names(&mut self, view: &View) {
        let is_other = |node: Incarnation, name: UserName| {
            view.rank_of_node(node).is_none() && view.members.iter().any(|member| member.name == name)
        };
        self.contacts.retain(|&node, contact| contact.name.is_none_or(|name| !is_other(node, name)));
    }

    pub(super) fn contact_name(&self, node: Incarnation) -> Option<UserName> {
        self.contacts.get(&node)?.name
    }

    pub(super) fn contacts(&self) -> impl Iterator<Item = (Incarnation, &Addresses)> {
        self.contacts.iter().map(|(&node, contact)| (node, &contact.addresses))
    }

    /// Handles a beacon, unless a newer one is known.
    ///
    /// The state of a member only moves forward: first by view, then by attempt promised, then from free to frozen. But
    /// a forged beacon may be ahead of every state that the member will ever have, so the known one counts only while
    /// the member repeats it.
    pub(super) fn handle_beacon(&mut self, now: Instant, view: Option<ViewId>, beacon: Beacon) -> BeaconNews {
        let place = |view: Option<ViewId>, b: &Beacon| (b.member, view, b.promised, b.frozen, b.leaving);
        let node = beacon.member.incarnation;
        let has_room = self.nodes.contains_key(&node) || self.make_room(now);
        let (news, frozen_at) = match self.nodes.get_mut(&node) {
            None if !has_room => return BeaconNews::None,
            None => (BeaconNews::First, None),
            Some(known) if (known.view, &known.beacon) == (view, &beacon) => {
                known.at = now;
                return BeaconNews::None;
            }
            Some(known)
                if place(known.view, &known.beacon) > place(view, &beacon)
                    && now.since(known.at) < BEACON_HOLDS =>
            {
                return BeaconNews::None;
            }
            Some(known) => (BeaconNews::Changed, known.frozen_at),
        };
        let frozen_at = beacon.frozen.then_some(frozen_at.unwrap_or(now));
        self.nodes.insert(node, RosterNode { view, beacon, frozen_at, at: now });
        news
    }

    /// Makes room for the beacon of another node, if one has left or no longer repeats its own. Returns false otherwise.
    fn make_room(&mut self, now: Instant) -> bool {
        let is_over = |known: &RosterNode| known.beacon.leaving || now.since(known.at) >= BEACON_HOLDS;
        if self.nodes.len() >= CANDIDATES_MAX
            && let Some((&oldest, _)) =
                self.nodes.iter().filter(|(_, known)| is_over(known)).min_by_key(|(_, known)| known.at)
        {
            self.nodes.remove(&oldest);
        }
        self.nodes.len() < CANDIDATES_MAX
    }

    /// Notes that a view change has ended. The beacons that say so may be a slow trip away.
    pub(super) fn restart_freezes(&mut self, now: Instant) {
        for frozen_at in self.nodes.values_mut().filter_map(|node| node.frozen_at.as_mut()) {
            *frozen_at = now;
        }
    }

    /// The newest state of a node.
    pub(super) fn node(&self, node: Incarnation) -> Option<&RosterNode> {
        self.nodes.get(&node)
    }

    /// Notes that a node asks to join or merge.
    pub(super) fn add_applicant(&mut self, now: Instant, member: Member, view: Option<ViewId>) {
        let node = member.id.incarnation;
        if self.applicants.len() < CANDIDATES_MAX || self.applicants.contains_key(&node) {
            let former = self.applicants.get(&node).filter(|former| former.member.id == member.id);
            let since = former.map_or(now, |former| former.since);
            self.applicants.insert(node, Applicant { member, view, since, at: now });
        }
    }

    /// Removes a request that is fulfilled or refused.
    pub(super) fn remove_applicant(&mut self, node: Incarnation) {
        self.applicants.remove(&node);
    }

    /// Nodes in reach that ask to join or merge.
    pub(super) fn applicants(&self, now: Instant, mesh: &Mesh) -> impl Iterator<Item = &Applicant> {
        let fresh = move |a: &&Applicant| a.is_fresh(now, mesh, &self.nodes);
        self.applicants.values().filter(fresh).filter(move |a| mesh.reaches(now, a.member.id.incarnation))
    }

    /// Whether a member of this view has moved on, to a later view or as a new member.
    pub(super) fn is_elsewhere(&self, view: &View, member: MemberId) -> bool {
        let known = self.nodes.get(&member.incarnation);
        known.is_some_and(|node| node.beacon.member != member || node.view > Some(view.id))
    }

    /// Whether a member of this view has promised an attempt that another node has installed.
    ///
    /// He is then ready for it, and will have installed it before a new attempt reaches him.
    pub(super) fn is_about_to_move(&self, view: &View, member: MemberId) -> bool {
        let Some(known) = self.nodes.get(&member.incarnation) else { return false };
        let promised = known.beacon.promised;
        promised > Some(view.id) && self.nodes.values().any(|other| other.view == promised)
    }

    /// Returns the other views in reach. Views with a peer whose last merge failed are left out for a while.
    pub(super) fn foreign(&self, now: Instant, mesh: &Mesh, mine: &View) -> BTreeMap<ViewId, Foreign> {
        let mut views: BTreeMap<ViewId, Foreign> = BTreeMap::new();
        let mut waiting: Vec<ViewId> = Vec::new();
        for (view, node, known) in self.in_other_views(now, mesh, mine) {
            let foreign = views.entry(view).or_default();
            foreign.members = foreign.members.max(usize::from(known.beacon.members));
            foreign.nodes.insert(known.beacon.rank, node);
            if self.waits(now, mesh, node) {
                waiting.push(view);
            }
        }
        views.retain(|view, _| !waiting.contains(view));
        views
    }

    /// Nodes in reach that are in another view, each with its view.
    fn in_other_views<'a>(
        &'a self,
        now: Instant,
        mesh: &'a Mesh,
        mine: &'a View,
    ) -> impl Iterator<Item = (ViewId, Incarnation, &'a RosterNode)> {
        let of_mine = |member: MemberId| mine.contains(member) && !self.is_elsewhere(mine, member);
        self.nodes.iter().filter_map(move |(&node, known)| {
            let view = known.view.filter(|&view| view != mine.id)?;
            let counts = !of_mine(known.beacon.member) && !known.beacon.leaving && mesh.reaches(now, node);
            counts.then_some((view, node, known))
        })
    }

    /// Whether another view in reach is full and not over.
    pub(super) fn sees_full(
        &self,
        now: Instant,
        mesh: &Mesh,
        mine: &View,
        is_over: impl Fn(ViewId) -> bool,
    ) -> bool {
        let is_full = |known: &RosterNode| usize::from(known.beacon.members) >= MEMBERS_MAX;
        self.in_other_views(now, mesh, mine).any(|(view, _, known)| is_full(known) && !is_over(view))
    }

    /// Returns the views that merge with the view `mine` of this many members. All members that see the same views get
    /// the same result.
    pub(super) fn merging(
        &self,
        mine: ViewId,
        members: usize,
        foreign: &BTreeMap<ViewId, Foreign>,
    ) -> Vec<ViewId> {
        if foreign.is_empty() {
            return Vec::new();
        }
        let mut sizes: Vec<_> = foreign.iter().map(|(&view, f)| (view, f.members)).collect();
        sizes.push((mine, members));
        sizes.sort_unstable();
        let cluster = merge_plan::clusters(&sizes).into_iter().find(|cluster| cluster.contains(&mine));
        cluster.into_iter().flatten().filter(|&view| view != mine).collect()
    }

    /// When the next failed merge may be tried again.
    pub(super) fn next_merge(&self, now: Instant, mesh: &Mesh) -> Option<Instant> {
        let ends = self.merges.iter().flat_map(|(&node, merges)| {
            [Some(merges.not_before), probation_end(now, mesh, node, merges.wait)]
        });
        ends.flatten().filter(|&at| at > now).min()
    }

    /// Whether to wait before the next attempt with this peer, because the last one failed, or its links may.
    pub(super) fn waits(&self, now: Instant, mesh: &Mesh, node: Incarnation) -> bool {
        self.merges.get(&node).is_some_and(|merges| merges.not_before > now)
            || self.is_on_probation(now, mesh, node)
    }

    /// Returns for how long the links to a peer must be good, if it has dropped out.
    pub(super) fn probation(&self, node: Incarnation) -> Option<Duration> {
        self.merges.get(&node).filter(|merges| merges.merged_at.is_none()).map(|merges| merges.wait)
    }

    /// Whether this node keeps a peer out because its links have not proven themselves, or are too slow.
    pub(super) fn is_on_probation(&self, now: Instant, mesh: &Mesh, node: Incarnation) -> bool {
        if self.too_slow.contains_key(&node) {
            return true;
        }
        let Some(wait) = self.probation(node) else { return false };
        self.is_guarding && probation_end(now, mesh, node, wait).is_none_or(|end| now < end)
    }

    /// Notes a successful merge with this peer.
    pub(super) fn merged(&mut self, now: Instant, node: Incarnation) {
        let merges = self.merges.entry(node).or_insert(MergeAttempts::first(now));
        merges.merged_at = Some(now);
    }

    /// Notes that a merge with this peer has failed, or that the resulting view did not last.
    pub(super) fn unmerged(&mut self, now: Instant, node: Incarnation) {
        let (first, longest) = MERGE_WAIT;
        let old = self
            .merges
            .get(&node)
            .filter(|old| old.merged_at.is_none_or(|at| now.since(at) < MERGE_FORGOTTEN));
        let wait = old.map_or(first, |old| (old.wait * 2).clamp(first, longest));
        self.merges.insert(node, MergeAttempts { wait, not_before: now + wait, merged_at: None });
    }

    /// Notes that a member is gone without having left. The first time costs it no wait.
    pub(super) fn dropped_out(&mut self, now: Instant, node: Incarnation) {
        match self.merges.get(&node) {
            Some(merges) if merges.merged_at.is_some() => self.unmerged(now, node),
            Some(_) => {}
            None => _ = self.merges.insert(node, MergeAttempts::first(now)),
        }
    }

    /// Reserves the place of a member that was removed on suspicion.
    pub(super) fn keep_place(&mut self, now: Instant, name: UserName) {
        self.places.retain(|&(other, until)| other != name && until > now);
        if self.places.len() < MEMBERS_MAX {
            self.places.push((name, now + PLACE_KEPT));
        }
    }

    /// Whether a place is reserved for this name.
    pub(super) fn keeps_place(&self, now: Instant, name: UserName) -> bool {
        self.places.iter().any(|&(other, until)| other == name && until > now)
    }

    /// Number of places reserved for others than `name`.
    pub(super) fn places_kept(&self, now: Instant, name: UserName, members: &[&Member]) -> usize {
        let back = |name: UserName| members.iter().any(|member| member.name == name);
        self.places.iter().filter(|&&(other, until)| other != name && until > now && !back(other)).count()
    }

    /// Stops looking for nodes that have announced their end and gone silent. Returns whether there were any.
    ///
    /// A node's last list of groups can arrive after it has left, and it is gone before it can say that it is not here.
    pub(super) fn forget_ended(&mut self, mesh: &Mesh) -> bool {
        let before = self.contacts.len();
        self.contacts.retain(|&node, _| !(mesh.has_ended(node) && mesh.suspects(node)));
        self.contacts.len() < before
    }

    /// Drops expired entries.
    pub(super) fn tidy(&mut self, now: Instant, mesh: &Mesh) {
        self.applicants.retain(|_, a| a.is_fresh(now, mesh, &self.nodes));
        self.nodes.retain(|&node, _| mesh.heard_at(node).is_some() && !mesh.suspects(node));
        self.merges.retain(|&node, merges| {
            // A bad link is remembered for as long as it keeps the node out.
            let apart_at = merges.not_before.max(mesh.heard_at(node).unwrap_or(Instant::ZERO));
            now.since(merges.merged_at.unwrap_or(apart_at)) < MERGE_FORGOTTEN
        });
        self.places.retain(|&(_, until)| until > now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_reserved_until_its_member_is_back() {
        let [ann, bob, cleo] = ["ann", "bob", "cleo"].map(|name| name.parse().unwrap());
        let member = |name, node| {
            let id = MemberId { incarnation: Incarnation(node), join: 0 };
            Member { id, name, addresses: Addresses::new(), proof: None }
        };
        let (mut roster, now) = (Roster::default(), Instant::ZERO);
        roster.keep_place(now, bob);
        let (ann, back) = (member(ann, 1), member(bob, 2));
        assert_eq!(roster.places_kept(now, cleo, &[&ann]), 1);
        assert_eq!(roster.places_kept(now, bob, &[&ann]), 0, "its own place");
        assert_eq!(roster.places_kept(now, cleo, &[&ann, &back]), 0);
        assert_eq!(roster.places_kept(now + PLACE_KEPT, cleo, &[&ann]), 0);
    }

    #[test]
    fn a_former_incarnation_is_forgotten_once_its_successor_is_a_member() {
        let (name, other) = ("ann".parse().unwrap(), "ben".parse().unwrap());
        let mut roster = Roster::default();
        let now = Instant::ZERO;
        for (node, name) in [(1, Some(name)), (2, Some(name)), (3, Some(other)), (4, None)] {
            roster.add_contact(now, Incarnation(node), name, &Addresses::new());
        }
        roster.add_contact(now, Incarnation(1), None, &Addresses::new());
        let id = MemberId { incarnation: Incarnation(2), join: 0 };
        let member = Member { id, name, addresses: Addresses::new(), proof: None };
        roster.forget_same_names(&View { id: ViewId { number: 1, coordinator: id }, members: vec![member] });
        let left: Vec<u64> = roster.contacts().map(|(node, _)| node.0).collect();
        assert_eq!(left, [2, 3, 4]);
    }
}
