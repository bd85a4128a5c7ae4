//! What the store keeps, and what it reports about that.

pub(crate) mod arrival;
pub mod files;
pub mod journal_record;
pub mod pin;
pub mod private;
pub(crate) mod review;
pub mod sync;
