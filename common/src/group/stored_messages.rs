//! The application's access to the messages that a member stores for others.

use bytes::Bytes;

use super::{Group, HistoryBounds};
use crate::base::id::{GroupId, MessageId};

impl Group {
    /// Returns the label of a stored message.
    pub fn label(&self, id: MessageId) -> Option<&Bytes> {
        self.deliveries.history.labels.get(id)
    }

    /// Gives a stored message a label, unless it has one.
    pub fn set_label(&mut self, id: MessageId, label: Bytes) {
        self.deliveries.history.labels.insert(id, label);
    }

    /// Passes on another content in the place of a stored message.
    pub fn replace_stored(&mut self, id: MessageId, payload: &Bytes) {
        self.deliveries.history.replace(id, payload);
    }

    /// Changes the sizes of the history's tables.
    pub fn set_history_bounds(&mut self, bounds: HistoryBounds) {
        self.deliveries.history.set_bounds(bounds);
    }

    /// Accepts signatures under messages that were sent while the group had one of these ids.
    pub fn succeed(&mut self, earlier: Vec<GroupId>) {
        self.earlier = earlier;
    }

    pub(super) fn lineage(&self) -> Vec<GroupId> {
        [&[self.id], &self.earlier[..]].concat()
    }
}
