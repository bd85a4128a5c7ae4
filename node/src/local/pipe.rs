//! The node's side of `decury send --lines`: it posts each line once and in order, and tells the client when it is safe.
//!
//! A line is on the disk before it leaves. So after a kill, the history shows which of the client's last lines were taken.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use decury::base::id::MessageId;
use decury_model::records::journal_record::{HISTORY_QUERY_MAX, HistoryEntry, HistoryPart};
use decury_model::{Chat, Command, ErrorCode, SessionEvent, input};

use super::connection::{Arrival, Connection, Stop};
use super::frames::{Exit, Input, LINES_AHEAD, Reply, Resumption};
use super::send::{DECIDED_WITHIN, Posting, explained};

/// The pause before a line is offered again to a full outbox.
const AGAIN_AFTER: Duration = Duration::from_millis(500);

struct Pipe<'a, 'b> {
    connection: &'a mut Connection<'b>,
    chat: Chat,
    posting: Posting,
    /// The lines that the session has not got yet.
    queued: VecDeque<Command>,
    /// Those that it has, and has not answered, with the numbers of their commands.
    submitted: VecDeque<(u64, Command)>,
    /// The command with the last safe line, unless a view has come since.
    last: Option<u64>,
    /// The last private messages, and how many have come after the last one that the receiver has.
    recent: VecDeque<MessageId>,
    unreceived: usize,
    /// Until when the outbox counts as full.
    full_until: Option<Instant>,
    /// The number of queued lines that it has just refused.
    refused: usize,
    past: Past,
}

/// What a former node has kept of the client's lines.
enum Past {
    /// The history is behind until the node is in the group.
    Unasked(Resumption),
    /// The command with this number asks the history.
    Asked(u64, Resumption),
    /// So many of the next lines may be among these messages.
    Known(usize, VecDeque<HistoryEntry>),
}

pub(super) fn run(
    connection: &mut Connection<'_>,
    chat: Chat,
    wait: Duration,
    resumes: Option<Resumption>,
) -> Result<Exit, Stop> {
    connection.reply(&Reply::Reading)?;
    let mut pipe = Pipe::new(connection, chat, resumes);
    let (mut has_ended, mut stalled_at) = (false, None);
    loop {
        pipe.submit()?;
        // Slow readers may hold a pipe up for as long as they like. A group that cannot be joined must not.
        let is_outside = pipe.is_outside();
        if has_ended && pipe.queued.is_empty() && (pipe.submitted.is_empty() || is_outside) {
            return pipe.posting.finish(pipe.connection, chat, Instant::now() + wait);
        }
        if is_outside && (has_ended || pipe.queued.len() + pipe.submitted.len() == LINES_AHEAD) {
            stalled_at.get_or_insert(Instant::now() + wait.max(DECIDED_WITHIN));
        } else {
            stalled_at = None;
        }
        match pipe.connection.next(stalled_at.or(pipe.full_until))? {
            Arrival::Input(Input::Line(_, text)) => pipe.queued.push_back(input::as_text(&text, Some(chat))),
            Arrival::Input(Input::End) => has_ended = true,
            Arrival::Deadline if stalled_at.is_some() => return Err(pipe.give_up()?),
            Arrival::Deadline => pipe.full_until = None,
            arrival => pipe.handle(arrival)?,
        }
    }
}

impl<'a, 'b> Pipe<'a, 'b> {
    fn new(connection: &'a mut Connection<'b>, chat: Chat, resumes: Option<Resumption>) -> Pipe<'a, 'b> {
        let mut posting = Posting::default();
        if let Some(id) = resumes.and_then(|former| former.after) {
            posting.await_earlier(connection, id);
        }
        let past = match resumes.filter(|former| former.doubtful > 0) {
            Some(former) => Past::Unasked(former),
            None => Past::Known(0, VecDeque::new()),
        };
        Pipe {
            connection,
            chat,
            posting,
            queued: VecDeque::new(),
            submitted: VecDeque::new(),
            last: None,
            recent: VecDeque::new(),
            unreceived: LINES_AHEAD,
            full_until: None,
            refused: 0,
            past,
        }
    }

    fn is_outside(&self) -> bool {
        self.chat.group().is_some_and(|group| self.connection.surroundings.model.group(group).is_none())
    }

    /// Passes on the queued lines, as far as they are sure to keep their order.
    fn submit(&mut self) -> Result<(), Stop> {
        if let Past::Unasked(former) = self.past
            && !self.is_outside()
        {
            self.past = Past::Asked(ask_history(self.connection, self.chat), former);
        }
        while self.has_room()
            && let Some(command) = self.queued.pop_front()
        {
            self.refused = 0;
            if let Some(id) = self.find_kept(&command) {
                let line = self.posting.await_earlier(self.connection, id);
                self.note_safe(line, id)?;
                continue;
            }
            let line = self.connection.run(command.clone());
            self.posting.open.insert(line, None);
            self.submitted.push_back((line, command));
        }
        Ok(())
    }

    /// A full outbox could refuse one line and take the next. So lines go one by one, unless the receiver keeps up.
    fn has_room(&self) -> bool {
        let keeps_up = self.chat.group().is_some() || self.unreceived + self.submitted.len() < LINES_AHEAD;
        let is_known = matches!(self.past, Past::Known(..));
        is_known && self.full_until.is_none() && (keeps_up || self.submitted.is_empty())
    }

    /// Returns the message with the next line, if a former node has kept it.
    fn find_kept(&mut self, command: &Command) -> Option<MessageId> {
        let Past::Known(doubtful @ 1.., kept) = &mut self.past else { return None };
        let (Command::Send { text, .. } | Command::Private { text, .. }) = command else { return None };
        // The user may have written other messages in between.
        let Some(at) = kept.iter().position(|message| message.text.safe().as_bytes() == text) else {
            *doubtful = 0;
            return None;
        };
        *doubtful -= 1;
        kept.drain(..=at).next_back().map(|message| message.id)
    }

    fn handle(&mut self, arrival: Arrival) -> Result<(), Stop> {
        let Arrival::Event(_, event) = &arrival else {
            self.last = None;
            return self.posting.handle(self.chat, arrival, self.connection);
        };
        if let Past::Asked(line, former) = self.past
            && event.re() == Some(line)
        {
            return self.handle_history(former, event);
        }
        let place = self.submitted.iter().position(|(line, _)| Some(*line) == event.re());
        match (&**event, place) {
            (&SessionEvent::Sent { id, .. } | &SessionEvent::PrivateSent { id, .. }, Some(place)) => {
                let Some((line, _)) = self.submitted.remove(place) else { unreachable!("it was just found") };
                self.note_safe(line, id)?;
            }
            (SessionEvent::Error { code: ErrorCode::MailboxFull, id: None, .. }, Some(place)) => {
                return self.await_room(place);
            }
            (SessionEvent::Error { code: ErrorCode::Abandoned, .. }, Some(_)) => return Err(Stop::NodeEnded),
            (SessionEvent::Receipt { id, .. }, _) => {
                if let Some(at) = self.recent.iter().position(|recent| recent == id) {
                    self.unreceived = self.recent.len() - 1 - at;
                }
            }
            (&SessionEvent::View { group, .. }, _) if self.chat == Chat::Group(group) => {
                self.last = None;
                self.posting.ask_who_has(self.connection);
            }
            _ => {}
        }
        self.posting.handle(self.chat, arrival, self.connection)
    }

    fn handle_history(&mut self, former: Resumption, answer: &SessionEvent) -> Result<(), Stop> {
        let messages = match answer {
            SessionEvent::History { messages, .. } => messages.as_slice(),
            SessionEvent::Error { code: ErrorCode::Abandoned, .. } => return Err(Stop::NodeEnded),
            // The conversation has no message yet.
            _ => &[],
        };
        let first =
            messages.iter().position(|message| Some(message.id) == former.after).map_or(0, |at| at + 1);
        let me = self.connection.surroundings.model.me();
        let own = messages[first..].iter().filter(|it| Some(it.from) == me && it.at >= former.since);
        self.past = Past::Known(former.doubtful, own.cloned().collect());
        Ok(())
    }

    fn note_safe(&mut self, line: u64, id: MessageId) -> Result<(), Stop> {
        if self.chat.group().is_none() {
            self.recent.push_back(id);
            if self.recent.len() > LINES_AHEAD {
                self.recent.pop_front();
            }
            self.unreceived += 1;
        } else if let Some(before) = self.last.replace(line) {
            // A member who has this line has those before it in the same view.
            self.posting.open.remove(&before);
        }
        self.connection.reply(&Reply::Id(id))?;
        self.connection.reply(&Reply::Sent)
    }

    /// Takes back a line that the outbox has refused.
    fn await_room(&mut self, place: usize) -> Result<(), Stop> {
        let Some((line, command)) = self.submitted.remove(place) else { unreachable!("it was just found") };
        self.posting.open.remove(&line);
        // The lines behind it are refused too, and must stay behind it.
        self.queued.insert(self.refused, command);
        self.refused += 1;
        self.full_until = Some(Instant::now() + AGAIN_AFTER);
        let words =
            "no more messages can wait for the receiver, so the next lines are read when there is room";
        self.connection.reply(&Reply::Notice(words.to_owned()))
    }

    /// Ends the task, because the group cannot be joined. The lines that wait for it are saved.
    fn give_up(&mut self) -> Result<Stop, Stop> {
        for _ in &self.submitted {
            self.connection.reply(&Reply::Sent)?;
        }
        let fact = "the group cannot be joined for now";
        Ok(Stop::Refused(explained(self.connection, self.chat, fact).unwrap_or_else(|| fact.to_owned())))
    }
}

/// Asks for the last messages. The answer waits until the saved lines of a former run are among them.
fn ask_history(connection: &mut Connection<'_>, chat: Chat) -> u64 {
    connection.run(Command::History { chats: vec![chat], last: HISTORY_QUERY_MAX, part: HistoryPart::Latest })
}
