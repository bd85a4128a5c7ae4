//! Tests of deleted conversations in the file: slices, crashes, and what is left in free space.

use std::fs;

use decury_model::messages::erasure::{Erasure, ErasureDates};
use decury_model::records::journal_record::ErasedOn;
use decury_model::{Chat, JournalRecord, StoreReply, StoreTask};

use super::database::Database;
use super::sweeping::SLICES;
use super::tests::{PLENTY, StoreDir, answer, delivered, history, id, name, texts, write};

fn camp() -> Chat {
    Chat::Group(name("camp"))
}

/// Opens a store with so many lines to regret, and one in another group.
fn filled(dir: &StoreDir, count: u64) -> Database {
    let mut database = dir.open(PLENTY);
    write(&mut database, (1..=count).map(|count| delivered("camp", id(count % 3, 0, count), "regret")));
    write(&mut database, [delivered("other", id(1, 1, 1), "stays")]);
    database
}

/// Returns the task that deletes all that the camp has.
fn deletion(database: &mut Database) -> (u64, StoreTask) {
    let StoreReply::Inventory(Ok(inventory)) = answer(database, &(0, StoreTask::Inventory(camp(), None)))
    else {
        panic!()
    };
    let dates = ErasureDates { sort_time: 1, ..ErasureDates::default() };
    let erasure = Erasure::new(Erasure::default().rank(&inventory.last), dates, None);
    (0, StoreTask::Append(JournalRecord::Erased(camp(), Box::new(erasure), ErasedOn::ThisComputer)))
}

fn has_trace(dir: &StoreDir) -> bool {
    let mut files = fs::read_dir(&*dir.0).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap());
    files.any(|bytes| String::from_utf8_lossy(&bytes).contains("regret"))
}

#[test]
fn other_work_goes_on_between_slices_and_a_crash_after_any_of_them_is_made_good() {
    let dir = StoreDir::new();
    let mut database = filled(&dir, 3 * SLICES[0]);
    let mut task = deletion(&mut database);
    let mut later = Vec::new();
    while !database.commit(&[task]).unwrap().iter().any(|reply| matches!(reply, StoreReply::Swept(_))) {
        assert_eq!(fs::metadata(dir.0.join("node.db-wal")).unwrap().len(), 0, "the log grows");
        let crashed = StoreDir::new();
        for file in fs::read_dir(&*dir.0).unwrap().map(Result::unwrap) {
            fs::copy(file.path(), crashed.0.join(file.file_name())).unwrap();
        }
        fs::write(crashed.0.join("node.db-rebuilt"), "half a copy").unwrap();
        let mut reopened = crashed.open(PLENTY);
        assert_eq!(texts(&history(&mut reopened, camp(), 9)), later);
        assert_eq!(texts(&history(&mut reopened, Chat::Group(name("other")), 9)), ["stays"]);
        assert!(!has_trace(&crashed) && !crashed.0.join("node.db-rebuilt").exists());
        later.push("later".to_owned());
        task = (0, StoreTask::Append(delivered("camp", id(0, 0, 10_000 + later.len() as u64), "later")));
    }
    assert_eq!(texts(&history(&mut database, camp(), 9)), ["later", "later"]);
    assert!(!has_trace(&dir));
}

#[test]
fn the_file_shrinks_and_goes_on_in_its_log() {
    let dir = StoreDir::new();
    drop(filled(&dir, 2_000));
    let before = fs::metadata(dir.file()).unwrap().len();
    let mut database = dir.open(PLENTY);
    let task = deletion(&mut database);
    database.run(&[task]).unwrap();
    assert!(fs::metadata(dir.file()).unwrap().len() < before / 2);
    write(&mut database, [delivered("camp", id(7, 0, 1), "later")]);
    assert!(fs::metadata(dir.0.join("node.db-wal")).unwrap().len() > 0);
    drop(database);
    assert_eq!(texts(&history(&mut dir.open(PLENTY), camp(), 9)), ["later"]);
}

#[test]
fn a_deletion_gives_room_back_without_a_rebuild_also_in_a_file_of_an_earlier_release() {
    for is_earlier in [false, true] {
        let dir = StoreDir::new();
        let mut database = filled(&dir, 4_000);
        if is_earlier {
            database.connection.execute_batch("PRAGMA auto_vacuum = NONE; VACUUM").unwrap();
        }
        drop(database);
        database = dir.open(PLENTY);
        let before = fs::metadata(dir.file()).unwrap().len();
        // Like a disk without room for the copy, this makes the rebuild fail.
        fs::create_dir(dir.0.join("node.db-rebuilt")).unwrap();
        let task = deletion(&mut database);
        let replies = database.run(&[task]).unwrap();
        assert!(
            replies.iter().any(|reply| matches!(reply, StoreReply::Swept(swept) if swept.traces.is_some()))
        );
        assert!(fs::metadata(dir.file()).unwrap().len() < before / 2);
    }
}

#[test]
fn a_failed_wipe_is_reported_and_the_next_run_completes_it() {
    let dir = StoreDir::new();
    let mut database = filled(&dir, 1);
    // This leaves a text in the free space of the file, and a table that a rebuild cannot create again.
    let sql = "PRAGMA secure_delete = OFF;
        INSERT INTO facts VALUES ('text', replace(hex(zeroblob(50)), '0', 'regret'));
        PRAGMA wal_checkpoint; DELETE FROM facts WHERE name = 'text'; PRAGMA secure_delete = ON;
        CREATE TABLE obstacle (x); PRAGMA writable_schema = ON;
        UPDATE sqlite_schema SET sql = 'CREATE TABLE obstacle (x COLLATE none)' WHERE name = 'obstacle'";
    database.connection.execute_batch(sql).unwrap();
    let task = deletion(&mut database);
    let replies = database.run(&[task]).unwrap();
    assert!(replies.iter().any(|reply| matches!(reply, StoreReply::Swept(swept) if swept.traces.is_some())));
    assert!(!dir.0.join("node.db-rebuilt").exists());
    database.connection.execute_batch("DROP TABLE obstacle").unwrap();
    drop(database);
    assert!(has_trace(&dir));
    drop(dir.open(PLENTY));
    assert!(!has_trace(&dir));
}

#[test]
fn a_number_that_does_not_fit_a_signed_column_is_deleted_too() {
    let dir = StoreDir::new();
    let mut database = filled(&dir, 3);
    write(&mut database, [delivered("camp", id(1, 0, u64::MAX), "regret")]);
    let task = deletion(&mut database);
    database.run(&[task]).unwrap();
    assert!(!has_trace(&dir));
}
