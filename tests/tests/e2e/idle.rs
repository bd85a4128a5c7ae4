//! Tests the processor time of ten idle nodes and their tracker.

use std::time::Duration;

use crate::harness::TestWorld;

/// The length of the measurement. It is long beside what the last message leaves to do, and beside a tick.
const MEASURED: Duration = Duration::from_secs(15);
/// Each process may use one in this many ticks of a core. A loop that spins uses nearly all.
const ONE_IN: u64 = 30;

#[test]
fn ten_idle_members_and_their_tracker_need_almost_no_cpu_time() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let names: [String; 10] = std::array::from_fn(|number| format!("user{number}"));
    let arguments =
        ["--ui", "json", "--tracker", &tracker.address, "--join", "lobby", "--suspect-after", "2s"];
    let mut nodes = names.each_ref().map(|name| world.start(name, &arguments));
    let all = names.each_ref().map(String::as_str);
    nodes.iter().for_each(|node| _ = node.sees("lobby", &all));
    nodes[0].types("and now silence");
    nodes.iter().for_each(|node| _ = node.hears("lobby", "user0", "and now silence"));
    let used = || -> Vec<u64> { nodes.iter().map(|node| node.ticks()).chain([tracker.ticks()]).collect() };
    let before = used();
    std::thread::sleep(MEASURED);
    // A tick is a hundredth of a second on every Linux system.
    let most = MEASURED.as_secs() * 100 / ONE_IN;
    for (after, before) in used().into_iter().zip(before) {
        assert!(after - before <= most, "{} of {} ticks", after - before, MEASURED.as_secs() * 100);
    }
}
