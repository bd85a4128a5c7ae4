//! Letters: sealed messages that wait at the tracker for a user who is away (`docs/internals/messages.md`).

mod inbox;
pub(super) mod outbox;
mod pass;
mod recalls;

pub(crate) use inbox::{GroupLetter, Inbox};
pub(crate) use outbox::Outbox;
pub(crate) use recalls::MailRecalls;
