//! A search finds what its plain definition finds, and copes with changes between its slices.

use std::cmp::Reverse;

use bytes::Bytes;
use decury::base::id::{MessageId, UserName};
use decury::base::rng::Rng;
use decury::endpoint::StoredMessage;
use decury_model::messages::times::Times;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;
use decury_model::records::journal_record::{FoundMessage, HistoryEntry, Matches, SearchQuery};
use decury_model::session::sample;
use decury_model::{
    Amendment, Change, Chat, FileHash, FileNote, FileOffer, JournalRecord, Origin, StoreTask, fold,
};
use rusqlite::Connection;

use super::database::Database;
use super::reading::Talk;
use super::search::{SLICE_COST, Search};
use super::tests::{PLENTY, delivered, id, name, secret, write};

const WORDS: &[&str] = &[
    "Train",
    "rain",
    "Café",
    "cafe\u{301}",
    "Straße",
    "火车",
    "שָׁלוֹם",
    "ЕЩЁ",
    "한",
    "하",
    "ｶﾞ",
    "カ",
    "❤️",
    "a\nb",
    "a\rb",
    "\u{202e}",
    "\u{fffd}",
    "file:",
    "withdrawn",
    "reaction",
    "newer",
];

fn empty() -> Database {
    Database::in_memory(name("ann"), PLENTY, &secret(7)).unwrap().0
}

pub(super) fn search_for(words: &str) -> SearchQuery {
    let words = fold(words).split_whitespace().map(str::to_owned).collect();
    SearchQuery { chat: None, words, last: 50, hidden: Vec::new() }
}

/// Returns a database in which a search reads three needles first, and then several slices of hay.
pub(super) fn haystack() -> Database {
    let mut database = empty();
    let hay = "h".repeat(SLICE_COST / 10);
    write(&mut database, (1..=45).map(|count| delivered("a", id(1, 0, count), &hay)));
    write(&mut database, (1..=3).map(|count| delivered("b", id(1, 1, count), "needle")));
    database
}

/// Returns the record that changes one of those needles.
pub(super) fn amended(needle: u64, change: Change) -> JournalRecord {
    let extra = Extra::Amendment(Amendment { target: id(1, 1, needle), version: 1, change, file: None });
    let message = StoredMessage::direct(id(2, 0, needle), name("bob"), group_codec::encode_extra(&extra));
    sample::accepted(Chat::Group(name("b")), Origin::CaughtUp, message, Times::default())
}

/// Searches by decoding and folding every line.
fn by_definition(db: &Connection, query: &SearchQuery) -> Matches {
    let has_all_words = |line: &HistoryEntry| {
        let folded = fold(&line.text.safe());
        !line.text.is_withdrawn() && query.words.iter().all(|word| folded.contains(word.as_str()))
    };
    let mut found = Vec::new();
    for talk in Talk::all(db).unwrap().into_iter().rev() {
        let mut at = u64::MAX;
        for mut message in talk.latest(query.last + 1, &query.hidden, has_all_words).unwrap() {
            at = at.min(message.at);
            talk.add_quote(&mut message, &query.hidden).unwrap();
            let excerpt = decury_model::timeline::excerpt(&message.text, &query.words);
            found.push((at, FoundMessage { chat: talk.chat, message, excerpt }));
        }
    }
    found.sort_by_key(|(at, _)| Reverse(*at));
    let has_more = found.len() > query.last;
    Matches { messages: found.into_iter().take(query.last).rev().map(|(_, found)| found).collect(), has_more }
}

fn random_words(rng: &mut Rng, most: u64) -> String {
    Vec::from_iter((0..=rng.below(most)).map(|_| WORDS[rng.below(WORDS.len() as u64) as usize])).join(" ")
}

fn random_payload(rng: &mut Rng, chat: Chat, target: MessageId) -> Bytes {
    let is_group = chat.group().is_some();
    let text = |bytes: Bytes| if is_group { group_codec::encode(&bytes) } else { bytes };
    let extra = |extra: Extra| if is_group { group_codec::encode_extra(&extra) } else { extra.encode() };
    let version = rng.below(9);
    let amend = |change| extra(Extra::Amendment(Amendment { target, version, change, file: None }));
    let words = random_words(rng, 5);
    let offer = FileOffer { name: "train.jpg".to_owned(), bytes: 9, hash: FileHash([b'a'; 32]) };
    let note = FileNote { caption: words.clone(), ..FileNote::default() };
    match rng.below(14) {
        0 | 1 => amend(Change::Edit(words.into())),
        2 => amend(Change::Unsend),
        3 => amend(Change::React(Some(name("👍")))),
        4 if is_group => group_codec::encode_reply(target, words.as_bytes()),
        4 | 5 => extra(Extra::Reply(target, words.into())),
        6 if is_group => group_codec::encode_offer(&offer, &note),
        6 | 7 => text(offer.encode(&note)),
        // This may be invalid UTF-8, and the next is of an unknown kind in a group.
        8 => text(Bytes::from(words).slice(1..)),
        9 => words.into(),
        _ => text(words.into()),
    }
}

#[test]
fn a_search_finds_the_same_as_decoding_and_folding_every_line() {
    let (mut hits, rounds) = (0, decury_test_support::rounds(20));
    for seed in 0..rounds {
        let mut rng = Rng::from_seed(seed);
        let mut database = empty();
        for chat in [Chat::Group(name("a")), Chat::Group(name("b")), Chat::User(name("bob"))] {
            for count in 1..=40 {
                let target = id(1, 0, 1 + rng.below(40));
                let from = name(if rng.chance(1, 4) { "eve" } else { "bob" });
                let message =
                    StoredMessage::direct(id(1, 0, count), from, random_payload(&mut rng, chat, target));
                let times = Times { written: Some(rng.below(50)), sort_time: Some(rng.below(50)) };
                let record = sample::accepted(chat, Origin::CaughtUp, message, times);
                database.run(&[(rng.below(50), StoreTask::Append(record))]).unwrap();
            }
        }
        let db = &database.connection;
        for _ in 0..20 {
            let mut query = search_for(&random_words(&mut rng, 2));
            query.last = 1 + rng.below(20) as usize;
            query.hidden.extend(rng.chance(1, 2).then(|| name::<UserName>("eve")));
            let found = Search::start(db, query.clone()).unwrap().finish(db).unwrap();
            assert_eq!(found, by_definition(db, &query), "seed {seed}, {query:?}");
            hits += found.messages.len();
        }
    }
    assert!(hits as u64 > 50 * rounds, "only {hits} hits were compared");
}

#[test]
#[ignore = "slow: .ci/run"]
fn no_message_is_lost_or_repeated_between_slices() {
    let db = &haystack().connection;
    let found = Search::start(db, search_for("h")).unwrap().finish(db).unwrap();
    assert!(found.messages.iter().map(|found| found.message.id.count).eq(1..=45));
}

#[test]
fn a_search_leaves_out_what_is_deleted_edited_away_or_added_meanwhile() {
    let mut database = haystack();
    let mut search = Search::start(&database.connection, search_for("needle")).unwrap();
    write(&mut database, [delivered("b", id(1, 1, 4), "a later needle")]);
    assert_eq!(search.advance(&database.connection).unwrap(), None);
    write(&mut database, [amended(1, Change::Unsend), amended(2, Change::Edit("pin".into()))]);
    let found = search.finish(&database.connection).unwrap();
    assert_eq!(Vec::from_iter(found.messages.iter().map(|found| found.message.id)), [id(1, 1, 3)]);
}
