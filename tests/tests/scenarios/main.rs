//! Known difficult schedules, as scripts for the simulator.
//!
//! In a model, each of them broke the protocol or a plausible simplification of it. The tests have the names under
//! which the schedules are known. The other tests in virtual time share this binary: `swarm`, `explore` and `corpora`.

mod bad_links;
mod change;
mod corpora;
mod explore;
mod introductions;
mod ip_multicast;
mod latency;
mod load;
mod merge;
mod messages;
mod narrow_paths;
mod notices;
mod peers;
#[cfg(feature = "porcupine")]
mod porcupine;
mod private;
mod reachability;
mod relays;
mod rest;
mod returning;
mod safe;
mod swarm;
mod time_limits;
mod total;
mod worst_network;

use std::time::Duration;

use decury::order::Order;
use decury_tests::sim::HostId;

const N: [HostId; 13] = [
    HostId(0),
    HostId(1),
    HostId(2),
    HostId(3),
    HostId(4),
    HostId(5),
    HostId(6),
    HostId(7),
    HostId(8),
    HostId(9),
    HostId(10),
    HostId(11),
    HostId(12),
];

const ALL_ORDERS: [Order; 4] = [Order::Fifo, Order::Causal, Order::Total, Order::Safe];

fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}
