//! The protocol between nodes and the tracker, over TCP.
//!
//! [`messages`] lists the requests and answers, [`mail`] has what waits for absent users, [`figures`] has the
//! statistics that nodes report, [`stream`] packs all of them into frames, and [`frame_stream`] encrypts the frames.
//! [`allowance`] limits how much a node may send. [`token`] admits it to a closed tracker, and [`roster`] is the operator's
//! list of users.

pub mod allowance;
pub mod figures;
pub mod frame_stream;
pub mod mail;
pub mod messages;
pub mod roster;
pub mod status;
pub mod stream;
pub mod token;
pub mod tracker_key;
