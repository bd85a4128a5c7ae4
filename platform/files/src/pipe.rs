//! Pipes where a command takes a file: `-` for the standard input or output, a named pipe, or a shell's `<(...)`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use crate::platform::{self as files, is_same_file, standard_input, standard_output};

/// The content of the small pipes that were read. A pipe gives it only once.
static CONTENTS: Mutex<BTreeMap<PathBuf, Vec<u8>>> = Mutex::new(BTreeMap::new());

/// Whether a path stands for the standard input or output. A file of that name is written as `./-`.
pub fn is_standard(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Whether a path names something that can be read or written only once, from its beginning to its end.
pub fn is_pipe(path: &Path) -> bool {
    is_standard(path) || path.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir())
}

/// Whether a path names a stream of this process, and so something else in another one. A file may be behind it.
pub fn is_of_this_process(path: &Path) -> bool {
    ["/dev/stdin", "/dev/stdout", "/dev/fd", "/proc/self/fd"].into_iter().any(|name| path.starts_with(name))
}

/// Whether a path names a device, such as `/dev/zero`.
pub fn is_device(path: &Path) -> bool {
    !is_standard(path) && path.metadata().is_ok_and(|found| files::is_device(&found))
}

/// Returns a path that stays right if the working directory changes, or is deleted.
pub fn absolute(path: &Path) -> PathBuf {
    if is_standard(path) {
        return path.to_owned();
    }
    crate::lasting_path(path).unwrap_or_else(|_| path.to_owned())
}

/// Opens a file or a pipe to read.
pub fn open(path: &Path) -> io::Result<File> {
    if !is_standard(path) {
        return File::open(path);
    }
    claim_input()?;
    standard_input()
}

/// Returns an error if the standard input serves another purpose already. It would seem empty.
pub fn claim_input() -> io::Result<()> {
    static IS_CLAIMED: AtomicBool = AtomicBool::new(false);
    if IS_CLAIMED.swap(true, Ordering::Relaxed) {
        return Err(io::Error::other("the input can serve only one purpose; name a file for the other"));
    }
    Ok(())
}

/// Returns what to call a file that is read, in a message.
pub fn input_name(path: &Path) -> PathBuf {
    if is_standard(path) { "the input".into() } else { path.to_owned() }
}

/// Returns what to call a file that is written, in a message.
pub fn output_name(path: &Path) -> PathBuf {
    if is_standard_output(path) { "the output".into() } else { path.to_owned() }
}

/// Whether writing to a path means writing to the standard output, as `-` and `/dev/stdout` do.
pub fn is_standard_output(path: &Path) -> bool {
    if is_standard(path) {
        return true;
    }
    match (path.metadata(), standard_output().and_then(|output| output.metadata())) {
        (Ok(named), Ok(output)) => is_of_this_process(path) && is_same_file(&named, &output),
        _ => false,
    }
}

/// Opens a pipe to write. Returns `None` if the path names a file, which the caller must create.
pub fn open_to_write(path: &Path) -> io::Result<Option<File>> {
    if is_standard_output(path) {
        standard_output().map(Some)
    } else if is_pipe(path) {
        File::options().write(true).open(path).map(Some)
    } else {
        Ok(None)
    }
}

/// Reads at most `limit` bytes of a file or a pipe. Reading a pipe again gives the same bytes.
pub(crate) fn read(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let key = absolute(path);
    if let Some(known) = CONTENTS.lock().unwrap_or_else(PoisonError::into_inner).get(&key) {
        return Ok(known.clone());
    }
    let mut bytes = Vec::new();
    open(path)?.take(limit).read_to_end(&mut bytes)?;
    if is_pipe(path) || is_of_this_process(path) {
        remember([(key, bytes.clone())]);
    }
    Ok(bytes)
}

/// Returns the content of the pipes that were read, for a child that gets the same options.
pub fn contents() -> Vec<(PathBuf, Vec<u8>)> {
    Vec::from_iter(CONTENTS.lock().unwrap_or_else(PoisonError::into_inner).clone())
}

/// Takes over the [`contents`] of the parent.
pub fn remember(contents: impl IntoIterator<Item = (PathBuf, Vec<u8>)>) {
    CONTENTS.lock().unwrap_or_else(PoisonError::into_inner).extend(contents);
}
