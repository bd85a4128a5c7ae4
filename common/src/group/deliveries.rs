//! The queue from the order to the application, in the order of delivery.
//!
//! If a view has members from another side, the queue stops behind it until this member has received the messages
//! that they delivered before, or gives up on them. Those messages come right after the view, and everything later
//! waits. Messages that pass are kept for other members. The set of known messages is updated by whole views as they
//! pass, so that a [`Mark`](super::history) is exact.

use std::collections::{BTreeSet, VecDeque};

use super::history::catch_up::{CatchUp, DueRequest, RecoveredHistory, Sources};
use super::history::store::{History, Remembered};
use super::history::stored::StoredMessage;
use super::unread::Unread;
use super::{Batch, Delivery, Event, HeldMessage, WaitsFor};
use crate::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId, UserName, ViewId};
use crate::base::limits::{HISTORY_MAX, STORE_MESSAGES};
use crate::base::time::Instant;
use crate::machine::Wakeup;
use crate::membership::{Known, KnownSenders, View};
use crate::mesh::Mesh;
use crate::wire::membership::{Digest, HistoryChunk};

/// Number of unread fragments above which this member does not catch up on history.
///
/// Messages from another side must not slow down the group.
const PAST_MAX: usize = 2 * STORE_MESSAGES;

#[derive(Clone, Debug)]
pub(super) struct Deliveries {
    group: GroupName,
    pub(super) history: History,
    /// Whether history has come that no other member has claimed to know.
    pub(super) has_unshared: bool,
    /// Whether this node has founded the group only to wait for its members. It then takes what a newcomer would get.
    pub(super) is_newcomer: bool,
    /// Whether the older messages that a newcomer does not get count as a gap. The messenger promises no more than the last.
    pub(super) reports_older: bool,
    /// Whether the application puts off reading. What is ready then counts as waiting.
    pub(super) is_held: bool,
    ready: Unread,
    /// Items that wait behind the history that is being caught up.
    waiting: VecDeque<Item>,
    /// Size of these items, in fragments.
    waiting_size: usize,
    /// Size of the waiting items that were there when the current view began, in fragments.
    backlog: usize,
    pub(super) catch_up: Option<CatchUp>,
    /// Messages that this node knew when it joined, from an earlier stay in the group.
    former: Known,
    /// The delivered messages that follow a missing one. Members send them again, and the store may have dropped them by then.
    after_gaps: BTreeSet<MessageId>,
    /// Last messages of the view in which this node left.
    left: Vec<MessageId>,
    /// Whether the stay is over. Nothing is caught up after that.
    is_over: bool,
}

#[derive(Clone, Debug)]
struct Item {
    event: Delivery,
    /// The view that this event announces.
    begins: Option<Box<Beginning>>,
}

/// A view that begins.
#[derive(Clone, Debug)]
pub(super) struct Beginning {
    pub(super) view: View,
    /// Last message of each member that was delivered in the view before.
    pub(super) ended: Vec<MessageId>,
    /// Members that this member asks for history.
    pub(super) sources: Option<Sources>,
}

impl Deliveries {
    pub(super) fn new(group: GroupName, history: History) -> Deliveries {
        Deliveries {
            group,
            former: Known::clone(history.known()),
            after_gaps: BTreeSet::new(),
            history,
            has_unshared: false,
            is_newcomer: false,
            reports_older: false,
            is_held: false,
            ready: Unread::default(),
            waiting: VecDeque::new(),
            waiting_size: 0,
            backlog: 0,
            catch_up: None,
            left: Vec::new(),
            is_over: false,
        }
    }

    /// Returns the size of what the application has not read, in fragments.
    pub(super) fn size(&self) -> usize {
        self.ready.size() + self.waiting_size
    }

    /// Returns how much of the queue at the current view's beginning is still unread, in fragments.
    pub(super) fn backlog(&self) -> usize {
        self.backlog
    }

    /// Returns how much of the current view waits behind history or behind the backlog, in fragments.
    ///
    /// The backlog ends with the view's own event. So an application that has not begun to read confirms nothing.
    pub(super) fn deferred(&self) -> usize {
        match self.backlog {
            0 if !self.is_held => self.waiting_size,
            backlog => self.size().saturating_sub(backlog),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ready.is_empty() && self.waiting.is_empty()
    }

    /// Whether the application has read everything, and no earlier messages are on their way.
    pub(super) fn is_caught_up(&self) -> bool {
        self.catch_up.is_none() && self.is_empty()
    }

    /// Whether earlier messages are on their way, behind which all newer ones wait.
    pub(super) fn awaits_history(&self) -> bool {
        self.catch_up.is_some()
    }

    pub(super) fn has_unread_message(&self) -> bool {
        self.ready.has_message()
    }

    pub(super) fn has_event(&self) -> bool {
        !self.ready.is_empty()
    }

    #[inline]
    pub(super) fn poll(&mut self, is_whole: bool) -> Option<Delivery> {
        let before = self.ready.size();
        let event = self.ready.pop(is_whole)?;
        self.backlog = self.backlog.saturating_sub(before - self.ready.size());
        Some(event)
    }

    /// Appends an event.
    #[inline]
    pub(super) fn push(&mut self, now: Instant, event: impl Into<Delivery>) {
        let event = event.into();
        match self.catch_up {
            Some(_) => self.wait(Item { event, begins: None }),
            None => self.pass(now, event),
        }
    }

    fn wait(&mut self, item: Item) {
        self.waiting_size += item.event.fragments();
        self.waiting.push_back(item);
    }

    /// Appends a notice about the present.
    ///
    /// It does not wait with the messages for the history, but keeps its order among views and other notices.
    pub(super) fn push_news(&mut self, now: Instant, event: Event) {
        let is_traffic =
            |item: &Item| matches!(item.event, Delivery::Batch(_) | Delivery::Event(Event::Writable { .. }));
        match self.waiting.iter().all(is_traffic) {
            true => self.ready.push(event),
            false => self.push(now, event),
        }
    }

    /// Reports a wait for a member. If it is for history, the notice overtakes the views that wait for the same.
    pub(super) fn report_wait(&mut self, now: Instant, member: UserName) {
        let event = Event::WaitingFor { group: self.group, member };
        match self.late_source() == Some(member) {
            true => self.ready.push(event),
            false => self.push_news(now, event),
        }
    }

    /// Begins a view, which `event` announces.
    pub(super) fn begin(&mut self, now: Instant, event: Event, beginning: Beginning) {
        self.wait(Item { event: event.into(), begins: Some(Box::new(beginning)) });
        self.backlog = self.size();
        self.pump(now);
    }

    /// Handles that this node has left with the view in which these were the last messages delivered.
    pub(super) fn leave(&mut self, ended: Vec<MessageId>) {
        self.left = ended;
    }

    /// Ends the stay of `me` and releases everything that waits.
    ///
    /// `ended` has the last messages delivered in a view that this node is still in. Returns false if a message of
    /// `me` had to be dropped with its causes or its view.
    pub(super) fn end(&mut self, now: Instant, me: MemberId, ended: &[MessageId]) -> bool {
        self.is_over = true;
        if self.catch_up.take().is_some() {
            return self.end_behind(now, me);
        }
        self.pump(now);
        self.history.end_view(&self.left);
        self.history.end_view(ended);
        true
    }

    /// Ends a stay while this member was still catching up.
    ///
    /// The newer messages that wait are dropped. They would hide the older ones from the next stay, which gets both.
    /// Only the member's own ones are delivered, unless the group's order puts them behind the others, or they belong
    /// to a view that the application has not seen.
    fn end_behind(&mut self, now: Instant, me: MemberId) -> bool {
        self.waiting_size = 0;
        let (mut has_dropped, mut is_later_view) = (false, false);
        for Item { event, begins } in std::mem::take(&mut self.waiting) {
            is_later_view |= begins.is_some();
            let Delivery::Batch(Batch { ref stored, position, .. }) = event else { continue };
            let (id, clock) = (stored.last(), &stored.clock);
            if id.sender != me {
                has_dropped = true;
            } else if is_later_view || position.is_some() || has_dropped && !clock.is_empty() {
                return false;
            } else {
                self.history.learn(std::iter::once(id));
                self.pass(now, event);
            }
        }
        true
    }

    /// Consumes the queue at the end of a stay. The result begins the next stay.
    pub(super) fn into_former(self, group: GroupId) -> Remembered {
        self.history.into_former(group)
    }

    /// Whether a message was delivered in an earlier view, or has come as history.
    pub(super) fn knows(&self, id: MessageId) -> bool {
        self.history.known().get(&id.sender).is_some_and(|&last| id.count <= last)
    }

    /// Returns what this member will know once everything in the queue has passed.
    ///
    /// `delivered` has the last messages of the current view.
    pub(super) fn known_with(&self, delivered: Vec<MessageId>) -> Digest {
        let limit = self.history.settings.bounds.digest;
        let mut known = KnownSenders::from_iter(self.history.known().digest(limit));
        let ended = self.beginnings().map(|beginning| &beginning.ended);
        for last in ended.chain([&delivered]) {
            known.note_delivered(last);
        }
        known.digest(limit)
    }

    /// Whether the event that announces this view is still waiting.
    pub(super) fn will_come_to(&self, view: ViewId) -> bool {
        self.beginnings().any(|beginning| beginning.view.id == view)
    }

    fn beginnings(&self) -> impl Iterator<Item = &Beginning> {
        self.waiting.iter().filter_map(|item| item.begins.as_deref())
    }

    /// Returns the delivered messages that wait behind the history being caught up.
    pub(super) fn held(&self) -> impl Iterator<Item = HeldMessage> {
        let batches = self.waiting.iter().filter_map(|item| match &item.event {
            Delivery::Batch(batch) => Some(&batch.stored),
            _ => None,
        });
        batches.flat_map(|batch| {
            batch.ids().map(|id| HeldMessage { id, from: batch.from, waits_for: WaitsFor::Past })
        })
    }
    /// Returns the member whose history keeps deliveries waiting, if it has not answered in time.
    pub(super) fn late_source(&self) -> Option<UserName> {
        self.catch_up.as_ref()?.late_source().filter(|_| !self.waiting.is_empty())
    }

    /// Handles a part of the history that this member requested.
    pub(super) fn handle_history_chunk(&mut self, now: Instant, from: Incarnation, chunk: HistoryChunk) {
        if let Some(catch_up) = &mut self.catch_up {
            let repeats = chunk.said.windows(2).filter(|pair| pair[0].id == pair[1].id);
            let mut labels = repeats.map(|pair| StoredMessage::from_wire(pair[1].clone())).collect();
            self.history.labels.take_from(&mut labels);
            catch_up.handle_history_chunk(now, from, chunk);
        }
        self.pump(now);
    }

    /// Returns the next history request if one is due, and whether it is a repetition.
    pub(super) fn advance(&mut self, now: Instant, mesh: &Mesh, current: &View) -> Option<DueRequest> {
        loop {
            let ask = self.catch_up.as_mut()?.advance(now, mesh, current);
            if ask.is_some() || !self.pump(now) {
                return ask;
            }
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        let at = self.catch_up.as_ref()?.ask_at();
        Some(Wakeup { at, reason: "group: request the history" })
    }

    /// Releases the items that need not wait. Returns true if this finished catching up.
    fn pump(&mut self, now: Instant) -> bool {
        let mut has_caught_up = false;
        loop {
            if let Some(catch_up) = &mut self.catch_up {
                let Some(history) = catch_up.poll_history() else { return has_caught_up };
                let view = catch_up.view();
                self.catch_up = None;
                self.finish_catch_up(now, view, history);
                has_caught_up = true;
            }
            let Some(Item { event, begins }) = self.waiting.pop_front() else { return has_caught_up };
            self.waiting_size -= event.fragments();
            match begins {
                None => self.pass(now, event),
                Some(beginning) => {
                    self.ready.push(event);
                    self.pass_view(now, *beginning);
                }
            }
        }
    }

    fn pass(&mut self, now: Instant, event: Delivery) {
        if let Delivery::Batch(batch) = &event {
            self.history.push(now, batch.stored.clone());
        }
        self.ready.push(event);
    }

    fn pass_view(&mut self, now: Instant, beginning: Beginning) {
        let Beginning { view, ended, sources } = beginning;
        self.history.enter(&view);
        self.history.end_view(&ended);
        self.history.mark_before(now, &view);
        match sources.filter(|sources| !self.is_over && sources.may_have_news(&self.history)) {
            Some(sources) if self.size() < PAST_MAX => {
                self.catch_up = Some(CatchUp::new(now, sources, &self.history));
            }
            skipped => {
                if skipped.is_some() {
                    self.ready.push(Event::HistoryGap { group: self.group });
                }
                self.history.mark_after(now, view.id);
                self.history.complete();
            }
        }
    }

    /// Appends the messages that the other side delivered before this view, as far as they came.
    fn finish_catch_up(&mut self, now: Instant, view: ViewId, mut history: RecoveredHistory) {
        if std::mem::take(&mut self.is_newcomer) {
            let payloads = history.entries.iter().map(|entry| &entry.payload);
            let start = self.history.settings.start_of_last(HISTORY_MAX, payloads);
            history
                .claimed
                .note(history.entries.drain(..start).map(|entry| (entry.id.sender, entry.id.count)));
            history.has_gap &= start == 0;
        }
        self.pass_history(now, view, history);
        self.history.mark_after(now, view);
        self.history.complete();
    }

    /// Appends messages from before this view.
    ///
    /// A message after a missing one is delivered, but does not count as known. So other members send the missing one
    /// when they are there.
    pub(super) fn pass_history(&mut self, now: Instant, view: ViewId, history: RecoveredHistory) {
        let RecoveredHistory { mut entries, claimed, has_gap, lacks_some } = history;
        let has_gap = has_gap || (lacks_some && self.reports_older);
        if entries.is_empty() && claimed.is_empty() && !has_gap {
            return;
        }
        let (before, stored) = (self.history.known().clone(), self.history.ids());
        self.history.learn(claimed.by_age().iter().map(|&(sender, count)| MessageId { sender, count }));
        self.history.learn_received(entries.iter().map(|entry| entry.id).collect());
        entries.retain(|entry| !stored.contains(&entry.id));
        if has_gap || entries.iter().any(|entry| !self.knows(entry.id)) {
            self.ready.push(Event::HistoryGap { group: self.group });
        }
        for entry in entries {
            self.history.push(now, entry.clone().into());
            let is_new = self.former.get(&entry.id.sender).is_none_or(|&known| known < entry.id.count);
            if is_new && self.after_gaps.insert(entry.id) {
                self.ready.push(Delivery::Batch(Batch::history(entry, self.group, view)));
            }
        }
        self.after_gaps.retain(|id| !self.history.known().covers(id.sender, id.count));
        while self.after_gaps.len() > STORE_MESSAGES {
            self.after_gaps.pop_first();
        }
        let news =
            self.history.known().by_age().iter().filter(|&&(sender, count)| !before.covers(sender, count));
        let last: Vec<MessageId> = news.map(|&(sender, count)| MessageId { sender, count }).collect();
        self.has_unshared |= last.iter().any(|id| claimed.get(&id.sender) < Some(&id.count));
        if !last.is_empty() {
            self.ready.push(Event::HistoryKnown { group: self.group, last });
        }
    }
}
