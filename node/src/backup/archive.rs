//! The content of a backup: a tar archive in gzip. Its first entry names the format and the user, and the others are files of
//! the data directory. This module writes it, and `extract` reads it.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury_engine::store::data_dir::{FILE_CACHE, SETTINGS};
use decury_engine::store::{STORE_FILE, snapshot};
use decury_model::{INCOMING, KEPT, UPLOADS};
use flate2::Compression;
use flate2::write::GzEncoder;
use tar::{Builder, Header};

use super::BackupError;

/// The bytes with which gzip begins.
pub(super) const HEAD: &[u8] = b"\x1f\x8b";
/// The first entry. It has the user's name.
pub(super) const LABEL: &str = "decury-backup-1";
const LOG: &str = "node.db-wal";
const VISITORS: &str = "visitors";

/// Whether an entry of a data directory is the user's data. The file cache is not, and `--data` may have foreign files.
pub(super) fn is_part(name: &str) -> bool {
    [STORE_FILE, LOG, SETTINGS, UPLOADS, VISITORS, "input-history"].contains(&name)
        || name.strip_prefix("identity-").is_some_and(|key| key.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Lists the user's data in a directory, with the store last.
pub(super) fn profile(directory: &Path) -> io::Result<Vec<OsString>> {
    let mut names = names(directory)?;
    names.retain(|name| name.to_str().is_some_and(is_part));
    names.sort_by_key(|name| name == STORE_FILE);
    Ok(names)
}

/// The files of a backup, by their paths within the data directory.
#[derive(Default)]
struct Contents {
    /// Each with its size.
    files: Vec<(PathBuf, u64)>,
    /// The links that are not followed, and whatever else is neither a file nor a folder.
    left_out: Vec<PathBuf>,
}

fn contents(directory: &Path) -> Result<Contents, BackupError> {
    let profile = profile(directory).map_err(|error| BackupError::Read(directory.to_owned(), error))?;
    let (mut waiting, mut contents) =
        (Vec::from_iter(profile.into_iter().map(PathBuf::from)), Contents::default());
    while let Some(name) = waiting.pop() {
        let path = directory.join(&name);
        let unreadable = |error| BackupError::Read(path.clone(), error);
        let found = match path.symlink_metadata() {
            // The running node has deleted it.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            Ok(link) if link.is_symlink() && may_be_elsewhere(&name) => path.metadata().unwrap_or(link),
            found => found.map_err(unreadable)?,
        };
        if is_transient(&name) {
            continue;
        }
        if found.is_dir() {
            waiting.extend(names(&path).map_err(unreadable)?.iter().map(|inner| name.join(inner)));
        } else if found.is_file() {
            contents.files.push((name, found.len()));
        } else {
            contents.left_out.push(path);
        }
    }
    Ok(contents)
}

/// Whether the user may have moved this part of the data to another disk, and left a link.
fn may_be_elsewhere(name: &Path) -> bool {
    name.iter().count() == 1 || name.ends_with(Path::new(UPLOADS).join(KEPT))
}

/// Whether this is the log, a visitor's cache, or a folder with unfinished uploads, exports and other backups.
fn is_transient(name: &Path) -> bool {
    let last = name.file_name().unwrap_or_default().to_string_lossy();
    match name.parent().is_some_and(is_upload) {
        true => last.starts_with(INCOMING),
        false => last == LOG || (last == FILE_CACHE && name.iter().count() > 2),
    }
}

fn is_upload(name: &Path) -> bool {
    name.iter().any(|part| part == UPLOADS)
}

/// Returns about the bytes that the user's data in a directory takes when it is unpacked.
pub(super) fn unpacked_size(directory: &Path) -> u64 {
    contents(directory).unwrap_or_default().files.iter().map(|(_, bytes)| bytes).sum()
}

pub(super) fn names(directory: &Path) -> io::Result<Vec<OsString>> {
    fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name())).collect()
}

/// Writes a user's data to `out`, which goes to the file `shown`. Also returns the paths that it has left out.
pub(super) fn pack<W: Write>(
    directory: &Path,
    user: UserName,
    out: W,
    shown: &Path,
) -> Result<(W, Vec<PathBuf>), BackupError> {
    let unwritable = |error| BackupError::Write(shown.to_owned(), error);
    let mut archive = Builder::new(GzEncoder::new(out, Compression::fast()));
    let label = user.as_str().as_bytes();
    archive.append_data(&mut header(label.len() as u64), LABEL, label).map_err(unwritable)?;
    // A file is in its folder before the store has its offer. So all that this copy knows are in the list that follows.
    let mut own_store = Some(snapshot::take(&directory.join(STORE_FILE), directory)?);
    let Contents { files, left_out } = contents(directory)?;
    for (name, _) in files {
        let path = directory.join(&name);
        let unreadable = |error| BackupError::Read(path.clone(), error);
        let copy = match name.ends_with(STORE_FILE) && !is_upload(&name) {
            true if name.iter().count() == 1 => own_store.take(),
            true => Some(snapshot::take(&path, directory)?),
            false => None,
        };
        let content =
            match File::open(copy.as_ref().map_or(path.clone(), |copy| copy.path().join(STORE_FILE))) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                content => content.map_err(unreadable)?,
            };
        let about = content.metadata().map_err(unreadable)?;
        // A file that shrinks meanwhile must not shift the entries after it.
        let content = content.chain(io::repeat(0)).take(about.len());
        let mut header = header(about.len());
        let modified = about.modified().ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
        header.set_mtime(modified.map_or(0, |since| since.as_secs()));
        archive.append_data(&mut header, name, content).map_err(unwritable)?;
    }
    Ok((archive.into_inner().and_then(GzEncoder::finish).map_err(unwritable)?, left_out))
}

fn header(bytes: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_size(bytes);
    header.set_mode(0o600);
    header
}
