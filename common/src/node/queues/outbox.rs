//! The application's messages to one group, until the node's thread takes them. The caller packs them into batches.

use std::task::{Context, Poll, Waker};

use super::member_queues::{MemberQueues, Outgoing, Receiver, Ticket};
use super::readers::BlockedSender;
use super::requests::{Abandoned, Requests};
use super::waiters::Waiters;
use crate::base::id::{GroupName, Incarnation, MemberId, MessageId, UserName};
use crate::base::limits::{MESSAGE_MAX, QUEUE_MESSAGES};
use crate::base::payloads::PayloadQueue;
use crate::base::time::Instant;
use crate::endpoint::{DirectKind, RequestNumber, Tag, ViewInfo, ViewMember};
use crate::node::limits::OUTBOX_BYTES;
use crate::node::{GivenUp, GroupError, Request};

/// Numbers of messages to all members, and to single ones.
pub(in crate::node) type Counts = (u64, u64);

/// The queue in front of a group that is being joined or is busy.
#[derive(Debug)]
pub(in crate::node) struct Outbox {
    pub(super) group: GroupName,
    me: MemberId,
    tag: Tag,
    pub(super) messages: PayloadQueue,
    pub(super) queues: MemberQueues,
    pub(super) requests: Requests,
    /// The messages that were ever accepted, and those that need no more care.
    pub(super) accepted: Counts,
    pub(super) settled: Counts,
    pub(in crate::node) view: Option<ViewInfo>,
    /// The calls of `ask_all` that wait for the first view, and the first of their deadlines.
    pub(super) joiners: Waiters,
    pub(super) joiners_deadline: Option<Instant>,
    /// Once the node is leaving the group: why.
    pub(super) leaving: Option<GroupError>,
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
    pub(super) jam: (u64, Option<GroupError>),
    pub(super) needs_turn: bool,
}

impl Outbox {
    pub(super) fn new(group: GroupName, me: MemberId, tag: Tag) -> Outbox {
        Outbox {
            group,
            me,
            tag,
            messages: PayloadQueue::default(),
            queues: MemberQueues::default(),
            requests: Requests::new(me),
            accepted: (0, 0),
            settled: (0, 0),
            view: None,
            joiners: Waiters::default(),
            joiners_deadline: None,
            leaving: None,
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
            None => self.leaving.as_ref().map_or(Ok(()), |reason| Err(reason.clone())),
        }
    }

    /// Queues all messages or none. Returns the id of the last one, or `None` if there is no room.
    #[inline]
    pub(in crate::node) fn push(
        &mut self,
        messages: &[impl AsRef<[u8]>],
    ) -> Result<Option<MessageId>, GroupError> {
        self.check_open()?;
        messages.iter().try_for_each(|message| check_size(message.as_ref().len()))?;
        if self.messages.len() >= QUEUE_MESSAGES && self.messages.size() >= OUTBOX_BYTES {
            return Ok(None);
        }
        self.needs_turn |= self.messages.is_empty();
        messages.iter().for_each(|message| self.messages.push(message.as_ref()));
        self.accepted.0 += messages.len() as u64;
        Ok(Some(MessageId { sender: self.me, count: self.accepted.0 }))
    }

    /// Whether a call with a message of this size must wait for its turn at a member's queue. One that fails anyway need not.
    pub(super) fn must_wait(&self, member: UserName, size: usize, ticket: Option<Ticket>) -> bool {
        let is_turn = self.view.is_some() && self.queues.is_turn(member, ticket);
        !is_turn && self.check_open().is_ok() && check_size(size).is_ok()
    }

    pub(super) fn leave_line(&mut self, member: UserName, ticket: &mut Option<Ticket>) {
        if let Some(ticket) = ticket.take() {
            self.queues.leave_line(member, ticket);
            // It may be the next call's turn.
            self.needs_turn = true;
        }
    }

    /// Has a call woken with the first view, or at its deadline.
    pub(super) fn await_view(&mut self, deadline: Instant, waker: &Waker) {
        self.joiners.add(waker);
        if self.joiners_deadline.is_none_or(|first| deadline < first) {
            self.joiners_deadline = Some(deadline);
            self.needs_turn = true;
        }
    }

    /// Queues a message to one member.
    pub(in crate::node) fn push_direct(&mut self, to: UserName, message: &[u8]) -> Result<(), GroupError> {
        self.check_open()?;
        check_size(message.len())?;
        let member = self.member(to)?;
        self.accept(to, Receiver::Member(member), DirectKind::Message, message);
        Ok(())
    }

    /// Queues the answer to a request. One that cannot be sent declines it.
    pub(in crate::node) fn push_answer(
        &mut self,
        request: &Request,
        answer: &[u8],
    ) -> Result<(), GroupError> {
        self.check_open()?;
        if let Err(error) = check_size(answer.len()) {
            let reason = format!("its answer cannot be sent, because {error}");
            self.refuse((request.from, request.node), request.number, &reason);
            return Err(error);
        }
        self.accept(request.from, Receiver::Asker(request.node), DirectKind::Answer(request.number), answer);
        Ok(())
    }

    /// Queues the refusal of a request. A long reason is cut.
    pub(in crate::node) fn push_refusal(
        &mut self,
        request: &Request,
        reason: &str,
    ) -> Result<(), GroupError> {
        self.check_open()?;
        let reason = &reason.as_bytes()[..reason.len().min(MESSAGE_MAX)];
        let kind = DirectKind::Refusal(request.number);
        self.accept(request.from, Receiver::Asker(request.node), kind, reason);
        Ok(())
    }

    /// Queues a message for which flushing and leaving wait.
    fn accept(&mut self, name: UserName, to: Receiver, kind: DirectKind, content: &[u8]) {
        self.accepted.1 += 1;
        let message = Outgoing { number: Some(self.accepted.1), ..self.outgoing(to, kind, content) };
        self.needs_turn |= self.queues.push(name, message);
    }

    pub(super) fn push_request(&mut self, to: ViewMember, number: RequestNumber, content: &[u8]) {
        let request = self.outgoing(Receiver::Member(to), DirectKind::Request(number), content);
        self.needs_turn |= self.queues.push(to.name, request);
    }

    /// Declines a request without the application.
    pub(super) fn refuse(
        &mut self,
        (from, node): (UserName, Incarnation),
        number: RequestNumber,
        reason: &str,
    ) {
        let refusal = self.outgoing(Receiver::Asker(node), DirectKind::Refusal(number), reason.as_bytes());
        self.queues.push_own(from, refusal);
        self.needs_turn = true;
    }

    /// Takes back the requests that have just ended without a word from their members.
    pub(super) fn withdraw_abandoned(&mut self) {
        for Abandoned { to, number, is_sent } in self.requests.take_abandoned() {
            if is_sent {
                let withdrawal = self.outgoing(Receiver::Member(to), DirectKind::Withdrawal(number), &[]);
                self.queues.push_own(to.name, withdrawal);
            } else {
                self.queues.remove_request(to.name, number);
            }
            self.needs_turn = true;
        }
    }

    fn outgoing(&self, to: Receiver, kind: DirectKind, content: &[u8]) -> Outgoing {
        Outgoing { to, kind, payload: self.tag.encode(kind, content), number: None }
    }

    pub(super) fn members(&self) -> impl Iterator<Item = ViewMember> {
        self.view.iter().flat_map(|view| &view.members).copied()
    }

    /// Returns the member of the current view who has this name.
    pub(super) fn member(&self, name: UserName) -> Result<ViewMember, GroupError> {
        let member = self.members().find(|member| member.name == name);
        member.ok_or(GroupError::NoSuchMember { group: self.group, member: name })
    }

    pub(super) fn others(&self) -> Vec<ViewMember> {
        self.members().filter(|member| member.id != self.me).collect()
    }

    /// Whether so much has been taken that waking the senders pays.
    pub(super) fn has_much_room(&self) -> bool {
        self.messages.len() <= QUEUE_MESSAGES / 2 || self.messages.size() <= OUTBOX_BYTES / 2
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
        if self.leaving.is_none() {
            self.leaving = Some(GroupError::Left(self.group));
            self.needs_turn = true;
        }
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
        self.joiners.wake(woken);
        self.queues.wake_all(woken);
        self.requests.wake_all(woken);
    }

    /// Frees what bursts have left behind, and forgets the wakers of dropped calls. Calls that still wait come back.
    pub(super) fn tidy(&mut self, woken: &mut Vec<Waker>) {
        self.senders.wake(woken);
        self.finishers.wake(woken);
        self.joiners.wake(woken);
        self.queues.tidy();
    }

    /// Returns whether the node's thread must be woken, once.
    #[inline]
    pub(in crate::node) fn take_needs_turn(&mut self) -> bool {
        std::mem::take(&mut self.needs_turn)
    }
}

#[inline]
pub(super) fn check_size(size: usize) -> Result<(), GroupError> {
    match size {
        1..=MESSAGE_MAX => Ok(()),
        _ => Err(GroupError::Size(size)),
    }
}
