//! The full screen at a terminal.
//!
//! `App` is a state machine without I/O: events and keys go in, and commands and a picture come out. `state` and
//! `conversation` hold what the node has reported, `events` and `keys` change it, and `actions` carries out what the user
//! chooses. `frame`, `log`, `order` and `overlay` draw. `keyboard` and `picture` translate from and to a terminal's bytes,
//! [`display`] owns the real terminal, and `threads` joins them.

mod actions;
mod conversation;
pub mod display;
mod draft;
mod events;
mod frame;
pub mod keyboard;
mod keys;
mod log;
mod menus;
mod order;
mod overlay;
mod picture;
mod requests;
mod state;
pub(crate) mod threads;
mod wrap;

use std::collections::VecDeque;
use std::io;
use std::path::PathBuf;

use jiff::tz::TimeZone;

use super::status_lines::{LineSettings, StatusLines};
use crate::model::{Chat, Command, InputLine, MessageRef, Restored};
use crate::timeline::{Request, Scene};
use draft::Draft;
use overlay::{Areas, Overlay};
use requests::{Asked, Requests};
use state::State;

/// The smallest window, in columns and rows.
pub(crate) const SIZE_MIN: (u16, u16) = (40, 10);
/// The number of conversations whose history is read at once, beside the open one.
const READING_MAX: usize = 4;

/// What the screen needs from its surroundings.
#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) lines: LineSettings,
    pub(crate) zone: TimeZone,
    /// Returns the names in a folder, for completion.
    pub(crate) list: fn(&str) -> Vec<String>,
    /// Returns the folder for fetched files.
    pub(crate) downloads: fn() -> io::Result<PathBuf>,
}

/// What the screen asks of the node and of the terminal.
#[derive(Debug, PartialEq, Eq)]
enum Output {
    Line(InputLine),
    /// A line to recall after the next start.
    Typed(String),
    Bell,
    Copy(String),
    Redraw,
    Suspend,
    Interrupt,
}

/// The answer to the user's last step. It stands above the input.
#[derive(Debug)]
struct Flash {
    text: String,
    is_error: bool,
}

/// The state of the screen.
#[derive(Debug)]
pub(crate) struct App {
    state: State,
    scene: Scene,
    subscription: VecDeque<Request>,
    words: StatusLines,
    requests: Requests,
    outputs: VecDeque<Output>,
    draft: Draft,
    overlay: Option<Overlay>,
    flash: Option<Flash>,
    /// Where the last picture has what.
    areas: Areas,
    list: fn(&str) -> Vec<String>,
    downloads: fn() -> io::Result<PathBuf>,
    has_colours: bool,
    has_focus: bool,
    shows_order: bool,
    /// Whether the node has learned what is read in this second already.
    has_told: bool,
    is_quitting: bool,
    /// Lines that must outlast the screen.
    last_words: Vec<String>,
}

impl App {
    /// Creates the screen of a node that begins in `open`. `typed` has the lines of former runs.
    pub(crate) fn new(
        settings: Settings,
        restored: &Restored,
        open: Option<Chat>,
        typed: Vec<String>,
    ) -> App {
        let Settings { lines, zone, list, downloads } = settings;
        let mut requests = Requests::default();
        requests.ask(Asked::Quiet, Command::Progress { is_on: true });
        App {
            state: State::new(restored, open, zone),
            scene: Scene::default(),
            subscription: [Request::Next].into(),
            has_colours: lines.colours,
            words: StatusLines::new(LineSettings { colours: false, dims: false, interactive: true, ..lines }),
            requests,
            outputs: VecDeque::new(),
            draft: Draft::new(typed),
            overlay: None,
            flash: None,
            areas: Areas::default(),
            list,
            downloads,
            has_focus: true,
            shows_order: false,
            has_told: false,
            is_quitting: false,
            last_words: Vec::new(),
        }
    }

    /// Asks for what the node does not report by itself. Call this once a second, with the microseconds since 1970.
    fn tick(&mut self, now: u64) {
        (self.state.now, self.has_told) = (now, false);
        self.ask_about_group();
    }

    fn ask_about_group(&mut self) {
        let Some(group) = self.state.joined_group().filter(|_| !self.is_quitting) else { return };
        self.requests.ask_once(Asked::Members(group), Command::Members { group: Some(group) });
        self.requests.ask_once(Asked::Held(group), Command::Why { group: Some(group) });
        self.ask_who_has_it();
    }

    /// Asks how far the user's last message has come, unless all have it.
    fn ask_who_has_it(&mut self) {
        let (Some(group), me) = (self.state.joined_group(), self.state.model.me()) else { return };
        let talk = self.state.current();
        let last = talk.messages.iter().rfind(|entry| Some(entry.from) == me);
        if let Some(id) = last.map(|entry| entry.id).filter(|id| !talk.is_everywhere(*id)) {
            self.requests.ask_once(Asked::Spread(group), Command::Info { message: MessageRef::Id(id) });
        }
    }

    /// Whether the user sees the end of a conversation.
    fn is_seen(&self, chat: Chat) -> bool {
        let is_shown = self.has_focus && self.overlay.is_none() && !self.areas.log.is_empty();
        is_shown && self.state.open == Some(chat) && self.state.current().is_followed()
    }

    /// Does what follows from the last events and keys: reads history, and notes what the user has seen.
    fn settle(&mut self) {
        if self.is_quitting {
            return;
        }
        for (chat, talk) in &mut self.state.chats {
            let is_open = self.state.open == Some(*chat);
            if (is_open || self.requests.reading() < READING_MAX)
                && let Some(part) = talk.begin_reading(is_open)
            {
                let command = Command::History { chats: vec![*chat], last: conversation::PART, part };
                self.requests.ask(Asked::History(*chat), command);
            }
        }
        if self.state.open.is_some_and(|chat| self.is_seen(chat)) {
            self.state.current_mut().note_seen();
        }
        if !self.has_told {
            self.tell_read();
        }
    }

    fn tell_read(&mut self) {
        if let Some((chat, id)) = self.state.open.zip(self.state.current_mut().take_untold()) {
            self.requests.ask(Asked::Quiet, Command::Read { chat, id });
            self.has_told = true;
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.requests.poll().map(Output::Line).or_else(|| self.outputs.pop_front())
    }

    fn say(&mut self, text: impl Into<String>) {
        self.flash = Some(Flash { text: text.into(), is_error: false });
    }

    fn complain(&mut self, text: impl Into<String>) {
        self.flash = Some(Flash { text: text.into(), is_error: true });
    }
}

#[cfg(test)]
mod tests;
