//! The files that a session knows, and the people who may have them.

use std::collections::BTreeMap;

use decury::base::id::{Incarnation, UserName};
use decury::endpoint::ViewMember;
use decury_model::{Chat, FileHash, FileOffer, FileReport, FileState, Login};

use super::FILES_MAX;
use super::packet::OfferTag;
use crate::session::context::Core;

/// The files by number.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownFiles {
    files: BTreeMap<u32, FileReport>,
    /// The number of the last file.
    last: u32,
}

impl KnownFiles {
    pub(super) fn new(former: Vec<FileReport>) -> KnownFiles {
        let files: BTreeMap<u32, FileReport> = former.into_iter().map(|file| (file.number, file)).collect();
        KnownFiles { last: files.keys().next_back().copied().unwrap_or(0), files }
    }

    /// Returns the number of the next file.
    pub(super) fn next_number(&mut self) -> u32 {
        self.last += 1;
        self.last
    }

    pub(super) fn get(&self, number: u32) -> Option<&FileReport> {
        self.files.get(&number)
    }

    pub(super) fn get_mut(&mut self, number: u32) -> Option<&mut FileReport> {
        self.files.get_mut(&number)
    }

    pub(super) fn remove(&mut self, number: u32) -> Option<FileReport> {
        self.files.remove(&number)
    }

    /// Returns all files, the oldest first.
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &FileReport> {
        self.files.values()
    }

    pub(super) fn has_room(&self) -> bool {
        self.files.len() < FILES_MAX
    }

    /// Adds a file. If there are too many, the oldest one of the user who offers most is forgotten, so that no one can
    /// push out the files of others. Returns that file.
    pub(super) fn add(&mut self, file: FileReport) -> Option<FileReport> {
        let mut forgotten = None;
        if self.files.len() >= FILES_MAX {
            let mut counts = BTreeMap::<UserName, usize>::new();
            let finished = || self.iter().filter(|file| file.state != FileState::Running);
            finished().for_each(|file| *counts.entry(file.from).or_default() += 1);
            let busiest = counts.into_iter().max_by_key(|(_, count)| *count).map(|(user, _)| user);
            let oldest = finished().find(|file| Some(file.from) == busiest).map(|file| file.number);
            forgotten = oldest.and_then(|number| self.files.remove(&number));
        }
        self.files.insert(file.number, file);
        forgotten
    }

    /// Whether an offer is known already. If its message `is_old`, it may come again after a crash.
    pub(super) fn has(&self, from: UserName, to: Chat, offer: &FileOffer, is_old: bool) -> bool {
        let is_open = |file: &FileReport| matches!(file.state, FileState::Offered | FileState::Running);
        let is_it = |file: &FileReport| (file.from, file.to, &file.offer) == (from, to, offer);
        self.iter().any(|file| is_it(file) && (is_old || is_open(file)))
    }

    /// Whether a node that does not get a file should hear that this one lacks it.
    ///
    /// A member may be outside of this node's view for a moment, a receiver's new key may not be accepted yet, and an unknown
    /// file may be on another computer of the user.
    pub(super) fn is_lacking(&self, core: &Core, hash: FileHash, node: Incarnation, is_cached: bool) -> bool {
        let may_get_later = |file: &FileReport| match file.to {
            Chat::Group(_) => file.is_there() || is_cached,
            Chat::User(to) => {
                let asker = core.endpoint.name_of(node);
                file.is_there() && asker.is_some_and(|user| Login::from(to).is_of(user))
            }
        };
        let is_elsewhere = |file: &FileReport| {
            file.from == core.config.name && file.is_elsewhere() && !core.devices.is_empty()
        };
        let mut files = self.iter().filter(|file| file.offer.hash == hash && !is_elsewhere(file)).peekable();
        (files.peek().is_some() || core.devices.is_empty()) && !files.any(may_get_later)
    }

    /// Returns an offer of this content that the user has made on another computer.
    pub(super) fn offered_elsewhere(&self, me: UserName, hash: FileHash) -> Option<&FileReport> {
        self.iter().find(|file| file.offer.hash == hash && file.from == me && !file.is_sent_by(me))
    }

    /// Returns a file with this hash that a node may get from this one, and whether it is the offer that the node means.
    pub(super) fn served(
        &self,
        core: &Core,
        hash: FileHash,
        tag: Option<OfferTag>,
        to: Incarnation,
        is_cached: bool,
    ) -> Option<(&FileReport, bool)> {
        let is_at_hand = |file: &FileReport| {
            file.is_there() || (is_cached && file.to.group().is_some() && file.state != FileState::Cancelled)
        };
        let files =
            self.iter().filter(|file| file.offer.hash == hash && is_at_hand(file) && may_get(core, file, to));
        let files = files.map(|file| (file, tag.is_none_or(|tag| tag == OfferTag::of(file))));
        files.max_by_key(|&(file, is_meant)| (is_meant, file.number))
    }
}

/// Whether a node has got the offer of a file, and so may get the file.
fn may_get(core: &Core, file: &FileReport, node: Incarnation) -> bool {
    // A member's other computer is in no view with this node.
    let key = core.endpoint.certificate(node).map(|its| its.user);
    match file.to {
        _ if core.is_retired_node(node) => false,
        _ if key == Some(core.me) => true,
        Chat::Group(group) => {
            let is_it =
                |member: &ViewMember| member.id.incarnation == node || (key.is_some() && member.key == key);
            core.endpoint.view(group).is_some_and(|view| view.members.iter().any(is_it))
                || core.company_elsewhere(group).any(|member| Some(member) == key)
        }
        Chat::User(to) => core.endpoint.name_of(node).is_some_and(|user| user == to || user == file.from),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_user_can_push_out_the_offers_of_others() {
        let mut known = KnownFiles::default();
        let mut add = |from: &str| {
            let offer = FileOffer { name: "f".to_owned(), bytes: 1, hash: FileHash([1; 32]) };
            let number = known.next_number();
            let to = Chat::Group("lobby".parse().unwrap());
            known.add(FileReport::new(number, from.parse().unwrap(), to, offer));
            number
        };
        let first = add("ann");
        let second = add("cid");
        (0..2 * FILES_MAX).for_each(|_| _ = add("cid"));
        assert!(known.get(first).is_some() && known.get(second).is_none());
        assert_eq!(known.iter().count(), FILES_MAX);
    }
}
