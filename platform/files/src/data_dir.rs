//! A program's data directory: readable by its owner only, and locked by one running program at a time.

use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use thiserror::Error;

use crate::owner::ForeignOwner;
use crate::platform::is_deleted;
use crate::{pipe, private_file};

/// The file that a running program locks.
const LOCK: &str = "lock";
/// Time to wait for a locked directory, since a program that was just killed may still be exiting.
const FREE_WITHIN: Duration = Duration::from_millis(1_000);
/// Pause between two attempts to lock the directory.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// The reason why a data directory cannot be used.
#[derive(Debug, Error)]
pub enum DataError {
    #[error("another running program uses the data directory {0}; choose another one with --data")]
    Taken(PathBuf),
    /// The system denies access to the directory.
    #[error("cannot use the data directory {0}: {1}; choose another one with --data")]
    Unusable(PathBuf, io::Error),
    /// The permissions of a file keep even its owner out.
    #[error("cannot use {0}: permission denied; let its owner read and write it, as with chmod u+rw")]
    Forbidden(PathBuf),
    /// The directory, or one of its files, belongs to another user.
    #[error(transparent)]
    Foreign(#[from] ForeignOwner),
    /// There is no home directory to put the data directory in.
    #[error("cannot find a place for the data directory ({0}); choose one with --data")]
    Homeless(#[from] etcetera::HomeDirError),
}

impl DataError {
    /// Explains an error in using a file of a data directory.
    pub fn of(error: io::Error, file: &Path) -> DataError {
        match ForeignOwner::behind(&error, file) {
            Some(foreign) => DataError::Foreign(foreign),
            None if file.is_file() && error.kind() == io::ErrorKind::PermissionDenied => {
                DataError::Forbidden(file.to_owned())
            }
            None => DataError::Unusable(file.parent().unwrap_or(file).to_owned(), error),
        }
    }
}

/// A locked data directory. The lock ends when this value is dropped or the process ends in any way.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    lock: File,
}

impl DataDir {
    /// Creates the directory if it is missing, readable by its owner only, and locks it.
    ///
    /// Blocks for up to a second while another program holds the lock.
    pub fn open(path: &Path) -> Result<DataDir, DataError> {
        let unusable = |error| DataError::of(error, &path.join(LOCK));
        if path.starts_with("~") {
            let shown = path.display();
            log::error!(
                "the data is in ./{shown}, below a directory named ~; move it to use your home directory"
            );
        }
        private_file::create_dir_all(path).map_err(unusable)?;
        let lock =
            private_file::open(&path.join(LOCK), File::options().create(true).write(true).truncate(false));
        let lock = lock.map_err(unusable)?;
        let deadline = Instant::now() + FREE_WITHIN;
        loop {
            match lock.try_lock() {
                Ok(()) => return Ok(DataDir { path: pipe::absolute(path), lock }),
                Err(TryLockError::WouldBlock) if Instant::now() < deadline => thread::sleep(LOOK_EVERY),
                Err(TryLockError::WouldBlock) => return Err(DataError::Taken(path.to_owned())),
                Err(TryLockError::Error(error)) => return Err(unusable(error)),
            }
        }
    }

    /// Returns the directory's path, which does not depend on the working directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether someone has deleted the file with the lock, so that other programs take the directory for free.
    pub fn is_lock_deleted(&self) -> bool {
        is_deleted(&self.lock)
    }
}

/// Returns an error if this user may not look into a directory, which would pass for an empty one.
///
/// The same holds for these entries of it, which would pass for missing or damaged ones.
pub fn check_access(path: &Path, entries: &[&str]) -> Result<(), DataError> {
    for entry in [LOCK].iter().chain(entries).map(|name| path.join(name)) {
        // Windows opens no directory in this way.
        if (cfg!(unix) || !entry.is_dir())
            && let Err(error) = File::open(&entry)
            && error.kind() == io::ErrorKind::PermissionDenied
        {
            return Err(DataError::of(error, &entry));
        }
    }
    Ok(())
}

/// Whether a running program has locked this directory.
pub fn is_taken(path: &Path) -> bool {
    File::open(path.join(LOCK))
        .is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// Whether the value of `--data` asks to keep nothing.
pub fn is_memory(path: &Path) -> bool {
    // Release 0.1 took another spelling for the name of a directory.
    path.as_os_str() == ":memory:" || (path.as_os_str().eq_ignore_ascii_case(":memory:") && !path.exists())
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_directory_is_private_and_used_by_one_at_a_time() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("ann");
        let first = DataDir::open(&path).unwrap();
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o700);
        let second = DataDir::open(&path).unwrap_err();
        assert!(matches!(second, DataError::Taken(_)));
        assert!(second.to_string().contains("another running program"));
        drop(first);
        assert!(DataDir::open(&path).is_ok());
    }
}
