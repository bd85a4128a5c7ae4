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

#[test]
fn an_invitation_names_the_tracker_with_its_key_and_token_while_that_is_out_of_reach() {
    let token = "sesame".parse().unwrap();
    let mut world = SessionWorld::deserted();
    (world.is_sealed, world.has_accounts) = (true, true);
    world.start_tracker();
    let ann = world.add("ann", true);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    world.join(ann, "!j lobby");
    let before = invite(&mut world, ann);
    world.stop_tracker();
    world.wait(ann, |event| is_notice(event, "tracker_lost"));
    assert_eq!(invite(&mut world, ann), before);
    world.nodes[ann].session.core.tracker.introduce_token(tracker_address(), token);
    let invitation = invite(&mut world, ann);
    assert_eq!(invitation.closed_tracker(), Some((tracker_address(), token)));

    world.trackers.clear();
    world.tracker_choice = TrackerChoice::Open;
    let bob = world.add("bob", true);
    accept(&mut world, bob, &invitation);
    world.start_tracker();
    world.wait(bob, |event| is_notice(event, "tracker_back"));
}
