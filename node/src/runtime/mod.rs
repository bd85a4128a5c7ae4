//! The program around the session: sockets, signals, front end, and the main loop.
//!
//! | thread | job |
//! |---|---|
//! | main | the host's loop: session, UDP socket, and connections to trackers (`runtime/host.rs`) |
//! | `visitor` | the same loop for one visitor (`runtime/guest.rs`) |
//! | `store` | SQLite; one for each loop |
//! | `files`, `read-file-N` | read and write pieces of files; hash whole files; one set for each loop |
//! | `input` | reads lines, runs the line editor, or runs the terminal UI |
//! | `output` | prints events, or passes them to the terminal UI |
//! | `terminal`, `keys` | read and decode the terminal's bytes for the terminal UI |
//! | `web` | HTTP, TLS and WebSockets for all browsers |
//! | `local`, `client`, `task` | accept local clients; read one's socket; run its task |
//! | `backup`, `welcome` | write or check a backup for a screen; work on the answer to the first page |
//! | `start` | says so if the data takes long to open |
//! | `browser` | starts the browser, and waits for its end |
//! | `notifier` | shows notifications on the desktop |
//! | `tracker` | the built-in tracker, as with `--host` |
//! | `resolver`, `signals`, `reader` | look up host names; wait for signals; notice that the output's reader has left |

mod browser;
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
mod script;
mod slow_start;
mod start;
mod upkeep;
mod welcome;

pub use config::config_of_options;

/// Returns a function that ends a wait of this loop. The engine's threads know nothing of the poll.
fn wake(driver: &decury::io::Driver) -> impl Fn() + Send + Sync + use<> {
    let waker = driver.waker();
    move || waker.wake()
}
