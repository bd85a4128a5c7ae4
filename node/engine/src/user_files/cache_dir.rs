//! The directory of the file cache, as a session finds it at its start.

use std::path::PathBuf;
use std::{fs, io};

use data_encoding::HEXLOWER;
use decury_files::private_file;
use decury_model::FileHash;

use super::content::modified_us;
use crate::session::CacheContents;

/// Lists the complete files, and deletes the others. With a limit, a missing directory is created.
pub fn open_cache(directory: PathBuf, limit: u64) -> io::Result<CacheContents> {
    let mut contents = CacheContents { directory, limit, ..CacheContents::default() };
    if limit == 0 && !contents.directory.exists() {
        return Ok(contents);
    }
    private_file::create_dir_all(&contents.directory)?;
    for entry in fs::read_dir(&contents.directory)? {
        let entry = entry?;
        let name = entry.file_name();
        match HEXLOWER.decode(name.as_encoded_bytes()).ok().and_then(|hash| hash.try_into().ok()) {
            Some(hash) => _ = contents.files.insert(FileHash(hash), modified_us(&entry.metadata()?)),
            None if name.as_encoded_bytes().ends_with(b".part") => fs::remove_file(entry.path())?,
            None => {}
        }
    }
    Ok(contents)
}
