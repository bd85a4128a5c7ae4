//! Writes a conversation as it is shown: as text for people, or as one JSON object for programs.

use std::io::{self, Write};

use decury::base::id::UserName;
use decury_model::Chat;
use decury_model::records::journal_record::{ExportFormat, ExportRequest, HistoryEntry};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

/// A transcript that is being written.
pub(super) struct Transcript<'a, W> {
    output: W,
    request: &'a ExportRequest,
    zone: TimeZone,
    count: usize,
    /// Whether a gap follows the last message.
    has_gap: bool,
}

impl<'a, W: Write> Transcript<'a, W> {
    pub(super) fn new(mut output: W, request: &'a ExportRequest) -> io::Result<Transcript<'a, W>> {
        match (request.format, request.chat) {
            (ExportFormat::Json, Chat::Group(group)) => {
                write!(output, r#"{{"group":"{group}","messages":["#)?
            }
            (ExportFormat::Json, Chat::User(user)) => write!(output, r#"{{"with":"{user}","messages":["#)?,
            _ => {}
        }
        Ok(Transcript { output, request, zone: TimeZone::system(), count: 0, has_gap: false })
    }

    pub(super) fn add(&mut self, message: &HistoryEntry) -> io::Result<()> {
        self.count += 1;
        match self.request.format {
            ExportFormat::Json => {
                let mut object = self.object(message);
                if std::mem::take(&mut self.has_gap) {
                    object["after_gap"] = true.into();
                }
                write!(self.output, "{}\n{object}", if self.count > 1 { "," } else { "" })
            }
            _ => writeln!(self.output, "{}", self.lines(message)),
        }
    }

    /// Notes that messages are missing here. In JSON, the list has only messages, so the next one says it.
    pub(super) fn add_gap(&mut self) -> io::Result<()> {
        self.has_gap = true;
        match self.request.format {
            ExportFormat::Json => Ok(()),
            _ => writeln!(self.output, "(some messages are missing here)"),
        }
    }

    /// Returns the output, and the number of messages in it.
    pub(super) fn finish(mut self) -> io::Result<(W, usize)> {
        if self.request.format == ExportFormat::Json {
            writeln!(self.output, "\n]{}}}", if self.has_gap { r#","ends_in_gap":true"# } else { "" })?;
        }
        Ok((self.output, self.count))
    }

    fn name(&self, user: UserName) -> String {
        self.request.screen_names.of(user)
    }

    /// Further lines are indented, so that none looks like another message.
    fn lines(&self, HistoryEntry { from, at, text, proven, .. }: &HistoryEntry) -> String {
        let time = |micros: u64| Timestamp::from_microsecond(micros.try_into().ok()?).ok();
        let time = text.written_at.and_then(time).or_else(|| time(*at)).unwrap_or_default();
        let time = time.to_zoned(self.zone.clone()).strftime("%Y-%m-%d %H:%M:%S").to_string();
        let marks = [
            (text.reply_to().is_some(), " (reply)"),
            (text.is_edited(), " (edited)"),
            (!proven, " (unproven)"),
        ];
        let marks: String = marks.into_iter().filter_map(|(is_so, mark)| is_so.then_some(mark)).collect();
        let first = format!("{time} {}{marks}: {}", self.name(*from), text.safe().replace('\n', "\n    "));
        text.reactions()
            .iter()
            .fold(first, |lines, (user, emoji)| format!("{lines}\n  {emoji} {}", self.name(*user)))
    }

    /// The fields are those of a message in the event `history`.
    fn object(&self, HistoryEntry { id, from, at, caught_up, text, proven, .. }: &HistoryEntry) -> Value {
        let reactions: Vec<Value> =
            text.reactions().iter().map(|(from, emoji)| json!({ "from": from, "emoji": emoji })).collect();
        let mut object = json!({
            "id": id.to_string(), "from": from, "text": text.for_programs(),
            "display_name": self.request.names.get(from).filter(|name| !name.is_look_alike()),
            "at": at, "written_at": text.written_at, "caught_up": caught_up, "proven": (!proven).then_some(false),
            "reply_to": text.reply_to().map(|id| id.to_string()), "file": text.file(), "file_name": text.file_name(),
            "edited": text.is_edited().then_some(true), "unsent": text.is_withdrawn().then_some(true),
            "reactions": (!reactions.is_empty()).then_some(reactions),
        });
        object.as_object_mut().into_iter().for_each(|fields| fields.retain(|_, value| !value.is_null()));
        object
    }
}
