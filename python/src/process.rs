//! Tells a forked child from its parent, without a system call for each message.

use std::cell::Cell;
use std::time::{Duration, Instant};

use pyo3::prelude::*;

use crate::errors::raise;

/// The time for which a thread trusts the id that it has read. Forking an interpreter takes ten times as long or more.
///
/// A hook of `os.register_at_fork` would miss the forks of servers that embed Python, such as uWSGI.
const TRUSTED_FOR: Duration = Duration::from_micros(25);

thread_local! {
    static LAST: Cell<Option<(u32, Instant)>> = const { Cell::new(None) };
}

/// Returns the id of this process.
pub(crate) fn process_id() -> u32 {
    let now = Instant::now();
    if let Some((id, read_at)) = LAST.get()
        && now < read_at + TRUSTED_FOR
    {
        return id;
    }
    let id = std::process::id();
    LAST.set(Some((id, now)));
    id
}

/// Fails unless this is the process that has created a handle. Only there do the library's threads exist.
#[pyfunction]
pub(crate) fn check_process(creator: u32) -> PyResult<()> {
    if creator != process_id() {
        return Err(raise("Failed", "a node does not survive fork; create it in the process that uses it"));
    }
    Ok(())
}
