//! The table of files that users offer each other.

use decury_model::{FileHash, FileOffer, FileReport, FileState};
use rusqlite::{Connection, Error, Row, params};

use super::row::{chat, chat_key, number, parsed};

/// The states in the order of their numbers in the table.
const STATES: [FileState; 5] =
    [FileState::Offered, FileState::Running, FileState::Complete, FileState::Cancelled, FileState::Failed];

/// Stores the state of a file.
pub(super) fn put(connection: &Connection, file: &FileReport) -> Result<(), Error> {
    let (kind, to) = chat_key(&file.to);
    let FileReport { offer: FileOffer { name, bytes, hash }, .. } = file;
    let state = STATES.iter().position(|state| *state == file.state).unwrap_or_default() as i64;
    let path = file.path.as_ref().and_then(|path| path.to_str());
    let modified = file.modified_us.map(u64::cast_signed);
    connection.execute(
        "INSERT OR REPLACE INTO files VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
        params![
            file.number,
            file.from.as_str(),
            kind,
            to,
            name,
            bytes.cast_signed(),
            hash.0,
            state,
            path,
            modified
        ],
    )?;
    Ok(())
}

/// Forgets a file.
pub(super) fn forget(connection: &Connection, number: u32) -> Result<(), Error> {
    connection.execute("DELETE FROM files WHERE number = ?", [number]).map(drop)
}

/// Returns all files, the oldest first.
pub(super) fn all(connection: &Connection) -> Result<Vec<FileReport>, Error> {
    let mut select = connection.prepare("SELECT * FROM files ORDER BY number")?;
    select.query_map([], file)?.collect()
}

fn file(row: &Row<'_>) -> Result<FileReport, Error> {
    let state: i64 = row.get(7)?;
    let known = usize::try_from(state).ok().and_then(|state| STATES.get(state));
    let state = *known.ok_or_else(|| Error::IntegralValueOutOfRange(7, state))?;
    let offer = FileOffer { name: row.get(4)?, bytes: number(row, 5)?, hash: FileHash(row.get(6)?) };
    let path: Option<String> = row.get(8)?;
    let file = FileReport::new(row.get(0)?, parsed(row, 1)?, chat(row, 2)?, offer);
    let modified_us = row.get::<_, Option<i64>>(9)?.map(i64::cast_unsigned);
    Ok(FileReport { state, path: path.map(Into::into), modified_us, ..file })
}
