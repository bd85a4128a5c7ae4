//! The tracker drops a node that is silent.

use std::time::{Duration, Instant};

use decury_tracker::protocol::messages::{Closing, TrackerFrame};

use crate::tracker_program::{Client, PATIENCE, TrackerProgram};

#[test]
fn a_silent_node_is_dropped_with_its_lease_and_a_heard_one_stays() {
    let tracker = TrackerProgram::start(&["--heartbeat", "100ms", "--lease", "4s"]);
    let mut ann = Client::signed_in(tracker.address, "ann", 1);
    let mut bob = Client::signed_in(tracker.address, "bob", 2);
    let deadline = Instant::now() + PATIENCE;
    while ann.users() == ["ann", "bob"] {
        assert!(Instant::now() < deadline, "bob stays for ever");
        std::thread::sleep(Duration::from_millis(100));
    }
    assert_eq!(ann.users(), ["ann"]);
    assert_eq!(bob.told(), Some(TrackerFrame::Closing(Closing::Silent)));
    assert_eq!(bob.told(), None);
}
