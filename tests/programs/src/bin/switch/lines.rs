//! Standard input, split into lines as it arrives.

use std::io::{self, ErrorKind, Read as _};

/// Bytes read at once. This is more than a pipe holds, so one read empties it and the next event is not missed.
const CHUNK: usize = 1 << 17;
/// Longest line kept. The rest of a longer line is dropped; no command is nearly as long.
const LINE_MAX: usize = 1 << 10;

/// The incomplete last line, and the complete lines that have not been taken.
#[derive(Default)]
pub(crate) struct PendingLines {
    part: Vec<u8>,
    whole: Vec<String>,
}

impl PendingLines {
    /// Reads what is available; returns false at the end of the input.
    pub(crate) fn read(&mut self) -> io::Result<bool> {
        let mut chunk = vec![0; CHUNK];
        let length = match io::stdin().lock().read(&mut chunk) {
            Err(error) if matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::WouldBlock) => {
                return Ok(true);
            }
            length => length?,
        };
        self.add(&chunk[..length]);
        Ok(length > 0)
    }

    fn add(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            match byte {
                b'\n' => {
                    self.whole.push(String::from_utf8_lossy(&std::mem::take(&mut self.part)).into_owned())
                }
                _ if self.part.len() < LINE_MAX => self.part.push(byte),
                _ => {}
            }
        }
    }

    /// Takes the complete lines.
    pub(crate) fn take(&mut self) -> impl Iterator<Item = String> {
        std::mem::take(&mut self.whole).into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_assembled_from_parts_and_bounded() {
        let mut lines = PendingLines::default();
        lines.add(b"cut ann");
        assert_eq!(lines.take().count(), 0);
        lines.add(b" bob\nheal\nsh");
        assert_eq!(lines.take().collect::<Vec<_>>(), ["cut ann bob", "heal"]);
        lines.add(&[b'x'; 2 * LINE_MAX]);
        lines.add(b"\n");
        assert_eq!(lines.take().map(|line| line.len()).collect::<Vec<_>>(), [LINE_MAX]);
    }
}
