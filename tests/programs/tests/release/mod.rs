//! Guards the promises to users of each release: their programs keep working, and their data opens whole.
//!
//! The tests in `mixed` need the releases' programs. `scripts/release-check` builds those, and runs them.

mod builds;
mod hearing;
mod library;
mod library_0_2;
mod library_0_3;
mod library_0_4;
mod library_0_5;
mod library_0_6;
mod library_0_7;
mod map;
mod mixed;
mod stored;
mod threads;
mod versions;
