//! Tests the TCP connections over real sockets on the loopback interface.

#![allow(clippy::unwrap_used, reason = "a setup that fails is a test that fails")]

mod alone;
mod client;
mod connections;
mod descriptors;
mod meeting;
mod support;
