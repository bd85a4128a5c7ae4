//! Removes deleted messages from the store, one slice in each transaction.
//!
//! SQLite's log gets every page that a transaction frees. So one large transaction would need as much room as it makes, just
//! when the user has none. The table `sweeps` says how far the work has come, so it goes on after a crash.

use std::collections::BTreeMap;

use decury::base::id::MessageId;
use decury_model::payload::erased::deciding_ids;
use rusqlite::{Connection, Error, OptionalExtension as _, params};

use super::reading::Talk;
use super::row::{bytes, chat, id_columns, message_id, number};
use super::trimming::MESSAGE_COST;

/// The fact that a rebuild is due. It is committed with the first deleted message, and so outlasts a crash or a full disk.
pub(super) const TRACES: &str = "traces";
/// The second of the first withdrawal since the last rebuild. It is committed with the withdrawal, and so outlasts a crash.
pub(super) const WITHDRAWN: &str = "withdrawn";
/// The sizes of a slice in messages. The first needs at most about 4 MB of room, if each message has its entries in other pages
/// of the two indexes. The others are for a disk that lacks even that.
pub(super) const SLICES: [u64; 3] = [512, 32, 1];
/// The bytes of text that a slice has for each of its messages. With longer texts, it ends early.
const BYTES_EACH: u64 = 512;

/// The rows of a conversation that may still have deleted messages.
#[derive(Clone, Copy)]
pub(super) struct Sweep<'a> {
    pub(super) talk: Talk<'a>,
    next: i64,
    last: i64,
}

/// A stored message that must go.
struct Deleted {
    row: i64,
    id: MessageId,
    bytes: u64,
}

impl<'a> Sweep<'a> {
    /// Returns a sweep that is not finished.
    pub(super) fn any(db: &'a Connection) -> Result<Option<Sweep<'a>>, Error> {
        let sql = "SELECT kind, name, talk, next, sweeps.last FROM sweeps JOIN talks ON number = talk";
        let read = |row: &rusqlite::Row<'_>| {
            let talk = Talk { db, chat: chat(row, 0)?, number: row.get(2)? };
            Ok(Sweep { talk, next: row.get(3)?, last: row.get(4)? })
        };
        db.prepare_cached(sql)?.query_row([], read).optional()
    }

    /// Goes through a slice of so many messages. Returns whether any was deleted.
    pub(super) fn advance(self, slice: u64) -> Result<bool, Error> {
        let talk = self.talk;
        let (deleted, next) = self.read(slice)?;
        talk.remove(&deleted)?;
        if next <= self.last {
            talk.execute("UPDATE sweeps SET next = ? WHERE talk = ?", [next, talk.number])?;
        } else {
            talk.execute("DELETE FROM sweeps WHERE talk = ?", [talk.number])?;
            talk.forget_oldest_runs()?;
        }
        Ok(!deleted.is_empty())
    }

    /// Returns the deleted messages in the next slice, and the row at which the one after it begins.
    fn read(self, slice: u64) -> Result<(Vec<Deleted>, i64), Error> {
        let mut select = self.talk.db.prepare_cached(
            "SELECT incarnation, joined, count, number, text, length(text) + length(clock) FROM messages
             WHERE number BETWEEN ? AND ? ORDER BY number",
        )?;
        let mut rows = select.query([self.next, self.last])?;
        let (mut deleted, mut room) = (Vec::new(), slice * BYTES_EACH);
        while let Some(row) = rows.next()? {
            let message = Deleted { row: row.get(3)?, id: message_id(row)?, bytes: number(row, 5)? };
            if room == 0 {
                return Ok((deleted, message.row));
            }
            room = room.saturating_sub(message.bytes.max(BYTES_EACH));
            let mut is_deleted = false;
            for id in deciding_ids(self.talk.chat, message.id, &bytes(row, 4)?) {
                is_deleted |= self.talk.is_erased(id)?;
            }
            if is_deleted {
                deleted.push(message);
            }
        }
        Ok((deleted, self.last + 1))
    }
}

impl Talk<'_> {
    /// Whether deleted messages may still be stored.
    pub(super) fn is_being_swept(self) -> Result<bool, Error> {
        self.db.prepare_cached("SELECT 1 FROM sweeps WHERE talk = ?")?.exists([self.number])
    }

    /// Removes messages, the oldest first, with their receipts and the system lines before them.
    fn remove(self, deleted: &[Deleted]) -> Result<(), Error> {
        let Some(last) = deleted.last() else { return Ok(()) };
        let read = self.read_mark()?;
        let mut senders = BTreeMap::new();
        for &Deleted { row, id, .. } in deleted {
            self.execute("DELETE FROM messages WHERE number = ?", [row])?;
            // A message that goes only as an amendment may follow others that stay.
            if self.is_erased(id)? {
                senders.insert(id.sender, id);
            }
        }
        for id in senders.into_values() {
            let (incarnation, joined, count) = id_columns(id);
            let sql = "DELETE FROM receipts WHERE talk = ? AND incarnation = ? AND joined = ? AND last <= ?";
            self.execute(sql, params![self.number, incarnation, joined, count])?;
        }
        self.execute("DELETE FROM lines WHERE message >= ? AND message < ?", [self.whole().start, last.row])?;
        let freed: u64 = deleted.iter().map(|message| MESSAGE_COST + message.bytes).sum();
        let sql = "UPDATE talks SET bytes = max(0, bytes - ?) WHERE number = ?";
        self.execute(sql, [freed.cast_signed(), self.number])?;
        read.map_or(Ok(()), |read| self.keep_read_mark(read))
    }
}
