//! One of three voters falls sick. The others must go on at nearly their former pace.

use std::rc::Rc;
use std::time::Duration;

use decury::base::rng::Rng;
use decury::replica::{Change, LogLimits};

use super::ReplicaRun;
use super::setup::{Kind, Setup, names};
use crate::sim::{HostId, World};

const STEP: Duration = Duration::from_millis(100);
const SECOND: Duration = Duration::from_secs(1);
const FOR_EVER: Duration = Duration::from_secs(3_600);

pub(super) fn setup(rng: &mut Rng) -> Setup {
    Setup {
        kind: Kind::Durable,
        hosts: 3,
        voters: names(3),
        changing: Vec::new(),
        suspect_after: 2 * SECOND,
        patience: 10 * SECOND,
        pause: Duration::from_millis(50),
        open_max: 1,
        sync: Duration::from_millis(1),
        limits: LogLimits { backlog: 200_000, ..LogLimits::default() },
        padding: 0,
        losses: 0,
        is_careless: false,
        resting: 0,
        ..Setup::draw(rng)
    }
}

/// Lets the leader fall sick, and in another run a follower. `sicken` is called before each step, with its number.
fn others_go_on(sicken: impl Fn(&mut ReplicaRun<'_>, HostId, usize)) {
    for after_leader in [0, 1] {
        let mut rng = Rng::from_seed(after_leader as u64);
        let mut world = World::new(rng.bits());
        let mut run = ReplicaRun::new(setup(&mut rng), rng, &mut world, Rc::default());
        run.start_all();
        run.world.run_for(3 * SECOND);
        let sick = HostId((run.journal.borrow().leader().unwrap().0 + after_leader) % 3);
        let mut totals = Vec::new();
        let mut is_named = false;
        for step in 0..=300 {
            if step >= 100 {
                sicken(&mut run, sick, step - 100);
            }
            run.world.run_for(STEP);
            let journal = run.journal.borrow();
            let healthy = || journal.standings.iter().filter(|(host, _)| **host != sick).map(|(_, it)| it);
            totals.push(healthy().map(|it| it.successes).sum::<u64>());
            is_named |= healthy().all(|it| it.info.lagging == [run.setup.voters[sick.0]]);
        }
        assert_eq!(run.world.violation().map(ToString::to_string), None);
        let before = (totals[100] - totals[0]) / 10;
        let after = (totals[300] - totals[150]) / 15;
        assert!(before > 0 && after * 10 >= before * 8, "{sick}: {before} commands a second, then {after}");
        assert!(totals.windows(30).all(|it| it[0] < it[29]), "{sick}: a pause of three seconds");
        assert!(is_named, "{sick} is never named");
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_hung_application() {
    others_go_on(|run, host, _| run.computer(host, |it| it.apply_hangs_until += FOR_EVER));
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_hung_disk_and_then_a_hung_process() {
    others_go_on(|run, host, step| match step {
        0 => run.computer(host, |it| it.disk_hangs_until += FOR_EVER),
        150 => run.world.pause(host, FOR_EVER),
        _ => {}
    });
}

#[test]
#[ignore = "long: scripts/release-check"]
fn stuttering() {
    for (paused, period) in [(3, 4), (15, 20), (30, 35)] {
        others_go_on(|run, host, step| {
            if step % period == 0 {
                run.world.pause(host, paused * STEP);
            }
        });
    }
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_crash_loop() {
    others_go_on(|run, host, step| {
        if step % 30 == 0 {
            run.cut_power(host);
            run.start(host);
        }
    });
}

#[test]
#[ignore = "long: scripts/release-check"]
fn heavy_loss() {
    others_go_on(|run, host, _| run.spoil_link(host, STEP));
}

pub(super) fn change_voters(run: &mut ReplicaRun<'_>, host: HostId, change: Change) {
    run.journal.borrow_mut().ordered_change = Some((host, change));
    run.journal.borrow_mut().is_change_done = false;
    run.wait("the voters change", |journal| journal.is_change_done).unwrap();
}

fn commits_within(run: &mut ReplicaRun<'_>, host: HostId, time: Duration) -> bool {
    let successes = || run.journal.borrow().standings[&host].successes;
    let before = successes();
    run.world.run_until(time, |_| successes() > before + 5)
}

#[test]
fn a_quorum_is_back_at_once_after_each_of_many_pauses() {
    let mut rng = Rng::from_seed(1);
    let mut world = World::new(1);
    let mut run = ReplicaRun::new(setup(&mut rng), rng, &mut world, Rc::default());
    run.start_all();
    run.world.run_for(3 * SECOND);
    run.cut_power(HostId(2));
    for round in 0..8 {
        run.world.pause(HostId(1), 3 * SECOND);
        run.world.run_for(3 * SECOND);
        assert!(commits_within(&mut run, HostId(0), 2 * SECOND), "round {round}");
        run.world.run_for(SECOND);
    }
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_long_transfer_ends_while_another_member_keeps_restarting() {
    use crate::sim::network::{Effect, Hosts, NetworkRule};

    for restarting in [0, 1, 2].map(HostId) {
        let mut rng = Rng::from_seed(1);
        let mut world = World::new(1);
        let setup = Setup { hosts: 4, padding: 1_600_000, pause: SECOND / 2, ..setup(&mut rng) };
        let mut run = ReplicaRun::new(setup, rng, &mut world, Rc::default());
        let effect = Effect::Narrow { carries: 200, queue: 50_000 };
        run.world.add_rule(NetworkRule { from: Hosts::ALL, to: HostId(3).into(), effect });
        for host in run.world.hosts() {
            run.start(host);
            run.world.run_for(2 * SECOND);
        }
        let has_ended = (0..5).any(|_| {
            run.cut_power(restarting);
            run.start(restarting);
            commits_within(&mut run, HostId(3), 5 * SECOND)
        });
        assert!(has_ended, "{restarting}: {}", run.world.statuses());
    }
}

#[test]
fn a_slow_save_runs_once() {
    let mut rng = Rng::from_seed(1);
    let mut world = World::new(1);
    let setup = Setup { kind: Kind::Memory, hosts: 2, voters: names(1), ..setup(&mut rng) };
    let mut run = ReplicaRun::new(setup, rng, &mut world, Rc::default());
    run.start(HostId(0));
    run.world.run_for(3 * SECOND);
    run.computer(HostId(0), |it| it.apply_hangs_until += 25 * SECOND);
    run.start(HostId(1));
    assert!(commits_within(&mut run, HostId(1), 30 * SECOND));
    assert_eq!(run.journal.borrow().reached["saved snapshots"], 1);
}

#[test]
fn all_report_two_hung_disks_although_no_one_makes_a_request() {
    let mut rng = Rng::from_seed(1);
    let mut world = World::new(1);
    let mut run = ReplicaRun::new(setup(&mut rng), rng, &mut world, Rc::default());
    run.start_all();
    run.world.run_for(3 * SECOND);
    run.settle().unwrap();
    run.hang_disks_except(HostId(0));
    assert!(run.journal.borrow().standings.values().all(|it| it.status.is_err()), "{}", run.world.statuses());
    assert!(run.wait("all are well", |all| all.standings.values().all(|it| it.status.is_ok())).is_ok());
}

#[test]
fn the_remaining_voter_starts_alone_after_a_power_cut_right_after_a_removal() {
    let mut rng = Rng::from_seed(1);
    let mut world = World::new(1);
    let setup = Setup { hosts: 2, voters: names(2), sync: STEP / 2, ..setup(&mut rng) };
    let mut run = ReplicaRun::new(setup, rng, &mut world, Rc::default());
    run.start_all();
    run.world.run_for(3 * SECOND);
    let leader = run.journal.borrow().leader().unwrap();
    change_voters(&mut run, leader, Change::Remove(names(2)[leader.0]));
    for host in run.world.hosts() {
        run.computer(host, |it| it.cached = None);
        run.cut_power(host);
    }
    let rest = HostId(1 - leader.0);
    run.start(rest);
    run.world.run_for(SECOND);
    assert!(commits_within(&mut run, rest, 10 * SECOND), "{}", run.world.statuses());
}
