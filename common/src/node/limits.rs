//! The limits of a [`Node`](super::Node). Its documentation states them.

use std::time::Duration;

use crate::base::limits::DELIVERIES_MAX;

/// Size of the messages in an outbox from which it takes no more than 256, in bytes.
pub(super) const OUTBOX_BYTES: usize = 128 * 1024;
/// Fragments of one group that usually wait in an inbox. As many again wait in the endpoint.
pub(super) const INBOX_FRAGMENTS: usize = DELIVERIES_MAX / 2;
/// Size of the unread events that a node sets aside so that sending can continue, in bytes.
pub(super) const INBOX_BYTES: usize = 64 * 1024 * 1024;
/// The size that an event or a batch counts besides its payload, in bytes.
pub(super) const EVENT_BYTES: usize = 512;
/// Events in the channel of `into_channel`, which allocates its room at once.
pub(super) const CHANNEL_EVENTS: usize = 1 << 20;
/// Records that wait for a slow logger. Further ones are counted and dropped.
pub(super) const LOG_RECORDS: usize = 4_096;
/// Requests under way at a replica, and bytes of their commands, from which it takes no more.
pub(super) const OPEN_REQUESTS: usize = 65_536;
pub(super) const OPEN_BYTES: usize = 16 * 1024 * 1024;

/// Time without progress after which the members may be waiting for this node. It is more than a heartbeat.
pub(super) const STALL: Duration = Duration::from_millis(200);
/// Time without a read after which a program leaves a group with people, if they would soon have to wait for it.
pub(super) const PEOPLE_WAIT: Duration = Duration::from_secs(10);
/// The longest wait for unacknowledged messages when the last handle is dropped.
pub(super) const LINGER: Duration = Duration::from_secs(1);
/// The longest wait for the end of a former stay in a group that is opened again.
pub(super) const REOPEN_WITHIN: Duration = Duration::from_secs(2);
/// Interval at which a wait for progress is checked.
pub(super) const CHECK_EVERY: Duration = Duration::from_millis(20);

/// Returns the time without progress after which a node gives up.
///
/// It is enough to remove a crashed member, or to join a group whose contacts have crashed.
pub(super) fn patience(suspect_after: Duration) -> Duration {
    let time = suspect_after.saturating_mul(2).saturating_add(Duration::from_secs(3));
    time.clamp(Duration::from_secs(7), Duration::from_secs(60))
}
