//! Two channels, and an attacker between them.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use super::*;
use crate::base::limits::{NEEDED_NODES_MAX, SESSIONS_MAX};
use crate::identity::{KeyPair, UserSecret};
use crate::wire::{Frame, Unpacker, VERSION, mesh::Ping};

fn address(n: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, n], 7_401))
}

fn channel(n: u8) -> Channel {
    let name = format!("user{n}").parse().unwrap();
    let keys = NodeKeys::new(&UserSecret::from_bytes(&[n; 32]), name, [n; 32]);
    Channel::new(Protection::Sealed(Box::new(keys)), PeerLimits::default())
}

/// A network of channels whose datagrams arrive at once.
struct ChannelNet {
    now: Instant,
    channels: Vec<Channel>,
    /// All datagrams, with the places of sender and receiver.
    log: Vec<(usize, usize, Vec<u8>)>,
    received: Vec<(usize, u64)>,
}

impl ChannelNet {
    fn new(count: u8) -> ChannelNet {
        let (now, channels) = (Instant::from_micros(1_000_000), (0..count).map(channel).collect());
        ChannelNet { now, channels, log: Vec::new(), received: Vec::new() }
    }

    fn after(&mut self, time: Duration) {
        self.now += time;
    }

    /// Returns what `from` would send to `to` now.
    fn seal(&mut self, from: usize, to: usize, number: u64) -> Option<Vec<u8>> {
        let node = self.channels[to].me;
        let mut packer = self.channels[from].packer(node);
        assert!(packer.push(&Frame::Ping(Ping { number, way: 1, slow: false })));
        self.channels[from].seal(self.now, node, address(to as u8), packer).map(|transmit| transmit.bytes)
    }

    fn send(&mut self, from: usize, to: usize, number: u64) {
        if let Some(bytes) = self.seal(from, to, number) {
            self.deliver(from, to, bytes);
        }
        self.answer(from);
    }

    /// Delivers a datagram and everything that follows from it.
    fn deliver(&mut self, from: usize, to: usize, mut bytes: Vec<u8>) {
        self.log.push((from, to, bytes.clone()));
        let opened = self.channels[to].open(self.now, address(from as u8), &mut bytes);
        if let Ok(Opened::Mine(_, frames)) = opened
            && let Ok(Some((_, Frame::Ping(ping)))) = Unpacker::of(frames).next_frame()
        {
            self.received.push((to, ping.number));
        }
        self.answer(to);
    }

    /// Delivers what a channel sends by itself.
    fn answer(&mut self, from: usize) {
        while let Some(answer) = self.channels[from].poll_transmit() {
            match (0..self.channels.len()).find(|&n| address(n as u8) == answer.to) {
                Some(to) => self.deliver(from, to, answer.bytes),
                None => self.log.push((from, usize::MAX, answer.bytes)),
            }
        }
    }

    fn open(&mut self, from: usize, to: usize) {
        self.send(from, to, 0);
        self.send(from, to, 1);
        assert_eq!(self.received, [(to, 1)]);
        self.received.clear();
    }
}

#[test]
fn a_question_an_answer_and_a_handshake_open_a_session() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    let kinds = wire.log.iter().map(|(.., bytes)| Header::decode(bytes).unwrap().0);
    use DatagramKind::{CookieReply, CookieRequest, Initiate, Respond, Sealed};
    assert_eq!(kinds.collect::<Vec<_>>(), [CookieRequest, CookieReply, Initiate, Respond, Sealed]);
    wire.send(1, 0, 2);
    assert_eq!(wire.received, [(0, 2)], "the other direction works as well");
    let me = wire.channels[0].me;
    assert_eq!(wire.channels[1].certificate(me).unwrap().name.as_str(), "user0");
}

#[test]
fn a_datagram_opens_once_and_only_unchanged() {
    let mut wire = ChannelNet::new(3);
    wire.open(0, 1);
    wire.open(2, 1);
    let number = |at: usize| (1 << 60) + at as u64;
    let length = wire.seal(0, 1, number(0)).unwrap().len();
    for at in 0..length {
        let sealed = wire.seal(0, 1, number(at)).unwrap();
        let mut changed = sealed.clone();
        changed[at] ^= 1;
        // The count of hops is the relays' own. Its change does no harm, and any other one uses up nothing.
        for datagram in [changed, sealed.clone(), sealed.clone()] {
            wire.deliver(0, 1, datagram);
        }
        wire.deliver(2, 1, sealed);
    }
    assert_eq!(wire.received, (0..length).map(|at| (1, number(at))).collect::<Vec<_>>());
}

#[test]
fn no_field_of_the_header_but_the_hops_can_change() {
    let mut wire = ChannelNet::new(3);
    wire.open(0, 1);
    wire.open(2, 1);
    let sealed = wire.seal(0, 1, 7).unwrap();
    for at in (0..Header::LEN).filter(|&at| at != Header::HOPS) {
        for flip in 1..=u8::MAX {
            let mut changed = sealed.clone();
            changed[at] ^= flip;
            wire.deliver(0, 1, changed);
        }
    }
    let (session, counter) = Header::sealed(&sealed).unwrap();
    for (from, to) in [(0, None), (0, Some(2)), (2, Some(1)), (1, Some(0))] {
        let number = |place: usize| wire.channels[place].me;
        let mut header =
            Header { from: number(from), to: to.map(number), hops: 0 }.encode(DatagramKind::Sealed);
        Header::write_sealed(&mut header, session, counter);
        wire.deliver(from, to.unwrap_or(1), [&header, &sealed[Header::LEN..]].concat());
    }
    assert_eq!(wire.received, []);
    wire.deliver(0, 1, sealed);
    assert_eq!(wire.received, [(1, 7)]);
}

#[test]
fn no_counter_is_used_twice() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    let mut counters = BTreeSet::new();
    for number in 0..500 {
        let sealed = wire.seal(0, 1, number << (number % 64)).unwrap();
        assert!(counters.insert(Header::sealed(&sealed).unwrap()));
    }
}

/// The answer comes from the right number, with the key of another node.
#[test]
fn an_answer_with_another_key_begins_no_handshake() {
    let mut wire = ChannelNet::new(2);
    let (now, mut question) = (wire.now, wire.seal(0, 1, 0).unwrap());
    _ = wire.channels[1].open(now, address(0), &mut question);
    let answer = wire.channels[1].poll_transmit().unwrap().bytes;
    let mut forged = answer.clone();
    let key = forged.len() - 32;
    forged[key..].copy_from_slice(&KeyPair::from_bytes([9; 32]).public());
    for (mut answer, is_true) in [(forged, false), (answer, true)] {
        assert_eq!(wire.channels[0].open(now, address(1), &mut answer).is_ok(), is_true);
        assert_eq!(wire.channels[0].poll_transmit().is_some(), is_true);
    }
}

#[test]
fn both_may_begin_at_once() {
    let mut wire = ChannelNet::new(2);
    // Each asks before the other's question arrives.
    let questions = [wire.seal(0, 1, 0).unwrap(), wire.seal(1, 0, 0).unwrap()];
    let [first, second] = questions;
    wire.deliver(0, 1, first);
    wire.deliver(1, 0, second);
    for number in 1..=3 {
        wire.send(0, 1, number);
        wire.send(1, 0, number);
    }
    assert_eq!(wire.received, (1..=3).flat_map(|number| [(1, number), (0, number)]).collect::<Vec<_>>());
}

#[test]
fn a_session_lives_on_while_its_keys_are_renewed() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    for number in 0..600 {
        wire.after(Duration::from_secs(1));
        wire.send(0, 1, number);
        wire.send(1, 0, number);
    }
    assert_eq!(wire.received.len(), 1_200);
    let initiated =
        |(.., bytes): &&(usize, usize, Vec<u8>)| bytes[Header::KIND] == DatagramKind::Initiate as u8;
    assert_eq!(wire.log.iter().filter(initiated).count(), 1 + 5);
}

#[test]
fn datagrams_under_way_while_keys_are_renewed_still_open() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    wire.after(Duration::from_secs(125));
    let late = wire.seal(0, 1, 7).unwrap();
    wire.answer(0);
    wire.send(0, 1, 8);
    wire.deliver(0, 1, late);
    assert_eq!(wire.received, [(1, 8), (1, 7)]);
}

#[test]
fn former_keys_expire_while_the_new_ones_are_in_use() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    wire.after(Duration::from_secs(125));
    let late = wire.seal(0, 1, 99).unwrap();
    wire.answer(0);
    for number in 0..12 {
        wire.send(0, 1, number);
        wire.send(1, 0, number);
        wire.after(Duration::from_secs(1));
    }
    wire.deliver(0, 1, late);
    assert_eq!(wire.received.last(), Some(&(0, 11)));
}

#[test]
fn a_busy_node_asks_again_if_its_question_was_lost() {
    let mut wire = ChannelNet::new(2);
    wire.seal(0, 1, 0).unwrap();
    for number in 1..=10 {
        wire.after(Duration::from_millis(10));
        wire.send(0, 1, number);
    }
    assert_eq!(wire.received.last(), Some(&(1, 10)));
}

#[test]
fn a_node_that_was_forgotten_begins_again() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    wire.after(Duration::from_secs(20));
    let now = wire.now;
    wire.channels[1].retain(now, |_| false);
    for number in 0..20 {
        wire.after(Duration::from_millis(100));
        wire.send(0, 1, number);
    }
    assert_eq!(wire.received.last(), Some(&(1, 19)));
    assert!(wire.received.len() >= 4);
}

#[test]
fn an_answer_is_never_longer_than_the_question_and_costs_no_memory() {
    let mut wire = ChannelNet::new(1);
    for n in 0..10_000_u64 {
        let header =
            Header { from: Incarnation(n + 1), to: None, hops: 0 }.encode(DatagramKind::CookieRequest);
        for length in [0, 24, 71, 72, 300] {
            let mut question = header.to_vec();
            question.resize(Header::LEN + length, 7);
            let now = wire.now;
            let sent = question.len();
            _ = wire.channels[0].open(now, address(9), &mut question);
            let answer = wire.channels[0].poll_transmit();
            assert!(answer.is_none_or(|answer| answer.bytes.len() <= sent));
        }
    }
    assert_eq!(wire.channels[0].sessions.as_ref().unwrap().len(), 0);
}

#[test]
fn a_cookie_is_for_one_address() {
    let mut wire = ChannelNet::new(2);
    let (now, mut question) = (wire.now, wire.seal(0, 1, 0).unwrap());
    _ = wire.channels[1].open(now, address(0), &mut question);
    let mut answer = wire.channels[1].poll_transmit().unwrap().bytes;
    _ = wire.channels[0].open(now, address(1), &mut answer);
    let initiate = wire.channels[0].poll_transmit().unwrap().bytes;
    for (from, is_read) in [(9, false), (0, true)] {
        _ = wire.channels[1].open(now, address(from), &mut initiate.clone());
        assert_eq!(wire.channels[1].poll_transmit().is_some(), is_read, "from {from}");
    }
}

/// The first message of a handshake arrives from an address that its cookie was not made for.
#[test]
fn a_handshake_from_a_forged_address_is_not_even_read() {
    let mut wire = ChannelNet::new(3);
    wire.open(0, 1);
    let initiate =
        |(.., bytes): &&(usize, usize, Vec<u8>)| bytes[Header::KIND] == DatagramKind::Initiate as u8;
    let message = wire.log.iter().find(initiate).unwrap().2.clone();
    let before = wire.log.len();
    wire.deliver(2, 1, message.clone());
    assert_eq!(wire.log.len(), before + 1, "no answer to another address");
    wire.deliver(0, 1, message);
    assert_eq!(wire.log.len(), before + 2, "nor to a repetition");
    wire.send(0, 1, 5);
    wire.send(1, 0, 6);
    assert_eq!(wire.received, [(1, 5), (0, 6)], "the session is as it was");
}

/// Returns one of many nodes of one of many users.
fn node_of(user: u32, node: u32) -> Channel {
    let bytes = |n: u32| std::array::from_fn(|at| n.to_le_bytes().get(at).copied().unwrap_or(0xee));
    let keys = NodeKeys::new(&UserSecret::from_bytes(&bytes(user)), "eve".parse().unwrap(), bytes(node));
    Channel::new(Protection::Sealed(Box::new(keys)), PeerLimits::default())
}

/// Runs a handshake in which both sides see this address and hop count. Returns whether both keep the session.
fn connects(
    now: Instant,
    initiator: &mut Channel,
    responder: &mut Channel,
    at: SocketAddr,
    hops: u8,
) -> bool {
    let pass = |mut transmit: Transmit, to: &mut Channel| {
        transmit.bytes[Header::HOPS] = hops;
        _ = to.open(now, at, &mut transmit.bytes);
        to.enforce_shares(now, |_| PeerNeed::Spare);
        to.poll_transmit()
    };
    let mut next = initiator.seal(now, responder.me, at, initiator.packer(responder.me));
    while let Some(transmit) = next {
        next = pass(transmit, responder).and_then(|answer| pass(answer, initiator));
    }
    initiator.certificate(responder.me).is_some() && responder.certificate(initiator.me).is_some()
}

#[test]
fn unknown_nodes_cannot_fill_the_table_or_close_a_session() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    for n in 0..2 * SESSIONS_MAX as u32 {
        connects(wire.now, &mut node_of(n, n), &mut wire.channels[1], address(n as u8), 0);
        wire.after(Duration::from_millis(10));
    }
    assert_eq!(wire.channels[1].sessions.as_ref().unwrap().len(), SESSIONS_MAX);
    wire.send(0, 1, 5);
    assert_eq!(wire.received, [(1, 5)]);
}

#[test]
fn one_network_gets_its_share_of_sessions_whichever_side_begins() {
    let (now, share) = (Instant::ZERO, PeerLimits::default().network_nodes);
    let admitted = |at: fn(u32) -> SocketAddr, hops| {
        let mut me = channel(0);
        let connected = (0..2 * share).filter(|&n| match n % 2 {
            0 => connects(now, &mut node_of(n, n), &mut me, at(n), hops),
            _ => connects(now, &mut me, &mut node_of(n, n), at(n), hops),
        });
        let count = connected.count() as u32;
        assert!(connects(now, &mut channel(1), &mut me, address(200), 0), "another network has room");
        count
    };
    assert_eq!(admitted(|n| ([10, 0, 0, 9], n as u16).into(), 0), share);
    assert_eq!(admitted(|n| ([0x2001, 0xdb8, 0, 0, 0, 0, 0, n as u16], 1).into(), 0), share);
    assert_eq!(admitted(|n| address(n as u8), 1), share, "all relays together");
    assert_eq!(admitted(|n| ([127, 0, 0, 1], n as u16).into(), 0), 2 * share, "this machine has no limit");
}

#[test]
fn new_runs_of_one_user_replace_former_ones() {
    let (mut me, share) = (channel(0), PeerLimits::default().user_nodes);
    for n in 0..3 * share {
        assert!(connects(Instant::ZERO, &mut node_of(7, n), &mut me, address(9), 0));
    }
    assert_eq!(me.certificates().count() as u32, share);
}

#[test]
fn in_a_full_share_a_node_replaces_only_one_that_is_needed_less() {
    use PeerNeed::{Gone, Needed, Spare};
    for (old, new, is_replaced) in [
        (Gone, Spare, true),
        (Spare, Spare, false),
        (Spare, Needed, true),
        (Spare, Gone, true),
        (Needed, Spare, false),
    ] {
        let mut wire = ChannelNet::new(2);
        for n in 0..PeerLimits::default().network_nodes {
            assert!(connects(wire.now, &mut node_of(n, n), &mut wire.channels[0], address(1), 0));
        }
        wire.send(0, 1, 0);
        let newcomer = wire.channels[1].me;
        let removed =
            wire.channels[0].enforce_shares(wire.now, |node| if node == newcomer { new } else { old });
        assert_eq!((removed.len(), removed[0] != newcomer), (1, is_replaced), "{old:?}, {new:?}");
        assert_eq!(wire.channels[0].poll_opened().is_some(), is_replaced);
    }
}

#[test]
fn needed_nodes_exceed_a_share_but_not_without_end() {
    let mut wire = ChannelNet::new(2);
    for n in 0..2 * NEEDED_NODES_MAX as u32 {
        wire.channels[1] = node_of(n, n);
        wire.send(1, 0, 0);
        wire.channels[0].enforce_shares(wire.now, |_| PeerNeed::Needed);
    }
    assert_eq!(wire.channels[0].certificates().count(), NEEDED_NODES_MAX);
}

#[test]
fn many_answers_to_one_question_cause_few_handshakes_and_lock_no_network_out() {
    let (now, mut me, limit) = (Instant::ZERO, channel(0), PeerLimits::default().network_handshakes);
    let question = me.seal_for_address(now, address(9), |_| {}).unwrap();
    let handshakes = (0..2 * limit).filter(|&n| {
        let mut eve = node_of(n, n);
        _ = eve.open(now, address(0), &mut question.bytes.clone());
        _ = me.open(now, address(1), &mut eve.poll_transmit().unwrap().bytes);
        me.poll_transmit().is_some()
    });
    assert_eq!(handshakes.count() as u32, limit);
    assert!(connects(now, &mut channel(1), &mut me, address(1), 0));
}

/// Each datagram takes two seconds in one direction.
#[test]
fn a_session_opens_over_a_slow_line() {
    let mut wire = ChannelNet::new(2);
    let mut flying: Vec<(Instant, Vec<u8>)> = Vec::new();
    for _ in 0..120 {
        wire.after(Duration::from_millis(50));
        let now = wire.now;
        let mut to_slow: Vec<_> = wire.seal(0, 1, 0).into_iter().collect();
        to_slow
            .extend(std::iter::from_fn(|| wire.channels[0].poll_transmit()).map(|transmit| transmit.bytes));
        for mut bytes in to_slow {
            _ = wire.channels[1].open(now, address(0), &mut bytes);
        }
        let answers = std::iter::from_fn(|| wire.channels[1].poll_transmit());
        flying.extend(answers.map(|transmit| (now + Duration::from_secs(2), transmit.bytes)));
        for (_, mut bytes) in flying.extract_if(.., |(at, _)| *at <= now) {
            _ = wire.channels[0].open(now, address(1), &mut bytes);
        }
    }
    let slow = wire.channels[1].me;
    assert!(wire.channels[0].certificate(slow).is_some());
}

#[test]
fn a_peer_that_slept_is_back_soon_although_a_datagram_of_the_handshake_is_lost() {
    let mut wire = ChannelNet::new(2);
    let mut question = wire.seal(0, 1, 0).unwrap();
    wire.after(Duration::from_secs(20));
    _ = wire.channels[1].open(wire.now, address(0), &mut question);
    let mut answer = wire.channels[1].poll_transmit().unwrap().bytes;
    _ = wire.channels[0].open(wire.now, address(1), &mut answer);
    assert!(wire.channels[0].poll_transmit().is_some(), "this one is lost");
    wire.after(Duration::from_secs(3));
    wire.open(0, 1);
}

#[test]
fn only_an_earlier_version_is_answered_and_with_no_more_bytes_than_it_sent() {
    let answer = |version: u8, length: usize| {
        let (mut channel, mut datagram) = (channel(0), vec![0; length]);
        datagram[0] = version;
        assert!(channel.open(Instant::ZERO, address(1), &mut datagram).is_err());
        channel.poll_transmit().map(|answer| (answer.to, answer.bytes[0], answer.bytes.len()))
    };
    assert_eq!(answer(VERSION - 1, Header::LEN), Some((address(1), VERSION, Header::LEN)));
    assert_eq!(answer(VERSION - 1, Header::LEN - 1), None);
    assert_eq!(answer(VERSION + 1, Header::LEN), None);
}

#[test]
fn a_node_that_has_restarted_is_found_at_its_address() {
    let mut wire = ChannelNet::new(2);
    wire.open(0, 1);
    wire.channels[1] = channel(9);
    for _ in 0..4 {
        let transmit = wire.channels[0].seal_for_address(wire.now, address(1), |_| {}).unwrap();
        wire.deliver(0, 1, transmit.bytes);
        wire.after(Duration::from_secs(1));
    }
    assert!(wire.channels[0].certificate(wire.channels[1].me).is_some());
}
