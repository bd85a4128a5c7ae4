//! The tracker's data directory, which holds its key and its accounts.

use std::ffi::OsStr;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use decury::identity::KeyPair;
use decury::io::{random_bytes, random_u64};
use decury_files::data_dir::{DataDir, DataError, is_memory};
use decury_files::owner::ForeignOwner;
use decury_files::platform::state_dir;
use decury_files::small_text::{self, TextError};
use decury_files::{pipe, private_file};
use thiserror::Error;

use crate::protocol::tracker_key::TrackerKey;
use crate::store::sqlite::TRACKER_FILE;

/// Largest file with a key, in bytes.
const KEY_FILE_MAX: u64 = 4096;

/// The place of a tracker's data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataPlace {
    /// Memory: the tracker has a new key at each start.
    Memory,
    /// The directory of its port, below the XDG state directory. With port 0, nothing is kept.
    OfPort,
    Directory(PathBuf),
}

/// The reason why a tracker has no key.
#[derive(Debug, Error)]
pub enum KeyError {
    /// The data directory cannot be used.
    #[error("{0}, or keep nothing with --data :memory:")]
    Directory(#[from] DataError),
    /// The file cannot be read or written.
    #[error("cannot use the key {0}: {1}")]
    Unusable(PathBuf, io::Error),
    /// The file belongs to another user.
    #[error(transparent)]
    Foreign(#[from] ForeignOwner),
    /// The file has no key in it.
    #[error(
        "the key {0} is damaged; restore it, or delete it to get a new one, which every user must then accept"
    )]
    Damaged(PathBuf),
    /// A running tracker's key is not where it should be.
    #[error("there is no tracker's key at {0}; name its data directory with --data")]
    Missing(PathBuf),
    /// The tracker keeps no key, so it does not recognise its operator.
    #[error("a tracker without a data directory recognises no operator")]
    NoOperator,
    /// The system provides no random numbers.
    #[error(transparent)]
    Entropy(#[from] decury::io::NoEntropy),
}

#[derive(Debug)]
pub(crate) struct TrackerData {
    pub(crate) pair: KeyPair,
    /// The locked directory, if the keys are kept.
    pub(crate) directory: Option<DataDir>,
    /// Whether the keys were created at this start, so that no node knows them.
    is_new: bool,
}

impl DataPlace {
    /// Creates the place that the option `--data` names.
    pub(crate) fn of_option(data: Option<PathBuf>) -> DataPlace {
        match data {
            None => DataPlace::OfPort,
            Some(path) if is_memory(&path) => DataPlace::Memory,
            Some(path) => DataPlace::Directory(path),
        }
    }

    /// Returns the directory of the tracker at this port, if it keeps anything.
    fn path(&self, port: u16) -> Result<Option<PathBuf>, DataError> {
        Ok(match self {
            DataPlace::Memory => None,
            DataPlace::OfPort if port == 0 => None,
            DataPlace::OfPort => Some(state_dir()?.join("decury-tracker").join(port.to_string())),
            DataPlace::Directory(path) => Some(path.clone()),
        })
    }
}

/// Reads the keys of a running tracker at this port, by which it recognises its operator.
pub(crate) fn operator_keys(place: &DataPlace, port: u16) -> Result<KeyPair, KeyError> {
    let path = place.path(port)?.ok_or(KeyError::NoOperator)?.join("key");
    read(&path)?.ok_or(KeyError::Missing(path))
}

/// Returns a new name for a file that the tracker at this port can write, and its operator read.
pub(crate) fn scratch_file(place: &DataPlace, port: u16) -> Result<PathBuf, KeyError> {
    let directory = place.path(port)?.ok_or(KeyError::NoOperator)?;
    Ok(pipe::absolute(&directory.join(format!(".backup-{:016x}", random_u64()?))))
}

/// Whether a path names one of the files that the tracker at this port works with.
pub(crate) fn is_own_file(place: &DataPlace, port: u16, file: &Path) -> bool {
    let is_own_name = |name: &str| {
        let ending = name.strip_prefix(TRACKER_FILE);
        matches!(name, "key" | "key.former" | "lock") || matches!(ending, Some("" | "-wal" | "-journal"))
    };
    let directory = place.path(port).ok().flatten().and_then(|path| path.canonicalize().ok());
    let parent = file.parent().and_then(|parent| parent.canonicalize().ok());
    parent.is_some()
        && parent == directory
        && file.file_name().and_then(OsStr::to_str).is_some_and(is_own_name)
}

impl TrackerData {
    /// Reads the keys of the tracker at this port, or creates them.
    pub(crate) fn open(place: &DataPlace, port: u16) -> Result<TrackerData, KeyError> {
        let Some(path) = place.path(port)? else {
            return Ok(TrackerData {
                pair: KeyPair::from_bytes(random_bytes()?),
                directory: None,
                is_new: true,
            });
        };
        let directory = DataDir::open(&path)?;
        let key = path.join("key");
        // A key that was restored from a copy may have other permissions.
        private_file::repair(&key);
        private_file::repair(&path.join("key.former"));
        let known = read(&key)?;
        let is_new = known.is_none();
        let pair = known.map_or_else(|| create(&key), Ok)?;
        Ok(TrackerData { pair, directory: Some(directory), is_new })
    }

    /// Replaces the keys by those of a cluster. If nodes may know the former ones, they stay in `key.former`.
    pub(crate) fn adopt(&mut self, pair: KeyPair) -> Result<(), KeyError> {
        if let Some(directory) = &self.directory
            && pair.public() != self.pair.public()
        {
            if !self.is_new {
                let former = directory.path().join("key.former");
                save(&former, &self.pair)?;
                log::warn!(
                    "this tracker now has the key of its cluster, and its former key is in {}; nodes that know that one need --tracker-key {}",
                    former.display(),
                    TrackerKey(pair.public())
                );
            }
            save(&directory.path().join("key"), &pair)?;
        }
        self.pair = pair;
        Ok(())
    }

    pub(crate) fn key(&self) -> TrackerKey {
        TrackerKey(self.pair.public())
    }
}

/// Reads the keys, or returns `None` if the file is missing.
fn read(path: &Path) -> Result<Option<KeyPair>, KeyError> {
    match small_text::read(path, KEY_FILE_MAX) {
        // The secret has the same form as the public key.
        Ok(text) => match small_text::trim(&text).parse::<TrackerKey>() {
            Ok(secret) => Ok(Some(KeyPair::from_bytes(secret.0))),
            Err(_) => Err(KeyError::Damaged(path.to_owned())),
        },
        Err(TextError::Unreadable(error)) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(TextError::Unreadable(error)) => match ForeignOwner::behind(&error, path) {
            Some(foreign) => Err(foreign.into()),
            None => Err(KeyError::Unusable(path.to_owned(), error)),
        },
        Err(_) => Err(KeyError::Damaged(path.to_owned())),
    }
}

fn create(path: &Path) -> Result<KeyPair, KeyError> {
    let pair = KeyPair::from_bytes(random_bytes()?);
    save(path, &pair)?;
    Ok(pair)
}

fn save(path: &Path, pair: &KeyPair) -> Result<(), KeyError> {
    private_file::replace(path, |file, _| writeln!(file, "{}", TrackerKey(pair.to_bytes())))
        .map_err(|error| KeyError::Unusable(path.to_owned(), error))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_key_stays_the_same_is_private_and_is_never_replaced_silently() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("data");
        let place = DataPlace::Directory(path.clone());
        let key = TrackerData::open(&place, 7400).unwrap().key();
        assert_eq!(TrackerData::open(&place, 0).unwrap().key(), key);
        assert_eq!(path.join("key").metadata().unwrap().permissions().mode() & 0o777, 0o600);
        let shared = KeyPair::from_bytes([7; 32]);
        TrackerData::open(&place, 0).unwrap().adopt(shared.clone()).unwrap();
        assert_eq!(operator_keys(&place, 0).unwrap().public(), shared.public());
        assert_eq!(read(&path.join("key.former")).unwrap().unwrap().public(), key.0);
        fs::write(path.join("key"), "").unwrap();
        assert!(matches!(TrackerData::open(&place, 7400), Err(KeyError::Damaged(_))));
        let in_memory = TrackerData::open(&DataPlace::OfPort, 0).unwrap();
        assert!(in_memory.directory.is_none() && in_memory.key() != key);
    }
}
