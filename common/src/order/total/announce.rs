//! Sends information about priorities, and repeats it until it is confirmed.
//!
//! A message's sender gets this member's proposals until it has announced its decision. Every member gets the
//! decisions about this member's own messages until it confirms them. Every member also gets a `Decided` frame, which
//! says up to where this member holds all decisions. These frames ride on datagrams that leave anyway.
//!
//! A member that reads brief heartbeats gets no datagram just for a confirmation until a heartbeat would be due. If it
//! lacks a decision, its repeated proposal shows that sooner.
//!
//! In `safe`, deliveries wait for `Decided` frames. So these leave at once, though not twice in quick succession, and
//! a member that misses one requests it.

use std::time::Duration;

use arrayvec::ArrayVec;

use super::Total;
use super::stream::Stream;
use crate::base::id::Rank;
use crate::base::limits::{AGREED_MAX, MEMBERS_MAX};
use crate::base::protocol_counts::ProtocolCounts;
use crate::base::rank_set::RankSet;
use crate::base::time::Instant;
use crate::machine::{Earliest, Wakeup};
use crate::wire::order::Agreed;
use crate::wire::{Outgoing, Traffic};

/// Longest time that a `Decided` frame waits for a datagram to ride on, if it confirms the receiver's own decisions.
const DECIDED_DELAY: Duration = Duration::from_millis(4);
/// The same for other members, which only learn from it what they may forget.
const NEWS_DELAY: Duration = Duration::from_millis(100);
/// `safe`: shortest time between two `Decided` frames that each need their own datagram, for each member beyond two.
const DECIDED_PAUSE: Duration = Duration::from_micros(250);
/// The longest time that such a member keeps a confirmation back.
const CONFIRMED_WITHIN: Duration = Duration::from_millis(260);
/// Timeout until round trips have been measured.
const FIRST_TIMEOUT: Duration = Duration::from_millis(100);
/// Shortest and longest wait before a repetition.
pub(super) const REPEAT: (Duration, Duration) = (Duration::from_millis(10), Duration::from_secs(1));

#[derive(Clone, Debug)]
pub(super) struct Announcer {
    me: Rank,
    peers: Vec<AnnouncedTo>,
}

#[derive(Clone, Debug)]
struct AnnouncedTo {
    /// Progress of the decisions about this member's messages: sent to the peer, and confirmed by it.
    decisions: Repeated,
    /// Progress of the proposals for the peer's messages.
    proposals: Repeated,
    /// Time after which an unanswered frame is probably lost.
    timeout: Duration,
    /// How long a confirmation for the peer may wait, if the peer allows for that.
    delay: Option<Duration>,
    /// Whether the peer needs a `Decided` frame.
    decided: bool,
    /// Whether it repeats its decisions until that frame arrives.
    is_waiting: bool,
    /// Whether that frame has decisions of any sender that the last one lacked.
    has_news: bool,
    /// Number of such frames that the peer was waiting for.
    acknowledgements: u64,
    /// Latest time to send that frame.
    decided_at: Option<Instant>,
    /// When the last `Decided` frame was sent.
    decided_sent_at: Option<Instant>,
    /// `safe`: the request for a `Decided` frame that the peer has not sent in time.
    overdue: OverdueDecisions,
}

/// The schedule for requesting an overdue `Decided` frame from a member.
#[derive(Clone, Copy, Debug, Default)]
struct OverdueDecisions {
    at: Option<Instant>,
    wait: Duration,
}

impl OverdueDecisions {
    /// Cancels the request: it has been answered, or is not needed or not possible.
    fn clear(&mut self) {
        *self = OverdueDecisions::default();
    }

    fn at(&self) -> Option<Instant> {
        self.at
    }

    /// Whether it is time to request the frame. The first call starts the timer.
    fn is_due(&mut self, now: Instant, timeout: Duration) -> bool {
        if self.at.is_none() {
            self.wait = timeout.max(REPEAT.0);
        }
        now >= *self.at.get_or_insert(now + self.wait)
    }

    fn asked(&mut self, now: Instant, timeout: Duration) {
        self.wait = (self.wait * 2).min(REPEAT.1.max(timeout));
        self.at = Some(now + self.wait);
    }
}

/// Progress of a stream of ranges.
///
/// Each range is sent once, and again if it is not confirmed in time.
#[derive(Clone, Copy, Debug, Default)]
struct Repeated {
    sent: u64,
    confirmed: u64,
    /// The last message of the current pass over the stream. It is below `sent` while a repetition waits for room
    /// or for a path.
    passed: u64,
    repeat_at: Option<Instant>,
    wait: Duration,
    /// Whether there has been a repetition since the last confirmation.
    is_overdue: bool,
    /// Number of frames that had a new range.
    new_frames: u64,
    /// Number of frames that had none.
    repeated_frames: u64,
}

impl Repeated {
    fn confirm(&mut self, upto: u64) {
        if upto > self.confirmed {
            self.confirmed = upto;
            self.sent = self.sent.max(upto);
            self.passed = self.passed.max(upto);
            self.wait = Duration::ZERO;
            self.is_overdue = false;
            self.repeat_at = self.repeat_at.filter(|_| self.sent > upto);
        }
    }

    /// Whether a stream that ends with this message has something to send.
    fn is_due(&self, now: Instant, last: u64) -> bool {
        self.passed < last || self.repeat_at.is_some_and(|at| at <= now)
    }

    /// Returns the first message number to send now.
    ///
    /// If that number lies beyond the end of the stream, nothing is due.
    fn next(&mut self, now: Instant) -> u64 {
        if self.repeat_at.is_some_and(|at| at <= now) {
            self.rewind();
        }
        self.passed + 1
    }

    /// Makes all that is unconfirmed due for the next datagram, whenever that leaves.
    fn rewind(&mut self) {
        self.repeat_at = None;
        self.passed = self.confirmed;
    }

    /// Lets overdue ranges ride on a datagram that leaves anyway. On a lossy link, their timer soon backs off to a second.
    fn ride(&mut self) {
        if self.is_overdue {
            self.passed = self.confirmed;
        }
    }

    /// Records that everything up to `upto` has been written, and schedules its repetition.
    fn written(&mut self, now: Instant, upto: u64, timeout: Duration) {
        if upto > self.sent {
            self.sent = upto;
            self.new_frames += 1;
        } else {
            self.repeated_frames += 1;
            self.is_overdue = true;
        }
        self.passed = upto;
        if self.repeat_at.is_none() && self.sent > self.confirmed {
            self.wait = (self.wait * 2).clamp(timeout.max(REPEAT.0), REPEAT.1.max(timeout));
            self.repeat_at = Some(now + self.wait);
        }
    }
}

impl Announcer {
    pub(super) fn new(me: Rank, members: usize) -> Announcer {
        let peer = AnnouncedTo {
            decisions: Repeated::default(),
            proposals: Repeated::default(),
            timeout: FIRST_TIMEOUT,
            delay: None,
            decided: false,
            is_waiting: false,
            has_news: false,
            acknowledgements: 0,
            decided_at: None,
            decided_sent_at: None,
            overdue: OverdueDecisions::default(),
        };
        Announcer { me, peers: vec![peer; members] }
    }

    pub(super) fn set_timeout(&mut self, rank: Rank, timeout: Duration) {
        if let Some(peer) = self.peers.get_mut(rank) {
            peer.timeout = timeout;
        }
    }

    /// Notes that this member holds new decisions of a sender, which every peer must learn.
    pub(super) fn hold_decisions(&mut self, sender: Rank) {
        self.peers[sender].is_waiting = true;
        for peer in &mut self.peers {
            peer.decided = true;
            peer.has_news = true;
        }
    }

    /// Records that `member` holds all of this member's decisions up to `upto`.
    pub(super) fn confirmed(&mut self, member: Rank, upto: u64) {
        if let Some(peer) = self.peers.get_mut(member) {
            peer.decisions.confirm(upto);
        }
    }

    /// Handles that `member` has repeated its proposal for the message `index`, whose decision it must lack.
    pub(super) fn repeat_decisions(&mut self, member: Rank, index: u64) {
        if let Some(peer) = self.peers.get_mut(member)
            && peer.delay.is_some()
            && index <= peer.decisions.passed
        {
            peer.decisions.rewind();
        }
    }

    /// Records a `Decided` frame from `member`; `asks` is true if it requests one in return.
    pub(super) fn heard(&mut self, member: Rank, asks: bool) {
        if let Some(peer) = self.peers.get_mut(member) {
            peer.overdue.clear();
            peer.decided |= asks;
            peer.is_waiting |= asks;
        }
    }

    /// Whether to request a `Decided` frame from `member` now.
    ///
    /// `waits` is true if deliveries wait for that frame.
    pub(super) fn asks(&mut self, now: Instant, member: Rank, waits: bool) -> bool {
        let Some(peer) = self.peers.get_mut(member) else { return false };
        if !waits {
            peer.overdue.clear();
        }
        waits && peer.overdue.is_due(now, peer.timeout)
    }

    /// The last own message whose decision has been sent to every member.
    pub(super) fn announced(&self) -> u64 {
        let others = self.peers.iter().enumerate().filter(|&(rank, _)| rank != self.me);
        others.map(|(_, peer)| peer.decisions.sent).min().unwrap_or(u64::MAX)
    }

    fn poll_timeout(&self) -> Option<Wakeup> {
        let mut next = Earliest::default();
        for peer in &self.peers {
            for at in [peer.decisions.repeat_at, peer.proposals.repeat_at, peer.decided_at, peer.overdue.at()]
            {
                next.offer(at, "total: send proposals or decisions");
            }
        }
        next.wakeup()
    }
}

impl AnnouncedTo {
    /// `decided` is this member's last message with a decision.
    #[inline(always)]
    fn is_due(&self, now: Instant, decided: u64, theirs: &Stream) -> bool {
        let needs_deadline = || self.delay.is_none() || (self.is_waiting && self.decided_at.is_none());
        self.decisions.is_due(now, decided)
            || self.proposals.is_due(now, theirs.mine.upto())
            || self.proposals.confirmed < theirs.finals.upto()
            || (self.decided && needs_deadline())
            || self.decided_at.is_some_and(|at| at <= now)
    }

    fn note_decisions(&mut self, now: Instant, upto: u64) {
        let late = self.delay.map_or(Duration::ZERO, |_| CONFIRMED_WITHIN);
        self.decisions.written(now, upto, self.timeout + late);
    }

    fn write(&mut self, mine: &Stream, theirs: &Stream, out: &mut Outgoing<'_>) -> bool {
        let now = out.now;
        let timeout = self.timeout;
        self.proposals.confirm(theirs.finals.upto());
        let first = self.decisions.next(now);
        if first <= mine.finals.upto() {
            out.packer.has_repetition |= first <= self.decisions.sent;
            let ranges = mine.finals.from(first).map(|run| run.to_wire());
            if !write_ranges(
                ranges,
                |some| Traffic::Decisions(some),
                out,
                |upto| self.note_decisions(now, upto),
            ) {
                return true;
            }
        }
        let first = self.proposals.next(now);
        if first > theirs.mine.upto() {
            return false;
        }
        out.packer.has_repetition |= first <= self.proposals.sent;
        let ranges = theirs.mine.from(first).map(|run| run.to_wire());
        !write_ranges(
            ranges,
            |some| Traffic::Proposals(some),
            out,
            |upto| self.proposals.written(now, upto, timeout),
        )
    }
}

/// Writes ranges, a bounded number per frame.
///
/// Calls `written` with the last message of each frame written. Returns false if a frame did not fit.
fn write_ranges(
    mut ranges: impl Iterator<Item = Agreed>,
    frame: impl Fn(&[Agreed]) -> Traffic<'_>,
    out: &mut Outgoing<'_>,
    mut written: impl FnMut(u64),
) -> bool {
    loop {
        let mut some = ArrayVec::<_, AGREED_MAX>::new();
        for range in ranges.by_ref().take(AGREED_MAX) {
            some.push(range);
        }
        let Some(last) = some.last().map(|range| range.first + u64::from(range.len) - 1) else { return true };
        if !out.push_traffic(frame(&some)) {
            return false;
        }
        written(last);
    }
}

impl Total {
    /// Whether [`Total::write`] may write something into an empty datagram, or move a deadline.
    #[inline]
    pub(in crate::order) fn is_due(&self, now: Instant, to: Rank) -> bool {
        self.uniform
            || self.announcer.peers[to].is_due(now, self.streams[self.me].finals.upto(), &self.streams[to])
    }

    /// Returns the ranks of which that is true.
    #[inline]
    pub(in crate::order) fn due(&self, now: Instant) -> RankSet {
        let (mut due, decided) = (RankSet::default(), self.streams[self.me].finals.upto());
        for (rank, (peer, theirs)) in self.announcer.peers.iter().zip(&self.streams).enumerate() {
            if self.uniform || peer.is_due(now, decided, theirs) {
                due.insert(rank);
            }
        }
        due
    }

    /// Writes the frames that are due for a member; returns true if some did not fit.
    pub(in crate::order) fn write(&mut self, out: &mut Outgoing<'_>) -> bool {
        let to = out.to;
        if self.frozen || to == self.me {
            return false;
        }
        let (Some(mine), Some(theirs)) = (self.streams.get(self.me), self.streams.get(to)) else {
            return false;
        };
        let peer = &mut self.announcer.peers[to];
        if peer.write(mine, theirs, out) {
            return true;
        }
        self.write_decided(out)
    }

    /// Writes only the confirmation, which may ride on frames that have followed [`Total::write`].
    pub(in crate::order) fn write_confirmation(&mut self, out: &mut Outgoing<'_>) -> bool {
        !self.frozen && out.to != self.me && self.write_decided(out)
    }

    /// Writes new decisions for all members of which `takes_casts` holds; returns true if some did not fit.
    pub(in crate::order) fn write_cast(
        &mut self,
        out: &mut Outgoing<'_>,
        takes_casts: &dyn Fn(Rank) -> bool,
    ) -> bool {
        let (now, peers) = (out.now, &mut self.announcer.peers);
        // A member that gets a repetition gets the new decisions with it.
        let takes = |rank: Rank, peer: &AnnouncedTo| {
            takes_casts(rank) && peer.decisions.passed == peer.decisions.sent
        };
        let takers = peers.iter().enumerate().filter(|&(rank, peer)| takes(rank, peer));
        let Some(sent) = takers.map(|(_, peer)| peer.decisions.sent).min().filter(|_| !self.frozen) else {
            return false;
        };
        let ranges = self.streams[self.me].finals.from(sent + 1).map(|run| run.to_wire());
        !write_ranges(
            ranges,
            |some| Traffic::Decisions(some),
            out,
            |upto| {
                for (rank, peer) in peers.iter_mut().enumerate() {
                    if takes(rank, peer) && peer.decisions.sent < upto {
                        peer.note_decisions(now, upto);
                    }
                }
            },
        )
    }

    /// Writes a `Decided` frame if the member needs one; returns true if it did not fit.
    fn write_decided(&mut self, out: &mut Outgoing<'_>) -> bool {
        let (now, to) = (out.now, out.to);
        let ask = self.asks(now, to);
        let pause = self.uniform.then(|| DECIDED_PAUSE * self.streams.len().saturating_sub(2) as u32);
        let peer = &mut self.announcer.peers[to];
        if !peer.decided && !ask {
            peer.decided_at = None;
            return false;
        }
        let latest = match (pause, peer.delay) {
            (Some(pause), _) => Some(peer.decided_sent_at.map_or(now, |sent| now.max(sent + pause))),
            (None, Some(delay)) => peer.is_waiting.then_some(now + delay),
            (None, None) => Some(now + if peer.is_waiting { DECIDED_DELAY } else { NEWS_DELAY }),
        };
        peer.decided_at = peer.decided_at.into_iter().chain(latest).min();
        if out.packer.is_empty() && peer.decided_at.is_none_or(|at| now < at) && !ask {
            return false;
        }
        let mut upto = [0; MEMBERS_MAX];
        for (upto, stream) in upto.iter_mut().zip(&self.streams) {
            *upto = stream.decided_by(self.me);
        }
        if !out.push_traffic(Traffic::Decided { upto: &upto[..self.streams.len()], ask }) {
            return true;
        }
        if ask {
            peer.overdue.asked(now, peer.timeout);
        }
        // In `total`, only the sender of a decision waits for its acknowledgement. In `safe`, everyone does.
        peer.acknowledgements += u64::from(peer.is_waiting || (self.uniform && peer.has_news));
        (peer.decided, peer.is_waiting, peer.has_news) = (false, false, false);
        peer.decided_at = None;
        peer.decided_sent_at = Some(now);
        false
    }

    /// Cancels the deadlines for a member without a path. Unconfirmed ranges leave when there is one.
    pub(in crate::order) fn discard(&mut self, to: Rank) {
        if let Some(peer) = self.announcer.peers.get_mut(to) {
            peer.decided_at = None;
            peer.overdue.clear();
            peer.decisions.rewind();
            peer.proposals.rewind();
        }
    }

    /// Repeats the `Decided` frame and all overdue ranges with each heartbeat, in case they were lost.
    pub(in crate::order) fn heartbeat(&mut self, to: Rank) {
        if let Some(peer) = self.announcer.peers.get_mut(to) {
            peer.decided = true;
            peer.proposals.ride();
            peer.decisions.ride();
        }
    }

    pub(in crate::order) fn confirm_within(&mut self, to: Rank, delay: Duration) {
        if let Some(peer) = self.announcer.peers.get_mut(to).filter(|_| !self.uniform) {
            peer.delay = Some(delay);
        }
    }

    /// Whether the head of the queue waits for this member, or it has not confirmed a decision.
    pub(in crate::order) fn awaits(&self, member: Rank) -> bool {
        let decisions = &self.announcer.peers[member].decisions;
        decisions.confirmed < decisions.sent
            || self.first_held().is_some_and(|held| held.waits_for.member() == member)
    }

    /// Returns the messages that ISIS has sent in this view.
    pub(in crate::order) fn protocol_counts(&self) -> ProtocolCounts {
        let mut counts = ProtocolCounts::default();
        for peer in &self.announcer.peers {
            counts.proposals += peer.proposals.new_frames;
            counts.decisions += peer.decisions.new_frames;
            counts.acknowledgements += peer.acknowledgements;
            counts.retransmissions += peer.proposals.repeated_frames + peer.decisions.repeated_frames;
        }
        counts
    }

    pub(in crate::order) fn set_timeout(&mut self, rank: Rank, timeout: Duration) {
        self.announcer.set_timeout(rank, timeout);
    }

    pub(in crate::order) fn poll_timeout(&self) -> Option<Wakeup> {
        if self.frozen {
            return None;
        }
        self.announcer.poll_timeout()
    }
}
