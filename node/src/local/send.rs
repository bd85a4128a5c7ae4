//! `decury send`: posts a text, the lines of a pipe or a file, and waits until someone else has it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::time::{Duration, Instant};

use decury::base::id::{MessageId, UserName};
use decury_model::input::{self, line_reader::InputText};
use decury_model::messages::rows::Receipt;
use decury_model::{Chat, Command, ErrorCode, FileReport, FileState, MessageRef, SessionEvent};

use super::connection::{Arrival, Connection, Stop};
use super::frames::{Exit, NOT_YET, REFUSED};
use super::surroundings::Surroundings;

/// The first pause between two questions about a group message. Each further one is longer, up to a limit.
const PAUSE: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(200);
/// Time for the node to keep or to refuse a private message, however short the wait is. It may have to ask a tracker.
pub(super) const DECIDED_WITHIN: Duration = Duration::from_secs(10);

/// The messages of one task.
#[derive(Debug, Default)]
pub(super) struct Posting {
    /// The lines whose messages no one else has yet, with their ids once they have some.
    pub(super) open: BTreeMap<u64, Option<MessageId>>,
    /// The questions that have no answer yet.
    questions: BTreeSet<u64>,
    /// The line of a file that no one has fetched yet, while that matters, and the file's number.
    unfetched: Option<(u64, Option<u32>)>,
    /// Whether someone fetches that file now.
    is_transferring: bool,
    /// Whether this task has missed events, and perhaps a receipt.
    has_gap: bool,
}

pub(super) fn run(
    connection: &mut Connection<'_>,
    chat: Chat,
    text: Option<String>,
    file: Option<OsString>,
    is_original: bool,
    wait: Duration,
) -> Result<Exit, Stop> {
    // The parser drops this line break, and so keeps the text's own.
    let message = text.map(|text| input::as_text(&format!("{text}\n"), Some(chat)));
    if let Some(Command::Refuse { text, .. }) = message {
        return Err(Stop::Refused(text.to_string()));
    }
    let deadline = Instant::now() + wait;
    let mut posting = Posting::default();
    if let Some(path) = file {
        let line = connection.run(Command::SendFile {
            chats: vec![chat],
            path: path.into(),
            note: Default::default(),
            is_original,
        });
        posting.open.insert(line, None);
        posting.unfetched = connection.surroundings.is_transient.then_some((line, None));
        // A large file takes long to read, and the text must not go out if that fails.
        posting.await_answer(connection, chat, line)?;
    }
    if let Some(message) = message {
        posting.open.insert(connection.run(message), None);
    }
    posting.finish(connection, chat, deadline)
}

/// Puts the reason behind a fact, if something is in the way of a conversation. A node that has ended names none.
pub(super) fn explained(connection: &mut Connection<'_>, chat: Chat, fact: &str) -> Option<String> {
    let obstacle = connection.scene().ok()?.obstacle(chat)?;
    Some(format!("{fact}: {obstacle}"))
}

/// Returns the conversation that an argument names: a person, a group with that handle, or else one with that title.
pub(super) fn named_chat(connection: &mut Connection<'_>, name: &str) -> Result<Chat, Stop> {
    let of_script = connection.chat(name);
    let by_handle = chat_by_handle(name);
    let is_own =
        |chat: Chat| chat.group().is_some_and(|it| connection.surroundings.model.names().groups.contains(it));
    if matches!(of_script, Ok(Chat::User(_))) || by_handle.is_some_and(is_own) {
        return of_script;
    }
    // No event tells of a group that `--join` is still joining. The answer shows that the session has taken those lines.
    let question = connection.run(Command::Figures);
    while !matches!(connection.next(None)?, Arrival::Event(_, event) if event.re() == Some(question)) {}
    if let Some(listed) = connection.scene()?.conversations.iter().find(|it| Some(it.chat) == by_handle) {
        return Ok(listed.chat);
    }
    match input::parse_typed(&format!("!w {name}"), connection.surroundings.model.names()) {
        Some(Command::Switch { group }) => Ok(Chat::Group(group)),
        Some(Command::RefuseJoin { code: ErrorCode::BadName, text }) => Err(Stop::Refused(text.to_string())),
        _ => of_script,
    }
}

pub(super) fn chat_by_handle(name: &str) -> Option<Chat> {
    input::parse(InputText::Whole(format!("!w {name}").as_bytes()))?.destination()
}

fn unsaved() -> Exit {
    Exit::saying(REFUSED, "no one has the message yet, and it cannot be saved here".to_owned())
}

/// A member that holds a message delivers it even if its sender crashes, and confirms that much sooner than the delivery.
fn has_it((_, receipt): &(UserName, Receipt)) -> bool {
    matches!(receipt, Receipt::Held | Receipt::Delivered | Receipt::Stored)
}

impl Posting {
    /// Waits until someone has all that is posted, or until the deadline.
    pub(super) fn finish(
        mut self,
        connection: &mut Connection<'_>,
        chat: Chat,
        deadline: Instant,
    ) -> Result<Exit, Stop> {
        // The answer shows that the session has taken the message, even if that has to wait for its group.
        let line = connection.run(Command::Figures);
        self.await_answer(connection, chat, line)?;
        match self.follow(connection, chat, deadline) {
            // What a node could not save ends with it.
            Err(Stop::NodeEnded) if connection.surroundings.is_store_in_trouble && !self.open.is_empty() => {
                Ok(unsaved())
            }
            Ok(()) | Err(Stop::NodeEnded) => Ok(self.result(connection, chat)),
            Err(stop) => Err(stop),
        }
    }

    /// Awaits the confirmation of a message that a former node has sent. Returns the number under which it is open.
    pub(super) fn await_earlier(&mut self, connection: &mut Connection<'_>, id: MessageId) -> u64 {
        let line = connection.unused_line();
        self.open.insert(line, Some(id));
        self.has_gap = true;
        line
    }

    pub(super) fn ask_who_has(&mut self, connection: &mut Connection<'_>) {
        for &id in self.open.values().flatten() {
            self.questions.insert(connection.run(Command::Info { message: MessageRef::Id(id) }));
        }
    }

    fn await_answer(&mut self, connection: &mut Connection<'_>, chat: Chat, line: u64) -> Result<(), Stop> {
        self.questions.insert(line);
        while self.questions.contains(&line) {
            self.handle(chat, connection.next(None)?, connection)?;
        }
        Ok(())
    }

    fn follow(&mut self, connection: &mut Connection<'_>, chat: Chat, deadline: Instant) -> Result<(), Stop> {
        let mut pause = PAUSE;
        let mut ask_at = Instant::now() + pause;
        let decided_by = Instant::now() + DECIDED_WITHIN;
        while !self.open.is_empty() || self.unfetched.is_some() {
            let arrival = connection.next(Some(ask_at))?;
            if !matches!(arrival, Arrival::Deadline) {
                self.handle(chat, arrival, connection)?;
                continue;
            }
            // A private message without an id may still be refused, so it cannot be called kept.
            let is_undecided = chat.group().is_none() && self.open.values().any(Option::is_none);
            if ask_at >= deadline && !self.is_transferring && (!is_undecided || ask_at >= decided_by) {
                break;
            }
            if self.questions.is_empty() && (chat.group().is_some() || self.has_gap) {
                self.ask_who_has(connection);
            }
            pause = PAUSE_MAX.min(pause + pause / 4);
            ask_at = Instant::now() + pause;
        }
        Ok(())
    }

    pub(super) fn handle(
        &mut self,
        chat: Chat,
        arrival: Arrival,
        connection: &mut Connection<'_>,
    ) -> Result<(), Stop> {
        self.has_gap |= matches!(arrival, Arrival::Gap);
        let Arrival::Event(_, event) = arrival else { return Ok(()) };
        // The user may have deleted the message, or a limit may have.
        if event.re().is_some_and(|line| self.questions.remove(&line))
            && matches!(*event, SessionEvent::Error { code: ErrorCode::NoSuchMessage, .. })
        {
            return Ok(());
        }
        match *event {
            SessionEvent::Sent { re: Some(line), id, .. }
            | SessionEvent::PrivateSent { re: Some(line), id, .. } => {
                self.open.entry(line).and_modify(|its| *its = Some(id));
            }
            SessionEvent::Receipt { id, .. } | SessionEvent::Stored { id, .. } => self.confirm(id),
            SessionEvent::Info { id, members, .. } if members.iter().any(has_it) => self.confirm(id),
            SessionEvent::File { re, file } => self.handle_file(re, &file),
            SessionEvent::Error { re: Some(_), code: ErrorCode::NotAMember, text, .. } => {
                let Chat::Group(group) = chat else { return Err(connection.refusal(&text)) };
                let scene = connection.scene()?;
                return Err(Stop::Refused(connection.surroundings.outside(group, &scene)));
            }
            SessionEvent::Error { re: Some(_), code: ErrorCode::NoSuchUser, text, .. } => {
                return Err(connection.refusal(&text));
            }
            // A message to a group that the node's end interrupts stays in the store.
            SessionEvent::Error { code: ErrorCode::Abandoned, .. } if chat.group().is_some() => {}
            // A message with an id stays in the outbox.
            SessionEvent::Error { re: Some(_), id: None, text, .. } => {
                return Err(connection.refusal(&text));
            }
            _ => {}
        }
        Ok(())
    }

    fn handle_file(&mut self, re: Option<u64>, file: &FileReport) {
        let Some((line, number)) = &mut self.unfetched else { return };
        if re == Some(*line) {
            *number = Some(file.number);
        }
        if *number == Some(file.number) && file.by.is_some() {
            self.is_transferring = file.state == FileState::Running;
            self.unfetched.take_if(|_| file.state == FileState::Complete);
        }
    }

    fn confirm(&mut self, id: MessageId) {
        self.open.retain(|_, its| *its != Some(id));
    }

    fn result(&self, connection: &mut Connection<'_>, chat: Chat) -> Exit {
        let Surroundings { is_store_in_trouble, is_transient, .. } = connection.surroundings;
        let is_kept = !self.open.is_empty() && !is_store_in_trouble;
        if is_kept
            && let Some(words) = explained(connection, chat, "no one has the message yet, and it is kept")
        {
            return Exit::saying(NOT_YET, words);
        }
        let words = match chat {
            _ if self.open.is_empty() && self.unfetched.is_none() => return Exit::default(),
            _ if self.open.is_empty() => {
                "offered, but no one has fetched the file yet; they can while decury runs here"
            }
            _ if is_store_in_trouble && !is_transient => {
                "no one has the message yet, and it cannot be saved here; the running node sends it when you meet someone"
            }
            _ if is_store_in_trouble => return unsaved(),
            Chat::Group(_) => {
                "no other member has confirmed the message yet; it is kept, and sent when you meet one"
            }
            Chat::User(_) => {
                "the receiver has not confirmed the message yet; it is kept, and sent when you meet"
            }
        };
        Exit::saying(NOT_YET, words.to_owned())
    }
}
