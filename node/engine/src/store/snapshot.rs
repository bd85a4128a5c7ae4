//! Copies a store that a running node has locked, without that node's help.
//!
//! In write-ahead mode, SQLite changes the file only by copying pages from the log, and gives the log a new header before
//! it overwrites any. So if the header is the same before and after both are copied, the log has every page that has
//! changed meanwhile. Opening the copy then works as after a crash.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use decury_files::database::DatabaseError;
use decury_files::private_file;
use thiserror::Error;

use super::format::NOTE_OTHER_COMPUTER;
use super::scratch::Scratch;
use super::{FORMAT, STORE_FILE};

/// The beginning of the name of a copy's folder.
pub const PREFIX: &str = ".backup-";
const LOG_HEADER: u64 = 32;
/// Time after which a node that starts its log anew faster than the store can be copied is given up.
const COPY_WITHIN: Duration = Duration::from_secs(60);

/// The reason why there is no copy of a store.
#[derive(Debug, Error)]
pub enum SnapshotError {
    /// The disk has no room for it, or the store cannot be read.
    #[error("cannot make a copy of {0} in the data directory: {1}")]
    Copy(PathBuf, io::Error),
    /// The store changes all the time.
    #[error("the node writes faster than {0} can be copied; use decury stop first")]
    Busy(PathBuf),
    /// The copy cannot be opened.
    #[error(transparent)]
    Store(#[from] DatabaseError),
}

/// Returns a new directory in `place` with a checked copy of a store.
pub fn take(store: &Path, place: &Path) -> Result<Scratch, SnapshotError> {
    let deadline = Instant::now() + COPY_WITHIN;
    loop {
        let unwritable = |error| SnapshotError::Copy(store.to_owned(), error);
        let scratch = Scratch::new(PREFIX, place).map_err(unwritable)?;
        let copy = scratch.path().join(STORE_FILE);
        if try_copy(store, &copy).map_err(unwritable)? {
            // Closing it merges the log.
            check(&copy).map_err(|error| of_original(error, store))?;
            return Ok(scratch);
        }
        if Instant::now() >= deadline {
            return Err(SnapshotError::Busy(store.to_owned()));
        }
    }
}

/// Opens a copy of a store, notes there that the original exists, and closes it again.
pub fn check(copy: &Path) -> Result<(), DatabaseError> {
    let opened = FORMAT.open(copy, |store| {
        // Another program's database may have the same number of its format.
        store.prepare("SELECT text FROM messages")?;
        store.execute(NOTE_OTHER_COMPUTER, [])
    });
    opened.map(drop)
}

/// Lets an error about a copy name the store, since the copy is deleted by the time that the user reads it.
fn of_original(error: DatabaseError, store: &Path) -> SnapshotError {
    let store = store.to_owned();
    match error {
        DatabaseError::Damaged(_, why) => DatabaseError::Damaged(store, why).into(),
        DatabaseError::Newer(_, format, latest) => DatabaseError::Newer(store, format, latest).into(),
        DatabaseError::Outdated(_, why) | DatabaseError::Unusable(_, why) => {
            SnapshotError::Copy(store, io::Error::other(why))
        }
        foreign @ DatabaseError::Foreign(_) => foreign.into(),
    }
}

/// Returns whether the copy is of one moment.
fn try_copy(store: &Path, copy: &Path) -> io::Result<bool> {
    let log = |path: &Path| path.with_extension("db-wal");
    let before = generation(store, &log(store))?;
    io::copy(&mut File::open(store)?, &mut private_file::create_new(copy)?)?;
    if let Some(mut log_file) = open_if_there(&log(store))? {
        io::copy(&mut log_file, &mut private_file::create_new(&log(copy))?)?;
    }
    Ok(generation(store, &log(store))? == before)
}

/// Returns the log's header. Without one, a whole run of the node could pass unseen, so the file's time stands in for it.
fn generation(store: &Path, log: &Path) -> io::Result<(Vec<u8>, Option<SystemTime>)> {
    let mut header = Vec::new();
    if let Some(log) = open_if_there(log)? {
        log.take(LOG_HEADER).read_to_end(&mut header)?;
    }
    let modified = header.is_empty().then(|| fs::metadata(store)?.modified()).transpose()?;
    Ok((header, modified))
}

fn open_if_there(path: &Path) -> io::Result<Option<File>> {
    match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        opened => opened.map(Some),
    }
}
