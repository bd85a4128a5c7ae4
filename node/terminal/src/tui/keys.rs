//! What each key, paste and click does.

use decury_model::messages::rows::Key;
use decury_model::timeline::Conversation;
use decury_model::{Sentence, sanitise};
use ratatui::layout::Position;
use termina::event::{Event, KeyCode, KeyEvent, Modifiers, MouseButton, MouseEvent, MouseEventKind};
use unicode_segmentation::UnicodeSegmentation as _;

use super::overlay::{Action, Kind, Overlay};
use super::viewport::id_of;
use super::{App, Output};
use crate::complete::{Completion, complete_for, complete_path};

const CTRL: Modifiers = Modifiers::CONTROL;
const ALT: Modifiers = Modifiers::ALT;
const SHIFT: Modifiers = Modifiers::SHIFT;
/// The rows for one step of the mouse wheel.
const WHEEL: isize = 3;
/// The longest text in a menu, in bytes.
const QUERY_MAX: usize = 200;

/// Returns the text that a key types.
fn typed(key: KeyEvent) -> Option<String> {
    match key.code {
        KeyCode::Char(character) if !key.modifiers.intersects(CTRL | ALT) => {
            Some(sanitise(&character.to_string()).into_owned())
        }
        _ => None,
    }
}

impl App {
    pub(super) fn handle_input(&mut self, event: Event) {
        let is_shown = !self.areas.log.is_empty() && !self.is_quitting;
        match event {
            Event::FocusIn | Event::FocusOut => self.has_focus = event == Event::FocusIn,
            Event::Key(key) => {
                self.has_focus = true;
                if !self.handle_program_key(key, is_shown) && is_shown {
                    self.handle_key(key);
                }
            }
            Event::Paste(text) if is_shown => self.paste(&text),
            Event::Mouse(mouse) if is_shown => self.handle_mouse(mouse),
            _ => {}
        }
    }

    /// Handles the keys that work everywhere. Returns whether this is one.
    fn handle_program_key(&mut self, key: KeyEvent, is_shown: bool) -> bool {
        let (KeyCode::Char(letter), CTRL) = (key.code, key.modifiers) else { return false };
        match letter {
            'c' if is_shown && self.overlay.is_some() => self.overlay = None,
            'c' if is_shown && !self.draft.text().is_empty() => self.put_aside(),
            'c' => {
                self.begin_quitting();
                self.outputs.push_back(Output::Interrupt);
            }
            'q' if !self.is_quitting => self.act(Action::Quit),
            'z' => self.outputs.push_back(Output::Suspend),
            'l' => self.outputs.push_back(Output::Redraw),
            _ => return false,
        }
        true
    }

    fn handle_key(&mut self, key: KeyEvent) {
        use KeyCode::{BackTab, Char, Down, Enter, Escape, Function, PageDown, PageUp, Tab, Up};
        let page = (self.areas.log.height as isize - 1).max(1);
        let is_choosing = self.state.viewport.chosen.is_some();
        match (key.code, key.modifiers) {
            (Function(1), _) => self.act(Action::Help),
            (Function(2), _) => self.act(Action::Order),
            (Function(3), _) | (Char('o'), CTRL) => self.act(Action::Menu),
            (Function(4), _) => self.act(Action::Notices),
            (Function(5), _) | (Char('a'), ALT) => self.open_unread(),
            // In the middle of a text, these two have the meanings of readline.
            (Char('k'), CTRL) if self.draft.is_at_end() => self.act(Action::Switcher),
            (Char('f'), CTRL) if self.draft.is_at_end() => self.act(Action::Search),
            (PageUp, _) => self.scroll(-page),
            (PageDown, _) => self.scroll(page),
            _ if self.overlay.is_some() => self.handle_overlay_key(key),
            (Up, ALT) => self.step_through_list(-1),
            (Down, ALT) => self.step_through_list(1),
            (BackTab, _) | (Up, SHIFT | CTRL) => self.move_choice(-1),
            (Up, _) if is_choosing => self.move_choice(-1),
            (Down, _) if is_choosing => self.move_choice(1),
            (Enter, _) if is_choosing => self.move_choice(0),
            (Tab, _) if self.draft.text().is_empty() => self.move_choice(-1),
            (Escape, _) => self.escape(),
            (Char('d'), CTRL) if self.draft.text().is_empty() => self.act(Action::Quit),
            _ => {
                self.drop_choice();
                match (key.code, key.modifiers, typed(key)) {
                    (Enter, ALT | SHIFT, _) | (Char('j'), CTRL, _) => self.insert("\n"),
                    (Enter, ..) => self.enter(false),
                    (Tab, ..) => self.complete(),
                    (.., Some(text)) => self.insert(&text),
                    _ => self.draft.edit(key),
                }
            }
        }
    }

    fn handle_overlay_key(&mut self, key: KeyEvent) {
        match (&mut self.overlay, key.code, typed(key)) {
            (_, KeyCode::Escape, _) => self.overlay = None,
            (Some(Overlay::Code { shows_text, .. }), KeyCode::Tab, _) => *shows_text = !*shows_text,
            (_, KeyCode::Up | KeyCode::BackTab, _) => self.scroll(-1),
            (_, KeyCode::Down | KeyCode::Tab, _) => self.scroll(1),
            (Some(Overlay::Menu(menu)), KeyCode::Enter, _) => {
                if let Some((_, action)) = menu.items.get(menu.index).cloned() {
                    self.act(action);
                }
            }
            (_, KeyCode::Enter, _) => self.overlay = None,
            (Some(Overlay::Menu(menu)), code, text) if menu.takes_text() => {
                let last = menu.query.grapheme_indices(true).next_back().map_or(0, |(at, _)| at);
                match (code, text) {
                    (_, Some(text)) => return self.paste(&text),
                    (KeyCode::Backspace | KeyCode::Char('h'), _) => menu.query.truncate(last),
                    (KeyCode::Char('u' | 'w'), _) => menu.query.clear(),
                    _ => return,
                }
                self.refill();
            }
            (Some(Overlay::Code { text, .. }), KeyCode::Char('y'), None) => {
                let copy = Action::Copy(text.clone());
                self.act(copy);
            }
            (Some(Overlay::Menu(menu)), _, Some(text)) if menu.kind == Kind::Plain => {
                let begins =
                    |(label, _): &(String, Action)| label.to_lowercase().starts_with(&text.to_lowercase());
                let mut after = (1..=menu.items.len()).map(|step| (menu.index + step) % menu.items.len());
                menu.index = after.find(|at| begins(&menu.items[*at])).unwrap_or(menu.index);
            }
            // The user goes on typing, so no letter has a meaning of its own in what a command has opened.
            (_, _, Some(text)) => {
                self.overlay = None;
                self.insert(&text);
            }
            (_, KeyCode::Backspace, _) => {
                self.overlay = None;
                self.draft.edit(key);
            }
            _ => {}
        }
    }

    fn handle_mouse(&mut self, mouse: MouseEvent) {
        match mouse.kind {
            MouseEventKind::ScrollUp => self.scroll(-WHEEL),
            MouseEventKind::ScrollDown => self.scroll(WHEEL),
            MouseEventKind::Down(MouseButton::Left) => {
                let at = Position::new(mouse.column, mouse.row);
                let clicked = self.areas.clicks.iter().rfind(|(area, _)| area.contains(at));
                if let Some((_, action)) = clicked.cloned() {
                    self.act(action);
                }
            }
            _ => {}
        }
    }

    fn insert(&mut self, text: &str) {
        if !self.draft.insert(text) {
            self.complain(Sentence::words("a message has at most 65536 bytes"));
        }
    }

    fn paste(&mut self, text: &str) {
        if let Some(Overlay::Menu(menu)) = &mut self.overlay
            && menu.takes_text()
        {
            if menu.query.len() + text.len() <= QUERY_MAX {
                menu.query += &sanitise(&text.replace(['\r', '\n', '\t'], " "));
            }
            return self.refill();
        }
        self.overlay = None;
        self.drop_choice();
        if !self.draft.paste(text) {
            self.complain(Sentence::words(
                "nothing was pasted, because a message has at most 65536 bytes; send more as a file",
            ));
        }
    }

    fn complete(&mut self) {
        let typed = self.draft.before_cursor();
        let readers = self.state.group().map(|group| {
            let mut members = super::state::away(group);
            members.extend(&group.members);
            members.retain(|user| self.state.model.me() != Some(*user));
            members.into_iter().map(|user| (user, group.mentions.get(&user).cloned())).collect()
        });
        let completion = complete_path(typed, |folder| (self.list)(&self.directory, folder))
            .unwrap_or_else(|| complete_for(typed, &self.state.model, readers));
        self.flash = None;
        match completion {
            Completion::Nothing => {}
            Completion::Insert(text) => self.insert(&sanitise(&text)),
            Completion::Replace(bytes, text) => {
                self.draft.erase(bytes);
                self.insert(&sanitise(&text));
            }
            Completion::Choice(all) => self.say(Sentence::words(&*sanitise(&all.join("  ")))),
        }
    }

    /// Ends the innermost thing that is going on.
    fn escape(&mut self) {
        if self.state.viewport.chosen.is_some() {
            self.drop_choice();
        } else if self.purpose.is_some() {
            self.set_purpose(None);
        } else if self.flash.take().is_none() && !std::mem::take(&mut self.shows_order) {
            match self.state.viewport.anchor {
                Some(_) => self.jump_to_end(),
                None => self.notices.hide(&self.state),
            }
        }
    }

    fn scroll(&mut self, by: isize) {
        match &mut self.overlay {
            Some(Overlay::Sheet { top, .. }) => *top = top.saturating_add_signed(by),
            Some(Overlay::Menu(menu)) => {
                menu.index = menu.index.saturating_add_signed(by).min(menu.items.len().saturating_sub(1))
            }
            Some(Overlay::Code { .. }) => {}
            None => {
                self.state.viewport.anchor = self.log().scrolled(by);
                self.state.viewport.chosen = None;
            }
        }
    }

    /// Chooses another message. The first choice is the lowest one on the screen.
    fn move_choice(&mut self, by: isize) {
        let viewport = &self.state.viewport;
        let next = match viewport.chosen.and_then(|id| viewport.index(Key::Message(id))) {
            Some(index) if by >= 0 => viewport.items[index + by.unsigned_abs()..].iter().find_map(id_of),
            Some(index) => viewport.items[..index].iter().rev().find_map(id_of),
            // The window of a message that was found has not come yet.
            None if viewport.chosen.is_some() => return,
            None => viewport.items[..viewport.place()].iter().rev().find_map(id_of),
        };
        match next {
            Some(id) => self.choose(id),
            None if by > 0 && viewport.has_end() => self.state.viewport.follow(),
            None => {}
        }
    }

    /// Goes to the next unread messages: in this conversation, and then in those that concern the user.
    fn open_unread(&mut self) {
        let open = self.state.open;
        if open.is_some_and(|chat| self.state.unread(chat).count > 0) {
            return self.act(Action::FirstUnread);
        }
        let unread =
            self.state.scene.conversations.iter().filter(|it| it.unread.count > 0 && Some(it.chat) != open);
        let rank =
            |it: &&Conversation| (it.unread.mentions == 0 && it.chat.group().is_some(), Some(it.chat) < open);
        match unread.min_by_key(rank) {
            Some(next) => self.act(Action::Open(next.chat)),
            None => self.say(Sentence::words("no other conversation has unread messages")),
        }
    }

    fn step_through_list(&mut self, by: isize) {
        let chats = self.listed();
        let next = |at: usize| (at as isize + by).rem_euclid(chats.len() as isize) as usize;
        if let Some(chat) =
            chats.get(chats.iter().position(|chat| Some(*chat) == self.state.open).map_or(0, next))
        {
            self.act(Action::Open(*chat));
        }
    }
}
