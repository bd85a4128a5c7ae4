//! Keeps a lowered limit of the history from deleting messages before the user has been warned.

use decury_model::records::journal_record::HistoryExcess;
use rusqlite::{Connection, Error, OptionalExtension as _};

use super::row::number;

/// The number of full private conversations that the file has room for. Everyone in reach can begin one.
pub(super) const PRIVATE_CHATS_MAX: u64 = 16;

/// The room for new messages in a run that does not apply its limit yet.
const GROWTH: u64 = 64 << 20;

/// The room for the messages of one conversation, in bytes.
#[derive(Clone, Copy, Debug)]
pub enum HistoryLimit {
    /// The oldest messages make room for new ones.
    Enforced(u64),
    /// The run deletes nothing and warns of nothing, because it only serves a command that sends or reads.
    Suspended(u64),
}

/// Returns the smallest limit that keeps all stored messages.
fn needed(db: &Connection) -> Result<u64, Error> {
    let sql = "SELECT coalesce(max(bytes), 0), coalesce(sum(bytes * kind), 0) FROM talks";
    let (largest, private) = db.query_row(sql, [], |row| Ok((number(row, 0)?, number(row, 1)?)))?;
    Ok(largest.max(private.div_ceil(PRIVATE_CHATS_MAX)))
}

/// Returns a limit that keeps all stored messages, and has room for new ones.
pub(super) fn keeping_all(db: &Connection, limit: u64) -> Result<u64, Error> {
    Ok(limit.max(needed(db)?.saturating_add(GROWTH)))
}

/// Compares the stored messages with a limit. Forgets an earlier warning if they fit.
pub(super) fn excess(db: &Connection, limit: u64) -> Result<Option<HistoryExcess>, Error> {
    let needed = needed(db)?;
    if needed <= limit {
        return db.execute("DELETE FROM facts WHERE name = 'history'", []).map(|_| None);
    }
    let announced = db.query_row("SELECT value FROM facts WHERE name = 'history'", [], |row| number(row, 0));
    Ok(Some(HistoryExcess { limit, needed, is_applied: announced.optional()? == Some(limit) }))
}

/// Returns the limit of this run.
pub(super) fn in_force(limit: u64, excess: Option<HistoryExcess>) -> u64 {
    excess.filter(|excess| !excess.is_applied).map_or(limit, |excess| excess.needed.saturating_add(GROWTH))
}
