//! Reads a group's messages for other members: for those who catch up, and for the mailboxes of those who are away.

use decury::base::id::{MessageId, UserName};
use decury::base::limits::{INSERTED_WITHIN, STORE_BYTES, STORE_MESSAGES};
use decury::endpoint::StoredMessage;
use decury_model::Backlog;
use decury_model::messages::rows::Receipt;
use decury_model::messages::times::Times;
use decury_tracker::limits::LETTER_PART_MAX;
use rusqlite::{Error, Row, params};

use super::reading::Talk;
use super::row::{BACKFILLED, author_proof, bytes, id_columns, message_id, number, optional_number, parsed};

/// More messages than one note has room for.
const LAST_WORDS_MAX: usize = 512;
/// The columns that [`whole`] reads.
const WHOLE: &str = "incarnation, joined, count, sender, clock, text, proven, proof, written, sort_time";
const LATEST_FIRST: &str = "ORDER BY sort_time DESC, incarnation DESC, joined DESC, count DESC";

fn whole(row: &Row<'_>) -> Result<(StoredMessage, Times), Error> {
    let (from, clock, payload) = (parsed(row, 3)?, parsed(row, 4)?, bytes(row, 5)?);
    let (proven, proof) = (row.get(6)?, author_proof(row, 7)?);
    let times = Times { written: optional_number(row, 8)?, sort_time: Some(number(row, 9)?) };
    Ok((StoredMessage { id: message_id(row)?, from, clock, payload, proven, proof }, times))
}

impl Talk<'_> {
    /// Returns the latest messages, oldest first, as many as a member keeps for catching up.
    ///
    /// They keep the order of delivery, unless sync has brought some of the last. Then only that of reading has a place for all.
    pub(super) fn for_catching_up(self) -> Result<Vec<(StoredMessage, Times)>, Error> {
        let (talk, first, end) = (self.number, self.first_shared_row()?, self.whole().end);
        let by_time =
            format!("FROM messages WHERE number >> 40 = {talk} AND +number >= {first} {LATEST_FIRST}");
        let last_synced = format!(
            "SELECT 1 FROM (SELECT placement {by_time} LIMIT {INSERTED_WITHIN}) WHERE placement & {BACKFILLED}"
        );
        let source = match self.db.prepare(&last_synced)?.exists([])? {
            true => by_time,
            false => format!(
                "FROM messages WHERE number >= {first} AND number < {end} AND NOT placement & {BACKFILLED} ORDER BY number DESC"
            ),
        };
        let mut select = self.db.prepare(&format!("SELECT {WHOLE} {source} LIMIT {STORE_MESSAGES}"))?;
        let (mut messages, mut size) = (Vec::new(), 0);
        for found in select.query_map([], whole)? {
            let (message, times) = found?;
            size += message.payload.len();
            if size > STORE_BYTES {
                break;
            }
            messages.push((message, times));
        }
        messages.reverse();
        Ok(messages)
    }

    /// Returns the messages that have arrived from this one on. Those that sync has brought have their sort times.
    pub(super) fn arrived_from(self, first: MessageId) -> Result<Vec<(MessageId, Option<u64>)>, Error> {
        let (incarnation, joined, count) = id_columns(first);
        let is_known = "SELECT 1 FROM known WHERE talk = ? AND incarnation = ? AND joined = ? AND count >= ?";
        let row = params![self.number, incarnation, joined, count];
        let start = match self.find(first)? {
            Some((number, _)) => number,
            // The history has outgrown its limit since, so all that is left of it came later.
            None if self.db.prepare(is_known)?.exists(row)? => 0,
            // A crash came before the message was saved.
            None => return Ok(Vec::new()),
        };
        let mut select = self.db.prepare_cached(&format!(
            "SELECT incarnation, joined, count, iif(placement & {BACKFILLED}, sort_time, NULL) FROM messages
             WHERE number >= ? AND number < ? ORDER BY number LIMIT {STORE_MESSAGES}"
        ))?;
        let rows = [start.max(self.first_shared_row()?), self.whole().end];
        select.query_map(rows, |row| Ok((message_id(row)?, optional_number(row, 3)?)))?.collect()
    }

    /// Returns the user's latest messages, the last one first, back to one that another member has.
    pub(super) fn last_words(self, me: UserName) -> Result<Vec<(StoredMessage, Times)>, Error> {
        let mut select = self.db.prepare(&format!(
            "SELECT {WHOLE} FROM messages WHERE number >> 40 = ? AND +number >= ? AND sender = ? {LATEST_FIRST} LIMIT {LAST_WORDS_MAX}"
        ))?;
        let mut words = Vec::new();
        for found in select.query_map(params![self.number, self.first_shared_row()?, me.as_str()], whole)? {
            let (message, times) = found?;
            let receipts = super::receipts::of(self.db, message.id)?;
            if receipts.iter().any(|(user, receipt)| *user != me && *receipt == Receipt::Delivered) {
                break;
            }
            words.push((message, times));
        }
        Ok(words)
    }

    /// Returns the first of these messages, at least as many as fill a letter.
    pub(super) fn backlog(self, ids: &[MessageId]) -> Result<Backlog, Error> {
        let (mut backlog, mut size) = (Backlog::default(), 0);
        for &id in ids {
            match self.message(id, WHOLE, whole)? {
                Some((message, times)) => {
                    size += message.payload.len();
                    backlog.messages.push((message, times));
                }
                None => backlog.gone.push(id),
            }
            if size >= LETTER_PART_MAX {
                break;
            }
        }
        Ok(backlog)
    }
}
