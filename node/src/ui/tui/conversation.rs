//! One conversation: a bounded part of its history without gaps, and the user's place in it.

use std::collections::{BTreeSet, VecDeque};

use decury::base::id::{MessageId, UserName, ViewId};
use decury::endpoint::{HeldMessage, Message};

use crate::model::journal_record::HistoryEntry;
use crate::model::mentions::Me;
use crate::model::{Change, HistoryPart, MemberSummary, Text, Title};

/// The number of messages to read from the history at once.
pub(super) const PART: usize = 100;
/// The messages and bytes that the open conversation keeps. A further part and both margins fit.
const KEPT: (usize, usize) = (6 * PART, 8 << 20);
/// The same for the others, which only count what is unread.
const KEPT_CLOSED: (usize, usize) = (PART, 256 << 10);
/// The messages or bytes to have at hand on each side of the user's place.
const MARGIN: (usize, usize) = (150, 256 << 10);

/// The lowest row on the screen: the last of so many `rows` of a message. `None` is what stands above all messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Anchor {
    pub(super) message: Option<MessageId>,
    pub(super) rows: usize,
}

/// A line that is no message.
#[derive(Debug)]
pub(super) struct Note {
    pub(super) after: Option<MessageId>,
    pub(super) text: String,
    /// The users that the text has by their login names, because their display names had not arrived.
    unnamed: Vec<UserName>,
}

/// A message of the user that is not delivered here yet.
#[derive(Debug)]
pub(super) struct Pending {
    pub(super) re: u64,
    pub(super) id: Option<MessageId>,
    pub(super) text: Text,
}

/// What the draft is for, beside a new message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Reply(MessageId),
    /// With the draft that the edit has displaced.
    Edit(MessageId, String),
}

/// A request for history, and what has happened since. The answer may lack that.
#[derive(Debug)]
struct Reading {
    part: HistoryPart,
    has_missed: bool,
    changes: Vec<(MessageId, UserName, Change)>,
}

#[derive(Debug, Default)]
pub(super) struct Conversation {
    pub(super) messages: VecDeque<HistoryEntry>,
    bytes: usize,
    /// Whether `messages` has the first stored message.
    pub(super) has_start: bool,
    /// Whether there are messages after those in `messages`.
    pub(super) lacks_end: bool,
    is_loaded: bool,
    is_unreadable: bool,
    reading: Option<Reading>,
    latest: Option<MessageId>,

    read: Option<MessageId>,
    is_untold: bool,
    pub(super) unread: usize,
    pub(super) mentions: usize,
    /// The place of the line above new messages: after a message, or above all.
    pub(super) new_after: Option<Option<MessageId>>,

    pub(super) notes: VecDeque<Note>,
    pub(super) pending: Vec<Pending>,
    /// The user's latest message that all members have.
    pub(super) everywhere: Option<MessageId>,
    /// The messages that members who were lost may lack, in order `safe`.
    pub(super) doubtful: VecDeque<MessageId>,
    /// The first messages of the latest views, and the view of the last message.
    pub(super) view_starts: VecDeque<MessageId>,
    view: Option<ViewId>,

    /// The user's place. Without one, the screen follows what comes.
    pub(super) anchor: Option<Anchor>,
    pub(super) chosen: Option<MessageId>,
    /// The draft, while another conversation is open.
    pub(super) draft: String,
    pub(super) purpose: Option<Purpose>,

    pub(super) title: Option<Title>,
    pub(super) is_secret: bool,
    pub(super) is_joining: bool,
    /// Whether the user has been told who can read along.
    pub(super) is_introduced: bool,
    pub(super) is_removed: bool,
    pub(super) has_visitors: bool,
    pub(super) members: Vec<MemberSummary>,
    /// The members that are cut off.
    pub(super) absent: BTreeSet<UserName>,
    /// The messages that wait for others, each with whether it did so a second ago.
    pub(super) held: Vec<(HeldMessage, bool)>,
}

impl Conversation {
    pub(super) fn position(&self, id: MessageId) -> Option<usize> {
        self.messages.iter().rposition(|entry| entry.id == id)
    }

    pub(super) fn find(&self, id: MessageId) -> Option<&HistoryEntry> {
        self.messages.get(self.position(id)?)
    }

    /// Returns the number of messages up to the user's place.
    pub(super) fn place(&self) -> usize {
        let above = |anchor: Anchor| anchor.message.and_then(|id| self.position(id)).map_or(0, |at| at + 1);
        self.anchor.map_or(self.messages.len(), above)
    }

    pub(super) fn is_followed(&self) -> bool {
        self.anchor.is_none() && !self.lacks_end && self.is_loaded
    }

    /// Whether all members have a message of the user. Each delivers one author's messages in order.
    pub(super) fn is_everywhere(&self, id: MessageId) -> bool {
        self.everywhere.is_some_and(|last| last.sender == id.sender && last.count >= id.count)
    }

    /// Formats the number of unread messages. A start counts only as many as it reads.
    pub(super) fn unread_count(&self) -> String {
        if self.unread < PART { self.unread.to_string() } else { format!("{}+", PART - 1) }
    }

    /// Notes what the history does not know about a message.
    pub(super) fn note_delivery(&mut self, message: &Message) {
        if self.view.replace(message.view) != Some(message.view) {
            push_bounded(&mut self.view_starts, message.id);
        }
        if message.uniform == Some(false) {
            push_bounded(&mut self.doubtful, message.id);
        }
    }

    pub(super) fn note(&mut self, text: String) {
        self.note_about(text, Vec::new());
    }

    pub(super) fn note_about(&mut self, text: String, unnamed: Vec<UserName>) {
        if self.notes.back().is_none_or(|last| last.text != text) {
            push_bounded(&mut self.notes, Note { after: self.latest, text, unnamed });
        }
    }

    /// Puts a display name into the notes that lacked it.
    pub(super) fn name_in_notes(&mut self, user: UserName, name: &str) {
        for note in self.notes.iter_mut().filter(|note| note.unnamed.contains(&user)) {
            note.unnamed.retain(|other| *other != user);
            let words = note.text.split(' ').take_while(|word| word.trim_end_matches(',') != user.as_str());
            let start: usize = words.map(|word| word.len() + 1).sum();
            if start < note.text.len() {
                note.text.replace_range(start..start + user.as_str().len(), name);
            }
        }
    }

    /// Adds a message that has just come.
    pub(super) fn add(&mut self, entry: HistoryEntry, me: &Me, is_open: bool, is_seen: bool) {
        self.pending.retain(|pending| pending.id != Some(entry.id));
        if self.position(entry.id).is_some() {
            return;
        }
        if !me.is(entry.from) && !is_seen {
            if self.unread == 0 {
                self.new_after = Some(self.latest);
            }
            self.unread += 1;
            self.mentions += usize::from(me.is_mentioned(entry.from, &entry.text));
        }
        self.latest = Some(entry.id);
        // What the user reads far above stays. New messages are read from the history later.
        if self.lacks_end || (self.anchor.is_some() && self.exceeds(KEPT)) {
            return self.miss();
        }
        self.bytes += entry.text.size();
        self.messages.push_back(entry);
        if self.anchor.is_none() {
            self.drop_oldest(if is_open { KEPT } else { KEPT_CLOSED });
        }
    }

    /// Notes that the history has a new message that is not here.
    pub(super) fn miss(&mut self) {
        self.lacks_end = true;
        self.reading.iter_mut().for_each(|reading| reading.has_missed = true);
    }

    pub(super) fn amend(&mut self, id: MessageId, by: UserName, change: &Change) {
        if let Some(entry) = self.position(id).map(|at| &mut self.messages[at]) {
            self.bytes -= entry.text.size();
            entry.text.apply(by, change.clone());
            self.bytes += entry.text.size();
        } else if let Some(reading) = self.reading.as_mut().filter(|reading| reading.changes.len() < PART) {
            reading.changes.push((id, by, change.clone()));
        }
    }

    /// Returns the part of the history that is needed now, if any. [`Conversation::end_reading`] must follow.
    pub(super) fn begin_reading(&mut self, is_open: bool) -> Option<HistoryPart> {
        if self.reading.is_some() || self.is_unreadable || (self.is_loaded && !is_open && !self.lacks_end) {
            return None;
        }
        let is_short = |side: std::collections::vec_deque::Iter<'_, HistoryEntry>| {
            side.len() < MARGIN.0 && side.map(|entry| entry.text.size()).sum::<usize>() < MARGIN.1
        };
        let place = self.place();
        let part = match self.messages.front().zip(self.messages.back()) {
            None if self.has_start && !self.lacks_end => return None,
            None => HistoryPart::Latest,
            Some((_, last)) if self.lacks_end && is_short(self.messages.range(place..)) => {
                HistoryPart::After(last.id)
            }
            Some((first, _))
                if !self.is_loaded || (!self.has_start && is_short(self.messages.range(..place))) =>
            {
                HistoryPart::Before(first.id)
            }
            Some(_) => return None,
        };
        self.lacks_end &= part != HistoryPart::Latest;
        self.reading = Some(Reading { part, has_missed: false, changes: Vec::new() });
        Some(part)
    }

    /// Takes the part of the history that was needed. `None` means that the node could not read it.
    pub(super) fn end_reading(&mut self, past: Option<&[HistoryEntry]>, me: &Me, is_open: bool) {
        let Some(Reading { part, has_missed, changes }) = self.reading.take() else { return };
        let Some(past) = past else {
            (self.is_unreadable, self.is_loaded, self.lacks_end) = (true, true, false);
            return;
        };
        let (first, last) = (self.messages.front().map(|it| it.id), self.messages.back().map(|it| it.id));
        let (size, is_last) = (past.iter().map(|entry| entry.text.size()).sum::<usize>(), past.len() < PART);
        match part {
            HistoryPart::After(edge) if last == Some(edge) => {
                (self.bytes, self.lacks_end) = (self.bytes + size, !is_last || has_missed);
                self.messages.extend(past.iter().cloned());
                self.drop_oldest(KEPT);
            }
            // The messages here have changed meanwhile, so the part would not fit. The next request is for one that does.
            HistoryPart::After(_) => return,
            HistoryPart::Before(edge) if first != Some(edge) => return self.is_loaded |= first.is_some(),
            HistoryPart::Latest if first.is_some() => return,
            HistoryPart::Latest | HistoryPart::Before(_) => {
                (self.bytes, self.has_start) = (self.bytes + size, is_last);
                past.iter().rev().for_each(|entry| self.messages.push_front(entry.clone()));
                self.drop_newest();
            }
        }
        changes.into_iter().for_each(|(id, by, change)| self.amend(id, by, &change));
        if !self.lacks_end {
            self.latest = self.messages.back().map(|entry| entry.id).or(self.latest);
        }
        if !std::mem::replace(&mut self.is_loaded, true) {
            let before = past.last().map(|entry| entry.id);
            self.notes.iter_mut().for_each(|note| note.after = note.after.or(before));
            self.count_unread(me);
        }
        if !is_open {
            self.drop_oldest(KEPT_CLOSED);
        }
    }

    /// Counts the messages after the last one that was read.
    fn count_unread(&mut self, me: &Me) {
        let last_read = self.read.and_then(|id| self.position(id));
        let after = self.messages.range(last_read.map_or(0, |at| at + 1)..);
        let unread: Vec<_> = after.filter(|entry| !me.is(entry.from)).collect();
        let mentions = unread.iter().filter(|entry| me.is_mentioned(entry.from, &entry.text)).count();
        (self.unread, self.mentions, self.new_after) =
            (unread.len(), mentions, unread.first().map(|_| self.read));
    }

    /// Notes that the user has read up to a message in another front end, or in a former run.
    pub(super) fn note_read(&mut self, id: MessageId, me: &Me) {
        self.read = Some(id);
        if self.latest == Some(id) {
            (self.unread, self.mentions) = (0, 0);
        } else if self.unread > 0 && !self.lacks_end && self.position(id).is_some() {
            self.count_unread(me);
        }
    }

    /// Notes that the user sees the end.
    pub(super) fn note_seen(&mut self) {
        (self.unread, self.mentions) = (0, 0);
        if self.latest.is_some() && self.read != self.latest {
            (self.read, self.is_untold) = (self.latest, true);
        }
    }

    /// Returns the last message that was read, unless the node knows it.
    pub(super) fn take_untold(&mut self) -> Option<MessageId> {
        self.read.filter(|_| std::mem::take(&mut self.is_untold))
    }

    /// Goes to the end, and follows what comes.
    pub(super) fn follow(&mut self) {
        (self.anchor, self.chosen) = (None, None);
        if self.lacks_end {
            self.forget();
        }
    }

    /// Reads the latest messages again, and counts them again.
    pub(super) fn read_again(&mut self) {
        self.forget();
        self.notes.retain(|note| note.after.is_some());
        self.is_loaded = false;
    }

    fn forget(&mut self) {
        self.messages.clear();
        (self.bytes, self.has_start, self.lacks_end, self.anchor, self.chosen) =
            (0, false, false, None, None);
    }

    /// Goes to a message anywhere in the history, and chooses it.
    pub(super) fn jump(&mut self, entry: HistoryEntry) {
        let id = entry.id;
        if self.position(id).is_none() {
            self.forget();
            (self.bytes, self.lacks_end) = (entry.text.size(), true);
            self.messages.push_back(entry);
        }
        (self.chosen, self.anchor) = (Some(id), Some(Anchor { message: Some(id), rows: usize::MAX }));
    }

    /// Keeps only what a conversation needs that is not open.
    pub(super) fn close(&mut self) {
        self.follow();
        self.drop_oldest(KEPT_CLOSED);
        self.new_after.take_if(|_| self.unread == 0);
        (self.is_unreadable, self.held) = (false, Vec::new());
    }

    fn exceeds(&self, (count, bytes): (usize, usize)) -> bool {
        self.messages.len() > count || self.bytes > bytes
    }

    fn drop_oldest(&mut self, limit: (usize, usize)) {
        while self.exceeds(limit)
            && self.place() > 1
            && let Some(oldest) = self.messages.pop_front()
        {
            (self.bytes, self.has_start) = (self.bytes - oldest.text.size(), false);
        }
    }

    fn drop_newest(&mut self) {
        while self.exceeds(KEPT)
            && self.place() < self.messages.len()
            && let Some(newest) = self.messages.pop_back()
        {
            (self.bytes, self.lacks_end) = (self.bytes - newest.text.size(), true);
        }
    }
}

fn push_bounded<T>(last: &mut VecDeque<T>, item: T) {
    if last.len() == PART {
        last.pop_front();
    }
    last.push_back(item);
}
