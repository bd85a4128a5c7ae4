//! Finds messages by their words, in slices between which the store does its other work.
//!
//! There is no index of words, because one would cost time and room with every delivery, and would be a second place from
//! which deleted text must vanish. Instead, a [`Sieve`] looks at the stored bytes. The messages that pass it are candidates,
//! which are decoded and folded, the latest first, until there are enough matches.
//!
//! The end of a conversation is sifted first, which is enough for a common word. Otherwise all rows are sifted in the order of
//! arrival, which SQLite reads twice as fast as the order of reading.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use bytes::Bytes;
use decury::base::id::MessageId;
use decury_model::payload::extra::Extra;
use decury_model::records::journal_record::{FoundMessage, HistoryEntry, Matches, SearchQuery};
use decury_model::{Amendment, Change, Chat, Sieve, has_terms, payload, timeline};
use rusqlite::{Connection, Error, Row, params_from_iter};

use super::place::{PLACE, Place, Stretch};
use super::reading::{HISTORY_QUERY_BYTES, Talk};

/// The work in one slice, counted in bytes of text. It is enough for about 2,000 ordinary messages.
pub(super) const SLICE_COST: usize = 512 * 1024;
/// The work of passing a row, and of running a statement, in the same unit.
const ROW_COST: usize = 192;
const STATEMENT_COST: usize = 1_024;
/// The end of a conversation is one in so many of its rows, but at most one slice.
const END_SHARE: i64 = 32;

/// A search under way. It keeps no text between slices, since any message may be edited or deleted meanwhile.
pub(super) struct Search {
    query: SearchQuery,
    sieve: Sieve,
    /// The conversations that remain to be read, the next one last.
    cursors: Vec<TalkCursor>,
    /// The matches in the other conversations.
    hits: Vec<SearchHit>,
    /// The work done in this slice.
    cost: usize,
}

/// How far a search has come in one conversation.
struct TalkCursor {
    chat: Chat,
    talk: i64,
    /// The rows that were stored when the search began.
    rows: Range<i64>,
    stage: SearchStage,
    candidates: BTreeSet<Place>,
    /// The matches so far, the latest first.
    hits: Vec<SearchHit>,
}

#[derive(Clone, Copy)]
enum SearchStage {
    SiftEnd,
    CheckEnd,
    SiftAll { next_row: i64 },
    CheckAll,
    Done,
}

struct SearchHit {
    talk: i64,
    id: MessageId,
    /// The time by which the matches of all conversations are ordered.
    at: u64,
}

impl Search {
    /// Begins a search among the messages that are stored now.
    pub(super) fn start(db: &Connection, query: SearchQuery) -> Result<Search, Error> {
        let mut highest =
            db.prepare_cached("SELECT coalesce(max(number), 0) FROM messages WHERE number < ?")?;
        let mut cursors = Vec::new();
        for talk in Talk::all(db)? {
            if query.chat.is_some_and(|chat| chat != talk.chat) {
                continue;
            }
            let last_row: i64 = highest.query_row([talk.whole().end], |row| row.get(0))?;
            cursors.push(TalkCursor {
                chat: talk.chat,
                talk: talk.number,
                rows: talk.whole().start..last_row.saturating_add(1),
                stage: SearchStage::SiftEnd,
                candidates: BTreeSet::new(),
                hits: Vec::new(),
            });
        }
        Ok(Search { sieve: Sieve::new(&query.words), query, cursors, hits: Vec::new(), cost: 0 })
    }

    /// Reads one slice. After the last one, returns the latest messages that match, oldest first.
    pub(super) fn advance(&mut self, db: &Connection) -> Result<Option<Matches>, Error> {
        self.cost = 0;
        while self.cost < SLICE_COST {
            let Some(mut cursor) = self.cursors.pop() else { return self.results(db).map(Some) };
            let talk = Talk { db, chat: cursor.chat, number: cursor.talk };
            self.cost += STATEMENT_COST;
            cursor.stage = match cursor.stage {
                SearchStage::SiftEnd => self.sift_end(talk, &mut cursor)?,
                SearchStage::SiftAll { next_row } => self.sift_all(talk, &mut cursor, next_row)?,
                SearchStage::CheckEnd | SearchStage::CheckAll => self.check_next(talk, &mut cursor)?,
                SearchStage::Done => {
                    self.hits.append(&mut cursor.hits);
                    continue;
                }
            };
            self.cursors.push(cursor);
        }
        Ok(None)
    }

    /// Reads all remaining slices at once.
    pub(super) fn finish(mut self, db: &Connection) -> Result<Matches, Error> {
        loop {
            if let Some(found) = self.advance(db)? {
                return Ok(found);
            }
        }
    }

    /// Collects the candidates among the messages that are read last.
    fn sift_end(&mut self, talk: Talk<'_>, cursor: &mut TalkCursor) -> Result<SearchStage, Error> {
        let (condition, parameters) = Stretch::UpTo(Place::END).sql(talk.number);
        let sql = format!("SELECT text, {PLACE}, amended FROM messages WHERE {condition}");
        let mut select = talk.db.prepare_cached(&sql)?;
        let mut rows = select.query(params_from_iter(parameters))?;
        for _ in 0..=(cursor.rows.end - cursor.rows.start) / END_SHARE {
            let Some(row) = rows.next()? else { break };
            // A message's edit need not be among these rows.
            let is_amended: bool = row.get(5)?;
            if self.candidate(talk, row)?.is_some() || is_amended {
                cursor.candidates.insert(Place::of_message(row, 1)?);
            }
            if self.cost >= SLICE_COST {
                break;
            }
        }
        Ok(SearchStage::CheckEnd)
    }

    /// Collects the candidates from a row on, until the conversation or the slice ends.
    fn sift_all(
        &mut self,
        talk: Talk<'_>,
        cursor: &mut TalkCursor,
        first: i64,
    ) -> Result<SearchStage, Error> {
        let (condition, parameters) = Stretch::Arrived(first..cursor.rows.end).sql(talk.number);
        let sql = format!("SELECT text, {PLACE}, number FROM messages WHERE {condition}");
        let mut select = talk.db.prepare_cached(&sql)?;
        let mut rows = select.query(params_from_iter(parameters))?;
        while let Some(row) = rows.next()? {
            if self.cost >= SLICE_COST {
                return Ok(SearchStage::SiftAll { next_row: row.get(5)? });
            }
            cursor.candidates.extend(self.candidate(talk, row)?);
        }
        Ok(SearchStage::CheckAll)
    }

    /// Sifts a row of a text and a place. If it passes, returns that place, or for an edit, the place of the edited message.
    fn candidate(&mut self, talk: Talk<'_>, row: &Row<'_>) -> Result<Option<Place>, Error> {
        let stored = row.get_ref(0)?.as_blob()?;
        self.cost += ROW_COST + stored.len();
        let passes = if let Some(text) = plain_text(talk.chat, stored) {
            self.sieve.passes(text)
        } else {
            let stored = Bytes::copy_from_slice(stored);
            match payload::hidden(talk.chat, &stored) {
                Some(Extra::Amendment(Amendment { target, change: Change::Edit(text), .. })) => {
                    return if self.sieve.passes(&text) { talk.place(target) } else { Ok(None) };
                }
                Some(_) => false,
                None => self.sieve.passes(payload::text(talk.chat, &stored).safe().as_bytes()),
            }
        };
        passes.then(|| Place::of_message(row, 1)).transpose()
    }

    /// Checks the latest candidate.
    fn check_next(&mut self, talk: Talk<'_>, cursor: &mut TalkCursor) -> Result<SearchStage, Error> {
        let Some(place) = cursor.candidates.pop_last() else {
            return Ok(match cursor.stage {
                SearchStage::CheckEnd => SearchStage::SiftAll { next_row: cursor.rows.start },
                _ => SearchStage::Done,
            });
        };
        if let Some(id) = place.message_id()
            && let Some((number, line)) = self.matching(talk, id)?
            && cursor.rows.contains(&number)
        {
            cursor.add(&line);
        }
        // One more match shows that the list is cut.
        Ok(if cursor.hits.len() <= self.query.last { cursor.stage } else { SearchStage::Done })
    }

    /// Returns a message's row number, and the message as it is shown now, if that has all words.
    fn matching(&mut self, talk: Talk<'_>, id: MessageId) -> Result<Option<(i64, HistoryEntry)>, Error> {
        self.cost += 2 * STATEMENT_COST;
        Ok(talk.shown(id, &self.query.hidden)?.filter(|(_, line)| {
            self.cost += line.text.size();
            !line.text.is_withdrawn() && has_terms(&line.text.safe(), &self.query.words)
        }))
    }

    /// Reads the latest matches again, and returns those that still match.
    fn results(&mut self, db: &Connection) -> Result<Matches, Error> {
        // A group may have been renamed meanwhile.
        let talks = Talk::all(db)?;
        let mut found = Matches::default();
        let mut bytes = 0;
        self.hits.sort_by_key(|hit| Reverse(hit.at));
        for hit in std::mem::take(&mut self.hits) {
            let Some(&talk) = talks.iter().find(|talk| talk.number == hit.talk) else { continue };
            let Some((_, mut message)) = self.matching(talk, hit.id)? else { continue };
            bytes += message.text.size();
            if found.messages.len() == self.query.last || bytes > HISTORY_QUERY_BYTES {
                found.has_more = true;
                break;
            }
            talk.add_quote(&mut message, &self.query.hidden)?;
            let text = message.text.without_marks(|mark| talk.knows_mark(mark));
            let excerpt = timeline::excerpt(&text, &self.query.words);
            found.messages.push(FoundMessage { chat: talk.chat, message, excerpt });
        }
        found.messages.reverse();
        Ok(found)
    }
}

impl TalkCursor {
    fn add(&mut self, line: &HistoryEntry) {
        // The end of a conversation is sifted twice.
        if self.hits.iter().any(|hit| hit.id == line.id) {
            return;
        }
        // Each conversation keeps its order. Times only interleave different ones, since a clock can be wrong: a
        // message counts as no newer than those that follow it.
        let at = self.hits.last().map_or(line.at, |later| later.at.min(line.at));
        self.hits.push(SearchHit { talk: self.talk, id: line.id, at });
    }
}

/// Borrows the text of an ordinary message. Other contents, such as the offer of a file, are marked by a control character.
fn plain_text(chat: Chat, stored: &[u8]) -> Option<&[u8]> {
    let content = match chat {
        Chat::Group(_) => decury::chat::read(stored)?.bytes,
        Chat::User(_) => stored,
    };
    // Without an early exit, the compiler checks many bytes at once.
    let is_plain = content.iter().fold(true, |all, &byte| all & ((byte >= b' ') | (byte == b'\n')));
    is_plain.then_some(content)
}
