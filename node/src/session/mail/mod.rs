//! Letters: sealed messages that wait at the tracker for a user who is away. `docs/offline.md` describes them.

mod inbox;
pub(super) mod outbox;
mod pass;

pub(crate) use inbox::{GroupLetter, Inbox};
pub(crate) use outbox::Outbox;
