//! One session: the keys between two nodes, from a handshake on.
//!
//! As in WireGuard, the header does not pass through the cipher, and still no field but the hops can change. Sender and
//! session select the key, and the counter is the nonce. Version, kind and receiver have one valid value each.

use super::OpenError;
use super::handshake::SessionKeys;
use super::replay_window::ReplayWindow;
use crate::base::time::Instant;
use crate::noise::TrafficKey;
use crate::wire::Header;

/// A session with one peer.
#[derive(Clone, Debug)]
pub(super) struct PeerSession {
    /// The number by which the peer names this session.
    mine: u32,
    /// The number by which this node names it.
    theirs: u32,
    send: TrafficKey,
    receive: TrafficKey,
    /// Counter of the next datagram. None is ever used twice.
    counter: u64,
    window: ReplayWindow,
    /// Whether this node began it, and so renews it.
    pub(super) is_initiator: bool,
    pub(super) began_at: Instant,
    /// When a datagram of it was last opened; at first, when it began.
    pub(super) heard_at: Instant,
}

impl PeerSession {
    pub(super) fn new(
        now: Instant,
        (mine, theirs): (u32, u32),
        keys: SessionKeys,
        is_initiator: bool,
    ) -> PeerSession {
        let SessionKeys { send, receive } = keys;
        let window = ReplayWindow::new();
        let (began_at, heard_at) = (now, now);
        PeerSession { mine, theirs, send, receive, counter: 0, window, is_initiator, began_at, heard_at }
    }

    /// Whether this number stands on the datagrams that the peer sends in this session.
    pub(super) fn is_named(&self, session: u32) -> bool {
        self.mine == session
    }

    /// Encrypts a datagram in place. Its last bytes are room for the tag.
    pub(super) fn seal(&mut self, datagram: &mut [u8]) -> Option<()> {
        let (header, body) = datagram.split_at_mut_checked(Header::LEN)?;
        let (body, room) = body.split_last_chunk_mut()?;
        Header::write_sealed(header, self.theirs, self.counter);
        let tag = self.send.seal(self.counter, body)?;
        self.counter += 1;
        *room = tag;
        Some(())
    }

    /// Decrypts a datagram that this node has sealed, in place. Returns the length of its frames.
    pub(super) fn reveal(&self, datagram: &mut [u8]) -> Option<usize> {
        let (_, counter) = Header::sealed(datagram)?;
        self.send.open(counter, datagram.get_mut(Header::LEN..)?).map(|frames| frames.len())
    }

    /// Decrypts a datagram in place and returns its frames.
    pub(super) fn open<'a>(
        &mut self,
        now: Instant,
        counter: u64,
        datagram: &'a mut [u8],
    ) -> Result<&'a mut [u8], OpenError> {
        let body = datagram.get_mut(Header::LEN..).ok_or(OpenError::Unproven)?;
        // Decrypting comes first, because only that tells a relay's copy from a forgery.
        let frames = self.receive.open(counter, body).ok_or(OpenError::Unproven)?;
        if !self.window.is_new(counter) {
            return Err(OpenError::Repeated);
        }
        self.window.note(counter);
        self.heard_at = now;
        Ok(frames)
    }
}
