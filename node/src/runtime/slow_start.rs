//! Tells the user if the start takes long. Until the data is open, no front end runs that could say so.

use std::io;
use std::thread;
use std::time::Duration;

use crossbeam_channel::{RecvTimeoutError, Sender, bounded};
use decury_platform::status::print_status;

use crate::local::launch::SLOW_START;

/// How long the start may be silent.
const SILENT_FOR: Duration = Duration::from_secs(2);

/// Prints one line, unless it is dropped in time.
pub(super) struct SlowStartWatch {
    _running: Sender<()>,
}

impl SlowStartWatch {
    pub(super) fn start() -> io::Result<SlowStartWatch> {
        let (running, done) = bounded(0);
        thread::Builder::new().name("start".to_owned()).spawn(move || {
            if done.recv_timeout(SILENT_FOR) == Err(RecvTimeoutError::Timeout) {
                print_status(SLOW_START);
            }
        })?;
        Ok(SlowStartWatch { _running: running })
    }
}
