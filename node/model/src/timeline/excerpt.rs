//! The part of a found message that a screen shows, with the words of the search marked.

use std::ops::Range;

use unicode_segmentation::UnicodeSegmentation as _;

use crate::messages::markup;
use crate::records::review::without_markup;
use crate::{Text, fold};

/// The characters before the first word that was found. An excerpt begins with the text unless it has twice as many there.
const LEAD: usize = 8;
/// The characters of an excerpt.
const LENGTH: usize = 160;
/// The length in bytes after which it ends sooner. One character can have any number of accents.
const BYTES_MAX: usize = 4_096;

/// Returns one line of a message in pieces, each with whether it is marked. The words are [folded](fold).
pub fn excerpt(text: &Text, words: &[String]) -> Vec<(String, bool)> {
    let line = shown(text, words).replace(['\n', '\t'], " ");
    let characters = Vec::from_iter(line.graphemes(true));
    let hits = hits(&characters, words);
    let first = hits.iter().map(|hit| hit.start).min().unwrap_or(0);
    let start = if first > 2 * LEAD { first - LEAD } else { 0 };
    let mut pieces: Vec<(String, bool)> = Vec::new();
    let mut push = |text: &str, is_marked: bool| match pieces.last_mut() {
        Some((last, its)) if *its == is_marked => last.push_str(text),
        _ => pieces.push((text.to_owned(), is_marked)),
    };
    if start > 0 {
        push("…", false);
    }
    let mut bytes = 0;
    for (index, character) in characters.iter().enumerate().skip(start) {
        bytes += character.len();
        if index == start + LENGTH || bytes > BYTES_MAX {
            push("…", false);
            break;
        }
        push(character, hits.iter().any(|hit| hit.contains(&index)));
    }
    pieces
}

/// Returns what a message says. The name of a photo shows only if the user has searched for it.
fn shown(text: &Text, words: &[String]) -> String {
    let is_sought = |name: &&str| words.iter().any(|word| fold(name).contains(word.as_str()));
    match text.file_name().filter(is_sought) {
        Some(name) => format!("{} {}", crate::sanitise(name), without_markup(&text.caption())),
        None if markup::applies_to(text) => without_markup(&text.gist()),
        None => text.gist().into_owned(),
    }
}

/// Returns the characters at which each word stands, as often as an excerpt can have it.
fn hits(characters: &[&str], words: &[String]) -> Vec<Range<usize>> {
    // Folding changes lengths, so each character is folded alone. `ends` has the place after each.
    let mut folded = String::new();
    let mut ends = Vec::with_capacity(characters.len());
    for character in characters {
        match character.as_bytes() {
            // Any white space separates the words of a phrase.
            _ if character.trim().is_empty() => folded.extend((!folded.ends_with(' ')).then_some(' ')),
            &[ascii] => folded.push(char::from(ascii.to_ascii_lowercase())),
            _ => folded += &fold(character),
        }
        ends.push(folded.len());
    }
    let character_at = |byte: usize| ends.partition_point(|&end| end <= byte);
    let mut hits = Vec::new();
    for word in words.iter().filter(|word| !word.is_empty()) {
        let places = folded.match_indices(word.as_str()).take(LENGTH);
        hits.extend(places.map(|(at, _)| character_at(at)..character_at(at + word.len() - 1) + 1));
    }
    hits
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bracketed(text: &str, query: &str) -> String {
        let words = Vec::from_iter(query.split(' ').map(fold));
        let pieces = excerpt(&Text::plain(text.to_owned().into()), &words);
        pieces
            .into_iter()
            .map(|(piece, is_marked)| if is_marked { format!("[{piece}]") } else { piece })
            .collect()
    }

    #[test]
    fn words_are_marked_in_any_spelling_and_without_markup() {
        assert_eq!(bracketed("*CAFÉ* at\nthe Straße", "strasse cafe"), "[CAFÉ] at the [Straße]");
        assert_eq!(bracketed("Ann שָׁלוֹם לך", "שלום"), "Ann [שָׁלוֹם] לך");
        assert_eq!(bracketed("ılık Łódź", "ILIK lodz"), "[ılık] [Łódź]");
    }

    #[test]
    fn a_long_text_is_shown_from_shortly_before_its_first_word() {
        let excerpt = bracketed(&format!("{0}坐火车去 {0}", "and so on ".repeat(30)), "火车");
        assert!(excerpt.starts_with("… so on 坐[火车]去 and") && excerpt.ends_with('…'), "{excerpt}");
        assert!(bracketed(&format!("tea z{}", "\u{301}".repeat(9_000)), "tea").len() < 20);
    }
}
