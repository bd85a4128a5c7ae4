//! Guards the promises to users of release 0.1.0: their programs keep working, and their data opens whole.
//!
//! The tests in `mixed` need the release's programs. `scripts/release-check` builds those, and runs them.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is tests, the helpers too")]

#[path = "../e2e/harness.rs"]
#[allow(dead_code, reason = "these tests need only a part of it")]
mod harness;
#[path = "../e2e/process.rs"]
#[allow(dead_code, reason = "these tests need only a part of it")]
mod process;

mod library;
mod mixed;
mod stored;
mod versions;
