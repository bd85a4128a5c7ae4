//! `decury tail`: prints the end of a conversation, and follows it.
//!
//! New messages come as events. If a slow reader has missed some, the store has them.

use std::collections::VecDeque;
use std::sync::Arc;

use decury::base::id::MessageId;
use decury::base::recent::Recent;
use decury_model::FrontEnd as _;
use decury_model::json_mode::JsonMode;
use decury_model::records::journal_record::{HISTORY_QUERY_MAX, HistoryEntry};
use decury_model::{Chat, Command, ErrorCode, HistoryPart, SessionEvent};
use decury_terminal::line_mode::{LineMode, LineSettings};
use decury_terminal::model::SharedModel;

use super::connection::{Arrival, Connection, Stop};
use super::frames::Exit;
use super::send::named_chat;

/// The number of messages before the last printed one that are read again after a gap. Those that were written at the
/// same time may stand there.
const OVERLAP: usize = 200;
/// The number of printed messages that are not printed again.
const PRINTED_MAX: usize = 16_384;

#[derive(Clone, Copy, Debug)]
pub(super) struct Format {
    pub(super) json: bool,
    pub(super) colours: bool,
}

struct Tail<'a, 'b> {
    connection: &'a mut Connection<'b>,
    chat: Chat,
    format: Format,
    printed: Recent<MessageId, ()>,
    last: Option<MessageId>,
    /// Whether the store may have messages that no event has brought.
    has_gap: bool,
    /// The messages that have come while the store was asked.
    waiting: VecDeque<HistoryEntry>,
}

pub(super) fn run(
    connection: &mut Connection<'_>,
    name: Option<&str>,
    last: usize,
    follows: bool,
    format: Format,
) -> Result<Exit, Stop> {
    let chat = match name {
        Some(name) => named_chat(connection, name)?,
        None => connection
            .surroundings
            .usual_chat()
            .ok_or_else(|| Stop::Refused("you are in no group".to_owned()))?,
    };
    let printed = Recent::new(PRINTED_MAX);
    let mut tail =
        Tail { connection, chat, format, printed, last: None, has_gap: false, waiting: VecDeque::new() };
    tail.begin(last)?;
    if !follows {
        let surroundings = &tail.connection.surroundings;
        let words = match tail.last {
            _ if surroundings.is_transient => {
                format!("{} was not running, so newer messages may be missing", surroundings.name())
            }
            None => format!("{} has no messages yet", String::from(chat)),
            Some(_) => return Ok(Exit::default()),
        };
        return Ok(Exit::saying(0, words));
    }
    loop {
        if std::mem::take(&mut tail.has_gap) {
            tail.fill_gap()?;
        } else if let Some(message) = tail.waiting.pop_front() {
            tail.print(message)?;
        } else {
            let arrival = tail.connection.next(None)?;
            tail.note(arrival);
        }
    }
}

impl Tail<'_, '_> {
    /// Prints the last messages. It goes back page by page to the first of them, so any number needs little memory.
    fn begin(&mut self, mut count: usize) -> Result<(), Stop> {
        let mut page = self.history(HistoryPart::Latest, count.saturating_add(OVERLAP))?;
        let Some(end) = page.last().map(|message| message.id) else { return self.check_existence() };
        while count > page.len() {
            let earlier = self.history(HistoryPart::Before(page[0].id), count - page.len())?;
            if earlier.is_empty() {
                break;
            }
            count -= page.len();
            page = earlier;
        }
        for unwanted in page.drain(..page.len().saturating_sub(count)) {
            self.printed.insert(unwanted.id, ());
            self.last = Some(unwanted.id);
        }
        self.print_from(page, Some(end))
    }

    /// Refuses a group that the user is not in. A private conversation can begin at any time.
    fn check_existence(&mut self) -> Result<(), Stop> {
        let Chat::Group(group) = self.chat else { return Ok(()) };
        let scene = self.connection.scene()?;
        self.has_gap = true;
        match scene.conversations.iter().any(|it| it.chat == self.chat) {
            true => Ok(()),
            false => Err(Stop::Refused(self.connection.surroundings.outside(group, &scene))),
        }
    }

    fn fill_gap(&mut self) -> Result<(), Stop> {
        let Some(last) = self.last else {
            let page = self.history(HistoryPart::Latest, HISTORY_QUERY_MAX)?;
            return self.print_from(page, None);
        };
        let mut page = self.history(HistoryPart::Before(last), OVERLAP)?;
        // Those before the first known one are older than the start.
        let known = page.iter().position(|message| self.printed.contains(&message.id));
        page.drain(..known.unwrap_or(page.len()));
        page.extend(self.history(HistoryPart::After(last), HISTORY_QUERY_MAX)?);
        self.print_from(page, None)
    }

    /// Prints these messages and the stored ones after them, up to `end`.
    fn print_from(&mut self, mut page: Vec<HistoryEntry>, end: Option<MessageId>) -> Result<(), Stop> {
        while let Some(last) = page.last().map(|message| message.id) {
            for message in page {
                let is_end = Some(message.id) == end;
                self.print(message)?;
                if is_end {
                    return Ok(());
                }
            }
            page = self.history(HistoryPart::After(last), HISTORY_QUERY_MAX)?;
        }
        Ok(())
    }

    fn history(&mut self, part: HistoryPart, last: usize) -> Result<Vec<HistoryEntry>, Stop> {
        let last = last.min(HISTORY_QUERY_MAX);
        let line = self.connection.run(Command::History { chats: vec![self.chat], last, part });
        loop {
            match self.connection.next(None)? {
                Arrival::Event(_, event) if event.re() == Some(line) => match *event {
                    SessionEvent::History { messages, .. } => return Ok(messages),
                    SessionEvent::Error { code: ErrorCode::NoSuchGroup, .. } => return Ok(Vec::new()),
                    SessionEvent::Error { text, .. } => return Err(self.connection.refusal(&text)),
                    _ => {}
                },
                arrival => self.note(arrival),
            }
        }
    }

    fn note(&mut self, arrival: Arrival) {
        self.has_gap |= matches!(arrival, Arrival::Gap);
        let Arrival::Event(_, event) = arrival else { return };
        let message = match *event {
            SessionEvent::Message(new) if new.chat == self.chat && !new.again => new.message,
            SessionEvent::PrivateSent { to, .. } => {
                self.has_gap |= self.chat == Chat::User(to);
                return;
            }
            _ => return,
        };
        if self.waiting.len() == HISTORY_QUERY_MAX {
            self.waiting.clear();
            self.has_gap = true;
        }
        self.waiting.push_back(message);
    }

    fn print(&mut self, message: HistoryEntry) -> Result<(), Stop> {
        if self.printed.contains(&message.id) {
            return Ok(());
        }
        self.printed.insert(message.id, ());
        self.last = Some(message.id);
        let mut line = Vec::new();
        if self.format.json {
            JsonMode::new(&mut line).show_stored(self.chat, &message)?;
        } else {
            let surroundings = &self.connection.surroundings;
            let settings = LineSettings { colours: self.format.colours, ..surroundings.screen.lines.clone() };
            let model = Arc::new(SharedModel::default());
            model.update(|model| model.clone_from(&surroundings.model));
            let history = SessionEvent::History {
                re: None,
                chat: self.chat,
                part: HistoryPart::Latest,
                messages: vec![message],
            };
            LineMode::new(&mut line, std::io::sink(), settings, model).show(0, &history)?;
        }
        self.connection.print(&line)
    }
}
