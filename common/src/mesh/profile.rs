//! What a peer says about itself.

use bytes::Bytes;

use super::Mesh;
use crate::base::id::Incarnation;
use crate::base::version::Capabilities;
use crate::wire::LINK_REPORTS;

#[derive(Clone, Debug, Default)]
pub(super) struct Profile {
    /// The capabilities that it shares with this node, once a heartbeat has come.
    pub(super) capabilities: Option<Capabilities>,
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

    /// Whether this peer shares a capability. `None` before its first heartbeat.
    pub fn understands(&self, node: Incarnation, capability: Capabilities) -> Option<bool> {
        Some(self.peers.get(&node)?.profile.capabilities?.has(capability))
    }

    /// Notes the capabilities that this peer shares.
    pub fn set_capabilities(&mut self, node: Incarnation, capabilities: Capabilities) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.profile.capabilities = Some(capabilities);
            if capabilities.has(LINK_REPORTS) {
                peer.link.record.get_or_insert_default();
            }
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
}
