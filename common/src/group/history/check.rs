//! Checks who wrote the messages that another member sends as history.

use std::collections::{BTreeMap, BTreeSet};

use super::store::StoredBatch;
use super::stored::StoredMessage;
use crate::base::id::{GroupId, MemberId};
use crate::identity::{Author, Member, MessageHash, UserKey};
use crate::membership::{View, latest};

/// Checks the signatures in one list of messages, while it grows.
#[derive(Clone, Debug)]
pub(in crate::group) struct HistoryCheck {
    /// The group's id, and those that it had under earlier keys.
    pub(super) lineage: Vec<GroupId>,
    /// The keys of the members of the requester's view, which have proven them.
    keys: BTreeMap<MemberId, UserKey>,
    /// The positions of each author's messages since its last signature.
    unsigned: BTreeMap<MemberId, Vec<usize>>,
    /// The authors of which the list has had a signature.
    signed: BTreeSet<MemberId>,
    /// The messages that this member has of runs whose signatures it lacks.
    pub(in crate::group) begun: BTreeMap<MemberId, Vec<StoredBatch>>,
    /// Number of messages in the list that are checked.
    checked: usize,
}

impl HistoryCheck {
    pub(in crate::group) fn new(lineage: Vec<GroupId>, view: &View) -> HistoryCheck {
        let key = |member: &Member| Some(member.proof.as_ref()?.certificate.user);
        let keys = view.members.iter().filter_map(|member| Some((member.id, key(member)?)));
        HistoryCheck {
            lineage,
            keys: keys.collect(),
            unsigned: BTreeMap::new(),
            signed: BTreeSet::new(),
            begun: BTreeMap::new(),
            checked: 0,
        }
    }

    /// Begins a new list.
    pub(super) fn restart(&mut self) {
        self.signed.clear();
        self.unsigned.clear();
        self.checked = 0;
    }

    /// Marks the messages that their authors' signatures prove. Hashes each message once at most.
    pub(in crate::group) fn check(&mut self, list: &mut [StoredMessage]) {
        for position in self.checked..list.len() {
            let id = list[position].id;
            let run = self.unsigned.entry(id.sender).or_default();
            run.push(position);
            if list[position].proof.is_some() {
                let run = std::mem::take(run);
                // Only an author's first signature in the list can reach back before it.
                let is_first = self.signed.insert(id.sender);
                let begun = self.begun.get(&id.sender).filter(|_| is_first).map_or(&[][..], Vec::as_slice);
                _ = self.lineage.iter().any(|&group| self.check_run(group, begun, list, &run));
            }
        }
        self.checked = list.len();
    }

    /// Checks the signature of the last of these messages, which all have the same sender. Returns whether it fits.
    fn check_run(
        &self,
        group: GroupId,
        begun: &[StoredBatch],
        list: &mut [StoredMessage],
        run: &[usize],
    ) -> bool {
        let last = run.last().and_then(|&last| list.get(last));
        let Some((last, proof)) = last.and_then(|last| Some((last, last.proof.clone()?))) else {
            return false;
        };
        let covered = latest(run, usize::from(proof.messages));
        let author = Author { group, member: last.id.sender, name: last.from };
        let Some(listed) = covered.first().map(|&first| list[first].id.count) else { return false };
        let first = listed.saturating_sub(u64::from(proof.messages) - covered.len() as u64);
        let mut hash = MessageHash::new(&author, first);
        for message in begun.iter().cloned().flatten() {
            if (first..listed).contains(&message.id.count) {
                hash.add(&message.payload);
            }
        }
        for (count, message) in (listed..=last.id.count).zip(covered.iter().map(|&position| &list[position]))
        {
            if message.id.count != count || message.from.unmarked() != author.name.unmarked() {
                return false;
            }
            hash.add(&message.payload);
        }
        let is_known_key = self.keys.get(&author.member).is_none_or(|key| *key == proof.author);
        let is_signed = is_known_key && hash.is_signed(&proof);
        covered.iter().for_each(|&position| list[position].proven |= is_signed);
        is_signed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{Incarnation, MessageId, ViewId};
    use crate::identity::UserSecret;

    #[test]
    fn a_signature_proves_only_the_messages_that_it_covers_in_each_list() {
        let member = MemberId { incarnation: Incarnation(7), join: 0 };
        let author = Author { group: GroupId(1), member, name: "ann".parse().unwrap() };
        let mut list = [1, 2].map(|count| StoredMessage {
            proven: false,
            ..StoredMessage::direct(MessageId { sender: member, count }, author.name, "hello".into())
        });
        let mut hash = MessageHash::new(&author, 2);
        hash.add(b"hello");
        list[1].proof = Some(hash.sign(&UserSecret::from_bytes(&[1; 32])).into());
        let view = View { id: ViewId { number: 1, coordinator: member }, members: Vec::new() };
        let mut check = HistoryCheck::new(vec![GroupId(2), author.group], &view);
        for mut list in [list.clone(), list] {
            check.restart();
            check.check(&mut list);
            assert_eq!(list.map(|message| message.proven), [false, true]);
        }
    }
}
