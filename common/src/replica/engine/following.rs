//! Copies the leader's log.
//!
//! Each term begins at the follower's commit point, once it has seen that the leader has the same entry there.

use super::divergence::Continuity;
use super::{Engine, Role};
use crate::base::id::UserName;
use crate::replica::entry::Lineage;
use crate::replica::local::Local;
use crate::replica::message::{Ack, Append, Message};

#[derive(Clone, Debug)]
pub(super) struct Follower {
    pub(super) leader: UserName,
    pub(super) lineage: Lineage,
    pub(super) continuity: Continuity,
    /// The last entry that has come from this leader.
    received: u64,
    has_gap: bool,
    /// What the leader was told since the last heartbeat: the last stored entry, and whether this member is a holder.
    told: Option<(u64, bool)>,
}

impl Follower {
    pub(super) fn new(leader: UserName, lineage: Lineage) -> Follower {
        Follower {
            leader,
            lineage,
            continuity: Continuity::Unchecked,
            received: 0,
            has_gap: true,
            told: None,
        }
    }

    /// Returns the last entry up to which this member's log is the leader's, unless it has another lineage.
    pub(super) fn matched(&self, local: &Local) -> Option<u64> {
        (local.lineage() == Some(self.lineage)).then(|| self.received.max(local.commit()))
    }

    pub(super) fn tick(&mut self) {
        self.told = None;
    }
}

impl Engine {
    pub(super) fn handle_append(&mut self, from: UserName, append: Append) {
        let Role::Follower(follower) = &mut self.role else { return };
        let Some(matched) = follower.matched(&self.local) else { return };
        if follower.leader != from || append.term != self.local.term {
            return;
        }
        if follower.continuity != Continuity::Continues {
            return;
        }
        follower.has_gap = append.first > matched + 1 || self.local.is_clogged();
        if follower.has_gap {
            return;
        }
        follower.received = matched;
        for (index, entry) in (append.first..).zip(append.entries).filter(|&(index, _)| index > matched) {
            self.local.put(index, entry);
            follower.received = index;
        }
        if !self.local.is_holder && append.admission.is_some_and(|index| index <= follower.received) {
            self.local.is_holder = true;
            self.has_news = true;
        }
        self.local.commit_to(append.commit.min(follower.received));
    }

    pub(super) fn poll_ack(&mut self, to: UserName) -> Option<Message> {
        let Role::Follower(follower) = &mut self.role else { return None };
        if follower.continuity != Continuity::Continues {
            return None;
        }
        let header = self.local.stored_header();
        let is_stored = header.term == self.local.term && header.lineage == Some(follower.lineage);
        let matched = follower.matched(&self.local).filter(|_| follower.leader == to && is_stored)?;
        let stored = matched.min(self.local.stored());
        if follower.told.replace((stored, header.is_holder)) == follower.told {
            return None;
        }
        let has_gap = std::mem::take(&mut follower.has_gap) && !self.local.is_clogged();
        Some(Message::Ack(Ack { term: header.term, matched, stored, is_holder: header.is_holder, has_gap }))
    }
}
