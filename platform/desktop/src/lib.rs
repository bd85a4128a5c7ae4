//! What the messenger needs from a user's desktop, and the tracker does not.

pub mod autostart;
pub mod browser;
pub mod daemon;
pub mod local_socket;
pub mod notification;
pub mod program;
