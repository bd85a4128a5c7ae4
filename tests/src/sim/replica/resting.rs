//! Replicas on nodes that rest.

use std::rc::Rc;
use std::time::Duration;

use decury::base::rng::Rng;

use super::ReplicaRun;
use super::setup::{Setup, names};
use super::sickness::setup;
use crate::sim::{HostId, World};

const SECOND: Duration = Duration::from_secs(1);
/// The bytes of IPv4, UDP and Ethernet around a datagram.
const HEADERS: u64 = 42;

/// Lets so many voters work, and then rest.
fn rested(world: &mut World, hosts: usize, resting: usize) -> ReplicaRun<'_> {
    let mut rng = Rng::from_seed(1);
    world.is_sealed = true;
    let setup = Setup { hosts, voters: names(hosts), resting, ..setup(&mut rng) };
    let mut run = ReplicaRun::new(setup, rng, world, Rc::default());
    run.start_all();
    assert!(run.world.run_until(10 * SECOND, |_| successes(&run.journal.borrow()) > 0));
    run.begin_lull();
    run
}

fn successes(journal: &super::Journal) -> u64 {
    journal.standings.values().map(|it| it.successes).sum()
}

/// Ends the lull, and returns whether a request succeeds within this time.
fn wakes_within(run: &mut ReplicaRun<'_>, time: Duration) -> bool {
    let before = successes(&run.journal.borrow());
    run.journal.borrow_mut().is_lull = false;
    run.world.run_until(time, |_| successes(&run.journal.borrow()) > before)
}

fn bytes_sent(run: &ReplicaRun<'_>, host: HostId) -> u64 {
    run.world.traffic(host).bytes_sent + run.world.stats(host).datagrams_sent * HEADERS
}

#[test]
#[ignore = "slow: .ci/run"]
fn ten_idle_replicas_send_little_and_take_a_command_at_once() {
    let mut world = World::new(1);
    let mut run = rested(&mut world, 10, 10);
    let leader = run.journal.borrow().leader().unwrap();
    let before = bytes_sent(&run, leader);
    run.world.run_for(240 * SECOND);
    let rate = (bytes_sent(&run, leader) - before) / 240;
    println!("{rate} bytes a second");
    assert!(rate <= 300, "{rate} bytes a second");
    // A client calls every 50 ms.
    assert!(wakes_within(&mut run, Duration::from_millis(80)));
    assert_eq!(
        (run.journal.borrow().leader(), run.world.violation().map(ToString::to_string)),
        (Some(leader), None)
    );
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_command_replaces_the_leader_that_has_died_during_the_rest() {
    for resting in [2, 3] {
        let mut world = World::new(2);
        let mut run = rested(&mut world, 3, resting);
        let leader = run.journal.borrow().leader().unwrap();
        run.world.run_for(40 * SECOND);
        assert_eq!(run.journal.borrow().leader(), Some(leader));
        run.cut_power(leader);
        assert!(wakes_within(&mut run, SECOND), "{}", run.world.statuses());
        assert_eq!(run.world.violation().map(ToString::to_string), None);
    }
}
