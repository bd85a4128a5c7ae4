//! The UDP socket.

use std::net::SocketAddr;

use decury::io::{Driver, limits};
use decury::machine::Transmit;

use crate::support::{Post, check_segmented_transmits, datagram, turns_until, udp_driver};

#[test]
fn a_datagram_arrives_with_its_senders_address() {
    let (mut alice, alice_at) = udp_driver();
    let (mut bob, bob_at) = udp_driver();
    let mut to_bob = Post::sending([datagram(bob_at, b"hello")]);
    alice.transmit(&mut to_bob);

    let mut at_bob = Post::default();
    turns_until(&mut bob, |bob| {
        bob.receive(&mut at_bob);
        !at_bob.received.is_empty()
    });
    assert_eq!(at_bob.received, [(alice_at, b"hello".to_vec())]);
}

#[test]
#[cfg(target_os = "linux")]
fn answers_leave_from_the_address_that_was_asked() {
    for everywhere in ["0.0.0.0:0", "[::]:0"] {
        let mut alice = Driver::new().unwrap();
        let port = alice.bind_udp(everywhere.parse().unwrap()).unwrap().port();
        let (mut bob, bob_at) = udp_driver();
        for (host, segment) in [(2, None), (3, Some(2)), (1, None)] {
            let asked = SocketAddr::from(([127, 0, 0, host], port));
            bob.transmit(&mut Post::sending([datagram(asked, b"?")]));
            let mut at_alice = Post::sending([Transmit { to: bob_at, bytes: b"here".to_vec(), segment }]);
            turns_until(&mut alice, |alice| {
                alice.receive(&mut at_alice);
                !at_alice.received.is_empty()
            });
            alice.transmit(&mut at_alice);
            let mut at_bob = Post::default();
            turns_until(&mut bob, |bob| {
                bob.receive(&mut at_bob);
                at_bob.received.iter().map(|(_, bytes)| bytes.len()).sum::<usize>() == 4
            });
            assert!(at_bob.received.iter().all(|(from, _)| *from == asked), "{:?}", at_bob.received);
        }
    }
}

#[test]
fn a_segmented_transmit_arrives_as_its_datagrams_however_many_they_are() {
    check_segmented_transmits();
}

#[test]
fn only_datagrams_that_cannot_be_sent_are_lost() {
    let (mut alice, _) = udp_driver();
    let (mut bob, bob_at) = udp_driver();
    let nobody = udp_driver().1;
    let impossible = [
        datagram("127.0.0.1:0".parse().unwrap(), b"no port"),
        datagram("[::1]:9".parse().unwrap(), b"other family"),
        datagram("255.255.255.255:9".parse().unwrap(), b"broadcast"),
        Transmit { to: bob_at, bytes: vec![7; 70_000], segment: None },
    ];
    let mut post = Post::sending(impossible);
    post.outgoing.push_back(datagram(nobody, b"refused by its port"));
    post.outgoing.push_back(Transmit { to: bob_at, bytes: Vec::new(), segment: None });
    post.outgoing.push_back(Transmit { to: bob_at, bytes: b"onetwo".to_vec(), segment: Some(3) });
    alice.transmit(&mut post);

    let mut at_bob = Post::default();
    turns_until(&mut bob, |bob| {
        bob.receive(&mut at_bob);
        at_bob.received.len() == 2
    });
    assert_eq!(alice.udp_stats().datagrams_lost, 4);
    assert_eq!(alice.udp_stats().sends, 2, "offload still works");
}

#[test]
fn a_burst_is_read_in_bounded_portions_and_to_the_end() {
    let (mut alice, _) = udp_driver();
    let (mut bob, bob_at) = udp_driver();
    // The datagrams have many sizes, so that the kernel cannot join them.
    let burst = 4 * limits::UDP_BUFFERS_PER_TURN;
    for i in 0..burst {
        alice.transmit(&mut Post::sending([datagram(bob_at, &vec![0; 1 + i % 1_000])]));
    }
    let mut at_bob = Post::default();
    let mut largest = 0;
    turns_until(&mut bob, |bob| {
        let before = at_bob.received.len();
        bob.receive(&mut at_bob);
        largest = largest.max(at_bob.received.len() - before);
        at_bob.received.len() == burst
    });
    assert!(largest < burst, "one turn must not read all");
}

#[test]
fn a_port_in_use_is_an_error() {
    let (_alice, at) = udp_driver();
    let error = Driver::new().unwrap().bind_udp(at).unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::AddrInUse);
}
