//! Letters: sealed messages that wait at the tracker for a user who is away.

pub(super) mod inbox;
pub(super) mod outbox;
mod pass;
