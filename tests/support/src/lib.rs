//! What the unit tests of several crates share.

#![allow(clippy::unwrap_used, reason = "a setup that fails is a test that fails")]

mod scratch_dir;

use proptest::test_runner::{Config, RngSeed};

pub use scratch_dir::{ScratchDir, has_content, is_same};

/// Returns the settings of a property test that is the same in each run.
pub fn seeded(cases: u32) -> Config {
    Config { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() }
}
