//! A backup that can be read several times: once to check all of it, and once to restore it.

use std::fs::File;
use std::io::{self, BufReader, IsTerminal as _, Read, Seek as _};
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury_cli::pipe;
use ring::aead::LessSafeKey;

use super::sealed::{self, Opener};
use super::{BackupError, archive};
use crate::identity::file::cipher;
use crate::identity::pass_phrase::PassPhraseError;

/// The bytes before the first piece of a sealed backup.
const SEALED_HEAD: u64 = (sealed::HEAD.len() + sealed::SALT) as u64;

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

    /// Reads all of the backup, whose files may have `room` bytes together. Returns its user.
    pub(super) fn check(&self, room: u64) -> Result<UserName, BackupError> {
        archive::unpack(self.content()?, room, None).map_err(|error| match error.kind() {
            io::ErrorKind::FileTooLarge => BackupError::TooLarge(self.name.clone()),
            _ => BackupError::Damaged(self.name.clone(), error),
        })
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
fn spool(head: &[u8], rest: File) -> io::Result<File> {
    // Something else may never end, and its beginning is enough to refuse it.
    let is_backup = head.starts_with(sealed::HEAD) || head.starts_with(archive::HEAD);
    let rest = rest.take(if is_backup { u64::MAX } else { 0 });
    let mut file = tempfile::tempfile()?;
    io::copy(&mut head.chain(rest), &mut file)?;
    Ok(file)
}
