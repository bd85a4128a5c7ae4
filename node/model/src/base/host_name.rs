//! The locations of trackers and peers, as users write them.

pub use decury::gossip::{BadHost, HostName};

/// The default port of trackers.
pub const TRACKER_PORT: u16 = 7400;
