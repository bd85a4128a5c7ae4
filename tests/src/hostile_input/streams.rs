//! Bytes on the connections between nodes and a tracker, from either side.
//!
//! Nothing encrypts these connections, so that the inputs reach everything behind the handshake.

use std::time::Duration;

use decury::base::time::Instant;
use decury::machine::Machine as _;
use decury_model::HostName;
use decury_tracker::protocol::frame_stream::StreamProtection;
use decury_tracker::protocol::stream;
use decury_tracker::server::{Server, ServerConfig};
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};

use super::tested_node::{self, address, settle};

/// Time between two inputs.
const STEP: Duration = Duration::from_millis(50);
/// Actions that one input may cause.
const ACTIONS_MAX: usize = 10_000;

/// Splits the input into parts, each after a byte that gives its length and one that gives its connection.
///
/// Most parts become whole frames, because random lengths would hide the rest from the decoder.
fn parts(mut bytes: &[u8]) -> impl Iterator<Item = (u64, Vec<u8>)> + '_ {
    std::iter::from_fn(move || {
        let [length, kind, rest @ ..] = bytes else { return None };
        let (part, rest) = rest.split_at(rest.len().min(usize::from(*length)));
        bytes = rest;
        let frame = [&(part.len() as u16).to_le_bytes(), part].concat();
        Some((u64::from(kind % 4), if kind & 0x80 == 0 { frame } else { part.to_vec() }))
    })
}

/// Gives a tracker the bytes of four clients that send whatever they like.
pub(super) fn hostile_client(bytes: &[u8]) {
    let (heartbeat, lease) = (Duration::from_secs(5), Duration::from_secs(15));
    let config = ServerConfig { heartbeat, lease, ..Default::default() };
    let mut tracker = Server::new(config, StreamProtection::Plain);
    let mut now = Instant::from_micros(1);
    let mut open = [false; 4];
    for (client, part) in parts(bytes) {
        now += STEP;
        let stream = StreamId(client);
        if !std::mem::replace(&mut open[client as usize], true) {
            tracker.handle_opened(now, stream, address(client as u8));
            tracker.handle_bytes(now, stream, &[stream::VERSION]);
        }
        tracker.handle_bytes(now, stream, &part);
        for action in actions(&mut tracker, now) {
            if let StreamAction::Close { stream } = action {
                open[stream.0 as usize] = false;
            }
        }
        tracker.handle_stream_timeout(now);
    }
    for _ in 0..4 {
        now += lease;
        tracker.handle_stream_timeout(now);
        actions(&mut tracker, now);
    }
}

/// Gives a node the bytes of a tracker that sends whatever it likes.
pub(super) fn hostile_tracker(bytes: &[u8]) {
    let mut now = Instant::from_micros(1);
    let trackers = vec![HostName::Address(address(9))];
    let mut node = tested_node::start(now, trackers, Vec::new());
    let mut stream = None;
    for (kind, part) in parts(bytes) {
        for _ in 0..=kind {
            now += STEP;
            node.session.handle_timeout(now);
            node.session.handle_stream_timeout(now);
            for action in actions(&mut node.session, now) {
                match action {
                    StreamAction::Open { stream: new, to } => {
                        node.session.handle_opened(now, new, to);
                        node.session.handle_bytes(now, new, &[stream::VERSION]);
                        stream = Some(new);
                    }
                    StreamAction::Close { stream: old } => stream = stream.filter(|open| *open != old),
                    StreamAction::Write { .. } => {}
                }
            }
        }
        if let Some(stream) = stream {
            node.session.handle_bytes(now, stream, &part);
        }
        settle(&mut node, now);
    }
    node.session.quit(now);
    for _ in 0..100 {
        now += STEP;
        node.session.handle_timeout(now);
        settle(&mut node, now);
    }
    assert!(node.session.ended().is_some(), "a node ends within five seconds");
}

fn actions(machine: &mut impl StreamMachine, now: Instant) -> Vec<StreamAction> {
    let actions: Vec<_> = std::iter::from_fn(|| machine.poll_stream(now)).take(ACTIONS_MAX).collect();
    assert!(actions.len() < ACTIONS_MAX, "it writes without end");
    actions
}
