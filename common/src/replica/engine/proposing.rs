//! Sends this member's requests to the leader.

use std::time::Duration;

use super::Engine;
use crate::base::id::UserName;
use crate::replica::errors::{BadChange, NoQuorum};
use crate::replica::limits::LATE;
use crate::replica::log::Log;
use crate::replica::message::Propose;
use crate::replica::requests::{Allowed, Outcome, Proposed};
use crate::replica::voters::Change;

impl Engine {
    /// Proposes the waiting commands and barriers, as far as there is room.
    pub(super) fn propose(&mut self) {
        loop {
            if self.local.requests.has_waiting() && self.readiness().is_ok() {
                let time = self.agreed_time();
                if let Some(allowed) = self.allowed(time) {
                    self.local.requests.set_time(time);
                    self.local.requests.propose(self.local.term, allowed);
                }
            }
            // A leader takes its own proposals at once. If it is the only voter, that may make room for more.
            let Some(propose) = self.poll_proposal(self.local.me) else { return };
            self.handle_propose(self.local.run, propose);
            self.lead();
        }
    }

    /// Returns the median of the members' clocks, so that a single wrong one does no harm.
    ///
    /// Of two in the middle it takes the earlier, because the time cannot come back from the future.
    fn agreed_time(&self) -> u64 {
        let others = self.fellows().filter_map(|(name, _)| self.peers.0.get(&name)?.time_of_day(self.now));
        let mut times = Vec::from_iter(others.chain([self.time_of_day()]));
        times.sort_unstable();
        times[(times.len() - 1) / 2].max(self.local.log.as_ref().map_or(0, Log::time))
    }

    /// Returns what the others can take, once that is known.
    ///
    /// The first command of a new version stops all members with an older one. So it is refused while one is in reach.
    fn allowed(&self, time: u64) -> Option<Allowed> {
        let version = self.local.version;
        let log = self.local.log.as_ref()?;
        let ids = if log.used_ids().is_full(time) { Err(NoQuorum::Slow) } else { Ok(()) };
        if log.committed().version >= version {
            return Some(Allowed { version: Some(version), ids });
        }
        let is_known = self.has_heard_all() && self.mandate(|_, _| true).is_ok();
        let all_have_it = self.fellows().all(|(_, status)| status.version >= version);
        is_known.then_some(Allowed { version: all_have_it.then_some(version), ids })
    }

    /// Proposes the first waiting change of the voters, once the leader is likely to take it.
    pub(super) fn propose_change(&mut self) {
        let Some((ticket, change)) = self.local.requests.waiting_change() else { return };
        if self.readiness().is_err() || self.electorates().count() > 1 {
            return;
        }
        if self.change_since.is_none_or(|(known, _)| known != ticket) {
            self.change_since = Some((ticket, self.now));
        }
        match self.check_own_change(change) {
            Ok(()) => self.local.requests.add_proposal(
                self.local.term,
                ticket..ticket + 1,
                Proposed::Change(change),
            ),
            Err(BadChange::NoHolder | BadChange::NoMajority) => {}
            Err(reason) => self.local.requests.finish(ticket, Outcome::Declined(reason)),
        }
    }

    /// Checks a change against fresh answers. A voter that has just crashed is still in reach, and a change that counted on
    /// it would stop the replica.
    pub(super) fn check_own_change(&self, change: Change) -> Result<(), BadChange> {
        let voters = self.check_change(change)?;
        let since = self.change_since.map_or(self.now, |(_, since)| since);
        let answers = |name| name == self.local.me || self.peers.has_answered_since(name, since);
        let has_majority = voters.count(|name| answers(name) && self.holds(name)) >= voters.majority();
        match change {
            _ if !has_majority || !self.leader().is_some_and(answers) => Err(BadChange::NoMajority),
            Change::Remove(name) if !self.voters().has(name) => Err(BadChange::NoVoter),
            _ => Ok(()),
        }
    }

    /// Sends all proposals again if one is overdue, since the leader has dropped those after a lost one.
    pub(super) fn repeat_proposals(&mut self) {
        let overdue_after =
            LATE + 4 * self.leader().map_or(Duration::ZERO, |leader| self.peers.delay(leader));
        let proposals = &mut self.local.requests.proposals;
        let first = proposals.iter().find(|proposal| !proposal.is_logged);
        if first.and_then(|it| it.sent_at).is_some_and(|at| self.now.since(at) > overdue_after) {
            for proposal in proposals.iter_mut().filter(|it| !it.is_logged) {
                proposal.sent_at = None;
            }
        }
    }

    /// Returns the next proposal to send, if `to` is the leader.
    pub(super) fn poll_proposal(&mut self, to: UserName) -> Option<Propose> {
        self.leader().filter(|&leader| leader == to)?;
        let term = self.local.term;
        let mut after = None;
        for proposal in self.local.requests.proposals.iter_mut().filter(|it| it.term == term) {
            if proposal.sent_at.is_none() {
                proposal.sent_at = Some(self.now);
                return Some(Propose {
                    term,
                    number: proposal.number,
                    after,
                    content: proposal.content.clone(),
                });
            }
            after = Some(proposal.number);
        }
        None
    }
}
