//! A file that is not complete.
//!
//! Its name has the beginning of the hash, so it is only continued with the same content. It is locked while it is written,
//! because several programs may get the same file into one directory. It outlives an interruption, but no failure.
//!
//! After a failure the user may never try again, and the file may be what fills the disk. Free space is checked first but
//! not reserved, since the sender may never return.

use std::ffi::OsString;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use decury_files::platform::{is_same_file, ordinary_name, rename_to_new, sync_content};
use decury_files::room::Room;
use decury_files::{private_file, typed_path};
use decury_model::records::files::{FileCopy, Shelf};
use decury_model::{FileOffer, size};
use ring::digest::{Context, SHA256};

use super::content::{CHUNK, digest, finished, modified_us};
use crate::session::{Margin, Target};

/// Programs that can write one file into one directory at the same time.
const WRITERS_MAX: u32 = 64;

/// A file that is being written.
pub(crate) struct PartFile {
    offer: FileOffer,
    file: File,
    /// Its place until it is complete.
    path: PathBuf,
    place: Place,
    hash: Context,
    done: u64,
}

/// A file to write.
pub(super) enum OpenedFile {
    Part(Box<PartFile>),
    /// The whole file is there from an earlier attempt.
    Whole {
        path: PathBuf,
        modified_us: u64,
    },
}

/// The place of a complete file.
#[derive(Clone, Debug)]
enum Place {
    /// A new file that the user has named.
    Exactly(PathBuf),
    /// A file of this name in a directory, or one with a number behind it.
    In(PathBuf, String),
    /// A copy in the data directory. It replaces one that is there.
    Copy(Shelf, PathBuf),
}

impl PartFile {
    /// Opens what an earlier attempt has left, or begins a new file.
    pub(super) fn open(target: &Target, offer: FileOffer) -> io::Result<OpenedFile> {
        let place = Place::new(target, &offer)?;
        if let Place::Copy(_, path) = &place {
            path.parent().map_or(Ok(()), private_file::create_dir_all)?;
        }
        if let Some(modified_us) = place.has(&offer)? {
            place.delete_parts(&offer);
            return Ok(OpenedFile::Whole { path: place.first(), modified_us });
        }
        let (mut file, path) = (1..=WRITERS_MAX)
            .find_map(|number| lock(place.part(&offer, number)).transpose())
            .ok_or_else(|| io::Error::other("too many programs write this file"))??;
        let (mut done, mut hash) = digest(&mut file)?;
        if done > offer.bytes {
            file.set_len(0)?;
            file.rewind()?;
            (done, hash) = (0, Context::new(&SHA256));
        }
        Ok(OpenedFile::Part(Box::new(PartFile { offer, file, path, place, hash, done })))
    }

    /// Returns the bytes that the disk lacks for the rest of the file and its target's margin, and words for that.
    pub(super) fn lacking_room(&self, room: Room, target: &Target) -> Option<(u64, String)> {
        let spare = match target {
            Target::Store { margin: Margin::Unchecked, .. } => return None,
            Target::Store { margin: Margin::Spare, .. } => room.spare,
            Target::Store { margin: Margin::Double, .. } => 2 * room.spare,
            Target::User { .. } => 0,
        };
        let (needed, free) = (self.offer.bytes - self.done, room.free.saturating_sub(spare));
        let lacking = Room { spare, ..room }.lacking(needed);
        let place = match &self.place {
            Place::Copy(..) => "the data directory".to_owned(),
            _ => self.place().display().to_string(),
        };
        let why = format!(
            "the disk is too full: {} do not fit into the {} free at {place}",
            size(needed),
            size(free)
        );
        (lacking > 0).then_some((lacking, why))
    }

    /// Fills the file from another one.
    pub(super) fn copy_from(&mut self, source: &mut File) -> io::Result<()> {
        source.seek(SeekFrom::Start(self.done))?;
        let (mut source, mut chunk) = (source.take(self.offer.bytes - self.done), vec![0; CHUNK]);
        loop {
            match source.read(&mut chunk)? {
                0 => return Ok(()),
                len => self.write(self.done, &chunk[..len])?,
            };
        }
    }

    /// Returns the copy that this file becomes, if it goes into the data directory.
    pub(super) fn copy(&self) -> Option<FileCopy> {
        let Place::Copy(shelf, _) = self.place else { return None };
        Some(FileCopy { hash: self.offer.hash, bytes: self.offer.bytes, shelf })
    }

    /// Whether the file's path still leads to it.
    fn is_in_place(&self) -> bool {
        matches!((fs::metadata(&self.path), self.file.metadata()), (Ok(found), Ok(own)) if is_same_file(&found, &own))
    }

    /// Checks that no one has removed or cut the file.
    fn check_untouched(&self) -> io::Result<()> {
        match self.is_in_place() && self.file.metadata()?.len() == self.done {
            true => Ok(()),
            false => Err(io::Error::other(format!("{} was deleted, moved or changed", self.path.display()))),
        }
    }

    /// Returns the number of bytes that are there.
    pub(super) fn done(&self) -> u64 {
        self.done
    }

    /// Returns the path that leads to the same place again.
    pub(super) fn place(&self) -> &Path {
        let (Place::Exactly(path) | Place::In(path, _) | Place::Copy(_, path)) = &self.place;
        path
    }

    /// Appends the next bytes, which begin at `at`. Some of them may be there already. Returns the new length.
    pub(super) fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<u64> {
        self.check_untouched()?;
        // Bytes behind a gap belong to an attempt that the user has cancelled.
        let known = self.done.checked_sub(at).unwrap_or(u64::MAX).min(bytes.len() as u64) as usize;
        let new = &bytes[known..];
        self.file.write_all(new)?;
        self.hash.update(new);
        self.done += new.len() as u64;
        Ok(self.done)
    }

    /// Gives the file its name, or else deletes it. Returns its path and the time of its last change.
    pub(super) fn finish(self) -> io::Result<(PathBuf, u64)> {
        let named = self.name();
        self.delete();
        named
    }

    fn name(&self) -> io::Result<(PathBuf, u64)> {
        self.check_untouched()?;
        if finished(self.hash.clone()) != self.offer.hash {
            return Err(ErrorKind::InvalidData.into());
        }
        sync_content(&self.file)?;
        let modified_us = modified_us(&self.file.metadata()?);
        let mut complete = self.place.first();
        if let Place::Copy(..) = self.place {
            fs::rename(&self.path, &complete)?;
            return Ok((complete, modified_us));
        }
        for number in 2.. {
            match (rename_to_new(&self.path, &complete), &self.place) {
                (Ok(()), _) => break,
                (Err(error), _) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
                (Err(_), Place::In(directory, _)) => {
                    complete = directory.join(ordinary_name(&self.offer.numbered_name(number)))
                }
                (Err(_), _) => return Err(name_taken()),
            }
        }
        Ok((complete, modified_us))
    }

    /// Deletes the incomplete file, and those of earlier attempts.
    pub(super) fn delete(self) {
        if self.is_in_place() {
            _ = fs::remove_file(&self.path);
        }
        self.place.delete_parts(&self.offer);
    }
}

/// Deletes what earlier attempts have left of a file at this place.
pub(super) fn delete(target: &Target, offer: &FileOffer) {
    if let Ok(place) = Place::new(target, offer) {
        place.delete_parts(offer);
    }
}

fn name_taken() -> io::Error {
    io::Error::new(ErrorKind::AlreadyExists, "a file of this name exists already")
}

/// Opens and locks a file. Returns `None` if another program has locked it.
fn lock(path: PathBuf) -> io::Result<Option<(File, PathBuf)>> {
    let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path)?;
    match file.try_lock() {
        Ok(()) => Ok(Some((file, path))),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

impl Place {
    fn new(target: &Target, offer: &FileOffer) -> io::Result<Place> {
        let path = match target {
            Target::User { path, .. } => typed_path::absolute(path.as_deref().unwrap_or(Path::new(".")))?,
            Target::Store { shelf, path, .. } => return Ok(Place::Copy(*shelf, path.clone())),
        };
        if path.is_dir() {
            return Ok(Place::In(path, ordinary_name(&offer.name)));
        }
        let ending = |path: &Path| path.extension().map(|ending| ending.to_ascii_lowercase());
        if ending(&path) != ending(Path::new(&offer.name)) {
            // The user means a directory, or would not find the file's type.
            let why = format!("there is no directory {}, and a file needs the same ending", path.display());
            return Err(io::Error::new(ErrorKind::InvalidInput, why));
        }
        if let Some(missing) = path.parent().filter(|directory| !directory.is_dir()) {
            return Err(io::Error::new(
                ErrorKind::InvalidInput,
                format!("there is no directory {}", missing.display()),
            ));
        }
        Ok(Place::Exactly(path))
    }

    /// Returns the file's first choice.
    fn first(&self) -> PathBuf {
        match self {
            Place::Exactly(path) | Place::Copy(_, path) => path.clone(),
            Place::In(directory, name) => directory.join(name),
        }
    }

    /// Returns the path of the incomplete file. Further numbers are for further programs that write it.
    fn part(&self, offer: &FileOffer, number: u32) -> PathBuf {
        let mut path: OsString = self.first().into();
        let hash = &offer.hash.to_string()[..16];
        path.push(if number == 1 { format!(".{hash}.part") } else { format!(".{hash}-{number}.part") });
        path.into()
    }

    /// Returns when the file was last changed, if it is there with the right content. An error means that the user has named
    /// another file that exists.
    fn has(&self, offer: &FileOffer) -> io::Result<Option<u64>> {
        if let Place::Copy(..) = self {
            return Ok(None);
        }
        let path = self.first();
        let Ok(metadata) = fs::metadata(&path) else { return Ok(None) };
        if metadata.is_file()
            && metadata.len() == offer.bytes
            && finished(digest(&mut File::open(&path)?)?.1) == offer.hash
        {
            return Ok(Some(modified_us(&metadata)));
        }
        match self {
            Place::Exactly(_) => Err(name_taken()),
            Place::In(..) | Place::Copy(..) => Ok(None),
        }
    }

    /// Deletes the incomplete files of an offer, except those that a program is writing.
    fn delete_parts(&self, offer: &FileOffer) {
        for part in (1..=WRITERS_MAX).map(|number| self.part(offer, number)) {
            if let Ok(file) = File::options().write(true).open(&part)
                && file.try_lock().is_ok()
            {
                _ = fs::remove_file(part);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use decury_model::FileHash;
    use decury_test_support::ScratchDir;

    use super::*;

    fn at(path: &Path) -> Target {
        Target::User { path: Some(path.to_owned()), former: None }
    }

    fn opened(directory: &Path, offer: &FileOffer) -> Box<PartFile> {
        match PartFile::open(&at(directory), offer.clone()).unwrap() {
            OpenedFile::Part(part) => part,
            OpenedFile::Whole { path, .. } => panic!("{path:?}"),
        }
    }

    fn offer(name: &str, content: &[u8]) -> FileOffer {
        let mut hash = Context::new(&SHA256);
        hash.update(content);
        FileOffer { name: name.to_owned(), bytes: content.len() as u64, hash: finished(hash) }
    }

    #[test]
    fn files_of_one_name_arrive_beside_each_other() {
        let scratch = ScratchDir::new();
        scratch.write("a.png.part", 3);
        let (one, two) = (offer("a.png", b"one"), offer("a.png", b"other"));
        let mut parts = [&one, &one, &two].map(|offer| opened(&scratch, offer));
        for (part, content) in parts.iter_mut().zip([&b"one"[..], b"one", b"other"]) {
            part.write(0, content).unwrap();
        }
        let paths = parts.map(|part| part.finish().unwrap().0);
        let expected = ["a.png", "a (2).png", "a (3).png"].map(|name| scratch.join(name));
        assert_eq!(paths, expected);
        assert_eq!(paths.map(|path| fs::read_to_string(path).unwrap()), ["one", "one", "other"]);
        assert_eq!(scratch.size("a.png.part"), 3, "this is the user's own file");
        assert_eq!(scratch.count(), 4);
    }

    #[test]
    fn an_interrupted_file_continues_only_with_the_same_content() {
        let scratch = ScratchDir::new();
        let whole = offer("a", b"whole");
        opened(&scratch, &whole).write(0, b"who").unwrap();
        assert_eq!(opened(&scratch, &offer("a", b"other")).done(), 0);
        let mut part = opened(&scratch, &whole);
        assert_eq!((part.done(), part.write(2, b"ole").unwrap()), (3, 5));
        let (path, time) = part.finish().unwrap();
        let again = PartFile::open(&at(&scratch), whole.clone()).unwrap();
        assert!(
            matches!(again, OpenedFile::Whole { path: its, modified_us } if its == path && modified_us == time)
        );
        delete(&at(&scratch), &offer("a", b"other"));
        assert_eq!(scratch.count(), 1);
    }

    #[test]
    fn a_file_whose_part_is_deleted_or_cut_leaves_nothing() {
        let scratch = ScratchDir::new();
        let whole = offer("a.txt", b"whole");
        for spoil in [|path: &Path| fs::remove_file(path), |path: &Path| fs::write(path, "")] {
            let mut part = opened(&scratch, &whole);
            part.write(0, b"whole").unwrap();
            spoil(&part.path).unwrap();
            assert!(part.finish().unwrap_err().to_string().contains("was deleted, moved or changed"));
            assert_eq!(scratch.count(), 0);
        }
    }

    #[test]
    fn a_name_that_is_taken_meanwhile_keeps_its_file_and_nothing_else_stays() {
        let scratch = ScratchDir::new();
        let mut part = opened(&scratch.join("b.txt"), &offer("a.txt", b"whole"));
        part.write(0, b"whole").unwrap();
        scratch.write("b.txt", 3);
        assert_eq!(part.finish().unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert_eq!((scratch.count(), scratch.size("b.txt")), (1, 3));
    }

    #[test]
    fn a_complete_file_removes_the_parts_of_all_earlier_attempts() {
        let scratch = ScratchDir::new();
        let whole = offer("a.txt", b"whole");
        drop([opened(&scratch, &whole), opened(&scratch, &whole)]);
        let mut part = opened(&scratch, &whole);
        part.write(0, b"whole").unwrap();
        part.finish().unwrap();
        assert_eq!(scratch.count(), 1);
    }

    #[test]
    fn a_missing_directory_does_not_become_a_file() {
        let scratch = ScratchDir::new();
        let film = FileOffer { name: "film.mkv".to_owned(), bytes: 1, hash: FileHash([1; 32]) };
        let open = |name: &str| PartFile::open(&at(&scratch.join(name)), film.clone());
        assert!(open("Downloads").is_err_and(|error| error.to_string().contains("there is no directory")));
        let missing = format!("there is no directory {}", scratch.join("Films").display());
        assert!(open("Films/other.mkv").is_err_and(|error| error.to_string() == missing));
        assert!(matches!(open("other.mkv"), Ok(OpenedFile::Part(_))));
    }
}
