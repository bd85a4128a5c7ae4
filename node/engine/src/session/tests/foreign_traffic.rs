//! Tests data that is not from Decury, or from another version of it.

use decury::machine::Machine as _;

use super::world::SessionWorld;
use super::*;

#[test]
fn another_version_is_named_with_the_side_that_must_update() {
    let from = "192.0.2.9:5353".parse().unwrap();
    let ours = decury::wire::VERSION;
    for (version, advice) in [(ours + 1, "update this program"), (ours - 1, "it must be updated")] {
        for is_announcement in [false, true] {
            let mut world = SessionWorld::with(&["ann"]);
            let (now, session) = (world.now, &mut world.nodes[0].session);
            match is_announcement {
                true => session.handle_announcement(now, from, &[&b"dcry"[..], &[version; 9]].concat()),
                false => session.handle_datagram(now, from, &mut [&[version][..], &[0; 20]].concat()),
            }
            let notice = world.wait(0, |event| is_notice(event, "stranger"));
            let SessionEvent::Notice { notice, .. } = notice else { panic!() };
            assert!(notice.to_string().contains(advice), "{notice}");
        }
    }
}

#[test]
fn unreadable_data_is_reported_once_a_minute_on_any_socket() {
    let mut world = SessionWorld::with(&["ann"]);
    let from = "192.0.2.9:5353".parse().unwrap();
    let reported = |world: &SessionWorld| {
        world.nodes[0].events.iter().filter(|event| is_notice(event, "stranger")).count()
    };
    for minutes in 1..=3 {
        for _ in 0..100 {
            let (now, session) = (world.now, &mut world.nodes[0].session);
            session.handle_datagram(now, from, &mut b"who is there?".to_vec());
            session.handle_announcement(now, from, b"who is there?");
            world.pass(SECOND / 4);
        }
        assert_eq!(reported(&world), minutes);
        world.pass(40 * SECOND);
    }
    world.nodes[0].session.handle_announcement(world.now, from, b"who is there?");
    world.wait(0, |event| is_notice(event, "stranger"));
}
