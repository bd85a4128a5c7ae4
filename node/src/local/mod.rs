//! The local socket, through which `decury` reaches the node that runs already.
//!
//! The `client` sends one task, and prints what comes back. If no node runs, it can `launch` one. The node runs the task on a
//! thread, as a front end beside its own: `screen`, `send`, `pipe`, `tail` or `status`. Each has a `connection`, which submits
//! commands, gets events and subscribes to the timeline. `server` is the main loop's end of these. `frames` says what
//! travels, and `address` where.
//!
//! `decury stop` must work although files get deleted and disks fill up. So the node holds a lock on the empty file
//! `%process`, by which the system names its process: a PID file would need room, and could name one that has ended. The
//! node makes the socket and the locks again when it finds them gone. Where a directory cannot have a socket, Linux gets
//! an abstract one. That has no permissions, so both ends check the other's user id.

mod address;
pub(crate) mod client;
mod connection;
#[cfg(test)]
#[cfg(unix)]
mod fixed_tests;
mod frames;
mod joining;
pub(crate) mod launch;
mod lines;
mod pipe;
mod screen;
mod send;
mod server;
mod status;
mod surroundings;
mod tail;
mod tasks;
mod terminal;

pub(crate) use address::{PROCESS_FILE, Socket};
pub(crate) use frames::{Call, Task};
pub(crate) use lines::send_lines;
pub(crate) use server::{LocalServer, Wish};
pub(crate) use surroundings::Surroundings;
