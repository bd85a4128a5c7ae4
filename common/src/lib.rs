//! Reliable messages in causal or total order for groups of up to ten members, over UDP and without a server.
//!
//! ```no_run
//! use decury::{Event, Node, Order};
//!
//! fn main() -> Result<(), decury::Error> {
//!     let node = Node::builder("ann").bind("0.0.0.0:7401").peer("192.0.2.2:7401").start()?;
//!     let lobby = node.join("lobby", Order::Total)?;
//!     node.send(lobby, "hello")?; // queued until the group is joined
//!     loop {
//!         match node.next_event()? {
//!             Event::Message(m) => println!("{}: {}", m.from, m.text()),
//!             Event::Left { .. } => return Ok(()),
//!             _ => {}
//!         }
//!     }
//! }
//! ```
//!
//! A message arrives at every member, or the member that lacks it is no longer in the group. All members see the same
//! joins, leaves and crashes ([`Event::View`]) at the same place between the messages.
//!
//! # Orders
//!
//! | [`Order`] | promise | cost |
//! |---|---|---|
//! | `Fifo` | Each sender's messages arrive in the order of sending. | none |
//! | `Causal` | An answer never arrives before its question. | none |
//! | `Total` | All members deliver one sequence. | three one-way trips |
//! | `Safe` | The same, and every member has a message before any delivers it, or it is marked: [`Message::uniform`]. | four one-way trips |
//!
//! # Two doors
//!
//! [`Node`] has its own socket and thread. Its calls block; [`Node::into_channel`] delivers events to a channel, and
//! the example `with_tokio` awaits them.
//!
//! [`Endpoint`] is the state machine under it, for programs with their own event loop. Time, datagrams and a random
//! number go in; datagrams, events and the next deadline come out. The example `own_loop` drives it over a socket of
//! the standard library, and a simulator runs the same code in virtual time.
//!
//! # Features
//!
//! - `io` (default): [`Node`] and the module `io`. Without it, the crate opens no socket, starts no thread and reads no
//!   clock.
//! - `internals`: shows the layers below [`Endpoint`] in the documentation. They may change with every version.
//!
//! Each layer uses only those above it in this list:
//!
//! | module | purpose |
//! |---|---|
//! | `base` | time, seeded randomness, identifiers, limits |
//! | `identity` | keys of users and nodes |
//! | `noise` | handshakes and encryption |
//! | `fault` | network faults such as loss and delay, for tests |
//! | `machine` | the interface of a state machine that uses UDP |
//! | `wire` | encodes and decodes frames |
//! | `channel` | encrypts and authenticates datagrams |
//! | `mesh` | heartbeats, round-trip times, suspicion, routes |
//! | `gossip` | discovery of other nodes and their groups |
//! | `multicast` | acknowledgements, repair, stability, windows |
//! | `order` | decides when a received message is delivered |
//! | `membership` | agrees on views |
//! | `group` | one group: combines the three layers above |
//! | `endpoint` | one node with all its groups |

#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod base;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod channel;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod endpoint;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod fault;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod gossip;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod group;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod identity;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
#[cfg(feature = "io")]
pub mod io;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod machine;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod membership;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod mesh;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod multicast;
#[cfg(feature = "io")]
mod node;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod noise;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod order;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod wire;

pub use base::id::{GroupName, MemberId, MessageId, UserName};
pub use base::limits::PeerLimits;
pub use base::time::Instant;
pub use endpoint::{
    Cause, Config, Endpoint, Event, JoinError, Message, SendError, VectorClock, ViewInfo, ViewMember,
};
pub use identity::{UserKey, UserSecret};
#[cfg(feature = "io")]
pub use io::random_bytes;
pub use machine::{Machine, Transmit, Wakeup};
#[cfg(feature = "io")]
pub use node::{Error, GivenUp, Node, NodeBuilder};
pub use order::Order;

/// Compiles the README's example.
#[cfg(doctest)]
#[doc = include_str!("../../README.md")]
struct Readme;
