//! Runs replicas through power cuts, bad disks, hangs, partitions, upgrades and new voters, while a client uses each.
//!
//! All replicas must apply one sequence, and the clients' calls must be linearizable, however many voters restart. Once
//! the faults end, all must commit again. Only if most voters have lost their memory may that take a forced recovery.
//! Runs with a careless `operator` have promises of their own.
//!
//! All replicas must apply one sequence, and a member that keeps reporting `Ok` must get results. In some runs, an operator
//! puts old, cloned, missing and swapped directories in place. These may lose commands, but no member may mix two histories
//! or lose its own, and two that have met never both report `Ok` with different states.

mod client;
mod computer;
mod faults;
mod histories;
mod host;
mod journal;
pub mod lasting;
mod operator;
#[cfg(test)]
mod resting;
mod setup;
#[cfg(test)]
mod sickness;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use decury::NoQuorum;
use decury::base::rng::Rng;

use super::World;
use super::checks::Violation;
use super::host::Habits;
use super::host_clock::HostClock;
use super::people::Reached;
use super::run::{RunOutcome, conduct_with};
use crate::linearizable::{Seen, judge};
use computer::Computer;
use host::ReplicaHost;
use journal::{Journal, Phase};
use setup::Setup;

/// A broken promise, and how it is broken.
type Broken = (&'static str, String);

/// Time after healing within which all must commit. It covers the membership's longest back-off, and a lost transfer.
const CONVERGES_WITHIN: Duration = Duration::from_secs(120);

/// Runs the faults and the workload of a seed. The outcome counts the acknowledged calls as delivered.
pub fn run(seed: u64, is_printed: bool) -> (RunOutcome, Reached) {
    let (mut world, journal) = (World::new(seed), Rc::default());
    if is_printed {
        world.trace(0, true);
    }
    let mut rng = Rng::from_seed(!seed);
    let setup = Setup::draw(&mut rng);
    world.is_sealed = rng.chance(1, 8);
    let (outcome, _) =
        conduct_with(world, |world| ReplicaRun::new(setup, rng, world, Rc::clone(&journal)).all());
    conclude(outcome, &journal)
}

fn conclude(outcome: RunOutcome, journal: &RefCell<Journal>) -> (RunOutcome, Reached) {
    let delivered = journal.borrow().calls.iter().filter(|call| matches!(call.seen, Seen::Value(..))).count();
    (RunOutcome { delivered: delivered as u64, ..outcome }, journal.take().reached)
}

struct ReplicaRun<'a> {
    world: &'a mut World,
    rng: Rng,
    setup: Rc<Setup>,
    journal: Rc<RefCell<Journal>>,
    /// Whether so many voters may be killed that no majority keeps its memory, and whether that has happened.
    is_reckless: bool,
    has_forgotten: bool,
    /// Whether all members were restarted with `join_only`.
    has_join_only: bool,
}

impl ReplicaRun<'_> {
    fn new(setup: Setup, mut rng: Rng, world: &mut World, journal: Rc<RefCell<Journal>>) -> ReplicaRun<'_> {
        let setup = Rc::new(setup);
        for _ in 0..setup.hosts {
            let clock = HostClock { ppm: rng.below(20_000) as i32 - 10_000 };
            let gather = Duration::from_micros(if rng.chance(1, 3) { rng.below(10_000) } else { 0 });
            let (setup, journal) = (setup.clone(), journal.clone());
            let starter = move |boot| Box::new(ReplicaHost::new(boot, setup.clone(), journal.clone())) as _;
            world.add_host(Habits { clock, gather, ..Habits::default() }, Rc::new(starter));
        }
        let is_reckless = setup.changing.is_empty() && rng.chance(1, 2);
        ReplicaRun { is_reckless, has_forgotten: false, has_join_only: false, world, rng, setup, journal }
    }

    fn all(mut self) {
        self.start_all();
        for _ in 0..5 + self.rng.below(20) {
            let longest = self.setup.suspect_after * if self.rng.chance(1, 2) { 1 } else { 4 };
            self.world.run_for(self.rng.between(Duration::ZERO, longest));
            if self.setup.resting > 0 && self.rng.chance(1, 2) {
                self.begin_lull();
            }
            self.disturb();
            if self.setup.resting > 0 && self.rng.chance(2, 3) {
                self.journal.borrow_mut().is_lull = false;
            }
        }
        self.journal.borrow_mut().is_lull = false;
        self.world.heal();
        for host in self.world.hosts() {
            self.computer(host, Computer::heal);
        }
        self.start_all();
        let verdict = if self.setup.is_careless { self.check_meeting() } else { self.converge() };
        self.report(verdict);
    }

    fn report(&mut self, verdict: Result<(), Broken>) {
        if let Err((promise, what)) = verdict {
            let what = format!("{what}; {:?}\n{}", self.setup, self.world.statuses());
            self.world.history.violate(Violation { at: self.world.now(), promise, what });
        }
    }

    /// Silences the clients for so long that the replicas can rest.
    fn begin_lull(&mut self) {
        self.journal.borrow_mut().is_lull = true;
        self.journal.borrow_mut().reach("lulls");
        self.world.run_for(Duration::from_secs(5));
    }

    fn wait(&mut self, what: &str, is_done: impl Fn(&Journal) -> bool) -> Result<(), Broken> {
        let is_done = self.world.run_until(CONVERGES_WITHIN, |_| is_done(&self.journal.borrow()));
        is_done.then_some(()).ok_or_else(|| ("liveness", format!("it never happens that {what}")))
    }

    fn converge(&mut self) -> Result<(), Broken> {
        let commit_again = |journal: &Journal| {
            let before = journal.standings.clone();
            move |it: &Journal| {
                it.standings.iter().all(|(host, it)| it.successes > before[host].successes + 1)
            }
        };
        let (commit, has_forgotten) = (commit_again(&self.journal.borrow()), self.has_forgotten);
        let refuse = |it: &Journal| it.standings.values().all(|it| it.status == Err(NoQuorum::Forgotten));
        self.wait("all commit again", |journal| commit(journal) || (has_forgotten && refuse(journal)))?;
        let needs_recovery = refuse(&self.journal.borrow());
        self.settle()?;
        let mut journal = self.journal.borrow_mut();
        judge(&journal.calls, &journal.writes).map_err(|what| ("linearizability", what))?;
        if needs_recovery {
            (journal.phase, journal.has_recovered) = (Phase::Recovering, true);
            journal.reach("forced recoveries");
            let commit = commit_again(&journal);
            drop(journal);
            self.wait("all commit after a recovery", commit)?;
            self.settle()?;
            return self.wait("all recover one state", |it| {
                it.recovered.values().min() == it.recovered.values().max()
            });
        }
        drop(journal);
        self.wait("a member leads", |journal| journal.leader().is_some())?;
        self.wait("all have all writes", |all| all.standings.values().all(|it| it.writes == all.writes.len()))
    }

    fn settle(&mut self) -> Result<(), Broken> {
        self.journal.borrow_mut().phase = Phase::Quiet;
        self.wait("all calls end", |journal| journal.standings.values().all(|it| it.open == 0))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    #[ignore = "long: scripts/release-check"]
    fn replicas_are_linearizable_under_faults() {
        for seed in 0..20 {
            let (outcome, _) = super::run(seed, false);
            assert!(outcome.violation.is_none() && outcome.delivered > 0, "seed {seed}: {outcome:?}");
        }
    }
}
