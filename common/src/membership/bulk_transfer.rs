//! Reliable transport of membership messages of any size to one peer: fragments, acknowledgements, repetition.
//!
//! For each peer and kind, only the newest message counts and replaces an older one in flight. View changes need no
//! stronger guarantee, since a higher attempt makes lower ones pointless. A forged number may be higher than any that
//! the peer will ever send, so the highest number counts only while its fragments arrive.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::base::id::Incarnation;
use crate::base::limits::{BULK_FRAGMENT, BULK_FRAGMENTS_MAX, BULK_INCOMING_MAX, BULK_MAX};
use crate::base::logging;
use crate::base::time::Instant;
use crate::machine::Wakeup;
use crate::wire::membership::{BulkAck, BulkFragment, BulkKind, BulkMessage, FragmentSet};
use crate::wire::{Frame, Packer, Section};

/// How long a piece blocks lower numbers after its last fragment: four repetitions.
const HOLDS: Duration = Duration::from_secs(1);
/// Longest wait between two repetitions, unless a single round trip takes longer.
const REPEAT_LAST: Duration = Duration::from_millis(250);
/// Smallest number of repetitions within the suspicion time. A peer that misses them all is left out of the view.
const REPEATS_MIN: u32 = 8;

/// All pieces of one group at one node.
#[derive(Clone, Debug)]
pub(super) struct BulkTransfer {
    number: u64,
    /// [`REPEAT_LAST`], or less if the suspicion time is short.
    repeat_last: Duration,
    outgoing: BTreeMap<(Incarnation, BulkKind), OutgoingBulk>,
    incoming: BTreeMap<(Incarnation, BulkKind), Incoming>,
    acks: BTreeSet<(Incarnation, BulkKind)>,
}

#[derive(Clone, Debug)]
struct OutgoingBulk {
    number: u64,
    bytes: Vec<u8>,
    fragments: u16,
    /// Fragments that need no sending now: acknowledged, or sent in this round.
    settled: FragmentSet,
    acknowledged: FragmentSet,
    /// When the first fragment of this round was sent.
    sent_at: Option<Instant>,
    repeats: u32,
    repeat_last: Duration,
    repeat_at: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Incoming {
    number: u64,
    /// When its last fragment arrived.
    at: Instant,
    received: FragmentSet,
    /// The received fragments by number. Empty once the message is complete.
    fragments: Vec<Option<Vec<u8>>>,
}

impl BulkTransfer {
    /// Creates the bulk for a node's `join`-th membership.
    ///
    /// Its numbers exceed those of the node's earlier memberships, which others may still remember.
    pub(super) fn new(join: u32, suspect_after: Duration) -> BulkTransfer {
        BulkTransfer {
            number: u64::from(join) << 32,
            repeat_last: REPEAT_LAST.min(suspect_after / REPEATS_MIN),
            outgoing: BTreeMap::new(),
            incoming: BTreeMap::new(),
            acks: BTreeSet::new(),
        }
    }

    /// Sends a message and replaces an earlier one of its kind to this peer.
    pub(super) fn send(&mut self, to: Incarnation, message: &BulkMessage) {
        let bytes = message.encode();
        if bytes.len() > BULK_MAX {
            logging::error!(
                "a membership message of {} bytes for {to} exceeds its limit and is not sent",
                bytes.len()
            );
            return;
        }
        let fragments = u16::try_from(bytes.len().div_ceil(BULK_FRAGMENT).max(1)).unwrap_or(u16::MAX);
        self.number += 1;
        let piece = OutgoingBulk {
            number: self.number,
            bytes,
            fragments,
            settled: FragmentSet::default(),
            acknowledged: FragmentSet::default(),
            sent_at: None,
            repeats: 0,
            repeat_last: self.repeat_last,
            repeat_at: None,
        };
        self.outgoing.insert((to, message.kind()), piece);
    }

    /// Whether a message of this kind is still in flight to this peer.
    pub(super) fn is_sending(&self, to: Incarnation, kind: BulkKind) -> bool {
        self.outgoing.contains_key(&(to, kind))
    }

    /// Whether any message is in flight to this peer.
    pub(super) fn is_sending_to(&self, to: Incarnation) -> bool {
        self.outgoing.keys().any(|&(peer, _)| peer == to)
    }

    /// Stops sending messages of this kind, because the change that they belong to is over.
    pub(super) fn cancel(&mut self, kind: BulkKind) {
        self.outgoing.retain(|&(_, k), _| k != kind);
    }

    /// Stops sending messages of this kind to peers that are gone.
    pub(super) fn give_up_on(&mut self, kind: BulkKind, is_gone: impl Fn(Incarnation) -> bool) {
        self.outgoing.retain(|&(peer, k), _| k != kind || !is_gone(peer));
    }

    /// Forgets all peers except these.
    pub(super) fn retain(&mut self, keep: impl Fn(Incarnation) -> bool) {
        self.outgoing.retain(|&(peer, _), _| keep(peer));
        self.incoming.retain(|&(peer, _), _| keep(peer));
        self.acks.retain(|&(peer, _)| keep(peer));
    }

    /// Handles a fragment. Returns the message when its last missing fragment arrives.
    pub(super) fn handle_bulk(
        &mut self,
        now: Instant,
        from: Incarnation,
        piece: &BulkFragment<'_>,
    ) -> Option<BulkMessage> {
        let count = usize::from(piece.fragments);
        let valid = count <= BULK_FRAGMENTS_MAX && piece.fragment < piece.fragments;
        if !valid || piece.bytes.len() > BULK_FRAGMENT {
            return None;
        }
        let key = (from, piece.kind);
        match self.incoming.get_mut(&key) {
            Some(known) if known.number > piece.number && now.since(known.at) < HOLDS => return None,
            Some(known) if known.number == piece.number => known.at = now,
            known => {
                if known.is_none() && self.incoming.len() >= BULK_INCOMING_MAX {
                    self.forget_one(now)?;
                }
                let fragments = vec![None; count];
                let received = FragmentSet::default();
                self.incoming.insert(key, Incoming { number: piece.number, at: now, received, fragments });
            }
        }
        self.acks.insert(key);
        let incoming = self.incoming.get_mut(&key)?;
        let slot = incoming.fragments.get_mut(usize::from(piece.fragment))?;
        if slot.is_none() {
            *slot = Some(piece.bytes.to_vec());
            incoming.received.insert(piece.fragment);
        }
        let complete = incoming.fragments.iter().all(Option::is_some);
        if !complete {
            return None;
        }
        let bytes: Vec<u8> = incoming.fragments.drain(..).flatten().flatten().collect();
        BulkMessage::decode(&bytes).ok().filter(|message| message.kind() == piece.kind)
    }

    /// Makes room for another piece by dropping one that is complete or makes no progress.
    fn forget_one(&mut self, now: Instant) -> Option<()> {
        let is_over =
            |(_, incoming): &(_, &Incoming)| incoming.fragments.is_empty() || now.since(incoming.at) >= HOLDS;
        let key = self.incoming.iter().find(is_over).map(|(&key, _)| key)?;
        self.incoming.remove(&key);
        self.acks.remove(&key);
        Some(())
    }

    /// Handles an acknowledgement, which lists the fragments that the peer has.
    pub(super) fn handle_ack(&mut self, from: Incarnation, ack: &BulkAck) {
        let Some(piece) = self.outgoing.get_mut(&(from, ack.kind)) else { return };
        if piece.number != ack.number {
            return;
        }
        piece.acknowledged.extend(&ack.received);
        piece.settled.extend(&ack.received);
        if (0..piece.fragments).all(|fragment| piece.acknowledged.contains(fragment)) {
            self.outgoing.remove(&(from, ack.kind));
        }
    }

    /// Writes what is due for this peer. Returns true if more is due than fitted.
    ///
    /// A fragment without an acknowledgement is considered lost after `timeout`.
    pub(super) fn write(
        &mut self,
        now: Instant,
        to: Incarnation,
        timeout: Duration,
        section: Section,
        packer: &mut Packer,
    ) -> bool {
        if self.outgoing.is_empty() && self.acks.is_empty() {
            return false;
        }
        for kind in BulkKind::ALL {
            if self.acks.contains(&(to, kind)) {
                let Some(incoming) = self.incoming.get(&(to, kind)) else { continue };
                let ack = BulkAck { kind, number: incoming.number, received: incoming.received };
                if !packer.push_in(section, &Frame::BulkAck(ack)) {
                    return true;
                }
                self.acks.remove(&(to, kind));
            }
        }
        // A request for history is ignored until the answer before it is acknowledged, so pieces come last.
        for kind in BulkKind::ALL {
            if let Some(piece) = self.outgoing.get_mut(&(to, kind))
                && piece.write(now, kind, timeout, section, packer)
            {
                return true;
            }
        }
        false
    }

    /// Handles that this peer has no known path.
    ///
    /// Repetitions then wait for a path, as fragments that were never sent do.
    pub(super) fn hold(&mut self, now: Instant, to: Incarnation) {
        let pieces = self.outgoing.iter_mut().filter(|((peer, _), _)| *peer == to);
        pieces.for_each(|(_, piece)| piece.expire(now));
    }

    /// Returns the next deadline.
    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        let repeats = self.outgoing.values().filter_map(|piece| piece.repeat_at);
        repeats.min().map(|at| Wakeup { at, reason: "membership: repeat a fragment" })
    }
}

impl OutgoingBulk {
    fn write(
        &mut self,
        now: Instant,
        kind: BulkKind,
        timeout: Duration,
        section: Section,
        packer: &mut Packer,
    ) -> bool {
        // The timeout may have become shorter since, because the round trip is known better by now.
        let sooner = self.sent_at.map(|at| at + self.wait(timeout));
        self.repeat_at = self.repeat_at.zip(sooner).map(|(at, sooner)| at.min(sooner));
        self.expire(now);
        for fragment in 0..self.fragments {
            if self.settled.contains(fragment) {
                continue;
            }
            let start = usize::from(fragment) * BULK_FRAGMENT;
            let end = self.bytes.len().min(start + BULK_FRAGMENT);
            let bytes = &self.bytes[start..end];
            let fragments = self.fragments;
            let piece = BulkFragment { kind, number: self.number, fragment, fragments, bytes };
            if !packer.push_in(section, &Frame::BulkFragment(piece)) {
                return true;
            }
            if self.repeats > 0 {
                packer.note_repetition(fragment.into(), bytes.len());
            }
            self.settled.insert(fragment);
            if self.sent_at.is_none() {
                (self.sent_at, self.repeat_at) = (Some(now), Some(now + self.wait(timeout)));
            }
        }
        false
    }

    /// Marks the unacknowledged fragments of a round as lost if its repetition is due.
    fn expire(&mut self, now: Instant) {
        if self.repeat_at.is_some_and(|at| at <= now) {
            self.settled = self.acknowledged;
            self.repeats = (self.repeats + 1).min(10);
            (self.sent_at, self.repeat_at) = (None, None);
        }
    }

    /// Returns the time between the sending of a round and its repetition.
    fn wait(&self, timeout: Duration) -> Duration {
        (timeout * (1 << self.repeats)).min(self.repeat_last.max(timeout))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{GroupId, MemberId, ViewId};
    use crate::base::limits::SUSPECT_AFTER;
    use crate::base::list::List;
    use crate::base::rng::Rng;
    use crate::wire::membership::{Cut, Holder, Holding, PriorCut};
    use crate::wire::{Header, Unpacker};

    const A: Incarnation = Incarnation(1);
    const B: Incarnation = Incarnation(2);

    fn large_cut(number: u64) -> BulkMessage {
        let attempt = ViewId { number, coordinator: MemberId { incarnation: A, join: 0 } };
        let holdings = (0..10).map(|n| Holding { contiguous: n * 1_000_000, ..Holding::default() }).collect();
        let holder = Holder { rank: 0, holdings };
        let prior = PriorCut {
            view: attempt,
            upto: (0..10).collect(),
            holders: (0..10).map(|_| holder.clone()).collect(),
            order: Default::default(),
        };
        BulkMessage::Cut(Cut {
            attempt,
            position: 0,
            priors: (0..20).map(|_| prior.clone()).collect(),
            origins: List::new(),
            backlogs: List::new(),
            known: List::new(),
        })
    }

    /// Runs two couriers over a link that loses every second frame.
    fn run(a: &mut BulkTransfer, b: &mut BulkTransfer, messages: &mut Vec<BulkMessage>) {
        let (mut rng, mut now) = (Rng::from_seed(3), Instant::ZERO);
        for _ in 0..1000 {
            now += Duration::from_millis(10);
            step(now, &mut rng, (A, a), (B, b), messages);
            step(now, &mut rng, (B, b), (A, a), messages);
        }
    }

    fn step(
        now: Instant,
        rng: &mut Rng,
        (me, sender): (Incarnation, &mut BulkTransfer),
        (peer, receiver): (Incarnation, &mut BulkTransfer),
        messages: &mut Vec<BulkMessage>,
    ) {
        let section = Section { group: GroupId(1), view: None };
        let mut more = true;
        while more {
            let mut packer = Packer::new(Header { from: me, to: Some(peer), hops: 0 });
            more = sender.write(now, peer, Duration::from_millis(20), section, &mut packer);
            let bytes = packer.finish();
            let (_, mut frames) = Unpacker::new(&bytes).unwrap();
            while let Some((_, frame)) = frames.next_frame().unwrap() {
                match frame {
                    _ if rng.chance(1, 2) => {}
                    Frame::BulkFragment(piece) => messages.extend(receiver.handle_bulk(now, me, &piece)),
                    Frame::BulkAck(ack) => receiver.handle_ack(me, &ack),
                    _ => panic!("an unexpected frame"),
                }
            }
        }
    }

    #[test]
    fn repetitions_keep_up_with_a_short_suspicion_time() {
        let suspect_after = Duration::from_millis(300);
        let (mut bulk, mut now, mut rounds) = (BulkTransfer::new(0, suspect_after), Instant::ZERO, 0);
        bulk.send(B, &large_cut(1));
        while now.since(Instant::ZERO) < suspect_after {
            let section = Section { group: GroupId(1), view: None };
            let packer = || Packer::new(Header { from: A, to: Some(B), hops: 0 });
            while bulk.write(now, B, Duration::from_millis(20), section, &mut packer()) {}
            (now, rounds) = (bulk.poll_timeout().unwrap().at, rounds + 1);
        }
        assert!(rounds > REPEATS_MIN, "{rounds} rounds");
    }

    #[test]
    fn a_large_message_arrives_once_over_a_lossy_line() {
        let (mut a, mut b, mut got) =
            (BulkTransfer::new(0, SUSPECT_AFTER), BulkTransfer::new(0, SUSPECT_AFTER), Vec::new());
        a.send(B, &large_cut(1));
        run(&mut a, &mut b, &mut got);
        assert_eq!(got, [large_cut(1)]);
        assert!(a.outgoing.is_empty() && a.poll_timeout().is_none());
    }

    #[test]
    fn a_long_wait_ends_when_the_round_trip_turns_out_to_be_short() {
        let section = Section { group: GroupId(1), view: None };
        let mut bulk = BulkTransfer::new(0, SUSPECT_AFTER);
        bulk.send(B, &large_cut(1));
        let mut written = |at: u64, timeout: u64| {
            let mut packer = Packer::new(Header { from: A, to: Some(B), hops: 0 });
            let ms = Duration::from_millis;
            _ = bulk.write(Instant::ZERO + ms(at), B, ms(timeout), section, &mut packer);
            packer.finish().len() > 100
        };
        while written(0, 5_000) {}
        assert!(!written(100, 5_000) && written(100, 20));
    }

    #[test]
    fn fragments_wait_without_a_deadline_while_there_is_no_route() {
        let section = Section { group: GroupId(1), view: None };
        let mut bulk = BulkTransfer::new(0, SUSPECT_AFTER);
        bulk.send(B, &large_cut(1));
        let write = |bulk: &mut BulkTransfer, at| {
            let mut packer = Packer::new(Header { from: A, to: Some(B), hops: 0 });
            _ = bulk.write(at, B, Duration::from_millis(20), section, &mut packer);
            packer.finish().len() > 100
        };
        assert!(write(&mut bulk, Instant::ZERO));
        let due = bulk.poll_timeout().unwrap().at;
        bulk.hold(Instant::ZERO, B);
        assert!(bulk.poll_timeout().is_some(), "it is not due yet");
        bulk.hold(due, B);
        assert_eq!(bulk.poll_timeout(), None);
        assert!(write(&mut bulk, due + Duration::from_secs(5)), "there is a way");
        assert!(bulk.poll_timeout().is_some());
    }

    #[test]
    fn a_forged_number_holds_the_real_ones_back_for_a_second() {
        for fragments in [1, 2] {
            let (mut a, mut b, mut got) =
                (BulkTransfer::new(0, SUSPECT_AFTER), BulkTransfer::new(0, SUSPECT_AFTER), Vec::new());
            let forged =
                BulkFragment { kind: BulkKind::Cut, number: u64::MAX, fragment: 0, fragments, bytes: &[9] };
            assert_eq!(b.handle_bulk(Instant::ZERO, A, &forged), None);
            a.send(B, &large_cut(1));
            run(&mut a, &mut b, &mut got);
            assert_eq!(got, [large_cut(1)]);
        }
    }

    #[test]
    fn a_newer_message_replaces_one_that_is_still_under_way() {
        let (mut a, mut b, mut got) =
            (BulkTransfer::new(0, SUSPECT_AFTER), BulkTransfer::new(0, SUSPECT_AFTER), Vec::new());
        a.send(B, &large_cut(1));
        a.send(B, &large_cut(2));
        run(&mut a, &mut b, &mut got);
        assert_eq!(got, [large_cut(2)]);
    }
}
