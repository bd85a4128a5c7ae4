//! The place of a running node's data.

use std::fs;
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury::identity::UserSecret;
use decury::io::{Waker, random_bytes};
use decury_cli::data_dir::{DataDir, DataError};

use super::error::RunError;
use crate::cli::NodeArgs;
use crate::cli::remembered;
use crate::model::Restored;
use crate::store::data_dir::default_path;
use crate::store::{STORE_FILE, Store};

/// The place where a node stores its data.
pub(super) enum DataLocation {
    /// A directory, locked while this value lives.
    Directory(DataDir),
    /// Memory only: nothing survives the process.
    Memory,
}

impl DataLocation {
    pub(super) fn open(args: &NodeArgs, name: UserName) -> Result<DataLocation, RunError> {
        let opened = match &args.data {
            Some(path) if path.as_os_str() == ":memory:" => return Ok(DataLocation::Memory),
            Some(path) => DataDir::open(path),
            None => default_path(name).and_then(|path| DataDir::open(&path)),
        };
        let opened = opened.inspect(|directory| remembered::forget_page(directory.path()));
        opened.map(DataLocation::Directory).map_err(|error| match error {
            DataError::Taken(path) => RunError::DataTaken(path),
            other => RunError::Data(other),
        })
    }

    pub(super) fn path(&self) -> Option<&Path> {
        match self {
            DataLocation::Directory(directory) => Some(directory.path()),
            DataLocation::Memory => None,
        }
    }

    /// Returns the directory of the files that pages upload.
    pub(super) fn uploads(&self) -> PathBuf {
        absolute(match self.path() {
            Some(path) => path.join(crate::web::UPLOADS),
            None => std::env::temp_dir().join(format!("decury-uploads-{}", std::process::id())),
        })
    }

    pub(super) fn store(
        &self,
        name: UserName,
        history: u64,
        waker: Waker,
    ) -> Result<(Store, Restored), RunError> {
        let fresh = UserSecret::from_bytes(&random_bytes()?);
        let file = self.path().map(|path| path.join(STORE_FILE));
        Ok(Store::open(file.as_deref(), name, history, &fresh, waker)?)
    }

    /// Returns the directory of the visitors.
    pub(super) fn visitors(&self) -> PathBuf {
        absolute(self.path().map_or_else(|| self.uploads(), Path::to_owned).join("visitors"))
    }
}

/// The session knows files by their absolute paths, which are compared with these directories.
fn absolute(path: PathBuf) -> PathBuf {
    std::path::absolute(&path).unwrap_or(path)
}

impl Drop for DataLocation {
    fn drop(&mut self) {
        match self.path() {
            Some(path) => remembered::forget_page(path),
            None => _ = fs::remove_dir_all(self.uploads()),
        }
    }
}
