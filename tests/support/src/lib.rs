//! What the unit tests of several crates share.

#![allow(clippy::unwrap_used, reason = "a setup that fails is a test that fails")]

mod bottleneck;
mod fixed_bytes;
mod scratch_dir;

use proptest::test_runner::{Config, RngSeed};

pub use bottleneck::Bottleneck;
pub use fixed_bytes::FixedBytes;
pub use scratch_dir::{ScratchDir, has_content, is_same};

/// Returns the settings of a property test that is the same in each run.
pub fn seeded(cases: u32) -> Config {
    Config { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() }
}

/// Whether the engine's stories run with constant heartbeats, as `node` does. `scripts/release-check` asks for that too.
pub fn wants_heartbeats() -> bool {
    std::env::var_os("TEST_HEARTBEATS").is_some()
}

/// Returns how many rounds a seeded test runs: a fifth in the quick tier, and all of them for `.ci/run`.
pub fn rounds(all: u64) -> u64 {
    if std::env::var_os("TEST_ALL_ROUNDS").is_some() { all } else { all.div_ceil(5) }
}
