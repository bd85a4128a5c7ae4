//! The data that survives the program: identity, current groups, messages, and unconfirmed private messages.
//!
//! A session issues tasks and reads answers. A [`Store`] performs the tasks on its own thread, in a
//! [`Database`]: a file of the data directory, or memory only. The thread combines all waiting tasks into
//! one transaction, so a busy node pays for one disk write per batch. The main loop never waits for the disk. When
//! too many tasks wait, it accepts nothing more from the session.
//!
//! If the file cannot be written, the session gets one error and continues. Records that could not be written wait
//! here, up to a limit, and are tried again.
//!
//! A durable write takes far longer than a delivery. So only events that promise something wait for their record: a join,
//! a departure, and both ends of a private message. The last deliveries before a kill may be missing, and arrive again. A
//! damaged, empty or newer file is refused, never replaced.

mod accepting;
mod amending;
#[cfg(test)]
mod amending_tests;
mod batch;
mod comparing;
mod copies;
pub mod data_dir;
mod database;
mod digests;
mod erasing;
#[cfg(test)]
mod erasing_tests;
mod export;
mod file_room;
mod file_tasks;
#[cfg(test)]
mod file_tests;
mod filing;
#[cfg(test)]
mod fixed_tests;
mod format;
mod former_files;
mod gaps;
#[cfg(test)]
mod history_tests;
mod limit;
mod offers;
#[cfg(test)]
mod opening_tests;
mod passing_on;
mod pinning;
#[cfg(test)]
mod pinning_tests;
mod place;
mod read_marks;
mod reading;
mod receipts;
mod restoring;
mod row;
mod rows;
pub mod scratch;
mod search;
#[cfg(test)]
mod search_tests;
mod serving;
mod shiviz;
pub mod snapshot;
mod sweeping;
#[cfg(test)]
mod sync_tests;
#[cfg(test)]
mod tests;
mod thread;
mod transcript;
mod trimming;
mod trouble;
mod unread;
mod unsaved;
mod wiping;
mod worker;

pub use database::Database;
pub use format::FORMAT;
pub use limit::HistoryLimit;
pub use thread::{STORE_FILE, Store, discard_user, exchange_user};
