//! Passes on datagrams between nodes that cannot reach each other over UDP.
//!
//! The nodes have sealed them for each other, so the tracker can only deliver or drop them. It drops what exceeds the
//! limits, as a network does. No client's connection suffers from the datagrams of others: a client gets only as many
//! as it has confirmed to read, so a slow one has little unread data.
//!
//! At most 32 KiB are in flight to the tracker, which leaves room for heartbeats on a slow line. At most 64 KiB are in
//! flight to a node, so a slow reader loses datagrams rather than its connection.

use decury::base::id::Incarnation;
use decury::base::time::Instant;

use super::Server;
use crate::directory::SessionId;
use crate::limits::{RELAY_DATAGRAM_COST, RELAYED_UNCONFIRMED_MAX, RELAYED_UNREAD_MAX};
use crate::protocol::allowance::Allowance;
use crate::protocol::messages::{SealedDatagram, TrackerFrame, TrackerNotice};
use crate::store::DirectoryStore;
use crate::stream_machine::StreamId;

/// The datagrams that one client exchanges with others through the tracker.
#[derive(Clone, Debug)]
pub(super) struct RelayedTraffic {
    /// Nodes keep to the same rate. If the line was stuck, the data on its way may arrive at once.
    sent: Allowance,
    /// Total length of the datagrams that the client got.
    given: u64,
    /// The part of it that the client has confirmed to have read.
    read: u64,
}

impl RelayedTraffic {
    pub(super) fn new(now: Instant, per_second: u32) -> RelayedTraffic {
        let sent = Allowance::for_datagrams(now, RELAYED_UNCONFIRMED_MAX).with_rate(per_second);
        RelayedTraffic { sent, given: 0, read: 0 }
    }

    /// Whether the client may send a datagram of this length now. Counts it if so.
    pub(super) fn take(&mut self, now: Instant, len: usize) -> bool {
        self.sent.take_datagram(now, len)
    }

    /// Handles that the client has read this many bytes.
    pub(super) fn handle_read(&mut self, read: u64) {
        self.read = read.clamp(self.read, self.given);
    }

    /// Whether the client may get a datagram of this length. Counts it if so.
    fn give(&mut self, len: usize) -> bool {
        let given = self.given + (len + RELAY_DATAGRAM_COST) as u64;
        let has_room = given - self.read <= RELAYED_UNREAD_MAX;
        self.given = if has_room { given } else { self.given };
        has_room
    }
}

impl<S: DirectoryStore> Server<S> {
    /// Returns the connection of a node, if its user is that of this session or shares a group with that one.
    fn companion(&self, session: SessionId, node: Incarnation) -> Option<StreamId> {
        self.directory.companions(session).find_map(|(name, signed_in, SessionId(stream))| {
            let standing_by = || self.standbys(name).find(|(_, it)| it.contact.incarnation == node);
            if signed_in == node { Some(StreamId(stream)) } else { standing_by().map(|(stream, _)| stream) }
        })
    }

    /// Passes on a datagram to another node of its sender's user, or of one who shares a group with that user.
    pub(super) fn relay(&mut self, stream: StreamId, to: Incarnation, datagram: SealedDatagram) {
        let sender = self.node_of(stream).filter(|(from, _)| *from != to);
        let Some((from, receiver)) =
            sender.and_then(|(from, session)| Some((from, self.companion(session, to)?)))
        else {
            log::debug!("dropped a datagram for {to}, which shares no group with its sender");
            return;
        };
        let connection = self.connections.get_mut(&receiver);
        if connection.is_some_and(|connection| connection.relayed.give(datagram.len())) {
            self.counted.relayed_bytes += datagram.len() as u64;
            let relayed = TrackerNotice::Relayed { from, datagram };
            self.send(receiver, &TrackerFrame::Notice(relayed));
        }
    }
}
