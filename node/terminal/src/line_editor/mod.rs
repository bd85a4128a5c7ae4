//! The line editor at a terminal, and the screen that it shares with the output.

pub mod editor;
mod entry;
mod keys;
pub mod line_history;
pub(super) mod paste;
mod rows;
pub mod screen;
pub mod terminal_modes;
