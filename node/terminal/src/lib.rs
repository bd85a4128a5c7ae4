//! Front ends: they turn text into commands, and events into text. None of them holds protocol state.
//!
//! [`input`] parses lines into commands for all front ends, and [`model`] holds the state that all of them show.
//! [`line_mode`] is for people and pipes, [`json_mode`] for programs. The feature `io` adds the threads of a front
//! end (`threads`), the line editor for terminals (`terminal`) and the full screen (`tui`).

mod arguments;
mod colour;
mod command_table;
pub mod complete;
mod figures;
mod file_lines;
pub mod input;
pub mod json_mode;
mod line_kind;
pub mod line_mode;
pub mod line_reader;
mod lists;
pub mod model;
pub mod naming;
mod nearby_lines;
mod qr_code;
mod sleep_summary;
mod status_lines;
mod suggest;
#[cfg(feature = "io")]
pub mod terminal;
#[cfg(feature = "io")]
pub mod threads;
#[cfg(feature = "io")]
pub mod tui;
#[cfg(feature = "io")]
pub(crate) mod typed;
mod words;

use std::io;

use crate::model::SessionEvent;

/// A front end that shows events.
pub trait FrontEnd {
    /// Shows an event that happened at `at` (microseconds since 1970). An error means that the output is closed.
    fn show(&mut self, at: u64, event: &SessionEvent) -> io::Result<()>;

    /// Flushes the output, because no more events are waiting.
    fn flush(&mut self) -> io::Result<()>;
}
