//! Datagrams to and from nodes that this one can only reach through the tracker.
//!
//! They share the connection with the requests, so few of them may be on their way at a time: an answer that comes late
//! would end the connection. The client confirms what it has read, and the answer confirms what it has sent. Datagrams
//! beyond the limits are lost, as in a network.

use crate::protocol::messages::{SealedDatagram, TrackerRequest, TrackerRequestFrame};
use crate::stream_machine::StreamAction;
use decury::base::id::Incarnation;
use decury::base::time::Instant;

use super::TrackerClient;
use super::link::TrackerLink;

impl TrackerClient {
    /// Whether the tracker can pass on datagrams now.
    pub fn can_relay(&self) -> bool {
        matches!(&self.link, TrackerLink::Open(open) if open.can_relay())
    }

    /// Sends a datagram to a node through the tracker, if it can relay.
    ///
    /// It does not replace a heartbeat, since no answer shows that the tracker is still there.
    pub fn relay(&mut self, now: Instant, to: Incarnation, datagram: &[u8]) {
        let TrackerLink::Open(open) = &mut self.link else { return };
        if !open.can_relay() || !open.relayed.take(now, datagram.len()) {
            return;
        }
        let body = TrackerRequest::Relay { to, datagram: datagram.iter().copied().collect() };
        let bytes = open.frames.encode(&TrackerRequestFrame { request: 0, body });
        self.actions.push_back(StreamAction::Write { stream: open.stream, bytes });
        self.confirm_relayed(now);
    }

    /// Handles a datagram that has come through the tracker.
    pub(super) fn handle_relayed(&mut self, now: Instant, from: Incarnation, datagram: SealedDatagram) {
        let TrackerLink::Open(open) = &mut self.link else { return };
        open.relayed.handle_arrival(from, datagram);
        self.confirm_relayed(now);
    }

    /// Returns the next datagram that has come through the tracker, with its sender.
    pub fn poll_relayed(&mut self) -> Option<(Incarnation, SealedDatagram)> {
        let TrackerLink::Open(open) = &mut self.link else { return None };
        open.relayed.poll_arrival()
    }

    /// Sends a confirmation if one is due.
    pub(super) fn confirm_relayed(&mut self, now: Instant) {
        let number = self.next_request.wrapping_add(1);
        let TrackerLink::Open(open) = &mut self.link else { return };
        if !open.relayed.is_confirmation_due() {
            return;
        }
        let read = open.relayed.confirm(number);
        self.next_request = number;
        self.send(now, number, TrackerRequest::Confirm { read });
    }
}
