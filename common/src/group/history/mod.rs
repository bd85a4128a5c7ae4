//! The messages that a group has delivered: how a member stores and serves them, and how another one catches up.
//!
//! After a join or a merge, `catch_up` asks its sources, each of which answers from its `store`. `answers` collects the
//! lists, `check` proves their authors, and `merge` makes one list of them.

mod answers;
pub(super) mod catch_up;
pub(super) mod check;
mod comparison;
mod lineage;
pub(super) mod merge;
pub(super) mod proofs;
pub(super) mod settings;
pub(super) mod store;
pub(super) mod stored;
