//! The results of a search, with the words that were found.

use std::ops::Range;

use decury_model::journal_record::FoundMessage;
use decury_model::{Chat, fold};
use ratatui::style::Stylize as _;
use ratatui::text::{Line, Span};
use unicode_segmentation::UnicodeSegmentation as _;

use super::overlay::Action;
use super::state::State;
use super::wrap::cut;

/// The columns of a text that a result shows in a usual window, and the most that it shows in any.
const VISIBLE: usize = 32;
const COLUMNS_MAX: usize = 100;
/// The characters to show before a word that lies beyond those.
const LEAD: usize = 8;

/// Returns the results of a search, the latest first.
pub(super) fn results(state: &State, messages: &[FoundMessage], query: &str) -> Vec<(String, Action)> {
    let item = |FoundMessage { chat, message }: &FoundMessage| {
        let time = state.local(message.text.written_at.unwrap_or(message.at)).strftime("%e %b %H:%M");
        let sign = if matches!(chat, Chat::User(_)) { "@" } else { "" };
        let (author, mut text) = message.quote().said?;
        if matches(&cut(&text, VISIBLE), query).is_empty() {
            text = excerpt(&message.text.safe(), query).unwrap_or(text);
        }
        let label = format!("{time} {sign}{} {}: {text}", state.label(*chat), state.name(author));
        Some((label, Action::Jump(*chat, message.id)))
    };
    messages.iter().rev().filter_map(item).collect()
}

/// Returns a text from shortly before the first word of the query that it has.
fn excerpt(text: &str, query: &str) -> Option<String> {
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
