//! The front end for programs: formats events as JSON, one object per line.
//!
//! Every object has `event` and `at` (Unix microseconds). An answer also has `re`, the number of the line it answers.

mod people;

use std::borrow::Cow;
use std::io::{self, Write};
use std::net::SocketAddr;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::endpoint::{Cause, HeldMessage, Message, Reached, Spread, VectorClock, ViewInfo};
use decury_tracker::protocol::figures::{Figures, Readable};
use serde::{Serialize, Serializer};

use self::people::JsonText;
use super::{FrontEnd, qr_code};
use crate::model::journal_record::{FoundMessage, HistoryEntry};
use crate::model::{
    Chat, ErrorCode, FaultRule, FileHash, FileReport, FileState, GroupSummary, MemberSummary, Names, Notice,
    SessionEvent, Text, UserSummary,
};

/// The front end for programs.
#[derive(Debug)]
pub struct JsonMode<W>(W);

impl<W: Write> JsonMode<W> {
    /// Creates a front end that writes to `out`.
    pub fn new(out: W) -> JsonMode<W> {
        JsonMode(out)
    }

    /// Shows an event. The sentence of a notice has these names.
    pub fn show_named(&mut self, at: u64, event: &SessionEvent, names: &Names) -> io::Result<()> {
        let again = matches!(
            event,
            SessionEvent::Message { again: true, .. } | SessionEvent::Private { again: true, .. }
        );
        let (event, re, fields) = fields(event, names);
        serde_json::to_writer(&mut self.0, &Object { event, at, re, again, fields })?;
        self.0.write_all(b"\n")
    }
}

impl<W: Write> FrontEnd for JsonMode<W> {
    fn show(&mut self, at: u64, event: &SessionEvent) -> io::Result<()> {
        self.show_named(at, event, &Names::default())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[derive(Serialize)]
struct Object<'a> {
    event: &'static str,
    at: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    re: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    again: bool,
    #[serde(flatten)]
    fields: Fields<'a>,
}

/// The fields of each event, apart from the common ones.
#[derive(Serialize)]
#[serde(untagged)]
enum Fields<'a> {
    Ready {
        user: UserName,
        udp: SocketAddr,
        tracker: Option<SocketAddr>,
        fingerprint: String,
    },
    Joined {
        group: GroupName,
        order: &'static str,
        view: String,
        members: Vec<UserName>,
        open: bool,
    },
    Nearby {
        users: &'a [UserName],
        groups: Vec<JsonGroup>,
    },
    View {
        group: GroupName,
        view: String,
        members: Vec<UserName>,
        joined: &'a [UserName],
        left: &'a [UserName],
        cause: &'static str,
    },
    Left {
        group: GroupName,
    },
    Current {
        group: Option<GroupName>,
    },
    Sent {
        group: GroupName,
        #[serde(serialize_with = "display")]
        id: MessageId,
    },
    SentTo {
        to: UserName,
        #[serde(serialize_with = "display")]
        id: MessageId,
    },
    Private {
        from: UserName,
        to: UserName,
        #[serde(serialize_with = "display")]
        id: MessageId,
        #[serde(flatten)]
        text: JsonText<'a>,
        stored: bool,
    },
    Receipt {
        #[serde(serialize_with = "display")]
        id: MessageId,
        state: &'static str,
        by: UserName,
    },
    Progress {
        group: GroupName,
        #[serde(serialize_with = "display")]
        id: MessageId,
        by: UserName,
        state: &'static str,
    },
    Message {
        group: GroupName,
        from: UserName,
        #[serde(serialize_with = "display")]
        id: MessageId,
        #[serde(flatten)]
        text: JsonText<'a>,
        order: &'static str,
        seq: u64,
        #[serde(serialize_with = "as_map", skip_serializing_if = "VectorClock::is_empty")]
        clock: &'a VectorClock,
        #[serde(skip_serializing_if = "Option::is_none")]
        position: Option<u64>,
        #[serde(skip_serializing_if = "Option::is_none")]
        uniform: Option<bool>,
        caught_up: bool,
        #[serde(skip_serializing_if = "is_true")]
        proven: bool,
    },
    People(serde_json::Value),
    File(JsonFile<'a>),
    Files {
        files: Vec<JsonFile<'a>>,
    },
    Groups {
        groups: Vec<JsonGroup>,
    },
    Users {
        users: Vec<JsonUser>,
        #[serde(skip_serializing_if = "Option::is_none")]
        more_after: Option<UserName>,
    },
    Members {
        group: GroupName,
        members: Vec<JsonMember>,
    },
    Held {
        group: GroupName,
        waiting: Vec<JsonHeld>,
    },
    Info {
        #[serde(serialize_with = "display")]
        id: MessageId,
        members: Vec<JsonSpread>,
    },
    History {
        #[serde(skip_serializing_if = "Option::is_none")]
        group: Option<GroupName>,
        #[serde(skip_serializing_if = "Option::is_none")]
        with: Option<UserName>,
        messages: Vec<JsonPast<'a>>,
    },
    Found {
        messages: Vec<JsonFound<'a>>,
    },
    Invite {
        text: &'a str,
        /// The rows of its QR code, in which `#` is a dark square.
        qr: Option<Vec<String>>,
    },
    Figures(Readable<'a>),
    Bye {
        #[serde(flatten)]
        figures: Readable<'a>,
        #[serde(skip_serializing_if = "Option::is_none")]
        why: Option<&'a str>,
    },
    Fault {
        rules: Vec<String>,
    },
    Help {
        command: Option<&'static str>,
        text: &'a str,
    },
    Notice {
        kind: &'static str,
        #[serde(skip_serializing_if = "Option::is_none")]
        group: Option<GroupName>,
        #[serde(skip_serializing_if = "Option::is_none")]
        user: Option<UserName>,
        #[serde(skip_serializing_if = "Option::is_none")]
        count: Option<u32>,
        text: String,
    },
    Error {
        code: &'static str,
        #[serde(serialize_with = "display_some", skip_serializing_if = "Option::is_none")]
        id: Option<MessageId>,
        text: &'a str,
    },
}

#[derive(Serialize)]
struct JsonFile<'a> {
    number: u32,
    from: UserName,
    to: String,
    name: &'a str,
    hash: FileHash,
    bytes: u64,
    done: u64,
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes_per_s: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    by: Option<UserName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    path: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<&'a str>,
}

#[derive(Serialize)]
struct JsonGroup {
    name: GroupName,
    order: &'static str,
    members: usize,
    limit: usize,
    open: bool,
}

#[derive(Serialize)]
struct JsonUser {
    name: UserName,
    online: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_seen: Option<u64>,
}

#[derive(Serialize)]
struct JsonMember {
    name: UserName,
    reached: Cow<'static, str>,
    rtt_us: Option<u128>,
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    verified: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    host: Option<UserName>,
}

#[derive(Serialize)]
struct JsonHeld {
    #[serde(serialize_with = "display")]
    id: MessageId,
    from: UserName,
    #[serde(rename = "for")]
    waits_for: String,
}

#[derive(Serialize)]
struct JsonSpread {
    name: UserName,
    state: &'static str,
}

#[derive(Serialize)]
struct JsonPast<'a> {
    #[serde(serialize_with = "display")]
    id: MessageId,
    from: UserName,
    #[serde(flatten)]
    text: JsonText<'a>,
    at: u64,
    caught_up: bool,
    #[serde(serialize_with = "as_map", skip_serializing_if = "VectorClock::is_empty")]
    clock: &'a VectorClock,
    #[serde(skip_serializing_if = "is_true")]
    proven: bool,
}

#[derive(Serialize)]
struct JsonFound<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<GroupName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    with: Option<UserName>,
    #[serde(flatten)]
    message: JsonPast<'a>,
}

/// Whether a field is left out, because it says what is usual.
fn is_true(value: &bool) -> bool {
    *value
}

fn display<S: Serializer>(value: &MessageId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

fn display_some<S: Serializer>(value: &Option<MessageId>, serializer: S) -> Result<S::Ok, S::Error> {
    value.map(|id| id.to_string()).serialize(serializer)
}

fn as_map<S: Serializer>(clock: &VectorClock, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(clock.iter())
}

/// Returns an event's name, the line it answers, and its own fields.
fn fields<'a>(event: &'a SessionEvent, names: &Names) -> (&'static str, Option<u64>, Fields<'a>) {
    match event {
        &SessionEvent::Ready { user, udp, tracker, key } => {
            ("ready", None, Fields::Ready { user, udp, tracker, fingerprint: key.to_string() })
        }
        SessionEvent::Joined { re, group, view, is_open, .. } => {
            ("joined", *re, joined(*group, view, *is_open))
        }
        SessionEvent::Nearby { users, groups } => ("nearby", None, nearby(users, groups)),
        SessionEvent::View { group, view, joined, left, cause } => {
            ("view", None, changed(*group, view, joined, left, *cause))
        }
        SessionEvent::Left { re, group } => ("left", *re, Fields::Left { group: *group }),
        SessionEvent::Current { re, group } => ("current", *re, Fields::Current { group: *group }),
        SessionEvent::Sent { re, group, id } => ("sent", *re, Fields::Sent { group: *group, id: *id }),
        SessionEvent::PrivateSent { re, to, id } => ("sent", *re, Fields::SentTo { to: *to, id: *id }),
        SessionEvent::Private { from, to, id, text, stored, .. } => (
            "private",
            None,
            Fields::Private { from: *from, to: *to, id: *id, text: text.into(), stored: *stored },
        ),
        SessionEvent::Stored { id, to, .. } => ("receipt", None, receipt(*id, "stored", *to)),
        SessionEvent::Receipt { id, by, .. } => ("receipt", None, receipt(*id, "delivered", *by)),
        SessionEvent::Message { message, order, text, .. } => {
            ("message", None, delivered(message, *order, text))
        }
        SessionEvent::Talking { .. }
        | SessionEvent::Read { .. }
        | SessionEvent::Amended { .. }
        | SessionEvent::Named { .. }
        | SessionEvent::Titled { .. }
        | SessionEvent::Door { .. }
        | SessionEvent::Entrance { .. } => {
            let (name, re, fields) = people::fields(event);
            (name, re, Fields::People(fields))
        }
        SessionEvent::File { re, file: report } => ("file", *re, Fields::File(file(report))),
        SessionEvent::Files { re, files } => ("files", *re, all_files(files)),
        SessionEvent::Groups { re, groups } => ("groups", *re, all_groups(groups)),
        SessionEvent::Users { re, users, more_after } => ("users", *re, found_users(users, *more_after)),
        SessionEvent::Members { re, group, members } => ("members", *re, group_members(*group, members)),
        SessionEvent::Held { re, group, waiting } => ("held", *re, held(*group, waiting)),
        SessionEvent::Info { re, id, members } => ("info", *re, info(*id, members)),
        &SessionEvent::Progress { group, id, by, state } => {
            ("progress", None, progress(group, id, by, state))
        }
        SessionEvent::Invite { re, text, .. } => ("invite", *re, invitation(text)),
        SessionEvent::History { re, chat, messages } => ("history", *re, history(*chat, messages)),
        SessionEvent::Found { re, messages } => ("history", *re, found(messages)),
        SessionEvent::Faults { re, rules } => ("fault", *re, faults(rules)),
        SessionEvent::Help { re, topic, text } => ("help", *re, Fields::Help { command: *topic, text }),
        SessionEvent::Notice { re, notice } => ("notice", *re, notified(notice, names)),
        SessionEvent::Error { re, code, id, text } => ("error", *re, error(*code, *id, text)),
        SessionEvent::Refused { code, text } => ("error", None, error(*code, None, text)),
        SessionEvent::Figures { re, figures } => ("stats", *re, Fields::Figures((&**figures).into())),
        SessionEvent::Bye { figures, why } => ("bye", None, bye(figures, why.as_deref())),
    }
}

fn delivered<'a>(message: &'a Message, order: decury::order::Order, text: &'a Text) -> Fields<'a> {
    let Message { group, from, id, ref clock, position, uniform, caught_up, proven, .. } = *message;
    Fields::Message {
        group,
        from,
        id,
        text: text.into(),
        order: order.as_str(),
        seq: id.count,
        clock,
        position,
        uniform,
        caught_up,
        proven,
    }
}

fn progress(group: GroupName, id: MessageId, by: UserName, state: Spread) -> Fields<'static> {
    Fields::Progress { group, id, by, state: spread_name(state) }
}

fn faults(rules: &[FaultRule]) -> Fields<'static> {
    Fields::Fault { rules: rules.iter().map(FaultRule::to_string).collect() }
}

fn invitation(text: &str) -> Fields<'_> {
    Fields::Invite { text, qr: qr_code::rows(text) }
}

fn notified(notice: &Notice, names: &Names) -> Fields<'static> {
    let (kind, group, user) = (notice.kind(), notice.group(), notice.user());
    Fields::Notice { kind, group, user, count: notice.count(), text: notice.worded(names) }
}

fn error(code: ErrorCode, id: Option<MessageId>, text: &str) -> Fields<'_> {
    Fields::Error { code: code.as_str(), id, text }
}

fn all_files(files: &[FileReport]) -> Fields<'_> {
    Fields::Files { files: files.iter().map(file).collect() }
}

fn file(report: &FileReport) -> JsonFile<'_> {
    let to = match report.to {
        Chat::Group(group) => format!("#{group}"),
        Chat::User(user) => user.to_string(),
    };
    let state = match report.state {
        FileState::Offered => "offered",
        FileState::Running => "running",
        FileState::Complete => "complete",
        FileState::Cancelled => "cancelled",
        FileState::Failed => "failed",
    };
    JsonFile {
        number: report.number,
        from: report.from,
        to,
        name: &report.offer.name,
        hash: report.offer.hash,
        bytes: report.offer.bytes,
        done: report.done,
        state,
        bytes_per_s: report.bytes_per_s,
        by: report.by,
        path: report.path.as_ref().map(|path| path.to_string_lossy()),
        why: report.why.as_deref(),
    }
}

fn all_groups(groups: &[GroupSummary]) -> Fields<'static> {
    Fields::Groups { groups: groups.iter().map(group).collect() }
}

fn found_users(users: &[UserSummary], more_after: Option<UserName>) -> Fields<'static> {
    Fields::Users { users: users.iter().map(user).collect(), more_after }
}

fn group_members(group: GroupName, members: &[MemberSummary]) -> Fields<'static> {
    Fields::Members { group, members: members.iter().map(member).collect() }
}

fn receipt(id: MessageId, state: &'static str, by: UserName) -> Fields<'static> {
    Fields::Receipt { id, state, by }
}

fn user(user: &UserSummary) -> JsonUser {
    JsonUser { name: user.name, online: user.is_online, last_seen: user.seen_us }
}

/// Returns the fields `group` and `with`, one of which names a conversation.
fn names_of(chat: Chat) -> (Option<GroupName>, Option<UserName>) {
    match chat {
        Chat::Group(group) => (Some(group), None),
        Chat::User(user) => (None, Some(user)),
    }
}

fn found(messages: &[FoundMessage]) -> Fields<'_> {
    let messages = messages.iter().map(|FoundMessage { chat, message }| {
        let (group, with) = names_of(*chat);
        JsonFound { group, with, message: remembered(message) }
    });
    Fields::Found { messages: messages.collect() }
}

fn history(chat: Chat, messages: &[HistoryEntry]) -> Fields<'_> {
    let (group, with) = names_of(chat);
    Fields::History { group, with, messages: messages.iter().map(remembered).collect() }
}

fn bye<'a>(figures: &'a Figures, why: Option<&'a str>) -> Fields<'a> {
    Fields::Bye { figures: figures.into(), why }
}

fn nearby<'a>(users: &'a [UserName], groups: &[GroupSummary]) -> Fields<'a> {
    Fields::Nearby { users, groups: groups.iter().map(group).collect() }
}

fn joined(group: GroupName, view: &ViewInfo, open: bool) -> Fields<'_> {
    Fields::Joined {
        group,
        order: view.order.as_str(),
        view: view.id.to_string(),
        members: names(view),
        open,
    }
}

fn changed<'a>(
    group: GroupName,
    view: &ViewInfo,
    joined: &'a [UserName],
    left: &'a [UserName],
    cause: Cause,
) -> Fields<'a> {
    let cause = match cause {
        Cause::Merge => "merge",
        Cause::Suspected => "suspected",
        Cause::Leave => "leave",
        Cause::Join => "join",
    };
    Fields::View { group, view: view.id.to_string(), members: names(view), joined, left, cause }
}

fn names(view: &ViewInfo) -> Vec<UserName> {
    view.names().collect()
}

fn held(group: GroupName, all: &[HeldMessage]) -> Fields<'static> {
    Fields::Held { group, waiting: all.iter().map(waiting).collect() }
}

fn waiting(held: &HeldMessage) -> JsonHeld {
    JsonHeld { id: held.id, from: held.from, waits_for: held.waits_for.to_string() }
}

fn info(id: MessageId, members: &[(UserName, Spread)]) -> Fields<'static> {
    Fields::Info { id, members: members.iter().map(spread).collect() }
}

fn spread(&(name, spread): &(UserName, Spread)) -> JsonSpread {
    JsonSpread { name, state: spread_name(spread) }
}

fn spread_name(spread: Spread) -> &'static str {
    match spread {
        Spread::Sent => "sent",
        Spread::Stored => "stored",
        Spread::Held => "held",
        Spread::Delivered => "delivered",
    }
}

fn remembered(past: &HistoryEntry) -> JsonPast<'_> {
    let &HistoryEntry { id, from, at, caught_up, ref clock, proven, ref text } = past;
    JsonPast { id, from, text: text.into(), at, caught_up, clock, proven }
}

fn group(group: &GroupSummary) -> JsonGroup {
    let &GroupSummary { name, order, members, limit, is_open: open } = group;
    JsonGroup { name, order: order.as_str(), members, limit, open }
}

fn member(member: &MemberSummary) -> JsonMember {
    let reached = match member.reached {
        Reached::Me => Cow::Borrowed("self"),
        Reached::Direct => Cow::Borrowed("direct"),
        Reached::Via(relay) => Cow::Owned(format!("via {relay}")),
        Reached::Relay => Cow::Borrowed("relay"),
        Reached::No => Cow::Borrowed("no"),
    };
    let why = member.obstacle.map(|obstacle| obstacle.to_string());
    let (rtt_us, verified) = (member.rtt.map(|rtt| rtt.as_micros()), member.is_verified);
    JsonMember { name: member.name, reached, rtt_us, why, verified, host: member.host }
}

#[cfg(test)]
mod tests;
