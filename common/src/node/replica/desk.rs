//! Requests between the application and a replica's threads, and their answers.

use std::collections::{BTreeMap, VecDeque};
use std::task::{Context, Poll, Waker};

use super::error::{DirectoryError, ReplicaError};
use crate::node::limits::{OPEN_BYTES, OPEN_REQUESTS};
use crate::node::queues::{Shared, Waiters};
use crate::replica::{Outcome, Request};

/// Why a replica takes no more requests.
#[derive(Clone, Debug)]
pub(super) enum End {
    /// The application has ended it, or its node.
    Closed(String),
    Failed(String),
    Directory(DirectoryError),
}

impl End {
    pub(super) fn into_error(self) -> ReplicaError {
        match self {
            End::Closed(reason) | End::Failed(reason) => ReplicaError::Stopped(reason),
            End::Directory(error) => ReplicaError::Directory(error),
        }
    }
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
    /// The requests that the engine has not taken.
    pub(super) new: Vec<Request>,
    /// The places for the answers from ticket `first` on, each with the size of its command.
    open: VecDeque<Option<(Answer<T>, usize)>>,
    first: u64,
    bytes: usize,
    /// The calls that wait for a change, each under its number, and how many there have been.
    pub(super) watchers: BTreeMap<u64, Waker>,
    pub(super) watches: u64,
    /// The calls that wait for a short time to pass, or for the directory to close.
    pub(super) sleepers: Waiters,
    /// Whether the replica's directory is open.
    pub(super) has_directory: bool,
    pub(super) end: Option<End>,
}

impl<T> Desk<T> {
    pub(super) fn new() -> Desk<T> {
        Desk {
            new: Vec::new(),
            open: VecDeque::new(),
            first: 0,
            bytes: 0,
            watchers: BTreeMap::new(),
            watches: 0,
            sleepers: Waiters::default(),
            has_directory: false,
            end: None,
        }
    }

    pub(super) fn check_open(&self) -> Result<(), ReplicaError> {
        self.end.clone().map_or(Ok(()), |end| Err(end.into_error()))
    }

    pub(super) fn push(&mut self, request: Request) -> Result<Answer<T>, ReplicaError> {
        self.check_open()?;
        if self.open.len() >= OPEN_REQUESTS || self.bytes >= OPEN_BYTES {
            return Err(ReplicaError::Busy);
        }
        let bytes = if let Request::Command(command, _) = &request { command.len() } else { 0 };
        let place = Shared::new((None, None));
        self.open.push_back(Some((Answer(place.clone()), bytes)));
        self.bytes += bytes;
        self.new.push(request);
        Ok(Answer(place))
    }

    /// Gives a request its outcome, unless it has one.
    pub(super) fn answer(&mut self, ticket: u64, outcome: Outcome<T>, woken: &mut Vec<Waker>) {
        let Some(place) = ticket.checked_sub(self.first) else { return };
        if let Some((answer, bytes)) = self.open.get_mut(place as usize).and_then(Option::take) {
            self.bytes -= bytes;
            answer.give(outcome, woken);
        }
        while self.open.front().is_some_and(Option::is_none) {
            self.open.pop_front();
            self.first += 1;
        }
    }

    /// Moves the watchers to a list that is woken once no lock is held.
    pub(super) fn wake_watchers(&mut self, woken: &mut Vec<Waker>) {
        woken.extend(std::mem::take(&mut self.watchers).into_values());
    }

    /// Ends all requests, now and later.
    pub(super) fn close(&mut self, end: End, woken: &mut Vec<Waker>) {
        self.end = Some(end);
        self.wake_watchers(woken);
        self.sleepers.wake(woken);
        self.new = Vec::new();
        self.open.drain(..).flatten().for_each(|(answer, _)| answer.give(Outcome::Unknown, woken));
    }
}
