//! One user's mailbox: the heads of its items, and its limits.
//!
//! If a client repeats a request while the first one is still on its way to the store, both store the part. The mailbox
//! treats these **copies** as one: it shows the first, and they are removed together.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{AddAssign, Bound, RangeInclusive, SubAssign};

use decury::base::id::{MessageId, UserName};
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

use crate::limits::{
    MAIL_ITEM_COST, MAILBOX_BYTES, MAILBOX_MESSAGES, MAILBOX_RESERVE_FACTOR, MAILBOX_RESERVED_PARTS,
};
use crate::protocol::mail::GROUP_LETTER;

/// An item without its sealed bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MailHead {
    /// The other user.
    pub(super) from: UserName,
    pub(super) id: MessageId,
    /// The letter's part, or `None` for a receipt.
    pub(super) letter: Option<LetterHead>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LetterHead {
    /// The sender's key.
    pub(super) key: UserKey,
    pub(super) part: u8,
    pub(super) parts: u8,
    /// Length of the sealed bytes.
    pub(super) len: u16,
}

/// The size of what waits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct MailSize {
    /// Letters of which at least one part is there.
    pub(super) messages: usize,
    pub(super) receipts: usize,
    /// Length of the sealed bytes.
    pub(super) bytes: usize,
    /// Bytes that count for the budget of all mailboxes.
    pub(super) cost: usize,
}

/// The mailbox of a user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Mailbox {
    items: BTreeMap<u64, MailHead>,
    /// Each sender's parts: the message, the place in its letter, and the item's number.
    parts: BTreeMap<UserName, BTreeSet<(MessageId, u8, u64)>>,
    /// The receipts: the receiver of the message, the message, and the item's number.
    receipts: BTreeSet<(UserName, MessageId, u64)>,
    size: MailSize,
    /// The part of that size which letters with groups' messages take.
    of_groups: MailSize,
}

impl MailSize {
    /// Whether it is within so many times a mailbox's limits.
    fn fits(&self, factor: usize) -> bool {
        self.messages <= factor * MAILBOX_MESSAGES && self.bytes <= factor * MAILBOX_BYTES
    }
}

impl AddAssign for MailSize {
    fn add_assign(&mut self, other: MailSize) {
        self.messages += other.messages;
        self.receipts += other.receipts;
        self.bytes += other.bytes;
        self.cost += other.cost;
    }
}

impl SubAssign for MailSize {
    fn sub_assign(&mut self, other: MailSize) {
        self.messages -= other.messages;
        self.receipts -= other.receipts;
        self.bytes -= other.bytes;
        self.cost -= other.cost;
    }
}

impl MailHead {
    /// Returns the length of the sealed bytes.
    pub(super) fn bytes(&self) -> usize {
        self.letter.map_or(0, |letter| usize::from(letter.len))
    }

    /// Returns the bytes that count for the budget of all mailboxes.
    pub(super) fn cost(&self) -> usize {
        self.bytes() + MAIL_ITEM_COST
    }

    fn is_of_group(&self) -> bool {
        self.letter.is_some() && self.id.sender.join == GROUP_LETTER
    }

    /// Whether this is the last part of a letter.
    pub(super) fn ends_letter(&self) -> bool {
        self.letter.is_some_and(|letter| letter.part + 1 == letter.parts)
    }
}

impl Mailbox {
    pub(super) fn size(&self) -> MailSize {
        self.size
    }

    /// Returns all items by their numbers, including copies.
    pub(super) fn items(&self) -> &BTreeMap<u64, MailHead> {
        &self.items
    }

    /// Returns the items after a number, without copies.
    pub(super) fn after(&self, after: u64) -> impl Iterator<Item = (&u64, &MailHead)> {
        let behind = self.items.range((Bound::Excluded(after), Bound::Unbounded));
        behind.filter(|(number, head)| self.copies(head).all(|copy| copy >= **number))
    }

    /// Adds an item whose number is free.
    pub(super) fn insert(&mut self, number: u64, head: MailHead) {
        let growth = self.growth(&head);
        self.size += growth;
        if head.is_of_group() {
            self.of_groups += growth;
        }
        if let Some(letter) = head.letter {
            self.parts.entry(head.from).or_default().insert((head.id, letter.part, number));
        } else {
            self.receipts.insert((head.from, head.id, number));
        }
        self.items.insert(number, head);
    }

    pub(super) fn remove(&mut self, number: u64) {
        let Some(head) = self.items.remove(&number) else { return };
        if let (Some(letter), Some(parts)) = (head.letter, self.parts.get_mut(&head.from)) {
            parts.remove(&(head.id, letter.part, number));
            if parts.is_empty() {
                self.parts.remove(&head.from);
            }
        }
        self.receipts.remove(&(head.from, head.id, number));
        let growth = self.growth(&head);
        self.size -= growth;
        if head.is_of_group() {
            self.of_groups -= growth;
        }
    }

    /// Whether there is a receipt for this message from this user.
    pub(super) fn has_receipt(&self, from: UserName, id: MessageId) -> bool {
        self.receipts.range((from, id, 0)..=(from, id, u64::MAX)).next().is_some()
    }

    /// Whether there is room for a part of a letter.
    pub(super) fn has_room(&self, head: &MailHead, has_account: bool) -> bool {
        let mut size = self.size;
        size += self.growth(head);
        if !size.fits(MAILBOX_RESERVE_FACTOR) {
            return false;
        }
        // Senders with accounts have a small reserve each, so that one who fills the mailbox does not lock them out.
        let waiting = self.parts.get(&head.from).map_or(0, BTreeSet::len);
        if has_account && waiting < MAILBOX_RESERVED_PARTS {
            return true;
        }
        if !head.is_of_group() {
            size -= self.of_groups;
        }
        size.fits(1)
    }

    /// Returns the numbers of all items that have this part of a letter.
    pub(super) fn copies(&self, head: &MailHead) -> impl Iterator<Item = u64> {
        head.letter.into_iter().flat_map(|letter| self.numbers(head, letter.part..=letter.part))
    }

    /// Whether an item belongs to a letter that lacks a part.
    pub(super) fn is_incomplete(&self, head: &MailHead) -> bool {
        let is_missing = |part| self.numbers(head, part..=part).next().is_none();
        head.letter.is_some_and(|letter| (0..letter.parts).any(is_missing))
    }

    /// Returns the numbers of the items that have these parts of the same letter.
    fn numbers(&self, head: &MailHead, parts: RangeInclusive<u8>) -> impl Iterator<Item = u64> {
        let range = (head.id, *parts.start(), 0)..=(head.id, *parts.end(), u64::MAX);
        let found = self.parts.get(&head.from).map(|parts| parts.range(range));
        found.into_iter().flatten().map(|(_, _, number)| *number)
    }

    /// Returns the size that a new item adds.
    fn growth(&self, head: &MailHead) -> MailSize {
        let begins_letter = head.letter.is_some() && self.numbers(head, 0..=u8::MAX).next().is_none();
        MailSize {
            messages: usize::from(begins_letter),
            receipts: usize::from(head.letter.is_none()),
            bytes: head.bytes(),
            cost: head.cost(),
        }
    }
}
