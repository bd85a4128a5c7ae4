//! The lines that the user has typed, stored in a file for the next start. Losing them is not an error.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::PathBuf;

use decury_files::private_file;
use decury_model::sanitise;

/// Largest number of lines to keep.
pub const LINES_MAX: usize = 1_000;
/// Longest line to keep, in bytes.
pub const LINE_MAX: usize = 4 * 1024;
/// Number of bytes to read from the end of the file.
const READ_MAX: u64 = 512 * 1024;

/// The file, as long as it works.
#[derive(Debug)]
pub struct LineHistory {
    path: PathBuf,
    /// The file to append lines to; `None` once that has failed.
    file: Option<File>,
}

impl LineHistory {
    /// Opens or creates the file, which only its owner can read. Also returns its lines, the oldest first.
    ///
    /// A file that has grown too long is shortened.
    pub fn open(path: PathBuf) -> (LineHistory, Vec<String>) {
        let mut history = LineHistory { path, file: None };
        let lines = history.try_open().unwrap_or_else(|error| {
            history.give_up(&error);
            Vec::new()
        });
        (history, lines)
    }

    /// Creates a history without a file, which keeps nothing.
    pub fn nowhere() -> (LineHistory, Vec<String>) {
        (LineHistory { path: PathBuf::new(), file: None }, Vec::new())
    }

    pub fn add(&mut self, line: &str) {
        if line.len() > LINE_MAX || line.contains('\n') {
            return;
        }
        // Write the line in one call, so that it is stored completely or not at all.
        let written = self.file.as_mut().map(|file| file.write_all(format!("{line}\n").as_bytes()));
        if let Some(Err(error)) = written {
            self.give_up(&error);
        }
    }

    fn try_open(&mut self) -> io::Result<Vec<String>> {
        match self.path.metadata() {
            Ok(found) if !found.is_file() => return Err(io::Error::other("not a regular file")),
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        let mut file = private_file::open(&self.path, File::options().read(true).append(true).create(true))?;
        let length = file.metadata()?.len();
        let from = length.saturating_sub(READ_MAX);
        file.seek(SeekFrom::Start(from))?;
        let mut bytes = Vec::new();
        (&file).take(READ_MAX).read_to_end(&mut bytes)?;
        let mut lines = lines(&bytes, from > 0);
        let surplus = lines.len().saturating_sub(LINES_MAX);
        if from > 0 || surplus > LINES_MAX {
            file = self.rewritten(&lines[surplus..])?;
        }
        lines.drain(..surplus);
        self.file = Some(file);
        Ok(lines)
    }

    /// Replaces the whole file, so that a crash leaves either the old or the new one.
    fn rewritten(&self, lines: &[String]) -> io::Result<File> {
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        private_file::replace(&self.path, |file, _| file.write_all(text.as_bytes()))?;
        private_file::open(&self.path, File::options().append(true))
    }

    fn give_up(&mut self, error: &io::Error) {
        log::warn!("cannot save typed lines in {}: {error}", self.path.display());
        self.file = None;
    }
}

/// Splits the end of the file into lines. If it is cut, the first line is incomplete and left out.
///
/// The file's content is not trusted. Invalid text is left out, and the rest is sanitised.
fn lines(bytes: &[u8], is_cut: bool) -> Vec<String> {
    let lines = bytes.split(|&byte| byte == b'\n').skip(usize::from(is_cut));
    let lines = lines.filter(|line| !line.is_empty() && line.len() <= LINE_MAX);
    lines.filter_map(|line| Some(sanitise(std::str::from_utf8(line).ok()?).into_owned())).collect()
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn typed_lines_are_restored_and_only_the_owner_can_read_the_file() {
        let scratch = tempfile::tempdir().unwrap();
        let file = scratch.path().join("input-history");
        let (mut history, lines) = LineHistory::open(file.clone());
        assert_eq!(lines, [""; 0]);
        history.add("one");
        history.add("grüße");
        history.add(&"x".repeat(LINE_MAX + 1));
        history.add("two\nlines");
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        let (mut history, lines) = LineHistory::open(file.clone());
        assert_eq!(lines, ["one", "grüße"]);
        history.add("three");
        assert_eq!(LineHistory::open(file.clone()).1, ["one", "grüße", "three"]);
    }

    #[test]
    fn a_file_that_has_grown_keeps_its_last_lines() {
        let scratch = tempfile::tempdir().unwrap();
        let file = scratch.path().join("input-history");
        for lines in [2 * LINES_MAX + 1, 100_000] {
            let text: String = (1..=lines).map(|number| format!("line {number}\n")).collect();
            fs::write(&file, text).unwrap();
            let (mut history, kept) = LineHistory::open(file.clone());
            assert_eq!((kept.len(), kept.last().unwrap()), (LINES_MAX, &format!("line {lines}")));
            history.add("more");
            assert!(file.metadata().unwrap().len() < 20_000);
            assert_eq!(LineHistory::open(file.clone()).1.last().unwrap(), "more");
        }
    }

    #[test]
    fn a_damaged_or_hostile_file_does_no_harm() {
        let scratch = tempfile::tempdir().unwrap();
        let file = scratch.path().join("input-history");
        fs::write(&file, b"\xff\xfe\nfine\n\x1b[2J\nunfinished").unwrap();
        assert_eq!(LineHistory::open(file.clone()).1, ["fine", "\u{fffd}[2J", "unfinished"]);
        File::create(&file).unwrap().set_len(1 << 30).unwrap();
        assert_eq!(LineHistory::open(file.clone()).1, [""; 0]);
        fs::remove_file(&file).unwrap();
        fs::create_dir(&file).unwrap();
        let (mut history, lines) = LineHistory::open(file.clone());
        history.add("nowhere");
        assert_eq!(lines, [""; 0]);
    }
}
