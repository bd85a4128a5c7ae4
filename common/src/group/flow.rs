//! How far this member's messages have come, and how much room it gives the others.

use bytes::Bytes;

use super::Group;
use crate::base::id::{Incarnation, ViewId};
use crate::base::time::Instant;
use crate::mesh::Mesh;

/// This member's messages that not all members hold yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outstanding {
    /// Messages that wait for room in the window.
    pub queued: usize,
    /// Messages that are sent, but not acknowledged by all members.
    pub unconfirmed: usize,
    /// The current view.
    pub view: ViewId,
    /// A number that changes within the view while the slowest members receive or read.
    pub progress: u64,
}

impl Group {
    /// Returns how far this member's messages have come, or `None` without a view.
    pub fn outstanding(&self) -> Option<Outstanding> {
        let live = self.live.as_ref()?;
        Some(Outstanding {
            queued: self.outbox.len(),
            unconfirmed: live.multicast.unconfirmed(),
            view: live.view,
            progress: live.multicast.own_progress(),
        })
    }

    /// Keeps the queued messages from leaving, or lets them go.
    pub fn hold_sending(&mut self, is_held: bool) {
        self.outbox.is_held = is_held;
    }

    /// Takes back the messages that wait for room. Their numbers are lost, so this member must leave next.
    pub fn take_unsent(&mut self) -> Vec<Bytes> {
        self.outbox.clear().map(|(_, payload)| payload).collect()
    }

    /// Whether deliveries wait because the application has not read enough.
    pub fn is_paused(&self) -> bool {
        self.live.as_ref().is_some_and(|live| live.paused)
    }

    /// Shows the senders that the application is reading, although that makes no room yet.
    pub fn note_reading(&mut self) {
        if let Some(live) = self.live.as_mut().filter(|live| live.paused) {
            live.multicast.note_reading();
        }
    }

    /// Handles a node's report of its receive buffer.
    pub fn handle_buffer(&mut self, node: Incarnation, bytes: u32) {
        if let Some(live) = &mut self.live {
            live.handle_buffer(node, bytes);
        }
    }

    /// Handles that a node has begun to send brief heartbeats.
    pub fn handle_brief(&mut self, mesh: &Mesh, node: Incarnation) {
        if let Some(live) = &mut self.live {
            live.handle_brief(mesh, node);
        }
    }

    /// Sets how many polled fragments the application has not read, for the current view.
    pub fn withhold(&mut self, now: Instant, fragments: usize) {
        if let Some(live) = &mut self.live {
            live.multicast.withhold(now, fragments as u64);
        }
    }
}
