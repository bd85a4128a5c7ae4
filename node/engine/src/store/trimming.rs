//! Deletes the messages of a full conversation that are read first. So a withdrawal outlasts its message.
//!
//! The pinned message stays, however old it is.

use std::collections::BTreeMap;

use rusqlite::{Error, OptionalExtension as _, params, params_from_iter};

use super::place::{PLACE, Place};
use super::reading::Talk;
use super::row::{message_id, number};

/// The fixed part of a message's size in bytes. Its text and its clock add to this.
pub(super) const MESSAGE_COST: u64 = 64;

impl Talk<'_> {
    /// Makes a conversation of so many bytes fit a limit, and returns its new size. Reads only the rows that it deletes.
    pub(super) fn trim(self, mut bytes: u64, limit: u64) -> Result<u64, Error> {
        let kept = self.kept_rows()?;
        let mut oldest = self.db.prepare_cached(&format!(
            "SELECT {PLACE}, length(text) + length(clock), number FROM messages WHERE number >> 40 = ? ORDER BY {PLACE}"
        ))?;
        let mut rows = oldest.query([self.number])?;
        let mut kept_bytes = 0;
        let (mut last, mut senders) = (Place::START, BTreeMap::new());
        while bytes > limit {
            let Some(row) = rows.next()? else {
                bytes = kept_bytes;
                break;
            };
            let size = MESSAGE_COST + number(row, 4)?;
            if kept.contains(&row.get(5)?) {
                kept_bytes += size;
                continue;
            }
            last = Place::of_message(row, 0)?;
            let (incarnation, joined, count): (i64, i64, i64) = (row.get(1)?, row.get(2)?, row.get(3)?);
            let highest = senders.entry((incarnation, joined)).or_insert(count);
            *highest = count.max(*highest);
            bytes = bytes.saturating_sub(size);
        }
        drop(rows);
        for ((incarnation, joined), count) in senders {
            let sql = "DELETE FROM receipts WHERE talk = ? AND incarnation = ? AND joined = ? AND last <= ?";
            self.execute(sql, [self.number, incarnation, joined, count])?;
        }
        self.delete_up_to(last, kept)?;
        Ok(bytes)
    }

    /// Returns the row numbers of the pin, its message and that one's edit. No row has the number 0.
    fn kept_rows(self) -> Result<[i64; 3], Error> {
        let mut kept = [0; 3];
        for (row, id) in kept.iter_mut().zip(self.pinned_rows()?) {
            *row = self.message(id, "number", |row| row.get(0))?.unwrap_or(0);
        }
        Ok(kept)
    }

    fn delete_up_to(self, last: Place, kept: [i64; 3]) -> Result<(), Error> {
        let read = self.read_mark()?;
        let sql = format!(
            "DELETE FROM messages WHERE number >> 40 = ? AND ({PLACE}) <= (?, ?, ?, ?) AND +number NOT IN (?, ?, ?)"
        );
        self.execute(&sql, params_from_iter(last.parameters(self.number).into_iter().chain(kept)))?;
        let sql = "DELETE FROM lines WHERE message >> 40 = ? AND sort_time < ?";
        self.execute(sql, [self.number, last.sort_time()])?;
        self.raise_horizon(last.sort_time().saturating_add(1))?;
        read.map_or(Ok(()), |read| self.keep_read_mark(read))
    }

    /// Makes sync leave out all messages before this time.
    pub(super) fn raise_horizon(self, time: i64) -> Result<(), Error> {
        let sql = "UPDATE talks SET horizon = max(horizon, ?) WHERE number = ?";
        self.execute(sql, [time, self.number])
    }

    /// Returns the row number of the last message that the user has read.
    pub(super) fn read_mark(self) -> Result<Option<i64>, Error> {
        let read: Option<String> = self.column("read")?;
        let Some(id) = read.and_then(|id| id.parse().ok()) else { return Ok(None) };
        Ok(self.find(id)?.map(|(number, _)| number))
    }

    /// A late message can be deleted before those that have arrived earlier. They stay read.
    pub(super) fn keep_read_mark(self, read: i64) -> Result<(), Error> {
        let sql = "SELECT incarnation, joined, count FROM messages WHERE number BETWEEN ? AND ? ORDER BY number DESC";
        let id = self.db.prepare_cached(sql)?.query_row([self.whole().start, read], message_id).optional()?;
        let Some(id) = id else { return Ok(()) };
        let sql = "UPDATE talks SET read = ? WHERE number = ?";
        self.execute(sql, params![id.to_string(), self.number])
    }
}
