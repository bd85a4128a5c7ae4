//! Runs members who ask each other, while they crash, pause, leave and are cut off.
//!
//! Each request must end once: with the answer or the refusal of the member who was asked, or without one. It ends at the
//! latest with its deadline, or with a view that lacks the member, and no one reads it after its withdrawal has arrived. After the
//! faults, the requests without a deadline end too, and new ones get their answers. They still do while one member reads nothing.

mod calls;
mod host;
mod journal;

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
use host::{RequestHost, group};
use journal::{Journal, Phase};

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
        if let Err((promise, what)) = converge(world, &journal, hosts) {
            let what = format!("it never happens that {what}\n{}", world.statuses());
            world.history.violate(Violation { at: world.now(), promise, what });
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

/// Returns the promise that is broken, and what does not happen.
fn converge(
    world: &mut World,
    journal: &RefCell<Journal>,
    hosts: usize,
) -> Result<(), (&'static str, &'static str)> {
    let wait = |world: &mut World, broken, is_done: &dyn Fn(&Journal) -> bool| {
        let has_happened = world.run_until(CONVERGES_WITHIN, |_| is_done(&journal.borrow()));
        if has_happened { Ok(()) } else { Err(broken) }
    };
    let is_idle =
        |journal: &Journal| journal.waiting.values().all(|calls| *calls == 0) && journal.unread.is_empty();
    let work = |world: &mut World, promise| {
        journal.borrow_mut().phase = Phase::Healthy;
        let (answers, messages) = (journal.borrow().answers, journal.borrow().messages);
        let has_moved =
            |journal: &Journal| journal.answers >= answers + 20 && journal.messages >= messages + 10;
        wait(world, (promise, "new requests get answers, and messages arrive"), &has_moved)?;
        journal.borrow_mut().phase = Phase::Quiet;
        wait(world, (promise, "the last calls end"), &is_idle)
    };
    journal.borrow_mut().phase = Phase::Quiet;
    wait(world, ("requests end", "all requests end"), &is_idle)?;
    // Suspicions from the time of the faults can still change a view, or end a conversation.
    world.run_for(FAULT_MAX);
    let have_met = |journal: &Journal| journal.view_sizes.values().all(|&size| size == hosts);
    wait(world, ("requests end", "all meet"), &have_met)?;
    work(world, "requests end")?;
    if hosts == 2 {
        return Ok(());
    }

    let deaf = HostId(0);
    journal.borrow_mut().deaf = Some(deaf);
    journal.borrow_mut().phase = Phase::Healthy;
    let are_blocked =
        |journal: &Journal| journal.blocked.iter().all(|(host, is_blocked)| *is_blocked || *host == deaf);
    wait(world, ("bounded memory", "the queues for a member who reads nothing are full"), &are_blocked)?;
    world.run_for(Duration::from_secs(2));
    journal.borrow_mut().reach("members who read nothing");
    work(world, "no one holds up another")
}
