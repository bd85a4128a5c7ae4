//! The work on the disk: files to offer, and files that arrive.
//!
//! A file arrives in order, so the length of the incomplete one says how much is there. After an interruption it is
//! continued. It gets its name once its hash is right, and never replaces another file. After a failure, nothing stays.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use decury_files::{explain, typed_path};
use decury_model::{FileOffer, file_name};

use super::content::{digest, finished, modified_us};
use super::part_file::{self, OpenedFile, PartFile};
use super::{shelves, uploads};
use crate::session::{FilePlace, FileReply, FileTask, FoundFile, Target, Unread};

/// The files that are being written.
#[derive(Default)]
pub(crate) struct UserFileDisk {
    parts: BTreeMap<u32, Box<PartFile>>,
}

/// What is left of a task once no whole file is to be read for it.
pub(super) enum Work {
    Task(FileTask),
    Reply(FileReply),
    /// This file is to be written from now on.
    Part(u32, Box<PartFile>),
}

/// Whether a task reads or flushes a whole file, which can take long.
pub(super) fn reads_whole_file(task: &FileTask) -> bool {
    matches!(task, FileTask::Describe { .. } | FileTask::Begin { .. } | FileTask::Keep { .. })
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
        FileTask::Begin { number, target, offer, sources } => open(number, &target, &offer, &sources)
            .unwrap_or_else(|error| Work::Reply(failed(number, &error))),
        // The move itself must follow all earlier deletions.
        FileTask::Keep { ref from, .. } => {
            shelves::flush(from);
            Work::Task(task)
        }
        other => Work::Task(other),
    }
}

/// Opens a file to write, if the disk has room for it. Fills it from the first source that has its content.
fn open(number: u32, target: &Target, offer: &FileOffer, sources: &[FilePlace]) -> io::Result<Work> {
    let opened = PartFile::open(target, offer.clone());
    // If both are one place, the lock protects the file that was just opened.
    if let Target::User { former: path @ Some(_), .. } = target {
        part_file::delete(&Target::User { path: path.clone(), former: None }, offer);
    }
    let mut part = match opened? {
        OpenedFile::Part(part) => part,
        OpenedFile::Whole { path, modified_us } => {
            return Ok(Work::Reply(FileReply::Finished { number, path, modified_us, copy: None }));
        }
    };
    let spare = if let Target::Store { spare, .. } = target { *spare } else { 0 };
    if let Some((lacking, why)) = part.lacking_room(spare) {
        part.delete();
        return Ok(Work::Reply(FileReply::Failed { number, why, lacking }));
    }
    match copy_locally(&mut part, offer, sources) {
        Ok(()) => Ok(Work::Part(number, part)),
        Err(error) => {
            part.delete();
            Err(error)
        }
    }
}

fn copy_locally(part: &mut PartFile, offer: &FileOffer, sources: &[FilePlace]) -> io::Result<()> {
    for source in sources.iter().filter(|source| source.bytes == offer.bytes) {
        let Ok(mut file) = open_unchanged(source) else { continue };
        if part.copy_from(&mut file)? {
            break;
        }
        // A damaged copy in the data directory must not be served any more.
        if source.modified_us.is_none() {
            shelves::delete(&source.path);
        }
    }
    Ok(())
}

impl UserFileDisk {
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
            FileTask::Read { place, asker } => {
                let (at, len) = asker.request.range(place.bytes);
                let bytes = read(&place, at, len).map(Into::into);
                Some(FileReply::Read { place, asker, bytes })
            }
            FileTask::Find { number, places } => {
                let is_there = places.iter().any(|place| open_unchanged(place).is_ok());
                Some(FileReply::Found { number, is_there })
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
            FileTask::Keep { number, hash, from, to } => {
                let copy = shelves::keep(hash, &from, &to).map_err(|error| explain(&error));
                if !from.ends_with(hash.to_string()) {
                    shelves::delete(&from);
                    uploads::remove_folders(&from);
                }
                Some(FileReply::Kept { number, copy })
            }
            FileTask::Remove(path) => {
                shelves::delete(&path);
                None
            }
            FileTask::Delete { copy, path } => {
                shelves::delete(&path);
                Some(FileReply::Deleted(copy))
            }
            FileTask::List { folders, running } => {
                let copies = shelves::list(&folders, &running);
                Some(FileReply::Listed(
                    copies.inspect_err(|error| log::warn!("cannot list the copies of files: {error}")).ok(),
                ))
            }
            FileTask::Finish { number } => {
                let part = self.parts.remove(&number)?;
                let copy = part.copy();
                Some(match part.finish() {
                    Ok((path, modified_us)) => FileReply::Finished { number, path, modified_us, copy },
                    Err(error) if error.kind() == io::ErrorKind::InvalidData => FileReply::Spoiled { number },
                    Err(error) => failed(number, &error),
                })
            }
            FileTask::Discard { number, part } => {
                match (self.parts.remove(&number), part) {
                    (Some(open), _) => open.delete(),
                    (None, Some((target, offer))) => part_file::delete(&target, &offer),
                    (None, None) => {}
                }
                None
            }
            FileTask::Describe { .. } | FileTask::Begin { .. } => None,
        }
    }
}

fn failed(number: u32, error: &io::Error) -> FileReply {
    FileReply::Failed { number, why: explain(error), lacking: 0 }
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

/// Opens a file, if it still has its size and its time.
fn open_unchanged(place: &FilePlace) -> Result<File, Unread> {
    let unread = |error: io::Error| match error.kind() {
        io::ErrorKind::NotFound => Unread::Missing,
        _ => Unread::Refused,
    };
    let file = File::open(&place.path).map_err(unread)?;
    let metadata = file.metadata().map_err(unread)?;
    let has_its_time = place.modified_us.is_none_or(|time| time == modified_us(&metadata));
    if metadata.len() == place.bytes && has_its_time { Ok(file) } else { Err(Unread::Changed) }
}

fn read(place: &FilePlace, at: u64, len: usize) -> Result<Vec<u8>, Unread> {
    let mut file = open_unchanged(place)?;
    let mut bytes = vec![0; len];
    file.seek(SeekFrom::Start(at)).and_then(|_| file.read_exact(&mut bytes)).map_err(|_| Unread::Refused)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use decury_model::FileHash;
    use decury_test_support::ScratchDir;

    use super::*;

    fn begin(path: &Path, former: Option<&Path>, bytes: u64) -> FileTask {
        let offer = FileOffer { name: "film.mkv".to_owned(), bytes, hash: FileHash([1; 32]) };
        let target = Target::User { path: Some(path.to_owned()), former: former.map(Path::to_owned) };
        FileTask::Begin { number: 1, target, offer, sources: Vec::new() }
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
