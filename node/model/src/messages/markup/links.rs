//! Finds the end of an address in running text.
//!
//! `linkify` knows the rules of ASCII: balanced brackets stay, and the punctuation of the sentence does not. It takes
//! all other characters for a part of the address, so the text is cut at the end of the word first.

use std::ops::Range;

use linkify::{LinkFinder, LinkKind};

use super::words::{is_in_word, is_running_text, is_unspaced};

/// Stands for scheme and host while `linkify` reads the rest. It knows neither `[::1]` nor a fragment right behind a host.
const ANY_HOST: &str = "http://x/";

/// Returns the length of the scheme, if a text begins with one of the web. Other schemes could start programs.
pub(super) fn scheme_len(text: &str) -> Option<usize> {
    let begins =
        |scheme: &&str| text.get(..scheme.len()).is_some_and(|start| start.eq_ignore_ascii_case(scheme));
    ["http://", "https://"].into_iter().find(begins).map(str::len)
}

/// Whether a word begins with `www.` at the start of a text. `before` is the character in front of it.
pub(super) fn begins_with_www(before: Option<char>, text: &str) -> bool {
    let is_inside = |c: char| (is_in_word(c) && !is_unspaced(c)) || "./\\@-".contains(c);
    text.get(..4).is_some_and(|start| start.eq_ignore_ascii_case("www.")) && !before.is_some_and(is_inside)
}

/// Returns the email address around the `@` at this place, which begins no earlier than `from`.
///
/// Its name has only characters that mean nothing in a URL. So the link cannot fill in a subject, or further receivers.
pub(super) fn email(text: &str, from: usize, at: usize) -> Option<Range<usize>> {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || "._+-'".contains(c);
    let start = from + text[from..at].trim_end_matches(is_in_name).len();
    // The name must be whole, and `@ann@example.org` is no email address.
    let continues = |c: char| (is_in_word(c) && !is_unspaced(c)) || "@/%=?&#".contains(c);
    if text[..start].ends_with(continues) && start > from {
        return None;
    }
    let start = at - text[start..at].trim_start_matches(|c: char| !c.is_ascii_alphanumeric()).len();
    let domain = word(None, &text[at + 1..]);
    let domain = &domain[..domain.find(|c| !is_in_word(c) && !"-.".contains(c)).unwrap_or(domain.len())];
    let found =
        LinkFinder::new().kinds(&[LinkKind::Email]).links(&text[start..at + 1 + domain.len()]).next()?;
    // A colon and a path follow the host in `git@example.org:decury`, and digits end `left-pad@1.3.0`.
    let ending = found.as_str().rsplit('.').next()?;
    let has_path = text[start + found.end()..]
        .strip_prefix(':')
        .is_some_and(|rest| rest.starts_with(|c: char| !c.is_whitespace()));
    (found.start() == 0 && ending.starts_with(char::is_alphabetic) && !has_path)
        .then(|| start..start + found.end())
}

/// Returns the length of the link at the start of a text. `before` is the character in front of it.
pub(super) fn link_len(before: Option<char>, text: &str) -> Option<usize> {
    let scheme = scheme_len(text).unwrap_or(0);
    let word = word(before, &text[scheme..]);
    let host = host_len(word);
    // Without a scheme, no one would expect that what stands before an `@` is not the host.
    let is_doubtful = scheme == 0 && (word[..host].contains('@') || word[..host].matches('.').count() < 2);
    if host == 0 || is_doubtful {
        return None;
    }
    let rest = &word[host..];
    if !rest.starts_with(['/', '?', '#']) {
        return Some(scheme + host);
    }
    let quote = if before == Some('\'') { "'" } else { "" };
    let candidate = format!("{quote}{ANY_HOST}{rest}");
    let end = LinkFinder::new().kinds(&[LinkKind::Url]).links(&candidate).next()?.end();
    Some(scheme + host + end.saturating_sub(quote.len() + ANY_HOST.len()))
}

/// Returns the start of a text up to the first character that belongs to the sentence.
fn word(before: Option<char>, text: &str) -> &str {
    let (mut previous, mut is_host) = ('/', true);
    let has_no_spaces = before.is_some_and(is_unspaced);
    let end = text.char_indices().find(|&(at, c)| {
        let rest = &text[at + c.len_utf8()..];
        is_host &= !matches!(c, '/' | '?' | '#');
        let follows_ascii = std::mem::replace(&mut previous, c).is_ascii_alphanumeric();
        match c {
            '[' => ["/b]", "/i]", "/color]", "/size]"].iter().any(|tag| rest.starts_with(tag)),
            _ if c.is_ascii() => c.is_whitespace(),
            // Titles of articles have these inside.
            '–' | '·' | '・' | '’' | '°' => is_host || !rest.starts_with(is_in_word),
            _ if follows_ascii && is_unspaced(c) => is_host || has_no_spaces || is_running_text(c),
            _ => !is_in_word(c),
        }
    });
    &text[..end.map_or(text.len(), |(at, _)| at)]
}

/// Returns the length of the user, host and port at the start of a word.
fn host_len(word: &str) -> usize {
    let literal = word.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    let literal = literal.filter(|(address, _)| address.parse::<std::net::Ipv6Addr>().is_ok());
    let start = literal.map_or(0, |(address, _)| address.len() + 2);
    let rest = &word[start..];
    let end = rest.find(|c| !is_in_word(c) && !"-._~%:@".contains(c)).unwrap_or(rest.len());
    start + rest[..end].trim_end_matches(|c| !is_in_word(c)).len()
}
