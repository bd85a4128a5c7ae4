//! The calls that wait for answers. Answers bypass the inbox, so such a call needs no one to read the events.

use std::collections::BTreeMap;
use std::sync::MutexGuard;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;

use super::member_queues::Ticket;
use super::outbox::{Outbox, check_size};
use super::waiters::Shared;
use crate::base::id::UserName;
use crate::base::time::Instant;
use crate::endpoint::{RequestNumber, ViewMember};
use crate::node::{GroupError, TimedOut};

/// The outcome of each request of a call, by the member who was asked.
pub(in crate::node) type Outcomes = BTreeMap<UserName, Result<Bytes, GroupError>>;

/// The members whom a call asks.
#[derive(Clone, Copy, Debug)]
pub enum Asked {
    /// The member with this name.
    One(UserName),
    /// All but this one, who have this time.
    Others(Duration),
}

/// A request without an outcome.
#[derive(Debug)]
struct Part {
    to: ViewMember,
    number: RequestNumber,
    is_queued: bool,
    ticket: Option<Ticket>,
}

/// One call's requests. Dropping it withdraws those that have not ended.
pub(in crate::node) struct Asking<'a, W: Fn(bool)> {
    outbox: &'a Shared<Outbox>,
    /// Wakes the node's thread if its argument is true.
    wake_if: W,
    asked: Asked,
    deadline: Option<Instant>,
    /// The place in the line of a single member, before the first view.
    ticket: Option<Ticket>,
    /// `None` before the first view.
    parts: Option<Vec<Part>>,
    outcomes: Outcomes,
}

impl<W: Fn(bool)> Asking<'_, W> {
    pub(in crate::node) fn new(outbox: &Shared<Outbox>, asked: Asked, wake_if: W) -> Asking<'_, W> {
        Asking {
            outbox,
            wake_if,
            asked,
            deadline: None,
            ticket: None,
            parts: None,
            outcomes: Outcomes::new(),
        }
    }

    /// Waits for all outcomes.
    pub(in crate::node) fn poll(
        &mut self,
        cx: &Context<'_>,
        now: impl Fn() -> Instant,
        request: &[u8],
    ) -> Poll<Result<Outcomes, GroupError>> {
        let mut outbox = self.outbox.lock();
        let result = self.advance(&mut outbox, cx, now, request);
        if result.is_ready() {
            self.give_up(&mut outbox);
        }
        self.unlock(outbox);
        result
    }

    fn unlock(&self, mut outbox: MutexGuard<'_, Outbox>) {
        let needs_turn = outbox.take_needs_turn();
        drop(outbox);
        (self.wake_if)(needs_turn);
    }

    fn advance(
        &mut self,
        outbox: &mut Outbox,
        cx: &Context<'_>,
        now: impl Fn() -> Instant,
        request: &[u8],
    ) -> Poll<Result<Outcomes, GroupError>> {
        if self.parts.is_none() {
            outbox.check_open()?;
            check_size(request.len())?;
            if let Asked::Others(time) = self.asked {
                self.deadline.get_or_insert_with(|| now() + time);
            }
            self.parts = self.begin(outbox)?;
        }
        let Some(parts) = &mut self.parts else { return self.await_view(outbox, cx, now(), request.len()) };
        let is_open = outbox.check_open();
        parts.retain_mut(|part| {
            let member = part.to.name;
            if let Poll::Ready(outcome) = outbox.requests.poll(part.number, cx.waker()) {
                outbox.leave_line(member, &mut part.ticket);
                self.outcomes.insert(member, outcome.into_result(outbox.group, member));
                return false;
            }
            if part.is_queued || is_open.is_err() {
                return true;
            }
            if outbox.queues.is_turn(member, part.ticket) {
                outbox.leave_line(member, &mut part.ticket);
                outbox.push_request(part.to, part.number, request);
                part.is_queued = true;
            } else {
                outbox.queues.wait(member, &mut part.ticket, request.len(), cx.waker());
            }
            true
        });
        if parts.is_empty() {
            return Poll::Ready(Ok(std::mem::take(&mut self.outcomes)));
        }
        is_open?;
        Poll::Pending
    }

    fn await_view(
        &mut self,
        outbox: &mut Outbox,
        cx: &Context<'_>,
        now: Instant,
        size: usize,
    ) -> Poll<Result<Outcomes, GroupError>> {
        match (self.asked, self.deadline) {
            (Asked::One(member), _) => outbox.queues.wait(member, &mut self.ticket, size, cx.waker()),
            (Asked::Others(_), Some(deadline)) if now < deadline => outbox.await_view(deadline, cx.waker()),
            // An empty result would say that there is no one to ask.
            (Asked::Others(time), _) => return Poll::Ready(Err(TimedOut(time).into())),
        }
        Poll::Pending
    }

    /// Gives each request its number. Returns `None` before the first view.
    fn begin(&mut self, outbox: &mut Outbox) -> Result<Option<Vec<Part>>, GroupError> {
        let Some(view) = outbox.view.as_ref().map(|view| view.id) else { return Ok(None) };
        let members = match self.asked {
            Asked::One(name) => vec![outbox.member(name)?],
            Asked::Others(_) => outbox.others(),
        };
        // The node's thread must learn of a deadline, even if no queue has room.
        outbox.needs_turn |= self.deadline.is_some();
        let part = |to| {
            let number = outbox.requests.begin(to, view, self.deadline);
            Part { to, number, is_queued: false, ticket: self.ticket.take() }
        };
        Ok(Some(members.into_iter().map(part).collect()))
    }

    fn give_up(&mut self, outbox: &mut Outbox) {
        if let Asked::One(member) = self.asked {
            outbox.leave_line(member, &mut self.ticket);
        }
        for mut part in self.parts.take().into_iter().flatten() {
            outbox.leave_line(part.to.name, &mut part.ticket);
            outbox.requests.cancel(part.number);
        }
        outbox.withdraw_abandoned();
    }
}

impl<W: Fn(bool)> Drop for Asking<'_, W> {
    fn drop(&mut self) {
        if self.ticket.is_some() || self.parts.is_some() {
            let mut outbox = self.outbox.lock();
            self.give_up(&mut outbox);
            self.unlock(outbox);
        }
    }
}
