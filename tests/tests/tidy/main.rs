//! Tests of project rules that no compiler checks. Each failure names the place, the violation and the reason for the
//! rule.

#![allow(clippy::unwrap_used, reason = "a source tree that cannot be read is a test that fails")]

mod circles;
mod excuses;
mod fixed_bytes;
mod languages;
mod layers;
mod leftovers;
mod pages;
mod purity;
mod rust;
mod tree;

/// Fails if there are complaints, with all of them and the reason for the rule.
fn verdict(complaints: Vec<String>, why: &str) {
    assert!(complaints.is_empty(), "\n{}\n\nWhy: {why}\n", complaints.join("\n"));
}
