//! A store in an SQLite file, written by a thread. Changes that arrive during one commit share the next one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use decury::io::Waker;
use decury_files::database::{DatabaseError, FileFormat, FilePlace, explain, is_gone};
use decury_files::private_file;
use rusqlite::{Connection, Error, ErrorCode, OptionalExtension as _, Statement, params};

use super::{ChangeResult, DirectoryStore, KeyValue, SEALED, StoreChange, StoreEvent};

/// The store's file in the data directory.
pub const TRACKER_FILE: &str = "tracker.db";
/// The format of the file, with the steps from earlier ones.
pub const FORMAT: FileFormat =
    FileFormat { schema: include_str!("formats/schema.sql"), steps: &[include_str!("formats/to-2.sql")] };
/// Memory for the file's pages, in KiB. Changes are spread over the whole file, because each user has own keys.
const CACHE_KIB: i64 = 32 * 1024;
/// Pages in the write-ahead log after which it is merged into the file. SQLite's default would do that every few commits.
const LOG_PAGES: i64 = 8_192;
/// Number of changes after which a commit takes no more.
const CHANGES_PER_COMMIT: usize = 4_096;

/// The store. Dropping it waits until all changes are durable.
#[derive(Debug)]
pub struct SqliteStore {
    changes: Option<Sender<Vec<StoreChange>>>,
    events: Receiver<StoreEvent>,
    /// Number of changes without a result.
    open: usize,
    thread: Option<JoinHandle<()>>,
}

struct StoreWriter {
    path: PathBuf,
    connection: Connection,
    /// It follows the connection, so that it is dropped later.
    place: FilePlace,
    changes: Receiver<Vec<StoreChange>>,
    events: Sender<StoreEvent>,
    waker: Waker,
    has_failed: bool,
    /// Number of changes in the last commit.
    last_len: usize,
    last_commit: Duration,
}

impl SqliteStore {
    /// Opens the file in this directory, or creates it. Also returns its entries, but not those with large values.
    ///
    /// `waker` wakes the main loop when there are results.
    pub fn open(directory: &Path, waker: Waker) -> Result<(SqliteStore, Vec<KeyValue>), DatabaseError> {
        let path = directory.join(TRACKER_FILE);
        let unusable = |error: std::io::Error| DatabaseError::Unusable(path.clone(), error.to_string());
        let (connection, entries) = FORMAT.open(&path, |start| entries(start))?;
        let tuned = connection.pragma_update(None, "cache_size", -CACHE_KIB);
        tuned
            .and_then(|()| connection.pragma_update(None, "wal_autocheckpoint", LOG_PAGES))
            .map_err(|error| explain(&path, &error))?;
        let ((changes, receiver), (sender, events)) = (channel(), channel());
        let writer = StoreWriter {
            path: path.clone(),
            place: FilePlace::of(&connection, &path)?,
            connection,
            changes: receiver,
            events: sender,
            waker,
            has_failed: false,
            last_len: 0,
            last_commit: Duration::ZERO,
        };
        let thread = thread::Builder::new().name("store".to_owned()).spawn(move || writer.run());
        let thread = Some(thread.map_err(unusable)?);
        Ok((SqliteStore { changes: Some(changes), events, open: 0, thread }, entries))
    }
}

impl DirectoryStore for SqliteStore {
    fn submit(&mut self, changes: Vec<StoreChange>) {
        self.open += changes.len();
        if let Some(sender) = &self.changes {
            // If the thread has panicked, `poll` reports each change as failed.
            _ = sender.send(changes);
        }
    }

    fn poll(&mut self) -> Option<StoreEvent> {
        let event = match self.events.try_recv() {
            Ok(event) => event,
            Err(TryRecvError::Disconnected) if self.open > 0 => StoreEvent::Result(ChangeResult::Failed),
            Err(_) => return None,
        };
        self.open -= usize::from(matches!(event, StoreEvent::Result(_)));
        Some(event)
    }
}

impl Drop for SqliteStore {
    fn drop(&mut self) {
        self.changes = None;
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            log::error!("internal error: the thread that writes the data file has panicked");
        }
    }
}

impl StoreWriter {
    /// Works until there are no more changes.
    fn run(mut self) {
        while let Ok(mut batch) = self.changes.recv() {
            let results = self.write(&mut batch);
            // A full disk still answers reads.
            if results.is_err() || batch.iter().any(|change| !change.writes.is_empty()) {
                self.report(results.as_ref().err());
            }
            let results =
                results.unwrap_or_else(|_| batch.iter().map(|change| self.read_only(change)).collect());
            for (change, mut result) in batch.iter().zip(results) {
                if let Some(path) = &change.copy_to
                    && let Err(error) = self.copy(path)
                {
                    log::error!("cannot write the backup {}: {error}", path.display());
                    result = ChangeResult::Failed;
                }
                // If the main loop has ended already, no one needs the results.
                _ = self.events.send(StoreEvent::Result(result));
            }
            self.waker.wake();
        }
    }

    /// Applies the changes in one transaction, and adds those that arrive meanwhile. All are durable on return.
    fn write(&mut self, batch: &mut Vec<StoreChange>) -> Result<Vec<ChangeResult>, Error> {
        self.place.check(&self.connection)?;
        let until = Instant::now() + self.last_commit / 4;
        let transaction = self.connection.unchecked_transaction()?;
        let (mut statements, mut results) = (EntryStatements::new(&transaction)?, Vec::new());
        loop {
            for change in &batch[results.len()..] {
                results.push(statements.apply(change)?);
            }
            let Some(more) = self.more_changes(batch.len(), until) else { break };
            batch.extend(more);
        }
        drop(statements);
        let began = Instant::now();
        transaction.commit()?;
        (self.last_len, self.last_commit) = (batch.len(), began.elapsed());
        Ok(results)
    }

    /// Returns further changes for a batch. If it has fewer than last time, waits for them until `until`.
    ///
    /// The clients of the last commit get their answers together, and so their next requests come at nearly the same
    /// time. Without the short wait, the first of them would have a commit for itself, and all others the next one.
    fn more_changes(&self, len: usize, until: Instant) -> Option<Vec<StoreChange>> {
        match len {
            CHANGES_PER_COMMIT.. => None,
            _ if len >= self.last_len => self.changes.try_recv().ok(),
            _ => self.changes.recv_timeout(until.saturating_duration_since(Instant::now())).ok(),
        }
    }

    /// Executes a change after the failure of its batch. If it only reads, it may still succeed.
    fn read_only(&self, change: &StoreChange) -> ChangeResult {
        let read = || EntryStatements::new(&self.connection)?.apply(change);
        if change.writes.is_empty() { read().unwrap_or(ChangeResult::Failed) } else { ChangeResult::Failed }
    }

    /// Copies the file as it is now. Only a complete copy replaces an earlier one.
    fn copy(&self, path: &Path) -> io::Result<()> {
        private_file::replace(path, |_, aside| {
            let name = aside.to_str().ok_or(io::ErrorKind::InvalidFilename)?;
            self.connection.execute("VACUUM INTO ?", params![name]).map(drop).map_err(io::Error::other)
        })
    }

    /// Reports the first failure of a series, and its end.
    fn report(&mut self, error: Option<&Error>) {
        let path = self.path.display();
        match error {
            Some(error) if !self.has_failed => {
                let advice = match error.sqlite_error_code() {
                    _ if is_gone(error) => "put it back, or start the tracker again",
                    Some(ErrorCode::DiskFull) => "make room on the disk",
                    Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => {
                        "stop the tracker, and restore a backup"
                    }
                    _ => "check the disk and the permissions",
                };
                log::error!(
                    "cannot write to {path}: {error}; {advice}. Until then, no new accounts or letters are saved"
                );
            }
            None if self.has_failed => log::warn!("{path} is writable again"),
            _ => return,
        }
        self.has_failed = error.is_some();
        _ = self.events.send(StoreEvent::Reached(!self.has_failed));
    }
}

/// The statements of a transaction.
struct EntryStatements<'a> {
    select: Statement<'a>,
    insert: Statement<'a>,
    delete: Statement<'a>,
}

impl EntryStatements<'_> {
    fn new(connection: &Connection) -> Result<EntryStatements<'_>, Error> {
        Ok(EntryStatements {
            select: connection.prepare("SELECT value FROM entries WHERE key = ?")?,
            insert: connection.prepare("INSERT OR REPLACE INTO entries VALUES (?, ?)")?,
            delete: connection.prepare("DELETE FROM entries WHERE key = ?")?,
        })
    }

    fn apply(&mut self, change: &StoreChange) -> Result<ChangeResult, Error> {
        let current = self.read(change.expected.iter().map(|(key, _)| key))?;
        if current != change.expected {
            return Ok(ChangeResult::Conflict(current));
        }
        for (key, value) in &change.writes {
            match value {
                Some(value) => self.insert.execute(params![key, value])?,
                None => self.delete.execute(params![key])?,
            };
        }
        Ok(ChangeResult::Done(self.read(change.reads.iter())?))
    }

    fn read<'a>(&mut self, keys: impl Iterator<Item = &'a String>) -> Result<Vec<KeyValue>, Error> {
        let read = |key: &String| {
            let value = self.select.query_row(params![key], |row| row.get(0)).optional()?;
            Ok((key.clone(), value))
        };
        keys.map(read).collect()
    }
}

fn entries(connection: &Connection) -> Result<Vec<KeyValue>, Error> {
    let sql = "SELECT key, value FROM entries WHERE key NOT BETWEEN ?1 AND ?1 || '~' ORDER BY key";
    let mut select = connection.prepare(sql)?;
    select.query_map(params![SEALED], |row| Ok((row.get(0)?, Some(row.get(1)?))))?.collect()
}

#[cfg(test)]
mod tests {

    use decury::io::Driver;

    use super::*;

    /// Submits changes and waits for their results.
    fn change(store: &mut SqliteStore, driver: &mut Driver, changes: Vec<StoreChange>) -> Vec<ChangeResult> {
        let result = |event| if let StoreEvent::Result(result) = event { result } else { unreachable!() };
        let count = changes.len();
        store.submit(changes);
        let mut results = Vec::new();
        while results.len() < count {
            driver.wait(None).unwrap();
            results.extend(std::iter::from_fn(|| store.poll()).map(result));
        }
        results
    }

    #[test]
    fn a_file_of_the_first_format_opens() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path();
        let former = Connection::open(directory.join(TRACKER_FILE)).unwrap();
        former.execute_batch(FORMAT.schema).unwrap();
        former.pragma_update(None, "user_version", 1).unwrap();
        for key in ["account/ann", "mail/a-b/000000000000001f", "sealed/a-b/000000000000001f"] {
            former.execute("INSERT INTO entries VALUES (?, x'07')", params![key]).unwrap();
        }
        drop(former);
        let (store, entries) = SqliteStore::open(directory, Driver::new().unwrap().waker()).unwrap();
        let keys: Vec<&str> = entries.iter().map(|(key, _)| key.as_str()).collect();
        assert_eq!(keys, ["account/ann", "mail/000000000000001f/a-b"]);
        drop(store);
        let file = Connection::open(directory.join(TRACKER_FILE)).unwrap();
        let sealed = "SELECT count(*) FROM entries WHERE key = 'sealed/000000000000001f/a-b'";
        assert_eq!(file.query_row(sealed, [], |row| row.get::<_, i64>(0)), Ok(1));
    }

    #[cfg(unix)]
    #[test]
    fn no_change_succeeds_while_the_file_or_its_log_is_gone() {
        let scratch = tempfile::tempdir().unwrap();
        let (file, aside) = (scratch.path().join(TRACKER_FILE), scratch.path().join("aside"));
        let mut driver = Driver::new().unwrap();
        let (mut store, _) = SqliteStore::open(scratch.path(), driver.waker()).unwrap();
        let mut set = || {
            store.submit(vec![StoreChange::of("a".to_owned(), None, Some(b"1".to_vec()))]);
            loop {
                match store.poll() {
                    Some(StoreEvent::Result(result)) => return result,
                    Some(_) => {}
                    None => _ = driver.wait(None).unwrap(),
                }
            }
        };
        std::fs::rename(&file, &aside).unwrap();
        assert_eq!(set(), ChangeResult::Failed);
        std::fs::rename(&aside, &file).unwrap();
        assert_eq!(set(), ChangeResult::Done(Vec::new()));
        std::fs::remove_file(file.with_extension("db-wal")).unwrap();
        assert_eq!(set(), ChangeResult::Failed);
    }

    #[test]
    fn changes_apply_once_in_order_and_survive_a_restart() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path();
        let mut driver = Driver::new().unwrap();
        let set = |expected: Option<&[u8]>, value: Option<&[u8]>| {
            StoreChange::of("a".to_owned(), expected.map(<[u8]>::to_vec), value.map(<[u8]>::to_vec))
        };
        let (mut store, entries) = SqliteStore::open(directory, driver.waker()).unwrap();
        assert_eq!(entries, []);
        let changes = vec![set(None, Some(b"1")), set(None, Some(b"2")), set(Some(b"1"), Some(b"3"))];
        let conflict = ChangeResult::Conflict(vec![("a".to_owned(), Some(b"1".to_vec()))]);
        let done = || ChangeResult::Done(Vec::new());
        let expected = [done(), conflict, done()];
        assert_eq!(change(&mut store, &mut driver, changes), expected);
        drop(store);
        let (mut store, entries) = SqliteStore::open(directory, driver.waker()).unwrap();
        assert_eq!(entries, [("a".to_owned(), Some(b"3".to_vec()))]);
        let sealed = KeyValue::from((format!("{SEALED}a"), Some(b"long".to_vec())));
        let writes = vec![("a".to_owned(), None), sealed.clone()];
        let reads = vec![sealed.0.clone()];
        let both = StoreChange { writes, reads, ..StoreChange::default() };
        assert_eq!(change(&mut store, &mut driver, vec![both]), [ChangeResult::Done(vec![sealed])]);
        drop(store);
        assert_eq!(SqliteStore::open(directory, driver.waker()).unwrap().1, []);
    }
}
