//! The queues between a session's loop and the thread that serves the page.
//!
//! If the queue of events is full, the session does not wait: its pages are disconnected, connect again, and read the
//! history.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use crossbeam_channel::{Receiver, Sender, bounded, unbounded};
use decury::base::id::GroupName;
use decury::io::Waker;
use decury_model::base::wake::LoopWaker;
use decury_model::groups::conversation::Conversation;
use decury_model::groups::stay::Stays;
use decury_model::timeline::{Request, ScreenId, Update};
use decury_model::{
    DoorRequest, InputLine, Invitation, Language, Notification, Restored, ScreenNames, SessionEvent,
};

use super::routing::{self, PageEvent};
use super::snapshot::Snapshot;

/// The number of events that wait for the thread. Their texts may take 64 KiB each.
pub(super) const EVENTS: usize = 2_048;
/// The same for answers and for events that change the state, which no page could read from the history.
const CHANGES: usize = 16 * EVENTS;
/// The same for tables of names, which grow with the number of known people.
const NAMES: usize = 256;
/// The number of typed lines that wait for the session, and of requests to its timeline. Further ones wait in the thread.
const LINES: usize = 256;

/// What a session's loop tells the thread.
#[derive(Debug)]
pub(super) enum News {
    /// The session begins with this state.
    Start(Box<Snapshot>),
    Event(Box<PageEvent>),
    Update(ScreenId, Box<Update>),
    Notification(Box<Notification>),
    /// The names for the sentences in the events that follow.
    Names(Box<ScreenNames>),
    Request(Option<u64>, DoorRequest),
    /// The host is in a group, and visitors join it with this invitation.
    Invitation(Box<Invitation>, Box<Conversation>),
    /// The groups that the host has now, and those that she has left.
    Stays(Stays),
    /// The names that the door of each group refuses.
    Members(BTreeMap<GroupName, Vec<String>>),
    /// The host wants a page at this address from now on.
    OwnPage(IpAddr),
    /// The host has a new key, by the line with this number. The page has this secret from now on, and all others end.
    NewSecret(Option<u64>, [u8; 32]),
    /// The host leaves its groups, because the program ends.
    Closing,
}

#[derive(Debug, Default)]
pub(super) struct Flags {
    /// Whether events are missing in the queue, so that pages must start anew.
    pub(super) has_lost: AtomicBool,
    /// Whether any page shows notifications, and whether one does on this computer.
    pub(super) notifies: AtomicBool,
    pub(super) notifies_here: AtomicBool,
    /// The language of the last page on this computer.
    pub(super) language: Mutex<Language>,
    /// Whether the session must end.
    must_end: AtomicBool,
    has_ended: AtomicBool,
}

/// A session's end of the queues.
#[derive(Debug)]
pub struct Connector {
    news: Sender<News>,
    lines: Receiver<InputLine>,
    requests: Receiver<(ScreenId, Request)>,
    flags: Arc<Flags>,
    /// Wakes the session's loop when a line comes.
    loop_waker: Arc<LoopWaker>,
    /// Wakes the thread when an event comes.
    thread_waker: Arc<LoopWaker>,
}

/// The thread's end of the queues.
#[derive(Debug)]
pub(super) struct Port {
    pub(super) news: Receiver<News>,
    pub(super) lines: Sender<InputLine>,
    pub(super) requests: Sender<(ScreenId, Request)>,
    pub(super) flags: Arc<Flags>,
    pub(super) loop_waker: Arc<LoopWaker>,
}

/// Connects the loop with this waker to the thread.
pub(super) fn pair(waker: Waker, thread_waker: Arc<LoopWaker>) -> (Connector, Port) {
    let (told, news) = unbounded();
    let (typed, lines) = bounded(LINES);
    let (asked, requests) = bounded(LINES);
    let flags = Arc::<Flags>::default();
    let loop_waker = LoopWaker::new(move || waker.wake());
    let port =
        Port { news, lines: typed, requests: asked, flags: flags.clone(), loop_waker: loop_waker.clone() };
    (Connector { news: told, lines, requests, flags, loop_waker, thread_waker }, port)
}

impl Drop for Connector {
    fn drop(&mut self) {
        self.flags.has_ended.store(true, Ordering::Release);
        self.thread_waker.wake_always();
    }
}

impl Port {
    /// Whether the session's loop is gone.
    pub(super) fn has_ended(&self) -> bool {
        self.flags.has_ended.load(Ordering::Acquire)
    }

    /// Whether the session gets another line. Its events must not pile up, or the pages would lose some.
    pub(super) fn takes_line(&self) -> bool {
        !self.lines.is_full() && self.news.len() < LINES
    }

    /// Makes the session end.
    pub(super) fn end(&self) {
        self.flags.must_end.store(true, Ordering::Release);
        self.loop_waker.wake_always();
    }
}

impl Connector {
    pub(super) fn tell(&self, news: News) {
        // An error means that the thread has ended, and has said why.
        _ = self.news.send(news);
        self.thread_waker.wake();
    }

    /// Tells the thread what former sessions have left. It serves this session's pages from then on.
    pub fn start(&self, restored: &Restored) {
        self.tell(News::Start(Box::new(Snapshot::restore(restored))));
    }

    /// Returns the next line that was typed in a page.
    pub fn take(&self) -> Option<InputLine> {
        let line = self.lines.try_recv().ok()?;
        self.thread_waker.wake();
        Some(line)
    }

    /// Returns the next request of a page to the timeline.
    pub fn take_request(&self) -> Option<(ScreenId, Request)> {
        let request = self.requests.try_recv().ok()?;
        self.thread_waker.wake();
        Some(request)
    }

    /// Passes an update on to its page. The page has asked for each one, so they need no limit.
    pub fn update(&self, screen: ScreenId, update: Update) {
        self.tell(News::Update(screen, Box::new(update)));
    }

    /// Whether any page shows notifications.
    pub fn notifies(&self) -> bool {
        self.flags.notifies.load(Ordering::Acquire)
    }

    /// Whether a page shows notifications on this computer, in the place of the desktop.
    pub fn notifies_here(&self) -> bool {
        self.flags.notifies_here.load(Ordering::Acquire)
    }

    /// Returns the language for the desktop's notifications.
    pub fn language(&self) -> Language {
        self.flags.language.lock().map_or(Language::ENGLISH, |language| *language)
    }

    /// Passes a notification on to the pages. Returns whether one of them shows it on this computer.
    pub fn notify(&self, notification: &Notification) -> bool {
        if self.notifies() {
            self.tell(News::Notification(Box::new(notification.clone())));
        }
        self.notifies_here()
    }

    /// Whether the loop may sleep as far as pages are concerned. New lines then wake it.
    pub fn may_sleep(&self) -> bool {
        self.loop_waker.arm();
        self.lines.is_empty()
    }

    /// Whether the thread wants the session to end.
    pub fn must_end(&self) -> bool {
        self.flags.must_end.load(Ordering::Acquire)
    }

    /// Tells the thread what people and groups are called, ahead of an event whose words need that.
    pub fn set_names(&self, names: ScreenNames) {
        // A thread that is far behind makes do with the names that it has.
        if self.news.len() < NAMES {
            self.tell(News::Names(Box::new(names)));
        }
    }

    /// Tells the thread what the members of the host's groups are called.
    pub fn set_members(&self, members: BTreeMap<GroupName, Vec<String>>) {
        if self.news.len() < NAMES {
            self.tell(News::Members(members));
        }
    }

    /// Passes an event on to the pages. Returns what the session's own front end shows of it, if anything.
    pub fn show(&self, at: u64, event: SessionEvent) -> Option<SessionEvent> {
        let (own, for_pages) = routing::split(at, event);
        if let Some(event) = for_pages {
            let is_needed = event.answers.is_some() || Snapshot::depends_on(&event.event);
            match self.news.len() < if is_needed { CHANGES } else { EVENTS } {
                true => self.tell(News::Event(Box::new(event))),
                false => self.flags.has_lost.store(true, Ordering::Release),
            }
        }
        own
    }
}
