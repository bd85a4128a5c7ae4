//! Keys with a special meaning in this editor: Tab, Ctrl-C, Ctrl-Z, and the marks around pasted text.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use decury::base::time::Instant;
use decury::io::SystemClock;
use rustyline::{
    Cmd, ConditionalEventHandler, Event, EventContext, KeyCode, KeyEvent, Modifiers, Movement, RepeatCount,
};

use super::paste::PasteTimer;
use super::screen::Screen;
use super::terminal_modes::Modes;
use crate::complete::{Completion, complete};
use crate::model::SharedModel;

/// The number of candidates that Tab shows at once.
const OFFERS: usize = 60;
/// The number of pasted characters that appear one by one. The editor lays its line out again for each.
const ECHOED_MAX: usize = 100;

/// How the edited line begins.
#[derive(Debug, Default)]
pub(super) struct LineStart {
    is_pasted: AtomicBool,
    is_command: AtomicBool,
}

impl LineStart {
    /// Returns whether the line begins with pasted text, and whether with a command's sign. Resets both for a new line.
    pub(super) fn take(&self) -> (bool, bool) {
        (self.is_pasted.swap(false, Ordering::Relaxed), self.is_command.swap(false, Ordering::Relaxed))
    }

    /// Handles a key press or the start of a paste, with the cursor at the line's start or elsewhere.
    fn follow(&self, KeyEvent(code, modifiers): KeyEvent, at_start: bool) {
        let is_plain = !modifiers.intersects(Modifiers::CTRL | Modifiers::ALT);
        match code {
            KeyCode::BracketedPasteStart if at_start => self.is_pasted.store(true, Ordering::Relaxed),
            KeyCode::Char(_) if at_start && is_plain => self.is_pasted.store(false, Ordering::Relaxed),
            // A line from the history, which was typed before, replaces this one.
            KeyCode::Up | KeyCode::Down => self.is_pasted.store(false, Ordering::Relaxed),
            KeyCode::Char('P' | 'N' | 'R' | 'S' | '<' | '>') if !is_plain => {
                self.is_pasted.store(false, Ordering::Relaxed)
            }
            _ => {}
        }
    }
}

/// A paste that has not ended. The editor's own way to read one waits for the end mark for ever.
#[derive(Debug)]
pub(super) struct OpenPaste {
    timer: PasteTimer,
    echoed: usize,
    rest: String,
    /// Whether a line feed would belong to the last line break.
    is_after_return: bool,
}

/// Sees every key first: for pastes, for [`LineStart`], and for the keys with a special meaning.
pub(super) struct KeyWatch {
    pub(super) line_start: Arc<LineStart>,
    pub(super) screen: Arc<Screen>,
    pub(super) model: Arc<SharedModel>,
    pub(super) modes: Arc<Modes>,
    pub(super) paste: Mutex<Option<OpenPaste>>,
    pub(super) clock: SystemClock,
}

impl KeyWatch {
    /// Completes without waiting for the next key, so that new output is still drawn.
    fn complete(&self, context: &EventContext<'_>) -> Cmd {
        let typed = context.line().get(..context.pos()).unwrap_or_default();
        match self.model.read(|model| complete(typed, model)) {
            Completion::Nothing => Cmd::Noop,
            Completion::Insert(text) => Cmd::Insert(1, text),
            Completion::Replace(..) => Cmd::Complete,
            Completion::Choice(all) => {
                let more = if all.len() > OFFERS { " ..." } else { "" };
                self.screen.add(&format!("{}{more}\n", all[..all.len().min(OFFERS)].join("  ")));
                Cmd::Repaint
            }
        }
    }
}

impl ConditionalEventHandler for KeyWatch {
    fn handle(&self, event: &Event, _: RepeatCount, _: bool, context: &EventContext<'_>) -> Option<Cmd> {
        let key = *event.get(0)?;
        self.line_start
            .is_command
            .store(context.line().trim_start().starts_with(['!', '/', '>']), Ordering::Relaxed);
        let now = self.clock.now();
        let pasted = follow_paste(&mut self.paste.lock().unwrap_or_else(PoisonError::into_inner), now, key);
        if pasted.is_none() || key.0 == KeyCode::BracketedPasteStart {
            self.line_start.follow(key, context.pos() == 0);
        }
        pasted.or_else(|| match key {
            KeyEvent(KeyCode::Tab, Modifiers::NONE) => Some(self.complete(context)),
            // Clears the typed text. At an empty prompt, Ctrl-C ends the program.
            KeyEvent(KeyCode::Char('C'), Modifiers::CTRL) => {
                (!context.line().is_empty()).then_some(Cmd::Kill(Movement::WholeBuffer))
            }
            // Stops the program, and returns the terminal to the shell in its original state.
            KeyEvent(KeyCode::Char('Z'), Modifiers::CTRL) => {
                self.modes.suspend();
                // The thread that sees the process continue makes the editor draw its line again.
                Some(Cmd::Noop)
            }
            _ => None,
        })
    }
}

/// Returns what to do with a key that belongs to a paste, or ends one.
fn follow_paste(open: &mut Option<OpenPaste>, now: Instant, key: KeyEvent) -> Option<Cmd> {
    if key.0 == KeyCode::BracketedPasteStart {
        let paste =
            OpenPaste { timer: PasteTimer::new(now), echoed: 0, rest: String::new(), is_after_return: false };
        return Some(open.replace(paste).map_or(Cmd::Noop, |lost| Cmd::Insert(1, lost.rest)));
    }
    let paste = open.as_mut()?;
    let is_after_return = std::mem::replace(&mut paste.is_after_return, key.0 == KeyCode::Enter);
    let character = match key {
        KeyEvent(KeyCode::Char('J'), Modifiers::CTRL) => (!is_after_return).then_some('\n'),
        KeyEvent(KeyCode::Enter, _) => Some('\n'),
        KeyEvent(KeyCode::Tab, _) => Some('\t'),
        KeyEvent(KeyCode::Char(character), Modifiers::NONE) => Some(character),
        _ => None,
    };
    if key.0 == KeyCode::BracketedPasteEnd || now >= paste.timer.deadline() {
        // Enter must not send what the user has not seen yet.
        let mut rest = open.take().map(|paste| paste.rest).filter(|rest| !rest.is_empty())?;
        rest.extend(character.filter(|character| !character.is_control()));
        return Some(Cmd::Insert(1, rest));
    }
    let Some(character) = character else { return Some(Cmd::Noop) };
    paste.timer.note(now);
    if paste.echoed < ECHOED_MAX {
        paste.echoed += 1;
        return Some(Cmd::Insert(1, character.into()));
    }
    paste.rest.push(character);
    Some(Cmd::Noop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_pasted_if_it_begins_so() {
        let key = |code| KeyEvent(code, Modifiers::NONE);
        let paste = (key(KeyCode::BracketedPasteStart), true);
        let typed = key(KeyCode::Char('x'));
        for (keys, pasted) in [
            (&[][..], false),
            (&[paste], true),
            (&[paste, (typed, false)], true),
            (&[paste, (typed, true)], false),
            (&[(typed, true), (paste.0, false)], false),
            (&[paste, (key(KeyCode::Up), false)], false),
            (&[paste, (KeyEvent::ctrl('R'), false)], false),
            (&[paste, (KeyEvent::ctrl('A'), false)], true),
        ] {
            let line = LineStart::default();
            keys.iter().for_each(|&(key, at_start)| line.follow(key, at_start));
            assert_eq!((line.take().0, line.take().0), (pasted, false), "{keys:?}");
        }
    }

    #[test]
    fn a_long_paste_without_its_end_mark_appears_whole_at_the_next_key() {
        let (mut open, now, mut line) = (None, Instant::ZERO, String::new());
        let later = now + std::time::Duration::from_secs(3);
        follow_paste(&mut open, now, KeyEvent(KeyCode::BracketedPasteStart, Modifiers::NONE));
        for (at, key) in "a\tb\r\n".repeat(50).chars().map(|key| (now, key)).chain([(later, '!')]) {
            if let Cmd::Insert(_, text) = follow_paste(&mut open, at, key.into()).unwrap() {
                line += &text;
            }
        }
        assert_eq!(line, "a\tb\n".repeat(50) + "!");
        assert_eq!(follow_paste(&mut open, later, '\r'.into()), None);
    }
}
