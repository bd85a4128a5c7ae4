//! The faults that stay.

use std::time::Duration;

use decury::base::limits::SUSPECT_AFTER;
use decury::base::rng::Rng;
use serde::{Deserialize, Serialize};

use crate::sim::HostId;
use crate::sim::network::{Effect, Fault, Hosts, NetworkRule, Ratio};

/// The last phase of a plan.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Lasting {
    /// The fault.
    pub ailment: Ailment,
    /// How long it stays.
    pub length: Duration,
}

/// What a packet of 1,200 bytes carries over IPv4.
const NARROW: usize = 1_172;

/// What is wrong with one direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Defect {
    /// Each datagram takes this much longer.
    Slow(Duration),
    /// This percentage of the datagrams is lost.
    Lossy(u32),
    /// The link is dead for the first half of each such period.
    Flapping(Duration),
    /// Large datagrams are lost.
    Narrow,
}

impl Defect {
    fn draw(rng: &mut Rng) -> Defect {
        let seconds = Duration::from_secs;
        match rng.below(8) {
            0 => Defect::Slow(rng.between(Duration::ZERO, SUSPECT_AFTER)),
            1 => Defect::Slow(rng.between(SUSPECT_AFTER, seconds(6))),
            2 => Defect::Slow(rng.between(SUSPECT_AFTER, seconds(30))),
            3 => Defect::Lossy(1 + rng.below(100) as u32),
            4 => Defect::Lossy(90),
            5 => Defect::Lossy(100),
            6 => Defect::Flapping(rng.between(seconds(2), seconds(8))),
            _ => Defect::Narrow,
        }
    }

    fn on(self, from: impl Into<Hosts>, to: impl Into<Hosts>) -> NetworkRule {
        let effect = match self {
            Defect::Slow(delay) => Fault::Delay(delay, delay).into(),
            Defect::Lossy(percent) => Fault::Loss(Ratio(percent, 100)).into(),
            Defect::Flapping(period) => Effect::Flapping { period },
            Defect::Narrow => Fault::Mtu(NARROW).into(),
        };
        NetworkRule { from: from.into(), to: to.into(), effect }
    }
}

/// One direction of a link, and its defect.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct BadLink {
    /// The sender.
    pub from: HostId,
    /// The receiver.
    pub to: HostId,
    /// The defect.
    pub defect: Defect,
}

/// The directions in which all links of a member are bad.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Direction {
    /// To the member.
    In,
    /// From the member.
    Out,
    /// Both.
    Both,
}

/// A fault that stays.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Ailment {
    /// Some links are bad, and good paths lead around them.
    Links(Vec<BadLink>),
    /// All links are slow.
    AllSlow {
        /// Both directions of each link.
        links: Vec<BadLink>,
        /// Whether all programs start anew on these links.
        is_from_the_start: bool,
    },
    /// All links of one member are bad.
    Member(HostId, Direction, Defect),
    /// One member is stopped for a time. A while after that, one crashes.
    Pause {
        /// The member that is stopped.
        host: HostId,
        /// How long.
        length: Duration,
        /// The time from its return to the crash.
        calm: Duration,
        /// The member that crashes, which may be the same one.
        victim: HostId,
    },
}

impl Ailment {
    /// Draws an ailment of three or more hosts. Only hosts that need no discovery `may_restart`.
    pub fn draw(rng: &mut Rng, hosts: usize, may_restart: bool) -> Ailment {
        assert!(hosts >= 3, "no path leads around a link of {hosts} hosts");
        match rng.below(8) {
            0..=2 => Ailment::Links(draw_links(rng, hosts)),
            3 => Ailment::AllSlow {
                links: draw_slow_links(rng, hosts),
                is_from_the_start: may_restart && rng.chance(1, 2),
            },
            4..=6 => {
                let host = some_host(rng, hosts);
                Ailment::of_member(rng, host)
            }
            _ => Ailment::Pause {
                host: some_host(rng, hosts),
                length: rng.between(SUSPECT_AFTER / 8, SUSPECT_AFTER * 4),
                calm: rng.between(Duration::ZERO, SUSPECT_AFTER * 4),
                victim: some_host(rng, hosts),
            },
        }
    }

    /// Draws a defect with which a member cannot keep up.
    pub fn of_member(rng: &mut Rng, host: HostId) -> Ailment {
        let direction = [Direction::In, Direction::Out, Direction::Both][rng.below(3) as usize];
        let defect = match rng.below(6) {
            0 => Defect::Slow(rng.between(SUSPECT_AFTER * 5 / 4, SUSPECT_AFTER * 3)),
            1 | 2 => Defect::Lossy(90),
            3 | 4 => Defect::Flapping(SUSPECT_AFTER * 3),
            _ => return Ailment::Member(host, Direction::Both, Defect::Narrow),
        };
        Ailment::Member(host, direction, defect)
    }

    /// Returns the rules for a network with these members.
    pub fn rules(&self, members: Hosts) -> Vec<NetworkRule> {
        let of = |links: &[BadLink]| Vec::from_iter(links.iter().map(|it| it.defect.on(it.from, it.to)));
        // A tracker would be a good path around.
        let without_tracker = |hosts: Hosts| {
            [(hosts, members.others()), (members.others(), hosts)].map(|(from, to)| NetworkRule {
                from,
                to,
                effect: Fault::Cut.into(),
            })
        };
        match *self {
            Ailment::Links(ref links) => of(links),
            Ailment::AllSlow { ref links, .. } => [of(links), without_tracker(members).to_vec()].concat(),
            Ailment::Member(host, direction, defect) => {
                let mut rules = without_tracker(host.into()).to_vec();
                if direction != Direction::Out {
                    rules.push(defect.on(members, host));
                }
                if direction != Direction::In {
                    rules.push(defect.on(host, members));
                }
                rules
            }
            Ailment::Pause { .. } => Vec::new(),
        }
    }
}

fn some_host(rng: &mut Rng, hosts: usize) -> HostId {
    HostId(rng.below(hosts as u64) as usize)
}

/// Draws one or two links, each bad in one direction or both, so that good ones still connect all hosts.
fn draw_links(rng: &mut Rng, hosts: usize) -> Vec<BadLink> {
    loop {
        let mut links = Vec::new();
        for _ in 0..=rng.below(2) {
            let (from, to, defect) = (some_host(rng, hosts), some_host(rng, hosts), Defect::draw(rng));
            links.push(BadLink { from, to, defect });
            if rng.chance(1, 2) {
                links.push(BadLink { from: to, to: from, defect });
            }
        }
        let is_single = |link: &BadLink| {
            links.iter().filter(|other| (other.from, other.to) == (link.from, link.to)).count() == 1
        };
        let are_distinct = links.iter().all(|link| link.from != link.to && is_single(link));
        if are_distinct && longest_path(hosts, &links).is_some() {
            return links;
        }
    }
}

/// Draws round trips between one and five suspicion times: the same for all links, or one for each.
fn draw_slow_links(rng: &mut Rng, hosts: usize) -> Vec<BadLink> {
    let draw = |rng: &mut Rng| rng.between(SUSPECT_AFTER / 2, SUSPECT_AFTER * 5 / 2);
    let shared = rng.chance(1, 2).then(|| draw(rng));
    let mut links = Vec::new();
    for one in (0..hosts).map(HostId) {
        for other in (0..one.0).map(HostId) {
            let defect = Defect::Slow(shared.unwrap_or_else(|| draw(rng)));
            links.push(BadLink { from: one, to: other, defect });
            links.push(BadLink { from: other, to: one, defect });
        }
    }
    links
}

/// Returns the most hops that one host needs to reach another without these links, if all can.
pub(crate) fn longest_path(hosts: usize, bad: &[BadLink]) -> Option<u32> {
    let is_good = |from: usize, to: usize| !bad.iter().any(|link| (link.from.0, link.to.0) == (from, to));
    let mut longest = 0;
    for start in 0..hosts {
        let mut reached = vec![start];
        let mut hops = 0;
        while reached.len() < hosts {
            let is_next = |to: &usize| !reached.contains(to) && reached.iter().any(|&at| is_good(at, *to));
            let next = Vec::from_iter((0..hosts).filter(is_next));
            if next.is_empty() {
                return None;
            }
            reached.extend(next);
            hops += 1;
        }
        longest = longest.max(hops);
    }
    Some(longest)
}

/// Returns the delays of the slow ones among these links.
pub(crate) fn delays(links: &[BadLink]) -> impl Iterator<Item = Duration> {
    links.iter().filter_map(|link| match link.defect {
        Defect::Slow(delay) => Some(delay),
        Defect::Lossy(_) | Defect::Flapping(_) | Defect::Narrow => None,
    })
}

/// Returns the sum of the delays that routes need not avoid.
///
/// Promised: "If its round trip takes over 1.5 s, or it loses datagrams, a good path around it carries the messages"
pub(crate) fn allowed_delay(links: &[BadLink]) -> Duration {
    // A clock may be slow by a twentieth.
    let longest_trip = Duration::from_millis(1_500) * 20 / 19;
    let mut allowed = Duration::ZERO;
    for link in links {
        let Defect::Slow(delay) = link.defect else { continue };
        let back = links.iter().find(|other| (other.from, other.to) == (link.to, link.from));
        let trip = delay + delays(back.copied().as_slice()).sum::<Duration>();
        if trip <= longest_trip {
            allowed += delay;
        }
    }
    allowed
}
