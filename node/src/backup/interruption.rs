//! Turns Ctrl-C into an error, so that no partial copy of the secret key stays, and no profile is half moved.

use std::cell::Cell;
use std::io::{self, Read, Write};

use decury_platform::signals::Signals;

use super::BackupError;

pub(super) struct Interruption {
    signals: Signals,
    has_come: Cell<bool>,
}

/// A stream that fails from a signal on.
pub(super) struct Interruptible<'a, T> {
    stream: T,
    by: &'a Interruption,
}

impl Interruption {
    /// From now on, signals no longer end the process. So ask for the pass phrase first.
    pub(super) fn catch() -> io::Result<Interruption> {
        Ok(Interruption { signals: Signals::catch(|| {})?, has_come: Cell::new(false) })
    }

    pub(super) fn guard<T>(&self, stream: T) -> Interruptible<'_, T> {
        Interruptible { stream, by: self }
    }

    /// Replaces the result of work on a guarded stream, if a signal has come.
    pub(super) fn overrule<T>(&self, result: Result<T, BackupError>) -> Result<T, BackupError> {
        self.check().and(result)
    }

    fn check(&self) -> Result<(), BackupError> {
        if self.signals.poll().is_some() {
            self.has_come.set(true);
        }
        if self.has_come.get() { Err(BackupError::Interrupted) } else { Ok(()) }
    }
}

impl<T: Read> Read for Interruptible<'_, T> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.by.check().map_err(io::Error::other)?;
        self.stream.read(buffer)
    }
}

impl<T: Write> Write for Interruptible<'_, T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.by.check().map_err(io::Error::other)?;
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}
