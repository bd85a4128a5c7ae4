//! Tests of host name lookups and changing addresses.

use std::net::SocketAddr;

use decury_model::{HostName, Notice, SessionEvent};

use super::world::{SessionWorld, address, tracker_address};
use super::{SECOND, answered, is_notice};

const NAME: &str = "tracker.example:7400";

/// Returns the names that the session wants to resolve.
fn wanted(world: &mut SessionWorld, node: usize) -> Vec<String> {
    std::iter::from_fn(|| world.nodes[node].session.poll_lookup()).collect()
}

fn found(world: &mut SessionWorld, node: usize, found: Result<Vec<SocketAddr>, &str>) {
    let (now, session) = (world.now, &mut world.nodes[node].session);
    session.handle_lookup(now, NAME, found.map_err(str::to_owned));
}

#[test]
fn a_trackers_name_is_resolved_again_while_no_tracker_answers() {
    let mut world = SessionWorld::deserted();
    world.trackers = vec![HostName::Name(NAME.to_owned())];
    let ann = world.add("ann", true);
    world.pass(SECOND);
    assert_eq!(wanted(&mut world, ann), [NAME]);
    for _ in 0..3 {
        found(&mut world, ann, Err("no such host"));
        world.pass(5 * SECOND);
        assert_eq!(wanted(&mut world, ann), [NAME], "it is tried again");
    }
    let reported = world.nodes[ann].events.iter().filter(|event| is_notice(event, "not_found")).count();
    assert_eq!(reported, 1);
    world.start_tracker();
    found(&mut world, ann, Ok(vec!["192.0.2.99:7400".parse().unwrap(), tracker_address()]));
    world.wait(ann, |event| is_notice(event, "tracker_back"));
    world.pass(20 * SECOND);
    assert_eq!(wanted(&mut world, ann), [""; 0], "it is signed in");
    world.stop_tracker();
    world.pass(6 * SECOND);
    assert_eq!(wanted(&mut world, ann), [NAME]);
}

#[test]
fn a_peers_name_is_looked_up_and_the_peer_met() {
    let mut world = SessionWorld::deserted();
    world.trackers.clear();
    let [ann, bob] = ["ann", "bob"].map(|name| world.add(name, true));
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    let line = world.type_line(ann, &format!("!peer {NAME}"));
    world.wait(ann, |event| is_notice(event, "peer_tried") && answered(event) == Some(line));
    world.pass(SECOND);
    assert_eq!(wanted(&mut world, ann), [NAME]);
    found(&mut world, ann, Ok(vec![address(bob)]));
    world.wait(ann, |event| is_notice(event, "peer_met"));
}

#[test]
fn a_new_address_is_reported_to_the_user_and_the_tracker() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    let (now, elsewhere) = (world.now, SocketAddr::from(([192, 0, 2, 77], 7401)));
    world.nodes[0].session.handle_addresses(now, [elsewhere].into_iter().collect(), None);
    let changed = Notice::AddressChanged { address: elsewhere };
    world.wait(0, |event| *event == SessionEvent::Notice { re: None, notice: changed.clone() });
    world.pass(SECOND);
    assert_eq!(world.tracked("ann")[0], elsewhere);
}
