//! Guards the promises to users: data of each release opens whole, and programs for the latest one keep working.
//!
//! The tests in `mixed` need that release's programs. `scripts/release-check` builds those, and runs them.

mod builds;
mod hearing;
mod map;
mod mixed;
mod stored;
mod threads;
mod versions;
