//! Deletes a conversation at the user's request. What tells new messages from repeated ones stays.

use decury_model::messages::erasure::Erasure;
use rusqlite::{Error, params};

use super::offered_files;
use super::place::Stretch;
use super::reading::Talk;
use super::row::{chat_key, time_column};
use super::trimming::MESSAGE_COST;

/// The fact that a rebuild is due. It is committed with the deletion, and so outlasts a crash or a full disk.
pub(super) const TRACES: &str = "traces";

impl Talk<'_> {
    /// Deletes messages, system lines and receipts. Returns the numbers of the files that are forgotten with them.
    pub(super) fn erase(self, erasure: Erasure) -> Result<Vec<u32>, Error> {
        let (sort_time, at) = (time_column(erasure.sort_time), time_column(erasure.at));
        let read = self.read_mark()?;
        let sql =
            "DELETE FROM messages WHERE number >> 40 = ? AND (sort_time <= ? OR written IS NULL AND at <= ?)";
        self.execute(sql, [self.number, sort_time, at])?;
        let sql = "DELETE FROM lines WHERE message >> 40 = ? AND (sort_time <= ? OR at <= ?)";
        self.execute(sql, [self.number, sort_time, at])?;
        let sql = "DELETE FROM receipts WHERE talk = ?1 AND NOT EXISTS (SELECT 1 FROM messages WHERE number >> 40 = ?1
                   AND incarnation = receipts.incarnation AND joined = receipts.joined AND count BETWEEN first AND last)";
        self.execute(sql, [self.number])?;
        let sql = "UPDATE talks SET erased = ?2, erased_at = ?3, erased_heard = ?4, bytes =
                   (SELECT coalesce(sum(?5 + length(text) + length(clock)), 0) FROM messages WHERE number >> 40 = ?1)
                   WHERE number = ?1";
        let heard = erasure.heard.map(|id| id.to_bytes());
        self.execute(sql, params![self.number, sort_time, at, heard, MESSAGE_COST.cast_signed()])?;
        self.raise_horizon(sort_time.saturating_add(1))?;
        if let Some(read) = read {
            self.keep_read_mark(read)?;
        }
        self.forget_unoffered_files()
    }

    /// Forgets the conversation's files, except for those that a stored message offers.
    fn forget_unoffered_files(self) -> Result<Vec<u32>, Error> {
        let (kind, name) = chat_key(&self.chat);
        let sql =
            "SELECT number, hash FROM files WHERE kind = ?1 AND (recipient = ?2 OR kind = 1 AND sender = ?2)";
        let mut select = self.db.prepare(sql)?;
        let mut files: Vec<(u32, [u8; 32])> =
            select.query_map(params![kind, name], |row| row.try_into())?.collect::<Result<_, _>>()?;
        self.scan(&Stretch::Arrived(self.whole()), &[], |_, _, line| {
            if let Some(offered) = line.text.file() {
                files.retain(|(_, hash)| *hash != offered.0);
            }
            !files.is_empty()
        })?;
        for &(number, _) in &files {
            offered_files::forget(self.db, number)?;
        }
        Ok(files.into_iter().map(|(number, _)| number).collect())
    }
}
