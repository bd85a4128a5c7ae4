//! The sending half of B-multicast: the frames that are due for a member enter datagrams.

use super::loss_detection::Flight;
use super::ring::Slot;
use super::stability::credit;
use super::{Multicast, MulticastPhase, Receiver};
use crate::base::id::Rank;
use crate::base::limits::PAYLOAD_MAX;
use crate::base::rank_set::RankSet;
use crate::base::time::Instant;
use crate::wire::multicast::{DataFrame, Newest};
use crate::wire::{Frame, Outgoing, Traffic};

/// Approximate size of a fragment on the wire, without its payload.
const FRAME_BYTES: usize = 16;

impl Receiver {
    /// Whether it must get a repair, or the request for one.
    #[inline(always)]
    fn needs_repairs(&self) -> bool {
        self.request.is_some() || !self.repairs.is_empty()
    }

    /// Whether it must get a fragment of this member, whose last one is `last`.
    #[inline(always)]
    fn needs_fragment(&mut self, last: u64) -> bool {
        let is_due = self.flight.next(last).is_some();
        if !is_due {
            self.flight.held_back(last);
        }
        is_due
    }
}

impl Multicast {
    /// Whether a message of `len` bytes fits the window now.
    ///
    /// A message of the largest size fits an empty window unless an application is behind.
    pub fn can_send(&self, len: usize) -> bool {
        let mine = &self.windows[self.me];
        let credit = credit(mine.contiguous(), mine.undelivered().saturating_add(self.backlog));
        let credit = credit.min(self.stability.credit());
        self.phase == MulticastPhase::Live && len <= PAYLOAD_MAX && self.send.fits(len, credit)
    }

    /// Adds the receive vector to the heartbeat that is about to leave for this member.
    pub fn heartbeat(&mut self, rank: Rank) {
        self.memory.shrink();
        if self.is_other(rank) {
            self.acks.piggyback(rank);
        }
    }

    /// Whether [`Multicast::write`] may have something for this member. If not, this call takes its place.
    #[inline]
    pub fn is_due(&mut self, now: Instant, to: Rank) -> bool {
        let peer = &mut self.peers[to];
        self.acks.is_due(now, to) || peer.needs_repairs() || peer.needs_fragment(self.send.last())
    }

    /// Does the same for all members, and adds those for which something may be due.
    #[inline]
    pub(crate) fn add_due(&mut self, now: Instant, due: &mut RankSet) {
        let (last, is_sending) = (self.send.last(), !self.send.is_all_stable());
        for (rank, (peer, ack_at)) in self.peers.iter_mut().zip(self.acks.deadlines()).enumerate() {
            if ack_at.is_some_and(|at| at <= now)
                || peer.needs_repairs()
                || (is_sending && peer.needs_fragment(last))
            {
                due.insert(rank);
            }
        }
        due.remove(self.me);
    }

    /// Steps 2 and 4: writes the frames that are due for one member.
    ///
    /// Returns whether more is due than fitted. The caller then sends the datagram and calls again. Acknowledgements
    /// alone wait a little for other data to leave with.
    #[must_use]
    pub fn write(&mut self, out: &mut Outgoing<'_>) -> bool {
        if !self.is_other(out.to) || self.is_released() {
            return false;
        }
        self.peers[out.to].flight.end_packet();
        // What unblocks the receiver comes first: it cannot deliver new fragments before the lost ones.
        let is_full = self.write_acks(out)
            || self.write_request(out)
            || self.resend_lost(out)
            || self.write_new(out)
            || self.resend_requested(out);
        if is_full {
            out.packer.expect(self.peers[out.to].flight.sendable(self.send.last()));
        }
        is_full
    }

    /// Writes the receive vector if it is due. Like the functions below, returns true if something urgent did not
    /// fit.
    fn write_acks(&mut self, out: &mut Outgoing<'_>) -> bool {
        let (now, to) = (out.now, out.to);
        if self.phase != MulticastPhase::Live || !self.acks.may_piggyback(to) {
            return false;
        }
        let peer = &self.peers[to];
        let due = self.acks.is_due(now, to) && !peer.flight.is_suspected();
        let carried = !out.packer.is_empty()
            || peer.request.is_some()
            || !peer.repairs.is_empty()
            || peer.flight.next_lost().is_some()
            || !self.takes_casts(to) && peer.flight.next(self.send.last()).is_some();
        if !due && !carried {
            return false;
        }
        // Without anything unread, no sender waits, and a resting one would have to ask for the true count.
        let has_unread =
            || self.withheld > 0 || self.deferred > 0 || self.backlog > 0 || self.undelivered() > 0;
        let shows_reading = peer.is_reading && !peer.has_shown_reading && has_unread();
        let newest = self.peers[to].newest.map(|(number, at)| Newest {
            number,
            held_us: u32::try_from(now.since(at).as_micros()).unwrap_or(u32::MAX),
        });
        let written = self.push_receive_vector(out, newest, u64::from(shows_reading));
        if written {
            self.acknowledgements += u64::from(self.acks.is_awaited(to));
            self.acks.written(to);
            let peer = &mut self.peers[to];
            peer.has_shown_reading = shows_reading;
            peer.is_reading &= !shows_reading;
        }
        due && !written
    }

    /// Adds the receive vector, with this many more fragments counted as unread. Returns false if it does not fit.
    pub(super) fn push_receive_vector(
        &self,
        out: &mut Outgoing<'_>,
        newest: Option<Newest>,
        unread: u64,
    ) -> bool {
        let more = self.withheld.saturating_add(self.deferred + unread).saturating_add(self.backlog);
        out.push_acks(self.stable(self.me), newest, self.windows.iter().map(|window| window.ack(more)))
    }

    fn write_request(&mut self, out: &mut Outgoing<'_>) -> bool {
        let to = out.to;
        let Some(request) = self.peers[to].request.take() else { return false };
        let frame = Frame::RepairRequest(request);
        if out.push(&frame) {
            self.acknowledgements += 1;
            return false;
        }
        if let Frame::RepairRequest(request) = frame {
            self.peers[to].request = Some(request);
        }
        true
    }

    fn write_new(&mut self, out: &mut Outgoing<'_>) -> bool {
        if self.takes_casts(out.to) {
            return false;
        }
        let last = self.send.last();
        while self.write_own(out, |flight| flight.next(last)) {
            if !out.packer.allows_runs || !self.begin_datagram(out) {
                return true;
            }
        }
        self.peers[out.to].flight.held_back(last);
        false
    }

    /// Continues a run of fragments in the next datagram. No other layer is asked, as all have just had their turn.
    fn begin_datagram(&mut self, out: &mut Outgoing<'_>) -> bool {
        let (flight, last) = (&mut self.peers[out.to].flight, self.send.last());
        out.packer.expect(flight.sendable(last));
        if !out.packer.begin_next() {
            return false;
        }
        flight.end_packet();
        if let Some(seq) = flight.next(last)
            && let Some(slot @ Slot { head: None, .. }) = self.windows[self.me].get(seq)
            && let Some(number) = flight.number_packet(out.now)
        {
            let fits = out.push_traffic(Traffic::PacketNumber(number)) && push_slot(out, self.me, seq, slot);
            debug_assert!(fits);
            let repeated = flight.sent(out.now, seq, wire_bytes(slot));
            self.count(repeated);
        }
        true
    }

    /// Writes fragments of this member for as long as `next` names one. Returns true if one did not fit.
    pub(super) fn write_own(
        &mut self,
        out: &mut Outgoing<'_>,
        next: impl Fn(&Flight) -> Option<u64>,
    ) -> bool {
        let (now, to) = (out.now, out.to);
        while let Some(seq) = next(&self.peers[to].flight) {
            let Some(slot) = self.windows[self.me].get(seq) else { return false };
            if slot.payload.len() > out.packer.room()
                || !number(&mut self.peers[to].flight, out)
                || !push_slot(out, self.me, seq, slot)
            {
                return true;
            }
            let bytes = wire_bytes(slot);
            let repeated = self.peers[to].flight.sent(now, seq, bytes);
            if repeated {
                out.packer.note_repetition(seq, slot.payload.len());
            }
            self.count(repeated);
        }
        false
    }

    pub(super) fn count(&mut self, repeated: bool) {
        let counter = if repeated { &mut self.counters.repeated } else { &mut self.counters.sent };
        *counter += 1;
    }
}

/// Writes the datagram's number unless it has one. Returns false if the number does not fit.
pub(super) fn number(flight: &mut Flight, out: &mut Outgoing<'_>) -> bool {
    flight.number_packet(out.now).is_none_or(|number| out.push_traffic(Traffic::PacketNumber(number)))
}

pub(super) fn wire_bytes(slot: &Slot) -> u64 {
    (slot.payload.len() + FRAME_BYTES) as u64
}

/// Adds a fragment. Returns false if it does not fit.
pub(super) fn push_slot(out: &mut Outgoing<'_>, sender: Rank, seq: u64, slot: &Slot) -> bool {
    let (head, last, payload) = (slot.head.as_deref().cloned(), slot.last, &slot.payload[..]);
    out.push_traffic(Traffic::Data(&DataFrame { sender: sender as u8, seq, head, last, payload }))
}
