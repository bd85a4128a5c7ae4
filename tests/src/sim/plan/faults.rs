//! Draws a plan's faults: of hosts, of links, and at the worst moments.

use std::time::Duration;

use decury::base::limits::UNDELIVERED_MAX;
use decury::base::rng::Rng;

use super::{Features, Plan, Step, scaled, some_while, to_usize};
use crate::sim::frames::FrameKind;
use crate::sim::host_id::HostId;
use crate::sim::network::{Effect, Fault, FrameAction, FrameFilter, Hosts, NetworkRule, Ratio};
use crate::sim::world::{Mishap, Trap, Trigger};

impl Plan {
    /// Draws which hosts are killed, stopped or slow.
    pub(super) fn draw_host_faults(&mut self, rng: &mut Rng, features: Features) {
        let some = |rng: &mut Rng, wanted: bool| if wanted { 1 + rng.below(4) } else { 0 };
        for _ in 0..some(rng, features.kills) {
            let (host, at) = (self.some_host(rng), self.some_time(rng));
            self.at(at, Step::Kill(host));
            if features.restarts && rng.chance(2, 3) {
                let back = at + Duration::from_millis(scaled(rng, 13));
                self.at(back, Step::Start(host));
                for group in 0..self.groups.len() {
                    self.at(back, Step::Join(host, group));
                }
            }
        }
        for _ in 0..some(rng, features.pauses) {
            let pause = Step::Pause(self.some_host(rng), some_while(rng));
            let at = self.some_time(rng);
            self.at(at, pause);
        }
        // A user who reads nothing from a session does not see the results of typed lines either.
        for _ in 0..some(rng, features.stalls && !self.sessions) {
            let stall = Step::Stall(self.some_host(rng), some_while(rng));
            let at = self.some_time(rng);
            self.at(at, stall);
        }
        if features.directory {
            let (at, length) = (self.some_time(rng), Duration::from_secs(1 + rng.below(20)));
            match self.tracker() {
                None => self.at(at, Step::Directory(length)),
                Some(tracker) => {
                    self.at(at, Step::Kill(tracker));
                    // The tracker may start again at once, or so late that only healing starts it.
                    let down = length / if rng.chance(1, 2) { 1_000 } else { 1 };
                    self.at(at + down, Step::Start(tracker));
                }
            }
        }
        if features.quits {
            let (host, at) = (self.some_host(rng), self.some_time(rng));
            self.at(at, Step::Quit(host));
        }
    }

    /// Lets one user read nothing for long, while the others send without pause and one of them joins and leaves.
    ///
    /// The plan then has no other faults. Sides that part and merge would catch up on history, which has its own limit.
    pub(super) fn draw_restless(&mut self, rng: &mut Rng) {
        let hosts = self.hosts.len();
        if self.sessions || !(3..=5).contains(&hosts) || !rng.chance(1, 16) {
            return;
        }
        let reader = self.some_host(rng);
        let mut others = (1..hosts).map(|n| HostId((reader.0 + n) % hosts));
        let Some(guest) = others.next() else { return };
        let talkers: Vec<HostId> = others.collect();
        self.steps.retain(|(_, step)| !matches!(step, Step::Rules(..) | Step::Trap(_) | Step::Pause(..)));
        let (begin, turns) = (self.some_time(rng), to_usize(4 + rng.below(3)));
        let turn = Duration::from_secs(1);
        let mut at = begin;
        for _ in 0..turns {
            for talker in &talkers {
                self.at(at, Step::Send(*talker, 0, 2 * UNDELIVERED_MAX / talkers.len(), 20));
            }
            self.at(at + turn / 3, Step::Leave(guest, 0));
            self.at(at + turn / 2, Step::Join(guest, 0));
            at += turn;
        }
        self.at(begin, Step::Stall(reader, at - begin));
        self.length = self.length.max(at);
    }

    /// Draws which links are bad, and when.
    pub(super) fn draw_network_faults(&mut self, rng: &mut Rng, features: Features) {
        if features.weather {
            self.draw_weather(rng);
        }
        if features.picky {
            self.draw_picky_loss(rng);
        }
        if features.traps {
            self.draw_traps(rng);
        }
        let some = |rng: &mut Rng, wanted: bool| if wanted { 1 + rng.below(4) } else { 0 };
        for _ in 0..some(rng, features.partitions) {
            let mut sides = [Hosts::of(&[]); 3];
            let number = 2 + rng.below(2);
            for host in (0..self.hosts.len()).map(HostId).chain(self.tracker()) {
                let side = &mut sides[to_usize(rng.below(number))];
                *side = side.and(host);
            }
            let (at, length) = (self.some_time(rng), some_while(rng));
            self.at(at, Step::Rules(NetworkRule::partition(&sides), length));
        }
        for _ in 0..some(rng, features.cuts) {
            let from = self.some_host(rng);
            let to = self.tracker().filter(|_| rng.chance(1, 3)).unwrap_or_else(|| self.some_host(rng));
            let mut rules = vec![NetworkRule::on(from, to, Fault::Cut)];
            if rng.chance(1, 2) {
                rules.push(NetworkRule::on(to, from, Fault::Cut));
            }
            let (at, length) = (self.some_time(rng), some_while(rng));
            self.at(at, Step::Rules(rules, length));
        }
    }

    /// For a while at the end, cuts most links except a one-way ring or a chain, and a few others.
    pub(super) fn draw_detours(&mut self, rng: &mut Rng) {
        if !rng.chance(1, 5) {
            return;
        }
        let at = self.length;
        self.length += Duration::from_secs(4 + rng.below(8));
        let mut line: Vec<HostId> = (0..self.hosts.len()).map(HostId).collect();
        for left in (1..line.len()).rev() {
            line.swap(left, to_usize(rng.below(left as u64 + 1)));
        }
        let is_ring = rng.chance(1, 2);
        let mut open: Vec<(HostId, HostId)> = line.windows(2).map(|pair| (pair[0], pair[1])).collect();
        match is_ring {
            true => open.extend(line.last().copied().zip(line.first().copied())),
            false => open.extend(line.windows(2).map(|pair| (pair[1], pair[0]))),
        }
        let spared = rng.below(4);
        let pairs = line.iter().flat_map(|from| line.iter().map(move |to| (*from, *to)));
        let cut = pairs.filter(|link| link.0 != link.1 && !open.contains(link) && rng.below(8) >= spared);
        let cut: Vec<NetworkRule> = cut.map(|(from, to)| NetworkRule::on(from, to, Fault::Cut)).collect();
        self.at(at, Step::Rules(cut, self.length - at));
    }

    /// Draws a time in which a forger sends datagrams in the name of members.
    pub(super) fn draw_forger(&mut self, rng: &mut Rng) {
        if rng.chance(2, 5) {
            let (at, one_in) = (self.some_time(rng), 1 + scaled(rng, 9));
            self.at(at, Step::Forge(some_while(rng), one_in));
        }
    }

    /// Draws a time in which an adversary repeats, changes and misdirects sealed datagrams.
    pub(super) fn draw_adversary(&mut self, rng: &mut Rng) {
        if rng.chance(1, 2) {
            let (at, one_in) = (self.some_time(rng), 1 + scaled(rng, 9));
            self.at(at, Step::Attack(some_while(rng), one_in));
        }
    }

    /// Separates more users than fit one view into two sides at the beginning.
    pub(super) fn draw_sides(&mut self, rng: &mut Rng) {
        let (one, other): (Vec<HostId>, Vec<HostId>) =
            (0..self.hosts.len()).map(HostId).partition(|_| rng.chance(1, 2));
        let [one, other] = [one, other].map(|side| Hosts::of(&side));
        let cut = |from, to| NetworkRule { from, to, effect: Fault::Cut.into() };
        let length = Duration::from_secs(3) + self.some_time(rng);
        self.at(Duration::ZERO, Step::Rules(vec![cut(one, other), cut(other, one)], length));
    }

    /// Lets a link, or all links between two sides, fail and recover again and again.
    pub(super) fn draw_flapping(&mut self, rng: &mut Rng) {
        if !rng.chance(1, 6) {
            return;
        }
        let (one, other) = (self.some_host(rng), self.some_host(rng));
        let rules = match rng.below(4) {
            0 => vec![NetworkRule::on(one, other, Fault::Cut)],
            1 => vec![NetworkRule::on(one, other, Fault::Cut), NetworkRule::on(other, one, Fault::Cut)],
            _ => {
                let side = (0..self.hosts.len()).map(HostId).filter(|_| rng.chance(1, 2));
                let side = side.fold(Hosts::of(&[]), Hosts::and);
                NetworkRule::partition(&[side])
            }
        };
        let (down, up) = (some_while(rng), some_while(rng));
        let mut at = self.some_time(rng);
        for _ in 0..2 + rng.below(18) {
            if at + down < self.length {
                self.at(at, Step::Rules(rules.clone(), down));
            }
            at += down + up;
        }
    }

    /// Draws loss, duplicates and delays: everywhere and all the time, or on a host's links for a while.
    fn draw_weather(&mut self, rng: &mut Rng) {
        for _ in 0..=rng.below(3) {
            let millis = |rng: &mut Rng, bits| Duration::from_millis(1 + scaled(rng, bits));
            let ratio = Ratio(1 + u32::try_from(rng.below(20)).unwrap_or(0), 100);
            let fault = match rng.below(6) {
                0 | 1 => Fault::Loss(ratio),
                2 => Fault::Duplicate(ratio, millis(rng, 9)),
                3 => Fault::Reorder(ratio, millis(rng, 8)),
                4 => Fault::Late(ratio, millis(rng, 14)),
                _ => Fault::Delay(Duration::ZERO, millis(rng, 8)),
            };
            let (at, length) = match rng.chance(1, 2) {
                true => (Duration::ZERO, self.length),
                false => (self.some_time(rng), some_while(rng)),
            };
            let mut rule = NetworkRule::everywhere(fault);
            if rng.chance(1, 3) {
                rule.from = Hosts::one(self.some_host(rng));
            }
            self.at(at, Step::Rules(vec![rule], length));
        }
    }

    /// Loses frames of one kind much more often than others, on some links for a while.
    fn draw_picky_loss(&mut self, rng: &mut Rng) {
        for _ in 0..=rng.below(4) {
            let filter = FrameFilter::kind(some_kind(rng));
            let ratio = Ratio(3 + u32::try_from(rng.below(8)).unwrap_or(0), 10);
            let effect = Effect::Frames { filter, ratio, action: FrameAction::Drop };
            let mut rule = NetworkRule::everywhere(effect);
            if rng.chance(1, 2) {
                rule.from = Hosts::one(self.some_host(rng));
            }
            if rng.chance(1, 2) {
                rule.to = Hosts::one(self.some_host(rng));
            }
            let (at, length) = (self.some_time(rng), some_while(rng));
            self.at(at, Step::Rules(vec![rule], length));
        }
    }

    /// Kills, stops or cuts off hosts right after certain frames have been sent.
    fn draw_traps(&mut self, rng: &mut Rng) {
        for _ in 0..=rng.below(5) {
            let host = self.some_host(rng);
            let mut rule = NetworkRule::everywhere(Effect::watch(FrameFilter::kind(some_kind(rng))));
            match rng.below(3) {
                0 => rule.from = Hosts::one(host),
                1 => rule.to = Hosts::one(host),
                _ => {}
            }
            let what = match rng.below(4) {
                0 => Mishap::Kill(host),
                1 => Mishap::Pause(host, some_while(rng)),
                2 => Mishap::Rules(NetworkRule::partition(&[Hosts::one(host)]), some_while(rng)),
                _ => Mishap::Rules(
                    vec![NetworkRule::on(host, self.some_host(rng), Fault::Cut)],
                    some_while(rng),
                ),
            };
            let at = self.some_time(rng);
            let trigger = Trigger::Frames(rule);
            self.at(at, Step::Trap(Trap { trigger, count: 1 + rng.below(6), what }));
            if rng.chance(1, 2) {
                let back = at + some_while(rng);
                self.at(back, Step::Start(host));
                self.at(back, Step::Join(host, 0));
            }
        }
    }
}

impl Plan {
    /// Kills, stops or cuts off hosts right after a delivery, and loses the frames that agree on the order.
    pub(super) fn draw_ambushes(&mut self, rng: &mut Rng) {
        for _ in 0..1 + rng.below(4) {
            let host = self.some_host(rng);
            let what = match rng.below(6) {
                0 | 1 => Mishap::Kill(host),
                2 => Mishap::Pause(host, some_while(rng)),
                3 => Mishap::Rules(
                    vec![NetworkRule::on(host, self.some_host(rng), Fault::Cut)],
                    some_while(rng),
                ),
                _ => Mishap::Rules(NetworkRule::partition(&[Hosts::one(host)]), some_while(rng)),
            };
            let (trigger, count) = (Trigger::Delivery(host), 1 + rng.below(4));
            let at = self.some_time(rng);
            self.at(at, Step::Trap(Trap { trigger, count, what }));
            if rng.chance(1, 3) {
                let back = at + some_while(rng);
                self.at(back, Step::Start(host));
                self.at(back, Step::Join(host, 0));
            }
            if rng.chance(1, 2) {
                let kind =
                    [FrameKind::Proposals, FrameKind::Decisions, FrameKind::Decided][to_usize(rng.below(3))];
                let ratio = Ratio(3 + u32::try_from(rng.below(8)).unwrap_or(0), 10);
                let filter = FrameFilter::kind(kind);
                let mut rule =
                    NetworkRule::everywhere(Effect::Frames { filter, ratio, action: FrameAction::Drop });
                match rng.below(3) {
                    0 => rule.from = Hosts::one(self.some_host(rng)),
                    1 => rule.to = Hosts::one(self.some_host(rng)),
                    _ => {}
                }
                let length = some_while(rng);
                self.at(at, Step::Rules(vec![rule], length));
            }
        }
    }
}

impl Plan {
    /// Sends more private messages than a conversation takes at once, to a node that does not confirm them.
    ///
    /// Meanwhile both nodes crash and start again.
    pub(super) fn draw_private_bursts(&mut self, rng: &mut Rng) {
        if !self.sessions || rng.chance(1, 4) {
            return;
        }
        for _ in 0..=rng.below(2) {
            let from = self.some_host(rng);
            let to =
                HostId((from.0 + 1 + to_usize(rng.below(self.hosts.len() as u64 - 1))) % self.hosts.len());
            let mut at = self.some_time(rng);
            let length = some_while(rng);
            let step = match rng.below(4) {
                0 => Step::Pause(to, length),
                1 => Step::Rules(vec![NetworkRule::on(to, from, Fault::Cut)], length),
                _ => Step::StallDisk(to, length),
            };
            self.at(at, step);
            let size = if rng.chance(1, 2) { 30_000 + rng.below(30_000) } else { 1 + rng.below(300) };
            self.at(at, Step::Say(from, to, to_usize(1 + rng.below(16)), to_usize(size)));
            for _ in 0..rng.below(5) {
                at += some_while(rng) / 2;
                let host = if rng.chance(1, 2) { from } else { to };
                self.at(at, Step::Kill(host));
                at += Duration::from_millis(scaled(rng, 12));
                self.at(at, Step::Start(host));
                let later = at + some_while(rng) / 2;
                self.at(later, Step::Say(from, to, to_usize(rng.below(4)), 20));
            }
        }
    }
}

impl Plan {
    /// Stalls the tracker's disk, and lets the tracker crash while it writes.
    pub(super) fn draw_tracker_faults(&mut self, rng: &mut Rng) {
        let Some(tracker) = self.tracker().filter(|_| rng.chance(1, 2)) else { return };
        for _ in 0..=rng.below(3) {
            let at = self.some_time(rng);
            let length = some_while(rng);
            self.at(at, Step::StallDisk(tracker, length));
            if rng.chance(1, 2) {
                let end = at + length + Duration::from_millis(rng.below(10));
                self.at(end, Step::Kill(tracker));
                self.at(end + Duration::from_millis(scaled(rng, 12)), Step::Start(tracker));
            }
        }
    }
}

/// Returns a kind of frame on which much depends.
fn some_kind(rng: &mut Rng) -> FrameKind {
    const KINDS: [FrameKind; 12] = [
        FrameKind::Prepare,
        FrameKind::Promise,
        FrameKind::Cut,
        FrameKind::Ready,
        FrameKind::Install,
        FrameKind::Nack,
        FrameKind::Join,
        FrameKind::Beacon,
        FrameKind::Data,
        FrameKind::Acks,
        FrameKind::RepairRequest,
        FrameKind::BulkAck,
    ];
    KINDS[to_usize(rng.below(KINDS.len() as u64)) % KINDS.len()]
}
