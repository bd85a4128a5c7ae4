//! The front ends at a terminal. None of them holds protocol state.
//!
//! [`line_mode`] prints events for people and pipes, and [`line_editor`] lets a person type between them. [`tui`] fills the
//! screen. [`model`] holds the state that all of them show, and [`threads`] connects them with the main loop.

mod colour;
mod complete;
mod figures;
mod file_lines;
pub mod line_editor;
pub mod line_mode;
mod lists;
pub mod model;
mod nearby_lines;
mod sleep_summary;
mod status_lines;
pub mod threads;
pub mod tui;
mod turns;
