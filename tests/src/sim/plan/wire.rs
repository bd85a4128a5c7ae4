//! The parts of a plan that concern the cost on the wire: IP multicast, thin links, and hosts that rest.

use std::time::Duration;

use decury::base::rng::Rng;
use decury::base::time::Instant;

use super::{Plan, Step, some_while};
use crate::sim::host_id::HostId;
use crate::sim::network::{Effect, Hosts, NetworkRule};

impl Plan {
    /// Whether any host lets silent peers rest.
    pub fn has_rest(&self) -> bool {
        self.hosts.iter().any(|habits| habits.rests)
    }

    /// Lets most hosts of every third plan use IP multicast, which misses some of them, stops for a time, or is forged.
    pub(super) fn draw_multicast(&mut self, rng: &mut Rng) {
        if !self.is_sealed || !rng.chance(1, 3) {
            return;
        }
        for habits in &mut self.hosts {
            habits.multicast = rng.chance(5, 6);
        }
        for _ in 0..rng.below(4) {
            let to = if rng.chance(1, 2) { Hosts::ALL } else { self.some_host(rng).into() };
            let rule = NetworkRule { from: Hosts::ALL, to, effect: Effect::NoMulticast };
            let (at, time) = if rng.chance(1, 4) {
                (Duration::ZERO, self.length)
            } else {
                (self.some_time(rng), some_while(rng))
            };
            self.at(at, Step::Rules(vec![rule], time));
        }
        if rng.chance(1, 2) {
            self.at(Duration::ZERO, Step::ForgeCasts(self.length, 1 + rng.below(10)));
        }
    }

    /// Gives one host or all hosts of every eighth plan a line of 8 kbit/s to 1 Mbit/s, for a time.
    pub(super) fn draw_thin_links(&mut self, rng: &mut Rng) {
        if !rng.chance(1, 8) {
            return;
        }
        let carries = 1 << rng.below(8);
        let effect = Effect::Narrow { carries, queue: 3_000 + 500 * carries };
        let thin: Vec<HostId> = match rng.chance(1, 2) {
            true => (0..self.hosts.len()).map(HostId).collect(),
            false => vec![self.some_host(rng)],
        };
        let rule = |host: HostId| NetworkRule { from: host.into(), to: Hosts::ALL, effect: effect.clone() };
        let at = self.some_time(rng);
        self.at(at, Step::Rules(thin.into_iter().map(rule).collect(), self.length));
    }

    /// Lets all or some hosts of every second plan rest. If all do, nothing may happen for up to three minutes.
    pub(super) fn draw_rest(&mut self, rng: &mut Rng) {
        if rng.chance(1, 2) {
            return;
        }
        let is_everyone = rng.chance(2, 3);
        for habits in &mut self.hosts {
            habits.rests = is_everyone || rng.chance(1, 2);
        }
        if !is_everyone {
            return;
        }
        for _ in 0..rng.below(3) {
            let (from, silence) =
                (Instant::ZERO + self.some_time(rng), Duration::from_secs(5 + rng.below(175)));
            for (at, _) in self.steps.iter_mut().filter(|(at, _)| *at >= from) {
                *at += silence;
            }
            self.length += silence;
        }
    }
}
