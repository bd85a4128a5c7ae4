//! The file of this program, for whatever starts it again.

use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::LazyLock;

use thiserror::Error;

static PATH: LazyLock<io::Result<PathBuf>> = LazyLock::new(find);

/// The reason why this program cannot be started again.
#[derive(Debug, Error)]
pub enum ProgramError {
    /// The system does not tell the path.
    #[error("the program's own file cannot be found: {0}")]
    Unknown(&'static io::Error),
    /// The file was here when this process began.
    #[error("the program is no longer at {0}; quit Decury, and start it from its new place")]
    Gone(&'static Path),
}

/// Notes the program's path. Call this at the start, because after an upgrade the system names only the deleted file.
pub fn note_path() {
    LazyLock::force(&PATH);
}

/// Returns the path by which this program was started. After an upgrade, the new version is there.
pub fn path() -> Result<&'static Path, ProgramError> {
    let path = PATH.as_deref().map_err(ProgramError::Unknown)?;
    if path.is_file() { Ok(path) } else { Err(ProgramError::Gone(path)) }
}

/// Returns the file that a shell would run for this word.
pub(crate) fn look_up(word: &Path) -> Option<PathBuf> {
    if word.components().count() > 1 {
        return is_program(word).then(|| word.to_owned());
    }
    let folders = std::env::var_os("PATH")?;
    std::env::split_paths(&folders).map(|folder| folder.join(word)).find(|path| is_program(path))
}

fn is_program(path: &Path) -> bool {
    #[cfg(unix)]
    if rustix::fs::access(path, rustix::fs::Access::EXEC_OK).is_err() {
        return false;
    }
    path.is_file()
}

/// Prefers a link to its target. Package managers keep the link, and put each version into another folder.
fn find() -> io::Result<PathBuf> {
    let running = std::env::current_exe()?;
    match called_path() {
        Some(called) if is_same_program(&called, &running) => Ok(called),
        _ => Ok(running),
    }
}

/// Returns the path that the caller has named, unless it leads through the caller's working directory to somewhere else.
fn called_path() -> Option<PathBuf> {
    let word = PathBuf::from(std::env::args_os().next()?);
    let path = std::path::absolute(look_up(&word)?).ok()?;
    path.components().all(|part| part != Component::ParentDir).then_some(path)
}

fn is_same_program(one: &Path, other: &Path) -> bool {
    matches!((one.canonicalize(), other.canonicalize()), (Ok(one), Ok(other)) if one == other)
}
