//! Decides which messages notify the user: those that the user wants to hear of, and has read on no computer.
//!
//! A message waits for others that may come with it, and for the news that it is read elsewhere. Then the store says which
//! are still unread, and one notification covers them all. `questions` does the same for notices.

mod questions;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, MessageId};
use decury::base::recent::Recent;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::session::mentions::{Me, is_wanted};
use decury_model::{
    Argument, Arrival, Chat, DeviceNotice, Notice, Notification, ScreenNames, Sentence, SessionEvent,
    StoreTask,
};

use crate::session::context::{Core, Effect, Part};
use questions::Questions;

/// The time in which the user's other computers report that a message is read.
const READ_ELSEWHERE_WITHIN: Duration = Duration::from_secs(1);
/// The time in which messages that have waited gather. Each further one begins it anew, up to a limit.
const GATHER_FOR: Duration = Duration::from_secs(2);
const GATHER_MAX: Duration = Duration::from_secs(30);
/// The least time between two notifications about one conversation.
const PAUSE: Duration = Duration::from_secs(5);
/// The time without an earlier message after which the first sync of a new computer counts as over.
const FIRST_SYNC_FOR: Duration = Duration::from_secs(60);
/// The number of conversations that wait, and of notifications that do.
const CHATS_MAX: usize = 256;

#[derive(Clone, Debug)]
pub(crate) struct Notifications {
    questions: Questions,
    waiting: BTreeMap<Chat, Batch>,
    shown_at: Recent<Chat, Instant>,
    ready: VecDeque<Notification>,
    /// Whether this computer has started without messages, and has not met another one of the user since.
    is_new: bool,
    /// Until when earlier messages are part of the first sync.
    silent_until: Option<Instant>,
    has_given_up: bool,
}

#[derive(Clone, Debug)]
struct Batch {
    messages: Vec<MessageId>,
    since: Instant,
    due: Instant,
    has_late: bool,
}

/// Returns what the user calls a group.
fn place(names: &ScreenNames, group: GroupName) -> Sentence {
    names.title(group).unwrap_or_else(|| group.to_sentence())
}

fn worded(core: &Core, chat: Chat, messages: Vec<MessageId>, latest: &HistoryEntry) -> Notification {
    let names = core.screen_names();
    let text = latest.text.without_marks(|mark| core.people.names().knows_mark(mark)).preview();
    let group = chat.group().map(|group| place(&names, group));
    Notification { chat, messages, author: names.name(latest.from), group, text }
}

impl Notifications {
    pub(crate) fn new(core: &Core) -> Notifications {
        Notifications {
            questions: Questions::default(),
            waiting: BTreeMap::new(),
            shown_at: Recent::new(CHATS_MAX),
            ready: VecDeque::new(),
            is_new: core.sort_times.is_empty(),
            silent_until: None,
            has_given_up: false,
        }
    }

    pub(crate) fn poll(&mut self) -> Option<Notification> {
        self.ready.pop_front()
    }

    pub(crate) fn poll_question(&mut self) -> Option<Sentence> {
        self.questions.poll()
    }

    /// Notes that the front end gets this event.
    pub(crate) fn report(&mut self, core: &Core, event: &SessionEvent) {
        if !core.config.notifies || self.has_given_up {
            return;
        }
        let rules = &core.config.alerts;
        match event {
            SessionEvent::Notice { notice: Notice::Device(DeviceNotice::Met), .. } if self.is_new => {
                self.is_new = false;
                self.silent_until = Some(core.now + FIRST_SYNC_FOR);
            }
            SessionEvent::Message(Arrival { again: true, .. }) => {}
            SessionEvent::Message(Arrival { origin, .. })
                if origin.is_late() && self.silent_until > Some(core.now) =>
            {
                self.silent_until = Some(core.now + FIRST_SYNC_FOR);
            }
            SessionEvent::Message(arrival)
                if is_wanted(rules, &Me::new(Some(core.config.name), core.people.names()), arrival) =>
            {
                let wait = if arrival.origin.is_late() {
                    GATHER_FOR
                } else if core.devices.is_empty() {
                    Duration::ZERO
                } else {
                    READ_ELSEWHERE_WITHIN
                };
                self.add(core.now, arrival.chat, arrival.message.id, wait);
            }
            SessionEvent::Notice { re: None, notice } => self.questions.report(core, notice),
            _ => {}
        }
    }

    fn add(&mut self, now: Instant, chat: Chat, id: MessageId, wait: Duration) {
        if self.waiting.len() >= CHATS_MAX && !self.waiting.contains_key(&chat) {
            return;
        }
        let due = self.shown_at.get(&chat).map_or(now, |at| *at + PAUSE).max(now + wait);
        let batch = self.waiting.entry(chat).or_insert(Batch {
            messages: Vec::new(),
            since: now,
            due,
            has_late: false,
        });
        if wait >= GATHER_FOR {
            batch.has_late = true;
            batch.due = due.min(batch.since + GATHER_MAX);
        }
        if batch.messages.len() == Notification::MESSAGES_MAX {
            batch.messages.remove(0);
        }
        batch.messages.push(id);
    }

    /// Asks the store about the batches that are complete.
    pub(crate) fn look(&mut self, core: &mut Core, is_syncing: impl Fn(Chat) -> bool) {
        for (chat, mut batch) in std::mem::take(&mut self.waiting) {
            if batch.due <= core.now
                && batch.has_late
                && is_syncing(chat)
                && core.now < batch.since + GATHER_MAX
            {
                batch.due = core.now + GATHER_FOR;
            }
            if batch.due <= core.now {
                core.journal.request(StoreTask::Unread(chat, batch.messages, core.people.blocked()));
            } else {
                self.waiting.insert(chat, batch);
            }
        }
    }

    /// Handles the store's answer. A screen that shows the messages will mark them as read, unless the user leaves it first.
    pub(crate) fn handle_unread(
        &mut self,
        core: &Core,
        chat: Chat,
        mut unread: Vec<MessageId>,
        latest: &HistoryEntry,
    ) {
        unread.retain(|id| !core.timeline.is_seen(chat, *id));
        if unread.is_empty() {
            return;
        }
        let is_paused = self.shown_at.get(&chat).is_some_and(|at| core.now < *at + PAUSE);
        if is_paused || core.timeline.is_watched(chat) {
            for id in unread {
                self.add(core.now, chat, id, PAUSE);
            }
        } else if self.ready.len() < CHATS_MAX {
            self.shown_at.insert(chat, core.now);
            self.ready.push_back(worded(core, chat, unread, latest));
        }
    }
}

impl Part for Notifications {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let at = self.waiting.values().map(|batch| batch.due).min()?;
        Some(Wakeup { at, reason: "session: notify" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.waiting.values().any(|batch| batch.due <= core.now) {
            core.push(Effect::NotificationsDue);
        }
    }

    /// The next run would not know of the messages that wait.
    fn give_up(&mut self, core: &mut Core) {
        self.has_given_up = true;
        self.waiting.values_mut().for_each(|batch| batch.due = core.now);
        self.look(core, |_| false);
    }
}
