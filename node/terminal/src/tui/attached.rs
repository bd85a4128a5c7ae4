//! The screen for the terminal of another process: its bytes go in, and bytes for it come out.

use std::collections::BTreeSet;
use std::io;

use decury::base::id::GroupName;
use decury_model::timeline::{Request, Update};
use decury_model::{Command, InputLine, Sentence, SessionEvent};

use super::keyboard::Keyboard;
use super::picture::Picture;
use super::{App, Output, display};
use crate::model::Model;

/// The most columns and rows that are drawn.
const SIZE_MAX: (u16, u16) = (1_000, 500);

/// What the screen asks of the node and of the terminal.
#[derive(Debug)]
pub enum Effect {
    /// A line for the session.
    Line(InputLine),
    /// A request to the timeline.
    Timeline(Request),
    /// A line to recall later.
    Typed(String),
    /// Bytes for the terminal.
    Write(Vec<u8>),
    /// The user has pressed Ctrl-Z.
    Suspend,
    /// The user leaves the screen, and the node runs on.
    Leave,
}

/// The terminal UI of a client of the local socket.
#[derive(Debug)]
pub struct AttachedScreen {
    app: App,
    /// Turns the client's bytes into keys.
    pub keyboard: Keyboard,
    size: (u16, u16),
    update: Option<Update>,
    /// What the terminal shows, if that is known.
    picture: Option<Picture>,
    is_suspended: bool,
}

impl AttachedScreen {
    /// Creates a screen with this number of columns and rows.
    pub fn new(mut app: App, size: (u16, u16)) -> AttachedScreen {
        app.is_attached = true;
        let keyboard = Keyboard::default();
        AttachedScreen { app, keyboard, size, update: None, picture: None, is_suspended: false }
    }

    /// Takes over what follows from the events that this screen has not seen.
    pub fn catch_up(&mut self, model: &Model, join_links: &BTreeSet<GroupName>) {
        self.app.state.model.clone_from(model);
        self.app.set_join_links(join_links.clone());
    }

    /// Runs the commands of the options, and shows a note about the others.
    pub fn begin(&mut self, at: u64, commands: Vec<Command>, note: Option<String>) {
        for command in commands {
            self.app.submit(command);
        }
        if let Some(note) = note {
            self.app.notices.add(at, Sentence::words(note));
        }
    }

    /// Handles that the terminal has this size and no picture, also after a suspension.
    pub fn handle_size(&mut self, size: (u16, u16)) {
        self.size = size;
        self.picture = None;
        self.app.has_focus |= std::mem::take(&mut self.is_suspended);
    }

    /// Handles an event of the session.
    pub fn handle_event(&mut self, at: u64, event: &SessionEvent) {
        self.app.handle_event(at, event);
    }

    /// Notes an update of the timeline, for the next picture.
    pub fn handle_update(&mut self, update: Update) {
        self.update = Some(update);
    }

    /// Applies the keys so far, and draws at this time of day.
    pub fn draw(&mut self, at: u64) -> io::Result<Vec<Effect>> {
        self.app.state.now = at;
        while let Some(event) = self.keyboard.poll_event() {
            self.app.handle_input(event);
        }
        let suspends = self.app.outputs.contains(&Output::Suspend);
        self.is_suspended |= suspends;
        self.app.has_focus &= !self.is_suspended;
        let size = (self.size.0.min(SIZE_MAX.0), self.size.1.min(SIZE_MAX.1));
        let picture = self.app.paint(size, self.update.take());

        let mut effects = Vec::new();
        let mut bytes = Vec::new();
        let mut leaves = false;
        while let Some(output) = self.app.poll_output() {
            match output {
                Output::Line(InputLine { command: Command::Quit, .. }) | Output::Interrupt => leaves = true,
                Output::Line(line) => effects.push(Effect::Line(line)),
                Output::Timeline(request) => effects.push(Effect::Timeline(request)),
                Output::Typed(line) => effects.push(Effect::Typed(line)),
                Output::Bell => bytes.extend(display::BELL),
                Output::Copy(text) => bytes.extend(display::copy_request(&text).into_bytes()),
                Output::Redraw => self.picture = None,
                Output::Suspend => effects.push(Effect::Suspend),
            }
        }
        // The timeline would answer this at once, before it knows which window is open.
        effects.sort_by_key(|effect| matches!(effect, Effect::Timeline(Request::Next)));
        if leaves {
            effects.push(Effect::Leave);
        } else if !self.is_suspended {
            if self.picture.as_ref() != Some(&picture) {
                bytes.extend(picture.bytes_after(self.picture.as_ref())?);
                self.picture = Some(picture);
            }
            effects.push(Effect::Write(bytes));
        }
        Ok(effects)
    }

    /// Returns the drafts to recall, and the lines that must outlast the screen.
    pub fn end(&mut self) -> (Vec<String>, Vec<String>) {
        self.app.begin_quitting();
        let typed = |output| if let Output::Typed(line) = output { Some(line) } else { None };
        let drafts = self.app.outputs.drain(..).filter_map(typed).collect();
        (drafts, std::mem::take(&mut self.app.last_words))
    }
}
