//! The channel between two nodes: seals datagrams for their receivers, and finds out who sent those that arrive.
//!
//! Each pair of nodes has a session with its own keys (`sessions`). Everything behind the header is encrypted from end
//! to end, so a relay sees only who writes to whom. It may change nothing but the count of hops.
//!
//! The header shows only the two node ids, the kind, the session, the counter and the hop count. As in WireGuard, it isn't
//! authenticated as associated data. Its fields select the key and the nonce, so tampering makes decryption fail anyway. A
//! new field would need its own protection.

mod cast;
mod cast_tag;
mod cookie;
mod handshake;
mod handshake_budget;
mod origin;
mod peer_sessions;
mod replay_window;
mod session;
mod sessions;
mod shares;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;

use thiserror::Error;

use crate::base::id::{Incarnation, UserName};
use crate::base::limits::PeerLimits;
use crate::base::time::Instant;
use crate::base::version::Capabilities;
use crate::identity::{Certificate, NodeKeys, NodeProof, SecretRng, UserKey};
use crate::machine::Transmit;
use crate::wire::{DatagramKind, DecodeError, HIDDEN, Header, PEOPLE, Packer, VERSION};
pub use cast::{CastOpener, CastSealer};
use sessions::Sessions;
pub use sessions::{OpenedSession, OutdatedNode};
pub use shares::PeerNeed;

/// How a node's datagrams are protected.
#[derive(Clone, Debug)]
pub enum Protection {
    /// Encrypted and authenticated, each for its receiver. The node's number follows from its keys.
    Sealed(Box<NodeKeys>),
    /// Not at all, for tests that read and change what nodes send, and for measurements.
    ///
    /// A node like this understands only others of its kind, and accepts every datagram.
    Plain(Incarnation),
}

impl Protection {
    /// Returns the node's number.
    pub fn incarnation(&self) -> Incarnation {
        match self {
            Protection::Sealed(keys) => keys.incarnation(),
            Protection::Plain(me) => *me,
        }
    }

    /// Returns the proof of who the node is, if it has keys.
    pub fn proof(&self) -> Option<Box<NodeProof>> {
        match self {
            Protection::Sealed(keys) => Some(Box::new(keys.proof())),
            Protection::Plain(_) => None,
        }
    }
}

/// The reason why a datagram was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum OpenError {
    /// The header does not decode.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The header names this very node as the sender.
    #[error("comes from this node itself")]
    FromMe,
    /// The datagram proves nothing: it was forged, changed, or belongs to a session that is over.
    #[error("not valid in any session")]
    Unproven,
    /// The datagram is genuine, but a copy of it has been opened before, or may have been.
    #[error("opened before")]
    Repeated,
}

/// A datagram that has arrived, sorted by its receiver.
#[derive(Debug)]
pub enum Opened<'a> {
    /// The datagram is for this node. Its frames follow.
    Mine(Header, &'a [u8]),
    /// The datagram is for another node.
    ///
    /// Either this node is a relay, or an earlier incarnation was at this address.
    ForOther {
        /// The sender.
        from: Incarnation,
        /// The receiver.
        to: Incarnation,
        /// Number of nodes that have relayed the datagram.
        hops: u8,
    },
    /// The datagram was part of a handshake. [`Channel::poll_transmit`] has the answer, if there is one.
    ///
    /// Call [`Channel::enforce_shares`] next.
    Handshake,
}

/// Opens and seals one node's datagrams.
#[derive(Clone, Debug)]
pub struct Channel {
    me: Incarnation,
    /// `None` if nothing is protected.
    sessions: Option<Box<Sessions>>,
    /// Whether this node admits two users of one name to a view.
    admits_namesakes: bool,
}

impl Channel {
    /// Creates the channel of a node.
    pub fn new(protection: Protection, limits: PeerLimits) -> Channel {
        let me = protection.incarnation();
        let sessions = match protection {
            Protection::Sealed(keys) => Some(Box::new(Sessions::new(*keys, limits))),
            Protection::Plain(_) => None,
        };
        Channel { me, sessions, admits_namesakes: false }
    }

    /// Opens a datagram that has arrived. It is decrypted in place.
    #[inline]
    pub fn open<'a>(
        &mut self,
        now: Instant,
        from: SocketAddr,
        datagram: &'a mut [u8],
    ) -> Result<Opened<'a>, OpenError> {
        if let Some(sessions) = self.sessions.as_mut().filter(|_| Header::is_older(datagram)) {
            sessions.show_version(from, VERSION);
        }
        let (kind, header) = Header::decode(datagram)?;
        if header.from == self.me {
            return Err(OpenError::FromMe);
        }
        if let Some(to) = header.to.filter(|&to| to != self.me) {
            return Ok(Opened::ForOther { from: header.from, to, hops: header.hops });
        }
        match (&mut self.sessions, kind) {
            (None, DatagramKind::Plain) => Ok(Opened::Mine(header, &datagram[Header::LEN..])),
            (Some(_), DatagramKind::Sealed) if header.to.is_none() => Err(OpenError::Unproven),
            (Some(sessions), DatagramKind::Sealed) => {
                let frames = sessions.open(now, &header, from, datagram)?;
                Ok(Opened::Mine(header, frames))
            }
            (Some(sessions), _) => match sessions.handle_handshake(now, (kind, &header), from, datagram) {
                true => Ok(Opened::Handshake),
                false => Err(OpenError::Unproven),
            },
            (None, _) => Err(OpenError::Unproven),
        }
    }

    /// Returns a generator for the keys of casts, unless nothing is protected.
    pub fn fork_rng(&mut self) -> Option<SecretRng> {
        Some(self.sessions.as_mut()?.rng.fork())
    }

    /// Creates an empty datagram for `to`.
    pub fn packer(&self, to: Incarnation) -> Packer {
        Packer::new(Header { from: self.me, to: Some(to), hops: 0 })
    }

    /// Seals datagrams for `to`, which leave for this address.
    ///
    /// Without a session, they are lost, and the result is a message that opens one, if that is due.
    pub fn seal(
        &mut self,
        now: Instant,
        to: Incarnation,
        address: SocketAddr,
        packer: Packer,
    ) -> Option<Transmit> {
        match &mut self.sessions {
            Some(sessions) => sessions.seal(now, to, packer.transmit_to_seal(address)),
            None => Some(packer.transmit(address)),
        }
    }

    /// Sets whether a resting peer's answer is overdue. Silence alone is no reason for a new session with it.
    pub fn set_overdue(&mut self, node: Incarnation, is_overdue: bool) {
        if let Some(sessions) = &mut self.sessions {
            sessions.set_overdue(node, is_overdue);
        }
    }

    /// Seals a datagram for whichever node is at an address. `fill` adds the frames.
    ///
    /// If that node is unknown, the result is a question to it instead. [`Channel::poll_opened`] returns the node once
    /// it has answered.
    pub fn seal_for_address(
        &mut self,
        now: Instant,
        address: SocketAddr,
        fill: impl FnOnce(&mut Packer),
    ) -> Option<Transmit> {
        let to = self.sessions.as_ref().and_then(|sessions| sessions.node_at(now, address));
        if let (Some(sessions), None) = (&self.sessions, to) {
            return Some(sessions.question(now, None, address));
        }
        let mut packer = Packer::new(Header { from: self.me, to, hops: 0 });
        fill(&mut packer);
        match to {
            Some(node) => self.seal(now, node, address, packer),
            None => Some(packer.transmit(address)),
        }
    }

    /// Checks the node of the last handshake against the shares of its user and its network.
    ///
    /// Returns the nodes that have lost their sessions: those that it replaces, or itself.
    pub fn enforce_shares(
        &mut self,
        now: Instant,
        need: impl Fn(Incarnation) -> PeerNeed,
    ) -> Vec<Incarnation> {
        self.sessions.as_mut().map(|sessions| sessions.enforce_shares(now, need)).unwrap_or_default()
    }

    /// Returns the next answer of a handshake.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        self.sessions.as_mut()?.poll_transmit()
    }

    /// Returns the next session that this node has opened. The peer waits for its first datagram.
    pub fn poll_opened(&mut self) -> Option<OpenedSession> {
        self.sessions.as_mut()?.poll_opened()
    }

    /// Returns the node that the last handshake has refused, once.
    pub fn take_outdated(&mut self) -> Option<OutdatedNode> {
        self.sessions.as_mut()?.outdated.take()
    }

    /// Returns the certificate of the user behind a node, if the node has proven it.
    pub fn certificate(&self, node: Incarnation) -> Option<&Certificate> {
        self.sessions.as_ref()?.certificate(node)
    }

    /// Announces and requires other capabilities than this version's. Call this before the first datagram.
    pub fn set_capabilities(&mut self, announced: Capabilities, required: Capabilities) {
        if let Some(sessions) = &mut self.sessions {
            sessions.announced = announced;
            sessions.required = required;
        }
    }

    /// Announces that this node admits two users of one name to a view. Call this before the first datagram.
    pub fn admit_namesakes(&mut self) {
        self.admits_namesakes = true;
        if let Some(sessions) = &mut self.sessions {
            sessions.announced = sessions.announced.with(PEOPLE);
        }
    }

    /// Whether both this node and another one do. Returns `None` until a handshake has shown that.
    ///
    /// Without protection there are no handshakes, and each peer counts as a node like this one.
    pub fn admits_namesakes(&self, node: Incarnation) -> Option<bool> {
        let Some(sessions) = &self.sessions else { return Some(self.admits_namesakes) };
        Some(sessions.capabilities(node)?.has(PEOPLE) && self.admits_namesakes)
    }

    /// Whether a handshake has shown that a node is a messenger.
    pub fn is_messenger(&self, node: Incarnation) -> bool {
        let shown = self.sessions.as_ref().and_then(|sessions| sessions.capabilities(node));
        shown.is_some_and(|shown| shown.has(PEOPLE))
    }

    /// Asks each peer to name this node only to the members of its groups. Call this before the first datagram.
    pub fn hide(&mut self) {
        if let Some(sessions) = &mut self.sessions {
            sessions.announced = sessions.announced.with(HIDDEN);
        }
    }

    /// Whether another node has asked for that, or may still do so in its handshake.
    pub fn may_be_hidden(&self, node: Incarnation) -> bool {
        let Some(sessions) = &self.sessions else { return false };
        sessions.capabilities(node).is_none_or(|shown| shown.has(HIDDEN))
    }

    /// Returns a datagram that this node has just sealed as it would be without protection.
    pub fn reveal(&self, datagram: &[u8]) -> Option<Vec<u8>> {
        self.sessions.as_ref()?.reveal(datagram)
    }

    /// Iterates over the certificates of all nodes that have proven them.
    pub fn certificates(&self) -> impl Iterator<Item = &Certificate> {
        self.sessions.iter().flat_map(|sessions| sessions.certificates())
    }

    /// Returns the nodes that have proven this user's certificate, each with the name in it.
    pub fn nodes_of(&self, user: UserKey) -> impl Iterator<Item = (Incarnation, UserName)> {
        self.sessions.iter().flat_map(move |sessions| sessions.nodes_of(user))
    }

    /// Whether datagrams are protected, so that every node has a certificate.
    pub fn is_sealed(&self) -> bool {
        self.sessions.is_some()
    }

    /// Forgets the sessions with a node.
    pub fn forget(&mut self, node: Incarnation) {
        if let Some(sessions) = &mut self.sessions {
            sessions.forget(node);
        }
    }

    /// Forgets the sessions with nodes that are not known any more.
    pub fn retain(&mut self, now: Instant, is_known: impl Fn(Incarnation) -> bool) {
        if let Some(sessions) = &mut self.sessions {
            sessions.retain(now, is_known);
        }
    }
}
