//! The datagrams that are on their way between this node and the tracker, and those that have arrived.

use std::collections::VecDeque;

use crate::limits::{RELAY_DATAGRAM_COST, RELAYED_CONFIRM_EVERY, RELAYED_UNCONFIRMED_MAX};
use crate::protocol::allowance::Allowance;
use crate::protocol::messages::SealedDatagram;
use decury::base::id::Incarnation;
use decury::base::time::Instant;

/// The datagrams relayed on one connection. All lengths include [`RELAY_DATAGRAM_COST`].
#[derive(Clone, Debug)]
pub(super) struct RelayedDatagrams {
    allowance: Allowance,
    /// Total length of the sent datagrams that are not confirmed.
    unconfirmed: u32,
    /// The confirmation that waits for its answer, and the part of `unconfirmed` that was sent before it.
    asked: Option<(u32, u32)>,
    /// Total length of the datagrams that have arrived.
    read: u64,
    /// The part of `read` that the tracker knows of.
    read_confirmed: u64,
    /// Datagrams that have arrived, with their senders.
    arrived: VecDeque<(Incarnation, SealedDatagram)>,
}

impl RelayedDatagrams {
    pub(super) fn new(now: Instant) -> RelayedDatagrams {
        RelayedDatagrams {
            allowance: Allowance::for_datagrams(now, 0),
            unconfirmed: 0,
            asked: None,
            read: 0,
            read_confirmed: 0,
            arrived: VecDeque::new(),
        }
    }

    /// Whether a datagram of this length may leave now. Counts it if so.
    pub(super) fn take(&mut self, now: Instant, len: usize) -> bool {
        let unconfirmed = self.unconfirmed + u32::try_from(len + RELAY_DATAGRAM_COST).unwrap_or(u32::MAX);
        let may_leave = unconfirmed <= RELAYED_UNCONFIRMED_MAX && self.allowance.take_datagram(now, len);
        self.unconfirmed = if may_leave { unconfirmed } else { self.unconfirmed };
        may_leave
    }

    /// Whether any datagram has arrived on this connection.
    pub(super) fn is_used(&self) -> bool {
        self.read > 0
    }

    /// Whether to send a confirmation.
    pub(super) fn is_confirmation_due(&self) -> bool {
        let unread = self.read - self.read_confirmed;
        let is_due = self.unconfirmed >= RELAYED_CONFIRM_EVERY || unread >= RELAYED_CONFIRM_EVERY.into();
        is_due && self.asked.is_none()
    }

    /// Notes that the request with this number confirms everything so far. Returns how much has been read.
    pub(super) fn confirm(&mut self, request: u32) -> u64 {
        self.asked = Some((request, self.unconfirmed));
        self.read_confirmed = self.read;
        self.read
    }

    pub(super) fn handle_arrival(&mut self, from: Incarnation, datagram: SealedDatagram) {
        self.read += (datagram.len() + RELAY_DATAGRAM_COST) as u64;
        self.arrived.push_back((from, datagram));
    }

    pub(super) fn poll_arrival(&mut self) -> Option<(Incarnation, SealedDatagram)> {
        self.arrived.pop_front()
    }

    pub(super) fn handle_answer(&mut self, request: u32) {
        if let Some((_, sent)) = self.asked.take_if(|(asked, _)| *asked == request) {
            self.unconfirmed -= sent;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn few_datagrams_are_on_their_way_until_they_are_confirmed() {
        let now = Instant::ZERO;
        let mut relayed = RelayedDatagrams::new(now);
        let taken = |relayed: &mut RelayedDatagrams, now| (0..100).filter(|_| relayed.take(now, 960)).count();
        assert_eq!(taken(&mut relayed, now), 32, "32 KiB");
        assert!(relayed.is_confirmation_due());
        relayed.confirm(7);
        relayed.handle_answer(6);
        assert!(!relayed.is_confirmation_due() && taken(&mut relayed, now + Duration::from_secs(60)) == 0);
        relayed.handle_answer(7);
        assert_eq!(taken(&mut relayed, now + Duration::from_secs(60)), 32);
    }

    #[test]
    fn arrived_datagrams_are_confirmed_too() {
        let mut relayed = RelayedDatagrams::new(Instant::ZERO);
        relayed.read = u64::from(RELAYED_CONFIRM_EVERY) - 1;
        assert!(!relayed.is_confirmation_due());
        relayed.read += 1;
        assert!(relayed.is_confirmation_due());
    }
}
