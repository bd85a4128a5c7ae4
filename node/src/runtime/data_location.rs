//! The place of a running node's data.

use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury_cli::data_dir::{DataDir, DataError};
use decury_cli::private_file;
use tempfile::TempDir;

use super::error::RunError;
use crate::cli::NodeArgs;
use crate::store::data_dir::default_path;

/// A place in which no system can create a directory.
const NOWHERE: &str = "/proc/<no temporary directory>";

/// The place where a node stores its data.
pub(super) enum DataLocation {
    /// A directory, locked while this value lives.
    Directory(DataDir),
    /// Memory only: nothing survives the process. Uploads need a temporary directory, but the node runs without one.
    Memory(Option<TempDir>),
}

impl DataLocation {
    pub(super) fn open(args: &NodeArgs, name: UserName) -> Result<DataLocation, RunError> {
        let opened = match &args.data {
            Some(path) if path.as_os_str() == ":memory:" => return Ok(DataLocation::Memory(temporary_dir())),
            Some(path) => DataDir::open(path),
            None => default_path(name).and_then(|path| DataDir::open(&path)),
        };
        opened.map(DataLocation::Directory).map_err(|error| match error {
            DataError::Taken(path) => RunError::DataTaken(path),
            other => RunError::Data(other),
        })
    }

    pub(super) fn path(&self) -> Option<&Path> {
        match self {
            DataLocation::Directory(directory) => Some(directory.path()),
            DataLocation::Memory(_) => None,
        }
    }

    /// Returns the directory of the files that pages upload.
    pub(super) fn uploads(&self) -> PathBuf {
        self.folder(crate::web::UPLOADS)
    }

    /// Returns the directory of the file cache, unless nothing is stored.
    pub(super) fn file_cache(&self) -> Option<PathBuf> {
        self.path().map(|_| self.folder("file-cache"))
    }

    /// Returns the directory of the visitors.
    pub(super) fn visitors(&self) -> PathBuf {
        self.folder("visitors")
    }

    /// The session knows files by their absolute paths, which are compared with these directories.
    fn folder(&self, name: &str) -> PathBuf {
        let path = match self {
            DataLocation::Directory(directory) => directory.path().join(name),
            DataLocation::Memory(Some(directory)) => directory.path().join(name),
            DataLocation::Memory(None) => Path::new(NOWHERE).join(name),
        };
        std::path::absolute(&path).unwrap_or(path)
    }
}

fn temporary_dir() -> Option<TempDir> {
    let made = TempDir::with_prefix("decury-uploads-");
    let directory =
        made.inspect_err(|error| log::warn!("no directory for uploads and visitors: {error}")).ok()?;
    private_file::repair(directory.path());
    Some(directory)
}
