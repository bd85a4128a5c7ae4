//! Runs members who ask each other, while they crash, pause, leave and are cut off.
//!
//! Each request must end once: with the answer of the member who was asked, or without one. It ends at the latest with its
//! deadline, or with a view that lacks the member. After the faults, the requests without a deadline end too, and new ones
//! get their answers.

mod host;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use decury::base::rng::Rng;
use decury::endpoint::Opening;
use decury::fault::{Fault, Ratio};
use decury::identity::GroupKey;
use decury::order::Order;

use super::checks::Violation;
use super::host::Habits;
use super::network::{Hosts, NetworkRule};
use super::people::Reached;
use super::run::{RunOutcome, conduct_with};
use super::{HostId, World};
use host::{Journal, Phase, RequestHost, group};

/// Time after healing within which all must be well. It covers the membership's longest back-off.
const CONVERGES_WITHIN: Duration = Duration::from_secs(120);
/// The longest fault. A conversation gives up sooner.
const FAULT_MAX: Duration = Duration::from_secs(16);

/// Runs the faults and the requests of a seed. The outcome counts the answers as delivered.
pub fn run(seed: u64, is_printed: bool) -> (RunOutcome, Reached) {
    let mut world = World::new(seed);
    if is_printed {
        world.trace(0, true);
    }
    let mut rng = Rng::from_seed(!seed);
    world.is_sealed = rng.chance(1, 4);
    let key = rng.chance(1, 2).then(|| GroupKey::from_bytes([1; 32]));
    let opening = Opening { key, ..Opening::new(Order::Fifo) };
    let hosts = 2 + rng.below(4) as usize;
    let journal = Rc::<RefCell<Journal>>::default();
    for _ in 0..hosts {
        let journal = journal.clone();
        let starter = move |boot| Box::new(RequestHost::new(boot, hosts, opening, journal.clone())) as _;
        world.add_host(Habits::default(), Rc::new(starter));
    }
    let (outcome, _) = conduct_with(world, |world| {
        start_all(world);
        for _ in 0..5 + rng.below(15) {
            world.run_for(rng.between(Duration::ZERO, Duration::from_secs(5)));
            disturb(world, &mut rng, hosts);
        }
        world.heal();
        start_all(world);
        if let Err(what) = converge(world, &journal, hosts) {
            let what = format!("it never happens that {what}\n{}", world.statuses());
            world.history.violate(Violation { at: world.now(), promise: "requests end", what });
        }
    });
    let Journal { answers, reached, .. } = journal.take();
    (RunOutcome { delivered: answers, ..outcome }, reached)
}

fn start_all(world: &mut World) {
    world.hosts().for_each(|host| world.start(host));
}

fn disturb(world: &mut World, rng: &mut Rng, hosts: usize) {
    let [host, other] = [(); 2].map(|()| HostId(rng.below(hosts as u64) as usize));
    let time = rng.between(Duration::from_millis(50), FAULT_MAX);
    match rng.below(8) {
        0 => world.kill(host),
        1 => {
            world.kill(host);
            world.start(host);
        }
        2 => start_all(world),
        3 => world.pause(host, time),
        4 => world.leave(host, group()),
        5 => {
            let side = Hosts::of(&[host, other]);
            for rule in NetworkRule::partition(&[side, side.others()]) {
                world.add_rule_for(rule, time);
            }
        }
        6 => {
            let deaf = NetworkRule { from: Hosts::ALL, to: host.into(), effect: Fault::Cut.into() };
            world.add_rule_for(deaf, time);
        }
        _ => {
            let loss = Fault::Loss(Ratio(1 + rng.below(40) as u32, 100));
            world.add_rule_for(NetworkRule::everywhere(loss), time);
        }
    }
}

/// Returns what does not happen.
fn converge(world: &mut World, journal: &RefCell<Journal>, hosts: usize) -> Result<(), &'static str> {
    let wait = |world: &mut World, what, is_done: &dyn Fn(&Journal) -> bool| {
        world.run_until(CONVERGES_WITHIN, |_| is_done(&journal.borrow())).then_some(()).ok_or(what)
    };
    let is_idle = |journal: &Journal| journal.waiting.values().all(|calls| calls.is_empty());
    journal.borrow_mut().phase = Phase::Quiet;
    wait(world, "all requests end", &is_idle)?;
    // Suspicions from the time of the faults can still change a view, or end a conversation.
    world.run_for(FAULT_MAX);
    wait(world, "all meet", &|journal| journal.view_sizes.values().all(|&size| size == hosts))?;

    journal.borrow_mut().phase = Phase::Healthy;
    let before = journal.borrow().answers;
    wait(world, "new requests get answers", &|journal| journal.answers >= before + 20)?;
    journal.borrow_mut().phase = Phase::Quiet;
    wait(world, "the last requests end", &is_idle)
}
