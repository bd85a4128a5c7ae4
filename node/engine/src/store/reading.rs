//! Reads the lines of conversations as they are shown: with their amendments, and without hidden users.

use std::ops::Range;

use decury::base::id::{MessageId, UserName};
use decury_model::messages::rows::{Placement, Quote};
use decury_model::payload;
use decury_model::payload::extra::Extra;
use decury_model::records::journal_record::{
    HISTORY_QUERY_MAX, HistoryEntry, HistoryQuery, LookedUp, Lookup,
};
use decury_model::{Amending, Chat, HistoryPart, MessageRef};
use rusqlite::types::FromSql;
use rusqlite::{Connection, Error, OptionalExtension as _, Params, Row, params, params_from_iter};

use super::place::{PLACE, Place, Stretch};
use super::row::{BY_ID, COUNT_BITS, ENTRY, bytes, chat, chat_key, entry, id_columns, message_id, parsed};

/// The most bytes of text in one answer.
pub(super) const HISTORY_QUERY_BYTES: usize = 8 * 1024 * 1024;

#[derive(Clone, Copy)]
pub(super) struct Talk<'a> {
    pub(super) db: &'a Connection,
    pub(super) chat: Chat,
    pub(super) number: i64,
}

impl<'a> Talk<'a> {
    pub(super) fn of(db: &'a Connection, chat: Chat) -> Result<Option<Talk<'a>>, Error> {
        let sql = "SELECT number FROM talks WHERE kind = ? AND name = ?";
        db.prepare_cached(sql)?
            .query_row(chat_key(&chat), |row| Ok(Talk { db, chat, number: row.get(0)? }))
            .optional()
    }

    /// Returns all conversations, groups first.
    pub(super) fn all(db: &'a Connection) -> Result<Vec<Talk<'a>>, Error> {
        let mut select = db.prepare_cached("SELECT kind, name, number FROM talks ORDER BY kind, name")?;
        select.query_map([], |row| Ok(Talk { db, chat: chat(row, 0)?, number: row.get(2)? }))?.collect()
    }

    /// Returns the row numbers of all messages.
    pub(super) fn whole(self) -> Range<i64> {
        self.number << COUNT_BITS..(self.number + 1) << COUNT_BITS
    }

    pub(super) fn execute(self, sql: &str, params: impl Params) -> Result<(), Error> {
        self.db.prepare_cached(sql)?.execute(params).map(drop)
    }

    /// Reads a column of the chat's own row.
    pub(super) fn column<T: FromSql>(self, column: &str) -> Result<T, Error> {
        let sql = format!("SELECT {column} FROM talks WHERE number = ?");
        self.db.prepare_cached(&sql)?.query_row([self.number], |row| row.get(0))
    }

    /// Reads columns of one message, if it is stored.
    pub(super) fn message<T>(
        self,
        id: MessageId,
        columns: &str,
        read: impl FnOnce(&Row<'_>) -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        let (incarnation, joined, count) = id_columns(id);
        let mut select = self.db.prepare_cached(&format!("SELECT {columns} FROM messages WHERE {BY_ID}"))?;
        select.query_row(params![self.number, incarnation, joined, count], read).optional()
    }

    /// Passes the lines of a stretch to `more`, for as long as it returns true.
    pub(super) fn scan(
        self,
        stretch: &Stretch,
        hidden: &[UserName],
        mut more: impl FnMut(Place, Placement, HistoryEntry) -> bool,
    ) -> Result<(), Error> {
        let (condition, parameters) = stretch.sql(self.number);
        let mut select = self.db.prepare_cached(&format!(
            "SELECT {ENTRY}, amended, placement & 1, placement & 2, {PLACE} FROM messages
             WHERE amends IS NULL AND {condition}"
        ))?;
        let mut rows = select.query(params_from_iter(parameters))?;
        while let Some(row) = rows.next()? {
            let mut line = entry(row, self.chat)?;
            if row.get(10)? {
                let amendments = self.amendments(line.id)?;
                line = line.revised(self.chat, amendments, hidden);
            }
            let placement = Placement { is_first_of_view: row.get(11)?, is_doubtful: row.get(12)? };
            if !hidden.contains(&line.from) && !more(Place::of_message(row, 13)?, placement, line) {
                break;
            }
        }
        Ok(())
    }

    /// Returns a message's row number, and the message as it was written if it is a line.
    pub(super) fn find(self, id: MessageId) -> Result<Option<(i64, Option<HistoryEntry>)>, Error> {
        self.message(id, &format!("{ENTRY}, number, amends IS NULL"), |row| {
            Ok((row.get(10)?, row.get::<_, bool>(11)?.then(|| entry(row, self.chat)).transpose()?))
        })
    }

    /// Returns a message's place in the order of reading.
    pub(super) fn place(self, id: MessageId) -> Result<Option<Place>, Error> {
        self.message(id, PLACE, |row| Place::of_message(row, 0))
    }

    /// Returns a message's row number, and the message as it is shown now, if it is.
    pub(super) fn shown(
        self,
        id: MessageId,
        hidden: &[UserName],
    ) -> Result<Option<(i64, HistoryEntry)>, Error> {
        match self.find(id)? {
            Some((number, Some(line))) if !hidden.contains(&line.from) => {
                Ok(Some((number, line.revised(self.chat, self.amendments(id)?, hidden))))
            }
            _ => Ok(None),
        }
    }

    pub(super) fn quote(self, id: MessageId, hidden: &[UserName]) -> Result<Quote, Error> {
        Ok(self
            .shown(id, hidden)?
            .map_or(Quote::missing(id), |(_, line)| line.quote(|mark| self.knows_mark(mark))))
    }

    /// Whether a stored key has this mark. After an error, the mark merely stays in a quote.
    pub(super) fn knows_mark(self, mark: u32) -> bool {
        let sql = "SELECT 1 FROM (SELECT key FROM users UNION ALL SELECT key FROM people
                                  UNION ALL SELECT value FROM facts WHERE name = 'public_key')
                   WHERE substr(key, 1, 4) = ?";
        self.db
            .prepare_cached(sql)
            .and_then(|mut select| select.exists([mark.to_be_bytes()]))
            .unwrap_or(false)
    }

    pub(super) fn add_quote(self, line: &mut HistoryEntry, hidden: &[UserName]) -> Result<(), Error> {
        line.text.quote = line.text.reply_to().map(|id| self.quote(id, hidden).map(Box::new)).transpose()?;
        Ok(())
    }

    /// Returns the amendments of a message that may still matter.
    pub(super) fn amendments(self, id: MessageId) -> Result<Vec<Amending>, Error> {
        let mut select = self.db.prepare_cached(
            "SELECT incarnation, joined, count, sender, proven, text FROM messages
             WHERE number >> 40 = ? AND amends = ? AND amends > ''",
        )?;
        let rows = select.query_map(params![self.number, id.to_string()], |row| {
            let Some(Extra::Amendment(amendment)) = payload::hidden(self.chat, &bytes(row, 5)?) else {
                return Ok(None);
            };
            Ok(Some(Amending { id: message_id(row)?, from: parsed(row, 3)?, proven: row.get(4)?, amendment }))
        })?;
        rows.filter_map(Result::transpose).collect()
    }

    /// Returns lines, oldest first. Returns `None` if there are none, or not the message next to which the part is.
    fn read(self, query: &HistoryQuery) -> Result<Option<Vec<HistoryEntry>>, Error> {
        // A program that follows a conversation must also get the messages that are late.
        let (stretch, next_to) = match query.part {
            HistoryPart::Pinned => return Ok(Some(Vec::from_iter(self.pinned(&query.hidden)?))),
            HistoryPart::Latest => (Some(Stretch::UpTo(Place::END)), None),
            HistoryPart::Before(id) => (self.place(id)?.map(Stretch::UpTo), Some(id)),
            HistoryPart::After(id) => {
                (self.find(id)?.map(|(number, _)| Stretch::Arrived(number..self.whole().end)), Some(id))
            }
        };
        let Some(stretch) = stretch else { return Ok(None) };
        let (mut lines, mut bytes) = (Vec::new(), 0);
        self.scan(&stretch, &query.hidden, |_, _, line| {
            if Some(line.id) == next_to {
                return true;
            }
            bytes += line.text.size();
            lines.extend((bytes <= HISTORY_QUERY_BYTES).then_some(line));
            bytes <= HISTORY_QUERY_BYTES && lines.len() < query.last.min(HISTORY_QUERY_MAX)
        })?;
        if let Stretch::UpTo(_) = stretch {
            lines.reverse();
        }
        for line in &mut lines {
            self.add_quote(line, &query.hidden)?;
        }
        Ok((query.part != HistoryPart::Latest || !lines.is_empty()).then_some(lines))
    }

    /// Returns the latest lines that match, the latest first.
    pub(super) fn latest(
        self,
        count: usize,
        hidden: &[UserName],
        matches: impl Fn(&HistoryEntry) -> bool,
    ) -> Result<Vec<HistoryEntry>, Error> {
        let mut found = Vec::new();
        self.scan(&Stretch::UpTo(Place::END), hidden, |_, _, line| {
            found.extend(Some(line).filter(&matches));
            found.len() < count
        })?;
        Ok(found)
    }
}

pub(super) fn query(
    db: &Connection,
    query: &HistoryQuery,
) -> Result<Option<(Chat, Vec<HistoryEntry>)>, Error> {
    for &chat in &query.chats {
        if let Some(lines) = Talk::of(db, chat)?.map(|talk| talk.read(query)).transpose()?.flatten() {
            return Ok(Some((chat, lines)));
        }
    }
    Ok(None)
}

pub(super) fn look_up(db: &Connection, me: UserName, lookup: &Lookup) -> Result<LookedUp, Error> {
    let author = if let MessageRef::LatestOf(user) = lookup.message { Some(user) } else { None };
    if lookup.may_be_private && is_latest_private(db, me, author, &lookup.hidden)? {
        return Ok(LookedUp::Private);
    }
    let talks = match lookup.chat {
        Some(chat) => Vec::from_iter(Talk::of(db, chat)?),
        None => Talk::all(db)?,
    };
    let is_meant =
        |line: &HistoryEntry| author.is_none_or(|user| line.from == user) && !line.text.is_withdrawn();
    for talk in talks {
        let line = match lookup.message {
            MessageRef::Id(id) => talk.find(id)?.and_then(|(_, line)| line),
            MessageRef::LatestOf(_) | MessageRef::Last => talk.latest(1, &lookup.hidden, is_meant)?.pop(),
        };
        if let Some(line) = line {
            let own = talk.amendments(line.id)?.into_iter().filter(|one| one.from == me);
            let version = own.map(|one| one.amendment.version).max().unwrap_or(0);
            return Ok(LookedUp::Found(line.original(talk.chat), version));
        }
    }
    Ok(LookedUp::Missing)
}

/// Whether the latest message that the user has got from an author, or from anyone, is a private one.
fn is_latest_private(
    db: &Connection,
    me: UserName,
    author: Option<UserName>,
    hidden: &[UserName],
) -> Result<bool, Error> {
    let (mut latest, mut is_private) = (0, false);
    // Private conversations come first, so that a group is only read back to the latest of their messages.
    for talk in Talk::all(db)?.into_iter().rev() {
        let is_group = talk.chat.group().is_some();
        if (is_group && !is_private)
            || (!is_group && author.is_some_and(|user| talk.chat != Chat::User(user)))
        {
            continue;
        }
        talk.scan(&Stretch::UpTo(Place::END), hidden, |_, _, line| {
            // Old messages may have come just now.
            let at = if line.caught_up { line.text.written_at.unwrap_or(line.at) } else { line.at };
            if at > latest && author.is_none_or(|user| line.from == user) && (is_group || line.from != me) {
                latest = at;
                is_private = !is_group;
            }
            at > latest
        })?;
    }
    Ok(is_private)
}
