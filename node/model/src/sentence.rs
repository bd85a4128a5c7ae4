//! The node's sentences, for people who type commands and for people who press buttons.

use std::fmt;
use std::ops::Deref;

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fact_lacks_the_advice() {
        let sentence = Sentence::advising("you are not in #camp", "join it with !j camp");
        assert_eq!(&*sentence, "you are not in #camp; join it with !j camp");
        assert_eq!(sentence.fact(), "you are not in #camp");
    }
}
