//! Runs a session for its driver: datagrams, the tracker's streams, the disk's tasks, and deadlines.

use std::net::SocketAddr;

use decury::base::address::outside_node;
use decury::base::time::Instant;
use decury::machine::{Machine, Transmit, Wakeup};
use decury_model::payload::holding::HOLDING;
use decury_model::payload::note::Note;
use decury_model::{Notice, StoreReply, StoreTask};
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};

use crate::session::Session;
use crate::session::context::Effect;
use crate::session::devices::{INTRODUCTION, Introductions};
use crate::session::facts::PRESENCE;
use crate::session::files::{FileReply, FileTask};
use crate::session::groups::Groups;
use crate::session::keeper::report::REPORT;

impl Session {
    /// Begins a call from the driver, and detects a pause: a call that comes much later than the session has requested.
    fn enter(&mut self, now: Instant) {
        self.core.now = now;
        let Some(shortest) = self.sleep.note_call(&self.core) else { return };
        let due = Wakeup::earliest(self.poll_timeout(), self.poll_stream_timeout());
        if let Some(slept) = due.map(|due| self.core.now.since(due.at)).filter(|slept| *slept >= shortest) {
            Groups::handle_sleep(&mut self.core, slept);
            // The others may have given this node up meanwhile, and it would not notice.
            self.devices.tell_anew(&mut self.core);
            self.sync.compare_anew(self.core.now);
            self.facts.handle_sleep();
            self.sleep.wake_up(&mut self.core, slept);
        }
    }

    /// Handles a datagram from the UDP socket or from the tracker, unless a fault keeps it.
    pub(super) fn handle_arrival(&mut self, from: SocketAddr, bytes: &mut [u8]) {
        let from = self.core.endpoint.cast_source(bytes).unwrap_or(from);
        let users = self.faults.users_at(&self.core, from);
        if self.faults.handle_datagram(self.core.now, from, &users, bytes) {
            self.receive(from, bytes);
        }
    }

    /// Handles a datagram. After the end it is ignored, because a message confirmed now would never be shown.
    fn receive(&mut self, from: SocketAddr, bytes: &mut [u8]) {
        if !self.core.phase.has_ended() {
            self.core.endpoint.handle_datagram(self.core.now, from, bytes);
            while let Some(datagram) = self.core.endpoint.poll_datagram() {
                match datagram.payload.first() {
                    Some(&HOLDING) => self.holdings.handle_datagram(&mut self.core, &datagram),
                    Some(&REPORT) => self.keeper.handle_datagram(&mut self.core, &datagram),
                    Some(&INTRODUCTION) => Introductions::handle_datagram(&mut self.core, &datagram),
                    Some(&PRESENCE) => match Note::decode(&datagram.payload[1..]) {
                        Some(Note::Presence(ids, presence)) => {
                            self.handle_presence(Some(datagram.from), &ids, *presence)
                        }
                        _ => log::debug!("dropped a datagram about a departure that does not decode"),
                    },
                    _ => self.files.handle_datagram(&mut self.core, &datagram),
                }
            }
            if let Some((group, node)) = self.core.endpoint.take_turned_away() {
                self.facts.handle_turned_away(&mut self.core, group, node);
            }
            self.foreign_traffic.check(&mut self.core);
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
        self.core.now = now;
        if !self.core.phase.has_ended() {
            self.files.handle_reply(&mut self.core, reply);
        }
        self.settle();
    }

    /// Returns the next task for the store.
    pub fn poll_task(&mut self) -> Option<StoreTask> {
        self.core.journal.poll_task()
    }

    /// Handles an answer of the store.
    pub fn handle_store_reply(&mut self, now: Instant, reply: StoreReply) {
        self.core.now = now;
        let core = &mut self.core;
        match reply {
            StoreReply::Stored(records) => {
                core.journal.note_stored(records);
                core.confirm_stored();
                self.inbox.handle_stored(core);
                self.carrier.handle_stored(core);
                self.renewal.handle_stored(core);
                self.files.offer_ready(core);
            }
            StoreReply::Waiting(records) => {
                core.journal.release(records);
                self.files.handle_unsaved(core, records);
                self.files.offer_ready(core);
            }
            StoreReply::History(answer) => self.history.handle_history(core, answer),
            StoreReply::Found(found) => self.history.handle_found(core, found),
            StoreReply::LookedUp(found) => self.responses.handle_found(core, found),
            StoreReply::Rows(_) if core.phase.is_over() => {}
            StoreReply::Rows(rows) => {
                core.timeline.handle_rows(rows);
                self.draw_screens();
            }
            StoreReply::Quote(chat, quote) => core.handle_quote(chat, quote),
            StoreReply::Receipts(receipts, message) => {
                self.progress.handle_receipts(core, receipts, message.as_deref())
            }
            StoreReply::Holdings(group, stored) => self.holdings.handle_stored(core, group, stored),
            StoreReply::Served(node, number, answer) => {
                self.sync.source.handle_served(core, (node, number), *answer);
            }
            StoreReply::Compared(number, difference) => {
                self.sync.handle_compared(number, difference.map(|it| *it))
            }
            StoreReply::Added(chat, origin, messages) => {
                let count = messages.len();
                for message in messages {
                    core.show(chat, origin, message);
                }
                if origin.is_late() {
                    self.sync.handle_added(core, chat, count);
                }
            }
            StoreReply::Repeated(chat, id) => core.drop_repeated(chat, id),
            StoreReply::Alerts(chat, answer) => self.notifications.handle_answer(core, chat, *answer),
            StoreReply::Pinned(change) => self.handle_pin(&change),
            StoreReply::Backlog(group, to, backlog) => {
                self.keeper.handle_backlog(core, &mut self.outbox, (group, to), backlog)
            }
            StoreReply::LastWords(group, words) => {
                self.departures.handle_last_words(core, group, &words, self.devices.choices.date_of(group));
            }
            StoreReply::Restored(restored) => self.handle_restored(restored),
            StoreReply::Inventory(inventory) => self.handle_inventory(inventory),
            StoreReply::Files(query, answer) => self.files.handle_answer(core, query, answer),
            StoreReply::OffersGone(files) => self.files.handle_gone(core, files),
            StoreReply::FileHeld(node, file) => self.files.handle_held(core, node, &file),
            StoreReply::Trimmed(chat, limit) => core.notice(None, Notice::HistoryFull { chat, limit }),
            StoreReply::Swept(swept) => self.erasures.handle_swept(core, swept),
            StoreReply::Reviewed(review) => self.handle_review(*review),
            StoreReply::Filed(filed) => self.handle_filed(*filed),
            StoreReply::Exported(exported) => self.history.handle_exported(core, exported),
            StoreReply::Trouble(trouble) => {
                core.notice(None, Notice::StoreTrouble { trouble });
                self.erasures.handle_trouble(core, Some(trouble));
            }
            StoreReply::Cramped { lacking, largest } => {
                if !self.files.make_room(core, lacking)
                    && let Some((chat, bytes)) = largest
                {
                    core.notice(None, Notice::LargestConversation { chat, bytes });
                }
            }
            StoreReply::Working { lost } => {
                core.notice(None, Notice::StoreBack { lost });
                self.erasures.handle_trouble(core, None);
            }
        }
        self.core.push(Effect::RetryLines);
        self.settle();
    }
}

impl Machine for Session {
    fn handle_datagram(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        self.enter(now);
        // No network delivers from such an address, but nothing else keeps others from writing it on a datagram.
        if outside_node(&from).is_none() {
            self.handle_arrival(from, bytes);
        }
        self.settle();
    }

    fn handle_timeout(&mut self, now: Instant) {
        self.enter(now);
        while let Some((from, mut bytes)) = self.faults.poll_arrival(now) {
            self.receive(from, &mut bytes);
        }
        if self.core.endpoint.poll_timeout().is_some_and(|wakeup| wakeup.at <= now) {
            self.core.endpoint.handle_timeout(now);
        }
        self.for_each_part(|part, core| part.handle_timeout(core));
        self.settle();
    }

    fn poll_transmit(&mut self, now: Instant) -> Option<Transmit> {
        self.core.now = now;
        loop {
            let transmit = self.core.endpoint.poll_transmit(now)?;
            let Some(node) = outside_node(&transmit.to) else { return Some(transmit) };
            for datagram in transmit.datagrams() {
                self.core.tracker.relay(now, node, datagram);
            }
        }
    }

    fn poll_timeout(&self) -> Option<Wakeup> {
        let shared = Wakeup::earliest(self.core.endpoint.poll_timeout(), self.core.phase.timeout());
        let shared = Wakeup::earliest(shared, self.screens_timeout());
        self.parts().map(|part| part.timeout(&self.core)).fold(shared, Wakeup::earliest)
    }
}

impl StreamMachine for Session {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, peer: SocketAddr) {
        self.core.now = now;
        self.core.tracker.handle_opened(now, stream, peer);
        self.settle();
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) {
        self.enter(now);
        self.sign_in.handle_bytes(&mut self.core);
        self.core.tracker.handle_bytes(now, stream, bytes);
        self.settle();
    }

    fn handle_closed(&mut self, now: Instant, stream: StreamId) {
        self.enter(now);
        self.core.tracker.handle_closed(now, stream);
        self.settle();
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        self.enter(now);
        self.core.tracker.handle_stream_timeout(now);
        self.settle();
    }

    fn poll_stream(&mut self, now: Instant) -> Option<StreamAction> {
        self.core.now = now;
        self.core.tracker.poll_stream(now)
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        self.core.tracker.poll_stream_timeout()
    }
}
