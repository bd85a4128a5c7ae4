//! Runs replicas through crashes, restarts, pauses, partitions and merges, while a client uses each.
//!
//! All replicas must apply one sequence, and the clients' calls must be linearizable, however many voters restart. Once
//! the faults end, all must commit again. Only if most voters have lost their memory may that take a forced recovery.

mod host;
mod journal;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use decury::NoQuorum;
use decury::base::rng::Rng;
use decury::fault::{Fault, Ratio};

use super::checks::Violation;
use super::host::Habits;
use super::host_clock::HostClock;
use super::network::{Hosts, NetworkRule};
use super::run::{RunOutcome, conduct_with};
use super::{HostId, World};
use crate::linearizable::{Seen, judge};
use host::{ReplicaHost, Setup};
use journal::{Journal, Phase, Standing};

/// Time after healing within which all must commit. It covers the membership's longest back-off, and a lost transfer.
const CONVERGES_WITHIN: Duration = Duration::from_secs(120);

/// Runs the faults and the workload of a seed. The outcome counts the acknowledged calls as delivered.
pub fn run(seed: u64, is_printed: bool) -> RunOutcome {
    let (mut world, journal) = (World::new(seed), Rc::default());
    if is_printed {
        world.trace(0, true);
    }
    let (outcome, _) = conduct_with(world, |world| ReplicaRun::new(seed, world, Rc::clone(&journal)).all());
    let delivered = journal.borrow().calls.iter().filter(|call| matches!(call.seen, Seen::Value(..))).count();
    RunOutcome { delivered: delivered as u64, ..outcome }
}

struct ReplicaRun<'a> {
    world: &'a mut World,
    rng: Rng,
    setup: Rc<Setup>,
    journal: Rc<RefCell<Journal>>,
    /// Whether so many voters may be killed that no majority keeps its memory, and whether that has happened.
    is_reckless: bool,
    has_forgotten: bool,
}

impl ReplicaRun<'_> {
    fn new(seed: u64, world: &mut World, journal: Rc<RefCell<Journal>>) -> ReplicaRun<'_> {
        let mut rng = Rng::from_seed(!seed);
        let voters = [1, 2, 3, 3, 3, 3, 3, 4, 5, 5][rng.below(10) as usize];
        let millis = |rng: &mut Rng, choices: [u64; 3]| Duration::from_millis(choices[rng.below(3) as usize]);
        let setup = Rc::new(Setup {
            group: "registers".parse().unwrap_or_else(|error| unreachable!("{error}")),
            hosts: voters + rng.below(2) as usize,
            voters: (0..voters).filter_map(|host| HostId(host).to_string().parse().ok()).collect(),
            suspect_after: millis(&mut rng, [300, 500, 1_000]),
            patience: millis(&mut rng, [200, 2_000, 5_000]),
            pause: millis(&mut rng, [40, 100, 400]),
            padding: [0, 0, 70_000, 400_000][rng.below(4) as usize],
        });
        world.is_sealed = rng.chance(1, 4);
        for _ in 0..setup.hosts {
            let clock = HostClock { ppm: rng.below(20_000) as i32 - 10_000 };
            let gather = Duration::from_micros(if rng.chance(1, 3) { rng.below(10_000) } else { 0 });
            let (setup, journal) = (setup.clone(), journal.clone());
            let starter = move |boot| Box::new(ReplicaHost::new(boot, setup.clone(), journal.clone())) as _;
            world.add_host(Habits { clock, gather, ..Habits::default() }, Rc::new(starter));
        }
        ReplicaRun { is_reckless: rng.chance(1, 3), has_forgotten: false, world, rng, setup, journal }
    }

    fn all(mut self) {
        self.start_all();
        for _ in 0..5 + self.rng.below(20) {
            let longest = self.setup.suspect_after * if self.rng.chance(1, 2) { 1 } else { 4 };
            self.world.run_for(self.rng.between(Duration::ZERO, longest));
            self.disturb();
        }
        self.world.heal();
        self.start_all();
        if let Err((promise, what)) = self.converge() {
            let what = format!("{what}; {:?}\n{}", self.setup, self.world.statuses());
            self.world.history.violate(Violation { at: self.world.now(), promise, what });
        }
    }

    fn start_all(&mut self) {
        self.world.hosts().for_each(|host| self.world.start(host));
    }

    fn pick(&mut self) -> HostId {
        HostId(self.rng.below(self.setup.hosts as u64) as usize)
    }

    fn disturb(&mut self) {
        let (host, other) = (self.pick(), self.pick());
        let time = self.rng.between(Duration::from_millis(50), self.setup.suspect_after * 8);
        let rules = match self.rng.below(10) {
            0 | 1 => return self.kill(host),
            2 => {
                self.kill(host);
                return self.world.start(host);
            }
            3 => return self.start_all(),
            4 => return self.world.pause(host, time),
            5 | 6 => NetworkRule::partition(&[Hosts::of(&[host, other]), Hosts::of(&[host, other]).others()]),
            7 => NetworkRule::partition(&[host.into(), Hosts::one(host).others()]),
            8 => vec![NetworkRule { from: Hosts::ALL, to: host.into(), effect: Fault::Cut.into() }],
            _ => vec![NetworkRule::everywhere(Fault::Loss(Ratio(1 + self.rng.below(25) as u32, 100)))],
        };
        for rule in rules {
            self.world.add_rule_for(rule, time);
        }
    }

    /// Kills a host, unless too few other voters would remember. One always does, or the state would begin anew.
    fn kill(&mut self, host: HostId) {
        let (mut journal, voters) = (self.journal.borrow_mut(), self.setup.voters.len());
        let remembers =
            |(other, it): &(&HostId, &Standing)| other.0 < voters && **other != host && it.writes > 0;
        let remembering = journal.standings.iter().filter(remembers).count();
        let forgets = host.0 < voters && remembering <= (voters - 1) / 2;
        let is_first = journal.writes.is_empty() && !self.has_forgotten && voters > 2;
        if !forgets || (self.is_reckless && (remembering > 0 || is_first)) {
            self.has_forgotten |= forgets;
            journal.standings.remove(&host);
            self.world.kill(host);
        }
    }

    fn wait(&mut self, what: &str, is_done: impl Fn(&Journal) -> bool) -> Result<(), (&'static str, String)> {
        let is_done = self.world.run_until(CONVERGES_WITHIN, |_| is_done(&self.journal.borrow()));
        is_done.then_some(()).ok_or_else(|| ("liveness", format!("it never happens that {what}")))
    }

    fn converge(&mut self) -> Result<(), (&'static str, String)> {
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
            let commit = commit_again(&journal);
            drop(journal);
            self.wait("all commit after a recovery", commit)?;
            self.settle()?;
            return self.wait("all recover one state", |it| {
                it.recovered.values().min() == it.recovered.values().max()
            });
        }
        drop(journal);
        self.wait("all have all writes", |all| all.standings.values().all(|it| it.writes == all.writes.len()))
    }

    fn settle(&mut self) -> Result<(), (&'static str, String)> {
        self.journal.borrow_mut().phase = Phase::Quiet;
        self.wait("all calls end", |journal| journal.standings.values().all(|it| it.open == 0))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn replicas_are_linearizable_under_faults() {
        for seed in 0..20 {
            let outcome = super::run(seed, false);
            assert!(outcome.violation.is_none() && outcome.delivered > 0, "seed {seed}: {outcome:?}");
        }
    }
}
