//! Requests that change what the store keeps. They are answered once the change is durable.
//!
//! Meanwhile the tracker handles nothing else from that client, so its answers stay in order. Other clients are not
//! affected.

use std::collections::{BTreeSet, VecDeque};

use decury::base::id::UserName;
use decury::base::time::Instant;

use super::{Server, session};
use crate::directory::{DirectoryChange, SessionId};
use crate::limits::{SWEEP_EVERY, UNHANDLED_MAX, UNSTORED_MAX};
use crate::protocol::mail::LetterPart;
use crate::protocol::messages::{
    Closing, SignIn, TrackerAnswer, TrackerContact, TrackerFrame, TrackerNotice, TrackerRefusal,
    TrackerRequest, TrackerRequestFrame,
};
use crate::store::{ChangeResult, DirectoryStore, KeyValue, StoreChange, StoreEvent};
use crate::stream_machine::{StreamId, StreamMachine as _};

#[derive(Clone, Debug, Default)]
pub(super) struct StoreChanges {
    /// The changes of this turn.
    new: Vec<StoreChange>,
    /// All changes without a result, with what they write.
    open: VecDeque<(Purpose, Vec<KeyValue>)>,
    /// Users at other trackers who are being looked for.
    sought: BTreeSet<UserName>,
    /// The earliest time for the next sweep.
    sweep_at: Instant,
}

/// The reason for a change.
#[derive(Clone, Debug)]
enum Purpose {
    /// A client's request, which waits for it.
    Request { stream: StreamId, asked: Box<TrackerRequestFrame> },
    /// The same, after the store has refused a change that also adds something.
    Removal { stream: StreamId, asked: Box<TrackerRequestFrame> },
    /// A user was seen. Nothing waits for this.
    LastSeen(UserName),
    /// Entries are of no more use. Nothing waits for their removal.
    Tidying,
    /// Other trackers are to know what has changed about a user.
    Sharing(UserName),
    /// Another tracker is to know that a node looks for this user there.
    Seeking(UserName),
}

impl StoreChanges {
    fn add(&mut self, purpose: Purpose, change: StoreChange) {
        self.open.push_back((purpose, change.writes.clone()));
        self.new.push(change);
    }
}

impl<S: DirectoryStore> Server<S> {
    /// Submits the changes of this turn, and handles what the store reports.
    pub(super) fn exchange_changes(&mut self, now: Instant) {
        let mut has_failed = false;
        loop {
            // After a failure, the next turn tries again.
            let shared = if has_failed { Vec::new() } else { self.directory.plan_sharing() };
            for (name, change) in shared {
                self.changes.add(Purpose::Sharing(name), change);
            }
            if !self.changes.new.is_empty() {
                self.store.submit(std::mem::take(&mut self.changes.new));
            }
            match self.store.poll() {
                None => return,
                Some(StoreEvent::Result(result)) => {
                    has_failed |= result == ChangeResult::Failed;
                    self.handle_result(now, result);
                }
                Some(StoreEvent::News(entries)) => self.handle_entries(now, entries),
                Some(StoreEvent::All(entries)) => {
                    self.handle_entries(now, self.directory.replacement(entries))
                }
                Some(StoreEvent::Reached(is_reached)) => self.handle_reached(is_reached),
            }
        }
    }

    /// Notes whether the store works. Once it is back, clients read their mailboxes, which may have failed meanwhile.
    fn handle_reached(&mut self, is_reached: bool) {
        self.is_store_reached = is_reached;
        let has_mail = |name| is_reached && self.directory.waiting_mail(name).is_some();
        let readers = self.connections.iter().filter(|(_, client)| client.name.is_some_and(has_mail));
        for stream in readers.map(|(stream, _)| *stream).collect::<Vec<_>>() {
            self.send(stream, &TrackerFrame::Notice(TrackerNotice::MailWaiting { messages: 0 }));
        }
    }

    /// Handles the result of the oldest change.
    fn handle_result(&mut self, now: Instant, result: ChangeResult) {
        let Some((purpose, writes)) = self.changes.open.pop_front() else { return };
        match &result {
            ChangeResult::Done(_) => self.handle_entries(now, writes),
            ChangeResult::Conflict(current) => self.handle_entries(now, current.clone()),
            ChangeResult::Failed => self.counted.failed_changes += 1,
        }
        if let (Purpose::Request { stream, asked }, ChangeResult::Failed) = (&purpose, &result)
            && let TrackerRequest::TakeMail { numbers } = &asked.body
            && let Some(change) =
                self.directory.plan_take(session(*stream), self.time_of_day(now), numbers, false)
        {
            let (stream, asked) = (*stream, asked.clone());
            return self.changes.add(Purpose::Removal { stream, asked }, change);
        }
        match (purpose, result) {
            (Purpose::Request { stream, asked } | Purpose::Removal { stream, asked }, result) => {
                self.handle_stored(now, stream, *asked, &result);
            }
            (Purpose::LastSeen(name), ChangeResult::Conflict(_)) => self.note_last_seen(now, name),
            (Purpose::Sharing(name), result) => {
                self.directory.end_sharing(name, matches!(result, ChangeResult::Done(_)));
            }
            (Purpose::Seeking(user), result) => {
                self.changes.sought.remove(&user);
                // The other trackers have got the entry as news. If it stayed, searches could fill the store.
                if result != ChangeResult::Failed {
                    self.changes.add(Purpose::Tidying, self.directory.plan_search(user, None));
                }
            }
            (Purpose::LastSeen(_) | Purpose::Tidying, _) => {}
        }
    }

    /// Handles entries that the store has now, and informs the users whom they concern.
    fn handle_entries(&mut self, now: Instant, entries: Vec<KeyValue>) {
        let (receivers, banned) = (self.directory.receivers(&entries), self.directory.banned_by(&entries));
        for outcome in self.directory.handle_stored(entries) {
            // There is no request to answer.
            _ = self.deliver(outcome);
        }
        for SessionId(user) in banned {
            self.expel(now, StreamId(user));
        }
        for warning in self.capacity.check(now, &self.directory, self.config.limits.mail_bytes) {
            log::warn!("{warning}");
        }
        let waiting = TrackerNotice::MailWaiting { messages: 0 };
        for SessionId(receiver) in receivers {
            self.send(StreamId(receiver), &TrackerFrame::Notice(waiting.clone()));
        }
    }

    /// Informs another tracker that a node looks for a user there.
    pub(super) fn seek_elsewhere(&mut self, user: UserName, contact: &TrackerContact) {
        if self.changes.open.len() < UNSTORED_MAX && self.changes.sought.insert(user) {
            self.changes.add(Purpose::Seeking(user), self.directory.plan_search(user, Some(contact)));
        }
    }

    /// Stores that a user is signed in, or was until now.
    pub(super) fn note_last_seen(&mut self, now: Instant, name: UserName) {
        if self.changes.open.len() < UNSTORED_MAX
            && let Some(change) = self.directory.plan_last_seen(name, self.time_of_day(now))
        {
            self.changes.add(Purpose::LastSeen(name), change);
        }
    }

    /// Tidies up at a sign-in: letters to this user that were never completed, and now and then deleted accounts.
    pub(super) fn tidy(&mut self, now: Instant, name: UserName) {
        let (at_us, room) = (self.time_of_day(now), UNSTORED_MAX.saturating_sub(self.changes.open.len()));
        let mut changes = Vec::from_iter(self.directory.plan_tidy(name, at_us));
        if now >= self.changes.sweep_at {
            self.changes.sweep_at = now + SWEEP_EVERY;
            changes.extend(self.directory.plan_sweep(at_us).take(room));
        }
        changes.into_iter().take(room).for_each(|change| self.changes.add(Purpose::Tidying, change));
    }

    /// Returns the change that stores a part of a client's letter; `None` if it is there already.
    pub(super) fn plan_post(
        &mut self,
        now: Instant,
        stream: StreamId,
        to: UserName,
        part: &LetterPart,
    ) -> Result<Option<StoreChange>, TrackerRefusal> {
        let (at_us, budget) = (self.time_of_day(now), self.config.limits.mail_bytes);
        self.directory.plan_post(self.user_session(stream), at_us, to, part, budget)
    }

    /// Lets a request wait until its change is stored. [`Server::handle_stored`] goes on with it.
    pub(super) fn await_store(&mut self, stream: StreamId, asked: TrackerRequestFrame, change: StoreChange) {
        if let Some(connection) = self.connections.get_mut(&stream) {
            connection.unhandled = Some(Vec::new());
            self.changes.add(Purpose::Request { stream, asked: Box::new(asked) }, change);
        }
    }

    /// Keeps the bytes behind a request that waits. Returns whether there is such a request.
    pub(super) fn defer(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) -> bool {
        let Some(connection) = self.connections.get_mut(&stream) else { return false };
        let Some(unhandled) = &mut connection.unhandled else { return false };
        unhandled.extend_from_slice(bytes);
        if !bytes.is_empty() {
            self.leases.renew(now, stream);
        }
        if unhandled.len() > UNHANDLED_MAX {
            self.close(now, stream, Closing::TooFast);
        }
        true
    }

    /// Returns why an unknown account is not deleted. A tracker that is cut off may only have missed its creation.
    pub(super) fn refusal_of_unknown_account(&self) -> TrackerRefusal {
        let is_cut_off = !self.is_store_reached && self.store.shared_as().is_some();
        if is_cut_off { TrackerRefusal::NotSaved } else { TrackerRefusal::NoAccount }
    }

    fn has_no_account(&self, stream: StreamId) -> bool {
        let name = self.connections.get(&stream).and_then(|connection| connection.name);
        name.is_some_and(|name| !self.directory.has_account(name))
    }

    /// Signs out a user whose account is deleted.
    fn end_account(&mut self, now: Instant, stream: StreamId, request: u32) {
        let result = self.apply(now, stream, DirectoryChange::Delete);
        self.answer(stream, request, result);
        self.close(now, stream, Closing::SignedOut);
    }

    /// Continues with a request and its client, once the store has an answer.
    fn handle_stored(
        &mut self,
        now: Instant,
        stream: StreamId,
        asked: TrackerRequestFrame,
        result: &ChangeResult,
    ) {
        if matches!(asked.body, TrackerRequest::Join { .. }) {
            self.directory.end_join(session(stream));
        }
        let connection = self.connections.get_mut(&stream);
        let Some(unhandled) = connection.and_then(|connection| connection.unhandled.take()) else { return };
        let (request, is_failed) = (asked.request, *result == ChangeResult::Failed);
        match (result, &asked.body) {
            // It has happened, although the store did not learn it at once.
            (ChangeResult::Conflict(_), TrackerRequest::Forget { user })
                if self.directory.plan_removal(*user).is_none() =>
            {
                self.answer(stream, request, Ok(TrackerAnswer::Done));
            }
            (ChangeResult::Conflict(_), TrackerRequest::Unban { user })
                if !self.directory.is_banned(*user, self.time_of_day(now)) =>
            {
                self.answer(stream, request, Ok(TrackerAnswer::Done));
            }
            (ChangeResult::Conflict(_), TrackerRequest::DeleteAccount) if self.has_no_account(stream) => {
                self.end_account(now, stream, request);
            }
            // Another client was faster. The request now meets what that one has stored.
            (ChangeResult::Conflict(_), _) => self.proceed(now, stream, asked),
            // If the account is not stored, the user is a guest.
            (_, TrackerRequest::SignIn(sign_in)) => {
                let result = self.sign_in(now, stream, SignIn::clone(sign_in));
                self.answer(stream, request, result);
            }
            // Without the store there is no seat. The group itself then refuses an eleventh member.
            (_, &TrackerRequest::Join { group, order }) => {
                let result = self.enter_group(now, stream, group, DirectoryChange::Join { group, order });
                self.answer(stream, request, result);
            }
            (_, TrackerRequest::Find { user }) => {
                if let ChangeResult::Done(account) = result {
                    self.handle_entries(now, account.clone());
                }
                let result = self.find(now, stream, *user);
                if is_failed && result == Err(TrackerRefusal::NoSuchUser) {
                    self.send(stream, &TrackerFrame::Notice(TrackerNotice::Outdated));
                }
                self.answer(stream, request, result);
            }
            (ChangeResult::Failed, _) => self.answer(stream, request, Err(TrackerRefusal::NotSaved)),
            (ChangeResult::Done(_), TrackerRequest::DeleteAccount) => self.end_account(now, stream, request),
            (ChangeResult::Done(values), TrackerRequest::Mail { after }) => {
                let mail = self.directory.mail(session(stream), *after, values);
                self.answer(stream, request, Ok(mail));
            }
            (ChangeResult::Done(_), _) => self.answer(stream, request, Ok(TrackerAnswer::Done)),
        }
        self.handle_bytes(now, stream, &unhandled);
    }
}
