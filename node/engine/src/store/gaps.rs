//! The messages that a line about a gap stands for. The line goes when they are all there.

use std::collections::BTreeSet;

use decury::base::id::{GroupName, MessageId};
use decury_model::messages::rows::SystemLine;
use rusqlite::{Connection, Error, params};

use super::reading::Talk;
use super::row::{id_columns, parsed};
use super::rows::line_column;

/// Returns the groups that have a line about a gap.
pub(super) fn groups(db: &Connection) -> Result<BTreeSet<GroupName>, Error> {
    let sql = "SELECT name FROM talks WHERE kind = 0 AND number IN (SELECT message >> 40 FROM lines WHERE content = ?)";
    db.prepare(sql)?.query_map([line_column(&SystemLine::Gap)?], |row| parsed(row, 0))?.collect()
}

impl Talk<'_> {
    /// Notes that the messages up to `last` belong to a gap, as far as they are not known yet.
    pub(super) fn add_to_gap(self, line: i64, last: MessageId) -> Result<(), Error> {
        let (incarnation, joined, count) = id_columns(last);
        let sql = "INSERT INTO gaps SELECT ?1, ?3, ?4, 1 + coalesce(max(count), 0), ?5 FROM known
                   WHERE talk = ?2 AND incarnation = ?3 AND joined = ?4 ON CONFLICT DO UPDATE SET last = excluded.last";
        self.execute(sql, params![line, self.number, incarnation, joined, count])
    }

    /// Deletes the lines of the gaps in which no message is known to be missing any more.
    pub(super) fn close_gaps(self) -> Result<(), Error> {
        // No one fetches the messages that the user has deleted.
        let sql = "UPDATE gaps SET first = max(first, 1 + iif(erased.joined = gaps.joined, erased.count, last)) FROM erased
                   WHERE talk = ?1 AND erased.incarnation = gaps.incarnation AND erased.joined >= gaps.joined
                   AND line IN (SELECT number FROM lines WHERE message >> 40 = ?1)";
        self.execute(sql, [self.number])?;
        let sql = "DELETE FROM gaps WHERE NOT EXISTS (SELECT 1 FROM lines WHERE number = line)
                   OR last - first < (SELECT count(*) FROM messages WHERE number >> 40 = ? AND incarnation = gaps.incarnation
                                      AND joined = gaps.joined AND count BETWEEN first AND last)";
        self.execute(sql, [self.number])?;
        let sql = "DELETE FROM lines WHERE message >> 40 = ? AND content = ?
                   AND NOT EXISTS (SELECT 1 FROM gaps WHERE line = lines.number)";
        self.execute(sql, params![self.number, line_column(&SystemLine::Gap)?])
    }

    /// Returns the sort times of the gaps, the first one last.
    pub(super) fn gaps(self) -> Result<Vec<i64>, Error> {
        let sql =
            "SELECT sort_time FROM lines WHERE message >> 40 = ? AND content = ? ORDER BY sort_time DESC";
        let mut select = self.db.prepare(sql)?;
        select.query_map(params![self.number, line_column(&SystemLine::Gap)?], |row| row.get(0))?.collect()
    }
}
