//! Finds the spans of a text in one pass.
//!
//! Marks also occur in code, paths and formulas. So they count only around whole words of one line, and with balanced
//! brackets between them. In doubt a text has no style: a missing asterisk is worse than missing boldness.

use std::ops::Range;

use super::code::CodeFinder;
use super::words::{is_gap, is_in_word, is_running_text, is_unspaced};
use super::{Addresses, MarkedSpan, Style, links};

/// The number of spans, and of attempts at a link, after which the rest stays as typed. They bound a hostile message's cost.
const SPANS_MAX: usize = 500;
const LINKS_MAX: usize = 100;
/// The number of spans that may be open at once.
const OPEN_MAX: usize = 8;
/// The number of punctuation marks that may stand between a mark and the next word or space.
const PUNCTUATION_MAX: usize = 8;

/// A delimiter that waits for its counterpart.
#[derive(Debug)]
struct OpenSpan {
    delimiter: Range<usize>,
    /// The text that closes it.
    closer: &'static str,
    style: Style,
    /// The number of brackets that were open in front of it.
    brackets: usize,
}

#[derive(Debug, Default)]
struct SpanFinder<'a> {
    text: &'a str,
    spans: Vec<MarkedSpan>,
    open: Vec<OpenSpan>,
    code: CodeFinder,
    brackets: usize,
    links: usize,
    addresses: Addresses,
}

/// Returns the spans of a text by their starts. Two spans either nest or lie apart.
pub(super) fn find(text: &str, addresses: Addresses) -> Vec<MarkedSpan> {
    let mut finder = SpanFinder { text, addresses, ..SpanFinder::default() };
    let mut at = 0;
    while at < text.len() && finder.spans.len() < SPANS_MAX {
        at = finder.step(at);
    }
    finder.spans.sort_by_key(|span| span.whole.start);
    finder.spans
}

impl SpanFinder<'_> {
    /// Reads what begins at this byte. Returns the next position.
    fn step(&mut self, at: usize) -> usize {
        let bytes = &self.text.as_bytes()[at..];
        let run = || bytes.iter().take_while(|&&byte| byte == bytes[0]).count();
        match bytes[0] {
            b'*' | b'_' => return self.marks(at..at + run()),
            b'`' => {
                let spans = self.code.find(self.text, at, run());
                let end = spans.last().map_or(at + run(), |span| span.whole.end);
                self.spans.extend(spans);
                return end;
            }
            b'w' | b'W' | b'@' if self.addresses == Addresses::WithScheme => {}
            b'h' | b'H' | b'w' | b'W' => return self.link(at).unwrap_or(at + 1),
            b'@' => return self.email(at).unwrap_or(at + 1),
            b'[' => match self.tag(at) {
                Some(end) => return end,
                None => self.brackets += 1,
            },
            b'(' | b'{' => self.brackets += 1,
            // Without an open bracket, this is a smiley or a list's number.
            b')' | b']' | b'}' if self.brackets > 0 => {
                self.brackets -= 1;
                self.open.retain(|open| open.is_tag() || open.brackets <= self.brackets);
            }
            b'\n' => self.open.retain(OpenSpan::is_tag),
            _ => {}
        }
        at + 1
    }

    fn link(&mut self, at: usize) -> Option<usize> {
        let (before, rest) = self.text.split_at(at);
        let before = before.chars().next_back();
        let style = match links::scheme_len(rest) {
            Some(_) => Style::Link,
            None if links::begins_with_www(before, rest) => Style::Www,
            None => return None,
        };
        self.attempt_link()?;
        let mut link = &rest[..links::link_len(before, rest)?];
        if link.ends_with('_') && self.open.iter().any(|open| open.closer == "_") {
            link = &link[..links::link_len(None, &link[..link.len() - 1])?];
        }
        let range = at..at + link.len();
        self.spans.push(MarkedSpan { whole: range.clone(), inner: range, style });
        Some(at + link.len())
    }

    /// Reads the `@` of an email address, whose name has been passed already.
    fn email(&mut self, at: usize) -> Option<usize> {
        self.text[..at].ends_with(|c: char| c.is_ascii_alphanumeric()).then_some(())?;
        self.attempt_link()?;
        let last_end = self.spans.last().map_or(0, |span| span.whole.end);
        let from = self.open.last().map_or(0, |open| open.delimiter.end).max(last_end);
        let range = links::email(self.text, from, at)?;
        self.spans.push(MarkedSpan { whole: range.clone(), inner: range.clone(), style: Style::Email });
        Some(range.end)
    }

    fn attempt_link(&mut self) -> Option<()> {
        self.links += 1;
        (self.links <= LINKS_MAX).then_some(())
    }

    /// Reads a run of asterisks or underscores.
    fn marks(&mut self, run: Range<usize>) -> usize {
        let (before, marks, after) =
            (&self.text[..run.start], &self.text[run.clone()], &self.text[run.end..]);
        let (closer, style) = match marks {
            "*" => ("*", Style::Bold),
            "**" => ("**", Style::Bold),
            "***" => ("***", Style::Bold),
            "_" => ("_", Style::Italic),
            // `__init__` is a name.
            _ => return run.end,
        };
        let is_edge = |c| is_gap(c) || if marks.len() > 1 { is_unspaced(c) } else { is_running_text(c) };
        let is_it = |open: &OpenSpan| open.closer == closer && open.brackets == self.brackets;
        match self.open.iter().rposition(is_it) {
            Some(place) if may_close(before, after, is_edge) => self.close(place, run.clone()),
            _ if may_open(self.outside(run.start), after, is_edge) => self.open(run.clone(), closer, style),
            // A stray mark shows that the one before it was no delimiter either, as in `*a*b*`.
            Some(place) if closer == "*" => _ = self.open.remove(place),
            _ => {}
        }
        run.end
    }

    /// Returns the character in front of a position, unless that ends an opening delimiter.
    fn outside(&self, at: usize) -> Option<char> {
        let follows_opener = self.open.last().is_some_and(|open| open.delimiter.end == at);
        self.text[..at].chars().next_back().filter(|_| !follows_opener)
    }

    /// Reads a tag. Returns its end, if there is one at this position.
    fn tag(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        let len = 1 + rest.bytes().take("[color=000000]".len()).position(|byte| byte == b']')?;
        let (tag, range) = (&rest[..len], at..at + len);
        match opening_tag(&tag[1..len - 1]) {
            Some((closer, style)) => self.open(range, closer, style),
            None => self.close(self.open.iter().rposition(|open| open.closer == tag)?, range),
        }
        Some(at + len)
    }

    fn open(&mut self, delimiter: Range<usize>, closer: &'static str, style: Style) {
        if self.open.len() == OPEN_MAX {
            self.open.remove(0);
        }
        self.open.push(OpenSpan { delimiter, closer, style, brackets: self.brackets });
    }

    /// Closes an open span. Those that were opened inside of it stay as typed.
    fn close(&mut self, place: usize, end: Range<usize>) {
        let Some(OpenSpan { delimiter, style, .. }) = self.open.drain(place..).next() else { return };
        if !self.text[delimiter.end..end.start].trim_start().is_empty() {
            self.spans.push(MarkedSpan {
                whole: delimiter.start..end.end,
                inner: delimiter.end..end.start,
                style,
            });
        }
    }
}

impl OpenSpan {
    fn is_tag(&self) -> bool {
        self.closer.starts_with('[')
    }
}

/// Whether marks stand at the start of a word. ASCII quotes in front of them belong to a pattern, as in `'*test*'`.
fn may_open(outside: Option<char>, after: &str, is_edge: impl Fn(char) -> bool) -> bool {
    let mut inside = after.chars().take(PUNCTUATION_MAX).skip_while(|&c| "*_`\"'([@#".contains(c));
    let is_word = |c: char| c.is_alphanumeric() || (is_gap(c) && !c.is_whitespace());
    outside.is_none_or(|c| c == '(' || is_edge(c)) && inside.next().is_some_and(is_word)
}

/// Whether marks stand at the end of a word, with nothing but a sentence's punctuation behind them.
fn may_close(before: &str, after: &str, is_edge: impl Fn(char) -> bool) -> bool {
    let is_word =
        |c: char| is_in_word(c) || (is_gap(c) && !c.is_whitespace()) || ".,;:!?%\"')]`*_".contains(c);
    let after = after.strip_prefix("'s").unwrap_or(after);
    let is_punctuation = |byte: &u8| b".,;:!?\"')*_".contains(byte);
    let rest = &after[after.bytes().take(PUNCTUATION_MAX).take_while(is_punctuation).count()..];
    before.ends_with(is_word) && (rest.starts_with("[/") || rest.chars().next().is_none_or(is_edge))
}

/// Reads the text between the brackets of an opening tag. Returns the closing tag and the style.
fn opening_tag(tag: &str) -> Option<(&'static str, Style)> {
    match tag.split_once('=') {
        None if tag == "b" => Some(("[/b]", Style::Bold)),
        None if tag == "i" => Some(("[/i]", Style::Italic)),
        Some(("color", value)) if value.len() == 6 && value.bytes().all(|b| b.is_ascii_hexdigit()) => {
            let [_, colour @ ..] = u32::from_str_radix(value, 16).ok()?.to_be_bytes();
            Some(("[/color]", Style::Colour(colour)))
        }
        Some(("size", value)) if value.len() <= 2 && value.bytes().all(|b| b.is_ascii_digit()) => {
            Some(("[/size]", Style::Size(value.parse().ok()?)))
        }
        _ => None,
    }
}
