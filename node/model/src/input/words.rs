//! Reads the words of a command as people type or copy them: names, keywords and paths.

use decury::base::id::{BadName, GroupName, UserName};
use decury::order::Order;

use crate::{Chat, DisplayName, ErrorCode, Sentence, fold, is_invisible, sentence};

/// The error for an invalid line: a code, and a sentence for the user.
pub(super) type CommandError = (ErrorCode, Sentence);

/// Whether a character is a quotation mark.
pub(super) fn is_quote(c: char) -> bool {
    matches!(c, '"' | '\'' | '`' | '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}')
}

/// Removes what comes with a copied word: invisible characters and quotation marks around it.
pub(super) fn bare(word: &str) -> &str {
    word.trim_matches(|c| is_invisible(c) || is_quote(c))
}

/// Does the same for a title. An emoji at its end keeps the invisible characters that give it its colour or its flag.
pub(super) fn bare_title(title: &str) -> &str {
    let title = title.trim_start_matches(|c| is_invisible(c) || is_quote(c));
    let (visible, rest) = title.split_at(bare(title).len());
    if visible.ends_with(|c: char| c.is_ascii()) {
        return visible;
    }
    let stray = rest.trim_start_matches(|c| matches!(c, '\u{fe0f}' | '\u{e0020}'..='\u{e007f}'));
    &title[..title.len() - stray.len()]
}

pub(super) fn is_keyword(word: &str, keyword: &str) -> bool {
    bare(word).eq_ignore_ascii_case(keyword)
}

/// Whether a word is `--secret`, also with the dash that word processors make of two hyphens.
pub(super) fn is_secret_option(word: &str) -> bool {
    let name = bare(word).trim_start_matches(['-', '\u{2013}', '\u{2014}']);
    name.len() < bare(word).len() && name.eq_ignore_ascii_case("secret")
}

fn bad_name(kind: &str, word: &str, name: &str) -> CommandError {
    let text = format!("invalid {kind} name {}: {}", shortened(word), BadName.explain(name));
    (ErrorCode::BadName, Sentence::words(text))
}

/// Parses a group's name. A `#` before it is allowed, since groups are shown that way.
pub(super) fn group_name(word: &str) -> Result<GroupName, CommandError> {
    let name = bare(word).strip_prefix('#').unwrap_or(bare(word));
    name.parse().map_err(|_| bad_name("group", word, name))
}

pub(super) fn user_name(word: &str) -> Result<UserName, CommandError> {
    let name = bare(word).strip_prefix('@').unwrap_or(bare(word));
    name.parse().map_err(|_| match name.parse().ok().as_ref().and_then(DisplayName::login) {
        // Anyone can show any name, so only the user knows whether this login name is meant.
        Some(login) if !name.is_ascii() => {
            let fact = sentence!("no one here is called {word}", word = shortened(word));
            let text = match fold(name).is_ascii() {
                true => sentence!("{fact}; did you mean {login:#}?"),
                false => Sentence::advising(fact, sentence!("!lm lists the members")),
            };
            (ErrorCode::BadName, text)
        }
        _ => bad_name("user", word, name),
    })
}

/// Returns the rest of a line as a path. Only the white space around it is removed, unless a backslash protects that.
pub(super) fn path(text: &str) -> &str {
    let (text, trimmed) = (text.trim_start(), text.trim());
    if trimmed.ends_with('\\') && text[trimmed.len()..].starts_with(' ') {
        &text[..=trimmed.len()]
    } else {
        trimmed
    }
}

/// Splits the first word from a text. The rest begins after one white space character.
pub(super) fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}

/// Removes empty lines before a text, and white space after it. The first line keeps its indentation.
pub(super) fn without_margins(text: &str) -> &str {
    let margin = &text[..text.len() - text.trim_start().len()];
    text[margin.rfind('\n').map_or(0, |at| at + 1)..].trim_end()
}

pub(super) fn on_or_off(word: &str) -> Option<bool> {
    [("on", true), ("off", false)]
        .into_iter()
        .find_map(|(keyword, is_on)| is_keyword(word, keyword).then_some(is_on))
}

/// Splits `GROUP:ORDER`, as the option `--join` takes it.
pub(super) fn name_and_order(word: &str) -> Option<(&str, &str)> {
    word.split_once(':').filter(|(_, order)| bare(order).parse::<Order>().is_ok())
}

/// Returns the conversations that a word may name, the preferred one first.
pub(super) fn chats(word: &str) -> Result<Vec<Chat>, CommandError> {
    match (group_name(word), user_name(word)) {
        // It may be a display name.
        (Err(_), Err(error)) if !bare(word).is_ascii() && !bare(word).starts_with('#') => Err(error),
        (Err(_), Err(_)) => {
            let name = bare(word).strip_prefix(['#', '@']).unwrap_or(bare(word));
            Err(bad_name("group or user", word, name))
        }
        (group, user) => Ok(group.map(Chat::Group).into_iter().chain(user.map(Chat::User)).collect()),
    }
}

/// Shortens a word that the user typed, to quote it in an error.
pub(super) fn shortened(word: &str) -> String {
    const SHOWN: usize = 24;
    match word.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}...", &word[..end]),
        None => word.to_owned(),
    }
}
