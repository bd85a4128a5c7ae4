//! The pace on lines of all kinds: the share that a download gets, and the queue that it leaves.
//!
//! A share counts from the first request, so it includes the start.

use std::time::Duration;

use decury_test_support::rounds;

use super::line::{Line, Outcome, World};

const MS: Duration = Duration::from_millis(1);
const RUN: Duration = Duration::from_secs(25);

fn clean() -> Line {
    Line::new(10_000, 60)
}

fn satellite() -> Line {
    Line::new(10_000, 600)
}

fn weak_radio() -> Line {
    Line { loss_percent: 15, ..Line::new(5_000, 120) }
}

fn access_point() -> Line {
    Line { release_every: Some(100 * MS), queue: 200 * MS, ..Line::new(20_000, 10) }
}

fn short_queue() -> Line {
    Line { queue: 5 * MS, ..Line::new(10_000, 40) }
}

fn long_queue() -> Line {
    Line { queue: 4_000 * MS, ..Line::new(1_000, 20) }
}

/// Returns the outcomes of a story with several seeds.
fn outcomes(line: Line, story: impl Fn(&mut World, u32) -> Outcome) -> Vec<Outcome> {
    (1..=rounds(5)).map(|seed| story(&mut World::new(line, seed), seed as u32)).collect()
}

fn alone(line: Line, time: Duration) -> Vec<Outcome> {
    outcomes(line, |world, _| {
        world.download();
        world.run(time)
    })
}

#[track_caller]
fn assert_shares(line: Line, outcomes: &[Outcome], least: f64) {
    for outcome in outcomes {
        assert!(outcome.shares.iter().all(|share| *share >= least), "{line:?}: {outcome:?}");
    }
}

#[test]
fn a_download_fills_the_line_and_leaves_a_short_queue() {
    let cases = [
        (clean(), 0.95),
        (Line { loss_percent: 1, ..clean() }, 0.9),
        (satellite(), 0.75),
        (Line { loss_percent: 1, ..satellite() }, 0.7),
        (weak_radio(), 0.75),
        (Line { jitter: 15 * MS, ..clean() }, 0.9),
        (Line { jitter: 40 * MS, ..Line::new(10_000, 20) }, 0.5),
        (long_queue(), 0.95),
    ];
    for (line, least) in cases {
        let outcomes = alone(line, RUN);
        assert_shares(line, &outcomes, least);
        assert!(outcomes.iter().all(|outcome| outcome.wait <= 40 * MS), "{line:?}: {outcomes:?}");
    }
}

#[test]
fn bursts_from_an_access_point_are_no_sign_of_a_full_line() {
    assert_shares(access_point(), &alone(access_point(), RUN), 0.75);
}

#[test]
fn a_short_queue_drops_little() {
    let outcomes = alone(short_queue(), RUN);
    assert_shares(short_queue(), &outcomes, 0.9);
    assert!(outcomes.iter().all(|outcome| outcome.dropped <= 0.05), "{outcomes:?}");
}

#[test]
fn a_round_trip_of_seconds_only_makes_the_start_longer() {
    for line in [Line::new(1_000, 2_000), Line::new(500, 10_000)] {
        let outcomes = alone(line, 40 * line.round_trip);
        assert_shares(line, &outcomes, 0.75);
        assert!(outcomes.iter().all(|outcome| outcome.wait <= 40 * MS), "{line:?}: {outcomes:?}");
    }
}

#[test]
fn on_a_thin_line_a_message_waits_for_one_piece() {
    for (kbit_per_s, piece) in [(10, 960 * MS), (64, 150 * MS)] {
        let line = Line { queue: 20_000 * MS, ..Line::new(kbit_per_s, 300) };
        let outcomes = alone(line, 4 * RUN);
        assert_shares(line, &outcomes, 0.85);
        assert!(outcomes.iter().all(|outcome| outcome.wait <= piece), "{line:?}: {outcomes:?}");
    }
}

#[test]
fn each_of_two_downloads_gets_a_quarter_whichever_is_first() {
    for line in [clean(), satellite(), weak_radio(), access_point(), short_queue(), long_queue()] {
        for head_start in [Duration::ZERO, 3_100 * MS] {
            let outcomes = outcomes(line, |world, seed| {
                world.download();
                world.run(MS + head_start * (seed + 2));
                world.download();
                world.run(RUN)
            });
            assert_shares(line, &outcomes, 0.25);
            // Each could take the overflow that the other causes for the line's own loss.
            let is_overflow_lasting = outcomes.iter().any(|outcome| outcome.dropped > 0.15);
            assert!(line.queue != line.round_trip || !is_overflow_lasting, "{line:?}: {outcomes:?}");
        }
    }
}

#[test]
fn several_downloads_do_not_fill_a_long_queue() {
    for (downloads, longest) in [(2, 40 * MS), (9, 200 * MS)] {
        // Each could take the others' queue for the line's delay, and add its own. That takes time to show.
        for before in [MS, 8 * RUN] {
            let outcomes = outcomes(long_queue(), |world, _| {
                (0..downloads).for_each(|_| world.download());
                world.run(before);
                world.run(RUN)
            });
            assert!(outcomes.iter().all(|outcome| outcome.wait <= longest), "{downloads}: {outcomes:?}");
        }
    }
}

#[test]
fn neither_a_download_nor_a_tcp_upload_starves() {
    let orders: [[fn(&mut World); 2]; 2] =
        [[World::upload, World::download], [World::download, World::upload]];
    for line in [clean(), satellite(), long_queue()] {
        for [first, second] in orders {
            let outcomes = outcomes(line, |world, seed| {
                first(world);
                world.run(10_000 * MS + 1_130 * MS * seed);
                second(world);
                // TCP fills the queue, and a round then takes that long.
                world.run(2 * RUN + 30 * line.queue)
            });
            assert_shares(line, &outcomes, 0.1);
            assert!(outcomes.iter().all(|outcome| outcome.tcp_share >= 0.1), "{line:?}: {outcomes:?}");
        }
    }
}

#[test]
fn a_download_follows_a_line_that_changes() {
    let fast = Line { queue: 4_000 * MS, ..clean() };
    let (slow, dead) = (Line { kbit_per_s: 1_000, ..fast }, Line { loss_percent: 100, ..fast });
    for (before, after) in
        [(fast, slow), (slow, fast), (fast, satellite()), (satellite(), fast), (dead, fast)]
    {
        let outcomes = outcomes(fast, |world, _| {
            world.download();
            world.run(2_000 * MS);
            world.change(before);
            world.run(10_000 * MS);
            world.change(after);
            world.run(RUN)
        });
        assert_shares(after, &outcomes, 0.7);
        assert!(outcomes.iter().all(|outcome| outcome.wait <= 40 * MS), "{before:?} {after:?}: {outcomes:?}");
    }
}

#[test]
fn a_download_goes_on_when_an_outage_ends_on_a_shorter_way() {
    let outcomes = outcomes(satellite(), |world, _| {
        world.download();
        world.run(15_000 * MS);
        world.change(Line { loss_percent: 100, ..satellite() });
        world.run(2_000 * MS);
        world.change(clean());
        world.run(RUN)
    });
    assert_shares(clean(), &outcomes, 0.7);
}

#[test]
fn a_new_source_is_soon_as_fast_as_the_old_one_whatever_its_first_answers_take() {
    let line = Line { loss_percent: 5, ..Line::new(10_000, 300) };
    for (believed, first) in [(2_000 * MS, line), (10 * MS, line), (300 * MS, Line::new(10_000, 2_000))] {
        let outcomes = outcomes(line, |world, _| {
            world.download();
            world.run(5_000 * MS);
            world.change(first);
            world.change_source(believed);
            world.run(100 * MS);
            world.change(line);
            world.run(RUN)
        });
        assert_shares(line, &outcomes, 0.5);
    }
}
