//! What goes wrong in a run.

use std::time::Duration;

use decury::fault::{Fault, Ratio};

use super::ReplicaRun;
use super::computer::Computer;
use super::setup::Kind;
use crate::sim::HostId;
use crate::sim::network::{Hosts, NetworkRule};

impl ReplicaRun<'_> {
    /// Picks a host. Faults of the leader matter most.
    fn pick(&mut self) -> HostId {
        let any = HostId(self.rng.below(self.setup.hosts as u64) as usize);
        self.journal.borrow().leader().filter(|_| self.rng.chance(1, 3)).unwrap_or(any)
    }

    pub(super) fn computer<T>(&self, host: HostId, work: impl FnOnce(&mut Computer) -> T) -> T {
        work(self.journal.borrow_mut().computers.entry(host).or_default())
    }

    pub(super) fn disturb(&mut self) {
        let (host, other) = (self.pick(), self.pick());
        let time = self.rng.between(Duration::from_millis(50), self.setup.suspect_after * 8);
        let until = self.world.now() + time;
        let pair = Hosts::of(&[host, other]);
        if self.setup.is_careless {
            for host in self.world.hosts() {
                if self.rng.chance(1, 3) {
                    self.make_backup(host);
                }
            }
            if self.rng.chance(1, 3) {
                return self.blunder(host, other);
            }
        }
        match self.rng.below(if self.setup.kind == Kind::Durable { 19 } else { 13 }) {
            0 => self.kill(host),
            1 | 2 => {
                self.kill(host);
                self.start(host);
            }
            3 | 4 => self.start_all(),
            5 => self.world.pause(host, time),
            6 | 7 => self.add_rules(NetworkRule::partition(&[pair, pair.others()]), time),
            8 => self.add_rules(NetworkRule::partition(&[host.into(), Hosts::one(host).others()]), time),
            9 => self.add_rules(
                [NetworkRule { from: Hosts::ALL, to: host.into(), effect: Fault::Cut.into() }],
                time,
            ),
            10 => {
                let loss = Fault::Loss(Ratio(1 + self.rng.below(25) as u32, 100));
                self.add_rules([NetworkRule::everywhere(loss)], time);
            }
            11 => self.spoil_link(host, time),
            12 => self.computer(host, |it| it.apply_hangs_until = until),
            13 => self.computer(host, |it| it.disk_hangs_until = until),
            14 => self.computer(host, |it| it.is_full = true),
            15 if !self.setup.is_careless => {
                self.wipe(host);
                self.start(host);
            }
            16 => self.hang_disks_except(host),
            _ => self.cut_all_power(host),
        }
    }

    pub(super) fn add_rules(&mut self, rules: impl IntoIterator<Item = NetworkRule>, time: Duration) {
        for rule in rules {
            self.world.add_rule_for(rule, time);
        }
    }

    /// Lets the disks of all other hosts hang for so long that a false status would be noticed.
    pub(super) fn hang_disks_except(&mut self, healthy: HostId) {
        let time = Duration::from_secs(6);
        let until = self.world.now() + time;
        for host in self.world.hosts().filter(|&host| host != healthy) {
            self.computer(host, |it| it.disk_hangs_until = until);
        }
        self.world.run_for(time);
    }

    /// Lets a host lose 70 % of its datagrams in each direction.
    pub(super) fn spoil_link(&mut self, host: HostId, time: Duration) {
        let rule = |from, to| NetworkRule { from, to, effect: Fault::Loss(Ratio(70, 100)).into() };
        self.add_rules([rule(Hosts::ALL, host.into()), rule(host.into(), Hosts::ALL)], time);
    }

    /// Cuts the power of all hosts. One of them may come back later than the others.
    fn cut_all_power(&mut self, late: HostId) {
        self.journal.borrow_mut().reach("power cuts of all");
        for host in self.world.hosts() {
            self.cut_power(host);
        }
        for host in self.world.hosts() {
            if host != late || self.rng.chance(1, 2) {
                self.start(host);
            }
        }
    }

    /// Ends a host's program. The write that is not synced may or may not be on its disk.
    pub(super) fn cut_power(&mut self, host: HostId) {
        self.world.kill(host);
        if self.rng.chance(1, 3) {
            self.computer(host, Computer::sync);
        } else if self.computer(host, |it| it.cached.take()).is_some() {
            self.journal.borrow_mut().reach("lost writes");
        }
        let mut journal = self.journal.borrow_mut();
        journal.standings.remove(&host);
        journal.histories.writes.remove(&host);
    }

    fn kill(&mut self, host: HostId) {
        if self.setup.kind == Kind::Durable { self.cut_power(host) } else { self.wipe(host) }
    }

    /// Returns how many of the first hosts remember, besides this one.
    fn remembering(&self, first: usize, host: HostId) -> usize {
        (0..first)
            .map(HostId)
            .filter(|&other| other != host && self.computer(other, |it| it.remembers))
            .count()
    }

    /// Lets a host forget all, unless too few voters would remember. One always does, or the state would begin anew.
    fn wipe(&mut self, host: HostId) {
        let (hosts, voters) = (self.setup.hosts, self.setup.voters.len());
        let remembering = self.remembering(voters, host);
        let is_too_many = match self.setup.changing.len() {
            0 => host.0 < voters && remembering <= (voters - 1) / 2,
            changing => changing == hosts || self.remembering(hosts, host) < hosts - 1,
        };
        let is_first = self.journal.borrow().writes.is_empty() && !self.has_forgotten && voters > 2;
        if !is_too_many || (self.is_reckless && (remembering > 0 || is_first)) {
            self.has_forgotten |= is_too_many;
            self.cut_power(host);
            self.computer(host, |it| *it = Computer::default());
            self.journal.borrow_mut().reach("wiped members");
        }
    }

    pub(super) fn start(&mut self, host: HostId) {
        if self.computer(host, |it| std::mem::take(&mut it.has_stopped)) {
            self.cut_power(host);
            self.computer(host, Computer::heal);
        }
        self.world.start(host);
    }

    pub(super) fn start_all(&mut self) {
        for host in self.world.hosts() {
            self.start(host);
        }
    }
}
