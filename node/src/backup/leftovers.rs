//! What backups and restores leave in a data directory, and the steps that put a restored profile in place.
//!
//! The name of a folder says how far a restore has come, so any later start can go on from there:
//!
//! 1. `.restore-X` is being unpacked. After a kill, it is deleted.
//! 2. `.restoring-X` is complete. The present data moves to `replaced-X`.
//! 3. `.restored-X` moves into its place.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use decury_engine::store::scratch::{LOCK, Scratch, named};
use decury_engine::store::{STORE_FILE, snapshot};
use decury_files::platform::sync_name;
use decury_files::private_file;

use super::archive;

pub(super) const UNPACKING: &str = ".restore-";
const UNPACKED: &str = ".restoring-";
const CLEARED: &str = ".restored-";
const REPLACED: &str = "replaced-";
/// The number of characters with which `tempfile` ends a name.
const RANDOM: usize = 6;

/// Returns the folders with this prefix that Decury has made, each with the rest of its name. `--data` may have others.
fn made_with(prefix: &str, directory: &Path) -> Vec<(PathBuf, String)> {
    let is_ours = |name: &str| archive::is_part(name) || name.starts_with(STORE_FILE) || name == LOCK;
    let has_only_ours = |folder: &Path| {
        archive::names(folder).is_ok_and(|names| names.iter().all(|name| name.to_str().is_some_and(is_ours)))
    };
    let mut folders = named(prefix, directory);
    folders.retain(|(folder, rest)| rest.len() == RANDOM && has_only_ours(folder));
    folders
}

/// Puts unpacked files in place. Returns the folder with the former data, if there was any.
pub(super) fn install(files: Scratch, directory: &Path) -> io::Result<Option<PathBuf>> {
    let unpacked = files.keep();
    let name = unpacked.file_name().unwrap_or_default().to_string_lossy().replacen(UNPACKING, UNPACKED, 1);
    rename(&unpacked, &directory.join(name))?;
    finish_restore(directory)
}

/// Finishes or removes what a killed command has left. The caller must hold the directory's lock.
pub(crate) fn tidy(directory: &Path) -> io::Result<()> {
    finish_restore(directory)?;
    for (folder, _) in [snapshot::PREFIX, UNPACKING].iter().flat_map(|prefix| made_with(prefix, directory)) {
        if !private_file::is_locked(&folder.join(LOCK))
            && let Err(error) = fs::remove_dir_all(&folder)
        {
            log::warn!("cannot remove {}, which a killed command has left: {error}", folder.display());
        }
    }
    Ok(())
}

fn finish_restore(directory: &Path) -> io::Result<Option<PathBuf>> {
    let mut former = None;
    for (unpacked, random) in made_with(UNPACKED, directory) {
        if !archive::profile(directory)?.is_empty() {
            let aside = directory.join(format!("{REPLACED}{random}"));
            private_file::create_dir_all(&aside)?;
            move_profile(directory, &aside)?;
            former = Some(aside);
        }
        rename(&unpacked, &directory.join(format!("{CLEARED}{random}")))?;
    }
    for (unpacked, _) in made_with(CLEARED, directory) {
        move_profile(&unpacked, directory)?;
        fs::remove_dir_all(unpacked)?;
    }
    Ok(former)
}

fn move_profile(from: &Path, to: &Path) -> io::Result<()> {
    for name in archive::profile(from)? {
        fs::rename(from.join(&name), to.join(&name))?;
    }
    sync_name(&to.join(STORE_FILE))
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to).and_then(|()| sync_name(to))
}

/// Returns about the bytes of the data that restores have moved aside.
pub(crate) fn replaced_size(directory: &Path) -> u64 {
    made_with(REPLACED, directory).iter().map(|(aside, _)| archive::unpacked_size(aside)).sum()
}

/// Deletes that data.
pub(crate) fn delete_replaced(directory: &Path) -> io::Result<()> {
    made_with(REPLACED, directory).into_iter().try_for_each(|(aside, _)| fs::remove_dir_all(aside))
}

#[cfg(test)]
mod tests {
    use decury_test_support::ScratchDir;

    use super::*;

    #[test]
    fn a_start_finishes_a_restore_that_was_killed_at_any_step() {
        let steps: [&[&str]; 4] = [
            &["node.db", "uploads/old", ".restoring-abc123/node.db", ".restoring-abc123/uploads/new"],
            &[
                "node.db",
                "replaced-abc123/uploads/old",
                ".restoring-abc123/node.db",
                ".restoring-abc123/uploads/new",
            ],
            &[
                "replaced-abc123/node.db",
                "replaced-abc123/uploads/old",
                ".restoring-abc123/node.db",
                ".restoring-abc123/uploads/new",
            ],
            &[
                "replaced-abc123/node.db",
                "replaced-abc123/uploads/old",
                ".restored-abc123/node.db",
                "uploads/new",
            ],
        ];
        for paths in steps {
            let data = ScratchDir::new();
            for (path, age) in paths.iter().zip(["old", "old", "new", "new"]) {
                data.put(path, age.as_bytes());
            }
            tidy(&data).unwrap();
            let read = |path: &str| fs::read_to_string(data.join(path)).unwrap();
            assert_eq!(["node.db", "uploads/new"].map(read), ["new"; 2]);
            assert_eq!(["replaced-abc123/node.db", "replaced-abc123/uploads/old"].map(read), ["old"; 2]);
            assert_eq!((data.count(), replaced_size(&data)), (3, 6));
            delete_replaced(&data).unwrap();
            assert_eq!(data.count(), 2);
        }
    }

    #[test]
    fn a_start_removes_the_copies_of_killed_commands_and_nothing_else() {
        let data = ScratchDir::new();
        for path in [".backup-abc123/node.db", ".restore-abc123/node.db", ".backup-photos/a"] {
            data.write(path, 1);
        }
        let running = Scratch::new(snapshot::PREFIX, &data).unwrap();
        tidy(&data).unwrap();
        assert!(running.path().exists() && data.join(".backup-photos/a").exists());
        assert_eq!(data.count(), 2);
    }

    #[test]
    fn a_backup_removes_what_a_killed_one_has_left_beside_it_and_nothing_else() {
        let home = ScratchDir::new();
        home.write(".decury-unfinished-abc123", 1);
        home.write(".decury-backup", 2);
        let _running = [(); 2].map(|()| decury_engine::store::scratch::unfinished_file(&home).unwrap());
        assert!(home.join(".decury-backup").exists());
        assert_eq!(home.count(), 3);
    }
}
