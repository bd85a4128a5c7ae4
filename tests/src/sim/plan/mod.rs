//! A seed's plan: which users send in which groups, and which faults happen when.
//!
//! As in swarm testing, each plan first draws which kinds of faults and workload exist in it at all. So each run has
//! few of them, and all combinations occur. The steps are explicit, so that a failing plan can be printed and made
//! smaller step by step.

pub mod ailment;
mod faults;
mod pinned;
mod wire;

use std::fmt;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::limits::{MEMBERS_MAX, MESSAGE_MAX, SUSPECT_AFTER};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::order::Order;
use serde::{Deserialize, Serialize};

use super::host::Habits;
use super::host_clock::HostClock;
use super::host_id::HostId;
use super::network::NetworkRule;
use super::world::Trap;
use ailment::Lasting;
pub use pinned::{PinError, PinnedPlan};

/// A workload and its faults.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Plan {
    /// The seed of the plan, which also decides everything else in the run.
    pub seed: u64,
    /// The hosts of the users.
    pub hosts: Vec<Habits>,
    /// Whether the hosts run whole sessions.
    pub sessions: bool,
    /// Whether the hosts seal their datagrams.
    pub is_sealed: bool,
    /// How the sessions find each other.
    pub meeting: Meeting,
    /// The groups that the users send in.
    pub groups: Vec<(GroupName, Order)>,
    /// Shortest and longest travel time of a datagram without faults.
    pub latency: (Duration, Duration),
    /// The endpoints' suspicion time.
    pub suspect_after: Duration,
    /// The steps, sorted by time. A file has them on lines of their own.
    #[serde(skip)]
    pub steps: Vec<(Instant, Step)>,
    /// Duration of the faults.
    pub length: Duration,
    /// The fault that follows all that, and stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasting: Option<Lasting>,
}

/// How sessions find each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Meeting {
    /// A further host runs the tracker.
    Tracker,
    /// A further host runs the tracker until it is killed for good.
    ///
    /// Each host also knows the address of one other, so that all are connected.
    MortalTracker(Vec<HostId>),
    /// There is no tracker, and each host knows one other.
    Peers(Vec<HostId>),
}

impl Meeting {
    /// Returns the host that this one knows from its start.
    pub fn peer(&self, host: HostId) -> Option<HostId> {
        match self {
            Meeting::Tracker => None,
            Meeting::MortalTracker(peers) | Meeting::Peers(peers) => peers.get(host.0).copied(),
        }
    }

    /// Draws a meeting in which each host knows one before it. The first host knows only itself, which is useless.
    fn draw(rng: &mut Rng, hosts: usize) -> Meeting {
        let peers = (0..hosts as u64).map(|host| HostId(to_usize(rng.below(host)))).collect();
        match rng.below(6) {
            0 | 1 => Meeting::Peers(peers),
            2 => Meeting::MortalTracker(peers),
            _ => Meeting::Tracker,
        }
    }
}

/// One step of a plan.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Step {
    /// Starts a host unless it runs.
    Start(HostId),
    /// Kills a host.
    Kill(HostId),
    /// Stops a host's process for a time.
    Pause(HostId, Duration),
    /// Lets a user read nothing for a time.
    Stall(HostId, Duration),
    /// Lets a host's disk commit nothing for a time.
    StallDisk(HostId, Duration),
    /// Lets a user join the group with this number.
    Join(HostId, usize),
    /// Lets a user leave the group with this number.
    Leave(HostId, usize),
    /// Lets a user end the program.
    Quit(HostId),
    /// Sends messages to a group, all at once: host, group, number of messages, bytes of each.
    Send(HostId, usize, usize, usize),
    /// Sends private messages, all at once: sender, receiver, number of messages, bytes of each.
    Say(HostId, HostId, usize, usize),
    /// Applies rules for a time.
    Rules(Vec<NetworkRule>, Duration),
    /// Sets a trap.
    Trap(Trap),
    /// For a time, one in so many datagrams is followed by a forged copy.
    Forge(Duration, u64),
    /// For a time, an adversary without keys adds a datagram after one in so many.
    Attack(Duration, u64),
    /// For a time, a member forges one in so many casts.
    ForgeCasts(Duration, u64),
    /// Lets the directory answer no requests for a time.
    Directory(Duration),
}

/// The kinds of faults and workload that exist in a plan.
#[derive(Clone, Copy, Debug)]
struct Features {
    kills: bool,
    restarts: bool,
    pauses: bool,
    stalls: bool,
    leaves: bool,
    partitions: bool,
    cuts: bool,
    weather: bool,
    directory: bool,
    bursts: bool,
    large: bool,
    skew: bool,
    gather: bool,
    nudges: bool,
    sessions: bool,
    quits: bool,
    picky: bool,
    traps: bool,
    hasty: bool,
}

impl Features {
    fn draw(rng: &mut Rng) -> Features {
        let mut one_in = |n| rng.chance(1, n);
        Features {
            kills: one_in(2),
            restarts: one_in(2),
            pauses: one_in(3),
            stalls: one_in(4),
            leaves: one_in(2),
            partitions: one_in(2),
            cuts: one_in(2),
            weather: !one_in(4),
            directory: one_in(4),
            bursts: one_in(3),
            large: one_in(3),
            skew: one_in(4),
            gather: one_in(4),
            nudges: one_in(4),
            sessions: one_in(4),
            quits: one_in(4),
            picky: one_in(3),
            traps: one_in(2),
            hasty: one_in(2),
        }
    }
}

impl Plan {
    /// Draws the plan of a seed.
    pub fn from_seed(seed: u64) -> Plan {
        let mut rng = Rng::from_seed(seed ^ 0x0070_6c61_6e00);
        let rng = &mut rng;
        let features = Features::draw(rng);
        let count = 2 + to_usize(rng.below(MEMBERS_MAX as u64 - 1)).min(to_usize(rng.below(12)));
        // This has its own generator, like everything added later, so that other plans stay the same.
        let mut crowd = Rng::from_seed(seed ^ 0x0063_726f_7764_0000);
        let is_crowd = crowd.chance(1, 40);
        let count = if is_crowd { MEMBERS_MAX + 1 + to_usize(crowd.below(2)) } else { count };
        let length = Duration::from_secs(3 + rng.below(20));
        let hosts = (0..count).map(|_| habits(rng, features)).collect();
        let order = |rng: &mut Rng| match rng.below(6) {
            0 => Order::Fifo,
            1 | 2 => Order::Causal,
            3 | 4 => Order::Total,
            _ => Order::Safe,
        };
        let names = ["alpha", "beta", "gamma"].into_iter().filter_map(|name| name.parse().ok());
        let groups: Vec<_> =
            names.take(1 + to_usize(rng.below(4) / 2)).map(|name| (name, order(rng))).collect();
        let least = Duration::from_micros(50 + scaled(rng, 15));
        let latency = (least, least + Duration::from_micros(1 + scaled(rng, 15)));
        let steps = Vec::new();
        let suspect_after = match count {
            // The suspicion time sets the pace of the heartbeats, so only small groups can afford a short one.
            ..=5 if features.hasty => Duration::from_millis(300),
            _ if features.hasty => SUSPECT_AFTER / 2,
            _ => SUSPECT_AFTER,
        };
        let meeting = Meeting::draw(&mut Rng::from_seed(seed ^ 0x6d65_6574_0000), count);
        let sessions = features.sessions;
        let is_sealed = Rng::from_seed(seed ^ 0x7365_616c_0000_0000).chance(7, 8);
        let mut plan = Plan {
            seed,
            hosts,
            sessions,
            is_sealed,
            meeting,
            groups,
            latency,
            suspect_after,
            steps,
            length,
            lasting: None,
        };
        plan.draw_people(rng, features);
        plan.draw_talk(rng, features);
        plan.draw_host_faults(rng, features);
        plan.draw_network_faults(rng, features);
        if is_crowd {
            plan.draw_sides(&mut crowd);
        }
        plan.draw_further(is_crowd);
        plan.steps.sort_by_key(|(at, _)| *at);
        plan
    }

    /// Draws the parts that have a generator each, so that a change of one leaves the others as they are.
    fn draw_further(&mut self, is_crowd: bool) {
        let seed = self.seed;
        let own = |salt: u64| Rng::from_seed(seed ^ salt);
        self.draw_private_talk(&mut own(0x7072_6976_6174_6500));
        self.draw_private_bursts(&mut own(0x6275_7273_7473_0000));
        if self.groups.iter().any(|(_, order)| *order == Order::Safe) {
            self.draw_ambushes(&mut own(0x616d_6275_7368_0000));
        }
        self.draw_flapping(&mut own(0x666c_6170_0000_0000));
        self.draw_detours(&mut own(0x0064_6574_6f75_7273));
        self.draw_restless(&mut own(0x7265_7374_6c65_7373));
        self.draw_tracker_faults(&mut own(0x7472_6163_6b65_7200));
        self.end_tracker(&mut own(0x656e_6400));
        let mut enemy = own(0x666f_7267_6500_0000);
        match self.is_sealed {
            true => self.draw_adversary(&mut enemy),
            false if !is_crowd => self.draw_forger(&mut enemy),
            false => {}
        }
        self.draw_digests(&mut own(0x7265_6c65_6173_6500));
        self.draw_multicast(&mut own(0x6361_7374_0000_0000));
        self.draw_thin_links(&mut own(0x7468_696e_0000_0000));
        self.draw_rest(&mut own(0x7265_7374_0000_0000));
        self.draw_proposal_rules(&mut own(0x626f_6f6b_0000_0000));
    }

    /// Creates a plan without steps. Add them with [`Plan::at`].
    pub fn quiet(seed: u64, hosts: usize, order: Order) -> Plan {
        let group = "alpha".parse().map(|name| (name, order));
        Plan {
            seed,
            hosts: vec![Habits::default(); hosts],
            sessions: false,
            is_sealed: false,
            meeting: Meeting::Tracker,
            groups: group.into_iter().collect(),
            latency: (Duration::from_micros(200), Duration::from_millis(1)),
            suspect_after: SUSPECT_AFTER,
            steps: Vec::new(),
            length: Duration::from_secs(10),
            lasting: None,
        }
    }

    /// Returns the host that runs the tracker, if there is one. It is the last host.
    pub fn tracker(&self) -> Option<HostId> {
        let has_tracker = self.sessions && !matches!(self.meeting, Meeting::Peers(_));
        has_tracker.then_some(HostId(self.hosts.len()))
    }

    /// Whether there is a tracker that still runs at the end.
    pub fn keeps_tracker(&self) -> bool {
        self.meeting == Meeting::Tracker
    }

    /// Kills the tracker for good and removes its later starts.
    fn end_tracker(&mut self, rng: &mut Rng) {
        let Some(tracker) = self.tracker().filter(|_| !self.keeps_tracker()) else { return };
        let end = Instant::ZERO + self.some_time(rng);
        self.steps.retain(|(at, step)| *at < end || !matches!(step, Step::Start(host) if *host == tracker));
        self.steps.push((end, Step::Kill(tracker)));
    }

    /// Returns how long two nodes must have been in reach, through any relays, before suspicion is an error.
    ///
    /// This is the suspicion time, plus the time to detect links that have just failed or healed. Returns `None` if a
    /// heartbeat through all hosts may take so long that suspicion is legitimate.
    pub fn patience(&self) -> Option<Duration> {
        let gather = self.hosts.iter().map(|habits| habits.gather).max().unwrap_or_default();
        let hop = self.latency.1 + gather;
        let hops = u32::try_from(self.hosts.len()).unwrap_or(u32::MAX);
        let is_near = hop.saturating_mul(2 * hops) <= self.suspect_after / 4;
        is_near.then(|| self.suspect_after * 3 / 2 + Duration::from_secs(3))
    }

    /// Adds a step at this time after the start. The steps must be sorted by time when the plan is run.
    pub fn at(&mut self, at: Duration, step: Step) {
        self.steps.push((Instant::ZERO + at, step));
    }

    fn some_host(&self, rng: &mut Rng) -> HostId {
        HostId(to_usize(rng.below(self.hosts.len() as u64)))
    }

    fn some_time(&self, rng: &mut Rng) -> Duration {
        rng.between(Duration::ZERO, self.length)
    }

    /// Lets the digests of every fourth plan overflow.
    fn draw_digests(&mut self, rng: &mut Rng) {
        let digest = rng.chance(1, 4).then(|| 2 + to_usize(rng.below(12)));
        for habits in &mut self.hosts {
            habits.digest = digest;
        }
    }

    /// Lets all or some hosts of every third plan without sessions propose priorities by the textbook's rule.
    fn draw_proposal_rules(&mut self, rng: &mut Rng) {
        if self.sessions || rng.chance(2, 3) {
            return;
        }
        let is_everyone = rng.chance(2, 3);
        for habits in &mut self.hosts {
            habits.textbook = is_everyone || rng.chance(1, 2);
        }
    }

    /// Draws when users start, join and leave.
    fn draw_people(&mut self, rng: &mut Rng, features: Features) {
        if let Some(tracker) = self.tracker() {
            // The tracker mostly starts first, but sometimes when users already wait for it.
            let start = Duration::from_millis(rng.below(5) / 4 * rng.below(4_000));
            self.at(start, Step::Start(tracker));
        }
        // In some plans all users start at once, in others one by one.
        let spread = Duration::from_millis(rng.below(2) * rng.below(4_000));
        for host in (0..self.hosts.len()).map(HostId) {
            let start = rng.between(Duration::ZERO, spread);
            self.at(start, Step::Start(host));
            for group in 0..self.groups.len() {
                if group == 0 || rng.chance(2, 3) {
                    self.at(start + rng.between(Duration::ZERO, spread / 2), Step::Join(host, group));
                }
            }
        }
        if features.leaves {
            for _ in 0..=rng.below(self.hosts.len() as u64) {
                let (host, group) = (self.some_host(rng), to_usize(rng.below(self.groups.len() as u64)));
                let at = self.some_time(rng);
                self.at(at, Step::Leave(host, group));
                if rng.chance(1, 2) {
                    let again = at + rng.between(Duration::ZERO, Duration::from_secs(4));
                    self.at(again, Step::Join(host, group));
                }
            }
        }
    }

    /// Draws the messages to groups.
    fn draw_talk(&mut self, rng: &mut Rng, features: Features) {
        let messages = 20 + rng.below(400);
        let quiet = self.some_host(rng);
        let mut left = messages;
        while left > 0 {
            let host = self.some_host(rng);
            if host == quiet && rng.chance(1, 2) {
                continue;
            }
            let group = to_usize(rng.below(self.groups.len() as u64));
            let burst = if features.bursts && rng.chance(1, 10) { 1 + rng.below(100).min(left) } else { 1 };
            let size = match rng.below(20) {
                0 if features.large && burst < 4 => to_usize(1 + rng.below(MESSAGE_MAX as u64)),
                0..=2 => to_usize(1 + rng.below(5_000)),
                _ => to_usize(1 + rng.below(300)),
            };
            let at = self.some_time(rng);
            self.at(at, Step::Send(host, group, to_usize(burst), size));
            left = left.saturating_sub(burst);
        }
    }

    /// Draws the private messages.
    fn draw_private_talk(&mut self, rng: &mut Rng) {
        let times = if rng.chance(1, 3) { 1 + rng.below(60) } else { 0 };
        for _ in 0..times {
            let (host, to) = (self.some_host(rng), self.some_host(rng));
            let count = if rng.chance(1, 10) { 1 + rng.below(60) } else { 1 };
            let size = if rng.chance(1, 20) { 1 + rng.below(MESSAGE_MAX as u64) } else { 1 + rng.below(300) };
            let at = self.some_time(rng);
            self.at(at, Step::Say(host, to, to_usize(count), to_usize(size)));
        }
    }
}

fn habits(rng: &mut Rng, features: Features) -> Habits {
    let ppm = match features.skew {
        true => i32::try_from(rng.below(100_000)).unwrap_or(0) - 50_000,
        false => 0,
    };
    let gather = match features.gather && rng.chance(1, 2) {
        true => Duration::from_micros(scaled(rng, 15)),
        false => Duration::ZERO,
    };
    Habits { clock: HostClock { ppm }, gather, nudges: features.nudges, ..Habits::default() }
}

/// Returns the duration of a fault, mostly about the suspicion time, where it matters most.
fn some_while(rng: &mut Rng) -> Duration {
    let most = if rng.chance(1, 3) { 500 } else { 6_000 };
    Duration::from_millis(1 + rng.below(most))
}

/// Returns a number with fewer than `bits` bits. Small numbers are as likely as large ones.
fn scaled(rng: &mut Rng, bits: u64) -> u64 {
    let bits = rng.below(bits);
    rng.below(1 << bits)
}

fn to_usize(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups: Vec<String> = self.groups.iter().map(|(name, order)| format!("{name} {order}")).collect();
        writeln!(
            f,
            "seed {}: {} {}{}, groups [{}], faults for {:?}, {:?} to {:?} a datagram, suspicion after {:?}",
            self.seed,
            self.hosts.len(),
            if self.is_sealed { "sealed " } else { "" },
            match (self.sessions, &self.meeting) {
                (false, _) => "hosts".to_owned(),
                (true, Meeting::Tracker) => "sessions and a tracker".to_owned(),
                (true, meeting) => format!("sessions, {meeting:?}"),
            },
            groups.join(", "),
            self.length,
            self.latency.0,
            self.latency.1,
            self.suspect_after,
        )?;
        for (index, habits) in self.hosts.iter().enumerate() {
            if *habits != Habits::default() {
                writeln!(f, "  {}: {habits:?}", HostId(index))?;
            }
        }
        let mut sent = 0;
        for (at, step) in &self.steps {
            match step {
                Step::Send(_, _, count, _) | Step::Say(_, _, count, _) => sent += count,
                step => writeln!(f, "  {at} {step:?}")?,
            }
        }
        if let Some(lasting) = &self.lasting {
            writeln!(f, "  at last {lasting:?}")?;
        }
        write!(f, "  and {sent} messages")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::network::{Effect, Fault};
    use crate::sim::world::Trigger;

    #[test]
    fn a_seed_stands_for_one_plan() {
        assert_eq!(format!("{:?}", Plan::from_seed(5)), format!("{:?}", Plan::from_seed(5)));
        assert_ne!(format!("{:?}", Plan::from_seed(5)), format!("{:?}", Plan::from_seed(6)));
    }

    #[test]
    fn all_kinds_of_steps_and_sizes_of_groups_come_up() {
        let plans: Vec<Plan> = (0..300).map(Plan::from_seed).collect();
        let sizes: std::collections::BTreeSet<usize> = plans.iter().map(|plan| plan.hosts.len()).collect();
        assert_eq!(sizes.into_iter().collect::<Vec<_>>(), (2..=12).collect::<Vec<_>>());
        assert!((240..285).contains(&plans.iter().filter(|plan| plan.is_sealed).count()));
        let by_the_textbook = plans.iter().filter(|plan| plan.hosts.iter().all(|host| host.textbook));
        let orders = Vec::from_iter(by_the_textbook.map(|plan| plan.groups[0].1));
        assert!(orders.contains(&Order::Total) && orders.contains(&Order::Safe));
        let has =
            |wanted: fn(&Step) -> bool| plans.iter().any(|plan| plan.steps.iter().any(|(_, s)| wanted(s)));
        assert!(has(|step| matches!(step, Step::Kill(_))));
        let meets = |how: fn(&Meeting) -> bool| plans.iter().any(|p| p.sessions && how(&p.meeting));
        assert!(meets(|meeting| matches!(meeting, Meeting::Peers(_))));
        assert!(meets(|meeting| matches!(meeting, Meeting::MortalTracker(_))));
        assert!(has(|step| matches!(step, Step::Pause(..))));
        assert!(has(|step| matches!(step, Step::Stall(..))));
        assert!(has(|step| matches!(step, Step::StallDisk(..))));
        assert!(has(|step| matches!(step, Step::Say(_, _, 10.., 30_000..))));
        assert!(has(|step| matches!(step, Step::Leave(..))));
        assert!(has(|step| matches!(step, Step::Directory(_))));
        assert!(has(|step| matches!(step, Step::Trap(_))));
        assert!(has(|step| matches!(step, Step::Trap(Trap { trigger: Trigger::Delivery(_), .. }))));
        assert!(has(|step| matches!(step, Step::Quit(_))));
        assert!(has(|step| matches!(step, Step::Forge(..))));
        assert!(has(|step| matches!(step, Step::Say(..))));
        assert!(has(|step| matches!(step, Step::Send(_, _, 20.., _))));
        assert!(has(|step| matches!(step, Step::Send(_, _, _, 60_000..))));
        assert!(has(
            |step| matches!(step, Step::Rules(rules, _) if matches!(rules[0].effect, Effect::Fault(Fault::Cut)))
        ));
    }
}
