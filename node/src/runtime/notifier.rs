//! Shows the notifications of a session on the desktop.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use crossbeam_channel::{Sender, bounded};
use decury_desktop::notification;

/// The number of notifications that wait for the desktop.
const WAITING_MAX: usize = 16;

#[derive(Debug)]
pub(super) struct Notifier {
    /// The way to the thread that shows them.
    desktop: Sender<Waiting>,
    /// The desktop session in which the user has last opened a screen or the page.
    pub(super) session: Option<String>,
    failure: Arc<Mutex<Option<String>>>,
}

/// A notification on its way to a desktop session.
#[derive(Debug)]
struct Waiting {
    title: String,
    body: String,
    session: Option<String>,
}

impl Notifier {
    pub(super) fn start() -> io::Result<Notifier> {
        let (desktop, waiting) = bounded(WAITING_MAX);
        let failure = Arc::new(Mutex::new(None));
        let last_failure = failure.clone();
        // Each one is tried anew: the user may have logged in again.
        let show = move || {
            for Waiting { title, body, session } in waiting {
                let shown = notification::notify(&title, &body, session.as_deref());
                let why = shown.err().map(|error| format!("the last notification was not shown: {error}"));
                if let Some(why) = &why {
                    log::info!("{why}");
                }
                *last_failure.lock().unwrap_or_else(PoisonError::into_inner) = why;
            }
        };
        std::thread::Builder::new().name("notifier".to_owned()).spawn(show)?;
        Ok(Notifier { desktop, session: None, failure })
    }

    /// Returns why the desktop has not shown the last notification, if it has not.
    pub(super) fn failure(&self) -> Option<String> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn show(&self, title: &str, body: &str) {
        let waiting =
            Waiting { title: title.to_owned(), body: body.to_owned(), session: self.session.clone() };
        if self.desktop.try_send(waiting).is_err() {
            log::info!("dropped a notification: the desktop has not shown the earlier ones");
        }
    }
}
