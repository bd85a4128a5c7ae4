//! Places in the order of reading, and the stretches of a conversation that can be read.

use std::ops::Range;

use decury::base::id::{Incarnation, MemberId, MessageId};
use rusqlite::{Error, Row};

use super::row::{id_columns, time_column};

/// The columns by which messages are ordered for reading.
pub(super) const PLACE: &str = "sort_time, incarnation, joined, count";

/// The place of a message or a system line. A line follows all messages with its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place([i64; 4]);

impl Place {
    pub(super) const START: Place = Place([i64::MIN; 4]);
    pub(super) const END: Place = Place([i64::MAX; 4]);

    /// Reads the columns of [`PLACE`].
    pub(super) fn of_message(row: &Row<'_>, first: usize) -> Result<Place, Error> {
        Ok(Place([row.get(first)?, row.get(first + 1)?, row.get(first + 2)?, row.get(first + 3)?]))
    }

    pub(super) fn of(sort_time: u64, id: MessageId) -> Place {
        let (incarnation, joined, count) = id_columns(id);
        Place([time_column(sort_time), incarnation, joined.into(), count])
    }

    pub(super) fn of_line(sort_time: i64, number: i64) -> Place {
        Place([sort_time, i64::MAX, i64::MAX, number])
    }

    /// Returns the id of the message at this place, unless it is the place of a system line.
    pub(super) fn message_id(self) -> Option<MessageId> {
        let [_, incarnation, joined, count] = self.0;
        let sender =
            MemberId { incarnation: Incarnation(incarnation.cast_unsigned()), join: joined.try_into().ok()? };
        Some(MessageId { sender, count: count.cast_unsigned() })
    }

    pub(super) fn sort_time(self) -> i64 {
        self.0[0]
    }

    /// Returns the parameters for a conversation's number and the columns of [`PLACE`].
    pub(super) fn parameters(self, talk: i64) -> [i64; 5] {
        let [time, incarnation, joined, count] = self.0;
        [talk, time, incarnation, joined, count]
    }
}

/// Some messages of a conversation, and the direction in which to go through them.
#[derive(Clone, Debug)]
pub(super) enum Stretch {
    /// Those that are read after a place, the nearest first.
    After(Place),
    /// Those that are read up to a place, the nearest first.
    UpTo(Place),
    /// Those with these row numbers, in the order of arrival.
    Arrived(Range<i64>),
    /// The same, the latest first.
    ArrivedLast(Range<i64>),
}

impl Stretch {
    /// Returns the end of a query for the table `messages`, and its parameters.
    pub(super) fn sql(&self, talk: i64) -> (&'static str, Vec<i64>) {
        match self {
            Stretch::After(place) => (
                "number >> 40 = ? AND (sort_time, incarnation, joined, count) > (?, ?, ?, ?)
                 ORDER BY sort_time, incarnation, joined, count",
                place.parameters(talk).into(),
            ),
            Stretch::UpTo(place) => (
                "number >> 40 = ? AND (sort_time, incarnation, joined, count) <= (?, ?, ?, ?)
                 ORDER BY sort_time DESC, incarnation DESC, joined DESC, count DESC",
                place.parameters(talk).into(),
            ),
            Stretch::Arrived(rows) => {
                ("number >= ? AND number < ? ORDER BY number", vec![rows.start, rows.end])
            }
            Stretch::ArrivedLast(rows) => {
                ("number >= ? AND number < ? ORDER BY number DESC", vec![rows.start, rows.end])
            }
        }
    }
}
