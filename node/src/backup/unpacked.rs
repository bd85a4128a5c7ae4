//! A backup's files in a temporary folder of the data directory, from which only renaming puts them in place.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use decury_engine::store::{STORE_FILE, snapshot};
use decury_files::database::DatabaseError;
use decury_files::platform::sync_name;
use decury_files::private_file;
use tempfile::TempDir;

use super::extract::{self, Damage};
use super::{BackupError, archive};

/// Dropping this deletes the files, and leaves the user's data as it is.
#[derive(Debug)]
pub(crate) struct Unpacked {
    directory: PathBuf,
    files: TempDir,
}

impl Unpacked {
    /// Unpacks the checked archive of the backup `file`, and makes sure that its store opens.
    pub(super) fn new(content: impl Read, file: &Path, directory: &Path) -> Result<Unpacked, BackupError> {
        let unwritable = |error| BackupError::Write(directory.to_owned(), error);
        private_file::create_dir_all(directory).map_err(unwritable)?;
        let files = TempDir::with_prefix_in(".restore-", directory).map_err(unwritable)?;
        extract::all(content, u64::MAX, Some(files.path()))
            .map_err(|error| BackupError::of_extraction(error, file, directory))?;
        // The store's own words would name the temporary file, and advise to move that away.
        snapshot::check(&files.path().join(STORE_FILE)).map_err(|error| match error {
            DatabaseError::Damaged(_, why) => BackupError::Damaged(file.to_owned(), Damage::Store(why)),
            DatabaseError::Newer(..) => BackupError::Newer(file.to_owned()),
            DatabaseError::Outdated(_, why) | DatabaseError::Unusable(_, why) => {
                unwritable(io::Error::other(why))
            }
            DatabaseError::Foreign(foreign) => BackupError::Data(foreign.into()),
        })?;
        Ok(Unpacked { directory: directory.to_owned(), files })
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
