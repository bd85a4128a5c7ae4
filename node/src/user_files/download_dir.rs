//! The folder in which the user's desktop expects downloads.

use std::io;
use std::path::PathBuf;

/// Returns the user's download folder as it is set now, and creates it if it is missing.
///
/// Its name depends on the desktop's language, and `user-dirs.dirs` has it. Without that file it is `~/Downloads`.
pub(crate) fn download_dir() -> io::Result<PathBuf> {
    let of_variable =
        std::env::var_os("XDG_DOWNLOAD_DIR").map(PathBuf::from).filter(|path| path.is_absolute());
    let folder = dirs::download_dir().or(of_variable).or_else(|| Some(dirs::home_dir()?.join("Downloads")));
    let folder = folder.ok_or_else(|| io::Error::other("there is no home directory"))?;
    std::fs::create_dir_all(&folder)?;
    Ok(folder)
}
