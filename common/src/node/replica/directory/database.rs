//! The format of a replica's database: four tables of redb, with values in the format of `postcard`.
//!
//! - `facts` has the format, the names of the member and group, and the snapshot's header.
//! - `snapshot` has each `submit_once` caller's last number and the saved state, in parts of 60,000 bytes.
//! - `appendix` has the leaderships, the agreed time, the recent ids and the kept outputs. It names its snapshot, because
//!   release 0.3.0 doesn't update it.
//! - `log` has the entries by index. Its highest key holds the term, origin, era, commit point and holder flag.

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::ops::Range;
use std::path::Path;

use bytes::Bytes;
use redb::backends::FileBackend;
use redb::{
    ReadOnlyTable, ReadableDatabase as _, ReadableTable as _, TableDefinition, TableError, WriteTransaction,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::overlay::Overlay;
use crate::base::id::{GroupName, UserName};
use crate::node::replica::error::DirectoryProblem;
use crate::replica::{Appendix, Header, Snapshot, Stored, Write};

const FORMAT: u32 = 1;
/// The keys are `format`, `owner`, and the snapshot's `head`.
const FACTS: TableDefinition<&str, &[u8]> = TableDefinition::new("facts");
/// The entries by their indices.
const LOG: TableDefinition<u64, &[u8]> = TableDefinition::new("log");
/// The key of the header in the log. There it shares a page with the last entries, so a write syncs fewer pages.
const HEADER: u64 = u64::MAX;
/// The snapshot's parts.
const SNAPSHOT: PartsTable = TableDefinition::new("snapshot");
/// The parts of its appendix. Release 0.3.0 neither writes nor reads them.
const APPENDIX: PartsTable = TableDefinition::new("appendix");
/// Only a start reads, so the cache just has to hold the ends of the log.
const CACHE_BYTES: usize = 2 << 20;
const PAGE_BYTES: u64 = 4_096;

type PartsTable = TableDefinition<'static, u64, &'static [u8]>;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Owner {
    pub(super) member: UserName,
    pub(super) group: GroupName,
}

pub(super) struct Database {
    redb: redb::Database,
    /// The indices of the stored entries.
    entries: Range<u64>,
}

/// Reads the parts in a table one at a time, as they were when it was opened.
struct PartsReader {
    table: ReadOnlyTable<u64, &'static [u8]>,
    next: u64,
    part: Cursor<Vec<u8>>,
}

impl PartsReader {
    fn new(table: ReadOnlyTable<u64, &'static [u8]>) -> PartsReader {
        PartsReader { table, next: 0, part: Cursor::default() }
    }
}

impl Read for PartsReader {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        if self.part.position() == self.part.get_ref().len() as u64 {
            let Some(part) = self.table.get(self.next).map_err(io::Error::other)? else { return Ok(0) };
            self.part = Cursor::new(part.value().to_vec());
            self.next += 1;
        }
        self.part.read(to)
    }
}

/// Keeps redb's types out of the crate's interface.
struct Failure(DirectoryProblem);

impl<E: Into<redb::Error>> From<E> for Failure {
    fn from(error: E) -> Failure {
        Failure(match error.into() {
            // redb's own errors of this type are about the content, such as a page beyond the end.
            redb::Error::Io(error) if error.raw_os_error().is_some() => error.into(),
            redb::Error::DatabaseAlreadyOpen => DirectoryProblem::Locked,
            _ => DirectoryProblem::Damaged,
        })
    }
}

const DAMAGED: Failure = Failure(DirectoryProblem::Damaged);

fn encode(value: &impl Serialize) -> Result<Vec<u8>, Failure> {
    postcard::to_stdvec(value).map_err(|error| Failure(DirectoryProblem::System(error.to_string())))
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Failure> {
    postcard::from_bytes(bytes).map_err(|_| DAMAGED)
}

impl Database {
    /// Writes an empty database to an empty file.
    pub(super) fn create(file: File, owner: Owner) -> Result<(), DirectoryProblem> {
        create(file, owner).map_err(|Failure(problem)| problem)
    }

    /// Checks every page of a database, and reads all but the snapshot's bytes.
    pub(super) fn open(path: &Path, owner: Owner) -> Result<(Database, Stored), DirectoryProblem> {
        open(path, owner).map_err(|Failure(problem)| problem)
    }

    /// Returns a reader of the present snapshot's bytes. With it, a start never holds both them and the state.
    pub(super) fn saved_state(&self) -> Result<Box<dyn Read + Send>, DirectoryProblem> {
        let open = || Ok(self.redb.begin_read()?.open_table(SNAPSHOT)?);
        let table = open().map_err(|Failure(problem)| problem)?;
        Ok(Box::new(PartsReader::new(table)))
    }

    /// Returns once the write is synced.
    pub(super) fn write(&mut self, write: Write) -> Result<(), DirectoryProblem> {
        self.commit(write).map_err(|Failure(problem)| problem)
    }

    fn commit(&mut self, Write { header, snapshot, kept, entries }: Write) -> Result<(), Failure> {
        // With a reader, redb frees the replaced pages in the next commit. Otherwise that takes a pass of its own, and
        // another page to sync.
        let _reader = self.redb.begin_read()?;
        let transaction = self.redb.begin_write()?;
        if let Some(snapshot) = snapshot {
            transaction.open_table(FACTS)?.insert("head", &*encode(&snapshot.head)?)?;
            replace_parts(&transaction, SNAPSHOT, &snapshot.bytes)?;
            replace_parts(&transaction, APPENDIX, &snapshot.appendix.encode())?;
        }
        let mut log = transaction.open_table(LOG)?;
        let Range { start, end } = self.entries;
        for index in (start..end.min(kept.start)).chain(start.max(kept.end)..end) {
            log.remove(index)?;
        }
        self.entries = kept.start..kept.end + entries.len() as u64;
        for (index, entry) in (kept.end..).zip(entries) {
            log.insert(index, &*encode(&entry)?)?;
        }
        log.insert(HEADER, &*encode(&header)?)?;
        drop(log);
        Ok(transaction.commit()?)
    }
}

fn replace_parts(transaction: &WriteTransaction, table: PartsTable, bytes: &Bytes) -> Result<(), Failure> {
    transaction.delete_table(table)?;
    let mut table = transaction.open_table(table)?;
    for (index, part) in (0..).zip(Snapshot::split(bytes)) {
        table.insert(index, &*part)?;
    }
    Ok(())
}

fn builder() -> redb::Builder {
    let mut builder = redb::Builder::new();
    builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true);
    builder
}

fn create(file: File, owner: Owner) -> Result<(), Failure> {
    let redb = builder().create_with_backend(FileBackend::new(file))?;
    let transaction = redb.begin_write()?;
    transaction.open_table(LOG)?.insert(HEADER, &*encode(&Header::default())?)?;
    let mut facts = transaction.open_table(FACTS)?;
    facts.insert("format", &*encode(&FORMAT)?)?;
    facts.insert("owner", &*encode(&owner)?)?;
    drop(facts);
    Ok(transaction.commit()?)
}

/// Opens a database without a change to its file.
fn open_copy(path: &Path) -> Result<redb::Database, Failure> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    if !length.is_multiple_of(PAGE_BYTES) {
        return Err(DAMAGED);
    }
    Ok(builder().create_with_backend(Overlay::new(file, length))?)
}

fn open(path: &Path, owner: Owner) -> Result<(Database, Stored), Failure> {
    let stored = read(&open_copy(path)?, owner)?;
    // This makes the same repairs as in the copy.
    let redb = builder().open(path)?;
    let first = stored.entries.keys().next().copied().unwrap_or(0);
    Ok((Database { redb, entries: first..first + stored.entries.len() as u64 }, stored))
}

fn read(redb: &redb::Database, owner: Owner) -> Result<Stored, Failure> {
    let transaction = redb.begin_read()?;
    let facts = transaction.open_table(FACTS)?;
    let fact = |name| facts.get(name)?.ok_or(DAMAGED);
    if decode::<u32>(fact("format")?.value())? != FORMAT {
        return Err(Failure(DirectoryProblem::Newer));
    }
    let found: Owner = decode(fact("owner")?.value())?;
    if found != owner {
        let member = found.member.to_string();
        return Err(Failure(DirectoryProblem::Foreign { member, group: found.group.to_string() }));
    }
    let log = transaction.open_table(LOG)?;
    let mut stored =
        Stored { header: decode(log.get(HEADER)?.ok_or(DAMAGED)?.value())?, ..Stored::default() };
    if let Some(head) = facts.get("head")? {
        for row in transaction.open_table(SNAPSHOT)?.iter()? {
            stored.unread += row?.1.value().len() as u64;
        }
        let appendix = match transaction.open_table(APPENDIX) {
            Err(TableError::TableDoesNotExist(_)) => None,
            table => {
                let mut bytes = Vec::new();
                PartsReader::new(table?).read_to_end(&mut bytes)?;
                Some(Appendix::decode(&bytes).ok_or(DAMAGED)?)
            }
        };
        stored.snapshot = Some(Snapshot::new(decode(head.value())?, Vec::new(), appendix));
    }
    for row in log.range(..HEADER)? {
        let (index, entry) = row?;
        stored.entries.insert(index.value(), decode(entry.value())?);
    }
    if stored.is_whole() { Ok(stored) } else { Err(DAMAGED) }
}
