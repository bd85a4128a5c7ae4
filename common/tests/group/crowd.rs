//! A crowd of nodes at one address does not keep others out.

use std::net::SocketAddr;

use decury::base::limits::SESSIONS_MAX;
use decury::{Config, Endpoint, Machine, Order, PeerLimits, UserSecret};

use crate::net::{EndpointNet, address, ms};

/// Connects one more node of a user to node 1, from an address that all of the crowd share.
fn intrude(net: &mut EndpointNet, user: u8, node: u8) {
    let (now, at) = (net.now, SocketAddr::from(([10, 9, 9, 9], 1_000 + u16::from(node))));
    let name = format!("eve{node}").parse().unwrap();
    let mut eve =
        Endpoint::new(Config::for_user(&UserSecret::from_bytes(&[user; 32]), name, [node; 32]), now);
    eve.add_peer(now, address(1));
    let pass = |sender: &mut Endpoint, from, receiver: &mut Endpoint, to| {
        for transmit in std::iter::from_fn(|| sender.poll_transmit(now)).filter(|transmit| transmit.to == to)
        {
            transmit.datagrams().for_each(|bytes| receiver.handle_datagram(now, from, &mut bytes.to_vec()));
        }
    };
    for _round_trip in 0..5 {
        pass(&mut eve, at, net.node(1), address(1));
        pass(net.node(1), address(1), &mut eve, at);
    }
}

#[test]
fn a_newcomer_finds_a_group_whose_member_is_crowded_by_one_user_or_by_many() {
    let limits = PeerLimits::default();
    for (users, share) in [(1, limits.user_nodes), (u8::MAX, limits.network_nodes)] {
        let mut net = EndpointNet { is_sealed: true, ..EndpointNet::new() };
        net.start(1, &[]);
        let (now, hall) = (net.now, "hall".parse().unwrap());
        net.node(1).join(now, hall, Order::Causal).unwrap();
        for node in 0..SESSIONS_MAX as u8 {
            intrude(&mut net, node % users, node);
            net.run_for(ms(10));
        }
        assert_eq!(net.node(1).users_in_reach().len(), 1 + share as usize, "itself and one share");
        let config = Config::new("user2".parse().unwrap(), [2; 32]);
        let mut newcomer = Endpoint::new(config, net.now);
        newcomer.add_peer(net.now, address(1));
        newcomer.join(net.now, hall, Order::Causal).unwrap();
        net.nodes.insert(address(2), newcomer);
        net.events.insert(address(2), Vec::new());
        net.run_until(ms(1_000), |net| {
            net.nodes[&address(2)].view(hall).is_some_and(|view| view.members.len() == 2)
        });
    }
}
