//! Requests between the application and a replica's thread, and their answers.

use std::collections::VecDeque;
use std::task::{Context, Poll, Waker};

use super::ReplicaError;
use crate::node::limits::{OPEN_BYTES, OPEN_REQUESTS};
use crate::node::queues::Shared;
use crate::replica::Outcome;

#[derive(Debug)]
pub(super) enum Request {
    Command(Vec<u8>),
    Barrier,
    /// A forced recovery, with its era.
    Recovery(u64),
}

/// The place for one request's outcome, and the call that waits for it.
#[derive(Debug)]
pub(super) struct Answer<T>(Shared<(Option<Outcome<T>>, Option<Waker>)>);

impl<T> Answer<T> {
    pub(super) fn poll(&self, cx: &Context<'_>) -> Poll<Outcome<T>> {
        let mut place = self.0.lock();
        let Some(outcome) = place.0.take() else {
            place.1 = Some(cx.waker().clone());
            return Poll::Pending;
        };
        Poll::Ready(outcome)
    }

    fn give(self, outcome: Outcome<T>, woken: &mut Vec<Waker>) {
        let mut place = self.0.lock();
        place.0 = Some(outcome);
        woken.extend(place.1.take());
    }
}

#[derive(Debug)]
pub(super) struct Desk<T> {
    /// The requests that the thread has not taken.
    pub(super) new: Vec<Request>,
    /// The places for the answers from ticket `first` on, each with the size of its command.
    open: VecDeque<Option<(Answer<T>, usize)>>,
    first: u64,
    bytes: usize,
    /// Why the replica takes no more requests.
    pub(super) end: Option<String>,
}

impl<T> Desk<T> {
    pub(super) fn new() -> Desk<T> {
        Desk { new: Vec::new(), open: VecDeque::new(), first: 0, bytes: 0, end: None }
    }

    pub(super) fn check_open(&self) -> Result<(), ReplicaError> {
        self.end.clone().map_or(Ok(()), |reason| Err(ReplicaError::Stopped(reason)))
    }

    pub(super) fn push(&mut self, request: Request) -> Result<Answer<T>, ReplicaError> {
        self.check_open()?;
        if self.open.len() >= OPEN_REQUESTS || self.bytes >= OPEN_BYTES {
            return Err(ReplicaError::Busy);
        }
        let bytes = if let Request::Command(command) = &request { command.len() } else { 0 };
        let place = Shared::new((None, None));
        self.open.push_back(Some((Answer(place.clone()), bytes)));
        self.bytes += bytes;
        self.new.push(request);
        Ok(Answer(place))
    }

    pub(super) fn answer(&mut self, ticket: u64, outcome: Outcome<T>, woken: &mut Vec<Waker>) {
        if let Some((answer, bytes)) =
            self.open.get_mut((ticket - self.first) as usize).and_then(Option::take)
        {
            self.bytes -= bytes;
            answer.give(outcome, woken);
        }
        while self.open.front().is_some_and(Option::is_none) {
            self.open.pop_front();
            self.first += 1;
        }
    }

    /// Ends all requests, now and later.
    pub(super) fn close(&mut self, reason: String, woken: &mut Vec<Waker>) {
        self.end.get_or_insert(reason);
        self.new = Vec::new();
        self.open.drain(..).flatten().for_each(|(answer, _)| answer.give(Outcome::Unknown, woken));
    }
}
