//! The queues of a member with one handle, without a thread or a clock. The simulator runs them.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;

pub use super::asking::Asked;
use super::{Asking, Attempt, Audience, Awaits, Inbox, Outbox, Queues, Shared};
use crate::base::id::{GroupName, UserName};
use crate::base::time::Instant;
use crate::endpoint::{Endpoint, Event, Opening};
use crate::machine::Wakeup;
use crate::node::{Error, GroupError, GroupEvent, Request};

/// A node's queues.
#[derive(Debug)]
pub struct QueuedNode {
    queues: Queues,
    now: Rc<Cell<Instant>>,
}

impl QueuedNode {
    /// Puts queues around an endpoint.
    pub fn new(now: Instant, endpoint: Endpoint) -> QueuedNode {
        QueuedNode { queues: Queues::new(endpoint), now: Rc::new(Cell::new(now)) }
    }

    /// Returns the endpoint.
    pub fn endpoint(&self) -> &Endpoint {
        &self.queues.endpoint
    }

    /// Returns the endpoint, for its datagrams and its timers.
    pub fn endpoint_mut(&mut self) -> &mut Endpoint {
        &mut self.queues.endpoint
    }

    /// Joins a group.
    pub fn open(&mut self, now: Instant, group: GroupName, opening: Opening) -> Result<QueuedGroup, Error> {
        let (outbox, inbox) = self.queues.open(now, group, opening, Some(Audience::default()))?;
        Ok(QueuedGroup { outbox, inbox, now: self.now.clone() })
    }

    /// Does a round of the node's thread, and shows each private event as it arrives. Returns whether another round is due.
    pub fn turn(&mut self, now: Instant, mut observe: impl FnMut(&Event)) -> bool {
        self.now.set(now);
        self.queues.pass_on(now);
        let mut has_work = false;
        while let Some(event) = self.queues.endpoint.poll_private() {
            observe(&event);
            self.queues.handle_private(now, event);
            has_work = true;
        }
        has_work |= self.queues.collect(now);
        self.queues.woken.drain(..).for_each(Waker::wake);
        has_work
    }

    /// Returns when the next turn is due, apart from the endpoint's timers.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        self.queues.own_timeout()
    }
}

/// The calls of a [`Group`](crate::Group). A turn must follow each poll of one.
#[derive(Debug)]
pub struct QueuedGroup {
    outbox: Shared<Outbox>,
    inbox: Shared<Inbox>,
    now: Rc<Cell<Instant>>,
}

impl QueuedGroup {
    /// Sends a message to one member.
    pub fn send_to(
        &self,
        to: UserName,
        message: Bytes,
    ) -> impl Future<Output = Result<(), GroupError>> + use<> {
        self.in_turn(to, message.len(), move |outbox| outbox.push_direct(to, &message))
    }

    /// Answers a request, or declines it for a reason.
    pub fn reply(
        &self,
        request: Request,
        reply: Result<Bytes, String>,
    ) -> impl Future<Output = Result<(), GroupError>> + use<> {
        let size = reply.as_ref().map_or(1, Bytes::len);
        self.in_turn(request.from, size, move |outbox| match &reply {
            Ok(answer) => outbox.push_answer(&request, answer),
            Err(reason) => outbox.push_refusal(&request, reason),
        })
    }

    /// Asks members.
    pub fn ask(
        &self,
        asked: Asked,
        request: Bytes,
    ) -> impl Future<Output = Result<BTreeMap<UserName, Result<Bytes, GroupError>>, GroupError>> + use<> {
        let (outbox, now) = (self.outbox.clone(), self.now.clone());
        async move {
            let mut asking = Asking::new(&outbox, asked, |_| ());
            poll_fn(|cx| asking.poll(cx, || now.get(), &request)).await
        }
    }

    /// Returns the next event, if there is one.
    pub fn try_next(&self) -> Result<Option<GroupEvent>, GroupError> {
        match self.inbox.lock().poll(&Context::from_waker(Waker::noop())) {
            Poll::Ready(event) => event.map(Some),
            Poll::Pending => Ok(None),
        }
    }

    /// Starts to leave the group.
    pub fn leave(&self) {
        self.outbox.lock().leave();
    }

    /// Returns the number of requests that take memory.
    pub fn requests(&self) -> usize {
        self.outbox.lock().requests.len()
    }

    fn in_turn<S: Fn(&mut Outbox) -> Result<(), GroupError>>(
        &self,
        member: UserName,
        size: usize,
        step: S,
    ) -> impl Future<Output = Result<(), GroupError>> + use<S> {
        let outbox = self.outbox.clone();
        async move {
            let mut attempt = Attempt::new(&outbox, Awaits::Turn(member, size));
            poll_fn(|cx| attempt.poll(cx, || false, |outbox| step(outbox).map(Some)).0).await
        }
    }
}
