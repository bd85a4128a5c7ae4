//! The application's access to the messages that a member stores for others.

use bytes::Bytes;

use super::{Delivery, Event, Group, HistoryBounds, StoredMessage};
use crate::base::id::{GroupId, Incarnation, MessageId};

impl Group {
    /// Returns the label of a stored message.
    pub fn label(&self, id: MessageId) -> Option<&Bytes> {
        self.deliveries.history.labels.get(id)
    }

    /// Returns the labels of the recent messages that follow a gap.
    pub(crate) fn labels_after_gaps(&self) -> Vec<&Bytes> {
        let past = self.deliveries.history.latest_unknown().into_iter().filter(|&id| self.is_past(id));
        past.filter_map(|id| self.label(id)).collect()
    }

    /// Gives the application time to label its messages before they are passed on.
    pub(crate) fn expect_labels(&mut self) {
        self.deliveries.history.labels.are_expected = true;
    }

    /// Gives a stored message a label, unless it has one.
    pub fn set_label(&mut self, id: MessageId, label: Bytes) {
        self.deliveries.history.labels.insert(id, label);
    }

    /// Labels a delivery for an application that writes no labels. `card_of` returns the card of a node.
    pub(crate) fn date<'a>(
        &mut self,
        item: &Delivery,
        card_of: impl FnOnce(Incarnation) -> Option<&'a Bytes>,
    ) {
        let (first, count, sent_at, caught_up) = match item {
            Delivery::Batch(it) => (it.id(), it.payloads().len() as u64, it.sent_at, it.caught_up),
            Delivery::Event(Event::Message(it)) => (it.id, 1, it.sent_at, it.caught_up),
            _ => return,
        };
        let labels = &mut self.deliveries.history.labels;
        if caught_up || sent_at.is_some() {
            labels.begin_burst(first, card_of(first.sender.incarnation).zip(sent_at));
        }
        labels.count_in_burst(count);
    }

    /// Passes on another content in the place of a stored message.
    pub fn replace_stored(&mut self, id: MessageId, payload: &Bytes) {
        self.deliveries.history.replace(id, payload);
    }

    /// No longer passes on the stored messages that match.
    pub(crate) fn remove_stored(&mut self, matches: &dyn Fn(&StoredMessage) -> bool) {
        self.deliveries.history.remove(matches);
    }

    /// Passes on messages that the application has fetched itself.
    pub(crate) fn insert_stored(&mut self, messages: Vec<(StoredMessage, Option<Bytes>)>) {
        self.deliveries.history.insert(messages);
    }

    /// Whether the application has read all events, and no history is on its way.
    pub(crate) fn is_caught_up(&self) -> bool {
        self.joined && self.deliveries.is_caught_up()
    }

    /// Whether a message cannot belong to the current view.
    pub(crate) fn is_past(&self, id: MessageId) -> bool {
        self.deliveries.knows(id) || self.membership.view().is_some_and(|view| !view.contains(id.sender))
    }

    /// Counts messages of earlier views as known, with all before them.
    pub(crate) fn learn(&mut self, last: &[MessageId]) {
        self.deliveries.history.learn(last.iter().copied());
    }

    /// Takes only the last messages from the members that this node meets next.
    pub(crate) fn stay_newcomer(&mut self) {
        self.deliveries.is_newcomer = true;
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
