//! Opens a program's SQLite file: creates it, checks it, and converts it from earlier formats.
//!
//! `PRAGMA user_version` is the number of the format. A file of an earlier format is converted step by step in one
//! transaction, so a crash or a full disk leaves it unchanged. Damaged and foreign files and those of a newer version
//! are refused as they are. The open file is in write-ahead mode, durable at each commit, and locked for this process.
//! Only its owner can read it and its logs.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use file_id::{FileId, get_file_id};
use rusqlite::config::DbConfig;
use rusqlite::limits::Limit;
use rusqlite::{Connection, Error, ErrorCode, OpenFlags, Transaction, ffi};
use thiserror::Error;

use crate::owner::ForeignOwner;
use crate::platform::is_deleted;
use crate::private_file::{self, remove_if_there, with_suffix};

/// The largest row or statement, in bytes. It is far above any that the programs write.
const ROW_MAX: i32 = 16 << 20;
/// The longest definition of a table or an index, in bytes.
const DEFINITION_MAX: i32 = 4 << 10;
/// The steps of SQLite's virtual machine in which it must load the schema. Each definition takes seven.
const SCHEMA_STEPS_MAX: i32 = 2_000;
/// The largest file that every start reads in full, in bytes. That takes about a tenth of a second.
const ALWAYS_READ_MAX: u64 = 32 << 20;

/// The format of a program's file.
#[derive(Clone, Copy, Debug)]
pub struct FileFormat {
    /// The SQL that creates the current format.
    pub schema: &'static str,
    /// The SQL that converts each format to the next, starting at format 1. A released step never changes.
    pub steps: &'static [&'static str],
}

/// The reason why a file cannot be opened. Each message is one sentence for the user.
#[derive(Debug, Error)]
pub enum DatabaseError {
    /// The file is damaged, or belongs to another program.
    #[error(
        "the data file {0} is damaged ({1}) and was not changed; restore a copy, or move it away to start with an \
         empty one{log}", log = log_hint(.0)
    )]
    Damaged(PathBuf, String),
    /// The file's format belongs to a newer version: its number, and the latest that this version knows.
    #[error(
        "the data file {0} is from a newer version of this program (format {1}, supported: {2}); use that version, or \
         another directory with --data"
    )]
    Newer(PathBuf, i64, i64),
    /// The file's format belongs to an earlier version and cannot be converted.
    #[error(
        "cannot convert the data file {0} from an earlier version: {1}; it was not changed. Make room on the disk, or \
         use another directory with --data"
    )]
    Outdated(PathBuf, String),
    /// The system denies access to the file.
    #[error("cannot use the data file {0}: {1}")]
    Unusable(PathBuf, String),
    /// The file, or its log, belongs to another user.
    #[error(transparent)]
    Foreign(#[from] ForeignOwner),
}

impl FileFormat {
    /// Returns the number of the current format.
    pub const fn number(&self) -> i64 {
        1 + self.steps.len() as i64
    }

    /// Opens the file, or creates it if it is missing, and reads what the program `start`s with.
    ///
    /// `start` may also change the file, in the transaction that converts it. If anything fails, the file and its log
    /// stay as they are.
    pub fn open<T>(
        &self,
        path: &Path,
        start: impl FnOnce(&Transaction<'_>) -> Result<T, Error>,
    ) -> Result<(Connection, T), DatabaseError> {
        self.open_file(path, false, start)
    }

    /// Does the same for a file that grows without a limit.
    ///
    /// A large one is read in full only before a conversion, after a crash, and after [`check_at_next_start`].
    pub fn open_growing<T>(
        &self,
        path: &Path,
        start: impl FnOnce(&Transaction<'_>) -> Result<T, Error>,
    ) -> Result<(Connection, T), DatabaseError> {
        let is_large = fs::metadata(path).is_ok_and(|file| file.len() > ALWAYS_READ_MAX);
        self.open_file(path, is_large && !log_of(path).exists(), start)
    }

    fn open_file<T>(
        &self,
        path: &Path,
        is_trusted: bool,
        start: impl FnOnce(&Transaction<'_>) -> Result<T, Error>,
    ) -> Result<(Connection, T), DatabaseError> {
        let explain = |error| explain(path, &error);
        // SQLite gives a new log the permissions of its file.
        for suffix in ["", "-wal", "-shm", "-journal"] {
            check_owner(&with_suffix(path, suffix))?;
            private_file::repair(&with_suffix(path, suffix));
        }
        self.find_or_create(path)?;
        let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
        let mut connection = Connection::open_with_flags(path, flags).map_err(explain)?;
        merge_log_on_close(&connection, false).map_err(explain)?;
        // The index of the log then stays in memory, so that a full disk causes an error and never a signal.
        connection.query_row("PRAGMA locking_mode = EXCLUSIVE", [], |_| Ok(())).map_err(explain)?;
        // Without this, macOS leaves a commit in the disk's cache.
        connection.pragma_update(None, "fullfsync", true).map_err(explain)?;
        let format = self.check(path, &mut connection, is_trusted)?;
        let started = self.convert(&mut connection, format, start).map_err(|error| match explain(error) {
            DatabaseError::Unusable(path, why) if format < self.number() => {
                DatabaseError::Outdated(path, why)
            }
            error => error,
        })?;
        merge_log_on_close(&connection, true).map_err(explain)?;
        connection.query_row("PRAGMA journal_mode = WAL", [], |_| Ok(())).map_err(explain)?;
        connection.pragma_update(None, "synchronous", "FULL").map_err(explain)?;
        Ok((connection, started))
    }

    /// Creates the file if it is missing, and refuses an empty one.
    ///
    /// SQLite would delete the log of an empty file, and would merge the log of a missing file into the new one.
    fn find_or_create(&self, path: &Path) -> Result<(), DatabaseError> {
        let unusable = |why: String| DatabaseError::Unusable(path.to_owned(), why);
        match fs::metadata(path) {
            Ok(file) if file.len() == 0 => {
                Err(DatabaseError::Damaged(path.to_owned(), "it is empty".to_owned()))
            }
            Ok(_) => Ok(()),
            Err(error) if error.kind() != ErrorKind::NotFound => Err(unusable(error.to_string())),
            Err(_) if log_of(path).exists() => {
                let log = log_of(path).display().to_string();
                Err(unusable(format!(
                    "it is missing, but its log is not; restore the file, or move {log} away too"
                )))
            }
            Err(_) => self.create(path),
        }
    }

    /// Creates the file under a temporary name and renames it when it is complete. So an empty or partial file is
    /// never mistaken for a new one.
    fn create(&self, path: &Path) -> Result<(), DatabaseError> {
        let unusable = |error: io::Error| DatabaseError::Unusable(path.to_owned(), error.to_string());
        let aside = path.with_extension("new");
        for leftover in [aside.clone(), aside.with_extension("new-journal")] {
            remove_if_there(&leftover).map_err(unusable)?;
        }
        private_file::create_new(&aside).map_err(unusable)?;
        self.fill(&aside).map_err(|error| explain(path, &error))?;
        fs::rename(&aside, path).map_err(unusable)?;
        crate::platform::sync_name(path).map_err(unusable)
    }

    fn fill(&self, path: &Path) -> Result<(), Error> {
        let connection = Connection::open(path)?;
        connection.execute_batch("BEGIN")?;
        connection.execute_batch(self.schema)?;
        connection.pragma_update(None, "user_version", self.number())?;
        connection.execute_batch("COMMIT")?;
        connection.close().map_err(|(_, error)| error)
    }

    /// Reads the whole file, unless it is trusted. Returns its format if the file is sound and not newer than this version.
    fn check(
        &self,
        path: &Path,
        connection: &mut Connection,
        is_trusted: bool,
    ) -> Result<i64, DatabaseError> {
        let explain = |error| explain(path, &error);
        let damaged = |why: &str| Err(DatabaseError::Damaged(path.to_owned(), why.to_owned()));
        let format = connection.query_row("PRAGMA user_version", [], |row| row.get(0)).map_err(explain)?;
        if format < 1 {
            return damaged("it belongs to another program");
        }
        if format > self.number() {
            return Err(DatabaseError::Newer(path.to_owned(), format, self.number()));
        }
        match load_within_limits(connection) {
            Err(error)
                if matches!(
                    error.sqlite_error_code(),
                    Some(ErrorCode::TooBig | ErrorCode::OperationInterrupted)
                ) =>
            {
                return damaged("its schema is too large");
            }
            loaded => loaded.map_err(explain)?,
        }
        if is_trusted && format == self.number() {
            return Ok(format);
        }
        let found: String =
            connection.query_row("PRAGMA quick_check(1)", [], |row| row.get(0)).map_err(explain)?;
        if found == "ok" { Ok(format) } else { damaged(found.lines().last().unwrap_or_default()) }
    }

    /// Converts a file of this format to the current one, and starts the program, in one transaction.
    fn convert<T>(
        &self,
        connection: &mut Connection,
        format: i64,
        start: impl FnOnce(&Transaction<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let transaction = connection.transaction()?;
        let done = usize::try_from(format - 1).unwrap_or_default();
        for step in self.steps.iter().skip(done) {
            transaction.execute_batch(step)?;
        }
        if format < self.number() {
            transaction.pragma_update(None, "user_version", self.number())?;
        }
        let started = start(&transaction)?;
        transaction.commit()?;
        Ok(started)
    }
}

/// Loads the schema, and limits all later rows.
///
/// The file may come from a foreign backup. SQLite keeps all of a schema in memory, and values of up to a gigabyte.
fn load_within_limits(connection: &mut Connection) -> Result<(), Error> {
    connection.set_limit(Limit::SQLITE_LIMIT_LENGTH, DEFINITION_MAX)?;
    connection.progress_handler(SCHEMA_STEPS_MAX, Some(|| true))?;
    connection.prepare("SELECT name FROM sqlite_schema")?;
    connection.progress_handler(0, None::<fn() -> bool>)?;
    connection.set_limit(Limit::SQLITE_LIMIT_LENGTH, ROW_MAX).map(drop)
}

/// An open file and its log, with the places where the next start will look for them.
///
/// In write-ahead mode, SQLite goes on committing to files that are deleted.
///
/// Drop this after the connection: on Unix, closing any descriptor of a file ends all of the process's locks on it.
#[derive(Debug)]
pub struct FilePlace {
    file: OpenFile,
    log: OpenFile,
}

#[derive(Debug)]
struct OpenFile {
    handle: fs::File,
    id: FileId,
    /// It has no link and no `..`, so it changes only if the file moves.
    real_path: PathBuf,
}

impl OpenFile {
    fn at(real_path: PathBuf) -> io::Result<OpenFile> {
        Ok(OpenFile { handle: fs::File::open(&real_path)?, id: get_file_id(&real_path)?, real_path })
    }

    /// An open file knows that it is deleted, but not that it has moved. A path that cannot be read proves neither.
    fn is_gone(&self) -> bool {
        let has_moved = || match get_file_id(&self.real_path) {
            Ok(id) => id != self.id,
            Err(error) => matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory),
        };
        is_deleted(&self.handle) || has_moved()
    }
}

impl FilePlace {
    /// Notes the files of a connection that [`FileFormat::open`] has just opened at this path.
    pub fn of(connection: &Connection, path: &Path) -> Result<FilePlace, DatabaseError> {
        let unusable = |error: io::Error| DatabaseError::Unusable(path.to_owned(), error.to_string());
        // A new file gets its log with the first read.
        connection.query_row("PRAGMA user_version", [], |_| Ok(())).map_err(|error| explain(path, &error))?;
        // SQLite follows links too, and puts the log beside the real file.
        let real_path = path.canonicalize().map_err(unusable)?;
        let log = OpenFile::at(log_of(&real_path)).map_err(unusable)?;
        Ok(FilePlace { file: OpenFile::at(real_path).map_err(unusable)?, log })
    }

    /// Returns the real path of the file.
    pub fn path(&self) -> &Path {
        &self.file.real_path
    }

    /// Fails with SQLite's own error for that case if the file or its log is gone. Call it between transactions.
    pub fn check(&self, connection: &Connection) -> Result<(), Error> {
        if self.log.is_gone() {
            // The latest commits are only in the log, which no one can read once this process has ended.
            if let Err(error) = connection.query_row("PRAGMA wal_checkpoint", [], |_| Ok(())) {
                log::debug!("cannot merge the lost log into its file: {error}");
            }
        } else if !self.file.is_gone() {
            return Ok(());
        }
        let why = "it or its log was deleted, moved or replaced while in use".to_owned();
        Err(Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_READONLY_DBMOVED), Some(why)))
    }
}

/// Whether an error says that the file is no longer at its [`FilePlace`].
pub fn is_gone(error: &Error) -> bool {
    error.sqlite_error().is_some_and(|error| error.extended_code == ffi::SQLITE_READONLY_DBMOVED)
}

/// SQLite would only say that it is unable to open the file, or open it and refuse the first change.
fn check_owner(file: &Path) -> Result<(), ForeignOwner> {
    let Some(foreign) = ForeignOwner::of(file) else { return Ok(()) };
    match fs::File::options().read(true).write(true).open(file) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Err(foreign),
        _ => Ok(()),
    }
}

/// Makes the next start read the whole file. The log then stays behind, as after a crash.
pub fn check_at_next_start(connection: &Connection) {
    // This only sets a flag.
    _ = merge_log_on_close(connection, false);
}

/// Sets whether to merge the log into the file when the connection is closed, as SQLite does by default.
fn merge_log_on_close(connection: &Connection, merges: bool) -> Result<(), Error> {
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, !merges).map(drop)
}

/// Returns the path of a file's write-ahead log, which a program leaves behind only if it is killed or has found damage.
fn log_of(path: &Path) -> PathBuf {
    with_suffix(path, "-wal")
}

/// Asks the user to move the log together with its file, because SQLite would merge it into any other one.
fn log_hint(path: &Path) -> String {
    let log = log_of(path);
    if log.exists() { format!(". In both cases, also move {} away", log.display()) } else { String::new() }
}

/// Explains an error. One without a code, or with the general one, comes from content that makes no sense.
pub fn explain(path: &Path, error: &Error) -> DatabaseError {
    match error.sqlite_error_code() {
        None
        | Some(
            ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::TooBig | ErrorCode::Unknown,
        ) => DatabaseError::Damaged(path.to_owned(), error.to_string()),
        Some(ErrorCode::CannotOpen) => {
            DatabaseError::Unusable(path.to_owned(), why_no_log(path).unwrap_or_else(|| error.to_string()))
        }
        _ => DatabaseError::Unusable(path.to_owned(), error.to_string()),
    }
}

/// SQLite does not say why it cannot create a file, as on a full disk. Another file beside it meets the same obstacle.
fn why_no_log(path: &Path) -> Option<String> {
    let probe = with_suffix(path, "-probe");
    let created = private_file::create_new(&probe);
    _ = fs::remove_file(probe);
    Some(format!("its log cannot be created: {}", created.err()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: FileFormat = FileFormat { schema: "CREATE TABLE a (b)", steps: &[] };
    const SECOND: FileFormat =
        FileFormat { schema: "CREATE TABLE a (b, c)", steps: &["ALTER TABLE a ADD COLUMN c"] };

    #[test]
    fn a_file_with_a_huge_schema_or_value_is_refused() {
        let long = format!("CREATE VIEW long AS SELECT '{}'", "x".repeat(DEFINITION_MAX as usize));
        let many = String::from_iter((0..1_000).map(|number| format!("CREATE VIEW v{number} AS SELECT 1;")));
        let value = format!("INSERT INTO a VALUES (zeroblob({ROW_MAX} + 1))");
        for (sql, cause) in [(long, "schema is too large"), (many, "schema is too large"), (value, "too big")]
        {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("some.db");
            drop(FIRST.open(&path, |_| Ok(())).unwrap());
            Connection::open(&path).unwrap().execute_batch(&format!("BEGIN; {sql}; COMMIT")).unwrap();
            let error =
                FIRST.open(&path, |start| start.query_row("SELECT b FROM a", [], |_| Ok(()))).unwrap_err();
            assert!(matches!(&error, DatabaseError::Damaged(_, why) if why.contains(cause)), "{error}");
        }
    }

    #[test]
    fn a_file_is_created_converted_and_otherwise_never_changed() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("some.db");
        let fill = |start: &Transaction<'_>| start.execute("INSERT INTO a VALUES (7)", []);
        let read = |start: &Transaction<'_>| {
            start.query_row("SELECT b, c FROM a", [], |row| Ok((row.get(0)?, row.get(1)?)))
        };
        let (file, _) = FIRST.open(&path, fill).unwrap();
        let synchronous = file.pragma_query_value(None, "synchronous", |row| row.get(0));
        assert_eq!(synchronous, Ok(2), "only FULL lets each commit survive a power cut");
        drop(file);
        assert!(matches!(SECOND.open(&path, fill), Err(DatabaseError::Damaged(..))), "there are two columns");
        assert_eq!(SECOND.open(&path, read).unwrap().1, (7, None::<i64>));
        assert!(matches!(FIRST.open(&path, fill), Err(DatabaseError::Newer(_, 2, 1))));
        for content in [&b""[..], &[7; 5_000]] {
            fs::write(&path, content).unwrap();
            let error = SECOND.open(&path, read).unwrap_err();
            assert!(matches!(error, DatabaseError::Damaged(..)), "{error}");
            assert_eq!(fs::read(&path).unwrap(), content);
        }
        fs::remove_file(&path).unwrap();
        fs::write(log_of(&path), "x").unwrap();
        assert!(matches!(SECOND.open(&path, read), Err(DatabaseError::Unusable(..))));
    }

    #[test]
    fn a_large_file_is_read_in_full_only_if_there_is_a_reason() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("some.db");
        let rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 9000)
                    INSERT INTO a SELECT zeroblob(4000) FROM n";
        drop(FIRST.open(&path, |start| start.execute(rows, [])).unwrap());
        let mut bytes = fs::read(&path).unwrap();
        bytes[20 << 20..21 << 20].fill(0xa5);
        fs::write(&path, bytes).unwrap();
        let is_refused = |opened| matches!(opened, Err(DatabaseError::Damaged(..)));

        drop(FIRST.open_growing(&path, |_| Ok(())).unwrap());
        let (connection, ()) = FIRST.open_growing(&path, |_| Ok(())).unwrap();
        assert!(connection.query_row("SELECT sum(length(b)) FROM a", [], |_| Ok(())).is_err());
        check_at_next_start(&connection);
        drop(connection);
        assert!(is_refused(FIRST.open_growing(&path, |_| Ok(()))));

        fs::remove_file(log_of(&path)).unwrap();
        assert!(is_refused(SECOND.open_growing(&path, |_| Ok(()))));
        assert!(is_refused(FIRST.open(&path, |_| Ok(()))));
    }

    /// Opens a new file whose one row is 7, and 8 in its log.
    #[cfg(unix)]
    fn with_a_row(path: &Path) -> (Connection, FilePlace) {
        let (connection, ()) = FIRST.open(path, |_| Ok(())).unwrap();
        let place = FilePlace::of(&connection, path).unwrap();
        connection.execute("INSERT INTO a VALUES (7)", []).unwrap();
        connection.execute_batch("VACUUM; PRAGMA wal_checkpoint(TRUNCATE); UPDATE a SET b = 8").unwrap();
        place.check(&connection).unwrap();
        (connection, place)
    }

    #[cfg(unix)]
    #[test]
    fn a_deleted_log_is_noticed_and_its_commits_survive_a_crash() {
        let directory = tempfile::tempdir().unwrap();
        let (path, after_crash) = (directory.path().join("some.db"), directory.path().join("copy.db"));
        let (connection, place) = with_a_row(&path);
        fs::remove_file(log_of(&path)).unwrap();
        assert!(is_gone(&place.check(&connection).unwrap_err()));
        fs::copy(&path, &after_crash).unwrap();
        let read =
            |start: &Transaction<'_>| start.query_row("SELECT b FROM a", [], |row| row.get::<_, i64>(0));
        assert_eq!(FIRST.open(&after_crash, read).unwrap().1, 8);
    }

    #[cfg(unix)]
    #[test]
    fn files_are_not_gone_with_the_path_that_has_led_to_them() {
        let directory = tempfile::tempdir().unwrap();
        let (start, link) = (directory.path().join("start"), directory.path().join("link"));
        fs::create_dir(&start).unwrap();
        std::os::unix::fs::symlink(".", &link).unwrap();
        let (connection, place) = with_a_row(&start.join("../link/some.db"));
        fs::remove_dir(start).unwrap();
        fs::remove_file(link).unwrap();
        place.check(&connection).unwrap();
    }
}
