//! The history of groups, as this node knows it.

use bytes::Bytes;

use super::{Endpoint, StoredMessage};
use crate::base::id::{GroupName, MessageId};
use crate::base::time::Instant;
use crate::group::HistoryBounds;

impl Endpoint {
    /// Whether this node has delivered a message of the group, now or earlier.
    pub fn has_delivered(&self, group: GroupName, id: MessageId) -> bool {
        self.group(group).is_some_and(|group| group.has_delivered(id))
    }

    /// Delivers a group's messages that the application has got another way, such as through a mailbox.
    ///
    /// They can overlap ([`StoredMessage::decode_all`]). Those that this node has are left out, and the others are history.
    /// If one of the messages `before` them is missing, [`Event::HistoryGap`](super::Event::HistoryGap) says so.
    /// Returns false while events of the group are unread, or the members are still sending what this node
    /// has missed. The application then tries again later. Other members that lack the messages get them after a new view.
    pub fn add_history(
        &mut self,
        now: Instant,
        group: GroupName,
        messages: Vec<StoredMessage>,
        before: &[MessageId],
    ) -> bool {
        self.group_mut(group).is_some_and(|group| group.add_history(now, messages, before))
    }

    /// Whether the application has read all events of a group, and no history is on its way.
    #[doc(hidden)]
    pub fn is_caught_up(&self, group: GroupName) -> bool {
        !self.rules.held.contains(&group) && self.group(group).is_some_and(|group| group.is_caught_up())
    }

    /// Whether a message cannot belong to the group's current view.
    #[doc(hidden)]
    pub fn is_past(&self, group: GroupName, id: MessageId) -> bool {
        self.group(group).is_some_and(|group| group.is_past(id))
    }

    /// Keeps history from delivering these messages and the earlier ones of their senders. The application fetches them itself.
    #[doc(hidden)]
    pub fn learn_history(&mut self, group: GroupName, last: &[MessageId]) {
        if let Some(group) = self.group_mut(group) {
            group.learn(last);
        }
    }

    /// Passes on messages that the application has fetched itself, if they are among the group's last ones.
    ///
    /// They come with their labels, the oldest first.
    #[doc(hidden)]
    pub fn insert_history(&mut self, group: GroupName, messages: Vec<(StoredMessage, Option<Bytes>)>) {
        if let Some(group) = self.group_mut(group) {
            group.insert_stored(messages);
        }
    }

    /// Makes a node that is alone in a group take only a newcomer's history from the members that it meets next.
    #[doc(hidden)]
    pub fn stay_newcomer(&mut self, group: GroupName) {
        if let Some(group) = self.group_mut(group) {
            group.stay_newcomer();
        }
    }

    /// Says which messages count among the hundred that a newcomer gets. Call this before joining a group.
    #[doc(hidden)]
    pub fn count_history_by(&mut self, is_counted: fn(&Bytes) -> bool) {
        self.history.is_counted = is_counted;
    }

    /// Shrinks the tables that groups fill as they grow old, so that a simulation overflows them.
    #[doc(hidden)]
    pub fn set_history_bounds(&mut self, bounds: HistoryBounds) {
        self.history.bounds = bounds;
        for group in self.groups.values_mut() {
            group.set_history_bounds(bounds);
        }
    }

    /// Returns the label that a message has got here or at the member that passed it on.
    #[doc(hidden)]
    pub fn label(&self, group: GroupName, id: MessageId) -> Option<&Bytes> {
        self.group(group)?.label(id)
    }

    /// Returns the labels of the recent messages that follow a gap, such as from a mailbox. The other members may lack them.
    #[doc(hidden)]
    pub fn labels_after_gaps(&self, group: GroupName) -> Vec<&Bytes> {
        self.group(group).map(|group| group.labels_after_gaps()).unwrap_or_default()
    }

    /// Keeps a few bytes beside a delivered message. Members that get it as history get them too.
    #[doc(hidden)]
    pub fn set_label(&mut self, group: GroupName, id: MessageId, label: Bytes) {
        if let Some(group) = self.group_quietly(group) {
            group.set_label(id, label);
        }
    }

    /// Passes on another content in the place of a delivered message. It arrives as unproven.
    #[doc(hidden)]
    pub fn replace_stored(&mut self, group: GroupName, id: MessageId, payload: &Bytes) {
        match self.group_mut(group) {
            Some(group) => group.replace_stored(id, payload),
            None => self.former.replace(group, id, payload),
        }
    }

    /// No longer passes on the delivered messages that match.
    #[doc(hidden)]
    pub fn remove_stored(&mut self, group: GroupName, matches: &dyn Fn(&StoredMessage) -> bool) {
        match self.group_mut(group) {
            Some(group) => group.remove_stored(matches),
            None => self.former.remove(group, matches),
        }
    }
}
