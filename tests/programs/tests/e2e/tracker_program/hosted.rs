//! Tests a tracker on a thread of another program.

use decury_tracker::host::{Hosted, StartError, TrackerOptions};
use decury_tracker::protocol::messages::{Closing, TrackerFrame};

use crate::harness::own_address;
use crate::tracker_program::alone::ran_alone;
use crate::tracker_program::support::Client;

#[test]
fn a_hosted_tracker_serves_until_it_is_dropped_and_frees_its_port() {
    // A program that another test is starting has copies of this process's sockets for a moment.
    if ran_alone(
        "tracker_program::hosted::a_hosted_tracker_serves_until_it_is_dropped_and_frees_its_port",
        "true",
    ) {
        return;
    }
    let any = TrackerOptions::at(own_address().parse().unwrap());
    let hosted = Hosted::start(any).unwrap();
    assert_eq!(hosted.reachable_at(), [hosted.address()]);
    let mut ann = Client::signed_in(hosted.address(), "ann", 1);
    assert_eq!(ann.users(), ["ann"]);
    let same = TrackerOptions::at(hosted.address());
    assert!(matches!(Hosted::start(same.clone()), Err(StartError::InUse(_))));
    drop(hosted);
    assert_eq!(ann.told(), Some(TrackerFrame::Closing(Closing::Ending)));
    Hosted::start(same).unwrap();
}
