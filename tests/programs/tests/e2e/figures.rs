//! Statistics in line mode, and without a tracker.

use crate::harness::TestWorld;

#[test]
fn line_mode_shows_statistics_as_a_table_and_in_the_last_line() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = world.start("ann", &["--tracker", &tracker.address, "--join", "lobby:fifo"]);
    ann.counts(1..=3);
    ann.until("her words", |said| (said.lines.len() == 3).then_some(()));
    ann.types("!s");
    let table = ann.until("the table", |said| {
        let begin = said.errors.iter().position(|line| line == "in all")?;
        said.errors.get(begin..begin + 14).map(<[String]>::to_vec)
    });
    assert!(table.iter().all(|line| line.len() <= 40), "{table:?}");
    assert_eq!((&table[7][..], &table[1]), ("#lobby", &table[8]));
    assert!(table[1].starts_with("  sent ") && table[1].ends_with(" 3"), "{table:?}");
    ann.types("!q");
    let last = ann.ended().said.errors.pop().unwrap();
    assert!(last.starts_with("bye: 3 sent, 3 delivered") && !last.contains("latency"), "{last}");
}

#[test]
fn a_node_whose_tracker_is_gone_ends_without_a_report() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann] = world.lobby(&tracker, "fifo", ["ann"]);
    tracker.kill();
    ann.notice("tracker_lost");
    ann.types("!q");
    let ended = ann.ended();
    assert_eq!((ended.code, &ended.said.lines.last().unwrap()["event"]), (Some(0), &"bye".into()));
}
