//! The real folders of a household's computers, with the files that people send, download and cache.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use decury_model::KEPT;
use decury_test_support::{ScratchDir, has_content};

use super::setup::Setup;
use super::texts::{marker, number_in};
use crate::sim::HostId;

/// A folder that each computer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Folder {
    Photos,
    Downloads,
    Cache,
    /// The folder in which a page's files arrive.
    Uploads,
    /// The user's own files, which lie within that one.
    Kept,
}

/// All folders of one run, which are deleted with it.
pub(super) struct Folders(BTreeMap<(HostId, Folder), ScratchDir>);

/// Returns the content of a file: its marker, and then a count. Most files have several pieces.
fn content(serial: u64) -> Vec<u8> {
    let words = [20, 600, 5_000, 40_000][(serial % 4) as usize];
    marker(serial).bytes().chain((0..words).flat_map(u32::to_le_bytes)).collect()
}

/// Whether the file at this path is the one with this number, and whole.
pub(super) fn is_whole(path: &Path, serial: u64) -> bool {
    has_content(path, &content(serial))
}

impl Folders {
    pub(super) fn new(setup: &Setup) -> Folders {
        let mut folders = BTreeMap::new();
        for host in setup.all_hosts() {
            for folder in [Folder::Photos, Folder::Downloads, Folder::Cache, Folder::Uploads] {
                folders.insert((host, folder), ScratchDir::new());
            }
        }
        Folders(folders)
    }

    pub(super) fn get(&self, host: HostId, folder: Folder) -> &ScratchDir {
        &self.0[&(host, folder)]
    }

    /// Writes the file with this number among a computer's photos.
    pub(super) fn take_photo(&self, host: HostId, serial: u64) -> PathBuf {
        let path = self.get(host, Folder::Photos).join(marker(serial));
        // Writing it again would change the file of its earlier offers.
        if !path.exists() {
            self.get(host, Folder::Photos).put(&marker(serial), &content(serial));
        }
        path
    }

    /// Writes the file with this number as a page's upload with this count.
    pub(super) fn upload(&self, host: HostId, serial: u64, count: usize) -> PathBuf {
        self.get(host, Folder::Uploads)
            .put(&format!("incoming-page/{count}/{}", marker(serial)), &content(serial))
    }

    /// Deletes all files of a folder.
    pub(super) fn clear(&self, host: HostId, folder: Folder) {
        let parent = if folder == Folder::Kept { Folder::Uploads } else { folder };
        for path in self.contents(host, folder).keys() {
            self.get(host, parent).remove(&path.to_string_lossy());
        }
    }

    /// Cuts the copy of the file with this number short, or flips a bit in it.
    pub(super) fn spoil(&self, host: HostId, folder: Folder, serial: u64, is_cut: bool) {
        for (path, mut bytes) in self.contents(host, folder).into_iter().filter(|it| it.1 == content(serial))
        {
            match is_cut {
                true => _ = bytes.pop(),
                false => bytes[40] ^= 1,
            }
            let parent = if folder == Folder::Kept { Folder::Uploads } else { folder };
            self.get(host, parent).put(&path.to_string_lossy(), &bytes);
        }
    }

    /// Returns the files in a folder, with their contents.
    fn contents(&self, host: HostId, folder: Folder) -> BTreeMap<PathBuf, Vec<u8>> {
        match folder {
            Folder::Kept => self.get(host, Folder::Uploads).contents_of(KEPT),
            _ => self.get(host, folder).contents(),
        }
    }

    /// Returns the numbers of the files of which a folder has at least the beginning.
    pub(super) fn begun(&self, host: HostId, folder: Folder) -> BTreeSet<u64> {
        let beginning = |bytes: &[u8]| String::from_utf8_lossy(&bytes[..bytes.len().min(32)]).into_owned();
        let files = self.contents(host, folder);
        files.values().filter_map(|bytes| number_in(&beginning(bytes))).collect()
    }

    /// Whether a folder has all of a file, under its final name.
    pub(super) fn has(&self, host: HostId, folder: Folder, serial: u64) -> bool {
        let is_final = |path: &Path| path.extension().is_none_or(|ending| ending != "part");
        let files = self.contents(host, folder);
        files.iter().any(|(path, bytes)| is_final(path) && *bytes == content(serial))
    }
}
