//! One pass through the user's mailbox, which joins the parts of letters.
//!
//! A pass reads all items, in as many rounds as it takes. So items that stay in the mailbox never hide later ones.

use std::collections::BTreeMap;

use decury::base::id::{MessageId, UserName};
use decury::identity::UserKey;
use decury_tracker::limits::{MAIL_ITEM_COST, MAILBOX_BYTES};
use decury_tracker::protocol::mail::{LetterPart, MailContent, MailItem};

/// Bytes that one pass reads: more than any mailbox has. This bounds what a hostile tracker can make a node store.
const PASS_BYTES_MAX: usize = 4 * MAILBOX_BYTES;

/// The state that one round leaves for the next.
#[derive(Clone, Debug, Default)]
pub(crate) struct MailPass {
    /// The number of the last item that has been read.
    after: u64,
    bytes: usize,
    /// The letters that lack a part. With several trackers, parts may come in another order.
    incomplete: BTreeMap<(UserName, MessageId), BTreeMap<u8, SealedPart>>,
    /// The letters that wait for the message before them.
    pub(crate) early: Vec<WholeLetter>,
}

/// A part of a letter.
#[derive(Clone, Debug)]
struct SealedPart {
    /// The number of its item.
    number: u64,
    bytes: Vec<u8>,
}

/// A letter with all its parts.
#[derive(Clone, Debug)]
pub(crate) struct WholeLetter {
    pub(crate) from: UserName,
    pub(crate) key: UserKey,
    pub(crate) id: MessageId,
    /// The numbers of its items.
    pub(crate) numbers: Vec<u64>,
    pub(crate) bytes: Vec<u8>,
}

impl MailPass {
    /// Returns the number after which the next round reads.
    pub(crate) fn after(&self) -> u64 {
        self.after
    }

    /// Whether the pass has read so much that it must begin again.
    pub(super) fn is_exhausted(&self) -> bool {
        self.bytes > PASS_BYTES_MAX
    }

    /// Adds the next item. Returns its letter if that is complete now.
    pub(crate) fn add(&mut self, item: &MailItem) -> Option<WholeLetter> {
        let MailItem { number, from, .. } = *item;
        self.after = number;
        self.bytes += MAIL_ITEM_COST;
        let MailContent::Letter { key, part: LetterPart { id, part, parts, ref sealed } } = item.content
        else {
            return None;
        };
        self.bytes += sealed.len();
        let letter = self.incomplete.entry((from, id)).or_default();
        letter.entry(part).or_insert_with(|| SealedPart { number, bytes: sealed.to_vec() });
        if letter.len() != usize::from(parts) {
            return None;
        }
        let parts = self.incomplete.remove(&(from, id))?;
        let numbers = parts.values().map(|part| part.number).collect();
        let bytes = parts.into_values().flat_map(|part| part.bytes).collect();
        Some(WholeLetter { from, key, id, numbers, bytes })
    }
}
