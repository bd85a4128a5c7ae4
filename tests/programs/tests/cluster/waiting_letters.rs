//! Fills an etcd cluster with accounts and waiting letters, as a tracker stores them.

use std::io;

use decury::base::address::Addresses;
use decury::base::id::{Incarnation, MemberId, MessageId, UserName};
use decury::base::list::List;
use decury::identity::{KeyPair, NodeKeys, UserSecret};
use decury::io::Driver;
use decury_tracker::directory::{Directory, DirectoryChange, DirectoryCommand, SessionId};
use decury_tracker::limits::MAILBOX_MESSAGES;
use decury_tracker::protocol::mail::LetterPart;
use decury_tracker::protocol::messages::SignIn;
use decury_tracker::store::etcd::{EtcdOptions, EtcdStore};
use decury_tracker::store::{
    ChangeResult, DirectoryStore as _, KeyValue, StoreChange, StoreEvent, TrackerNumber,
};

/// Bytes in each letter, about as many as a typed message has when it is sealed.
const LETTER: usize = 150;
/// The time of the first letter, in microseconds since 1970. One follows each second.
const FIRST_US: u64 = 1_700_000_000_000_000;
/// Keys in one transaction, within etcd's limit.
const WRITES: usize = 126;

/// Stores this many letters in full mailboxes, at the member with this URL. Waits until it runs.
pub(crate) fn store(url: &str, letters: u64) -> io::Result<()> {
    let options = EtcdOptions { endpoints: vec![url.to_owned()], ..EtcdOptions::default() };
    let (mut driver, mut keys) = (Driver::new()?, KeyPair::from_bytes([7; 32]));
    let (mut store, _) =
        EtcdStore::open(options, TrackerNumber(1), &mut keys, driver.waker()).map_err(io::Error::other)?;
    for writes in entries(letters)?.chunks(WRITES) {
        loop {
            store.submit(vec![StoreChange { writes: writes.to_vec(), ..StoreChange::default() }]);
            match result(&mut store, &mut driver)? {
                ChangeResult::Done(_) => break,
                ChangeResult::Conflict(_) => {}
                ChangeResult::Failed => return Err(io::Error::other("etcd does not store the letters")),
            }
        }
    }
    Ok(())
}

fn result(store: &mut EtcdStore, driver: &mut Driver) -> io::Result<ChangeResult> {
    loop {
        match store.poll() {
            Some(StoreEvent::Result(result)) => return Ok(result),
            Some(_) => {}
            None => _ = driver.wait(None)?,
        }
    }
}

fn entries(letters: u64) -> io::Result<Vec<KeyValue>> {
    let (mut directory, mut entries, mut users) = (Directory::new(), Vec::new(), Vec::new());
    for number in 0..letters.div_ceil(MAILBOX_MESSAGES as u64) {
        let name: UserName = format!("user{number}").parse().map_err(io::Error::other)?;
        let keys = NodeKeys::new(&UserSecret::from_bytes(&[7; 32]), name, [7; 32]);
        let (certificate, incarnation, session) = (keys.certificate(), keys.incarnation(), SessionId(number));
        let sign_in = SignIn {
            certificate,
            incarnation,
            is_guest: false,
            addresses: Addresses::new(),
            groups: List::new(),
        };
        let account = directory.plan_registration(session, FIRST_US, &sign_in).unwrap_or_default().writes;
        directory.handle_stored(account.clone());
        directory.apply(DirectoryCommand {
            session,
            at_us: FIRST_US,
            action: DirectoryChange::SignIn(Box::new(sign_in)),
        });
        entries.extend(account);
        users.push(name);
    }
    for (count, to) in (0..letters).zip(users.into_iter().cycle()) {
        let id = MessageId { sender: MemberId { incarnation: Incarnation(1), join: 0 }, count };
        let part = LetterPart { id, part: 0, parts: 1, sealed: std::iter::repeat_n(7, LETTER).collect() };
        let change = directory.plan_post(SessionId(0), FIRST_US + count * 1_000_000, to, &part, usize::MAX);
        entries.extend(change.map_err(io::Error::other)?.unwrap_or_default().writes);
    }
    Ok(entries)
}
