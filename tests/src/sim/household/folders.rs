//! The real folders of a household's computers, with the files that people send, download and cache.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use tempfile::TempDir;

use super::diary::{marker, number_in};
use crate::sim::HostId;

/// A folder that each computer has.
#[derive(Clone, Copy, Debug)]
pub(super) enum Folder {
    Photos,
    Downloads,
    Cache,
}

/// All folders of one run, which are deleted with it.
#[derive(Debug)]
pub(super) struct Folders(TempDir);

/// A run cannot go on without its folders.
pub(super) fn or_abort<T>(result: io::Result<T>) -> T {
    result.unwrap_or_else(|error| panic!("the simulator cannot use its temporary files: {error}"))
}

/// Returns the content of a file: its marker, and then a count. Most files have several pieces.
fn content(serial: u64) -> Vec<u8> {
    let words = [20, 600, 5_000, 40_000][(serial % 4) as usize];
    marker(serial).bytes().chain((0..words).flat_map(u32::to_le_bytes)).collect()
}

/// Whether the file at this path is the one with this number, and whole.
pub(super) fn is_whole(path: &Path, serial: u64) -> bool {
    fs::read(path).is_ok_and(|bytes| bytes == content(serial))
}

impl Folders {
    pub(super) fn new() -> Folders {
        Folders(or_abort(tempfile::tempdir()))
    }

    /// Returns the path of a folder, which then exists.
    pub(super) fn path(&self, host: HostId, folder: Folder) -> PathBuf {
        let path = self.0.path().join(format!("{host}-{folder:?}"));
        or_abort(fs::create_dir_all(&path));
        path
    }

    /// Writes the file with this number among a computer's photos.
    pub(super) fn take_photo(&self, host: HostId, serial: u64) -> PathBuf {
        let path = self.path(host, Folder::Photos).join(marker(serial));
        or_abort(fs::write(&path, content(serial)));
        path
    }

    /// Returns the numbers of the files of which a folder has at least the beginning.
    pub(super) fn begun(&self, host: HostId, folder: Folder) -> BTreeSet<u64> {
        self.files(host, folder).into_iter().map(|(serial, _)| serial).collect()
    }

    /// Whether a folder has all of a file, under its final name.
    pub(super) fn has(&self, host: HostId, folder: Folder, serial: u64) -> bool {
        let is_final = |path: &Path| path.extension().is_none_or(|ending| ending != "part");
        self.files(host, folder)
            .iter()
            .any(|(it, path)| *it == serial && is_final(path) && is_whole(path, serial))
    }

    fn files(&self, host: HostId, folder: Folder) -> Vec<(u64, PathBuf)> {
        let mut files = Vec::new();
        for entry in or_abort(fs::read_dir(self.path(host, folder))) {
            let path = or_abort(entry).path();
            let bytes = or_abort(fs::read(&path));
            let beginning = String::from_utf8_lossy(&bytes[..bytes.len().min(32)]);
            files.extend(number_in(&beginning).map(|serial| (serial, path)));
        }
        files
    }
}
