//! Copies a store that a running node has locked, without that node's help.
//!
//! In write-ahead mode, SQLite changes the file only by copying pages from the log, and gives the log a new header before
//! it overwrites any. So if the header is the same before and after both are copied, the log has every page that has
//! changed meanwhile. Opening the copy then works as after a crash.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use decury_cli::private_file;
use tempfile::TempDir;

use super::BackupError;
use crate::store::{FORMAT, STORE_FILE};

const LOG_HEADER: u64 = 32;
/// Time after which a node that starts its log anew faster than the store can be copied is given up.
const COPY_WITHIN: Duration = Duration::from_secs(60);

/// Returns a new directory in `place` with a checked copy of a store.
pub(super) fn take(store: &Path, place: &Path) -> Result<TempDir, BackupError> {
    let deadline = Instant::now() + COPY_WITHIN;
    loop {
        let unwritable = |error| BackupError::Write(place.to_owned(), error);
        let scratch = TempDir::with_prefix_in(".backup-", place).map_err(unwritable)?;
        let copy = scratch.path().join(STORE_FILE);
        if try_copy(store, &copy).map_err(unwritable)? {
            // Closing it merges the log.
            FORMAT.open(&copy, |_| Ok(()))?;
            return Ok(scratch);
        }
        if Instant::now() >= deadline {
            let why = io::Error::other("the node writes faster than it can be copied; use decury stop first");
            return Err(BackupError::Read(store.to_owned(), why));
        }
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
