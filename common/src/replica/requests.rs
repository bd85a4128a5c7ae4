//! This member's requests, from their submission to their outcome.

use std::collections::VecDeque;

use super::election::NoQuorum;
use super::note::{COMMAND_MAX, pack};
use crate::base::time::Instant;

/// The end of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome<T> {
    /// The command is applied, with this output.
    Applied(T),
    /// The barrier is passed: a state with this many entries includes all that was applied anywhere before it.
    Passed(u64),
    /// The request has no effect, and never will.
    Refused(NoQuorum),
    /// The command may have an effect, now or later, or none.
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Waiting,
    Sent,
    /// It is in this member's log.
    Logged,
    Done,
}

#[derive(Clone, Debug)]
struct Request {
    /// `None` for a barrier.
    command: Option<Vec<u8>>,
    deadline: Instant,
    stage: Stage,
}

/// The open requests by their tickets, which count from 0. Their deadlines rise with the tickets.
#[derive(Clone, Debug)]
pub(super) struct Requests<T> {
    open: VecDeque<Request>,
    /// The ticket of the first open request, and one before which none waits.
    first: u64,
    unsent: u64,
    pub(super) outcomes: VecDeque<(u64, Outcome<T>)>,
}

impl<T> Requests<T> {
    pub(super) fn new() -> Requests<T> {
        Requests { open: VecDeque::new(), first: 0, unsent: 0, outcomes: VecDeque::new() }
    }

    pub(super) fn push(&mut self, command: Option<Vec<u8>>, deadline: Instant) -> u64 {
        self.open.push_back(Request { command, deadline, stage: Stage::Waiting });
        self.first + self.open.len() as u64 - 1
    }

    fn get(&mut self, ticket: u64) -> Option<&mut Request> {
        self.open.get_mut(usize::try_from(ticket.checked_sub(self.first)?).ok()?)
    }

    pub(super) fn is_open(&mut self, ticket: u64) -> bool {
        self.get(ticket).is_some_and(|request| request.stage != Stage::Done)
    }

    /// Packs the next waiting requests, and returns the first of their consecutive tickets.
    pub(super) fn send(&mut self) -> Option<(u64, Vec<u8>)> {
        self.unsent = self.unsent.max(self.first);
        while self.get(self.unsent)?.stage != Stage::Waiting {
            self.unsent += 1;
        }
        let (first, mut packed) = (self.unsent, Vec::new());
        while let Some(request) = self.get(self.unsent).filter(|request| request.stage == Stage::Waiting) {
            let command = request.command.as_deref();
            if !packed.is_empty() && packed.len() + command.map_or(0, <[u8]>::len) > COMMAND_MAX {
                break;
            }
            pack(&mut packed, command);
            request.stage = Stage::Sent;
            self.unsent += 1;
        }
        Some((first, packed))
    }

    /// Notes that sent requests were delivered. If they did not enter the log, they are sent again.
    pub(super) fn handle_return(&mut self, first: u64, count: usize, is_logged: bool) {
        for ticket in (first..).take(count) {
            if let Some(request) = self.get(ticket).filter(|request| request.stage == Stage::Sent) {
                request.stage = if is_logged { Stage::Logged } else { Stage::Waiting };
            }
        }
        if !is_logged {
            self.unsent = self.unsent.min(first);
        }
    }

    /// Gives up the commands in this member's log, because another copy replaces it. Barriers are sent again.
    pub(super) fn handle_lost_log(&mut self) {
        self.unsent = self.first;
        for ticket in (self.first..).take(self.open.len()) {
            match self.get(ticket).filter(|request| request.stage == Stage::Logged) {
                Some(barrier @ Request { command: None, .. }) => barrier.stage = Stage::Waiting,
                Some(_) => self.finish(ticket, Outcome::Unknown),
                None => {}
            }
        }
    }

    /// Ends a request, unless it has ended.
    pub(super) fn finish(&mut self, ticket: u64, outcome: Outcome<T>) {
        let Some(request) = self.get(ticket).filter(|request| request.stage != Stage::Done) else { return };
        (request.stage, request.command) = (Stage::Done, None);
        self.outcomes.push_back((ticket, outcome));
        while self.open.front().is_some_and(|request| request.stage == Stage::Done) {
            self.open.pop_front();
            self.first += 1;
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.open.front().map(|request| request.deadline)
    }

    /// Ends the requests whose time is over.
    pub(super) fn expire(&mut self, now: Instant, reason: NoQuorum) {
        while let Some(request) = self.open.front().filter(|request| request.deadline <= now) {
            let is_harmless = request.stage == Stage::Waiting || request.command.is_none();
            self.finish(self.first, if is_harmless { Outcome::Refused(reason) } else { Outcome::Unknown });
        }
    }
}
