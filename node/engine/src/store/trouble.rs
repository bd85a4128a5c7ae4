//! The errors of the database, as the user hears of them.

use decury_files::database::is_gone;
use decury_model::records::journal_record::StoreTrouble;
use rusqlite::{Error, ErrorCode};

/// Translates a database error into the trouble that the user is informed of.
pub(super) fn trouble(error: &Error) -> StoreTrouble {
    match error.sqlite_error_code() {
        _ if is_gone(error) => StoreTrouble::Gone,
        Some(ErrorCode::DiskFull) => StoreTrouble::Full,
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => StoreTrouble::Damaged,
        _ => StoreTrouble::Unusable,
    }
}
