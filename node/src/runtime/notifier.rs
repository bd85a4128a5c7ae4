//! Shows on the desktop the messages that the user wants to hear of, unless a screen shows them already.

use std::io;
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
    /// Titles and bodies, for the thread that shows them.
    desktop: Sender<(String, String)>,
    shown_at: Recent<Chat, Instant>,
}

impl Notifier {
    pub(super) fn start() -> io::Result<Notifier> {
        let (desktop, waiting) = bounded::<(String, String)>(WAITING_MAX);
        let show = move || {
            let shown = waiting.iter().try_for_each(|(title, body)| desktop::notify(&title, &body));
            _ = shown.inspect_err(|error| log::info!("the desktop gets no notifications: {error}"));
        };
        std::thread::Builder::new().name("notifier".to_owned()).spawn(show)?;
        Ok(Notifier { desktop, shown_at: Recent::new(WAITING_MAX) })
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
        _ = self.desktop.try_send((title, body));
    }
}
