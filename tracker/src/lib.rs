//! The tracker, where nodes find each other: it knows the users, their addresses and their groups.
//!
//! [`protocol`] is what nodes and the tracker send each other. [`directory`] is the tracker's knowledge, as a
//! deterministic state machine. [`server`] handles its clients without any I/O. [`query`] sends it a single request.
//! `host` (feature `io`) runs a server over real sockets, on a thread of any program, and `data` keeps its key.
//! [`store`] keeps the accounts. `ask` sends the requests of the subcommands, such as `reports`, and `cli` is the
//! command line of the `program`.
//!
//! [`client`] is a node's side of the protocol, without I/O. `meeting` runs it for a node of the library.

#[cfg(feature = "io")]
pub mod ask;
#[cfg(feature = "io")]
pub mod cli;
pub mod client;
#[cfg(feature = "io")]
pub mod data;
pub mod directory;
#[cfg(feature = "io")]
mod etcd_args;
#[cfg(feature = "io")]
mod groups;
#[cfg(feature = "io")]
pub mod host;
#[cfg(feature = "io")]
mod limit_args;
pub mod limits;
#[cfg(feature = "io")]
mod logger;
#[warn(missing_docs)]
#[cfg(feature = "meeting")]
pub mod meeting;
#[cfg(feature = "io")]
mod metrics;
#[cfg(feature = "io")]
pub mod program;
pub mod protocol;
pub mod query;
#[cfg(feature = "io")]
pub mod reports;
pub mod server;
pub mod store;
pub mod stream_machine;
#[cfg(feature = "meeting")]
pub mod tcp;
#[cfg(feature = "io")]
mod token_file;
#[cfg(feature = "io")]
mod users;
