//! Catching up in a group that has had more senders than a digest holds.

use std::ops::Range;

use decury::base::id::{Incarnation, MemberId, MessageId};
use decury::endpoint::{Event, StoredMessage};

use crate::authorship::start_with;
use crate::net::{EndpointNet, ms, texts};

/// Returns the messages of these stays. Later stays have lower ids.
fn stays(stays: Range<u64>, lines: u64) -> Vec<StoredMessage> {
    let mut messages = Vec::new();
    for stay in stays {
        let sender = MemberId { incarnation: Incarnation(u64::MAX - stay), join: 0 };
        for count in 1..=lines {
            let text = format!("{stay}.{count}");
            messages.push(StoredMessage::direct(
                MessageId { sender, count },
                "ann".parse().unwrap(),
                text.into(),
            ));
        }
    }
    messages
}

/// Lets a member with the `second` messages return to one with the `first`.
fn meeting(first: Vec<StoredMessage>, second: Vec<StoredMessage>) -> EndpointNet {
    let mut net = EndpointNet::new();
    net.is_sealed = true;
    start_with(&mut net, 1, first, &[]);
    start_with(&mut net, 2, second, &[1]);
    net.run_for(ms(3_000));
    net
}

#[track_caller]
fn gets(net: &EndpointNet, node: u64, messages: &[StoredMessage], has_gap: bool) {
    let texts = texts(net.events(node));
    assert_eq!(texts.len(), messages.len());
    assert!(texts.iter().zip(messages).all(|(text, message)| message.payload == *text));
    assert_eq!(net.events(node).iter().any(|event| matches!(event, Event::HistoryGap { .. })), has_gap);
}

#[test]
fn a_member_gets_the_stays_that_it_has_missed_however_few_or_many() {
    for (age, lines, seen) in [(1_100, 6, 1_099), (1_100, 6, 1), (8_000, 1, 0), (40_000, 1, 39_990)] {
        let net = meeting(stays(0..age, lines), stays(0..seen, lines));
        gets(&net, 1, &[], false);
        gets(&net, 2, &stays(seen..age, lines), false);
    }
}

#[test]
fn what_a_member_wrote_alone_is_passed_on_however_long_ago() {
    for alone in [0, 1_500, 2_999] {
        let others = [stays(0..alone, 2), stays(alone + 1..3_000, 2)].concat();
        gets(&meeting(others, stays(0..3_000, 2)), 1, &stays(alone..alone + 1, 2), false);
    }
}

#[test]
fn a_member_that_has_missed_more_than_a_store_gets_the_store_and_a_gap() {
    gets(&meeting(stays(0..9_000, 1), stays(0..807, 1)), 2, &stays(808..9_000, 1), true);
}

#[test]
fn a_newcomer_gets_a_hundred_messages_and_no_older_ones_when_it_returns() {
    let mut net = meeting(stays(0..5_000, 1), stays(0..5_000, 1));
    net.start(3, &[1]);
    net.run_for(ms(2_000));
    net.leave(3);
    net.run_for(ms(2_000));
    net.rejoin(3, &[1]);
    net.run_for(ms(2_000));
    assert_eq!(net.members(3).len(), 3);
    gets(&net, 3, &stays(4_900..5_000, 1), false);
}
