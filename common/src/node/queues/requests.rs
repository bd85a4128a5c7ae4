//! A member's requests to other members. Each ends once: with that member's answer, or with the reason why there is none.
//!
//! 1. Ann's request gets a number, and goes into her queue for Bob.
//! 2. Bob's application gets the number with the request, and sends it back with its answer or its refusal.
//! 3. Ann takes the first of those that has this number and comes from Bob's node.
//!
//! The request also ends at its deadline, if the conversation loses it, or if the two part. If Ann gives up, her node
//! withdraws it, and Bob's node takes it out of his unread events. Its outcome waits here for its call, and nothing outlives
//! that call.

use std::collections::{BTreeMap, BTreeSet};
use std::task::{Poll, Waker};

use bytes::Bytes;

use crate::base::id::{GroupName, Incarnation, MemberId, MessageId, UserName, ViewId};
use crate::base::time::Instant;
use crate::endpoint::{Endpoint, RequestNumber, ViewMember};
use crate::machine::Wakeup;
use crate::node::GroupError;

/// How a request has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The member has answered.
    Answered(Bytes),
    /// The member has said no, for this reason.
    Declined(String),
    /// The time is up, or the member is gone.
    Unanswered,
}

impl Outcome {
    pub(super) fn into_result(self, group: GroupName, member: UserName) -> Result<Bytes, GroupError> {
        match self {
            Outcome::Answered(answer) => Ok(answer),
            Outcome::Declined(reason) => Err(GroupError::Declined { member, reason }),
            Outcome::Unanswered => Err(GroupError::Unanswered { group, member }),
        }
    }
}

/// A request that has ended without a word from its member, who must not carry it out any more.
#[derive(Clone, Copy, Debug)]
pub(super) struct Abandoned {
    pub(super) to: ViewMember,
    pub(super) number: RequestNumber,
    /// Whether it has left the member's queue.
    pub(super) is_sent: bool,
}

/// The requests of one stay in a group whose calls still wait.
#[derive(Debug)]
pub(super) struct Requests {
    next: RequestNumber,
    open: BTreeMap<RequestNumber, Open>,
    deadlines: BTreeSet<(Instant, RequestNumber)>,
    ended: BTreeMap<RequestNumber, Outcome>,
    abandoned: Vec<Abandoned>,
    /// The calls whose requests have just ended.
    woken: Vec<Waker>,
}

#[derive(Debug)]
struct Open {
    to: ViewMember,
    /// The view in which it was asked.
    view: ViewId,
    deadline: Option<Instant>,
    is_sent: bool,
    /// Its id in the conversation, once it is sent to another node.
    id: Option<MessageId>,
    waker: Option<Waker>,
}

impl Requests {
    /// Begins the stay of the member `me`.
    pub(super) fn new(me: MemberId) -> Requests {
        Requests {
            // Each stay has its own range, so that a late answer to a former one fits no request.
            next: RequestNumber(u64::from(me.join) << 32),
            open: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            ended: BTreeMap::new(),
            abandoned: Vec::new(),
            woken: Vec::new(),
        }
    }

    /// Returns the number of requests that it knows of.
    pub(super) fn len(&self) -> usize {
        debug_assert!(self.deadlines.len() <= self.open.len(), "only an open request has a deadline");
        self.open.len() + self.ended.len()
    }

    pub(super) fn is_any_open(&self) -> bool {
        !self.open.is_empty()
    }

    /// Begins a request to a member of this view.
    pub(super) fn begin(&mut self, to: ViewMember, view: ViewId, deadline: Option<Instant>) -> RequestNumber {
        let number = self.next;
        self.next.0 += 1;
        self.open.insert(number, Open { to, view, deadline, is_sent: false, id: None, waker: None });
        self.deadlines.extend(deadline.map(|at| (at, number)));
        number
    }

    /// Takes a request's outcome, or has its call woken when there is one.
    pub(super) fn poll(&mut self, number: RequestNumber, waker: &Waker) -> Poll<Outcome> {
        if let Some(outcome) = self.ended.remove(&number) {
            return Poll::Ready(outcome);
        }
        let Some(open) = self.open.get_mut(&number) else { unreachable!("an outcome is taken once") };
        open.waker = Some(waker.clone());
        Poll::Pending
    }

    /// Forgets a request whose call waits no longer.
    pub(super) fn cancel(&mut self, number: RequestNumber) {
        if self.ended.remove(&number).is_none() {
            self.note_abandoned(number);
            self.close(number);
        }
    }

    /// Notes that a request has left its queue. One to this member itself has no id.
    pub(super) fn note_sent(&mut self, number: RequestNumber, id: Option<MessageId>) {
        let Some(open) = self.open.get_mut(&number) else { unreachable!("a queued request is open") };
        open.is_sent = true;
        open.id = id;
    }

    /// Handles an answer or a refusal. It may be late, repeated, or from a node that was not asked.
    pub(super) fn handle_reply(&mut self, from: Incarnation, number: RequestNumber, outcome: Outcome) {
        if self.open.get(&number).is_some_and(|open| open.is_sent && open.to.id.incarnation == from) {
            self.end(number, outcome);
        }
    }

    /// Handles that a conversation has ended before these messages were confirmed.
    pub(super) fn handle_unconfirmed(&mut self, ids: &[MessageId]) {
        self.fail(|open| open.id.is_some_and(|id| ids.contains(&id)));
    }

    /// Handles a new view.
    ///
    /// A member who is in it may still have had a view without this one meanwhile, in which he has dropped his answer.
    pub(super) fn handle_view(&mut self, endpoint: &Endpoint, group: GroupName) {
        self.fail(|open| !endpoint.has_stayed(group, open.to.id, open.view));
    }

    /// Ends the requests whose deadlines have come.
    pub(super) fn handle_timeout(&mut self, now: Instant) {
        while let Some(&(at, number)) = self.deadlines.first()
            && at <= now
        {
            self.note_abandoned(number);
            self.end(number, Outcome::Unanswered);
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        self.deadlines.first().map(|&(at, _)| Wakeup { at, reason: "request: no answer in time" })
    }

    /// Takes the requests that must leave their queues, or be withdrawn.
    pub(super) fn take_abandoned(&mut self) -> Vec<Abandoned> {
        std::mem::take(&mut self.abandoned)
    }

    /// Wakes the calls whose requests have ended.
    pub(super) fn wake_ended(&mut self, woken: &mut Vec<Waker>) {
        woken.append(&mut self.woken);
    }

    pub(super) fn wake_all(&mut self, woken: &mut Vec<Waker>) {
        self.wake_ended(woken);
        woken.extend(self.open.values_mut().filter_map(|open| open.waker.take()));
    }

    /// Ends an open request.
    pub(super) fn end(&mut self, number: RequestNumber, outcome: Outcome) {
        let waker = self.close(number).waker;
        self.woken.extend(waker);
        self.ended.insert(number, outcome);
    }

    fn fail(&mut self, has_failed: impl Fn(&Open) -> bool) {
        let failed = self.open.iter().filter(|(_, open)| has_failed(open));
        for number in Vec::from_iter(failed.map(|(&number, _)| number)) {
            self.note_abandoned(number);
            self.end(number, Outcome::Unanswered);
        }
    }

    fn note_abandoned(&mut self, number: RequestNumber) {
        let Open { to, is_sent, .. } = self.open[&number];
        self.abandoned.push(Abandoned { to, number, is_sent });
    }

    fn close(&mut self, number: RequestNumber) -> Open {
        let Some(open) = self.open.remove(&number) else { unreachable!("a request ends once") };
        if let Some(at) = open.deadline {
            self.deadlines.remove(&(at, number));
        }
        open
    }
}
