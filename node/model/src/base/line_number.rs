//! The numbers of input lines inside the node. Each front end counts its own lines, and the upper bits name it.

use std::ops::RangeInclusive;

const LINE_BITS: u32 = 40;

/// The numbers of pages. They start again after the last one. 0 is the node's own front end.
pub const PAGES: RangeInclusive<u64> = 1..=(1 << 23) - 1;
/// The same for the clients of the local socket.
pub const LOCAL_CLIENTS: RangeInclusive<u64> = 1 << 23..=(u64::MAX >> LINE_BITS) - 1;

/// A line of one front end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LineNumber {
    pub front_end: u64,
    /// It starts at 1.
    pub line: u64,
}

impl LineNumber {
    /// Takes the number of an input line apart.
    pub fn split(number: u64) -> LineNumber {
        LineNumber { front_end: number >> LINE_BITS, line: number & ((1 << LINE_BITS) - 1) }
    }

    /// Returns the number that stands for this line inside the node.
    pub fn join(self) -> u64 {
        self.front_end << LINE_BITS | self.line
    }

    /// Whether the line comes from a client of the local socket.
    pub fn is_local(&self) -> bool {
        LOCAL_CLIENTS.contains(&self.front_end)
    }
}
