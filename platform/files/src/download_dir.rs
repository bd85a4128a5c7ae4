//! The folder in which the user's desktop expects downloads.

use std::io;
use std::path::PathBuf;

/// Returns the user's download folder as it is set now, and creates it if it is missing.
///
/// Its name depends on the desktop's language, and `user-dirs.dirs` has it. Without that file it is `~/Downloads`.
pub fn download_dir() -> io::Result<PathBuf> {
    let of_variable =
        std::env::var_os("XDG_DOWNLOAD_DIR").map(PathBuf::from).filter(|path| path.is_absolute());
    let folder = dirs::download_dir().or(of_variable).or_else(|| Some(dirs::home_dir()?.join("Downloads")));
    let folder = folder.ok_or_else(|| io::Error::other("there is no home directory"))?;
    std::fs::create_dir_all(&folder)?;
    Ok(folder)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use decury_test_support::ScratchDir;

    use super::*;

    /// The test changes its home directory, so it runs again in a process of its own, where this variable is set.
    const HAS_OWN_HOME: &str = "DECURY_TEST_OWN_HOME";

    #[test]
    fn the_folder_is_the_one_that_the_desktop_names_now() {
        let Some(home) = std::env::var_os(HAS_OWN_HOME).map(PathBuf::from) else {
            let home = ScratchDir::new();
            let mut again = Command::new(std::env::current_exe().unwrap());
            again.arg("download_dir::tests").env_clear().env("HOME", &*home).env(HAS_OWN_HOME, &*home);
            let output = again.output().unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
            return assert!(home.join("Downloads").is_dir() && home.join("Téléchargements").is_dir());
        };
        assert_eq!(download_dir().unwrap(), home.join("Downloads"));
        std::fs::create_dir(home.join(".config")).unwrap();
        let line = "XDG_DOWNLOAD_DIR=\"$HOME/Téléchargements\"\n";
        std::fs::write(home.join(".config/user-dirs.dirs"), line).unwrap();
        assert_eq!(download_dir().unwrap(), home.join("Téléchargements"));
    }
}
