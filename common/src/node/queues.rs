//! The endpoint with the application's queues around it, and the rules that keep those from blocking each other.
//!
//! Unread events stop a group's senders, this node included. So if no thread reads while messages wait, the events move to
//! the [`Inbox`], and this node can send again. The other members still count them as unread, and slow down. Only if
//! they have stopped reading as well, perhaps because they wait for this node, do they get the room too.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::time::Duration;

use bytes::Bytes;

use super::inbox::{Inbox, InboxItem};
use super::limits::{CHECK_EVERY, INBOX_BYTES};
use super::outbox::MessageQueue;
use super::readers::{BlockedSender, Readers};
use super::{Error, GivenUp};
use crate::base::id::GroupName;
use crate::base::time::Instant;
use crate::endpoint::{Endpoint, Event};
use crate::machine::{Machine as _, Wakeup};
use crate::order::Order;

/// The endpoint, with a queue in front of each of its groups and one for events.
#[derive(Debug)]
pub(super) struct QueuedEndpoint {
    pub(super) endpoint: Endpoint,
    pub(super) readers: Readers,
    outboxes: BTreeMap<GroupName, MessageQueue>,
    inbox: Inbox,
    /// Whether the other members get room for the events in the inbox. This ends when the application reads.
    is_yielding: bool,
    /// Time without progress after which this node gives up.
    patience: Duration,
    /// When to check the groups that are being left.
    check_at: Option<Instant>,
    /// Once the node is closing, what it has given up.
    closing: Option<Vec<GivenUp>>,
}

impl QueuedEndpoint {
    pub(super) fn new(now: Instant, endpoint: Endpoint, patience: Duration) -> QueuedEndpoint {
        QueuedEndpoint {
            endpoint,
            readers: Readers::new(now),
            outboxes: BTreeMap::new(),
            inbox: Inbox::default(),
            is_yielding: false,
            patience,
            check_at: None,
            closing: None,
        }
    }

    pub(super) fn join(&mut self, now: Instant, group: GroupName, order: Order) -> Result<(), Error> {
        self.check_open()?;
        // A group that was left before it was found can be joined at once. The end of that stay must not end this one.
        while self.outboxes.contains_key(&group)
            && !self.endpoint.is_in(group)
            && let Some(item) = self.poll_endpoint()
        {
            self.inbox.push(item);
        }
        self.endpoint.join(now, group, order).map_err(|reason| Error::Join { group, reason })?;
        self.outboxes.insert(group, MessageQueue::new(now, group));
        Ok(())
    }

    /// Queues a message. Returns false if there is no room.
    pub(super) fn send(&mut self, now: Instant, group: GroupName, message: &Bytes) -> Result<bool, Error> {
        let is_queued = self.outbox(group)?.push(now, message);
        if let Some(outbox) = self.outboxes.get_mut(&group) {
            outbox.advance(now, &mut self.endpoint, self.patience);
        }
        Ok(is_queued)
    }

    /// Makes sure that a sender without room does not wait for ever. Returns when it must call again.
    pub(super) fn unblock(
        &mut self,
        now: Instant,
        group: GroupName,
        sender: &BlockedSender,
    ) -> Result<Duration, Error> {
        if let Some(time) = self.readers.present_for(now, sender) {
            return Ok(time);
        }
        if self.inbox.is_full() && (self.readers.is_own(sender) || self.readers.silence(now) >= self.patience)
        {
            let text = format!("{} MiB of events are unread; read some, then send again", INBOX_BYTES >> 20);
            return Err(io::Error::new(ErrorKind::WouldBlock, text).into());
        }
        let outbox = self.outboxes.get_mut(&group).ok_or(Error::NotAMember(group))?;
        outbox.check(now, &self.endpoint);
        self.is_yielding |= outbox.is_stalled(now);
        // With a full inbox, it is this node's own reader that holds the group up.
        if outbox.standstill(now).min(now.since(sender.since)) >= self.patience && !self.inbox.is_full() {
            let time = self.patience;
            let text =
                format!("#{group} has not moved for {time:?}; read the events to see whom it waits for");
            return Err(io::Error::new(ErrorKind::TimedOut, text).into());
        }
        self.set_events_aside(now);
        Ok(CHECK_EVERY)
    }

    /// Leaves a group after everything queued for it.
    pub(super) fn leave(&mut self, now: Instant, group: GroupName) -> Result<(), Error> {
        self.outbox(group)?.drain(now);
        self.advance(now);
        Ok(())
    }

    /// Starts to leave all groups. From now on, events are dropped.
    pub(super) fn close(&mut self, now: Instant) {
        self.closing.get_or_insert_default();
        self.outboxes.values_mut().filter(|outbox| outbox.is_open()).for_each(|outbox| outbox.drain(now));
    }

    /// Whether the node is closing and has left all groups.
    pub(super) fn is_closed(&self) -> bool {
        self.closing.is_some() && self.endpoint.groups().is_empty()
    }

    /// Returns the messages that were given up in stays whose end the application has not read.
    pub(super) fn given_up(&self) -> Vec<GivenUp> {
        self.closing.clone().unwrap_or_default()
    }

    /// Passes on what is queued, as far as the groups accept it.
    pub(super) fn advance(&mut self, now: Instant) {
        for outbox in self.outboxes.values_mut() {
            outbox.advance(now, &mut self.endpoint, self.patience);
        }
        let draining = || self.outboxes.values().filter(|outbox| outbox.is_draining());
        self.check_at = draining().next().map(|_| now + CHECK_EVERY);
        self.is_yielding |= draining().any(|outbox| outbox.is_stalled(now));
        if self.closing.is_some() {
            while let Some(item) = self.inbox.pop().or_else(|| self.poll_endpoint()) {
                self.closing.get_or_insert_default().extend(item.given_up.map(|given_up| *given_up));
            }
        } else if self.check_at.is_some() && self.is_yielding {
            self.set_events_aside(now);
        }
        self.withhold(now);
    }

    /// Returns the next event for the application.
    pub(super) fn poll_event(&mut self, now: Instant) -> Option<Event> {
        if self.closing.is_some() {
            return None;
        }
        self.is_yielding = false;
        let set_aside = self.inbox.pop().inspect(|_| self.withhold(now));
        let event = set_aside.or_else(|| self.poll_endpoint())?.event;
        if let Event::Private { id, .. } = event {
            self.endpoint.accept_private(now, id);
        }
        Some(event)
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        let check = self.check_at.map(|at| Wakeup { at, reason: "node: check the progress of leaving" });
        Wakeup::earliest(self.endpoint.poll_timeout(), check)
    }

    fn check_open(&self) -> Result<(), Error> {
        match self.closing {
            Some(_) => Err(Error::closed()),
            None => Ok(()),
        }
    }

    fn outbox(&mut self, group: GroupName) -> Result<&mut MessageQueue, Error> {
        self.check_open()?;
        self.outboxes.get_mut(&group).filter(|outbox| outbox.is_open()).ok_or(Error::NotAMember(group))
    }

    fn set_events_aside(&mut self, now: Instant) {
        while !self.inbox.is_full()
            && let Some(item) = self.poll_endpoint()
        {
            self.inbox.push(item);
        }
        self.withhold(now);
    }

    /// Tells the groups how much of the inbox the other members are to count as unread.
    fn withhold(&mut self, now: Instant) {
        for &group in self.outboxes.keys() {
            let fragments = if self.is_yielding { 0 } else { self.inbox.fragments(group) };
            self.endpoint.withhold(now, group, fragments);
        }
    }

    fn poll_endpoint(&mut self) -> Option<InboxItem> {
        loop {
            let mut event = self.endpoint.poll_event()?;
            let given_up = match &mut event {
                Event::Writable { .. } | Event::PrivateWritable { .. } => continue,
                Event::Left { group, clean } => self.end_stay(*group, *clean).inspect(|_| *clean = false),
                Event::Refused { group, .. } => self.end_stay(*group, false),
                _ => None,
            };
            return Some(InboxItem { event, given_up });
        }
    }

    fn end_stay(&mut self, group: GroupName, is_clean: bool) -> Option<Box<GivenUp>> {
        let given_up = self.outboxes.remove(&group)?.end(is_clean)?;
        log::warn!("{given_up}");
        Some(Box::new(given_up))
    }
}

#[cfg(test)]
mod tests;
