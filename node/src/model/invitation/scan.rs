//! Finds base32 codes in text that mail and chat programs have quoted, wrapped or hyphenated.

use std::ops::Range;

/// The number of pieces into which a code may be broken.
const PIECES_MAX: usize = 24;
/// The length of a first piece that may be a code although it has no prefix. A double click selects no prefix.
const UNPREFIXED_MIN: usize = 16;
/// The prefix's colon as it is, in a link, and as East Asian keyboards write it.
const COLONS: [&str; 4] = [":", "%3A", "%3a", "\u{ff1a}"];

/// A position in a text.
pub(super) struct Scanner<'a> {
    text: &'a str,
    at: usize,
    /// The prefix without its colon.
    scheme: &'static str,
    code_max: usize,
}

impl<'a> Scanner<'a> {
    pub(super) fn new(text: &'a str, prefix: &'static str, code_max: usize) -> Scanner<'a> {
        Scanner { text, at: 0, scheme: prefix.trim_end_matches(':'), code_max }
    }

    /// Returns the range of each code with what `decode` makes of its capitals.
    ///
    /// A prefix that no valid code follows is returned with `None`, and with the piece that seems to belong to it.
    pub(super) fn find<T>(
        mut self,
        decode: impl Fn(&[u8]) -> Option<T>,
    ) -> impl Iterator<Item = (Range<usize>, Option<T>)> {
        std::iter::from_fn(move || {
            loop {
                let word = self.word(self.at)?;
                self.at = word.end;
                let prefix = self.prefix(&word);
                if prefix.is_none() && !self.begins_code(&word) {
                    continue;
                }
                let lead = prefix.clone().unwrap_or(word.start..word.start);
                if let Some((end, code)) = self.code(lead.end, &decode) {
                    self.at = end;
                    return Some((lead.start..end, Some(code)));
                }
                if prefix.is_some() {
                    let piece =
                        self.word(lead.end).filter(|next| next.start == lead.end || self.begins_code(next));
                    return Some((lead.start..piece.map_or(lead.end, |piece| piece.end), None));
                }
            }
        })
    }

    /// Returns the next run of ASCII letters and digits.
    fn word(&self, from: usize) -> Option<Range<usize>> {
        let bytes = self.text.as_bytes();
        let start = from + bytes[from..].iter().position(u8::is_ascii_alphanumeric)?;
        Some(start..start + bytes[start..].iter().take_while(|byte| byte.is_ascii_alphanumeric()).count())
    }

    /// Returns the prefix with its colon, if the word ends with it.
    fn prefix(&self, word: &Range<usize>) -> Option<Range<usize>> {
        let start = word.start + word.len().checked_sub(self.scheme.len())?;
        let colon = COLONS.iter().find(|colon| self.text[word.end..].starts_with(**colon))?;
        self.text[start..word.end].eq_ignore_ascii_case(self.scheme).then_some(start..word.end + colon.len())
    }

    /// Whether a word is long, and begins as base32 of the byte 2 or 3 does, which is the version.
    fn begins_code(&self, word: &Range<usize>) -> bool {
        let bytes = &self.text.as_bytes()[word.clone()];
        bytes.len() >= UNPREFIXED_MIN && matches!(bytes, [b'A' | b'a', b'I'..=b'P' | b'i'..=b'p', ..])
    }

    /// Joins the words from this position on until they are a code. Returns its end too.
    fn code<T>(&self, mut at: usize, decode: impl Fn(&[u8]) -> Option<T>) -> Option<(usize, T)> {
        let mut code = Vec::new();
        for _ in 0..PIECES_MAX {
            let piece = self.word(at).filter(|piece| code.len() + piece.len() <= self.code_max)?;
            at = piece.end;
            code.extend(self.text[piece].bytes().map(|byte| byte.to_ascii_uppercase()));
            if let Some(decoded) = decode(&code) {
                return Some((at, decoded));
            }
        }
        None
    }
}
