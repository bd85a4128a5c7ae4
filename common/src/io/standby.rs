//! Lets one thread watch a [`Driver`] while no other one waits in it.
//!
//! The driver's poll is itself an event source in a second poll. Switching that off and on wakes no thread.

use std::io;

use super::Driver;

/// The second poll.
#[derive(Debug)]
pub(crate) struct Standby {
    poll: mio::Poll,
    events: mio::Events,
}

/// Says whether the driver's events end a wait of its [`Standby`].
#[derive(Debug)]
pub(crate) struct StandbySwitch {
    #[cfg(target_os = "linux")]
    registry: mio::Registry,
}

impl Standby {
    /// Waits until the driver has an event while the switch is on. It may return earlier.
    pub(crate) fn wait(&mut self) -> io::Result<()> {
        match self.poll.poll(&mut self.events, None) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(()),
            result => result,
        }
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use std::io;
    use std::os::fd::AsRawFd as _;

    use mio::unix::SourceFd;
    use mio::{Events, Interest, Poll, Token};

    use super::{Driver, Standby, StandbySwitch};

    /// A poll is never writable, so this interest means none.
    const OFF: Interest = Interest::WRITABLE;

    impl Standby {
        /// Returns the standby of a driver, switched off, or `None` if the system has no such thing.
        pub(crate) fn of(driver: &Driver) -> io::Result<Option<(Standby, StandbySwitch)>> {
            let poll = Poll::new()?;
            poll.registry().register(&mut SourceFd(&driver.registry().as_raw_fd()), Token(0), OFF)?;
            let switch = StandbySwitch { registry: poll.registry().try_clone()? };
            Ok(Some((Standby { poll, events: Events::with_capacity(1) }, switch)))
        }
    }

    impl StandbySwitch {
        /// Switches. Events that the driver has already count too.
        pub(crate) fn set(&self, driver: &Driver, is_on: bool) -> io::Result<()> {
            let interest = if is_on { Interest::READABLE } else { OFF };
            self.registry.reregister(&mut SourceFd(&driver.registry().as_raw_fd()), Token(0), interest)
        }
    }
}

#[cfg(not(target_os = "linux"))]
impl Standby {
    pub(crate) fn of(_: &Driver) -> io::Result<Option<(Standby, StandbySwitch)>> {
        Ok(None)
    }
}

#[cfg(not(target_os = "linux"))]
impl StandbySwitch {
    pub(crate) fn set(&self, _: &Driver, _: bool) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
