//! Tests of a client that stands by while another node of its user is signed in.

use super::*;

/// Returns a world in which Ann's first client stands by.
fn standing_by() -> ClientWorld {
    let mut world = ClientWorld::with(&["ann", "bob"]);
    let mut second = client("ann", 1, &[tracker(1)], world.now);
    second.config.incarnation = Incarnation(11);
    world.clients.push(second);
    world.pass(BACK_OFF_MAX);
    assert!(world.events(0).contains(&TrackerClientEvent::StandingBy));
    world
}

fn find_bob() -> TrackerQuestion {
    TrackerQuestion::Find { user: "bob".parse().unwrap() }
}

fn answers(world: &mut ClientWorld) -> Vec<Result<Reply, QuestionFailure>> {
    let result =
        |event| if let TrackerClientEvent::Answer { result, .. } = event { Some(result) } else { None };
    world.events(0).into_iter().filter_map(result).collect()
}

#[test]
fn a_question_about_letters_overtakes_those_that_need_the_sign_in() {
    let mut world = standing_by();
    for question in [TrackerQuestion::Groups, find_bob()] {
        world.clients[0].ask(world.now, question);
    }
    world.pass(Duration::ZERO);
    assert!(matches!(answers(&mut world)[..], [Ok(Reply::Found(_))]));
    world.pass(ANSWERED_WITHIN);
    assert_eq!(answers(&mut world), [Err(QuestionFailure::Unavailable)]);
}

#[test]
fn a_tracker_that_takes_no_letters_from_it_is_unavailable_and_still_relays() {
    let mut world = standing_by();
    let request = world.clients[0].ask(world.now, find_bob());
    world.clients[0].actions.clear();
    world.clients[0].handle_answer(world.now, request, Err(TrackerRefusal::NotSignedIn));
    assert_eq!(answers(&mut world), [Err(QuestionFailure::Unavailable)]);

    let attempts = world.attempts;
    world.pass(MINUTE);
    assert_eq!((world.clients[0].can_post(), world.clients[0].can_relay()), (false, true));
    assert_eq!(world.attempts, attempts);
}
