//! Tests of the statistics: on request, at the end of a run, and at the tracker.

use std::time::Duration;

use decury::base::protocol_counts::ProtocolCounts;
use decury_model::{Command, SessionEvent};
use decury_model::{in_group, in_private};
use decury_tracker::protocol::figures::{Figures, Tally};

use super::world::{SessionWorld, group};

fn asked(world: &mut SessionWorld, node: usize) -> Figures {
    match world.answer(node, "!s") {
        SessionEvent::Figures { figures, .. } => *figures,
        other => panic!("{other:?}"),
    }
}

fn of_lobby(figures: &Figures) -> Tally {
    let [(name, tally)] = figures.groups[..] else { panic!("{figures:?}") };
    assert_eq!(name, group("lobby"));
    tally
}

#[test]
fn messages_count_in_the_group_that_they_belong_to() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    // A newcomer holds messages back until he has the history.
    world.pass(Duration::from_secs(1));
    for text in ["one", "two", "three"] {
        world.type_line(0, text);
        world.pass(Duration::from_millis(500));
    }
    world.type_line(0, "!p bob psst");
    world.wait(1, |event| matches!(event, in_private!()));
    let (ann, bob) = (asked(&mut world, 0), asked(&mut world, 1));
    let counts = |tally: &Tally| (tally.sent, tally.received);
    assert_eq!((counts(&ann.all), counts(&of_lobby(&ann)), counts(&ann.private)), ((4, 3), (3, 3), (1, 0)));
    assert_eq!((counts(&bob.all), counts(&of_lobby(&bob)), counts(&bob.private)), ((0, 4), (0, 3), (0, 1)));
    let rate = of_lobby(&bob).messages_per_s();
    assert!((1.9..2.1).contains(&rate), "two a second: {rate}");
    let took = |tally: &Tally| tally.latency.unwrap().p50_us;
    assert_eq!(of_lobby(&ann).latency, None, "own messages are no samples");
    assert!((950..1_100).contains(&took(&of_lobby(&bob))), "a millisecond on the way: {bob:?}");
    assert!(bob.all.latency.unwrap().clock_error_us >= 1_000, "half of a round trip: {bob:?}");
}

#[test]
fn a_run_ends_with_its_figures_and_the_tracker_has_them() {
    let mut world = SessionWorld::sealed_with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.type_line(0, "hello");
    world.wait(1, |event| matches!(event, in_group!()));
    world.type_line(1, "!e");
    world.wait(1, |event| matches!(event, SessionEvent::Left { .. }));
    assert_eq!(of_lobby(&asked(&mut world, 1)).received, 1, "a group that was left still counts");
    for node in [0, 1] {
        world.submit(node, Command::Quit);
        let SessionEvent::Bye { figures, .. } =
            world.wait(node, |event| matches!(event, SessionEvent::Bye { .. }))
        else {
            panic!()
        };
        let run = world.runs().pop().unwrap();
        assert_eq!((run.user.as_str(), &run.figures), (["ann", "bob"][node], &*figures));
        assert_eq!((figures.all.sent, figures.all.received), ([1, 0][node], 1));
        assert!(figures.ran_us > 0 && figures.datagrams > 0);
    }
    assert_eq!(world.runs().len(), 2);
}

#[test]
fn a_run_that_ends_while_the_tracker_is_away_does_not_wait_for_it() {
    let mut world = SessionWorld::with(&["ann"]);
    world.stop_tracker();
    let start = world.now;
    world.submit(0, Command::Quit);
    world.wait(0, |event| matches!(event, SessionEvent::Bye { .. }));
    assert_eq!(world.now, start);
}

#[test]
fn the_figures_of_the_groups_add_up_to_the_total() {
    use super::people::{ANN, BOB, camp};

    let mut world = camp();
    world.answer(BOB, "!p ann hello");
    world.answer(ANN, "!p bob hello");
    world.pass(Duration::from_secs(5));
    assert_eq!(asked(&mut world, ANN).all.protocol.unwrap().data, 0);
    world.answer(ANN, "hello");
    world.pass(Duration::from_secs(5));
    let Figures { all, groups, .. } = asked(&mut world, ANN);
    assert_eq!((all.protocol.unwrap().data, all.protocol), (2, groups[0].1.protocol));
}

/// The formulas are those of `docs/teaching.md`.
#[test]
fn one_message_at_a_time_costs_what_the_manual_says() {
    const TEXTS: u64 = 6;
    let names = ["ann", "bob", "cid", "dan"];
    for (order, n) in
        ["fifo", "causal", "total", "safe"].into_iter().flat_map(|order| [(order, 2), (order, 4)])
    {
        let mut world = SessionWorld::with(&names[..n]);
        for node in 0..n {
            world.join(node, &format!("!j lobby {order}"));
        }
        let sum = |world: &mut SessionWorld| {
            world.pass(Duration::from_secs(2));
            let counts = (0..n).map(|node| asked(world, node).all.protocol.unwrap());
            counts.fold(ProtocolCounts::default(), |sum, counts| sum + counts)
        };
        let before = sum(&mut world);
        for text in 0..TEXTS {
            world.type_line(text as usize % n, "hello");
            world.pass(Duration::from_secs(1));
        }
        let (acknowledgements, priorities) = match order {
            "total" => (2, 1),
            "safe" => (n as u64 + 1, 1),
            _ => (1, 0),
        };
        let copies = TEXTS * (n as u64 - 1);
        let expected = ProtocolCounts {
            data: copies,
            acknowledgements: copies * acknowledgements,
            proposals: copies * priorities,
            decisions: copies * priorities,
            retransmissions: 0,
        };
        assert_eq!(sum(&mut world), before + expected, "{order}, {n} members");
    }
}
