//! Removes the last copies of deleted text from the store's files.
//!
//! `secure_delete` overwrites a deleted row. But the log still has it, and SQLite can leave copies behind when it moves rows
//! between pages. Only rebuilding the database reaches those.

use decury_model::StoreReply;
use rusqlite::Error;

use super::database::{Database, NO_SPILLING};
use super::erasing::TRACES;
use super::unsaved::trouble;

/// The most pages in a database that is rebuilt after a withdrawal, which other users can cause at will.
const WITHDRAWAL_PAGES_MAX: u32 = 2_048;
/// The most pages that are rebuilt without a temporary file. That takes twice their size in memory.
const IN_MEMORY_PAGES_MAX: u32 = 32_768;

impl Database {
    /// Wipes what a batch with these answers has deleted. Adds an answer if traces of a conversation remain.
    pub(super) fn wipe_after(&self, answers: &mut Vec<StoreReply>, forgets_file: bool) {
        if answers.iter().any(|answer| matches!(answer, StoreReply::Erased(_))) {
            if let Err(error) = self.wipe_conversations() {
                log::warn!("cannot wipe a deleted conversation: {error}");
                answers.push(StoreReply::TracesRemain(trouble(&error)));
            }
            return;
        }
        let mut erases = forgets_file;
        let mut withdraws = false;
        for answer in answers {
            if let StoreReply::Reviewed(review) = answer {
                erases |= !review.erased.is_empty();
                withdraws |= review.erased.iter().any(|(id, _)| *id == review.original.id);
            }
        }
        if withdraws && let Err(error) = self.rebuild_if_small() {
            log::warn!("a copy of a deleted text may stay in the store's free space: {error}");
        }
        if erases && let Err(error) = self.empty_log() {
            log::warn!("a deleted text stays in the store's log for now: {error}");
        }
    }

    /// Wipes what an earlier run has only deleted.
    pub(super) fn resume_wiping(&self) {
        if let Err(error) = self.wipe_conversations() {
            log::warn!("cannot wipe a deleted conversation: {error}");
        }
    }

    fn wipe_conversations(&self) -> Result<(), Error> {
        if !self.connection.prepare("SELECT 1 FROM facts WHERE name = ?")?.exists([TRACES])? {
            return Ok(());
        }
        let rebuilt = self.rebuild();
        // After a failure, this gives the disk its room back.
        self.empty_log()?;
        rebuilt?;
        self.connection.execute("DELETE FROM facts WHERE name = ?", [TRACES])?;
        Ok(())
    }

    fn rebuild_if_small(&self) -> Result<(), Error> {
        if self.pages()? <= WITHDRAWAL_PAGES_MAX { self.rebuild() } else { Ok(()) }
    }

    fn rebuild(&self) -> Result<(), Error> {
        if self.is_in_memory() || self.pages()? <= IN_MEMORY_PAGES_MAX {
            return self.connection.execute_batch("VACUUM");
        }
        let rebuilt =
            self.connection.execute_batch("PRAGMA cache_spill = ON; PRAGMA temp_store = FILE; VACUUM");
        self.connection.execute_batch(NO_SPILLING)?;
        rebuilt
    }

    fn empty_log(&self) -> Result<(), Error> {
        self.connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))
    }

    fn pages(&self) -> Result<u32, Error> {
        self.connection.query_row("PRAGMA page_count", [], |row| row.get(0))
    }
}

#[cfg(test)]
mod tests {
    use decury_model::messages::erasure::Erasure;
    use decury_model::{Chat, JournalRecord, StoreTask};

    use super::*;
    use crate::store::tests::{PLENTY, StoreDir, name};

    /// Leaves a text in the free space of the file.
    fn leave_trace(database: &Database) {
        let sql = "PRAGMA secure_delete = OFF;
            INSERT INTO facts VALUES ('text', replace(hex(zeroblob(10000)), '0', 'regret'));
            PRAGMA wal_checkpoint; DELETE FROM facts WHERE name = 'text'; PRAGMA secure_delete = ON";
        database.connection.execute_batch(sql).unwrap();
    }

    fn has_trace(dir: &StoreDir) -> bool {
        let files =
            ["node.db", "node.db-wal"].map(|file| std::fs::read(dir.0.join(file)).unwrap_or_default());
        files.iter().any(|bytes| String::from_utf8_lossy(bytes).contains("regret"))
    }

    /// Deletes a conversation, and returns whether traces are reported.
    fn erase(database: &mut Database) -> bool {
        let record = JournalRecord::Erased(Chat::User(name("bob")), Erasure::default());
        let replies = database.run(&[(1, StoreTask::Append(record))]).unwrap();
        replies.iter().any(|reply| matches!(reply, StoreReply::TracesRemain(_)))
    }

    #[test]
    fn a_failed_wipe_is_reported_and_the_next_run_completes_it() {
        let dir = StoreDir::new();
        let mut database = dir.open(PLENTY);
        leave_trace(&database);
        // A rebuild cannot create this table again.
        let obstacle = "CREATE TABLE obstacle (x); PRAGMA writable_schema = ON;
            UPDATE sqlite_schema SET sql = 'CREATE TABLE obstacle (x COLLATE none)' WHERE name = 'obstacle'";
        database.connection.execute_batch(obstacle).unwrap();
        assert!(erase(&mut database));
        database.connection.execute_batch("DROP TABLE obstacle").unwrap();
        drop(database);
        assert!(has_trace(&dir));
        drop(dir.open(PLENTY));
        assert!(!has_trace(&dir));
    }

    #[test]
    #[ignore = "long: scripts/release-check"]
    fn a_large_store_is_wiped_too() {
        let dir = StoreDir::new();
        let mut database = dir.open(PLENTY);
        let sql = "CREATE TABLE ballast AS WITH RECURSIVE pages (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM pages LIMIT ?)
            SELECT zeroblob(4000) FROM pages";
        database.connection.execute(sql, [IN_MEMORY_PAGES_MAX]).unwrap();
        leave_trace(&database);
        assert!(has_trace(&dir));
        assert!(!erase(&mut database));
        assert!(!has_trace(&dir));
    }
}
