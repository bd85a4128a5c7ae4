//! Replaces characters that could deceive a reader or control a terminal.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

/// What programs put around text for a terminal: colours, the clearing of a line's rest, the usual character set, and links.
const STYLES: &str = r"\x1b\[[0-9;:]*[mK]|\x1b\(B|\x1b\]8;[^\x07\x1b\n]*(\x07|\x1b\\)";

/// Drops the colours from the output of a program. Other escape sequences stay, for [`sanitise`] to make them visible.
pub fn without_styles(text: &str) -> Cow<'_, str> {
    static PATTERN: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(STYLES).ok());
    if text.contains('\x1b')
        && let Some(pattern) = &*PATTERN
    {
        return pattern.replace_all(text, "");
    }
    Cow::Borrowed(text)
}

/// Replaces every unsafe character in `text` by U+FFFD. Tabs are safe.
pub fn sanitise(text: &str) -> Cow<'_, str> {
    // Without an early exit, the compiler checks many bytes at once.
    let is_plain = text.bytes().fold(true, |all, byte| all & matches!(byte, b' '..=b'~' | b'\t'));
    if is_plain || !text.chars().any(is_unsafe) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.chars().map(|c| if is_unsafe(c) { char::REPLACEMENT_CHARACTER } else { c }).collect())
}

/// Whether a character is a control character, a line or paragraph separator, or a bidirectional embedding, override
/// or isolate.
pub(crate) fn is_unsafe(c: char) -> bool {
    let separator_or_bidi = matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    separator_or_bidi || (c.is_control() && c != '\t')
}

/// Whether a character takes no room on a screen: a control character, or one that Unicode lets programs ignore.
pub fn is_invisible(c: char) -> bool {
    let is_format = matches!(c, '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{180b}'..='\u{180f}' | '\u{feff}')
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}');
    let is_filler = matches!(c, '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}');
    let is_selector = matches!(c, '\u{fe00}'..='\u{fe0f}' | '\u{e0000}'..='\u{e0fff}');
    is_format || is_filler || is_selector || (c.is_control() && !c.is_whitespace())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_styles_are_dropped() {
        for (styled, plain) in [
            ("\x1b[1;32mok\x1b[0m", "ok"),
            ("\x1b[01;31m\x1b[Kgrep\x1b[m\x1b[K", "grep"),
            ("\x1b[38:5:9mtput\x1b(B\x1b[m", "tput"),
            ("\x1b]8;;file:///a\x07a\x1b]8;;\x1b\\", "a"),
            ("[32m \x1b[2J \x1b]8;;unfinished", "[32m \x1b[2J \x1b]8;;unfinished"),
        ] {
            assert_eq!(without_styles(styled), plain);
        }
    }

    #[test]
    fn unsafe_characters_become_visible_and_harmless() {
        for (typed, shown) in [
            ("plain", "plain"),
            ("a\tb", "a\tb"),
            ("a\u{1b}[2Jb", "a\u{fffd}[2Jb"),
            ("a\rb\nc\u{7f}", "a\u{fffd}b\u{fffd}c\u{fffd}"),
            ("\u{85}\u{9b}", "\u{fffd}\u{fffd}"),
            ("abc\u{202e}cba", "abc\u{fffd}cba"),
            ("\u{2066}x\u{2069}\u{2028}", "\u{fffd}x\u{fffd}\u{fffd}"),
            ("grüße 👨‍👩‍👧 שלום", "grüße 👨‍👩‍👧 שלום"),
        ] {
            assert_eq!(sanitise(typed), shown);
        }
    }
}
