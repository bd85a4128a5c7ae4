//! A backup's files in a temporary folder of the data directory, from which only renaming puts them in place.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use decury_cli::platform::files::sync_name;
use decury_cli::private_file;
use tempfile::TempDir;

use super::{BackupError, archive};
use crate::store::{FORMAT, STORE_FILE};

/// Dropping this deletes the files, and leaves the user's data as it is.
#[derive(Debug)]
pub(crate) struct Unpacked {
    directory: PathBuf,
    files: TempDir,
}

impl Unpacked {
    /// Unpacks an archive that has been checked, and makes sure that its store opens.
    pub(super) fn new(content: impl Read, directory: &Path) -> Result<Unpacked, BackupError> {
        let unwritable = |error| BackupError::Write(directory.to_owned(), error);
        private_file::create_dir_all(directory).map_err(unwritable)?;
        let files = TempDir::with_prefix_in(".restore-", directory).map_err(unwritable)?;
        archive::unpack(content, u64::MAX, Some(files.path())).map_err(unwritable)?;
        FORMAT.open(&files.path().join(STORE_FILE), |_| Ok(()))?;
        Ok(Unpacked { directory: directory.to_owned(), files })
    }

    /// Returns the data directory.
    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Puts the files in place, and returns the folder with the former data, if there was any. The caller must hold the
    /// directory's lock.
    pub(crate) fn install(self) -> Result<Option<PathBuf>, BackupError> {
        let Unpacked { directory, files } = self;
        let unwritable = |error| BackupError::Write(directory.clone(), error);
        let mut former = None;
        if !archive::profile(&directory).map_err(unwritable)?.is_empty() {
            let aside = TempDir::with_prefix_in("replaced-", &directory).map_err(unwritable)?.keep();
            private_file::repair(&aside);
            move_profile(&directory, &aside).map_err(unwritable)?;
            former = Some(aside);
        }
        move_profile(files.path(), &directory).map_err(unwritable)?;
        Ok(former)
    }
}

fn move_profile(from: &Path, to: &Path) -> io::Result<()> {
    for name in archive::profile(from)? {
        fs::rename(from.join(&name), to.join(&name))?;
    }
    sync_name(&to.join(STORE_FILE))
}
