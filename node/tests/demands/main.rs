//! Shows with real programs that Decury does what it was made for (`tests/README.md`). These need no tool beyond Rust.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is tests, the helpers too")]

#[path = "../../../tests/bench/src/blocking_client.rs"]
#[allow(dead_code, reason = "these tests need only a part of it")]
mod blocking_client;
#[path = "../../../tests/programs/tests/e2e/example.rs"]
#[allow(dead_code, reason = "these tests need only a part of it")]
mod example;
#[path = "../../../tests/programs/tests/e2e/harness.rs"]
#[allow(dead_code, reason = "these tests need only a part of it")]
mod harness;
#[path = "../../../tests/programs/tests/e2e/process.rs"]
#[allow(dead_code, reason = "these tests need only a part of it")]
mod process;
#[path = "../../../tests/programs/tests/e2e/tracker_program/support.rs"]
#[allow(dead_code, reason = "these tests need only a part of it")]
mod tracker_program;

mod crash;
mod figures;
mod groups;
mod heartbeats;
mod meeting;
mod orders;
mod private;
mod small_node;
