//! Events that are set aside for the application, so that it can send without reading them first.

use std::collections::{BTreeMap, VecDeque};

use super::GivenUp;
use super::limits::{EVENT_BYTES, INBOX_BYTES};
use crate::base::id::GroupName;
use crate::base::limits::FRAGMENT_MAX;
use crate::endpoint::Event;

const _: () = assert!(size_of::<InboxItem>() <= EVENT_BYTES);

/// An event. If it ends a stay in a group, it comes with the messages that were given up.
#[derive(Debug)]
pub(super) struct InboxItem {
    pub(super) event: Event,
    pub(super) given_up: Option<Box<GivenUp>>,
}

impl InboxItem {
    fn bytes(&self) -> usize {
        let payload = match &self.event {
            Event::Message(message) => message.payload.len(),
            Event::Private { payload, .. } => payload.len(),
            _ => self.given_up.iter().flat_map(|given_up| &given_up.unsent).map(|unsent| unsent.len()).sum(),
        };
        EVENT_BYTES + payload
    }

    /// Returns the room that the event takes in its group's flow control.
    fn fragments(&self) -> Option<(GroupName, usize)> {
        let Event::Message(message) = &self.event else { return None };
        Some((message.group, message.payload.len().div_ceil(FRAGMENT_MAX)))
    }
}

/// Unread events, older than all that the endpoint has.
#[derive(Debug, Default)]
pub(super) struct Inbox {
    items: VecDeque<InboxItem>,
    bytes: usize,
    fragments: BTreeMap<GroupName, usize>,
}

impl Inbox {
    pub(super) fn is_full(&self) -> bool {
        self.bytes >= INBOX_BYTES
    }

    /// Returns the size of a group's messages, in fragments.
    pub(super) fn fragments(&self, group: GroupName) -> usize {
        self.fragments.get(&group).copied().unwrap_or_default()
    }

    pub(super) fn push(&mut self, item: InboxItem) {
        self.bytes += item.bytes();
        if let Some((group, fragments)) = item.fragments() {
            *self.fragments.entry(group).or_default() += fragments;
        }
        self.items.push_back(item);
    }

    pub(super) fn pop(&mut self) -> Option<InboxItem> {
        let item = self.items.pop_front()?;
        self.bytes -= item.bytes();
        if let Some((group, fragments)) = item.fragments() {
            *self.fragments.entry(group).or_default() -= fragments;
        }
        if self.items.is_empty() {
            // Frees the memory of a burst.
            *self = Inbox::default();
        }
        Some(item)
    }
}
