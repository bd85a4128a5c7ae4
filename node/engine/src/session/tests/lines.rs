//! Thin and far lines between the nodes of a world.

use std::ops::Range;
use std::time::Duration;

use decury::base::time::Instant;
use decury_test_support::Bottleneck;

/// The headers of IP and UDP.
const HEADERS: usize = 28;

/// One direction of a line, which the datagrams from some nodes to some others share.
pub(super) struct Line {
    from: Range<usize>,
    to: Range<usize>,
    delay: Duration,
    pub(super) bottleneck: Bottleneck,
    /// The bytes that it has carried.
    pub(super) carried: usize,
}

impl Line {
    pub(super) fn new(
        from: Range<usize>,
        to: Range<usize>,
        kbit_per_s: u64,
        delay_ms: u64,
        queue_ms: u64,
    ) -> Line {
        let bottleneck = Bottleneck::new(kbit_per_s * 1_000, Duration::from_millis(queue_ms), None);
        Line { from, to, delay: Duration::from_millis(delay_ms), bottleneck, carried: 0 }
    }
}

/// Returns when a datagram has passed all lines on its way, unless one drops it.
pub(super) fn pass(
    lines: &mut [Line],
    now: Instant,
    (from, to): (usize, usize),
    bytes: usize,
) -> Option<Instant> {
    let mut at = now.since(Instant::ZERO);
    for line in lines.iter_mut().filter(|line| line.from.contains(&from) && line.to.contains(&to)) {
        at = line.bottleneck.pass(at, bytes + HEADERS)? + line.delay;
        line.carried += bytes + HEADERS;
    }
    Some(Instant::ZERO + at)
}
