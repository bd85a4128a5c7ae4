//! Remembers the hashes of large parts, so that a meeting reads only the messages that have come since the last one.
//!
//! A digest goes as soon as a message before its end is added, moved or deleted. Triggers see to the last two, and
//! [`Batch::settle`](super::batch::Batch::settle) to the first, for which a trigger would be too slow.

use decury::identity::UserKey;
use decury_model::payload::sync::{PART_SIZE_MAX, Part, Span};
use rusqlite::{Error, OptionalExtension as _, params};

use super::reading::Talk;
use super::row::{encoded_column, number, time_column};

/// The fewest messages that are worth a digest. Fewer are hashed again, until more have joined them.
const COUNT_MIN: u32 = PART_SIZE_MAX / 2;

/// Who has cut a conversation into parts. The digests of one cut don't overlap.
#[derive(Clone, Copy, Debug, serde::Serialize, serde::Deserialize)]
pub(super) enum Cut<'a> {
    /// This store, for the askers who may read the messages from this row on that have these keys.
    Own { first_row: i64, keys: Option<&'a [u8]>, has_keyless: bool },
    /// The store of this user. The digests cover all messages.
    Of(UserKey),
}

/// The digests of one cut.
pub(super) struct Digests<'a> {
    talk: Talk<'a>,
    cut: Vec<u8>,
}

impl<'a> Digests<'a> {
    pub(super) fn new(talk: Talk<'a>, cut: Cut<'_>) -> Result<Digests<'a>, Error> {
        Ok(Digests { talk, cut: encoded_column(&cut)? })
    }

    /// Returns the latest part that lies within a span, and the time before which it ends.
    pub(super) fn last_within(&self, span: Span) -> Result<Option<(Part, u64)>, Error> {
        let mut select = self.talk.db.prepare_cached(
            "SELECT since, count, hash, until FROM digests
             WHERE talk = ?1 AND until <= ?4 AND until > ?3 AND cut = ?2 AND since >= ?3 ORDER BY until DESC",
        )?;
        let within = params![self.talk.number, self.cut, time_column(span.from), time_column(span.to)];
        let found = select.query_row(within, |row| {
            Ok((Part { from: number(row, 0)?, count: row.get(1)?, hash: row.get(2)? }, number(row, 3)?))
        });
        found.optional()
    }

    /// Returns the part that has exactly this span.
    pub(super) fn of(&self, span: Span) -> Result<Option<Part>, Error> {
        let is_exact =
            |(part, to): &(Part, u64)| part.from == span.from && time_column(*to) == time_column(span.to);
        Ok(self.last_within(span)?.filter(is_exact).map(|(part, _)| part))
    }

    /// Stores a part that ends before `to` in the place of those that it overlaps, if it is large enough.
    pub(super) fn add(&self, part: Part, to: u64) -> Result<(), Error> {
        if part.count < COUNT_MIN {
            return Ok(());
        }
        let (talk, since, until) = (self.talk.number, time_column(part.from), time_column(to));
        self.talk.execute(
            "DELETE FROM digests WHERE talk = ? AND cut = ? AND until > ? AND since < ?",
            params![talk, self.cut, since, until],
        )?;
        let row = params![talk, until, self.cut, since, part.count, part.hash];
        self.talk.execute("INSERT INTO digests VALUES (?, ?, ?, ?, ?, ?)", row)
    }
}

impl Talk<'_> {
    /// Deletes the digests that a new message with this sort time may have made wrong.
    pub(super) fn forget_digests(self, sort_time: i64) -> Result<(), Error> {
        self.execute("DELETE FROM digests WHERE talk = ? AND until > ?", [self.number, sort_time])
    }
}
