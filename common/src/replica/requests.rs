//! This member's requests, from their submission to their outcome.
//!
//! Requests travel in numbered proposals. A proposal counts only in the term in which it was made. Once
//! a later one has committed anything, the member knows the fate of all earlier proposals, and sends the lost ones again.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::ops::Range;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::comparison::StateComparison;
use super::entry::Batch;
use super::errors::{BadChange, NoQuorum};
use super::limits::{BATCHES_MAX, COMMAND_MAX, LATE};
use super::packed::{CommandId, Packed};
use super::voters::Change;
use crate::base::time::Instant;

/// What the application asks for.
#[derive(Clone, Debug)]
pub enum Request {
    /// Apply an encoded command of at most [`COMMAND_MAX`] bytes.
    Command(Vec<u8>, Option<CommandId>),
    /// Apply all that was acknowledged anywhere.
    Barrier,
    /// A barrier. While it is open, a majority may elect a copy although commands may be lost.
    ///
    /// The number should be larger than in all former recoveries, as the time of day is.
    Recovery(u64),
    /// Change the voters.
    Change(Box<Change>),
    /// Have all members hash their states at one index.
    Comparison,
}

/// The end of a request. If a ticket gets two, the first one counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome<T> {
    /// The command is applied, with this output.
    Applied(T),
    /// The entry with this index has the barrier, the change, or a command whose id was used before.
    Passed(u64),
    /// The members have answered, or the time is over.
    Compared(Box<StateComparison>),
    /// The request has no effect, and never will.
    Refused(NoQuorum),
    /// The voters stay as they are.
    Declined(BadChange),
    /// The request may have an effect, now or later, or none.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Proposed {
    Requests(Batch),
    Change(Change),
}

/// Requests that are sent and not committed.
#[derive(Clone, Debug)]
pub(super) struct Proposal {
    pub(super) number: u64,
    pub(super) term: u64,
    pub(super) content: Proposed,
    tickets: Range<u64>,
    /// When it was last sent.
    pub(super) sent_at: Option<Instant>,
    /// Whether it has entered this member's log.
    pub(super) is_logged: bool,
}

/// What the other members can take.
#[derive(Clone, Copy, Debug)]
pub(super) struct Allowed {
    /// This member's version, unless a member cannot apply its commands.
    pub(super) version: Option<u32>,
    /// Why commands with ids are refused, if they are.
    pub(super) ids: Result<(), NoQuorum>,
}

/// A change or a comparison that is committed, and waits for news from the other members.
#[derive(Clone, Copy, Debug)]
pub(super) struct Committed {
    pub(super) ticket: u64,
    /// The number of its proposal, and the index of its entry.
    pub(super) number: u64,
    pub(super) index: u64,
    pub(super) is_change: bool,
}

#[derive(Clone, Debug)]
struct Open {
    request: Request,
    deadline: Instant,
    is_sent: bool,
}

/// The open requests by their tickets, which count from 0. Their deadlines rise with the tickets.
#[derive(Clone, Debug, Default)]
pub(super) struct Requests {
    open: VecDeque<Option<Open>>,
    /// The ticket of the first open request, and one before which no command or barrier waits.
    first: u64,
    unsent: u64,
    /// The tickets of changes. These wait for their conditions, and hold up nothing else.
    changes: VecDeque<u64>,
    pub(super) proposals: VecDeque<Proposal>,
    /// The number of the last proposal.
    proposed: u64,
    pub(super) committed: Vec<Committed>,
    /// When a command or a barrier last ran out of time, unless one was committed in time since.
    failed_at: Option<Instant>,
    outcomes: VecDeque<(u64, Outcome<Infallible>)>,
}

impl Requests {
    pub(super) fn push(&mut self, request: Request, deadline: Instant) -> u64 {
        let ticket = self.end();
        if matches!(request, Request::Change(_)) {
            self.changes.push_back(ticket);
        }
        self.open.push_back(Some(Open { request, deadline, is_sent: false }));
        ticket
    }

    fn end(&self) -> u64 {
        self.first + self.open.len() as u64
    }

    fn get(&self, ticket: u64) -> Option<&Open> {
        self.open.get(ticket.checked_sub(self.first)? as usize)?.as_ref()
    }

    fn slot(&mut self, ticket: u64) -> Option<&mut Option<Open>> {
        self.open.get_mut(ticket.checked_sub(self.first)? as usize)
    }

    fn set_sent(&mut self, ticket: u64, is_sent: bool) {
        if let Some(Some(open)) = self.slot(ticket) {
            open.is_sent = is_sent;
        }
    }

    pub(super) fn is_open(&self, ticket: u64) -> bool {
        self.get(ticket).is_some()
    }

    /// Returns a command or a barrier that waits.
    fn waiting(&self, ticket: u64) -> Option<Packed<'_>> {
        match &self.get(ticket).filter(|open| !open.is_sent)?.request {
            Request::Command(command, None) => Some(Packed::Command(command)),
            Request::Command(command, Some(id)) => Some(Packed::Once(*id, command)),
            Request::Barrier | Request::Recovery(_) => Some(Packed::Barrier),
            Request::Change(_) | Request::Comparison => None,
        }
    }

    /// Whether a further proposal may be possible.
    pub(super) fn has_waiting(&self) -> bool {
        self.proposals.len() < BATCHES_MAX && self.unsent.max(self.first) < self.end()
    }

    /// Packs waiting commands and barriers into proposals, as far as there is room.
    pub(super) fn propose(&mut self, term: u64, allowed: Allowed) {
        while self.has_waiting() {
            let first = self.unsent.max(self.first);
            let (batch, end) = self.pack(first, allowed);
            if end > first {
                self.add_proposal(term, first..end, Proposed::Requests(batch));
            } else if let Some(request) = self.waiting(first) {
                let reason = request.id().and(allowed.ids.err()).unwrap_or(NoQuorum::OtherVersion);
                self.finish(first, Outcome::Refused(reason));
            } else if matches!(
                self.get(first),
                Some(Open { request: Request::Comparison, is_sent: false, .. })
            ) {
                self.add_proposal(term, first..first + 1, Proposed::Requests(Batch::default()));
            }
            self.unsent = end.max(first + 1);
        }
    }

    /// Packs consecutive requests. Returns them with the ticket after the last.
    fn pack(&self, mut ticket: u64, allowed: Allowed) -> (Batch, u64) {
        let mut batch = Batch::default();
        let mut packed = Vec::new();
        while let Some(request) = self.waiting(ticket) {
            let has_id = matches!(request, Packed::Once(..));
            let fits =
                packed.is_empty() || packed.len() + request.command().map_or(0, <[u8]>::len) <= COMMAND_MAX;
            if !fits || (has_id && allowed.ids.is_err()) {
                break;
            }
            if request.command().is_some() {
                let Some(version) = allowed.version else { break };
                batch.version = version;
            }
            batch.has_ids |= has_id;
            request.append_to(&mut packed);
            ticket += 1;
        }
        (Batch { packed: packed.into(), ..batch }, ticket)
    }

    /// Lets the next proposals have at least this time as their number.
    pub(super) fn set_time(&mut self, time: u64) {
        self.proposed = self.proposed.max(time);
    }

    /// Returns the number up to which all proposals have ended, and that of the last one.
    pub(super) fn progress(&self) -> (u64, u64) {
        (self.proposals.front().map_or(self.proposed, |first| first.number - 1), self.proposed)
    }

    /// Whether the last request has just run out of time.
    pub(super) fn has_failed(&self, now: Instant) -> bool {
        self.failed_at.is_some_and(|at| now.since(at) < LATE)
    }

    pub(super) fn add_proposal(&mut self, term: u64, tickets: Range<u64>, content: Proposed) {
        for ticket in tickets.clone() {
            self.set_sent(ticket, true);
        }
        self.proposed += 1;
        let number = self.proposed;
        self.proposals.push_back(Proposal {
            number,
            term,
            content,
            tickets,
            sent_at: None,
            is_logged: false,
        });
    }

    /// Returns the first open change of the voters, unless it is sent.
    pub(super) fn waiting_change(&self) -> Option<(u64, Change)> {
        let &ticket = self.changes.front()?;
        match self.get(ticket)? {
            Open { request: Request::Change(change), is_sent: false, .. } => Some((ticket, **change)),
            _ => None,
        }
    }

    pub(super) fn handle_logged(&mut self, number: u64) {
        if let Some(proposal) = self.proposals.iter_mut().find(|proposal| proposal.number == number) {
            proposal.is_logged = true;
        }
    }

    /// Handles that a proposal is committed. Returns its tickets and requests, if it is up to the applier to answer them.
    pub(super) fn handle_committed(&mut self, number: u64, index: u64) -> Option<(Range<u64>, Bytes)> {
        let place = self.proposals.iter().position(|proposal| proposal.number == number)?;
        let Proposal { tickets, content, .. } = self.proposals.remove(place)?;
        if self.is_open(tickets.end - 1) {
            self.failed_at = None;
        }
        let is_change = match content {
            Proposed::Requests(batch) if !batch.packed.is_empty() => return Some((tickets, batch.packed)),
            Proposed::Requests(_) => false,
            Proposed::Change(_) => true,
        };
        self.committed.push(Committed { ticket: tickets.start, number, index, is_change });
        None
    }

    /// Whether the proposal with this number is sent, or waits for news after its commit.
    pub(super) fn is_under_way(&self, number: u64) -> bool {
        self.proposals.iter().any(|it| it.number == number)
            || self.committed.iter().any(|it| it.number == number)
    }

    /// Whether a request has ended, or must end now.
    pub(super) fn is_over(&self, ticket: u64, now: Instant) -> bool {
        self.get(ticket).is_none_or(|open| open.deadline <= now)
    }

    /// Lets the requests of proposals that will never be committed wait again.
    pub(super) fn take_back(&mut self, is_lost: impl Fn(&Proposal) -> bool) {
        while let Some(place) = self.proposals.iter().position(&is_lost)
            && let Some(Proposal { tickets, .. }) = self.proposals.remove(place)
        {
            self.unsent = self.unsent.min(tickets.start);
            for ticket in tickets {
                self.set_sent(ticket, false);
            }
        }
    }

    /// Gives up all proposals, because this member will not see their entries. Barriers are sent again.
    pub(super) fn abandon(&mut self) {
        let tickets: Vec<u64> = self.proposals.iter().flat_map(|it| it.tickets.clone()).collect();
        for ticket in tickets {
            if self.get(ticket).is_some_and(Open::may_take_effect) {
                self.finish(ticket, Outcome::Unknown);
            }
        }
        self.take_back(|_| true);
    }

    /// Ends a request, unless it has ended.
    pub(super) fn finish(&mut self, ticket: u64, outcome: Outcome<Infallible>) {
        if self.is_open(ticket) {
            self.outcomes.push_back((ticket, outcome));
            self.forget(ticket..ticket + 1);
        }
    }

    /// Drops requests that have their outcomes.
    pub(super) fn forget(&mut self, tickets: Range<u64>) {
        for ticket in tickets {
            if let Some(slot) = self.slot(ticket) {
                *slot = None;
            }
        }
        while self.open.front().is_some_and(Option::is_none) {
            self.open.pop_front();
            self.first += 1;
        }
        while self.changes.front().is_some_and(|&ticket| !self.is_open(ticket)) {
            self.changes.pop_front();
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.get(self.first).map(|open| open.deadline)
    }

    /// Ends the requests whose time is over. `obstacle` is what the first change waits for.
    pub(super) fn expire(&mut self, now: Instant, reason: NoQuorum, mut obstacle: Option<BadChange>) {
        while let Some(open) = self.get(self.first).filter(|open| open.deadline <= now) {
            let outcome = match obstacle.take_if(|_| matches!(open.request, Request::Change(_))) {
                _ if open.may_take_effect() => Outcome::Unknown,
                Some(obstacle) => Outcome::Declined(obstacle),
                None => Outcome::Refused(reason),
            };
            // A change may wait for other reasons, and a slow applier is noticed by its own pace.
            let is_committed =
                open.is_sent && !self.proposals.iter().any(|it| it.tickets.contains(&self.first));
            if !is_committed && !matches!(open.request, Request::Change(_)) {
                self.failed_at = Some(now);
            }
            self.finish(self.first, outcome);
        }
    }

    pub(super) fn poll_outcome<T>(&mut self) -> Option<(u64, Outcome<T>)> {
        let (ticket, outcome) = self.outcomes.pop_front()?;
        let outcome = match outcome {
            Outcome::Passed(index) => Outcome::Passed(index),
            Outcome::Compared(comparison) => Outcome::Compared(comparison),
            Outcome::Refused(reason) => Outcome::Refused(reason),
            Outcome::Declined(reason) => Outcome::Declined(reason),
            Outcome::Unknown => Outcome::Unknown,
        };
        Some((ticket, outcome))
    }
}

impl Open {
    fn may_take_effect(&self) -> bool {
        self.is_sent && matches!(self.request, Request::Command(..) | Request::Change(_))
    }
}
