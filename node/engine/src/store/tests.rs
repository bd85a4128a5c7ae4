//! Tests of the file: records survive every end of the program, and damage is reported.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use crossbeam_channel::bounded;
use decury::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId};
use decury::base::rng::Rng;
use decury::endpoint::{Former, StoredMessage};
use decury::identity::{Author, GroupKey, MessageHash, UserSecret};
use decury::order::Order;
use decury_model::Origin;
use decury_model::groups::conversation::{Conversation, GroupIdentity};
use decury_model::groups::group_facts::StoredFacts;
use decury_model::groups::roster::RosterEntry;
use decury_model::messages::times::Times;
use decury_model::payload::group_codec;
use decury_model::people::person::KnownUser;
use decury_model::people::visit::{HostTag, Visit};
use decury_model::records::journal_record::{
    HistoryEntry, HistoryQuery, KNOWN_PEERS_MAX, PeerAddress, SENDERS_MAX, StoredGroup, UNSHOWN_MAX,
    UnsentLine, UnshownMessages,
};
use decury_model::records::private::UnconfirmedMessage;
use decury_model::session::sample;
use decury_model::{Chat, HistoryPart, JournalRecord, Restored, StoreReply, StoreTask, Ticket};
use decury_test_support::ScratchDir;
use decury_tracker::protocol::tracker_key::TrackerKey;

use super::Store;
use super::database::Database;

pub(super) const PLENTY: u64 = 64 << 20;

/// Returns the state for a user's first session.
fn nothing_restored(user: UserSecret) -> Restored {
    Restored {
        used_at: BTreeMap::new(),
        absences: BTreeMap::new(),
        former_floors: BTreeMap::new(),
        lost: Vec::new(),
        mail_recalls: BTreeMap::new(),
        recent: BTreeMap::new(),
        unreported_erasures: Vec::new(),
        user,
        with_gaps: Default::default(),
        conversations: Default::default(),
        retirements: Vec::new(),
        recantations: Vec::new(),
        trackers: Vec::new(),
        known_users: Vec::new(),
        replacements: Default::default(),
        namesakes: Vec::new(),
        discarded: None,
        groups: Vec::new(),
        current: None,
        known_peers: Vec::new(),
        port: None,
        adopted: None,
        adopted_for: BTreeMap::new(),
        tracker_tokens: BTreeMap::new(),
        pending: BTreeMap::new(),
        pending_trackers: BTreeMap::new(),
        former: BTreeMap::new(),
        unsent: Vec::new(),
        senders: BTreeMap::new(),
        outbox: Vec::new(),
        last_private: Vec::new(),
        unshown: Vec::new(),
        read: BTreeMap::new(),
        files: Vec::new(),
        unsent_files: Vec::new(),
        removed: Default::default(),
        last_file: 0,
        awaits_own_files: false,
        has_other_computer: false,
        backlogs: BTreeMap::new(),
        people: Vec::new(),
        facts: BTreeMap::new(),
        times: BTreeMap::new(),
        erasures: Default::default(),
        highest: BTreeMap::new(),
        rosters: BTreeMap::new(),
        choices: Vec::new(),
        parcels: Vec::new(),
        excess: None,
        history_limit: u64::MAX,
        unanswered: Default::default(),
        only_here: Vec::new(),
    }
}

impl Database {
    /// Keeps the file from growing, as a full disk does, or lets it grow again.
    pub(super) fn set_full(&self, is_full: bool) {
        // A limit below the present size stands for that size.
        let pages = if is_full { 1 } else { i32::MAX };
        self.connection.pragma_update_and_check(None, "max_page_count", pages, |_| Ok(())).unwrap();
    }
}

/// A directory with the file of one test.
pub(super) struct StoreDir(pub(super) ScratchDir);

impl StoreDir {
    pub(super) fn new() -> StoreDir {
        StoreDir(ScratchDir::new())
    }

    pub(super) fn file(&self) -> PathBuf {
        self.0.join("node.db")
    }

    pub(super) fn open(&self, history: u64) -> Database {
        Database::open(&self.file(), name("ann"), history, &secret(7)).unwrap().0
    }

    pub(super) fn error(&self) -> String {
        Database::open(&self.file(), name("ann"), PLENTY, &secret(8)).unwrap_err().to_string()
    }
}

pub(super) fn secret(n: u8) -> UserSecret {
    UserSecret::from_bytes(&[n; 32])
}

pub(super) fn name<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

pub(super) fn id(node: u64, join: u32, count: u64) -> MessageId {
    MessageId { sender: MemberId { incarnation: Incarnation(node), join }, count }
}

pub(super) fn delivered(group: &str, id: MessageId, text: &str) -> JournalRecord {
    sample::accepted(
        Chat::Group(name(group)),
        Origin::Live(Default::default()),
        entry(id, text),
        Times::default(),
    )
}

fn entry(id: MessageId, text: &str) -> StoredMessage {
    let direct = StoredMessage::direct(id, name("bob"), group_codec::encode(text.as_bytes()));
    let author = Author { group: GroupId(1), member: id.sender, name: name("bob") };
    let proof = MessageHash::new(&author, id.count).sign(&secret(1));
    StoredMessage { clock: name("ann:1 bob:2"), proven: text != "two", proof: Some(proof.into()), ..direct }
}

/// Creates the history of a group that this node returns to.
fn former(
    group: &str,
    order: Order,
    known: &[(MemberId, u64)],
    messages: Vec<StoredMessage>,
) -> (GroupName, Former) {
    let (name, known) = (name(group), known.iter().copied().collect());
    let is_complete = group != "gone";
    (name, Former { group: GroupId::of(name, order), is_complete, known, messages })
}

fn unshown(
    chat: Chat,
    at: u64,
    StoredMessage { id, from, clock, payload, proven, .. }: StoredMessage,
) -> UnshownMessages {
    let text = decury_model::payload::text(chat, &payload);
    let message = HistoryEntry { id, from, at, caught_up: false, clock, proven, text };
    UnshownMessages { chat, messages: vec![(message, Origin::CaughtUp)] }
}

fn joined(group: &str, order: Order) -> JournalRecord {
    JournalRecord::Joined { group: name(group), order, key: None }
}

fn peer_seen(user: &str, address: &str) -> JournalRecord {
    JournalRecord::PeerSeen(PeerAddress { user: name(user), address: name(address) })
}

pub(super) fn write(database: &mut Database, records: impl IntoIterator<Item = JournalRecord>) {
    let tasks: Vec<_> = (1..).zip(records).map(|(at, record)| (at, StoreTask::Append(record))).collect();
    database.write(tasks.iter()).unwrap();
}

pub(super) fn history(database: &mut Database, chat: Chat, last: usize) -> Vec<HistoryEntry> {
    let task = (
        0,
        StoreTask::Query(HistoryQuery {
            hidden: Vec::new(),
            chats: vec![chat],
            last,
            part: HistoryPart::Latest,
        }),
    );
    let StoreReply::History(answer) = answer(database, &task) else { panic!() };
    answer.unwrap().map(|(_, messages)| messages).unwrap_or_default()
}

/// Returns the answer to a request.
pub(super) fn answer(database: &mut Database, task: &(u64, StoreTask)) -> StoreReply {
    database.write(std::iter::once(task)).unwrap().pop().unwrap()
}

pub(super) fn texts(messages: &[HistoryEntry]) -> Vec<String> {
    messages.iter().map(|past| past.text.safe().into_owned()).collect()
}

#[test]
fn a_new_store_has_a_key_which_stays() {
    let scratch = StoreDir::new();
    assert_eq!(scratch.open(PLENTY).restored().unwrap(), nothing_restored(secret(7)));
    let (_, again) = Database::open(&scratch.file(), name("ann"), PLENTY, &secret(8)).unwrap();
    assert_eq!(again.user, secret(7));
}

#[test]
fn the_key_of_a_secret_group_comes_back_and_its_messages_are_not_for_an_open_one() {
    let scratch = StoreDir::new();
    let key = GroupKey::from_bytes([9; 32]);
    let secret = JournalRecord::Joined { group: name("a"), order: Order::Total, key: Some(key) };
    write(&mut scratch.open(PLENTY), [secret, delivered("a", id(9, 0, 1), "psst")]);
    let restored = scratch.open(PLENTY).restored().unwrap();
    assert_eq!(restored.groups, [StoredGroup { group: name("a"), order: Order::Total, key: Some(key) }]);
    let former = &restored.former[&name::<GroupName>("a")];
    assert_eq!((former.group, former.messages.len()), (key.group(Order::Total), 1));
    write(&mut scratch.open(PLENTY), [joined("a", Order::Total)]);
    let former = &scratch.open(PLENTY).restored().unwrap().former[&name::<GroupName>("a")];
    assert_eq!((former.group, former.messages.len()), (GroupId::of(name("a"), Order::Total), 0));
}

#[test]
fn all_that_was_kept_comes_back() {
    let scratch = StoreDir::new();
    let text = || "psst".to_owned().into();
    write(
        &mut scratch.open(PLENTY),
        [
            joined("b", Order::Fifo),
            joined("a", Order::Total),
            joined("gone", Order::Fifo),
            JournalRecord::Current { group: Some(name("gone")) },
            joined("b", Order::Fifo),
            delivered("a", id(u64::MAX, 1, 5), "one"),
            delivered("a", id(u64::MAX, 1, 6), "two"),
            delivered("a", id(9, 0, 1), "three"),
            delivered("gone", id(9, 1, 1), "four"),
            JournalRecord::Shown { chat: Chat::Group(name("a")), id: id(u64::MAX, 1, 6) },
            JournalRecord::Read { chat: Chat::Group(name("a")), id: id(u64::MAX, 1, 6) },
            JournalRecord::Left { group: name("gone") },
            JournalRecord::Current { group: Some(name("a")) },
            sample::sent(name("bob"), id(7, 3, 1), text()),
            sample::sent(name("cid"), id(7, 4, 1), text()),
            JournalRecord::Settled { id: id(7, 3, 1) },
            sample::received(name("bob"), id(9, 2, 3), text()),
            peer_seen("bob", "192.0.2.1:7401"),
            peer_seen("cid", "[2001:db8::1]:7"),
            JournalRecord::Bound { port: 1 },
            peer_seen("bob", "192.0.2.2:40715"),
            JournalRecord::Bound { port: 65_535 },
        ],
    );
    let mut database = scratch.open(PLENTY);
    let place = |group, order| StoredGroup { group: name(group), order, key: None };
    let all = [(id(u64::MAX, 1, 5), "one"), (id(u64::MAX, 1, 6), "two"), (id(9, 0, 1), "three")];
    let delivered = all.into_iter().map(|(id, text)| entry(id, text)).collect();
    let member = |node, join| MemberId { incarnation: Incarnation(node), join };
    let restored = database.restored().unwrap();
    let open = |name| Conversation { identity: GroupIdentity::new(name, None), predecessor: None };
    let private = StoredMessage::direct(id(9, 2, 3), name("bob"), text());
    let expected = Restored {
        groups: vec![place("b", Order::Fifo), place("a", Order::Total)],
        conversations: [name("a"), name("b"), name("gone")].map(|group| (group, open(group))).into(),
        current: Some(name("a")),
        known_peers: vec![
            PeerAddress { user: name("bob"), address: name("192.0.2.2:40715") },
            PeerAddress { user: name("cid"), address: name("[2001:db8::1]:7") },
        ],
        port: Some(65_535),
        senders: BTreeMap::from([
            (name("a"), vec![member(u64::MAX, 1), member(9, 0)]),
            (name("gone"), vec![member(9, 1)]),
        ]),
        former: BTreeMap::from([
            former("a", Order::Total, &[(member(u64::MAX, 1), 6), (member(9, 0), 1)], delivered),
            former("b", Order::Fifo, &[], Vec::new()),
            former("gone", Order::Fifo, &[(member(9, 1), 1)], Vec::new()),
        ]),
        outbox: vec![UnconfirmedMessage {
            to: name("cid"),
            key: None,
            id: id(7, 4, 1),
            text: text(),
            is_elsewhere: false,
        }],
        last_private: vec![(name("bob"), id(9, 2, 3))],
        unanswered: [(name("bob"), 2 * (64 + text().len() as u64))].into(),
        read: BTreeMap::from([(Chat::Group(name("a")), id(u64::MAX, 1, 6))]),
        unshown: vec![
            unshown(Chat::Group(name("a")), 8, entry(id(9, 0, 1), "three")),
            unshown(Chat::Group(name("gone")), 9, entry(id(9, 1, 1), "four")),
            unshown(Chat::User(name("bob")), 17, private),
        ],
        times: (6..)
            .zip(all)
            .map(|(at, (id, _))| (id, Times { written: None, sort_time: Some(at) }))
            .collect(),
        recent: BTreeMap::from([
            (Chat::Group(name("a")), (6..).zip(all).take(3).map(|(at, (id, _))| (at, id)).collect()),
            (Chat::Group(name("b")), Vec::new()),
        ]),
        highest: [("#a", 8), ("#b", 0), ("#gone", 9), ("@bob", 17), ("@cid", 15)]
            .map(|(chat, time)| (chat.to_owned().try_into().unwrap(), time))
            .into(),
        ..nothing_restored(secret(7))
    };
    assert_eq!(restored, expected);
    let group = |group| Chat::Group(name(group));
    assert_eq!(texts(&history(&mut database, group("a"), 2)), ["two", "three"]);
    assert_eq!(texts(&history(&mut database, group("gone"), 20)), ["four"]);
    assert_eq!(history(&mut database, group("other"), 20), []);
    let private = history(&mut database, Chat::User(name("bob")), 20);
    let authors: Vec<_> = private.iter().map(|past| (past.from.as_str(), past.at)).collect();
    assert_eq!(authors, [("ann", 14), ("bob", 17)]);
}

#[test]
fn the_keys_of_trackers_and_users_come_back() {
    let scratch = StoreDir::new();
    let met = |key| JournalRecord::TrackerMet { tracker: name("10.0.0.1:7400"), key };
    let bob = KnownUser {
        user: name("bob"),
        key: secret(9).key(),
        is_verified: true,
        is_distinct: true,
        verified_under: Some(secret(8).key()),
    };
    let records = [
        met(TrackerKey([4; 32])),
        met(TrackerKey([5; 32])),
        JournalRecord::UserKeyKnown(KnownUser { is_verified: false, ..bob }),
        JournalRecord::UserKeyKnown(bob),
    ];
    write(&mut scratch.open(PLENTY), records);
    let restored = scratch.open(PLENTY).restored().unwrap();
    assert_eq!(restored.trackers, [(name("10.0.0.1:7400"), TrackerKey([5; 32]))]);
    assert_eq!(restored.known_users, [bob]);
}

#[test]
fn the_last_backlog_of_each_absent_member_lasts_as_long_as_the_group() {
    let scratch = StoreDir::new();
    let backlog = |group, user, first| JournalRecord::Backlog { group: name(group), user: name(user), first };
    let (first, second) = (Some(id(9, 1, 4)), id(9, 1, 5));
    let records = [backlog("a", "ann", first), backlog("a", "bob", first), backlog("b", "bob", first)];
    write(&mut scratch.open(PLENTY), records);
    write(&mut scratch.open(PLENTY), (4..=6).map(|count| delivered("a", id(9, 1, count), "x")));
    let left = JournalRecord::Left { group: name("b") };
    write(&mut scratch.open(PLENTY), [backlog("a", "ann", None), backlog("a", "bob", Some(second)), left]);
    let restored = scratch.open(PLENTY).restored().unwrap();
    assert_eq!(
        restored.backlogs,
        [((name("a"), name("bob")), vec![(second, None), (id(9, 1, 6), None)])].into()
    );
}

#[test]
fn subscriptions_last_as_long_as_the_group() {
    let scratch = StoreDir::new();
    let entry = RosterEntry { ticket: Some(Ticket([4; 32])), ..RosterEntry::new(name("bob"), 7) };
    let record =
        |group, user, entry| JournalRecord::Roster { group: name(group), key: secret(user).key(), entry };
    let some = Some(entry);
    write(&mut scratch.open(PLENTY), [record("a", 8, some), record("a", 9, some), record("b", 9, some)]);
    write(&mut scratch.open(PLENTY), [record("a", 8, None), JournalRecord::Left { group: name("b") }]);
    let expected = [(name("a"), [(secret(9).key(), entry)].into())];
    assert_eq!(scratch.open(PLENTY).restored().unwrap().rosters, expected.into());
}

#[test]
fn the_latest_senders_are_remembered_whatever_their_names() {
    let scratch = StoreDir::new();
    let received = |from, run| sample::received(name(from), id(run, 0, 1), "psst".to_owned().into());
    let others = (2..=SENDERS_MAX as u64).map(|run| received("bob", run));
    write(
        &mut scratch.open(PLENTY),
        [received("zoe", 1)].into_iter().chain(others).chain([received("ann", 1)]),
    );
    let restored = scratch.open(PLENTY).restored().unwrap().last_private;
    assert_eq!(restored.len(), SENDERS_MAX);
    assert_eq!(restored.first(), Some(&(name("bob"), id(2, 0, 1))));
    assert_eq!(restored.last(), Some(&(name("ann"), id(1, 0, 1))));
}

#[test]
fn a_message_is_kept_once_also_when_its_group_s_name_has_got_to_another_one() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(PLENTY);
    write(
        &mut database,
        [joined("a", Order::Total), delivered("a", id(1, 0, 1), "one"), delivered("a", id(1, 0, 1), "again")],
    );
    write(&mut database, [delivered("a", id(1, 0, 1), "again"), delivered("b", id(1, 0, 1), "elsewhere")]);
    assert_eq!(texts(&history(&mut database, Chat::Group(name("a")), 9)), ["one"]);
    assert_eq!(texts(&history(&mut database, Chat::Group(name("b")), 9)), ["elsewhere"]);
    write(&mut database, [delivered("a", id(2, 0, 1), "two"), joined("a", Order::Safe)]);
    write(&mut database, [delivered("a", id(3, 0, 1), "three"), joined("a", Order::Safe)]);
    let former = &database.restored().unwrap().former[&name("a")];
    assert_eq!(former.known.len(), 3, "{former:?}");
    let recent: Vec<MessageId> = former.messages.iter().map(|entry| entry.id).collect();
    assert_eq!(recent, [id(3, 0, 1)], "what was said in the group of the other order is told to others");
    assert_eq!(texts(&history(&mut database, Chat::Group(name("a")), 9)), ["one", "two", "three"]);
}

#[test]
fn a_limited_number_of_messages_is_shown_again_and_the_last_ones_always_are() {
    let scratch = StoreDir::new();
    let last = 1 + UNSHOWN_MAX as u64;
    for (more, first) in [(0, 1), (10, 11)] {
        let records = (1..=last + more).map(|count| delivered("a", id(1, 0, count), "x"));
        write(&mut scratch.open(PLENTY), records);
        let unshown = scratch.open(PLENTY).restored().unwrap().unshown;
        assert_eq!(unshown[0].messages.len() as u64, last);
        assert_eq!(unshown[0].messages[0].0.id.count, first);
    }
    let chat = Chat::Group(name("a"));
    let shown = [last + 10, 5, last + 99].map(|count| JournalRecord::Shown { chat, id: id(1, 0, count) });
    write(&mut scratch.open(PLENTY), shown);
    assert_eq!(scratch.open(PLENTY).restored().unwrap().unshown, []);
}

#[test]
fn the_oldest_messages_of_a_group_go_when_there_are_too_many() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(10 * (64 + 101 + 11));
    let text = "x".repeat(100);
    write(&mut database, [joined("a", Order::Total), delivered("b", id(9, 9, 9), "stays")]);
    for count in 1..=100 {
        write(&mut database, [delivered("a", id(1, 0, count), &text)]);
    }
    write(&mut database, (101..=200).map(|count| delivered("a", id(1, 0, count), &text)));
    let counts = |database: &mut Database| -> Vec<u64> {
        history(database, Chat::Group(name("a")), 1000).iter().map(|past| past.id.count).collect()
    };
    assert_eq!(counts(&mut database), (191..=200).collect::<Vec<_>>());
    assert_eq!(texts(&history(&mut database, Chat::Group(name("b")), 9)), ["stays"]);
    drop(database);
    write(&mut scratch.open(0), [JournalRecord::LimitAnnounced { limit: 0 }]);
    let mut database = scratch.open(0);
    write(&mut database, [delivered("a", id(1, 0, 201), "last")]);
    assert_eq!(counts(&mut database), [0; 0]);
    let former = database.restored().unwrap().former;
    assert_eq!(former[&name("a")].known.values().collect::<Vec<_>>(), [&201]);
}

#[test]
fn a_request_does_not_see_what_the_records_in_its_batch_push_out() {
    let mut database = Database::in_memory(name("ann"), 200, &secret(7)).unwrap().0;
    let (chats, text) = (vec![Chat::Group(name("a"))], "x".repeat(100));
    let query = HistoryQuery { chats, last: 9, part: HistoryPart::Latest, hidden: Vec::new() };
    let [one, two] = [1, 2].map(|count| StoreTask::Append(delivered("a", id(1, 0, count), &text)));
    let replies = database.run(&[(0, one), (0, two), (0, StoreTask::Query(query))]).unwrap();
    let Some(StoreReply::History(Ok(Some((_, messages))))) = replies.last() else { panic!("{replies:?}") };
    assert_eq!(Vec::from_iter(messages.iter().map(|past| past.id.count)), [2]);
}

#[test]
fn a_changed_bit_in_the_key_is_noticed() {
    let scratch = StoreDir::new();
    drop(scratch.open(PLENTY));
    let mut bytes = fs::read(scratch.file()).unwrap();
    let key = secret(7).to_bytes();
    let place = bytes.windows(32).position(|window| *window == key).unwrap();
    bytes[place] ^= 1;
    fs::write(scratch.file(), bytes).unwrap();
    assert!(scratch.error().contains("key has changed"), "{}", scratch.error());
}

#[test]
fn batches_and_restarts_make_no_difference() {
    let scratch = StoreDir::new();
    let mut rng = Rng::from_seed(5);
    let (mut memory, _) = Database::in_memory(name("ann"), PLENTY, &secret(7)).unwrap();
    for round in 0..40 {
        let mut file = scratch.open(PLENTY);
        let tasks: Vec<_> = (0..rng.below(20))
            .map(|at| (100 * round + at, StoreTask::Append(any_record(&mut rng))))
            .collect();
        file.run(&tasks).unwrap();
        for task in tasks {
            memory.run(&[task]).unwrap();
        }
        assert_eq!(file.restored().unwrap(), memory.restored().unwrap(), "round {round}");
        for chat in [Chat::Group(name("a")), Chat::Group(name("b")), Chat::User(name("bob"))] {
            let all = history(&mut memory, chat, 999);
            assert_eq!(history(&mut file, chat, 999), all, "round {round}");
            let (before, [middle, after @ ..]) = all.split_at(all.len() / 2) else { continue };
            let last = 1 + rng.below(9) as usize;
            for (part, expected) in [
                (HistoryPart::Before(middle.id), &before[before.len().saturating_sub(last)..]),
                (HistoryPart::After(middle.id), &after[..after.len().min(last)]),
            ] {
                let query = HistoryQuery { hidden: Vec::new(), chats: vec![chat], last, part };
                let expected = StoreReply::History(Ok(Some((chat, expected.to_vec()))));
                assert_eq!(answer(&mut file, &(0, StoreTask::Query(query))), expected, "round {round}");
            }
        }
    }
}

#[test]
fn the_last_peers_are_remembered_and_only_valid_addresses_are_read() {
    let scratch = StoreDir::new();
    write(&mut scratch.open(PLENTY), (0..100).map(|n| peer_seen(&format!("n{n}"), "192.0.2.1:7401")));
    let users: Vec<_> =
        scratch.open(PLENTY).restored().unwrap().known_peers.iter().map(|peer| peer.user).collect();
    assert_eq!(users, (100 - KNOWN_PEERS_MAX..100).rev().map(|n| name(&format!("n{n}"))).collect::<Vec<_>>());
    for sql in [
        "INSERT INTO met (name, address) VALUES ('x', 'nowhere')",
        "UPDATE met SET address = x'c0000201'",
        "INSERT INTO met (name, address) VALUES ('a b', '192.0.2.1:1')",
        "INSERT INTO facts VALUES ('port', 70000)",
        "INSERT INTO facts VALUES ('port', 'none')",
    ] {
        let scratch = StoreDir::new();
        write(&mut scratch.open(PLENTY), [peer_seen("bob", "192.0.2.1:7401")]);
        rusqlite::Connection::open(scratch.file()).unwrap().execute(sql, []).unwrap();
        assert!(scratch.error().contains("node.db is damaged"), "{sql}");
    }
}

fn any_record(rng: &mut Rng) -> JournalRecord {
    let group = if rng.chance(1, 2) { "a" } else { "b" };
    let message = id(1 + rng.below(3), 0, 1 + rng.below(40));
    let message_id = id(7, 9, 1 + rng.below(20));
    match rng.below(13) {
        12 => JournalRecord::Invited {
            group: name(group),
            addresses: rng.chance(1, 2).then(|| vec![name("[2001:db8::1]:7"); rng.below(3) as usize]),
            tracker: rng.chance(1, 2).then(|| name("192.0.2.7:7400")),
        },
        10 => JournalRecord::Shown { chat: Chat::Group(name(group)), id: message },
        11 => {
            JournalRecord::Shown { chat: Chat::User(name("bob")), id: id(1 + rng.below(2), 5, message.count) }
        }
        8 => peer_seen(&format!("friend{}", rng.below(40)), &format!("192.0.2.1:{}", rng.below(9))),
        9 => JournalRecord::Bound { port: 1 + rng.below(3) as u16 },
        0 if group == "a" && rng.chance(1, 2) => joined(group, Order::Safe),
        0 => joined(group, Order::Total),
        1 => JournalRecord::Left { group: name(group) },
        2 => JournalRecord::Current { group: rng.chance(1, 2).then(|| name(group)) },
        3 => sample::sent(name("cid"), id(8, 0, rng.bits() >> 1), "hello".into()),
        4 => JournalRecord::Settled { id: message_id },
        5 => sample::received(name("bob"), id(1 + rng.below(2), 5, 1 + rng.below(40)), "hi".into()),
        _ => delivered(group, message, "text"),
    }
}

#[test]
fn a_thread_that_has_ended_is_noticed() {
    let scratch = StoreDir::new();
    let opened = Store::open(
        Some(&scratch.file()),
        name("ann"),
        super::HistoryLimit::Enforced(PLENTY),
        &secret(7),
        || {},
    );
    let (mut store, _) = opened.unwrap();
    let (alive, ended) = bounded(0);
    store.ended = ended;
    assert!(!store.has_failed());
    drop(alive);
    assert!(store.has_failed());
}

#[test]
fn a_batch_that_does_not_fit_leaves_no_trace() {
    let scratch = StoreDir::new();
    let mut database = scratch.open(PLENTY);
    database.set_full(true);
    let long = "x".repeat(60_000);
    let tasks = [joined("lobby", Order::Causal), delivered("lobby", id(1, 0, 1), &long)];
    let tasks: Vec<_> = (1..).zip(tasks.into_iter().map(StoreTask::Append)).collect();
    assert!(database.write(tasks.iter()).is_err());
    database.set_full(false);
    write(&mut database, [delivered("lobby", id(1, 0, 2), "hello")]);
    drop(database);
    let chat = Chat::Group(name("lobby"));
    assert_eq!(texts(&history(&mut scratch.open(PLENTY), chat, 9)), ["hello"]);
}

#[test]
fn unsent_lines_are_kept_in_order_with_their_keys() {
    let open = |text: &'static str| UnsentLine {
        chat: Chat::Group(name("lobby")),
        order: None,
        key: None,
        payload: text.into(),
        id: None,
        sent_at: None,
    };
    let secret = UnsentLine {
        order: Some(Order::Total),
        key: Some(GroupKey::from_bytes([3; 32])),
        id: Some("0123456789abcdef.7-99".parse().unwrap()),
        sent_at: Some(5),
        ..open("three")
    };
    let private = UnsentLine { chat: Chat::User(name("lobby")), ..open("one") };
    let scratch = StoreDir::new();
    let first = JournalRecord::Unsent { kept: 0, added: vec![private.clone(), open("two")] };
    write(&mut scratch.open(PLENTY), [first, JournalRecord::Unsent { kept: 1, added: vec![secret.clone()] }]);
    assert_eq!(scratch.open(PLENTY).restored().unwrap().unsent, [private, secret]);
}

#[test]
fn facts_open_with_and_without_details() {
    let mut stored = StoredFacts::default();
    stored.facts.title = (7, Some(name("Camp")));
    assert_eq!(StoredFacts::decode(&postcard::to_stdvec(&stored).unwrap()), Ok(stored.clone()));
    stored.former_title = Some((name("Trip"), Some(secret(1).key())));
    stored
        .facts
        .details
        .visits
        .insert(secret(2).key(), Visit::signed(&secret(2), HostTag::of(secret(1).key())));
    let scratch = StoreDir::new();
    let record = JournalRecord::Facts { group: name("camp"), facts: Box::new(stored.clone()) };
    write(&mut scratch.open(PLENTY), [joined("camp", Order::Fifo), record]);
    assert_eq!(scratch.open(PLENTY).restored().unwrap().facts, [(name("camp"), stored)].into());
}
