//! The calls that wait at an outbox for room, or for the members.

use std::task::{Context, Poll};

use super::member_queues::Ticket;
use super::outbox::Outbox;
use super::readers::BlockedSender;
use super::waiters::Shared;
use crate::base::id::UserName;
use crate::node::GroupError;

/// The thing that a call waits for.
#[derive(Clone, Copy, Debug)]
pub(in crate::node) enum Awaits {
    Room,
    /// Its turn at the queue of this member, for a message of this size.
    Turn(UserName, usize),
    Members,
}

/// One call's wait at an outbox. The node's thread watches over it until it ends or is dropped.
#[derive(Debug)]
pub(in crate::node) struct Attempt<'a> {
    outbox: &'a Shared<Outbox>,
    awaits: Awaits,
    /// The number of jams when the wait began.
    since: Option<u64>,
    ticket: Option<Ticket>,
}

impl Attempt<'_> {
    #[inline]
    pub(in crate::node) fn new(outbox: &Shared<Outbox>, awaits: Awaits) -> Attempt<'_> {
        Attempt { outbox, awaits, since: None, ticket: None }
    }

    /// Tries `step`, and waits if it returns `None`. Also returns whether the node's thread must be woken.
    #[inline]
    pub(in crate::node) fn poll<T>(
        &mut self,
        cx: &Context<'_>,
        is_sole: impl FnOnce() -> bool,
        step: impl FnOnce(&mut Outbox) -> Result<Option<T>, GroupError>,
    ) -> (Poll<Result<T, GroupError>>, bool) {
        let mut outbox = self.outbox.lock();
        let jam =
            |outbox: &Outbox| self.since.filter(|&since| since < outbox.jam.0).and(outbox.jam.1.clone());
        let result = match self.awaits {
            Awaits::Turn(member, size) if outbox.must_wait(member, size, self.ticket) => None,
            _ => step(&mut outbox).transpose(),
        };
        if let Some(result) = result.or_else(|| jam(&outbox).map(Err)) {
            if self.since.is_some() {
                self.end_wait(&mut outbox);
            }
            return (Poll::Ready(result), outbox.take_needs_turn());
        }
        let is_new = self.since.is_none();
        self.since.get_or_insert(outbox.jam.0);
        let sender = BlockedSender { waker: cx.waker().clone(), is_sole: is_sole() };
        outbox.blocked = (outbox.blocked.0 + usize::from(is_new), Some(sender));
        match self.awaits {
            Awaits::Room => outbox.senders.add(cx.waker()),
            Awaits::Turn(member, size) => outbox.queues.wait(member, &mut self.ticket, size, cx.waker()),
            Awaits::Members => outbox.finishers.add(cx.waker()),
        }
        (Poll::Pending, is_new)
    }

    fn end_wait(&mut self, outbox: &mut Outbox) {
        self.since = None;
        outbox.blocked.0 -= 1;
        if let Awaits::Turn(member, _) = self.awaits {
            outbox.leave_line(member, &mut self.ticket);
        }
    }
}

impl Drop for Attempt<'_> {
    #[inline]
    fn drop(&mut self) {
        // While a call waits, the node's thread checks often. So it finds the next one in the line without a wake-up.
        if self.since.is_some() {
            self.end_wait(&mut self.outbox.lock());
        }
    }
}
