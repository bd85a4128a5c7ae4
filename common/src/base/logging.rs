//! The library's way to the application's logger.
//!
//! A logger is the application's code: it may block, take the application's locks, or call the library. A `Node` can
//! afford none of that, so it diverts all records to a thread of their own. The macros here follow that diversion, and are
//! otherwise those of `log`.

use log::Log;
use once_cell::race::OnceBox;

/// Unlike a `OnceLock`, it has no lock that a fork could leave closed.
static DIVERSION: OnceBox<&'static dyn Log> = OnceBox::new();

/// Returns the logger that takes the library's records.
pub fn logger() -> &'static dyn Log {
    DIVERSION.get().copied().unwrap_or_else(log::logger)
}

/// Sends all further records of the library to this logger, for as long as the process runs.
#[cfg(feature = "io")]
pub(crate) fn divert(to: &'static dyn Log) {
    DIVERSION.get_or_init(|| Box::new(to));
}

macro_rules! record {
    ($level:expr, $($text:tt)+) => {
        ::log::log!(logger: $crate::base::logging::logger(), $level, $($text)+)
    };
}

macro_rules! error {
    ($($text:tt)+) => { $crate::base::logging::record!(::log::Level::Error, $($text)+) };
}

// A macro that is defined as `warn` cannot be exported, because an attribute has that name.
macro_rules! warning {
    ($($text:tt)+) => { $crate::base::logging::record!(::log::Level::Warn, $($text)+) };
}

macro_rules! info {
    ($($text:tt)+) => { $crate::base::logging::record!(::log::Level::Info, $($text)+) };
}

macro_rules! debug {
    ($($text:tt)+) => { $crate::base::logging::record!(::log::Level::Debug, $($text)+) };
}

pub(crate) use {debug, error, info, record, warning as warn};
