//! The calls that wait for answers. Answers bypass the inbox, so such a call needs no one to read the events.

use std::collections::BTreeMap;
use std::task::{Context, Poll};

use bytes::Bytes;

use super::outbox::Outbox;
use super::slots::Asked;
use super::waiters::Shared;
use crate::base::id::UserName;
use crate::node::GroupError;

/// The outcome of each request of a call, by the member who was asked.
pub(in crate::node) type Answers = BTreeMap<UserName, Option<Bytes>>;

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
            outbox.slots.remove(number);
        }
    }
}
