//! Tests that need more than one crate or node: the simulator, and the harness of the end-to-end tests.

pub mod explore;
pub mod hostile_input;
pub mod linearizable;
pub mod sim;

/// Compiles the README's example.
#[cfg(doctest)]
#[doc = include_str!("../../README.md")]
struct Readme;
