//! A peer's statements about itself, up to its end. A departed one is remembered for some seconds, but keeps no other node out.

use bytes::Bytes;

use super::thresholds::{OVERDUE_AFTER, RESTING_OVERDUE_AFTER};
use super::{Mesh, Peer};
use crate::base::id::Incarnation;
use crate::base::limits::PEERS_MAX;
use crate::base::time::Instant;

#[derive(Clone, Debug, Default)]
pub(super) struct Profile {
    /// Whether both it and this node admit two users of one name to a view.
    admits_namesakes: bool,
    /// The size of its receive buffer, if it reports that.
    pub(super) buffer: Option<u32>,
    /// What its application tells all peers.
    card: Option<Bytes>,
    /// Whether it sends heartbeats only when it has a reason.
    pub(super) rests: bool,
    /// Whether it has announced its end.
    pub(super) has_ended: bool,
}

impl Mesh {
    /// Returns the size of this peer's receive buffer, if it reports that.
    pub fn buffer(&self, node: Incarnation) -> Option<u32> {
        self.peers.get(&node)?.profile.buffer
    }

    /// Notes the size of this peer's receive buffer. Returns whether that is news.
    pub fn set_buffer(&mut self, node: Incarnation, bytes: u32) -> bool {
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        let former = peer.profile.buffer.replace(bytes);
        former != Some(bytes)
    }

    /// Whether both this peer and this node admit two users of one name to a view. It is false before the first heartbeat.
    pub fn admits_namesakes(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.profile.admits_namesakes)
    }

    /// Notes whether they do.
    pub fn set_admits_namesakes(&mut self, node: Incarnation, is_admitting: bool) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.profile.admits_namesakes = is_admitting;
        }
    }

    /// Returns what this peer's application tells all peers.
    pub fn card(&self, node: Incarnation) -> Option<&Bytes> {
        self.peers.get(&node)?.profile.card.as_ref()
    }

    /// Notes a peer's card. Returns whether that is news.
    pub fn set_card(&mut self, node: Incarnation, card: &[u8]) -> bool {
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        let is_news = peer.profile.card.as_deref() != Some(card);
        if is_news {
            peer.profile.card = Some(Bytes::copy_from_slice(card));
        }
        is_news
    }

    /// Notes that a peer has announced its end.
    pub fn handle_end(&mut self, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.profile.has_ended = true;
        }
    }

    /// Whether a peer has announced its end.
    pub(crate) fn has_ended(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.profile.has_ended)
    }

    /// Whether this is an unwanted peer that has announced its end or is overdue.
    pub fn has_departed(&self, now: Instant, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.has_departed(now))
    }

    /// Returns the departed peer that has been silent longest, if there is no room for another peer.
    pub fn departed_in_the_way(&self, now: Instant) -> Option<Incarnation> {
        if self.peers.len() < PEERS_MAX {
            return None;
        }
        let departed = self.peers.iter().filter(|(_, peer)| peer.has_departed(now));
        departed.min_by_key(|(_, peer)| peer.contact.heard_at).map(|(&node, _)| node)
    }
}

impl Peer {
    fn has_departed(&self, now: Instant) -> bool {
        let limit = if self.profile.rests { RESTING_OVERDUE_AFTER } else { OVERDUE_AFTER };
        let is_overdue = self.contact.heard_at.is_some_and(|at| now.since(at) >= limit);
        !self.contact.is_wanted && (self.profile.has_ended || is_overdue)
    }
}
