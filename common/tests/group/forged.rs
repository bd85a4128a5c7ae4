//! Forged datagrams that no member has sent.
//!
//! These nodes run without protection (`Protection::Plain`), so they believe the datagrams. Even then, no harm may
//! last.

use std::net::SocketAddr;

use bytes::Bytes;
use decury::base::address::Addresses;
use decury::base::id::{GroupId, Incarnation, MemberId, ViewId};
use decury::endpoint::Event;
use decury::identity::Member;
use decury::machine::Machine;
use decury::wire::gossip::{PeerHint, PeerInfo};
use decury::wire::membership::JoinRequest;
use decury::wire::mesh::Hello;
use decury::wire::multicast::{Ack, Acks, DataFrame, Head};
use decury::wire::{Beacon, Frame, Header, Packer, Section, Unpacker};

use crate::net::{EndpointNet, address, ms, texts};
use crate::private::{confirmed, heard, send, strangers, unconfirmed};

const GROUP: GroupId = GroupId(7);

fn members(count: u64) -> EndpointNet {
    let mut net = EndpointNet::new();
    for n in 1..=count {
        net.start(n, if n == 1 { &[] } else { &[1] });
    }
    net.run_until(ms(2_000), |net| (1..=count).all(|n| net.members(n).len() == count as usize));
    net
}

fn view(net: &EndpointNet) -> ViewId {
    net.nodes[&address(1)].view("lobby".parse().unwrap()).unwrap().id
}

fn id(node: u64) -> MemberId {
    MemberId { incarnation: Incarnation(node), join: 0 }
}

/// Delivers frames to `to` in the name of `from` and from its address.
///
/// Returns how many bytes that took, including UDP's.
fn forge(net: &mut EndpointNet, from: u64, to: u64, view: Option<ViewId>, frames: &[Frame<'_>]) -> usize {
    forge_in(net, from, to, Section { group: GROUP, view }, frames)
}

fn forge_in(net: &mut EndpointNet, from: u64, to: u64, section: Section, frames: &[Frame<'_>]) -> usize {
    let mut packer = Packer::new(Header { from: Incarnation(from), to: Some(Incarnation(to)), hops: 0 });
    assert!(frames.iter().all(|frame| packer.push_in(section, frame)));
    let (now, mut bytes) = (net.now, packer.finish());
    net.node(to).handle_datagram(now, address(from), &mut bytes);
    bytes.len() + 28
}

fn beacon(member: u64, promised: Option<ViewId>, leaving: bool) -> Frame<'static> {
    Frame::Beacon(Beacon { member: id(member), rank: 0, members: 1, promised, frozen: false, leaving })
}

#[test]
fn no_forged_number_of_a_view_keeps_members_apart_or_newcomers_out() {
    for name in [2, 99] {
        let mut net = members(3);
        let number = view(&net).number;
        let far =
            |steps: u32| Some(ViewId { number: number + (steps as u64) * (1 << 32), coordinator: id(name) });
        // Each step is credible after the one before, and only some members receive them.
        for step in 1..=9 {
            forge(&mut net, name, 1, far(step), &[beacon(name, far(step + 1), false)]);
        }
        forge(
            &mut net,
            name,
            3,
            Some(ViewId { number: u64::MAX, coordinator: id(name) }),
            &[beacon(name, None, false)],
        );
        net.run_for(ms(1_000));
        net.start(4, &[1]);
        net.run_until(ms(60_000), |net| (1..=4).all(|n| net.members(n).len() == 4));
        net.leave(1);
        net.run_until(ms(10_000), |net| (2..=4).all(|n| net.members(n).len() == 3));
    }
}

#[test]
fn one_forged_heartbeat_separates_no_members() {
    let mut net = members(2);
    net.run_for(ms(1_000));
    let hello = Hello { number: u64::MAX, at: net.now, echo: None, probe: false };
    forge(&mut net, 2, 1, None, &[Frame::Hello(hello)]);
    let events = net.events(1).len();
    net.run_for(ms(30_000));
    assert_eq!(net.events(1)[events..], [], "not even a suspicion");
}

#[test]
fn a_member_stays_after_a_forged_request_to_leave() {
    let mut net = members(3);
    let view = Some(view(&net));
    for to in [1, 2] {
        forge(&mut net, 3, to, view, &[beacon(3, view, true)]);
    }
    net.run_for(ms(5_000));
    net.run_until(ms(60_000), |net| (1..=3).all(|n| net.members(n).len() == 3));
    assert!(!net.events(3).iter().any(|event| matches!(event, Event::Left { .. })));
}

/// The sender believes that a lost message was delivered, and does not repeat it.
#[test]
fn after_a_forged_acknowledgement_the_view_is_replaced() {
    let mut net = members(2);
    let lobby = "lobby".parse().unwrap();
    let now = net.now;
    net.dead = vec![(1, 2)];
    net.node(1).send(now, lobby, Bytes::from_static(b"lost")).unwrap();
    net.run_for(ms(5));
    let held = Ack { contiguous: 1, ..Ack::default() };
    let acks = Acks { stable: 0, newest: None, of: [held, Ack::default()].into_iter().collect() };
    let view = Some(view(&net));
    forge(&mut net, 2, 1, view, &[Frame::Acks(acks)]);
    net.dead.clear();
    net.run_until(ms(60_000), |net| texts(net.events(2)) == ["lost"]);
    let now = net.now;
    net.node(1).send(now, lobby, Bytes::from_static(b"next")).unwrap();
    net.run_until(ms(60_000), |net| texts(net.events(2)) == ["lost", "next"]);
    net.run_until(ms(60_000), |net| (1..=2).all(|n| net.members(n).len() == 2));
}

/// A forged message number hides none of the member's later messages once it has sent another one.
#[test]
fn after_a_forged_message_number_merged_sides_still_exchange_their_messages() {
    let mut net = members(3);
    let lobby = "lobby".parse().unwrap();
    let say = |net: &mut EndpointNet, text: &'static str| {
        let now = net.now;
        net.node(3).send(now, lobby, Bytes::from_static(text.as_bytes())).unwrap();
        net.run_for(ms(100));
    };
    let head = Head {
        count: u64::MAX,
        earlier: 0,
        deps: Default::default(),
        proposal: 0,
        sent_at: None,
        proof: None,
    };
    let data = DataFrame { sender: 2, seq: 1, head: Some(head), last: true, payload: b"forged" };
    let view = Some(view(&net));
    forge(&mut net, 3, 1, view, &[Frame::Data(data)]);
    // The forged message is the last one of its view.
    net.start(4, &[1]);
    net.run_until(ms(10_000), |net| (1..=4).all(|n| net.members(n).len() == 4));
    say(&mut net, "together");
    net.dead = vec![(1, 3), (2, 3), (3, 4)];
    net.run_until(ms(10_000), |net| net.members(3) == [3] && net.members(1) == [1, 2, 4]);
    say(&mut net, "apart");
    net.dead.clear();
    net.run_until(ms(60_000), |net| (1..=4).all(|n| net.members(n).len() == 4));
    net.run_until(ms(10_000), |net| (1..=2).all(|n| texts(net.events(n)).ends_with(&["apart".to_owned()])));
}

/// Returns the frame that opens node 1's first private conversation, with its section.
fn opening(net: &EndpointNet) -> (Section, JoinRequest) {
    let opening = |bytes: &[u8]| {
        let (_, mut frames) = Unpacker::new(bytes).unwrap();
        while let Some((section, frame)) = frames.next_frame().unwrap() {
            if let Frame::Join(join) = frame {
                return section.zip(Some(*join));
            }
        }
        None
    };
    let mut sent = net.log.iter().filter(|(_, from, to, _)| (*from, *to) == (address(1), address(2)));
    sent.find_map(|(.., bytes)| opening(bytes)).unwrap()
}

#[test]
fn a_forged_conversation_silences_its_speaker_for_a_minute_at_most() {
    let mut net = strangers();
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(1_000), |net| confirmed(net, 1) == 1);
    let (section, mut join) = opening(&net);
    join.member.id.join = u32::MAX;
    let view = Some(ViewId { number: u64::from(u32::MAX), coordinator: join.member.id });
    forge_in(&mut net, 1, 2, Section { view, ..section }, &[Frame::Join(Box::new(join))]);
    net.run_for(ms(100));
    send(&mut net, 1, 2, "2").unwrap();
    net.run_until(ms(1_000), |net| unconfirmed(net, 1) == 1);
    for _ in 0..12 {
        net.run_for(ms(6_000));
        if confirmed(&net, 1) == 1 {
            send(&mut net, 1, 2, "2").unwrap();
        }
    }
    assert_eq!(heard(&net, 2), ["1", "2"]);
    assert_eq!(confirmed(&net, 1), 2);
}

/// The speaker believes that a lost message has arrived, and does not repeat it.
#[test]
fn after_a_forged_acknowledgement_a_conversation_begins_anew() {
    let mut net = strangers();
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(1_000), |net| confirmed(net, 1) == 1);
    net.dead = vec![(1, 2)];
    send(&mut net, 1, 2, "lost").unwrap();
    net.run_for(ms(5));
    let held = Ack { contiguous: 2, undelivered: 1, ..Ack::default() };
    let acks = Acks { stable: 0, newest: None, of: [held, Ack::default()].into_iter().collect() };
    let (section, _) = opening(&net);
    forge_in(&mut net, 2, 1, section, &[Frame::Acks(acks)]);
    net.dead.clear();
    net.run_until(ms(60_000), |net| unconfirmed(net, 1) == 1);
    send(&mut net, 1, 2, "again").unwrap();
    net.run_until(ms(1_000), |net| confirmed(net, 1) == 2);
    assert_eq!(heard(&net, 2), ["1", "again"]);
}

fn victims(node: u64) -> Addresses {
    (0..8).map(|n| SocketAddr::from(([10, 9, 9, 9], (node * 8 + n) as u16))).collect()
}

/// Returns the number of bytes that leave for the victims' addresses within a minute.
fn sent_to_victims(net: &mut EndpointNet) -> usize {
    net.log.clear();
    net.run_for(ms(60_000));
    let to_victims = net
        .log
        .iter()
        .filter(|(_, _, to, _)| [address(98), address(99)].contains(to) || to.ip() == victims(1)[0].ip());
    to_victims.map(|(.., bytes)| bytes.len() + 28).sum()
}

#[test]
fn an_unknown_node_causes_at_most_three_times_its_own_traffic() {
    let mut net = members(1);
    let card = PeerInfo {
        name: "x".parse().unwrap(),
        addresses: victims(1),
        version: 1,
        groups: 0,
        has: 0,
        token: 1,
        echo: 0,
        probe: true,
        closing: false,
    };
    let of = |node| PeerHint { incarnation: Incarnation(node), addresses: victims(node) };
    let hints = (1_000..1_010).map(|node| Frame::PeerHint(Box::new(of(node))));
    let frames: Vec<_> = std::iter::once(Frame::PeerInfo(Box::new(card))).chain(hints).collect();
    let came = forge(&mut net, 99, 1, None, &frames);
    let sent = sent_to_victims(&mut net);
    assert!(sent <= 3 * came, "a card: {came} bytes in, {sent} out");

    let member = Member { id: id(98), name: "y".parse().unwrap(), addresses: victims(2), proof: None };
    let came = forge(&mut net, 98, 1, None, &[Frame::Join(Box::new(JoinRequest { member }))]);
    let sent = sent_to_victims(&mut net);
    assert!(sent <= 3 * came, "a request to join: {came} bytes in, {sent} out");
}
