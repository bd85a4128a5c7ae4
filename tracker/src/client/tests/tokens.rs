//! Tests of how a client shows its token.

use decury::identity::KeyPair;

use super::keys::sealed_world;
use super::*;
use crate::protocol::token::TrackerToken;

fn token(text: &str) -> TrackerToken {
    text.parse().unwrap()
}

/// Creates a tracker with this token, and a client with its own.
fn world(needed: Option<&str>, given: Option<&str>) -> ClientWorld {
    let mut world = sealed_world(2, KnownTrackers::default());
    let protection = StreamProtection::sealed(KeyPair::from_bytes([2; 32]), [2; 32]);
    let config = server::ServerConfig { token: needed.map(token), ..Default::default() };
    world.trackers.insert(tracker(1), Server::new(config, protection));
    world.clients[0] = world.clients[0].clone().with_tokens(given.map(token), BTreeMap::new());
    world
}

/// Lets the client shake hands with its tracker. Returns the number of frames that it sends after that.
fn frames_after_handshake(mut world: ClientWorld) -> usize {
    let now = world.now;
    world.clients[0].handle_stream_timeout(now);
    while let Some(action) = world.clients[0].poll_stream(now) {
        world.carry_from_client(0, action);
    }
    while let Some(action) = world.trackers.get_mut(&tracker(1)).unwrap().poll_stream(now) {
        world.carry_from_tracker(tracker(1), action);
    }
    let actions = std::iter::from_fn(|| world.clients[0].poll_stream(now));
    actions.filter(|action| matches!(action, StreamAction::Write { .. })).count() - 1
}

#[test]
fn a_client_with_a_token_signs_in_at_closed_and_open_trackers() {
    for needed in [Some("sesame"), None] {
        let mut world = world(needed, Some("sesame"));
        world.pass(MINUTE);
        assert!(matches!(world.events(0)[..], [TrackerClientEvent::SignedIn { .. }]));
        assert_eq!((world.clients[0].needed_token(), world.attempts), (needed.map(token), 1));
    }
}

#[test]
fn a_missing_or_wrong_token_is_reported_once() {
    for (given, refusal) in
        [(None, TrackerRefusal::TokenNeeded), (Some("barley"), TrackerRefusal::WrongToken)]
    {
        let mut world = world(Some("sesame"), given);
        world.pass(MINUTE);
        assert_eq!(world.events(0), [TrackerClientEvent::Refused(refusal)]);
    }
}

#[test]
fn no_proof_goes_to_a_tracker_with_another_key() {
    assert_eq!(frames_after_handshake(world(None, Some("sesame"))), 2);
    let mut mistrusted = world(None, Some("sesame"));
    mistrusted.clients[0].config.known_trackers = KnownTrackers::new(Some(TrackerKey([9; 32])), []);
    assert_eq!(frames_after_handshake(mistrusted), 0);
}

#[test]
fn an_introduced_token_is_for_one_address_and_replaces_none_that_works() {
    let mut world = world(Some("sesame"), None);
    for (at, needed) in [(2, None), (1, Some(token("sesame")))] {
        assert!(world.clients[0].introduce_token(tracker(at), token("sesame")));
        world.pass(MINUTE);
        assert_eq!(world.clients[0].needed_token(), needed);
    }
    assert!(!world.clients[0].introduce_token(tracker(1), token("barley")));
}
