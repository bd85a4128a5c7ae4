//! The program around the session: sockets, signals, front end, and the main loop.

mod client;
mod config;
mod data_location;
mod error;
mod front_end;
mod guest;
mod host;
pub(crate) mod lesson;
mod local_time;
mod main_loop;
mod network;
mod new_device;
mod notifier;
mod own_tracker;
mod posting;
pub mod program;
mod start;
mod upkeep;
mod welcome;

pub use config::config_of_options;
