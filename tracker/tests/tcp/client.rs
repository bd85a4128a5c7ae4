//! Tests of the tracker client over real sockets.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use decury::identity::{NodeKeys, UserSecret};
use decury::io::Driver;
use decury_tracker::client::{
    ConnectionTrouble, KnownTrackers, Reply, TrackerClient, TrackerClientConfig, TrackerClientEvent,
    TrackerQuestion,
};
use decury_tracker::host::{Hosted, TrackerOptions};
use decury_tracker::protocol::frame_stream::StreamProtection;
use decury_tracker::protocol::messages::{Closing, UserEntry};
use decury_tracker::tcp::Streams;

const PATIENCE: Duration = Duration::from_secs(20);

struct ClientNode {
    driver: Driver,
    streams: Streams,
    client: TrackerClient,
}

impl ClientNode {
    fn new(trackers: &[SocketAddr]) -> ClientNode {
        let driver = Driver::new().unwrap();
        let keys = NodeKeys::new(&UserSecret::from_bytes(&[1; 32]), "ann".parse().unwrap(), [1; 32]);
        let config = TrackerClientConfig {
            trackers: trackers.to_vec(),
            awaits_trackers: false,
            certificate: keys.certificate(),
            incarnation: keys.incarnation(),
            is_guest: true,
            protection: StreamProtection::sealed(keys.pair().clone(), keys.rng("tracker").bytes()),
            known_trackers: KnownTrackers::default(),
            addresses: Default::default(),
            seed: 1,
        };
        ClientNode {
            client: TrackerClient::new(config, driver.now()),
            streams: Streams::new(&driver).unwrap(),
            driver,
        }
    }

    fn next_event(&mut self) -> TrackerClientEvent {
        let deadline = Instant::now() + PATIENCE;
        loop {
            if let Some(event) = self.client.poll_event() {
                return event;
            }
            assert!(Instant::now() < deadline, "waited in vain");
            self.streams.transmit(&mut self.driver, &mut self.client);
            self.driver.wait(self.streams.poll_timeout(&self.client)).unwrap();
            self.streams.receive(&mut self.driver, &mut self.client);
        }
    }
}

#[test]
fn a_node_waits_for_its_tracker_and_survives_its_restart() {
    let options = TrackerOptions::at("127.0.0.1:0".parse().unwrap());
    let reserved = Hosted::start(options).unwrap().address();
    let options = TrackerOptions::at(reserved);
    let mut node = ClientNode::new(&[reserved]);
    let unreachable =
        TrackerClientEvent::Unreachable { tracker: reserved, why: ConnectionTrouble::NoConnection };
    assert_eq!(node.next_event(), unreachable);

    let hosted = Hosted::start(options.clone()).unwrap();
    assert!(matches!(node.next_event(), TrackerClientEvent::SignedIn { tracker, .. } if tracker == reserved));

    drop(hosted);
    assert_eq!(
        node.next_event(),
        TrackerClientEvent::Lost { tracker: reserved, why: Closing::Ending.into() }
    );
    let number = node.client.ask(node.driver.now(), TrackerQuestion::Users { after: None });

    let _hosted = Hosted::start(options).unwrap();
    assert!(matches!(node.next_event(), TrackerClientEvent::Back { .. }));
    let ann = UserEntry { name: "ann".parse().unwrap(), seen_us: None };
    let (question, users) =
        (TrackerQuestion::Users { after: None }, Reply::Users { users: vec![ann], more: false });
    assert_eq!(node.next_event(), TrackerClientEvent::Answer { number, question, result: Ok(users) });
}
