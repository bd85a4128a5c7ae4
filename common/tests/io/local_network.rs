//! Announcements by IP multicast on the loopback interface.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use decury::io::LocalNetwork;
use mio::{Events, Poll, Token};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs multicast on loopback")]
fn an_announcement_reaches_all_listeners_on_this_machine() {
    let mut poll = Poll::new().unwrap();
    let here = IpAddr::V4(Ipv4Addr::LOCALHOST);
    let open = |token| LocalNetwork::open(here, poll.registry(), Token(token));
    let mut alice = open(1).unwrap();
    let mut bob = open(2).unwrap();
    let failure = alice.send(b"anybody there?");
    assert!(failure.is_none(), "{failure:?}");
    let mut events = Events::with_capacity(8);
    for _ in 0..100 {
        poll.poll(&mut events, Some(Duration::from_millis(100))).unwrap();
        let mut heard = false;
        // Other programs may send announcements meanwhile.
        bob.receive(true, |from, bytes| heard |= from.ip() == here && bytes == b"anybody there?");
        if heard {
            return;
        }
    }
    panic!("nothing was heard within ten seconds");
}
