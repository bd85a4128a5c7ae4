//! What people see: conversations, their items, unread counts and marks of delivery.
//!
//! A screen's [`Scene`] is a function of the store and of the session's present state. When either changes, the timeline
//! reads the open windows again, draws the scene anew, and sends the difference. So a screen that has followed along
//! shows the same as one that opens now.
//!
//! | on a screen | comes from |
//! |---|---|
//! | messages, quotes, reactions | the store (`store/rows.rs`) |
//! | unread counts | the store's read mark, and what was seen beyond it (`timeline/seen.rs`) |
//! | delivery status | stored ranges of receipts |
//! | messages that have crossed | their stored clocks (`timeline/crossing.rs`) |
//! | system lines: joins, departures, titles, removals, gaps | the store; `timeline/lines.rs` and `timeline/member_lines.rs` choose and word them |
//! | members, routes, pending and held messages | the session (`router/screens.rs`) |
//! | notices about a lasting state | `timeline/standing.rs` |
//! | answers, errors and other notices | events, which are not part of the scene |

mod crossing;
mod diff;
mod drawing;
mod excerpt;
mod item;
pub mod lines;
pub mod member_lines;
mod obstacle;
mod outdated;
mod overview;
mod pages_seen;
mod present;
mod reported;
mod seen;
pub mod standing;
mod subscription;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::time::Instant;

pub use crossing::mark_crossed;
pub use drawing::Pending;
pub use excerpt::excerpt;
pub use item::{Content, Delivery, File, Flag, GroupInvitation, Item, Message, Transfer};
pub use overview::{Conversation, Group, Membership, NearbyGroup, Person, Roles, Route, Standing, by_time};
pub use pages_seen::PagesSeen;
pub use present::Present;
pub use seen::ReadMark;
pub use subscription::{Request, Scene, ScreenId, Update, Window};

use crate::messages::rows::{Key, Position, SystemLine, Unread};
use crate::records::journal_record::StoreTrouble;
use crate::session::mentions::Me;
use crate::session::row_query::{Row, RowAnswer, RowQuery, Rows};
use crate::{Chat, JournalRecord, Language, Notice, SessionEvent, Title, sentence};
use drawing::Drawing;
use outdated::Outdated;
use reported::Reported;
use seen::Seen;

/// The shortest pause between two refreshes. It is longer if the store has taken longer.
const PAUSE: Duration = Duration::from_millis(50);
/// The longest one after an event. Routes, round trips and held messages change without an event.
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// The longest one when nothing has happened for a while.
const IDLE_PAUSE_MAX: Duration = Duration::from_secs(8);
/// The number of a window's last messages that show which members still lack them.
const FOLLOWED: usize = 16;
/// The number of messages that a screen can show at once.
const VISIBLE_MAX: usize = 600;

/// The screens of one session, and what they show.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    screens: BTreeMap<ScreenId, Screen>,
    updates: VecDeque<(ScreenId, Update)>,
    reported: Reported,
    /// What the store has answered, and for which user and blocks.
    stored: RowAnswer,
    reader: Option<(Me, Vec<UserName>)>,
    seen: Seen,
    /// The conversations with records that `stored` lacks.
    changed: BTreeSet<Chat>,
    /// The messages that were not in the store at the last query. So each one is either here or there.
    pending: Vec<Pending>,
    /// When the unanswered query was made.
    asked_at: Option<Instant>,
    /// When the last refresh has ended, and the pause after it.
    rest: Option<(Instant, Duration)>,
    /// Whether anything has happened since the last refresh began.
    is_stale: bool,
    /// When the last refresh began that followed an event.
    active_at: Instant,
    /// How often messages have come in: in all, and before the last refresh began.
    arrivals: u64,
    refreshed_arrivals: u64,
}

#[derive(Clone, Debug, Default)]
struct Screen {
    language: Language,
    position: Option<Position>,
    /// What the screen shows after its last update.
    scene: Scene,
    wants_update: bool,
    /// When its last update left, until it asks for the next.
    unconfirmed_since: Option<Instant>,
    /// The number of arrivals that the scene covers.
    arrivals: u64,
    is_watching: bool,
    /// The items that the user sees, while the user looks at this screen.
    visible: Option<BTreeSet<Key>>,
    /// The message below the unread marker, which stays until the user writes or misses newer ones.
    marker: Option<Key>,
    /// The read mark at the end of the scene, if anything is unread.
    unread: Option<ReadMark>,
    /// The messages whose previews the next update brings.
    previews: BTreeSet<Key>,
}

impl Timeline {
    /// Handles a screen's request.
    pub fn handle_request(&mut self, id: ScreenId, request: Request) {
        self.is_stale = true;
        let screen = self.screens.entry(id).or_default();
        match request {
            Request::Open(position) => {
                if position.map(|new| new.chat) != screen.position.map(|old| old.chat) {
                    screen.is_watching = false;
                    screen.visible = None;
                    screen.marker = None;
                    screen.unread = None;
                }
                screen.position = position;
            }
            Request::Next => {
                screen.wants_update = true;
                screen.unconfirmed_since = None;
            }
            Request::Watch(is_on) => screen.is_watching = is_on,
            Request::Look(keys) => {
                screen.visible = keys.map(|keys| keys.into_iter().take(VISIBLE_MAX).collect());
                self.note_visible();
            }
            Request::ReadAll => {
                if let Some(Position { chat, .. }) = screen.position
                    && let Some(unread) = self.stored.unread.get(&chat)
                {
                    self.seen.add(chat, unread, |_| true);
                }
            }
            Request::Previews(keys) => {
                let room = VISIBLE_MAX.saturating_sub(screen.previews.len());
                screen.previews.extend(keys.into_iter().take(room));
            }
            Request::Language(language) => screen.language = language,
            Request::Close => _ = self.screens.remove(&id),
        }
        if self.screens.is_empty() {
            self.reader = None;
        }
    }

    fn note_visible(&mut self) {
        for screen in self.screens.values() {
            let (Some(Position { chat, .. }), Some(visible)) = (screen.position, &screen.visible) else {
                continue;
            };
            if let Some(unread) = self.stored.unread.get(&chat) {
                self.seen.add(chat, unread, |message| visible.contains(&Key::Message(message.id)));
            }
        }
    }

    /// Whether a group is full without the user.
    pub fn waits_for_room(&self, group: GroupName) -> bool {
        self.reported.notices.waits_for_room(group)
    }

    /// Returns the notices that stand on the screens.
    pub fn standing(&self) -> impl Iterator<Item = &Notice> {
        self.reported.notices.iter()
    }

    /// Notes an event of the session.
    pub fn handle_event(&mut self, event: &SessionEvent) {
        self.is_stale = true;
        self.reported.apply(event);
        match *event {
            SessionEvent::Notice {
                notice: Notice::StoreTrouble { .. } | Notice::StoreBack { .. }, ..
            } => self.reader = None,
            SessionEvent::Sent { group, .. } => self.drop_markers(Chat::Group(group)),
            SessionEvent::PrivateSent { to, .. } => self.drop_markers(Chat::User(to)),
            _ => {}
        }
    }

    fn drop_markers(&mut self, chat: Chat) {
        for screen in
            self.screens.values_mut().filter(|screen| screen.position.is_some_and(|it| it.chat == chat))
        {
            screen.marker = None;
        }
    }

    /// Notes a record on its way to the store.
    pub fn handle_record(&mut self, record: &JournalRecord) {
        if matches!(record, JournalRecord::Accepted(_)) {
            self.arrivals += 1;
        }
        match Outdated::by(record) {
            Outdated::Nothing => return,
            Outdated::Present => {}
            // The next reader gets all rows anyway.
            Outdated::Chat(_) if self.reader.is_none() => return,
            Outdated::Chat(chat) => _ = self.changed.insert(chat),
            Outdated::AnyChat => {
                self.changed.extend(self.screens.values().filter_map(|screen| Some(screen.position?.chat)));
            }
            Outdated::Everything => self.note_deletion(),
        }
        self.is_stale = true;
    }

    /// Notes that the store has fewer messages.
    pub fn note_deletion(&mut self) {
        self.is_stale = true;
        // An answer of the store only adds to the list of conversations, so all must be read again.
        self.reader = None;
    }

    /// Whether this front end has a screen open.
    pub fn has_screen(&self, id: ScreenId) -> bool {
        self.screens.contains_key(&id)
    }

    /// Whether any screen is open.
    pub fn has_screens(&self) -> bool {
        !self.screens.is_empty()
    }

    /// Returns since when all screens have left an update unconfirmed, if they have.
    pub fn unconfirmed_since(&self) -> Option<Instant> {
        let mut latest = None;
        for screen in self.screens.values() {
            latest = latest.max(Some(screen.unconfirmed_since?));
        }
        latest
    }

    /// Returns how many arrivals of messages a screen is known to have, unless all owe a confirmation.
    pub fn confirmed_arrivals(&self) -> Option<u64> {
        let confirmed = self.screens.values().filter(|screen| screen.unconfirmed_since.is_none());
        confirmed.map(|screen| screen.arrivals).max()
    }

    /// Notes that the present may have changed without an event, as it does with a command.
    pub fn note_change(&mut self) {
        self.is_stale = true;
    }

    /// Returns a group's title, if it has one.
    pub fn title(&self, group: GroupName) -> Option<&Title> {
        self.reported.groups.get(&group)?.title.as_ref()
    }

    /// Whether the user looks at a conversation on some screen.
    pub fn is_watched(&self, chat: Chat) -> bool {
        let mut open =
            self.screens.values().filter(|screen| screen.position.is_some_and(|it| it.chat == chat));
        open.any(|screen| screen.is_watching || screen.visible.is_some())
    }

    /// Whether the user is looking at any conversation.
    pub fn is_any_watched(&self) -> bool {
        self.screens
            .values()
            .filter_map(|screen| screen.position)
            .any(|position| self.is_watched(position.chat))
    }

    /// Whether the user has seen a message or an edit that the store still counts as unread.
    pub fn is_seen(&self, chat: Chat, mark: MessageId) -> bool {
        self.seen.contains(chat, mark)
    }

    /// Returns how far the user has read a conversation, if that is news.
    pub fn poll_read(&mut self) -> Option<ReadMark> {
        let mut watching = self.screens.values().filter(|screen| screen.is_watching && screen.wants_update);
        let Some(read) = watching.find_map(|screen| screen.unread) else {
            return self.seen.advance(&mut self.stored.unread);
        };
        // A slower screen must not move the mark back.
        for screen in self.screens.values_mut() {
            screen.unread.take_if(|unread| unread.chat == read.chat);
        }
        Some(read)
    }

    /// Returns the next update, with the screen that it is for.
    pub fn poll_update(&mut self) -> Option<(ScreenId, Update)> {
        self.updates.pop_front()
    }

    /// Returns when the next refresh is due. Without events, the pauses grow, unless a group holds a message.
    pub fn due(&self, holds_message: impl Fn() -> bool) -> Option<Instant> {
        if self.asked_at.is_some() || !self.screens.values().any(|screen| screen.wants_update) {
            return None;
        }
        let Some((since, pause)) = self.rest else { return Some(Instant::ZERO) };
        if self.is_stale {
            return Some(since + pause);
        }
        let idle = since.since(self.active_at) / 4;
        if idle <= PAUSE_MAX || holds_message() {
            return Some(since + PAUSE_MAX);
        }
        Some(since + idle.min(IDLE_PAUSE_MAX))
    }

    /// Begins a refresh. Returns what the store must answer before [`Timeline::draw`] ends it.
    pub fn refresh(
        &mut self,
        now: Instant,
        me: Me,
        hidden: Vec<UserName>,
        pending: Vec<Pending>,
    ) -> Option<RowQuery> {
        if std::mem::take(&mut self.is_stale) {
            self.active_at = now;
        }
        self.pending = pending;
        self.refreshed_arrivals = self.arrivals;
        let changed = std::mem::take(&mut self.changed);
        let is_new_reader = self.reader.replace((me.clone(), hidden.clone())) != self.reader;
        if is_new_reader {
            self.stored = RowAnswer::default();
        }
        let open: BTreeSet<Position> = self.screens.values().filter_map(|screen| screen.position).collect();
        self.stored
            .windows
            .retain(|position, _| open.contains(position) && !changed.contains(&position.chat));
        let positions: Vec<_> = open.into_iter().filter(|it| !self.stored.windows.contains_key(it)).collect();
        if !is_new_reader && changed.is_empty() && positions.is_empty() {
            return None;
        }
        self.asked_at = Some(now);
        let counted = (!is_new_reader).then(|| Vec::from_iter(changed));
        Some(RowQuery { positions, counted, me, hidden })
    }

    /// Handles the store's answer to the last query.
    pub fn handle_rows(&mut self, answer: Result<RowAnswer, StoreTrouble>) {
        match answer {
            Ok(RowAnswer { windows, unread, latest, pinned }) => {
                for (&chat, messages) in &unread {
                    self.seen.keep_only(chat, messages);
                    self.stored.pinned.remove(&chat);
                }
                self.stored.windows.extend(windows);
                self.stored.unread.extend(unread);
                self.stored.latest.extend(latest);
                self.stored.pinned.extend(pinned);
                self.note_visible();
            }
            Err(trouble) => {
                // The next refresh reads all again.
                self.reader = None;
                for screen in self.screens.values() {
                    let words = sentence!("cannot read the messages: {trouble}").worded(&screen.language);
                    let rows = vec![Row::Line { number: 0, at: None, line: SystemLine::Notice(words) }];
                    self.stored.windows.extend(screen.position.map(|at| (at, Rows { rows, ..Rows::EMPTY })));
                }
            }
        }
    }

    /// Returns the shown messages that may still be on their way to others.
    pub fn followed(&self) -> Vec<(Chat, MessageId)> {
        let mut followed = Vec::new();
        for (position, window) in self.stored.windows.iter().filter(|(_, window)| window.has_end) {
            followed.extend(window.last_ticked(FOLLOWED).map(|id| (position.chat, id)));
        }
        followed
    }

    /// Ends a refresh with an update for each screen that wants one and differs.
    pub fn draw(&mut self, now: Instant, present: &Present) {
        let taken = self.asked_at.take().map_or(PAUSE, |at| now.since(at));
        self.rest = Some((now, taken.clamp(PAUSE, PAUSE_MAX)));
        self.reported.note_time(now, &present.held);
        let Timeline { reported, stored, seen, pending, screens, updates, refreshed_arrivals, .. } = self;
        for (&id, screen) in screens.iter_mut().filter(|(_, screen)| screen.wants_update) {
            let names = present.screen_names.for_reader(screen.language);
            let drawing = Drawing { now, present, names, reported, stored, seen, pending };
            let Some(scene) = screen.draw(&drawing) else { continue };
            screen.arrivals = *refreshed_arrivals;
            let asked = std::mem::take(&mut screen.previews).into_iter();
            let previews = Vec::from_iter(asked.filter_map(|key| Some((key, scene.preview(key)?))));
            if scene != screen.scene || !previews.is_empty() {
                let mut update = screen.scene.diff(&scene);
                update.previews = Some(previews).filter(|previews| !previews.is_empty());
                updates.push_back((id, update));
                screen.scene = scene;
                screen.wants_update = false;
                screen.unconfirmed_since = Some(now);
            }
        }
    }
}

impl Screen {
    /// Returns the next scene, unless the screen has moved since the query.
    fn draw(&mut self, drawing: &Drawing<'_>) -> Option<Scene> {
        let Some(position) = self.position else { return Some(drawing.scene(None, Vec::new())) };
        let chat = position.chat;
        let rows = drawing.stored.windows.get(&position)?;
        let first_unread = drawing.unread(chat, &BTreeSet::new()).first;
        let is_seen = self.is_watching && rows.has_end;
        // The marker must not move while the user reads on, only when the screen comes to the first unread message.
        let is_reading = is_seen || self.visible.is_some();
        let has_come = self.scene.window.is_none_or(|shown| {
            let has_jumped = shown.position != position && position.around == first_unread;
            shown.position.chat != chat || has_jumped
        });
        if !is_reading || has_come {
            self.marker = first_unread.or(self.marker);
        }
        let at_end = |id| ReadMark { chat, mark: rows.latest_amendment.unwrap_or(id), message: Some(id) };
        self.unread = if rows.has_end && first_unread.is_some() { rows.latest.map(at_end) } else { None };
        let mut items = drawing.items(chat, rows, &self.scene.items);
        if let Some(index) = items.iter().position(|item| Some(item.key) == self.marker) {
            items.insert(index, Item { key: Key::Unread, at: None, content: Content::UnreadMarker });
        }
        let window = Window { position, has_start: rows.has_start, has_end: rows.has_end };
        let mut scene = drawing.scene(Some(window), items);
        if let Some(open) = scene.conversations.iter_mut().find(|it| it.chat == chat) {
            if is_seen {
                open.unread = Unread::default();
            } else if self.visible.is_some() && position.around.is_none() {
                // The count must not flicker for each new message. Those that the screen does not report count from the next scene on.
                let mut coming: BTreeSet<Key> = scene.items.iter().map(|item| item.key).collect();
                for item in &self.scene.items {
                    coming.remove(&item.key);
                }
                open.unread = drawing.unread(chat, &coming);
            }
        }
        Some(scene)
    }
}
