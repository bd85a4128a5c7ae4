//! What waits to go to single members. Each has a bounded queue for its messages, requests and answers, so a member who reads
//! nothing holds up no other one.
//!
//! A call that finds no room draws a ticket, and keeps its own arguments until it is the first in that member's line.

use std::collections::{BTreeMap, VecDeque};
use std::task::Waker;

use bytes::Bytes;

use crate::base::id::{Incarnation, UserName};
use crate::base::limits::{QUEUE_MESSAGES, UNDELIVERED_MAX};
use crate::endpoint::{DirectKind, RequestNumber, ViewMember};
use crate::node::limits::OUTBOX_BYTES;

/// The length of a queue from which the node adds nothing of its own. It is more than a conversation has under way.
const OWN_MAX: usize = 2 * (UNDELIVERED_MAX + QUEUE_MESSAGES);

/// A message to one member.
#[derive(Clone, Debug)]
pub(super) struct Outgoing {
    pub(super) to: Receiver,
    pub(super) kind: DirectKind,
    /// The content behind its tag.
    pub(super) payload: Bytes,
    /// Its place among the messages for which flushing and leaving wait, if it is one of those.
    pub(super) number: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Receiver {
    Member(ViewMember),
    /// The node that has sent a request. It may be ahead of this one's view.
    Asker(Incarnation),
}

/// A call's place in a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Ticket(u64);

#[derive(Debug)]
struct WaitingCall {
    size: usize,
    /// `None` once it is woken.
    waker: Option<Waker>,
}

#[derive(Debug, Default)]
struct Queue {
    messages: VecDeque<Outgoing>,
    bytes: usize,
    line: BTreeMap<Ticket, WaitingCall>,
}

fn has_room(messages: usize, bytes: usize) -> bool {
    messages < QUEUE_MESSAGES && bytes < OUTBOX_BYTES
}

impl Queue {
    fn remove(&mut self, at: usize) {
        let Some(removed) = self.messages.remove(at) else { unreachable!("the place was just found") };
        self.bytes -= removed.payload.len();
    }

    /// Wakes the first calls, as many as fit. It waits until that pays.
    fn wake_next(&mut self, woken: &mut Vec<Waker>) {
        let (mut messages, mut bytes) = (self.messages.len(), self.bytes);
        if !has_room(2 * messages, 2 * bytes) {
            return;
        }
        for call in self.line.values_mut() {
            if !has_room(messages, bytes) {
                break;
            }
            messages += 1;
            bytes += call.size;
            woken.extend(call.waker.take());
        }
    }
}

/// The queues by their members' names.
#[derive(Debug, Default)]
pub(super) struct MemberQueues {
    of: BTreeMap<UserName, Queue>,
    tickets: u64,
}

impl MemberQueues {
    /// Whether a member's queue has room, and no earlier call waits for that.
    pub(super) fn is_turn(&self, member: UserName, ticket: Option<Ticket>) -> bool {
        let Some(queue) = self.of.get(&member) else { return true };
        let first = queue.line.keys().next().copied();
        first == ticket && has_room(queue.messages.len(), queue.bytes)
    }

    /// Lets a call with a message of this size wait in a member's line. It keeps the ticket that it has.
    pub(super) fn wait(&mut self, member: UserName, ticket: &mut Option<Ticket>, size: usize, waker: &Waker) {
        self.tickets += 1;
        let ticket = *ticket.get_or_insert(Ticket(self.tickets));
        let call = WaitingCall { size, waker: Some(waker.clone()) };
        self.of.entry(member).or_default().line.insert(ticket, call);
    }

    pub(super) fn leave_line(&mut self, member: UserName, ticket: Ticket) {
        let left = self.of.get_mut(&member).and_then(|queue| queue.line.remove(&ticket));
        debug_assert!(left.is_some(), "a queue lasts while calls wait for it");
    }

    /// Adds a message whose call has had its turn. Returns whether it is the only one.
    pub(super) fn push(&mut self, member: UserName, message: Outgoing) -> bool {
        let queue = self.of.entry(member).or_default();
        queue.bytes += message.payload.len();
        queue.messages.push_back(message);
        queue.messages.len() == 1
    }

    /// Adds a refusal or a withdrawal of the node's own, which cannot wait for room.
    pub(super) fn push_own(&mut self, member: UserName, message: Outgoing) {
        let queue = self.of.entry(member).or_default();
        if queue.messages.len() >= OWN_MAX {
            return;
        }
        queue.bytes += message.payload.len();
        match message.kind {
            // Its request is on its way already, and may be read at any moment.
            DirectKind::Withdrawal(_) => queue.messages.push_front(message),
            _ => queue.messages.push_back(message),
        }
    }

    /// Removes a request, if it is in the queue.
    pub(super) fn remove_request(&mut self, member: UserName, number: RequestNumber) {
        let Some(queue) = self.of.get_mut(&member) else { return };
        if let Some(at) = queue.messages.iter().position(|it| it.kind == DirectKind::Request(number)) {
            queue.remove(at);
        }
    }

    /// Offers each queue's messages to `pass`, in order, until that returns false for one.
    pub(super) fn pass_on(&mut self, mut pass: impl FnMut(&Outgoing) -> bool) {
        for queue in self.of.values_mut() {
            while queue.messages.front().is_some_and(&mut pass) {
                queue.remove(0);
            }
        }
    }

    /// Returns the numbers of the messages that have one.
    pub(super) fn numbers(&self) -> impl Iterator<Item = u64> {
        self.of.values().flat_map(|queue| &queue.messages).filter_map(|message| message.number)
    }

    /// Wakes the calls whose turn has come.
    pub(super) fn wake_next(&mut self, woken: &mut Vec<Waker>) {
        self.of.values_mut().for_each(|queue| queue.wake_next(woken));
    }

    pub(super) fn wake_all(&mut self, woken: &mut Vec<Waker>) {
        let calls = self.of.values_mut().flat_map(|queue| queue.line.values_mut());
        woken.extend(calls.filter_map(|call| call.waker.take()));
    }

    /// Frees the queues that are not in use.
    pub(super) fn tidy(&mut self) {
        self.of.retain(|_, queue| !queue.messages.is_empty() || !queue.line.is_empty());
    }
}
