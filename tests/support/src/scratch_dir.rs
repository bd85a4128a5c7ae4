//! Directories for tests.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// An empty directory of one test, which is deleted at the end.
pub struct ScratchDir(tempfile::TempDir);

impl ScratchDir {
    /// Creates it among the system's temporary files.
    #[allow(clippy::new_without_default, reason = "a default should not touch the disk")]
    pub fn new() -> ScratchDir {
        ScratchDir(tempfile::tempdir().unwrap())
    }

    /// Writes a file with a content that has no repetitions, and is another one for each size.
    pub fn write(&self, name: &str, bytes: usize) -> PathBuf {
        let content: Vec<u8> =
            (bytes..2 * bytes).map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8).collect();
        self.put(name, &content)
    }

    /// Writes a file with this content.
    pub fn put(&self, name: &str, content: &[u8]) -> PathBuf {
        let path = self.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        path
    }

    /// Returns the files in a folder within this one, which need not exist, with their contents.
    pub fn contents_of(&self, folder: &str) -> BTreeMap<PathBuf, Vec<u8>> {
        let paths = fs::read_dir(self.join(folder)).into_iter().flatten().map(|entry| entry.unwrap().path());
        paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    /// Returns all files with their contents.
    pub fn contents(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        self.contents_of("")
    }

    /// Changes a file's content, as an editor does. If `is_hidden`, the time of the change does not tell.
    pub fn edit(&self, name: &str, is_hidden: bool) {
        let path = self.join(name);
        let at = fs::metadata(&path).unwrap().modified().unwrap();
        fs::write(&path, vec![0; self.size(name) as usize]).unwrap();
        let at = if is_hidden { at } else { at + Duration::from_secs(1) };
        File::options().append(true).open(&path).unwrap().set_modified(at).unwrap();
    }

    /// Moves a file.
    pub fn move_to(&self, name: &str, path: &Path) {
        fs::rename(self.join(name), path).unwrap();
    }

    /// Deletes a file.
    pub fn remove(&self, name: &str) {
        fs::remove_file(self.join(name)).unwrap();
    }

    /// Returns the number of files.
    pub fn count(&self) -> usize {
        fs::read_dir(&self.0).unwrap().count()
    }

    /// Returns the sizes of all files.
    pub fn sizes(&self) -> BTreeSet<u64> {
        fs::read_dir(&self.0).unwrap().map(|entry| entry.unwrap().metadata().unwrap().len()).collect()
    }

    /// Returns the size of the incomplete file.
    pub fn part_size(&self) -> u64 {
        let mut files = fs::read_dir(&self.0).unwrap().map(|entry| entry.unwrap());
        let part = files.find(|file| file.path().extension().is_some_and(|end| end == "part"));
        part.map_or(0, |part| part.metadata().unwrap().len())
    }

    /// Returns the size of a file, or 0 if it does not exist.
    pub fn size(&self, name: &str) -> u64 {
        fs::metadata(self.join(name)).map_or(0, |file| file.len())
    }
}

impl Deref for ScratchDir {
    type Target = Path;

    fn deref(&self) -> &Path {
        self.0.path()
    }
}

/// Whether two files have the same content.
pub fn is_same(one: &Path, other: &Path) -> bool {
    fs::read(one).unwrap() == fs::read(other).unwrap()
}

/// Whether a file exists, and has this content.
pub fn has_content(path: &Path, content: &[u8]) -> bool {
    fs::read(path).is_ok_and(|bytes| bytes == content)
}
