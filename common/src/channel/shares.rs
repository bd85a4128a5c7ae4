//! Keeps one network or one user from taking all of a node's sessions.
//!
//! No layer above keeps a node that has lost its session here. So these shares also apply to the tables of peers.
//!
//! In a full share, a silent node is replaced first. A node that no group or conversation needs gives way to a needed
//! one, or to its user's next run, so that a restart need not wait until the former node is forgotten. Relayed nodes
//! count as one network, or an attacker would have a share at every relay.

use std::collections::BTreeMap;
use std::time::Duration;

use super::origin::PeerOrigin;
use super::peer_sessions::PeerSessions;
use crate::base::id::Incarnation;
use crate::base::limits::{NEEDED_NODES_MAX, PeerLimits};
use crate::base::logging;
use crate::base::time::Instant;

/// Shortest interval between two warnings about a full share.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// How much this node needs a peer. In a full share, a peer replaces one that is needed less.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PeerNeed {
    /// The peer has stopped responding.
    Gone,
    /// No group and no conversation needs the peer.
    Spare,
    /// A group or a conversation needs the peer. It is never replaced.
    Needed,
}

/// The check of each new node against the shares of its user and its network.
#[derive(Clone, Debug, Default)]
pub(super) struct SessionShares {
    /// The node that has proven its user in the last handshake, if it had no session before.
    pub(super) newcomer: Option<Incarnation>,
    warn_at: Instant,
}

impl SessionShares {
    /// Checks the newcomer. Removes and returns the nodes that it replaces, or itself if it may replace none.
    pub(super) fn enforce(
        &mut self,
        now: Instant,
        peers: &mut BTreeMap<Incarnation, PeerSessions>,
        limits: &PeerLimits,
        need: impl Fn(Incarnation) -> PeerNeed,
    ) -> Vec<Incarnation> {
        let mut removed = Vec::new();
        let Some((node, new)) = self.newcomer.take().and_then(|node| peers.remove_entry(&node)) else {
            return removed;
        };
        for kind in [ShareKind::User, ShareKind::Network] {
            let share = || peers.iter().filter(|(_, peer)| kind.is_shared(&new, peer));
            if share().count() < kind.limit(limits) as usize {
                continue;
            }
            let claim = match (kind, need(node)) {
                (ShareKind::Network, PeerNeed::Spare) => PeerNeed::Spare,
                // A user's new run replaces former ones, and a peer that was gone is back now.
                _ => PeerNeed::Needed,
            };
            let least = share().map(|(&other, peer)| (need(other), peer.used_at, other)).min();
            match least.filter(|&(need, ..)| need < claim) {
                Some((.., other)) => {
                    peers.remove(&other);
                    removed.push(other);
                }
                // A node that refuses a member of its group is removed from that group.
                None if need(node) != PeerNeed::Spare && share().count() < NEEDED_NODES_MAX => {}
                None => {
                    self.warn(now, kind);
                    removed.push(node);
                    return removed;
                }
            }
        }
        peers.insert(node, new);
        removed
    }

    fn warn(&mut self, now: Instant, kind: ShareKind) {
        if now >= self.warn_at {
            self.warn_at = now + WARN_EVERY;
            let of = if kind == ShareKind::User { "user" } else { "network" };
            logging::warn!("refusing further nodes of one {of}; to admit more, raise the limit {of}-nodes");
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ShareKind {
    User,
    Network,
}

impl ShareKind {
    fn limit(self, limits: &PeerLimits) -> u32 {
        match self {
            ShareKind::User => limits.user_nodes,
            ShareKind::Network => limits.network_nodes,
        }
    }

    /// Whether two peers count for the same share. Until its handshake is complete, a peer's address may be forged.
    fn is_shared(self, a: &PeerSessions, b: &PeerSessions) -> bool {
        let (Some(of_a), Some(of_b)) = (&a.certificate, &b.certificate) else { return false };
        match self {
            ShareKind::User => of_a.user == of_b.user,
            ShareKind::Network => a.origin == b.origin && a.origin != Some(PeerOrigin::ThisMachine),
        }
    }
}
