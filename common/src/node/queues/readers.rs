//! Finds out whether anyone will read the events while a thread or task waits to send.
//!
//! If so, the sender must wait, so that a slow reader slows it. If not, waiting would be a deadlock. Whoever read last
//! reads nothing while it sends. Another reader may depend on the sender too, as through a full channel, and only its
//! silence shows that. Threads and tasks are told apart by their wakers.

use std::task::Waker;
use std::time::Duration;

use super::waiters::Waiters;
use crate::base::time::Instant;

/// Time without a read after which another reader counts as absent.
const ABSENT_AFTER: Duration = Duration::from_secs(1);
/// The same once that has happened, so that a reader that depends on the sender does not cost a second each time.
const ABSENT_AGAIN: Duration = Duration::from_millis(20);
/// A read that happens after a sender has waited this long shows that the reader does not depend on it.
const INDEPENDENT_AFTER: Duration = Duration::from_millis(10);

/// A call that waits for room to send.
#[derive(Clone, Debug)]
pub(super) struct BlockedSender {
    pub(super) waker: Waker,
    /// Whether it uses the only handle that could read.
    pub(super) is_sole: bool,
}

/// The threads and tasks that read a queue of events.
#[derive(Debug, Default)]
pub(super) struct Readers {
    pub(super) waiting: Waiters,
    last: Option<Waker>,
    /// Whether one has asked for an event since the last [`Readers::observe`]. So a read needs no clock.
    has_read: bool,
    read_at: Option<Instant>,
    was_absent: bool,
}

impl Readers {
    /// Notes that a thread or task asks for an event.
    #[inline]
    pub(super) fn note(&mut self, waker: &Waker) {
        self.has_read = true;
        if !self.last.as_ref().is_some_and(|last| last.will_wake(waker)) {
            self.last = Some(waker.clone());
        }
    }

    /// Whether anyone has ever asked for an event.
    pub(super) fn has_had_any(&self) -> bool {
        self.last.is_some()
    }

    /// Wakes the readers, which counts as a read.
    pub(super) fn wake(&mut self, woken: &mut Vec<Waker>) {
        self.has_read |= self.waiting.len() > 0;
        self.waiting.wake(woken);
    }

    /// Returns when the last read was, or the first call if there was none.
    pub(super) fn observe(&mut self, now: Instant) -> Instant {
        if std::mem::take(&mut self.has_read) {
            self.read_at = Some(now);
        }
        *self.read_at.get_or_insert(now)
    }

    /// Whether the events are the sender's own to read.
    pub(super) fn is_own(&self, sender: &BlockedSender) -> bool {
        let is_last = self.last.as_ref().map_or(sender.is_sole, |last| last.will_wake(&sender.waker));
        is_last && !self.waiting.has_other_than(&sender.waker)
    }

    /// Returns for how long no one has read.
    pub(super) fn silence(&mut self, now: Instant) -> Duration {
        if self.waiting.len() > 0 { Duration::ZERO } else { now.since(self.observe(now)) }
    }

    /// Whether a sender that has been waiting `since` then cannot count on a reader.
    pub(super) fn is_absent(&mut self, now: Instant, sender: &BlockedSender, since: Instant) -> bool {
        if self.is_own(sender) {
            return true;
        }
        self.was_absent &= self.observe(now).since(since) < INDEPENDENT_AFTER;
        let is_absent = self.silence(now) >= if self.was_absent { ABSENT_AGAIN } else { ABSENT_AFTER };
        self.was_absent |= is_absent;
        is_absent
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::call::unparker;

    fn at(millis: u64) -> Instant {
        Instant::from_micros(millis * 1_000)
    }

    fn sender() -> BlockedSender {
        BlockedSender { waker: unparker(), is_sole: false }
    }

    #[test]
    fn a_sender_does_not_wait_for_itself() {
        let (mut readers, sender) = (Readers::default(), sender());
        assert!(readers.is_absent(at(0), &BlockedSender { is_sole: true, ..sender.clone() }, at(0)));
        assert!(!readers.is_absent(at(0), &sender, at(0)), "a reader may be starting");
        readers.note(&sender.waker);
        assert!(readers.is_absent(at(1), &sender, at(1)));
    }

    #[test]
    fn a_reader_that_waits_for_events_is_never_absent() {
        let mut readers = Readers::default();
        readers.observe(at(0));
        readers.waiting.add(&unparker());
        assert!(!readers.is_absent(at(60_000), &sender(), at(0)));
        readers.wake(&mut Vec::new());
        assert!(!readers.is_absent(at(60_001), &sender(), at(0)), "it is about to read");
    }

    #[test]
    fn a_reader_that_was_absent_gets_less_time_until_it_reads_while_a_sender_waits() {
        let (mut readers, reader, sender) = (Readers::default(), unparker(), sender());
        let mut is_absent_after = |read, now, since| {
            readers.note(&reader);
            readers.observe(at(read));
            readers.is_absent(at(now), &sender, at(since))
        };
        assert!(!is_absent_after(0, 999, 0) && is_absent_after(0, 1_000, 0));
        assert!(is_absent_after(1_001, 1_021, 1_001));
        assert!(!is_absent_after(1_030, 2_000, 1_001));
    }
}
