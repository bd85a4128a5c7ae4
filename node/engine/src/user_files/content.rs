//! The content of files: its hash, and whether it may have changed.

use std::fs::{File, Metadata};
use std::io::{self, Read as _};
use std::time::SystemTime;

use decury_model::FileHash;
use ring::digest::{Context, SHA256};

/// Bytes to read at a time.
pub(super) const CHUNK: usize = 1024 * 1024;

/// Returns when a file was last changed, in microseconds since 1970.
pub(super) fn modified_us(file: &Metadata) -> u64 {
    let since_1970 = file.modified().ok().and_then(|at| at.duration_since(SystemTime::UNIX_EPOCH).ok());
    since_1970.and_then(|time| time.as_micros().try_into().ok()).unwrap_or_default()
}

/// Reads the rest of a file. Returns its length and its hash.
pub(super) fn digest(file: &mut File) -> io::Result<(u64, Context)> {
    let (mut hash, mut bytes, mut chunk) = (Context::new(&SHA256), 0, vec![0; CHUNK]);
    loop {
        match file.read(&mut chunk)? {
            0 => return Ok((bytes, hash)),
            len => {
                hash.update(&chunk[..len]);
                bytes += len as u64;
            }
        }
    }
}

/// Returns the hash of everything that was read.
pub(super) fn finished(hash: Context) -> FileHash {
    let mut bytes = [0; 32];
    bytes.copy_from_slice(hash.finish().as_ref());
    FileHash(bytes)
}
