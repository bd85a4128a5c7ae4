//! Resends fragments: this member's own that were lost, and those of any member that a peer has requested.

use super::Multicast;
use super::loss_detection::Flight;
use super::transmit::{number, push_slot, wire_bytes};
use crate::wire::Outgoing;

impl Multicast {
    /// Resends the fragments that loss detection has given up on. Returns true if one did not fit.
    pub(super) fn resend_lost(&mut self, out: &mut Outgoing<'_>) -> bool {
        self.write_own(out, Flight::next_lost)
    }

    /// Resends the fragments that the peer has requested. Returns true if one did not fit.
    pub(super) fn resend_requested(&mut self, out: &mut Outgoing<'_>) -> bool {
        let (now, to) = (out.now, out.to);
        while let Some((sender, seq)) = self.peers[to].repairs.next() {
            self.windows[sender].end_assembly();
            if let Some(slot) = self.windows[sender].get(seq) {
                if sender == self.me && !number(&mut self.peers[to].flight, out) {
                    return true;
                }
                if !push_slot(out, sender, seq, slot) {
                    return true;
                }
                out.packer.note_repetition(seq, slot.payload.len());
                if sender == self.me {
                    let bytes = wire_bytes(slot);
                    self.peers[to].flight.repaired(now, seq, bytes);
                }
                self.count(true);
            }
            self.peers[to].repairs.pop();
        }
        false
    }
}
