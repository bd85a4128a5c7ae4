//! Turns the bytes from a terminal into keys, clicks and pastes.
//!
//! Not every terminal marks a paste, so a burst of several lines counts as one. Typed keys do not wait for that decision:
//! only a line break or a tab within a burst does, and what follows it.
//!
//! The event reader of `crossterm` waits for the end of a paste without a time limit, and on Windows it loses emoji and
//! Alt codes. So the screen reads bytes on every system, and `termina` parses them.

use std::collections::VecDeque;
use std::time::Duration;

use decury::base::time::Instant;
use termina::event::{KeyCode, KeyEvent, Modifiers, MouseEvent, MouseEventKind};
use termina::{Event, Parser};
use unicode_segmentation::UnicodeSegmentation as _;

use super::draft::PASTE_MAX;
use crate::line_editor::paste::{BURST_GAP, PasteTimer};

const START_MARK: &[u8; 6] = b"\x1b[200~";
const END_MARK: &[u8; 6] = b"\x1b[201~";
/// The longest pause within a paste without marks, once it has several lines. A network delivers it in pieces.
const PASTE_GAP: Duration = Duration::from_millis(100);
/// The time for the rest of an escape sequence. Keys such as Alt-] look like the beginning of one.
const SEQUENCE_WITHIN: Duration = Duration::from_millis(500);

/// The input that has not become an event yet.
#[derive(Debug, Default)]
pub struct Keyboard {
    parser: Parser,
    /// When the first byte came that has led to no event yet.
    sequence_since: Option<Instant>,
    /// The last bytes. The parser does not get to see a whole mark, since it would wait for the other one for ever.
    tail: [u8; 6],
    burst: Option<Burst>,
    events: VecDeque<Event>,
}

/// Text that has come without a pause.
#[derive(Debug)]
struct Burst {
    text: String,
    /// The bytes of the text that were passed on as keys.
    typed: usize,
    last: Instant,
    /// The number of lines that are not blank, and whether the last one is open.
    lines: usize,
    is_in_line: bool,
    /// Set if the terminal has marked the start of a paste.
    marked: Option<PasteTimer>,
}

impl Burst {
    fn new(now: Instant, marked: Option<PasteTimer>) -> Burst {
        Burst { text: String::new(), typed: 0, last: now, lines: 0, is_in_line: false, marked }
    }

    fn push(&mut self, now: Instant, character: char) {
        self.last = now;
        if let Some(timer) = &mut self.marked {
            timer.note(now);
        }
        if matches!(character, '\r' | '\n') {
            self.is_in_line = false;
        } else if !character.is_whitespace() && !self.is_in_line {
            self.is_in_line = true;
            self.lines += 1;
        }
        // The draft refuses a longer paste as a whole.
        if self.text.len() <= PASTE_MAX {
            self.text.push(character);
        }
    }

    fn is_paste(&self) -> bool {
        self.marked.is_some() || self.lines > 1 || self.text.len() > PASTE_MAX
    }

    /// Whether the lines are separated by Ctrl-J and followed by Enter. A paste has one kind of line break.
    fn is_one_entry(&self) -> bool {
        self.marked.is_none() && self.text.strip_suffix('\r').is_some_and(|entry| !entry.contains('\r'))
    }

    fn deadline(&self) -> Instant {
        let gap = if self.is_paste() { PASTE_GAP } else { BURST_GAP };
        self.marked.map_or(self.last + gap, |timer| timer.deadline())
    }

    /// Passes the rest of the text on as keys.
    fn type_out(&mut self, events: &mut VecDeque<Event>) {
        for character in self.text[self.typed..].replace("\r\n", "\r").chars() {
            events.push_back(Event::Key(match character {
                '\r' => KeyCode::Enter.into(),
                '\t' => KeyCode::Tab.into(),
                '\n' => KeyEvent::new(KeyCode::Char('j'), Modifiers::CONTROL),
                character => KeyCode::Char(character).into(),
            }));
        }
        self.typed = self.text.len();
    }
}

impl Keyboard {
    /// Handles the bytes that one read has returned at this time.
    pub fn handle_bytes(&mut self, now: Instant, bytes: &[u8]) {
        self.handle_timeout(now);
        let continues_character = matches!(bytes, [0x80..=0xbf, ..]);
        if !continues_character && self.sequence_since.is_some_and(|since| now >= since + SEQUENCE_WITHIN) {
            self.drop_sequence();
        }
        let is_one_key = self.burst.is_none() && bytes.len() == 1;
        for (at, &byte) in bytes.iter().enumerate() {
            self.handle_byte(now, byte, at + 1 < bytes.len());
        }
        let Some(burst) = self.burst.as_mut().filter(|burst| !burst.is_paste()) else { return };
        if !burst.text[burst.typed..].contains(char::is_control) {
            burst.type_out(&mut self.events);
        } else if is_one_key {
            self.end_burst();
        }
    }

    /// Ends a burst whose time is over.
    pub fn handle_timeout(&mut self, now: Instant) {
        if self.poll_timeout().is_some_and(|deadline| now >= deadline) {
            self.end_burst();
        }
    }

    /// Returns when the present burst ends.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.burst.as_ref().map(Burst::deadline)
    }

    /// Returns the next key, click or paste.
    pub fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    fn handle_byte(&mut self, now: Instant, byte: u8, has_more: bool) {
        self.tail.rotate_left(1);
        self.tail[5] = byte;
        match &self.tail {
            START_MARK => {
                self.drop_sequence();
                self.end_burst();
                self.burst = Some(Burst::new(now, Some(PasteTimer::new(now))));
            }
            END_MARK => {
                self.drop_sequence();
                if let Some(burst) = self.burst.take() {
                    self.paste(burst);
                }
            }
            _ => {
                let is_pasting = self.burst.as_ref().is_some_and(Burst::is_paste);
                self.parser.parse(&[byte], has_more || is_pasting);
                self.sequence_since.get_or_insert(now);
                if let Some(event) = self.parser.pop() {
                    self.sequence_since = None;
                    self.handle_event(now, event, is_pasting);
                }
            }
        }
    }

    fn handle_event(&mut self, now: Instant, event: Event, is_pasting: bool) {
        if let Some(character) = character(&event) {
            return self.burst.get_or_insert_with(|| Burst::new(now, None)).push(now, character);
        }
        match event {
            Event::Mouse(MouseEvent { kind: MouseEventKind::Moved | MouseEventKind::Drag(_), .. }) => {}
            Event::FocusIn | Event::FocusOut => self.events.push_back(event),
            // A control character in pasted text is no key.
            _ if is_pasting => {}
            _ => {
                self.end_burst();
                self.events.push_back(event);
            }
        }
    }

    fn drop_sequence(&mut self) {
        self.parser = Parser::default();
        self.sequence_since = None;
    }

    fn end_burst(&mut self) {
        match self.burst.take() {
            Some(burst) if burst.is_paste() && !burst.is_one_entry() => self.paste(burst),
            Some(mut burst) => burst.type_out(&mut self.events),
            None => {}
        }
    }

    fn paste(&mut self, burst: Burst) {
        // The beginning is taken back, since it would count as typed, and so as a command.
        for _ in burst.text[..burst.typed].graphemes(true) {
            self.events.push_back(Event::Key(KeyCode::Backspace.into()));
        }
        self.events.push_back(Event::Paste(burst.text));
    }
}

/// Returns the character that an event stands for in a text.
fn character(event: &Event) -> Option<char> {
    let Event::Key(key) = event else { return None };
    match (key.code, key.modifiers) {
        (KeyCode::Enter, Modifiers::NONE) => Some('\r'),
        (KeyCode::Tab, Modifiers::NONE) => Some('\t'),
        (KeyCode::Char('j'), Modifiers::CONTROL) => Some('\n'),
        (KeyCode::Char(character), Modifiers::NONE | Modifiers::SHIFT) => Some(character),
        _ => None,
    }
}
