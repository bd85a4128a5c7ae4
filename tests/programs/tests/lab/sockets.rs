//! The tests of the library's sockets that need IPv6, or a network device of their own.

use std::env;
use std::net::{IpAddr, SocketAddr};
use std::process::Command;

use decury::Transmit;
use decury::io::Driver;
use support::{Post, check_segmented_transmits, datagram, turns_until, udp_driver};

use crate::hosts::TestLab;
use crate::needs::Test;

#[path = "../../../../common/tests/io/support.rs"]
mod support;

pub(crate) const AT_A_HOST: &[Test] =
    &[("datagrams_larger_than_the_links_mtu_arrive_all_the_same", small_mtu)];
pub(crate) const WITH_IPV6: &[Test] = &[
    ("one_socket_talks_to_both_families_and_shows_each_as_it_is", both_families),
    ("an_invalid_datagram_does_not_end_offload", invalid_datagrams),
];

const ARGUMENT: &str = "--segmented-transmits";

fn small_mtu() {
    let lab = TestLab::new(1);
    lab.ip("ann", "link set lo up mtu 1000");
    let mut command = Command::new(env::current_exe().unwrap());
    command.arg(ARGUMENT);
    assert_eq!(lab.run("ann", command).ended().0, Some(0));
}

/// Runs the part of [`small_mtu`] at the host, if this process was started for that.
pub(crate) fn run_if_asked() {
    if env::args().nth(1).as_deref() == Some(ARGUMENT) {
        check_segmented_transmits();
        std::process::exit(0);
    }
}

/// Returns a driver with a socket for both IP families, and its port.
fn dual_driver() -> (Driver, u16) {
    let mut driver = Driver::new().unwrap();
    let at = driver.bind_udp("[::]:0".parse().unwrap()).unwrap();
    assert!(at.is_ipv6() && at.ip().is_unspecified());
    (driver, at.port())
}

fn both_families() {
    let (mut bob, port) = dual_driver();
    for host in ["127.0.0.1", "::1"] {
        let host: IpAddr = host.parse().unwrap();
        let mut alice = Driver::new().unwrap();
        let alice_at = alice.bind_udp(SocketAddr::new(host, 0)).unwrap();
        let several = Transmit { to: (host, port).into(), bytes: b"onetwo".to_vec(), segment: Some(3) };
        alice.transmit(&mut Post::sending([several]));
        let mut at_bob = Post::default();
        turns_until(&mut bob, |bob| {
            bob.receive(&mut at_bob);
            at_bob.received.len() == 2
        });
        assert_eq!(at_bob.received[0], (alice_at, b"one".to_vec()));

        bob.transmit(&mut Post::sending([datagram(alice_at, b"back")]));
        let mut at_alice = Post::default();
        turns_until(&mut alice, |alice| {
            alice.receive(&mut at_alice);
            !at_alice.received.is_empty()
        });
        assert_eq!(at_alice.received, [((host, port).into(), b"back".to_vec())]);
    }
}

fn invalid_datagrams() {
    let (mut alice, _) = dual_driver();
    let mut only_v6 = Driver::new().unwrap();
    only_v6.bind_udp("[::1]:0".parse().unwrap()).unwrap();
    let (mut bob, bob_at) = udp_driver();
    let invalid =
        ["[fe80::1]:9", "[ff02::1]:9", "0.0.0.0:9"].map(|to| datagram(to.parse().unwrap(), b"lost"));
    let mut post = Post::sending(invalid);
    post.outgoing.push_back(Transmit { to: bob_at, bytes: b"onetwo".to_vec(), segment: Some(3) });
    alice.transmit(&mut post);
    only_v6.transmit(&mut Post::sending([datagram(bob_at, b"other family")]));
    let mut at_bob = Post::default();
    turns_until(&mut bob, |bob| {
        bob.receive(&mut at_bob);
        at_bob.received.len() == 2
    });
    assert_eq!((alice.udp_stats().datagrams_lost, alice.udp_stats().sends), (3, 1));
    assert_eq!(only_v6.udp_stats().datagrams_lost, 1);
}
