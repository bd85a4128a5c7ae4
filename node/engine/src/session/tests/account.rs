//! Tests of accounts at the tracker, as users notice them.

use decury::base::id::UserName;
use decury_model::{Command, ErrorCode, SessionEvent, UserSummary};
use decury_tracker::limits::TrackerLimits;
use decury_tracker::protocol::frame_stream::StreamProtection;
use decury_tracker::server::{Server, ServerConfig};

use super::world::{SessionWorld, group};
use super::{SECOND, answered, code, is_notice};
use crate::session::Ending;

/// Creates a tracker and a node for each name, whose users have accounts.
pub(super) fn with_accounts(names: &[&str]) -> SessionWorld {
    let mut world = SessionWorld::with(&[]);
    world.has_accounts = true;
    for name in names {
        let node = world.add(name, true);
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    }
    world
}

/// Creates a tracker with these limits. New nodes request accounts.
fn with_limits(limits: TrackerLimits) -> SessionWorld {
    let mut world = with_accounts(&[]);
    world.tracker = Some(Server::new(ServerConfig { limits, ..Default::default() }, StreamProtection::Plain));
    world
}

fn users(world: &mut SessionWorld, node: usize, after: Option<&str>) -> (Vec<UserSummary>, Option<UserName>) {
    let after = after.map(|name| name.parse().unwrap());
    world.submit(node, Command::Users { pattern: None, after });
    world.wait(node, |event| matches!(event, SessionEvent::Users { .. }));
    match world.nodes[node].events.last() {
        Some(SessionEvent::Users { users, more_after, .. }) => (users.clone(), *more_after),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_list_of_users_shows_since_when_each_is_away_and_continues_where_it_ended() {
    let mut world = with_accounts(&["ann", "bob"]);
    world.pass(3 * SECOND);
    world.submit(1, Command::Quit);
    world.wait(1, |event| matches!(event, SessionEvent::Bye { .. }));
    let (listed, None) = users(&mut world, 0, None) else { panic!() };
    let [ann, bob] = listed[..] else { panic!("{listed:?}") };
    assert!(ann.is_online && ann.seen_us.is_none() && !bob.is_online);
    assert!(bob.seen_us.is_some_and(|at| at >= 3_000_000), "{bob:?}");
    for n in 0..210 {
        let node = world.add(&format!("user{n:03}"), true);
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    }
    let (listed, Some(last)) = users(&mut world, 0, None) else { panic!() };
    assert_eq!((listed.len(), last.as_str()), (200, "user197"));
    let (rest, None) = users(&mut world, 0, Some("user197")) else { panic!() };
    assert_eq!((rest.len(), rest[0].name.as_str()), (12, "user198"));
}

#[test]
fn an_account_is_deleted_by_its_owner_after_a_confirmation() {
    let mut world = with_accounts(&["ann"]);
    let delete =
        |name: &str, is_confirmed| Command::DeleteAccount { name: name.parse().unwrap(), is_confirmed };
    world.submit(0, delete("bob", true));
    world.wait(0, |event| code(event) == Some(ErrorCode::BadCommand));
    world.submit(0, delete("ann", false));
    world.wait(0, |event| is_notice(event, "confirm_deletion"));
    world.submit(0, delete("ann", true));
    world.wait(0, |event| is_notice(event, "account_deleted"));
    world.wait(0, |event| matches!(event, SessionEvent::Bye { .. }));
    assert_eq!(world.nodes[0].session.ended(), Some(&Ending::Asked));
    world.pass(10 * SECOND);
    let bob = world.add("bob", true);
    world.wait(bob, |event| matches!(event, SessionEvent::Ready { .. }));
    assert_eq!(users(&mut world, bob, None).0.len(), 1, "the node has not signed in again");
}

#[test]
fn a_guest_has_no_account_to_delete() {
    let mut world = SessionWorld::with(&["ann"]);
    world.submit(0, Command::DeleteAccount { name: "ann".parse().unwrap(), is_confirmed: true });
    world.wait(0, |event| code(event) == Some(ErrorCode::NoSuchUser));
    assert!(world.nodes[0].session.ended().is_none());
}

#[test]
fn keep_is_refused_without_an_account() {
    for (wants_account, why) in [(false, "guests have no account"), (true, "could not create your account")] {
        let mut world = with_limits(TrackerLimits { network_accounts: 0, ..Default::default() });
        world.has_accounts = wants_account;
        let ann = world.add("ann", true);
        world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
        world.join(ann, "!j lobby");
        let line = world.submit(ann, Command::Keep { group: group("lobby"), is_on: true });
        let answer = world.wait(ann, |event| answered(event) == Some(line));
        assert_eq!(code(&answer), Some(ErrorCode::BadCommand));
        assert!(
            matches!(&answer, SessionEvent::Error { text, .. } if text.to_string().contains(why)),
            "{answer:?}"
        );
        world.pass(SECOND);
        assert!(!world.nodes[ann].events.iter().any(|event| is_notice(event, "keep_on")));
    }
}

#[test]
fn a_sign_in_beyond_the_limit_of_a_key_ends_the_session_and_names_that_cause() {
    let mut world = with_limits(TrackerLimits { user_names: 0, ..Default::default() });
    let ann = world.add("ann", true);
    world.wait(ann, |event| matches!(event, SessionEvent::Bye { .. }));
    let ending = world.nodes[ann].session.ended();
    assert!(matches!(ending, Some(Ending::Refused(why)) if why.contains("with your key")), "{ending:?}");
}

#[test]
fn a_second_deletion_does_not_replace_the_first() {
    let mut world = with_accounts(&["ann"]);
    let delete = || Command::DeleteAccount { name: "ann".parse().unwrap(), is_confirmed: true };
    let (first, second) = (world.submit(0, delete()), world.submit(0, delete()));
    assert_eq!(code(&world.wait(0, |event| answered(event) == Some(second))), Some(ErrorCode::Busy));
    assert!(is_notice(&world.wait(0, |event| answered(event) == Some(first)), "account_deleted"));
}
