//! The messages that a group has delivered: how a member stores and serves them, and how another one catches up.
//!
//! After a join or a merge, `catch_up` asks its sources, each of which answers from its `store`. `answers` collects the
//! lists, `check` proves their authors, and `merge` makes one list of them. Messages from a mailbox enter at `outside`.

mod answers;
pub(super) mod catch_up;
mod check;
mod merge;
mod outside;
pub(super) mod proofs;
pub(super) mod store;
