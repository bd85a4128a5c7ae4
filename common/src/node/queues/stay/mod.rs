//! A stay in one group, as the node's thread sees it: it empties the outbox, fills the inbox, and ends waits that would
//! last for ever.
//!
//! Unread events stop a group's senders, this node included. So if no one reads while messages wait, the events are set
//! aside in the inbox, and this node can send again. The other members still count them as unread, and slow down. Only if
//! they have stopped reading as well, perhaps because they wait for this node, do they get the room too.
//!
//! Failing on every full queue would force a loop around each `send`, and always buffering would only postpone the
//! deadlock.

mod direct_messages;

use std::task::Waker;
use std::time::Duration;

use bytes::Bytes;

use super::audience::Audience;
use super::direct::Unconfirmed;
use super::inbox::{Content, Inbox};
use super::outbox::Outbox;
use super::progress::Progress;
use super::tenant::Tenant;
use super::waiters::Shared;
use crate::base::id::{GroupId, GroupName, MemberId, ViewId};
use crate::base::logging;
use crate::base::payloads::Payloads;
use crate::base::time::Instant;
use crate::endpoint::{Delivery, Endpoint, Event, Opening, Tag};
use crate::identity::GroupKey;
use crate::machine::Wakeup;
use crate::node::limits::{INBOX_FRAGMENTS, PEOPLE_WAIT, patience};
use crate::node::{GivenUp, GroupError, GroupEvent};
use crate::order::Order;

/// The surroundings of a stay in one turn.
pub(super) struct Turn<'a> {
    pub(super) now: Instant,
    pub(super) endpoint: &'a mut Endpoint,
    pub(super) woken: &'a mut Vec<Waker>,
}

impl Turn<'_> {
    /// Time without progress after which this node gives up. It grows on slow links, as the suspicion time does.
    fn patience(&self) -> Duration {
        patience(self.endpoint.suspect_after())
    }
}

#[derive(Debug)]
enum Stage {
    Open,
    /// The node leaves once all members hold its messages, or these have stopped moving.
    Draining,
    /// The endpoint is leaving, for this reason and with these messages outstanding.
    Leaving(GroupError, GivenUp),
    Over(Option<GivenUp>),
}

#[derive(Debug)]
pub(super) struct Stay {
    pub(super) group: GroupName,
    pub(super) id: GroupId,
    pub(super) outbox: Shared<Outbox>,
    pub(super) inbox: Shared<Inbox>,
    /// `None` if the node itself reads the events.
    pub(super) audience: Option<Audience>,
    me: MemberId,
    key: Option<GroupKey>,
    tag: Tag,
    stage: Stage,
    view: Option<ViewId>,
    /// The batch that the endpoint had no room for, and the number of messages before it.
    next: Option<Payloads>,
    passed: u64,
    direct: Unconfirmed,
    progress: Progress,
    /// Since when the same calls have been waiting.
    blocked_since: Option<Instant>,
    read_at: Instant,
}

impl Stay {
    pub(super) fn new(
        now: Instant,
        (group, opening, me): (GroupName, Opening, MemberId),
        inbox: Shared<Inbox>,
        audience: Option<Audience>,
    ) -> Stay {
        let id = opening.id(group);
        let tag = Tag::new(id, opening.key, me.incarnation);
        Stay {
            group,
            id,
            outbox: Shared::new(Outbox::new(group, me, tag)),
            inbox,
            audience,
            me,
            key: opening.key,
            tag,
            stage: Stage::Open,
            view: None,
            next: None,
            passed: 0,
            direct: Unconfirmed::default(),
            progress: Progress::new(now),
            blocked_since: None,
            read_at: now,
        }
    }

    /// Whether time alone can change something.
    pub(super) fn is_waiting(&self) -> bool {
        self.blocked_since.is_some() || matches!(self.stage, Stage::Draining)
    }

    /// Returns what the stay has given up, once it is over.
    pub(super) fn outcome(&self) -> Option<&Option<GivenUp>> {
        let Stage::Over(given_up) = &self.stage else { return None };
        Some(given_up)
    }

    fn tenant(&self) -> Option<&dyn Tenant> {
        self.audience.as_ref()?.tenant.as_deref()
    }

    fn running_tenant(&self) -> Option<&dyn Tenant> {
        self.tenant().filter(|tenant| !tenant.has_ended())
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        let tenant = self.running_tenant().map(Tenant::poll_timeout);
        let outbox = self.outbox.lock();
        let view = outbox.joiners_deadline.map(|at| Wakeup { at, reason: "request: no view in time" });
        [view, outbox.requests.poll_timeout()].into_iter().fold(tenant, Wakeup::earliest)
    }

    pub(super) fn end_tenant(&self, error: &GroupError, woken: &mut Vec<Waker>) {
        if let Some(tenant) = self.tenant() {
            tenant.handle_end(error, woken);
        }
    }

    pub(super) fn is_leaving(&self) -> bool {
        self.tenant().is_some_and(Tenant::has_ended) || self.outbox.lock().leaving.is_some()
    }

    /// Returns the number of the application's messages that would be lost if the program ended now.
    pub(super) fn unacknowledged(&self, endpoint: &Endpoint) -> usize {
        if self.tenant().is_some() || matches!(self.stage, Stage::Leaving(..) | Stage::Over(_)) {
            return 0;
        }
        let outbox = self.outbox.lock();
        let passed = endpoint.outstanding(self.group).map_or(0, |it| it.queued + it.unconfirmed);
        let direct = outbox.queues.numbers().count() + self.direct.len();
        (outbox.accepted.0 - self.passed) as usize + passed + direct
    }

    /// Passes on as much as the group accepts.
    pub(super) fn pass_on(&mut self, turn: &mut Turn<'_>) {
        self.pass_on_direct(turn);
        if let Some(tenant) = self.tenant() {
            tenant.turn(turn.now, turn.endpoint, self.tag.as_bytes(), turn.woken);
            if tenant.has_ended() {
                self.outbox.lock().leave();
            }
            return;
        }
        while let Some(batch) = self.next.take().or_else(|| self.outbox.lock().messages.pop(true)) {
            match turn.endpoint.send_batch(turn.now, self.group, batch.clone()) {
                Ok(last) => self.passed = last.count,
                // The group is not joined yet, or busy.
                Err(_) => {
                    self.next = Some(batch);
                    break;
                }
            }
        }
    }

    /// Reports a group of the same name with another order, once.
    pub(super) fn note_conflict(&mut self, other: Option<Order>) {
        if let Some(audience) = &mut self.audience
            && std::mem::replace(&mut audience.conflict, other) != other
            && let Some(order) = other
        {
            self.inbox.lock().push(self.group, Content::Group(GroupEvent::OrderConflict(order)));
        }
    }

    /// Moves events to the inbox, and tells the waiting calls what has changed. Returns whether the endpoint has work.
    pub(super) fn collect(&mut self, turn: &mut Turn<'_>) -> bool {
        self.note_view(turn);
        let has_direct = self.wake_direct_calls(turn);
        let sets_aside = self.watch_senders(turn);
        let has_left = self.watch_leaving(turn);
        let mut has_moved = false;
        while self.outcome().is_none()
            && self.has_room(sets_aside)
            && let Some(delivery) = turn.endpoint.poll_group(self.group)
        {
            self.deliver(delivery, turn);
            has_moved = true;
        }
        let mut inbox = self.inbox.lock();
        inbox.announce(turn.woken);
        let set_aside = inbox.fragments(self.group).saturating_sub(2 * INBOX_FRAGMENTS);
        turn.endpoint.withhold(turn.now, self.group, if inbox.is_yielding { 0 } else { set_aside });
        let read_at = inbox.readers.observe(turn.now);
        if std::mem::replace(&mut self.read_at, read_at) != read_at {
            turn.endpoint.note_reading(self.group);
        }
        has_moved || has_left || has_direct
    }

    fn has_room(&self, sets_aside: bool) -> bool {
        if self.running_tenant().is_some() {
            return true;
        }
        let mut inbox = self.inbox.lock();
        let has_room = match self.stage {
            // The end of the stay comes after all events, and the protocol limits those.
            Stage::Leaving(..) => true,
            _ if sets_aside => !inbox.is_full(),
            _ => inbox.fragments(self.group) < INBOX_FRAGMENTS,
        };
        inbox.awaits_room |= !has_room;
        has_room
    }

    fn note_view(&mut self, turn: &mut Turn<'_>) {
        let current = turn.endpoint.outstanding(self.group).map(|outstanding| outstanding.view);
        if std::mem::replace(&mut self.view, current) != current {
            self.handle_view(turn.endpoint);
        }
    }

    /// Wakes the senders that can continue, and fails those that never will. Returns whether to set events aside.
    fn watch_senders(&mut self, turn: &mut Turn<'_>) -> bool {
        let (now, outstanding) = (turn.now, turn.endpoint.outstanding(self.group));
        self.progress.check(now, self.passed + self.direct.progress(), outstanding);
        let mut outbox = self.outbox.lock();
        if outbox.senders.len() > 0 && outbox.has_much_room() {
            outbox.senders.wake(turn.woken);
            self.blocked_since = None;
        }
        if let Some(outstanding) = outstanding.filter(|_| outbox.finishers.len() > 0) {
            // A tenant's messages do not pass the outbox.
            let held = self.passed.saturating_sub((outstanding.queued + outstanding.unconfirmed) as u64);
            let first_open = outbox.queues.numbers().chain(self.direct.numbers()).min();
            let settled = (held, first_open.map_or(outbox.accepted.1, |number| number - 1));
            if std::mem::replace(&mut outbox.settled, settled) != settled {
                outbox.finishers.wake(turn.woken);
            }
        }
        let mut inbox = self.inbox.lock();
        let is_draining = matches!(self.stage, Stage::Draining);
        inbox.is_yielding |= is_draining && self.progress.is_stalled(now);
        let Some(sender) = outbox.blocked.1.as_ref().filter(|_| outbox.blocked.0 > 0) else {
            self.blocked_since = None;
            return is_draining && inbox.is_yielding;
        };
        let since = *self.blocked_since.get_or_insert(now);
        let is_absent = inbox.readers.is_absent(now, sender, since);
        inbox.is_yielding |= is_absent && self.progress.is_stalled(now);
        let is_stuck = self.progress.standstill(now).min(now.since(since)) >= turn.patience();
        let jam = if is_absent && inbox.is_full() {
            // It is this node's own reader that holds the group up.
            let is_hopeless = inbox.readers.is_own(sender) || inbox.readers.silence(now) >= turn.patience();
            is_hopeless.then_some(GroupError::Unread(self.group))
        } else {
            // `Node::send` waits as long as its reader is there, which sees the cause.
            let fails = is_stuck && (is_absent || self.audience.is_some());
            fails.then_some(GroupError::Stuck { group: self.group, time: turn.patience() })
        };
        if let Some(error) = jam {
            outbox.jam(error, turn.woken);
            self.blocked_since = None;
        }
        is_absent || (is_draining && inbox.is_yielding)
    }

    /// Leaves if it is time. Returns whether it was.
    fn watch_leaving(&mut self, turn: &mut Turn<'_>) -> bool {
        let (now, group) = (turn.now, self.group);
        let mut outbox = self.outbox.lock();
        if matches!(self.stage, Stage::Open) && outbox.leaving.is_some() {
            (self.stage, self.progress) = (Stage::Draining, Progress::new(now));
            outbox.wake_all(turn.woken);
        }
        let outstanding = turn.endpoint.outstanding(group);
        let (queued, unconfirmed) = outstanding.map_or((0, 0), |it| (it.queued, it.unconfirmed));
        let is_sent = || self.passed == outbox.accepted.0 && outbox.queues.numbers().next().is_none();
        let reason = match self.stage {
            Stage::Leaving(..) | Stage::Over(_) => return false,
            Stage::Draining if is_sent() && queued + unconfirmed + self.direct.len() == 0 => {
                GroupError::Left(group)
            }
            Stage::Draining if self.progress.standstill(now) >= turn.patience() => GroupError::Left(group),
            Stage::Open | Stage::Draining => match self.stuck_for(turn, &outbox) {
                Some(time) => GroupError::Removed { group, time },
                None => return false,
            },
        };
        outbox.leaving = Some(reason.clone());
        drop(outbox);
        let mut unsent = turn.endpoint.abandon(now, group);
        unsent.extend(self.take_unsent());
        self.stage = Stage::Leaving(reason, GivenUp { group, unsent, unconfirmed });
        true
    }

    /// Returns the time for which the others wait for this member's application, if that has passed.
    fn stuck_for(&self, turn: &Turn<'_>, outbox: &Outbox) -> Option<Duration> {
        let mut inbox = self.inbox.lock();
        if inbox.fragments(self.group) < INBOX_FRAGMENTS {
            return None;
        }
        let has_person =
            || outbox.members().any(|it| turn.endpoint.is_messenger(it.id.incarnation) == Some(true));
        let option = self.audience.as_ref().and_then(|audience| audience.leave_if_stuck);
        let time = option.or_else(|| has_person().then_some(PEOPLE_WAIT))?;
        (inbox.readers.silence(turn.now) >= time).then_some(time)
    }

    fn take_unsent(&mut self) -> Vec<Bytes> {
        let (mut next, mut outbox) = (self.next.take().unwrap_or_default(), self.outbox.lock());
        std::iter::from_fn(|| next.pop()).chain(outbox.messages.drain()).collect()
    }

    fn deliver(&mut self, mut delivery: Delivery, turn: &mut Turn<'_>) {
        let end = match &mut delivery {
            Delivery::Event(Event::Writable { .. }) => return,
            Delivery::Event(Event::Left { clean, .. }) => {
                let (error, given_up) = self.end(GroupError::Left(self.group), *clean, turn.woken);
                *clean &= given_up.is_none();
                Some((error, given_up))
            }
            &mut Delivery::Event(Event::Refused { group, reason }) => {
                Some(self.end(GroupError::Refused { group, reason }, false, turn.woken))
            }
            _ => None,
        };
        if let Some(tenant) = self.tenant() {
            return match end {
                Some((error, _)) => tenant.handle_end(&error, turn.woken),
                None => tenant.handle_delivery(turn.now, turn.endpoint, delivery),
            };
        }
        let mut inbox = self.inbox.lock();
        match (&mut self.audience, delivery, end) {
            (Some(_), _, Some((error, _))) => inbox.end(error),
            (Some(audience), delivery, None) => {
                audience.translate(delivery).into_iter().for_each(|content| inbox.push(self.group, content));
            }
            (None, Delivery::Batch(batch), _) => inbox.push(self.group, Content::Batch(batch)),
            (None, Delivery::Event(event), end) => {
                inbox.push(self.group, Content::Node(event, end.and_then(|end| end.1).map(Box::new)));
            }
            (None, Delivery::Transitional(_) | Delivery::Sides(_), _) => {}
        }
    }

    /// Ends the stay, and returns why and what is lost with it. After a clean leave, all members hold what was sent.
    fn end(
        &mut self,
        error: GroupError,
        is_clean: bool,
        woken: &mut Vec<Waker>,
    ) -> (GroupError, Option<GivenUp>) {
        let (error, mut given_up) = match std::mem::replace(&mut self.stage, Stage::Open) {
            Stage::Leaving(error, given_up) => (error, given_up),
            _ => (error, GivenUp { group: self.group, unsent: self.take_unsent(), unconfirmed: 0 }),
        };
        let mut outbox = self.outbox.lock();
        let direct = self.direct.len() + outbox.queues.numbers().count();
        given_up.unconfirmed = direct + if is_clean { 0 } else { given_up.unconfirmed };
        let given_up = Some(given_up).filter(|given_up| !given_up.is_empty());
        match &given_up {
            Some(given_up) => logging::warn!("{given_up}"),
            None => outbox.settled = outbox.accepted,
        }
        (outbox.end, outbox.view) = (Some((error.clone(), given_up.clone())), None);
        outbox.wake_all(woken);
        self.stage = Stage::Over(given_up.clone());
        (error, given_up)
    }
}
