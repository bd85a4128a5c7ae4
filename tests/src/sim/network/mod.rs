//! The simulated network. Every datagram passes all rules in the order of their creation, which decide its fate.

mod rule;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::rng::Rng;
use decury::base::time::Instant;

use super::frames::{self, FrameKind};
use super::host_id::HostId;

pub use decury::fault::{Fate, Fault, Ratio};
pub use rule::{Effect, FrameAction, FrameFilter, Hosts, NetworkRule};

/// Extra delay of a byte stream when a piece of it is lost.
const REPETITION: Duration = Duration::from_millis(200);

/// Identifies a rule in force.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RuleId(u32);

#[derive(Clone, Debug)]
struct Active {
    id: RuleId,
    rule: NetworkRule,
    hits: u64,
    held: Vec<HeldDatagram>,
    /// When a narrow line will have carried everything that waits.
    free_at: Instant,
    /// The fate of the current cast on that line, which carries it once for all receivers.
    cast: Option<Fate>,
    /// When a router last passed a datagram out to each host.
    sent_to: BTreeMap<HostId, Instant>,
}

/// A datagram that a rule holds back.
#[derive(Clone, Debug)]
pub(crate) struct HeldDatagram {
    pub(crate) from: HostId,
    pub(crate) to: HostId,
    pub(crate) bytes: Vec<u8>,
}

/// The links between all hosts.
#[derive(Clone, Debug)]
pub struct Network {
    rng: Rng,
    /// The shortest and the longest travel time of a datagram without any rule.
    latency: (Duration, Duration),
    rules: Vec<Active>,
    made: u32,
}

impl Network {
    pub(crate) fn new(rng: Rng) -> Network {
        let latency = (Duration::from_micros(200), Duration::from_micros(1_000));
        Network { rng, latency, rules: Vec::new(), made: 0 }
    }

    /// Sets the travel time of datagrams that no rule delays, to between `least` and `most`.
    pub fn set_latency(&mut self, least: Duration, most: Duration) {
        self.latency = (least, most);
    }

    /// Adds a rule.
    pub fn add(&mut self, rule: NetworkRule) -> RuleId {
        self.made += 1;
        let id = RuleId(self.made);
        self.rules.push(Active {
            id,
            rule,
            hits: 0,
            held: Vec::new(),
            free_at: Instant::ZERO,
            cast: None,
            sent_to: BTreeMap::new(),
        });
        id
    }

    /// Returns the number of datagrams that a rule has affected.
    pub fn hits(&self, id: RuleId) -> u64 {
        self.rules.iter().find(|active| active.id == id).map_or(0, |active| active.hits)
    }

    /// Returns the number of datagrams that a rule holds back.
    pub fn held(&self, id: RuleId) -> usize {
        self.rules.iter().find(|active| active.id == id).map_or(0, |active| active.held.len())
    }

    /// Removes a rule, and returns the datagrams that it held.
    pub(crate) fn remove(&mut self, id: RuleId) -> Vec<HeldDatagram> {
        match self.rules.iter().position(|active| active.id == id) {
            Some(index) => self.rules.remove(index).held,
            None => Vec::new(),
        }
    }

    /// Removes all rules, and returns the datagrams that they held.
    pub(crate) fn heal(&mut self) -> Vec<HeldDatagram> {
        self.rules.drain(..).flat_map(|active| active.held).collect()
    }

    /// Returns the links among the first `hosts` hosts that have a fault, in each direction separately.
    pub(crate) fn disturbed(&self, hosts: usize) -> BTreeSet<(HostId, HostId)> {
        let mut links = BTreeSet::new();
        for rule in self.rules.iter().map(|active| &active.rule).filter(|rule| !rule.effect.is_harmless()) {
            let among = |set: Hosts| (0..hosts).map(HostId).filter(move |host| set.has(*host));
            // Heartbeats still pass, so no route avoids this link, and only its author may repeat a message.
            let starves =
                matches!(&rule.effect, Effect::Frames { filter, .. } if filter.kind == Some(FrameKind::Data));
            let senders = if starves { Hosts::ALL } else { rule.from };
            links.extend(among(senders).flat_map(|from| among(rule.to).map(move |to| (from, to))));
        }
        links
    }

    /// Whether a rule cuts this link.
    pub(crate) fn is_cut(&self, from: HostId, to: HostId) -> bool {
        let mut rules = self.rules.iter().map(|active| &active.rule);
        rules.any(|rule| {
            matches!(rule.effect, Effect::Fault(Fault::Cut)) && rule.from.has(from) && rule.to.has(to)
        })
    }

    /// Whether a rule looks at the frames on this link.
    pub(crate) fn inspects(&self, from: HostId, to: HostId) -> bool {
        let mut rules = self.rules.iter().map(|active| &active.rule);
        rules.any(|rule| {
            matches!(rule.effect, Effect::Frames { .. }) && rule.from.has(from) && rule.to.has(to)
        })
    }

    /// Notes that the next casts are copies of a new one.
    pub(crate) fn begin_cast(&mut self) {
        for active in &mut self.rules {
            active.cast = None;
        }
    }

    /// Decides the fate of a datagram. Rules may remove frames from it.
    ///
    /// `plain` is the content of a sealed datagram. A rule that selects one of its frames takes the whole datagram.
    pub(crate) fn judge(
        &mut self,
        now: Instant,
        from: HostId,
        to: HostId,
        bytes: &mut Vec<u8>,
        plain: Option<&[u8]>,
    ) -> Fate {
        let (least, most) = self.latency;
        let mut fate = Fate { delay: self.rng.between(least, most), ..Fate::default() };
        for active in &mut self.rules {
            if !active.rule.from.has(from) || !active.rule.to.has(to) {
                continue;
            }
            let hit = match &active.rule.effect {
                Effect::Frames { filter, ratio, action } => {
                    let split = |bytes| frames::split(bytes, |section, frame| filter.wants(section, frame));
                    let (stays, taken) = match plain {
                        Some(plain) => (None, split(plain).1.map(|_| bytes.clone())),
                        None => split(bytes),
                    };
                    let taken = taken.filter(|_| ratio.hits(&mut self.rng));
                    let hit = taken.is_some();
                    if let Some(taken) = taken.filter(|_| *action != FrameAction::Watch) {
                        match stays {
                            Some(stays) => *bytes = stays,
                            None => fate.lost = Some("all its frames taken"),
                        }
                        if *action == FrameAction::Hold {
                            active.held.push(HeldDatagram { from, to, bytes: taken });
                        }
                    }
                    hit
                }
                Effect::Fault(fault) => fault.apply(bytes.len(), &mut self.rng, &mut fate),
                Effect::Narrow { carries, queue } if frames::is_cast(bytes) => {
                    let shared = active.cast.get_or_insert_with(|| {
                        let mut fate = Fate::default();
                        squeeze(now, (*carries, *queue), bytes.len(), &mut active.free_at, &mut fate);
                        fate
                    });
                    fate.delay += shared.delay;
                    fate.lost = shared.lost;
                    true
                }
                Effect::NoMulticast => {
                    let is_cast = frames::is_cast(bytes);
                    fate.lost = is_cast.then_some("no multicast");
                    is_cast
                }
                Effect::Narrow { carries, queue } => {
                    let line = (*carries, *queue);
                    squeeze(now, line, bytes.len(), &mut active.free_at, &mut fate)
                }
                Effect::Router { inside, forgets_after } => {
                    if from == *inside {
                        active.sent_to.insert(to, now);
                    }
                    let is_open = active.sent_to.get(&from).is_some_and(|at| now.since(*at) < *forgets_after);
                    let is_blocked = to == *inside && !is_open;
                    fate.lost = is_blocked.then_some("the router has forgotten the flow");
                    is_blocked
                }
                Effect::Flapping { period } => {
                    let is_down = u128::from(now.as_micros()) % period.as_micros() < period.as_micros() / 2;
                    fate.lost = is_down.then_some("the link is down");
                    is_down
                }
                Effect::NoRelay => {
                    let passed_on = frames::hops(bytes) > 0;
                    fate.lost = fate.lost.or(passed_on.then_some("passed on"));
                    passed_on
                }
            };
            active.hits += u64::from(hit);
            if fate.lost.is_some() {
                break;
            }
        }
        fate
    }

    /// Returns how long a piece of a byte stream travels now; `None` while the link is cut. A loss costs
    /// a repetition.
    pub(crate) fn stream_travel(&mut self, from: HostId, to: HostId) -> Option<Duration> {
        let mut travel = self.travel();
        for active in &self.rules {
            if !active.rule.from.has(from) || !active.rule.to.has(to) {
                continue;
            }
            match active.rule.effect {
                Effect::Fault(Fault::Cut) => return None,
                Effect::Fault(Fault::Loss(ratio)) if ratio.hits(&mut self.rng) => travel += REPETITION,
                Effect::Fault(Fault::Delay(least, most)) => travel += self.rng.between(least, most),
                _ => {}
            }
        }
        Some(travel)
    }

    /// Returns how long a datagram that was held back travels once it is released.
    pub(crate) fn travel(&mut self) -> Duration {
        let (least, most) = self.latency;
        self.rng.between(least, most)
    }
}

/// Sends a datagram over a line that carries `carries` bytes a millisecond. If more than `queue` bytes
/// wait, it is lost.
///
/// Returns whether the line affected the datagram.
fn squeeze(
    now: Instant,
    (carries, queue): (u64, u64),
    len: usize,
    free_at: &mut Instant,
    fate: &mut Fate,
) -> bool {
    let micros = |bytes: u64| Duration::from_micros(bytes * 1_000 / carries);
    let wait = free_at.since(now);
    if wait > micros(queue) {
        fate.lost = Some("the line is full");
        return true;
    }
    *free_at = (*free_at).max(now) + micros(len as u64);
    fate.delay += free_at.since(now);
    !wait.is_zero()
}

#[cfg(test)]
mod tests {
    use super::*;
    use decury::base::id::{Incarnation, MemberId, ViewId};
    use decury::wire::membership::{Install, Nack};
    use decury::wire::{Frame, Header, Packer, Section};

    const A: HostId = HostId(0);
    const B: HostId = HostId(1);

    fn network(rules: impl IntoIterator<Item = NetworkRule>) -> Network {
        let mut network = Network::new(Rng::from_seed(1));
        for rule in rules {
            network.add(rule);
        }
        network
    }

    fn lost(network: &mut Network, from: HostId, to: HostId) -> bool {
        network.judge(Instant::ZERO, from, to, &mut vec![0; 100], None).lost.is_some()
    }

    #[test]
    fn a_cut_works_in_one_direction_and_a_partition_in_both() {
        let mut cut = network([NetworkRule::on(A, B, Fault::Cut)]);
        assert!(lost(&mut cut, A, B) && !lost(&mut cut, B, A));
        let mut parted = network(NetworkRule::partition(&[Hosts::one(A), Hosts::one(B).and(HostId(2))]));
        assert!(lost(&mut parted, A, B) && lost(&mut parted, B, A));
        assert!(!lost(&mut parted, B, HostId(2)));
        parted.heal();
        assert!(!lost(&mut parted, A, B));
    }

    #[test]
    fn loss_duplication_and_delay_have_the_given_probability() {
        let mut network = network([
            NetworkRule::everywhere(Fault::Loss(Ratio(1, 5))),
            NetworkRule::everywhere(Fault::Duplicate(Ratio(1, 2), Duration::from_millis(5))),
            NetworkRule::everywhere(Fault::Delay(Duration::from_millis(10), Duration::from_millis(20))),
            NetworkRule::everywhere(Fault::Mtu(1000)),
        ]);
        let (mut gone, mut doubled) = (0, 0);
        for _ in 0..10_000 {
            let fate = network.judge(Instant::ZERO, A, B, &mut vec![0; 1000], None);
            gone += u32::from(fate.lost.is_some());
            doubled += u32::from(!fate.copies.is_empty());
            assert!(fate.lost.is_some() || fate.delay >= Duration::from_millis(10));
        }
        assert!((1_800..2_200).contains(&gone), "{gone} of 10000 lost");
        assert!((3_700..4_300).contains(&doubled), "{doubled} of 10000 duplicated");
        assert!(network.judge(Instant::ZERO, A, B, &mut vec![0; 1001], None).lost.is_some());
    }

    #[test]
    fn a_narrow_line_delays_datagrams_and_loses_them_when_it_is_full() {
        let mut network = network([NetworkRule::on(A, B, Effect::Narrow { carries: 1_000, queue: 2_000 })]);
        network.set_latency(Duration::ZERO, Duration::ZERO);
        let mut enter = |at: u64| {
            let fate = network.judge(Instant::from_micros(at), A, B, &mut vec![0; 1_000], None);
            fate.lost.is_none().then_some(fate.delay.as_micros())
        };
        assert_eq!(
            [0, 0, 0, 0, 1_000].map(&mut enter),
            [1, 2, 3, 0, 3].map(|ms| (ms > 0).then_some(ms * 1_000))
        );
    }

    #[test]
    fn one_frame_is_held_back_while_the_rest_of_its_datagram_passes() {
        let member = |n| MemberId { incarnation: Incarnation(n), join: 0 };
        let attempt = ViewId { number: 2, coordinator: member(1) };
        let section = Section { group: decury::base::id::GroupId(1), view: Some(attempt) };
        let mut packer = Packer::new(Header { from: Incarnation(1), to: Some(Incarnation(2)), hops: 0 });
        assert!(packer.push_in(section, &Frame::Nack(Nack { attempt, promised: attempt })));
        assert!(packer.push_in(section, &Frame::Install(Install { attempt })));
        let whole = packer.finish();

        let mut network = network([]);
        let id = network.add(NetworkRule::on(A, B, Effect::hold(FrameFilter::kind(FrameKind::Install))));
        let mut bytes = whole.clone();
        assert_eq!(network.judge(Instant::ZERO, A, B, &mut bytes, None).lost, None);
        assert!(frames::describe(&bytes).contains("Nack") && !frames::describe(&bytes).contains("Install"));
        assert_eq!((network.held(id), network.hits(id)), (1, 1));
        let mut other_way = whole.clone();
        network.judge(Instant::ZERO, B, A, &mut other_way, None);
        assert_eq!(other_way, whole);
        let held = network.remove(id);
        assert!(frames::describe(&held[0].bytes).contains("Install"));

        for (kind, is_lost) in [(FrameKind::Install, true), (FrameKind::Data, false)] {
            let id = network.add(NetworkRule::on(A, B, Effect::drop(FrameFilter::kind(kind))));
            let fate = network.judge(Instant::ZERO, A, B, &mut vec![7; 100], Some(&whole));
            assert_eq!(fate.lost.is_some(), is_lost, "a sealed datagram is lost as a whole");
            network.remove(id);
        }
    }
}
