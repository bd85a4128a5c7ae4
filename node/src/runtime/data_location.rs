//! The place of a running node's data.

use std::fs::{File, Metadata};
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury_desktop::daemon;
use decury_engine::session::FileFolders;
use decury_engine::store::STORE_FILE;
use decury_engine::store::data_dir::{FILE_CACHE, default_path};
use decury_files::data_dir::{DataDir, DataError};
use decury_files::platform::{is_deleted, is_same_file};
use decury_files::private_file;
use decury_model::UPLOADS;
use tempfile::TempDir;

use super::error::RunError;
use crate::cli::NodeArgs;
use crate::local::PROCESS_FILE;

/// A place in which no system can create a directory.
const NOWHERE: &str = "/proc/<no temporary directory>";

/// The place where a node stores its data.
pub(super) enum DataLocation {
    /// A directory, locked while this value lives.
    Directory(Box<HeldDirectory>),
    /// Memory only: nothing survives the process. Uploads need a temporary directory, but the node runs without one.
    Memory(Option<TempDir>),
}

/// A data directory with the signs by which other processes see that this node runs.
pub(super) struct HeldDirectory {
    lock: DataDir,
    /// The file that names this process. A full disk may have no room for it.
    mark: Option<File>,
    /// The store that the node has opened.
    store: Option<Metadata>,
}

/// What has become of the data directory while the node runs.
pub(super) enum Whereabouts<'a> {
    At(&'a Path),
    /// It has another path now, or there never was one.
    Elsewhere,
    Deleted,
}

impl HeldDirectory {
    fn new(lock: DataDir) -> HeldDirectory {
        HeldDirectory { mark: mark(lock.path()), lock, store: None }
    }

    /// Looks for the directory, and puts back the signs that someone has deleted.
    fn check(&mut self) -> Whereabouts<'_> {
        let found = self.lock.path().join(STORE_FILE).metadata();
        if !self.store.as_ref().zip(found.ok()).is_some_and(|(store, found)| is_same_file(store, &found)) {
            return if self.lock.is_lock_deleted() { Whereabouts::Deleted } else { Whereabouts::Elsewhere };
        }
        if self.lock.is_lock_deleted() {
            match DataDir::open(self.lock.path()) {
                Ok(lock) => self.lock = lock,
                Err(error) => log::warn!("the lock was deleted: {error}"),
            }
        }
        if self.mark.as_ref().is_none_or(is_deleted) {
            self.mark = mark(self.lock.path());
        }
        Whereabouts::At(self.lock.path())
    }
}

fn mark(directory: &Path) -> Option<File> {
    let marked = daemon::mark(&directory.join(PROCESS_FILE));
    marked.inspect_err(|error| log::info!("decury stop cannot find this process: {error}")).ok()
}

impl DataLocation {
    pub(super) fn open(args: &NodeArgs, name: UserName) -> Result<DataLocation, RunError> {
        let opened = match &args.data {
            Some(path) if path.as_os_str() == ":memory:" => return Ok(DataLocation::Memory(temporary_dir())),
            Some(path) => DataDir::open(path),
            None => default_path(name).and_then(|path| DataDir::open(&path)),
        };
        let held = opened.map(|lock| DataLocation::Directory(Box::new(HeldDirectory::new(lock))));
        held.map_err(|error| match error {
            DataError::Taken(path) => RunError::DataTaken(path),
            other => RunError::Data(other),
        })
    }

    /// Notes the store's file, by which [`DataLocation::check`] recognises the directory.
    pub(super) fn note_store(&mut self) {
        if let DataLocation::Directory(directory) = self {
            directory.store = directory.lock.path().join(STORE_FILE).metadata().ok();
        }
    }

    pub(super) fn check(&mut self) -> Whereabouts<'_> {
        match self {
            DataLocation::Directory(directory) => directory.check(),
            DataLocation::Memory(_) => Whereabouts::Elsewhere,
        }
    }

    pub(super) fn path(&self) -> Option<&Path> {
        match self {
            DataLocation::Directory(directory) => Some(directory.lock.path()),
            DataLocation::Memory(_) => None,
        }
    }

    /// Returns the directory of the files that pages upload.
    pub(super) fn uploads(&self) -> PathBuf {
        self.folder(UPLOADS)
    }

    /// Returns the folders with copies of files. The cache has no size yet.
    pub(super) fn file_folders(&self) -> FileFolders {
        FileFolders { uploads: self.uploads(), cache: self.folder(FILE_CACHE), cache_limit: None }
    }

    /// Returns the directory of the visitors.
    pub(super) fn visitors(&self) -> PathBuf {
        self.folder("visitors")
    }

    /// The session knows files by their absolute paths, which are compared with these directories.
    fn folder(&self, name: &str) -> PathBuf {
        match self {
            DataLocation::Directory(directory) => directory.lock.path().join(name),
            DataLocation::Memory(Some(directory)) => directory.path().join(name),
            DataLocation::Memory(None) => Path::new(NOWHERE).join(name),
        }
    }
}

fn temporary_dir() -> Option<TempDir> {
    let made = TempDir::with_prefix("decury-uploads-");
    let directory =
        made.inspect_err(|error| log::warn!("no directory for uploads and visitors: {error}")).ok()?;
    private_file::repair(directory.path());
    Some(directory)
}
