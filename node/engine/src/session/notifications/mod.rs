//! Decides which messages notify the user: those that the user wants to hear of, and has read on no computer.
//!
//! A message waits for others that may come with it, and for the news that it is read elsewhere. Then the store says which
//! are for the user, and one notification covers those that are still unread. The bell also rings for those that a screen has
//! shown, since a terminal may not know whether anyone looks at it. `questions` does the same for notices.

mod questions;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, MessageId};
use decury::base::recent::Recent;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::session::mentions::Me;
use decury_model::session::row_query::{AlertAnswer, AlertQuery, Occasion};
use decury_model::{
    Alerts, Argument, Arrival, Change, Chat, DeviceNotice, Notice, Notification, ScreenNames, Sentence,
    SessionEvent, StoreTask,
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
/// The number of messages that wait in one conversation. Replies to others are among them, until the store has answered.
const BATCH_MAX: usize = 1_024;

#[derive(Clone, Debug)]
pub(crate) struct Notifications {
    questions: Questions,
    waiting: BTreeMap<Chat, Batch>,
    shown_at: Recent<Chat, Instant>,
    ready: VecDeque<Notification>,
    /// What the bell has not rung for. A message can be in several batches, one after another.
    unheard: Recent<Occasion, ()>,
    /// Whether this computer has started without messages, and has not met another one of the user since.
    is_new: bool,
    /// Until when earlier messages are part of the first sync.
    silent_until: Option<Instant>,
    has_given_up: bool,
}

#[derive(Clone, Debug)]
struct Batch {
    occasions: Vec<Occasion>,
    since: Instant,
    due: Instant,
    has_late: bool,
}

/// Returns what the user calls a group.
fn place(names: &ScreenNames, group: GroupName) -> Sentence {
    names.title(group).unwrap_or_else(|| group.to_sentence())
}

fn me(core: &Core) -> Me {
    Me::new(Some(core.config.name), core.people.names())
}

/// Whether a new message is worth asking the store about. Only that knows whom a reply answers.
fn may_be_wanted(core: &Core, chat: Chat, message: &HistoryEntry) -> bool {
    let is_possible = || {
        core.config.alerts.of(chat) == Alerts::All
            || message.text.reply_to().is_some()
            || me(core).is_for_me(chat, message, false)
    };
    message.from != core.config.name && is_possible()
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
            unheard: Recent::new(BATCH_MAX),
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
            SessionEvent::Message(Arrival { chat, message, origin, .. })
                if may_be_wanted(core, *chat, message) =>
            {
                self.note(core, *chat, Occasion::Arrived(message.id), origin.is_late());
            }
            &SessionEvent::Amended { chat, id, from, change: Change::Edit(_), .. }
                if from != core.config.name && self.silent_until <= Some(core.now) =>
            {
                self.note(core, chat, Occasion::Edited(id), false);
            }
            SessionEvent::Notice { re: None, notice } => self.questions.report(core, notice),
            _ => {}
        }
    }

    /// Notes that a message which has just come is pinned.
    pub(crate) fn handle_pinned(&mut self, core: &Core, chat: Chat, message: &HistoryEntry) {
        let is_silent = !core.config.notifies || self.has_given_up || self.silent_until > Some(core.now);
        if !is_silent && !may_be_wanted(core, chat, message) {
            self.note(core, chat, Occasion::Arrived(message.id), true);
        }
    }

    fn note(&mut self, core: &Core, chat: Chat, occasion: Occasion, is_late: bool) {
        if core.config.alerts.of(chat) == Alerts::Off {
            return;
        }
        let wait = if is_late {
            GATHER_FOR
        } else if core.devices.is_empty() {
            Duration::ZERO
        } else {
            READ_ELSEWHERE_WITHIN
        };
        self.unheard.insert(occasion, ());
        self.add(core.now, chat, occasion, wait);
    }

    fn add(&mut self, now: Instant, chat: Chat, occasion: Occasion, wait: Duration) {
        if self.waiting.len() >= CHATS_MAX && !self.waiting.contains_key(&chat) {
            return;
        }
        let due = self.shown_at.get(&chat).map_or(now, |at| *at + PAUSE).max(now + wait);
        let batch = self.waiting.entry(chat).or_insert(Batch {
            occasions: Vec::new(),
            since: now,
            due,
            has_late: false,
        });
        if wait >= GATHER_FOR {
            batch.has_late = true;
            batch.due = due.min(batch.since + GATHER_MAX);
        }
        if batch.occasions.len() == BATCH_MAX {
            batch.occasions.remove(0);
        }
        batch.occasions.push(occasion);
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
                let wants_all = core.config.alerts.of(chat) == Alerts::All;
                let query = AlertQuery {
                    chat,
                    occasions: batch.occasions,
                    wants_all,
                    me: me(core),
                    hidden: core.people.blocked(),
                };
                core.journal.request(StoreTask::Alerts(Box::new(query)));
            } else {
                self.waiting.insert(chat, batch);
            }
        }
    }

    /// Handles the store's answer. A screen that shows the messages will mark them as read, unless the user leaves it first.
    pub(crate) fn handle_answer(&mut self, core: &mut Core, chat: Chat, answer: AlertAnswer) {
        let AlertAnswer { wanted, mut unread, latest } = answer;
        let mut must_ring = false;
        for occasion in &wanted {
            must_ring |= self.unheard.remove(occasion).is_some();
        }
        if must_ring && !core.phase.is_over() {
            core.emit(SessionEvent::Bell);
        }
        unread.retain(|(_, mark)| !core.timeline.is_seen(chat, *mark));
        let Some(latest) = latest.filter(|_| !unread.is_empty()) else { return };
        let is_paused = self.shown_at.get(&chat).is_some_and(|at| core.now < *at + PAUSE);
        if is_paused || core.timeline.is_watched(chat) {
            for (occasion, _) in unread {
                self.add(core.now, chat, occasion, PAUSE);
            }
        } else if self.ready.len() < CHATS_MAX {
            // A message counts once, however often it is edited.
            let mut counted = BTreeSet::new();
            let ids =
                unread.iter().rev().map(|(occasion, _)| occasion.message()).filter(|id| counted.insert(*id));
            let mut messages = Vec::from_iter(ids.take(Notification::MESSAGES_MAX));
            messages.reverse();
            self.shown_at.insert(chat, core.now);
            self.ready.push_back(worded(core, chat, messages, &latest));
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
