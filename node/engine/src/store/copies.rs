//! The copies of files: where the bytes of each hash are, and what they are worth.
//!
//! A copy's worth follows from its offers. So each change of an offer reviews it, and a copy goes with its last offer.

use decury_model::records::files::{Content, FileClass, FileCopy, SMALL_MAX, Shelf, UserPath};
use decury_model::{FileHash, FileOffer};
use rusqlite::{Error, OptionalExtension as _, Row, params};

use super::offers::{Offers, STANDING, class_column};
use super::row::{number, time_column};

/// The number of a user's paths that are remembered for one hash.
const PATHS_MAX: i64 = 4;

/// What a copy is worth. The table has these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Worth {
    /// It has no offer.
    Nothing = 0,
    Large = 1,
    Small = 2,
    Opened = 3,
    Own = 4,
}

/// Reads the columns `hash`, `bytes` and `kept`, from this one on.
pub(super) fn copy(row: &Row<'_>, column: usize) -> Result<FileCopy, Error> {
    let shelf = if row.get(column + 2)? { Shelf::Kept } else { Shelf::Cache };
    Ok(FileCopy { hash: FileHash(row.get(column)?), bytes: number(row, column + 1)?, shelf })
}

impl Offers<'_> {
    pub(super) fn content(self, hash: FileHash) -> Result<Content, Error> {
        let sql = "SELECT path, bytes, modified FROM paths WHERE hash = ? ORDER BY number DESC";
        let path = |row: &Row<'_>| {
            let path = row.get::<_, String>(0)?.into();
            Ok(UserPath { path, bytes: number(row, 1)?, modified_us: number(row, 2)? })
        };
        let paths = self.db.prepare_cached(sql)?.query_map([hash.0], path)?.collect::<Result<_, _>>()?;
        Ok(Content { offers: self.of_hash(hash)?, copy: self.copy_of(hash)?, paths })
    }

    pub(super) fn copy_of(self, hash: FileHash) -> Result<Option<FileCopy>, Error> {
        let sql = "SELECT hash, bytes, kept FROM copies WHERE hash = ?";
        self.db.prepare_cached(sql)?.query_row([hash.0], |row| copy(row, 0)).optional()
    }

    pub(super) fn add_path(self, offer: &FileOffer, path: &str, modified: i64) -> Result<(), Error> {
        let sql = "INSERT OR REPLACE INTO paths (hash, path, bytes, modified) VALUES (?, ?, ?, ?)";
        self.execute(sql, params![offer.hash.0, path, time_column(offer.bytes), modified])?;
        let sql = "DELETE FROM paths WHERE number IN
                   (SELECT number FROM paths WHERE hash = ? ORDER BY number DESC LIMIT -1 OFFSET ?)";
        self.execute(sql, params![offer.hash.0, PATHS_MAX])
    }

    pub(super) fn remove_path(self, hash: FileHash, path: Option<&str>) -> Result<(), Error> {
        self.execute("DELETE FROM paths WHERE hash = ? AND path = ?", params![hash.0, path])
    }

    /// Adds a copy, or makes it the one that was used last.
    pub(super) fn use_copy(self, copy: FileCopy) -> Result<(), Error> {
        // A count orders the uses, since the clock may be wrong.
        let sql = "SELECT coalesce(max(rank), 0) + 1 FROM copies WHERE worth = ?";
        let rank: i64 = self.db.prepare_cached(sql)?.query_row([Worth::Opened as i64], |row| row.get(0))?;
        self.delete_copy(copy.hash)?;
        self.insert_copy(copy, Worth::Opened, rank)?;
        self.review_content(copy.hash)
    }

    /// Notes that a copy has left this shelf. Its offers can be fetched again.
    pub(super) fn remove_copy(self, hash: FileHash, shelf: Shelf) -> Result<(), Error> {
        if self.copy_of(hash)?.is_some_and(|copy| copy.shelf == shelf) {
            self.delete_copy(hash)?;
        }
        if shelf == Shelf::Kept {
            let sql = "UPDATE files SET state = 0, in_store = 0, modified = NULL
                       WHERE hash = ? AND in_store AND state IN (0, 2)";
            self.execute(sql, [hash.0])?;
        }
        Ok(())
    }

    /// Makes the table agree with the folders, which a crash, a restored backup or the user may have changed.
    pub(super) fn set_copies(self, found: &[FileCopy]) -> Result<(), Error> {
        let mut select = self.db.prepare("SELECT hash, bytes, kept FROM copies ORDER BY hash")?;
        let (mut lost, mut is_known) = (Vec::new(), vec![false; found.len()]);
        for known in select.query_map([], |row| copy(row, 0))? {
            let known = known?;
            match found.binary_search_by_key(&known.hash, |copy| copy.hash) {
                Ok(place) if found[place] == known => is_known[place] = true,
                // A crash has come between a move to the other shelf and its record.
                Ok(place) if found[place].shelf == Shelf::Kept => {}
                _ => lost.push(known),
            }
        }
        for FileCopy { hash, shelf, .. } in lost {
            self.remove_copy(hash, shelf)?;
        }
        for (&copy, _) in found.iter().zip(is_known).filter(|(_, is_known)| !is_known) {
            self.use_copy(copy)?;
        }
        Ok(())
    }

    /// Brings all that is known about a hash in line with its offers.
    pub(super) fn review_content(self, hash: FileHash) -> Result<(), Error> {
        let Some(copy) = self.copy_of(hash)? else { return self.review_paths(hash) };
        let sql = format!("SELECT max(time), max(class = ?) FROM files WHERE hash = ? AND {STANDING}");
        let (latest, is_own): (Option<i64>, Option<bool>) = self
            .db
            .prepare_cached(&sql)?
            .query_row(params![class_column(FileClass::Own), hash.0], |row| row.try_into())?;
        let (worth, rank) = match (latest, copy.shelf) {
            (None, _) => (Worth::Nothing, 0),
            (Some(_), Shelf::Kept) if is_own == Some(true) => (Worth::Own, 0),
            (Some(_), Shelf::Kept) => {
                let sql = "SELECT rank FROM copies WHERE hash = ?";
                (Worth::Opened, self.db.prepare_cached(sql)?.query_row([hash.0], |row| row.get(0))?)
            }
            (Some(time), Shelf::Cache) if copy.bytes > SMALL_MAX => (Worth::Large, time),
            (Some(time), Shelf::Cache) => (Worth::Small, time),
        };
        self.delete_copy(hash)?;
        self.insert_copy(copy, worth, rank)?;
        self.review_paths(hash)
    }

    fn review_paths(self, hash: FileHash) -> Result<(), Error> {
        let sql = format!(
            "DELETE FROM paths WHERE hash = ?1 AND NOT EXISTS (SELECT 1 FROM files WHERE hash = ?1 AND {STANDING})"
        );
        self.execute(&sql, [hash.0])
    }

    fn insert_copy(
        self,
        FileCopy { hash, bytes, shelf }: FileCopy,
        worth: Worth,
        rank: i64,
    ) -> Result<(), Error> {
        let (bytes, worth) = (time_column(bytes), worth as i64);
        let row = params![hash.0, bytes, shelf == Shelf::Kept, worth, rank];
        self.execute("INSERT INTO copies VALUES (?, ?, ?, ?, ?)", row)?;
        let sql = "INSERT INTO room VALUES (?, ?) ON CONFLICT DO UPDATE SET bytes = bytes + excluded.bytes";
        self.execute(sql, [worth, bytes])
    }

    fn delete_copy(self, hash: FileHash) -> Result<(), Error> {
        let sql = "UPDATE room SET bytes = room.bytes - copies.bytes FROM copies
                   WHERE hash = ? AND copies.worth = room.worth";
        self.execute(sql, [hash.0])?;
        self.execute("DELETE FROM copies WHERE hash = ?", [hash.0])
    }
}
