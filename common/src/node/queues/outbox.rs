//! The application's messages to one group, until the node's thread takes them. The caller packs them into batches.

use std::collections::VecDeque;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;

use super::direct::{Outgoing, Receiver};
use super::readers::BlockedSender;
use super::slots::{Asked, Slots};
use super::waiters::{Shared, Waiters};
use crate::base::id::{GroupName, MemberId, MessageId, UserName, ViewId};
use crate::base::limits::{MESSAGE_MAX, QUEUE_MESSAGES};
use crate::base::payloads::PayloadQueue;
use crate::base::time::Instant;
use crate::endpoint::{Requests, ViewInfo, ViewMember};
use crate::node::limits::OUTBOX_BYTES;
use crate::node::{GivenUp, GroupError, Request};

/// Numbers of messages to all members, and to single ones.
pub(in crate::node) type Counts = (u64, u64);

/// The queue in front of a group that is being joined or is busy.
#[derive(Debug)]
pub(in crate::node) struct Outbox {
    group: GroupName,
    me: MemberId,
    pub(super) messages: PayloadQueue,
    pub(super) direct: VecDeque<Outgoing>,
    pub(super) direct_bytes: usize,
    pub(super) requests: Requests,
    pub(super) slots: Slots,
    /// The messages that were ever accepted, and those that need no more care.
    pub(super) accepted: Counts,
    pub(super) settled: Counts,
    pub(in crate::node) view: Option<ViewInfo>,
    pub(super) is_leaving: bool,
    /// Whether the whole node is closing.
    is_closed: bool,
    /// Once the stay is over: why, and what was lost with it.
    pub(super) end: Option<(GroupError, Option<GivenUp>)>,
    /// Calls that wait for room, and those that wait for the members or for the end.
    pub(super) senders: Waiters,
    pub(super) finishers: Waiters,
    /// Number of calls that wait for room or for the members, and the last of them.
    pub(super) blocked: (usize, Option<BlockedSender>),
    /// How often the node's thread has failed these calls, and why it did last.
    jam: (u64, Option<GroupError>),
    needs_turn: bool,
}

impl Outbox {
    pub(super) fn new(group: GroupName, me: MemberId) -> Outbox {
        Outbox {
            group,
            me,
            messages: PayloadQueue::default(),
            direct: VecDeque::new(),
            direct_bytes: 0,
            requests: Requests::new(group, me),
            slots: Slots::default(),
            accepted: (0, 0),
            settled: (0, 0),
            view: None,
            is_leaving: false,
            is_closed: false,
            end: None,
            senders: Waiters::default(),
            finishers: Waiters::default(),
            blocked: (0, None),
            jam: (0, None),
            needs_turn: false,
        }
    }

    #[inline]
    pub(in crate::node) fn check_open(&self) -> Result<(), GroupError> {
        match &self.end {
            None | Some((GroupError::Left(_), _)) if self.is_closed => Err(GroupError::Closed),
            Some((error, _)) => Err(error.clone()),
            None if self.is_leaving => Err(GroupError::Left(self.group)),
            None => Ok(()),
        }
    }

    /// Queues all messages or none. Returns the id of the last one, or `None` if there is no room.
    #[inline]
    pub(in crate::node) fn push(
        &mut self,
        messages: &[impl AsRef<[u8]>],
    ) -> Result<Option<MessageId>, GroupError> {
        self.check_open()?;
        messages.iter().try_for_each(|message| check_size(message.as_ref()))?;
        if self.messages.len() >= QUEUE_MESSAGES && self.messages.size() >= OUTBOX_BYTES {
            return Ok(None);
        }
        self.needs_turn |= self.messages.is_empty();
        messages.iter().for_each(|message| self.messages.push(message.as_ref()));
        self.accepted.0 += messages.len() as u64;
        Ok(Some(MessageId { sender: self.me, count: self.accepted.0 }))
    }

    /// Queues a message to one member. Returns `None` if there is no room.
    pub(in crate::node) fn push_direct(
        &mut self,
        to: UserName,
        message: &[u8],
    ) -> Result<Option<()>, GroupError> {
        self.check_open()?;
        check_size(message)?;
        let (member, _) = self.member(to)?;
        Ok(self.queue_direct(Receiver::Member(member), message))
    }

    /// Queues the answer to a request. Returns `None` if there is no room.
    pub(in crate::node) fn push_answer(
        &mut self,
        request: &Request,
        answer: &[u8],
    ) -> Result<Option<()>, GroupError> {
        self.check_open()?;
        check_size(answer)?;
        Ok(self.queue_direct(Receiver::Asker(request.node, request.number), answer))
    }

    fn queue_direct(&mut self, to: Receiver, content: &[u8]) -> Option<()> {
        if self.direct.len() >= QUEUE_MESSAGES || self.direct_bytes >= OUTBOX_BYTES {
            return None;
        }
        self.needs_turn |= self.direct.is_empty();
        let next_request = self.requests.next_number();
        self.direct.push_back(Outgoing { to, content: Bytes::copy_from_slice(content), next_request });
        self.direct_bytes += content.len();
        self.accepted.1 += 1;
        Some(())
    }

    /// Queues a request to one member.
    pub(in crate::node) fn ask(&mut self, to: UserName, request: &[u8]) -> Result<Asked, GroupError> {
        self.check_open()?;
        check_size(request)?;
        let (member, view) = self.member(to)?;
        self.needs_turn = true;
        Ok(vec![(to, self.requests.ask(member, view, Bytes::copy_from_slice(request), None))])
    }

    /// Queues a request to each other member.
    pub(in crate::node) fn ask_all(
        &mut self,
        request: &[u8],
        deadline: Instant,
    ) -> Result<Asked, GroupError> {
        self.check_open()?;
        check_size(request)?;
        let Some(view) = &self.view else { return Ok(Asked::new()) };
        self.needs_turn = true;
        let request = Bytes::copy_from_slice(request);
        let others = view.members.iter().filter(|member| member.id != self.me);
        Ok(others
            .map(|&to| (to.name, self.requests.ask(to, view.id, request.clone(), Some(deadline))))
            .collect())
    }

    /// Returns the member with this name, and the current view.
    fn member(&self, name: UserName) -> Result<(ViewMember, ViewId), GroupError> {
        let find =
            |view: &ViewInfo| Some((*view.members.iter().find(|member| member.name == name)?, view.id));
        self.view.as_ref().and_then(find).ok_or(GroupError::NoSuchMember { group: self.group, member: name })
    }

    /// Whether so much has been taken that waking the senders pays.
    pub(super) fn has_much_room(&self) -> bool {
        let is_short = self.messages.len() <= QUEUE_MESSAGES / 2 || self.messages.size() <= OUTBOX_BYTES / 2;
        is_short && self.direct.len() <= QUEUE_MESSAGES / 2 && self.direct_bytes <= OUTBOX_BYTES / 2
    }

    /// Returns `Some` once the first messages need no more care. The first call sets `upto` to all that are accepted.
    pub(in crate::node) fn flush(&mut self, upto: &mut Option<Counts>) -> Result<Option<()>, GroupError> {
        let upto = *upto.get_or_insert(self.accepted);
        match &self.end {
            _ if self.settled.0 >= upto.0 && self.settled.1 >= upto.1 => Ok(Some(())),
            Some((error, _)) => Err(error.clone()),
            None => Ok(None),
        }
    }

    /// Leaves the group after the messages.
    pub(in crate::node) fn leave(&mut self) {
        self.needs_turn |= !std::mem::replace(&mut self.is_leaving, true);
    }

    /// Leaves the group because the node is closing.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
        self.leave();
    }

    /// Waits for the end of the stay, and returns what was lost with it.
    pub(in crate::node) fn poll_end(&mut self, cx: &Context<'_>) -> Poll<Result<GivenUp, GroupError>> {
        let nothing = GivenUp { group: self.group, unsent: Vec::new(), unconfirmed: 0 };
        match &self.end {
            Some((error @ GroupError::Failed(_), _)) => Poll::Ready(Err(error.clone())),
            Some((_, given_up)) => Poll::Ready(Ok(given_up.clone().unwrap_or(nothing))),
            None => {
                self.finishers.add(cx.waker());
                Poll::Pending
            }
        }
    }

    /// Fails the calls that are waiting now.
    pub(super) fn jam(&mut self, error: GroupError, woken: &mut Vec<Waker>) {
        self.jam = (self.jam.0 + 1, Some(error));
        self.wake_all(woken);
    }

    pub(super) fn wake_all(&mut self, woken: &mut Vec<Waker>) {
        self.senders.wake(woken);
        self.finishers.wake(woken);
        self.slots.wake_all(woken);
    }

    /// Returns whether the node's thread must be woken, once.
    #[inline]
    pub(in crate::node) fn take_needs_turn(&mut self) -> bool {
        std::mem::take(&mut self.needs_turn)
    }
}

#[inline]
fn check_size(message: &[u8]) -> Result<(), GroupError> {
    match message.len() {
        1..=MESSAGE_MAX => Ok(()),
        len => Err(GroupError::Size(len)),
    }
}

/// The thing that a call waits for.
#[derive(Clone, Copy, Debug)]
pub(in crate::node) enum Awaits {
    Room,
    Members,
}

/// One call's wait at an outbox. The node's thread watches over it until it ends or is dropped.
#[derive(Debug)]
pub(in crate::node) struct Attempt<'a> {
    outbox: &'a Shared<Outbox>,
    awaits: Awaits,
    /// The number of jams when the wait began.
    since: Option<u64>,
}

impl Attempt<'_> {
    #[inline]
    pub(in crate::node) fn new(outbox: &Shared<Outbox>, awaits: Awaits) -> Attempt<'_> {
        Attempt { outbox, awaits, since: None }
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
        if let Some(result) = step(&mut outbox).transpose().or_else(|| jam(&outbox).map(Err)) {
            outbox.blocked.0 -= usize::from(self.since.take().is_some());
            return (Poll::Ready(result), outbox.take_needs_turn());
        }
        let is_new = self.since.is_none();
        self.since.get_or_insert(outbox.jam.0);
        let sender = BlockedSender { waker: cx.waker().clone(), is_sole: is_sole() };
        outbox.blocked = (outbox.blocked.0 + usize::from(is_new), Some(sender));
        match self.awaits {
            Awaits::Room => outbox.senders.add(cx.waker()),
            Awaits::Members => outbox.finishers.add(cx.waker()),
        }
        (Poll::Pending, is_new)
    }
}

impl Drop for Attempt<'_> {
    #[inline]
    fn drop(&mut self) {
        if self.since.is_some() {
            self.outbox.lock().blocked.0 -= 1;
        }
    }
}
