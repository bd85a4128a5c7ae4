//! The protocol of release 0.2.0, over the group's safe order. Replicas run it while such a member is among them.
//!
//! In each view, the voters report on their copies, and the newest one is elected (`election`). Members with another
//! copy load it (`transfer`). Requests are appended to the log in the group's order. They are committed when a message
//! is *uniform* while a majority of the voters hold the log: these then have all that precedes it, whatever happens next.

mod election;
mod note;
mod round;
mod stamp;
mod transfer;

pub use note::Note;
pub(super) use round::{Classic, ClassicCopy};
