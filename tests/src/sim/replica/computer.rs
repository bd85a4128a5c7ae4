//! The disk and the health of a host, which outlast its program.

use decury::base::time::Instant;
use decury::replica::{Stored, Write};

#[derive(Debug, Default)]
pub(super) struct Computer {
    pub(super) stored: Stored,
    /// The copies that the operator has made of it.
    pub(super) backups: Vec<Stored>,
    /// The write that is not synced.
    pub(super) cached: Option<Write>,
    pub(super) is_full: bool,
    /// Until when the disk and the application do nothing, in the world's time.
    pub(super) disk_hangs_until: Instant,
    pub(super) apply_hangs_until: Instant,
    /// Whether it holds a state that has been used.
    pub(super) remembers: bool,
    /// Whether its replica has stopped because of the disk.
    pub(super) has_stopped: bool,
}

impl Computer {
    pub(super) fn sync(&mut self) {
        if let Some(write) = self.cached.take() {
            self.stored.apply(write);
            assert!(self.stored.is_whole(), "a restart would refuse this disk");
        }
    }

    pub(super) fn heal(&mut self) {
        self.is_full = false;
        self.disk_hangs_until = Instant::ZERO;
        self.apply_hangs_until = Instant::ZERO;
    }
}
