//! Says whether a request could succeed.
//!
//! A leader and a quorum are not enough for that: disks may hang, or a link may lose all entries. So a member also watches
//! whether entries and its own proposals get committed.

use std::time::Duration;

use super::divergence::Continuity;
use super::peers::Pace;
use super::{Engine, Role};
use crate::base::id::UserName;
use crate::base::time::Instant;
use crate::replica::entry::Content;
use crate::replica::errors::NoQuorum;
use crate::replica::limits::LATE;
use crate::replica::message::Message;

/// The time between two attempts to save a state that could not be saved.
const SAVE_AGAIN_AFTER: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Health {
    /// Whether the commit point follows the end of the log, and whether this member's proposals end.
    commits: Pace,
    proposals: Pace,
    /// When the application last asked.
    watched_at: Option<Instant>,
    /// When a leader last looked whether its log is idle, and its last entry then.
    sampled: (Instant, u64),
    /// When to try again to save a state that could not be saved.
    save_again_at: Instant,
}

impl Engine {
    /// Returns whether a request could succeed now.
    pub fn status(&self) -> Result<(), NoQuorum> {
        self.readiness()?;
        let is_stalled = self.health.commits.lags || self.health.proposals.lags;
        if is_stalled || self.local.requests.has_failed(self.now) { Err(NoQuorum::Slow) } else { Ok(()) }
    }

    /// Notes that the application has asked for the status. The disks are then tried, even if no one writes.
    pub fn watch_health(&mut self, now: Instant) {
        self.health.watched_at = Some(now);
    }

    pub(super) fn is_watched(&self) -> bool {
        self.health.watched_at.is_some_and(|at| self.now.since(at) < 2 * LATE)
    }

    /// Returns why the last snapshot for the disk has failed, if it has.
    pub fn save_failure(&self) -> Option<&str> {
        self.local.storage.as_ref()?.save_failure.as_deref()
    }

    /// Returns whether this member can send requests now.
    pub(super) fn readiness(&self) -> Result<(), NoQuorum> {
        if self.view.is_none() {
            return Err(NoQuorum::Forming);
        }
        self.term_status()?;
        if self.local.is_loading() || (self.pace.lags && self.local.applied == self.local.commit()) {
            Err(NoQuorum::CatchingUp)
        } else if self.pace.lags {
            Err(NoQuorum::Slow)
        } else {
            Ok(())
        }
    }

    fn term_status(&self) -> Result<(), NoQuorum> {
        if self.has_rival() {
            return Err(NoQuorum::OtherState);
        }
        if let Some(download) = &self.download {
            return Err(download.obstacle());
        }
        let continuity = match &self.role {
            Role::Leader(_) => Continuity::Continues,
            Role::Follower(follower) => follower.continuity,
            Role::Seeker | Role::Candidate(_) if self.has_nothing_to_join() => {
                return Err(NoQuorum::NothingToJoin);
            }
            Role::Seeker | Role::Candidate(_) => {
                // Two histories can keep each other from winning the votes of those who have only their common part.
                let waiting = if self.has_strange_voter() { NoQuorum::OtherState } else { NoQuorum::Forming };
                self.mandate(|_, _| true)?;
                return Err(self.minority_ahead().unwrap_or(waiting));
            }
        };
        match (&self.local.log, continuity) {
            (_, Continuity::Contradicts) => Err(NoQuorum::OtherState),
            (Some(log), Continuity::Continues)
                if log.commit_term() == self.local.term && self.local.stored_header().is_holder =>
            {
                Ok(())
            }
            _ => Err(NoQuorum::CatchingUp),
        }
    }

    /// Returns the lack of a majority that only a newer log shows, because this member has missed a change of the voters.
    fn minority_ahead(&self) -> Option<NoQuorum> {
        let own_end = self.own_status().copy.map(|copy| copy.end);
        self.fellows().find_map(|(fellow, status)| {
            let (end, voters) = self.peers.0.get(&fellow)?.next_voters.as_ref()?;
            let is_ahead = status.copy?.end == *end && own_end < Some(*end);
            let present = voters.count(|name| name == self.local.me || self.peers.status(name).is_some());
            let minority = NoQuorum::Minority { present, voters: voters.len() };
            (is_ahead && present < voters.majority()).then_some(minority)
        })
    }

    /// Tells a member of a change of the voters that no leader can bring it.
    pub(super) fn poll_next_voters(&mut self, to: UserName) -> Option<Message> {
        if self.leader().is_some() || !std::mem::take(&mut self.peers.0.get_mut(&to)?.are_next_voters_due) {
            return None;
        }
        let voters = self.electorates().nth(1)?.clone();
        Some(Message::NextVoters(self.own_status().copy?.end, voters))
    }

    /// Whether all in reach are empty, and `join_only` here or at a voter rules out a first start.
    fn has_nothing_to_join(&self) -> bool {
        let is_empty =
            self.local.log.is_none() && self.peers.present().all(|(_, status)| status.copy.is_none());
        is_empty && (self.local.is_join_only || self.voters().iter().any(|name| self.waits_to_join(name)))
    }

    pub(super) fn check_pace(&mut self) {
        let leaders = self.leader().and_then(|leader| self.peers.status(leader)?.copy);
        let commit = self.local.commit();
        self.pace.check(self.now, self.local.applied, leaders.map_or(0, |copy| copy.commit).max(commit));
        // What a follower has beyond its leader's log will never be committed.
        self.health.commits.check(self.now, commit, leaders.map_or(self.local.last(), |copy| copy.end.index));
        let (ended, proposed) = self.local.requests.progress();
        self.health.proposals.check(self.now, ended, proposed);
    }

    /// Repeats a failed snapshot while someone watches, so that the status shows when `save` works again.
    pub(super) fn try_saving(&mut self) {
        if self.save_failure().is_none() || self.local.is_saving() {
            self.health.save_again_at = self.now + SAVE_AGAIN_AFTER;
        } else if self.is_watched() && self.health.save_again_at <= self.now {
            self.health.save_again_at = self.now + SAVE_AGAIN_AFTER;
            self.local.save();
        }
    }

    /// Lets a leader append an empty entry if its log is idle while someone watches. Only a write shows a hung disk.
    pub(super) fn try_disks(&mut self) {
        let (sampled_at, last) = self.health.sampled;
        if !matches!(self.role, Role::Leader(_)) || self.now.since(sampled_at) < LATE {
            return;
        }
        let is_watched = self.is_watched()
            || self.fellows().any(|(name, _)| self.peers.checks(name).is_some_and(|it| it.is_watched));
        let is_idle = self.local.last() == last && self.local.commit() == last;
        if is_watched && is_idle && self.local.storage.is_some() && self.local.is_used() {
            self.append(None, Content::Mark { is_extended: false });
        }
        self.health.sampled = (self.now, self.local.last());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::engine::Settings;
    use crate::replica::entry::{Entry, Ledger, Lineage};
    use crate::replica::limits::{HEARTBEAT, LogLimits};
    use crate::replica::log::Log;
    use crate::replica::snapshot::Head;
    use crate::replica::voters::Voters;

    fn names(list: &str) -> Vec<UserName> {
        list.split(' ').map(|name| name.parse().unwrap()).collect()
    }

    /// Returns a member of a replica whose voter Cid is down. Dan is no voter.
    fn holder(me: &str, seed: u64) -> Engine {
        let settings = Settings {
            me: me.parse().unwrap(),
            voters: names("ann bob cid"),
            is_join_only: false,
            version: 0,
            patience: LATE,
            limits: LogLimits::default(),
            seed,
        };
        let mut engine = Engine::new(Instant::ZERO, settings, None);
        let lineage = Lineage { founders: engine.founders.hash(), origin: 1, era: 0 };
        let ledger = Ledger::new(engine.founders.clone(), 0);
        engine.local.log = Some(Log::after(&Head { lineage, index: 0, term: 0, ledger, version: 0 }));
        engine.local.is_holder = true;
        engine.handle_view(Instant::ZERO, names("ann bob dan"));
        for name in names("ann bob dan").into_iter().filter(|name| name.as_str() != me) {
            engine.handle_reach(Instant::ZERO, name, true);
        }
        engine
    }

    #[test]
    fn a_member_that_has_missed_a_change_of_the_voters_learns_that_they_lack_a_majority() {
        let mut engines = [holder("ann", 1), holder("bob", 2), holder("dan", 3)];
        for voter in &mut engines[..2] {
            let content = Content::Voters(Voters::new(names("ann cid")));
            voter.local.log.as_mut().unwrap().append(Entry { term: 0, author: None, content });
        }
        for now in (0..4).map(|beats| Instant::ZERO + HEARTBEAT * beats) {
            for (from, to) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
                let [from, to] = engines.get_disjoint_mut([from, to]).unwrap();
                from.advance(now);
                while let Some(bytes) = from.poll_direct(now, to.local.me, &[]) {
                    to.handle_direct(now, from.local.me, &bytes);
                }
            }
        }
        let minority = Err(NoQuorum::Minority { present: 1, voters: 2 });
        assert_eq!(engines.map(|engine| engine.status()), [minority; 3]);
    }
}
