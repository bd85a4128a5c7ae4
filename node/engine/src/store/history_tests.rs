//! Tests of the stored history: its order, its search, its export and its limit.

use std::fs;
use std::sync::atomic::AtomicBool;

use decury_model::records::journal_record::{ExportRequest, Exported, SearchQuery};
use decury_model::session::sample;
use decury_model::{Chat, JournalRecord, StoreReply, StoreTask, fold};

use super::database::Database;
use super::tests::{PLENTY, StoreDir, answer, delivered, history, id, name, secret, write};

/// Returns the texts that a search finds.
fn found(messages: &[(u64, &str, &str)], word: &str, last: usize) -> Vec<String> {
    let scratch = StoreDir::new();
    let mut database = scratch.open(PLENTY);
    for (count, &(at, group, text)) in (1..).zip(messages) {
        let record = delivered(group, id(1, 0, count), text);
        database.write([(at, StoreTask::Append(record))].iter()).unwrap();
    }
    let query = SearchQuery { chat: None, hidden: Vec::new(), words: vec![fold(word)], last };
    let StoreReply::Found(Ok(found)) = answer(&mut database, &(0, StoreTask::Search(query))) else {
        panic!()
    };
    found.messages.iter().map(|found| found.message.text.safe().into_owned()).collect()
}

#[test]
fn a_search_ignores_case_accents_and_normal_forms() {
    let messages = [(1, "a", "Café"), (2, "a", "cafe\u{301}"), (3, "a", "coffee"), (4, "a", "CAFE")];
    for word in ["cafe", "CAFÉ"] {
        assert_eq!(found(&messages, word, 9), ["Café", "cafe\u{301}", "CAFE"]);
    }
}

#[test]
fn a_search_keeps_the_order_of_each_conversation_whatever_the_clock_said() {
    let messages = [(900, "a", "x1"), (20, "a", "x2"), (20, "a", "x3"), (25, "b", "x4"), (30, "a", "x5")];
    assert_eq!(found(&messages, "x", 9), ["x1", "x2", "x3", "x4", "x5"]);
    assert_eq!(found(&messages, "x", 2), ["x4", "x5"]);
}

#[test]
fn the_last_sender_stays_the_last_when_the_clock_is_set_back() {
    let scratch = StoreDir::new();
    for (at, node) in [(900, 1), (20, 2), (10, 3)] {
        let record = sample::received(name("bob"), id(node, 0, 1), "psst".into());
        scratch.open(PLENTY).write([(at, StoreTask::Append(record))].iter()).unwrap();
    }
    let senders = scratch.open(PLENTY).restored().unwrap().last_private;
    assert!(senders.iter().map(|(_, id)| id.sender.incarnation.0).eq(1..=3));
}

#[test]
fn an_export_has_all_stored_messages_and_counts_the_dropped_ones() {
    let scratch = StoreDir::new();
    let (mut database, text) = (scratch.open(200 * (64 + 60_001 + 11)), "x".repeat(60_000));
    write(&mut database, (1..=203).map(|count| delivered("a", id(1, 0, count), &text)));
    write(&mut database, [delivered("b", id(1, 1, 1), "elsewhere")]);
    let export = |group: &str, is_closing: bool| {
        let request = ExportRequest {
            screen_names: Box::default(),
            chat: Chat::Group(name(group)),
            format: decury_model::records::journal_record::ExportFormat::Shiviz,
            names: [].into(),
            hidden: Vec::new(),
            path: scratch.0.join(group),
        };
        let reply = database.export(&request, &AtomicBool::new(is_closing)).unwrap();
        (reply, fs::read_to_string(request.path).ok().map(|log| log.lines().count()))
    };
    assert!(matches!(export("a", true), (StoreReply::Exported(Err(_)), None)));
    let wrote = |count, missing| StoreReply::Exported(Ok(Exported { count, missing }));
    assert_eq!(export("a", false), (wrote(200, 3), Some(402)));
    assert_eq!(export("b", false), (wrote(1, 0), Some(4)));
    assert_eq!(export("c", false), (wrote(0, 0), Some(2)));
}

#[test]
fn a_lower_limit_deletes_nothing_before_the_user_is_warned_of_it() {
    let scratch = StoreDir::new();
    write(&mut scratch.open(PLENTY), (1..=9).map(|count| delivered("a", id(1, 0, count), "hello")));
    let run = |limit, count| {
        let (mut database, restored) =
            Database::open(&scratch.file(), name("ann"), limit, &secret(7)).unwrap();
        let warning = restored.excess.map(|_| JournalRecord::LimitAnnounced { limit });
        write(&mut database, warning.into_iter().chain([delivered("a", id(1, 0, count), "hello")]));
        (
            restored.excess.map(|excess| excess.is_applied),
            history(&mut database, Chat::Group(name("a")), 99).len(),
        )
    };
    assert_eq!(run(200, 10), (Some(false), 10));
    assert_eq!(run(PLENTY, 11), (None, 11));
    assert_eq!(run(200, 12), (Some(false), 12), "the first warning has been heeded");
    assert_eq!(run(100, 13), (Some(false), 13), "that warning was about another limit");
    assert_eq!(run(100, 14), (Some(true), 1));
    assert_eq!(run(100, 15), (None, 1));
}
