//! Finds messages by their words.
//!
//! It reads each conversation from its end. An index (SQLite's FTS5) would cost time and room with every delivery, for a
//! question that is rare.

use rusqlite::{Connection, Error, params};

use super::row::{COUNT_BITS, chat, entry, text};
use crate::model::Chat;
use crate::model::journal_record::{FoundMessage, SearchQuery};

/// Returns the latest messages that match, oldest first.
pub(super) fn search(connection: &Connection, query: &SearchQuery) -> Result<Vec<FoundMessage>, Error> {
    let mut chats = connection.prepare("SELECT kind, name, number FROM talks ORDER BY kind, name")?;
    let chats = chats.query_map([], |row| Ok((chat(row, 0)?, row.get(2)?)))?;
    let mut found = Vec::new();
    for next in chats {
        let (chat, number) = next?;
        found.extend(search_chat(connection, query, chat, number)?);
    }
    Ok(query.latest(found))
}

fn search_chat(
    connection: &Connection,
    query: &SearchQuery,
    chat: Chat,
    number: i64,
) -> Result<Vec<FoundMessage>, Error> {
    let mut select = connection.prepare(
        "SELECT incarnation, joined, count, sender, at, caught_up, text, proven, clock FROM messages \
         WHERE number >= ? AND number < ? ORDER BY number DESC",
    )?;
    let mut rows = select.query(params![number << COUNT_BITS, (number + 1) << COUNT_BITS])?;
    let mut found = Vec::new();
    while found.len() < query.last
        && let Some(row) = rows.next()?
    {
        if query.matches(&text(row, &chat)?) {
            found.push(FoundMessage { chat, message: entry(row, &chat)? });
        }
    }
    found.reverse();
    Ok(found)
}
