//! Shows on the desktop the messages that the user wants to hear of, unless a screen shows them already.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use crossbeam_channel::{Sender, bounded};
use decury::base::recent::Recent;
use decury::base::time::Instant;
use decury_cli::platform::desktop;

use crate::local::Surroundings;
use crate::model::mentions::rings;
use crate::model::{Chat, SessionEvent};
use crate::session::Session;

/// The least time between two notifications about one conversation.
const PAUSE: Duration = Duration::from_secs(5);
/// The number of notifications that wait for the desktop, and of conversations in a pause.
const WAITING_MAX: usize = 16;
const BODY_CHARS: usize = 160;

#[derive(Debug)]
pub(super) struct Notifier {
    /// The way to the thread that shows them.
    desktop: Sender<Notification>,
    shown_at: Recent<Chat, Instant>,
    /// The desktop session in which the user has last opened a screen or the page.
    pub(super) session: Option<String>,
    failure: Arc<Mutex<Option<String>>>,
}

#[derive(Debug)]
struct Notification {
    title: String,
    body: String,
    session: Option<String>,
}

impl Notifier {
    pub(super) fn start() -> io::Result<Notifier> {
        let (desktop, waiting) = bounded(WAITING_MAX);
        let failure = Arc::new(Mutex::new(None));
        let last_failure = failure.clone();
        // Each one is tried anew: the user may have installed the program, or logged in again.
        let show = move || {
            for Notification { title, body, session } in waiting {
                let shown = desktop::notify(&title, &body, session.as_deref());
                let why = shown.err().map(|error| format!("the last notification was not shown: {error}"));
                if let Some(why) = &why {
                    log::info!("{why}");
                }
                *last_failure.lock().unwrap_or_else(PoisonError::into_inner) = why;
            }
        };
        std::thread::Builder::new().name("notifier".to_owned()).spawn(show)?;
        Ok(Notifier { desktop, shown_at: Recent::new(WAITING_MAX), session: None, failure })
    }

    /// Returns why the desktop has not shown the last notification, if it has not.
    pub(super) fn failure(&self) -> Option<String> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn show(
        &mut self,
        now: Instant,
        event: &SessionEvent,
        around: &Surroundings,
        session: &Session,
    ) {
        let (chat, from, text) = match event {
            SessionEvent::Message { message, text, again: false, .. } => {
                (Chat::Group(message.group), message.from, text)
            }
            SessionEvent::Private { from, text, again: false, .. } => (Chat::User(*from), *from, text),
            _ => return,
        };
        let pauses = self.shown_at.get(&chat).is_some_and(|&at| now < at + PAUSE);
        if pauses
            || session.is_watched(chat)
            || !rings(&around.screen.lines.alerts, &around.model.reader(), event)
        {
            return;
        }
        self.shown_at.insert(chat, now);
        let name = around.model.short_name(from);
        let title = chat.group().map_or_else(|| name.clone(), |group| format!("{name} in #{group}"));
        let text = text.safe();
        let body = match text.char_indices().nth(BODY_CHARS) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text.into_owned(),
        };
        _ = self.desktop.try_send(Notification { title, body, session: self.session.clone() });
    }
}
