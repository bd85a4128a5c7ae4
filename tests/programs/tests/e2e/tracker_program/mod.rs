//! Tests the program `tracker` over real sockets, and a tracker on a thread of this process.
#![allow(clippy::unwrap_used, reason = "all of this is tests, the helpers too")]

mod accounts;
#[path = "../tcp/alone.rs"]
mod alone;
mod clients;
mod closed;
mod hosted;
mod reports;
mod settings;
mod starting;
mod status;
mod support;
