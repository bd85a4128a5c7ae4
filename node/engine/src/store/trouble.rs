//! The errors of the database, as the user hears of them.

use std::io;

use decury_files::database::is_gone;
use decury_model::records::journal_record::StoreTrouble;
use rusqlite::{Error, ErrorCode, ffi};

/// Translates a database error into the trouble that the user is informed of.
pub(super) fn trouble(error: &Error) -> StoreTrouble {
    match error.sqlite_error_code() {
        _ if is_gone(error) => StoreTrouble::Gone,
        Some(ErrorCode::DiskFull) => StoreTrouble::Full,
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => StoreTrouble::Damaged,
        _ => StoreTrouble::Unusable,
    }
}

/// Returns an error of the file system as one of SQLite.
pub(super) fn failure(error: &io::Error) -> Error {
    let code = if error.kind() == io::ErrorKind::StorageFull { ffi::SQLITE_FULL } else { ffi::SQLITE_IOERR };
    Error::SqliteFailure(ffi::Error::new(code), Some(error.to_string()))
}
