//! Total order with ISIS: all members deliver the same sequence, and none of them is in charge of it.
//!
//! # The algorithm
//!
//! The members agree on a priority for each message, and deliver by ascending priority (Birman and Joseph 1987; Coulouris
//! et al., *Distributed Systems*, section 15.4.3).
//!
//! 1. The sender B-multicasts the message. It adds its own proposal, from [`Total::stamp`].
//! 2. Each member proposes a priority above all that it has proposed or seen agreed. It puts the message into its
//!    hold-back queue at that priority, and sends the proposal to the sender: [`Total::accept`].
//! 3. The sender collects the proposals: [`Total::handle_proposals`]. When it has all, it picks the highest, and
//!    B-multicasts that decision: [`Total::decide_mine`].
//! 4. Each member moves the message to the agreed priority, which is *final*: [`Total::handle_decisions`].
//! 5. A member delivers the head of its queue if its priority is final: [`Total::poll_deliver`].
//!
//! A priority is a counter and its proposer. A tie goes by *rank*, the position in the list of members. Ann comes before
//! Bob there, so (2, Ann) is below (2, Bob). Say Ann writes A while Bob writes B:
//!
//! | | Ann proposes | Bob proposes | agreed |
//! |---|---|---|---|
//! | A | (1, Ann) | (2, Bob) | (2, Bob) |
//! | B | (2, Ann) | (1, Bob) | (2, Ann) |
//!
//! Each had put their own message first, and now both deliver B and then A.
//!
//! # Why it works
//!
//! Nothing can get in front of a final head. A message that is in the queue stands behind it, and can only move further
//! back, because the agreed priority is at least this member's proposal. A message that has not arrived yet will get a
//! higher proposal from this member, by step 2. So every member delivers by the agreed priorities, which are the same
//! everywhere.
//!
//! The sequence is also causal (Birman, Schiper and Stephenson 1991). Whoever answers has seen the question's priority,
//! and proposes a higher one for the answer.
//!
//! # What is added
//!
//! For speed, a sender doesn't wait for one decision before it sends the next message, and short messages form batches.
//! Consecutive messages of one sender share a counter (`counters`), so one proposal or decision covers a range of them
//! (`priorities`). The proof still holds, because their numbers break the tie, and so each proposal is still the highest
//! so far. The queue has one part for each sender (`stream`), and its head is the lowest of their first messages.
//!
//! For faults, proposals and decisions are repeated until they are confirmed (`announce`). If a member crashes, the others
//! agree on a new list of members, or *view*, and decide what was left open (`flush`). In the order `safe`, a message is
//! delivered only once all members have its final priority (`safe`). `waits` says what the queue is waiting for.

mod announce;
mod audit;
mod counters;
mod flush;
mod priorities;
mod safe;
mod stream;
#[cfg(test)]
mod tests;
mod waits;

pub(crate) use counters::ProposalRule;
pub(super) use flush::decide;

use std::collections::VecDeque;

use arrayvec::ArrayVec;

use super::rank_clock::{self, RankClock};
use super::{OrderStamp, Ordered, Placed};
use crate::base::id::Rank;
use crate::base::limits::{MEMBERS_MAX, WINDOW_SLOTS};
use crate::base::rank_set::RankSet;
use crate::multicast::Arrived;
use crate::wire::multicast::Head;
use crate::wire::order::Agreed;
use announce::Announcer;
use counters::Counters;
use priorities::{PriorityBase, PriorityRun, PriorityRuns};
use stream::{Stream, UndecidedMessage};

/// Largest counter accepted. No correct member sends a higher one, and ignoring it prevents overflow.
const COUNTER_MAX: u64 = 1 << 62;

/// A message's place in the sequence: the counter with its proposer, then the message's sender and number for a tie.
type Priority = (PriorityBase, Rank, u64);

/// One member's state of ISIS in one view.
#[derive(Clone, Debug)]
pub(super) struct Total {
    me: Rank,
    /// Whether the order is `safe`: a message is delivered only when every member is known to hold it and its final
    /// priority.
    uniform: bool,
    /// Number of messages of the group's sequence delivered so far.
    position: u64,
    /// The largest counters that this member has proposed, and seen agreed.
    counters: Counters,
    /// The hold-back queue, by sender, with the proposed and the final priorities.
    streams: Vec<Stream>,
    /// The senders that have messages in the queue.
    waiting: RankSet,
    /// Each member's proposals for this member's messages, by rank.
    proposed: Vec<PriorityRuns>,
    /// The proposals and decisions that the other members have yet to get.
    announcer: Announcer,
    /// Number of messages delivered here, by sender. ISIS needs no vector clock, but applications see one.
    delivered: RankClock,
    /// The value of `delivered` when this member last sent a message.
    stamped: RankClock,
    /// Number of messages that this member has sent.
    sent: u64,
    /// The last message of each of its batches whose final priority some member may lack.
    unsettled: VecDeque<u64>,
    /// The sender to deliver from next, and its last message with the same final priority.
    next: Option<(Rank, u64)>,
    /// The priority with which those messages begin. Only the audit reads it.
    passed: Priority,
    /// Whether a view change is promised. This member has then reported its priorities, and must not add any.
    frozen: bool,
    /// The decisions of the last cut this member was ready for, by sender.
    adopted: Option<Vec<PriorityRuns>>,
    /// The final priorities that the promisers knew for that cut, by sender.
    decided: Vec<Vec<PriorityRun>>,
    /// `safe`: each sender's last message that all members hold, if that cut is installed.
    everywhere: Vec<u64>,
    /// Whether the view has ended, which makes the adopted decisions final.
    finished: bool,
    refused: u64,
}

impl Total {
    pub(super) fn new(uniform: bool, me: Rank, members: usize, position: u64) -> Total {
        let zero = rank_clock::zero(members);
        Total {
            me,
            uniform,
            position,
            counters: Counters::default(),
            streams: (0..members).map(|_| Stream::new(members)).collect(),
            waiting: RankSet::default(),
            proposed: vec![PriorityRuns::default(); members],
            announcer: Announcer::new(me, members),
            delivered: zero.clone(),
            stamped: zero,
            sent: 0,
            unsettled: VecDeque::new(),
            next: None,
            passed: Priority::default(),
            frozen: false,
            adopted: None,
            decided: Vec::new(),
            everywhere: Vec::new(),
            finished: false,
            refused: 0,
        }
    }

    pub(super) fn set_rule(&mut self, rule: ProposalRule) {
        self.counters.rule = rule;
    }

    /// Returns the largest counters that this member has proposed, and seen agreed.
    pub(super) fn counters(&self) -> (u64, u64) {
        (self.counters.proposed, self.counters.agreed)
    }

    /// Whether this member may send its next message.
    ///
    /// The number of its batches whose final priority is not known to all members is limited.
    pub(super) fn can_send(&self) -> bool {
        self.unsettled.len() < WINDOW_SLOTS || self.is_first_settled()
    }

    fn is_first_settled(&self) -> bool {
        self.unsettled.front().is_some_and(|&last| last <= self.streams[self.me].known_to_all())
    }

    /// Step 1: returns the order's part of this member's next batch. All its messages share a priority.
    pub(super) fn stamp(&mut self, messages: u64) -> OrderStamp {
        let deps = rank_clock::changes(self.me, &self.stamped, &self.delivered);
        self.stamped = self.delivered.clone();
        while self.is_first_settled() {
            self.unsettled.pop_front();
        }
        self.sent += messages;
        self.unsettled.push_back(self.sent);
        // The sender is a member too, and takes step 2 at once.
        let counter = self.counters.propose(self.me, 0);
        self.streams[self.me].mine.extend(self.sent, (counter, self.me));
        OrderStamp { deps, proposal: counter }
    }

    /// Step 2: holds a sender's next message back, and proposes a priority for it.
    pub(super) fn accept(&mut self, arrived: Arrived) {
        let Arrived { sender, index, head, payload, .. } = arrived;
        let proposal = head.proposal.min(COUNTER_MAX);
        let Some(stream) = self.streams.get_mut(sender) else { return };
        debug_assert!(index > stream.accepted(), "the multicast hands over each message once, and in order");
        self.refused += rank_clock::apply(sender, &mut stream.clock, &head.deps);
        stream.clock[sender] = index;
        let clock = stream.clock.clone();
        let Head { count, earlier, sent_at, .. } = head;
        stream.accept(UndecidedMessage { earlier, index, count, payload, sent_at, clock, proposal });
        self.waiting.insert(sender);
        if sender == self.me {
            // `stamp` has proposed already. The other proposals may be here too, or there may be no other member.
            self.decide_mine();
        } else if self.frozen {
            self.counters.see_proposal(proposal);
        } else {
            // The announcer finds the proposal in `mine`, and sends it.
            let counter = self.counters.propose(sender, proposal);
            self.streams[sender].mine.extend(index, (counter, self.me));
        }
    }

    /// Step 3: collects a member's proposals for this member's messages.
    pub(super) fn handle_proposals(&mut self, from: Rank, ranges: &[Agreed]) {
        let sent = self.sent;
        if self.frozen || from == self.me {
            return;
        }
        for range in ranges {
            if range.counter > COUNTER_MAX {
                self.refused += 1;
                continue;
            }
            self.counters.see_proposal(range.counter);
            self.announcer.repeat_decisions(from, range.first);
            // A member can only propose in its own name, whatever the frame says.
            let range = Agreed { rank: from as u8, ..*range };
            if let Some(runs) = self.proposed.get_mut(from) {
                runs.take(&range, sent);
            }
        }
        self.decide_mine();
    }

    /// Step 3: decides, in order, about each own message that all members have proposed for.
    fn decide_mine(&mut self) {
        if self.frozen {
            return;
        }
        let stream = &self.streams[self.me];
        let all = self.proposed.iter().enumerate().filter(|&(rank, _)| rank != self.me).map(|(_, runs)| runs);
        let all = all.chain(std::iter::once(&stream.mine));
        // One missing proposal might be the highest, so the slowest member sets the pace.
        let upto = all.clone().map(|runs| runs.upto()).min().unwrap_or(0).min(stream.accepted());
        let mut decided = Vec::new();
        let mut next = stream.finals.upto() + 1;
        while next <= upto {
            // One decision covers the messages from `next` on for which no member's proposal changes.
            let here: ArrayVec<_, MEMBERS_MAX> = all.clone().filter_map(|runs| runs.run(next)).collect();
            let last = here.iter().map(|run| run.last).min().unwrap_or(next).min(upto);
            let stamp = here.iter().map(|run| run.stamp).max().unwrap_or_default();
            debug_assert!((next..=upto).contains(&last), "each message is decided once, and in order");
            decided.push((last, stamp));
            next = last + 1;
        }
        if decided.is_empty() {
            return;
        }
        for (last, stamp) in decided {
            self.streams[self.me].finals.extend(last, stamp);
            self.counters.see_agreed(stamp.0);
        }
        // The sender has just taken step 4 for itself. The announcer tells the others.
        let upto = self.streams[self.me].finals.upto();
        self.streams[self.me].note_decided(self.me, upto);
        self.proposed.iter_mut().for_each(|runs| runs.forget(upto));
        self.announcer.hold_decisions(self.me);
    }

    /// Step 4: notes the agreed priorities of a sender's messages.
    pub(super) fn handle_decisions(&mut self, from: Rank, ranges: &[Agreed]) {
        let members = self.streams.len();
        let Some(stream) = self.streams.get_mut(from).filter(|_| from != self.me) else { return };
        let mut seen = 0;
        for range in ranges {
            if range.counter > COUNTER_MAX || usize::from(range.rank) >= members {
                self.refused += 1;
                continue;
            }
            // The sender has needed our proposal, so a true decision is about a message that is here.
            let accepted = stream.accepted();
            stream.finals.take(range, accepted);
            seen = seen.max(range.counter);
        }
        let upto = stream.finals.upto();
        stream.note_decided(self.me, upto);
        // Every later proposal must be higher, so that no new message gets in front of these.
        self.counters.see_agreed(seen);
        self.announcer.hold_decisions(from);
    }

    /// Handles a member's acknowledgement: up to where it holds the decisions of each sender.
    pub(super) fn handle_decided(&mut self, from: Rank, uptos: &[u64], asks: bool) {
        if from == self.me {
            return;
        }
        for (rank, &upto) in uptos.iter().enumerate().take(self.streams.len()) {
            self.streams[rank].note_decided(from, upto);
        }
        let mine = uptos.get(self.me).copied().unwrap_or(0);
        self.announcer.confirmed(from, mine.min(self.sent));
        self.announcer.heard(from, asks);
    }

    /// Step 5: returns the head of the queue, if its priority is final.
    pub(super) fn poll_deliver(&mut self) -> Option<Ordered> {
        if self.frozen && !self.finished {
            return None;
        }
        let rank = self.next_sender()?;
        let placed = self.streams[rank].front().map(|pending| self.placed(rank, pending.index));
        let UndecidedMessage { earlier, index, count, payload, sent_at, clock, .. } =
            self.streams[rank].deliver()?;
        if self.streams[rank].front().is_none() {
            self.waiting.remove(rank);
        }
        let uniform = self.uniform.then(|| self.is_everywhere(rank, index));
        debug_assert!(
            index > self.delivered[rank],
            "each sender's messages are delivered once, and in order"
        );
        self.delivered[rank] = index;
        self.position = self.position.saturating_add(u64::from(earlier) + 1);
        let position = Some(self.position);
        Some(Ordered {
            earlier,
            sender: rank,
            index,
            count,
            payload,
            clock,
            position,
            uniform,
            placed,
            sent_at,
        })
    }

    /// Returns the step that fixed the priority of a message that is delivered now.
    fn placed(&self, sender: Rank, index: u64) -> Placed {
        let is_decided =
            || self.decided.get(sender).is_some_and(|finals| flush::find(finals, index).is_some());
        match self.finished {
            false => Placed::BySender,
            true if is_decided() => Placed::AtTheEnd,
            true => Placed::ByTheChange,
        }
    }

    /// Returns the sender of the next message to deliver.
    ///
    /// The messages behind it that share its final priority follow at once: everything else in the queue, now or
    /// later, is above them.
    fn next_sender(&mut self) -> Option<Rank> {
        if let Some((rank, last)) = self.next
            && self.streams[rank].front().is_some_and(|pending| pending.index <= last)
        {
            return Some(rank);
        }
        let (priority, is_final) = self.head()?;
        if !is_final {
            // Its agreed priority may still be the lowest, so final messages behind it have to wait.
            self.next = None;
            return None;
        }
        let (_, rank, index) = priority;
        let last = if self.finished { index } else { self.final_upto(rank, index) };
        self.passed = priority;
        self.next = Some((rank, last));
        Some(rank)
    }

    /// Returns the last deliverable message that shares this one's final priority.
    fn final_upto(&self, sender: Rank, index: u64) -> u64 {
        let last = self.streams[sender].finals.run(index).map_or(index, |run| run.last);
        last.min(self.deliverable(sender))
    }

    /// Returns the head of the queue, and whether it may be delivered.
    ///
    /// A message of this member is in the queue as soon as it is stamped. The multicast returns it only when there is
    /// room for deliveries, and messages decided in the meantime may be above it.
    fn head(&self) -> Option<(Priority, bool)> {
        let mut head = None;
        let mut senders = self.waiting.clone();
        senders.insert(self.me);
        for rank in senders {
            let stream = &self.streams[rank];
            // A sender's priorities never fall, so only its first message can be the head.
            let waits = stream.front().map(|pending| pending.index);
            let sent = (rank == self.me && stream.accepted() < self.sent).then_some(stream.accepted() + 1);
            let Some(index) = waits.or(sent) else { continue };
            let Some((stamp, is_final)) = self.place(rank, index) else { continue };
            let priority = (stamp, rank, index);
            if head.is_none_or(|(lowest, _)| priority < lowest) {
                head = Some((priority, is_final && waits.is_some()));
            }
        }
        head
    }

    /// Returns the last message of `sender` that may be delivered once final.
    ///
    /// In `total`, a decision of this member counts only after it has been sent to every member. Otherwise this
    /// member could deliver by a decision and vanish with it, and the others could decide differently.
    fn deliverable(&self, sender: Rank) -> u64 {
        match self.uniform {
            true => self.streams[sender].known_to_all(),
            false if sender == self.me => self.announcer.announced(),
            false => u64::MAX,
        }
    }

    /// Returns a message's current priority, and whether the message may be delivered at it.
    fn place(&self, sender: Rank, index: u64) -> Option<(PriorityBase, bool)> {
        let stream = &self.streams[sender];
        if let Some(adopted) = self.adopted.as_ref().filter(|_| self.finished) {
            return adopted[sender]
                .get(index)
                .or_else(|| stream.finals.get(index))
                .map(|stamp| (stamp, true));
        }
        match stream.finals.get(index) {
            Some(stamp) => Some((stamp, index <= self.deliverable(sender))),
            // Until the decision, this member's proposal is a lower bound for it.
            None => stream.mine.get(index).map(|stamp| (stamp, false)),
        }
    }

    pub(super) fn is_holding(&self) -> bool {
        self.streams.iter().any(|stream| stream.front().is_some())
    }

    /// Whether the order is `safe`.
    pub(super) fn is_uniform(&self) -> bool {
        self.uniform
    }

    pub(super) fn refused(&self) -> u64 {
        self.refused
    }

    /// Ends the view: the adopted decisions determine the rest of the sequence.
    pub(super) fn finish(&mut self) {
        self.next = None;
        self.finished = true;
    }
}
