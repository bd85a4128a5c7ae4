//! The format of a replica's database: three tables of redb, with values in the format of `postcard`.

use std::fs::File;
use std::io::{BufReader, Read as _};
use std::ops::Range;
use std::path::Path;

use redb::backends::{FileBackend, InMemoryBackend};
use redb::{ReadableDatabase as _, ReadableTable as _, StorageBackend as _, TableDefinition};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::base::id::{GroupName, UserName};
use crate::node::replica::error::DirectoryProblem;
use crate::replica::{Header, Snapshot, Stored, Write};

const FORMAT: u32 = 1;
/// The keys are `format`, `owner`, and the snapshot's `head`.
const FACTS: TableDefinition<&str, &[u8]> = TableDefinition::new("facts");
/// The entries by their indices.
const LOG: TableDefinition<u64, &[u8]> = TableDefinition::new("log");
/// The key of the header in the log. There it shares a page with the last entries, so a write syncs fewer pages.
const HEADER: u64 = u64::MAX;
/// The snapshot's parts.
const SNAPSHOT: TableDefinition<u64, &[u8]> = TableDefinition::new("snapshot");
/// Only a start reads, so the cache just has to hold the ends of the log.
const CACHE_BYTES: usize = 2 << 20;
const PAGE_BYTES: usize = 4_096;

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

    /// Checks every page of a database, and reads it.
    pub(super) fn open(path: &Path, owner: Owner) -> Result<(Database, Stored), DirectoryProblem> {
        open(path, owner).map_err(|Failure(problem)| problem)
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
            transaction.delete_table(SNAPSHOT)?;
            let mut table = transaction.open_table(SNAPSHOT)?;
            for (index, part) in (0..).zip(snapshot.parts()) {
                table.insert(index, &*part)?;
            }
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

/// Opens a copy in memory. redb writes to every database that it opens, and a refused file must stay as it is.
fn open_copy(path: &Path) -> Result<redb::Database, Failure> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let copy = InMemoryBackend::new();
    copy.set_len(length)?;
    let mut file = BufReader::with_capacity(CACHE_BYTES, file);
    let mut page = [0; PAGE_BYTES];
    for offset in (0..length).step_by(PAGE_BYTES) {
        file.read_exact(&mut page)?;
        copy.write(offset, &page)?;
    }
    Ok(builder().create_with_backend(copy)?)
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
        let mut bytes = Vec::new();
        for row in transaction.open_table(SNAPSHOT)?.iter()? {
            bytes.extend_from_slice(row?.1.value());
        }
        stored.snapshot = Some(Snapshot::new(decode(head.value())?, bytes));
    }
    for row in log.range(..HEADER)? {
        let (index, entry) = row?;
        stored.entries.insert(index.value(), decode(entry.value())?);
    }
    if stored.is_whole() { Ok(stored) } else { Err(DAMAGED) }
}
