//! The messenger without a front end.
//!
//! A [`session`] takes commands and datagrams, and returns events, datagrams and tasks for the disk. It does no I/O. The
//! [`store`] does the tasks about its database, and [`user_files`] those about the files that users offer each other.
//! Tests join the three on the [`rig`].

pub mod rig;
pub mod session;
pub mod store;
pub mod user_files;
