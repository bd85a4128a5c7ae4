//! Programs that cannot talk say which side must update.

use std::io::Write as _;
use std::net::{TcpListener, TcpStream};

use decury_tracker::protocol::stream::VERSION;

use crate::harness::TestWorld;

const ADVICE: [(u8, &str); 2] = [(VERSION - 1, "it must be updated"), (VERSION + 1, "update this program")];

#[test]
fn a_tracker_names_the_side_to_update() {
    for (version, advice) in ADVICE {
        let world = TestWorld::new();
        let tracker = world.tracker();
        let mut client = TcpStream::connect(&tracker.address).unwrap();
        client.write_all(&[version]).unwrap();
        tracker
            .process
            .until(advice, |said| said.errors.iter().any(|line| line.contains(advice)).then_some(()));
    }
}

#[test]
fn a_node_names_the_side_to_update() {
    for (version, advice) in ADVICE {
        let (world, listener) = (TestWorld::new(), TcpListener::bind("127.0.0.1:0").unwrap());
        let node =
            world.start("ann", &["--ui", "json", "--tracker", &listener.local_addr().unwrap().to_string()]);
        let (mut tracker, _) = listener.accept().unwrap();
        tracker.write_all(&[version]).unwrap();
        let notice = node.notice("stranger");
        assert!(notice["text"].as_str().unwrap().contains(advice), "{notice}");
    }
}
