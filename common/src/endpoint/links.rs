//! What an application learns about the links to its peers: their figures, and why a bad one keeps someone out.

use std::fmt;
use std::time::Duration;

use super::{Endpoint, Reached};
use crate::base::id::{GroupName, Incarnation, UserName};
use crate::base::time::Instant;
use crate::membership::{Exclusion, KeptOut};

/// Number of suspicion times after its last datagram for which a peer still has figures to show.
const HEARD_FOR: u32 = 4;

/// The connection to one peer, as this node measures it.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct PeerLink {
    /// The peer's name.
    pub name: UserName,
    /// The route: direct, through a relay, or none. A peer that answers too late for the suspicion time has none.
    pub route: Reached,
    /// The smoothed round trip on that route. It is unknown at first, and for a peer that has fallen silent.
    pub round_trip: Option<Duration>,
    /// The share of the last 64 heartbeats that the direct link has lost in its worse direction, from 0 to 1.
    ///
    /// It is unknown in the same cases.
    pub loss: Option<f64>,
}

/// A bad link that the user should know about. As text, it is a warning for a log.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BadLink {
    /// Small datagrams get through to this user, but large ones don't. That way is no longer used.
    Narrow(UserName),
    /// This node and a user hear each other, but the link keeps them in different views of a group.
    KeptOut {
        /// The group.
        group: GroupName,
        /// The other user.
        user: UserName,
        /// Whether it is this node that is kept out.
        is_own: bool,
        /// The reason.
        exclusion: Exclusion,
    },
}

impl fmt::Display for BadLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (group, user, is_own, exclusion) = match *self {
            BadLink::KeptOut { group, user, is_own, exclusion } => (group, user, is_own, exclusion),
            BadLink::Narrow(user) => {
                return write!(
                    f,
                    "large datagrams to {user} were not confirmed in time, although small ones were; the path may be slow, \
                     or have an MTU below 1,280 bytes"
                );
            }
        };
        let who = if is_own { "this node" } else { user.as_str() };
        write!(f, "{who} is kept out of #{group}: ")?;
        match exclusion {
            Exclusion::Slow(trip) => write!(
                f,
                "the round trip to {user} takes {:.1} s; all members need a `suspect_after` of {} s for that",
                trip.as_secs_f64(),
                Exclusion::suspect_after_for(trip).as_secs()
            ),
            Exclusion::Lossy(percent) => {
                write!(
                    f,
                    "the link to {user} loses {percent} % of the heartbeats; that ends when it is good again"
                )
            }
            Exclusion::Unsteady(wait) => {
                write!(f, "the link to {user} keeps failing; that ends when it has been good for {wait:?}")
            }
        }
    }
}

impl Endpoint {
    /// Returns the next bad link that was found.
    #[doc(hidden)]
    pub fn poll_bad_link(&mut self) -> Option<BadLink> {
        if let Some(node) = self.mesh.quietly().poll_narrow_path() {
            return self.name_for_people(node).map(BadLink::Narrow);
        }
        let mut groups = self.groups.quietly().values_mut();
        let (group, KeptOut { node, name, is_own, exclusion }) =
            groups.find_map(|group| Some((group.name(), group.poll_kept_out()?)))?;
        let user = self.name_of(node).or(name).or_else(|| self.name_for_people(node))?;
        Some(BadLink::KeptOut { group, user, is_own, exclusion })
    }

    /// Returns the users whom a bad link keeps in another view of a group, with the reason.
    #[doc(hidden)]
    pub fn kept_out(&self, now: Instant, group: GroupName) -> Vec<(UserName, Exclusion)> {
        let reports = self.group(group).map(|group| group.kept_out(now, &self.mesh)).unwrap_or_default();
        let named = |report: KeptOut| Some((self.name_of(report.node).or(report.name)?, report.exclusion));
        reports.into_iter().filter_map(named).collect()
    }

    /// Whether a member of a group answers who is in another view.
    #[doc(hidden)]
    pub fn awaits_merge(&self, now: Instant, group: GroupName) -> bool {
        self.group(group).is_some_and(|group| group.awaits_merge(now, &self.mesh))
    }

    /// Whether a node still answers, even if that takes too long for the suspicion time.
    #[doc(hidden)]
    pub fn answers(&self, now: Instant, node: Incarnation) -> bool {
        self.mesh.answers(now, node)
    }

    /// Returns the links to the nodes of this one's groups and conversations, sorted by name.
    #[doc(hidden)]
    pub fn links(&self, now: Instant) -> Vec<PeerLink> {
        let nodes =
            std::iter::successors(self.mesh.peer_after(None), |&node| self.mesh.peer_after(Some(node)));
        let mut nodes = Vec::from_iter(nodes.filter(|&node| self.mesh.wants(node)));
        // Of several runs of one user's program, the latest counts.
        nodes.sort_by_key(|&node| std::cmp::Reverse(self.mesh.heard_at(node)));
        let mut links = Vec::from_iter(nodes.into_iter().filter_map(|node| self.link_to(now, node)));
        links.sort_by_key(|link| link.name);
        links.dedup_by_key(|link| link.name);
        links
    }

    /// Returns the percentage of recent heartbeats that the direct link to a node has lost, if that is known.
    #[doc(hidden)]
    pub fn loss(&self, node: Incarnation) -> Option<u8> {
        self.mesh.loss(self.now, node)
    }

    /// Returns the smoothed round trip to a node, once it is measured.
    #[doc(hidden)]
    pub fn round_trip(&self, node: Incarnation) -> Option<Duration> {
        self.mesh.rtt(node).map(|rtt| rtt.smoothed)
    }

    /// Returns the shortest of the last few round trips to a node. Queues lengthen it less than the smoothed one.
    #[doc(hidden)]
    pub fn shortest_round_trip(&self, node: Incarnation) -> Option<Duration> {
        self.mesh.shortest_round_trip(node)
    }

    /// Whether messages for a node also go over a relay, because the usual way loses some.
    #[doc(hidden)]
    pub fn copies_to(&self, node: Incarnation) -> bool {
        self.mesh.copies_to(self.now, node)
    }

    /// Returns the link to a node whose user is known.
    fn link_to(&self, now: Instant, node: Incarnation) -> Option<PeerLink> {
        let name = self.name_of(node)?;
        let is_reached = self.mesh.reaches(now, node);
        let route = if is_reached { self.way_to(node) } else { Reached::No };
        let heard_for = self.mesh.suspect_after() * HEARD_FOR;
        let is_heard = self.mesh.heard_at(node).is_some_and(|at| now.since(at) < heard_for);
        if !is_reached && !is_heard {
            return Some(PeerLink { name, route, round_trip: None, loss: None });
        }
        let round_trip = self.mesh.rtt(node).map(|rtt| rtt.smoothed);
        let loss = self.mesh.loss(now, node).map(|percent| f64::from(percent) / 100.0);
        Some(PeerLink { name, route, round_trip, loss })
    }
}
