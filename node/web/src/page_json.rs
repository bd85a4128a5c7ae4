//! The lines that a page gets: those of `--ui json`, with what the node has worked out for showing them.
//!
//! The page has no parser of its own for markup, links, mentions or commands, so it cannot disagree with the terminal.
//!
//! A second parser in JavaScript would agree only on tested cases, and WebAssembly would need a build step.

use decury::base::id::{MessageId, UserName};
use decury_model::base::line_number::LineNumber;
use decury_model::groups::invitation_line::is_follow_text;
use decury_model::input::command_table;
use decury_model::json_mode::JsonMode;
use decury_model::messages::markup::{self, Style, StyledPart};
use decury_model::messages::rows::Key;
use decury_model::records::journal_record::{ErasedOn, FoundMessage, HistoryEntry};
use decury_model::session::mentions::Me;
use decury_model::timeline::Update;
use decury_model::{
    Arrival, Change, Chat, DeviceNotice, Language, Lifetime, Notice, NoticeChoice, PeopleNotice, Sentence,
    SessionEvent, Text, UpkeepNotice, file_name, sentence,
};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::page_lines::LineMeaning;
use super::snapshot::Snapshot;

/// Fields that json mode does not have.
type PageFields = Map<String, Value>;

/// Returns the line `ready` for a page, with the fields of `about`.
pub(super) fn ready(
    snapshot: &Snapshot,
    at: u64,
    event: &SessionEvent,
    mut about: Value,
    is_lean: bool,
) -> Vec<u8> {
    if !is_lean {
        about["users"] = json!(Vec::from_iter(snapshot.users.keys()));
        about["blocked"] = json!(snapshot.blocked);
        about["unconfirmed"] = snapshot.unconfirmed.keys().map(MessageId::to_string).collect();
    }
    with_fields(plain(snapshot, at, event), about.as_object().cloned().unwrap_or_default())
}

/// Returns the line for an event. The fields that JSON mode has too stay English.
pub(super) fn event(snapshot: &Snapshot, at: u64, event: &SessionEvent, language: Language) -> Vec<u8> {
    let names = &snapshot.screen_names.for_reader(language);
    let mut line = plain(snapshot, at, event);
    let past = |past: &HistoryEntry| about_message(snapshot, past.id, past.from, &past.text, language);
    let fields = match event {
        SessionEvent::Message(arrival) => past(&arrival.message),
        SessionEvent::History { messages, .. } => return with_messages(line, messages.iter().map(past)),
        SessionEvent::Found { messages, .. } => {
            let with_excerpt = |found: &FoundMessage| {
                let mut fields = past(&found.message);
                let excerpt = match (found.message.text.stand_in(), &found.excerpt[..]) {
                    // The words that were found may be in the name of a file.
                    (Some(words), excerpt)
                        if found.message.text.offer().is_none()
                            || excerpt == [(words.to_string(), false)] =>
                    {
                        json!([(words.worded(names), false)])
                    }
                    _ => json!(found.excerpt),
                };
                fields.insert("excerpt".to_owned(), excerpt);
                fields
            };
            return with_messages(line, messages.iter().map(with_excerpt));
        }
        SessionEvent::Amended { id, from, change: Change::Edit(text), .. } => {
            about_message(snapshot, *id, *from, &Text::plain(text.clone()), language)
        }
        SessionEvent::Notice { notice, .. } => {
            line = with_choices(line, &notice.choices(names));
            about_notice(snapshot, notice, language)
        }
        SessionEvent::Error { text, .. } => {
            let shown = |sentence: Sentence| json!(sentence.capitalised().isolated(names));
            PageFields::from_iter([
                ("page_text".to_owned(), shown(text.fact())),
                ("typed_text".to_owned(), shown(text.clone())),
            ])
        }
        SessionEvent::Invite { group, .. } => PageFields::from_iter([("group".to_owned(), json!(group))]),
        SessionEvent::Help { topic: None, .. } => {
            PageFields::from_iter([("commands".to_owned(), json!(command_table::listed()))])
        }
        _ => return line,
    };
    with_fields(line, fields)
}

/// Returns the line for an update of the timeline.
pub(super) fn update(update: &Update) -> Vec<u8> {
    #[derive(Serialize)]
    struct Line<'a> {
        event: &'static str,
        #[serde(flatten)]
        update: &'a Update,
    }
    line_of(&Line { event: "timeline", update })
}

/// Returns the line that ends a standing notice.
pub(super) fn over(at: u64, number: u64) -> Vec<u8> {
    line_of(&json!({ "event": "over", "at": at, "standing": number }))
}

/// What a page learns of a line's meaning, without its text.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Understood {
    #[serde(rename = "as")]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    export: Option<String>,
}

impl Understood {
    pub(super) fn of(meaning: &LineMeaning) -> Understood {
        let (kind, export) = match meaning {
            LineMeaning::Text(_) => ("text", None),
            LineMeaning::Change => ("change", None),
            LineMeaning::Export(name) => ("command", Some(file_name(&name.to_string_lossy()))),
            LineMeaning::Command => ("command", None),
        };
        Understood { kind, export }
    }

    fn line(&self, at: u64, re: u64) -> Vec<u8> {
        let fields = json!(self).as_object().cloned().unwrap_or_default();
        with_fields(line_of(&json!({ "event": "understood", "at": at, "re": re })), fields)
    }

    /// Returns the event for a line with an id. `first` is the attempt that was executed.
    pub(super) fn once(&self, at: u64, re: u64, first: LineNumber, mark: u64) -> Vec<u8> {
        let fields = [("key".to_owned(), json!(Key::Typed(first.join()))), ("mark".to_owned(), json!(mark))];
        with_fields(self.line(at, re), fields.into_iter().collect())
    }
}

/// Returns the line that says what a typed line means. The node's answer follows it.
pub(super) fn understood(at: u64, re: u64, meaning: &LineMeaning) -> Vec<u8> {
    let line = Understood::of(meaning).line(at, re);
    let LineMeaning::Text(text) = meaning else { return line };
    with_fields(line, [("text".to_owned(), json!(text))].into_iter().chain(parts(text)).collect())
}

/// Returns the answer to a repeated line that the ledger may have forgotten.
pub(super) fn unsure(at: u64, re: u64, language: Language) -> Vec<u8> {
    let text = sentence!(
        "Decury has restarted or was out of reach for long, so this may not have been done; check, and try again"
    );
    line_of(
        &json!({ "event": "error", "at": at, "re": re, "code": "unsure", "text": text.worded(&language) }),
    )
}

/// Makes the line of an event the answer to a page's line.
pub(super) fn answering(line: &[u8], re: u64) -> Vec<u8> {
    with_fields(line.to_vec(), PageFields::from_iter([("re".to_owned(), json!(re))]))
}

/// Whether a page needs an event beside the timeline: to show it in passing, or to notify the user.
pub(super) fn is_for_lean(snapshot: &Snapshot, event: &SessionEvent) -> bool {
    use SessionEvent::{Bye, Error, Left, Message, Notice};
    match event {
        Message(Arrival { chat: Chat::Group(_), message, .. }) => {
            Me::new(snapshot.me(), snapshot.names()).is_called(message.from, &message.text)
        }
        _ if event.dropped().is_some() => true,
        _ => matches!(event, Bye { .. } | Error { .. } | Left { .. } | Notice { .. } | Message(_)),
    }
}

fn about_notice(snapshot: &Snapshot, notice: &Notice, language: Language) -> PageFields {
    let mut fields = PageFields::new();
    if let Some(number) = snapshot.notices.number_of(notice) {
        fields.insert("standing".to_owned(), json!(number));
    }
    let text = notice.for_page(&snapshot.screen_names.for_reader(language));
    fields.insert("page_text".to_owned(), json!(text));
    fields.insert("severity".to_owned(), json!(notice.severity()));
    match notice.lifetime() {
        Lifetime::Kept | Lifetime::InDetails | Lifetime::Unseen => {
            fields.insert("logged".to_owned(), json!(true))
        }
        Lifetime::UntilDismissed => fields.insert("stays".to_owned(), json!(true)),
        Lifetime::Passing | Lifetime::Standing => None,
    };
    if let Notice::People(PeopleNotice::Knock(.., name)) = notice {
        fields.insert("display_name".to_owned(), json!(name));
    }
    match notice {
        Notice::People(PeopleNotice::Erased(_, ErasedOn::AnotherComputer)) => {
            fields.insert("elsewhere".to_owned(), json!(true))
        }
        Notice::Device(DeviceNotice::Code(code)) => fields.insert("code".to_owned(), json!(code.to_string())),
        Notice::Upkeep(UpkeepNotice::Digits(code)) | Notice::VerifyCode { code, .. } => {
            fields.insert("code".to_owned(), json!(code))
        }
        Notice::Upkeep(UpkeepNotice::Replaced(bytes)) => fields.insert("bytes".to_owned(), json!(bytes)),
        _ => None,
    };
    fields
}

fn about_message(
    snapshot: &Snapshot,
    id: MessageId,
    from: UserName,
    text: &Text,
    language: Language,
) -> PageFields {
    let safe = text.safe();
    let is_mention = Me::new(snapshot.me(), snapshot.names()).is_called(from, text);
    let flags = [("mention", is_mention), ("first_of_view", snapshot.first_of_view.contains(&id))];
    let flags = flags.into_iter().filter(|(_, is_so)| *is_so).map(|(name, _)| (name.to_owned(), json!(true)));
    let mut fields: PageFields = flags.collect();
    if markup::applies_to(text) {
        fields.extend(parts(&safe));
    }
    // The page asks whether to join. A continuation has a question of its own, and the node may have followed it already.
    if let Some(line) = text.invitation()
        && !is_follow_text(safe.as_bytes())
    {
        let about =
            json!({ "name": line.screen_name().worded(&language), "code": line.invitation.to_string() });
        fields.insert("invitation".to_owned(), about);
    }
    fields
}

/// Returns the field `parts` of a text with markup: start, end and styles of each. Positions count UTF-16, as JavaScript does.
fn parts(text: &str) -> Option<(String, Value)> {
    let parts = markup::parts_with(text, markup::Addresses::WithScheme);
    if parts.iter().all(|part| part.styles.is_empty()) {
        return None;
    }
    let (mut bytes, mut units) = (0, 0);
    let mut position = |at: usize| {
        (units, bytes) = (units + text[bytes..at].encode_utf16().count(), at);
        units
    };
    let part = |StyledPart { range, styles }| {
        json!([
            position(range.start),
            position(range.end),
            styles.iter().map(Style::to_string).collect::<Vec<_>>()
        ])
    };
    Some(("parts".to_owned(), parts.into_iter().map(part).collect()))
}

/// Formats an event as `--ui json` does.
fn plain(snapshot: &Snapshot, at: u64, event: &SessionEvent) -> Vec<u8> {
    let mut line = Vec::new();
    if let Err(error) = JsonMode::new(&mut line).show_named(at, event, snapshot.names()) {
        log::error!("internal error: cannot format an event: {error}");
    }
    line
}

/// Adds fields to the object on a line.
fn with_fields(line: Vec<u8>, fields: PageFields) -> Vec<u8> {
    match line.strip_suffix(b"}\n") {
        Some(start) if !fields.is_empty() => [start, b",", &line_of(&fields)[1..]].concat(),
        _ => line,
    }
}

/// Replaces the `choices` on a line, if it has any.
fn with_choices(line: Vec<u8>, choices: &[NoticeChoice]) -> Vec<u8> {
    let Ok(mut event) = serde_json::from_slice::<Value>(&line) else { return line };
    let Some(field) = event.get_mut("choices") else { return line };
    *field = json!(choices);
    line_of(&event)
}

/// Adds fields to each of the `messages` on a line.
fn with_messages(line: Vec<u8>, fields: impl Iterator<Item = PageFields>) -> Vec<u8> {
    let Ok(mut event) = serde_json::from_slice::<Value>(&line) else { return line };
    let messages = event["messages"].as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut);
    messages.zip(fields).for_each(|(message, fields)| message.extend(fields));
    line_of(&event)
}

pub(super) fn line_of(event: &impl Serialize) -> Vec<u8> {
    let mut line = Vec::new();
    if let Err(error) = serde_json::to_writer(&mut line, event) {
        log::error!("internal error: cannot format an event: {error}");
    }
    line.push(b'\n');
    line
}

#[cfg(test)]
mod tests {
    use decury_model::groups::invitation_line::follow_text;
    use decury_model::session::sample;

    use super::*;

    #[test]
    fn the_page_offers_to_join_by_an_invitation_but_not_by_the_key_of_a_continued_group() {
        const CODE: &str =
            "decury:AP77777777777777AECWY33CMJ4QEAABADAAAAQB5A4QAAAHA4DQOBYHA4DQOBYHA4DQOBYHZ3MQ";
        let offers = |text| {
            let message = sample::message("ann", "");
            about_message(
                &Snapshot::default(),
                message.id,
                message.from,
                &Text::plain(text),
                Language::ENGLISH,
            )
            .contains_key("invitation")
        };
        assert_eq!([CODE.into(), follow_text(&CODE.parse().unwrap())].map(offers), [true, false]);
    }
}
