//! Backups for the web UI and the terminal UI, which have asked for the file and the pass phrase themselves.
//!
//! These functions take long, so they belong on a thread of their own.

use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury_model::{BACKUP_MAX, PassPhrase};

use super::source::Source;
use super::{BackupError, Unpacked, directory, pack, write_new};
use crate::identity::pass_phrase::spellings;

/// Writes the data in a directory to a new file. Returns the paths that it has left out.
pub(crate) fn write(
    file: &Path,
    name: UserName,
    directory: &Path,
    PassPhrase(phrase): &PassPhrase,
) -> Result<Vec<PathBuf>, BackupError> {
    if file.symlink_metadata().is_ok() {
        return Err(BackupError::Exists(file.to_owned()));
    }
    let phrase = if phrase.is_empty() { None } else { Some(phrase.as_str()) };
    write_new(file, &file.with_file_name(""), |out| {
        let mut out = BufWriter::new(out);
        let left_out = pack(directory, name, phrase, &mut out, file)?;
        out.flush().map_err(|error| BackupError::Write(file.to_owned(), error))?;
        Ok(left_out)
    })
}

/// Checks and unpacks a backup, which must be one of the user `given` if there is one. Returns its user.
pub(crate) fn unpack(
    file: &Path,
    PassPhrase(phrase): &PassPhrase,
    given: Option<UserName>,
    data: Option<&Path>,
) -> Result<(UserName, Unpacked), BackupError> {
    let shown = Path::new(file.file_name().unwrap_or_default()).to_owned();
    let about = file.metadata().map_err(|error| BackupError::Read(shown.clone(), error))?;
    // Opening a pipe would wait for ever.
    if !about.is_file() {
        return Err(BackupError::Read(shown, std::io::Error::other("it is no file")));
    }
    if about.len() > BACKUP_MAX {
        return Err(BackupError::TooLarge(shown));
    }
    let source = Source::open(file, shown, |_| Ok(spellings(phrase)))?;
    let name = source.user()?;
    let directory = directory(data, name)?;
    source.check(&directory, BACKUP_MAX)?;
    if let Some(given) = given
        && given != name
    {
        return Err(BackupError::NotYours(name));
    }
    Ok((name, Unpacked::new(source.content()?, &source.name, &directory)?))
}
