//! An operator who puts old, cloned, missing and swapped directories in place.
//!
//! That may lose acknowledged commands, so such a run is not linearizable. But no member may mix two histories or lose its
//! own unasked, and members that have met never both report Ok with different states.

use std::time::Duration;

use decury::NoQuorum;
use decury::base::time::Instant;
use decury::replica::Stored;

use super::journal::Journal;
use super::{Broken, CONVERGES_WITHIN, ReplicaRun};
use crate::sim::HostId;
use crate::sim::network::{Hosts, NetworkRule};

/// The time in one view after which members have met.
const MEETING: Duration = Duration::from_secs(3);

impl ReplicaRun<'_> {
    pub(super) fn make_backup(&mut self, host: HostId) {
        self.computer(host, |it| it.backups.push(it.stored.clone()));
    }

    fn old_copy(&mut self, host: HostId) -> Stored {
        let backups = self.computer(host, |it| it.backups.clone());
        backups.get(self.rng.below(backups.len().max(1) as u64) as usize).cloned().unwrap_or_default()
    }

    fn put_in_place(&mut self, host: HostId, stored: Stored) {
        self.cut_power(host);
        self.computer(host, |it| it.stored = stored);
    }

    /// Lets a host find the others late.
    fn isolate(&mut self, host: HostId) {
        let time = self.rng.between(Duration::ZERO, 2 * MEETING);
        self.add_rules(NetworkRule::partition(&[host.into(), Hosts::one(host).others()]), time);
    }

    /// A real directory also names its owner. Here, members must notice one of another member by its content alone.
    pub(super) fn blunder(&mut self, host: HostId, other: HostId) {
        // Members that have begun without `join_only` could still found a state.
        if self.setup.is_join_only && !self.has_restarted_all() {
            return;
        }
        let [own, theirs] = [host, other].map(|it| self.computer(it, |it| it.stored.clone()));
        let situation = match self.rng.below(6) {
            0 | 1 => {
                // The one that starts late may have the newest copy.
                let early = Vec::from_iter(self.world.hosts().filter(|&it| it != host));
                self.cut_power(host);
                for &host in &early {
                    let old = self.old_copy(host);
                    self.put_in_place(host, old);
                }
                for host in early {
                    self.start(host);
                }
                self.world.run_for(self.rng.between(Duration::ZERO, 2 * MEETING));
                "backups of different moments"
            }
            2 => {
                let old = self.old_copy(host);
                self.put_in_place(host, old);
                self.isolate(host);
                "old directories"
            }
            3 => {
                self.put_in_place(host, theirs);
                "cloned directories"
            }
            4 => {
                self.make_backup(host);
                self.put_in_place(host, Stored::default());
                self.isolate(host);
                "missing directories"
            }
            _ => {
                self.put_in_place(host, theirs);
                self.put_in_place(other, own);
                self.start(other);
                "swapped directories"
            }
        };
        self.journal.borrow_mut().reach(situation);
        self.start(host);
    }

    /// Restarts all members once there is a state, so that they have `join_only`. Returns whether that is done.
    fn has_restarted_all(&mut self) -> bool {
        if !self.has_join_only && self.journal.borrow().histories.has_state() {
            self.has_join_only = true;
            for host in self.world.hosts() {
                self.cut_power(host);
            }
            self.start_all();
        }
        self.has_join_only
    }

    /// Waits until all members have met, and each of them works, has stopped, or says what the operator must do.
    pub(super) fn check_meeting(&mut self) -> Result<(), Broken> {
        let journal = self.journal.clone();
        let has_met = |journal: &Journal, now: Instant| {
            let mut views = journal.standings.values().map(|standing| standing.view);
            let first = views.clone().next().flatten().map(|(id, _)| id);
            views.all(|view| view.is_some_and(|(id, since)| Some(id) == first && now.since(since) > MEETING))
        };
        self.world.run_for(MEETING);
        if !self.world.run_until(CONVERGES_WITHIN, |world| has_met(&journal.borrow(), world.now())) {
            return Err(("liveness", "the members never meet".to_owned()));
        }
        journal.borrow().check_healthy_members_agree()?;
        // A member with an old directory may keep trying an election that the others know to be hopeless.
        let is_clear = |all: &Journal| {
            let mut errors = all.standings.values().filter_map(|it| it.status.err());
            let needs_operator =
                errors.any(|error| matches!(error, NoQuorum::Forgotten | NoQuorum::OtherState));
            all.standings.values().all(|it| match it.status {
                Err(NoQuorum::Forming) => needs_operator,
                Err(NoQuorum::CatchingUp | NoQuorum::Slow) => false,
                _ => true,
            })
        };
        self.wait("each member works or names an error", is_clear)?;
        let mut journal = journal.borrow_mut();
        if journal.standings.values().any(|it| it.status == Err(NoQuorum::OtherState)) {
            journal.reach("clashes of two states");
        }
        journal.check_healthy_members_agree()
    }
}

impl Journal {
    fn check_healthy_members_agree(&self) -> Result<(), Broken> {
        let healthy = self.standings.iter().filter(|(_, standing)| standing.status.is_ok());
        let healthy =
            Vec::from_iter(healthy.filter_map(|(host, _)| self.histories.writes.get_key_value(host)));
        for (host, own) in &healthy {
            if let Some((other, _)) =
                healthy.iter().find(|(_, theirs)| own.iter().zip(*theirs).any(|(a, b)| a != b))
            {
                return Err(("no silent divergence", format!("{host} and {other} report Ok, and differ")));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use decury::base::rng::Rng;
    use decury::replica::{Change, LogLimits};

    use super::*;
    use crate::sim::World;
    use crate::sim::replica::setup::{Setup, names};
    use crate::sim::replica::sickness::{change_voters, setup};

    /// Plays a story among three hosts, of which so many vote at first, and lets them meet.
    fn leads_to(situation: &str, voters: usize, kept: u64, story: impl Fn(&mut ReplicaRun<'_>)) {
        let mut rng = Rng::from_seed(1);
        let mut world = World::new(1);
        let limits = LogLimits { kept, ..LogLimits::default() };
        let setup = Setup {
            voters: names(voters),
            limits,
            is_careless: true,
            is_join_only: false,
            ..setup(&mut rng)
        };
        let mut run = ReplicaRun::new(setup, rng, &mut world, Rc::default());
        run.start_all();
        run.world.run_for(MEETING);
        story(&mut run);
        run.start_all();
        let verdict = run.check_meeting();
        assert_eq!(run.world.violation().map(ToString::to_string), None);
        assert_eq!(verdict, Ok(()));
        assert!(run.journal.borrow().reached.contains_key(situation));
    }

    /// Two members go on from old copies, through two elections, while the third has the newest one.
    fn go_on_from_backups(run: &mut ReplicaRun<'_>) {
        let early = [HostId(1), HostId(2)];
        let copies = early.map(|host| run.computer(host, |it| it.stored.clone()));
        run.world.run_for(MEETING / 3);
        run.cut_power(HostId(0));
        for (host, copy) in early.into_iter().zip(copies) {
            run.put_in_place(host, copy);
        }
        for _ in 0..2 {
            for host in early {
                run.cut_power(host);
                run.start(host);
            }
            run.world.run_for(2 * MEETING);
        }
    }

    #[test]
    #[ignore = "slow: .ci/run"]
    fn the_newest_copy_stops_instead_of_taking_the_others_entries() {
        leads_to("members that stop because they differ", 3, u64::MAX / 8, go_on_from_backups);
    }

    #[test]
    #[ignore = "slow: .ci/run"]
    fn the_newest_copy_stops_instead_of_taking_the_others_state() {
        leads_to("members that stop because they differ", 3, 1_000, go_on_from_backups);
    }

    #[test]
    fn a_founder_with_a_new_disk_and_the_others_report_their_clash() {
        leads_to("clashes of two states", 1, 1 << 20, |run| {
            for &name in &names(3)[1..] {
                change_voters(run, HostId(0), Change::Add(name));
            }
            run.put_in_place(HostId(0), Stored::default());
            let alone = Hosts::one(HostId(0));
            run.add_rules(NetworkRule::partition(&[alone, alone.others()]), 2 * MEETING);
        });
    }
}
