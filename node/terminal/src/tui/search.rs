//! Shows where a result of a search has the words that were found.

use std::ops::Range;

use decury_model::fold;
use ratatui::style::Stylize as _;
use ratatui::text::{Line, Span};
use unicode_segmentation::UnicodeSegmentation as _;

use super::wrap::cut;

/// The columns of a text that a result shows in a usual window, and the most that it shows in any.
const VISIBLE: usize = 32;
const COLUMNS_MAX: usize = 100;
/// The characters to show before a word that lies beyond those.
const LEAD: usize = 8;

/// Whether a result that shows a text from its beginning shows a word of the query.
pub(super) fn begins_with_match(text: &str, query: &str) -> bool {
    !matches(&cut(text, VISIBLE), query).is_empty()
}

/// Returns a text from shortly before the first word of the query that it has.
pub(super) fn excerpt(text: &str, query: &str) -> Option<String> {
    let found = matches(text, query).first()?.start;
    let start = text[..found].grapheme_indices(true).nth_back(LEAD - 1).map_or(0, |(at, _)| at);
    Some(format!("{}{}", if start > 0 { "…" } else { "" }, cut(&text[start..], COLUMNS_MAX)))
}

/// Returns a row in which the words of the query stand out.
pub(super) fn marked<'a>(text: &'a str, query: &str) -> Line<'a> {
    let found = matches(text, query);
    let span = |(at, grapheme): (usize, &'a str)| {
        let is_found = found.iter().any(|range| range.contains(&at));
        if is_found { grapheme.bold().underlined() } else { Span::raw(grapheme) }
    };
    text.grapheme_indices(true).map(span).collect()
}

/// Returns where a text has the words of the query, in any spelling that a search takes for the same.
fn matches(text: &str, query: &str) -> Vec<Range<usize>> {
    let mut folded = String::new();
    // For each byte of the folded text, the character that it comes from.
    let mut sources = Vec::new();
    for (at, grapheme) in text.grapheme_indices(true) {
        folded += &fold(grapheme);
        sources.resize(folded.len(), at..at + grapheme.len());
    }
    let mut found = Vec::new();
    for word in fold(query).split_whitespace() {
        found.extend(
            folded.match_indices(word).map(|(at, _)| sources[at].start..sources[at + word.len() - 1].end),
        );
    }
    found.sort_by_key(|range| range.start);
    found
}
