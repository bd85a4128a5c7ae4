//! The limits of a replica.

use std::time::Duration;

use crate::base::limits::MESSAGE_MAX;

/// Largest command, in bytes.
pub const COMMAND_MAX: usize = 65_000;
/// Bytes of packed requests in one entry. The largest command fits, with its id.
pub(super) const PACKED_MAX: usize = COMMAND_MAX + 32;
/// Bytes of one part of a snapshot.
pub(super) const PART_BYTES: usize = 60_000;
/// A member's batches that are sent and not committed. Further requests gather for the next one.
pub(super) const BATCHES_MAX: usize = 8;
/// Callers whose last number is remembered.
pub(super) const CALLERS_MAX: usize = 65_536;
/// Terms and indices stay below this, so sums of them cannot overflow.
pub(super) const NUMBER_MAX: u64 = 1 << 62;

/// The longest time between two statuses of a member.
pub(super) const HEARTBEAT: Duration = Duration::from_millis(100);
/// Time after which a member that is behind counts as lagging, and an unanswered message is repeated.
pub(super) const LATE: Duration = Duration::from_secs(1);

const _: () = assert!(PACKED_MAX + 160 <= MESSAGE_MAX);

/// The sizes of a log, in bytes. The simulator shrinks them.
#[derive(Clone, Copy, Debug)]
pub struct LogLimits {
    /// Entries on disk after which a snapshot replaces them. A larger state waits for as much as its own size.
    pub snapshot: u64,
    /// Applied entries that are kept for members who lack them. Eight times as much is kept during a transfer.
    pub kept: u64,
    /// Committed entries that wait for the application or the disk, from which the member takes no more.
    pub backlog: u64,
}

impl Default for LogLimits {
    fn default() -> LogLimits {
        LogLimits { snapshot: 1 << 20, kept: 32 << 20, backlog: 32 << 20 }
    }
}
