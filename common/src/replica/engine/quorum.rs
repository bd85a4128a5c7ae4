//! Which members count, and whether they are enough.
//!
//! An entry is committed once a majority has stored it. A voter that has lost its memory or its disk has forgotten what it
//! stored. So an election needs a majority, and in it so many *holders* that one of them was in every other majority.

use std::time::Duration;

use super::Engine;
use crate::base::id::UserName;
use crate::replica::entry::Lineage;
use crate::replica::errors::{BadChange, NoQuorum};
use crate::replica::limits::LATE;
use crate::replica::message::Status;
use crate::replica::voters::{Change, Voters};

/// The ground on which members may elect a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mandate {
    /// Enough of them are holders.
    Memory,
    /// They are all voters, and know of no request.
    FirstStart,
    /// The operator accepts a loss, and asks for this era.
    Forced(u64),
}

impl Engine {
    /// Returns the committed voters.
    pub(super) fn voters(&self) -> &Voters {
        self.local.log.as_ref().map_or(&self.founders, |log| &log.committed().voters)
    }

    /// Returns the lists of which each must agree: while a change is not committed, the old and the new one.
    pub(super) fn electorates(&self) -> impl Iterator<Item = &Voters> {
        let latest = self.local.log.as_ref().map(|log| &log.latest().voters);
        [self.voters()].into_iter().chain(latest.filter(|&latest| latest != self.voters()))
    }

    pub(super) fn is_voter(&self, name: UserName) -> bool {
        self.electorates().any(|voters| voters.has(name))
    }

    /// Whether one of two copies may replace the other. A directory is tied to its first start.
    pub(super) fn is_related(&self, one: Lineage, other: Lineage) -> bool {
        let is_recovered = one.era != other.era && self.local.storage.is_none();
        one.founders == other.founders && (one.origin == other.origin || is_recovered)
    }

    /// Whether this member and another one have used copies that have nothing to do with each other.
    pub(super) fn is_stranger(&self, name: UserName) -> bool {
        let theirs = self.peers.status(name).and_then(|status| status.copy);
        let Some((mine, theirs)) = self.local.lineage().zip(theirs) else { return false };
        let has_other_origin =
            self.local.is_used() && theirs.is_used && !self.is_related(mine, theirs.lineage);
        has_other_origin || self.differs_from(name)
    }

    /// Returns the other members in reach that take part in this one's terms.
    pub(super) fn fellows(&self) -> impl Iterator<Item = (UserName, &Status)> {
        self.peers.present().filter(|&(name, _)| !self.is_stranger(name))
    }

    /// Whether this member knows that a state exists, and so rules out a first start. For a voter, `join_only` says so.
    pub(super) fn expects_state(&self) -> bool {
        let me = self.local.me;
        self.knows_of_use || self.local.is_used() || (self.waits_to_join(me) && self.is_voter(me))
    }

    /// Whether a member is empty, and has `join_only`.
    pub(super) fn waits_to_join(&self, name: UserName) -> bool {
        if name == self.local.me {
            return self.local.is_join_only && self.local.log.is_none();
        }
        let is_empty = self.peers.status(name).is_some_and(|status| status.copy.is_none());
        is_empty && self.peers.checks(name).is_some_and(|checks| checks.is_join_only)
    }

    /// Whether a member is in reach, and a holder of this one's lineage.
    pub(super) fn holds(&self, name: UserName) -> bool {
        if name == self.local.me {
            return self.local.stored_header().is_holder;
        }
        let copy = self.peers.status(name).and_then(|status| status.copy);
        copy.is_some_and(|copy| copy.is_holder && Some(copy.lineage) == self.local.lineage())
            && !self.differs_from(name)
    }

    /// Returns on which ground this member and the fellows that `agree` could elect a leader.
    pub(super) fn mandate(&self, agrees: impl Fn(UserName, &Status) -> bool) -> Result<Mandate, NoQuorum> {
        let agreeing: Vec<_> =
            self.fellows().filter(|(name, status)| agrees(*name, status)).map(|it| it.0).collect();
        let counts = |name| name == self.local.me || agreeing.contains(&name);
        for voters in self.electorates() {
            let present = voters.count(counts);
            if present < voters.majority() {
                return Err(self.discord().unwrap_or(NoQuorum::Minority { present, voters: voters.len() }));
            }
        }
        if self.electorates().all(|it| it.count(|name| counts(name) && self.holds(name)) >= it.witnesses()) {
            return Ok(Mandate::Memory);
        }
        if !self.has_heard_all() || self.fellows().any(|(_, status)| status.is_fetching) {
            return Err(NoQuorum::Forming);
        }
        let is_used = self.expects_state() || self.fellows().any(|(_, it)| it.knows_of_use);
        if !is_used {
            self.check_founders()?;
            if self.voters().iter().all(counts) {
                return Ok(Mandate::FirstStart);
            }
        }
        let forced = self.fellows().filter_map(|(_, status)| status.forced).chain(self.forced()).max();
        let lack = if is_used { NoQuorum::Forgotten } else { NoQuorum::FirstStart };
        forced.map(Mandate::Forced).ok_or_else(|| self.discord().unwrap_or(lack))
    }

    pub(super) fn has_strange_voter(&self) -> bool {
        self.peers.present().any(|(name, _)| self.is_voter(name) && self.is_stranger(name))
    }

    /// Returns why members in reach do not count, if there are such.
    fn discord(&self) -> Option<NoQuorum> {
        if self.has_strange_voter() {
            Some(NoQuorum::OtherState)
        } else if self.local.log.is_none() {
            self.check_founders().err()
        } else {
            None
        }
    }

    /// Checks that all who take themselves or are taken for voters would found the same replica.
    fn check_founders(&self) -> Result<(), NoQuorum> {
        for (_, status) in self.fellows().filter(|(name, status)| status.is_voter || self.is_voter(*name)) {
            if status.founders != self.founders.hash() {
                return Err(NoQuorum::OtherVoters);
            }
            if status.version != self.local.version {
                return Err(NoQuorum::OtherVersion);
            }
        }
        Ok(())
    }

    /// Whether a member is so unwell that a majority does much better without it. It should not lead then.
    pub(super) fn shuns(&self, member: UserName) -> bool {
        let is_fit = |name| self.is_fit_member(name);
        let delay = if is_fit(member) { self.peers.delay(member) } else { Duration::MAX };
        let Some(bound) = delay.checked_sub(self.ballot.tolerance) else { return false };
        // If all links are slow, one large entry delays a leader's statuses by several round trips, whoever leads.
        let bound = if is_fit(member) { LATE.min(bound / 4) } else { bound };
        let is_better =
            |name| name != member && self.holds(name) && is_fit(name) && self.peers.delay(name) < bound;
        self.electorates().all(|voters| voters.count(is_better) >= voters.majority())
    }

    /// Returns the time that the quickest majority of the voters takes to answer this member.
    pub(super) fn quorum_delay(&self) -> Duration {
        let voters = self.voters();
        let in_reach =
            voters.iter().filter(|&name| name == self.local.me || self.peers.status(name).is_some());
        let mut delays = Vec::from_iter(in_reach.map(|name| self.peers.delay(name)));
        delays.sort_unstable();
        delays.get(voters.majority().saturating_sub(1)).copied().unwrap_or_default()
    }

    /// Returns the voters after a change, if they could go on at once.
    pub(super) fn check_change(&self, change: Change) -> Result<Voters, BadChange> {
        let voters = self.voters().changed(change)?;
        match change {
            _ if voters == *self.voters() => Ok(voters),
            Change::Add(name) if !self.holds(name) || self.peers.lags(name) => Err(BadChange::NoHolder),
            _ if voters.count(|name| self.holds(name)) < voters.majority() => Err(BadChange::NoMajority),
            _ => Ok(voters),
        }
    }
}
