//! Finds code between backticks, inside which nothing else is markup.

use super::words::{is_in_word, is_unspaced};
use super::{MarkedSpan, Style};

/// The number of backticks from which code may have several lines.
const FENCE: usize = 3;
/// The longest run of backticks that is a delimiter.
const TICKS_MAX: usize = 5;

/// Finds code in one text, from left to right.
#[derive(Debug, Default)]
pub(super) struct CodeFinder {
    /// For each number of backticks, the position up to which nothing closes them. This keeps the search linear.
    open_until: [usize; TICKS_MAX + 1],
}

impl CodeFinder {
    /// Returns the spans of the code that `ticks` backticks at `start` open, if they open any.
    pub(super) fn find(&mut self, text: &str, start: usize, ticks: usize) -> Vec<MarkedSpan> {
        let from = start + ticks;
        let is_apart = match ticks {
            1 => !text[..start].ends_with(is_attached) && !text[from..].starts_with(char::is_whitespace),
            2 => !text[..start].ends_with(is_attached),
            _ => true,
        };
        if !is_apart || self.open_until.get(ticks).is_none_or(|&until| start < until) {
            return Vec::new();
        }
        let end = match closing(text, from, ticks) {
            Ok(end) if !text[from..end].trim().is_empty() => end,
            Ok(until) | Err(until) => {
                self.open_until[ticks] = until + 1;
                return Vec::new();
            }
        };
        let code = MarkedSpan { whole: start..end + ticks, inner: from..end, style: Style::Code };
        if text[from..end].contains('\n') { block(text, code) } else { vec![code] }
    }
}

fn is_attached(c: char) -> bool {
    c == '\\' || (is_in_word(c) && !is_unspaced(c))
}

/// Returns the position of the backticks that close code, or else the end of the search.
fn closing(text: &str, from: usize, ticks: usize) -> Result<usize, usize> {
    let (mut at, mut is_first_line) = (from, true);
    while let Some(next) = text[at..].find(['`', '\n']).map(|next| at + next) {
        let run = text[next..].bytes().take_while(|&byte| byte == b'`').count();
        if run == 0 && ticks < FENCE {
            return Err(next);
        }
        is_first_line &= run > 0;
        at = next + run.max(1);
        let (before, after) = (&text[..next], &text[at..]);
        let is_end = match ticks {
            _ if run != ticks => false,
            1 => !before.ends_with(char::is_whitespace) && !after.starts_with(is_attached),
            _ if is_first_line => !after.starts_with(is_attached),
            // Backticks in the middle of a line are a part of the code.
            _ => {
                let rest = after.trim_start_matches([' ', '\t']);
                let begins_line = before.trim_end_matches([' ', '\t']).ends_with('\n');
                rest.is_empty() || rest.starts_with('\n') || (begins_line && !after.starts_with(is_attached))
            }
        };
        if is_end {
            return Ok(next);
        }
    }
    Err(text.len())
}

/// Turns code with several lines into a block. A fence that has a line to itself takes its line break along.
///
/// A word behind the opening fence is shown, since it may as well be the first line.
fn block(text: &str, MarkedSpan { mut whole, mut inner, .. }: MarkedSpan) -> Vec<MarkedSpan> {
    let mut spans = Vec::new();
    let (first, _) = text[inner.clone()].split_once('\n').unwrap_or_default();
    let begins_line = whole.start == 0 || text[..whole.start].ends_with('\n');
    let ends_line = whole.end == text.len() || text[whole.end..].starts_with('\n');
    let is_name = |c: char| c.is_ascii_alphanumeric() || "+#-_.".contains(c);
    let second = inner.start + first.len() + 1;
    let is_closed_below = text[..inner.end].ends_with('\n');
    if first.is_empty() && begins_line {
        inner.start = second;
    } else if !first.is_empty() && first.chars().all(is_name) && is_closed_below && second + 1 < inner.end {
        let name = inner.start..second - 1;
        spans.push(MarkedSpan { whole: whole.start..name.end, inner: name, style: Style::Language });
        (whole.start, inner.start) = (second, second);
    }
    if is_closed_below && ends_line {
        inner.end -= 1;
    }
    spans.push(MarkedSpan { whole, inner, style: Style::Block });
    spans
}
