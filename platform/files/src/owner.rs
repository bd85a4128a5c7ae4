//! Data that belongs to another user of the computer, as it does after a command with `sudo`.

use std::fmt;
use std::path::{Path, PathBuf};

pub use system::*;

/// A file or directory that keeps this user out, because it belongs to another one.
#[derive(Clone, Debug)]
pub struct ForeignOwner {
    path: PathBuf,
    /// The owner's login name.
    pub owner: String,
    /// The command that gives the data to this user, unless that could do harm.
    remedy: Option<String>,
}

impl fmt::Display for ForeignOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ForeignOwner { path, owner, remedy } = self;
        write!(f, "{} belongs to {owner}; run this command as {owner}, or ", path.display())?;
        match remedy {
            Some(command) => write!(f, "take the data over with: {command}"),
            None => write!(f, "choose another directory with --data"),
        }
    }
}

impl std::error::Error for ForeignOwner {}

impl ForeignOwner {
    /// Explains an error in using a file of a data directory, if another user's ownership is its cause.
    pub fn behind(error: &std::io::Error, file: &Path) -> Option<ForeignOwner> {
        if error.kind() == std::io::ErrorKind::PermissionDenied { ForeignOwner::of(file) } else { None }
    }
}

#[cfg(unix)]
mod system {
    use std::fs::Metadata;
    use std::os::unix::fs::MetadataExt as _;
    use std::path::{Path, PathBuf};

    use nix::unistd::{Uid, User};

    use super::ForeignOwner;

    impl ForeignOwner {
        /// Returns the owner of a file in a data directory, or of the directory that hides it, unless that is this user.
        pub fn of(file: &Path) -> Option<ForeignOwner> {
            let file = std::path::absolute(file).ok()?;
            let (directory, me) = (file.parent()?, Uid::effective().as_raw());
            let (path, about) = nearest(&file)?;
            if about.uid() == me {
                return None;
            }
            // The programs make only private directories. No one must be told to take over one of the system.
            let is_private = about.mode() & 0o077 == 0;
            let is_in_home = std::env::home_dir().is_some_and(|home| path.starts_with(home));
            let data = if path == file {
                directory.metadata().is_ok_and(|about| about.uid() == me).then_some(directory)
            } else {
                (is_private && (path == directory || is_in_home)).then_some(path.as_path())
            };
            let remedy = data.map(|data| chown(me, data));
            Some(ForeignOwner { path, owner: name(about.uid()), remedy })
        }
    }

    /// Returns the command that gives a directory to the user in whose place this process is about to fill it, if that is
    /// another one.
    pub fn handover(directory: &Path) -> Option<String> {
        let directory = std::path::absolute(directory).ok()?;
        let (place, about) = nearest(&directory)?;
        if about.uid() == Uid::effective().as_raw() || about.uid() == 0 {
            return None;
        }
        let first_new = directory.ancestors().find(|path| path.parent() == Some(&place));
        Some(chown(about.uid(), first_new.unwrap_or(&directory)))
    }

    /// Returns the longest beginning of a path that exists and can be looked at.
    fn nearest(path: &Path) -> Option<(PathBuf, Metadata)> {
        path.ancestors().find_map(|path| Some((path.to_owned(), path.metadata().ok()?)))
    }

    fn chown(user: u32, directory: &Path) -> String {
        let directory = directory.to_string_lossy();
        format!("sudo chown -R {} {}", name(user), shlex::try_quote(&directory).unwrap_or_default())
    }

    fn name(user: u32) -> String {
        User::from_uid(Uid::from_raw(user)).ok().flatten().map_or_else(|| user.to_string(), |user| user.name)
    }
}

#[cfg(windows)]
mod system {
    use std::path::Path;

    use super::ForeignOwner;

    impl ForeignOwner {
        /// A file inherits the permissions of its directory, whoever creates it.
        pub fn of(_: &Path) -> Option<ForeignOwner> {
            None
        }
    }

    pub fn handover(_: &Path) -> Option<String> {
        None
    }
}
