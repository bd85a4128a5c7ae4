//! The copies of files: where the bytes of each hash are, and what they are worth.
//!
//! A copy's worth follows from its offers, so each change of an offer reviews it. A kept copy without an offer stays, because the
//! store may be older than the folder. Only a row in `deleted_files` lets it go.

use decury::base::id::MessageId;
use decury_model::records::files::{Content, FileClass, FileCopy, SMALL_MAX, Shelf};
use decury_model::{FileHash, FileTag};
use rusqlite::{Error, OptionalExtension as _, Row, params};

use super::offers::{Offers, STANDING, class_column};
use super::row::{number, time_column};

/// What a copy is worth. The table has these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Worth {
    /// It is in the cache, and has no offer.
    Nothing = 0,
    Large = 1,
    Small = 2,
    Opened = 3,
    Own = 4,
    /// It is kept, and has no offer.
    Stray = 5,
}

/// Reads the columns `hash`, `bytes` and `kept`.
fn copy(row: &Row<'_>) -> Result<FileCopy, Error> {
    let shelf = if row.get(2)? { Shelf::Kept } else { Shelf::Cache };
    Ok(FileCopy { hash: FileHash(row.get(0)?), bytes: number(row, 1)?, shelf })
}

impl Offers<'_> {
    pub(super) fn content(self, hash: FileHash) -> Result<Content, Error> {
        let sql = "SELECT 1 FROM copies WHERE hash = ? AND damaged";
        let is_damaged = self.db.prepare_cached(sql)?.exists([hash.0])?;
        Ok(Content { offers: self.of_hash(hash)?, copy: self.copy_of(hash)?, is_damaged })
    }

    pub(super) fn copy_of(self, hash: FileHash) -> Result<Option<FileCopy>, Error> {
        let sql = "SELECT hash, bytes, kept FROM copies WHERE hash = ?";
        self.db.prepare_cached(sql)?.query_row([hash.0], copy).optional()
    }

    /// Adds a sound copy, as the one that was used last.
    pub(super) fn use_copy(self, FileCopy { hash, bytes, shelf }: FileCopy) -> Result<(), Error> {
        // A count orders the uses, since the clock may be wrong.
        let sql = "SELECT coalesce(max(rank), 0) + 1 FROM copies WHERE worth = ?";
        let rank: i64 = self.db.prepare_cached(sql)?.query_row([Worth::Opened as i64], |row| row.get(0))?;
        let was_kept = self.copy_of(hash)?.is_some_and(|copy| copy.shelf == Shelf::Kept);
        self.delete_copy(hash)?;
        let row = params![hash.0, time_column(bytes), shelf == Shelf::Kept, Worth::Opened as i64, rank];
        self.execute("INSERT INTO copies VALUES (?, ?, ?, ?, ?, 0)", row)?;
        self.count_room(hash, 1)?;
        if shelf == Shelf::Kept && !was_kept {
            // An earlier release has known the user's file only by its path.
            let sql = format!(
                "UPDATE files SET in_store = 1, path = NULL, modified = 0
                 WHERE hash = ? AND class = ? AND {STANDING} AND state = 0 AND path IS NOT NULL"
            );
            self.execute(&sql, params![hash.0, class_column(FileClass::Own)])?;
        }
        self.review_content(hash)
    }

    /// Makes an opened copy the one that was used last.
    pub(super) fn note_read(self, hash: FileHash) -> Result<(), Error> {
        let sql = "UPDATE copies SET rank = (SELECT max(rank) + 1 FROM copies WHERE worth = ?1) WHERE hash = ?2 AND worth = ?1";
        self.execute(sql, params![Worth::Opened as i64, hash.0])
    }

    /// Notes that a copy has left this shelf. Its offers can be fetched again.
    pub(super) fn remove_copy(self, hash: FileHash, shelf: Shelf) -> Result<(), Error> {
        if self.copy_of(hash)?.is_some_and(|copy| copy.shelf == shelf) {
            self.delete_copy(hash)?;
        }
        if shelf == Shelf::Kept { self.reopen_offers(hash) } else { Ok(()) }
    }

    /// Notes that the disk has no copy of a hash any more. A deletion is then carried out.
    pub(super) fn note_removed(self, hash: FileHash) -> Result<(), Error> {
        self.delete_copy(hash)?;
        self.reopen_offers(hash)?;
        self.execute("DELETE FROM deleted_files WHERE hash = ?", [hash.0])
    }

    pub(super) fn note_damaged(self, hash: FileHash) -> Result<(), Error> {
        self.execute("UPDATE copies SET damaged = 1 WHERE hash = ?", [hash.0])?;
        self.reopen_offers(hash)
    }

    fn reopen_offers(self, hash: FileHash) -> Result<(), Error> {
        let sql = "UPDATE files SET state = 0, in_store = 0, modified = NULL
                   WHERE hash = ? AND in_store AND state IN (0, 2)";
        self.execute(sql, [hash.0])
    }

    /// Makes the table agree with the folders, which a crash, a restored backup or the user may have changed.
    pub(super) fn set_copies(self, found: &[FileCopy]) -> Result<(), Error> {
        let mut select = self.db.prepare("SELECT hash, bytes, kept FROM copies ORDER BY hash")?;
        let (mut lost, mut is_known) = (Vec::new(), vec![false; found.len()]);
        for known in select.query_map([], copy)? {
            let known = known?;
            match found.binary_search_by_key(&known.hash, |copy| copy.hash) {
                Ok(place) => is_known[place] = found[place] == known,
                Err(_) => lost.push(known),
            }
        }
        for FileCopy { hash, shelf, .. } in lost {
            self.remove_copy(hash, shelf)?;
        }
        for (&copy, _) in found.iter().zip(is_known).filter(|(_, is_known)| !is_known) {
            let sql = "SELECT bytes FROM files WHERE hash = ? AND genuine";
            let offered =
                self.db.prepare_cached(sql)?.query_row([copy.hash.0], |row| number(row, 0)).optional()?;
            self.use_copy(copy)?;
            if copy.shelf == Shelf::Cache {
                self.reopen_offers(copy.hash)?;
            }
            if offered.is_some_and(|bytes| bytes != copy.bytes) {
                self.note_damaged(copy.hash)?;
            }
        }
        Ok(())
    }

    /// Notes that someone has deleted an offer of this hash. The file goes too, unless another offer needs it.
    pub(super) fn note_deleted(self, hash: FileHash) -> Result<(), Error> {
        self.execute("INSERT OR IGNORE INTO deleted_files VALUES (?)", [hash.0])?;
        self.review_content(hash)
    }

    pub(super) fn delete_strays(self) -> Result<(), Error> {
        let sql = "INSERT OR IGNORE INTO deleted_files SELECT hash FROM copies WHERE worth = ?";
        self.execute(sql, [Worth::Stray as i64])
    }

    /// Deletes the file of a withdrawn message that this store has never had, since it is older than the folder.
    pub(super) fn delete_stray(self, message: MessageId, tag: FileTag) -> Result<(), Error> {
        let mut select = self.db.prepare_cached("SELECT hash FROM copies WHERE worth = ?")?;
        let strays = select.query_map([Worth::Stray as i64], |row| row.get(0).map(FileHash))?;
        let strays: Vec<FileHash> = strays.collect::<Result<_, _>>()?;
        match strays.into_iter().find(|&hash| FileTag::of(message, hash) == tag) {
            Some(hash) => self.note_deleted(hash),
            None => Ok(()),
        }
    }

    /// Brings all that is known about a hash in line with its offers. It reads no more than one of each class.
    pub(super) fn review_content(self, hash: FileHash) -> Result<(), Error> {
        let own = self.latest_offer(hash, FileClass::Own)?.or(self.cancelled_own(hash)?);
        let others =
            self.latest_offer(hash, FileClass::Small)?.max(self.latest_offer(hash, FileClass::Large)?);
        let latest = own.max(others);
        if latest.is_some() {
            self.execute("DELETE FROM deleted_files WHERE hash = ?", [hash.0])?;
        }
        let Some(copy) = self.copy_of(hash)? else { return Ok(()) };
        // A kept copy keeps its rank, which says when it was used.
        let (worth, rank) = match (copy.shelf, latest) {
            (Shelf::Kept, None) => (Worth::Stray, None),
            (Shelf::Kept, Some(_)) if own.is_some() => (Worth::Own, None),
            (Shelf::Kept, Some(_)) => (Worth::Opened, None),
            (Shelf::Cache, None) => (Worth::Nothing, None),
            (Shelf::Cache, Some(_)) if copy.bytes > SMALL_MAX => (Worth::Large, latest),
            (Shelf::Cache, Some(_)) => (Worth::Small, latest),
        };
        self.count_room(hash, -1)?;
        let sql = "UPDATE copies SET worth = ?, rank = coalesce(?, rank) WHERE hash = ?";
        self.execute(sql, params![worth as i64, rank, hash.0])?;
        self.count_room(hash, 1)
    }

    /// Returns the time of a hash's latest standing offer of one class.
    fn latest_offer(self, hash: FileHash, class: FileClass) -> Result<Option<i64>, Error> {
        let sql = format!(
            "SELECT max(time) FROM files INDEXED BY standing_files WHERE hash = ? AND class = ? AND {STANDING}"
        );
        self.db.prepare_cached(&sql)?.query_row(params![hash.0, class_column(class)], |row| row.get(0))
    }

    /// Returns the time of a message whose file the user no longer offers. She has not deleted it, so it stays hers.
    fn cancelled_own(self, hash: FileHash) -> Result<Option<i64>, Error> {
        let sql = "SELECT time FROM files INDEXED BY cancelled_files
                   WHERE hash = ? AND state = 3 AND class = 1 AND message IS NOT NULL";
        self.db.prepare_cached(sql)?.query_row([hash.0], |row| row.get(0)).optional()
    }

    /// Adds a copy's bytes to the room of its worth. With a `sign` of -1, it takes them away.
    fn count_room(self, hash: FileHash, sign: i64) -> Result<(), Error> {
        let sql = "INSERT INTO room SELECT worth, ? * bytes FROM copies WHERE hash = ?
                   ON CONFLICT DO UPDATE SET bytes = bytes + excluded.bytes";
        self.execute(sql, params![sign, hash.0])
    }

    fn delete_copy(self, hash: FileHash) -> Result<(), Error> {
        self.count_room(hash, -1)?;
        self.execute("DELETE FROM copies WHERE hash = ?", [hash.0])
    }
}
