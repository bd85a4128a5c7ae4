//! Finds out whether any thread will read the events while a thread waits to send.
//!
//! If so, the thread must wait, so that a slow reader slows it. If not, waiting would be a deadlock. The thread that read
//! last certainly reads nothing while it sends. Another reader may depend on the sender too, as through a full channel,
//! and only its silence shows that.

use std::thread::ThreadId;
use std::time::Duration;

use crate::base::time::Instant;

/// Time without a read after which a reader on another thread counts as absent.
const ABSENT_AFTER: Duration = Duration::from_secs(1);
/// The same once that has happened, so that a reader that depends on the sender does not cost a second each time.
const ABSENT_AGAIN: Duration = Duration::from_millis(20);
/// A read that happens after a sender has waited this long shows that the reader does not depend on it.
const INDEPENDENT_AFTER: Duration = Duration::from_millis(10);

/// A call that waits for room to send.
#[derive(Clone, Copy, Debug)]
pub(super) struct BlockedSender {
    pub(super) thread: ThreadId,
    /// Whether it uses the node's only handle.
    pub(super) is_sole: bool,
    pub(super) since: Instant,
}

/// The threads that read a node's events.
#[derive(Debug)]
pub(super) struct Readers {
    last: Option<ThreadId>,
    /// When a thread last asked for an event, or when the node started.
    read_at: Instant,
    /// Number of threads that wait for an event.
    waiting: usize,
    was_absent: bool,
}

impl Readers {
    pub(super) fn new(now: Instant) -> Readers {
        Readers { last: None, read_at: now, waiting: 0, was_absent: false }
    }

    /// Notes that a thread asks for an event. `waited` and `waits` say whether it has been waiting, and will be.
    pub(super) fn note(&mut self, now: Instant, thread: ThreadId, waited: bool, waits: bool) {
        (self.last, self.read_at) = (Some(thread), now);
        self.waiting = self.waiting + usize::from(waits) - usize::from(waited);
    }

    /// Whether the events are the sender's own to read.
    pub(super) fn is_own(&self, sender: &BlockedSender) -> bool {
        self.waiting == 0 && self.last.map_or(sender.is_sole, |last| last == sender.thread)
    }

    /// Returns for how long no thread has read.
    pub(super) fn silence(&self, now: Instant) -> Duration {
        if self.waiting > 0 { Duration::ZERO } else { now.since(self.read_at) }
    }

    /// Returns how much longer the sender can count on a reader, or `None` if no thread reads.
    pub(super) fn present_for(&mut self, now: Instant, sender: &BlockedSender) -> Option<Duration> {
        if self.is_own(sender) {
            return None;
        }
        self.was_absent &= self.read_at.since(sender.since) < INDEPENDENT_AFTER;
        let limit = if self.was_absent { ABSENT_AGAIN } else { ABSENT_AFTER };
        let left = limit.saturating_sub(self.silence(now));
        self.was_absent |= left.is_zero();
        Some(left).filter(|left| !left.is_zero())
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    fn at(millis: u64) -> Instant {
        Instant::from_micros(millis * 1_000)
    }

    fn sender(since: u64) -> BlockedSender {
        BlockedSender { thread: thread::current().id(), is_sole: false, since: at(since) }
    }

    fn other() -> ThreadId {
        thread::spawn(|| thread::current().id()).join().unwrap()
    }

    #[test]
    fn a_sender_does_not_wait_for_itself() {
        let mut readers = Readers::new(at(0));
        assert_eq!(readers.present_for(at(0), &BlockedSender { is_sole: true, ..sender(0) }), None);
        assert_eq!(readers.present_for(at(0), &sender(0)), Some(ABSENT_AFTER), "a reader may be starting");
        readers.note(at(1), thread::current().id(), false, false);
        assert_eq!(readers.present_for(at(1), &sender(1)), None);
    }

    #[test]
    fn a_reader_that_waits_for_events_is_never_absent() {
        let mut readers = Readers::new(at(0));
        readers.note(at(0), other(), false, true);
        assert_eq!(readers.present_for(at(60_000), &sender(0)), Some(ABSENT_AFTER));
    }

    #[test]
    fn a_reader_that_was_absent_gets_less_time_until_it_reads_while_a_sender_waits() {
        let (mut readers, reader) = (Readers::new(at(0)), other());
        readers.note(at(0), reader, false, false);
        assert!(readers.present_for(at(999), &sender(0)).is_some());
        assert_eq!(readers.present_for(at(1_000), &sender(0)), None);
        readers.note(at(1_001), reader, false, false);
        assert_eq!(readers.present_for(at(1_001), &sender(1_001)), Some(ABSENT_AGAIN));
        readers.note(at(1_015), reader, false, false);
        assert_eq!(readers.present_for(at(1_015), &sender(1_001)), Some(ABSENT_AFTER));
    }
}
