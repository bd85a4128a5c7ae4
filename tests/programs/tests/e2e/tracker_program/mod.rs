//! Tests the program `tracker` over real sockets, and a tracker on a thread of this process.

mod accounts;
#[path = "../../../../../tracker/tests/tcp/alone.rs"]
mod alone;
#[path = "../../../../bench/src/blocking_client.rs"]
mod blocking_client;
mod clients;
mod closed;
mod hosted;
mod reports;
mod settings;
mod starting;
mod status;
mod support;
