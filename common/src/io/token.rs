//! Tokens that identify sources of events in the poll.

use mio::Token;

/// The [`Waker`](super::Waker).
pub const WAKER: Token = Token(0);
/// The UDP socket.
pub const UDP: Token = Token(1);
/// The timer for wakeups finer than a millisecond.
pub const TIMER: Token = Token(2);
/// The sockets for IP multicast.
pub const CASTS_V4: Token = Token(usize::MAX - 1);
/// See [`CASTS_V4`].
pub const CASTS_V6: Token = Token(usize::MAX - 2);
/// Signals, if the program handles them through `signal-hook-mio`. This token and the next ones belong to the program.
pub const SIGNALS: Token = Token(3);
