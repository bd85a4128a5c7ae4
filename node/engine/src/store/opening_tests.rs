//! Tests of files that cannot be opened: each gets its reason, and stays as it is.

use std::collections::BTreeMap;
use std::fs;

use decury_files::database::DatabaseError;
use decury_model::Chat;

use super::database::Database;
use super::format::FORMAT;
use super::tests::{PLENTY, StoreDir, delivered, history, id, name, secret, write};

/// Returns the name and content of each file in a directory.
fn files(scratch: &StoreDir) -> BTreeMap<String, Vec<u8>> {
    let files = fs::read_dir(&*scratch.0).unwrap().map(|file| file.unwrap().path());
    files.map(|path| (path.display().to_string(), fs::read(&path).unwrap())).collect()
}

/// Creates the files of a node that was killed: a message is in the file, and a later one only in its log.
fn killed() -> StoreDir {
    let (running, killed) = (StoreDir::new(), StoreDir::new());
    let text = "y".repeat(5_000);
    write(&mut running.open(PLENTY), (1..=200).map(|count| delivered("a", id(1, 0, count), &text)));
    let mut database = running.open(PLENTY);
    write(&mut database, [delivered("a", id(1, 0, 201), "last")]);
    for file in ["node.db", "node.db-wal"] {
        fs::copy(running.0.join(file), killed.0.join(file)).unwrap();
    }
    killed
}

#[test]
fn a_refused_file_and_its_log_stay_as_they_are() {
    let good = fs::read(killed().file()).unwrap();
    let mut middle = good.clone();
    middle[good.len() / 2..good.len() / 2 + 20_000].fill(0xa5);
    let mut head = good.clone();
    head[..100].fill(0);
    for bad in [middle, head, good[..good.len() / 2].to_vec(), Vec::new(), vec![7; 10_000]] {
        let scratch = killed();
        fs::write(scratch.file(), &bad).unwrap();
        let before = files(&scratch);
        let error = scratch.error();
        assert!(error.contains("node.db is damaged (") && error.contains("move it away"), "{error}");
        assert!(error.contains("node.db-wal away"), "{error}");
        assert!(files(&scratch) == before, "a file was changed: {error}");
        fs::write(scratch.file(), &good).unwrap();
        let messages = history(&mut scratch.open(PLENTY), Chat::Group(name("a")), 1000);
        assert_eq!((messages.len(), messages[200].text.safe().as_ref()), (201, "last"));
    }
}

#[test]
fn a_file_whose_content_makes_no_sense_stays_as_it_is() {
    let (scratch, copy) = (killed(), StoreDir::new());
    let connection = rusqlite::Connection::open(scratch.file()).unwrap();
    connection.execute("INSERT INTO facts VALUES ('port', 'none')", []).unwrap();
    for file in ["node.db", "node.db-wal"] {
        fs::copy(scratch.0.join(file), copy.0.join(file)).unwrap();
    }
    let before = files(&copy);
    assert!(copy.error().contains("node.db is damaged"), "{}", copy.error());
    assert!(files(&copy) == before);
}

#[test]
fn the_log_of_a_missing_file_is_not_merged_into_a_new_one() {
    let scratch = killed();
    fs::remove_file(scratch.file()).unwrap();
    let before = files(&scratch);
    assert!(scratch.error().contains("its log is not"), "{}", scratch.error());
    assert!(files(&scratch) == before);
}

#[test]
fn a_file_of_a_newer_version_is_refused() {
    let scratch = StoreDir::new();
    drop(scratch.open(PLENTY));
    let connection = rusqlite::Connection::open(scratch.file()).unwrap();
    connection.pragma_update(None, "user_version", FORMAT.number() + 1).unwrap();
    drop(connection);
    assert!(scratch.error().contains("newer version"), "{}", scratch.error());
}

#[test]
fn a_start_that_was_killed_while_it_made_the_file_is_no_trouble() {
    let scratch = StoreDir::new();
    fs::write(scratch.0.join("node.new"), b"half").unwrap();
    assert_eq!(scratch.open(PLENTY).restored().unwrap().user, secret(7));
}

#[test]
fn a_path_that_cannot_be_used_is_named() {
    let scratch = StoreDir::new();
    let error = Database::open(&scratch.0.join("no/node.db"), name("ann"), PLENTY, &secret(7)).unwrap_err();
    assert!(matches!(error, DatabaseError::Unusable(..)));
    assert!(error.to_string().contains("cannot use the data file"), "{error}");
}
