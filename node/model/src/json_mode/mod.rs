//! The front end for programs: formats events as JSON, one object per line.
//!
//! Every object has `event` and `at` (Unix microseconds). An answer also has `re`, the number of the line it answers.

mod object;

use std::io::{self, Write};

use decury::base::id::UserName;
use decury::base::recent::Recent;
use decury::endpoint::{Cause, Reached, VectorClock};
use decury_tracker::protocol::figures::Readable;
use serde_json::Value::Null;

use self::object::Object;
use crate::FrontEnd;
use crate::base::qr_code;
use crate::messages::rows::Receipt;
use crate::records::journal_record::{HistoryEntry, KNOWN_USERS_MAX};
use crate::{
    Arrival, Change, Chat, DeviceNotice, Emoji, FaultRule, FileReport, GroupSummary, MemberSummary, Names,
    Notice, Origin, SessionEvent, Text,
};

/// The front end for programs.
#[derive(Debug)]
pub struct JsonMode<W> {
    out: W,
    /// The users whose keys have been reported, and about whom no screen has asked yet.
    sighted: Recent<UserName, ()>,
}

impl<W: Write> JsonMode<W> {
    /// Creates a front end that writes to `out`.
    pub fn new(out: W) -> JsonMode<W> {
        JsonMode { out, sighted: Recent::new(KNOWN_USERS_MAX) }
    }

    /// Shows a message as `decury tail` does: with the fields that it has in `history`, and its conversation.
    pub fn show_stored(&mut self, chat: Chat, message: &HistoryEntry) -> io::Result<()> {
        Object::line(&mut self.out, |object| {
            object.field("event", if chat.group().is_some() { "message" } else { "private" });
            object.optional("group", chat.group()).optional("with", chat.user());
            past(object, message);
        })
    }

    /// Shows an event. The sentence of a notice has these names.
    pub fn show_named(&mut self, at: u64, event: &SessionEvent, names: &Names) -> io::Result<()> {
        Object::line(&mut self.out, |object| {
            object.field("event", kind(event)).field("at", at).optional("re", event.re());
            fields(object, event, names);
        })
    }
}

impl<W: Write> FrontEnd for JsonMode<W> {
    fn show(&mut self, at: u64, event: &SessionEvent) -> io::Result<()> {
        match *event {
            SessionEvent::Notice { re: None, notice: Notice::KeySighted { user, .. } } => {
                self.sighted.insert(user, ());
            }
            // Both have the same form, and a program gets only the first.
            SessionEvent::Notice { re: None, notice: Notice::KeyChanged { user, .. } }
                if self.sighted.remove(&user).is_some() =>
            {
                return Ok(());
            }
            SessionEvent::Over(_) | SessionEvent::Copies(_) | SessionEvent::Bell => return Ok(()),
            // A program has this from `ready`, or from an error.
            SessionEvent::Notice { notice: Notice::NoTracker { .. }, .. } => return Ok(()),
            _ => {}
        }
        self.show_named(at, event, &Names::default())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

fn kind(event: &SessionEvent) -> &'static str {
    match event {
        SessionEvent::Talking { .. } => "current",
        SessionEvent::PrivateSent { .. } => "sent",
        SessionEvent::Stored { .. } => "receipt",
        SessionEvent::Message(arrival) if arrival.origin.is_synced() => "backfill",
        SessionEvent::Message(arrival) if arrival.is_private() => "private",
        SessionEvent::Amended { change: Change::React(_), .. } => "reaction",
        SessionEvent::Amended { change: Change::Edit(_), .. } => "edited",
        SessionEvent::Amended { change: Change::Unsend, .. } => "unsent",
        SessionEvent::Named { .. } => "name",
        SessionEvent::Titled { .. } => "topic",
        SessionEvent::Entrance { group: Some(_), .. } => "visitors",
        SessionEvent::Entrance { group: None, .. } => "link",
        SessionEvent::PersonalCode { .. } => "personal_code",
        SessionEvent::Found { .. } => "history",
        SessionEvent::Faults { .. } => "fault",
        SessionEvent::Refused { .. } => "error",
        SessionEvent::Figures { .. } => "stats",
        // All others have the name of their variant.
        _ => event.into(),
    }
}

/// Adds the fields of an event, apart from the common ones.
fn fields(object: &mut Object<impl Write>, event: &SessionEvent, names: &Names) {
    match event {
        SessionEvent::Ready { user, udp, tracker, key } => {
            object.field("user", user).field("udp", udp).field("tracker", tracker).string("fingerprint", key);
        }
        SessionEvent::Joined { group, view, is_open, .. } => {
            object.field("group", group).field("order", view.order.as_str()).string("view", view.id);
            object.field("members", Vec::from_iter(view.names())).field("open", is_open);
        }
        SessionEvent::Nearby { users, groups } => object.field("users", users).list("groups", groups, group),
        SessionEvent::View { group, view, joined, left, cause, .. } => {
            let cause = match cause {
                Cause::Merge => "merge",
                Cause::Suspected => "suspected",
                Cause::Leave => "leave",
                Cause::Join => "join",
            };
            object.field("group", group).string("view", view.id);
            object.field("members", Vec::from_iter(view.names()));
            object.field("joined", joined).field("left", left).field("cause", cause);
        }
        SessionEvent::Left { group, .. } => _ = object.field("group", group),
        SessionEvent::Current { group, .. } => _ = object.field("group", group),
        SessionEvent::Talking { user, .. } => _ = object.field("group", Null).field("with", user),
        SessionEvent::Sent { group, id, .. } => _ = object.field("group", group).id(id),
        SessionEvent::PrivateSent { to, id, .. } => _ = object.field("to", to).id(id),
        SessionEvent::Stored { id, to, carrier, .. } => {
            object.id(id).field("state", "stored").field("by", to).optional("carrier", *carrier);
        }
        SessionEvent::Receipt { id, by, .. } => {
            object.id(id).field("state", "delivered").field("by", by);
        }
        SessionEvent::Message(arrival) => message(object, arrival),
        SessionEvent::Read { chat, id, .. } => {
            object.optional("group", chat.group()).id(id).optional("with", chat.user());
        }
        SessionEvent::Amended { chat, id, from, change, .. } => {
            if let Change::React(emoji) = change {
                object.field("emoji", emoji.as_ref().map_or("", Emoji::as_str));
            }
            object.field("from", from).optional("group", chat.group()).id(id);
            if let Change::Edit(text) = change {
                object.field("text", Text::plain(text.clone()).safe());
            }
            object.optional("with", chat.user());
        }
        // Programs rely on a `display_name` to be unmistakable.
        SessionEvent::Named { user, name: Some(name) } if name.is_look_alike() => {
            object.field("display_name", Null).field("look_alike", name.chosen()).field("user", user);
        }
        SessionEvent::Named { user, name } => _ = object.field("display_name", name).field("user", user),
        SessionEvent::Titled { group, from, title } => {
            object.field("from", from).field("group", group).field("text", title);
        }
        SessionEvent::Pinned { group, from, message } => {
            let id = message.as_ref().map(|(id, _)| id.to_string());
            object.field("from", from).field("group", group).field("id", id);
        }
        // No program gets these as they are.
        SessionEvent::Bell
        | SessionEvent::Door { .. }
        | SessionEvent::Upkeep { .. }
        | SessionEvent::Over(_)
        | SessionEvent::Copies(_) => {}
        SessionEvent::Entrance { group, url, .. } => {
            object.optional("group", *group);
            object.field("qr", url.as_deref().and_then(qr_code::rows)).field("url", url);
        }
        SessionEvent::PersonalCode { user, url, .. } => {
            object.field("user", user).field("qr", qr_code::rows(url)).field("url", url);
        }
        SessionEvent::File { file: report, .. } => file(object, report),
        SessionEvent::Files { files, .. } => object.list("files", files, file),
        SessionEvent::Groups { groups, .. } => object.list("groups", groups, group),
        SessionEvent::Users { users, more_after, .. } => {
            object.list("users", users, |object, user| {
                object.field("name", user.name).field("online", user.is_online);
                object.optional("last_seen", user.seen_us).optional("page_closed_at", user.page_closed_at);
            });
            object.optional("more_after", *more_after);
        }
        SessionEvent::Members { group, members, away, .. } => {
            object.field("group", group).list("members", members, member);
            object.list("away", away, |object, away| {
                object.field("name", away.name).field("last_seen", away.last_seen);
            });
        }
        SessionEvent::Held { group, waiting, state, .. } => {
            object.field("group", group).list("waiting", waiting, |object, held| {
                object.id(&held.id).field("from", held.from).string("for", held.waits_for);
                if let Some(queued) = state.queue.iter().find(|queued| queued.id == held.id) {
                    clock(object, &queued.clock);
                    object.optional("proposed", queued.proposed.map(|priority| priority.to_string()));
                    object.optional("agreed", queued.agreed.map(|priority| priority.to_string()));
                }
            });
            clock(object, &state.clock);
        }
        SessionEvent::Info { id, members, at_host, reactions, .. } => {
            object.id(id).list("members", members, |object, &(name, receipt)| {
                object.field("name", name).field("state", receipt);
                object.flag("at_host", at_host.contains(&name));
                object.optional("emoji", reactions.get(&name).and_then(Option::as_ref).map(Emoji::as_str));
            });
        }
        SessionEvent::Progress { group, id, by, state } => {
            object.field("group", group).id(id);
            object.field("by", by).field("state", Receipt::from(*state));
        }
        SessionEvent::Invite { text, .. } => _ = object.field("text", text).field("qr", qr_code::rows(text)),
        SessionEvent::History { chat, messages, .. } => {
            object.optional("group", chat.group()).optional("with", chat.user());
            object.list("messages", messages, past);
        }
        SessionEvent::Found { messages, has_more, .. } => {
            object.list("messages", messages, |object, found| {
                object.optional("group", found.chat.group()).optional("with", found.chat.user());
                past(object, &found.message);
            });
            object.flag("more", *has_more);
        }
        SessionEvent::Faults { rules, .. } => {
            object.field("rules", Vec::from_iter(rules.iter().map(FaultRule::to_string)));
        }
        SessionEvent::Help { topic, text, .. } => _ = object.field("command", topic).field("text", text),
        SessionEvent::Notice { notice, .. } => {
            object.field("kind", notice.kind());
            object.optional("group", notice.group()).optional("user", notice.user());
            if let Notice::Device(DeviceNotice::Code(code)) = notice {
                object.field("code", code.to_string());
            }
            object.optional("count", notice.count()).field("text", notice.sentence().worded(names));
            let choices = notice.choices(names);
            object.optional("choices", (!choices.is_empty()).then_some(choices));
        }
        SessionEvent::Error { code, id, text, .. } => {
            object.field("code", code);
            object.optional("id", id.map(|id| id.to_string())).field("text", text.worded(names));
        }
        SessionEvent::Refused { code, text } => _ = object.field("code", code).field("text", text),
        SessionEvent::Figures { figures, traffic, .. } => {
            object.flatten(Readable::from(&**figures));
            object.field("bytes_sent", traffic.bytes_sent).field("bytes_received", traffic.bytes_received);
        }
        SessionEvent::Bye { figures, why } => {
            object.flatten(Readable::from(&**figures)).optional("why", why.as_ref());
        }
    }
}

fn message(object: &mut Object<impl Write>, arrival: &Arrival) {
    let &Arrival { chat, to, order, ref message, origin, again, is_from_stranger } = arrival;
    let with = chat.user().filter(|_| origin.is_synced());
    object.flag("again", again).optional("group", chat.group()).optional("with", with);
    object.field("from", message.from).optional("to", to).id(&message.id);
    content(object, &message.text);
    if arrival.is_private() {
        object.field("stored", origin == Origin::Stored).flag("stranger", is_from_stranger);
        return;
    }
    object
        .optional("order", order.map(|order| order.as_str()))
        .optional("seq", order.map(|_| message.id.count));
    clock(object, &message.clock);
    object.optional("position", origin.delivery().position).optional("uniform", origin.delivery().uniform);
    object.field("caught_up", origin.is_caught_up()).optional("proven", (!message.proven).then_some(false));
}

/// Adds the fields of a message's content, which are the same in all events.
fn content(object: &mut Object<impl Write>, text: &Text) {
    object.text(&text.for_programs()).optional("reply_to", text.reply_to().map(|id| id.to_string()));
    object.optional("file", text.file()).optional("file_name", text.file_name());
    object.optional("caption", Some(text.caption()).filter(|caption| !caption.is_empty()));
    object.optional("written_at", text.written_at).optional("display_name", text.display_name.as_ref());
    object.flag("edited", text.is_edited()).flag("unsent", text.is_withdrawn());
    if !text.reactions().is_empty() {
        object.list("reactions", text.reactions(), |object, (from, emoji)| {
            object.field("from", from).field("emoji", emoji);
        });
    }
}

fn clock(object: &mut Object<impl Write>, clock: &VectorClock) {
    if !clock.is_empty() {
        object.counts("clock", clock.iter());
    }
}

fn past(object: &mut Object<impl Write>, entry: &HistoryEntry) {
    object.id(&entry.id).field("from", entry.from);
    content(object, &entry.text);
    object.field("at", entry.at).field("caught_up", entry.caught_up);
    clock(object, &entry.clock);
    object.optional("proven", (!entry.proven).then_some(false));
}

fn file(object: &mut Object<impl Write>, file: &FileReport) {
    let to = match file.to {
        Chat::Group(group) => format!("#{group}"),
        Chat::User(user) => user.to_string(),
    };
    object.field("number", file.number).field("from", file.from).field("to", to);
    object.field("name", &file.offer.name).field("hash", file.offer.hash).field("bytes", file.offer.bytes);
    object.field("done", file.done).field("state", file.state);
    object.optional("bytes_per_s", file.bytes_per_s).optional("by", file.by);
    object.optional("path", file.path.as_ref().map(|path| path.to_string_lossy()));
    object.optional("why", file.why.as_ref()).optional("waits_for", file.waits_for());
    object.optional("follows", file.follows);
}

fn group(object: &mut Object<impl Write>, group: &GroupSummary) {
    object.field("name", group.name).field("order", group.order.as_str());
    object.field("members", group.members).field("limit", group.limit).field("open", group.is_open);
    object.optional("waiting", Some(group.waiting).filter(|&count| count > 0));
}

fn member(object: &mut Object<impl Write>, member: &MemberSummary) {
    let reached = match member.reached {
        Reached::Me => "self",
        Reached::Direct => "direct",
        Reached::Via(relay) => &format!("via {relay}"),
        Reached::Relay => "relay",
        Reached::No => "no",
    };
    object.field("name", member.name).field("reached", reached);
    object.field("rtt_us", member.rtt.map(|rtt| rtt.as_micros()));
    object.optional("loss_percent", member.loss);
    object.optional("why", member.obstacle.map(|obstacle| obstacle.to_string()));
    object
        .flag("multicast", member.has_multicast)
        .flag("copies", member.has_copies)
        .flag("verified", member.is_verified)
        .optional("host", member.host)
        .optional("page_closed_at", member.page_closed_at);
}

#[cfg(test)]
mod tests;
