//! Tests of how a client recognises a tracker.

use decury::identity::KeyPair;

use super::*;
use decury::gossip::HostName;

/// Creates a tracker with this key, and a client that encrypts its stream.
pub(super) fn sealed_world(tracker_key: u8, known_trackers: KnownTrackers) -> ClientWorld {
    let protection = |n: u8| StreamProtection::sealed(KeyPair::from_bytes([n; 32]), [n; 32]);
    let keys = NodeKeys::new(&UserSecret::from_bytes(&[1; 32]), "ann".parse().unwrap(), [1; 32]);
    let mut world = ClientWorld::default();
    let (heartbeat, lease) = (Duration::from_secs(5), Duration::from_secs(15));
    let config = server::ServerConfig { heartbeat, lease, keeps_key: true, ..Default::default() };
    world.trackers.insert(tracker(1), Server::new(config, protection(tracker_key)));
    let mut ann = client("ann", 1, &[tracker(1)], world.now);
    ann.config.protection = StreamProtection::sealed(keys.pair().clone(), [3; 32]);
    ann.config.certificate = keys.certificate();
    ann.config.incarnation = keys.incarnation();
    ann.config.known_trackers = known_trackers;
    world.clients.push(ann);
    world
}

/// Returns the events of a client that has tried a tracker with this key.
fn signs_in_with(tracker_key: u8, known_trackers: KnownTrackers) -> Vec<TrackerClientEvent> {
    let mut world = sealed_world(tracker_key, known_trackers);
    world.pass(MINUTE);
    world.events(0)
}

#[test]
fn a_tracker_is_recognised_by_its_key() {
    let [right, wrong] = [2, 9].map(|n| TrackerKey(KeyPair::from_bytes([n; 32]).public()));
    let met = TrackerClientEvent::NewTracker { tracker: tracker(1).into(), key: right };
    let known = |key| KnownTrackers::new(None, [(tracker(1).into(), key)]);
    let only = |key| KnownTrackers::new(Some(key), [(tracker(1).into(), wrong)]);
    for (known, is_new) in [(KnownTrackers::default(), true), (known(right), false), (only(right), true)] {
        let events = signs_in_with(2, known);
        assert_eq!(events.contains(&met), is_new, "{events:?}");
        assert!(matches!(events.last(), Some(TrackerClientEvent::SignedIn { .. })));
    }
    for known in [known(wrong), only(wrong)] {
        let refused = TrackerClientEvent::WrongKey { tracker: tracker(1), expected: wrong, found: right };
        let why = ConnectionTrouble::WrongKey;
        let events = signs_in_with(2, known);
        assert_eq!(events, [refused, TrackerClientEvent::Unreachable { tracker: tracker(1), why }]);
    }
}

#[test]
fn a_key_belongs_to_the_host_name_whatever_address_that_has() {
    let [right, wrong] = [2, 9].map(|n| TrackerKey(KeyPair::from_bytes([n; 32]).public()));
    let host: HostName = "tracker.example:7400".parse().unwrap();
    let first_event = |known| {
        let mut world = sealed_world(2, known);
        world.clients[0].set_trackers(world.now, vec![(tracker(1), host.clone())]);
        world.pass(MINUTE);
        world.events(0).remove(0)
    };
    let met = TrackerClientEvent::NewTracker { tracker: host.clone(), key: right };
    assert_eq!(first_event(KnownTrackers::default()), met);
    let refused = TrackerClientEvent::WrongKey { tracker: tracker(1), expected: wrong, found: right };
    assert_eq!(first_event(KnownTrackers::new(None, [(host.clone(), wrong)])), refused);
    assert_eq!(first_event(KnownTrackers::new(None, [(tracker(1).into(), wrong)])), refused);
}
