//! Decides when a task that always finds an event must let the other tasks of its thread run.
//!
//! The budget belongs to the thread and not to a queue. Otherwise a task that selects between two busy groups would always
//! find one of them ready. Once it is spent, each queue says "pending" once. When one of those is asked again, the task has
//! been suspended in between, and a new budget begins.

use std::time::{Duration, Instant};

/// Events from one look at the clock to the next.
const EVENTS: u32 = 32;
/// The time for which a task may keep its thread in any case. A yield takes two wake-ups, so it should be rare.
const SLICE: Duration = Duration::from_millis(5);

/// Tells queues apart by their addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QueueId(pub(super) usize);

/// How long the tasks of one thread have been taking events without a wait.
#[derive(Debug)]
pub(super) struct Budget {
    began_at: Instant,
    events: u32,
    /// Once the budget is spent: the queues that have said "pending" for that reason.
    yielded: Option<Vec<QueueId>>,
    /// The queue that was found empty last. Its next event is free, since a task has waited for it.
    awaited: Option<QueueId>,
}

impl Budget {
    pub(super) fn new() -> Budget {
        Budget { began_at: Instant::now(), events: 0, yielded: None, awaited: None }
    }

    /// Whether a task that asks this queue must yield instead.
    pub(super) fn must_yield(&mut self, queue: QueueId) -> bool {
        let Some(yielded) = &mut self.yielded else { return false };
        if yielded.contains(&queue) {
            *self = Budget::new();
            return false;
        }
        yielded.push(queue);
        true
    }

    /// Notes that a task has found this queue empty.
    pub(super) fn note_wait(&mut self, queue: QueueId) {
        self.awaited = Some(queue);
    }

    /// Notes that a task has taken an event from this queue.
    pub(super) fn note_event(&mut self, queue: QueueId) {
        if self.awaited == Some(queue) {
            self.awaited = None;
            return;
        }
        self.events += 1;
        if self.events == EVENTS {
            self.events = 0;
            if self.began_at.elapsed() >= SLICE {
                self.yielded = Some(Vec::new());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUSY: QueueId = QueueId(1);
    const OTHER: QueueId = QueueId(2);

    fn after_its_slice() -> Budget {
        Budget { began_at: Instant::now() - SLICE, ..Budget::new() }
    }

    #[test]
    fn a_task_that_selects_between_queues_finds_all_of_them_pending_once() {
        let mut budget = after_its_slice();
        for _ in 0..EVENTS {
            assert!(!budget.must_yield(OTHER) && !budget.must_yield(BUSY));
            budget.note_wait(OTHER);
            budget.note_event(BUSY);
        }
        assert!(budget.must_yield(OTHER) && budget.must_yield(BUSY));
        assert!(!budget.must_yield(OTHER) && !budget.must_yield(BUSY));
    }

    #[test]
    fn a_task_that_waits_for_each_event_never_yields_besides() {
        let mut budget = after_its_slice();
        for _ in 0..10 * EVENTS {
            budget.note_wait(BUSY);
            budget.note_event(BUSY);
            assert!(!budget.must_yield(BUSY));
        }
    }
}
