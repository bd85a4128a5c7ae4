//! The timeline's part of the store: system lines and windows.

use std::collections::BTreeMap;

use decury::base::id::MessageId;
use decury_model::messages::rows::{Key, Position, SystemLine};
use decury_model::session::row_query::{MessageRow, Row, RowAnswer, RowQuery, Rows};
use decury_model::timeline::member_lines::{self, LineFilter};
use rusqlite::{Error, OptionalExtension as _, params};

use super::offers::Offers;
use super::place::{Place, Stretch};
use super::reading::Talk;
use super::row::{message_id, number};
use super::unread::Reader;

/// The items, and the bytes of text, on each side of a position.
const REACH_MAX: usize = 300;
const REACH_BYTES: usize = 1 << 20;
/// The number of system lines in a conversation.
const LINES_MAX: i64 = 10_000;

pub(super) fn read(offers: Offers<'_>, query: &RowQuery) -> Result<RowAnswer, Error> {
    let (db, mut answer) = (offers.db, RowAnswer::default());
    for &position in &query.positions {
        let rows = Talk::of(db, position.chat)?
            .map_or(Ok(Rows::EMPTY), |talk| talk.window(position, query, offers))?;
        answer.windows.insert(position, rows);
    }
    for talk in Talk::all(db)? {
        if query.counted.as_ref().is_none_or(|chats| chats.contains(&talk.chat)) && talk.has_begun()? {
            answer.unread.insert(talk.chat, Reader::new(talk, &query.me, &query.hidden)?.unread()?);
            if let Some(entry) = talk.pinned(&query.hidden)? {
                answer.pinned.insert(talk.chat, entry.quote(|mark| talk.knows_mark(mark)));
            }
            let latest = talk.latest(1, &query.hidden, |entry| entry.text.announcement.is_none())?;
            if let Some(entry) = latest.first() {
                let quote = entry.quote(|mark| talk.knows_mark(mark));
                answer.latest.insert(talk.chat, (quote, entry.text.written_at.unwrap_or(entry.at)));
            }
        }
    }
    Ok(answer)
}

pub(super) fn line_column(line: &SystemLine) -> Result<String, Error> {
    serde_json::to_string(line).map_err(|error| Error::ToSqlConversionFailure(error.into()))
}

impl Talk<'_> {
    /// Adds a line after the latest message. It replaces an equal one there.
    ///
    /// Returns its number.
    pub(super) fn add_line(
        self,
        after: i64,
        at: i64,
        sort_time: i64,
        line: &SystemLine,
    ) -> Result<i64, Error> {
        // A gap keeps its number, under which its missing messages are listed.
        if *line != SystemLine::Gap {
            self.execute(
                "DELETE FROM lines WHERE message = ? AND content = ?",
                params![after, line_column(line)?],
            )?;
        }
        let sql = "INSERT INTO lines (message, at, content, sort_time) VALUES (?, ?, ?, ?)
                   ON CONFLICT DO UPDATE SET at = excluded.at RETURNING number";
        let row = params![after, at, line_column(line)?, sort_time];
        let number = self.db.prepare_cached(sql)?.query_row(row, |row| row.get(0))?;
        let sql = "DELETE FROM lines WHERE number IN (SELECT number FROM lines WHERE message BETWEEN ? AND ?
                   ORDER BY message DESC, number DESC LIMIT -1 OFFSET ?)";
        self.execute(sql, [self.whole().start, after, LINES_MAX])?;
        Ok(number)
    }

    /// Moves the lines about removals and new keys above the message with this sort time, if they stand below it.
    pub(super) fn lift_key_changes(self, sort_time: i64) -> Result<(), Error> {
        let sql = "UPDATE lines SET sort_time = ?2 - 1 WHERE message >> 40 = ?1 AND sort_time >= ?2
                   AND coalesce(content -> '$.change.removed', content -> '$.change.rekeyed', content -> '$.change.new_key')
                       IS NOT NULL";
        self.execute(sql, [self.number, sort_time])
    }

    /// Whether there is more of a conversation than its horizon. After a deletion, that takes a new line.
    fn has_begun(self) -> Result<bool, Error> {
        let sql = "SELECT 1 FROM talks WHERE number = ?1 AND (kind = 0 OR last > moved AND erased = 0
                   OR EXISTS (SELECT 1 FROM messages WHERE number >> 40 = ?1 AND amends IS NULL))";
        self.db.prepare_cached(sql)?.exists([self.number])
    }

    fn window(self, position: Position, query: &RowQuery, offers: Offers<'_>) -> Result<Rows, Error> {
        let middle = match position.around {
            Some(Key::Message(id)) => self.place(id)?,
            Some(Key::Line(line)) => {
                let sql = "SELECT sort_time FROM lines WHERE number = ? AND message >> 40 = ?";
                let time = self.db.query_row(sql, [line, self.number], |row| row.get(0)).optional()?;
                time.map(|time| Place::of_line(time, line))
            }
            _ => None,
        };
        let middle = middle.unwrap_or(Place::END);
        let reach = position.reach.clamp(1, REACH_MAX);
        let mut found = self.shown_lines()?;
        let above = self.add_messages(&mut found, &Stretch::UpTo(middle), reach, query)?;
        let below = self.add_messages(&mut found, &Stretch::After(middle), reach, query)?;
        found.retain(|place, _| above.is_none_or(|it| it < *place) && below.is_none_or(|it| *place < it));

        // Lines that a screen shows as one item count once, and no window divides them.
        let found = Vec::from_iter(found);
        let items = found.chunk_by(|(_, row), (_, next)| member_lines::belong_together(row, next));
        let starts: Vec<Place> = items.map(|item| item[0].0).collect();
        let up_to_middle = starts.partition_point(|start| *start <= middle);
        let first = starts.get(up_to_middle.saturating_sub(reach)).copied().unwrap_or(Place::START);
        let end = starts.get(up_to_middle + reach).copied().unwrap_or(Place::END);
        let has_start = above.is_none() && up_to_middle <= reach;
        let has_end = below.is_none() && end == Place::END;
        let within = found.into_iter().filter(|(place, _)| (first..end).contains(place));
        let mut rows: Vec<Row> = within.map(|(_, row)| row).collect();
        let reader = Reader::new(self, &query.me, &query.hidden)?;
        for row in &mut rows {
            let Row::Message(row) = row else { continue };
            row.is_for_me = reader.is_for_me(&mut row.entry)?;
            if query.me.is(row.entry.from) {
                if row.entry.text.is_edited() {
                    row.edit = row.entry.original(self.chat).latest_edit(self.amendments(row.entry.id)?);
                }
                row.receipts = self.receipts(row.ticked())?;
            }
            if row.entry.text.offer().is_some() {
                row.file = offers.of_line(self, row.entry.id)?;
            }
        }
        let mut latest = None;
        self.scan(&Stretch::ArrivedLast(self.whole()), &query.hidden, |_, _, entry| {
            latest = Some(entry.id);
            false
        })?;
        let latest_amendment = latest.map(|id| self.last_amendment_after(id)).transpose()?.flatten();
        Ok(Rows { rows, has_start, has_end, latest, latest_amendment })
    }

    fn last_amendment_after(self, id: MessageId) -> Result<Option<MessageId>, Error> {
        let row: Option<i64> = self.message(id, "number", |row| row.get(0))?;
        let sql =
            "SELECT incarnation, joined, count FROM messages WHERE number > ? AND number < ? AND amends > ''
                   ORDER BY number DESC";
        self.db.prepare_cached(sql)?.query_row(params![row, self.whole().end], message_id).optional()
    }

    /// Returns the lines that screens show. That depends on the lines before, so it reads them all.
    fn shown_lines(self) -> Result<BTreeMap<Place, Row>, Error> {
        let sql = "SELECT sort_time, number, at, content FROM lines WHERE message >> 40 = ? ORDER BY sort_time, number";
        let mut select = self.db.prepare_cached(sql)?;
        let mut found = select.query([self.number])?;
        let mut filter = LineFilter::default();
        let mut lines = BTreeMap::new();
        while let Some(row) = found.next()? {
            if let Ok(line) = serde_json::from_str(&row.get::<_, String>(3)?)
                && filter.is_news(&line)
            {
                let place = Place::of_line(row.get(0)?, row.get(1)?);
                lines.insert(place, Row::Line { number: row.get(1)?, at: Some(number(row, 2)?), line });
            }
        }
        Ok(lines)
    }

    /// Adds the messages on one side of a position. Returns the place of the first one that is out of reach.
    fn add_messages(
        self,
        rows: &mut BTreeMap<Place, Row>,
        side: &Stretch,
        reach: usize,
        query: &RowQuery,
    ) -> Result<Option<Place>, Error> {
        let mut count = 0;
        let mut bytes = 0;
        let mut beyond = None;
        self.scan(side, &query.hidden, |place, placement, entry| {
            count += 1;
            bytes += entry.text.size();
            if count > reach || bytes > REACH_BYTES {
                beyond = Some(place);
                return false;
            }
            let row = MessageRow {
                entry,
                placement,
                edit: None,
                receipts: BTreeMap::new(),
                file: None,
                is_for_me: false,
            };
            rows.insert(place, Row::Message(Box::new(row)));
            true
        })?;
        Ok(beyond)
    }
}

#[cfg(test)]
mod tests {
    use decury_model::messages::rows::{MessageRange, Receipt, UNREAD_MAX};
    use decury_model::session::mentions::Me;
    use decury_model::session::sample;
    use decury_model::{Chat, JournalRecord, Names};
    use rusqlite::Connection;

    use super::super::tests::{PLENTY, StoreDir, delivered, id, name, write};
    use super::*;

    fn count(db: &Connection, table: &str) -> i64 {
        db.query_row(&format!("SELECT count(*) FROM {table}"), [], |row| row.get(0)).unwrap()
    }

    #[test]
    fn receipts_keep_their_holes_merge_and_go_with_their_messages() {
        let (scratch, bob) = (StoreDir::new(), name("bob"));
        let mut database = scratch.open(1_000);
        let chat = Chat::User(bob);
        let sent = |n: u64| sample::sent(bob, id(1, 0, 100 * n), "x".into());
        let receipt = |n: u64| {
            let range = MessageRange::of(id(1, 0, 100 * n));
            JournalRecord::Receipt { chat, user: bob, range, receipt: Receipt::Delivered }
        };
        write(&mut database, (1..=5).map(sent).chain([1, 2, 5, 4, 99].map(receipt)));
        let third = Talk::of(&database.connection, chat).unwrap().unwrap().receipts(id(1, 0, 300)).unwrap();
        assert_eq!((third[&bob], count(&database.connection, "receipts")), (Receipt::Sent, 2));
        write(&mut database, [receipt(3)]);
        assert_eq!(count(&database.connection, "receipts"), 1);
        write(&mut database, (6..50).map(sent));
        assert_eq!(count(&database.connection, "receipts"), 0);
    }

    #[test]
    fn the_restarts_that_an_earlier_release_has_stored_take_no_room_in_a_window() {
        let (scratch, group, pia) = (StoreDir::new(), name("lobby"), name("pia"));
        let mut database = scratch.open(PLENTY);
        let warning =
            "pia is a visitor of bob, in a browser; unless bob uses HTTPS, their network can read #lobby";
        let restart = [
            SystemLine::Away(pia),
            SystemLine::Joined(pia),
            SystemLine::Notice(warning.to_owned()),
            SystemLine::Lost(pia),
        ];
        for count in 1..=10 {
            write(&mut database, [delivered("lobby", id(2, 0, count), "x")]);
            write(&mut database, restart.clone().map(|line| JournalRecord::Line { group, line }));
        }
        let position = Position { chat: Chat::Group(group), around: None, reach: 11 };
        let me = Me::new(Some(name("ann")), &Names::default());
        let query = RowQuery { positions: vec![position], counted: None, me, hidden: Vec::new() };
        let window =
            &read(Offers { db: &database.connection, me: database.me }, &query).unwrap().windows[&position];
        assert_eq!((window.ids().count(), window.rows.len(), window.has_start), (10, 11, true));
        assert!(window.rows.iter().any(|row| matches!(row, Row::Line { line: SystemLine::Joined(_), .. })));
    }

    #[test]
    fn lines_windows_and_counts_are_bounded() {
        let (scratch, group) = (StoreDir::new(), name("lobby"));
        let mut database = scratch.open(PLENTY);
        let line = JournalRecord::Line { group, line: SystemLine::Gap };
        write(&mut database, (1..=1_100).map(|n| delivered("lobby", id(2, 0, n), &"x".repeat(4_096))));
        write(&mut database, [line.clone(), line.clone()]);
        assert_eq!(count(&database.connection, "lines"), 1);
        let aged = "WITH RECURSIVE old(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM old WHERE n < ?)
                    INSERT INTO lines (message, at, content) SELECT 1 << 40, 0, n FROM old";
        database.connection.execute(aged, [LINES_MAX]).unwrap();
        write(&mut database, [line]);
        assert_eq!(count(&database.connection, "lines"), LINES_MAX);

        let position = Position { chat: Chat::Group(group), around: None, reach: usize::MAX };
        let me = Me::new(Some(name("ann")), &Names::default());
        let answer = read(
            Offers { db: &database.connection, me: database.me },
            &RowQuery { positions: vec![position], counted: None, me, hidden: Vec::new() },
        )
        .unwrap();
        let window = &answer.windows[&position];
        assert!(matches!(window.rows.last(), Some(Row::Line { .. })) && !window.has_start);
        assert_eq!(
            (window.ids().count(), answer.unread[&position.chat].len()),
            (REACH_BYTES / 4_096, UNREAD_MAX)
        );
    }
}
