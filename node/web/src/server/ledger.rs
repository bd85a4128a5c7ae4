//! The latest lines that a user's pages have sent with ids, so that a repeated one is answered and not executed.
//!
//! Lines are numbered on from the time at which the session began. A page repeats a line with the *mark*, the next number
//! as it knew it at the first attempt. If all lines from there on are remembered, an unknown id has never arrived.
//!
//! The ids stay in memory, because a stored one would not prove that its message had left.

use std::collections::VecDeque;

use decury_model::Language;
use decury_model::base::line_number::LineNumber;

use super::PAGES_MAX;
use crate::page_json::Understood;
use crate::page_lines::LineId;

pub(super) const ENTRIES_MAX: usize = 4_096;
/// A longer answer to a query is not kept, and the query runs again.
const QUERY_ANSWER_MAX: usize = 1_024;

#[derive(Debug)]
pub(super) struct Ledger {
    entries: VecDeque<Entry>,
    /// The number of the first entry.
    first: u64,
}

#[derive(Debug)]
pub(super) struct Entry {
    /// `None` if the line may run again.
    id: Option<LineId>,
    /// The attempt that was executed.
    pub(super) line: LineNumber,
    /// What it means, if a person has typed it.
    pub(super) meaning: Option<Understood>,
    /// That of the page which has sent it.
    language: Language,
    /// The first event that has answered it, as a line without `re`.
    pub(super) answer: Option<Vec<u8>>,
    /// The latest other attempts, which wait for that.
    repeats: Vec<LineNumber>,
}

#[derive(Debug)]
pub(super) enum Attempt<'a> {
    First,
    Repeat(&'a Entry),
    /// A former session may have executed the line, or this one long ago.
    Unsure,
}

impl Ledger {
    pub(super) fn new(unix_us: u64) -> Ledger {
        Ledger { entries: VecDeque::new(), first: unix_us }
    }

    pub(super) fn mark(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    pub(super) fn knows(&self, id: &LineId) -> bool {
        self.entries.iter().any(|entry| entry.id.as_ref() == Some(id))
    }

    /// Looks a line up. A repeat of an unanswered one will get its answer.
    pub(super) fn attempt(&mut self, id: &LineId, mark: Option<u64>, line: LineNumber) -> Attempt<'_> {
        let is_covered = mark.is_none_or(|mark| (self.first..=self.mark()).contains(&mark));
        let Some(entry) = self.entries.iter_mut().rfind(|entry| entry.id.as_ref() == Some(id)) else {
            return if is_covered { Attempt::First } else { Attempt::Unsure };
        };
        if entry.answer.is_none() {
            if entry.repeats.len() == PAGES_MAX {
                entry.repeats.remove(0);
            }
            entry.repeats.push(line);
        }
        Attempt::Repeat(entry)
    }

    pub(super) fn record(
        &mut self,
        id: LineId,
        line: LineNumber,
        meaning: Option<Understood>,
        language: Language,
    ) {
        if self.entries.len() == ENTRIES_MAX {
            self.entries.pop_front();
            self.first += 1;
        }
        self.entries.push_back(Entry {
            id: Some(id),
            line,
            meaning,
            language,
            answer: None,
            repeats: Vec::new(),
        });
    }

    /// Returns the language in which a line wants its answer, also if its page has gone.
    pub(super) fn language_of(&self, line: LineNumber) -> Option<Language> {
        self.entries.iter().rfind(|entry| entry.line == line).map(|entry| entry.language)
    }

    /// Notes an answer to a line. Returns the repeats that have waited for it.
    pub(super) fn answer(&mut self, line: LineNumber, answer: &[u8], is_query: bool) -> Vec<LineNumber> {
        let entry = self.entries.iter_mut().rfind(|entry| entry.line == line);
        let Some(entry) = entry.filter(|entry| entry.answer.is_none() && !answer.is_empty()) else {
            return Vec::new();
        };
        if is_query && answer.len() > QUERY_ANSWER_MAX {
            entry.id = None;
        } else {
            entry.answer = Some(answer.to_vec());
        }
        std::mem::take(&mut entry.repeats)
    }
}
