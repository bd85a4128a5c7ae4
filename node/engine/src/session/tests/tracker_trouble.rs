//! Tests that a tracker which is down, closed or far away leaves a user no worse off than having none.

use decury_model::{Chat, in_private};
use decury_tracker::protocol::frame_stream::StreamProtection;
use decury_tracker::server::{Server, ServerConfig};

use super::account::with_accounts;
use super::invitation::{accept, first_view, invite};
use super::world::{SessionWorld, group};
use super::*;
use crate::session::TrackerChoice;

fn is_joined(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Joined { .. })
}

/// Adds the node of a person at a terminal.
fn person(world: &mut SessionWorld, name: &str) -> usize {
    let node = world.add(name, false);
    world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    node
}

/// Returns the standing notices of a screen that opens now.
fn standing(world: &mut SessionWorld, node: usize) -> Vec<String> {
    super::timeline::open(world, node, "#lobby").notices.into_iter().map(|notice| notice.text).collect()
}

#[test]
fn a_notice_stands_until_a_tracker_that_is_set_has_signed_the_user_in() {
    let mut world = SessionWorld::deserted();
    world.tracker_choice = TrackerChoice::Remembered;
    let ann = person(&mut world, "ann");
    world.pass(60 * SECOND);
    assert!(
        matches!(&standing(&mut world, ann)[..], [it] if it.starts_with("no tracker answers at 10.0.0.1:7400"))
    );
    assert_eq!(world.nodes[ann].events.iter().filter(|it| is_notice(it, "no_tracker")).count(), 1);

    let config = ServerConfig { token: "sesame".parse().ok(), ..Default::default() };
    world.tracker = Some(Server::new(config, StreamProtection::Plain));
    world.pass(60 * SECOND);
    assert!(
        matches!(&standing(&mut world, ann)[..], [it] if it.contains("not signed in") && it.contains("token"))
    );

    world.stop_tracker();
    let bob = person(&mut world, "bob");
    assert_eq!(standing(&mut world, bob).len(), 1);
    world.start_tracker();
    world.wait(bob, |event| is_notice(event, "tracker_back"));
    assert_eq!(standing(&mut world, bob), [""; 0]);

    world.trackers.clear();
    let cid = person(&mut world, "cid");
    assert_eq!(standing(&mut world, cid), [""; 0]);
}

#[test]
fn a_stored_group_is_entered_without_tracker_or_peer_and_its_lines_arrive_later() {
    let mut world = with_accounts(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    quit(&mut world, 0);
    world.barred.insert(0);
    world.blocked.insert((0, 1));
    world.restart_in_place(0);
    world.wait(0, is_joined);
    world.answer(0, "from the train");
    quit(&mut world, 0);
    world.restart(0);
    world.pass(10 * SECOND);
    assert_eq!(world.nodes[1].texts(), ["from the train"]);
}

#[test]
fn a_remembered_tracker_with_a_new_token_gets_a_warning_and_groups_go_on() {
    let mut world = with_accounts(&["ann"]);
    world.join(0, "!j lobby");
    quit(&mut world, 0);
    world.stop_tracker();
    let config = ServerConfig { token: "sesame".parse().ok(), ..Default::default() };
    world.tracker = Some(Server::new(config, StreamProtection::Plain));
    world.tracker_choice = TrackerChoice::Remembered;
    world.restart_in_place(0);
    world.wait(0, is_joined);
    world.join(0, "!j attic");
    world.pass(60 * SECOND);
    assert_eq!(Vec::from_iter(world.nodes[0].events.iter().filter_map(code)), [ErrorCode::TokenNeeded]);
    assert_eq!(world.nodes[0].session.ended(), None);
}

#[test]
fn what_a_person_types_while_no_tracker_answers_survives_the_end_and_is_sent_once() {
    for is_killed in [false, true] {
        let mut world = with_accounts(&["ann"]);
        world.join(0, "!j lobby");
        world.barred.insert(1);
        let bob = person(&mut world, "bob");
        for line in ["!j lobby", "one", "two", "!p ann psst"] {
            world.type_line(bob, line);
        }
        world.wait(bob, |event| is_notice(event, "message_waits"));
        if !is_killed {
            quit(&mut world, bob);
        }
        world.barred.clear();
        for _ in 0..2 {
            world.kill(bob);
            world.restart_in_place(bob);
            world.pass(20 * SECOND);
        }
        assert_eq!(world.nodes[0].texts(), ["one", "two"]);
        let private = world.nodes[0].events.iter().filter(|it| matches!(it, in_private!()));
        assert_eq!(private.count(), 1);
        assert_eq!(world.nodes[bob].restored().unsent, []);
    }
}

#[test]
fn a_private_message_survives_the_end_while_its_receiver_is_looked_for() {
    for is_killed in [false, true] {
        let mut world = with_accounts(&["ann"]);
        let bob = person(&mut world, "bob");
        world.blocked.insert((0, bob));
        world.type_line(bob, "!p ann psst");
        world.pass(SECOND / 10);
        assert_eq!(world.nodes[bob].restored().outbox, []);
        if !is_killed {
            quit(&mut world, bob);
        }
        world.blocked.clear();
        for _ in 0..2 {
            world.kill(bob);
            world.restart_in_place(bob);
            world.pass(20 * SECOND);
        }
        let private = world.nodes[0].events.iter().filter(|it| matches!(it, in_private!()));
        assert_eq!(private.count(), 1);
        assert_eq!(world.nodes[bob].restored().unsent, []);
    }
}

#[test]
fn a_kept_line_for_a_secret_group_never_reaches_an_open_one() {
    let mut world = with_accounts(&["eve"]);
    world.join(0, "!j lobby");
    world.barred.insert(1);
    let ann = person(&mut world, "ann");
    world.submit(ann, Command::CreateSecret { group: group("lobby"), order: None });
    world.type_line(ann, "psst");
    quit(&mut world, ann);
    let ann = world.restart(ann);
    world.pass(10 * SECOND);
    assert_eq!(world.nodes[ann].texts(), ["psst"]);
    assert_eq!(world.nodes[0].texts(), [""; 0]);
}

#[test]
fn a_kept_message_to_a_mistyped_name_is_given_up_when_the_tracker_is_back() {
    let mut world = with_accounts(&[]);
    world.barred.insert(0);
    person(&mut world, "ann");
    assert!(matches!(world.answer(0, "!p bbo psst"), SessionEvent::PrivateSent { .. }));
    world.pass(20 * SECOND);
    world.barred.clear();
    world.wait(0, |event| code(event) == Some(ErrorCode::NoSuchUser));
    assert_eq!(world.nodes[0].restored().outbox, []);
}

#[test]
fn a_message_that_the_tracker_stores_is_not_said_to_wait_here() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob psst");
    world.wait(0, is_stored);
    assert!(!world.nodes[0].events.iter().any(|event| is_notice(event, "message_waits")));
}

#[test]
fn a_joiner_waits_for_distant_members_that_a_tracker_or_an_invitation_names() {
    for is_invited in [false, true] {
        let mut world = SessionWorld::with(&["ann", "bob"]);
        world.join(0, "!j ops");
        // Without handshakes, first contact takes fewer round trips.
        world.delay = Duration::from_millis(600);
        let invitation = invite(&mut world, 0);
        let joined = if is_invited {
            world.stop_tracker();
            accept(&mut world, 1, &invitation)
        } else {
            world.answer(1, "!j ops")
        };
        assert_eq!(first_view(&joined).1, 2);
    }
}

#[test]
fn a_tracker_that_was_full_for_a_moment_at_the_start_leaves_no_standing_notice() {
    let mut world = SessionWorld::with(&[]);
    let ann = world.add("ann", true);
    let full = decury_model::Notice::TrackerFull { tracker: super::tracker_address() };
    world.nodes[ann].session.core.notice(None, full);
    world.wait(ann, |event| is_notice(event, "tracker_back"));
    assert_eq!(super::timeline::open(&mut world, ann, "#lobby").notices, []);
}

#[test]
fn a_refusal_after_a_sign_in_stands_with_its_cause() {
    let mut world = with_accounts(&["ann"]);
    world.join(0, "!j lobby");
    for _ in 0..2 {
        world.stop_tracker();
        world.pass(30 * SECOND);
        assert!(matches!(&standing(&mut world, 0)[..], [it] if it.contains("still trying")));
        let config = ServerConfig { token: "sesame".parse().ok(), ..Default::default() };
        world.tracker = Some(Server::new(config, StreamProtection::Plain));
        world.pass(60 * SECOND);
        let notices = standing(&mut world, 0);
        assert!(matches!(&notices[..], [it] if it.contains("token")), "{notices:?}");
        let scene = super::timeline::open(&mut world, 0, "#lobby");
        assert_eq!(scene.obstacle(Chat::Group(group("lobby"))).as_ref(), notices.first());
        world.stop_tracker();
        world.start_tracker();
        world.pass(120 * SECOND);
        assert_eq!(standing(&mut world, 0), [""; 0]);
    }
}
