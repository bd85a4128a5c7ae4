//! Notes: what one node tells another in private, without its user.

use bytes::Bytes;
use decury::base::id::{GroupId, MessageId};
use decury::base::limits::MESSAGE_MAX;
use decury::base::list::List;
use decury::identity::{KeyChange, UserKey};
use serde::{Deserialize, Serialize};

use super::holding::Holding;
use super::kind::NOTE;
use crate::Login;
use crate::base::short_text::DisplayName;
use crate::groups::charter::Charter;
use crate::groups::conversation::Continuation;
use crate::groups::group_facts::{Details, EARLIER_MAX, GroupFacts};
use crate::groups::handover::{Handover, Invited};
use crate::groups::presence::Presence;

/// The present id of a group, and its earlier ones. The receiver may not know of the last keys.
pub type GroupIds = List<GroupId, { EARLIER_MAX + 1 }>;

/// A note. The skipped fields are encoded behind all else, and an old letter may lack them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// The sender's display name, for a user who only reads its letters.
    Name(DisplayName),
    /// What the sender knows about the group that has this id there.
    Facts(GroupId, Box<GroupFacts>),
    /// The sender has removed the receiver from the group that had this id.
    Removed(GroupId),
    /// A user has replaced a key.
    KeyChange(Box<KeyChange>),
    /// The sender has left the group that had these ids, and has written these encoded messages there last.
    Farewell(GroupIds, Bytes, #[serde(skip)] Option<Box<Presence>>),
    /// The sender has moved on from the group that had these ids. A founder says who is invited.
    Moved(GroupIds, Continuation, #[serde(skip)] Option<Invited>),
    /// The sender has accepted the second key in the place of the first, for a user of this name.
    Accepted(Login, UserKey, UserKey),
    /// The sender wants to follow the receiver to a continuation.
    Handover(Box<Handover>),
    /// A user has left the group that had these ids, or is back.
    Presence(GroupIds, Box<Presence>),
    /// The sender cannot enter the group with this id, because a member has its name.
    NameTaken(GroupId),
    /// The sender has stored these group messages of the receiver. It travels in a letter.
    Holding(Box<Holding>),
    /// The same for a private message.
    Receipt(MessageId),
    /// The sender has taken back what [`Note::Accepted`] has said.
    Recanted(Login, UserKey, UserKey),
}

impl Note {
    /// Encodes the note as a private message.
    pub fn encode(&self) -> Bytes {
        // Encoding into memory cannot fail.
        let mut bytes = postcard::to_extend(self, vec![NOTE]).unwrap_or_default();
        let tail = match self {
            Note::Facts(_, facts) => Ok(encode_tail(facts, MESSAGE_MAX.saturating_sub(bytes.len()))),
            Note::Farewell(.., Some(presence)) => postcard::to_stdvec(presence),
            Note::Moved(.., Some(invited)) => postcard::to_stdvec(invited),
            _ => Ok(Vec::new()),
        };
        bytes.extend(tail.unwrap_or_default());
        bytes.into()
    }

    /// Decodes a private message, if it is a valid note.
    pub fn decode(payload: &[u8]) -> Option<Note> {
        let (mut note, tail) = postcard::take_from_bytes(payload.strip_prefix(&[NOTE])?).ok()?;
        match &mut note {
            _ if tail.is_empty() => {}
            Note::Facts(_, facts) => {
                let (details, names) = postcard::take_from_bytes(tail).ok()?;
                facts.details = details;
                if !names.is_empty() {
                    facts.names = postcard::from_bytes(names).ok()?;
                }
            }
            Note::Farewell(.., presence) => *presence = Some(postcard::from_bytes(tail).ok()?),
            Note::Moved(.., invited) => *invited = Some(postcard::from_bytes(tail).ok()?),
            _ => {}
        }
        let is_bounded = match &note {
            Note::Facts(_, facts) => facts.is_bounded(),
            Note::Handover(handover) => handover.charter.as_ref().is_none_or(Charter::is_bounded),
            _ => true,
        };
        is_bounded.then_some(note)
    }
}

/// Encodes the details, and then the names if there is room for them too.
fn encode_tail(facts: &GroupFacts, room: usize) -> Vec<u8> {
    let mut tail = encode_details(facts, room);
    let names = postcard::to_stdvec(&facts.names).unwrap_or_default();
    if !tail.is_empty() && !facts.names.is_empty() && tail.len() + names.len() <= room {
        tail.extend(names);
    }
    tail
}

/// Encodes the details in at most `room` bytes. Visitors who are no longer in the roster give way first.
fn encode_details(facts: &GroupFacts, room: usize) -> Vec<u8> {
    let encode = |details: &Details| postcard::to_stdvec(details).ok().filter(|bytes| bytes.len() <= room);
    encode(&facts.details).unwrap_or_else(|| {
        let mut details = facts.details.clone();
        details.visits.retain(|visitor, _| facts.key_holders.contains_key(visitor));
        encode(&details).unwrap_or_default()
    })
}

#[cfg(test)]
mod tests {
    use decury::base::limits::PAYLOAD_MAX;
    use decury::base::rng::Rng;
    use decury::identity::{UserKey, UserSecret};

    use super::*;
    use crate::groups::charter::{Charter, Decision, KEY_HOLDERS_MAX, Removal};
    use crate::groups::group_facts::NAMES_MAX;
    use crate::payload::stamp::Stamp;
    use crate::people::signed_name::SignedName;
    use crate::people::visit::{HostTag, Visit};

    /// Returns the largest facts with this many removals.
    fn facts(removals: u8) -> Note {
        let (founder, name) = (UserSecret::from_bytes(&[1; 32]), "x".repeat(50).parse().unwrap());
        let keys = |count: usize| Vec::from_iter((0..count).map(|n| UserKey([n as u8; 32])));
        let mut charter =
            Charter::founded(founder.key(), Charter::first_key(founder.key(), [1; 16])).unwrap();
        for n in 0..removals {
            let (key, stay, gone) = (UserKey([n; 32]), keys(KEY_HOLDERS_MAX), keys(n.into()));
            let removal = Removal { key, name, left: GroupId(u64::MAX), secret: [n; 16], stay, gone };
            charter.decide(&founder, Decision::Removal(removal));
        }
        let key_holders = keys(KEY_HOLDERS_MAX).into_iter().map(|key| (key, name)).collect();
        let earlier = (0..EARLIER_MAX as u64).map(|n| GroupId(u64::MAX - n)).collect();
        let title = (u64::MAX, "🙂".repeat(100).parse().ok());
        let visit = Visit::signed(&founder, HostTag::of(founder.key()));
        let details = Details {
            title_by: Some(founder.key()),
            seen: keys(KEY_HOLDERS_MAX).into_iter().map(|key| (key, u32::MAX.into())).collect(),
            visits: keys(KEY_HOLDERS_MAX).into_iter().map(|key| (key, visit.clone())).collect(),
        };
        Note::Facts(
            GroupId(1),
            Box::new(GroupFacts {
                title,
                charter: Some(charter),
                key_holders,
                earlier,
                details,
                ..GroupFacts::default()
            }),
        )
    }

    #[test]
    fn facts_pass_between_programs_with_and_without_details() {
        let Note::Facts(id, whole) = facts(2) else { unreachable!() };
        let plain = Note::Facts(id, Box::new(GroupFacts { details: Details::default(), ..*whole }));
        assert_eq!(postcard::from_bytes(&facts(2).encode()[1..]), Ok(plain.clone()));
        assert_eq!(Note::decode(&postcard::to_extend(&plain, vec![NOTE]).unwrap()), Some(plain));
    }

    #[test]
    fn names_follow_the_note_of_earlier_releases_unless_it_is_full() {
        let name =
            SignedName::signed(&UserSecret::from_bytes(&[1; 32]), u64::MAX, "𠀀".repeat(32).parse().ok());
        let named = |removals, count: usize| {
            let Note::Facts(id, mut facts) = facts(removals) else { unreachable!() };
            facts.names = (0..count).map(|n| (UserKey([n as u8; 32]), name.clone())).collect();
            Note::Facts(id, facts)
        };
        assert!(named(2, NAMES_MAX).encode().starts_with(&facts(2).encode()));
        assert_eq!(Note::decode(&named(2, NAMES_MAX).encode()), Some(named(2, NAMES_MAX)));
        assert_eq!(Note::decode(&named(2, NAMES_MAX + 1).encode()), None);
        assert_eq!(Note::decode(&named(32, NAMES_MAX).encode()), Some(facts(32)));
    }

    #[test]
    fn the_largest_note_fits_a_message_and_a_larger_one_is_refused() {
        assert!(facts(32).encode().len() <= PAYLOAD_MAX);
        assert_eq!([32, 33].map(|removals| Note::decode(&facts(removals).encode())), [Some(facts(32)), None]);
    }

    #[test]
    fn whatever_decodes_as_a_note_or_a_stamp_survives_another_round() {
        let stamp = Stamp { micros: 7, name: "José".parse().ok() };
        let (mut rng, all) = (Rng::from_seed(1), [facts(1).encode(), stamp.encode()]);
        for round in 0..1_000 {
            let mut bytes = all[round % 2].to_vec();
            let at = rng.below(bytes.len() as u64) as usize;
            bytes[at] = rng.bits() as u8;
            assert!(Note::decode(&bytes).is_none_or(|note| Note::decode(&note.encode()) == Some(note)));
            assert!(Stamp::decode(&bytes).is_none_or(|stamp| Stamp::decode(&stamp.encode()) == Some(stamp)));
        }
    }
}
