//! The text that the user is typing, with the keys of readline.

use std::collections::VecDeque;

use decury_model::sanitise;
use rustyline::line_buffer::{ChangeListener, DeleteListener, Direction, LineBuffer};
use rustyline::{At, Word};
use termina::event::{KeyCode, KeyEvent, Modifiers};
use unicode_segmentation::UnicodeSegmentation as _;

use super::wrap::{cell_at, width};
use crate::line_editor::line_history::LINES_MAX;

/// The longest draft in bytes: a message, and the command before it.
const BYTES_MAX: usize = 66 * 1024;
/// The longest paste that can fit, with two bytes for each line break.
pub(super) const PASTE_MAX: usize = 2 * BYTES_MAX;

/// The text that was deleted last.
#[derive(Debug, Default)]
struct Deleted(String);

impl DeleteListener for Deleted {
    fn delete(&mut self, _: usize, text: &str, _: Direction) {
        text.clone_into(&mut self.0);
    }
}

impl ChangeListener for Deleted {
    fn insert_char(&mut self, _: usize, _: char) {}
    fn insert_str(&mut self, _: usize, _: &str) {}
    fn replace(&mut self, _: usize, _: &str, _: &str) {}
}

#[derive(Debug)]
pub(super) struct Draft {
    line: LineBuffer,
    /// Whether the text begins with a paste.
    pub(super) is_pasted: bool,
    killed: Deleted,
    /// The earlier entries, the oldest first.
    past: VecDeque<String>,
    /// The earlier entry that is shown, and the text that it has displaced.
    recalled: Option<(usize, String)>,
}

impl Draft {
    pub(super) fn new(past: Vec<String>) -> Draft {
        let line = LineBuffer::with_capacity(BYTES_MAX);
        Draft { line, is_pasted: false, killed: Deleted::default(), past: past.into(), recalled: None }
    }

    pub(super) fn text(&self) -> &str {
        self.line.as_str()
    }

    pub(super) fn before_cursor(&self) -> &str {
        &self.text()[..self.line.pos()]
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.line.is_cursor_at_end()
    }

    /// Replaces the text, and returns the former one.
    pub(super) fn replace(&mut self, text: &str) -> String {
        let former = self.text().to_owned();
        self.line.update("", 0, &mut Deleted::default());
        self.insert(text);
        (self.is_pasted, self.recalled) = (false, None);
        former
    }

    /// Inserts text at the cursor. Returns false, and inserts nothing, if it does not fit.
    pub(super) fn insert(&mut self, text: &str) -> bool {
        text.is_empty() || self.line.yank(text, 1, &mut Deleted::default()).is_some()
    }

    /// The same for pasted text, whose lines end as any system ends them.
    pub(super) fn paste(&mut self, text: &str) -> bool {
        if text.len() > PASTE_MAX {
            return false;
        }
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let lines: Vec<_> = text.trim_end_matches(['\r', '\n']).split(['\r', '\n']).map(sanitise).collect();
        self.is_pasted |= self.line.pos() == 0;
        self.insert(&lines.join("\n"))
    }

    /// Deletes this many bytes before the cursor.
    pub(super) fn erase(&mut self, bytes: usize) {
        self.line.delete_range(self.line.pos() - bytes..self.line.pos(), &mut Deleted::default());
    }

    pub(super) fn remember(&mut self, entry: &str) {
        if self.past.back().is_none_or(|last| last != entry) {
            self.past.push_back(entry.to_owned());
        }
        if self.past.len() > LINES_MAX {
            self.past.pop_front();
        }
    }

    /// Forgets the earlier entries, because one of them may be a withdrawn text.
    pub(super) fn forget(&mut self) {
        (self.past, self.recalled) = (VecDeque::new(), None);
    }

    /// Handles a key that moves or deletes.
    pub(super) fn edit(&mut self, key: KeyEvent) {
        use KeyCode::{Backspace, Char, Delete, Down, End, Home, Left, Right, Up};
        const CTRL: Modifiers = Modifiers::CONTROL;
        const ALT: Modifiers = Modifiers::ALT;
        let (line, killed, dropped) = (&mut self.line, &mut self.killed, &mut Deleted::default());
        match (key.code, key.modifiers) {
            (Left, CTRL | ALT) | (Char('b'), ALT) => line.move_to_prev_word(Word::Emacs, 1),
            (Right, CTRL | ALT) | (Char('f'), ALT) => line.move_to_next_word(At::AfterEnd, Word::Emacs, 1),
            (Left, _) | (Char('b'), CTRL) => line.move_backward(1),
            (Right, _) | (Char('f'), CTRL) => line.move_forward(1),
            (Home, _) | (Char('a'), CTRL) => line.move_home(),
            (End, _) | (Char('e'), CTRL) => line.move_end(),
            (Backspace, ALT) => line.delete_prev_word(Word::Emacs, 1, killed),
            (Char('w'), CTRL) => line.delete_prev_word(Word::Big, 1, killed),
            (Char('d'), ALT) => line.delete_word(At::AfterEnd, Word::Emacs, 1, killed),
            (Char('k'), CTRL) => line.kill_line(killed),
            (Char('u'), CTRL) => line.discard_line(killed),
            (Char('y'), CTRL) => line.yank(&killed.0, 1, dropped).is_some(),
            (Char('t'), CTRL) => line.transpose_chars(dropped),
            (Backspace, _) | (Char('h'), CTRL) => line.backspace(1, dropped),
            (Delete, _) | (Char('d'), CTRL) => line.delete(1, dropped).is_some(),
            (Up, _) | (Char('p'), CTRL) => self.change_line(true) || self.recall(true, ""),
            (Down, _) | (Char('n'), CTRL) => self.change_line(false) || self.recall(false, ""),
            (Char('r'), CTRL) => {
                let wanted = self.recalled.as_ref().map_or(self.text(), |(_, typed)| typed).to_owned();
                self.recall(true, &wanted)
            }
            _ => false,
        };
        self.is_pasted &= !self.line.is_empty();
    }

    /// Moves the cursor to the line above or below, if there is one.
    fn change_line(&mut self, is_up: bool) -> bool {
        let text = self.text();
        let start_of = |at: usize| text[..at].rfind('\n').map_or(0, |end| end + 1);
        let (at, start) = (self.line.pos(), start_of(self.line.pos()));
        let next = if is_up {
            start.checked_sub(1).map(start_of)
        } else {
            text[at..].find('\n').map(|end| at + end + 1)
        };
        let Some(next) = next else { return false };
        let column = text[start..at].graphemes(true).count();
        let before = text[next..].graphemes(true).take(column).take_while(|it| *it != "\n");
        self.line.set_pos(next + before.map(str::len).sum::<usize>());
        true
    }

    /// Shows the next older or newer entry that contains a text.
    fn recall(&mut self, is_older: bool, wanted: &str) -> bool {
        let at = self.recalled.as_ref().map_or(self.past.len(), |(at, _)| *at);
        let next = match is_older {
            true => self.past.iter().take(at).rposition(|entry| entry.contains(wanted)),
            false => Some(at + 1).filter(|next| *next < self.past.len()),
        };
        let displaced = self.recalled.take_if(|_| next.is_some() || !is_older).map(|(_, text)| text);
        match (next, displaced) {
            (Some(next), displaced) => {
                let former = self.replace(&self.past[next].clone());
                self.recalled = Some((next, displaced.unwrap_or(former)));
            }
            (None, Some(displaced)) => _ = self.replace(&displaced),
            (None, None) => return false,
        }
        true
    }

    /// Returns the text in rows of this width, and the cursor's column and row.
    pub(super) fn rows(&self, columns: usize) -> (Vec<String>, (usize, usize)) {
        let (mut rows, mut row, mut x, mut cursor) = (Vec::new(), String::new(), 0, (0, 0));
        for (at, grapheme) in self.text().grapheme_indices(true).chain([(self.line.len(), "")]) {
            let shown = cell_at(grapheme, x);
            if x + width(shown).max(1) > columns {
                rows.push(std::mem::take(&mut row));
                x = 0;
            }
            if at <= self.line.pos() {
                cursor = (x, rows.len());
            }
            row.push_str(shown);
            x += width(shown);
            if matches!(grapheme, "\n" | "") {
                rows.push(std::mem::take(&mut row));
                x = 0;
            }
        }
        (rows, cursor)
    }
}
