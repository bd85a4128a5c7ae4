//! History that does not come with the view: from a mailbox, or from a source that does not answer.

use decury::base::id::{Incarnation, MemberId, MessageId};
use decury::endpoint::{Event, StoredMessage};

use crate::net::{EndpointNet, ms, texts};

fn group_of(members: u64) -> EndpointNet {
    let mut net = EndpointNet::new();
    for n in 1..=members {
        net.start(n, if n == 1 { &[] } else { &[1] });
        net.run_for(ms(200));
    }
    net
}

/// Lets a member read a message of a user who is gone. Its text is its number.
fn read_letter(net: &mut EndpointNet, reader: u64, count: u64) {
    let id = MessageId { sender: MemberId { incarnation: Incarnation(9), join: 0 }, count };
    let message = StoredMessage::direct(id, "zoe".parse().unwrap(), count.to_string().into());
    let now = net.now;
    assert!(net.node(reader).add_history(now, "lobby".parse().unwrap(), vec![message], &[]));
}

#[test]
fn a_message_from_one_mailbox_reaches_all_members_with_one_new_view() {
    for reader in 1..=3 {
        let mut net = group_of(3);
        for _ in 0..2 {
            read_letter(&mut net, reader, 1);
            net.run_for(ms(10_000));
        }
        (1..=3).for_each(|n| assert_eq!(texts(net.events(n)), ["1"]));
        assert_eq!(net.events(3).iter().filter(|event| matches!(event, Event::View { .. })).count(), 1);
    }
}

#[test]
fn two_mailboxes_complete_each_other() {
    let mut net = group_of(2);
    read_letter(&mut net, 1, 2);
    read_letter(&mut net, 2, 1);
    net.run_for(ms(10_000));
    assert_eq!([1, 2].map(|n| texts(net.events(n))), [["2", "1"], ["1", "2"]]);
}

#[test]
fn a_reader_that_leaves_at_once_leaves_a_reported_gap() {
    let mut net = group_of(2);
    read_letter(&mut net, 2, 1);
    net.leave(2);
    net.run_until(ms(1_000), |net| {
        net.events(1).iter().any(|event| matches!(event, Event::HistoryGap { .. }))
    });
}

#[test]
fn a_message_that_waits_for_history_names_the_source() {
    let mut net = group_of(1);
    net.start(2, &[1]);
    net.run_until(ms(1_000), |net| net.members(2).len() == 2);
    net.dead.push((1, 2));
    let now = net.now;
    net.node(2).send(now, "lobby".parse().unwrap(), "hello".into()).unwrap();
    let source = net.node(2).name_of(Incarnation(1)).unwrap();
    let is_notice = |event: &Event| matches!(event, Event::WaitingFor { member, .. } if *member == source);
    net.run_until(ms(1_000), |net| net.events(2).iter().any(is_notice));
    assert!(texts(net.events(2)).is_empty());
}
