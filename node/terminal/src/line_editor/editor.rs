//! The thread that edits lines at a terminal, with a prompt, recall and completion.
//!
//! It draws on the [`Screen`], reads the model and passes lines on. It depends on nothing else.

use std::borrow::Cow;
use std::cell::Cell;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use decury::io::SystemClock;
use decury_model::input::suggest::{advice, meant};
use decury_model::{Change, Chat, Command, ErrorCode, InputLine, PeopleCommand, Response, Sentence};
use decury_platform::{signals, terminal};
use rustyline::completion::Completer;
use rustyline::config::{BellStyle, Builder, ColorMode, CompletionType};
use rustyline::error::ReadlineError;
use rustyline::highlight::{CmdKind, Highlighter};
use rustyline::hint::Hinter;
use rustyline::history::{History as _, MemHistory};
use rustyline::validate::{ValidationContext, ValidationResult, Validator};
use rustyline::{Editor, Event, EventHandler, GraphemeClusterMode, Helper};

use super::entry::{self, Question, Reading};
use super::keys::{KeyWatch, LineStart};
use super::line_history::{LINES_MAX, LineHistory};
use super::rows::RowEnd;
use super::screen::{Caller, Screen};
use super::terminal_modes::Modes;
use crate::complete::{Completion, complete};
use crate::model::{Model, SharedModel};
use crate::threads::Requests;

/// The longest wait before the first prompt, until the node is ready and, with a tracker, in its current group.
const START_WITHIN: Duration = Duration::from_secs(3);
/// The time without any output after which the user learns why.
const EXPLAIN_AFTER: Duration = Duration::from_millis(300);
/// The longest wait for an answer that the prompt depends on.
const ANSWER_WITHIN: Duration = Duration::from_millis(500);
/// The pause in milliseconds that distinguishes an escape key from an escape sequence.
const ESCAPE_MS: u16 = 50;
/// Erases everything after the cursor.
const ERASE_BELOW: &str = "\x1b[J";
/// The number of characters of a group's name in the prompt. A terminal may have only forty columns.
const PROMPT_NAME: usize = 16;
const NOT_UTF8: &str = "the line is not valid UTF-8, so it was not sent; set your terminal to UTF-8";

/// A line editor that has not started yet.
pub struct LineEditor {
    editor: Editor<Drawing, MemHistory>,
    screen: Arc<Screen>,
    model: Arc<SharedModel>,
    line_history: LineHistory,
    /// The number of deletions after which the editor has forgotten its lines.
    deletions: u64,
    line_start: Arc<LineStart>,
    /// The entry that waits for the answer to a question.
    asked: Option<(String, Question)>,
    /// The number of lines so far.
    lines: u64,
}

impl LineEditor {
    /// Creates an editor for this process's terminal, with the lines in `line_history`. Fails if the terminal cannot be
    /// used.
    pub fn new(
        screen: Arc<Screen>,
        modes: Arc<Modes>,
        model: Arc<SharedModel>,
        (line_history, lines): (LineHistory, Vec<String>),
        colours: bool,
    ) -> io::Result<LineEditor> {
        // This program draws the prompt itself, with or without colours.
        let config = Builder::new().color_mode(ColorMode::Forced).bell_style(BellStyle::None);
        let config =
            config.keyseq_timeout(Some(ESCAPE_MS)).max_history_size(LINES_MAX).map_err(io::Error::other)?;
        let config = config.completion_type(CompletionType::List).build();
        let widths = config.grapheme_cluster_mode();
        let mut history = MemHistory::with_config(&config);
        for line in lines {
            history.add_owned(line).map_err(io::Error::other)?;
        }
        let mut editor = Editor::with_history(config, history).map_err(io::Error::other)?;
        let drawing = Drawing {
            screen: screen.clone(),
            modes: modes.clone(),
            model: model.clone(),
            colours,
            widths,
            columns: Cell::new(terminal::size().0),
            prompt_end: Cell::new(RowEnd::new(0, widths)),
            is_complete: Cell::new(false),
        };
        editor.set_helper(Some(drawing));
        let line_start = Arc::new(LineStart::default());
        let keys = KeyWatch {
            line_start: line_start.clone(),
            screen: screen.clone(),
            model: model.clone(),
            modes,
            paste: None.into(),
            clock: SystemClock::start(),
        };
        editor.bind_sequence(Event::Any, EventHandler::Conditional(Box::new(keys)));
        Ok(LineEditor {
            editor,
            screen,
            model,
            line_history,
            deletions: 0,
            line_start,
            asked: None,
            lines: 0,
        })
    }

    /// Returns the means to interrupt the editor when there is something to draw.
    pub fn caller(&mut self) -> io::Result<Caller> {
        let printer = self.editor.create_external_printer().map_err(io::Error::other)?;
        Ok(Box::new(printer))
    }

    /// Edits lines and passes them on until no more are wanted.
    pub fn run(mut self, mut requests: Requests) {
        if !self.model.wait(EXPLAIN_AFTER, |model| model.me().is_some()) {
            self.screen.add("looking for a tracker...\n");
            // Without a terminal, the first prompt fails as well.
            _ = self.screen.finish();
        }
        // While the node looks for a tracker, the user can ask what it is doing.
        let is_there = |model: &Model| {
            !model.has_tracker() || model.current().is_none_or(|group| model.group(group).is_some())
        };
        self.model.wait(START_WITHIN, |model| model.me().is_some() && is_there(model));
        while self.screen.begin() {
            self.forget_deleted();
            let prompt = match &self.asked {
                Some((_, question)) => question.prompt(),
                None => prompt(self.model.read(addressee)),
            };
            let line = self.editor.readline(&prompt);
            let (is_pasted, is_command) = self.line_start.take();
            if let Ok(text) = &line
                && self.comes_back_in_order(text, is_pasted)
                && let Some(drawing) = self.editor.helper()
            {
                self.screen.erase_rows(drawing.rows_of(text));
            }
            if self.screen.finish().is_err() {
                return;
            }
            let continues = match line {
                Ok(text) => self.enter(text, is_pasted, &requests),
                Err(ReadlineError::Interrupted) if self.asked.is_some() => {
                    self.enter(String::new(), false, &requests)
                }
                // At an empty prompt, Ctrl-C has its usual meaning.
                Err(ReadlineError::Interrupted) => {
                    signals::interrupt();
                    false
                }
                Err(ReadlineError::Eof) => false,
                // The editor drops the line at an invalid byte. The rest of a command must not go to the group.
                Err(ReadlineError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
                    let (code, text) = (ErrorCode::BadText, NOT_UTF8.to_owned());
                    let refusal = if is_command {
                        Command::RefuseJoin { code, text: Sentence::words(text) }
                    } else {
                        Command::Refuse { code, text: Sentence::words(text) }
                    };
                    self.pass_on(vec![(String::new(), refusal)], &requests)
                }
                Err(error) => return requests.fail(&error),
            };
            if !continues {
                return;
            }
        }
    }

    /// Forgets the lines to recall if one of them may be a deleted text. The node empties their file.
    fn forget_deleted(&mut self) {
        let deletions = self.model.read(Model::deletions);
        if std::mem::replace(&mut self.deletions, deletions) != deletions {
            _ = self.editor.clear_history();
        }
    }

    /// Whether an entry is only text for groups that agree on one order. It is printed when its turn has come, and would
    /// otherwise also stand above the messages that precede it.
    fn comes_back_in_order(&self, text: &str, is_pasted: bool) -> bool {
        let reading = if is_pasted { Reading::Text } else { Reading::Typed };
        if self.asked.is_some() || Question::about(text, reading).is_some() {
            return false;
        }
        let commands = self.commands(text, reading);
        self.model.read(|model| {
            let is_ordered = |(_, command): &(String, Command)| match *command {
                Command::Send { group, .. } => {
                    group.or(model.current()).is_some_and(|group| model.has_one_order(group))
                }
                _ => false,
            };
            !commands.is_empty() && commands.iter().all(is_ordered)
        })
    }

    /// Handles an entry, or the answer to the question about the last one. Returns whether more lines are wanted.
    fn enter(&mut self, text: String, is_pasted: bool, requests: &Requests) -> bool {
        if let Some((entry, question)) = self.asked.take() {
            if let Some(reading) = question.answer(&text) {
                return self.pass_on(self.commands(&entry, reading), requests);
            }
            // Text that was typed ahead may be meant for the group of the invitation.
            if !text.trim().is_empty() && !text.starts_with(['!', '/']) {
                _ = self.editor.add_history_entry(text);
                self.screen.add(&format!("that line was not sent; answer first:\n{}", question.text()));
                self.asked = Some((entry, question));
                return true;
            }
            self.screen.add("nothing was sent\n");
        }
        let reading = if is_pasted { Reading::Text } else { Reading::Typed };
        if let Some(question) = Question::about(&text, reading) {
            self.screen.add(&question.text());
            self.asked = Some((text, question));
            return true;
        }
        if let Some(hint) = self.hint(&text).filter(|_| !is_pasted) {
            self.screen.add(&format!("{hint}\n"));
        }
        self.pass_on(self.commands(&text, reading), requests)
    }

    /// Returns the hint for a text that was probably meant as a command. Outside of a conversation, it is not sent now.
    fn hint(&self, text: &str) -> Option<String> {
        let is_sent = self.model.read(|model| match model.current() {
            Some(group) => model.group(group).is_some(),
            None => model.current_chat().is_some(),
        });
        if is_sent { meant(text) } else { Some(format!("({})", advice(text)?)) }
    }

    fn commands(&self, entry: &str, reading: Reading) -> Vec<(String, Command)> {
        self.model.read(|model| entry::commands(entry, reading, model.names()))
    }

    /// Passes commands on, and remembers their lines. Returns whether more lines are wanted.
    fn pass_on(&mut self, commands: Vec<(String, Command)>, requests: &Requests) -> bool {
        self.forget_deleted();
        let (mut awaited, mut deleting) = (None, None);
        for (line, command) in commands {
            if !line.is_empty() {
                _ = self.editor.add_history_entry(&line);
                self.line_history.add(&line);
            }
            self.lines += 1;
            let re = Some(self.lines);
            match command.destination() {
                Some(Chat::Group(group)) => self.model.expect(re, Some(group)),
                _ if command.changes_group() => self.model.expect(re, None),
                _ => {}
            }
            if command.changes_group() || matches!(command, Command::Leave { .. }) {
                awaited = re;
            }
            if deletes(&command) {
                deleting = re;
            }
            let is_last = command == Command::Quit;
            if !requests.send(InputLine { re, command }) || is_last {
                return false;
            }
        }
        if let Some(line) = awaited {
            self.model.wait(ANSWER_WITHIN, |model| model.answered() >= line);
        }
        // The lines to recall cannot change while the next prompt is open.
        if let Some(line) = deleting {
            self.model
                .wait(ANSWER_WITHIN, |model| model.deletions() > self.deletions || model.answered() >= line);
        }
        true
    }
}

fn deletes(command: &Command) -> bool {
    matches!(
        command,
        Command::Erase(_)
            | Command::People(PeopleCommand::Respond { response: Response::Amend(Change::Unsend), .. })
    )
}

impl Drop for LineEditor {
    /// Releases the screen, also after a panic, because other threads continue to use it.
    fn drop(&mut self) {
        _ = self.screen.finish();
    }
}

/// Names the conversation that the line goes to, once that is known.
fn addressee(model: &Model) -> Option<String> {
    Some(match model.current_chat()? {
        Chat::Group(group) => group.to_string(),
        Chat::User(user) => format!("@{}", model.short_name(user)),
    })
}

fn prompt(addressee: Option<String>) -> String {
    let name = addressee.unwrap_or_default();
    match name.char_indices().nth(PROMPT_NAME) {
        Some((end, _)) => format!("{}..> ", &name[..end]),
        None => format!("{name}> "),
    }
}

/// Returns the current prompt to replace one that is already drawn.
///
/// It keeps the old prompt's width, since the editor relies on that until the next line. If the group's name does not
/// fit, the prompt omits it until then.
fn redrawn(prompt_before: &str, addressee: Option<String>, widths: GraphemeClusterMode) -> String {
    let width = widths.width(prompt_before);
    let now =
        Some(prompt(addressee)).filter(|now| widths.width(now) <= width).unwrap_or_else(|| prompt(None));
    " ".repeat(width.saturating_sub(widths.width(&now)).into()) + &now
}

/// Draws new output above the prompt, and the edited line in rows of its own.
struct Drawing {
    screen: Arc<Screen>,
    modes: Arc<Modes>,
    model: Arc<SharedModel>,
    colours: bool,
    widths: GraphemeClusterMode,
    /// The terminal's width as the editor knows it.
    columns: Cell<u16>,
    /// Where the line begins, after the prompt drawn last.
    prompt_end: Cell<RowEnd>,
    /// Whether the user has pressed Enter, so that the editor draws the line a last time.
    is_complete: Cell<bool>,
}

impl Drawing {
    /// Returns how many rows a complete line takes, with its prompt.
    fn rows_of(&self, line: &str) -> u16 {
        let mut end = self.prompt_end.get();
        end.append(line);
        // After a line break at the very end, the editor leaves one more row empty.
        let empty_rows = u16::from(line.ends_with('\n'));
        end.cursor_row().saturating_add(1 + empty_rows)
    }

    /// Returns how many rows of the line are below the cursor.
    fn rows_below(&self, line: &str, cursor: usize) -> u16 {
        let (before, after) = line.split_at_checked(cursor).unwrap_or((line, ""));
        let mut end = self.prompt_end.get();
        end.append(before);
        let cursor_row = end.cursor_row();
        end.append(after);
        end.cursor_row().saturating_sub(cursor_row)
    }
}

impl Highlighter for Drawing {
    /// Draws the prompt. `is_own` is false while the editor shows a prompt of its own, as in a search.
    ///
    /// The prompt of a question stays as it is.
    fn highlight_prompt<'b, 's: 'b, 'p: 'b>(&'s self, prompt: &'p str, is_own: bool) -> Cow<'b, str> {
        self.modes.note_editing();
        // In a window that has become narrower, rows of the old line may be left below.
        let mut drawn = ERASE_BELOW.to_owned() + &self.screen.draw();
        let prompt = match is_own && prompt.ends_with("> ") {
            true => Cow::Owned(redrawn(prompt, self.model.read(addressee), self.widths)),
            false => Cow::Borrowed(prompt),
        };
        let mut end = RowEnd::new(self.columns.get(), self.widths);
        let prompt = end.append(&prompt);
        self.prompt_end.set(end);
        match self.colours {
            true => drawn.push_str(&format!("\x1b[1m{prompt}\x1b[0m")),
            false => drawn.push_str(&prompt),
        }
        Cow::Owned(drawn)
    }

    /// Draws the line. The terminal may wrap it only when it is complete, because it then stays as it is.
    fn highlight<'l>(&self, line: &'l str, cursor: usize) -> Cow<'l, str> {
        self.screen.move_cursor(self.rows_below(line, cursor));
        if self.is_complete.get() { Cow::Borrowed(line) } else { self.prompt_end.get().append(line) }
    }

    /// Prepares the screen for a change of the line or the cursor. The answer lets the editor draw only what is new.
    fn highlight_char(&self, line: &str, cursor: usize, kind: CmdKind) -> bool {
        self.screen.make_room();
        self.screen.move_cursor(self.rows_below(line, cursor));
        self.is_complete.set(kind == CmdKind::ForcedRefresh);
        // The editor notices a new size between two changes, and not while it draws new output.
        self.columns.set(terminal::size().0);
        false
    }
}

impl Completer for Drawing {
    type Candidate = String;

    /// Replaces the beginning of a name. [`KeyWatch`] does all other completion itself.
    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        Ok(match self.model.read(|model| complete(&line[..cursor], model)) {
            Completion::Replace(bytes, text) => (cursor - bytes, vec![text]),
            _ => (cursor, Vec::new()),
        })
    }
}

impl Hinter for Drawing {
    type Hint = String;
}

impl Validator for Drawing {
    /// Accepts every line. The empty message makes the editor draw the complete line once more.
    fn validate(&self, _: &mut ValidationContext<'_>) -> rustyline::Result<ValidationResult> {
        Ok(ValidationResult::Valid(Some(String::new())))
    }
}

impl Helper for Drawing {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prompt_names_the_group_and_stays_short() {
        assert_eq!(prompt(None), "> ");
        assert_eq!(prompt(Some("lobby".to_owned())), "lobby> ");
        assert_eq!(prompt(Some("sixteen-letters.".to_owned())), "sixteen-letters.> ");
        assert_eq!(prompt(Some("x".repeat(50))), format!("{}..> ", "x".repeat(16)));
    }

    #[test]
    fn a_prompt_that_changes_amid_a_line_keeps_its_width() {
        let group = |name: &str| Some(name.to_owned());
        let redrawn = |before, name| redrawn(before, name, GraphemeClusterMode::Unicode);
        assert_eq!(redrawn("@李明> ", None), "     > ");
        assert_eq!(redrawn("lobby> ", group("lobby")), "lobby> ");
        assert_eq!(redrawn("lobby> ", None), "     > ");
        assert_eq!(redrawn("lobby> ", group("ops")), "  ops> ");
        assert_eq!(redrawn("ops> ", group("lobby")), "   > ");
    }
}
