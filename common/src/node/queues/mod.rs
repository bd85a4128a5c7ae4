//! The endpoint with the application's queues around it.
//!
//! The application never waits for the endpoint: it puts messages into an [`Outbox`] and takes events from an [`Inbox`], each
//! under a short lock. The node's thread moves whole batches between these and the endpoint. All of it is a state machine
//! that gets the time as an argument.

mod asking;
mod attempt;
mod audience;
mod direct;
mod inbox;
mod member_queues;
mod outbox;
mod progress;
mod readers;
mod requests;
pub mod rig;
mod stay;
mod tenant;
#[cfg(test)]
mod tests;
mod waiters;

use std::io;
use std::task::Waker;

use bytes::Bytes;

use super::limits::CHECK_EVERY;
use super::{Error, GivenUp, GroupError};
use crate::base::id::{GroupName, Incarnation, MessageId, UserName};
use crate::base::time::Instant;
use crate::endpoint::{Endpoint, Event, Opening, Tag, TextArrival};
use crate::machine::{Machine as _, Wakeup};
pub(super) use asking::{Asked, Asking, Outcomes};
pub(super) use attempt::{Attempt, Awaits};
pub(super) use audience::Audience;
use direct::Arrivals;
use inbox::Content;
pub(super) use inbox::{Inbox, Readable, Whole};
pub(super) use outbox::Outbox;
use stay::{Stay, Turn};
pub(super) use tenant::Tenant;
pub(super) use waiters::{Shared, Waiters};

/// The endpoint, with the queues of each of its groups.
#[derive(Debug)]
pub(super) struct Queues {
    pub(super) endpoint: Endpoint,
    /// The events of the groups without a handle, and private messages.
    pub(super) inbox: Shared<Inbox>,
    /// The calls to wake once no lock is held.
    pub(super) woken: Vec<Waker>,
    stays: Vec<Stay>,
    arrivals: Arrivals,
    /// When to check the groups that the application waits for.
    check_at: Option<Instant>,
    /// Once the node is closing, what it has given up.
    closing: Option<Vec<GivenUp>>,
}

impl Queues {
    pub(super) fn new(endpoint: Endpoint) -> Queues {
        Queues {
            endpoint,
            inbox: Shared::default(),
            woken: Vec::new(),
            stays: Vec::new(),
            arrivals: Arrivals::default(),
            check_at: None,
            closing: None,
        }
    }

    /// Joins a group, and returns its queues. Without an audience, its events go to the node's own inbox.
    pub(super) fn open(
        &mut self,
        now: Instant,
        group: GroupName,
        opening: Opening,
        audience: Option<Audience>,
    ) -> Result<(Shared<Outbox>, Shared<Inbox>), Error> {
        self.check_open()?;
        if let Some(other) =
            self.stays.iter().find(|stay| stay.id == opening.id(group) && stay.group != group)
        {
            let advice =
                format!("#{group} has the key of #{}; give each group a key of its own", other.group);
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, advice).into());
        }
        let me = self.endpoint.open(now, group, opening).map_err(|reason| Error::Join { group, reason })?;
        let inbox = if audience.is_some() { Shared::default() } else { self.inbox.clone() };
        let mut stay = Stay::new(now, (group, opening, me), inbox.clone(), audience);
        stay.note_conflict(self.endpoint.other_order(group));
        let outbox = stay.outbox.clone();
        self.stays.push(stay);
        Ok((outbox, inbox))
    }

    /// Returns the outbox of a group that the node is leaving.
    pub(super) fn leaving(&self, group: GroupName) -> Option<Shared<Outbox>> {
        let stay = self.stays.iter().find(|stay| stay.group == group && stay.is_leaving())?;
        Some(stay.outbox.clone())
    }

    pub(super) fn check_open(&self) -> Result<(), GroupError> {
        self.closing.as_ref().map_or(Ok(()), |_| Err(GroupError::Closed))
    }

    /// Starts to leave all groups. From now on, events are dropped.
    pub(super) fn close(&mut self) {
        let given_up = self.inbox.lock().abort(GroupError::Closed);
        self.closing.get_or_insert_default().extend(given_up);
        for stay in &self.stays {
            stay.end_tenant(&GroupError::Closed, &mut self.woken);
            stay.outbox.lock().close();
            stay.inbox.lock().abort(GroupError::Closed);
        }
    }

    /// Whether the node is closing and has left all groups.
    pub(super) fn is_closed(&self) -> bool {
        self.closing.is_some() && self.stays.is_empty()
    }

    /// Returns the messages that were given up in stays whose end the application has not read.
    pub(super) fn given_up(&self) -> Vec<GivenUp> {
        self.closing.clone().unwrap_or_default()
    }

    /// Returns the groups with messages that would be lost if the program ended now, each with their number and its outbox.
    pub(super) fn unacknowledged(&self) -> Vec<(GroupName, usize, Shared<Outbox>)> {
        let counted = |stay: &Stay| (stay.group, stay.unacknowledged(&self.endpoint), stay.outbox.clone());
        self.stays.iter().map(counted).filter(|(_, messages, _)| *messages > 0).collect()
    }

    /// Ends all calls, now and later, because the node's thread has ended.
    pub(super) fn end(&mut self, error: &GroupError) {
        for inbox in self.stays.iter().map(|stay| &stay.inbox).chain([&self.inbox]) {
            let mut inbox = inbox.lock();
            inbox.abort(error.clone());
            inbox.announce(&mut self.woken);
        }
        for stay in &self.stays {
            stay.end_tenant(error, &mut self.woken);
            let mut outbox = stay.outbox.lock();
            (outbox.end, outbox.view) = (Some((error.clone(), None)), None);
            outbox.wake_all(&mut self.woken);
        }
    }

    /// Passes on what is queued, as far as the groups accept it.
    pub(super) fn pass_on(&mut self, now: Instant) {
        let (endpoint, woken) = (&mut self.endpoint, &mut self.woken);
        let mut turn = Turn { now, endpoint, woken };
        self.stays.iter_mut().for_each(|stay| stay.pass_on(&mut turn));
    }

    /// Moves events to the inboxes. Returns whether the endpoint may have something new to send.
    pub(super) fn collect(&mut self, now: Instant) -> bool {
        let mut has_work = self.collect_private(now);
        if self.endpoint.take_peers_changed() {
            self.stays.iter_mut().for_each(|stay| stay.note_conflict(self.endpoint.other_order(stay.group)));
        }
        let (endpoint, woken) = (&mut self.endpoint, &mut self.woken);
        let mut turn = Turn { now, endpoint, woken };
        self.stays.retain_mut(|stay| {
            has_work |= stay.collect(&mut turn);
            if let Some((closing, given_up)) = self.closing.as_mut().zip(stay.outcome()) {
                closing.extend(given_up.clone());
            }
            stay.outcome().is_none()
        });
        self.inbox.lock().announce(&mut self.woken);
        let later = self.check_at.filter(|&at| at > now).unwrap_or(now + CHECK_EVERY);
        self.check_at = self.stays.iter().any(Stay::is_waiting).then_some(later);
        self.arrivals.confirm(now, &mut self.endpoint) || has_work
    }

    fn collect_private(&mut self, now: Instant) -> bool {
        let mut has_any = false;
        while let Some(event) = self.endpoint.poll_private() {
            has_any = true;
            self.handle_private(now, event);
        }
        has_any
    }

    fn handle_private(&mut self, now: Instant, event: Event) {
        match event {
            Event::Private { from, id, sent_at, payload } => self.route(now, from, (id, sent_at), payload),
            Event::Confirmed { to, id } => self.handle_receipts(to, &[id], true),
            Event::Unconfirmed { to, ids } => self.handle_receipts(to, &ids, false),
            _ => {}
        }
    }

    /// Puts a private message into the inbox of its group, or of the node.
    fn route(
        &mut self,
        now: Instant,
        from: UserName,
        (id, sent_at): (MessageId, Option<Instant>),
        payload: Bytes,
    ) {
        let group = Tag::group_of(&payload);
        let stay = self.stays.iter().find(|stay| Some(stay.id) == group);
        // Each conversation has a limit, but a peer can begin one after the other.
        let inbox = stay.map_or(&self.inbox, |stay| &stay.inbox);
        if inbox.lock().is_overfull() {
            return self.endpoint.refuse_private(id);
        }
        let text = self.endpoint.note_text(from, id.sender.incarnation, &payload);
        let place = match (text, stay) {
            (TextArrival::Astray, _) => return self.endpoint.refuse_private(id),
            // The first copy may still be unread.
            (TextArrival::Repeated, _) => Some((inbox.clone(), inbox.lock().last_private())),
            (_, Some(stay)) => stay.handle_direct(now, &self.endpoint, from, (id, sent_at), &payload),
            (_, None) if group.is_none() && self.is_for_node(id.sender.incarnation, &payload) => {
                let size = payload.len();
                let event = Event::Private { from, id, sent_at, payload };
                Some((self.inbox.clone(), self.inbox.lock().push_private(Content::Node(event, None), size)))
            }
            (_, None) => None,
        };
        self.arrivals.push(id, place, text);
    }

    /// Whether the node's own reader gets a private message that belongs to no group.
    fn is_for_node(&self, from: Incarnation, payload: &[u8]) -> bool {
        // A program that has only handles never reads this inbox, and a message there would hold up all later confirmations.
        let has_reader =
            self.stays.iter().any(|stay| stay.audience.is_none()) || self.inbox.lock().readers.has_had_any();
        has_reader && !self.endpoint.is_note(from, payload)
    }

    fn handle_receipts(&mut self, to: UserName, ids: &[MessageId], has_arrived: bool) {
        self.stays.iter_mut().for_each(|stay| stay.handle_receipts(to, ids, has_arrived));
    }

    /// Frees what bursts and dropped calls have left behind. Call this every few seconds.
    pub(super) fn tidy(&mut self) {
        self.inbox.lock().tidy(&mut self.woken);
        for stay in &self.stays {
            stay.outbox.lock().tidy(&mut self.woken);
            stay.inbox.lock().tidy(&mut self.woken);
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        Wakeup::earliest(self.endpoint.poll_timeout(), self.own_timeout())
    }

    fn own_timeout(&self) -> Option<Wakeup> {
        let check =
            self.check_at.map(|at| Wakeup { at, reason: "node: check the progress of waiting calls" });
        self.stays.iter().map(Stay::poll_timeout).fold(check, Wakeup::earliest)
    }
}
