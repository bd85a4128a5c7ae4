//! The two folders of the data directory in which copies lie, each under its hash.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use decury_files::platform::{sync_content, sync_name};
use decury_files::private_file::{self, remove_if_there, with_suffix};
use decury_model::FileHash;
use decury_model::records::files::{FileCopy, Removal, Shelf};

/// Returns the copies in these folders, sorted by hash. Deletes the incomplete ones, unless their downloads are `running`.
pub(super) fn list(folders: &[(Shelf, PathBuf)], running: &[FileHash]) -> io::Result<Vec<FileCopy>> {
    let mut copies = Vec::new();
    for (shelf, folder) in folders {
        let entries = match fs::read_dir(folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            entries => entries?,
        };
        for entry in entries {
            let entry = entry?;
            let name = entry.file_name();
            let (digits, ending) = name.as_encoded_bytes().split_at_checked(64).unwrap_or_default();
            let Some(hash) = HEXLOWER.decode(digits).ok().and_then(|hash| hash.try_into().ok()).map(FileHash)
            else {
                continue;
            };
            if ending.is_empty() {
                copies.push(FileCopy { hash, bytes: entry.metadata()?.len(), shelf: *shelf });
            } else if ending.ends_with(b".part") && !(*shelf == Shelf::Kept && running.contains(&hash)) {
                fs::remove_file(entry.path())?;
            }
        }
    }
    // A crash can leave a copy in the cache beside the kept one.
    copies.sort_unstable_by_key(|copy| (copy.hash, copy.shelf != Shelf::Kept));
    for twice in copies.windows(2).filter(|pair| pair[0].hash == pair[1].hash) {
        remove(folders, twice[0].hash, Removal::Kept)?;
    }
    copies.dedup_by_key(|copy| copy.hash);
    Ok(copies)
}

/// Makes an upload durable. From its move on, it may be the only copy.
pub(super) fn flush(path: &Path) {
    let flushed = File::options().append(true).open(path).and_then(|file| sync_content(&file));
    if let Err(error) = flushed {
        log::debug!("cannot flush a file before it is kept: {error}");
    }
}

/// Moves a sound file to the kept ones. It replaces one of the same hash, which may be damaged.
pub(super) fn keep(hash: FileHash, from: &Path, to: &Path) -> io::Result<FileCopy> {
    if from != to {
        to.parent().map_or(Ok(()), private_file::create_dir_all)?;
        match fs::rename(from, to) {
            // Another offer of the same file has moved it.
            Err(error) if error.kind() == ErrorKind::NotFound && to.exists() => {}
            // One of the folders is a link to another disk. The caller deletes the original.
            Err(error) if error.kind() == ErrorKind::CrossesDevices => copy_across(from, to)?,
            moved => moved?,
        }
        sync_name(to)?;
    }
    Ok(FileCopy { hash, bytes: fs::metadata(to)?.len(), shelf: Shelf::Kept })
}

fn copy_across(from: &Path, to: &Path) -> io::Result<()> {
    let part = with_suffix(to, ".part");
    let copied = fs::copy(from, &part).and_then(|_| {
        flush(&part);
        fs::rename(&part, to)
    });
    copied.inspect_err(|_| _ = fs::remove_file(&part))
}

/// Deletes the copies of a hash. Nothing else deletes a complete file in these folders.
pub(super) fn remove(folders: &[(Shelf, PathBuf)], hash: FileHash, why: Removal) -> io::Result<()> {
    for (shelf, folder) in folders {
        match (why, shelf) {
            (Removal::Kept, Shelf::Kept) => {}
            (Removal::Kept, Shelf::Cache) | (Removal::Deleted | Removal::Room, _) => {
                remove_if_there(&folder.join(hash.to_string()))?;
            }
        }
    }
    Ok(())
}
