//! Authorship: members pass on what others have written, but cannot change or invent it unnoticed.

use bytes::Bytes;
use decury::base::id::{GroupId, MemberId, MessageId};
use decury::base::member::NodeContact;
use decury::endpoint::{Config, Endpoint, Event, Former, JoinGroup, Message, StoredMessage};
use decury::identity::{Author, MessageHash, UserSecret};

use crate::net::{EndpointNet, address, addresses, ms};

const GROUP: GroupId = GroupId(7);

fn sealed(members: u64) -> EndpointNet {
    let mut net = EndpointNet::new();
    net.is_sealed = true;
    for n in 1..=members {
        net.start(n, if n == 1 { &[] } else { &[1] });
    }
    net.run_until(ms(2_000), |net| (1..=members).all(|n| net.members(n).len() == members as usize));
    net
}

fn say(net: &mut EndpointNet, from: u64, text: &'static str) {
    let now = net.now;
    net.node(from).send(now, "lobby".parse().unwrap(), Bytes::from_static(text.as_bytes())).unwrap();
}

/// Returns the texts that node `n` has received, each with whether its author is proven.
fn received(net: &EndpointNet, n: u64) -> Vec<(String, bool)> {
    let message = |event: &Event| match event {
        Event::Message(message) => Some((message.text().into_owned(), message.proven)),
        _ => None,
    };
    net.events(n).iter().filter_map(message).collect()
}

/// Starts node `n` with messages that it claims to have kept from an earlier stay.
pub(crate) fn start_with(net: &mut EndpointNet, n: u64, messages: Vec<StoredMessage>, contacts: &[u64]) {
    let mut config = Config::new(format!("user{n}").parse().unwrap(), [n as u8; 32]);
    config.protection = net.protection(n, n);
    config.addresses = addresses(n);
    let mut node = Endpoint::new(config, net.now);
    let name = "lobby".parse().unwrap();
    let known = messages.iter().map(|message| (message.id.sender, message.id.count)).collect();
    node.remember(name, Former { group: GROUP, is_complete: true, known, messages });
    let contact = |&n: &u64| NodeContact { incarnation: net.incarnation(n), addresses: addresses(n) };
    let contacts = contacts.iter().map(contact).collect();
    node.join_through(net.now, JoinGroup { name, id: GROUP, order: net.order, contacts }).unwrap();
    net.nodes.insert(address(n), node);
    net.events.insert(address(n), Vec::new());
}

/// Returns a message by user `author` on node `author`, signed by user `signer` if there is one.
fn claimed(net: &EndpointNet, author: u64, text: &'static str, signer: Option<u64>) -> StoredMessage {
    let member = MemberId { incarnation: net.incarnation(author), join: 0 };
    let name = format!("user{author}").parse().unwrap();
    let message = StoredMessage::direct(
        MessageId { sender: member, count: 1 },
        name,
        Bytes::from_static(text.as_bytes()),
    );
    let mut hash = MessageHash::new(&Author { group: GROUP, member, name }, 1);
    hash.add(text.as_bytes());
    let proof = signer.map(|signer| hash.sign(&UserSecret::from_bytes(&[signer as u8; 32])).into());
    StoredMessage { proof, ..message }
}

#[test]
fn newcomers_can_check_what_a_member_said_that_is_gone() {
    let mut net = sealed(3);
    say(&mut net, 3, "my last words");
    net.run_until(ms(1_000), |net| received(net, 1).len() == 1);
    net.nodes.remove(&address(3));
    net.run_until(ms(10_000), |net| net.members(1) == [1, 2]);
    net.start(4, &[1]);
    net.run_until(ms(5_000), |net| received(net, 4).len() == 1);
    assert_eq!(received(&net, 4), [("my last words".to_owned(), true)]);
    let Event::Message(Message { proof: Some(proof), caught_up: true, .. }) = &net.events(4)[1] else {
        panic!("{:?}", net.events(4))
    };
    assert_eq!(proof.author, UserSecret::from_bytes(&[3; 32]).key());
}

#[test]
fn a_member_cannot_invent_or_change_what_another_one_said() {
    let with = |change: &dyn Fn(&EndpointNet) -> StoredMessage| {
        let mut net = EndpointNet::new();
        net.is_sealed = true;
        let message = change(&net);
        start_with(&mut net, 1, vec![message], &[]);
        net.run_until(ms(2_000), |net| net.members(1) == [1]);
        net.start(2, &[1]);
        net.run_until(ms(5_000), |net| received(net, 2).len() == 1);
        received(&net, 2).remove(0).1
    };
    assert!(with(&|net| claimed(net, 3, "yes", Some(3))), "as user 3 has signed it");
    assert!(!with(&|net| claimed(net, 3, "yes", None)), "without a signature");
    let changed = |net: &EndpointNet| StoredMessage {
        payload: Bytes::from_static(b"no"),
        ..claimed(net, 3, "yes", Some(3))
    };
    assert!(!with(&changed), "another text");
}

#[test]
fn a_signature_by_another_user_proves_nothing_about_a_member() {
    let mut net = sealed(2);
    // Node 4 claims that user 2 said something, and has signed it itself.
    let forged = claimed(&net, 2, "I resign", Some(4));
    start_with(&mut net, 4, vec![forged], &[1]);
    net.run_until(ms(5_000), |net| !received(net, 1).is_empty());
    assert_eq!(received(&net, 1), [("I resign".to_owned(), false)]);
}

#[test]
fn a_copy_from_outside_waits_while_the_view_may_deliver_the_message() {
    let mut net = sealed(2);
    net.run_for(ms(500));
    say(&mut net, 2, "once");
    let copy = claimed(&net, 2, "once", Some(2));
    for is_taken in [false, true] {
        let now = net.now;
        assert_eq!(net.node(1).add_history(now, "lobby".parse().unwrap(), vec![copy.clone()], &[]), is_taken);
        net.run_for(ms(100));
    }
    assert_eq!(received(&net, 1), [("once".to_owned(), true)]);
}

#[test]
fn all_of_a_burst_is_proven_for_a_newcomer_and_for_a_member_that_has_its_beginning() {
    let mut net = sealed(1);
    for _ in 0..2_000 {
        say(&mut net, 1, "line");
        if net.node(1).unread("lobby".parse().unwrap()) > 900 {
            net.step();
        }
    }
    net.run_until(ms(5_000), |net| received(net, 1).len() == 2_000);
    let stored = |event: &Event| match event {
        Event::Message(message) => Some(StoredMessage::of(message)),
        _ => None,
    };
    let beginning: Vec<StoredMessage> = net.events(1).iter().filter_map(stored).take(301).collect();
    assert!(beginning[300].proof.is_none(), "a later signature covers it");
    start_with(&mut net, 2, beginning, &[1]);
    net.start(3, &[1]);
    net.run_for(ms(3_000));
    for (node, count) in [(2, 1_699), (3, 100)] {
        let received = received(&net, node);
        assert_eq!(received.len(), count);
        assert_eq!(received.iter().filter(|(_, is_proven)| !is_proven).count(), 0, "at node {node}");
    }
}
