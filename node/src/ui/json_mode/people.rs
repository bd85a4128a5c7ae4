//! The fields that say who has written a message and what has become of it, and the events about people.

use std::borrow::Cow;

use decury::base::id::{GroupName, MessageId, UserName};
use serde::Serialize;
use serde_json::{Value, json};

use super::{display_some, names_of};
use crate::model::{Change, Chat, DisplayName, Emoji, FileHash, SessionEvent, Text};
use crate::ui::qr_code;

/// The fields of a message's content, the same in all events.
#[derive(Serialize)]
pub(super) struct JsonText<'a> {
    text: Cow<'a, str>,
    #[serde(serialize_with = "display_some", skip_serializing_if = "Option::is_none")]
    reply_to: Option<MessageId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<FileHash>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file_name: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    written_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    display_name: Option<&'a DisplayName>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    edited: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unsent: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    reactions: Vec<JsonReaction<'a>>,
}

#[derive(Serialize)]
struct JsonReaction<'a> {
    from: UserName,
    emoji: &'a Emoji,
}

impl<'a> From<&'a Text> for JsonText<'a> {
    fn from(text: &'a Text) -> JsonText<'a> {
        JsonText {
            text: text.safe(),
            reply_to: text.reply_to(),
            file: text.file(),
            file_name: text.file_name(),
            written_at: text.written_at,
            display_name: text.display_name.as_ref(),
            edited: text.is_edited(),
            unsent: text.is_withdrawn(),
            reactions: text
                .reactions()
                .iter()
                .map(|(from, emoji)| JsonReaction { from: *from, emoji })
                .collect(),
        }
    }
}

/// Returns the name of an event about people, the line that it answers, and its own fields.
pub(super) fn fields(event: &SessionEvent) -> (&'static str, Option<u64>, Value) {
    match event {
        SessionEvent::Talking { re, user } => ("current", *re, json!({ "group": null, "with": user })),
        // Programs rely on a `display_name` to be unmistakable.
        SessionEvent::Named { user, name: Some(name) } if name.is_look_alike() => {
            ("name", None, json!({ "user": user, "display_name": null, "look_alike": name.chosen() }))
        }
        SessionEvent::Named { user, name } => ("name", None, json!({ "user": user, "display_name": name })),
        SessionEvent::Titled { group, from, title } => {
            ("topic", None, json!({ "group": group, "from": from, "text": title }))
        }
        SessionEvent::Entrance { re, group, url } => entrance(*re, *group, url.as_deref()),
        SessionEvent::Amended { chat, id, from, change, .. } => {
            let (name, mut fields) = match change {
                Change::React(emoji) => {
                    ("reaction", json!({ "emoji": emoji.as_ref().map_or("", Emoji::as_str) }))
                }
                Change::Edit(text) => ("edited", json!({ "text": Text::plain(text.clone()).safe() })),
                Change::Unsend => ("unsent", json!({})),
            };
            fields["from"] = json!(from);
            (name, None, about(*chat, *id, fields))
        }
        SessionEvent::Read { re, chat, id } => ("read", *re, about(*chat, *id, json!({}))),
        // The page's server takes the only other one.
        _ => ("door", None, json!({})),
    }
}

/// Adds the fields that name a message.
fn about(chat: Chat, id: MessageId, mut fields: Value) -> Value {
    match names_of(chat) {
        (Some(group), _) => fields["group"] = json!(group),
        (None, with) => fields["with"] = json!(with),
    }
    fields["id"] = json!(id.to_string());
    fields
}

fn entrance(
    re: Option<u64>,
    group: Option<GroupName>,
    url: Option<&str>,
) -> (&'static str, Option<u64>, Value) {
    let qr = url.and_then(qr_code::rows);
    match group {
        Some(group) => ("visitors", re, json!({ "group": group, "url": url, "qr": qr })),
        None => ("link", re, json!({ "url": url, "qr": qr })),
    }
}
