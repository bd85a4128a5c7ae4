//! Finds the user's name in messages, for the terminal and the page.

use decury::base::id::UserName;
use decury::endpoint::Message;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use super::markup::words::is_latin;
use super::markup::{self, Style};
use crate::model::{Alerts, SessionEvent, Text};

/// Whether another user's message names the user `me`.
pub(super) fn is_mention(me: Option<UserName>, from: UserName, text: &Text) -> bool {
    me.is_some_and(|me| me != from && mentions(&text.safe(), me.as_str()))
}

/// Whether a terminal's bell rings for an event.
pub(super) fn rings(alerts: Alerts, me: Option<UserName>, event: &SessionEvent) -> bool {
    match event {
        SessionEvent::Private { .. } => alerts != Alerts::Off,
        SessionEvent::Message { message: Message { from, caught_up: false, .. }, text, .. } => match alerts {
            Alerts::Off => false,
            Alerts::Mentions => is_mention(me, *from, text),
            Alerts::All => me != Some(*from),
        },
        _ => false,
    }
}

/// Whether a text has this name as a word of its own, outside of links.
///
/// Names are Latin, so a letter of another script begins another word. Many languages put no space there.
pub fn mentions(text: &str, name: &str) -> bool {
    // Input methods type wide Latin letters, and some systems store an accent apart from its letter.
    let folded = |text: &str| match text.is_ascii() {
        true => text.to_ascii_lowercase(),
        false => text.nfkc().flat_map(char::to_lowercase).collect(),
    };
    let has_name = |text: &str| {
        let text = folded(text);
        text.match_indices(name).any(|(at, _)| {
            let (before, after) = (&text[..at], &text[at + name.len()..]);
            // `ann~7f3a91c2` is another user.
            let is_marked = after.strip_prefix('~').is_some_and(|mark| mark.starts_with(is_latin));
            let continues = after.starts_with(is_combining_mark) || is_joined(after.chars()) || is_marked;
            !continues && !is_joined(before.chars().rev())
        })
    };
    let is_meant =
        |part: markup::StyledPart| !part.styles.contains(&Style::Link) && has_name(&text[part.range]);
    folded(text).contains(name) && markup::parts(text).into_iter().any(is_meant)
}

/// Whether these neighbours of a name make it a part of a longer one.
fn is_joined(mut neighbours: impl Iterator<Item = char>) -> bool {
    match neighbours.next() {
        Some('-') => neighbours.next().is_some_and(is_latin),
        next => next.is_some_and(|c| c == '_' || is_latin(c)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_counts_only_as_a_whole_word() {
        for text in ["ann", "Ann, are you there?", "ask @ann!", "anna and ann", "_ann_", "ann- look", "Ann's"]
        {
            assert!(mentions(text, "ann"), "{text}");
        }
        for text in
            ["", "anna", "joann", "ann_2", "mary-ann", "\u{e4}ann", "ann~7f3a91c2", "http://a.org/ann"]
        {
            assert!(!mentions(text, "ann"), "{text}");
        }
    }

    #[test]
    fn a_name_is_found_in_all_scripts() {
        for text in ["annさん、元気?", "你好ann你在吗", "ann님", "สวัสดีannครับ", "תודה ל-ann", "وann", "ＡＮＮ"]
        {
            assert!(mentions(text, "ann"), "{text}");
        }
        for text in ["a\u{308}ann", "ann\u{303}", "ann\u{332}", "année", "ｊｏａｎｎ"] {
            assert!(!mentions(text, "ann"), "{text}");
        }
    }
}
