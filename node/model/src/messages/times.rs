//! The times of a message, from which the order of reading follows.
//!
//! A message's *sort time* is its time of writing, or one microsecond more than that of its latest cause. Each receiver
//! works it out. Where two differ, the lower one has counted fewer messages as causes that were none, so sync takes that.

/// The latest time of writing that counts, in about 146,000 years. It leaves room for the messages that follow.
const WRITTEN_MAX: u64 = 1 << 62;

/// The times of a message, in microseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Times {
    /// When it was written, by its author's clock.
    pub written: Option<u64>,
    /// Its sort time. Without one, it follows all messages so far.
    pub sort_time: Option<u64>,
}

/// Returns the sort time of a message whose latest cause has this one.
pub fn after(cause: u64, written: u64) -> u64 {
    written.min(WRITTEN_MAX).max(cause.saturating_add(1))
}

/// Returns a sort time that another node has named, within the bounds that an honest one keeps.
pub fn believed(sort_time: u64, written: Option<u64>) -> u64 {
    sort_time.max(written.unwrap_or(0).min(WRITTEN_MAX)).clamp(1, WRITTEN_MAX + WRITTEN_MAX / 2)
}
