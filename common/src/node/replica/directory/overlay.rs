//! A database file with changes that stay in memory. redb writes to every file that it opens, and a refused one must stay
//! as it is.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::sync::{Mutex, MutexGuard, PoisonError};

use redb::{BackendError, StorageBackend};

#[derive(Debug)]
pub(super) struct Overlay(Mutex<Content>);

#[derive(Debug)]
struct Content {
    file: File,
    /// The number of the file's bytes that have not been cut off. Zeros follow them, up to `length`.
    file_length: u64,
    length: u64,
    /// The offset and the bytes of each write, the oldest first. Opening makes only a few.
    writes: Vec<(u64, Vec<u8>)>,
}

impl Overlay {
    pub(super) fn new(file: File, length: u64) -> Overlay {
        Overlay(Mutex::new(Content { file, file_length: length, length, writes: Vec::new() }))
    }

    fn content(&self) -> MutexGuard<'_, Content> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Content {
    /// Returns the end of a range, if that is within the content.
    fn end_of(&self, offset: u64, length: usize) -> io::Result<u64> {
        let end = offset.checked_add(length as u64).filter(|&end| end <= self.length);
        end.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }
}

impl StorageBackend for Overlay {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.content().length)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let mut content = self.content();
        let end = content.end_of(offset, out.len())?;
        let (stored, zeros) = out.split_at_mut(content.file_length.min(end).saturating_sub(offset) as usize);
        content.file.seek(SeekFrom::Start(offset))?;
        content.file.read_exact(stored)?;
        zeros.fill(0);
        for (start, bytes) in &content.writes {
            let from = offset.max(*start);
            let to = end.min(start + bytes.len() as u64);
            if from < to {
                let shared = &bytes[(from - start) as usize..(to - start) as usize];
                out[(from - offset) as usize..][..shared.len()].copy_from_slice(shared);
            }
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        let mut content = self.content();
        content.length = length;
        content.file_length = content.file_length.min(length);
        for (start, bytes) in &mut content.writes {
            bytes.truncate(usize::try_from(length.saturating_sub(*start)).unwrap_or(usize::MAX));
        }
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut content = self.content();
        content.end_of(offset, data.len())?;
        content.writes.push((offset, data.to_vec()));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn changes_show_in_reads_and_not_in_the_file() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(b"abcdefgh").unwrap();
        let overlay = Overlay::new(file.reopen().unwrap(), 8);
        overlay.write(2, b"12345").unwrap();
        overlay.write(3, b"x").unwrap();
        overlay.set_len(6).unwrap();
        overlay.set_len(9).unwrap();
        let mut read = [1; 8];
        overlay.read(1, &mut read).unwrap();
        assert_eq!(&read, b"b1x34\0\0\0");
        assert!(overlay.read(2, &mut read).is_err());
        assert_eq!(std::fs::read(file.path()).unwrap(), b"abcdefgh");
    }
}
