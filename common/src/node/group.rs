//! The handle of one group.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_core::Stream;

use super::call::{Call, call};
use super::queues::{Asked, Asking, Attempt, Awaits, Inbox, Outbox, Outcomes, Shared, Whole};
use super::{GivenUp, GroupError, GroupEvent, Node, Request, TrySendError};
use crate::base::id::{GroupName, MessageId, UserName};
use crate::base::limits::MESSAGE_MAX;
use crate::endpoint::ViewInfo;

/// This node's membership in one group, with the group's own events.
///
/// Each call that may wait returns a [`Call`]: `.await` it under any runtime, or block with `.wait()` or `.within(time)`.
///
/// ```no_run
/// use decury::{GroupEvent, Node, Order};
///
/// # fn main() -> Result<(), decury::Error> {
/// let node = Node::builder("ann").bind("0.0.0.0:7401").peer("192.0.2.2:7401").start()?;
/// let group = node.open("orders", Order::Total)?;
/// group.send("hello").wait()?; // queued until the group is joined
/// while let Ok(event) = group.next().wait() {
///     if let GroupEvent::Message(message) = event {
///         println!("{}: {}", message.from, message.text());
///     }
/// }
/// # Ok(()) }
/// ```
///
/// Clones share one queue of events, so each event goes to one of them. A handle keeps its node running. When the last
/// one is dropped, the node leaves the group in the background, after the messages that it has accepted.
/// [`Group::shutdown`] waits for that.
///
/// **Every member must read its events**, also one that only sends: it delivers its own messages too. Among programs,
/// the slowest reader sets the group's pace, but [people wait for ten seconds at most](crate::GroupOptions::leave_if_stuck). A message has 1 to 65,536 bytes, and [`Node`](Node#limits) lists the other limits.
///
/// The events are also a [`Stream`], which ends with the stay in the group. [`Group::next`] then says why.
#[derive(Clone, Debug)]
pub struct Group(Arc<Handle>);

#[derive(Debug)]
struct Handle {
    node: Node,
    name: GroupName,
    outbox: Shared<Outbox>,
    inbox: Shared<Inbox>,
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.inbox.lock().abort(GroupError::Left(self.name));
        self.leave();
    }
}

impl Handle {
    /// Starts to leave. A group that was never joined is left at once, so that it can be opened again.
    fn leave(&self) {
        self.outbox.lock().leave();
        // An error means that the node has stopped.
        _ = self.node.0.shared.change(|_, _| Ok(()));
    }
}

impl Group {
    pub(super) fn new(
        node: Node,
        name: GroupName,
        (outbox, inbox): (Shared<Outbox>, Shared<Inbox>),
    ) -> Group {
        Group(Arc::new(Handle { node, name, outbox, inbox }))
    }

    /// Returns the group's name.
    pub fn name(&self) -> GroupName {
        self.0.name
    }

    /// Returns the current view, or `None` while joining and after the end. Unread events may still precede it.
    pub fn view(&self) -> Option<ViewInfo> {
        self.0.outbox.lock().view.clone()
    }

    /// Sends a message to all members, this one included. Returns its id as soon as it is queued.
    ///
    /// Messages wait in a queue while the group is being joined or is busy. If that is full, this call waits. Whoever
    /// reads the events may also send: while no one reads, the node sets up to 64 MiB of events aside.
    ///
    /// # Errors
    ///
    /// [`GroupError::Size`], [`GroupError::Unread`] or [`GroupError::Stuck`], or the reason why the stay is over.
    #[inline]
    pub fn send<M: AsRef<[u8]> + Unpin>(
        &self,
        message: M,
    ) -> Call<impl Future<Output = Result<MessageId, GroupError>> + Unpin> {
        self.attempt(Awaits::Room, move |outbox| outbox.push(&[message.as_ref()]))
    }

    /// Sends all these messages or none, like [`Group::send`]. Returns the id of the last message sent so far.
    ///
    /// Each is a message of its own. Those of other members may be delivered between them.
    pub fn send_all<M: AsRef<[u8]>>(
        &self,
        messages: &[M],
    ) -> Call<impl Future<Output = Result<MessageId, GroupError>> + Unpin> {
        self.attempt(Awaits::Room, move |outbox| outbox.push(messages))
    }

    /// Sends a message like [`Group::send`] if that needs no wait. Otherwise it gives the message back.
    #[allow(clippy::result_large_err, reason = "the error is the caller's own message")]
    pub fn try_send<M: AsRef<[u8]>>(&self, message: M) -> Result<MessageId, TrySendError<M>> {
        let (bytes, mut outbox) = (message.as_ref(), self.0.outbox.lock());
        let (sent, needs_turn) = (outbox.push(&[bytes]), outbox.take_needs_turn());
        drop(outbox);
        self.0.node.0.shared.wake_if(needs_turn);
        match sent {
            Ok(Some(id)) => Ok(id),
            Ok(None) => Err(TrySendError::Full(message)),
            Err(error) => Err(TrySendError::Failed(message, error)),
        }
    }

    /// Sends a message to one member of the current view, which may be this one. It gets a [`GroupEvent::Direct`].
    ///
    /// While both stay in the group, such messages arrive once and in the order of sending. Otherwise
    /// [`GroupEvent::Undelivered`] follows. They are no part of the group's order or history.
    ///
    /// A person who uses the messenger sees it as a private message if it is UTF-8, and can answer in the same way. A member
    /// that uses [`Node::join`] gets [`Event::Private`](crate::Event::Private).
    ///
    /// Each member has a queue of its own for messages, requests and answers. The call waits for the first view, and for room
    /// in that queue, behind the earlier calls. All groups of two nodes share one line, so unread messages in one group can hold
    /// up those in another.
    ///
    /// # Errors
    ///
    /// [`GroupError::NoSuchMember`], and those of [`Group::send`].
    pub fn send_to<M: AsRef<[u8]> + Unpin>(
        &self,
        member: UserName,
        message: M,
    ) -> Call<impl Future<Output = Result<(), GroupError>> + Unpin> {
        let turn = Awaits::Turn(member, message.as_ref().len());
        self.attempt(turn, move |outbox| outbox.push_direct(member, message.as_ref()).map(Some))
    }

    /// Sends a request to one member of the current view, and returns its answer. That member gets a
    /// [`GroupEvent::Request`], after this one's earlier messages of [`Group::send_to`].
    ///
    /// ```no_run
    /// # fn ask(group: decury::Group, bob: decury::UserName) -> Result<(), decury::GroupError> {
    /// let load = group.ask(bob, "load?").within(std::time::Duration::from_secs(5))?;
    /// # Ok(()) }
    /// ```
    ///
    /// Give the call a time limit, because a member need not answer. Dropping the call withdraws the request: the member
    /// does not get it, unless it reads it before the withdrawal arrives. A request is never repeated.
    ///
    /// The answer needs no reader of this member's events. But two members who ask each other from their event loops
    /// read nothing meanwhile, and wait until the time is up. Ask from another thread or task.
    ///
    /// # Errors
    ///
    /// [`GroupError::Declined`] if the member says no, as a messenger and a program that uses [`Node::join`] always do.
    /// [`GroupError::Unanswered`] with the first view without that member. [`GroupError::Size`],
    /// [`GroupError::NoSuchMember`], or the reason why the stay is over.
    pub fn ask<M: AsRef<[u8]> + Unpin>(
        &self,
        member: UserName,
        request: M,
    ) -> Call<impl Future<Output = Result<Bytes, GroupError>> + Unpin> {
        let mut poll = self.asking(Asked::One(member), request);
        call(move |cx| {
            let Some((_, outcome)) = ready!(poll(cx))?.pop_first() else {
                unreachable!("one member was asked")
            };
            Poll::Ready(outcome)
        })
    }

    /// Asks each other member of the current view like [`Group::ask`], and returns their answers by name.
    ///
    /// The call ends when all have answered, declined or gone, or after `time`. Members without an answer have `None`. While
    /// the group is being joined, it waits for the first view.
    ///
    /// # Errors
    ///
    /// [`GroupError::TimedOut`] if there is no view within `time`. [`GroupError::Size`], or the reason why the stay is over.
    pub fn ask_all<M: AsRef<[u8]> + Unpin>(
        &self,
        request: M,
        time: Duration,
    ) -> Call<impl Future<Output = Result<BTreeMap<UserName, Option<Bytes>>, GroupError>> + Unpin> {
        let mut poll = self.asking(Asked::Others(time), request);
        call(move |cx| {
            let outcomes = ready!(poll(cx))?.into_iter();
            Poll::Ready(Ok(outcomes.map(|(member, outcome)| (member, outcome.ok())).collect()))
        })
    }

    /// Answers a request of this group. Returns as soon as the answer is queued.
    ///
    /// Only the first answer or refusal counts. It is dropped without an error if the asking member is gone or waits no longer.
    ///
    /// # Errors
    ///
    /// As for [`Group::send`]. With [`GroupError::Size`], the request is declined.
    pub fn answer<M: AsRef<[u8]> + Unpin>(
        &self,
        request: &Request,
        answer: M,
    ) -> Call<impl Future<Output = Result<(), GroupError>> + Unpin> {
        let turn = Awaits::Turn(request.from, answer.as_ref().len());
        self.attempt(turn, move |outbox| outbox.push_answer(request, answer.as_ref()).map(Some))
    }

    /// Says no to a request, like [`Group::answer`]. The asking member gets [`GroupError::Declined`] with this reason, or
    /// with its first 65,536 bytes.
    ///
    /// # Errors
    ///
    /// As for [`Group::send`].
    pub fn decline<R: AsRef<str> + Unpin>(
        &self,
        request: &Request,
        reason: R,
    ) -> Call<impl Future<Output = Result<(), GroupError>> + Unpin> {
        let turn = Awaits::Turn(request.from, reason.as_ref().len().clamp(1, MESSAGE_MAX));
        self.attempt(turn, move |outbox| outbox.push_refusal(request, reason.as_ref()).map(Some))
    }

    /// Waits until all members that remain hold the messages sent so far, and the others have read those of
    /// [`Group::send_to`].
    ///
    /// # Errors
    ///
    /// As for [`Group::send`]. After [`GroupError::Stuck`], the messages are still on their way.
    pub fn flush(&self) -> Call<impl Future<Output = Result<(), GroupError>> + Unpin> {
        let mut upto = None;
        self.attempt(Awaits::Members, move |outbox| outbox.flush(&mut upto))
    }

    /// Waits for the next event.
    ///
    /// # Errors
    ///
    /// After the last event, the reason why the stay is over, such as [`GroupError::Left`] or [`GroupError::Refused`].
    #[inline]
    pub fn next(&self) -> Call<impl Future<Output = Result<GroupEvent, GroupError>> + Unpin> {
        self.0.node.0.shared.next_event(&self.0.inbox)
    }

    /// Waits for the next event like [`Group::next`], but returns messages as [`GroupEvent::Batch`], many at once.
    ///
    /// ```no_run
    /// # fn read(group: decury::Group) -> Result<(), decury::GroupError> {
    /// if let decury::GroupEvent::Batch(batch) = group.next_batch().wait()? {
    ///     let bytes: usize = batch.payloads().map(|payload| payload.len()).sum();
    ///     println!("{} sent {} messages with {bytes} bytes", batch.sender(), batch.len());
    /// }
    /// # Ok(()) }
    /// ```
    pub fn next_batch(&self) -> Call<impl Future<Output = Result<GroupEvent, GroupError>> + Unpin> {
        call(|cx| self.0.node.0.shared.poll_event(&self.0.inbox, cx).map_ok(|Whole(event)| event))
    }

    /// Leaves the group once all members hold this one's messages. Returns those that it had to give up.
    ///
    /// That takes as long as a slow member needs. If the group makes no progress for the node's
    /// [patience](Node#limits), the rest is given up. Leaving begins at once, also if the call is dropped. The remaining
    /// events can still be read.
    ///
    /// # Errors
    ///
    /// [`GroupError::Failed`] if the node's thread has failed.
    pub fn shutdown(&self) -> Call<impl Future<Output = Result<GivenUp, GroupError>> + Unpin> {
        self.0.leave();
        call(|cx| self.0.outbox.lock().poll_end(cx))
    }

    /// Returns the function that polls a call with requests.
    fn asking<M: AsRef<[u8]> + Unpin>(
        &self,
        asked: Asked,
        request: M,
    ) -> impl FnMut(&Context<'_>) -> Poll<Result<Outcomes, GroupError>> + Unpin {
        let node = &self.0.node.0.shared;
        let mut asking = Asking::new(&self.0.outbox, asked, |needs_turn| node.wake_if(needs_turn));
        move |cx| asking.poll(cx, || node.clock.now(), request.as_ref())
    }

    #[inline]
    fn attempt<T>(
        &self,
        awaits: Awaits,
        mut step: impl FnMut(&mut Outbox) -> Result<Option<T>, GroupError> + Unpin,
    ) -> Call<impl Future<Output = Result<T, GroupError>> + Unpin> {
        let mut attempt = Attempt::new(&self.0.outbox, awaits);
        let is_sole = || Arc::strong_count(&self.0) == 1;
        call(move |cx| self.0.node.0.shared.poll_attempt(&mut attempt, cx, is_sole, &mut step))
    }
}

impl Stream for Group {
    type Item = GroupEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<GroupEvent>> {
        self.0.node.0.shared.poll_event(&self.0.inbox, cx).map(Result::ok)
    }
}
