//! A backup that can be read several times: once to check all of it, and once to restore it.

use std::fs::File;
use std::io::{self, BufReader, IsTerminal as _, Read, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury_files::pipe;
use decury_files::room::Room;
use ring::aead::LessSafeKey;

use super::extract::{self, ExtractError};
use super::sealed::{self, Opener};
use super::{BackupError, archive};
use crate::identity::file::cipher;
use crate::identity::pass_phrase::PassPhraseError;

/// The bytes before the first piece of a sealed backup.
const SEALED_HEAD: u64 = (sealed::HEAD.len() + sealed::SALT) as u64;
/// The bytes of gzip within which an archive has named its user.
const LABEL_WITHIN: u64 = 256 * 1024;

pub(super) struct Source {
    /// What messages call it.
    pub(super) name: PathBuf,
    file: File,
    key: Option<LessSafeKey>,
}

impl Source {
    /// Opens a backup. If it is sealed, `phrases` returns the pass phrases to try.
    pub(super) fn open(
        path: &Path,
        name: PathBuf,
        phrases: impl FnOnce(&Path) -> Result<Vec<String>, PassPhraseError>,
    ) -> Result<Source, BackupError> {
        let unreadable = |error| BackupError::Read(name.clone(), error);
        let mut file = pipe::open(path).map_err(unreadable)?;
        if file.is_terminal() {
            return Err(BackupError::Terminal);
        }
        let mut head = Vec::new();
        (&file).take(SEALED_HEAD).read_to_end(&mut head).map_err(unreadable)?;
        if pipe::is_pipe(path) {
            file = spool(&head, file).map_err(|error| BackupError::Spool(std::env::temp_dir(), error))?;
        }
        let mut source = Source { name, file, key: None };
        let Some(salt) = head.strip_prefix(sealed::HEAD) else { return Ok(source) };
        for phrase in phrases(&source.name)? {
            source.key = Some(cipher(&phrase, salt));
            if source.content()?.read(&mut [0]).is_ok() {
                return Ok(source);
            }
        }
        Err(BackupError::WrongPassPhrase(source.name))
    }

    /// Returns the user whose backup this claims to be.
    pub(super) fn user(&self) -> Result<UserName, BackupError> {
        extract::user(self.content()?).map_err(|damage| BackupError::Damaged(self.name.clone(), damage))
    }

    /// Reads all of the backup. Its files may have `limit` bytes together, and must fit into a data directory.
    pub(super) fn check(&self, directory: &Path, limit: u64) -> Result<(), BackupError> {
        let free = Room::at(directory).map_or(u64::MAX, |room| room.free);
        match extract::all(self.content()?, free.min(limit), None) {
            Ok(_) => Ok(()),
            Err(ExtractError::TooLarge) if limit < free => Err(BackupError::TooLarge(self.name.clone())),
            Err(error) => Err(BackupError::of_extraction(error, &self.name, directory)),
        }
    }

    /// Returns the archive from its beginning.
    pub(super) fn content(&self) -> Result<Box<dyn Read + '_>, BackupError> {
        let start = if self.key.is_some() { SEALED_HEAD } else { 0 };
        let unreadable = |error| BackupError::Read(self.name.clone(), error);
        (&self.file).seek(io::SeekFrom::Start(start)).map_err(unreadable)?;
        let file = BufReader::new(&self.file);
        Ok(match &self.key {
            Some(key) => Box::new(Opener::new(file, key.clone())),
            None => Box::new(file),
        })
    }
}

/// Copies a pipe to a file without a name, which ends with this process.
fn spool(head: &[u8], mut rest: File) -> io::Result<File> {
    // Something else may never end, and its beginning is enough to refuse it.
    let mut start = head.to_vec();
    if head.starts_with(archive::HEAD) {
        (&rest).take(LABEL_WITHIN).read_to_end(&mut start)?;
    }
    let mut file = tempfile::tempfile()?;
    file.write_all(&start)?;
    if head.starts_with(sealed::HEAD) || extract::user(start.as_slice()).is_ok() {
        io::copy(&mut rest, &mut file)?;
    }
    Ok(file)
}
