//! Runs a session for its driver: datagrams, the tracker's streams, the disk's tasks, and deadlines.

use std::net::SocketAddr;

use decury::base::address::{outside_address, outside_node};
use decury::base::time::Instant;
use decury::machine::{Machine, Transmit, Wakeup};
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};

use crate::model::payload::group_codec;
use crate::model::{Chat, Notice, StoreReply, StoreTask};
use crate::session::Session;
use crate::session::files::{FileReply, FileTask, NewOffer};

impl Session {
    /// Detects a pause: a call that comes much later than the session requested. Must run before any other deadline.
    fn detect_sleep(&mut self, now: Instant) {
        let Some(shortest) = self.sleep.note_call(&self.core, now) else { return };
        let due = Wakeup::earliest(self.poll_timeout(), self.poll_stream_timeout());
        if let Some(slept) = due.map(|due| now.since(due.at)).filter(|slept| *slept >= shortest) {
            self.sleep.wake_up(&mut self.core, now, slept, self.groups.joined());
        }
    }

    fn own_timeout(&self) -> Option<Wakeup> {
        let own = [
            self.groups.timeout(),
            self.core.phase.timeout(),
            self.faults.poll_timeout(),
            self.private.timeout(&self.core),
            self.peers.timeout(),
            self.reachability.timeout(),
            self.address_book.timeout(),
            self.name_conflicts.timeout(),
            self.lookups.timeout(),
            self.sleep.timeout(&self.core),
            self.shown.timeout(),
            self.files.timeout(),
            self.progress.timeout(),
            self.mailbox.timeout(),
            self.keeper.timeout(&self.core),
        ];
        own.into_iter().fold(None, Wakeup::earliest)
    }

    /// Handles a datagram from the UDP socket or from the tracker, unless a fault keeps it.
    fn handle_arrival(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        let users = self.faults.users_at(&self.core, from);
        if self.faults.handle_datagram(now, from, &users, bytes) {
            self.receive(now, from, bytes);
        }
    }

    /// Handles the datagrams that have come through the tracker.
    fn receive_relayed(&mut self, now: Instant) {
        while let Some((from, datagram)) = self.core.tracker.poll_relayed() {
            self.handle_arrival(now, outside_address(from), &mut datagram.to_vec());
        }
    }

    /// Handles a datagram. After the end it is ignored, because a message confirmed now would never be shown.
    fn receive(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        if !self.core.phase.has_ended() {
            self.core.endpoint.handle_datagram(now, from, bytes);
            while let Some(datagram) = self.core.endpoint.poll_datagram() {
                if !self.keeper.handle_datagram(&mut self.core, now, &datagram) {
                    self.files.handle_datagram(&mut self.core, now, &datagram);
                }
            }
            self.handle_peer_changes(now);
            self.foreign_traffic.check(&mut self.core, now);
        }
    }

    /// Returns the next task for the disk that concerns a file of the user.
    ///
    /// Drain it like [`Machine::poll_transmit`].
    pub fn poll_file_task(&mut self) -> Option<FileTask> {
        self.files.poll_task()
    }

    /// Handles the answer to such a task.
    pub fn handle_file_reply(&mut self, now: Instant, reply: FileReply) {
        if self.core.phase.has_ended() {
            return;
        }
        let was_reading = !self.files.is_idle();
        if let Some(NewOffer { re, chat, offer }) = self.files.handle_reply(&mut self.core, now, reply) {
            match chat {
                Chat::Group(group) => self.send_to(now, re, group, group_codec::encode_offer(&offer)),
                Chat::User(to) => self.write(now, re, to, offer.encode()),
            }
            self.drain_tracker(now);
        }
        // An export waits for offers, also for those that fail.
        if was_reading && self.files.is_idle() {
            self.retry_waiting(now);
            self.drain_tracker(now);
        }
        self.phase_due(now);
    }

    /// Returns the next task for the store.
    pub fn poll_task(&mut self) -> Option<StoreTask> {
        self.core.journal.poll_task()
    }

    /// Handles an answer of the store.
    pub fn handle_store_reply(&mut self, now: Instant, reply: StoreReply) {
        match reply {
            StoreReply::Stored(records) => {
                self.core.journal.note_stored(records);
                self.core.accept_stored(now);
                self.mailbox.handle_stored(&mut self.core, now);
                self.retry_waiting(now);
            }
            StoreReply::Waiting(records) => {
                self.core.journal.release(records);
                self.retry_waiting(now);
            }
            StoreReply::History(answer) => {
                self.history.handle_history(&mut self.core, answer, |group| self.groups.is_member(group));
                self.retry_waiting(now);
            }
            StoreReply::Found(found) => {
                self.history.handle_found(&mut self.core, found);
                self.retry_waiting(now);
            }
            StoreReply::Exported(exported) => {
                self.history.handle_exported(&mut self.core, exported, 0);
                self.retry_waiting(now);
            }
            StoreReply::ExportedRest { count, missing } => {
                self.history.handle_exported(&mut self.core, Ok(count), missing);
                self.retry_waiting(now);
            }
            StoreReply::Trouble(trouble) => self.core.notice(None, Notice::StoreTrouble { trouble }),
            StoreReply::Working { lost } => self.core.notice(None, Notice::StoreBack { lost }),
        }
        self.phase_due(now);
        self.drain_tracker(now);
    }
}

impl Machine for Session {
    fn handle_datagram(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        self.detect_sleep(now);
        // No network delivers from such an address, but nothing else keeps others from writing it on a datagram.
        if outside_node(&from).is_none() {
            self.handle_arrival(now, from, bytes);
        }
    }

    fn handle_timeout(&mut self, now: Instant) {
        self.detect_sleep(now);
        while let Some((from, mut bytes)) = self.faults.poll_arrival(now) {
            self.receive(now, from, &mut bytes);
        }
        if self.core.endpoint.poll_timeout().is_some_and(|wakeup| wakeup.at <= now) {
            self.core.endpoint.handle_timeout(now);
        }
        self.joins_due(now);
        self.peers_due(now);
        self.reach_due(now);
        self.address_book.handle_timeout(&mut self.core, now);
        self.name_conflicts.handle_timeout(&mut self.core, now);
        self.look_again(now, |_, again| again <= now);
        self.lookups.handle_timeout(&self.core, now);
        self.sleep.handle_timeout(&mut self.core, now);
        self.shown.handle_timeout(&mut self.core, now);
        self.files.handle_timeout(&mut self.core, now);
        self.progress.handle_timeout(&mut self.core, &self.keeper, now);
        self.mailbox.handle_timeout(&mut self.core, now);
        self.keeper_due(now);
        self.phase_due(now);
    }

    fn poll_transmit(&mut self, now: Instant) -> Option<Transmit> {
        loop {
            let transmit = self.core.endpoint.poll_transmit(now)?;
            let Some(node) = outside_node(&transmit.to) else { return Some(transmit) };
            for datagram in transmit.datagrams() {
                self.core.tracker.relay(now, node, datagram);
            }
        }
    }

    fn poll_timeout(&self) -> Option<Wakeup> {
        Wakeup::earliest(self.core.endpoint.poll_timeout(), self.own_timeout())
    }
}

impl StreamMachine for Session {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, peer: SocketAddr) {
        self.core.tracker.handle_opened(now, stream, peer);
        self.drain_tracker(now);
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) {
        self.detect_sleep(now);
        self.core.tracker.handle_bytes(now, stream, bytes);
        self.drain_tracker(now);
        self.receive_relayed(now);
    }

    fn handle_closed(&mut self, now: Instant, stream: StreamId) {
        self.detect_sleep(now);
        self.core.tracker.handle_closed(now, stream);
        self.drain_tracker(now);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        self.detect_sleep(now);
        self.core.tracker.handle_stream_timeout(now);
        self.drain_tracker(now);
    }

    fn poll_stream(&mut self, now: Instant) -> Option<StreamAction> {
        self.core.tracker.poll_stream(now)
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        self.core.tracker.poll_stream_timeout()
    }
}
