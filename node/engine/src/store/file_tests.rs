//! Tests of the offers in the store, and of their conversion from format 23.

use std::fs;

use decury::endpoint::StoredMessage;
use decury_model::messages::times::Times;
use decury_model::payload::group_codec;
use decury_model::records::files::{
    FileAnswer, FileCopy, FileQuery, FileRecord, OfferChoice, RoomLimits, Shelf,
};
use decury_model::session::sample;
use decury_model::{
    Chat, FileHash, FileNote, FileOffer, FileReport, FileState, JournalRecord, Origin, StoreReply, StoreTask,
};
use rusqlite::{Connection, params};

use super::database::Database;
use super::format::FORMAT;
use super::former_files::Conversion;
use super::tests::{PLENTY, StoreDir, id, name};

/// Stores records at a time after all their messages were written.
fn write(database: &mut Database, records: impl IntoIterator<Item = JournalRecord>) {
    database
        .run(&Vec::from_iter(records.into_iter().map(|record| (9_999, StoreTask::Append(record)))))
        .unwrap();
}

fn offer(number: u32) -> FileOffer {
    let mut hash = [0; 32];
    hash[..4].copy_from_slice(&number.to_be_bytes());
    FileOffer { name: format!("{number}.jpg"), bytes: 10, hash: FileHash(hash) }
}

fn copy(number: u32, shelf: Shelf) -> FileCopy {
    FileCopy { hash: offer(number).hash, bytes: 10, shelf }
}

/// Returns the message that offers the file with this number.
fn message(from: &str, number: u32, sort_time: u64) -> JournalRecord {
    let payload = group_codec::encode_offer(&offer(number), &FileNote::default());
    let message = StoredMessage::direct(id(2, 0, number.into()), name(from), payload);
    let (id, times) = (message.id, Times { written: None, sort_time: Some(sort_time) });
    let mut record = sample::accepted(Chat::Group(name("a")), Origin::CaughtUp, message, times);
    if let JournalRecord::Accepted(accepted) = &mut record {
        accepted.offers.push((id, number));
    }
    record
}

fn ask(database: &mut Database, query: FileQuery) -> FileAnswer {
    match database.run(&[(0, StoreTask::Files(query))]).unwrap().pop() {
        Some(StoreReply::Files(_, Ok(answer))) => answer,
        other => panic!("{other:?}"),
    }
}

fn numbered(database: &mut Database, number: u32) -> Option<FileReport> {
    let FileAnswer::Offers(mut files) = ask(database, FileQuery::Offers(OfferChoice::Number(number))) else {
        panic!()
    };
    files.pop()
}

fn surplus(database: &mut Database, limits: RoomLimits) -> Vec<FileHash> {
    let FileAnswer::Surplus(copies, _) = ask(database, FileQuery::Surplus(limits)) else { panic!() };
    copies.into_iter().map(|copy| copy.hash).collect()
}

#[test]
fn an_offer_and_its_copy_go_with_a_trimmed_message_and_the_number_is_never_used_again() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(200);
    write(&mut database, [message("ann", 7, 1), JournalRecord::File(FileRecord::Copy(copy(7, Shelf::Kept)))]);
    assert!(numbered(&mut database, 7).is_some() && surplus(&mut database, RoomLimits::default()).is_empty());
    let replies = database.run(&[(0, StoreTask::Append(message("bob", 3, 2)))]).unwrap();
    assert!(
        matches!(&replies[..2], [StoreReply::Trimmed(_, 200), StoreReply::OffersGone(files)] if files[0].number == 7),
        "{replies:?}"
    );
    let replies = database.run(&[(0, StoreTask::Append(message("bob", 2, 3)))]).unwrap();
    assert!(
        !replies.iter().any(|reply| matches!(reply, StoreReply::Trimmed(..))),
        "the user hears of the first loss"
    );
    assert_eq!(surplus(&mut database, RoomLimits::default()), [3, 7].map(|number| offer(number).hash));
    drop(database);
    assert_eq!(scratch.open(200).restored().unwrap().last_file, 7);
}

#[test]
fn a_full_disk_takes_unopened_copies_by_age_then_opened_ones_by_use_and_never_the_users_own() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(PLENTY);
    // The second message has come late, and is the oldest.
    for (from, number, time, shelf) in [
        ("bob", 1, 20, Shelf::Cache),
        ("bob", 2, 10, Shelf::Cache),
        ("bob", 3, 30, Shelf::Kept),
        ("bob", 4, 40, Shelf::Kept),
        ("ann", 5, 5, Shelf::Kept),
    ] {
        write(
            &mut database,
            [message(from, number, time), JournalRecord::File(FileRecord::Copy(copy(number, shelf)))],
        );
    }
    write(&mut database, [JournalRecord::File(FileRecord::Read(offer(3).hash))]);
    assert_eq!(surplus(&mut database, RoomLimits { cache: Some(20), ..RoomLimits::default() }), []);
    let mut gone = Vec::new();
    while let [hash] = surplus(&mut database, RoomLimits { lacking: 1, ..RoomLimits::default() })[..] {
        write(&mut database, [JournalRecord::File(FileRecord::Removed(hash))]);
        gone.push(hash);
    }
    assert_eq!(gone, [2, 1, 4, 3].map(|number| offer(number).hash));
}

#[test]
fn a_list_has_the_latest_offers_in_whichever_order_sync_has_brought_them() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(PLENTY);
    write(&mut database, (1..=1_010).map(|number| message("bob", number, (2_000 - number).into())));
    assert!(database.restored().unwrap().files.iter().map(|file| file.number).eq((1..=1_000).rev()));
}

/// The number of messages in a former store. It has several slices, and has forgotten all but the last ten offers.
const FORMER: u32 = 5_000;

/// Writes a store of format 23, in which Ann has uploaded the last file.
fn former_store() -> StoreDir {
    let scratch = StoreDir::new();
    let author = |number| if number == FORMER { "ann" } else { "bob" };
    write(
        &mut scratch.open(PLENTY),
        (1..=FORMER).map(|number| message(author(number), number, number.into())),
    );
    let db = Connection::open(scratch.file()).unwrap();
    db.execute_batch(
        "DROP TRIGGER digest_loses; DROP TRIGGER digest_changes; DROP TABLE digests; DROP TABLE replacements;
         DROP TRIGGER offer_goes; DROP TRIGGER offer_moves; DROP TABLE files; DROP TABLE copies; DROP TABLE room;
         ALTER TABLE unsent DROP COLUMN id; ALTER TABLE unsent DROP COLUMN sent_at;
        ALTER TABLE talks DROP COLUMN read_ranges; ALTER TABLE talks DROP COLUMN removed;
         DROP TABLE deleted_files; DELETE FROM facts WHERE name = 'last_file'; PRAGMA user_version = 23;
         CREATE TABLE files (number INTEGER PRIMARY KEY, sender, kind, recipient, name, bytes, hash, state, path, modified)",
    )
    .unwrap();
    for number in FORMER - 9..=FORMER {
        let FileOffer { name, hash, .. } = offer(number);
        let (state, path) = match number {
            FORMER => (0, Some(r"D:\decury\ann\uploads\page\1\photo.jpg")),
            _ => (3, None),
        };
        let row = params![number, author(number), name, hash.0, state, path, path.map(|_| 1)];
        db.execute("INSERT INTO files VALUES (?, ?, 0, 'a', ?, 10, ?, ?, ?, ?)", row).unwrap();
    }
    fs::create_dir_all(scratch.0.join("uploads/page/1")).unwrap();
    scratch.0.write("uploads/page/1/photo.jpg", 10);
    scratch
}

#[test]
fn forgotten_offers_return_wherever_a_crash_stops_the_conversion() {
    for slices in 0..4 {
        let scratch = former_store();
        let (mut connection, ()) = FORMAT.open(&scratch.file(), |_| Ok(())).unwrap();
        let mut conversion = Conversion::due(&connection, name("ann"), &scratch.0).unwrap().unwrap();
        let kept = scratch.0.join("uploads/kept").join(offer(FORMER).hash.to_string());
        for _ in 0..slices {
            assert!(conversion.advance(&mut connection).unwrap());
        }
        if slices == 0 {
            // The upload has moved, and the transaction is lost.
            fs::create_dir(kept.parent().unwrap()).unwrap();
            fs::rename(scratch.0.join("uploads/page/1/photo.jpg"), &kept).unwrap();
        }
        drop(connection);

        let mut database = scratch.open(PLENTY);
        let restored = database.restored().unwrap();
        assert_eq!(restored.last_file, 2 * FORMER - 10);
        let names = restored.files.iter().map(|file| file.offer.name.clone());
        assert!(
            names.eq((FORMER - 999..=FORMER).map(|number| offer(number).name)),
            "they are listed in their order"
        );
        assert_eq!(numbered(&mut database, FORMER - 9).unwrap().state, FileState::Cancelled);
        assert_eq!(numbered(&mut database, restored.last_file).unwrap().offer, offer(1));
        let own = numbered(&mut database, FORMER).unwrap();
        assert!(own.is_in_store && own.is_there() && kept.exists());
        assert!(
            !surplus(&mut database, RoomLimits { lacking: 1, ..RoomLimits::default() })
                .contains(&own.offer.hash)
        );
    }
}
