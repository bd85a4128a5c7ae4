//! Keeps one network or one user from taking all of a node's sessions.
//!
//! No layer above learns of a node without a session. So these shares also apply to its table of peers.

use std::collections::BTreeMap;

use super::origin::PeerOrigin;
use super::peer_sessions::PeerSessions;
use crate::base::id::Incarnation;
use crate::base::limits::{PeerLimits, SUSPECT_AFTER};
use crate::base::time::Instant;

/// Keeps a node that has just proven its user if its user and its network have room. Otherwise removes it.
///
/// In a full share, it replaces a node that has stopped responding, such as its own former run. The error names the
/// limit that was reached.
pub(super) fn admit(
    peers: &mut BTreeMap<Incarnation, PeerSessions>,
    now: Instant,
    node: Incarnation,
    limits: &PeerLimits,
) -> Result<(), &'static str> {
    let Some(new) = peers.remove(&node) else { return Ok(()) };
    let user = |peer: &PeerSessions| peer.certificate.map(|certificate| certificate.user);
    if !make_room(peers, now, limits.user_nodes, |peer| user(peer) == user(&new)) {
        return Err("user-nodes");
    }
    if new.origin != Some(PeerOrigin::ThisMachine)
        && !make_room(peers, now, limits.network_nodes, |peer| peer.origin == new.origin)
    {
        return Err("network-nodes");
    }
    peers.insert(node, new);
    Ok(())
}

/// Makes room for one more node in a share. Returns false if the share is full of nodes that respond.
fn make_room(
    peers: &mut BTreeMap<Incarnation, PeerSessions>,
    now: Instant,
    limit: u32,
    is_in_share: impl Fn(&PeerSessions) -> bool,
) -> bool {
    // Until its handshake is complete, a peer's address may be forged.
    let share = || peers.iter().filter(|(_, peer)| peer.certificate.is_some() && is_in_share(peer));
    if share().count() < limit as usize {
        return true;
    }
    let oldest = share().map(|(&node, peer)| (peer.used_at, node)).min();
    oldest.is_some_and(|(used_at, node)| now.since(used_at) >= SUSPECT_AFTER && peers.remove(&node).is_some())
}
