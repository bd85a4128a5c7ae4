//! Permissions, durability and names of files.
//!
//! On Windows a file inherits the permissions of its directory, and those below the user's profile are private.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use etcetera::{BaseStrategy as _, HomeDirError};
pub use system::*;

/// Returns the directory for programs' data: XDG's, or Windows' local application data.
pub fn state_dir() -> Result<PathBuf, HomeDirError> {
    let strategy = etcetera::choose_base_strategy()?;
    Ok(strategy.state_dir().unwrap_or_else(|| strategy.cache_dir()))
}

/// Returns the directory for programs' configuration.
pub fn config_dir() -> Result<PathBuf, HomeDirError> {
    Ok(etcetera::choose_base_strategy()?.config_dir())
}

/// Returns a name that this system takes for an ordinary file.
pub fn ordinary_name(name: &str) -> String {
    if cfg!(windows) { ordinary_on_windows(name) } else { name.to_owned() }
}

/// Windows takes some names for devices, with any ending, and drops dots and spaces at the end.
fn ordinary_on_windows(name: &str) -> String {
    let stem = name.split('.').next().unwrap_or_default().trim_end().to_ascii_uppercase();
    let port = stem.strip_prefix("COM").or(stem.strip_prefix("LPT"));
    let is_port = port.is_some_and(|number| number.chars().count() == 1 && "0123456789¹²³".contains(number));
    let is_device = is_port || ["CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$"].contains(&stem.as_str());
    format!("{}{name}{}", if is_device { "_" } else { "" }, if name.ends_with(['.', ' ']) { "_" } else { "" })
}

/// Renames a file, unless the new name is taken. An empty file keeps the name from other programs for a moment.
fn reserve_and_rename(from: &Path, to: &Path) -> io::Result<()> {
    File::create_new(to)?;
    fs::rename(from, to).inspect_err(|_| _ = fs::remove_file(to))
}

#[cfg(unix)]
mod system {
    use std::ffi::OsString;
    use std::fs::{self, DirBuilder, File, Metadata, OpenOptions, Permissions};
    use std::io;
    use std::os::fd::AsFd as _;
    use std::os::unix::ffi::OsStringExt as _;
    use std::os::unix::fs::{
        DirBuilderExt as _, FileTypeExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _,
    };
    use std::path::{Path, PathBuf};

    use rustix::fs::{CWD, RenameFlags, fsync, renameat_with};
    use rustix::io::Errno;

    /// The permissions of the group and of all others.
    const OTHERS: u32 = 0o077;

    /// Makes a new file accessible to its owner alone.
    pub fn private(options: &mut OpenOptions) -> &mut OpenOptions {
        options.mode(0o600)
    }

    pub(crate) fn create_private_dirs(path: &Path) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(path)
    }

    pub(crate) fn make_private(path: &Path, found: &Metadata) -> io::Result<()> {
        match found.mode() & OTHERS {
            0 => Ok(()),
            _ => fs::set_permissions(path, Permissions::from_mode(found.mode() & !OTHERS)),
        }
    }

    /// The errors with which file systems say that they lack a kind of sync.
    const UNSUPPORTED: [Errno; 5] =
        [Errno::INVAL, Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOSYS, Errno::NOTTY];

    /// Makes a file's content as durable as its file system can. Use this instead of [`File::sync_all`].
    pub fn sync_content(file: &File) -> io::Result<()> {
        // On macOS, `sync_all` also empties the drive's cache. SMB shares and some external disks refuse that, but
        // have the plain `fsync`.
        first_supported([&|| file.sync_all(), &|| Ok(fsync(file)?)])
    }

    /// Returns the result of the first kind of sync that the file system has. It is no error if it has none.
    pub(super) fn first_supported(kinds: [&dyn Fn() -> io::Result<()>; 2]) -> io::Result<()> {
        for sync in kinds {
            match sync() {
                Err(error) if is_one_of(&error, &UNSUPPORTED) => log::debug!("cannot sync a file: {error}"),
                synced => return synced,
            }
        }
        Ok(())
    }

    /// Makes a file's name durable, where the file system can do that.
    pub fn sync_name(path: &Path) -> io::Result<()> {
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        match File::open(directory.unwrap_or(Path::new("."))).and_then(|directory| sync_content(&directory)) {
            // Some network shares refuse to sync a directory, and a drop folder that can only be written cannot be opened.
            Err(error) if is_one_of(&error, &[Errno::BADF, Errno::ACCESS, Errno::PERM]) => Ok(()),
            synced => synced,
        }
    }

    fn is_one_of(error: &io::Error, errors: &[Errno]) -> bool {
        Errno::from_io_error(error).is_some_and(|errno| errors.contains(&errno))
    }

    pub(crate) fn is_device(found: &Metadata) -> bool {
        found.file_type().is_char_device() || found.file_type().is_block_device()
    }

    /// Whether an open file has lost its last name.
    pub fn is_deleted(file: &File) -> bool {
        file.metadata().is_ok_and(|about| about.nlink() == 0)
    }

    pub(crate) fn standard_input() -> io::Result<File> {
        Ok(io::stdin().as_fd().try_clone_to_owned()?.into())
    }

    /// Returns stdout as a file, which has no buffer.
    pub fn standard_output() -> io::Result<File> {
        Ok(io::stdout().as_fd().try_clone_to_owned()?.into())
    }

    /// Converts the decoded path of a `file://` URL.
    pub(crate) fn path_of_url(bytes: Vec<u8>) -> PathBuf {
        OsString::from_vec(bytes).into()
    }

    /// Whether both describe one file.
    pub fn is_same_file(one: &Metadata, other: &Metadata) -> bool {
        (one.dev(), one.ino()) == (other.dev(), other.ino())
    }

    /// Renames a file, unless the new name is taken.
    pub fn rename_to_new(from: &Path, to: &Path) -> io::Result<()> {
        match renameat_with(CWD, from, CWD, to, RenameFlags::NOREPLACE) {
            // NFS and some others lack this.
            Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => super::reserve_and_rename(from, to),
            renamed => Ok(renamed?),
        }
    }
}

#[cfg(windows)]
mod system {
    use std::fs::{self, File, Metadata, OpenOptions};
    use std::io;
    use std::os::windows::io::AsHandle as _;
    use std::path::{Path, PathBuf};

    pub fn private(options: &mut OpenOptions) -> &mut OpenOptions {
        options
    }

    pub(crate) fn create_private_dirs(path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    pub(crate) fn make_private(_: &Path, _: &Metadata) -> io::Result<()> {
        Ok(())
    }

    pub fn sync_content(file: &File) -> io::Result<()> {
        file.sync_all()
    }

    /// A directory cannot be synced. NTFS has a journal for names.
    pub fn sync_name(_: &Path) -> io::Result<()> {
        Ok(())
    }

    pub(crate) fn is_device(_: &Metadata) -> bool {
        false
    }

    /// A directory with an open database cannot be deleted.
    pub fn is_deleted(_: &File) -> bool {
        false
    }

    pub(crate) fn standard_input() -> io::Result<File> {
        Ok(io::stdin().as_handle().try_clone_to_owned()?.into())
    }

    pub fn standard_output() -> io::Result<File> {
        Ok(io::stdout().as_handle().try_clone_to_owned()?.into())
    }

    /// The path begins with a slash before its drive.
    pub(crate) fn path_of_url(bytes: Vec<u8>) -> PathBuf {
        String::from_utf8_lossy(&bytes).trim_start_matches('/').into()
    }

    pub fn is_same_file(one: &Metadata, other: &Metadata) -> bool {
        one.created().ok() == other.created().ok()
    }

    pub fn rename_to_new(from: &Path, to: &Path) -> io::Result<()> {
        super::reserve_and_rename(from, to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The directories of `/proc` refuse it as those of a network share do.
    #[test]
    #[cfg(target_os = "linux")]
    fn a_directory_that_cannot_be_synced_is_no_error() {
        assert!(File::open("/proc").unwrap().sync_all().is_err());
        sync_name(Path::new("/proc/version")).unwrap();
        assert!(sync_name(Path::new("/proc/missing/file")).is_err());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_file_that_cannot_be_synced_is_no_error() {
        let file = File::open("/proc/version").unwrap();
        assert!(file.sync_all().is_err());
        sync_content(&file).unwrap();
    }

    #[test]
    #[cfg(unix)]
    fn a_share_without_the_full_sync_gets_the_plain_one_and_no_failure_is_hidden() {
        use rustix::io::Errno;

        let fails = |errno: Errno| move || Err(io::Error::from(errno));
        for refusal in [Errno::NOTSUP, Errno::NOTTY, Errno::INVAL] {
            system::first_supported([&fails(refusal), &|| Ok(())]).unwrap();
            let error = system::first_supported([&fails(refusal), &fails(Errno::NOSPC)]).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        }
        // A second attempt may succeed although the data is lost.
        assert!(system::first_supported([&fails(Errno::IO), &|| Ok(())]).is_err());
    }

    #[test]
    fn no_name_is_a_device_or_loses_its_end_on_windows() {
        for name in ["CON", "nul.txt", "Aux .tar.gz", "com1", "LPT².doc"] {
            assert_eq!(ordinary_on_windows(name), format!("_{name}"));
        }
        assert_eq!(["notes.", "con."].map(ordinary_on_windows), ["notes._", "_con._"]);
        for name in ["console.txt", "com10", "com", "a.con", "lpt12"] {
            assert_eq!(ordinary_on_windows(name), name);
        }
    }
}
