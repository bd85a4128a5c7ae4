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
/// Time for which the id of a command is remembered at least, however many others follow.
pub const REPEAT_WITHIN: Duration = Duration::from_secs(300);
/// Age from which a leader declines a proposal with ids. They might be repeats of forgotten ones.
pub(super) const PROPOSAL_AGE_MAX: Duration = Duration::from_secs(60);
/// Generations of ids that are remembered for their time, from which new ones are refused.
pub(super) const GENERATIONS_MAX: usize = 64;
/// Bytes of the outputs that are kept for repeats.
pub(super) const OUTPUTS_BYTES: usize = 16 << 20;
/// Elections within which two logs can be compared.
pub(super) const LEADERSHIPS_MAX: usize = 128;
/// Terms and indices stay below this, so sums of them cannot overflow.
pub(super) const NUMBER_MAX: u64 = 1 << 62;

/// The longest time between two statuses of a member.
pub(super) const HEARTBEAT: Duration = Duration::from_millis(100);
/// Time after which a member that is behind counts as lagging, and an unanswered message is repeated.
pub(super) const LATE: Duration = Duration::from_secs(1);

const _: () = assert!(PACKED_MAX + 160 <= MESSAGE_MAX);

/// The sizes of a log. They are in bytes, unless they say otherwise. The simulator shrinks them.
#[derive(Clone, Copy, Debug)]
pub struct LogLimits {
    /// Entries on disk after which a snapshot replaces them. A larger state waits for as much as its own size.
    pub snapshot: u64,
    /// Applied entries that are kept for members who lack them. Eight times as much is kept during a transfer.
    pub kept: u64,
    /// Committed entries that wait for the application or the disk, from which the member takes no more.
    pub backlog: u64,
    /// The number of callers that are remembered for any time. All members need the same one.
    pub callers: usize,
}

impl Default for LogLimits {
    fn default() -> LogLimits {
        LogLimits { snapshot: 1 << 20, kept: 32 << 20, backlog: 32 << 20, callers: 65_536 }
    }
}
