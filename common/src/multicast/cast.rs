//! Sends new fragments once, to all members that IP multicast reaches. Repairs always go to one member.

use std::time::Duration;

use super::transmit::{push_slot, wire_bytes};
use super::{Multicast, MulticastPhase};
use crate::base::id::Rank;
use crate::base::limits::WINDOW_SLOTS;
use crate::wire::multicast::PacketNumber;
use crate::wire::{Outgoing, Traffic};

/// Number of fragments that must have become stable before a cast says so, which lets the members forget them.
const STABLE_EVERY: u64 = WINDOW_SLOTS as u64 / 8;
/// A member is far away if its round trip takes this long, and [`FAR_FACTOR`] times as long as that of the nearest one.
const FAR_TRIP: Duration = Duration::from_millis(500);
const FAR_FACTOR: u32 = 16;

impl Multicast {
    /// Sets whether casts reach a member. That ends by itself when they no longer arrive.
    pub fn set_cast(&mut self, rank: Rank, is_reached: bool) {
        self.peers[rank].flight.set_cast(is_reached);
    }

    /// Whether casts reach a member.
    pub fn is_cast(&self, rank: Rank) -> bool {
        self.peers[rank].flight.is_cast()
    }

    /// Whether a member gets new fragments by cast now. One that answers late or never must not hold up the others.
    pub fn takes_casts(&self, rank: Rank) -> bool {
        let peer = &self.peers[rank];
        self.phase == MulticastPhase::Live && self.is_cast(rank) && peer.flight.is_answering() && !peer.is_far
    }

    /// Whether a member with this round trip is far away. If all are slow, they share a queue, which single copies would fill.
    pub(super) fn is_far(&self, trip: Duration) -> bool {
        let is_much_nearer = |rank: Rank| self.peers[rank].flight.timing().smoothed() * FAR_FACTOR < trip;
        trip >= FAR_TRIP && self.others().any(is_much_nearer)
    }

    /// Writes the fragments for which all these members have room. Returns whether more are due than fitted.
    #[must_use]
    pub fn write_cast(&mut self, out: &mut Outgoing<'_>) -> bool {
        let (now, last, mut is_numbered) = (out.now, self.send.last(), false);
        while let Some(seq) = self.next_cast() {
            if self.send.stable() >= self.cast_stable + STABLE_EVERY {
                if !self.push_receive_vector(out, None, 0) {
                    return true;
                }
                self.cast_stable = self.send.stable();
            }
            if !is_numbered && !self.number_cast(out) {
                return true;
            }
            is_numbered = true;
            let Some(slot) = self.windows[self.me].get(seq) else { return false };
            if !push_slot(out, self.me, seq, slot) {
                let takers = self.others().filter(|&rank| self.takes_casts(rank));
                out.packer
                    .expect(takers.map(|rank| self.peers[rank].flight.sendable(last)).min().unwrap_or(0));
                return true;
            }
            let bytes = wire_bytes(slot);
            for rank in self.others() {
                if self.takes_casts(rank) && self.peers[rank].flight.unsent() == seq {
                    self.peers[rank].flight.sent_by_cast(now, seq, bytes);
                    self.count(false);
                }
            }
        }
        false
    }

    /// Returns the first fragment that one of these members has not been sent, if all that lack it have room.
    fn next_cast(&mut self) -> Option<u64> {
        let last = self.send.last();
        let takers = self.others().filter(|&rank| self.takes_casts(rank));
        let seq = takers.map(|rank| self.peers[rank].flight.unsent()).min().filter(|&seq| seq <= last)?;
        let mut has_room = true;
        for rank in self.others() {
            let lacks_it = self.takes_casts(rank) && self.peers[rank].flight.unsent() == seq;
            if lacks_it && self.peers[rank].flight.next(last) != Some(seq) {
                self.peers[rank].flight.held_back(last);
                has_room = false;
            }
        }
        has_room.then_some(seq)
    }

    /// Writes a packet number that is new for every member, since any of them may receive the cast.
    fn number_cast(&mut self, out: &mut Outgoing<'_>) -> bool {
        let number = 1 + self.peers.iter().map(|peer| peer.flight.last_packet()).max().unwrap_or(0);
        for rank in self.others() {
            self.peers[rank].flight.note_packet(out.now, number);
        }
        out.push_traffic(Traffic::PacketNumber(PacketNumber(number)))
    }
}
