//! The node: the session engine and its front ends.
//!
//! [`session`] is the engine, sans-IO. [`model`] has the data that
//! goes in and out. [`store`] persists the session's records. [`ui`] parses lines into commands
//! and formats events as lines. The feature `io` adds the program's own parts: its start (`program`), arguments (`cli`), `remembered` settings, the data
//! directory (`data_dir`), the user's key (`identity`), the network access (`network`), the choice of the front end
//! (`front_end`), the page for browsers (`web`), the tracker in this process (`own_tracker`), and the main loop
//! (`runtime`).

#[cfg(feature = "io")]
pub mod cli;
#[cfg(feature = "io")]
pub mod data_dir;
#[cfg(feature = "io")]
mod front_end;
#[cfg(feature = "io")]
pub mod identity;
pub mod identity_file;
#[cfg(feature = "io")]
pub mod limit_args;
#[cfg(feature = "io")]
mod local_time;
pub mod model;
#[cfg(feature = "io")]
mod network;
#[cfg(feature = "io")]
mod own_tracker;
#[cfg(feature = "io")]
pub mod pass_phrase;
#[cfg(feature = "io")]
pub mod program;
#[cfg(feature = "io")]
mod remembered;
#[cfg(feature = "io")]
mod runtime;
pub mod session;
#[cfg(feature = "io")]
mod status;
pub mod store;
pub mod ui;
#[cfg(feature = "io")]
mod user_files;
#[cfg(feature = "io")]
mod version;
#[cfg(feature = "io")]
mod wake;
#[cfg(feature = "io")]
mod web;
