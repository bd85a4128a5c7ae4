//! The node's sentences, for people who type commands and for people who press buttons.

use std::fmt;
use std::ops::Deref;

use decury::base::id::GroupName;

use crate::Title;

/// A sentence for the user, which may end with advice on what to type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sentence {
    text: String,
    /// The length of the text without the advice.
    fact_len: usize,
}

impl Sentence {
    /// Joins a fact and advice with a semicolon.
    pub fn advising(fact: impl Into<String>, advice: impl AsRef<str>) -> Sentence {
        Sentence::from(fact.into()).with_advice(&format!("; {}", advice.as_ref()))
    }

    /// Appends advice, which brings its own punctuation.
    #[must_use]
    pub fn with_advice(mut self, advice: &str) -> Sentence {
        self.text.push_str(advice);
        self
    }

    /// Replaces a piece of the text wherever it occurs.
    pub fn replace_all(&mut self, from: &str, to: &str) {
        let (fact, advice) = self.text.split_at(self.fact_len);
        *self = Sentence::from(fact.replace(from, to)).with_advice(&advice.replace(from, to));
    }

    /// Returns the sentence without the advice, for a person who has typed nothing.
    pub fn fact(&self) -> &str {
        &self.text[..self.fact_len]
    }
}

impl From<String> for Sentence {
    fn from(text: String) -> Sentence {
        Sentence { fact_len: text.len(), text }
    }
}

impl From<&str> for Sentence {
    fn from(text: &str) -> Sentence {
        text.to_owned().into()
    }
}

impl From<Sentence> for String {
    fn from(sentence: Sentence) -> String {
        sentence.text
    }
}

impl Deref for Sentence {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Calls the groups in a sentence by their titles.
///
/// Sentences name a group as `#handle`, also those in the store, because its title can change. What they quote is a user's
/// text, and stays as it is.
pub fn with_titles<'a>(sentence: &str, title_of: impl Fn(GroupName) -> Option<&'a Title>) -> String {
    let mut titled = String::new();
    let mut rest = sentence;
    while let Some(start) = rest.find(['#', '"', '“']) {
        titled.push_str(&rest[..start]);
        let (piece, after) = rest[start..].split_at(piece_len(&rest[start..]));
        let group = piece.strip_prefix('#').and_then(|handle| handle.parse().ok());
        titled.push_str(group.and_then(&title_of).map_or(piece, Title::as_str));
        rest = after;
    }
    titled + rest
}

/// Returns the length of the handle or the quotation with which a text begins.
fn piece_len(text: &str) -> usize {
    if let Some(handle) = text.strip_prefix('#') {
        let is_in_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-');
        let word = handle.split(|c| !is_in_name(c)).next().unwrap_or_default();
        // A full stop ends the sentence.
        return 1 + word.trim_end_matches(['.', '-']).len();
    }
    let end = match text.strip_prefix('"') {
        Some(quoted) => quoted.find('"').map(|at| at + 2),
        // A title may have quotation marks itself.
        None => text.rfind('”').map(|at| at + '”'.len_utf8()),
    };
    end.unwrap_or(text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fact_lacks_the_advice() {
        let sentence = Sentence::advising("you are not in #camp", "join it with !j camp");
        assert_eq!(&*sentence, "you are not in #camp; join it with !j camp");
        assert_eq!(sentence.fact(), "you are not in #camp");
    }

    #[test]
    fn only_the_handles_of_titled_groups_outside_of_quotations_are_replaced() {
        let title: Title = "Our camp".parse().unwrap();
        let titled = |text| with_titles(text, |group| (group.as_str() == "camp").then_some(&title));
        assert_eq!(titled("#camp, #camp-2, # and #camp."), "Our camp, #camp-2, # and Our camp.");
        assert_eq!(titled("named #camp “a “b” #camp”"), "named Our camp “a “b” #camp”");
        assert_eq!(titled("\"#camp\" in #camp, \"#camp"), "\"#camp\" in Our camp, \"#camp");
    }
}
