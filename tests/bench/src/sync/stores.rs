//! Writes the stores of two members of #lobby, in which a third one has written over many runs.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use decury::base::id::{GroupId, Incarnation, MemberId, MessageId};
use decury::base::rng::Rng;
use decury::endpoint::StoredMessage;
use decury::identity::{Author, MessageHash, UserSecret};
use decury::order::Order;
use decury_engine::store::{Database, STORE_FILE};
use decury_model::groups::roster::RosterEntry;
use decury_model::messages::times::Times;
use decury_model::{Accepted, Chat, JournalRecord, Origin, StoreTask};

use super::Outcome;

pub(super) const AUTHOR: &str = "cid";
pub(super) const TEXT_BYTES: usize = 64;
/// The messages in one run of the author.
pub(super) const RUN: u64 = 20;
/// The time of the first message, in microseconds since 1970. One follows every 30 seconds.
const FIRST: u64 = 1_700_000_000_000_000;
const INTERVAL: u64 = 30_000_000;
/// The number of records in one transaction.
const BATCH: usize = 10_000;

pub(super) fn user(name: &str) -> UserSecret {
    UserSecret::from_bytes(&[name.as_bytes()[0]; 32])
}

/// Creates a data directory with those of the messages for whose index `is_stored` returns true. Returns its store.
///
/// One signature covers `signed` messages, which divides [`RUN`].
pub(super) fn create(
    directory: &Path,
    name: &str,
    messages: u64,
    signed: u64,
    is_stored: impl Fn(u64) -> bool,
) -> Outcome<PathBuf> {
    std::fs::create_dir_all(directory)?;
    let path = directory.join(STORE_FILE);
    let (mut database, _) = Database::open(&path, name.parse()?, u64::MAX, &user(name))?;
    let (group, order, other) = ("lobby".parse()?, Order::Causal, if name == "ann" { "bob" } else { "ann" });
    let entry = RosterEntry { floor: Some(0), has_left: false, ..RosterEntry::new(other.parse()?, FIRST) };
    let mut records = vec![
        JournalRecord::Joined { group, order, key: None },
        JournalRecord::Roster { group, key: user(other).key(), entry: Some(entry) },
    ];
    let (from, secret, mut rng) = (AUTHOR.parse()?, user(AUTHOR), Rng::from_seed(1));
    let payload = Bytes::from(decury::chat::text("x".repeat(TEXT_BYTES)));
    let mut member = MemberId { incarnation: Incarnation(0), join: 0 };
    for index in 0..messages {
        if index % RUN == 0 {
            member.incarnation = Incarnation(rng.bits());
        }
        let id = MessageId { sender: member, count: 1 + index % RUN };
        let proof = id.count.is_multiple_of(signed).then(|| {
            let author = Author { group: GroupId::of(group, order), member, name: from };
            let mut hash = MessageHash::new(&author, id.count + 1 - signed);
            (0..signed).for_each(|_| hash.add(&payload));
            Arc::new(hash.sign(&secret))
        });
        let clock = [(from, id.count)].into_iter().collect();
        let message = StoredMessage { id, from, clock, payload: payload.clone(), proven: true, proof };
        let times = Times { written: Some(FIRST + index * INTERVAL), sort_time: None };
        if is_stored(index) {
            let (chat, origin) = (Chat::Group(group), Origin::Live(Default::default()));
            records.push(JournalRecord::Accepted(Accepted {
                chat,
                correspondent: None,
                origin,
                messages: vec![(message, times)],
                hidden: Vec::new(),
                offers: Vec::new(),
            }));
        }
        if records.len() >= BATCH || index + 1 == messages {
            records.push(JournalRecord::Shown { chat: Chat::Group(group), id });
            write(&mut database, &mut records)?;
        }
    }
    write(&mut database, &mut records)?;
    Ok(path)
}

fn write(database: &mut Database, records: &mut Vec<JournalRecord>) -> Outcome<()> {
    let tasks: Vec<_> = records.drain(..).map(|record| (FIRST, StoreTask::Append(record))).collect();
    database.run(&tasks)?;
    Ok(())
}
