//! Nodes of other versions: the capabilities of those that this node talks to, and a report of those that it cannot.

use std::net::SocketAddr;

use super::{Endpoint, UnreadableDatagram};
use crate::base::id::Incarnation;
use crate::base::version::{Capabilities, OtherVersion};

/// A dropped datagram that is not Decury's, or has another version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ForeignDatagram {
    /// The address it came from.
    pub from: SocketAddr,
    /// The version that it looks like, if any.
    pub version: Option<OtherVersion>,
}

impl Endpoint {
    /// Returns the newest dropped datagram that is not Decury's or has another version, once.
    pub fn take_unreadable(&mut self) -> Option<UnreadableDatagram> {
        let ForeignDatagram { from, version } = self.take_foreign()?;
        Some(UnreadableDatagram { from, is_newer: version == Some(OtherVersion::Newer) })
    }

    /// Like [`Endpoint::take_unreadable`], and also tells an older version from another program.
    #[doc(hidden)]
    pub fn take_foreign(&mut self) -> Option<ForeignDatagram> {
        self.foreign.take()
    }

    /// Announces only these capabilities, as an earlier version would. Call this before the first datagram.
    #[doc(hidden)]
    pub fn limit_capabilities(&mut self, limit: Capabilities) {
        self.channel.limit_capabilities(limit);
    }

    /// Announces [`PEOPLE`](crate::wire::PEOPLE). Call this before the first datagram.
    #[doc(hidden)]
    pub fn admit_namesakes(&mut self) {
        self.channel.add_capability(crate::wire::PEOPLE);
    }

    /// Whether both this node and another one admit namesakes. Returns `None` until a handshake has shown that.
    #[doc(hidden)]
    pub fn admits_namesakes(&self, node: Incarnation) -> Option<bool> {
        Some(self.channel.shared_capabilities(node)?.has(crate::wire::PEOPLE))
    }

    /// Returns the capabilities that this node shares with another one, once a handshake has shown them.
    #[doc(hidden)]
    pub fn shared_capabilities(&self, node: Incarnation) -> Option<Capabilities> {
        self.channel.shared_capabilities(node)
    }

    /// Whether a node may get what needs this capability.
    pub(crate) fn understands(&self, node: Incarnation, capability: Capabilities) -> bool {
        self.channel.understands(node, capability)
    }
}
