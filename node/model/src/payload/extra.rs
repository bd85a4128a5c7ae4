//! Contents other than plain text or a file: `{text}\x1d{id} {verb} {version}`.
//! No typed text has that separator.

use bytes::Bytes;
use decury::base::id::MessageId;

use crate::base::short_text::Title;
use crate::messages::amendment::{Amendment, Change, FileTag};
use crate::messages::text::Text;

const SEPARATOR: u8 = 0x1d;
/// The longest part behind the separator.
const TRAILER_MAX: usize = 96;

/// A content other than plain text or a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Extra {
    /// A private text that answers a message.
    Reply(MessageId, Bytes),
    /// A change of another message.
    Amendment(Amendment),
    /// The group's title, or none, with its version.
    Title(u64, Option<Title>),
    /// The group's pinned message is this one from now on, or none. Earlier releases read it as `Void`.
    Pin(Option<MessageId>),
    /// The author leaves the group for good.
    Departure,
    /// What is left of a withdrawn message.
    Withdrawn,
    /// What is left of an amendment that no longer matters, or one that is invalid.
    Void,
}

impl Extra {
    pub fn encode(&self) -> Bytes {
        let tag;
        let (text, id, verb, version): (&[u8], _, _, _) = match self {
            Extra::Reply(to, text) => (text, Some(to), "reply", 0),
            Extra::Amendment(Amendment { target, version, change, file }) => match change {
                Change::React(emoji) => (
                    emoji.as_ref().map_or("", |emoji| emoji.as_str()).as_bytes(),
                    Some(target),
                    "react",
                    *version,
                ),
                Change::Edit(text) => (text, Some(target), "edit", *version),
                Change::Unsend => {
                    tag = file.map(|FileTag(tag)| tag.to_string()).unwrap_or_default();
                    (tag.as_bytes(), Some(target), "unsend", *version)
                }
            },
            Extra::Title(version, title) => {
                (title.as_ref().map_or("", Title::as_str).as_bytes(), None, "title", *version)
            }
            Extra::Withdrawn => (b"", None, "withdrawn", 0),
            Extra::Pin(target) => (b"pin", target.as_ref(), "void", 0),
            Extra::Departure => (b"left", None, "void", 0),
            Extra::Void => (b"", None, "void", 0),
        };
        let id = id.map_or("-".to_owned(), MessageId::to_string);
        [text, &[SEPARATOR], format!("{id} {verb} {version}").as_bytes()].concat().into()
    }

    /// Decodes a content, if it is one of these.
    pub fn decode(bytes: &Bytes) -> Option<Extra> {
        let behind = bytes.iter().rev().take(TRAILER_MAX).position(|&byte| byte == SEPARATOR)?;
        let at = bytes.len() - behind - 1;
        let (text, mut words) = (bytes.slice(..at), str::from_utf8(&bytes[at + 1..]).ok()?.split(' '));
        let (id, verb, version) = (words.next()?.parse().ok(), words.next()?, words.next()?.parse().ok()?);
        let amend = |target, change| Extra::Amendment(Amendment { target, version, change, file: None });
        Some(match (verb, id) {
            ("reply", Some(to)) if !text.is_empty() => Extra::Reply(to, text),
            ("react", Some(id)) => {
                optional(&text).map_or(Extra::Void, |emoji| amend(id, Change::React(emoji)))
            }
            ("edit", Some(id)) if !text.is_empty() => amend(id, Change::Edit(text)),
            ("unsend", Some(target)) => {
                let file = optional(&text).flatten().map(FileTag);
                Extra::Amendment(Amendment { target, version, change: Change::Unsend, file })
            }
            ("title", None) => optional(&text).map_or(Extra::Void, |title| Extra::Title(version, title)),
            ("withdrawn", None) => Extra::Withdrawn,
            ("void", None) if text == "left" => Extra::Departure,
            ("void", target) if text == "pin" => Extra::Pin(target),
            ("void" | "edit", _) => Extra::Void,
            _ => return None,
        })
    }

    /// Returns the text to show. A hidden content gets a description, for receipts and the like.
    pub(super) fn into_text(self) -> Text {
        let about = match self {
            Extra::Reply(to, text) => return Text::plain(text).answering(to),
            Extra::Withdrawn => return Text::withdrawn(),
            Extra::Amendment(Amendment { change: Change::React(_), .. }) => "(a reaction)",
            Extra::Amendment(Amendment { change: Change::Unsend, .. }) => "(a deletion)",
            Extra::Amendment(_) | Extra::Void => "(an edit)",
            Extra::Title(..) => "(a title)",
            Extra::Pin(_) => "(a pin)",
            Extra::Departure => "(a departure)",
        };
        Text::plain(about.into())
    }

    /// Whether this is no line of its conversation.
    pub fn is_hidden(&self) -> bool {
        !matches!(self, Extra::Reply(..) | Extra::Withdrawn)
    }
}

/// Parses a text that may be missing. Returns `None` if it is invalid.
fn optional<T: std::str::FromStr>(text: &[u8]) -> Option<Option<T>> {
    if text.is_empty() { Some(None) } else { str::from_utf8(text).ok()?.parse().ok().map(Some) }
}

#[cfg(test)]
mod tests {
    use decury::base::limits::MESSAGE_MAX;
    use decury::base::rng::Rng;

    use super::*;
    use crate::RESPONSE_MAX;

    fn all() -> Vec<Extra> {
        let target = format!("ffffffffffffffff.{}-{}", u32::MAX, u64::MAX).parse().unwrap();
        let longest = Bytes::from("x".repeat(RESPONSE_MAX));
        let changes =
            [Change::React("👍".parse().ok()), Change::React(None), Change::Edit(longest), Change::Unsend];
        let amendments = changes
            .map(|change| Extra::Amendment(Amendment { target, version: u64::MAX, change, file: None }));
        let of_file = Amendment { target, version: 1, change: Change::Unsend, file: Some(FileTag(u64::MAX)) };
        let others =
            [Extra::Reply(target, "yes".into()), Extra::Title(7, "Camp".parse().ok()), Extra::Title(8, None)];
        amendments
            .into_iter()
            .chain(others)
            .chain([
                Extra::Amendment(of_file),
                Extra::Pin(Some(target)),
                Extra::Pin(None),
                Extra::Withdrawn,
                Extra::Void,
            ])
            .collect()
    }

    #[test]
    fn each_content_survives_and_fits_a_message() {
        for extra in all() {
            assert!(extra.encode().len() <= MESSAGE_MAX);
            assert_eq!(Extra::decode(&extra.encode()), Some(extra));
        }
        assert_eq!(
            ["", "plain", "\x1d", "x\x1d- poll 1"].map(|text| Extra::decode(&text.into())),
            [None, None, None, None]
        );
    }

    #[test]
    fn whatever_decodes_survives_another_round() {
        let (mut rng, all) = (Rng::from_seed(1), all());
        for _ in 0..2_000 {
            let mut bytes = all[rng.below(all.len() as u64) as usize].encode().to_vec();
            let at = bytes.len() - 1 - rng.below(bytes.len().min(120) as u64) as usize;
            bytes[at] = rng.below(128) as u8;
            if let Some(extra) = Extra::decode(&bytes.into()) {
                assert_eq!(Extra::decode(&extra.encode()), Some(extra));
            }
        }
    }
}
