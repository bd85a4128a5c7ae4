//! Ends the requests that need news from other members after their commit: changes of the voters, and comparisons.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::Engine;
use crate::base::id::UserName;
use crate::replica::applier::StateHash;
use crate::replica::comparison::StateComparison;
use crate::replica::entry::Author;
use crate::replica::message::Message;
use crate::replica::requests::{Committed, Outcome};

/// The members' answers to one comparison.
pub(super) type Hashes = BTreeMap<UserName, Option<StateHash>>;

impl Engine {
    /// Passes this member's hash to the one that has asked for it.
    pub(super) fn handle_hashed(&mut self, author: Author, hash: Option<StateHash>) {
        if author.run == self.local.run {
            self.handle_hash(self.local.me, author.number, hash);
        } else if let Some(peer) = self.peers.0.values_mut().find(|peer| peer.run() == Some(author.run))
            && peer.is_reachable
        {
            peer.hashes.push_back(Message::Hash(author.number, hash));
        }
    }

    /// An answer may come before the news of the commit.
    pub(super) fn handle_hash(&mut self, from: UserName, number: u64, hash: Option<StateHash>) {
        if self.local.requests.is_under_way(number) {
            self.hashes.entry(number).or_default().insert(from, hash);
        }
    }

    pub(super) fn settle(&mut self) {
        for request in std::mem::take(&mut self.local.requests.committed) {
            let outcome = if request.is_change {
                self.is_stored_by_majority(request.index).then_some(Outcome::Passed(request.index))
            } else {
                self.comparison(request).map(|comparison| Outcome::Compared(Box::new(comparison)))
            };
            let requests = &mut self.local.requests;
            match outcome {
                Some(outcome) => requests.finish(request.ticket, outcome),
                None if requests.is_open(request.ticket) => requests.committed.push(request),
                None => {}
            }
        }
        self.hashes.retain(|&number, _| self.local.requests.is_under_way(number));
    }

    /// Whether most voters would know after a power cut that this entry is committed. Until then they need the former ones.
    fn is_stored_by_majority(&self, index: u64) -> bool {
        let stored_commit = |name| match self.peers.status(name).and_then(|status| status.copy) {
            _ if !self.holds(name) => 0,
            Some(copy) => copy.stored_commit,
            None => self.local.stored_header().commit,
        };
        self.voters().reached_by(self.voters().majority(), stored_commit) >= index
    }

    /// Returns the result, once all have answered that can, or the time is over.
    fn comparison(&self, request: Committed) -> Option<StateComparison> {
        let hashes = self.hashes.get(&request.number);
        let answer = |name| hashes.and_then(|hashes| hashes.get(&name).copied());
        let can_answer = |name| name == self.local.me || self.holds(name);
        let members = self.members();
        let is_awaited = members.iter().any(|&name| can_answer(name) && answer(name).is_none());
        if is_awaited && !self.local.requests.is_over(request.ticket, self.now) {
            return None;
        }
        let mut by_hash: BTreeMap<StateHash, Vec<UserName>> = BTreeMap::new();
        let mut unanswered = Vec::new();
        for name in members {
            match answer(name).flatten() {
                Some(hash) => by_hash.entry(hash).or_default().push(name),
                None => unanswered.push(name),
            }
        }
        let mut groups = Vec::from_iter(by_hash.into_values());
        groups.sort_by_key(|group| (Reverse(group.len()), group[0]));
        Some(StateComparison { index: request.index, groups, unanswered })
    }
}
