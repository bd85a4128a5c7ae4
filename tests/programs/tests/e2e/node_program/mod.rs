//! Tests of the program `node` as a user starts it: its output and its exit.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is tests, the helpers too")]

mod identity;
mod input;
mod run;
mod settings;
mod start;
mod stop;
