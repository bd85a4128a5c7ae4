//! The protocol between nodes and the tracker, over TCP.
//!
//! [`messages`] lists the requests and answers, [`mail`] has what waits for absent users, [`figures`] has the
//! statistics that nodes report, [`stream`] packs all of them into frames, and [`frame_stream`] encrypts the frames.
//! [`allowance`] limits how much a node may send. [`token`] admits it to a closed tracker, and [`roster`] is the operator's
//! list of users.
//!
//! The members of a group decide who is in it. The tracker only remembers what they report, and introduces them.
//!
//! After a Noise handshake, each frame is an encrypted `postcard` value of at most 16,384 bytes. Requests are numbered, and can be
//! pipelined or safely repeated. A node gives up when an answer is three seconds late, or one second if it knows another tracker.
//!
//! The tracker guarantees this:
//!
//! - A user name belongs to one connected node at a time, and a group name to one group. If Ann signs in from a second node, that
//!   one takes over her name at once, and the first one stands by (`server/own_nodes.rs`).
//! - Every request except `Relay` is answered in order, or the connection ends.
//! - A change to an account or mailbox is on disk before the tracker answers.
//! - A client that floods, stalls or sends garbage harms no other connection, though it can use up capacity.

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
