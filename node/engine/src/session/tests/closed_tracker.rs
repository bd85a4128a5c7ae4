//! Tests of the tokens that invitations carry.

use decury_tracker::protocol::frame_stream::StreamProtection;
use decury_tracker::server::{Server, ServerConfig};

use super::invitation::{accept, invite};
use super::world::{SessionWorld, tracker_address};
use super::*;
use crate::session::TrackerChoice;

#[test]
fn an_invitation_passes_the_token_on_only_if_the_tracker_needs_it() {
    let token = "sesame".parse().unwrap();
    for needed in [None, Some(token)] {
        let mut world = SessionWorld::deserted();
        let config = ServerConfig { token: needed, ..Default::default() };
        world.tracker = Some(Server::new(config, StreamProtection::Plain));
        let ann = world.add("ann", true);
        world.nodes[ann].session.core.tracker.introduce_token(tracker_address(), token);
        world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
        world.join(ann, "!j lobby");
        let invitation = invite(&mut world, ann);
        assert_eq!(invitation.tracker_token, needed);

        let trackers = std::mem::take(&mut world.trackers);
        let bob = world.add("bob", true);
        world.nodes[bob].session.core.config.tracker_choice = TrackerChoice::Open;
        accept(&mut world, bob, &invitation);
        world.pass(SECOND);
        assert_eq!(invite(&mut world, bob).closed_tracker(), invitation.closed_tracker());
        world.trackers = trackers;
        world.kill(bob);
        world.restart_in_place(bob);
        world.pass(SECOND);
        assert!(world.nodes[bob].session.core.is_signed_in());
    }
}
