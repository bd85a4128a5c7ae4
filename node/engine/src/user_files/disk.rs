//! The work on the disk: files to offer, and files that arrive.
//!
//! A file arrives in order, so the length of the incomplete one says how much is there. After an interruption it is
//! continued. It gets its name once its hash is right, and never replaces another file. After a failure, nothing stays.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::{Component, Path, PathBuf};

use decury_files::{explain, typed_path};
use decury_model::{FileOffer, file_name};

use super::content::{digest, finished, modified_us};
use super::part_file::{self, OpenedFile, PartFile};
use crate::session::{FileReply, FileTask, FoundFile};

/// The files that are being written.
#[derive(Default)]
pub(crate) struct UserFileDisk {
    parts: BTreeMap<u32, Box<PartFile>>,
    /// The directory with the copies for pages, each in `PAGE/NUMBER/`.
    page_copies: Option<PathBuf>,
}

/// What is left of a task once no whole file is to be read for it.
pub(super) enum Work {
    Task(FileTask),
    Reply(FileReply),
    /// This file is to be written from now on.
    Part(u32, Box<PartFile>),
}

/// Whether a task reads a whole file, which can take long.
pub(super) fn reads_whole_file(task: &FileTask) -> bool {
    matches!(task, FileTask::Describe { .. } | FileTask::Begin { .. })
}

/// Executes a task that reads a whole file. Returns others.
pub(super) fn read_whole_file(task: FileTask) -> Work {
    match task {
        FileTask::Describe { number, path } => {
            let (path, found) = match typed_path::absolute(&path) {
                Ok(path) => (path.clone(), describe(&path)),
                Err(error) => (path, Err(error)),
            };
            Work::Reply(FileReply::Described { number, path, found: found.map_err(|error| explain(&error)) })
        }
        FileTask::Begin { number, path, former, offer } => match open(path, former, &offer) {
            Ok(OpenedFile::Part(part)) => Work::Part(number, part),
            Ok(OpenedFile::Whole { path, modified_us }) => {
                Work::Reply(FileReply::Finished { number, path, modified_us })
            }
            Err(error) => Work::Reply(failed(number, &error)),
        },
        other => Work::Task(other),
    }
}

/// Opens a file to write, if the disk has room for it. `former` is the place of an earlier attempt.
fn open(path: Option<PathBuf>, former: Option<PathBuf>, offer: &FileOffer) -> io::Result<OpenedFile> {
    let opened = PartFile::open(path, offer.clone());
    // If both are one place, the lock protects the file that was just opened.
    if former.is_some() {
        part_file::delete(former, offer);
    }
    match opened? {
        OpenedFile::Part(part) => match part.check_room() {
            Ok(()) => Ok(OpenedFile::Part(part)),
            Err(error) => {
                part.delete();
                Err(error)
            }
        },
        whole => Ok(whole),
    }
}

impl UserFileDisk {
    pub(super) fn new(page_copies: PathBuf) -> UserFileDisk {
        UserFileDisk { parts: BTreeMap::new(), page_copies: Some(page_copies) }
    }

    /// Returns the directory that holds nothing but this file, if the file is a copy for a page.
    fn folder_of_copy(&self, path: &Path) -> Option<PathBuf> {
        let root = self.page_copies.as_ref()?;
        match Vec::from_iter(path.strip_prefix(root).ok()?.components())[..] {
            [Component::Normal(page), Component::Normal(number)]
            | [Component::Normal(page), Component::Normal(number), Component::Normal(_)] => {
                Some(root.join(page).join(number))
            }
            _ => None,
        }
    }

    /// Executes any task at once, for a caller without threads.
    pub(crate) fn handle(&mut self, task: FileTask) -> Option<FileReply> {
        self.finish(read_whole_file(task))
    }

    pub(super) fn finish(&mut self, work: Work) -> Option<FileReply> {
        match work {
            Work::Task(task) => self.handle_short(task),
            Work::Reply(reply) => Some(reply),
            Work::Part(number, part) => Some(self.begin(number, part)),
        }
    }

    /// Begins to write a file.
    fn begin(&mut self, number: u32, part: Box<PartFile>) -> FileReply {
        let (done, path) = (part.done(), part.place().to_owned());
        if let Some(cancelled) = self.parts.insert(number, part) {
            cancelled.delete();
        }
        FileReply::Begun { number, path, done }
    }

    /// Executes a task that does not read a whole file.
    fn handle_short(&mut self, task: FileTask) -> Option<FileReply> {
        match task {
            FileTask::Read { number, path, bytes, modified_us, to, request } => {
                let (at, len) = request.range(bytes);
                let bytes = read(&path, (bytes, modified_us), at, len).ok().map(Into::into);
                Some(FileReply::Read { number, to, request, bytes })
            }
            FileTask::Write { number, at, bytes } => {
                Some(match self.parts.get_mut(&number)?.write(at, &bytes) {
                    Ok(done) => FileReply::Written { number, done },
                    Err(error) => {
                        self.parts.remove(&number)?.delete();
                        failed(number, &error)
                    }
                })
            }
            FileTask::Copy { number, from } => {
                let bytes = fs::read(from).unwrap_or_default().into();
                self.handle_short(FileTask::Write { number, at: 0, bytes })
            }
            FileTask::Delete { path } => {
                if let Err(error) = fs::remove_file(path) {
                    log::warn!("a file stays in the cache until the next start: {error}");
                }
                None
            }
            FileTask::Finish { number } => Some(match self.parts.remove(&number)?.finish() {
                Ok((path, modified_us)) => FileReply::Finished { number, path, modified_us },
                Err(error) => failed(number, &error),
            }),
            FileTask::Discard { number, path, offer } => {
                match self.parts.remove(&number) {
                    Some(part) => part.delete(),
                    None => part_file::delete(path, &offer),
                }
                None
            }
            FileTask::Release { number, path } => {
                if let Some(part) = self.parts.remove(&number) {
                    part.delete();
                }
                if let Err(error) = fs::remove_dir_all(self.folder_of_copy(&path)?)
                    && error.kind() != io::ErrorKind::NotFound
                {
                    log::warn!("the page's copy of file {number} stays until the next start: {error}");
                }
                None
            }
            FileTask::Describe { .. } | FileTask::Begin { .. } => None,
        }
    }
}

fn failed(number: u32, error: &io::Error) -> FileReply {
    FileReply::Failed { number, why: explain(error) }
}

/// Returns a file as it is offered.
fn describe(path: &Path) -> io::Result<FoundFile> {
    let metadata = fs::metadata(path)?;
    // Opening a pipe would wait for its other end.
    if !metadata.is_file() {
        let why = if metadata.is_dir() { "this is not a file but a folder" } else { "this is not a file" };
        return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
    }
    let mut file = File::open(path)?;
    let (bytes, hash) = digest(&mut file)?;
    // Receivers would take a backslash for the end of a directory.
    let name = path.file_name().unwrap_or_default().to_string_lossy().replace('\\', "_");
    let offer = FileOffer { name: file_name(&name), bytes, hash: finished(hash) };
    Ok(FoundFile { offer, modified_us: modified_us(&metadata), shape: super::picture::shape(&file) })
}

/// Reads a part of a file, if it still has this size and time.
fn read(path: &Path, expected: (u64, u64), at: u64, len: usize) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let metadata = file.metadata()?;
    if (metadata.len(), modified_us(&metadata)) != expected {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the file has changed"));
    }
    file.seek(SeekFrom::Start(at))?;
    let mut bytes = vec![0; len];
    file.read_exact(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use decury_model::FileHash;
    use decury_test_support::ScratchDir;

    use super::*;

    fn begin(path: &Path, former: Option<&Path>, bytes: u64) -> FileTask {
        let offer = FileOffer { name: "film.mkv".to_owned(), bytes, hash: FileHash([1; 32]) };
        FileTask::Begin { number: 1, path: Some(path.to_owned()), former: former.map(Path::to_owned), offer }
    }

    #[test]
    fn a_file_that_does_not_fit_is_refused_before_it_begins() {
        let scratch = ScratchDir::new();
        let reply = UserFileDisk::default().handle(begin(&scratch, None, 1 << 60));
        assert!(
            matches!(&reply, Some(FileReply::Failed { why, .. }) if why.contains("too full")),
            "{reply:?}"
        );
        assert_eq!(scratch.count(), 0);
    }

    #[test]
    fn another_attempt_continues_at_the_same_place_and_clears_any_other() {
        let (first, second) = (ScratchDir::new(), ScratchDir::new());
        let mut disk = UserFileDisk::default();
        disk.handle(begin(&first, None, 10));
        disk.handle(FileTask::Write { number: 1, at: 0, bytes: "abc".into() });
        drop(disk);
        let again = UserFileDisk::default().handle(begin(&first, Some(&first), 10));
        assert!(matches!(again, Some(FileReply::Begun { done: 3, .. })), "{again:?}");
        UserFileDisk::default().handle(begin(&second, Some(&first), 10));
        assert_eq!((first.count(), second.count()), (0, 1));
    }

    #[test]
    fn only_a_copy_for_the_page_is_released() {
        let scratch = ScratchDir::new();
        fs::create_dir_all(scratch.join("uploads/a/1")).unwrap();
        let mut disk = UserFileDisk::new(scratch.join("uploads"));
        for (name, stays) in [("saved", true), ("uploads/../saved", true), ("uploads/a/1/copy", false)] {
            let path = scratch.write(name, 1);
            disk.handle(FileTask::Release { number: 1, path: path.clone() });
            assert_eq!(path.exists(), stays, "{name}");
        }
    }

    #[test]
    fn a_dropped_file_is_found() {
        let scratch = ScratchDir::new();
        let path = scratch.write("it's my film.mkv", 1);
        let directory = scratch.display();
        for typed in [
            format!("'{directory}/it'\\''s my film.mkv'"),
            format!("{directory}/it\\'s\\ my\\ film.mkv"),
            format!("file://{directory}/it's%20my%20film.mkv"),
        ] {
            let reply = UserFileDisk::default().handle(FileTask::Describe { number: 1, path: typed.into() });
            assert!(
                matches!(&reply, Some(FileReply::Described { path: its, found: Ok(_), .. }) if *its == path)
            );
        }
    }
}
