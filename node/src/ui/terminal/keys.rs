//! Keys with a special meaning in this editor: Tab, Ctrl-C, Ctrl-Z, and the marks around pasted text.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustyline::{
    Cmd, ConditionalEventHandler, Event, EventContext, KeyCode, KeyEvent, Modifiers, Movement, RepeatCount,
};

use super::screen::Screen;
use super::terminal_modes::Modes;
use crate::ui::complete::{Completion, complete};
use crate::ui::model::SharedModel;

/// The number of candidates that Tab shows at once.
const OFFERS: usize = 60;

/// Completes without waiting for the next key, so that new output is still drawn.
pub(super) struct Tab {
    pub(super) screen: Arc<Screen>,
    pub(super) model: Arc<SharedModel>,
}

impl ConditionalEventHandler for Tab {
    fn handle(&self, _: &Event, _: RepeatCount, _: bool, context: &EventContext<'_>) -> Option<Cmd> {
        let typed = context.line().get(..context.pos()).unwrap_or_default();
        Some(match self.model.read(|model| complete(typed, model)) {
            Completion::Nothing => Cmd::Noop,
            Completion::Insert(text) => Cmd::Insert(1, text),
            Completion::Replace(..) => Cmd::Complete,
            Completion::Choice(all) => {
                let more = if all.len() > OFFERS { " ..." } else { "" };
                self.screen.add(&format!("{}{more}\n", all[..all.len().min(OFFERS)].join("  ")));
                Cmd::Repaint
            }
        })
    }
}

/// Clears the typed text on Ctrl-C. At an empty prompt, Ctrl-C ends the program.
pub(super) struct Interrupt;

impl ConditionalEventHandler for Interrupt {
    fn handle(&self, _: &Event, _: RepeatCount, _: bool, context: &EventContext<'_>) -> Option<Cmd> {
        (!context.line().is_empty()).then_some(Cmd::Kill(Movement::WholeBuffer))
    }
}

/// Stops the program on Ctrl-Z, and returns the terminal to the shell in its original state.
pub(super) struct Suspend(pub(super) Arc<Modes>);

impl ConditionalEventHandler for Suspend {
    fn handle(&self, _: &Event, _: RepeatCount, _: bool, _: &EventContext<'_>) -> Option<Cmd> {
        self.0.suspend();
        // The thread that sees the process continue makes the editor draw its line again.
        Some(Cmd::Noop)
    }
}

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

/// Watches all other keys for [`LineStart`].
pub(super) struct KeyWatch(pub(super) Arc<LineStart>);

impl ConditionalEventHandler for KeyWatch {
    fn handle(&self, event: &Event, _: RepeatCount, _: bool, context: &EventContext<'_>) -> Option<Cmd> {
        self.0.is_command.store(context.line().trim_start().starts_with(['!', '/', '>']), Ordering::Relaxed);
        if let Some(key) = event.get(0) {
            self.0.follow(*key, context.pos() == 0);
        }
        None
    }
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
}
