//! Idle programs sleep.

use std::time::{Duration, Instant};
use std::{fs, thread};

use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::process::PATIENCE;

/// Starts ten members with the default suspicion time, which sets the pace of their heartbeats.
fn idle_members(world: &TestWorld, tracker: &RunningTracker) -> [RunningNode; 10] {
    let names: [String; 10] = std::array::from_fn(|number| format!("user{number}"));
    let names = names.each_ref().map(String::as_str);
    let arguments =
        ["--ui", "json", "--tracker", &tracker.address, "--join", "lobby", "--suspect-after", "2s"];
    let mut nodes = names.map(|name| world.start(name, &arguments));
    for node in &nodes {
        node.sees("lobby", &names);
    }
    nodes[0].types("and now silence");
    for node in &nodes {
        node.hears("lobby", "user0", "and now silence");
    }
    nodes
}

/// Returns a field from the status of each thread of a process.
fn of_threads(id: u32, field: &str) -> Vec<String> {
    let mut values = Vec::new();
    for thread in fs::read_dir(format!("/proc/{id}/task")).unwrap() {
        // The thread may have ended since.
        let status = fs::read_to_string(thread.unwrap().path().join("status")).unwrap_or_default();
        values.extend(status.lines().find_map(|line| Some(line.strip_prefix(field)?.trim().to_owned())));
    }
    assert!(!values.is_empty(), "process {id} has no {field}");
    values
}

/// Waits for a second in which a process sleeps, and wakes at most so often. Unlike its processor time, that does not
/// depend on the machine's speed: a loop that spins never sleeps, and one that polls wakes too often.
fn comes_to_rest(id: u32, wakeups_max: u64) {
    let wakeups = || -> u64 {
        of_threads(id, "voluntary_ctxt_switches:").iter().map(|count| count.parse::<u64>().unwrap()).sum()
    };
    let deadline = Instant::now() + PATIENCE;
    loop {
        let before = wakeups();
        thread::sleep(Duration::from_secs(1));
        let count = wakeups().abs_diff(before);
        let states = of_threads(id, "State:");
        if count <= wakeups_max && states.iter().all(|state| state.starts_with('S')) {
            return;
        }
        assert!(Instant::now() < deadline, "process {id} wakes {count} times a second, and is {states:?}");
    }
}

#[test]
fn ten_idle_members_and_their_tracker_sleep() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let nodes = idle_members(&world, &tracker);
    thread::scope(|scope| {
        for id in nodes.iter().map(RunningNode::id) {
            // Eight heartbeats a second go to each of nine peers, and as many arrive.
            scope.spawn(move || comes_to_rest(id, 200));
        }
        comes_to_rest(tracker.process.id(), 50);
    });
}

/// Returns the processor time that a process has used, in clock ticks: fields 14 and 15 of its status line.
fn ticks(id: u32) -> u64 {
    let line = fs::read_to_string(format!("/proc/{id}/stat")).unwrap();
    let (_, after_name) = line.rsplit_once(") ").unwrap();
    after_name.split(' ').skip(11).take(2).map(|field| field.parse::<u64>().unwrap()).sum()
}

#[test]
#[ignore = "a benchmark: run it alone, with --release"]
fn measure_the_processor_time_of_idle_members() {
    /// It is long beside what the last message leaves to do, and beside a tick.
    const MEASURED: Duration = Duration::from_secs(15);
    let world = TestWorld::new();
    let tracker = world.tracker();
    let nodes = idle_members(&world, &tracker);
    let ids = nodes.iter().map(RunningNode::id).chain([tracker.process.id()]);
    let before: Vec<(u32, u64)> = ids.map(|id| (id, ticks(id))).collect();
    thread::sleep(MEASURED);
    // A tick is a hundredth of a second on every Linux system.
    let all = MEASURED.as_secs() * 100;
    for (id, before) in before {
        let used = ticks(id) - before;
        println!("process {id}: {used} of {all} ticks");
        assert!(used <= all / 30);
    }
}
