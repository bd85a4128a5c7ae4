//! How much history a member keeps and passes on.

use bytes::Bytes;

use crate::base::limits::{HISTORY_MAX, KNOWN_MAX, KNOWN_SENDERS_MAX, STORE_MESSAGES};

/// The settings of a group's history at one member.
#[derive(Clone, Copy, Debug)]
pub struct HistorySettings {
    /// Number of messages that newcomers get.
    pub latest: usize,
    /// Whether a message counts among those. One that only changes another does not.
    pub is_counted: fn(&Bytes) -> bool,
    /// The sizes of the tables.
    pub bounds: HistoryBounds,
}

impl HistorySettings {
    /// Returns the settings for a member that serves newcomers `latest` of its `store` messages, within the limits.
    pub fn new(latest: usize, store: usize) -> HistorySettings {
        let bounds = HistoryBounds { store: store.min(STORE_MESSAGES), ..HistoryBounds::default() };
        HistorySettings { latest: latest.min(HISTORY_MAX), is_counted: |_| true, bounds }
    }

    /// Returns the place at which the last `limit` counted messages begin.
    pub(in crate::group) fn start_of_last<'a>(
        &self,
        limit: usize,
        payloads: impl DoubleEndedIterator<Item = &'a Bytes> + ExactSizeIterator,
    ) -> usize {
        let Some(later) = limit.checked_sub(1) else { return payloads.len() };
        let mut counted = payloads.enumerate().rev().filter(|(_, payload)| (self.is_counted)(payload));
        counted.nth(later).map_or(0, |(place, _)| place)
    }
}

/// The sizes of the tables that a group fills as it grows old. The simulator shrinks them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryBounds {
    /// Number of stored messages.
    pub store: usize,
    /// Number of senders in a digest.
    pub digest: usize,
    /// Number of remembered senders.
    pub senders: usize,
}

impl Default for HistoryBounds {
    fn default() -> HistoryBounds {
        HistoryBounds { store: STORE_MESSAGES, digest: KNOWN_MAX, senders: KNOWN_SENDERS_MAX }
    }
}
