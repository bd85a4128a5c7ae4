//! A machine to drive, and helpers that run the event loop.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant as StdInstant};

use decury::base::time::Instant;
use decury::io::Driver;
use decury::machine::{Machine, Transmit, Wakeup};

pub(crate) const PATIENCE: Duration = Duration::from_secs(20);

/// A datagram machine that stores what it receives and sends what it is given.
#[derive(Default)]
pub(crate) struct Post {
    pub(crate) received: Vec<(SocketAddr, Vec<u8>)>,
    pub(crate) outgoing: VecDeque<Transmit>,
    pub(crate) wakeup: Option<Wakeup>,
    pub(crate) timeouts: u32,
}

impl Post {
    pub(crate) fn sending(transmits: impl IntoIterator<Item = Transmit>) -> Post {
        Post { outgoing: transmits.into_iter().collect(), ..Post::default() }
    }
}

impl Machine for Post {
    fn handle_datagram(&mut self, _now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        self.received.push((from, bytes.to_vec()));
    }

    fn handle_timeout(&mut self, _now: Instant) {
        self.timeouts += 1;
    }

    fn poll_transmit(&mut self, _now: Instant) -> Option<Transmit> {
        self.outgoing.pop_front()
    }

    fn poll_timeout(&self) -> Option<Wakeup> {
        self.wakeup
    }
}

pub(crate) fn loopback() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

pub(crate) fn udp_driver() -> (Driver, SocketAddr) {
    let mut driver = Driver::new().unwrap();
    let at = driver.bind_udp(loopback()).unwrap();
    (driver, at)
}

pub(crate) fn datagram(to: SocketAddr, bytes: &[u8]) -> Transmit {
    Transmit { to, bytes: bytes.to_vec(), segment: None }
}

/// Runs turns of the loop until `done` returns true. The test fails if that takes too long.
pub(crate) fn turns_until(driver: &mut Driver, mut done: impl FnMut(&mut Driver) -> bool) {
    let began = StdInstant::now();
    while !done(driver) {
        assert!(began.elapsed() < PATIENCE, "it did not happen");
        let at = driver.clock().now() + Duration::from_millis(5);
        driver.wait(Some(Wakeup { at, reason: "test" })).unwrap();
    }
}

/// Checks that a transmit of several datagrams arrives as those.
pub(crate) fn check_segmented_transmits() {
    let (mut alice, _) = udp_driver();
    let (mut bob, bob_at) = udp_driver();
    for count in [2, 10, 64, 100] {
        let bytes: Vec<u8> = (0..count * 1_200 - 500).map(|i| (i / 1_200) as u8).collect();
        let transmit = Transmit { to: bob_at, bytes, segment: Some(1_200) };
        let expected: Vec<Vec<u8>> = transmit.datagrams().map(<[u8]>::to_vec).collect();
        alice.transmit(&mut Post::sending([transmit]));

        let mut at_bob = Post::default();
        turns_until(&mut bob, |bob| {
            bob.receive(&mut at_bob);
            at_bob.received.len() == count
        });
        let arrived: Vec<Vec<u8>> = at_bob.received.into_iter().map(|(_, bytes)| bytes).collect();
        assert_eq!(arrived, expected);
    }
    assert_eq!(alice.udp_stats().datagrams_lost, 0);
}
