//! Reliable B-multicast over UDP: every member of a view receives what one member sends, or the view changes.
//!
//! The textbook's B-multicast sends a message to each member over a reliable channel (Coulouris et al., *Distributed
//! Systems*, section 15.4.1). UDP has no such channel, so this module adds acknowledgements and retransmission:
//!
//! 1. The sender numbers the message, and keeps it: [`Multicast::send`].
//! 2. It sends a copy to each other member: [`Multicast::write`].
//! 3. A receiver stores it under its number, and drops a duplicate: [`Multicast::handle_data`].
//! 4. The receiver acknowledges it, with its next `write`.
//! 5. The sender notes who has it: [`Multicast::handle_acks`]. It retransmits what is not acknowledged in time:
//!    [`Multicast::handle_timeout`].
//! 6. The receiver B-delivers each sender's messages once, in the order of their numbers: [`Multicast::poll_message`].
//!    The module `order` then decides when the application gets them.
//!
//! A B-multicast is lost for some if its sender crashes halfway. So an acknowledgement is a *receive vector*, which says
//! what a member holds of every sender. From these, a member learns what it lacks, and who else can repair it. A message
//! is *stable* when all members hold it, and only then do they forget it.
//!
//! The rest is there for speed. Short messages form batches, and long ones are split into fragments, which carry the
//! numbers (`fragments`). An acknowledgement covers all fragments up to a number, and rides on other datagrams (`acks`).
//! Windows keep a sender from overrunning a receiver or the network (`send_window`, `congestion`). On a LAN, IP multicast
//! can replace the copies of step 2 (`cast`).
//!
//! One [`Multicast`] serves one *view*, an agreed list of members, in which a member's position is its *rank*. When
//! members come or go, [`Multicast::freeze`] stops it. The members then agree on the view's last messages, the *cut*, and
//! [`Multicast::release`] hands those over.

mod acks;
mod assembly;
mod blocks;
mod cast;
mod congestion;
mod flow;
mod flush;
mod fragments;
mod loss_detection;
mod progress;
mod ranges;
mod receive_window;
mod repair_queue;
mod repair_requests;
mod resend;
mod ring;
mod send_window;
mod stability;
#[cfg(test)]
mod tests;
mod timing;
mod transmit;
mod undelivered;

pub use flush::{cut, messages};
pub use progress::{Counters, Spread};

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;

use acks::AckSchedule;
use blocks::Memory;
use loss_detection::Flight;
use receive_window::{Accepted, ReceiveWindow};
use repair_queue::RepairQueue;
use repair_requests::{Fetch, GapWatch};
use send_window::SendWindow;
use stability::StabilityMatrix;

use crate::base::id::Rank;
use crate::base::limits::RECEIVE_BUFFER;
use crate::base::rank_set::RankSet;
use crate::base::time::Instant;
use crate::machine::{Earliest, Wakeup};
use crate::mesh::Rtt;
use crate::wire::AckList;
use crate::wire::multicast::{DataFrame, Head, PacketNumber, RepairRequest};

/// How long the highest packet number counts. A forged one may be too high for any later packet to exceed it.
const PACKET_HOLDS: Duration = Duration::from_secs(1);

/// A complete message or batch, the next one of its sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arrived {
    /// The sender's rank.
    pub sender: Rank,
    /// Sequence number of the last message among the sender's messages in this view, starting at 1.
    pub index: u64,
    /// The message's header.
    pub head: Head,
    /// The message's content.
    pub payload: Bytes,
    /// Whether another member has sent a part of it in the sender's place.
    pub is_repair: bool,
}

/// The view's phase.
#[derive(Clone, Debug, PartialEq, Eq)]
enum MulticastPhase {
    Live,
    /// A view change is promised.
    Frozen,
    /// The change is installed. The view's remaining messages are delivered up to this cut.
    Released(Vec<u64>),
}

/// Another member.
#[derive(Clone, Debug)]
struct Receiver {
    /// This member's stream to the peer.
    flight: Flight,
    /// The peer's repair requests.
    repairs: RepairQueue,
    /// The request that is to be sent to the peer.
    request: Option<RepairRequest>,
    /// The peer's highest packet number, and when it arrived.
    newest: Option<(u64, Instant)>,
    /// Whether the peer must learn of [`Multicast::note_reading`], and whether the last receive vector has shown it.
    is_reading: bool,
    has_shown_reading: bool,
    /// Whether it answers so late that casts don't wait for room in its window.
    is_far: bool,
}

/// The reliable multicast of one view.
#[derive(Clone, Debug)]
pub struct Multicast {
    me: Rank,
    phase: MulticastPhase,
    /// The members by rank. This member's own entry is unused.
    peers: Vec<Receiver>,
    /// The receive windows by sender, this member included.
    windows: Vec<ReceiveWindow>,
    /// The senders whose windows may have a message to hand out.
    unread: RankSet,
    /// The watches by sender. This member's own entry is unused.
    watches: Vec<GapWatch>,
    send: SendWindow,
    memory: Memory,
    stability: StabilityMatrix,
    /// Fragments of former views that wait for the application.
    backlog: u64,
    /// Fragments that are delivered, but that the other members are to count as unread.
    withheld: u64,
    /// Delivered fragments of this view that wait behind the backlog, or behind history. The end of a stay may drop them.
    deferred: u64,
    acks: AckSchedule,
    /// The stable fragment that a cast has reported last.
    cast_stable: u64,
    fetch: Option<Fetch>,
    counters: Counters,
    /// Number of receive vectors and repair requests that were sent to a member that waits for them.
    acknowledgements: u64,
}

impl Multicast {
    /// Starts a view of `members` members in which this node has rank `me`.
    pub fn new(now: Instant, me: Rank, members: usize) -> Multicast {
        assert!(me < members, "a member is in its own view");
        let peer = Receiver {
            flight: Flight::new(now, credit(RECEIVE_BUFFER, members)),
            repairs: RepairQueue::default(),
            request: None,
            newest: None,
            is_reading: false,
            has_shown_reading: false,
            is_far: false,
        };
        Multicast {
            me,
            phase: MulticastPhase::Live,
            peers: vec![peer; members],
            windows: (0..members).map(ReceiveWindow::new).collect(),
            unread: RankSet::default(),
            watches: vec![GapWatch::default(); members],
            send: SendWindow::default(),
            memory: Memory::default(),
            stability: StabilityMatrix::new(me, members),
            backlog: 0,
            withheld: 0,
            deferred: 0,
            acks: AckSchedule::new(me, members),
            cast_stable: 0,
            fetch: None,
            counters: Counters::default(),
            acknowledgements: 0,
        }
    }

    /// Step 1: sends a message or a batch to all members, this one included.
    ///
    /// The caller must check [`Multicast::can_send`] before. A message that does not fit is a caller's error and is
    /// not sent.
    pub fn send(&mut self, now: Instant, head: Head, payload: Bytes) {
        let fits = self.can_send(payload.len());
        debug_assert!(fits, "send without can_send");
        if !fits {
            return;
        }
        let messages = head.messages();
        let first = self.send.last() + 1;
        for slot in fragments::split(head, payload.clone()) {
            let len = slot.payload.len();
            let seq = self.send.push(len);
            // The sender receives its own message at once. This is also the copy from which it retransmits.
            self.windows[self.me].accept(seq, len, || slot);
        }
        self.windows[self.me].note_joined(first, payload);
        self.unread.insert(self.me);
        self.send.end_batch(messages);
        debug_assert_eq!(self.windows[self.me].contiguous(), self.send.last(), "a sender holds all it sends");
        // In a view of one, the message is stable already.
        self.update_stability(now, self.me);
    }

    // Steps 2 and 4 are `write`, in `transmit`.

    /// Step 3: handles a fragment from the member with rank `from`, which is its sender or a holder.
    pub fn handle_data(&mut self, now: Instant, from: Rank, data: &DataFrame<'_>) {
        let sender = usize::from(data.sender);
        if !self.is_other(from) || !self.is_other(sender) {
            self.counters.refused += 1;
            return;
        }
        let is_repair = from != sender;
        if self.is_released() || (is_repair && !self.may_repair(sender)) {
            return;
        }
        match self.windows[sender].receive(data, is_repair, &mut self.memory) {
            accepted @ (Accepted::New | Accepted::Gap) => {
                self.unread.insert(sender);
                // A gap is acknowledged at once, because that is how the sender learns of a loss before its timeout.
                self.acks.received(now, from, sender, accepted == Accepted::Gap);
                self.watch(now, sender);
            }
            Accepted::Duplicate => {
                // The acknowledgement may be what was lost, so a duplicate gets another one.
                self.counters.duplicates += 1;
                self.acks.repeated(now, from);
            }
            Accepted::Refused => self.counters.refused += 1,
        }
    }

    /// Step 5: handles a receive vector.
    pub fn handle_acks<'a>(&mut self, now: Instant, from: Rank, acks: impl Into<AckList<'a>>) {
        let acks = acks.into();
        if !self.is_other(from) || acks.of.len() != self.windows.len() {
            self.counters.refused += 1;
            return;
        }
        self.stability.report_stable(from, acks.stable);
        let mut senders = self.stability.news_in(from, acks.of);
        // The entries of these two come with further news: the newest packet, and what is stable.
        senders.insert(self.me);
        senders.insert(from);
        for sender in senders {
            let ack = &acks.of[sender];
            // To believe in fragments that don't exist yet would make them stable before anyone has them.
            if sender == self.me && ack.contiguous > self.send.last() {
                self.counters.refused += 1;
                continue;
            }
            self.stability.update(from, sender, ack);
            if sender == self.me {
                let beyond = self.stability.beyond(from, self.me);
                self.peers[from].flight.acknowledge(now, ack.contiguous, beyond, acks.newest);
            }
            self.update_stability(now, sender);
        }
    }

    /// Step 5: marks what is overdue, so that the next `write` sends it again or asks for it.
    pub fn handle_timeout(&mut self, now: Instant) {
        if self.is_released() {
            return;
        }
        for rank in self.others() {
            self.peers[rank].flight.handle_timeout(now);
        }
        match self.phase {
            MulticastPhase::Live => self.request_missing(now),
            _ => self.request_cut(now),
        }
    }

    /// Step 6: returns the next complete message.
    ///
    /// The messages of each sender come in order and without gaps, this member's own included. Returns `None` while
    /// frozen. After [`Multicast::release`], messages come only up to the cut.
    pub fn poll_message(&mut self) -> Option<Arrived> {
        match &self.phase {
            MulticastPhase::Live => self.unread.clone().find_map(|sender| {
                let arrived = self.windows[sender].poll(u64::MAX);
                if arrived.is_none() {
                    self.unread.remove(sender);
                }
                arrived
            }),
            // This member has reported what it has delivered, and the view change relies on that report.
            MulticastPhase::Frozen => None,
            MulticastPhase::Released(cut) => {
                let mut windows = self.windows.iter_mut().zip(cut);
                windows.find_map(|(window, &upto)| window.poll(upto))
            }
        }
    }

    /// Whether other members may repair what this one has sent.
    ///
    /// As long as it can do so itself, others could forge its messages.
    fn may_repair(&self, sender: Rank) -> bool {
        self.is_suspected(sender) || self.fetch.as_ref().is_some_and(|fetch| !fetch.has_source(sender))
    }

    /// Handles the packet number of a datagram with messages from the member with rank `from`.
    pub fn handle_packet(&mut self, now: Instant, from: Rank, PacketNumber(number): PacketNumber) {
        if let Some(peer) = self.peers.get_mut(from)
            && peer.newest.is_none_or(|(newest, at)| newest < number || now.since(at) > PACKET_HOLDS)
        {
            peer.newest = Some((number, now));
        }
    }

    /// Handles a repair request. A member's newest request replaces the rest of its former one.
    pub fn handle_request(&mut self, from: Rank, request: &RepairRequest) {
        if self.is_other(from) {
            self.counters.refused += self.peers[from].repairs.replace(request, self.windows.len());
        } else {
            self.counters.refused += 1;
        }
    }

    /// Updates stability and repair after this member or another one holds more of a sender.
    fn update_stability(&mut self, now: Instant, sender: Rank) {
        let contiguous = self.windows[sender].contiguous();
        let stable = self.stability.stable(sender, contiguous);
        debug_assert!(stable <= contiguous, "a fragment is stable only if this member holds it too");
        if sender != self.me {
            self.windows[sender].free(stable);
            self.watch(now, sender);
            return;
        }
        if stable > self.send.stable() {
            let window = &self.windows[sender];
            self.send.advance(stable, |seq| window.get(seq).map_or(0, |slot| slot.payload.len()));
            // The others may forget these fragments too, but that is not worth a datagram.
            (0..self.peers.len()).for_each(|rank| self.acks.piggyback(rank));
        }
        self.windows[sender].free(stable);
    }

    /// Updates the watch over a stream after this member or another one holds more of it.
    #[inline]
    fn watch(&mut self, now: Instant, sender: Rank) {
        let (contiguous, claimed) = (self.windows[sender].contiguous(), self.stability.claimed(sender));
        let is_suspected = self.is_suspected(sender);
        self.watches[sender].update(now, contiguous, claimed, is_suspected);
    }

    /// Handles that the application has taken this sender's messages up to number `index`.
    pub fn delivered(&mut self, now: Instant, sender: Rank, index: u64) {
        let Some(window) = self.windows.get_mut(sender) else { return };
        let before = window.undelivered();
        if window.deliver(index) {
            self.acks.delivered(now, sender, before.saturating_sub(window.undelivered()));
            let stable = self.stable(sender);
            self.windows[sender].free(stable);
        }
    }

    /// Takes a batch that history has given up, in order to receive another one in its memory.
    pub(crate) fn reuse(&mut self, batch: Bytes) {
        self.memory.reuse(batch);
    }

    /// Sends the receive vector to a member that waits for it, without waiting for other data.
    pub fn acknowledge(&mut self, now: Instant, rank: Rank) {
        if self.is_other(rank) {
            self.acks.at_once(now, rank);
        }
    }

    /// Lets the news of deliveries for a member wait this long for a datagram to ride on.
    pub fn confirm_within(&mut self, rank: Rank, delay: Duration) {
        self.acks.confirm_within(rank, delay);
    }

    /// Sets the smoothed round-trip time to a member and its variation, as the mesh measures them.
    pub fn set_rtt(&mut self, rank: Rank, smoothed: Duration, variation: Duration) {
        let is_far = self.is_far(smoothed);
        if let Some(peer) = self.peers.get_mut(rank) {
            peer.flight.set_rtt(Rtt { smoothed, variation });
            peer.is_far = is_far;
        }
    }

    /// Sets the route to a member. Casts can only follow the direct link.
    pub fn set_route(&mut self, rank: Rank, is_direct: bool, next_hop: Option<SocketAddr>) {
        let Some(peer) = self.peers.get_mut(rank) else { return };
        peer.flight.set_route(is_direct, next_hop);
        if peer.flight.is_cast() && !is_direct {
            self.set_cast(rank, false);
        }
    }

    /// Sets whether a member is suspected.
    ///
    /// A suspected member is sent hardly anything, and other members repair what it had sent.
    pub fn suspected(&mut self, now: Instant, rank: Rank, suspected: bool) {
        if self.is_other(rank) {
            self.peers[rank].flight.suspect(suspected);
            self.watch(now, rank);
        }
    }

    /// Asks other holders for the fragments that their senders have not delivered in time.
    fn request_missing(&mut self, now: Instant) {
        let usable: Vec<Rank> = self.others().filter(|&rank| !self.is_suspected(rank)).collect();
        let timeout = usable.iter().map(|&rank| self.peers[rank].flight.timing().timeout()).max();
        for sender in self.others() {
            let asked = self.watches[sender].handle_timeout(
                now,
                sender,
                &self.windows[sender],
                &self.stability,
                &usable,
                timeout.unwrap_or_default(),
            );
            if let Some((holder, request)) = asked {
                self.queue_request(holder, request);
            }
        }
    }

    /// Queues a repair request. Ranges that don't fit beside an unsent request are requested again by their timer.
    fn queue_request(&mut self, holder: Rank, request: RepairRequest) {
        let pending = self.peers[holder].request.get_or_insert_default();
        for wanted in request.ranges {
            let _ = pending.ranges.try_push(wanted);
        }
    }

    /// Returns the next deadline.
    ///
    /// It stays in the past until [`Multicast::handle_timeout`] and then [`Multicast::write`] for every member were
    /// called. If a member cannot be reached, the owner must call `write` for it nevertheless and discard the
    /// datagram.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        if self.is_released() {
            return None;
        }
        let mut next = Earliest::default();
        next.offer(self.fetch.as_ref().and_then(Fetch::deadline), "multicast: fetch messages of the cut");
        // This member's own entries have no deadlines.
        if !self.send.is_all_stable() {
            self.peers.iter().for_each(|peer| peer.flight.offer_timeouts(&mut next));
        }
        if self.phase == MulticastPhase::Live {
            for ((peer, watch), ack_at) in self.peers.iter().zip(&self.watches).zip(self.acks.deadlines()) {
                if !peer.flight.is_suspected() {
                    next.offer(ack_at, "multicast: send an acknowledgement");
                }
                next.offer(watch.deadline(), "multicast: a stream is stuck");
            }
        }
        next.wakeup()
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = Rank> + use<> {
        let me = self.me;
        (0..self.peers.len()).filter(move |&rank| rank != me)
    }

    fn is_other(&self, rank: Rank) -> bool {
        rank < self.peers.len() && rank != self.me
    }

    fn is_suspected(&self, rank: Rank) -> bool {
        self.peers[rank].flight.is_suspected()
    }

    fn is_released(&self) -> bool {
        matches!(self.phase, MulticastPhase::Released(_))
    }
}

/// Returns one member's share of another's receive buffer. A quarter stays free for acknowledgements and repairs.
fn credit(buffer: usize, members: usize) -> u64 {
    (buffer * 3 / 4 / members.saturating_sub(1).max(1)) as u64
}
