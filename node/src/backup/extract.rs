//! Reads the archive of a backup. Anyone may have written it, so no size in it decides how much memory is used.

use std::cell::Cell;
use std::io::{self, ErrorKind, Read};
use std::path::{Component, Path};

use decury::base::id::UserName;
use decury_engine::store::STORE_FILE;
use decury_files::platform::sync_content;
use decury_files::private_file;
use decury_model::translatable;
use flate2::read::GzDecoder;
use tar::{Archive, Entries, Entry};
use thiserror::Error;

use super::archive::{LABEL, is_part};

const LABEL_MAX: u64 = 256;
/// The bytes between the contents of two files: headers, with a long name or other attributes. `tar` keeps them in memory.
const HEADERS_MAX: u64 = 64 * 1024;
/// The bytes after the last file. `tar` programs fill up their last record with zeros.
const PADDING_MAX: u64 = 4 << 20;
/// The room that even an empty file takes.
const FILE_ROOM_MIN: u64 = 512;
/// The bytes with which each file of SQLite begins.
const STORE_HEAD: &[u8] = b"SQLite format 3\0";

/// What makes a file no sound backup.
#[derive(Debug, PartialEq, Eq, Error)]
pub(crate) enum Damage {
    #[error("{}", translatable("it does not begin like one"))]
    NoArchive,
    #[error("{}", translatable("it is another archive, or one of a newer version"))]
    OtherArchive,
    #[error("{}", translatable("it names no user"))]
    NoUser,
    #[error("{}", translatable("it is cut short, or has been changed"))]
    Changed,
    #[error("the name or the attributes of a file in it take more than {} KiB", HEADERS_MAX / 1024)]
    LongHeaders,
    #[error("{}", translatable("other data follows its last file"))]
    Trailer,
    #[error("{}", translatable("it has a foreign file"))]
    ForeignFile,
    #[error("{}", translatable("two of its files have the same name"))]
    SameName,
    #[error("{}", translatable("it has no store"))]
    NoStore,
    #[error("its store is damaged: {0}")]
    Store(String),
}

/// The reason why an archive was not read to its end.
#[derive(Debug, Error)]
pub(super) enum ExtractError {
    #[error(transparent)]
    Damaged(#[from] Damage),
    #[error("its files need more room than there is")]
    TooLarge,
    #[error(transparent)]
    Write(io::Error),
}

/// Returns the user of an archive. Its beginning is enough for that.
pub(super) fn user(content: impl Read) -> Result<UserName, Damage> {
    let allowance = Allowance::default();
    let mut archive = Archive::new(allowance.reader(GzDecoder::new(content)));
    read_label(&mut archive.entries().map_err(|_| Damage::NoArchive)?, &allowance)
}

/// Reads an archive to its checksum, and writes its files into a new directory if there is one. Returns its user.
///
/// The files may have `room` bytes together.
pub(super) fn all(content: impl Read, room: u64, into: Option<&Path>) -> Result<UserName, ExtractError> {
    all_of_tar(GzDecoder::new(content), room, into)
}

pub(super) fn all_of_tar(
    tar: impl Read,
    mut room: u64,
    into: Option<&Path>,
) -> Result<UserName, ExtractError> {
    let allowance = Allowance::default();
    let mut archive = Archive::new(allowance.reader(tar));
    let mut entries = archive.entries().map_err(|_| Damage::NoArchive)?;
    let user = read_label(&mut entries, &allowance)?;
    let mut has_store = false;
    while let Some(mut entry) = next_entry(&mut entries, &allowance)? {
        let name = entry.path().map_err(|_| Damage::ForeignFile)?.into_owned();
        if !is_inside(&name) || !entry.header().entry_type().is_file() {
            return Err(Damage::ForeignFile.into());
        }
        room = room.checked_sub(entry.size().max(FILE_ROOM_MIN)).ok_or(ExtractError::TooLarge)?;
        let mut head = Vec::new();
        if name == Path::new(STORE_FILE) {
            entry
                .by_ref()
                .take(STORE_HEAD.len() as u64)
                .read_to_end(&mut head)
                .map_err(|_| Damage::Changed)?;
            if head != STORE_HEAD {
                return Err(Damage::Store("it is no database".to_owned()).into());
            }
            has_store = true;
        }
        let mut content = head.as_slice().chain(entry);
        match into {
            Some(directory) => write_file(&directory.join(name), content)?,
            None => _ = io::copy(&mut content, &mut io::sink()).map_err(|_| Damage::Changed)?,
        }
    }
    // gzip compares its checksum at its end.
    allowance.grant(PADDING_MAX);
    io::copy(&mut archive.into_inner(), &mut io::sink()).map_err(|_| allowance.explain(Damage::Trailer))?;
    if has_store { Ok(user) } else { Err(Damage::NoStore.into()) }
}

fn read_label<R: Read>(entries: &mut Entries<'_, R>, allowance: &Allowance) -> Result<UserName, Damage> {
    let label = match next_entry(entries, allowance) {
        Ok(Some(label)) => label,
        Ok(None) | Err(Damage::Changed) => return Err(Damage::NoArchive),
        Err(damage) => return Err(damage),
    };
    if *label.path_bytes() != *LABEL.as_bytes() {
        return Err(Damage::OtherArchive);
    }
    if label.size() > LABEL_MAX {
        return Err(Damage::NoUser);
    }
    let user = io::read_to_string(label).map_err(|_| Damage::Changed)?;
    UserName::unmarked_from(&user).map_err(|_| Damage::NoUser)
}

/// Reads the headers of the next entry, and allows its content. The caller must read all of that before the next call.
fn next_entry<'a, R: Read>(
    entries: &mut Entries<'a, R>,
    allowance: &Allowance,
) -> Result<Option<Entry<'a, R>>, Damage> {
    allowance.grant(HEADERS_MAX);
    // The messages of `tar` quote the damaged bytes.
    let entry = entries.next().transpose().map_err(|_| allowance.explain(Damage::LongHeaders))?;
    allowance.grant(entry.as_ref().map_or(0, Entry::size));
    Ok(entry)
}

/// Whether an entry's name lies within the user's data.
fn is_inside(name: &Path) -> bool {
    name.components().all(|part| matches!(part, Component::Normal(_)))
        && name.iter().next().and_then(|first| first.to_str()).is_some_and(is_part)
        && !name.as_os_str().as_encoded_bytes().contains(&0)
}

fn write_file(path: &Path, mut content: impl Read) -> Result<(), ExtractError> {
    let created = path.parent().map_or(Ok(()), private_file::create_dir_all);
    let mut file = match created.and_then(|()| private_file::create_new(path)) {
        Ok(file) => file,
        // The directory is new, so only an earlier entry can be in the way.
        Err(error) if matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotADirectory) => {
            return Err(Damage::SameName.into());
        }
        Err(error) => return Err(ExtractError::Write(error)),
    };
    io::copy(&mut content, &mut file).and_then(|_| sync_content(&file)).map_err(ExtractError::Write)
}

/// The bytes that `tar` may read next. It has no limits of its own for long names, attributes and maps of sparse files.
#[derive(Default)]
struct Allowance {
    left: Cell<u64>,
    is_exceeded: Cell<bool>,
}

struct AllowedReader<'a, R> {
    source: R,
    allowance: &'a Allowance,
}

impl Allowance {
    fn reader<R>(&self, source: R) -> AllowedReader<'_, R> {
        AllowedReader { source, allowance: self }
    }

    fn grant(&self, bytes: u64) {
        self.left.set(bytes);
    }

    /// Returns the reason for a failed read: `excess` if there were more bytes than granted.
    fn explain(&self, excess: Damage) -> Damage {
        if self.is_exceeded.get() { excess } else { Damage::Changed }
    }
}

impl<R: Read> Read for AllowedReader<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let left = self.allowance.left.get();
        if left == 0 && !buffer.is_empty() {
            self.allowance.is_exceeded.set(true);
            return Err(ErrorKind::InvalidData.into());
        }
        let read = self.source.by_ref().take(left).read(buffer)?;
        self.allowance.left.set(left - read as u64);
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use tar::{Builder, EntryType, GnuExtSparseHeader, Header};

    use super::*;

    const HUGE: u64 = 2 << 30;

    fn header(kind: EntryType, name: &str, size: u64) -> Header {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_path(name).unwrap();
        header.set_size(size);
        header.set_cksum();
        header
    }

    /// Returns an archive with a label and these files, without the zeros at its end.
    fn begun(files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut archive = Builder::new(Vec::new());
        for &(name, content) in [(LABEL, &b"ann"[..])].iter().chain(files) {
            let mut header = header(EntryType::Regular, "unnamed", content.len() as u64);
            archive.append_data(&mut header, name, content).unwrap();
        }
        archive.get_ref().clone()
    }

    /// Reads an archive that begins so, and goes on with zeros. Returns the refusal, which must come early.
    fn refusal(parts: &[&[u8]], room: u64) -> ExtractError {
        let start = parts.concat();
        let mut tar = start.as_slice().chain(io::repeat(0)).take(HUGE);
        let error = all_of_tar(&mut tar, room, None).unwrap_err();
        assert!(HUGE - tar.limit() < 2 * PADDING_MAX, "{error}");
        error
    }

    fn damage(parts: &[&[u8]]) -> Damage {
        match refusal(parts, u64::MAX) {
            ExtractError::Damaged(damage) => damage,
            other => panic!("{other}"),
        }
    }

    #[test]
    fn huge_names_links_and_attributes_are_refused_unread() {
        for kind in [EntryType::GNULongName, EntryType::GNULongLink, EntryType::XHeader] {
            let header = header(kind, "long", HUGE);
            assert_eq!(damage(&[header.as_bytes()]), Damage::LongHeaders);
            assert_eq!(damage(&[&begun(&[]), header.as_bytes()]), Damage::LongHeaders);
        }
        let global = header(EntryType::XGlobalHeader, "uploads/a", HUGE);
        assert_eq!(damage(&[&begun(&[]), global.as_bytes()]), Damage::ForeignFile);
    }

    #[test]
    fn the_endless_map_of_a_sparse_file_is_refused() {
        let mut sparse = header(EntryType::GNUSparse, "uploads/a", 0);
        sparse.as_gnu_mut().unwrap().set_is_extended(true);
        sparse.set_cksum();
        let mut more = GnuExtSparseHeader::new();
        more.set_is_extended(true);
        assert_eq!(
            damage(&[&begun(&[]), sparse.as_bytes(), &more.as_bytes().repeat(1_000)]),
            Damage::LongHeaders
        );
    }

    #[test]
    fn huge_content_is_refused_unread() {
        let huge = |name| header(EntryType::Regular, name, HUGE);
        assert_eq!(damage(&[huge(LABEL).as_bytes()]), Damage::NoUser);
        assert!(matches!(damage(&[&begun(&[]), huge(STORE_FILE).as_bytes()]), Damage::Store(_)));
        assert_eq!(damage(&[&begun(&[(STORE_FILE, STORE_HEAD)])]), Damage::Trailer);
        assert!(matches!(
            refusal(&[&begun(&[]), huge("uploads/a").as_bytes()], HUGE - 1),
            ExtractError::TooLarge
        ));
    }

    #[test]
    fn empty_files_take_room_too() {
        let files = begun(&[("uploads/a", &b""[..]); 3]);
        assert!(matches!(refusal(&[&files], 2 * FILE_ROOM_MIN), ExtractError::TooLarge));
    }

    #[test]
    fn a_long_name_and_content_beyond_the_limit_of_headers_are_extracted() {
        let (name, content) = (format!("uploads/{}", "n".repeat(200)), vec![7; 3 * HEADERS_MAX as usize]);
        let (tar, into) =
            (begun(&[(&name, &content), (STORE_FILE, STORE_HEAD)]), tempfile::tempdir().unwrap());
        assert_eq!(all_of_tar(&tar[..], u64::MAX, Some(into.path())).unwrap().as_str(), "ann");
        assert_eq!(std::fs::read(into.path().join(name)).unwrap(), content);
        assert_eq!(std::fs::read(into.path().join(STORE_FILE)).unwrap(), STORE_HEAD);
    }

    #[test]
    fn two_files_with_one_name_are_no_fault_of_the_disk() {
        for second in ["uploads/a", "uploads/a/b", "uploads/a/b/c"] {
            let (tar, into) = (begun(&[("uploads/a", b"1"), (second, b"2")]), tempfile::tempdir().unwrap());
            let error = all_of_tar(&tar[..], u64::MAX, Some(into.path())).unwrap_err();
            assert!(matches!(error, ExtractError::Damaged(Damage::SameName)), "{second}: {error}");
        }
    }
}
