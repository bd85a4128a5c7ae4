//! A linearizable replicated state machine (`docs/internals/replication.md`).
//!
//! The [`Engine`] agrees with the other members on a log, and never waits for anything else. It hands [`Job`]s to the
//! [`Applier`], which runs the application's code, and [`Write`]s to the disk. [`Links`] connect it to an endpoint.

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
