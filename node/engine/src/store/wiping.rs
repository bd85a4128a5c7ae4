//! Removes the last copies of deleted text from the store's files.
//!
//! `secure_delete` overwrites a deleted row. But the log still has it, and SQLite can leave copies behind when it moves rows
//! between pages. Only rebuilding the database reaches those.

use std::io;
use std::path::Path;
use std::time::Duration;

use decury_files::private_file::{self, remove_if_there, with_suffix};
use decury_files::room::Room;
use decury_model::StoreReply;
use decury_model::records::journal_record::StoreTrouble;
use rusqlite::backup::{Backup, StepResult};
use rusqlite::{Connection, Error, OpenFlags};

use super::batch::withdraws;
use super::database::{Database, NO_SPILLING};
use super::sweeping::{TRACES, WITHDRAWN};
use super::trouble::failure;

/// The most pages in a database that is rebuilt right after a withdrawal.
const SMALL_PAGES_MAX: u32 = 2_048;
/// The time for which a larger one waits, for each page. Other users can withdraw at will, and must not keep the disk busy.
const WAIT_PER_PAGE: Duration = Duration::from_millis(60);
/// The name of the copy beside the store, behind the store's own.
const COPY: &str = "-rebuilt";
/// The room that a rebuild leaves for everything else.
const SPARE_BYTES: u64 = 1 << 20;

impl Database {
    /// Notes the withdrawals in a batch with these answers, and empties the log of what they and edits have deleted.
    pub(super) fn wipe_amended(&mut self, answers: &[StoreReply]) {
        self.has_withdrawn |= answers.iter().any(withdraws);
        if answers.iter().any(|it| matches!(it, StoreReply::Reviewed(review) if !review.erased.is_empty())) {
            self.empty_log();
        }
    }

    /// Returns how long the rebuild after a withdrawal must still wait for the size of the store.
    pub(super) fn wipe_delay(&self) -> Duration {
        // A clock that was set back must not put it off.
        let sql = "SELECT abs(unixepoch() - value) FROM facts WHERE name = ?";
        let waited = self.connection.query_row(sql, [WITHDRAWN], |row| row.get::<_, u32>(0)).unwrap_or(0);
        match self.pragma("page_count") {
            Ok(pages) if pages > SMALL_PAGES_MAX => {
                (WAIT_PER_PAGE * pages).saturating_sub(Duration::from_secs(waited.into()))
            }
            _ => Duration::ZERO,
        }
    }

    /// Wipes the messages that this run or an earlier one has withdrawn.
    pub(super) fn wipe_withdrawn(&mut self) {
        if let Err(error) = self.rebuild_if_due(WITHDRAWN) {
            log::warn!("a copy of a deleted text may stay in the store's free space: {error}");
        }
    }

    /// Does that at a start or an end, unless the store must still wait for its size.
    pub(super) fn wipe_withdrawn_unless_early(&mut self) {
        if self.wipe_delay().is_zero() {
            self.wipe_withdrawn();
        } else {
            self.has_withdrawn = self.has_fact(WITHDRAWN).unwrap_or(true);
        }
    }

    /// Wipes the conversations that this run or an earlier one has deleted. Returns why traces remain, if they do.
    pub(super) fn wipe_conversations(&mut self) -> Option<StoreTrouble> {
        let error = self.rebuild_if_due(TRACES).err()?;
        log::warn!("cannot wipe a deleted conversation: {error}");
        Some(self.note_trouble(&error))
    }

    /// Lets a file of an earlier release shrink with its deletions. That takes one rebuild, which waits for a start with enough room.
    pub(super) fn make_shrinkable(&mut self) {
        let converted = self.pragma("auto_vacuum").and_then(|mode| {
            if mode != 0 {
                return Ok(());
            }
            self.connection.execute_batch("PRAGMA auto_vacuum = FULL")?;
            self.rebuild()
        });
        if let Err(error) = converted {
            log::info!("the store keeps the room of deleted messages until it can be rebuilt: {error}");
        }
    }

    /// Removes the copy of a rebuild that a crash has ended.
    pub(super) fn remove_copy(&self) {
        let Some(place) = &self.place else { return };
        let copy = with_suffix(place.path(), COPY);
        for file in [with_suffix(&copy, "-journal"), copy] {
            if let Err(error) = remove_if_there(&file) {
                log::warn!("cannot remove {}: {error}", file.display());
            }
        }
    }

    /// Merges the log into the file, and gives its room back.
    pub(super) fn empty_log(&self) {
        if let Err(error) = self.checkpoint() {
            log::warn!("a deleted text stays in the store's log for now: {error}");
        }
    }

    fn has_fact(&self, fact: &str) -> Result<bool, Error> {
        self.connection.prepare("SELECT 1 FROM facts WHERE name = ?")?.exists([fact])
    }

    /// Rebuilds a store that has this fact.
    fn rebuild_if_due(&mut self, fact: &str) -> Result<(), Error> {
        if !self.has_fact(fact)? {
            return Ok(());
        }
        self.rebuild()?;
        self.connection.execute("DELETE FROM facts WHERE name = ?", [fact]).map(drop)
    }

    /// `VACUUM` would keep its copy in memory or in the system's temporary directory, which may be on a disk that is not
    /// encrypted. So this takes the same two steps with a copy beside the store.
    fn rebuild(&mut self) -> Result<(), Error> {
        let Some(place) = &self.place else { return self.connection.execute_batch("VACUUM") };
        let copy = with_suffix(place.path(), COPY);
        let rebuilt = self.rebuild_through(&copy);
        // Also after a failure, the disk gets its room back.
        self.remove_copy();
        let restored = self.connection.execute_batch(NO_SPILLING);
        let merged = self.checkpoint();
        rebuilt.and(restored).and(merged)
    }

    fn rebuild_through(&mut self, copy: &Path) -> Result<(), Error> {
        self.checkpoint()?;
        if !self.has_room_to_rebuild(copy)? {
            return Err(failure(&io::ErrorKind::StorageFull.into()));
        }
        private_file::create_new(copy).map_err(|error| failure(&error))?;
        // Otherwise all pages of both steps would wait in memory for their commits.
        self.connection.execute_batch("PRAGMA cache_spill = ON")?;
        // The path is bound as bytes, because it may not be UTF-8.
        self.connection.execute("VACUUM INTO CAST(? AS TEXT)", [copy.as_os_str().as_encoded_bytes()])?;
        let rebuilt = Connection::open_with_flags(copy, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        // One step is one transaction, so a crash leaves the store as it was.
        match Backup::new(&rebuilt, &mut self.connection)?.step(-1)? {
            StepResult::Done => Ok(()),
            _ => Err(failure(&io::ErrorKind::ResourceBusy.into())),
        }
    }

    /// The copy and the log each need as much as the store has in use. Some systems do not say how much is free.
    fn has_room_to_rebuild(&self, copy: &Path) -> Result<bool, Error> {
        let pages = self.pragma("page_count")? - self.pragma("freelist_count")?;
        let used = u64::from(pages) * u64::from(self.pragma("page_size")?);
        Ok(Room::at(copy).is_none_or(|room| room.free >= 2 * used + SPARE_BYTES))
    }

    fn checkpoint(&self) -> Result<(), Error> {
        self.connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))
    }

    fn pragma(&self, name: &str) -> Result<u32, Error> {
        self.connection.pragma_query_value(None, name, |row| row.get(0))
    }
}
