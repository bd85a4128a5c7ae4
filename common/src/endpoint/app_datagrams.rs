//! Datagrams of the application to single nodes, for bulk data such as files.
//!
//! They may be lost, and leave after everything else that is due for the same node. So they never delay a message. The
//! application repeats what was lost, and limits its own rate.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use super::Endpoint;
use crate::base::id::Incarnation;
use crate::base::limits::{APP_DATAGRAM_MAX, APP_DATAGRAMS_MAX};
use crate::base::member::NodeContact;
use crate::base::time::Instant;
use crate::wire::application::AppDatagram;
use crate::wire::{Frame, Packer};

/// How long this node stays in touch with another one after their last datagram.
const IN_TOUCH_FOR: Duration = Duration::from_secs(15);

/// A datagram that another node's application has sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceivedDatagram {
    /// The sender.
    pub from: Incarnation,
    /// The content.
    pub payload: Bytes,
}

/// The application's datagrams in both directions.
#[derive(Clone, Debug, Default)]
pub(super) struct AppDatagrams {
    received: VecDeque<ReceivedDatagram>,
    receivers: BTreeMap<Incarnation, DatagramQueue>,
}

/// A node that datagrams go to.
#[derive(Clone, Debug)]
struct DatagramQueue {
    unsent: VecDeque<Bytes>,
    used_at: Instant,
}

impl AppDatagrams {
    /// Queues a received datagram. If the application does not keep up, the datagram is lost.
    pub(super) fn handle(&mut self, from: Incarnation, payload: &[u8]) {
        if self.received.len() < APP_DATAGRAMS_MAX {
            self.received.push_back(ReceivedDatagram { from, payload: Bytes::copy_from_slice(payload) });
        }
    }

    /// Whether the application has sent something to this node a short time ago.
    pub(super) fn knows(&self, node: Incarnation) -> bool {
        self.receivers.contains_key(&node)
    }

    pub(super) fn handle_timeout(&mut self, now: Instant) {
        self.receivers.retain(|_, receiver| now.since(receiver.used_at) < IN_TOUCH_FOR);
    }

    /// Writes datagrams for this node. Returns true if more are due than fitted.
    pub(super) fn write(&mut self, node: Incarnation, packer: &mut Packer) -> bool {
        let Some(receiver) = self.receivers.get_mut(&node) else { return false };
        while let Some(payload) = receiver.unsent.front() {
            packer.is_for_application |= !packer.has_frames();
            if !packer.push(&Frame::App(AppDatagram { payload })) {
                return true;
            }
            receiver.unsent.pop_front();
        }
        false
    }
}

impl Endpoint {
    /// Sends a datagram of at most [`limits::APP_DATAGRAM_MAX`](crate::base::limits::APP_DATAGRAM_MAX) bytes to another
    /// node. It may be lost. Returns false if too many wait already, or the datagram is too large.
    pub fn send_datagram(&mut self, now: Instant, to: &NodeContact, payload: Bytes) -> bool {
        let node = to.incarnation;
        if payload.len() > APP_DATAGRAM_MAX || node == self.me {
            return false;
        }
        if !self.mesh.wants(node) {
            self.mesh.want(now, node, &to.addresses);
        }
        let new = || DatagramQueue { unsent: VecDeque::new(), used_at: now };
        let receiver = self.datagrams.receivers.entry(node).or_insert_with(new);
        receiver.used_at = now;
        let has_room = receiver.unsent.len() < APP_DATAGRAMS_MAX;
        if has_room {
            receiver.unsent.push_back(payload);
            self.schedule.handle_command(now);
        }
        has_room
    }

    /// Returns the next datagram that the application of another node has sent.
    ///
    /// Take them after each call that may have received some: only a limited number waits.
    pub fn poll_datagram(&mut self) -> Option<ReceivedDatagram> {
        self.datagrams.quietly().received.pop_front()
    }
}
