//! Files with keys or messages, which only their owner may read.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use crate::platform::{create_private_dirs, make_private, private, sync_content, sync_name};

/// Opens a file with these options. A new file is private, and an existing one becomes so.
pub fn open(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    repair(path);
    private(options).open(path)
}

/// Creates a private file to write. It is an error if the file exists.
pub fn create_new(path: &Path) -> io::Result<File> {
    private(File::options().write(true).create_new(true)).open(path)
}

/// Writes a new private file durably. After an error, there is no such file. It is an error if the file exists.
pub fn write_new(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = create_new(path)?;
    file.write_all(content).and_then(|()| sync_content(&file)).inspect_err(|_| _ = fs::remove_file(path))
}

/// Replaces a file by a private one, so that a crash leaves either the old or the new content.
///
/// `fill` writes the content. It gets an empty file, and the temporary path of that.
pub fn replace(path: &Path, fill: impl FnOnce(&mut File, &Path) -> io::Result<()>) -> io::Result<()> {
    let aside = with_suffix(path, ".new");
    remove_if_there(&aside)?;
    let mut file = create_new(&aside)?;
    let renamed =
        fill(&mut file, &aside).and_then(|()| sync_content(&file)).and_then(|()| fs::rename(&aside, path));
    // A part of the file would keep the disk full.
    renamed.inspect_err(|_| _ = fs::remove_file(&aside))?;
    sync_name(path)
}

/// Creates a directory and its missing parents, all private. One that exists stays as it is.
pub fn create_dir_all(path: &Path) -> io::Result<()> {
    create_private_dirs(path)
}

/// Makes a file or a directory private, if it exists.
///
/// A failure is only logged: some file systems have no permissions, and data on them must open.
pub fn repair(path: &Path) {
    let Ok(found) = fs::metadata(path) else { return };
    if (found.is_file() || found.is_dir())
        && let Err(error) = make_private(path, &found)
    {
        log::error!("others may read {}, and its permissions cannot be changed: {error}", path.display());
    }
}

/// Returns the path of a file whose name has this text appended.
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut longer = path.as_os_str().to_owned();
    longer.push(suffix);
    longer.into()
}

/// Whether a running command holds the lock of this file.
pub fn is_locked(file: &Path) -> bool {
    File::open(file).is_ok_and(|file| matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock)))
}

/// Removes a file, if there is one.
pub fn remove_if_there(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn mode(path: &Path) -> u32 {
        path.metadata().unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn new_files_are_private_and_old_ones_become_so() {
        let scratch = tempfile::tempdir().unwrap();
        let [new, opened, replaced] = ["new", "opened", "replaced"].map(|name| scratch.path().join(name));
        write_new(&new, b"key").unwrap();
        assert_eq!(write_new(&new, b"other").unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&new).unwrap(), b"key");
        for name in ["opened", "replaced", "replaced.new"] {
            fs::write(scratch.path().join(name), "old").unwrap();
            fs::set_permissions(scratch.path().join(name), Permissions::from_mode(0o666)).unwrap();
        }
        open(&opened, File::options().read(true)).unwrap();
        replace(&replaced, |file, _| file.write_all(b"new")).unwrap();
        assert_eq!([&new, &opened, &replaced].map(|path| mode(path)), [0o600; 3]);
        create_dir_all(&scratch.path().join("a/b")).unwrap();
        assert_eq!([mode(&scratch.path().join("a")), mode(&scratch.path().join("a/b"))], [0o700; 2]);
    }

    #[test]
    fn a_failed_replacement_leaves_only_the_old_file() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("key");
        fs::write(&path, "old").unwrap();
        assert!(replace(&path, |_, _| Err(ErrorKind::StorageFull.into())).is_err());
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(fs::read_dir(&scratch).unwrap().count(), 1);
    }
}
