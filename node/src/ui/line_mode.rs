//! The front end for people: formats events as lines, with messages on stdout and everything else on stderr.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Arc;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::endpoint::{Cause, Message};
use decury_tracker::protocol::figures::Figures;
use unicode_bidi::Direction;

use super::file_lines::{self, FileLines};
use super::lists::{faults_listed, groups_listed, held_listed, members_listed, spread_listed};
use super::mentions::mentions;
use super::model::{Model, SharedModel};
use super::nearby_lines::NearbyLines;
use super::print_notice::{error_line, is_about_presence, notice_line, print_line};
use super::quotes::Quotes;
use super::sleep_summary::AbsenceSummary;
use super::{FrontEnd, colour, figures, markup, people_lines, qr_code};
use crate::model::journal_record::HistoryEntry;
use crate::model::{
    Alerts, Change, Chat, HostName, Invitation, Notice, Program, SessionEvent, Text, UserSummary,
};

/// The front end for plain terminals and pipes.
#[derive(Debug)]
pub struct LineMode<M, T> {
    messages: M,
    status: T,
    settings: LineSettings,
    model: Arc<SharedModel>,
    /// The user's own messages that were typed in another front end, until they are delivered.
    typed_elsewhere: BTreeSet<MessageId>,
    quotes: Quotes,
    files: FileLines,
    nearby: NearbyLines,
    /// The summary of a pause of this node, while its consequences are not complete.
    absence: Option<AbsenceSummary>,
}

/// The settings of line mode.
#[derive(Clone, Debug)]
pub struct LineSettings {
    /// The name of the program.
    pub program: Program,
    /// Whether a user types at a terminal. The typed text is then already on the screen, and errors need no line
    /// number.
    pub interactive: bool,
    /// Whether messages may have colours.
    pub colours: bool,
    /// The messages for which the bell rings, if a user types at a terminal.
    pub alerts: Alerts,
    /// Whether to dim lines about members that come and go, so that messages stand out.
    pub dims: bool,
    /// The configured trackers, to name them when none responds. Without trackers, peers find each other.
    pub trackers: Vec<HostName>,
    /// Whether the command line names peers or enables local discovery.
    pub seeks_peers: bool,
    /// Formats a time in microseconds since 1970.
    pub time: fn(u64) -> String,
}

impl<M: Write, T: Write> LineMode<M, T> {
    /// Creates a front end that writes messages to `messages` and everything else to `status`.
    ///
    /// It updates `model`, which other threads read.
    pub fn new(messages: M, status: T, settings: LineSettings, model: Arc<SharedModel>) -> LineMode<M, T> {
        let (typed_elsewhere, quotes, files, nearby) = Default::default();
        LineMode { messages, status, settings, model, typed_elsewhere, quotes, files, nearby, absence: None }
    }

    fn me(&self) -> Option<UserName> {
        self.model.read(|model| model.me())
    }

    fn here(&self, group: GroupName) -> usize {
        self.model.read(|model| model.group(group).map_or(0, |group| group.members.len()))
    }

    /// Formats the sender's name before a message.
    fn speaker(&self, name: UserName) -> String {
        let shown = self.model.read(|model| model.name(name));
        if self.settings.colours { colour::of(name, &shown) } else { shown }
    }

    /// Formats a message's text. Further lines are indented, so that none looks like another message.
    fn text(&self, text: &Text) -> String {
        let text = text.safe();
        if !self.settings.colours {
            return text.replace('\n', "\n    ");
        }
        // The sender's name makes the line left-to-right, so a text of the other direction needs an isolate.
        let (open, close) = match unicode_bidi::get_base_direction_full(&*text) {
            Direction::Rtl => ("\u{2067}", "\u{2069}"),
            Direction::Ltr | Direction::Mixed => ("", ""),
        };
        format!("{open}{}{close}", markup::styled(&text).replace('\n', &format!("{close}\n    {open}")))
    }

    /// Formats a message's text behind what it answers.
    fn answer(&self, text: &Text) -> String {
        match text.reply_to().map(|id| self.quotes.of(id)) {
            Some(quote) => format!("(to {quote}) {}", self.text(text)),
            None => self.text(text),
        }
    }

    fn talking_to(&self, group: GroupName) -> String {
        match self.model.read(|model| model.is_pending(group)) {
            true => format!("what you type waits in #{group} until a member answers - !help"),
            false => format!("you are talking to #{group} ({} here) - !help", self.here(group)),
        }
    }

    /// Says where the user is, and who can come there.
    fn joined(&self, group: GroupName, is_current: bool, is_open: bool) -> String {
        let access = if is_open { "open to all who can reach it" } else { "by invitation only" };
        let access = format!("#{group} is {access}; new members see recent messages");
        match is_current {
            true => format!("{access}\n{}", self.talking_to(group)),
            false if self.model.read(|model| model.is_pending(group)) => access,
            false => format!("{access}\nyou are in #{group} ({} here)", self.here(group)),
        }
    }

    fn farewell(&self, figures: &Figures, why: Option<&str>) -> String {
        match self.settings.program {
            Program::Node => figures::farewell(figures, why),
            Program::Decury => why.map_or("bye".to_owned(), |why| format!("bye; {why}")),
        }
    }

    /// Explains why the node has no tracker, and what to do.
    fn without_tracker(&self) -> String {
        let LineSettings { program, trackers, seeks_peers, .. } = &self.settings;
        let advice = match program {
            Program::Node => "start one with `tracker`, or run it in this program with `node --host`",
            Program::Decury => "`decury --no-tracker` forgets it",
        };
        if !trackers.is_empty() {
            return format!("no tracker answers at {}; still trying\n({advice})", listed(trackers));
        }
        match (program, seeks_peers) {
            (Program::Decury, _) => "!j NAME joins or starts a group - !help".to_owned(),
            (Program::Node, true) => "looking for peers without a tracker".to_owned(),
            (Program::Node, false) => {
                "no tracker and no peers yet; connect with !peer ADDR, or start with --discover".to_owned()
            }
        }
    }

    /// Formats an event that is not a message.
    fn words(&self, event: &SessionEvent) -> Option<String> {
        match event {
            SessionEvent::Ready { user, udp, tracker: Some(tracker), .. } => {
                Some(format!("you are {user}, at {udp}, signed in at {tracker}"))
            }
            SessionEvent::Ready { user, udp, tracker: None, .. } => {
                Some(format!("you are {user}, at {udp}; {}", self.without_tracker()))
            }
            SessionEvent::Current { group: Some(group), .. } if self.here(*group) == 0 => {
                Some(format!("joining #{group}; what you type is sent when you are in"))
            }
            SessionEvent::Current { group: Some(group), .. } => Some(self.talking_to(*group)),
            SessionEvent::Joined { group, current, is_open, .. } => {
                Some(self.joined(*group, *current, *is_open))
            }
            SessionEvent::View { group, joined, left, cause, .. } => {
                Some(self.changes(*group, joined, left, *cause))
            }
            // Only a command leaves a group for good.
            SessionEvent::Left { re: None, group } => {
                Some(format!("you are no longer connected to #{group}"))
            }
            SessionEvent::Left { group, .. } => Some(format!("you have left #{group}")),
            SessionEvent::Current { group: None, .. } => {
                Some("no current group; use !j GROUP to join one, or !w GROUP to switch".to_owned())
            }
            SessionEvent::Files { files, .. } => Some(file_lines::listed(self.me(), files)),
            SessionEvent::Groups { groups, .. } => Some(groups_listed(groups)),
            SessionEvent::Users { users, more_after, .. } => Some(self.users(users, *more_after)),
            SessionEvent::Members { group, members, .. } => {
                Some(self.model.read(|model| members_listed(*group, members, model)))
            }
            SessionEvent::Held { group, waiting, .. } => Some(held_listed(*group, waiting)),
            SessionEvent::Info { members, .. } => Some(spread_listed(members)),
            SessionEvent::Invite { group, text, .. } => Some(self.invitation(*group, text)),
            SessionEvent::History { chat, .. } => Some(format!("{}: no earlier messages", place(*chat))),
            SessionEvent::Found { .. } => Some("no stored message contains that".to_owned()),
            SessionEvent::Figures { figures, .. } => Some(figures::table(figures)),
            SessionEvent::Faults { rules, .. } => Some(faults_listed(rules)),
            SessionEvent::Help { text, .. } => Some(text.clone()),
            SessionEvent::Notice { notice, .. } => self.model.read(|model| notice_line(notice, model)),
            SessionEvent::Error { re, text, .. } => Some(error_line(*re, text, self.settings.interactive)),
            SessionEvent::Bye { figures, why } => self.me().map(|_| self.farewell(figures, why.as_deref())),
            // A refusal ends the program, which reports it itself.
            SessionEvent::Refused { .. } => None,
            SessionEvent::Stored { to, text, .. } => Some(stored(*to, text.excerpt())),
            SessionEvent::Receipt { by, late: Some(text), .. } => {
                Some(format!("{by} has received {}", text.excerpt()))
            }
            SessionEvent::Sent { .. }
            | SessionEvent::Progress { .. }
            | SessionEvent::PrivateSent { .. }
            | SessionEvent::Receipt { late: None, .. } => None,
            SessionEvent::Talking { .. } | SessionEvent::Titled { .. } | SessionEvent::Entrance { .. } => {
                let terminal = self.settings.interactive.then_some(self.settings.dims);
                self.model.read(|model| people_lines::words(event, model, terminal))
            }
            SessionEvent::Message { .. }
            | SessionEvent::Amended { .. }
            | SessionEvent::Named { .. }
            | SessionEvent::Door { .. }
            | SessionEvent::Private { .. }
            | SessionEvent::File { .. }
            | SessionEvent::Nearby { .. } => None,
        }
    }

    /// Formats a list of users, one per line.
    fn users(&self, users: &[UserSummary], more_after: Option<UserName>) -> String {
        let line = |user: &UserSummary| match user {
            UserSummary { name, is_online: true, .. } => name.to_string(),
            UserSummary { name, seen_us: Some(at), .. } => {
                format!("{name} (away since {})", (self.settings.time)(*at))
            }
            UserSummary { name, .. } => format!("{name} (away)"),
        };
        let mut text = match users {
            [] => "no matching users".to_owned(),
            _ => format!("users:\n  {}", users.iter().map(line).collect::<Vec<_>>().join("\n  ")),
        };
        if let Some(last) = more_after {
            text += &format!("\nthere may be more; repeat the command with: after {last}");
        }
        text
    }

    /// Formats an invitation: the text to copy, and at a terminal a QR code of it.
    fn invitation(&self, group: GroupName, text: &str) -> String {
        let who = match text.parse::<Invitation>() {
            Ok(invitation) if invitation.is_local() => {
                "this node has no address in a network, so only users of this computer"
            }
            _ => "anyone who has this invitation",
        };
        let program = self.settings.program;
        let words =
            format!("{who} can join #{group}, with {program} 'decury:...' or with !j decury:...\n{text}");
        match qr_code::draw(text, self.settings.dims).filter(|_| self.settings.interactive) {
            // The code would push a text before it off a small screen.
            Some(code) => format!("{code}\n{words}"),
            None => words,
        }
    }

    /// Formats earlier messages, one per line.
    fn history<'a>(&self, messages: impl Iterator<Item = (Chat, &'a HistoryEntry)>) -> Option<String> {
        let line = |(chat, past): (Chat, &HistoryEntry)| {
            let time = (self.settings.time)(past.text.written_at.unwrap_or(past.at));
            let (mark, text) = (marks(past.caught_up, false, past.proven), self.answer(&past.text));
            let revisions = self.model.read(|model| people_lines::revisions(&past.text, model));
            format!("{time} {}{mark} {}: {text}{revisions}", place(chat), self.speaker(past.from))
        };
        let lines: Vec<String> = messages.map(line).collect();
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    /// Formats a message. A message that the user has just typed is already on the screen.
    fn message(&self, event: &SessionEvent) -> Option<String> {
        match event {
            SessionEvent::Message {
                message: Message { group, from, id, caught_up, uniform, proven, .. },
                text,
                ..
            } => {
                let marks = marks(*caught_up, *uniform == Some(false), *proven);
                let is_mine = self.me() == Some(*from) && !self.typed_elsewhere.contains(id);
                let typed_here = marks.is_empty() && self.settings.interactive && is_mine;
                let mut label = place(Chat::Group(*group));
                if self.settings.colours && self.is_mentioned(*from, text) {
                    label = colour::inverted(&label);
                }
                let time = self.time_if(*caught_up, text);
                (!typed_here)
                    .then(|| format!("{time}{label}{marks} {}: {}", self.speaker(*from), self.answer(text)))
            }
            SessionEvent::Private { from, text, again, stored, .. } => {
                let (time, mark) =
                    (self.time_if(*again || *stored, text), if *again { " (earlier)" } else { "" });
                Some(format!("{time}[private]{mark} {}: {}", self.speaker(*from), self.answer(text)))
            }
            SessionEvent::Amended { chat, id, from, change } => Some(self.amended(*chat, *id, *from, change)),
            SessionEvent::History { chat, messages, .. } => {
                self.history(messages.iter().map(|past| (*chat, past)))
            }
            SessionEvent::Found { messages, .. } => {
                self.history(messages.iter().map(|found| (found.chat, &found.message)))
            }
            _ => None,
        }
    }

    /// Formats the time at which a late message was written, for a person who takes all others to be new.
    fn time_if(&self, is_late: bool, text: &Text) -> String {
        let at = text.written_at.filter(|_| is_late && self.settings.interactive);
        at.map_or(String::new(), |at| format!("{} ", (self.settings.time)(at)))
    }

    fn amended(&self, chat: Chat, id: MessageId, from: UserName, change: &Change) -> String {
        let quote = self.quotes.of(id);
        let what = match change {
            Change::React(Some(emoji)) => format!("reacts with {emoji} to {quote}"),
            Change::React(None) => format!("no longer reacts to {quote}"),
            Change::Edit(text) => format!("(edits {quote}) {}", self.text(&Text::plain(text.clone()))),
            Change::Unsend => "has withdrawn a message".to_owned(),
        };
        format!("{} * {} {what}", place(chat), self.speaker(from))
    }

    /// Whether another user names this one.
    fn is_mentioned(&self, from: UserName, text: &Text) -> bool {
        self.me().is_some_and(|me| me != from && mentions(&text.safe(), me.as_str()))
    }

    /// Whether the bell rings for a message.
    fn rings(&self, event: &SessionEvent) -> bool {
        let LineSettings { interactive, alerts, .. } = self.settings;
        let is_wanted = match event {
            SessionEvent::Private { .. } => alerts != Alerts::Off,
            SessionEvent::Message { message: Message { caught_up: true, .. }, .. } => false,
            SessionEvent::Message { message: Message { from, .. }, text, .. } => match alerts {
                Alerts::Off => false,
                Alerts::Mentions => self.is_mentioned(*from, text),
                Alerts::All => self.me() != Some(*from),
            },
            _ => false,
        };
        interactive && is_wanted
    }

    /// Writes a line that is not a message. Earlier messages are flushed first, to keep the order.
    fn write_status(&mut self, words: &str) -> io::Result<()> {
        self.messages.flush()?;
        print_line(&mut self.status, words);
        Ok(())
    }

    fn changes(&self, group: GroupName, joined: &[UserName], left: &[UserName], cause: Cause) -> String {
        let was_here = |name: &UserName| {
            let former = |model: &Model| model.group(group).is_some_and(|group| group.former.contains(name));
            cause == Cause::Merge && self.model.read(former)
        };
        let (back, new): (Vec<UserName>, Vec<UserName>) = joined.iter().partition(|name| was_here(name));
        let went = if cause <= Cause::Suspected { "disconnected from" } else { "left" };
        let mut parts = Vec::new();
        for (names, what) in [(&back[..], "rejoined"), (&new, "joined"), (left, went)] {
            if !names.is_empty() {
                parts.push(format!("{} {what} #{group}", listed(names)));
            }
        }
        if parts.is_empty() {
            parts.push(format!("#{group} has a new view"));
        }
        format!("{} ({} here)", parts.join(", "), self.here(group))
    }
}

/// Returns what is unusual about a message, in brackets.
fn marks(is_earlier: bool, may_be_lacking: bool, is_proven: bool) -> String {
    let marks = [(is_earlier, "earlier"), (may_be_lacking, "others may lack this"), (!is_proven, "unproven")];
    let marks: Vec<&str> = marks.into_iter().filter_map(|(is_so, mark)| is_so.then_some(mark)).collect();
    if marks.is_empty() { String::new() } else { format!(" ({})", marks.join(", ")) }
}

impl<M: Write, T: Write> FrontEnd for LineMode<M, T> {
    fn show(&mut self, at: u64, event: &SessionEvent) -> io::Result<()> {
        if self.absence.is_none() {
            self.absence = self.model.read(|model| AbsenceSummary::begin(event, model));
        }
        self.model.apply(event);
        if self.absence.as_mut().is_some_and(|absence| absence.covers(event)) {
            return Ok(());
        }
        if let SessionEvent::Notice { notice: Notice::Settled, .. }
        | SessionEvent::Message { message: Message { caught_up: true, .. }, .. }
        | SessionEvent::Bye { .. } = event
            && let Some(absence) = self.absence.take()
            && let Some(summary) = self.model.read(|model| absence.summary(model))
        {
            self.write_status(&summary)?;
        }
        if let SessionEvent::File { file, .. } = event {
            let line = self.files.line(at, self.me(), file);
            return line.map_or(Ok(()), |line| self.write_status(&line));
        }
        if let SessionEvent::Nearby { users, groups } = event {
            let line = self.model.read(|model| self.nearby.line(model, users, groups));
            return line.map_or(Ok(()), |line| self.write_status(&line));
        }
        let message = self.message(event);
        match event {
            SessionEvent::Notice { notice: Notice::Alerts { of }, .. } => self.settings.alerts = *of,
            SessionEvent::Sent { re: None, id, .. } => _ = self.typed_elsewhere.insert(*id),
            SessionEvent::Message { message: Message { id, from, .. }, text, .. } => {
                self.typed_elsewhere.remove(id);
                self.quotes.add(*id, *from, text);
            }
            SessionEvent::Private { id, from, text, .. } => self.quotes.add(*id, *from, text),
            SessionEvent::Amended { id, change: Change::Unsend, .. } => self.quotes.remove(*id),
            SessionEvent::Amended { id, from, change: Change::Edit(text), .. } => {
                self.quotes.add(*id, *from, &Text::plain(text.clone()));
            }
            _ => {}
        }
        if let Some(message) = message {
            let bell = if self.rings(event) { "\x07" } else { "" };
            return writeln!(self.messages, "{message}{bell}");
        }
        match self.words(event) {
            Some(words) if self.settings.dims && is_about_presence(event) => {
                self.write_status(&colour::dimmed(&words))
            }
            Some(words) => self.write_status(&words),
            None => Ok(()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        _ = self.status.flush();
        self.messages.flush()
    }
}

fn stored(to: UserName, excerpt: impl std::fmt::Display) -> String {
    format!("{to} is away, and will receive {excerpt} when back")
}

fn place(chat: Chat) -> String {
    match chat {
        Chat::Group(group) => format!("#{group}"),
        Chat::User(user) => format!("[private with {user}]"),
    }
}

fn listed<T: ToString>(items: &[T]) -> String {
    items.iter().map(T::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests;
