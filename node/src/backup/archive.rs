//! The content of a backup: a tar archive in gzip. Its first entry names the format and the user, and the others are files of
//! the data directory. This module writes it, and `extract` reads it.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::Path;

use decury::base::id::UserName;
use decury_engine::store::data_dir::{FILE_CACHE, SETTINGS};
use decury_engine::store::{STORE_FILE, snapshot};
use decury_model::UPLOADS;
use flate2::Compression;
use flate2::write::GzEncoder;
use tar::{Builder, Header};

use super::BackupError;

/// The bytes with which gzip begins.
pub(super) const HEAD: &[u8] = b"\x1f\x8b";
/// The first entry. It has the user's name.
pub(super) const LABEL: &str = "decury-backup-1";
const LOG: &str = "node.db-wal";

/// Whether an entry of a data directory is the user's data. The file cache is not, and `--data` may have foreign files.
pub(super) fn is_part(name: &str) -> bool {
    [STORE_FILE, LOG, SETTINGS, UPLOADS, "visitors", "input-history"].contains(&name)
        || name.strip_prefix("identity-").is_some_and(|key| key.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Lists the user's data in a directory, with the store last.
pub(super) fn profile(directory: &Path) -> io::Result<Vec<OsString>> {
    let mut names = names(directory)?;
    names.retain(|name| name.to_str().is_some_and(is_part));
    names.sort_by_key(|name| name == STORE_FILE);
    Ok(names)
}

/// Returns about the bytes that the user's data in a directory takes when it is unpacked.
pub(super) fn unpacked_size(directory: &Path) -> u64 {
    let mut waiting =
        Vec::from_iter(profile(directory).into_iter().flatten().map(|name| directory.join(name)));
    let mut size = 0;
    while let Some(path) = waiting.pop() {
        match path.symlink_metadata() {
            Ok(found) if found.is_file() => size += found.len(),
            Ok(found) if found.is_dir() && !path.ends_with(FILE_CACHE) => {
                waiting.extend(names(&path).into_iter().flatten().map(|name| path.join(name)));
            }
            _ => {}
        }
    }
    size
}

fn names(directory: &Path) -> io::Result<Vec<OsString>> {
    fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name())).collect()
}

/// Writes a user's data to `out`, which goes to the file `shown`.
pub(super) fn pack<W: Write>(
    directory: &Path,
    user: UserName,
    out: W,
    shown: &Path,
) -> Result<W, BackupError> {
    let unwritable = |error| BackupError::Write(shown.to_owned(), error);
    let mut archive = Builder::new(GzEncoder::new(out, Compression::fast()));
    let label = user.as_str().as_bytes();
    archive.append_data(&mut header(label.len() as u64), LABEL, label).map_err(unwritable)?;
    let mut waiting = profile(directory).map_err(|error| BackupError::Read(directory.to_owned(), error))?;
    while let Some(name) = waiting.pop() {
        let (name, path) = (Path::new(&name), directory.join(&name));
        let unreadable = |error| BackupError::Read(path.clone(), error);
        let found = match path.symlink_metadata() {
            // The running node has deleted it.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            found => found.map_err(unreadable)?,
        };
        if found.is_dir() {
            waiting.extend(names(&path).map_err(unreadable)?.iter().map(|inner| name.join(inner).into()));
            continue;
        }
        let is_upload = name.iter().any(|part| part == UPLOADS);
        // Visitors have caches too.
        if !is_upload && name.parent().is_some_and(|folder| folder.ends_with(FILE_CACHE)) {
            continue;
        }
        let copy = match name.file_name().and_then(|name| name.to_str()) {
            Some(LOG) if !is_upload => continue,
            Some(STORE_FILE) if !is_upload => Some(snapshot::take(&path, directory)?),
            _ if found.is_file() => None,
            _ => continue,
        };
        let content = File::open(copy.as_ref().map_or(path.clone(), |copy| copy.path().join(STORE_FILE)));
        let content = content.map_err(unreadable)?;
        let about = content.metadata().map_err(unreadable)?;
        // A file that shrinks meanwhile must not shift the entries after it.
        let content = content.chain(io::repeat(0)).take(about.len());
        let mut header = header(about.len());
        let modified = about.modified().ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
        header.set_mtime(modified.map_or(0, |since| since.as_secs()));
        archive.append_data(&mut header, name, content).map_err(unwritable)?;
    }
    archive.into_inner().and_then(GzEncoder::finish).map_err(unwritable)
}

fn header(bytes: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_size(bytes);
    header.set_mode(0o600);
    header
}
