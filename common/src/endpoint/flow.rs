//! Flow control: the socket's buffer, and the queues that a program has in front of an endpoint.

use bytes::Bytes;

use super::{Endpoint, SendError};
use crate::base::id::{GroupName, Incarnation, MessageId};
use crate::base::payloads::Payloads;
use crate::base::time::Instant;
use crate::group::Outstanding;
use crate::wire::mesh::Brief;

impl Endpoint {
    /// Tells the peers how many bytes the socket's receive buffer holds. By default they assume 208 KiB.
    ///
    /// Together they send no more than that at once, so a larger buffer makes a group faster.
    pub fn set_receive_buffer(&mut self, bytes: usize) {
        self.buffer = u32::try_from(bytes).unwrap_or(u32::MAX);
        self.mesh.renew_profile();
    }

    /// Sends messages like [`Endpoint::send`], all or none. Returns the id of the last one.
    #[doc(hidden)]
    pub fn send_batch(
        &mut self,
        now: Instant,
        group: GroupName,
        payloads: Payloads,
    ) -> Result<MessageId, SendError> {
        let id = self.group_quietly(group).ok_or(SendError::NotAMember)?.send(now, payloads)?;
        self.schedule.handle_message(now);
        self.now = now;
        Ok(id)
    }

    /// Keeps a group's queued messages from leaving, or lets them go. The application can save their ids meanwhile.
    #[doc(hidden)]
    pub fn hold_sending(&mut self, now: Instant, group: GroupName, is_held: bool) {
        if let Some(group) = self.group_quietly(group) {
            group.hold_sending(is_held);
            self.schedule.handle_message(now);
        }
    }

    /// Shows a group's senders that the application is reading, although that makes no room yet.
    #[doc(hidden)]
    pub fn note_reading(&mut self, group: GroupName) {
        if let Some(group) = self.group_quietly(group) {
            group.note_reading();
        }
    }

    /// Makes the peers send each message by itself. Call this before the first datagram.
    #[doc(hidden)]
    pub fn refuse_batches(&mut self) {
        self.takes_batches = false;
    }

    pub(super) fn handle_buffer(&mut self, node: Incarnation, bytes: u32) {
        if self.mesh.set_buffer(node, bytes) {
            self.groups.values_mut().for_each(|group| group.handle_buffer(node, bytes));
        }
    }

    pub(super) fn handle_brief(&mut self, node: Incarnation, brief: Brief) {
        if self.mesh.handle_brief(node, brief) {
            for group in self.groups.values_mut() {
                group.handle_brief(&self.mesh, node);
            }
        }
    }

    /// Returns how far this node's messages to a group have come, or `None` without a view.
    #[doc(hidden)]
    pub fn outstanding(&self, group: GroupName) -> Option<Outstanding> {
        self.group(group)?.outstanding()
    }

    /// Leaves a group without waiting for room in its window. Returns the messages that were not sent.
    #[doc(hidden)]
    pub fn abandon(&mut self, now: Instant, group: GroupName) -> Vec<Bytes> {
        let unsent = self.group_mut(group).map(|group| group.take_unsent()).unwrap_or_default();
        // An error means that the node is leaving the group already.
        _ = self.leave(now, group);
        unsent
    }

    /// Sets how many fragments of a group the program has polled but not read. The other members get less room.
    ///
    /// It holds for the current view.
    #[doc(hidden)]
    pub fn withhold(&mut self, now: Instant, group: GroupName, fragments: usize) {
        if let Some(group) = self.group_quietly(group) {
            group.withhold(now, fragments);
        }
    }
}
