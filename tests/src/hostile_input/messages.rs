//! Messages with any content, from a member that otherwise follows the protocol.

use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::endpoint::{Config, Endpoint, Protection};
use decury::machine::Machine as _;
use decury::order::Order;
use decury_engine::rig::Rig;
use decury_model::{Command, FileState, HostName, SessionEvent};

use super::name;
use super::tested_node::{self, address, settle};

const STEP: Duration = Duration::from_millis(20);

/// Another member, and the user's node.
#[derive(Clone)]
struct Members {
    now: Instant,
    sender: Endpoint,
    receiver: Rig,
    /// Where the receiver saves files.
    downloads: PathBuf,
}

thread_local! {
    static TOGETHER: Members = Members::together();
}

/// How a payload is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PayloadKind {
    Group,
    Private,
    /// A datagram about a file.
    Datagram,
}

/// Sends a node messages with this content: a byte with the length of each, whose lowest two bits say how it is sent.
/// The highest length stands for all remaining bytes. The node accepts every file that it is offered.
pub(super) fn hostile_messages(mut bytes: &[u8]) {
    let downloads = tempfile::tempdir().unwrap_or_else(|error| panic!("no directory for downloads: {error}"));
    let mut members = TOGETHER.with(Members::clone);
    members.downloads = downloads.path().to_owned();
    while let [length, rest @ ..] = bytes {
        let size = if length / 4 == u8::MAX / 4 { rest.len() } else { usize::from(length / 4) };
        let (payload, rest) = rest.split_at(rest.len().min(size));
        let channel = match length % 4 {
            0 => PayloadKind::Group,
            1 => PayloadKind::Private,
            _ => PayloadKind::Datagram,
        };
        members.send(channel, payload);
        members.pass();
        bytes = rest;
    }
    // A text, as the program sends it.
    members.send(PayloadKind::Group, b"\0still here");
    let is_shown = (0..100).any(|_| members.pass().iter().any(is_text));
    assert!(is_shown, "the node shows no message any more");
}

fn is_text(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Message(arrival) if arrival.message.text.safe() == "still here")
}

impl Members {
    fn together() -> Members {
        let now = Instant::from_micros(1_000);
        let mut config = Config::new(name("bob"), [0; 32]);
        config.protection = Protection::Plain(Incarnation(2));
        config.addresses.push(address(2));
        let mut sender = Endpoint::new(config, now);
        sender.add_peer(now, address(1));
        // Joining fails only for a node that is in the group.
        _ = sender.join(now, name("lobby"), Order::default());
        let receiver = tested_node::start(now, Vec::new(), vec![HostName::Address(address(2))]);
        let mut members = Members { now, sender, receiver, downloads: PathBuf::new() };
        for _ in 0..400 {
            members.pass();
        }
        members
    }

    /// Sends a message, unless too many are under way.
    fn send(&mut self, channel: PayloadKind, payload: &[u8]) {
        let payload = Bytes::copy_from_slice(payload);
        let ann = self.sender.find(name("ann"));
        match (channel, ann) {
            (PayloadKind::Group, _) => _ = self.sender.send(self.now, name("lobby"), payload),
            (PayloadKind::Private, Some(ann)) => _ = self.sender.send_private(self.now, &ann, payload),
            (PayloadKind::Datagram, Some(ann)) => {
                let ann = NodeContact { incarnation: ann.incarnation, addresses: ann.addresses };
                self.sender.send_datagram(self.now, &ann, payload);
            }
            (_, None) => {}
        }
    }

    /// Lets time pass, and delivers what both send. Returns what the user's node reports.
    fn pass(&mut self) -> Vec<SessionEvent> {
        self.now += STEP;
        self.sender.handle_timeout(self.now);
        while let Some(transmit) = self.sender.poll_transmit(self.now) {
            for datagram in transmit.datagrams().filter(|_| transmit.to == address(1)) {
                self.receiver.session.handle_datagram(self.now, address(2), &mut datagram.to_vec());
            }
        }
        while self.sender.poll_event().is_some() {}
        self.receiver.session.handle_timeout(self.now);
        let (sent, events) = settle(&mut self.receiver, self.now);
        let is_offer = |event: &SessionEvent| matches!(event, SessionEvent::File { file, .. } if file.state == FileState::Offered);
        if events.iter().any(is_offer) {
            let path = Some(self.downloads.clone());
            self.receiver.submit(self.now, Command::AcceptFile { number: None, path });
        }
        for transmit in sent.iter().filter(|transmit| transmit.to == address(2)) {
            for datagram in transmit.datagrams() {
                self.sender.handle_datagram(self.now, address(1), &mut datagram.to_vec());
            }
        }
        events
    }
}
