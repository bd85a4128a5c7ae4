//! A linearizable replicated state machine.
//!
//! The [`Engine`] agrees with the other members on a log, and never waits for anything else. It hands [`Job`]s to the
//! [`Applier`], which runs the application's code, and [`Write`]s to the disk. [`Links`] connect it to an endpoint.
//!
//! The protocol is Raft (Ongaro and Ousterhout, 2014), extended for members that lose their state. Decision 70 says why it is our
//! own. The members use the group only to find each other. Each pair then talks separately, so no third member can delay them.
//!
//! # Differences from Raft
//!
//! Each member sends all others its status (term, vote and end of log) about ten times a second, and on slow links at least twice.
//! It gives up on a member after 16 round trips without a status, but at least 30 and at most 120 seconds. A member is *up to date*
//! if it has the state and has forgotten nothing.
//!
//! - A slow leader is replaced (`engine/election.rs`).
//! - Commands go to the leader in numbered proposals (`requests.rs`). A read is an empty command.
//! - Commits count only up-to-date members.
//! - Snapshots can come from any member, and a change of leader doesn't interrupt them.
//! - Voters change one at a time. Until the change commits, decisions need quorums of both the old and the new voters.
//! - An idle replica asks for statuses only every two minutes, with `rest_when_idle` (`engine/resting.rs`).
//!
//! # Members that forget
//!
//! A member with an empty disk counts as up to date only after the leader has admitted it (`engine/leading.rs`).
//!
//! An empty majority can't tell a first start from the loss of its disks, so a first start needs all voters. An option that
//! says "this cluster is new" could be left on by mistake.
//!
//! The first start gives the log a random id, and used logs with different ids never merge. `recover` begins a new epoch, whose
//! log replaces those of earlier epochs. In memory, it also replaces logs with another id but the same initial voters.
//!
//! If an operator restores an old directory, one term can get two leaders, who commit different entries at one index. Members
//! detect that (`engine/divergence.rs` and decision 75).
//!
//! # The disk
//!
//! Each write is one transaction with one `fsync`. A snapshot replaces the log once the log has grown by the size of the state,
//! and at least 1 MiB. Commands wait while it is written.

mod applier;
mod comparison;
mod engine;
mod entry;
mod errors;
#[cfg(test)]
mod fixed_tests;
mod history;
mod limits;
mod links;
mod local;
mod log;
mod message;
mod outputs;
mod packed;
mod requests;
mod snapshot;
mod state_machine;
mod storage;
mod used_ids;
mod voters;

pub use applier::{Applier, Done, Job, decode_command};
pub use comparison::StateComparison;
pub use engine::{Engine, ReplicaInfo, Settings};
pub use entry::Entry;
pub use errors::{BadChange, Broken, NoQuorum};
pub use limits::{COMMAND_MAX, LogLimits, REPEAT_WITHIN};
pub use links::Links;
pub use message::Envelope;
pub use packed::CommandId;
pub use requests::{Outcome, Request};
pub use snapshot::{Appendix, Head, Snapshot};
pub use state_machine::{CommandStamp, StateMachine};
pub use storage::{Header, Stored, Write};
pub use voters::Change;
