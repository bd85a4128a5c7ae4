//! Tests of mailboxes: letters wait for users who are away, and their senders get receipts.

use decury::base::id::{MemberId, MessageId};
use decury::identity::KeyChange;

use super::accounts::keeping;
use super::*;
use crate::limits::{
    LETTER_COMPLETE_WITHIN, LETTER_PART_MAX, MAIL_ITEM_COST, MAIL_PAGE_MAX, MAILBOX_BYTES, MAILBOX_MESSAGES,
    MAILBOX_RECEIPTS, MAILBOX_RESERVED_PARTS,
};
use crate::protocol::mail::{GROUP_LETTER, LetterPart, MailContent, MailItem};
use crate::store::memory::SimulatedDisk;

fn id(count: u64) -> MessageId {
    MessageId { sender: MemberId { incarnation: Incarnation(1), join: 0 }, count }
}

/// A part of the letter with this number to bob.
pub(super) fn post(count: u64, part: u8, parts: u8, len: usize) -> TrackerRequest {
    let sealed = std::iter::repeat_n(7, len).collect();
    TrackerRequest::Post {
        to: "bob".parse().unwrap(),
        part: LetterPart { id: id(count), part, parts, sealed },
    }
}

/// Creates a server at which ann (1) is signed in, and bob has an account but is away.
pub(super) fn with_absent_bob() -> ServerWorld {
    let mut world = ServerWorld::new();
    for (stream, name, node) in [(1, "ann", 1), (9, "bob", 2)] {
        world.open(stream);
        world.ask(stream, keeping(name, node)).unwrap();
    }
    world.bytes(9, &asked(7, TrackerRequest::SignOut));
    world
}

impl ServerWorld {
    /// Signs in a user who was away. Returns how many messages have waited; `None` if nothing has.
    pub(super) fn returns(&mut self, stream: u64, name: &str, node: u64) -> Option<u32> {
        self.open(stream);
        match &self.bytes(stream, &asked(7, keeping(name, node)))[1..] {
            [] => None,
            [TrackerFrame::Notice(TrackerNotice::MailWaiting { messages })] => Some(*messages),
            other => panic!("{other:?}"),
        }
    }

    /// Reads the whole mailbox of a client.
    fn mail(&mut self, stream: u64) -> Vec<MailItem> {
        let mut mail: Vec<MailItem> = Vec::new();
        loop {
            let after = mail.last().map_or(0, |last| last.number);
            let answer = self.ask(stream, TrackerRequest::Mail { after });
            let Ok(TrackerAnswer::Mail { items, more }) = answer else { panic!("{answer:?}") };
            assert!(!more || !items.is_empty());
            mail.extend(items);
            if !more {
                return mail;
            }
        }
    }

    /// Posts empty parts of new letters to bob until one is refused. Returns how many are stored.
    fn fill(&mut self, stream: u64, part: u8, parts: u8) -> usize {
        let is_stored = |_: &usize| {
            self.now += Duration::from_millis(10);
            self.ask(stream, post(self.now.as_micros(), part, parts, 0)) != Err(TrackerRefusal::MailboxFull)
        };
        (0..=MAILBOX_MESSAGES).take_while(is_stored).count()
    }

    fn take(&mut self, stream: u64, mail: &[MailItem]) {
        for part in mail.chunks(MAIL_PAGE_MAX) {
            let numbers = part.iter().map(|item| item.number).collect();
            assert_eq!(self.ask(stream, TrackerRequest::TakeMail { numbers }), Ok(TrackerAnswer::Done));
        }
    }
}

/// Returns the numbers of the messages in letters, each part as the number and its place.
fn letters(mail: &[MailItem]) -> Vec<(u64, u8)> {
    let letter = |item: &MailItem| match &item.content {
        MailContent::Letter { part, .. } => Some((part.id.count, part.part)),
        MailContent::Receipt { .. } => None,
    };
    mail.iter().filter_map(letter).collect()
}

#[test]
fn letters_wait_in_order_through_a_restart_until_the_receiver_has_taken_them() {
    let mut world = with_absent_bob();
    let find = TrackerRequest::Find { user: "bob".parse().unwrap() };
    let key = certificate("bob", 2).user;
    assert_eq!(world.ask(1, find), Ok(TrackerAnswer::Away { key }));
    for (count, part, parts) in [(1, 0, 1), (2, 0, 2), (2, 1, 2), (3, 0, 1)] {
        let letter = post(count, part, parts, LETTER_PART_MAX);
        assert_eq!(world.ask(1, letter.clone()), Ok(TrackerAnswer::Done));
        assert_eq!(world.ask(1, letter), Ok(TrackerAnswer::Done), "a repetition changes nothing");
    }
    world.restart();
    assert_eq!(world.returns(3, "bob", 2), Some(3));
    let mail = world.mail(3);
    assert_eq!(letters(&mail), [(1, 0), (2, 0), (2, 1), (3, 0)]);
    let MailContent::Letter { key, part } = &mail[0].content else { panic!() };
    assert_eq!((*key, part.sealed.len()), (certificate("ann", 1).user, LETTER_PART_MAX));
    assert_eq!(world.mail(3), mail, "they stay until they are taken");
    world.take(3, &mail);
    assert_eq!(world.mail(3), []);
    let waits = |(key, _): &(String, _)| key.starts_with("mail/") && key.ends_with("/bob");
    assert!(!world.server.store.entries().iter().any(waits));
    assert_eq!(world.returns(1, "ann", 1), Some(0), "there are receipts");
    let receipts = world.mail(1);
    let expected = [1, 2, 3].map(|count| MailContent::Receipt { id: id(count) });
    assert_eq!(receipts.iter().map(|item| item.content.clone()).collect::<Vec<_>>(), expected);
    world.take(1, &receipts);
    assert_eq!(world.mail(1), []);
}

#[test]
fn a_client_learns_of_mail_that_comes_while_it_is_connected() {
    let mut world = with_absent_bob();
    assert_eq!(world.returns(5, "bob", 2), None);
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    let waiting = TrackerFrame::Notice(TrackerNotice::MailWaiting { messages: 0 });
    assert_eq!(world.told(5), std::slice::from_ref(&waiting));
    let mail = world.mail(5);
    world.take(5, &mail);
    assert_eq!(world.told(1), [waiting], "the receipt");
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_mailbox_takes_a_thousand_messages_or_eight_mebibytes() {
    for (len, parts, limit) in
        [(1, 1, MAILBOX_MESSAGES), (LETTER_PART_MAX, 8, MAILBOX_BYTES / LETTER_PART_MAX)]
    {
        let mut world = with_absent_bob();
        let part = |n: usize| post((n / parts) as u64, (n % parts) as u8, parts as u8, len);
        for n in 0..limit {
            world.now += Duration::from_millis(10);
            assert_eq!(world.ask(1, part(n)), Ok(TrackerAnswer::Done), "{n}");
        }
        assert_eq!(world.ask(1, part(limit)), Err(TrackerRefusal::MailboxFull));
        assert_eq!(world.returns(3, "bob", 2), Some(limit.div_ceil(parts) as u32));
    }
}

#[test]
fn a_mailbox_that_a_group_has_filled_has_room_for_private_messages() {
    let mut world = with_absent_bob();
    let mut post_next = |join: u32| {
        world.now += Duration::from_millis(10);
        let mut request = post(world.now.as_micros(), 0, 1, 0);
        if let TrackerRequest::Post { part, .. } = &mut request {
            part.id.sender.join = join;
        }
        world.ask(1, request).is_ok()
    };
    for join in [GROUP_LETTER, 0] {
        assert_eq!((0..=MAILBOX_MESSAGES).take_while(|_| post_next(join)).count(), MAILBOX_MESSAGES);
    }
}

#[test]
fn a_deleted_account_has_no_mailbox_and_a_new_one_begins_empty() {
    let mut world = with_absent_bob();
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    world.returns(3, "bob", 2);
    world.bytes(3, &asked(7, TrackerRequest::DeleteAccount));
    assert_eq!(world.ask(1, post(2, 0, 1, 10)), Err(TrackerRefusal::NoAccount));
    assert!(world.server.store.entries().iter().all(|(key, _)| !key.starts_with("mail/")));
    assert_eq!(world.returns(5, "bob", 2), None, "a new account begins empty");
}

#[test]
fn a_recall_removes_only_the_letters_of_its_sender() {
    let mut world = with_absent_bob();
    world.open(4);
    world.ask(4, keeping("cid", 3)).unwrap();
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    world.ask(4, post(2, 0, 1, 10)).unwrap();
    let recall = TrackerRequest::Recall { to: "bob".parse().unwrap() };
    world.open(5);
    assert_eq!(world.ask(5, recall.clone()), Err(TrackerRefusal::NotSignedIn));
    assert_eq!(world.ask(1, recall), Ok(TrackerAnswer::Done));
    world.restart();
    assert_eq!(world.returns(3, "bob", 2), Some(1));
}

#[test]
fn the_first_genuine_statement_moves_an_account_without_its_letters() {
    let mut world = with_absent_bob();
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    let secret = |n| UserSecret::from_bytes(&[n; 32]);
    let signed = |old, new| KeyChange::signed("bob".parse().unwrap(), &secret(old), &secret(new), 1);
    let mut forged = signed(6, 5);
    forged.old = secret(2).key();
    world.open(3);
    for statement in [forged, signed(6, 5), signed(2, 7), signed(2, 8), signed(2, 7)] {
        assert_eq!(world.ask(3, TrackerRequest::MoveAccount(Box::new(statement))), Ok(TrackerAnswer::Done));
    }
    world.restart();
    for key in [2, 5, 8] {
        world.open(10 + key);
        assert!(world.ask(10 + key, keeping("bob", key)).is_err(), "{key}");
    }
    assert_eq!(world.returns(4, "bob", 7), None);
}

#[test]
fn a_letter_that_the_disk_does_not_take_is_refused() {
    let mut world = with_absent_bob();
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    world.server.store.set_disk(SimulatedDisk::Full);
    assert_eq!(world.ask(1, post(2, 0, 1, 10)), Err(TrackerRefusal::NotSaved));
    world.server.store.set_disk(SimulatedDisk::Working);
    world.returns(3, "bob", 2);
    assert_eq!(letters(&world.mail(3)), [(1, 0)]);
}

#[test]
fn a_store_at_its_quota_accepts_no_letter_and_still_empties_mailboxes() {
    let mut world = with_absent_bob();
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    world.returns(3, "bob", 2);
    let mail = world.mail(3);
    world.server.store.set_disk(SimulatedDisk::AtQuota);
    assert_eq!(world.ask(1, post(2, 0, 1, 10)), Err(TrackerRefusal::NotSaved));
    world.take(3, &mail);
    assert_eq!(world.mail(3), []);
    assert_eq!(world.mail(1), [], "there was no room for the receipt");
}

#[test]
fn any_part_of_a_letter_counts_as_a_message() {
    assert_eq!(with_absent_bob().fill(1, 1, 2), MAILBOX_MESSAGES);
}

#[test]
fn a_sender_that_fills_a_mailbox_leaves_a_reserve_for_users_with_accounts() {
    let mut world = with_absent_bob();
    world.sign_in(3, "guest", 3).unwrap();
    world.sign_in(5, "another", 4).unwrap();
    assert_eq!(
        [3, 5, 1].map(|stream| world.fill(stream, 0, 1)),
        [MAILBOX_MESSAGES, 0, MAILBOX_RESERVED_PARTS]
    );
    for node in 10..50 {
        world.returns(node, &format!("user{node}"), node);
        world.fill(node, 0, 1);
    }
    assert_eq!(world.returns(7, "bob", 2), Some(2 * MAILBOX_MESSAGES as u32));
}

#[test]
fn empty_letters_and_receipts_count_for_the_budget() {
    let mut world = with_absent_bob();
    world.server.config.limits.mail_bytes = 5 * MAIL_ITEM_COST;
    assert_eq!(world.fill(1, 0, 1), 5);
    world.returns(3, "bob", 2);
    for (stream, room) in [(3, 0), (1, 5)] {
        let mail = world.mail(stream);
        world.take(stream, &mail);
        assert_eq!(world.fill(1, 0, 1), room);
    }
}

#[test]
fn a_letter_is_not_stored_again_while_its_receipt_waits() {
    let mut world = with_absent_bob();
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    world.returns(3, "bob", 2);
    let mail = world.mail(3);
    world.take(3, &mail);
    assert_eq!(world.ask(1, post(1, 0, 1, 10)), Ok(TrackerAnswer::Done));
    assert_eq!(world.mail(3), []);
}

#[test]
fn receipts_beyond_the_limit_are_dropped_until_the_sender_takes_some() {
    let mut world = with_absent_bob();
    world.returns(3, "bob", 2);
    world.ask(1, post(0, 0, 1, 0)).unwrap();
    for _ in 0..=MAILBOX_RECEIPTS / MAILBOX_MESSAGES {
        let mail = world.mail(3);
        world.take(3, &mail);
        assert_eq!(world.fill(1, 0, 1), MAILBOX_MESSAGES);
    }
    let receipts = world.mail(1);
    assert_eq!(receipts.len(), MAILBOX_RECEIPTS);
    world.take(1, &receipts);
    let mail = world.mail(3);
    world.take(3, &mail);
    assert_eq!(world.mail(1).len(), MAILBOX_MESSAGES);
}

#[test]
fn an_incomplete_letter_is_removed_once_it_is_old_and_its_sender_is_gone() {
    let old = 2 * LETTER_COMPLETE_WITHIN;
    for (age, is_gone, left) in [(LEASE, true, 2), (old, false, 2), (old, true, 1)] {
        let mut world = with_absent_bob();
        world.ask(1, post(1, 0, 1, 10)).unwrap();
        world.ask(1, post(2, 0, 2, 10)).unwrap();
        if is_gone {
            world.bytes(1, &asked(7, TrackerRequest::SignOut));
        }
        world.now += age;
        world.returns(3, "bob", 2);
        assert_eq!(letters(&world.mail(3)), [(1, 0), (2, 0)][..left]);
    }
}

#[test]
fn taking_a_letter_again_after_a_restart_removes_no_newer_one() {
    let mut world = with_absent_bob();
    let mut taken = Vec::new();
    for count in [1, 2] {
        world.now += Duration::from_secs(1);
        world.restart();
        world.sign_in(1, "guest", 3).unwrap();
        world.ask(1, post(count, 0, 1, 10)).unwrap();
        world.returns(3, "bob", 2);
        world.take(3, &taken);
        taken = world.mail(3);
        assert_eq!(letters(&taken), [(count, 0)]);
        world.take(3, &taken);
    }
}

#[test]
fn a_part_that_is_repeated_before_it_is_stored_is_shown_and_taken_once() {
    let mut world = with_absent_bob();
    world.server.store.set_disk(SimulatedDisk::Stalled);
    world.bytes(1, &asked(7, post(1, 0, 1, 10)));
    world.returns(3, "ann", 1);
    world.bytes(3, &asked(7, post(1, 0, 1, 10)));
    world.server.store.set_disk(SimulatedDisk::Working);
    assert_eq!(world.returns(5, "bob", 2), Some(1));
    let mail = world.mail(5);
    assert_eq!(letters(&mail), [(1, 0)]);
    world.take(5, &mail);
    assert_eq!((world.mail(5).len(), world.mail(3).len()), (0, 1), "only a receipt is left");
}

#[test]
fn a_removed_account_leaves_nothing_in_the_store() {
    let mut world = with_absent_bob();
    world.ask(1, post(1, 0, 1, 10)).unwrap();
    let removal = world.server.directory().plan_removal("bob".parse().unwrap()).unwrap();
    let mut entries = world.server.store.entries();
    entries.retain(|(key, _)| key.ends_with("/bob"));
    assert!(entries.len() > 1, "the account and the letter");
    assert!(entries.into_iter().all(|(key, _)| removal.writes.contains(&(key, None))));
}

#[test]
fn a_new_owner_of_the_senders_name_gets_no_receipt() {
    let mut world = with_absent_bob();
    world.sign_in(3, "cid", 3).unwrap();
    world.ask(3, post(1, 0, 1, 10)).unwrap();
    world.bytes(3, &asked(7, TrackerRequest::SignOut));
    world.returns(5, "cid", 4);
    world.returns(7, "bob", 2);
    let mail = world.mail(7);
    world.take(7, &mail);
    assert_eq!((mail.len(), world.mail(5)), (1, Vec::new()));
}

#[test]
fn a_new_owner_of_the_receivers_name_gets_no_letter() {
    for is_guest in [true, false] {
        let mut world = with_absent_bob();
        // The letter is on its way to the store when the operator removes the account.
        let removal = world.server.directory.plan_removal("bob".parse().unwrap()).unwrap();
        world.ask(1, post(1, 0, 1, 10)).unwrap();
        world.server.directory.handle_stored(removal.writes.clone());
        world.server.store.submit(vec![removal]);
        assert!(world.server.store.poll().is_some());
        world.open(3);
        world.bytes(3, &asked(7, if is_guest { sign_in_of("bob", 3) } else { keeping("bob", 3) }));
        assert_eq!(world.mail(3), []);
    }
}

#[test]
fn a_recall_by_sender_leaves_the_other_letters_of_its_user() {
    let mut world = with_absent_bob();
    let other = MemberId { join: 77, ..id(1).sender };
    let part = LetterPart {
        id: MessageId { sender: other, count: 1 },
        part: 0,
        parts: 1,
        sealed: [7].into_iter().collect(),
    };
    let to = "bob".parse().unwrap();
    for request in [post(1, 0, 1, 10), post(2, 0, 1, 10), TrackerRequest::Post { to, part }] {
        world.ask(1, request).unwrap();
    }
    let recall = TrackerRequest::RecallFrom { to, senders: [id(1).sender].into_iter().collect() };
    assert_eq!(world.ask(1, recall), Ok(TrackerAnswer::Done));
    world.restart();
    assert_eq!(world.returns(3, "bob", 2), Some(1));
}
