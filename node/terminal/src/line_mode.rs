//! The front end for people: formats events as lines, with messages on stdout and everything else on stderr.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Arc;

use decury::base::id::{MessageId, UserName};
use decury::order::Order;
use decury_model::FrontEnd;
use decury_model::messages::markup;
use decury_model::messages::rows::Quote;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::{Arrival, Change, Chat, Origin, SessionEvent, Text};
use unicode_bidi::Direction;

use super::colour;
use super::model::{Model, SharedModel};
pub use super::status_lines::LineSettings;
use super::status_lines::{StatusLines, is_about_presence, marks, place};

/// Begins each line of a text that has several. A tab stops at every eighth column, so this indentation moves none.
const BLOCK: &str = "\n        ";

/// The front end for plain terminals and pipes.
#[derive(Debug)]
pub struct LineMode<M, T> {
    messages: M,
    status: T,
    lines: StatusLines,
    model: Arc<SharedModel>,
    /// The user's own messages that were typed in another front end, until they are delivered.
    typed_elsewhere: BTreeSet<MessageId>,
    /// The day to which the hours on the screen belong: that of the start, or of the last line with a date.
    day: Option<String>,
}

impl<M: Write, T: Write> LineMode<M, T> {
    /// Creates a front end that writes messages to `messages` and everything else to `status`.
    ///
    /// It updates `model`, which other threads read.
    pub fn new(messages: M, status: T, settings: LineSettings, model: Arc<SharedModel>) -> LineMode<M, T> {
        let lines = StatusLines::new(settings);
        LineMode { messages, status, lines, model, typed_elsewhere: BTreeSet::new(), day: None }
    }

    fn place(&self, chat: Chat) -> String {
        self.model.read(|model| place(chat).worded(model.names()))
    }

    /// Formats the sender's name before a message.
    fn speaker(&self, name: UserName) -> String {
        let shown = self.model.read(|model| model.name(name));
        if self.lines.settings.colours { colour::of(name, &shown) } else { shown }
    }

    /// Formats a message's text. Further lines are indented, so that none looks like another message.
    fn text(&self, text: &Text) -> String {
        let is_styled = self.lines.settings.colours && markup::applies_to(text);
        let mut text = text.safe();
        // A program gets the text as it was written.
        if self.lines.settings.interactive {
            text = self.model.read(|model| model.names().with_mentions(&text).into_owned()).into();
        }
        // For a person, all lines begin in one column, so that a table stays one.
        let is_for_person = self.lines.settings.interactive || self.lines.settings.colours;
        let (start, next) =
            if is_for_person && text.contains('\n') { (BLOCK, BLOCK) } else { ("", "\n    ") };
        if !is_styled {
            return format!("{start}{}", text.replace('\n', next));
        }
        // The sender's name makes the line left-to-right, so a text of the other direction needs an isolate.
        let (open, close) = match unicode_bidi::get_base_direction_full(&*text) {
            Direction::Rtl => ("\u{2067}", "\u{2069}"),
            Direction::Ltr | Direction::Mixed => ("", ""),
        };
        format!(
            "{start}{open}{}{close}",
            markup::styled(&text).replace('\n', &format!("{close}{next}{open}"))
        )
    }

    /// Formats a message's text behind what it answers.
    fn answer(&self, text: &Text) -> String {
        match text.reply_to().map(|_| self.quote(text.quote.as_deref())) {
            Some(quote) => format!("(to {quote}) {}", self.text(text)),
            None => self.text(text),
        }
    }

    /// Formats earlier messages, one per line.
    fn history<'a>(&self, messages: impl Iterator<Item = (Chat, &'a HistoryEntry)>) -> Option<String> {
        let line = |(chat, past): (Chat, &HistoryEntry)| {
            let time = (self.lines.settings.time)(past.text.written_at.unwrap_or(past.at));
            let (mark, text) = (marks(past.caught_up, false, past.proven), self.answer(&past.text));
            let revisions = self.model.read(|model| revisions(&past.text, model));
            format!("{time} {}{mark} {}: {text}{revisions}", self.place(chat), self.speaker(past.from))
        };
        let lines: Vec<String> = messages.map(line).collect();
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    /// Formats a message. One that the user has just typed is already on the screen, unless the group decides its place.
    /// Sync only reports a count.
    fn arrival(&self, at: u64, arrival: &Arrival) -> Option<String> {
        let &Arrival {
            chat, message: HistoryEntry { id, from, proven, ref text, .. }, origin, again, ..
        } = arrival;
        let said = format!("{}: {}", self.speaker(from), self.answer(text));
        let time = self.time(at, origin.is_late(), text);
        if arrival.is_private() {
            return Some(format!("{time}[private]{} {said}", if again { " (earlier)" } else { "" }));
        }
        let marks = marks(origin == Origin::CaughtUp, origin.delivery().uniform == Some(false), proven);
        let is_mine = self.model.read(Model::me) == Some(from) && !self.typed_elsewhere.contains(&id);
        let is_typed_here = self.lines.settings.interactive && is_mine && !origin.is_synced();
        let has_one_order = matches!(arrival.order, Some(Order::Total | Order::Safe));
        let is_on_screen = is_typed_here && marks.is_empty() && !has_one_order;
        let mut label = self.place(chat);
        if self.lines.settings.colours
            && self.model.read(Model::reader).is_for_me(chat, &arrival.message, false)
        {
            label = colour::inverted(&label);
        }
        let is_shown = !is_on_screen && origin != Origin::Synced { is_fresh: false };
        is_shown.then(|| format!("{time}{label}{marks} {said}"))
    }

    fn message(&self, at: u64, event: &SessionEvent) -> Option<String> {
        match event {
            SessionEvent::Message(arrival) => self.arrival(at, arrival),
            SessionEvent::Amended { chat, from, change, quote, .. } => {
                Some(self.amended(*chat, quote, *from, change))
            }
            SessionEvent::Pinned { group, from, message } => {
                let what = match (from.map(|from| self.speaker(from)), message) {
                    (Some(from), Some((_, quote))) => format!("{from} pinned: {}", quoted_words(quote)),
                    (Some(from), None) => format!("{from} unpinned the message"),
                    (None, _) => "the pinned message is gone".to_owned(),
                };
                Some(format!("{} * {what}", self.place(Chat::Group(*group))))
            }
            SessionEvent::History { chat, messages, .. } => {
                self.history(messages.iter().map(|past| (*chat, past)))
            }
            SessionEvent::Found { messages, .. } => {
                self.history(messages.iter().map(|found| (found.chat, &found.message)))
            }
            _ => None,
        }
    }

    /// Formats the time before a message at a terminal. A late message has the date too.
    fn time(&self, at: u64, is_late: bool, text: &Text) -> String {
        let LineSettings { interactive, colours, time, clock, .. } = self.lines.settings;
        let shown = match text.written_at.filter(|_| is_late) {
            _ if !interactive => return String::new(),
            Some(written_at) => time(written_at),
            None => clock(at),
        };
        format!("{} ", if colours { colour::dimmed(&shown) } else { shown })
    }

    fn amended(&self, chat: Chat, quote: &Quote, from: UserName, change: &Change) -> String {
        let quote = self.quote(Some(quote));
        let what = match change {
            Change::React(Some(emoji)) => format!("reacts with {emoji} to {quote}"),
            Change::React(None) => format!("no longer reacts to {quote}"),
            Change::Edit(text) => format!("(edits {quote}) {}", self.text(&Text::plain(text.clone()))),
            Change::Unsend => "has deleted a message".to_owned(),
        };
        format!("{} * {} {what}", self.place(chat), self.speaker(from))
    }

    fn quote(&self, quote: Option<&Quote>) -> String {
        let Some((author, text)) = quote.and_then(|quote| quote.said.clone()) else {
            return "an earlier message".to_owned();
        };
        format!("{}: {}", self.model.read(|model| model.name(author)), Text::plain(text.into()).excerpt())
    }

    /// Writes the date at a terminal if it has changed, since messages have only the hour and the minute.
    fn write_date(&mut self, at: u64) -> io::Result<()> {
        let LineSettings { interactive, dims, date, .. } = self.lines.settings;
        if !interactive {
            return Ok(());
        }
        let today = date(at);
        if self.day.replace(today.clone()).is_none_or(|former| former == today) {
            return Ok(());
        }
        let line = format!("--- {today} ---");
        self.write_status(&if dims { colour::dimmed(&line) } else { line })
    }

    /// Writes a line that is not a message. Earlier messages are flushed first, to keep the order.
    fn write_status(&mut self, words: &str) -> io::Result<()> {
        self.messages.flush()?;
        // A closed stderr is no reason to end.
        _ = self.status.write_all(format!("{words}\n").as_bytes());
        Ok(())
    }
}

impl<M: Write, T: Write> FrontEnd for LineMode<M, T> {
    fn show(&mut self, at: u64, event: &SessionEvent) -> io::Result<()> {
        let (summary, words) = self.model.update(|model| self.lines.apply(model, at, event));
        let mut message = self.message(at, event);
        // What is said about a long list must follow it, or it scrolls away.
        if matches!(event, SessionEvent::Found { .. })
            && let Some(list) = message.take()
        {
            writeln!(self.messages, "{list}")?;
        }
        if summary.is_some()
            || words.is_some()
            || (message.is_some() && matches!(event, SessionEvent::Message(_)))
        {
            self.write_date(at)?;
        }
        for sentence in summary.iter().chain(&words) {
            let line = self.model.read(|model| sentence.worded(model.names()));
            let dims = self.lines.settings.dims && is_about_presence(event);
            self.write_status(&if dims { colour::dimmed(&line) } else { line })?;
        }
        match event {
            SessionEvent::Sent { re: None, id, .. } => _ = self.typed_elsewhere.insert(*id),
            SessionEvent::Message(arrival) => _ = self.typed_elsewhere.remove(&arrival.message.id),
            _ => {}
        }
        match message {
            Some(message) => writeln!(self.messages, "{message}"),
            None if *event == SessionEvent::Bell && self.lines.settings.interactive => {
                write!(self.messages, "\x07")
            }
            None => Ok(()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        _ = self.status.flush();
        self.messages.flush()
    }
}

fn quoted_words(quote: &Quote) -> &str {
    quote.said.as_ref().map_or("", |(_, words)| words)
}

/// Returns what follows an earlier message's text: whether it is edited, and its reactions.
fn revisions(text: &Text, model: &Model) -> String {
    let reactions = text.reactions().iter().map(|(user, emoji)| format!(" [{emoji} {}]", model.name(*user)));
    text.is_edited().then(|| " (edited)".to_owned()).into_iter().chain(reactions).collect()
}

#[cfg(test)]
mod tests;
