//! The programs `decury` and `node`, which join the engine with its front ends.
//!
//! [`runtime`] has the start and the main loop, and [`cli`] the options. [`identity`] and [`backup`] save the user's key
//! and data, and `local` is the socket for the user's other processes.

pub mod backup;
pub mod cli;
pub mod identity;
mod local;
pub mod runtime;
