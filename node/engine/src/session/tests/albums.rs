//! Many files from one source, and lines that are thin in other ways.

use super::crowd::{ALL, AUTHOR, Crowd, MEMBERS, assert_at_most, to_author};
use super::lines::Line;
use super::people::BOB;

const PHOTO: usize = 100_000;

#[track_caller]
fn assert_rate(bytes: usize, seconds: f64, least_kb_per_s: f64) {
    let rate = bytes as f64 / seconds / 1_000.0;
    println!("kB/s: {rate:.0}");
    assert!(rate >= least_kb_per_s, "{rate:.0} kB/s, and not at least {least_kb_per_s}");
}

#[test]
#[ignore = "slow: .ci/run"]
fn an_album_fills_a_far_line() {
    for is_asked in [false, true] {
        let mut crowd = Crowd::new(2, to_author(10_000, 600, 600));
        crowd.offer(200, PHOTO);
        if is_asked {
            crowd.accept(1..2)
        } else {
            crowd.cache(1..2)
        }
        assert_rate(200 * PHOTO, crowd.finish([BOB]), 330.0);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn an_album_that_is_accepted_at_once_does_not_flood_a_long_queue() {
    let mut crowd = Crowd::new(2, to_author(2_000, 40, 2_000));
    crowd.offer(200, PHOTO);
    crowd.accept(1..2);
    assert_rate(200 * PHOTO, crowd.finish([BOB]), 120.0);
    let queue = &crowd.world.lines[0].bottleneck;
    assert_at_most("dropped", queue.dropped as f64 / queue.offered as f64, 0.15);
    assert!(crowd.has_kept_its_view());
}

#[test]
#[ignore = "slow: .ci/run"]
fn requests_fit_a_thin_way_back() {
    let lines = [Line::new(AUTHOR, MEMBERS, 8_000, 20, 100), Line::new(MEMBERS, AUTHOR, 256, 20, 100)];
    let mut crowd = Crowd::new(2, lines);
    crowd.offer(1, 15_000_000);
    crowd.accept(1..2);
    assert_rate(15_000_000, crowd.finish([BOB]), 800.0);
}

#[test]
#[ignore = "slow: .ci/run"]
fn nine_share_one_wifi() {
    let mut crowd = Crowd::new(9, [Line::new(ALL, ALL, 20_000, 1, 20)]);
    crowd.offer(1, 3_000_000);
    crowd.accept(MEMBERS);
    assert_rate(9 * 3_000_000, crowd.finish(MEMBERS), 1_270.0);
}
