//! Tests of pins in a store that is full, or of an earlier format.

use decury::base::id::MessageId;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;
use decury_model::{Amendment, Change, Chat, JournalRecord, StoreReply, StoreTask};
use rusqlite::Connection;

use super::database::Database;
use super::reading::Talk;
use super::tests::{PLENTY, StoreDir, delivered, history, id, name, texts, write};

fn hidden(id: MessageId, extra: &Extra) -> JournalRecord {
    let mut record = delivered("lobby", id, "");
    let JournalRecord::Accepted(accepted) = &mut record else { unreachable!() };
    accepted.messages[0].0.payload = group_codec::encode_extra(extra);
    record
}

/// Returns a message, its pin and its edit.
fn plan() -> [JournalRecord; 3] {
    let target = id(u64::MAX, 0, 1);
    let edit = Amendment { target, version: 1, change: Change::Edit("the new plan".into()), file: None };
    [
        delivered("lobby", target, "the plan"),
        hidden(id(u64::MAX, 0, 2), &Extra::Pin(Some(target))),
        hidden(id(u64::MAX, 0, 3), &Extra::Amendment(edit)),
    ]
}

fn lobby(database: &Database) -> Talk<'_> {
    Talk::of(&database.connection, Chat::Group(name("lobby"))).unwrap().unwrap()
}

fn pinned(database: &Database) -> Option<String> {
    lobby(database).pinned(&[]).unwrap().map(|line| line.text.safe().into_owned())
}

#[test]
fn the_limit_on_the_history_spares_the_pinned_message_until_it_is_unpinned() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(1_000);
    let filler = |count| delivered("lobby", id(2, 0, count), "x");
    write(&mut database, plan());
    write(&mut database, (1..100).map(filler));
    assert_eq!(pinned(&database).unwrap(), "the new plan");
    assert!(lobby(&database).column::<i64>("bytes").unwrap() <= 1_000);

    write(&mut database, [hidden(id(2, 0, 100), &Extra::Pin(None))]);
    write(&mut database, (101..200).map(filler));
    assert_eq!(texts(&history(&mut database, Chat::Group(name("lobby")), 100))[0], "x");
}

#[test]
fn a_pin_and_its_end_are_both_reported_if_they_are_saved_together() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(PLENTY);
    let records = plan().into_iter().chain([hidden(id(2, 0, 1), &Extra::Pin(None))]);
    let tasks = Vec::from_iter(records.map(|record| (1, StoreTask::Append(record))));
    let mut pinned = Vec::new();
    for reply in database.write(tasks.iter()).unwrap() {
        if let StoreReply::Pinned(change) = reply {
            pinned.push(change.message.map(|message| message.id));
        }
    }
    assert_eq!(pinned, [Some(id(u64::MAX, 0, 1)), None]);
}

#[test]
fn format_25_gets_its_pin_and_no_old_edit_becomes_unread() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(PLENTY);
    let chat = Chat::Group(name("lobby"));
    write(&mut database, plan());
    write(&mut database, [JournalRecord::Read { chat, id: id(u64::MAX, 0, 1) }]);
    drop(database);
    let aged = "UPDATE messages SET amends = '' WHERE amends = 'pin'; DROP TABLE replacements;
        DROP TRIGGER digest_loses; DROP TRIGGER digest_changes; DROP TABLE digests; PRAGMA user_version = 25;";
    Connection::open(scratch.file()).unwrap().execute_batch(aged).unwrap();

    let database = scratch.open(PLENTY);
    assert_eq!(pinned(&database).unwrap(), "the new plan");
    let talk = lobby(&database);
    assert_eq!(talk.read_mark().unwrap(), Some(talk.whole().start + 3));
    assert_eq!(database.restored().unwrap().read[&chat], id(u64::MAX, 0, 1));
}
