//! Passes input to the parts of a session, and the effects of each part to the others.
//!
//! Input comes from the user (`commands`, `group_lines`), the endpoint (`events`), the tracker (`tracker_events`) and the
//! `driver`. A handler leaves follow-up work to `effects`, which runs it in one loop, unless that work must come first,
//! as in `keys`. `records` shows each part what the others have stored.

mod commands;
mod devices;
mod driver;
mod dropping;
mod effects;
mod erasing;
mod events;
mod group_lines;
mod joining;
mod keys;
mod leaving;
mod people;
mod phases;
mod questions;
mod recalling;
mod records;
mod saved_lines;
mod screens;
mod tracker_events;
mod waiting_lines;

pub(super) use waiting_lines::WaitingLines;
