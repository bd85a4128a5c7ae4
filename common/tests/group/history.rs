//! Tests the history that newcomers get.

use bytes::Bytes;
use decury::base::limits::{HISTORY_MAX, MESSAGE_MAX};
use decury::endpoint::{Event, Message};

use crate::net::{EndpointNet, address, ms, texts};

/// Creates a group in which the first member has sent the numbers from 1 to `said`.
fn group(members: u64, said: usize) -> EndpointNet {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    for n in 2..=members {
        net.start(n, &[1]);
    }
    net.run_until(ms(2000), |net| (1..=members).all(|n| net.members(n).len() == members as usize));
    for n in 1..=said {
        say(&mut net, 1, &n.to_string());
        if n % 50 == 0 {
            net.run_for(ms(20));
        }
    }
    net.run_until(ms(2000), |net| (1..=members).all(|n| texts(net.events(n)).len() == said));
    net
}

fn say(net: &mut EndpointNet, n: u64, text: &str) {
    let now = net.now;
    net.node(n).send(now, "lobby".parse().unwrap(), Bytes::from(text.to_owned())).unwrap();
}

fn caught_up(net: &EndpointNet, n: u64) -> Vec<String> {
    let past =
        net.events(n).iter().filter(|event| matches!(event, Event::Message(Message { caught_up: true, .. })));
    texts(&past.cloned().collect::<Vec<_>>())
}

fn numbers(first: usize, last: usize) -> Vec<String> {
    (first..=last).map(|n| n.to_string()).collect()
}

#[test]
fn the_parts_of_a_history_follow_each_other_without_a_pause() {
    let mut net = group(1, 0);
    for _ in 0..20 {
        say(&mut net, 1, &"x".repeat(MESSAGE_MAX));
        net.run_for(ms(20));
    }
    net.start(2, &[1]);
    net.run_until(ms(1000), |net| net.members(2).len() == 2);
    net.run_until(ms(300), |net| caught_up(net, 2).len() == 20);
}

#[test]
fn a_newcomer_gets_the_last_hundred_messages_right_after_its_first_view() {
    let mut net = group(2, 150);
    net.start(3, &[1]);
    net.run_until(ms(1000), |net| net.members(3).len() == 3);
    say(&mut net, 2, "live");
    net.run_until(ms(1000), |net| texts(net.events(3)).len() == HISTORY_MAX + 1);
    assert!(matches!(net.events(3)[0], Event::Joined { .. }));
    assert_eq!(caught_up(&net, 3), numbers(51, 150));
    assert_eq!(texts(net.events(3))[HISTORY_MAX], "live");
    let Event::Message(Message { clock, position: None, .. }) = &net.events(3)[1] else { panic!() };
    assert_eq!(
        clock.iter().next().map(|(_, count)| count),
        Some(51),
        "the clock counts what the sender had delivered"
    );
}

#[test]
fn a_group_without_messages_has_no_history() {
    let mut net = group(3, 0);
    net.start(4, &[1]);
    net.run_until(ms(1000), |net| net.members(4).len() == 4);
    say(&mut net, 4, "first");
    net.run_until(ms(1000), |net| texts(net.events(4)) == ["first"]);
    assert_eq!(caught_up(&net, 4), Vec::<String>::new());
}

#[test]
fn messages_sent_during_the_join_arrive_once() {
    let mut net = group(3, 20);
    net.start(4, &[1]);
    for n in 21..=80 {
        say(&mut net, 1, &n.to_string());
        net.run_for(ms(1));
    }
    net.run_until(ms(2000), |net| texts(net.events(4)).len() == 80);
    assert_eq!(texts(net.events(4)), numbers(1, 80));
    assert!(caught_up(&net, 4).len() >= 20);
}

#[test]
fn a_newcomer_gets_a_hundred_messages_of_the_largest_size() {
    let mut net = group(2, 0);
    for n in 0..HISTORY_MAX {
        let text = format!("{n:05}{}", "x".repeat(MESSAGE_MAX - 5));
        say(&mut net, 1, &text);
        net.run_for(ms(100));
    }
    net.run_until(ms(20_000), |net| texts(net.events(2)).len() == HISTORY_MAX);
    net.start(3, &[2]);
    net.run_until(ms(20_000), |net| texts(net.events(3)).len() == HISTORY_MAX);
    assert_eq!(texts(net.events(3)), texts(net.events(2)));
}

#[test]
fn another_member_sends_the_history_when_the_first_one_crashes() {
    let mut net = group(3, 30);
    net.start(4, &[1]);
    net.dead = vec![(1, 4), (2, 4)];
    net.run_for(ms(1));
    net.dead.clear();
    net.run_until(ms(5000), |net| net.members(4).len() == 4);
    net.nodes.remove(&address(1));
    net.run_until(ms(8000), |net| net.members(4) == [2, 3, 4]);
    net.run_until(ms(1000), |net| caught_up(net, 4).len() == 30);
    assert_eq!(texts(net.events(4)), numbers(1, 30));
}

#[test]
fn two_newcomers_at_once_both_get_the_history() {
    let mut net = group(2, 30);
    net.start(3, &[1]);
    net.start(4, &[2]);
    net.run_until(ms(2000), |net| (3..=4).all(|n| caught_up(net, n).len() == 30));
    net.nodes.remove(&address(1));
    net.nodes.remove(&address(2));
    net.run_until(ms(8000), |net| net.members(3) == [3, 4]);
    net.start(5, &[3]);
    net.run_until(ms(2000), |net| caught_up(net, 5).len() == 30);
    assert_eq!(caught_up(&net, 5), numbers(1, 30), "a newcomer can pass on the history it got");
}

#[test]
fn a_gap_is_reported_when_no_member_has_the_history_and_the_group_continues() {
    let mut net = group(2, 30);
    net.start(3, &[1]);
    net.run_until(ms(1000), |net| net.members(3).len() == 3);
    net.nodes.remove(&address(1));
    net.nodes.remove(&address(2));
    let gap = |event: &Event| matches!(event, Event::HistoryGap { .. });
    assert_eq!(caught_up(&net, 3), Vec::<String>::new(), "it has not requested anything yet");
    net.run_until(ms(8000), |net| net.events(3).iter().any(gap));
    net.run_until(ms(8000), |net| net.members(3) == [3]);
    say(&mut net, 3, "alone");
    net.run_until(ms(1000), |net| texts(net.events(3)).last().is_some_and(|text| text == "alone"));
}

#[test]
fn a_member_that_returns_only_gets_what_it_missed() {
    let mut net = group(3, 10);
    net.leave(3);
    net.run_until(ms(2000), |net| matches!(net.events(3).last(), Some(Event::Left { clean: true, .. })));
    for n in 11..=15 {
        say(&mut net, 1, &n.to_string());
    }
    net.run_for(ms(50));
    net.rejoin(3, &[1]);
    net.run_until(ms(2000), |net| texts(net.events(3)).len() == 15);
    assert_eq!(texts(net.events(3)), numbers(1, 15));
    assert_eq!(caught_up(&net, 3), numbers(11, 15));
}

#[test]
fn a_member_that_returns_gets_more_than_newcomers_if_it_missed_more() {
    let mut net = group(3, 10);
    net.leave(3);
    net.run_until(ms(2000), |net| matches!(net.events(3).last(), Some(Event::Left { clean: true, .. })));
    for n in 11..=400 {
        say(&mut net, 1, &n.to_string());
        if n % 50 == 0 {
            net.run_for(ms(20));
        }
    }
    net.run_for(ms(50));
    net.rejoin(3, &[1]);
    net.run_until(ms(2000), |net| texts(net.events(3)).len() == 400);
    assert_eq!(caught_up(&net, 3), numbers(11, 400));
    assert!(!net.events(3).iter().any(|event| matches!(event, Event::HistoryGap { .. })));
}

#[test]
fn a_newcomer_learns_which_older_messages_count_as_known() {
    let mut net = group(2, 150);
    say(&mut net, 2, "an answer");
    net.run_for(ms(50));
    for n in 151..=300 {
        say(&mut net, 1, &n.to_string());
        if n % 50 == 0 {
            net.run_for(ms(20));
        }
    }
    net.run_for(ms(50));
    net.start(3, &[1]);
    net.run_until(ms(1000), |net| texts(net.events(3)).len() == HISTORY_MAX);
    net.run_for(ms(50));
    let Some(Event::HistoryKnown { last, .. }) = net.events(3).last() else {
        panic!("{:?}", net.events(3).last())
    };
    assert_eq!(
        last.iter().map(|id| id.count).collect::<Vec<_>>(),
        [300, 1],
        "the answer is too old for a newcomer"
    );
}

#[test]
fn a_member_that_leaves_while_it_catches_up_gets_everything_at_its_return() {
    let mut net = group(3, 10);
    net.leave(3);
    net.run_until(ms(2000), |net| matches!(net.events(3).last(), Some(Event::Left { clean: true, .. })));
    for n in 11..=400 {
        say(&mut net, 1, &format!("{n:02000}"));
        if n % 50 == 0 {
            net.run_for(ms(50));
        }
    }
    net.run_for(ms(50));
    net.rejoin(3, &[1]);
    net.run_until(ms(2000), |net| net.members(1).len() == 3);
    say(&mut net, 1, &format!("{:02000}", 401));
    net.run_for(ms(1));
    net.dead = vec![(1, 3), (2, 3)];
    net.leave(3);
    let left = |events: &[Event]| events.iter().filter(|event| matches!(event, Event::Left { .. })).count();
    net.run_until(ms(5000), |net| left(net.events(3)) == 2);
    assert!(texts(net.events(3)).len() < 400, "it had not caught up");
    net.dead.clear();
    net.rejoin(3, &[1]);
    net.run_until(ms(2000), |net| texts(net.events(3)).len() == 401);
    let numbers = texts(net.events(3)).into_iter().map(|text| text.parse::<usize>().unwrap());
    assert!(numbers.eq(1..=401));
}

#[test]
fn a_member_that_left_before_anyone_had_spoken_gets_everything_at_its_return() {
    let mut net = group(3, 0);
    net.leave(3);
    net.run_until(ms(2000), |net| matches!(net.events(3).last(), Some(Event::Left { clean: true, .. })));
    for n in 1..=300 {
        say(&mut net, 1, &n.to_string());
        if n % 50 == 0 {
            net.run_for(ms(20));
        }
    }
    net.run_for(ms(50));
    net.rejoin(3, &[1]);
    net.run_until(ms(2000), |net| texts(net.events(3)).len() == 300);
    assert_eq!(texts(net.events(3)), numbers(1, 300));
}
