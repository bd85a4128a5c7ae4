//! A member's requests to other members. Each ends once: with that member's answer, or without one.
//!
//! 1. Ann's request gets a number, and waits here until her conversation with Bob has room. A member who reads nothing
//!    holds up no request to another one.
//! 2. Bob's node keeps no state. His application gets the number with the request, and sends it back with the answer.
//! 3. Ann takes the first answer with that number from Bob's node.
//!
//! The request ends without an answer at its deadline, if the conversation loses it, or if the two part. A request that
//! has ended or is cancelled leaves nothing behind, so the memory belongs to the calls that still wait.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;

use super::direct::RequestNumber;
use super::{Endpoint, SendError, ViewMember};
use crate::base::id::{GroupName, Incarnation, MemberId, MessageId, ViewId};
use crate::base::time::Instant;
use crate::machine::Wakeup;

/// The requests of one stay in a group that have not ended.
#[derive(Clone, Debug)]
pub struct Requests {
    group: GroupName,
    next: RequestNumber,
    open: BTreeMap<RequestNumber, Open>,
    /// The contents of the open requests that have not been sent.
    unsent: BTreeMap<RequestNumber, Bytes>,
    deadlines: BTreeSet<(Instant, RequestNumber)>,
    ended: VecDeque<(RequestNumber, Option<Bytes>)>,
}

#[derive(Clone, Copy, Debug)]
struct Open {
    to: ViewMember,
    /// The view in which it was asked.
    view: ViewId,
    deadline: Option<Instant>,
    /// Its id in the conversation, once it is sent to another node.
    id: Option<MessageId>,
}

impl Requests {
    /// Begins the stay of the member `me`.
    pub fn new(group: GroupName, me: MemberId) -> Requests {
        Requests {
            group,
            // Each stay has its own range, so that a late answer to a former one fits no request.
            next: RequestNumber(u64::from(me.join) << 32),
            open: BTreeMap::new(),
            unsent: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            ended: VecDeque::new(),
        }
    }

    /// Returns the number that the next request gets.
    pub fn next_number(&self) -> RequestNumber {
        self.next
    }

    /// Returns the number of entries in all tables.
    pub fn entries(&self) -> usize {
        self.open.len() + self.unsent.len() + self.deadlines.len() + self.ended.len()
    }

    /// Queues a request to a member of this view.
    pub fn ask(
        &mut self,
        to: ViewMember,
        view: ViewId,
        content: Bytes,
        deadline: Option<Instant>,
    ) -> RequestNumber {
        let number = self.next;
        self.next.0 += 1;
        self.open.insert(number, Open { to, view, deadline, id: None });
        self.unsent.insert(number, content);
        self.deadlines.extend(deadline.map(|at| (at, number)));
        number
    }

    /// Forgets a request whose caller waits no longer. It is not sent any more, and does not end.
    pub fn cancel(&mut self, number: RequestNumber) {
        let deadline = self.open.remove(&number).and_then(|open| open.deadline);
        if let Some(at) = deadline {
            self.deadlines.remove(&(at, number));
        }
        self.unsent.remove(&number);
    }

    /// Sends the requests that precede `before`, in order for each member.
    ///
    /// `send` returns the id in the conversation, or `None` for a request to this member itself.
    pub fn send(
        &mut self,
        before: RequestNumber,
        mut send: impl FnMut(ViewMember, RequestNumber, &[u8]) -> Result<Option<MessageId>, SendError>,
    ) {
        let mut busy = BTreeSet::new();
        for number in Vec::from_iter(self.unsent.range(..before).map(|(&number, _)| number)) {
            let Some(open) = self.open.get_mut(&number) else { unreachable!("an unsent request is open") };
            if busy.contains(&open.to.id) {
                continue;
            }
            match send(open.to, number, &self.unsent[&number]) {
                Ok(id) => {
                    open.id = id;
                    self.unsent.remove(&number);
                }
                Err(SendError::Busy) => _ = busy.insert(open.to.id),
                Err(SendError::NotAMember | SendError::Size) => self.end(number, None),
            }
        }
    }

    /// Handles an answer. It may be late, repeated, or from a node that was not asked.
    pub fn handle_answer(&mut self, from: Incarnation, number: RequestNumber, answer: Bytes) {
        if self.open.get(&number).is_some_and(|open| open.to.id.incarnation == from) {
            self.end(number, Some(answer));
        }
    }

    /// Handles that a conversation has ended before these messages were confirmed.
    pub fn handle_unconfirmed(&mut self, ids: &[MessageId]) {
        self.fail(|open| open.id.is_some_and(|id| ids.contains(&id)));
    }

    /// Handles a new view.
    ///
    /// A member who is in it may still have had a view without this one meanwhile, in which he has dropped his answer.
    pub fn handle_view(&mut self, endpoint: &Endpoint) {
        let group = endpoint.group(self.group);
        self.fail(|open| !group.is_some_and(|group| group.has_stayed(open.to.id, open.view)));
    }

    /// Ends the requests whose deadlines have come.
    pub fn handle_timeout(&mut self, now: Instant) {
        while let Some(&(at, number)) = self.deadlines.first()
            && at <= now
        {
            self.end(number, None);
        }
    }

    /// Returns the next deadline.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        self.deadlines.first().map(|&(at, _)| Wakeup { at, reason: "request: no answer in time" })
    }

    /// Returns a request that has ended, with its answer if it has one.
    pub fn poll_ended(&mut self) -> Option<(RequestNumber, Option<Bytes>)> {
        self.ended.pop_front()
    }

    fn fail(&mut self, has_failed: impl Fn(&Open) -> bool) {
        let failed = self.open.iter().filter(|(_, open)| has_failed(open));
        for number in Vec::from_iter(failed.map(|(&number, _)| number)) {
            self.end(number, None);
        }
    }

    fn end(&mut self, number: RequestNumber, answer: Option<Bytes>) {
        debug_assert!(self.open.contains_key(&number), "a request ends once");
        self.cancel(number);
        self.ended.push_back((number, answer));
    }
}
