//! All I/O of the library (feature `io`): sockets, the event loop, the real clock, real randomness.
//!
//! A program needs a [`Driver`]. It owns a [`Udp`] socket for a [`Machine`](crate::machine::Machine) and the
//! [`SystemClock`], and returns the [`Waker`]. [`token`] lists the reserved poll tokens, and [`limits`] has every
//! limit. [`random_u64`] draws seeds, and [`reachable_at`] returns this machine's addresses.
//!
//! This module does not know the protocol. Nothing that a peer does is an error for the program: garbage, floods,
//! resets and slow readers are limited, counted and logged.
//!
//! A program's main loop is short:
//!
//! ```no_run
//! # use decury::io::{token, Driver};
//! # use decury::machine::Machine;
//! # fn run(mut session: impl Machine) -> std::io::Result<()> {
//! let mut driver = Driver::new()?;
//! driver.bind_udp("[::]:0".parse().unwrap())?;
//! let waker = driver.waker(); // for the threads that feed the program
//! loop {
//!     driver.wait(session.poll_timeout())?; // sleeps until there is something to do
//!     if driver.has_event(token::SIGNALS) {
//!         break;
//!     }
//!     driver.receive(&mut session); // arrived datagrams, then the timeout if it is due
//!     let now = driver.now();
//!     // ... the program's own commands, at `now` ...
//!     driver.transmit(&mut session);
//!     // ... the program's own events ...
//! }
//! # Ok(()) }
//! ```
//!
//! Each datagram comes with the time at which it was read. All later calls of a turn use the same time. The work of
//! every call is bounded. If some is left, the next `wait` does not sleep.

mod bind;
mod broadcast;
mod casts;
mod clock;
mod denial;
mod dialable;
mod driver;
mod entropy;
mod interfaces;
pub mod limits;
mod local_network;
mod multicast_group;
mod overflow;
mod per_process;
mod resolver;
mod sources;
mod spin_guard;
mod timer;
pub mod token;
mod udp;
mod waker;

pub use bind::bind;
pub use clock::SystemClock;
pub use dialable::dialable;
pub use driver::Driver;
pub use entropy::{NoEntropy, random_bytes, random_u64};
pub use interfaces::{is_own, nearby_address, reachable_at};
pub use local_network::LocalNetwork;
// The Python package needs it too.
#[doc(hidden)]
pub use per_process::PerProcess;
pub(crate) use resolver::{LookUp, ask_system};
pub use resolver::{ResolvedName, Resolver};
pub use udp::{Udp, UdpStats};
pub use waker::Waker;
