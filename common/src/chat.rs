//! The text messages of the program `decury`, for bots that talk with people.
//!
//! Open the group with the order that it has in the program, which is [`Order::Causal`](crate::Order) unless its founder
//! chose another. The example `bot` answers questions in this way.
//!
//! Private messages need none of this: they are plain UTF-8, in `Group::send_to` and `GroupEvent::Direct`.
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
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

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
