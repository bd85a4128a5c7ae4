//! Files that a page uploads or reads, over HTTP or in binary messages on its socket.
//!
//! A page names no paths. It reads files that the node has offered or received, by their numbers. It uploads into a
//! directory of its own, and then offers the file by its name.
//!
//! On the socket, a message and its answer each begin with a line of JSON, followed by up to 256 KiB. The answer is `{"at":OFFSET}` or
//! `{"error":"..."}`. The requests are `{"upload":{"name":"cat.png","at":0}}`, which appends, `{"read":{"file":3,"at":0}}`,
//! `{"size":{"file":3}}`, `{"export":{"name":"all.txt","at":0}}` and `{"discard":{"name":"cat.png"}}`. The line
//! `{"offer":"cat.png","in":"#lobby"}` offers an upload, and closing the socket deletes the unfinished ones.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use decury_files::explain;
use decury_files::{private_file, room};
use decury_model::{file_name, translatable};
use serde::Deserialize;
use serde_json::json;

/// Bytes that a page reads or uploads at a time.
pub(super) const PART_MAX: usize = 256 * 1024;
/// The longest message from a page: a part of a file, with the line before it. A longer one ends the socket.
pub(super) const PAGE_MESSAGE_MAX: usize = PART_MAX + 1024;
pub(super) const ABSENT: &str = translatable("this file is not here");
/// Uploaded files that a page has not offered.
const UPLOADS_MAX: usize = 100;

/// The first line of a page's binary message. The content of an upload follows it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum PageRequest {
    /// Append to a file, or begin one if `at` is 0.
    Upload { name: String, at: u64 },
    /// Read a part of the file with this number.
    Read { file: u32, at: u64 },
    /// Return the size that the file with this number has on the disk.
    Size { file: u32 },
    /// Read a part of the export with this name.
    Export { name: String, at: u64 },
    /// Delete an upload that cannot be completed, or an export.
    Discard { name: String },
}

/// The result of work on the disk.
#[derive(Debug)]
pub(super) struct FilePart {
    /// The position after this part.
    pub(super) end: u64,
    /// The size of the whole file.
    pub(super) size: u64,
    /// What was read.
    pub(super) content: Vec<u8>,
}

/// Exports, and uploads that are not offered yet, by name or id.
#[derive(Debug)]
pub(super) struct PageUploads {
    directory: PathBuf,
    files: BTreeMap<String, PathBuf>,
    /// Those that have not been used since the last sweep.
    idle: BTreeSet<String>,
    /// Those that are exports.
    exports: BTreeSet<String>,
    /// The number of uploads so far. Each has a directory of its own, so that none replaces another.
    count: u64,
}

/// Work on the disk.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum PageFileTask {
    /// Append to a file that has `at` bytes.
    Append { path: PathBuf, at: u64, bytes: Vec<u8> },
    /// The same, but a file of another size stays as it is.
    Resume { path: PathBuf, at: u64, bytes: Vec<u8> },
    /// Read up to `len` bytes, and one part at most.
    Read { path: PathBuf, at: u64, len: u64 },
    /// The same for the last `len` bytes.
    ReadEnd { path: PathBuf, len: u64 },
    /// Find out a file's size.
    Size { path: PathBuf },
    /// Delete an upload that was never offered.
    Delete { path: PathBuf },
    /// Do this task, which has no path yet, with the file that has this number.
    Locate { number: u32, task: Box<PageFileTask> },
    /// Refuse the request.
    Refuse { why: &'static str },
}

impl PageUploads {
    pub(super) fn new(directory: PathBuf) -> PageUploads {
        PageUploads {
            directory,
            files: BTreeMap::new(),
            idle: BTreeSet::new(),
            exports: BTreeSet::new(),
            count: 0,
        }
    }

    /// Returns what a page's message asks of the disk.
    pub(super) fn handle(&mut self, message: &[u8]) -> PageFileTask {
        let end = message.iter().position(|&byte| byte == b'\n').unwrap_or(message.len());
        let (head, bytes) = (&message[..end], message.get(end + 1..).unwrap_or_default());
        let read = |path, at| PageFileTask::Read { path, at, len: u64::MAX };
        let locate = |number, task| PageFileTask::Locate { number, task: Box::new(task) };
        let (task, why) = match serde_json::from_slice(head) {
            Ok(PageRequest::Read { file, at }) => return locate(file, read(PathBuf::new(), at)),
            Ok(PageRequest::Export { name, at }) => (self.find(&name).map(|path| read(path, at)), ABSENT),
            Ok(PageRequest::Size { file }) => {
                return locate(file, PageFileTask::Size { path: PathBuf::new() });
            }
            Ok(PageRequest::Discard { name }) => {
                (self.take(Path::new(&name)).map(|path| PageFileTask::Delete { path }), ABSENT)
            }
            Ok(PageRequest::Upload { name, at }) => {
                let append = |path| PageFileTask::Append { path, at, bytes: bytes.to_vec() };
                let path = if at == 0 { self.place(&name, &name) } else { self.find(&name) };
                (path.map(append), "begin the file first, and offer it before many others")
            }
            Err(_) => (None, "expected a line with \"upload\", \"read\", \"size\" or \"discard\""),
        };
        task.unwrap_or(PageFileTask::Refuse { why })
    }

    /// Returns the path under a key. A new key gets one with this file name, if there is room.
    pub(super) fn place(&mut self, key: &str, name: &str) -> Option<PathBuf> {
        if self.find(key).is_none() && self.files.len() < UPLOADS_MAX {
            self.count += 1;
            let path = self.directory.join(self.count.to_string()).join(file_name(name));
            self.files.insert(file_name(key), path);
        }
        self.find(key)
    }

    pub(super) fn find(&mut self, key: &str) -> Option<PathBuf> {
        let key = file_name(key);
        self.idle.remove(&key);
        self.files.get(&key).cloned()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// Gives up the files that have not been used since the last call, and returns their paths.
    pub(super) fn sweep(&mut self) -> Vec<PathBuf> {
        let abandoned = self.idle.iter().filter_map(|key| self.files.remove(key)).collect();
        self.idle = self.files.keys().cloned().collect();
        abandoned
    }

    /// Returns the path for an export, which the page reads by its name.
    pub(super) fn export(&mut self, name: &Path) -> io::Result<PathBuf> {
        let name = name.to_string_lossy();
        let path = self
            .place(&name, &name)
            .ok_or_else(|| io::Error::other(translatable("too many exports wait; try again in an hour")))?;
        self.exports.retain(|key| self.files.contains_key(key));
        self.exports.insert(file_name(&name));
        delete(&path);
        path.parent().map_or(Ok(()), private_file::create_dir_all).map(|()| path)
    }

    /// Deletes the exports that no page has fetched. A backup has the user's key, and must not wait for the next start.
    pub(super) fn delete_exports(&mut self) {
        for key in std::mem::take(&mut self.exports) {
            if let Some(path) = self.files.remove(&key) {
                delete(&path);
            }
        }
    }

    /// Gives up all files, and returns their paths.
    pub(super) fn end(self) -> Vec<PathBuf> {
        self.files.into_values().collect()
    }

    /// Returns the path of an uploaded file that the page offers now.
    pub(super) fn take(&mut self, name: &Path) -> Option<PathBuf> {
        self.files.remove(&file_name(name.to_str()?))
    }
}

impl PageFileTask {
    /// Returns a task that reads, for the file at this path.
    pub(super) fn at(self, path: Option<PathBuf>) -> PageFileTask {
        match (self, path) {
            (PageFileTask::Read { at, len, .. }, Some(path)) => PageFileTask::Read { path, at, len },
            (PageFileTask::ReadEnd { len, .. }, Some(path)) => PageFileTask::ReadEnd { path, len },
            (PageFileTask::Size { .. }, Some(path)) => PageFileTask::Size { path },
            _ => PageFileTask::Refuse { why: ABSENT },
        }
    }

    pub(super) fn run(self) -> io::Result<FilePart> {
        let size = match self {
            PageFileTask::Resume { path, at, .. } if size(&path).unwrap_or(0) != at => {
                size(&path).unwrap_or(0)
            }
            PageFileTask::Append { path, at, bytes } | PageFileTask::Resume { path, at, bytes } => {
                // Without the whole file, its beginning only takes room.
                append(&path, at, &bytes).inspect_err(|_| delete(&path)).map_err(with_advice)?
            }
            PageFileTask::Delete { path } => {
                delete(&path);
                0
            }
            PageFileTask::Size { path } => size(&path)?,
            PageFileTask::Read { path, at, len } => return read(&path, at, len),
            PageFileTask::ReadEnd { path, len } => return read(&path, size(&path)?.saturating_sub(len), len),
            PageFileTask::Locate { .. } => return Err(io::Error::other(ABSENT)),
            PageFileTask::Refuse { why } => return Err(io::Error::other(why)),
        };
        Ok(FilePart { end: size, size, content: Vec::new() })
    }
}

/// Returns the answer to a binary message: a line of JSON, and then what was read.
pub(super) fn message(outcome: io::Result<FilePart>) -> Vec<u8> {
    match outcome {
        Ok(part) => [format!("{}\n", json!({ "at": part.end })).into_bytes(), part.content].concat(),
        Err(error) => format!("{}\n", json!({ "error": explain(&error) })).into_bytes(),
    }
}

/// Says how to make room, if an upload has failed for the lack of it.
fn with_advice(error: io::Error) -> io::Error {
    if !matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) {
        return error;
    }
    io::Error::other(translatable(
        "the disk is full; delete messages with large files, or free some room on Decury's computer",
    ))
}

/// Appends to a file. Returns its new length.
fn append(path: &Path, at: u64, bytes: &[u8]) -> io::Result<u64> {
    let mut file = if at == 0 {
        delete(path);
        path.parent().map_or(Ok(()), private_file::create_dir_all)?;
        private_file::create_new(path)?
    } else {
        OpenOptions::new().append(true).open(path)?
    };
    if file.metadata()?.len() != at {
        return Err(io::Error::other(translatable("a part of the file is missing")));
    }
    room::require(path, bytes.len() as u64)?;
    file.write_all(bytes)?;
    Ok(at + bytes.len() as u64)
}

/// Deletes an upload and its directory.
fn delete(path: &Path) {
    _ = fs::remove_file(path);
    _ = path.parent().map(fs::remove_dir);
}

fn size(path: &Path) -> io::Result<u64> {
    let found = fs::metadata(path)?;
    if found.is_file() {
        Ok(found.len())
    } else {
        Err(io::Error::other(translatable("it is no file any more")))
    }
}

fn read(path: &Path, at: u64, len: u64) -> io::Result<FilePart> {
    // Opening a pipe would wait for ever.
    let size = size(path)?;
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(at.min(size)))?;
    let mut content = Vec::new();
    file.take(len.min(PART_MAX as u64)).read_to_end(&mut content)?;
    Ok(FilePart { end: at + content.len() as u64, size, content })
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use decury_test_support::ScratchDir;

    use super::*;

    fn answer(task: PageFileTask) -> String {
        String::from_utf8(message(task.run())).unwrap()
    }

    /// Finds the file of a task, if only the one with this number is there.
    fn located(task: PageFileTask, known: u32, path: &Path) -> PageFileTask {
        match task {
            PageFileTask::Locate { number, task } => task.at((number == known).then(|| path.to_owned())),
            task => task,
        }
    }

    fn mode(path: &Path) -> u32 {
        path.metadata().unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn an_upload_is_private_and_can_be_discarded() {
        let scratch = ScratchDir::new();
        let mut uploads = PageUploads::new(scratch.join("uploads/1"));
        let path = scratch.join("uploads/1/1/a");
        let mut ask = |message: &[u8]| answer(located(uploads.handle(message), 1, &path));
        ask(b"{\"upload\":{\"name\":\"a\",\"at\":0}}\nhello");
        assert_eq!(path.ancestors().take(4).map(mode).collect::<Vec<_>>(), [0o600, 0o700, 0o700, 0o700]);
        assert_eq!(ask(b"{\"size\":{\"file\":1}}"), "{\"at\":5}\n");
        ask(b"{\"discard\":{\"name\":\"a\"}}");
        assert!(ask(b"{\"size\":{\"file\":1}}").contains("error") && !path.exists());
    }

    #[test]
    fn an_upload_arrives_in_parts_and_can_be_read() {
        let scratch = ScratchDir::new();
        let mut uploads = PageUploads::new(scratch.join("1"));
        let first = uploads.handle(b"{\"upload\":{\"name\":\"../a.txt\",\"at\":0}}\nhello ");
        assert_eq!(answer(first), "{\"at\":6}\n");
        let twice = uploads.handle(b"{\"upload\":{\"name\":\"../a.txt\",\"at\":5}}\nx");
        assert!(answer(twice).contains(translatable("a part of the file is missing")));
        assert!(!scratch.join("1/1").exists());
        let first = uploads.handle(b"{\"upload\":{\"name\":\"../a.txt\",\"at\":0}}\nhello ");
        assert_eq!(answer(first), "{\"at\":6}\n");
        let second = uploads.handle(b"{\"upload\":{\"name\":\"../a.txt\",\"at\":6}}\nworld");
        assert_eq!(answer(second), "{\"at\":11}\n");
        let path = uploads.take(Path::new("../a.txt")).unwrap();
        assert_eq!(path, scratch.join("1/1/a.txt"));
        assert_eq!(uploads.take(Path::new("../a.txt")), None);

        let known = located(uploads.handle(b"{\"read\":{\"file\":7,\"at\":6}}"), 7, &path);
        assert_eq!(answer(known), "{\"at\":11}\nworld");
        for bad in [
            &b"{\"read\":{\"file\":8,\"at\":0}}"[..],
            b"",
            b"\xff\n",
            b"{\"upload\":{\"name\":\"b\",\"at\":1}}\n",
        ] {
            assert!(matches!(located(uploads.handle(bad), 7, &path), PageFileTask::Refuse { .. }));
        }
    }

    #[test]
    fn an_upload_that_begins_again_leaves_nothing_behind() {
        let scratch = ScratchDir::new();
        let mut uploads = PageUploads::new(scratch.join(""));
        for _ in 0..=UPLOADS_MAX {
            let task = uploads.handle(b"{\"upload\":{\"name\":\"a\",\"at\":0}}\nhello");
            assert_eq!(answer(task), "{\"at\":5}\n");
        }
        assert_eq!(scratch.count(), 1);
    }
}
