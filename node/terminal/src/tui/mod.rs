//! The full screen at a terminal.
//!
//! `App` is a state machine without I/O: the timeline's updates, events and keys go in, and requests, commands and a
//! picture come out. `state` holds the scene, and `viewport` the user's place in it. `events` shows answers and news, `keys`
//! reads the input, and `actions` carries out what the user chooses. `frame`, `log`, `notices`, `order` and `overlay` draw.
//! `keyboard` and `picture` translate from and to a terminal's bytes, [`display`] owns the real terminal, and `threads`
//! joins them. `attached` does that for the terminal of another process.
//!
//! The screen holds a window around the user's position, and lays out only the rows that it shows. So time and memory do
//! not depend on the length of the history, and there is no scroll bar.

mod actions;
pub mod attached;
mod details;
pub mod display;
mod draft;
mod dropping;
mod events;
mod frame;
pub mod keyboard;
mod keys;
mod log;
mod menus;
mod notices;
mod order;
mod overlay;
mod picture;
mod requests;
mod state;
pub mod threads;
mod upkeep;
mod viewport;
mod wrap;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::path::{Path, PathBuf};

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::recent::Recent;
use decury_model::messages::rows::{Key, Position};
use decury_model::timeline::{Request, Scene, Update};
use decury_model::{Chat, InputLine, Sentence};
use jiff::tz::TimeZone;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::model::Model;
use super::status_lines::{LineSettings, StatusLines};
use draft::Draft;
use notices::Notices;
use overlay::{Areas, Kind, Menu, Overlay, Question};
use picture::Picture;
use requests::Requests;
use state::State;
use viewport::{Opening, Viewport};

/// The smallest window, in columns and rows.
pub const SIZE_MIN: (u16, u16) = (40, 10);
const RECEIVERS_MAX: usize = 2_000;

/// What the screen needs from its surroundings.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The settings that it shares with line mode.
    pub lines: LineSettings,
    /// The zone in which it shows times.
    pub zone: TimeZone,
    /// The working directory of the user's terminal.
    pub directory: PathBuf,
    /// Returns the names in a folder, as seen from that directory, for completion.
    pub list: fn(&Path, &str) -> Vec<String>,
    /// Returns the folder for fetched files.
    pub downloads: fn() -> io::Result<PathBuf>,
}

/// What the screen asks of the node and of the terminal.
#[derive(Debug, PartialEq, Eq)]
enum Output {
    Line(InputLine),
    Timeline(Request),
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
    text: Sentence,
    is_error: bool,
}

/// What the draft is for, beside a new message.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Purpose {
    Reply(MessageId),
    /// With the draft that the edit has displaced.
    Edit(MessageId, String),
}

/// The state of the screen.
#[derive(Debug)]
pub struct App {
    state: State,
    /// What the timeline was last told.
    position: Option<Position>,
    visible: Option<Vec<Key>>,
    words: StatusLines,
    requests: Requests,
    outputs: VecDeque<Output>,
    draft: Draft,
    purpose: Option<Purpose>,
    /// The last line that has come back into the input, because it was not sent.
    returned: Option<String>,
    /// The drafts of the other conversations.
    drafts: BTreeMap<Option<Chat>, (String, Option<Purpose>)>,
    notices: Notices,
    /// The receivers of the latest private messages, since an error names only the message.
    receivers: Recent<MessageId, UserName>,
    overlay: Option<Overlay>,
    /// What the open menu asks, if the user types the answer.
    question: Option<Question>,
    flash: Option<Flash>,
    /// Where the last picture has what.
    areas: Areas,
    directory: PathBuf,
    list: fn(&Path, &str) -> Vec<String>,
    downloads: fn() -> io::Result<PathBuf>,
    has_colours: bool,
    has_focus: bool,
    shows_order: bool,
    /// The words and phrases of the last search.
    sought: Vec<String>,
    is_quitting: bool,
    /// Whether the node runs on after this screen.
    is_attached: bool,
    /// Lines that must outlast the screen.
    last_words: Vec<String>,
}

impl App {
    /// Creates the screen of a node that begins in `open`. `typed` has the lines of former runs.
    pub fn new(settings: Settings, open: Option<Chat>, typed: Vec<String>) -> App {
        let Settings { lines, zone, directory, list, downloads } = settings;
        App {
            state: State {
                scene: Scene::default(),
                model: Model::default(),
                open,
                is_joining: true,
                viewport: Viewport::default(),
                join_links: BTreeSet::new(),
                zone,
                now: 0,
            },
            position: None,
            visible: None,
            question: None,
            has_colours: lines.colours,
            words: StatusLines::new(LineSettings { colours: false, dims: false, interactive: true, ..lines }),
            requests: Requests::default(),
            outputs: [Output::Timeline(Request::Next)].into(),
            draft: Draft::new(typed),
            purpose: None,
            returned: None,
            drafts: BTreeMap::new(),
            notices: Notices::default(),
            receivers: Recent::new(RECEIVERS_MAX),
            overlay: None,
            flash: None,
            areas: Areas::default(),
            directory,
            list,
            downloads,
            has_focus: true,
            shows_order: false,
            sought: Vec::new(),
            is_quitting: false,
            is_attached: false,
            last_words: Vec::new(),
        }
    }

    /// Applies the timeline's update if one has come, draws, and tells the timeline what the user sees.
    fn paint(&mut self, (columns, rows): (u16, u16), update: Option<Update>) -> Picture {
        let is_updated = update.is_some();
        if let Some(update) = update {
            self.apply(update);
        }
        self.look_for_unread();
        self.move_window(is_updated);
        self.scroll_to_unread();
        let mut cells = Buffer::empty(Rect::new(0, 0, columns, rows));
        let cursor = self.draw(&mut cells);

        let is_covered = self.overlay.is_some() || self.shows_order || self.areas.log.is_empty();
        let is_shown = self.has_focus && !is_covered && self.state.viewport.opening == Opening::Over;
        let visible = is_shown.then(|| std::mem::take(&mut self.areas.messages));
        if self.visible != visible {
            self.visible.clone_from(&visible);
            self.outputs.push_back(Output::Timeline(Request::Look(visible)));
        }
        if is_updated {
            self.outputs.push_back(Output::Timeline(Request::Next));
        }
        Picture { cells, cursor, links: self.areas.links.clone() }
    }

    fn apply(&mut self, update: Update) {
        let last_knock = self.state.knocks().last().map_or(0, |(knock, _)| knock.number);
        self.state.scene.apply(update);
        self.state.model.meet(self.state.scene.people.iter().map(|person| person.user));
        if let Some(Overlay::Menu(Menu { kind: Kind::Standing(number), .. })) = self.overlay
            && self.state.scene.notices.iter().all(|notice| notice.number != number)
        {
            self.overlay = None;
        }
        if let Some((knock, _)) = self.state.knocks().find(|(knock, _)| knock.number > last_knock) {
            self.outputs.push_back(Output::Bell);
            if self.draft.text().is_empty() && matches!(self.overlay, None | Some(Overlay::Code { .. })) {
                self.overlay = Some(Overlay::Menu(menus::question(&self.state, knock)));
            }
        }
    }

    /// Decides where a conversation opens, as soon as the scene knows it.
    fn look_for_unread(&mut self) {
        let state = &mut self.state;
        let Some(chat) = state.open else { return };
        let is_known = state.conversation(chat).is_some()
            || state.scene.window.is_some_and(|it| it.position.chat == chat);
        if state.viewport.opening == Opening::Unknown && is_known {
            match state.unread(chat).first {
                Some(key) => state.viewport.fetch_unread(key),
                None => state.viewport.opening = Opening::Over,
            }
        }
    }

    /// Puts the first unread message at the top, once its window has come.
    fn scroll_to_unread(&mut self) {
        let viewport = &self.state.viewport;
        let Opening::Fetching(key) = viewport.opening else { return };
        if viewport.window.is_some_and(|window| window.position.around == Some(key))
            && !self.areas.log.is_empty()
        {
            // The item before it is the marker.
            let anchor =
                viewport.index(key).and_then(|index| self.log().beginning_with(index.saturating_sub(1)));
            self.state.viewport.anchor = anchor;
            self.state.viewport.opening = Opening::Over;
            self.move_window(false);
        }
    }

    /// Asks for the window around the user's place, and takes its items once the scene has them.
    fn move_window(&mut self, is_updated: bool) {
        let State { scene, viewport, open, .. } = &mut self.state;
        let mut wanted = open.map(|chat| viewport.wanted(chat));
        if scene.window.map(|it| it.position) == wanted && (is_updated || scene.window != viewport.window) {
            viewport.adopt(scene);
            wanted = open.map(|chat| viewport.wanted(chat));
        }
        if self.position != wanted {
            if self.position.map(|position| position.chat) != *open {
                self.visible = None;
            }
            self.position = wanted;
            self.outputs.push_back(Output::Timeline(Request::Open(wanted)));
        }
    }

    /// Returns the scene's list, and then the open conversation and the private ones with a draft, if it lacks them.
    fn listed(&self) -> Vec<Chat> {
        let mut chats = self.state.scene.listed.clone();
        let drafted = self.drafts.keys().flatten().copied().filter(|chat| matches!(chat, Chat::User(_)));
        for chat in BTreeSet::from_iter(drafted.chain(self.state.open)) {
            if !chats.contains(&chat) {
                chats.push(chat);
            }
        }
        chats
    }

    /// Lines come last, so that the node knows what is read before it quits.
    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front().or_else(|| self.requests.poll().map(Output::Line))
    }

    fn note(&mut self, text: Sentence) {
        self.notices.add(self.state.now, text);
    }

    /// Takes nothing for read until the user turns to this terminal, which may not report that a browser covers it.
    pub fn start_behind_browser(&mut self) {
        self.has_focus = false;
    }

    /// Sets the groups that visitors can ask to join.
    pub fn set_join_links(&mut self, groups: BTreeSet<GroupName>) {
        self.state.join_links = groups;
    }

    fn say(&mut self, text: Sentence) {
        self.flash = Some(Flash { text, is_error: false });
    }

    fn complain(&mut self, text: Sentence) {
        self.flash = Some(Flash { text, is_error: true });
    }
}

#[cfg(test)]
mod tests;
