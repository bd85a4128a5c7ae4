//! What one store tells another, and what that one makes of it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use decury::base::id::{Incarnation, MessageId};
use decury::base::rng::Rng;
use decury::endpoint::StoredMessage;
use decury_model::messages::rows::SystemLine;
use decury_model::messages::times::Times;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;
use decury_model::payload::sync::{Answer, Listed, PART_SIZE_MAX, Part, Query, Scope, Span, SyncNote, Wish};
use decury_model::records::journal_record::{ExportFormat, ExportRequest};
use decury_model::records::sync::{Comparison, Difference, Serving, Theirs};
use decury_model::session::sample;
use decury_model::{Accepted, Amendment, Change, Chat, JournalRecord, Origin, StoreReply, StoreTask};
use rusqlite::Connection;

use super::comparing::PartHash;
use super::database::Database;
use super::tests::{PLENTY, StoreDir, delivered, history, id, name, secret, texts, write};

const ALL: Span = Span { from: 0, to: u64::MAX };

fn chat() -> Chat {
    Chat::Group(name("g"))
}

/// Returns the record of messages that have their counts as texts, and ten times that as sort times.
fn backfill(counts: impl IntoIterator<Item = u64>) -> JournalRecord {
    let message = |count: u64| {
        let payload = group_codec::encode(count.to_string().as_bytes());
        let times = Times { written: Some(10 * count), sort_time: Some(10 * count) };
        (StoredMessage::direct(id(1, 0, count), name("bob"), payload), times)
    };
    let messages = counts.into_iter().map(message).collect();
    JournalRecord::Accepted(Accepted {
        chat: chat(),
        correspondent: None,
        origin: Origin::Synced { is_fresh: false },
        messages,
        hidden: Vec::new(),
        offers: Vec::new(),
    })
}

fn store(limit: u64, counts: impl IntoIterator<Item = u64>) -> Database {
    let (mut database, _) = Database::in_memory(name("ann"), limit, &secret(7)).unwrap();
    write(&mut database, [backfill(counts)]);
    database
}

fn serve(database: &mut Database, floor: u64, query: Query) -> Answer {
    let serving = Serving {
        node: Incarnation(1),
        number: 1,
        chat: chat(),
        floor,
        keys: None,
        is_own: false,
        is_keyed: false,
        query,
    };
    match database.run(&[(0, StoreTask::Serve(Box::new(serving)))]).unwrap().pop() {
        Some(StoreReply::Served(_, _, answer)) => *answer,
        reply => panic!("{reply:?}"),
    }
}

fn compare(database: &mut Database, theirs: Theirs) -> Difference {
    let comparison = Comparison { number: 1, chat: chat(), source: secret(8).key(), wanted_from: 0, theirs };
    match database.run(&[(0, StoreTask::Compare(Box::new(comparison)))]).unwrap().pop() {
        Some(StoreReply::Compared(_, Some(difference))) => *difference,
        reply => panic!("{reply:?}"),
    }
}

fn listed(database: &mut Database, floor: u64) -> Vec<Listed> {
    let Answer::List { listed, .. } = serve(database, floor, Query::List { span: ALL, limit: 999 }) else {
        panic!()
    };
    listed.to_vec()
}

#[test]
fn only_the_part_with_a_hole_differs() {
    let Answer::Parts { parts, has_more: false } =
        serve(&mut store(PLENTY, 1..=100), 0, Query::Parts { span: ALL, size: 16 })
    else {
        panic!()
    };
    let theirs = Theirs::Parts { to: u64::MAX, parts: parts.to_vec() };
    assert_eq!(compare(&mut store(PLENTY, 1..=100), theirs.clone()).parts, []);
    let differing = compare(&mut store(PLENTY, (1..=100).filter(|count| *count != 50)), theirs).parts;
    assert!(
        matches!(differing[..], [part] if part.span.contains(500) && (part.theirs, part.own) == (16, 15))
    );
}

/// Returns the largest parts above a floor, after checking each against the store's messages.
fn checked_parts(database: &mut Database, floor: u64) -> Vec<Part> {
    let answer = serve(database, floor, Query::Parts { span: ALL, size: PART_SIZE_MAX });
    let Answer::Parts { parts, has_more: false } = answer else { panic!("{answer:?}") };
    let mut rest = database.listed(chat()).unwrap();
    rest.retain(|listed| listed.sort_time >= floor);
    for part in parts.iter() {
        let mut hash = PartHash::default();
        while let Some(listed) = rest.pop_if(|listed| listed.sort_time >= part.from) {
            hash.add(listed.id, listed.sort_time);
        }
        assert_eq!(*part, hash.finish(part.from));
    }
    assert_eq!(rest, []);
    parts.to_vec()
}

/// Returns the number of the source's parts that the asker has otherwise.
fn differing(asker: &mut Database, source: &mut Database) -> usize {
    compare(asker, Theirs::Parts { to: u64::MAX, parts: checked_parts(source, 0) }).parts.len()
}

#[test]
fn remembered_hashes_follow_each_change_of_the_messages() {
    let even = || (1..=7_000).map(|count| 2 * count);
    let moved = |count, sort_time| {
        JournalRecord::Moved(chat(), vec![Listed { id: id(1, 0, count), sort_time, written: None }])
    };
    let (mut ann, mut bob) = (store(u64::MAX, even()), store(u64::MAX, even()));
    assert_eq!(differing(&mut ann, &mut bob), 0);
    for change in [backfill([14_001]), backfill([3]), moved(13_000, 7), moved(4, 100_001)] {
        write(&mut bob, [change.clone()]);
        assert_ne!(differing(&mut ann, &mut bob), 0);
        write(&mut ann, [change]);
        assert_eq!(differing(&mut ann, &mut bob), 0);
    }
    checked_parts(&mut bob, 20_000);
    assert_eq!(differing(&mut ann, &mut bob), 0);
    write(&mut ann, [backfill([5])]);
    assert_eq!(differing(&mut ann, &mut bob), 1);
    bob.connection.execute("DELETE FROM messages WHERE count = 9000", []).unwrap();
    assert_eq!(differing(&mut ann, &mut bob), 2);
}

#[test]
fn a_later_meeting_reads_only_the_latest_messages() {
    let steps = |database: &mut Database, work: &dyn Fn(&mut Database)| {
        let count = Arc::new(AtomicU32::new(0));
        let counter = count.clone();
        let note = move || counter.fetch_add(1, Ordering::Relaxed) == u32::MAX;
        database.connection.progress_handler(100, Some(note)).unwrap();
        work(database);
        count.load(Ordering::Relaxed)
    };
    let meet = |database: &mut Database| {
        let answer = serve(database, 0, Query::Parts { span: ALL, size: PART_SIZE_MAX });
        let Answer::Parts { parts, .. } = answer else { panic!("{answer:?}") };
        assert_eq!(compare(database, Theirs::Parts { to: u64::MAX, parts: parts.to_vec() }).parts, []);
    };
    let size = u64::from(PART_SIZE_MAX);
    let mut database = store(u64::MAX, 1..=4 * size);
    let first = steps(&mut database, &meet);
    assert!(steps(&mut database, &meet) < first / 100);
    write(&mut database, [backfill([4 * size + 1])]);
    assert!(steps(&mut database, &meet) < first / 3);
}

#[test]
fn nothing_below_the_floor_is_counted_listed_or_sent() {
    let mut source = store(PLENTY, 1..=9);
    let Answer::Parts { parts, .. } = serve(&mut source, 80, Query::Parts { span: ALL, size: 16 }) else {
        panic!()
    };
    assert_eq!(Vec::from_iter(parts.iter().map(|part| (part.from, part.count))), [(80, 2)]);
    assert_eq!(Vec::from_iter(listed(&mut source, 80).iter().map(|it| it.id.count)), [9, 8]);
    let ids = (1..=9).map(|count| id(1, 0, count)).collect();
    let Answer::Messages { done: 9, runs } =
        serve(&mut source, 80, Query::Messages { ids, bytes: 9_999, wish: Wish::Copies })
    else {
        panic!()
    };
    assert_eq!(Vec::from_iter(runs.iter().flat_map(|run| run.ids()).map(|id| id.count)), [8, 9]);
}

#[test]
fn a_full_store_drops_what_is_read_first_and_does_not_want_it_back() {
    let mut full = store(3 * 66, [7, 8, 9]);
    write(&mut full, [backfill([2, 3])]);
    assert_eq!(texts(&history(&mut full, chat(), 9)), ["7", "8", "9"]);
    let theirs = Theirs::List { listed: listed(&mut store(PLENTY, 1..=5), 0), floor: 0, is_own: false };
    assert_eq!(compare(&mut full, theirs).wanted, [id(1, 0, 5), id(1, 0, 4)]);
}

#[test]
fn no_member_moves_a_message_before_its_time_of_writing() {
    let own = Listed { id: id(1, 0, 1), sort_time: 90, written: Some(50) };
    let moved = |sort_time| own.moved_by(Listed { sort_time, ..own }, 0).map(|moved| moved.sort_time);
    assert_eq!([0, 70, 90, 99].map(moved), [Some(50), Some(70), None, None]);
}

#[test]
fn a_gap_stands_in_its_place_in_an_export_until_it_is_filled() {
    let (scratch, group) = (StoreDir::new(), name("g"));
    let mut database = store(PLENTY, [1]);
    let known = |count| JournalRecord::Known { group, last: vec![id(1, 0, count)] };
    write(
        &mut database,
        [known(1), JournalRecord::Line { group, line: SystemLine::Gap }, backfill([4]), known(4)],
    );
    let mut exported = |count: u64| {
        write(&mut database, [backfill([count]), JournalRecord::Synced { group }]);
        let (path, format) = (scratch.0.join(count.to_string()), ExportFormat::Text);
        let request = ExportRequest {
            chat: chat(),
            format,
            names: [].into(),
            screen_names: Box::default(),
            hidden: Vec::new(),
            path: path.clone(),
        };
        database.run(&[(0, StoreTask::Export(request))]).unwrap();
        let text = std::fs::read_to_string(path).unwrap();
        Vec::from_iter(text.lines().map(|line| line.rsplit(' ').next().unwrap().to_owned()))
    };
    assert_eq!(exported(3), ["1", "here)", "3", "4"]);
    assert_eq!(exported(2), ["1", "2", "3", "4"]);
}

#[test]
fn format_14_keeps_its_order_and_gives_each_author_a_floor() {
    let scratch = StoreDir::new();
    let joined = JournalRecord::Joined { group: name("g"), order: Default::default(), key: None };
    let messages =
        [(1, "two"), (2, "b"), (3, "c")].map(|(count, text)| delivered("g", id(1, 0, count), text));
    write(&mut scratch.open(PLENTY), [joined].into_iter().chain(messages));
    let older = "UPDATE messages SET written = CASE count WHEN 1 THEN 100 WHEN 2 THEN 50 ELSE 300 END;
        DROP TRIGGER digest_loses; DROP TRIGGER digest_changes; DROP TABLE digests; DROP TABLE replacements;
        DROP TABLE roster; DROP TABLE gaps; DROP INDEX reading_order; DROP INDEX unproven; DROP INDEX line_order;
        ALTER TABLE talks DROP COLUMN horizon; ALTER TABLE messages DROP COLUMN sort_time;
        ALTER TABLE lines DROP COLUMN sort_time; ALTER TABLE talks DROP COLUMN read_time;
        CREATE TABLE subscriptions (talk TEXT, user TEXT, subscription BLOB);
        ALTER TABLE unsent DROP COLUMN id; ALTER TABLE unsent DROP COLUMN sent_at;
        ALTER TABLE talks DROP COLUMN read_ranges; ALTER TABLE talks DROP COLUMN removed;
        DROP TABLE recantations; DROP TABLE namesakes; ALTER TABLE users DROP COLUMN verified_under;
            DROP TABLE erased; DROP TABLE sweeps; DROP TABLE passed; ALTER TABLE talks DROP COLUMN dated;
            ALTER TABLE talks DROP COLUMN dated_at; ALTER TABLE talks DROP COLUMN dated_heard;
            ALTER TABLE talks DROP COLUMN erased; ALTER TABLE talks DROP COLUMN erased_at;
            ALTER TABLE talks DROP COLUMN erased_heard; ALTER TABLE people DROP COLUMN page_seen_at;
        DROP TABLE decisions; ALTER TABLE users DROP COLUMN is_distinct; ALTER TABLE people DROP COLUMN host;
            ALTER TABLE people DROP COLUMN is_unattended; ALTER TABLE people DROP COLUMN typed_at;
            DROP TABLE retirements; ALTER TABLE talks DROP COLUMN public_name;
        DROP TABLE mail_recalls; ALTER TABLE talks DROP COLUMN moved; ALTER TABLE talks DROP COLUMN unreported_erasure;
        ALTER TABLE messages DROP COLUMN correspondent; ALTER TABLE outbox DROP COLUMN correspondent;
        ALTER TABLE outbox DROP COLUMN is_elsewhere;
        DROP TRIGGER offer_goes; DROP TRIGGER offer_moves; DROP TABLE files; DROP TABLE copies; DROP TABLE room;
        DROP TABLE deleted_files; DELETE FROM facts WHERE name = 'last_file';
        CREATE TABLE files (number INTEGER PRIMARY KEY, sender, kind, recipient, name, bytes, hash, state, path, modified);
        DROP TABLE choices; DROP TABLE parcels; PRAGMA user_version = 14;";
    Connection::open(scratch.file()).unwrap().execute_batch(older).unwrap();
    let database = scratch.open(PLENTY);
    let times = Vec::from_iter(database.listed(chat()).unwrap().iter().map(|it| (it.id.count, it.sort_time)));
    assert_eq!(times, [(1, 100), (2, 101), (3, 300)]);
    let entry = database.restored().unwrap().rosters[&name("g")][&secret(1).key()];
    assert_eq!((entry.name, entry.floor), (name("bob"), Some(101)), "the first message is unproven");
}

#[test]
fn whatever_decodes_as_a_note_or_an_answer_survives_another_round() {
    let ids = || (1..=3).map(|count| id(1, 0, count)).collect::<Vec<MessageId>>();
    let query = Query::Messages { ids: ids().into_iter().collect(), bytes: 999, wish: Wish::Copies };
    let answer = serve(&mut store(PLENTY, 1..=3), 0, query.clone());
    let note = SyncNote::Ask(1, Scope::Private, query);
    assert_eq!(Answer::decode(&answer.encode()).as_ref(), Some(&answer));
    assert_eq!(SyncNote::decode(&note.encode()).as_ref(), Some(&note));
    let (mut rng, all) = (Rng::from_seed(1), [answer.encode(), note.encode()]);
    for round in 0..2_000 {
        let mut bytes = all[round % 2].to_vec();
        let at = rng.below(bytes.len() as u64) as usize;
        bytes[at] = rng.bits() as u8;
        assert!(Answer::decode(&bytes).is_none_or(|it| Answer::decode(&it.encode()) == Some(it)));
        assert!(SyncNote::decode(&bytes).is_none_or(|it| SyncNote::decode(&it.encode()) == Some(it)));
    }
}

/// Returns the record of an amendment of the first message, in its author's name.
fn amendment(count: u64, change: Change, proven: bool) -> JournalRecord {
    let extra = Extra::Amendment(Amendment { target: id(1, 0, 1), version: count, change, file: None });
    let message = StoredMessage::direct(id(1, 0, count), name("bob"), group_codec::encode_extra(&extra));
    let origin = Origin::Synced { is_fresh: false };
    sample::accepted(chat(), origin, StoredMessage { proven, ..message }, Times::default())
}

fn first_text(database: &mut Database) -> String {
    history(database, chat(), 10)[0].text.safe().into_owned()
}

#[test]
fn an_unproven_edit_takes_effect_when_its_proof_arrives() {
    let mut database = store(PLENTY, [1]);
    write(&mut database, [amendment(2, Change::Edit("better".into()), false)]);
    assert_eq!(first_text(&mut database), "1");
    assert_eq!(compare(&mut database, Theirs::Proofs).wanted, [id(1, 0, 2)]);

    write(&mut database, [amendment(2, Change::Edit("better".into()), true)]);
    assert_eq!(first_text(&mut database), "better");
}

#[test]
fn a_withdrawal_or_a_later_edit_erases_an_edit_that_waits_for_its_proof() {
    for (change, shown) in [(Change::Unsend, "(deleted)"), (Change::Edit("last".into()), "last")] {
        let mut database = store(PLENTY, [1]);
        let edit = |proven| amendment(2, Change::Edit("regretted".into()), proven);
        write(&mut database, [edit(false), amendment(3, change, true)]);
        assert_eq!(compare(&mut database, Theirs::Proofs).wanted, []);

        write(&mut database, [edit(true)]);
        assert_eq!(first_text(&mut database), shown);
        assert!(!String::from_utf8_lossy(&database.image().unwrap()).contains("regretted"));
    }
}
