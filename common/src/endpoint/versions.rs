//! Nodes of other versions, and other programs: what this node announces, and a report of those that it cannot talk to.

use std::net::SocketAddr;

use super::Endpoint;
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::base::version::{Capabilities, OtherVersion};
use crate::channel::OutdatedNode;
use crate::identity::Certificate;

/// A dropped datagram that is not Decury's, or is from a version that this one cannot talk to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ForeignDatagram {
    /// The address it came from. If it has a certificate, that may be a relay's.
    pub from: SocketAddr,
    /// The version that it looks like, if any.
    pub version: Option<OtherVersion>,
    /// The sender's user, if the datagram has proven that.
    pub certificate: Option<Certificate>,
}

impl ForeignDatagram {
    pub(super) fn unproven(from: SocketAddr, version: Option<OtherVersion>) -> ForeignDatagram {
        ForeignDatagram { from, version, certificate: None }
    }
}

impl Endpoint {
    /// The kind of a private message with a text. Messengers use the other kinds among themselves.
    #[doc(hidden)]
    pub const PRIVATE_TEXT: u8 = 1;

    /// Returns the newest dropped datagram that is not Decury's or has another version, once.
    pub fn take_foreign(&mut self) -> Option<ForeignDatagram> {
        self.foreign.take()
    }

    /// Whether a handshake has recently refused this node for its version.
    #[doc(hidden)]
    pub fn is_outdated(&self, now: Instant, node: Incarnation) -> bool {
        self.mesh.is_outdated(now, node)
    }

    /// Reports the node that the last handshake has refused, and keeps it out of this node's views.
    pub(super) fn note_outdated(&mut self, now: Instant, from: SocketAddr) {
        if let Some(OutdatedNode { node, certificate }) = self.channel.take_outdated() {
            self.mesh.note_outdated(now, node);
            let version = Some(OtherVersion::Older);
            self.foreign = Some(ForeignDatagram { from, version, certificate: Some(certificate) });
        }
    }

    /// Announces and requires other capabilities, so that a test has nodes of several releases. Call this first.
    #[doc(hidden)]
    pub fn set_capabilities(&mut self, announced: Capabilities, required: Capabilities) {
        self.channel.set_capabilities(announced, required);
    }

    /// Admits two users of one name to a view, if all its members do. Call this before the first datagram.
    #[doc(hidden)]
    pub fn admit_namesakes(&mut self) {
        self.channel.admit_namesakes();
    }

    /// Whether both this node and another one admit namesakes. Returns `None` until a handshake has shown that.
    #[doc(hidden)]
    pub fn admits_namesakes(&self, node: Incarnation) -> Option<bool> {
        self.channel.admits_namesakes(node)
    }

    /// Whether a private message is a note from one messenger to another, which no program is meant to read.
    #[doc(hidden)]
    pub fn is_note(&self, from: Incarnation, payload: &[u8]) -> bool {
        self.channel.is_messenger(from) && payload.first() != Some(&Endpoint::PRIVATE_TEXT)
    }
}
