//! Mailboxes: what waits for users with accounts until their nodes have it on the disk.
//!
//! The directory knows the head of each item. The sealed bytes stay in the store. As with accounts, everything changes
//! only with the store's entries.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{MessageId, UserName};

use super::mailbox::{LetterHead, MailHead, MailSize, Mailbox};
use super::{Directory, SessionId};
use crate::limits::{
    LETTER_COMPLETE_WITHIN, LETTER_PARTS_MAX, MAIL_PAGE_BYTES, MAIL_PAGE_MAX, MAILBOX_RECEIPTS, nearly_full,
};
use crate::protocol::mail::{LetterPart, MailContent, MailItem, MailPage};
use crate::protocol::messages::{TrackerAnswer, TrackerRefusal};
use crate::store::{KeyValue, SEALED, StoreChange};

/// The first part of an item's key in the store. The number and the receiver's name follow.
///
/// Numbers rise over all mailboxes, so new items are neighbours in the store and share its pages.
pub(super) const MAIL: &str = "mail/";

/// All mailboxes that are not empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Mailboxes {
    of: BTreeMap<UserName, Mailbox>,
    /// The largest number so far. Each change reserves its own, so that changes at the same time don't conflict.
    last: u64,
    size: MailSize,
}

impl Mailboxes {
    /// Handles an entry of the store, whose key goes on with `rest`. Returns false if it is invalid.
    pub(super) fn handle_stored(&mut self, rest: &str, value: Option<&[u8]>) -> bool {
        let head = value.map(postcard::from_bytes::<MailHead>).transpose();
        let (Some((number, name)), Ok(head)) = (place(rest), head) else { return false };
        self.last = self.last.max(number);
        let mailbox = self.of.entry(name).or_default();
        self.size -= mailbox.size();
        mailbox.remove(number);
        if let Some(head) = head {
            mailbox.insert(number, head);
        }
        self.size += mailbox.size();
        if mailbox.items().is_empty() {
            self.of.remove(&name);
        }
        true
    }

    /// Reserves the number of a new item: the time in microseconds, unless a known number is as large.
    ///
    /// So a restarted tracker uses no number again, and a repeated request to take an item cannot remove a newer one.
    fn next_number(&mut self, at_us: u64) -> u64 {
        self.last = at_us.max(self.last + 1);
        self.last
    }

    /// Returns the keys of all items in the store.
    pub(super) fn keys(&self) -> impl Iterator<Item = String> {
        self.of
            .iter()
            .flat_map(|(name, mailbox)| mailbox.items().keys().map(|number| key(MAIL, *name, *number)))
    }

    /// Returns the users for whom something waits.
    pub(super) fn names(&self) -> impl Iterator<Item = UserName> {
        self.of.keys().copied()
    }

    /// Returns the size of all mailboxes together.
    pub(super) fn size(&self) -> MailSize {
        self.size
    }

    /// Returns the writes that empty a mailbox.
    pub(super) fn clear(&self, name: UserName) -> impl Iterator<Item = KeyValue> {
        let items = self.of.get(&name).into_iter().flat_map(|mailbox| mailbox.items().keys());
        items.flat_map(move |number| removed(name, *number))
    }
}

fn key(kind: &str, name: UserName, number: u64) -> String {
    format!("{kind}{number:016x}/{name}")
}

/// Returns the number and the user's name with which a key ends.
fn place(rest: &str) -> Option<(u64, UserName)> {
    let (number, name) = rest.split_once('/')?;
    Some((u64::from_str_radix(number, 16).ok()?, name.parse().ok()?))
}

fn removed(name: UserName, number: u64) -> [KeyValue; 2] {
    [MAIL, SEALED].map(|kind| (key(kind, name, number), None))
}

/// Returns the change that removes these items, if there are any.
fn removal(name: UserName, numbers: impl IntoIterator<Item = u64>) -> Option<StoreChange> {
    let writes: Vec<KeyValue> = numbers.into_iter().flat_map(|number| removed(name, number)).collect();
    (!writes.is_empty()).then(|| StoreChange { writes, ..StoreChange::default() })
}

/// Adds an item to a change, on the condition that its number is free.
fn add(change: &mut StoreChange, name: UserName, number: u64, head: &MailHead) {
    let key = key(MAIL, name, number);
    change.expected.push((key.clone(), None));
    change.writes.push((key, Some(postcard::to_stdvec(head).unwrap_or_default())));
}

impl Directory {
    /// Returns the change that puts a part of a letter into a user's mailbox; `None` if it is or was there.
    ///
    /// `budget` is the limit for all mailboxes together, in bytes.
    pub fn plan_post(
        &mut self,
        session: SessionId,
        at_us: u64,
        to: UserName,
        part: &LetterPart,
        budget: usize,
    ) -> Result<Option<StoreChange>, TrackerRefusal> {
        let sender = self.sessions.get(&session).and_then(|name| Some((*name, self.users.get(name)?)));
        let (from, sender) = sender.ok_or(TrackerRefusal::NotSignedIn)?;
        if !self.has_account(to) || part.part >= part.parts || usize::from(part.parts) > LETTER_PARTS_MAX {
            return Err(TrackerRefusal::NoAccount);
        }
        let len = u16::try_from(part.sealed.len()).unwrap_or(u16::MAX);
        let letter = Some(LetterHead { key: sender.key, part: part.part, parts: part.parts, len });
        let head = MailHead { from, id: part.id, letter };
        let mailbox = self.mailboxes.of.get(&to);
        // A restarted sender posts its letters again while it still reads their receipts.
        let is_delivered = self.mailboxes.of.get(&from).is_some_and(|own| own.has_receipt(to, part.id));
        if is_delivered || mailbox.is_some_and(|mailbox| mailbox.copies(&head).next().is_some()) {
            return Ok(None);
        }
        let has_room = mailbox.is_none_or(|mailbox| mailbox.has_room(&head, self.has_account(from)));
        let is_reserved = self.mail_cost() > nearly_full(budget) && self.is_dormant(to, at_us);
        if !has_room || is_reserved || self.mail_cost() + head.cost() > budget {
            return Err(TrackerRefusal::MailboxFull);
        }
        let (mut change, number) = (StoreChange::default(), self.mailboxes.next_number(at_us));
        add(&mut change, to, number, &head);
        change.writes.push((key(SEALED, to, number), Some(part.sealed.to_vec())));
        Ok(Some(change))
    }

    /// Returns the bytes that count for the budget of all mailboxes.
    pub(crate) fn mail_cost(&self) -> usize {
        self.mailboxes.size.cost
    }

    /// Returns the number of messages that wait for a user; `None` if the mailbox is empty. It may have receipts only.
    pub fn waiting_mail(&self, name: UserName) -> Option<usize> {
        self.mailboxes.of.get(&name).map(|mailbox| mailbox.size().messages)
    }

    /// Returns the change that reads the next items in the client's mailbox, and changes nothing.
    ///
    /// [`Directory::mail`] makes the answer of its result.
    pub fn plan_read(&self, session: SessionId, after: u64) -> Option<StoreChange> {
        let reads =
            self.mail_after(session, after).map(|(name, number, _)| key(SEALED, name, number)).collect();
        let change = StoreChange { reads, ..StoreChange::default() };
        (!change.reads.is_empty()).then_some(change)
    }

    /// Returns as many items of the client's mailbox as fit into a frame, those after the number `after`.
    fn mail_after(&self, session: SessionId, after: u64) -> impl Iterator<Item = (UserName, u64, &MailHead)> {
        let name = self.sessions.get(&session).filter(|name| self.has_account(**name));
        let mailbox = name.and_then(|name| Some((*name, self.mailboxes.of.get(name)?)));
        let items = mailbox.into_iter().flat_map(move |(name, mailbox)| {
            mailbox.after(after).map(move |(number, head)| (name, *number, head))
        });
        let mut room = MAIL_PAGE_BYTES;
        items.take(MAIL_PAGE_MAX).take_while(move |(_, _, head)| {
            let fits = head.bytes() <= room;
            room = room.saturating_sub(head.bytes());
            fits
        })
    }

    /// Returns the next items in the client's mailbox, with the sealed bytes that the store has returned.
    pub fn mail(&self, session: SessionId, after: u64, sealed: &[KeyValue]) -> TrackerAnswer {
        let item = |(name, number, head): (UserName, u64, &MailHead)| {
            let MailHead { from, id, letter } = *head;
            let content = match letter {
                None => MailContent::Receipt { id },
                Some(LetterHead { key: sender, part, parts, .. }) => {
                    let its = key(SEALED, name, number);
                    let sealed = sealed.iter().find(|(key, _)| *key == its)?.1.as_ref()?;
                    let sealed = sealed.iter().copied().collect();
                    MailContent::Letter { key: sender, part: LetterPart { id, part, parts, sealed } }
                }
            };
            Some(MailItem { number, from, content })
        };
        let items: MailPage = self.mail_after(session, after).filter_map(item).collect();
        let last = items.last().map_or(after, |item| item.number);
        TrackerAnswer::Mail { more: self.mail_after(session, last).next().is_some(), items }
    }

    /// Returns the change that removes items from the client's mailbox, and sends their senders receipts.
    ///
    /// A full store may accept it only without the receipts. A receipt costs no more than its letter, so the budget holds.
    pub fn plan_take(
        &mut self,
        session: SessionId,
        at_us: u64,
        numbers: &[u64],
        sends_receipts: bool,
    ) -> Option<StoreChange> {
        let name = *self.sessions.get(&session).filter(|name| self.has_account(**name))?;
        let mailbox = self.mailboxes.of.get(&name)?;
        // The sender's name may belong to another user by now.
        let is_from_account =
            |head: &MailHead| self.account_key(head.from) == head.letter.map(|letter| letter.key);
        let (mut taken, mut read) = (BTreeSet::new(), Vec::new());
        for (number, head) in numbers.iter().filter_map(|number| mailbox.items().get_key_value(number)) {
            if taken.insert(*number) && sends_receipts && head.ends_letter() && is_from_account(head) {
                read.push(*head);
            }
            taken.extend(mailbox.copies(head));
        }
        let mut change = removal(name, taken)?;
        let mut receipts = BTreeMap::new();
        for MailHead { from, id, .. } in read {
            let waiting = self.mailboxes.of.get(&from).map_or(0, |mailbox| mailbox.size().receipts);
            let receipts = receipts.entry(from).or_insert(waiting);
            if *receipts < MAILBOX_RECEIPTS {
                *receipts += 1;
                let number = self.mailboxes.next_number(at_us);
                add(&mut change, from, number, &MailHead { from: name, id, letter: None });
            }
        }
        Some(change)
    }

    /// Returns the change that removes a signed-in user's letters from another one's mailbox.
    pub fn plan_recall(&self, session: SessionId, to: UserName) -> Option<StoreChange> {
        self.plan_recall_of(session, to, |_| true)
    }

    /// Does the same for the letters whose ids match.
    pub(crate) fn plan_recall_of(
        &self,
        session: SessionId,
        to: UserName,
        matches: impl Fn(MessageId) -> bool,
    ) -> Option<StoreChange> {
        let key = self.key_of(session)?;
        let items = self.mailboxes.of.get(&to)?.items().iter();
        let own =
            items.filter(|(_, head)| head.letter.is_some_and(|letter| letter.key == key) && matches(head.id));
        removal(to, own.map(|(number, _)| *number))
    }

    /// Returns the change that removes old, incomplete letters whose senders are gone. No node would take them.
    pub fn plan_tidy(&self, name: UserName, at_us: u64) -> Option<StoreChange> {
        let mailbox = self.mailboxes.of.get(&name)?;
        let abandoned = mailbox.items().iter().filter(|(number, head)| {
            let age = Duration::from_micros(at_us.saturating_sub(**number));
            age > LETTER_COMPLETE_WITHIN
                && !self.users.contains_key(&head.from)
                && mailbox.is_incomplete(head)
        });
        removal(name, abandoned.map(|(number, _)| *number))
    }

    /// Returns the connections of the users for whom these entries, which come next, bring something.
    pub fn receivers(&self, writes: &[KeyValue]) -> Vec<SessionId> {
        let new = writes.iter().filter(|(_, value)| value.is_some());
        let places = new.filter_map(|(key, _)| place(key.strip_prefix(MAIL)?));
        let is_known = |(number, name): &(u64, UserName)| {
            self.mailboxes.of.get(name).is_some_and(|mailbox| mailbox.items().contains_key(number))
        };
        let mut names: Vec<UserName> =
            places.filter(|place| !is_known(place)).map(|(_, name)| name).collect();
        names.dedup();
        let users = names.into_iter().filter_map(|name| self.users.get(&name));
        users.filter(|user| user.connected).map(|user| user.session).collect()
    }
}
