//! Which messages the user has read, here or on another computer.
//!
//! Here, that is all that has arrived up to a mark. Messages arrive in another order elsewhere, so computers tell each other
//! the ids. Only for old messages does a sort time stand in for those.

use std::collections::BTreeMap;

use decury::base::id::{MemberId, MessageId};
use decury_model::messages::rows::MessageRange;
use decury_model::payload::sync::{Answer, READ_RANGES_MAX};
use rusqlite::{Error, OptionalExtension as _, params};

use super::reading::Talk;
use super::row::{decoded, encoded_column, message_id, number, time_column};

/// The number of latest messages that an answer names by their ids.
const NAMED_MAX: usize = 2_048;
/// The number of stored ranges. The time in later answers covers those that make room.
const RANGES_MAX: usize = 4 * READ_RANGES_MAX;

/// What the user has read of a conversation.
pub(super) struct ReadMarks {
    /// The last row that is read here.
    pub(super) row: Option<i64>,
    /// The messages up to this sort time are read elsewhere, and so are those in the ranges.
    time: i64,
    pub(super) ranges: Vec<MessageRange>,
}

impl ReadMarks {
    pub(super) fn has(&self, row: i64, sort_time: i64, id: MessageId) -> bool {
        self.row.is_some_and(|last| row <= last) || self.has_elsewhere(sort_time, id)
    }

    pub(super) fn has_elsewhere(&self, sort_time: i64, id: MessageId) -> bool {
        sort_time <= self.time || self.ranges.iter().any(|range| range.contains(id))
    }
}

impl Talk<'_> {
    pub(super) fn read_marks(self) -> Result<ReadMarks, Error> {
        let mut select =
            self.db.prepare_cached("SELECT read_time, read_ranges FROM talks WHERE number = ?")?;
        let (time, ranges) = select.query_row([self.number], |row| Ok((row.get(0)?, decoded(row, 1)?)))?;
        Ok(ReadMarks { row: self.read_mark()?, time, ranges })
    }

    /// Adds what another computer has answered.
    pub(super) fn add_read(self, sort_time: u64, new: &[MessageRange]) -> Result<(), Error> {
        let mut ranges = self.read_marks()?.ranges;
        for &(mut range) in new.iter().rev() {
            let MessageRange { sender, first, last } = range;
            let overlaps =
                |old: &mut MessageRange| old.sender == sender && old.first <= last && first <= old.last;
            for old in ranges.extract_if(.., overlaps) {
                range.first = range.first.min(old.first);
                range.last = range.last.max(old.last);
            }
            ranges.push(range);
        }
        ranges.drain(..ranges.len().saturating_sub(RANGES_MAX));
        let sql = "UPDATE talks SET read_time = max(read_time, ?), read_ranges = ? WHERE number = ?";
        self.execute(sql, params![time_column(sort_time), encoded_column(&ranges)?, self.number])
    }

    /// Tells another computer what the user has read, the latest messages first.
    pub(super) fn answer_read(self) -> Result<Answer, Error> {
        let marks = self.read_marks()?;
        let mut select = self.db.prepare_cached(
            "SELECT incarnation, joined, count, number, sort_time FROM messages
             WHERE number >> 40 = ? AND sort_time > ? ORDER BY sort_time DESC",
        )?;
        let mut rows = select.query([self.number, marks.time])?;
        let mut ranges: Vec<MessageRange> = Vec::new();
        // The range of each sender whose last message so far is read.
        let mut growing: BTreeMap<MemberId, usize> = BTreeMap::new();
        let mut named = 0;
        let mut up_to = marks.time.cast_unsigned();
        while let Some(row) = rows.next()? {
            let (id, sort_time) = (message_id(row)?, row.get(4)?);
            named += 1;
            if named > NAMED_MAX || ranges.len() == READ_RANGES_MAX {
                up_to = self.highest_read(&marks, sort_time)?;
                break;
            }
            let place = growing.remove(&id.sender);
            if !marks.has(row.get(3)?, sort_time, id) {
                continue;
            }
            // The counts of private messages are times. In a group, a gap is a message that may still come.
            let precedes = |place: &usize| match ranges[*place].first.checked_sub(id.count) {
                Some(distance) => distance == 1 || self.chat.user().is_some(),
                None => false,
            };
            let place = place.filter(precedes).unwrap_or(ranges.len());
            match ranges.get_mut(place) {
                Some(range) => range.first = id.count,
                None => ranges.push(MessageRange::of(id)),
            }
            growing.insert(id.sender, place);
        }
        Ok(Answer::Read(up_to, ranges.into_iter().collect()))
    }

    /// Returns the highest sort time up to `limit` that is read.
    fn highest_read(self, marks: &ReadMarks, limit: i64) -> Result<u64, Error> {
        let Some(last) = marks.row else { return Ok(marks.time.cast_unsigned()) };
        let mut select = self.db.prepare_cached(
            "SELECT sort_time FROM messages WHERE number >> 40 = ? AND sort_time > ? AND sort_time <= ? AND +number <= ?
             ORDER BY sort_time DESC",
        )?;
        let here =
            select.query_row([self.number, marks.time, limit, last], |row| number(row, 0)).optional()?;
        Ok(here.unwrap_or(marks.time.cast_unsigned()))
    }
}
