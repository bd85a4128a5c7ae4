//! The node: the session engine and its front ends.
//!
//! [`session`] is the engine, sans-IO, and [`model`] has the data that goes in and out. [`timeline`] works out what people
//! see, and [`ui`] parses lines and formats events. The feature `io` adds the program's own parts: options (`cli`), the
//! user's key (`identity`), the `store`, its `backup`, the page for browsers (`web`), the engine of the lesson
//! (`playground`), the socket for the user's other processes (`local`), and the start and the main loop (`runtime`).

#[cfg(feature = "io")]
pub mod backup;
#[cfg(feature = "io")]
pub mod cli;
#[cfg(feature = "io")]
pub mod identity;
#[cfg(feature = "io")]
mod local;
pub mod model;
#[cfg(feature = "io")]
mod playground;
#[cfg(feature = "io")]
pub mod runtime;
pub mod session;
#[cfg(feature = "io")]
mod status;
#[cfg(feature = "io")]
pub mod store;
pub mod timeline;
pub mod ui;
#[cfg(feature = "io")]
mod user_files;
#[cfg(feature = "io")]
mod wake;
#[cfg(feature = "io")]
mod web;

#[cfg(feature = "io")]
#[doc(hidden)]
pub use web::answer_request;
