//! Finds base32 codes in text that mail and chat programs have quoted, wrapped or hyphenated.

use std::ops::Range;

use super::{BadInvitation, INVITATION_MAX, Invitation, PREFIX, unseal};

/// The number of pieces into which a code may be broken.
const PIECES_MAX: usize = 24;
/// The length of a first piece that may be a code although it has no prefix. A double click selects no prefix.
const UNPREFIXED_MIN: usize = 16;
/// The prefix's colon as it is, in a link, and as East Asian keyboards write it.
const COLONS: [&str; 4] = [":", "%3A", "%3a", "\u{ff1a}"];

type Decoded = Result<Invitation, BadInvitation>;

/// A position in a text.
pub(super) struct Scanner<'a> {
    text: &'a str,
    at: usize,
}

impl Iterator for Scanner<'_> {
    type Item = (Range<usize>, Decoded);

    /// Returns the range of the next code with what its capitals mean.
    ///
    /// A prefix that no valid code follows is returned as damaged, with the piece that seems to belong to it.
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let word = self.word(self.at)?;
            self.at = word.end;
            let prefix = self.prefix(&word);
            if prefix.is_none() && !self.begins_code(&word) {
                continue;
            }
            let lead = prefix.clone().unwrap_or(word.start..word.start);
            if let Some((end, decoded)) = self.code(lead.end) {
                self.at = end;
                return Some((lead.start..end, decoded));
            }
            if prefix.is_some() {
                let piece =
                    self.word(lead.end).filter(|next| next.start == lead.end || self.begins_code(next));
                return Some((
                    lead.start..piece.map_or(lead.end, |piece| piece.end),
                    Err(BadInvitation::Damaged),
                ));
            }
        }
    }
}

impl<'a> Scanner<'a> {
    pub(super) fn new(text: &'a str) -> Scanner<'a> {
        Scanner { text, at: 0 }
    }

    /// Returns the next run of ASCII letters and digits.
    fn word(&self, from: usize) -> Option<Range<usize>> {
        let bytes = self.text.as_bytes();
        let start = from + bytes[from..].iter().position(u8::is_ascii_alphanumeric)?;
        Some(start..start + bytes[start..].iter().take_while(|byte| byte.is_ascii_alphanumeric()).count())
    }

    /// Returns the prefix with its colon, if the word ends with it.
    fn prefix(&self, word: &Range<usize>) -> Option<Range<usize>> {
        let scheme = PREFIX.trim_end_matches(':');
        let start = word.start + word.len().checked_sub(scheme.len())?;
        let colon = COLONS.iter().find(|colon| self.text[word.end..].starts_with(**colon))?;
        self.text[start..word.end].eq_ignore_ascii_case(scheme).then_some(start..word.end + colon.len())
    }

    /// Whether a word is long, and begins as base32 of a byte from 2 to 4 does, which is the version.
    fn begins_code(&self, word: &Range<usize>) -> bool {
        let bytes = &self.text.as_bytes()[word.clone()];
        bytes.len() >= UNPREFIXED_MIN && matches!(bytes, [b'A' | b'a', b'I'..=b'T' | b'i'..=b't', ..])
    }

    /// Joins the words from this position on until they are a code. Returns its end too.
    fn code(&self, mut at: usize) -> Option<(usize, Decoded)> {
        let mut code = Vec::new();
        for _ in 0..PIECES_MAX {
            let piece = self.word(at).filter(|piece| code.len() + piece.len() <= INVITATION_MAX)?;
            at = piece.end;
            code.extend(self.text[piece].bytes().map(|byte| byte.to_ascii_uppercase()));
            if let Some(decoded) = unseal(&code) {
                return Some((at, decoded));
            }
        }
        None
    }
}
