//! The latest messages of one conversation in memory, with their amendments.

use std::collections::VecDeque;

use decury::base::id::{MessageId, UserName};
use decury::endpoint::StoredMessage;

use crate::model::journal_record::{HISTORY_QUERY_MAX, HistoryEntry, HistoryQuery, Lookup};
use crate::model::payload::extra::Extra;
use crate::model::payload::{self, group_codec, private_codec};
use crate::model::{Amending, Chat, HistoryPart, Original, Review, Text};

/// The number of lines, and of amendments. The oldest are dropped first.
const MESSAGES_MAX: usize = HISTORY_QUERY_MAX;

#[derive(Clone, Debug)]
pub(super) struct StoredChat {
    chat: Chat,
    /// The lines as they were written.
    lines: VecDeque<HistoryEntry>,
    /// The amendments that may still matter.
    amendments: VecDeque<Amending>,
    pub(super) dropped: u64,
}

impl StoredChat {
    pub(super) fn new(chat: Chat) -> StoredChat {
        StoredChat { chat, lines: VecDeque::new(), amendments: VecDeque::new(), dropped: 0 }
    }

    pub(super) fn has(&self, id: MessageId) -> bool {
        self.lines.iter().any(|line| line.id == id) || self.amendments.iter().any(|one| one.id == id)
    }

    /// Adds a message. Returns what follows if it amends a line, or has been amended.
    pub(super) fn add(
        &mut self,
        message: &StoredMessage,
        at: u64,
        caught_up: bool,
        written_at: Option<u64>,
    ) -> Option<Review> {
        let StoredMessage { id, from, ref payload, ref clock, proven, .. } = *message;
        let original = match payload::hidden(self.chat, payload) {
            Some(Extra::Amendment(amendment)) => {
                let target = amendment.target;
                self.amendments.drain(..self.amendments.len().saturating_sub(MESSAGES_MAX - 1));
                self.amendments.push_back(Amending { id, from, proven, amendment });
                target
            }
            Some(_) => return None,
            None => {
                let text = match self.chat {
                    Chat::Group(_) => group_codec::decode(payload).written(written_at),
                    Chat::User(_) => private_codec::text(id, payload.clone()),
                };
                self.lines.push_back(HistoryEntry {
                    id,
                    from,
                    at,
                    caught_up,
                    clock: clock.clone(),
                    proven,
                    text,
                });
                self.dropped +=
                    self.lines.drain(..self.lines.len().saturating_sub(MESSAGES_MAX)).len() as u64;
                id
            }
        };
        let amendments = Some(self.amendments_of(original)).filter(|all| !all.is_empty())?;
        let line = self.lines.iter_mut().find(|line| line.id == original)?;
        let review = line.review(self.chat, amendments, id);
        self.amendments.retain(|one| !review.void.contains(&one.id));
        if review.erased.iter().any(|(id, _)| *id == original) {
            line.text = Text::withdrawn().written(line.text.written_at);
        }
        Some(review)
    }

    fn amendments_of(&self, id: MessageId) -> Vec<Amending> {
        self.amendments.iter().filter(|one| one.amendment.target == id).cloned().collect()
    }

    /// Returns the lines as they are shown, oldest first.
    pub(super) fn lines(&self, hidden: &[UserName]) -> impl DoubleEndedIterator<Item = HistoryEntry> {
        self.shown(0, self.lines.len(), hidden)
    }

    fn shown(
        &self,
        first: usize,
        end: usize,
        hidden: &[UserName],
    ) -> impl DoubleEndedIterator<Item = HistoryEntry> {
        let lines = self.lines.range(first..end).filter(|line| !hidden.contains(&line.from));
        lines.map(|line| line.clone().revised(self.chat, self.amendments_of(line.id), hidden))
    }

    pub(super) fn read(&self, query: &HistoryQuery) -> Option<Vec<HistoryEntry>> {
        let place = |id| self.lines.iter().position(|line| line.id == id);
        let end = match query.part {
            HistoryPart::Latest => Some(self.lines.len()).filter(|len| *len > 0)?,
            HistoryPart::Before(id) => place(id)?,
            HistoryPart::After(id) => {
                return Some(
                    self.shown(place(id)? + 1, self.lines.len(), &query.hidden).take(query.last).collect(),
                );
            }
        };
        let mut lines: Vec<_> = self.shown(0, end, &query.hidden).rev().take(query.last).collect();
        lines.reverse();
        Some(lines)
    }

    pub(super) fn look_up(&self, me: UserName, lookup: &Lookup) -> Option<(Original, u64)> {
        let line = self.lines.iter().rfind(|line| match *lookup {
            Lookup::Id(chat, id) => chat.is_none_or(|chat| chat == self.chat) && line.id == id,
            Lookup::Last(chat, ref hidden) => {
                chat == self.chat && !hidden.contains(&line.from) && !line.text.is_withdrawn()
            }
            Lookup::Latest(chat, user) => chat == self.chat && line.from == user && !line.text.is_withdrawn(),
        })?;
        let own = self.amendments_of(line.id).into_iter().filter(|one| one.from == me);
        Some((line.original(self.chat), own.map(|one| one.amendment.version).max().unwrap_or(0)))
    }
}
