//! The screen without a terminal. `UPDATE_EXPECT=1` writes the pictures in `screens/` again.

mod calm;
mod dropping;
mod input;
mod pictures;
mod reading;
mod upkeep;

use decury::base::id::{Incarnation, MemberId, ViewId};
use decury::endpoint::{ViewInfo, ViewMember};
use decury::identity::{GroupKey, UserKey};
use decury::order::Order;
use decury_model::messages::markup;
use decury_model::messages::rows::{self, Key, Unread};
use decury_model::records::journal_record::{FoundMessage, HistoryEntry};
use decury_model::timeline::{
    Content, Conversation, Delivery, Group, Item, Membership, Message, Person, Standing, Window,
};
use decury_model::{Command, Invitation, Notice, Program, SessionEvent, Text};
use ratatui::layout::Position;
use termina::event::{Event, KeyCode, KeyEvent, Modifiers};

use super::*;

/// 2026-07-14 10:54 UTC.
const NOW: u64 = 1_784_026_440_000_000;
const PEOPLE: [&str; 4] = ["ann", "bob", "cleo", "dev"];

/// Ann's screen, with a timeline whose content the test sets.
struct Stage {
    app: App,
    size: (u16, u16),
    scene: Scene,
    stored: BTreeMap<Chat, Vec<Item>>,
    /// What the screen has told the timeline.
    position: Option<rows::Position>,
    visible: Option<Vec<Key>>,
    wants_update: bool,
    times_read_all: usize,
    counts: BTreeMap<UserName, u64>,
    /// The lines that the node has not answered.
    lines: Vec<InputLine>,
    outputs: Vec<Output>,
    /// Whether updates wait too.
    is_slow: bool,
    picture: Picture,
}

fn user(name: &str) -> UserName {
    name.parse().unwrap()
}

fn group(name: &str) -> Chat {
    Chat::Group(name.parse().unwrap())
}

fn member(name: &str) -> MemberId {
    MemberId { incarnation: Incarnation(name.as_bytes()[0].into()), join: 0 }
}

fn view(names: &[&str]) -> ViewInfo {
    let members =
        names.iter().map(|name| ViewMember { id: member(name), name: user(name), key: None }).collect();
    ViewInfo { id: ViewId { number: 1, coordinator: member("ann") }, order: Order::Causal, members }
}

/// Returns an invitation to a secret group, from a computer with two addresses.
fn invitation() -> String {
    let addresses = ["192.0.2.1:7467", "[2001:db8::1]:7467"].map(|address| address.parse().unwrap());
    let group = ("camp".parse().unwrap(), Order::Causal, Some(GroupKey::from_bytes([9; 32])));
    Invitation::new(Incarnation(u64::MAX), group, &addresses, None).to_string()
}

/// Returns the answer to a search that has found a message of bob.
fn found(re: Option<u64>, chat: Chat, count: u64) -> SessionEvent {
    let id = MessageId { sender: member("bob"), count };
    let (text, clock) = (Text::plain("found".into()), Default::default());
    let message =
        HistoryEntry { id, from: user("bob"), at: NOW, caught_up: false, clock, proven: true, text };
    let excerpt = decury_model::timeline::excerpt(&message.text, &[]);
    SessionEvent::Found { re, has_more: false, messages: vec![FoundMessage { chat, message, excerpt }] }
}

fn standing(number: u64, chat: Option<Chat>, text: &str) -> Standing {
    Standing {
        severity: decury_model::Severity::Plain,
        number,
        kind: "",
        text: text.to_owned(),
        chat,
        user: None,
        knock: None,
        codes: Vec::new(),
        choices: Vec::new(),
        page_text: text.to_owned(),
    }
}

impl Stage {
    fn new(open: Option<Chat>) -> Stage {
        let lines = LineSettings {
            program: Program::Decury,
            interactive: true,
            colours: true,
            dims: true,
            has_trackers: false,
            seeks_peers: true,
            time: |at| at.to_string(),
            clock: |at| at.to_string(),
            date: |at| at.to_string(),
        };
        let settings = Settings {
            lines,
            zone: TimeZone::UTC,
            directory: PathBuf::new(),
            list: |_, _| vec!["map.pdf".to_owned()],
            downloads: || Ok("Downloads".into()),
        };
        let people = PEOPLE.map(|name| Person {
            why_waiting: None,
            is_former_visitor: false,
            could_be: Vec::new(),
            user: user(name),
            name: name.to_owned(),
            is_nearby: false,
            is_blocked: false,
            is_verified: false,
            host: None,
            route: None,
            rtt_us: None,
        });
        let mut app = App::new(settings, open, Vec::new());
        let mut stage = Stage {
            picture: app.paint((0, 0), None),
            app,
            size: (100, 20),
            scene: Scene { people: people.into(), ..Scene::default() },
            stored: BTreeMap::new(),
            position: None,
            visible: None,
            times_read_all: 0,
            wants_update: false,
            counts: BTreeMap::new(),
            lines: Vec::new(),
            outputs: Vec::new(),
            is_slow: false,
        };
        stage.hears(SessionEvent::Ready {
            user: user("ann"),
            udp: "192.0.2.1:7467".parse().unwrap(),
            tracker: None,
            key: UserKey([1; 32]),
        });
        stage
    }

    /// Begins in #camp, after this many messages of bob.
    fn after(messages: usize) -> Stage {
        let mut stage = Stage::new(Some(group("camp")));
        for number in 1..=messages {
            stage.stores(group("camp"), "bob", &format!("old {number}"));
        }
        stage.joins("camp", &PEOPLE);
        stage.joins("ops", &["ann", "bob"]);
        stage
    }

    fn joins(&mut self, name: &str, members: &[&str]) {
        self.conversation(group(name)).group = Some(Group {
            membership: Membership::Member,
            order: Order::Causal,
            is_secret: true,
            members: view(members).names().collect(),
            ..Group::default()
        });
        let (group, view) = (name.parse().unwrap(), view(members));
        self.hears(SessionEvent::Joined { re: None, group, view, current: false, is_open: false });
    }

    fn conversation(&mut self, chat: Chat) -> &mut Conversation {
        let all = &mut self.scene.conversations;
        if all.iter().all(|it| it.chat != chat) {
            all.push(Conversation {
                is_muted: false,
                title: None,
                continues_in: None,
                invitations: Vec::new(),
                chat,
                unread: Unread::default(),
                latest: None,
                latest_at: None,
                pinned: None,
                alerts: Default::default(),
                group: None,
            });
        }
        all.iter_mut().find(|it| it.chat == chat).unwrap()
    }

    fn camp(&mut self) -> &mut Group {
        self.conversation(group("camp")).group.as_mut().unwrap()
    }

    fn items(&mut self) -> &mut Vec<Item> {
        self.stored.entry(group("camp")).or_default()
    }

    fn stores(&mut self, chat: Chat, from: &str, text: &str) -> &mut Message {
        let count = self.counts.entry(user(from)).or_default();
        *count += 1;
        let key = Key::Message(MessageId { sender: member(from), count: *count });
        let text = Text::plain(text.to_owned().into()).safe().into_owned();
        let message = Message {
            author: user(from),
            parts: markup::parts(&text).into_iter().map(|it| (text[it.range].into(), it.styles)).collect(),
            text,
            quote: None,
            reactions: Vec::new(),
            flags: Vec::new(),
            file: None,
            invitation: None,
            clock: PEOPLE.map(user).map(|name| (name, self.counts.get(&name).copied().unwrap_or(0))).into(),
            crossed: Vec::new(),
            delivery: (from == "ann").then_some(Delivery::Unknown),
            receipts: BTreeMap::new(),
        };
        let items = self.stored.entry(chat).or_default();
        items.push(Item { key, at: Some(NOW), content: Content::Message(Box::new(message)) });
        let Content::Message(message) = &mut items.last_mut().unwrap().content else { unreachable!() };
        message
    }

    fn says(&mut self, from: &str, words: &str) -> MessageId {
        self.stores(group("camp"), from, words);
        self.settle();
        MessageId { sender: member(from), count: self.counts[&user(from)] }
    }

    fn knocks(&mut self, login: &str, name: &str) {
        let knock = Some(name.to_owned());
        let (camp, name) = ("camp".parse().unwrap(), name.parse().unwrap());
        let notice = Notice::from(decury_model::PeopleNotice::Knock(camp, user(login), name));
        self.scene.notices.push(Standing {
            user: Some(user(login)),
            knock,
            choices: notice.choices(&decury_model::Names::default()),
            ..standing(1, Some(group("camp")), "")
        });
        self.settle();
    }

    fn is_told(&mut self, notice: Notice) {
        self.hears(SessionEvent::Notice { re: None, notice });
    }

    fn hears(&mut self, event: SessionEvent) {
        self.app.handle_event(NOW, &event);
        self.settle();
    }

    /// Draws, and sends updates, until nothing is left to do.
    fn settle(&mut self) {
        self.paint(None);
        for _ in 0..100 {
            let update = if self.is_slow { None } else { self.next_update() };
            if update.is_none() {
                return;
            }
            self.paint(update);
        }
        panic!("the screen does not stop moving its window");
    }

    fn paint(&mut self, update: Option<Update>) {
        self.picture = self.app.paint(self.size, update);
        while let Some(output) = self.app.poll_output() {
            match output {
                Output::Line(line) => self.lines.push(line),
                Output::Timeline(Request::Next) => self.wants_update = true,
                Output::Timeline(Request::ReadAll) => self.times_read_all += 1,
                Output::Timeline(Request::Look(keys)) => self.visible = keys,
                Output::Timeline(Request::Open(position)) => {
                    if self.position.map(|it| it.chat) != position.map(|it| it.chat) {
                        self.visible = None;
                    }
                    self.position = position;
                }
                output => self.outputs.push(output),
            }
        }
    }

    fn next_update(&mut self) -> Option<Update> {
        let mut scene = self.scene.clone();
        if let Some(position) = self.position {
            let all = self.stored.entry(position.chat).or_default();
            let middle =
                all.iter().position(|it| Some(it.key) == position.around).map_or(all.len(), |at| at + 1);
            let range = middle.saturating_sub(position.reach)..all.len().min(middle + position.reach);
            scene.window =
                Some(Window { position, has_start: range.start == 0, has_end: range.end == all.len() });
            scene.items = all[range].to_vec();
            decury_model::timeline::mark_crossed(&mut scene.items);
        }
        scene.listed = decury_model::timeline::by_time(scene.conversations.iter().chain(&scene.former));
        let shown = &self.app.state.scene;
        (scene != *shown && std::mem::take(&mut self.wants_update)).then(|| shown.diff(&scene))
    }

    /// Returns the number of the last line with such a command.
    fn asked(&self, is_it: impl Fn(&Command) -> bool) -> Option<u64> {
        self.lines.iter().rfind(|line| is_it(&line.command)).unwrap_or_else(|| panic!("{:#?}", self.lines)).re
    }

    fn last_command(&self) -> &Command {
        &self.lines.last().unwrap().command
    }

    fn input(&mut self, event: Event) {
        self.app.handle_input(event);
        self.settle();
    }

    fn key(&mut self, code: KeyCode) {
        self.input(Event::Key(code.into()));
    }

    fn ctrl(&mut self, letter: char) {
        self.input(Event::Key(KeyEvent::new(KeyCode::Char(letter), Modifiers::CONTROL)));
    }

    fn types(&mut self, keys: &str) {
        keys.chars().for_each(|key| match key {
            '\r' => self.key(KeyCode::Enter),
            '\t' => self.key(KeyCode::Tab),
            key => self.key(KeyCode::Char(key)),
        });
    }

    fn resize(&mut self, columns: u16, rows: u16) {
        self.size = (columns, rows);
        self.settle();
    }

    /// Returns the screen as text, with `▏` for a cursor in an empty cell.
    fn screen(&self) -> String {
        let Picture { cells: buffer, cursor, .. } = &self.picture;
        let row = |y| {
            let (mut row, mut x) = (String::new(), 0);
            while x < buffer.area.width {
                let symbol = buffer[(x, y)].symbol();
                row += if *cursor == Some(Position::new(x, y)) && symbol == " " { "▏" } else { symbol };
                x += wrap::width(symbol).max(1) as u16;
            }
            row.trim_end().to_owned() + "\n"
        };
        (0..buffer.area.height).map(row).collect()
    }

    #[track_caller]
    fn shows(&self, words: &str) {
        assert!(self.screen().contains(words), "no {words:?} in\n{}", self.screen());
    }

    #[track_caller]
    fn lacks(&self, words: &str) {
        assert!(!self.screen().contains(words), "{words:?} in\n{}", self.screen());
    }
}
