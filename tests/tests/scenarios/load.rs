//! More traffic than the network carries: the members must still use its capacity well.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::MessageId;
use decury::base::time::Instant;
use decury::order::Order;
use decury_tests::sim::HostId;
use decury_tests::sim::host_event::HostEvent;
use decury_tests::sim::network::{Effect, Fault, Hosts, NetworkRule, Ratio};
use decury_tests::sim::scripted_world::GroupStage;

use super::{ALL_ORDERS, N, millis, seconds};

/// Size of the queue before a line, in bytes.
const QUEUE: u64 = 208 * 1024;

/// Returns each order with a socket buffer as systems usually grant it, and two with one as a node asks for it.
fn orders_and_buffers() -> impl Iterator<Item = (Order, usize)> {
    let large = [Order::Causal, Order::Total].map(|order| (order, 4 << 20));
    ALL_ORDERS.map(|order| (order, 208 << 10)).into_iter().chain(large)
}

/// Longest travel time over an overloaded line, including the queue that its senders allow.
const TRIP: Duration = Duration::from_millis(75);

/// Creates members in one view. All traffic to one of them shares a line that carries `carries` bytes a millisecond.
fn narrow(members: usize, (order, buffer): (Order, usize), carries: u64) -> GroupStage {
    let mut stage = GroupStage::with_buffers(members, order, buffer);
    for host in &N[..members] {
        let effect = Effect::Narrow { carries, queue: QUEUE };
        stage.world.add_rule(NetworkRule { from: Hosts::ALL, to: Hosts::one(*host), effect });
    }
    stage
}

/// Sends `each` messages of `size` bytes from every member at once. Returns how long it takes until all have arrived.
fn burst(stage: &mut GroupStage, members: usize, each: usize, size: usize) -> Duration {
    let began = stage.world.now();
    let wanted = stage.world.history.delivered() + (members * members * each) as u64;
    for _ in 0..each {
        for host in &N[..members] {
            stage.sends(*host, size);
        }
    }
    stage.until("all is delivered everywhere", |stage| stage.world.history.delivered() >= wanted);
    stage.world.now().since(began)
}

/// Returns how many fragments were sent again, and how many were sent in total.
fn repeated(stage: &GroupStage, members: usize) -> (u64, u64) {
    let stats = N[..members].iter().map(|host| stage.world.stats(*host));
    stats.fold((0, 0), |sum, stats| (sum.0 + stats.data_repeated, sum.1 + stats.data_sent))
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_burst_of_ten_members_does_not_collapse_into_repetitions() {
    const EACH: usize = 300;
    const SIZE: usize = 400;
    const CARRIES: u64 = 10_000;
    for (order, buffer) in orders_and_buffers() {
        let mut stage = narrow(10, (order, buffer), CARRIES);
        let took = burst(&mut stage, 10, EACH, SIZE);
        let (again, sent) = repeated(&stage, 10);
        assert!(again * 100 < sent, "{order}, {buffer}: {again} of {sent} fragments were sent again");
        let least = millis((9 * EACH * SIZE) as u64 / CARRIES);
        assert!(took < least * 2, "{order}, {buffer}: took {took:?}, the lines alone {least:?}");
        stage.ends_as_it_is();
    }
}

#[test]
#[ignore = "long: scripts/release-check"]
fn one_percent_of_loss_costs_less_than_half_of_the_throughput() {
    for (order, buffer) in orders_and_buffers() {
        let took = |loss: Option<Fault>| {
            let mut stage = narrow(3, (order, buffer), 5_000);
            stage.world.network().set_latency(millis(2), millis(3));
            loss.into_iter().for_each(|loss| {
                stage.world.add_rule(NetworkRule::everywhere(loss));
            });
            let took = burst(&mut stage, 3, 3_000, 500);
            stage.ends_as_it_is();
            took
        };
        let (lossless, lossy) = (took(None), took(Some(Fault::Loss(Ratio(1, 100)))));
        assert!(lossy < lossless * 2, "{order}, {buffer}: {lossless:?} without loss, {lossy:?} with");
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_stalled_reader_slows_the_others_and_loses_nothing() {
    const MESSAGES: usize = 8_000;
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(3, order);
        let views = stage.views(N[0]);
        let before = stage.world.history.delivered();
        stage.world.stall(N[2], seconds(10));
        for _ in 0..MESSAGES {
            stage.sends(N[0], 100);
        }
        stage.pass(seconds(9));
        let meanwhile = stage.world.history.delivered() - before;
        assert!(meanwhile < 2 * MESSAGES as u64, "{order}: the senders did not wait for the stalled reader");
        stage.until("all is delivered everywhere", |stage| {
            stage.world.history.delivered() >= before + 3 * MESSAGES as u64
        });
        assert_eq!(stage.views(N[0]), views, "{order}: a member was suspected");
        stage.ends_as_it_is();
    }
}

/// Overloads the lines with three members, while a fourth one sends a message every 20 ms.
///
/// The three send `load` tenths of what the lines carry. Returns how many of their messages the fourth member
/// delivers in a second, and how long its own messages take to reach all members.
fn overload(hosts: (Order, usize), load: u64) -> (usize, Vec<Duration>) {
    const CARRIES: u64 = 2_000;
    const SIZE: u64 = 500;
    // In causal order, half a second of deliveries may wait for their causes when the count ends.
    let length = if hosts.0 == Order::Causal { 9 } else { 3 };
    let mut stage = narrow(4, hosts, CARRIES);
    let began = stage.world.now();
    let mut paced = Vec::new();
    let mut owed = 0;
    for ms in 0..length * 1_000 {
        owed += CARRIES * load / 10;
        while owed >= 3 * SIZE {
            owed -= 3 * SIZE;
            for host in &N[..3] {
                stage.sends(*host, SIZE as usize);
            }
        }
        if ms % 20 == 0 {
            paced.extend(stage.sends(N[3], 50));
        }
        stage.pass(millis(1));
    }
    let times = Times::of(&stage);
    // Only count from the beginning. Messages that wait for a cause arrive later, all at once, and are no throughput.
    let delivered = times.at_fourth.iter().filter(|at| **at >= began).count() / length;
    let latencies = paced.iter().filter_map(|id| Some(times.last.get(id)?.since(*times.sent.get(id)?)));
    (delivered, latencies.collect())
}

/// The times at which messages were sent and delivered.
#[derive(Default)]
struct Times {
    sent: BTreeMap<MessageId, Instant>,
    /// When the last member delivered each message.
    last: BTreeMap<MessageId, Instant>,
    /// The time of each delivery at the fourth member.
    at_fourth: Vec<Instant>,
}

impl Times {
    fn of(stage: &GroupStage) -> Times {
        let mut times = Times::default();
        for record in stage.world.history.records() {
            match &record.event {
                HostEvent::Sent { id, .. } => {
                    times.sent.insert(*id, record.at);
                }
                HostEvent::Delivered { delivery, .. } => {
                    times.last.insert(delivery.id, record.at);
                    times.at_fourth.extend((record.host == HostId(3)).then_some(record.at));
                }
                _ => {}
            }
        }
        times
    }
}

#[test]
#[ignore = "long: scripts/release-check"]
fn tenfold_overload_costs_no_throughput_and_does_not_slow_a_paced_member() {
    for (order, buffer) in orders_and_buffers() {
        let loads = [5, 10, 20, 100].map(|load| overload((order, buffer), load));
        let best = loads.iter().map(|(delivered, _)| *delivered).max().unwrap();
        let (most, latencies) = &loads[3];
        assert!(most * 10 >= best * 9, "{order}, {buffer}: {most} deliveries a second, at best {best}");
        let mut latencies = latencies.clone();
        latencies.sort_unstable();
        let p99 = latencies[latencies.len() * 99 / 100];
        let trips = match order {
            Order::Fifo | Order::Causal => 1,
            Order::Total => 3,
            Order::Safe => 4,
        };
        assert!(p99 < TRIP * trips, "{order}, {buffer}: a paced message takes {p99:?}");
    }
}
