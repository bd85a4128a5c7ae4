//! Tokens that identify sources of events in the poll.

use mio::Token;

/// The [`Waker`](super::Waker).
pub const WAKER: Token = Token(0);
/// The UDP socket.
pub const UDP: Token = Token(1);
/// The timer for wakeups finer than a millisecond.
pub const TIMER: Token = Token(2);
/// Signals, if the program handles them through `signal-hook-mio`. This token and all above it belong to the program.
pub const SIGNALS: Token = Token(3);
