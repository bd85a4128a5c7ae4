//! Reactions, edits and withdrawals: messages that change how another one is shown.
//!
//! What stands depends only on the set of amendments, so all members agree in whatever order they get them.

use std::collections::BTreeMap;

use bytes::Bytes;
use decury::base::id::{MessageId, UserName};
use ring::digest::{SHA256, digest};

use crate::base::chat::Chat;
use crate::base::short_text::Emoji;
use crate::messages::file_offer::FileHash;

/// The longest text of an edit or of a private reply, in bytes. The rest of a message names the other one.
pub const RESPONSE_MAX: usize = 65_000;

/// What a user does to a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The user's one reaction, or no longer any.
    React(Option<Emoji>),
    /// The author's new text.
    Edit(Bytes),
    /// The author withdraws the message for good.
    Unsend,
}

/// The content of a message that changes another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Amendment {
    /// The message that it changes.
    pub target: MessageId,
    /// Of a user's reactions or edits, that with the highest version stands.
    pub version: u64,
    pub change: Change,
    /// The file that a withdrawn message has offered.
    pub file: Option<FileTag>,
}

/// Tells a computer which of its files a withdrawal means, if it has the file and has never had the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileTag(pub u64);

impl FileTag {
    /// Returns the tag of a message's file. It differs for each message, and doesn't give away the hash, which fetches the file.
    pub fn of(message: MessageId, hash: FileHash) -> FileTag {
        let digest = digest(&SHA256, &[message.to_string().as_bytes(), &hash.0].concat());
        FileTag(digest.as_ref().iter().take(8).fold(0, |tag, &byte| tag << 8 | u64::from(byte)))
    }
}

/// An amendment as it has arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Amending {
    /// The id of the message that carries it.
    pub id: MessageId,
    pub from: UserName,
    /// Whether its author is proven.
    pub proven: bool,
    /// What it changes.
    pub amendment: Amendment,
}

/// A stored message, as far as it matters to its amendments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Original {
    pub chat: Chat,
    pub id: MessageId,
    pub from: UserName,
    /// Whether the author has sent or signed it.
    pub proven: bool,
    /// The file that it offers. Only a message without one can be edited.
    pub file: Option<FileTag>,
    /// Whether its content is gone.
    pub is_withdrawn: bool,
}

impl Original {
    /// Whether the author has made this amendment, as surely as the message itself.
    fn is_authors(&self, amending: &Amending) -> bool {
        amending.from == self.from && (amending.proven || !self.proven)
    }

    /// Splits this message's amendments into those that stand, and the others.
    pub(crate) fn sort(&self, mut all: Vec<Amending>) -> (Vec<Amending>, Vec<Amending>) {
        all.sort_by_key(|one| (one.amendment.version, one.id));
        let unsent = all.iter().find(|one| one.amendment.change == Change::Unsend && self.is_authors(one));
        // One place for the author's edit or withdrawal, and one for each user's reaction.
        let mut places = BTreeMap::from_iter(unsent.map(|one| (None, one.id)));
        for one in all.iter().filter(|_| unsent.is_none() && !self.is_withdrawn) {
            match one.amendment.change {
                Change::React(_) => _ = places.insert(Some(one.from), one.id),
                Change::Edit(_) if self.file.is_none() && self.is_authors(one) => {
                    _ = places.insert(None, one.id)
                }
                Change::Edit(_) | Change::Unsend => {}
            }
        }
        all.into_iter().partition(|one| places.values().any(|id| *id == one.id))
    }

    /// Returns the id and the version of the edit that stands.
    pub fn latest_edit(&self, all: Vec<Amending>) -> Option<(MessageId, u64)> {
        let edit =
            self.sort(all).0.into_iter().find(|one| matches!(one.amendment.change, Change::Edit(_)))?;
        Some((edit.id, edit.amendment.version))
    }

    /// Returns the amendments that would stand if all edits were proven.
    pub(crate) fn standing_once_proven(&self, mut all: Vec<Amending>) -> Vec<Amending> {
        for one in &mut all {
            one.proven |= matches!(one.amendment.change, Change::Edit(_));
        }
        self.sort(all).0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(count: u64) -> MessageId {
        format!("0123456789abcdef.0-{count}").parse().unwrap()
    }

    fn by(from: &str, count: u64, version: u64, change: Change) -> Amending {
        let amendment = Amendment { target: id(1), version, change, file: None };
        Amending { id: id(count), from: from.parse().unwrap(), proven: true, amendment }
    }

    fn standing(all: &[Amending]) -> Vec<u64> {
        let from = "ann".parse().unwrap();
        let original = Original {
            chat: Chat::User(from),
            id: id(1),
            from,
            proven: true,
            file: None,
            is_withdrawn: false,
        };
        let [forward, backward] =
            [all.to_vec(), all.iter().rev().cloned().collect()].map(|all| original.sort(all).0);
        assert_eq!(forward, backward);
        forward.iter().map(|one| one.id.count).collect()
    }

    #[test]
    fn the_authors_last_edit_and_each_users_last_reaction_stand_until_the_author_withdraws() {
        let (edit, react) = (|| Change::Edit("x".into()), || Change::React("👍".parse().ok()));
        let mut all = vec![by("ann", 2, 9, edit()), by("ann", 3, 8, edit()), by("bob", 4, 10, edit())];
        all.extend([
            by("bob", 5, 1, react()),
            by("bob", 6, 2, Change::React(None)),
            by("cid", 7, 3, react()),
        ]);
        all.extend([
            by("bob", 8, 1, Change::Unsend),
            Amending { proven: false, ..by("ann", 9, 1, Change::Unsend) },
        ]);
        assert_eq!(standing(&all), [6, 7, 2]);
        all.push(by("ann", 10, 0, Change::Unsend));
        assert_eq!(standing(&all), [10]);
    }
}
