//! Tells commands from text, also where a line is not written exactly as a command.
//!
//! A command behind a space or an invisible character is ambiguous: people write it by accident, and programs that relay
//! text write it to disarm the command. So it is neither run nor sent.
//!
//! An unknown command that may be `!j` or `!w` leaves no group current. Other unknown commands do not, or one `/tmp` in
//! relayed text would silence a bot.

use unicode_normalization::UnicodeNormalization as _;

use super::command_table;
use super::words::is_quote;
use crate::is_invisible;

/// The number of characters that show which command a line is.
const HEAD_CHARS: usize = 80;
/// A byte order mark that was read as Windows-1252.
const MISREAD_BOM: &str = "\u{ef}\u{bb}\u{bf}";
/// Characters that end a line in other systems.
const OTHER_BREAKS: [char; 6] = ['\r', '\u{b}', '\u{c}', '\u{85}', '\u{2028}', '\u{2029}'];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LineKind<'a> {
    /// Text for the current group.
    Text(&'a str),
    /// A command, known or not: its sign, and the rest.
    Command(char, &'a str),
    /// The rest of a line that begins with `>>`.
    Addressed(&'a str),
    /// A known command but for stray characters, which are described.
    Stray(&'static str),
}

pub(super) fn kind(line: &str) -> LineKind<'_> {
    let exact = match line.as_bytes() {
        [b'!', b'!', ..] | [b'/', b'/', ..] => LineKind::Text(&line[1..]),
        [b'/', ..] if command_table::is_path(&line[1..]) => LineKind::Text(line),
        [b'!' | b'/', ..] if command_table::is_known(first_word(&line[1..])) => {
            return LineKind::Command(char::from(line.as_bytes()[0]), &line[1..]);
        }
        [sign @ (b'!' | b'/'), ..] => LineKind::Command(char::from(*sign), &line[1..]),
        [b'>', b'>', ..] => return LineKind::Addressed(&line[2..]),
        _ => LineKind::Text(line),
    };
    let is_mistyped_join = || matches!(exact, LineKind::Text(_)) && is_mistyped_join(line);
    if is_known_command(line) || is_mistyped_join() {
        return LineKind::Stray(stray(line));
    }
    if after_other_breaks(line).any(is_known_command) {
        return LineKind::Stray("a line break that is no line feed");
    }
    exact
}

/// Whether a line may be meant to send a text or a file, even if it cannot.
pub fn may_send(line: &str) -> bool {
    match kind(line.trim_start_matches(['\u{feff}', '\r'])) {
        LineKind::Command(_, rest) => command_table::sends(first_word(rest)),
        LineKind::Text(_) | LineKind::Addressed(_) | LineKind::Stray(_) => true,
    }
}

/// Whether a line may be meant to make another group current, however it is damaged.
pub fn may_change_group(line: &str) -> bool {
    let changes = |line: &str| match head(line).strip_prefix(['!', '/']) {
        Some(rest) => command_table::may_change_group(rest),
        None => false,
    };
    changes(line) || after_other_breaks(line).any(changes)
}

/// Whether a line is a command that chooses who reads something, perhaps with stray characters.
pub fn chooses_readers(line: &str) -> bool {
    match head(line).strip_prefix(['!', '/']) {
        Some(rest) => command_table::chooses_readers(first_word(rest)),
        // Only `>> USER: text` is a command without a sign.
        None => is_known_command(line),
    }
}

/// Whether a line begins with `>>`, or with a doubled slash that escapes no command. Quotations and paths do so too.
pub(super) fn is_shorthand(line: &str) -> bool {
    head(line).starts_with(">>") || (line.starts_with("//") && !is_known_command(&line[1..]))
}

/// Whether a line is a known command, perhaps with stray characters.
pub(super) fn is_known_command(line: &str) -> bool {
    let head = head(line);
    match (head.strip_prefix(['!', '/']), head.strip_prefix(">>")) {
        (Some(rest), _) => command_table::is_known(first_word(rest)),
        (None, Some(rest)) => rest.split_once(':').is_some_and(|(user, text)| {
            user.split_whitespace().count() == 1 && !text.is_empty() && !text.starts_with([':', '/'])
        }),
        (None, None) => false,
    }
}

/// Whether a line is a known command whose name has a letter, perhaps with stray characters.
pub(super) fn is_named_command(line: &str) -> bool {
    let head = head(line);
    let name = head.strip_prefix(['!', '/']).map(first_word).unwrap_or_default();
    name.contains(char::is_alphabetic) && command_table::is_known(name)
}

/// Returns what stands between a leading `>>` and the first colon or the line's end.
pub(super) fn addressee(line: &str) -> Option<String> {
    let head = head(line);
    let name = head.strip_prefix(">>")?.split([':', '\n']).next()?;
    Some(name.trim().to_owned())
}

fn is_mistyped_join(line: &str) -> bool {
    head(line).strip_prefix('!').is_some_and(|rest| command_table::is_near_group_change(first_word(rest)))
}

fn after_other_breaks(text: &str) -> impl Iterator<Item = &str> {
    let is_plain = text.is_ascii() && !OTHER_BREAKS.iter().any(|other| text.contains(*other));
    if is_plain { "" } else { text }.lines().flat_map(|line| line.split(OTHER_BREAKS).skip(1))
}

fn first_word(text: &str) -> &str {
    text.split(char::is_whitespace).next().unwrap_or_default()
}

/// Returns the beginning of a line without stray characters, and with the usual forms of wide ones.
fn head(line: &str) -> String {
    if line.starts_with(|c: char| c.is_ascii_alphanumeric()) {
        return String::new();
    }
    let is_stray = |c: char| c.is_whitespace() || is_invisible(c) || matches!(c, '\\' | '\u{fffd}');
    let line = line.strip_prefix(MISREAD_BOM).unwrap_or(line).trim_start_matches(is_stray);
    let line = unquoted(line.trim_end_matches(is_stray)).trim_start_matches(is_stray);
    line.chars().filter(|c| c.is_whitespace() || !is_invisible(*c)).take(HEAD_CHARS).nfkc().collect()
}

/// Removes quotation marks around a whole line, as `echo` on Windows leaves them. A quotation in a sentence stays.
fn unquoted(line: &str) -> &str {
    match line.strip_prefix(is_quote) {
        Some(rest) if rest.ends_with(is_quote) || !rest.contains(is_quote) => rest.trim_matches(is_quote),
        _ => line,
    }
}

/// Describes what keeps a line from being a command.
fn stray(line: &str) -> &'static str {
    match line.chars().next() {
        _ if line.contains('\0') => "a zero byte",
        Some(c) if c.is_whitespace() => "white space at its start",
        Some(c) if is_quote(c) => "quotation marks",
        Some('\\') => "a backslash",
        _ if line.chars().take(HEAD_CHARS).any(is_invisible) => "an invisible character",
        _ => "an unusual character at its start",
    }
}
