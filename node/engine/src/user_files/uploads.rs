//! The files that a page or a pipe brings, until they are offered.
//!
//! Each arrives at `uploads/SOURCE/NUMBER/NAME` in the data directory. Its offer moves it to the kept files.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use decury_files::platform::sync_content;
use decury_files::private_file;
use decury_model::{KEPT, file_name};
use tempfile::TempDir;

/// The beginning of the name of a source that is a pipe.
const PIPE: &str = "pipe-";

/// Deletes the uploads that former runs have never offered.
pub fn clear_uploads(uploads: &Path) {
    let inside = |directory: &Path| -> Vec<PathBuf> {
        fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
    };
    private_file::repair(uploads);
    private_file::repair(&uploads.join(KEPT));
    for source in inside(uploads).into_iter().filter(|source| !source.ends_with(KEPT)) {
        for upload in inside(&source) {
            if !inside(&upload).iter().any(|path| is_locked(path)) {
                _ = fs::remove_dir_all(&upload);
            }
        }
        // This only succeeds if it is empty.
        _ = fs::remove_dir(&source);
    }
}

/// Removes the folders from which an upload has gone. A page goes on using its source.
pub(super) fn remove_folders(upload: &Path) {
    let Some(folder) = upload.parent() else { return };
    _ = fs::remove_dir(folder);
    let is_pipe =
        |source: &&Path| source.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PIPE));
    if let Some(source) = folder.parent().filter(is_pipe) {
        _ = fs::remove_dir(source);
    }
}

fn is_locked(path: &Path) -> bool {
    File::open(path).is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
}

/// The content of a pipe, which is about to be offered. Dropping this deletes it.
#[derive(Debug)]
pub struct PipedFile {
    /// The copy on the disk.
    pub path: PathBuf,
    /// Its lock tells a node that starts meanwhile to leave the file alone.
    _file: File,
    source: TempDir,
}

impl PipedFile {
    /// Reads a pipe to its end, into a file with this name.
    pub fn save(uploads: &Path, name: &str, mut pipe: File) -> io::Result<PipedFile> {
        private_file::create_dir_all(uploads)?;
        let source = TempDir::with_prefix_in(PIPE, decury_files::pipe::absolute(uploads))?;
        private_file::repair(source.path());
        let folder = source.path().join("1");
        private_file::create_dir_all(&folder)?;
        let path = folder.join(file_name(name));
        let mut file = private_file::create_new(&path)?;
        // On Windows, even a shared lock forbids writing.
        if cfg!(unix) {
            file.lock_shared()?;
        }
        io::copy(&mut pipe, &mut file)?;
        sync_content(&file)?;
        file.lock_shared()?;
        Ok(PipedFile { path, _file: file, source })
    }

    /// Leaves the file to the node, which keeps it as long as its offer.
    pub fn keep(self) {
        _ = self.source.keep();
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use decury_test_support::ScratchDir;

    use super::*;

    #[test]
    fn uploads_that_were_never_offered_are_deleted_at_the_next_start() {
        let scratch = ScratchDir::new();
        for path in ["kept/photo", "a/2/old", "b/1/old"].map(|path| scratch.join(path)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "x").unwrap();
        }
        clear_uploads(&scratch);
        assert!(scratch.join("kept/photo").exists());
        assert_eq!(scratch.count(), 1);
    }

    #[test]
    fn a_start_spares_the_content_of_a_pipe_while_its_command_runs() {
        let scratch = ScratchDir::new();
        let uploads = scratch.join("uploads");
        let piped =
            PipedFile::save(&uploads, "../report", File::open(scratch.write("pipe", 9)).unwrap()).unwrap();
        let path = piped.path.clone();
        clear_uploads(&uploads);
        assert_eq!(path.strip_prefix(&uploads).unwrap().iter().count(), 3);
        assert_eq!(path.metadata().unwrap().len(), 9);
        drop(piped);
        assert!(!path.exists());
    }
}
