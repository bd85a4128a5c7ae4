//! Temporary copies of the user's data. A lock tells those of a running command from those that a killed one has left.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use decury_files::private_file::{self, is_locked};
use tempfile::{NamedTempFile, TempDir};

/// The locked file in a folder.
pub const LOCK: &str = ".lock";
/// Begins the name of a backup or an export until it is whole.
const UNFINISHED: &str = ".decury-unfinished-";

/// A temporary folder. Dropping this deletes it.
#[derive(Debug)]
pub struct Scratch {
    _lock: File,
    folder: TempDir,
}

impl Scratch {
    /// Makes a folder in `place` whose name begins with `prefix`.
    pub fn new(prefix: &str, place: &Path) -> io::Result<Scratch> {
        let folder = TempDir::with_prefix_in(prefix, place)?;
        let lock = private_file::create_new(&folder.path().join(LOCK))?;
        lock.lock()?;
        Ok(Scratch { _lock: lock, folder })
    }

    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Unlocks the folder, and leaves it to the caller.
    pub fn keep(self) -> PathBuf {
        self.folder.keep()
    }
}

/// Makes a temporary file in a folder of the user, and deletes those that killed commands have left there.
pub fn unfinished_file(place: &Path) -> io::Result<NamedTempFile> {
    for (path, _) in named(UNFINISHED, place) {
        if !is_locked(&path) {
            _ = fs::remove_file(path);
        }
    }
    let file = tempfile::Builder::new().prefix(UNFINISHED).make_in(place, private_file::create_new)?;
    // A disk for backups may have no locks.
    _ = file.as_file().lock();
    Ok(file)
}

/// Returns the entries of `place` with this prefix, each with the rest of its name.
pub fn named(prefix: &str, place: &Path) -> Vec<(PathBuf, String)> {
    let entries = fs::read_dir(place).into_iter().flatten().flatten();
    let with_rest = |entry: fs::DirEntry| {
        let rest = entry.file_name().to_str()?.strip_prefix(prefix)?.to_owned();
        Some((entry.path(), rest))
    };
    entries.filter_map(with_rest).collect()
}
