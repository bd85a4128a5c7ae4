//! The place of a user's data directory, and the permissions of its files.

use std::fs;
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury_files::data_dir::{self, DataError};
use decury_files::platform::{ordinary_name, state_dir};
use decury_files::private_file;

/// The file with what `decury` remembers of its options.
pub const SETTINGS: &str = "settings.json";
/// The name of the file cache's directory.
pub const FILE_CACHE: &str = "file-cache";

/// Returns a user's default data directory, below the XDG state directory.
pub fn default_path(name: UserName) -> Result<PathBuf, DataError> {
    Ok(find(&state_dir()?.join("decury"), &directory_name(name)))
}

/// Returns the directory that `--data` names, or else the default one. Data in memory has none.
pub fn lasting_path(data: Option<&Path>, name: UserName) -> Result<Option<PathBuf>, DataError> {
    match data {
        Some(path) if data_dir::is_memory(path) => Ok(None),
        Some(path) => Ok(Some(path.to_owned())),
        None => default_path(name).map(Some),
    }
}

/// Returns an error if this process may not look into a user's directory. `data` is the value of `--data`.
pub fn check_access(data: Option<&Path>, name: UserName) -> Result<(), DataError> {
    let Some(directory) = data.map(Path::to_owned).or_else(|| default_path(name).ok()) else { return Ok(()) };
    data_dir::check_access(&directory, &[])
}

/// Returns an error if a node would take a part of its data for missing, because it may not read that.
pub fn check_parts(directory: &Path) -> Result<(), DataError> {
    data_dir::check_access(directory, &["uploads", "visitors", "visitors/%register.json"])
}

/// Makes the typed lines and the former keys of a user private, since not every run opens them.
///
/// `data` is the value of `--data`. The directory may have other files, which stay as they are.
pub fn repair(data: Option<&Path>, name: UserName) {
    let Some(directory) = data.map(Path::to_owned).or_else(|| default_path(name).ok()) else { return };
    let is_former_key = |name: &str| {
        name.strip_prefix("identity-").is_some_and(|key| key.bytes().all(|byte| byte.is_ascii_hexdigit()))
    };
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.file_name().to_str().is_some_and(|name| name == "input-history" || is_former_key(name)) {
            private_file::repair(&entry.path());
        }
    }
}

/// Finds the directory of this name below `parent`, ignoring case, since earlier versions distinguished `Ann` from
/// `ann`.
///
/// If there are several, returns the one used last: each run creates and removes files in its directory.
fn find(parent: &Path, name: &str) -> PathBuf {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_meant = |path: &PathBuf| path.file_name().is_some_and(|found| found.eq_ignore_ascii_case(name));
    let used = |path: &PathBuf| path.metadata().and_then(|directory| directory.modified()).ok();
    entries.filter(is_meant).max_by_key(used).unwrap_or_else(|| parent.join(name))
}

/// Returns the directory's name for a user.
///
/// A user may be called `.` or `..`, but a directory may not. No user's name contains a `%`.
fn directory_name(name: UserName) -> String {
    match name.as_str() {
        dots @ ("." | "..") => format!("%{dots}"),
        name => ordinary_name(name),
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn a_directory_of_an_earlier_version_is_found_in_whatever_case_its_name_is() {
        let parent = decury_test_support::ScratchDir::new();
        assert_eq!(find(&parent, "ann"), parent.join("ann"));
        let minute = |n: u64| SystemTime::UNIX_EPOCH + Duration::from_secs(60 * n);
        for (at, name) in [(2, "Ann"), (1, "ann"), (3, "anna"), (4, "ANN")] {
            fs::create_dir_all(parent.join(name)).unwrap();
            File::open(parent.join(name)).unwrap().set_modified(minute(at)).unwrap();
            let used = if name == "ANN" { "ANN" } else { "Ann" };
            assert_eq!(find(&parent, "ann"), parent.join(used));
        }
    }

    #[test]
    fn no_name_leads_out_of_the_directory() {
        for (name, directory) in [("ann", "ann"), ("..", "%.."), (".", "%."), ("...", "..."), (".x", ".x")] {
            assert_eq!(directory_name(name.parse().unwrap()), directory);
        }
    }
}
