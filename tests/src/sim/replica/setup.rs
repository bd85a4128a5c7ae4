//! What a seed decides before its run begins.

use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::rng::Rng;
use decury::replica::LogLimits;

use crate::sim::HostId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Memory,
    Durable,
}

/// The settings that all hosts of a run share.
#[derive(Clone, Debug)]
pub(super) struct Setup {
    pub(super) kind: Kind,
    pub(super) group: GroupName,
    pub(super) hosts: usize,
    pub(super) voters: Vec<UserName>,
    /// The members that clients add to the voters, and remove.
    pub(super) changing: Vec<UserName>,
    pub(super) suspect_after: Duration,
    pub(super) patience: Duration,
    /// The longest time between two turns of a client, and the open calls from which it waits.
    pub(super) pause: Duration,
    pub(super) open_max: usize,
    /// The longest time of a write to a healthy disk.
    pub(super) sync: Duration,
    pub(super) limits: LogLimits,
    /// Bytes that are added to the state.
    pub(super) padding: usize,
    /// The number of private messages that each run of a host drops, as a conversation does that breaks off.
    pub(super) losses: u8,
    /// Whether the operator puts wrong directories in place. Acknowledged commands may be lost then.
    pub(super) is_careless: bool,
    /// Whether members start with `join_only` once there is a state.
    pub(super) is_join_only: bool,
    /// The number of hosts whose nodes rest. If there are any, the clients fall silent now and then.
    pub(super) resting: usize,
}

pub(super) fn names(hosts: usize) -> Vec<UserName> {
    (0..hosts).filter_map(|host| HostId(host).to_string().parse().ok()).collect()
}

pub(super) fn choose<T: Copy>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize]
}

impl Setup {
    pub(super) fn draw(rng: &mut Rng) -> Setup {
        let kind = choose(rng, &[Kind::Durable, Kind::Durable, Kind::Memory]);
        let voters = choose(rng, &[1, 2, 3, 3, 3, 3, 3, 4, 5, 5]);
        let changes = rng.chance(1, 2);
        let hosts = voters + rng.below(2) as usize + usize::from(changes);
        let mut changing = names(if changes { hosts } else { 0 });
        // While two voters stay, any one host may forget.
        if changes && voters >= 2 && rng.chance(2, 3) {
            changing.drain(voters - 2..voters);
        }
        let small = LogLimits { snapshot: 3_000, kept: 10_000, backlog: 20_000, callers: 8 };
        let millis = |rng: &mut Rng, choices: &[u64]| Duration::from_millis(choose(rng, choices));
        Setup {
            kind,
            group: "registers".parse().unwrap_or_else(|error| unreachable!("{error}")),
            hosts,
            voters: names(voters),
            changing,
            suspect_after: millis(rng, &[300, 500, 1_000]),
            patience: millis(rng, &[200, 2_000, 5_000]),
            pause: millis(rng, &[40, 100, 400]),
            // The checker's time grows exponentially with the calls that overlap.
            open_max: 8,
            sync: millis(rng, &[1, 10, 50]),
            limits: choose(rng, &[small, LogLimits::default()]),
            padding: choose(rng, &[0, 0, 70_000, 400_000]),
            losses: 10,
            is_careless: kind == Kind::Durable && rng.chance(1, 3),
            is_join_only: kind == Kind::Durable && rng.chance(1, 2),
            resting: choose(rng, &[0, 0, 0, hosts - 1, hosts, hosts]),
        }
    }
}
