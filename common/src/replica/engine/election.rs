//! Elects a leader for a term.
//!
//! A member runs only if a quorum seeks a leader too, so one that is cut off or unwell disturbs no one. Each member votes
//! once in a term, and only for a log that is as up to date as its own.
//!
//! A follower looks for a new leader if the present one takes four times as long to answer as a majority without it, plus
//! 20 ms, and that majority answers within a second. The margin doubles with each such change, and halves every 20 seconds. A
//! leader is also replaced if a disk write takes over a second, or if 32 MiB are waiting for its `apply`.

use std::cmp::Reverse;
use std::time::Duration;

use super::following::Follower;
use super::quorum::Mandate;
use super::{Engine, Role};
use crate::base::id::UserName;
use crate::base::logging;
use crate::base::time::Instant;
use crate::replica::entry::{Lineage, Run};
use crate::replica::limits::{HEARTBEAT, LATE};
use crate::replica::message::{Stance, Status};

/// The least and the greatest delay of a leader that the others put up with, beyond four times their own.
const TOLERANCE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_secs(10));
/// Time after which the tolerance halves.
const TOLERANCE_FADES: Duration = Duration::from_secs(20);

/// This member's part in elections.
#[derive(Clone, Debug)]
pub(super) struct Ballot {
    /// The last term in which it may have voted, and for whom.
    term: u64,
    vote: Option<Run>,
    /// The last term of which it has known the leader, and that leader.
    leader: Option<(u64, Run)>,
    /// Its candidacies since it last had a leader.
    failures: u32,
    /// When its last candidacy runs out. It waits for that even if a higher term ends the candidacy. Otherwise two
    /// candidates who hear of each other only through a voter would raise the term faster than he can store a vote.
    runs_until: Instant,
    /// Since when it could run, but leaves that to a better member.
    defers_since: Option<Instant>,
    /// When it last had a leader.
    pub(super) led_at: Instant,
    /// Doubles with each leader that was replaced for being slow. If the load makes every leader slow, the changes end.
    pub(super) tolerance: Duration,
    fades_at: Instant,
    has_complained: bool,
}

impl Ballot {
    pub(super) fn new(now: Instant, stored_term: u64) -> Ballot {
        Ballot {
            term: stored_term,
            vote: None,
            leader: None,
            failures: 0,
            runs_until: now,
            defers_since: None,
            led_at: now,
            tolerance: TOLERANCE.0,
            fades_at: now,
            has_complained: false,
        }
    }

    pub(super) fn vote_in(&self, term: u64) -> Option<Run> {
        self.vote.filter(|_| self.term == term)
    }

    fn cast(&mut self, term: u64, candidate: Run) {
        if self.term < term {
            self.term = term;
            self.vote = Some(candidate);
        }
    }

    pub(super) fn tick(&mut self, now: Instant) {
        if self.fades_at <= now {
            self.fades_at = now + TOLERANCE_FADES;
            self.tolerance = (self.tolerance / 2).max(TOLERANCE.0);
        }
    }

    fn note_new_leader(&mut self, now: Instant, term: u64, leader: Option<Run>) {
        self.leader = leader.map(|run| (term, run));
        self.failures = 0;
        if std::mem::take(&mut self.has_complained) {
            self.fades_at = now + TOLERANCE_FADES;
            self.tolerance = (self.tolerance * 2).min(TOLERANCE.1);
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Candidacy {
    mandate: Mandate,
    /// The runs whose votes count. One that began later may have forgotten something that happened after another's vote.
    electors: Vec<Run>,
}

impl Engine {
    /// Whether this member may give up its copy for one of this lineage.
    pub(super) fn accepts(&self, theirs: Lineage) -> bool {
        self.local.lineage().is_none_or(|mine| {
            mine == theirs
                || !self.local.is_used()
                || (theirs.era > mine.era && self.is_related(mine, theirs))
        })
    }

    pub(super) fn is_content_with(&self, leader: UserName) -> bool {
        !self.shuns(leader) && self.peers.status(leader).is_some_and(|status| status.is_voter)
    }

    /// Moves on to the highest term in reach, and follows its leader or votes.
    pub(super) fn consider_leader(&mut self) {
        let highest = self.fellows().map(|(_, status)| status.term).max().unwrap_or(0);
        let term = highest.max(self.local.term + u64::from(self.has_second_leader()));
        let leads = |status: &Status| status.term == term && status.stance == Stance::Leading;
        let goes_on = match &self.role {
            _ if term > self.local.term => false,
            Role::Follower(it) => self.peers.status(it.leader).is_some_and(leads) && self.accepts(it.lineage),
            Role::Leader(leader) => self.can_lead(leader),
            Role::Seeker | Role::Candidate(_) => true,
        };
        // A deposed leader often has the longest log, and can't vote for his rival. If he ran before the rival's victory
        // could reach him, the two would depose each other for ever.
        if term > self.local.term && matches!(self.role, Role::Leader(_)) {
            self.ballot.runs_until = self.now + self.quorum_delay() * 2;
        }
        self.local.term = term;
        if !goes_on {
            if let Some(leader) = self.leader() {
                logging::info!("the replica at {} no longer has {leader} as its leader", self.local.me);
            }
            self.role = Role::Seeker;
        }
        if let Some(leader) = self.leader() {
            self.ballot.led_at = self.now;
            self.ballot.has_complained = self.shuns(leader);
            if !self.ballot.has_complained {
                self.ballot.runs_until = self.now;
            }
            return;
        }
        let leaders = self.fellows().filter(|(_, status)| leads(status));
        let leader =
            leaders.filter_map(|(name, it)| Some((name, it.copy?.lineage))).find(|it| self.accepts(it.1));
        if let Some((name, lineage)) = leader {
            logging::info!("the replica at {} follows {name} in term {term}", self.local.me);
            self.role = Role::Follower(Follower::new(name, lineage));
            self.ballot.note_new_leader(self.now, term, self.peers.run(name));
        }
        // A vote for the leader changes nothing, unless this member has forgotten that it has given one.
        let chosen = leader.map(|(name, _)| name).or_else(|| self.worthy_candidate());
        if let Some(run) = chosen.and_then(|name| self.peers.run(name)) {
            self.ballot.cast(term, run);
        }
    }

    /// Whether this term has two leaders, because a member with an old directory has voted twice. A new term ends both.
    fn has_second_leader(&self) -> bool {
        let Some((term, known)) = self.ballot.leader.filter(|&(term, _)| term == self.local.term) else {
            return false;
        };
        let mut leaders =
            self.fellows().filter(|(_, status)| (status.term, status.stance) == (term, Stance::Leading));
        leaders.any(|(name, _)| self.peers.run(name) != Some(known))
    }

    fn worthy_candidate(&self) -> Option<UserName> {
        let own = self.own_status().copy;
        let is_up_to_date = |status: &Status| match (own, status.copy) {
            (Some(mine), Some(theirs)) if mine.lineage == theirs.lineage => theirs.end >= mine.end,
            (_, Some(theirs)) => self.accepts(theirs.lineage),
            (mine, None) => mine.is_none() && !self.local.is_join_only,
        };
        let mut candidates =
            self.fellows().filter(|(_, it)| it.term == self.local.term && it.stance == Stance::Candidate);
        candidates.find(|&(name, status)| is_up_to_date(status) && !self.shuns(name)).map(|(name, _)| name)
    }

    /// Runs for leader if it is time, and takes the lead if enough members agree.
    pub(super) fn consider_candidacy(&mut self) {
        if let Some(mandate) = self.reason_to_run() {
            self.local.term += 1;
            self.ballot.cast(self.local.term, self.local.run);
            let time = self.rng.between(2 * HEARTBEAT, 4 * HEARTBEAT) * (1 << self.ballot.failures.min(5));
            // On slow links, a candidate who gave up before the votes could come would depose each winner.
            let time = time + self.rng.between(self.quorum_delay() * 2, self.quorum_delay() * 4);
            self.ballot.failures = self.ballot.failures.saturating_add(1);
            let electors = self.peers.0.values().filter_map(|peer| peer.run()).collect();
            self.ballot.runs_until = self.now + time;
            self.role = Role::Candidate(Candidacy { mandate, electors });
        }
        let Role::Candidate(candidacy) = &self.role else { return };
        let has_voted = |name, status: &Status| {
            (status.term, status.vote) == (self.local.term, Some(self.local.run))
                && self.peers.run(name).is_some_and(|run| candidacy.electors.contains(&run))
        };
        // The first votes must not force a recovery that the remaining ones would make needless.
        let is_due = |won: &Mandate| {
            !matches!(won, Mandate::Forced(_)) || matches!(candidacy.mandate, Mandate::Forced(_))
        };
        let is_term_stored = self.local.stored_header().term == self.local.term;
        if let Some(mandate) = self.mandate(has_voted).ok().filter(|won| is_due(won) && is_term_stored) {
            let supporters = self.fellows().filter(|&(name, status)| has_voted(name, status));
            let supporters = supporters.map(|(name, _)| name).chain([self.local.me]).collect();
            self.ballot.note_new_leader(self.now, self.local.term, Some(self.local.run));
            self.take_lead(mandate, supporters);
        } else if self.ballot.runs_until <= self.now {
            self.role = Role::Seeker;
        }
    }

    fn reason_to_run(&mut self) -> Option<Mandate> {
        let defers_since = self.ballot.defers_since.take().unwrap_or(self.now);
        let me = self.local.me;
        let own = self.own_status();
        if own.stance != Stance::Seeking
            || self.now < self.ballot.runs_until
            || !own.is_voter
            || own.is_fetching
            || self.waits_to_join(me)
            || self.shuns(me)
        {
            return None;
        }
        let vote = self.ballot.vote_in(self.local.term);
        if self.fellows().any(|(name, it)| it.stance == Stance::Candidate && self.peers.run(name) == vote) {
            return None;
        }
        // A leader that is no voter any more waits to be replaced.
        let seeks = |status: &Status| match status.stance {
            Stance::Leading => !status.is_voter,
            stance => stance != Stance::Following,
        };
        let mandate = self.mandate(|_, _| true).ok()?;
        if self.mandate(|_, status| seeks(status)) != Ok(mandate) {
            return None;
        }
        let merit = |name, it: &Status| {
            (it.copy.map(|copy| (copy.lineage.era, copy.is_used, copy.end)), Reverse(name))
        };
        let has_better = self.fellows().any(|(name, status)| {
            let may_run = seeks(status) && status.is_voter && !self.shuns(name) && !self.waits_to_join(name);
            may_run && merit(name, status) > merit(me, &own)
        });
        self.ballot.defers_since = Some(defers_since);
        let defers = match mandate {
            // The better one may not reach a quorum.
            Mandate::Memory => has_better && self.now.since(defers_since) < LATE + self.quorum_delay() * 3,
            Mandate::FirstStart | Mandate::Forced(_) => has_better || self.newer_outside().is_some(),
        };
        (!defers).then_some(mandate)
    }
}
