//! The data that survives the program: identity, current groups, messages, and unconfirmed private messages.
//!
//! A session issues tasks and reads answers. A [`Store`] performs the tasks, either on its own thread, in a file of
//! the data directory, or at once in [`memory`], where nothing survives. The thread combines all waiting tasks into
//! one transaction, so a busy node pays for one disk write per batch. The main loop never waits for the disk. When
//! too many tasks wait, it accepts nothing more from the session.
//!
//! If the file cannot be written, the session gets one error and continues. Records that could not be written wait
//! here, up to a limit, and are tried again.

#[cfg(feature = "io")]
mod export;
#[cfg(feature = "io")]
mod file;
pub mod memory;
#[cfg(feature = "io")]
mod shiviz;
#[cfg(feature = "io")]
mod transcript;

#[cfg(feature = "io")]
pub(crate) use file::format::FORMAT;
#[cfg(feature = "io")]
pub use file::{STORE_FILE, Store, exchange_user};
