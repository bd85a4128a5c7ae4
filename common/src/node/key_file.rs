//! The file in which a program keeps its user's key: 32 secret bytes, and nothing else.

use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::Path;

use tempfile::NamedTempFile;
use zeroize::Zeroizing;

use crate::identity::UserSecret;
use crate::io::random_bytes;

/// Returns the key in a file, which it creates if there is none.
pub(super) fn read_or_create(path: &Path) -> io::Result<UserSecret> {
    let key = match read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => create(path).and_then(|()| read(path)),
        key => key,
    };
    key.map_err(|error| io::Error::new(error.kind(), format!("cannot use the key file {path:?}: {error}")))
}

fn read(path: &Path) -> io::Result<UserSecret> {
    let mut bytes = Zeroizing::new(Vec::with_capacity(64));
    File::open(path)?.take(33).read_to_end(&mut bytes)?;
    let explain =
        |_| io::Error::new(ErrorKind::InvalidData, "it has not the 32 bytes of a key; name another file");
    Ok(UserSecret::from_bytes(bytes.as_slice().try_into().map_err(explain)?))
}

/// Only the user can read the new file. It appears whole or not at all, and never replaces another start's.
fn create(path: &Path) -> io::Result<()> {
    // The error would name the temporary file.
    let explain = |error: io::Error| {
        io::Error::new(error.kind(), format!("its folder takes no file: {}", error.kind()))
    };
    let mut file = NamedTempFile::new_in(path.parent().unwrap_or(path)).map_err(explain)?;
    file.write_all(&*Zeroizing::new(random_bytes().map_err(io::Error::other)?))?;
    file.as_file().sync_all()?;
    match file.persist_noclobber(path) {
        Err(failure) if failure.error.kind() != ErrorKind::AlreadyExists => Err(failure.error),
        _ => Ok(()),
    }
}
