//! The screen without a terminal. `UPDATE_EXPECT=1 cargo test` writes the pictures in `screens/` again.

mod input;
mod pictures;
mod reading;

use std::collections::BTreeMap;

use decury::base::id::{Incarnation, MemberId, MessageId, UserName, ViewId};
use decury::endpoint::{Message, ViewInfo, ViewMember};
use decury::identity::{GroupKey, UserKey, UserSecret};
use decury::order::Order;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use termina::event::{Event, KeyCode, KeyEvent, Modifiers};

use super::*;
use crate::model::journal_record::HistoryEntry;
use crate::model::{Alerts, HistoryPart, Invitation, Program, SessionEvent, Text, sample};

/// 2026-07-14 10:54 UTC.
const NOW: u64 = 1_784_026_440_000_000;
const PEOPLE: [&str; 4] = ["ann", "bob", "cleo", "dev"];

/// Ann's screen, with a node that only has a history.
struct Stage {
    app: App,
    size: (u16, u16),
    stored: BTreeMap<Chat, Vec<HistoryEntry>>,
    counts: BTreeMap<UserName, u64>,
    /// The lines that the node has not answered.
    lines: Vec<InputLine>,
    outputs: Vec<Output>,
    /// Whether requests for history wait too.
    is_slow: bool,
    picture: (Buffer, Option<Position>),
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

fn text(text: &str) -> Text {
    Text::plain(text.to_owned().into())
}

impl Stage {
    fn new(open: Option<Chat>, change: impl FnOnce(&mut Stage, &mut Restored)) -> Stage {
        let lines = LineSettings {
            program: Program::Decury,
            interactive: true,
            colours: true,
            alerts: Alerts::Mentions,
            dims: true,
            trackers: Vec::new(),
            seeks_peers: true,
            time: |at| at.to_string(),
            clock: |at| at.to_string(),
        };
        let app = |restored: &Restored| {
            let (list, downloads) = (|_: &str| vec!["map.pdf".to_owned()], || Ok("Downloads".into()));
            App::new(
                Settings { lines: lines.clone(), zone: TimeZone::UTC, list, downloads },
                restored,
                open,
                Vec::new(),
            )
        };
        let mut restored = Restored::nothing(UserSecret::from_bytes(&[1; 32]));
        let (stored, counts, lines, outputs, picture) = Default::default();
        let mut stage = Stage {
            app: app(&restored),
            size: (100, 20),
            stored,
            counts,
            lines,
            outputs,
            is_slow: false,
            picture,
        };
        change(&mut stage, &mut restored);
        stage.app = app(&restored);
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
        let mut stage = Stage::new(Some(group("camp")), |stage, restored| {
            let ids = (1..=messages)
                .map(|number| stage.stores(group("camp"), "bob", text(&format!("old {number}"))).id);
            restored.read.extend(ids.last().map(|id| (group("camp"), id)));
        });
        stage.joins("camp", &PEOPLE);
        stage.joins("ops", &["ann", "bob"]);
        stage
    }

    fn joins(&mut self, name: &str, members: &[&str]) {
        let (group, view) = (name.parse().unwrap(), view(members));
        self.hears(SessionEvent::Joined { re: None, group, view, current: false, is_open: false });
    }

    fn stores(&mut self, chat: Chat, from: &str, text: Text) -> HistoryEntry {
        let count = self.counts.entry(user(from)).or_default();
        *count += 1;
        let id = MessageId { sender: member(from), count: *count };
        let clock = PEOPLE
            .map(user)
            .into_iter()
            .map(|name| (name, self.counts.get(&name).copied().unwrap_or(0)))
            .collect();
        let entry =
            HistoryEntry { id, from: user(from), at: NOW, caught_up: false, clock, proven: true, text };
        self.stored.entry(chat).or_default().push(entry.clone());
        entry
    }

    fn says(&mut self, from: &str, words: &str) -> MessageId {
        self.says_in(group("camp"), from, text(words))
    }

    fn says_in(&mut self, chat: Chat, from: &str, text: Text) -> MessageId {
        let entry = self.stores(chat, from, text);
        self.delivers(chat, entry)
    }

    fn delivers(
        &mut self,
        chat: Chat,
        HistoryEntry { id, from, clock, text, .. }: HistoryEntry,
    ) -> MessageId {
        self.hears(match chat {
            Chat::User(_) => {
                SessionEvent::Private { from, to: user("ann"), id, text, stored: false, again: false }
            }
            Chat::Group(group) => {
                let message = Message { group, id, clock, ..sample::message(from.as_str(), "") };
                SessionEvent::Message { message, order: Order::Causal, text, again: false }
            }
        });
        id
    }

    fn hears(&mut self, event: SessionEvent) {
        self.app.handle_event(NOW, &event);
        self.settle();
    }

    /// Draws, and answers requests for history, until nothing is left to do.
    fn settle(&mut self) {
        for _ in 0..100 {
            self.app.settle();
            let mut buffer = Buffer::empty(Rect::new(0, 0, self.size.0, self.size.1));
            let cursor = self.app.draw(&mut buffer);
            self.picture = (buffer, cursor);
            while let Some(output) = self.app.poll_output() {
                match output {
                    Output::Line(line) => self.lines.push(line),
                    output => self.outputs.push(output),
                }
            }
            if self.is_slow {
                return;
            }
            let Some(answer) = self.reads() else { return };
            self.app.handle_event(NOW, &answer);
        }
        panic!("the screen does not stop asking for history");
    }

    fn reads(&mut self) -> Option<SessionEvent> {
        let line =
            self.lines.extract_if(.., |line| matches!(line.command, Command::History { .. })).next()?;
        let Command::History { chats, last, part } = line.command else { unreachable!() };
        let all = self.stored.entry(chats[0]).or_default();
        let at = |id| all.iter().position(|entry| entry.id == id).unwrap();
        let range = match part {
            HistoryPart::Latest => all.len().saturating_sub(last)..all.len(),
            HistoryPart::Before(id) => at(id).saturating_sub(last)..at(id),
            HistoryPart::After(id) => at(id) + 1..all.len().min(at(id) + 1 + last),
        };
        Some(SessionEvent::History { re: line.re, chat: chats[0], messages: all[range].to_vec() })
    }

    /// Returns the number of the last line with such a command.
    fn asked(&self, is_it: impl Fn(&Command) -> bool) -> Option<u64> {
        self.lines.iter().rfind(|line| is_it(&line.command)).unwrap_or_else(|| panic!("{:#?}", self.lines)).re
    }

    fn last_command(&self) -> &Command {
        &self.lines.iter().rfind(|line| !matches!(line.command, Command::Read { .. })).unwrap().command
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
        let (buffer, cursor) = &self.picture;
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
