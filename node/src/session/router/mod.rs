//! Passes input to the parts of a session.

mod commands;
mod driver;
mod effects;
mod events;
pub(super) mod waiting_lines;
