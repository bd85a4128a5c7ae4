//! Protects the well-connected members of a `total` or `safe` group from one whose links are bad.
//!
//! In these orders every message waits for every member. One who loses nine datagrams in ten is seldom silent for the whole
//! suspicion time, and would hold the others up without end. So he is left out once they have waited for him that long in all.
//! He returns when good links have led to him for a while, which doubles each time that he drops out.
//!
//! `fifo` and `causal` wait for him only when he returns with earlier messages, or their windows are full. They give up after the
//! same time, but take him back without good links.
//!
//! Only a member that is well connected with another one does any of this. If all links are bad, there is no one to protect.
//!
//! No one stays out on a link that would keep him in. So no one gives up on a member whose route is *tolerable*: it is not good,
//! but loses less than half. If he has dropped out all the same, he returns when he has not been suspected for a while.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Context, Membership, View};
use crate::base::id::{Incarnation, MemberId, UserName};
use crate::base::limits::MEMBERS_MAX;
use crate::base::logging;
use crate::base::time::Instant;
use crate::mesh::{Mesh, Slowness};
use crate::order::Order;
use crate::wire::membership::Prepare;

/// Number of suspicion times for which a reason must hold before it is reported. A merge takes less.
const REPORTED_AFTER: u32 = 2;
/// The same for a node that has not answered meanwhile. Until the slowest answers can be back, a delay looks like loss.
const UNANSWERED_REPORTED_AFTER: u32 = 6;
/// The silence after which a node counts as gone, and no longer as kept out. Few of its probes get over a lossy link.
const LISTED_FOR: Duration = Duration::from_secs(30);
/// The least percentage of loss that is reported as a reason.
const REPORTED_LOSS: u8 = 20;
/// Number of suspicion times within which two waits for a member with bad links add up.
const WAITS_ADD_UP: u32 = 4;

/// The reason why two nodes of a group that hear each other are not in one view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    /// The round trip takes this long, which the suspicion time does not allow.
    Slow(Duration),
    /// The link keeps failing, and has lost this percentage of the recent heartbeats.
    Lossy(u8),
    /// The link is good at present, but has failed so often that it must stay good for this long.
    Unsteady(Duration),
}

impl Exclusion {
    /// Returns a suspicion time, in whole seconds, that allows a round trip with time to spare.
    pub fn suspect_after_for(round_trip: Duration) -> Duration {
        Duration::from_secs((round_trip.as_secs_f64() * 2.0).round().max(1.0) as u64)
    }
}

/// A node that is kept out of this node's view, or that keeps this node out of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeptOut {
    /// The other node.
    pub node: Incarnation,
    /// Its user, if it has been a member.
    pub name: Option<UserName>,
    /// Whether it is this node that is kept out.
    pub is_own: bool,
    /// The reason.
    pub exclusion: Exclusion,
}

impl KeptOut {
    /// Whether a reason that has held since this time is more than a passing state.
    fn is_certain(&self, cx: &Context<'_>, since: Instant) -> bool {
        let suspect_after = cx.mesh.suspect_after_of(self.node);
        let needed = match self.exclusion {
            // The slow member has stretched his own timers, and should not learn it last.
            Exclusion::Slow(_) => cx.mesh.configured() * REPORTED_AFTER,
            _ if cx.mesh.has_answered_since(self.node, since) => suspect_after * REPORTED_AFTER,
            _ => suspect_after * UNANSWERED_REPORTED_AFTER,
        };
        cx.now.since(since) >= needed
    }
}

/// Whether a node has been heard recently enough to count as kept out.
fn is_listed(now: Instant, mesh: &Mesh, node: Incarnation) -> bool {
    mesh.heard_at(node).is_some_and(|at| now.since(at) < LISTED_FOR)
}

/// The reports about nodes that are kept out.
#[derive(Clone, Debug, Default)]
pub(super) struct Exclusions {
    /// The nodes outside of the view that have had a reason, and since when.
    since: BTreeMap<Incarnation, Instant>,
    /// The reports that hold, so that none is made twice.
    made: Vec<KeptOut>,
    unread: Vec<KeptOut>,
}

/// The recent waits for a member with bad links. A lucky datagram ends a single one, so only their sum shows what he costs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Holdup {
    total: Duration,
    /// The end of the time that is counted.
    until: Instant,
}

impl Holdup {
    /// Counts the new part of a wait. One that begins more than `memory` after the last one is the first again.
    fn add(&mut self, since: Instant, now: Instant, memory: Duration) {
        if since > self.until + memory {
            self.total = Duration::ZERO;
        }
        self.total += now.since(since.max(self.until));
        self.until = now;
    }
}

impl Membership {
    /// Decides whether this node keeps badly connected ones out.
    pub(super) fn update_guard(&mut self, mesh: &Mesh) {
        self.roster.is_guarding = self.is_ordered() && self.is_well_connected(mesh);
        // A resting node waits for any slow peer. But a member that does not rest would expel him after each return.
        self.roster.too_slow.clear();
        if !mesh.rests() {
            return;
        }
        let Some(view) = &self.view else { return };
        for &node in self.peers.iter().filter(|&&node| view.rank_of_node(node).is_none()) {
            // The other member's suspicion time is unknown here, so the peer gets one chance.
            if self.roster.probation(node).is_some()
                && let Some(trip) =
                    view.members.iter().find_map(|it| mesh.slowness_for(node, it.id.incarnation))
            {
                self.roster.too_slow.insert(node, trip);
            }
        }
    }

    fn is_well_connected(&self, mesh: &Mesh) -> bool {
        self.peers.iter().any(|&node| mesh.health(node).good_since().is_some())
    }

    fn is_ordered(&self) -> bool {
        matches!(self.order, Order::Total | Order::Safe)
    }

    /// Handles that the group has waited for this member since this time.
    pub fn handle_wait(&mut self, now: Instant, mesh: &Mesh, member: MemberId, since: Instant) {
        let node = member.incarnation;
        if !mesh.is_failing(now, node)
            || !self.is_well_connected(mesh)
            || mesh.tolerable_since(now, node).is_some()
        {
            return;
        }
        let suspect_after = mesh.suspect_after_of(node);
        let holdup = self.holdups.entry(member).or_insert(Holdup { total: Duration::ZERO, until: since });
        holdup.add(since, now, suspect_after * WAITS_ADD_UP);
        // The leader sees for itself who is suspected.
        if holdup.total >= suspect_after && !mesh.suspects(node) && !self.silent.contains(&member) {
            logging::debug!("giving up on {node}, whose bad links hold the group up");
            self.silent.insert(member);
            self.is_urgent = true;
            self.check_by(now, "membership: leave out a member with bad links");
        }
    }

    /// Whether to refuse a change because its coordinator is badly connected.
    ///
    /// He suspects others only because of his own links, and must neither part them nor let himself in.
    pub(super) fn distrusts(&self, cx: &Context<'_>, prepare: &Prepare) -> bool {
        let coordinator = prepare.attempt.coordinator;
        let Some(view) = &self.view else { return false };
        if !view.contains(coordinator) {
            return self.roster.is_on_probation(cx.now, cx.mesh, coordinator.incarnation);
        }
        let is_well = |member: MemberId| cx.mesh.health(member.incarnation).good_since().is_some();
        let is_left_out = |member: MemberId| prepare.participants.iter().all(|other| other.id != member);
        let is_wronged = |it: MemberId| is_well(it) && is_left_out(it) && self.is_present(cx, view, it);
        coordinator != self.me.id
            && !is_well(coordinator)
            && view.members.iter().any(|member| is_wronged(member.id))
    }

    /// Reports the nodes that are kept out, each once until it is in the view again.
    pub(super) fn report_exclusions(&mut self, cx: &Context<'_>, view: &View) {
        let is_outside = |node| self.peers.contains(&node) && view.rank_of_node(node).is_none();
        self.exclusions.made.retain(|report| is_outside(report.node));
        self.exclusions.since.retain(|&node, _| is_outside(node));
        if self.peers.len() < view.members.len() {
            return;
        }
        let outside = self.peers.iter().copied().filter(|&node| is_outside(node));
        for node in Vec::from_iter(outside) {
            let Some(report) = self.exclusion_of(cx.now, cx.mesh, node) else {
                // A bad link has good spells. If each began the count again, the report might never come.
                let recovered_after = cx.mesh.suspect_after_of(node) * REPORTED_AFTER;
                if cx
                    .mesh
                    .health(node)
                    .good_since()
                    .is_some_and(|since| cx.now.since(since) >= recovered_after)
                {
                    self.exclusions.since.remove(&node);
                }
                continue;
            };
            let Exclusions { since, made, unread } = &mut self.exclusions;
            let recently = cx.mesh.suspect_after_of(node) / 2;
            // A node that is silent may just have crashed.
            let mut has_lasted = false;
            if cx.mesh.heard_at(node).is_some_and(|at| cx.now.since(at) < recently) {
                has_lasted = report.is_certain(cx, *since.entry(node).or_insert(cx.now));
            }
            // One who is kept out by all is told so once.
            if made.iter().any(|known| known.node == node || known.is_own && report.is_own) {
                continue;
            }
            if has_lasted && unread.len() < MEMBERS_MAX {
                made.push(report);
                unread.push(report);
            } else if is_listed(cx.now, cx.mesh, node) {
                // Its beacons bring no news, so nothing else may wake a resting node.
                self.check_by(cx.now + recently, "membership: report a node that is kept out");
            }
        }
    }

    fn exclusion_of(&self, now: Instant, mesh: &Mesh, node: Incarnation) -> Option<KeptOut> {
        let name = self.roster.contact_name(node);
        if let Some(Slowness { round_trip, is_own }) = mesh.slowness(node) {
            return Some(KeptOut { node, name, is_own, exclusion: Exclusion::Slow(round_trip) });
        }
        if let Some(&trip) = self.roster.too_slow.get(&node) {
            return Some(KeptOut { node, name, is_own: false, exclusion: Exclusion::Slow(trip) });
        }
        // Both ends count the same dropouts, so the one who is kept out knows how long the others make him wait.
        let wait = self.roster.probation(node).filter(|_| self.is_ordered())?;
        // When the links of a lone node recover, it is still the one that waits to be let in.
        let is_alone = self.view.as_ref().is_some_and(|view| view.members.len() == 1);
        let is_own = !self.roster.is_guarding || is_alone && mesh.has_good_neighbour(node);
        if is_own && !mesh.has_good_neighbour(node) {
            return None;
        }
        // Other members may lack this node's way through the tracker, and keep the peer out all the same.
        let well_since =
            if mesh.bypasses_poor_link(now, node) { None } else { mesh.health(node).good_since() };
        let exclusion = match well_since {
            None => match mesh.relayed_loss(now, node) {
                Some(loss) if loss >= REPORTED_LOSS => Exclusion::Lossy(loss),
                // The losses may all be on the way there, which only the direct link's reports would show.
                Some(_) => Exclusion::Unsteady(Some(wait).filter(|wait| !wait.is_zero())?),
                None => Exclusion::Lossy(mesh.loss(now, node).filter(|&loss| loss >= REPORTED_LOSS)?),
            },
            Some(since) if now < since + wait => Exclusion::Unsteady(wait),
            Some(_) => return None,
        };
        Some(KeptOut { node, name, is_own, exclusion })
    }

    /// Returns the present reason for each node that is still heard, once there has been a report.
    pub fn kept_out(&self, now: Instant, mesh: &Mesh) -> Vec<KeptOut> {
        let Some(view) = &self.view else { return Vec::new() };
        let outside = self
            .peers
            .iter()
            .filter(|&&node| view.rank_of_node(node).is_none() && is_listed(now, mesh, node));
        outside.filter_map(|&node| self.reported_exclusion(now, mesh, node)).collect()
    }

    fn reported_exclusion(&self, now: Instant, mesh: &Mesh, node: Incarnation) -> Option<KeptOut> {
        let report = self.exclusions.made.iter().find(|report| report.node == node || report.is_own)?;
        if let Some(present) = self.exclusion_of(now, mesh, node) {
            return Some(present);
        }
        if !self.is_ordered() {
            return None;
        }
        // A bad link has good moments, in which the node is still out.
        let wait = self.roster.probation(node)?;
        let name = self.roster.contact_name(node);
        Some(KeptOut { node, name, is_own: report.is_own, exclusion: Exclusion::Unsteady(wait) })
    }

    /// Whether a node of the group answers that is outside of the view.
    pub(crate) fn awaits_merge(&self, now: Instant, mesh: &Mesh) -> bool {
        let Some(view) = &self.view else { return false };
        self.peers.iter().any(|&node| view.rank_of_node(node).is_none() && mesh.answers(now, node))
    }

    /// Returns the next report about a node that is kept out.
    pub fn poll_kept_out(&mut self) -> Option<KeptOut> {
        self.exclusions.unread.pop()
    }
}
