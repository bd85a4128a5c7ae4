//! The files of Decury's programs: paths as people type them, private files, data directories and databases.

pub mod data_dir;
pub mod database;
mod download_dir;
pub mod owner;
pub mod pipe;
pub mod platform;
pub mod private_file;
pub mod room;
pub mod small_text;
pub mod typed_path;

use std::io;
use std::path::{Component, Path, PathBuf};

pub use download_dir::download_dir;

/// Explains an error in the words that other programs use.
pub fn explain(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => "no such file or directory".to_owned(),
        io::ErrorKind::PermissionDenied => "permission denied".to_owned(),
        io::ErrorKind::StorageFull => "the disk is full".to_owned(),
        _ => error.to_string(),
    }
}

/// Returns an absolute path that does not lead through the directories that a `..` leaves, since those may be deleted.
///
/// Links behind the last `..` stay as they are: the user may point them elsewhere later.
fn lasting_path(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    let detour = path.ancestors().find(|part| part.ends_with(Component::ParentDir));
    let direct =
        detour.and_then(|detour| Some(detour.canonicalize().ok()?.join(path.strip_prefix(detour).ok()?)));
    Ok(direct.unwrap_or(path))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_path_has_no_detour_and_keeps_the_links_behind_it() {
        let scratch = tempfile::tempdir().unwrap();
        let root = scratch.path().canonicalize().unwrap();
        std::fs::create_dir_all(root.join("deep/start")).unwrap();
        std::os::unix::fs::symlink("deep/start", root.join("link")).unwrap();
        for (typed, meant) in [
            ("deep/start/../x", "deep/x"),
            ("link/../x", "deep/x"),
            ("deep/../link/x", "link/x"),
            ("missing/../x", "missing/../x"),
        ] {
            assert_eq!(lasting_path(&root.join(typed)).unwrap(), root.join(meant), "{typed}");
        }
    }
}
