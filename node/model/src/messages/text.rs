//! Text from other users, made safe to show.
//!
//! A control character can move the cursor or forge a line, and a bidirectional override can make a sentence read as
//! a different one. This module replaces both by U+FFFD on the way in, so code that shows text does not have to
//! handle them.

use std::borrow::Cow;

use bytes::Bytes;
use decury::base::id::{MessageId, UserName};
use unicode_segmentation::UnicodeSegmentation as _;

use super::amendment::Change;
use super::file_offer::{FileHash, FileNote, FileOffer, Shape};
use super::rows::Quote;
use crate::base::sanitise::is_unsafe;
use crate::base::short_text::{DisplayName, Emoji};
use crate::groups::invitation_line::InvitationLine;
use crate::messages::preview::Preview;
use crate::{Sentence, sentence};

/// The number of characters in an excerpt.
const EXCERPT_CHARS: usize = 40;
/// The length in bytes after which an excerpt ends sooner. One character can have any number of accents.
const EXCERPT_BYTES: usize = 1_024;

/// A file, with what its offer says about its picture.
type Offered = (FileOffer, Option<Shape>, Option<Preview>);

/// A message's text as it came from the network.
///
/// The bytes are private on purpose, so that [`Text::safe`] is the only way to read the text. Cloning shares the
/// bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text {
    bytes: Bytes,
    reply_to: Option<MessageId>,
    offer: Option<Box<Offered>>,
    revision: Option<Box<Revision>>,
    /// The time of writing by the author's clock, in microseconds since 1970, if it is known.
    pub written_at: Option<u64>,
    /// The author's display name, if there is one to show.
    pub display_name: Option<DisplayName>,
    /// The message that this one answers, once the store has looked for it.
    pub quote: Option<Box<Quote>>,
    /// What the author's program announces, if the author has not written the text.
    pub announcement: Option<Announcement>,
}

/// What a member's program tells the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Announcement {
    /// The member wants the messages in a mailbox.
    Subscribed,
    /// No longer.
    Unsubscribed,
}

impl Announcement {
    /// Returns it as a system line.
    pub fn by(self, user: UserName) -> Sentence {
        match self {
            Announcement::Subscribed => sentence!("{user} also gets these messages while away"),
            Announcement::Unsubscribed => sentence!("{user} no longer gets these messages while away"),
        }
    }
}

/// What has happened to a message since it was written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Revision {
    is_edited: bool,
    is_withdrawn: bool,
    reactions: Vec<(UserName, Emoji)>,
}

impl Text {
    /// Creates a text from arbitrary bytes. The offer of a file becomes a line about the file, and then its caption.
    pub fn new(bytes: Bytes) -> Text {
        let Some((offer, FileNote { reply_to, caption, shape, preview })) = FileOffer::decode(&bytes) else {
            return Text::plain(bytes);
        };
        let mut words = format!("file: {}", offer.title());
        if !caption.is_empty() {
            words += "\n";
            words += &caption;
        }
        Text { offer: Some(Box::new((offer, shape, preview))), reply_to, ..Text::plain(words.into()) }
    }

    /// Creates a text that offers no file, whatever it looks like.
    pub fn plain(bytes: Bytes) -> Text {
        Text { bytes, ..Text::default() }
    }

    pub(crate) fn announcing(announcement: Announcement) -> Text {
        let words = match announcement {
            Announcement::Subscribed => "(also gets these messages while away)",
            Announcement::Unsubscribed => "(no longer gets these messages while away)",
        };
        Text { announcement: Some(announcement), ..Text::plain(words.into()) }
    }

    /// Creates what is left of a withdrawn message.
    pub fn withdrawn() -> Text {
        let revision = Some(Box::new(Revision { is_withdrawn: true, ..Revision::default() }));
        Text { revision, ..Text::plain(Bytes::from_static(b"(deleted)")) }
    }

    /// Returns the text as JSON has it. Programs know a deleted message by another word than people do.
    pub fn for_programs(&self) -> Cow<'_, str> {
        if self.is_withdrawn() { "(withdrawn)".into() } else { self.safe() }
    }

    /// Sets the time of writing.
    pub fn written(self, written_at: Option<u64>) -> Text {
        Text { written_at, ..self }
    }

    /// Applies a change that stands. A reaction replaces the user's former one.
    pub(crate) fn apply(&mut self, by: UserName, change: Change) {
        if let (Change::React(_), Some(revision)) = (&change, &mut self.revision) {
            revision.reactions.retain(|(user, _)| *user != by);
        }
        match change {
            Change::React(None) => {}
            Change::React(Some(emoji)) => self.revision.get_or_insert_default().reactions.push((by, emoji)),
            Change::Edit(text) => {
                (self.bytes, self.revision.get_or_insert_default().is_edited) = (text, true)
            }
            Change::Unsend => *self = Text::withdrawn().written(self.written_at),
        }
    }

    /// Whether the author has changed the text.
    pub fn is_edited(&self) -> bool {
        self.revision.as_ref().is_some_and(|revision| revision.is_edited)
    }

    /// Whether the author has withdrawn the message.
    pub fn is_withdrawn(&self) -> bool {
        self.revision.as_ref().is_some_and(|revision| revision.is_withdrawn)
    }

    /// Returns the reaction of each user who has one.
    pub fn reactions(&self) -> &[(UserName, Emoji)] {
        self.revision.as_ref().map_or(&[], |revision| &revision.reactions)
    }

    /// Returns the file that this message offers, if any.
    pub fn offer(&self) -> Option<&FileOffer> {
        self.offer.as_deref().map(|(offer, ..)| offer)
    }

    /// Returns the shape of that file, if the offer has it.
    pub fn shape(&self) -> Option<Shape> {
        self.offer.as_deref().and_then(|(_, shape, _)| *shape)
    }

    /// Returns the small picture of that file, if the offer has one.
    pub fn picture(&self) -> Option<Preview> {
        self.offer.as_deref().and_then(|(.., preview)| preview.clone())
    }

    /// Returns what the author has written with a file, in a form that is safe to show.
    pub fn caption(&self) -> String {
        if self.offer.is_none() {
            return String::new();
        }
        self.safe().split_once('\n').map(|(_, caption)| caption.to_owned()).unwrap_or_default()
    }

    /// Returns the invitation that this message consists of, if any.
    pub fn invitation(&self) -> Option<InvitationLine> {
        InvitationLine::read(&self.bytes)
    }

    /// Returns the hash of the file that this message offers, if any.
    pub fn file(&self) -> Option<FileHash> {
        self.offer().map(|offer| offer.hash)
    }

    /// Returns the name of the file that this message offers, if any.
    pub fn file_name(&self) -> Option<&str> {
        self.offer().map(|offer| offer.name.as_str())
    }

    /// Makes this text an answer to a message.
    pub fn answering(self, id: MessageId) -> Text {
        Text { reply_to: Some(id), ..self }
    }

    /// Returns the message that this one answers, if any.
    pub fn reply_to(&self) -> Option<MessageId> {
        self.reply_to
    }

    /// Returns the text in a form that is safe to show, with U+FFFD for invalid UTF-8 and unsafe characters.
    ///
    /// It may have several lines. The result is borrowed if nothing had to be replaced.
    pub fn safe(&self) -> Cow<'_, str> {
        // Without an early exit, the compiler checks many bytes at once.
        let is_plain =
            self.bytes.iter().fold(true, |all, byte| all & matches!(byte, b' '..=b'~' | b'\t' | b'\n'));
        if is_plain && let Ok(text) = str::from_utf8(&self.bytes) {
            return Cow::Borrowed(text);
        }
        let safe = |c: char| if is_unsafe(c) && c != '\n' { char::REPLACEMENT_CHARACTER } else { c };
        match String::from_utf8_lossy(&self.bytes) {
            Cow::Borrowed(text) if text.chars().all(|c| safe(c) == c) => Cow::Borrowed(text),
            text => Cow::Owned(text.chars().map(safe).collect()),
        }
    }

    pub fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the beginning of the text in quotation marks, to remind its author of the message.
    pub fn excerpt(&self) -> String {
        let text = self.safe().replace('\n', " ");
        let is_beyond =
            |(count, (at, _)): &(usize, (usize, &str))| *count == EXCERPT_CHARS || *at > EXCERPT_BYTES;
        match text.grapheme_indices(true).enumerate().find(is_beyond) {
            Some((_, (end, _))) => format!("\"{}...\"", text[..end].trim_end()),
            None => format!("\"{text}\""),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_that_are_no_text_are_shown_as_such() {
        let shown = |bytes: &'static [u8]| Text::new(Bytes::from_static(bytes)).safe().into_owned();
        assert_eq!(shown(b"fine"), "fine");
        assert_eq!(shown(b"a\xff\x1bb"), "a\u{fffd}\u{fffd}b");
    }

    #[test]
    fn an_excerpt_is_short() {
        let excerpt = |text: String| Text::new(Bytes::from(text)).excerpt();
        assert_eq!(excerpt("grüße\nund\r".to_owned()), "\"grüße und\u{fffd}\"");
        assert_eq!(excerpt("ü".repeat(41)), format!("\"{}...\"", "ü".repeat(40)));
        assert_eq!(excerpt("u\u{308}".repeat(41)), format!("\"{}...\"", "u\u{308}".repeat(40)));
    }

    #[test]
    fn text_that_is_fine_is_not_copied() {
        let text = Text::new(Bytes::from_static("grüße".as_bytes()));
        assert!(matches!(text.safe(), Cow::Borrowed(_)));
    }
}
