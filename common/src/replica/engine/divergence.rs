//! Notices members that have committed different entries, as they do after an old directory was put back.
//!
//! Such members take no part in each other's elections, and neither copy replaces the other. One that differs from most
//! voters stops.
//!
//! With each status, a member describes the last entry that both have committed. Members that differ also refuse requests
//! while the other has a leader. A follower takes entries only after it has checked its commit point against the leader's
//! log, and no one installs a snapshot that contradicts its own log.

use super::{Engine, Role};
use crate::base::id::UserName;
use crate::replica::errors::Broken;
use crate::replica::history::{Leadership, Probe};
use crate::replica::log::Log;
use crate::replica::message::{Holding, Stance};
use crate::replica::snapshot::Snapshot;

/// Whether a leader's log has the entries that this member has committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Continuity {
    Unchecked,
    Continues,
    Contradicts,
}

impl Engine {
    /// Returns this member's log and another member's copy, if they should have the same entries.
    fn comparable(&self, name: UserName) -> Option<(&Log, Holding)> {
        let (log, copy) = self.local.log.as_ref().zip(self.peers.status(name)?.copy)?;
        (log.lineage == copy.lineage).then_some((log, copy))
    }

    /// Returns the entries that a member is told about: the last one that both have committed, and a leader's.
    pub(super) fn probes_for(&self, name: UserName) -> (Option<Probe>, Option<Probe>) {
        let Some((log, copy)) = self.comparable(name) else { return (None, None) };
        let probe = |end: u64| log.history().probe(end.min(copy.commit));
        (Some(probe(log.commit())), matches!(self.role, Role::Leader(_)).then(|| probe(log.last())))
    }

    /// Whether a member in reach has committed other entries. Before its first request, a log has nothing to lose.
    pub(super) fn differs_from(&self, name: UserName) -> bool {
        let Some((log, copy)) = self.comparable(name) else { return false };
        let Some(probe) = self.peers.checks(name).and_then(|checks| checks.committed) else { return false };
        log.committed().is_used
            && copy.is_used
            && probe.index <= log.commit()
            && log.history().contradicts(probe)
    }

    /// Whether a member in reach takes requests for another state. No one can tell which of the two is the right one.
    pub(super) fn has_rival(&self) -> bool {
        let mut working =
            self.peers.present().filter(|(_, it)| matches!(it.stance, Stance::Leading | Stance::Following));
        working.any(|(name, _)| self.is_stranger(name))
    }

    /// Whether a snapshot has other entries than those that this member has committed.
    pub(super) fn is_contradicted_by(&self, Snapshot { head, appendix, .. }: &Snapshot) -> bool {
        let Some(log) = self.local.log.as_ref().filter(|log| log.lineage == head.lineage) else {
            return false;
        };
        log.history().contradicts(appendix.history.probe(head.index.min(log.commit())))
    }

    fn continuity(&self, leader: UserName) -> Continuity {
        let Some((log, _)) = self.comparable(leader) else { return Continuity::Unchecked };
        let Some(checks) = self.peers.checks(leader) else { return Continuity::Unchecked };
        let current = Leadership { term: self.local.term, leader: self.peers.run(leader) };
        if log.history().probe(log.commit()).leadership.is_none_or(|own| own == current) {
            return Continuity::Continues;
        }
        match checks.continued {
            Some(probe) if probe.index <= log.commit() && log.history().contradicts(probe) => {
                Continuity::Contradicts
            }
            Some(probe) if probe.index == log.commit() => Continuity::Continues,
            _ => Continuity::Unchecked,
        }
    }

    /// Checks the leader's log, and stops this member if it is the one that differs.
    pub(super) fn consider_divergence(&mut self) {
        if let Role::Follower(follower) = &self.role
            && follower.continuity != Continuity::Continues
        {
            let continuity = self.continuity(follower.leader);
            if let Role::Follower(follower) = &mut self.role {
                follower.continuity = continuity;
            }
        }
        if self.voters().count(|name| self.differs_from(name)) >= self.voters().majority() {
            self.local.broken = Some(Broken::Diverged);
        }
    }
}
