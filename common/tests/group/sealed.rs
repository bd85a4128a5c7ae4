//! Sessions between nodes: an attacker without their keys cannot read, forge or repeat a datagram.

use std::time::Duration;

use bytes::Bytes;
use decury::base::id::GroupId;
use decury::base::member::NodeContact;
use decury::base::rng::Rng;
use decury::channel::Channel;
use decury::endpoint::{Config, Endpoint, Event, JoinGroup, Protection};
use decury::identity::{NodeKeys, UserSecret};
use decury::machine::Machine;
use decury::wire::{Beacon, Frame, Section};

use crate::net::{EndpointNet, address, addresses, ms, texts};

fn sealed(count: u64) -> EndpointNet {
    let mut net = EndpointNet::new();
    net.is_sealed = true;
    for n in 1..=count {
        net.start(n, if n == 1 { &[] } else { &[1] });
    }
    net.run_until(ms(2_000), |net| (1..=count).all(|n| net.members(n).len() == count as usize));
    net
}

fn say(net: &mut EndpointNet, from: u64, text: &str) {
    let now = net.now;
    net.node(from).send(now, "lobby".parse().unwrap(), Bytes::from(text.to_owned())).unwrap();
}

fn all_have(net: &EndpointNet, count: u64, expected: &[&str]) -> bool {
    (1..=count).all(|n| texts(net.events(n)) == expected)
}

#[test]
fn members_talk_and_no_datagram_shows_a_text_or_a_name() {
    let mut net = sealed(4);
    say(&mut net, 1, "a secret text");
    net.run_until(ms(1_000), |net| all_have(net, 4, &["a secret text"]));
    let shows = |what: &str| {
        let shows = |bytes: &[u8]| bytes.windows(what.len()).any(|window| window == what.as_bytes());
        net.log.iter().any(|(.., bytes)| shows(bytes))
    };
    for secret in ["secret", "user", "lobby"] {
        assert!(!shows(secret), "{secret}");
    }
}

#[test]
fn first_contact_takes_two_round_trips_more_than_without_sessions() {
    let took = |is_sealed| {
        let mut net = EndpointNet::new();
        net.is_sealed = is_sealed;
        net.start(1, &[]);
        net.run_until(ms(1_000), |net| net.members(1).len() == 1);
        let began = net.now;
        net.start(2, &[1]);
        net.run_until(ms(1_000), |net| net.members(2).len() == 2);
        say(&mut net, 2, "hello");
        net.run_until(ms(1_000), |net| texts(net.events(1)) == ["hello"]);
        net.now.since(began)
    };
    let (plain, sealed) = (took(false), took(true));
    // A datagram travels for 200 us, and a little is waited for in between.
    assert!(sealed <= plain + Duration::from_micros(4 * 200 + 100), "{plain:?}, {sealed:?}");
}

/// Everything ever sent arrives again, from its own address and from others, whole, cut and changed.
#[test]
fn repeated_and_changed_datagrams_change_nothing() {
    let mut net = sealed(3);
    say(&mut net, 1, "once");
    net.run_until(ms(1_000), |net| all_have(net, 3, &["once"]));
    net.run_for(ms(1_000));
    let (mut rng, log) = (Rng::from_seed(1), net.log.clone());
    let events: Vec<usize> = (1..=3).map(|n| net.events(n).len()).collect();
    for (_, from, to, datagram) in &log {
        let now = net.now;
        let Some(node) = net.nodes.get_mut(to) else { continue };
        for from in [*from, address(9)] {
            node.handle_datagram(now, from, &mut datagram.clone());
            let mut changed = datagram.clone();
            let at = rng.below(changed.len() as u64) as usize;
            changed[at] ^= 1 << rng.below(8);
            node.handle_datagram(now, from, &mut changed);
            node.handle_datagram(now, from, &mut datagram[..at].to_vec());
        }
    }
    net.run_for(ms(5_000));
    for n in 1..=3 {
        assert_eq!(net.events(n)[events[n as usize - 1]..], [], "node {n}");
    }
    say(&mut net, 3, "again");
    net.run_until(ms(1_000), |net| all_have(net, 3, &["once", "again"]));
}

/// A lossy link gets copies over a relay, and operators alert on this figure.
#[test]
fn a_second_copy_does_not_count_as_refused_but_a_forgery_does() {
    let mut net = sealed(2);
    net.run_for(ms(1_000));
    say(&mut net, 2, "once");
    net.run_until(ms(1_000), |net| all_have(net, 2, &["once"]));
    let (_, from, _, datagram) = net.log.iter().rfind(|(_, _, to, _)| *to == address(1)).unwrap().clone();
    net.run_for(ms(10));
    let (now, node) = (net.now, net.node(1));
    let before = node.stats().datagrams_refused;
    node.handle_datagram(now, from, &mut datagram.clone());
    assert_eq!(node.stats().datagrams_refused, before);
    let mut forged = datagram.clone();
    *forged.last_mut().unwrap() ^= 1;
    node.handle_datagram(now, from, &mut forged);
    assert_eq!(node.stats().datagrams_refused, before + 1);
}

#[test]
fn keys_are_replaced_while_members_talk() {
    let mut net = sealed(3);
    let mut expected = Vec::new();
    for n in 0..60 {
        let text = n.to_string();
        say(&mut net, n % 3 + 1, &text);
        expected.push(text);
        net.run_for(Duration::from_secs(8));
    }
    for n in 1..=3 {
        assert_eq!(texts(net.events(n)), expected);
        let is_news =
            |event: &&Event| !matches!(event, Event::Message(_) | Event::Joined { .. } | Event::View { .. });
        assert_eq!(net.events(n).iter().filter(is_news).count(), 0, "not even a suspicion");
    }
}

/// Eve has keys and a session of her own. In it, she sends frames in the name of another member.
#[test]
fn a_node_cannot_speak_for_another() {
    let mut net = sealed(2);
    net.run_for(ms(1_000));
    let keys = NodeKeys::new(&UserSecret::from_bytes(&[66; 32]), "eve".parse().unwrap(), [66; 32]);
    let (mut eve, now, other) = (
        Channel::new(Protection::Sealed(Box::new(keys)), decury::PeerLimits::default()),
        net.now,
        net.incarnation(2),
    );
    let view = net.nodes[&address(1)].view("lobby".parse().unwrap()).unwrap();
    let victim = net.incarnation(1);
    let refused = |net: &EndpointNet| net.nodes[&address(1)].stats().datagrams_refused;
    let mut send = |net: &mut EndpointNet, frame: &Frame<'_>| {
        let mut packer = eve.packer(victim);
        assert!(packer.push_in(Section { group: GroupId(7), view: Some(view.id) }, frame));
        let mut next = eve.seal(now, victim, address(1), packer);
        while let Some(mut transmit) = next.take().or_else(|| eve.poll_transmit()) {
            net.node(1).handle_datagram(now, address(9), &mut transmit.bytes);
            while let Some(mut answer) = net.node(1).poll_transmit(now) {
                if answer.to == address(9) {
                    _ = eve.open(now, address(1), &mut answer.bytes);
                }
            }
        }
    };
    let beacon = |member| {
        Frame::Beacon(Beacon { member, rank: 1, members: 2, promised: None, frozen: false, leaving: true })
    };
    let [_, member] = view.members[..] else { panic!("{view:?}") };
    assert_eq!(member.id.incarnation, other);
    // The first one opens the session.
    send(&mut net, &beacon(member.id));
    let before = refused(&net);
    send(&mut net, &beacon(member.id));
    assert_eq!(refused(&net), before + 1);
    let events = net.events(1).len();
    net.run_for(ms(10_000));
    assert_eq!(net.events(1)[events..], []);
}

/// Eve's keys are certified for her own name, whatever her node says.
#[test]
fn a_node_cannot_join_under_a_name_that_its_key_does_not_have() {
    let mut net = sealed(2);
    net.run_for(ms(1_000));
    let eve = NodeKeys::new(&UserSecret::from_bytes(&[66; 32]), "eve".parse().unwrap(), [66; 32]);
    let mut config = Config::new("zoe".parse().unwrap(), [66; 32]);
    config.protection = Protection::Sealed(Box::new(eve));
    config.addresses = addresses(3);
    let contacts = vec![NodeContact { incarnation: net.incarnation(1), addresses: addresses(1) }];
    let join = JoinGroup { name: "lobby".parse().unwrap(), id: GroupId(7), order: net.order, contacts };
    let mut endpoint = Endpoint::new(config, net.now);
    endpoint.join_through(net.now, join).unwrap();
    net.nodes.insert(address(3), endpoint);
    net.events.insert(address(3), Vec::new());
    let events = net.events(1).len();
    net.run_for(ms(10_000));
    assert_eq!(net.events(1)[events..], []);
    assert_eq!(net.members(1), [1, 2]);
}
