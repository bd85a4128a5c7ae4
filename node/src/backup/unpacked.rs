//! A backup's files in a temporary folder of the data directory, from which only renaming puts them in place.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use decury_engine::store::scratch::Scratch;
use decury_engine::store::{STORE_FILE, snapshot};
use decury_files::database::DatabaseError;
use decury_files::private_file;

use super::extract::{self, Damage};
use super::{BackupError, leftovers};

/// Dropping this deletes the files, and leaves the user's data as it is.
#[derive(Debug)]
pub(crate) struct Unpacked {
    directory: PathBuf,
    files: Scratch,
}

impl Unpacked {
    /// Unpacks the checked archive of the backup `file`, and makes sure that its store opens.
    pub(super) fn new(content: impl Read, file: &Path, directory: &Path) -> Result<Unpacked, BackupError> {
        let unwritable = |error| BackupError::Write(directory.to_owned(), error);
        private_file::create_dir_all(directory).map_err(unwritable)?;
        let files = Scratch::new(leftovers::UNPACKING, directory).map_err(unwritable)?;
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
        leftovers::install(files, &directory).map_err(|error| BackupError::Write(directory, error))
    }
}
