//! A replica's directory, and the thread that writes to it.

mod database;
mod overlay;

use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write as _};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use file_id::{FileId, get_file_id};

use super::desk::End;
use super::error::{DirectoryError, DirectoryProblem};
use super::hub::Hub;
use crate::base::id::{GroupName, UserName};
use crate::node::call::wake_all;
use crate::node::limits::CHECK_EVERY;
use crate::replica::{Engine, Stored};
use database::{Database, Owner};

const DATABASE: &str = "replica.redb";
/// The database while it is created.
const NEW_DATABASE: &str = "replica.new";
/// The locked file. It has a text once the database exists, so that a lost database is not taken for a first start.
const LOCK: &str = "replica.lock";
/// Time for a replica that was just dropped or killed to release the lock.
const UNLOCKS_WITHIN: Duration = Duration::from_secs(1);

/// An open directory. The database closes before the lock is released.
pub(super) struct Directory {
    path: PathBuf,
    /// The snapshot's bytes, until the applier takes them.
    pub(super) saved_state: Option<Box<dyn Read + Send>>,
    database: Database,
    file: OpenFile,
    _lock: File,
}

/// The database's file, and where the next start looks for it.
struct OpenFile {
    handle: File,
    id: FileId,
    real_path: PathBuf,
}

impl OpenFile {
    fn at(real_path: PathBuf) -> io::Result<OpenFile> {
        Ok(OpenFile { handle: File::open(&real_path)?, id: get_file_id(&real_path)?, real_path })
    }

    /// An open file knows that it is deleted, but not that it has moved. A path that cannot be read proves neither.
    fn is_gone(&self) -> bool {
        let has_moved = || match get_file_id(&self.real_path) {
            Ok(id) => id != self.id,
            Err(error) => matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory),
        };
        self.handle.metadata().is_ok_and(|about| is_deleted(&about)) || has_moved()
    }
}

#[cfg(unix)]
fn is_deleted(about: &fs::Metadata) -> bool {
    std::os::unix::fs::MetadataExt::nlink(about) == 0
}

/// The standard library has no count of links here, so a deleted file shows at its path.
#[cfg(not(unix))]
fn is_deleted(_: &fs::Metadata) -> bool {
    false
}

impl From<io::Error> for DirectoryProblem {
    fn from(error: io::Error) -> DirectoryProblem {
        use io::ErrorKind::{FileTooLarge, InvalidData, QuotaExceeded, StorageFull, UnexpectedEof};
        match error.kind() {
            StorageFull | QuotaExceeded | FileTooLarge => DirectoryProblem::Full,
            InvalidData | UnexpectedEof => DirectoryProblem::Damaged,
            _ => DirectoryProblem::System(error.to_string()),
        }
    }
}

/// Works on the directory at `path`. The database panics at some kinds of damage.
fn guarded<T>(path: &Path, work: impl FnOnce() -> Result<T, DirectoryProblem>) -> Result<T, DirectoryError> {
    let result = catch_unwind(AssertUnwindSafe(work)).unwrap_or(Err(DirectoryProblem::Damaged));
    result.map_err(|problem| DirectoryError { path: path.to_owned(), problem })
}

impl Directory {
    /// Opens or creates a member's directory, and reads all but the saved state.
    pub(super) fn open(
        path: &Path,
        member: UserName,
        group: GroupName,
        version: u32,
    ) -> Result<(Directory, Stored), DirectoryError> {
        guarded(path, || {
            let absolute = std::path::absolute(path)?;
            let owner = Owner { member, group };
            create_directory(&absolute)?;
            // A link, or a folder that a `..` leaves, may be deleted while the directory stays.
            let absolute = absolute.canonicalize()?;
            let mut lock = lock(&absolute)?;
            let file = absolute.join(DATABASE);
            if lock.metadata()?.len() == 0 {
                if !file.try_exists()? {
                    let new = absolute.join(NEW_DATABASE);
                    Database::create(private_file().truncate(true).open(&new)?, owner)?;
                    fs::rename(new, &file)?;
                }
                sync_directory(&absolute)?;
                lock.write_all(b"This directory holds a replica of Decury.\n")?;
            } else if !file.try_exists()? {
                return Err(DirectoryProblem::Damaged);
            }
            let (database, stored) = Database::open(&file, owner)?;
            if stored.snapshot.as_ref().is_some_and(|snapshot| snapshot.head.version > version) {
                return Err(DirectoryProblem::Newer);
            }
            let saved_state = stored.snapshot.as_ref().map(|_| database.saved_state()).transpose()?;
            let file = OpenFile::at(file)?;
            Ok((Directory { path: path.to_owned(), saved_state, database, file, _lock: lock }, stored))
        })
    }

    /// Starts the thread that does the engine's writes.
    pub(super) fn serve<T: Send + 'static>(self, hub: Arc<Hub<T>>) -> io::Result<()> {
        hub.desk.lock().has_directory = true;
        let run = move || {
            // After a failed sync, no one knows what the disk has. So there is no second attempt.
            if let Err(error) = guarded(&self.path.clone(), || self.write_all(&hub)) {
                hub.stop(End::Directory(error));
            }
            let mut woken = Vec::new();
            let mut desk = hub.desk.lock();
            desk.has_directory = false;
            desk.sleepers.wake(&mut woken);
            drop(desk);
            wake_all(woken);
        };
        thread::Builder::new().name("decury disk".to_owned()).spawn(run).map(drop)
    }

    fn write_all<T>(mut self, hub: &Hub<T>) -> Result<(), DirectoryProblem> {
        loop {
            let write = hub.wait_for(&hub.has_write, Engine::has_write).engine.poll_write(hub.clock.now());
            let Some(write) = write else { return Ok(()) };
            self.database.write(write)?;
            self.check_in_place()?;
            hub.protocol.lock().engine.handle_written();
            hub.wake_node();
        }
    }

    /// The system lets a program write to a file that is deleted, and even syncs it. But a restart would find nothing.
    fn check_in_place(&self) -> Result<(), DirectoryProblem> {
        if self.file.is_gone() {
            return Err(DirectoryProblem::System(
                "it was deleted, moved or replaced while in use".to_owned(),
            ));
        }
        Ok(())
    }
}

fn private_file() -> fs::OpenOptions {
    let mut options = File::options();
    options.read(true).write(true).create(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

fn lock(directory: &Path) -> Result<File, DirectoryProblem> {
    let file = private_file().open(directory.join(LOCK))?;
    let since = Instant::now();
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::WouldBlock) if since.elapsed() < UNLOCKS_WITHIN => thread::sleep(CHECK_EVERY),
            Err(TryLockError::WouldBlock) => return Err(DirectoryProblem::Locked),
            Err(TryLockError::Error(error)) => return Err(error.into()),
        }
    }
}

/// Creates a directory and its parents, so that they outlast a power cut.
fn create_directory(path: &Path) -> io::Result<()> {
    let missing = path.ancestors().take_while(|it| !it.exists()).count();
    if missing > 0 {
        fs::create_dir_all(path)?;
    }
    path.ancestors().skip(1).take(missing).try_for_each(sync_directory)
}

/// Makes the names in a directory durable. Windows and some network file systems have no call for that.
fn sync_directory(path: &Path) -> io::Result<()> {
    if !cfg!(unix) {
        return Ok(());
    }
    match File::open(path)?.sync_all() {
        Err(error) if matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => {
            Ok(())
        }
        synced => synced,
    }
}
