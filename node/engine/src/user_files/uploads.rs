//! The node's own copies of files, as a session finds them at its start: those that a page or a pipe has brought, and
//! those that it has fetched for a page.
//!
//! Each lies at `uploads/SOURCE/NUMBER/NAME` in the data directory, and the store has its absolute path.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use decury_files::platform::sync_content;
use decury_files::private_file;
use decury_model::{FileReport, FileState, UPLOADS, file_name};
use tempfile::TempDir;

use super::content::modified_us;

/// Makes the stored files agree with the copies on the disk, and deletes the copies that none of them needs.
pub fn open_uploads(uploads: &Path, files: &mut [FileReport]) {
    for file in files.iter_mut() {
        find_copy(uploads, file);
        // The user may have moved to this computer. The file can then be fetched like one from another.
        if file.state == FileState::Offered && file.path.as_deref().is_some_and(|path| !path.exists()) {
            file.modified_us = None;
        }
    }
    delete_unused(uploads, files);
}

/// Finds a file's copy, also after the data directory was moved, copied or restored, perhaps on another system.
fn find_copy(uploads: &Path, file: &mut FileReport) {
    let Some(path) = present_place(uploads, file) else { return };
    match path.metadata() {
        Ok(_) if file.state == FileState::Running => file.path = Some(path),
        Ok(found) if found.is_file() && found.len() == file.offer.bytes => {
            // Copying gives a file another time. No one edits these files, and receivers check the hash.
            file.modified_us = file.modified_us.and(Some(modified_us(&found)));
            file.path = Some(path);
        }
        // The user's own folders may look alike, so the stored place counts too.
        _ if file.state == FileState::Complete
            && file.is_there()
            && file.path.as_deref().is_some_and(|stored| !stored.exists()) =>
        {
            file.state = FileState::Failed;
            file.modified_us = None;
            file.why = Some("its copy in the data directory is gone".to_owned());
        }
        _ => {}
    }
}

/// Returns where a file would be now, if its stored path is that of a copy.
fn present_place(uploads: &Path, file: &FileReport) -> Option<PathBuf> {
    // A file that is still arriving has only its folder.
    let depth = if file.state == FileState::Running { 2 } else { 3 };
    let parts = Vec::from_iter(file.path.as_deref()?.to_str()?.rsplit(['/', '\\']).take(depth + 1));
    if parts.get(depth) != Some(&UPLOADS) {
        return None;
    }
    Some(parts[..depth].iter().rev().fold(uploads.to_owned(), |path, part| path.join(part)))
}

/// Deletes the copies of former sessions, except those that others can still get or that are still arriving. These
/// become private.
fn delete_unused(uploads: &Path, files: &[FileReport]) {
    let inside = |directory: &Path| -> Vec<PathBuf> {
        fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
    };
    private_file::repair(uploads);
    for source in inside(uploads) {
        private_file::repair(&source);
        for upload in inside(&source) {
            let is_needed =
                |path: &PathBuf| files.iter().any(|file| file.is_offered_at(path)) || is_locked(path);
            let is_arriving =
                |file: &FileReport| file.state == FileState::Running && file.path.as_ref() == Some(&upload);
            if !inside(&upload).iter().any(is_needed) && !files.iter().any(is_arriving) {
                _ = fs::remove_dir_all(&upload);
            }
            for path in inside(&upload).iter().chain([&upload]) {
                private_file::repair(path);
            }
        }
        // This only succeeds if it is empty.
        _ = fs::remove_dir(&source);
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
        let source = TempDir::with_prefix_in("pipe-", decury_files::pipe::absolute(uploads))?;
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

    /// Leaves the file to the node, which deletes it with its offer.
    pub fn keep(self) {
        _ = self.source.keep();
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use decury_model::{Chat, FileHash, FileOffer};
    use decury_test_support::ScratchDir;

    use super::*;

    fn create(path: &Path) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "x").unwrap();
    }

    fn offered_at(path: impl Into<PathBuf>) -> FileReport {
        let offer = FileOffer { name: "kept".to_owned(), bytes: 1, hash: FileHash([0; 32]) };
        let file = FileReport::new(1, "ann".parse().unwrap(), Chat::User("bob".parse().unwrap()), offer);
        FileReport { path: Some(path.into()), modified_us: Some(1), ..file }
    }

    #[test]
    fn uploads_that_no_one_can_fetch_are_deleted_at_the_next_start() {
        let scratch = ScratchDir::new();
        for path in ["a/1/kept", "a/2/old", "b/1/old", "c/1/part"] {
            create(&scratch.join(path));
        }
        let arriving = FileReport { state: FileState::Running, ..offered_at(scratch.join("c/1")) };
        open_uploads(&scratch, &mut [offered_at(scratch.join("a/1/kept")), arriving]);
        assert!(scratch.join("c/1/part").exists());
        for kept in ["a", "a/1", "a/1/kept"] {
            assert_eq!(scratch.join(kept).metadata().unwrap().permissions().mode() & 0o077, 0);
        }
        assert!(!scratch.join("a/2").exists() && !scratch.join("b").exists());
    }

    #[test]
    fn copies_are_found_in_a_directory_that_has_moved() {
        let scratch = ScratchDir::new();
        let uploads = scratch.join(UPLOADS);
        let [kept, other, part] = ["a/1/kept", "a/2/kept", "c/1/part"].map(|path| uploads.join(path));
        for path in [&kept, &other, &part] {
            create(path);
        }
        let mut files = [
            offered_at("/home/ann/old/uploads/a/1/kept"),
            offered_at(r"D:\decury\ann\uploads\a\2\kept"),
            FileReport { state: FileState::Running, ..offered_at("/home/ann/old/uploads/c/1") },
            offered_at("/home/ann/old/uploads/a/3/lost"),
            offered_at("/home/ann/old/pictures/a/1/kept"),
        ];
        open_uploads(&uploads, &mut files);
        assert!(files[0].is_offered_at(&kept) && files[1].is_offered_at(&other));
        assert_eq!(files[0].modified_us, Some(modified_us(&kept.metadata().unwrap())));
        assert_eq!(files[2].path.as_deref(), part.parent());
        assert!(other.exists() && part.exists());
        for lost in &files[3..] {
            assert!(
                lost.is_elsewhere() && lost.path.is_some(),
                "a member may have it, and its disk may come back"
            );
        }
    }

    #[test]
    fn a_start_spares_the_content_of_a_pipe_while_its_command_runs() {
        let scratch = ScratchDir::new();
        let uploads = scratch.join(UPLOADS);
        let piped =
            PipedFile::save(&uploads, "../report", File::open(scratch.write("pipe", 9)).unwrap()).unwrap();
        let path = piped.path.clone();
        open_uploads(&uploads, &mut []);
        assert_eq!(path.strip_prefix(&uploads).unwrap().iter().count(), 3);
        assert_eq!(path.metadata().unwrap().len(), 9);
        drop(piped);
        assert!(!path.exists());
    }
}
