//! The text messages of the program `decury`, for bots that talk with people.
//!
//! Open the group with the order that it has in the program, which is [`Order::Causal`](crate::Order) unless its founder
//! chose another. The example `bot` answers questions in this way.
//!
//! Plain UTF-8 is a text too, unless it begins with a control character other than white space. So `group.send("hello")` works. [`read`] and the messenger
//! take both forms, in a group and in private. A private message cannot be a reply, and shows as its text alone.
//!
//! ```
//! use decury::chat;
//!
//! let payload = chat::text("hello"); // send this to the group
//! assert_eq!(chat::read(&payload).unwrap().text(), "hello");
//! ```

use std::borrow::Cow;

use crate::base::id::MessageId;

/// A message begins with its kind: a text, or the id of the message that it answers and then a text.
const TEXT: u8 = 0;
const REPLY: u8 = 1;

/// A text that a member has written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Line<'a> {
    /// The text as it was sent. It should be UTF-8, and may contain control characters.
    pub bytes: &'a [u8],
    /// The message that it answers.
    pub reply_to: Option<MessageId>,
}

impl<'a> Line<'a> {
    /// Returns the text. Invalid characters become `\u{fffd}`.
    pub fn text(&self) -> Cow<'a, str> {
        String::from_utf8_lossy(self.bytes)
    }
}

/// Returns the message that shows as this text. It is one byte longer.
pub fn text(text: impl AsRef<[u8]>) -> Vec<u8> {
    [&[TEXT], text.as_ref()].concat()
}

/// Returns the message that shows as this answer to another one. It is 21 bytes longer than the text.
pub fn reply(to: MessageId, text: impl AsRef<[u8]>) -> Vec<u8> {
    [&[REPLY][..], &to.to_bytes(), text.as_ref()].concat()
}

/// Returns the text in a message, or `None` if it is of another kind, such as the offer of a file.
pub fn read(message: &[u8]) -> Option<Line<'_>> {
    match message.split_first()? {
        (&TEXT, bytes) => Some(Line { bytes, reply_to: None }),
        (&REPLY, rest) => {
            let (id, bytes) = rest.split_at_checked(MessageId::BYTES)?;
            Some(Line { bytes, reply_to: MessageId::from_bytes(id) })
        }
        _ => is_plain_text(message).then_some(Line { bytes: message, reply_to: None }),
    }
}

/// The other kinds, also future ones, begin with a control character that is no white space.
fn is_plain_text(message: &[u8]) -> bool {
    let is_kind = |first: char| first.is_control() && !first.is_ascii_whitespace();
    // The first test spares the other kinds a pass over their content.
    let is_ascii_kind = message.first().is_none_or(|&first| first.is_ascii() && is_kind(first.into()));
    !is_ascii_kind && str::from_utf8(message).is_ok_and(|text| !text.starts_with(is_kind))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

    #[test]
    fn plain_utf8_is_a_text_unless_it_begins_with_a_control_character() {
        for plain in ["hello", " two\nlines", "王芳", "{}", "\nhello", "\tindented"] {
            assert_eq!(read(plain.as_bytes()), Some(Line { bytes: plain.as_bytes(), reply_to: None }));
        }
        for other in [&b""[..], b"\x02offer", b"\x1b[31m", b"\x7f", "\u{85}".as_bytes(), b"caf\xe9"] {
            assert_eq!(read(other), None);
        }
    }

    #[test]
    fn whatever_reads_as_a_line_is_what_that_line_encodes_to() {
        let mut rng = Rng::from_seed(1);
        for _ in 0..2_000 {
            let message: Vec<u8> = (0..rng.below(40)).map(|_| rng.below(3) as u8).collect();
            match read(&message) {
                Some(Line { bytes, reply_to: Some(id) }) => assert_eq!(reply(id, bytes), message),
                Some(Line { bytes, reply_to: None }) => assert_eq!(text(bytes), message),
                None => assert!(message.len() <= MessageId::BYTES || message[0] > REPLY),
            }
        }
    }
}
