//! Markup in messages: `*bold*`, `**bold**`, `_italic_`, `` `code` ``, fenced code, links, and tags such as `[b]`,
//! `[color=ff0000]` and `[size=30]`.
//!
//! Text that is not clearly markup keeps every character. This is the only parser: the terminal shows its parts with
//! escape codes, and the page gets them with each message. `tests/markup.json` has the examples for both.
//!
//! People paste commands and paths, where a missing asterisk changes what `rm` deletes. CommonMark would read
//! `build/*/obj/*` and `__init__` as emphasis, so the parser is our own.

mod code;
mod links;
mod spans;
pub(crate) mod words;

use std::fmt::{self, Write as _};
use std::ops::Range;

use serde::{Serialize, Serializer};

use crate::Text;

/// How to show a part of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    Bold,
    Italic,
    /// Code inside a line.
    Code,
    /// Lines of code between fences.
    Block,
    /// The word behind an opening fence, which names the code's language.
    Language,
    /// An address in the web, which is the part's text.
    Link,
    /// The same without its scheme, as in `www.example.org`.
    Www,
    Email,
    /// A colour as red, green and blue.
    Colour([u8; 3]),
    /// A size in pixels. A terminal has only one.
    Size(u8),
}

impl Style {
    /// Returns what goes in front of the part's text to make it a URL, if the style is that of an address.
    pub fn url_prefix(self) -> Option<&'static str> {
        match self {
            Style::Link => Some(""),
            Style::Www => Some("https://"),
            Style::Email => Some("mailto:"),
            _ => None,
        }
    }
}

/// The style's name on the page's socket.
impl fmt::Display for Style {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Style::Bold => f.write_str("b"),
            Style::Italic => f.write_str("i"),
            Style::Code => f.write_str("code"),
            Style::Block => f.write_str("block"),
            Style::Language => f.write_str("language"),
            Style::Link => f.write_str("link"),
            Style::Www => f.write_str("www"),
            Style::Email => f.write_str("email"),
            Style::Colour([red, green, blue]) => write!(f, "color={red:02x}{green:02x}{blue:02x}"),
            Style::Size(pixels) => write!(f, "size={pixels}"),
        }
    }
}

impl Serialize for Style {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A part of a text that is shown in one way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StyledPart {
    /// The part's bytes in the text.
    pub range: Range<usize>,
    /// The part's styles, the outermost first.
    pub styles: Vec<Style>,
}

/// A part of a text with one style.
#[derive(Clone, Debug)]
struct MarkedSpan {
    /// The span with its delimiters.
    whole: Range<usize>,
    /// The text between the delimiters.
    inner: Range<usize>,
    style: Style,
}

/// Whether a user has written this text as a message. What stands for a file or a withdrawn message has no markup.
pub fn applies_to(text: &Text) -> bool {
    text.offer().is_none() && !text.is_withdrawn()
}

/// Splits a text into the parts to show, in their order. Only the delimiters of spans lie between them.
pub fn parts(text: &str) -> Vec<StyledPart> {
    parts_with(text, Addresses::All)
}

/// Which addresses are links.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Addresses {
    /// Also `www.` and email addresses.
    #[default]
    All,
    /// Only those like `https://example.org`. Programs on the socket know no others, and their parts must not change.
    WithScheme,
}

/// Does the same with fewer links.
pub fn parts_with(text: &str, addresses: Addresses) -> Vec<StyledPart> {
    let (mut parts, mut at) = (Vec::new(), 0);
    let mut around: Vec<MarkedSpan> = Vec::new();
    let mut show = |until: usize, next: usize, around: &[MarkedSpan]| {
        if at < until {
            parts.push(StyledPart {
                range: at..until,
                styles: around.iter().map(|span| span.style).collect(),
            });
        }
        at = next;
    };
    for span in spans::find(text, addresses).into_iter().map(Some).chain([None]) {
        let start = span.as_ref().map_or(text.len(), |span| span.whole.start);
        while let Some(ended) = around.last().filter(|last| last.whole.end <= start) {
            show(ended.inner.end, ended.whole.end, &around);
            around.pop();
        }
        show(start, span.as_ref().map_or(start, |span| span.inner.start), &around);
        around.extend(span);
    }
    parts
}

/// Formats a text for a terminal. No style reaches over a line break.
///
/// The delimiters stay, since people copy commands from there, and `rm -r *tmp*` is not `rm -r tmp`.
pub fn styled(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut shown = 0;
    for StyledPart { range, styles } in parts(text) {
        out.push_str(&text[shown..range.start]);
        shown = range.end;
        let codes = styles.into_iter().filter_map(escape_code).collect::<Vec<_>>().join(";");
        for piece in text[range].split_inclusive('\n') {
            let line = piece.trim_end_matches('\n');
            // Writing to a string cannot fail.
            _ = match codes.is_empty() || line.is_empty() {
                true => write!(out, "{piece}"),
                false => write!(out, "\x1b[{codes}m{line}\x1b[0m{}", &piece[line.len()..]),
            };
        }
    }
    out.push_str(&text[shown..]);
    out
}

fn escape_code(style: Style) -> Option<String> {
    match style {
        Style::Bold => Some("1".to_owned()),
        Style::Language => Some("2".to_owned()),
        Style::Italic => Some("3".to_owned()),
        Style::Code | Style::Block => Some("7".to_owned()),
        Style::Colour([red, green, blue]) => Some(format!("38;2;{red};{green};{blue}")),
        // Terminals find links by themselves.
        Style::Link | Style::Www | Style::Email | Style::Size(_) => None,
    }
}

#[cfg(test)]
mod tests;
