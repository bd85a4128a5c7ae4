//! Keeps a fault of the network for good. Every voter of a well-connected majority must make progress while it lasts.

use std::rc::Rc;
use std::time::Duration;

use decury::base::limits::SUSPECT_AFTER;
use decury::base::rng::Rng;

use super::setup::{Kind, Setup, choose, names};
use super::{Broken, ReplicaRun};
use crate::sim::network::Hosts;
use crate::sim::people::Reached;
use crate::sim::plan::ailment::{Ailment, allowed_delay, delays};
use crate::sim::run::{RunOutcome, conduct_with};
use crate::sim::{HostId, World};

/// Time within which each healthy voter gets a result, besides the delays of the links.
const PROGRESS_WITHIN: Duration = Duration::from_secs(10);
/// The round trips for a view and an election.
const ELECTION_TRIPS: u32 = 15;
/// The round trips for a client's two open commands. In the least window of ten kilobytes, 64 kB take 7 to the leader and 7 back.
const COMMAND_TRIPS: u32 = 2 * (7 + 7);
/// How often it must do so.
const ROUNDS: usize = 4;

/// Runs the fault and the workload of a seed.
pub fn run(seed: u64, is_printed: bool) -> (RunOutcome, Reached) {
    run_with(seed, is_printed, |rng, leader, hosts| match rng.chance(1, 2) {
        true => Ailment::of_member(rng, leader),
        false => Ailment::draw(rng, hosts, false),
    })
}

/// Chooses the fault, given the leader and the number of hosts.
type Choice = fn(&mut Rng, HostId, usize) -> Ailment;

fn run_with(seed: u64, is_printed: bool, choice: Choice) -> (RunOutcome, Reached) {
    let (mut world, journal) = (World::new(seed), Rc::default());
    if is_printed {
        world.trace(0, true);
    }
    let mut rng = Rng::from_seed(!seed);
    let hosts = choose(&mut rng, &[3, 3, 5]);
    let setup = Setup {
        kind: choose(&mut rng, &[Kind::Memory, Kind::Durable]),
        hosts,
        voters: names(hosts),
        changing: Vec::new(),
        suspect_after: SUSPECT_AFTER,
        // Promised: "Replicas need a longer `give_up_after`."
        patience: Duration::from_secs(600),
        pause: Duration::from_millis(400),
        open_max: 2,
        padding: 0,
        losses: 0,
        is_careless: false,
        resting: choose(&mut rng, &[0, hosts]),
        ..Setup::draw(&mut rng)
    };
    world.is_sealed = true;
    let (outcome, _) = conduct_with(world, |world| {
        let mut run = ReplicaRun::new(setup, rng, world, Rc::clone(&journal));
        let verdict = run.endure(choice);
        run.report(verdict);
    });
    super::conclude(outcome, &journal)
}

impl ReplicaRun<'_> {
    fn endure(&mut self, choice: Choice) -> Result<(), Broken> {
        self.start_all();
        self.wait("all commit", |all| {
            all.leader().is_some() && all.standings.values().all(|it| it.successes > 0)
        })?;
        let mut healthy = Vec::from_iter(self.world.hosts());
        let leader = self.journal.borrow().leader().unwrap_or(HostId(0));
        let ailment = choice(&mut self.rng, leader, healthy.len());
        let rules = ailment.rules(Hosts::of(&healthy));
        let mut within = PROGRESS_WITHIN;
        match ailment {
            Ailment::Member(host, ..) => healthy.retain(|&other| other != host),
            Ailment::Pause { host, length, .. } => self.world.pause(host, length),
            Ailment::AllSlow { ref links, .. } => {
                within += delays(links).max().unwrap_or_default() * 2 * (ELECTION_TRIPS + COMMAND_TRIPS);
            }
            Ailment::Links(ref links) => within += allowed_delay(links) * COMMAND_TRIPS,
        }
        // If only one member has large commands, only that one can notice a narrow path.
        self.journal.borrow_mut().only_large_from = healthy.last().copied();
        self.world.run_for(SUSPECT_AFTER);
        for rule in rules {
            self.world.add_rule(rule);
        }
        for _ in 0..ROUNDS {
            let before = self.journal.borrow().standings.clone();
            self.world.run_for(within);
            let journal = self.journal.borrow();
            let is_stuck = |host: &&HostId| journal.standings[host].successes == before[host].successes;
            if let Some(host) = healthy.iter().find(is_stuck) {
                return Err((
                    "progress",
                    format!("nothing succeeds at {host} for {within:?} with {ailment:?}"),
                ));
            }
        }
        self.world.heal();
        self.converge()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::plan::ailment::{Defect, Direction};

    #[test]
    #[ignore = "slow: .ci/run"]
    fn a_leader_behind_a_narrow_path_is_replaced() {
        let (outcome, _) =
            run_with(88, false, |_, leader, _| Ailment::Member(leader, Direction::Both, Defect::Narrow));
        assert_eq!(outcome.violation, None);
    }
}
