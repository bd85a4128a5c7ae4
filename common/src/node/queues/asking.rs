//! The calls that wait for answers. Answers bypass the inbox, so such a call needs no one to read the events.

use std::collections::BTreeMap;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;

use super::outbox::Outbox;
use super::waiters::Shared;
use crate::base::id::UserName;
use crate::endpoint::{RequestNumber, Requests};
use crate::node::GroupError;

/// The outcome of each request of a call, by the member who was asked.
pub(in crate::node) type Answers = BTreeMap<UserName, Option<Bytes>>;
/// The requests of a call.
pub(in crate::node) type Asked = Vec<(UserName, RequestNumber)>;

#[derive(Debug)]
enum Slot {
    Waiting(Waker),
    Ended(Option<Bytes>),
}

/// Where the node's thread leaves the outcome of each request, until its call takes that or is dropped.
#[derive(Debug, Default)]
pub(super) struct Slots(BTreeMap<RequestNumber, Slot>);

impl Slots {
    /// Takes the requests that have ended, and wakes their calls.
    pub(super) fn fill(&mut self, requests: &mut Requests, woken: &mut Vec<Waker>) {
        while let Some((number, answer)) = requests.poll_ended() {
            // The call may have been dropped since.
            if let Some(slot) = self.0.get_mut(&number)
                && let Slot::Waiting(waker) = std::mem::replace(slot, Slot::Ended(answer))
            {
                woken.push(waker);
            }
        }
    }

    pub(super) fn wake_all(&self, woken: &mut Vec<Waker>) {
        for slot in self.0.values() {
            if let Slot::Waiting(waker) = slot {
                woken.push(waker.clone());
            }
        }
    }

    fn poll(&mut self, number: RequestNumber, cx: &Context<'_>) -> Poll<Option<Bytes>> {
        if let Some(Slot::Ended(answer)) = self.0.remove(&number) {
            return Poll::Ready(answer);
        }
        self.0.insert(number, Slot::Waiting(cx.waker().clone()));
        Poll::Pending
    }
}

/// One call's requests. Dropping it cancels those that have not ended.
#[derive(Debug)]
pub(in crate::node) struct Asking<'a> {
    outbox: &'a Shared<Outbox>,
    /// The requests without an outcome. `None` before the first poll.
    open: Option<Asked>,
    answers: Answers,
}

impl Asking<'_> {
    pub(in crate::node) fn new(outbox: &Shared<Outbox>) -> Asking<'_> {
        Asking { outbox, open: None, answers: Answers::new() }
    }

    /// Waits for the requests that `ask` queues at the first poll. Also returns whether the node's thread must be woken.
    pub(in crate::node) fn poll(
        &mut self,
        cx: &Context<'_>,
        ask: impl FnOnce(&mut Outbox) -> Result<Asked, GroupError>,
    ) -> (Poll<Result<Answers, GroupError>>, bool) {
        let mut outbox = self.outbox.lock();
        let mut open = match self.open.take().map_or_else(|| ask(&mut outbox), Ok) {
            Ok(open) => open,
            Err(error) => return (Poll::Ready(Err(error)), false),
        };
        open.retain(|&(member, number)| {
            let Poll::Ready(answer) = outbox.slots.poll(number, cx) else { return true };
            self.answers.insert(member, answer);
            false
        });
        let result = match outbox.check_open() {
            _ if open.is_empty() => Poll::Ready(Ok(std::mem::take(&mut self.answers))),
            Err(error) => Poll::Ready(Err(error)),
            Ok(()) => Poll::Pending,
        };
        self.open = Some(open);
        (result, outbox.take_needs_turn())
    }
}

impl Drop for Asking<'_> {
    fn drop(&mut self) {
        for &(_, number) in self.open.iter().flatten() {
            let mut outbox = self.outbox.lock();
            outbox.requests.cancel(number);
            outbox.slots.0.remove(&number);
        }
    }
}
