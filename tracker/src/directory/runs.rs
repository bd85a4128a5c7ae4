//! The last runs that nodes have reported, in the order of arrival.

use std::collections::VecDeque;

use crate::limits::{LISTING_MAX, RUNS_MAX, STREAM_FRAME_MAX};
use crate::protocol::figures::{Figures, ReportedRun};
use crate::protocol::messages::TrackerAnswer;
use crate::protocol::stream::encoded_len;
use decury::base::id::{Incarnation, UserName};
use decury::base::list::List;

/// Largest size of the runs in one answer, in bytes: a frame without the fields around them.
const PAGE_BYTES: usize = STREAM_FRAME_MAX - 32;

/// At most [`RUNS_MAX`] reported runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ReportedRuns {
    /// In ascending order of their numbers.
    last: VecDeque<ReportedRun>,
    /// Number of runs ever reported.
    reported: u64,
}

impl ReportedRuns {
    /// Adds a report. It replaces an earlier one of the same node, so a node that reports in a loop uses
    /// only one place.
    pub(super) fn add(&mut self, at_us: u64, user: UserName, incarnation: Incarnation, figures: Figures) {
        self.reported += 1;
        self.last.retain(|run| run.incarnation != incarnation);
        if self.last.len() >= RUNS_MAX {
            self.last.pop_front();
        }
        self.last.push_back(ReportedRun { number: self.reported, at_us, user, incarnation, figures });
    }

    /// Forgets the runs of a user.
    pub(super) fn forget(&mut self, user: UserName) {
        self.last.retain(|run| run.user != user);
    }

    /// Returns the runs after the number `after`, as many as fit into one frame.
    pub(super) fn page(&self, after: Option<u64>) -> TrackerAnswer {
        let mut behind = self.last.iter().filter(|run| run.number > after.unwrap_or(0)).peekable();
        let (mut runs, mut room) = (List::<ReportedRun, LISTING_MAX>::new(), PAGE_BYTES);
        let len = |run: &ReportedRun| encoded_len(run) + encoded_len(&run.figures.counts());
        while let Some(run) = behind.next_if(|run| !runs.is_full() && len(run) <= room) {
            room -= len(run);
            // The list has room, as checked above.
            let _ = runs.try_push(run.clone());
        }
        TrackerAnswer::Runs { runs, more: behind.peek().is_some() }
    }
}

#[cfg(test)]
mod tests {
    use crate::protocol::figures::{Percentiles, Tally};
    use crate::protocol::messages::TrackerFrame;
    use crate::protocol::stream::encode;
    use decury::base::limits::GROUPS_MAX;
    use decury::base::protocol_counts::ProtocolCounts;

    use super::*;

    fn ann() -> UserName {
        "ann".parse().unwrap()
    }

    fn with_groups(groups: usize) -> Figures {
        let latency = Percentiles { p50_us: u64::MAX, p99_us: u64::MAX, clock_error_us: u64::MAX };
        let tally = Tally {
            sent: u64::MAX,
            received: u64::MAX,
            spanned_us: u64::MAX,
            retransmitted: u64::MAX,
            latency: Some(latency),
            protocol: Some(ProtocolCounts {
                data: u64::MAX,
                acknowledgements: u64::MAX,
                proposals: u64::MAX,
                decisions: u64::MAX,
                retransmissions: u64::MAX,
            }),
        };
        let name = "g".repeat(50).parse().unwrap();
        Figures {
            all: tally,
            private: tally,
            groups: (0..groups).map(|_| (name, tally)).collect(),
            ..Figures::default()
        }
    }

    /// Reads all pages, each of which must fit into a frame. Returns the numbers of the runs.
    fn numbers(runs: &ReportedRuns) -> Vec<u64> {
        let mut numbers: Vec<u64> = Vec::new();
        loop {
            let answer = runs.page(numbers.last().copied());
            let frame = TrackerFrame::Answer { request: u32::MAX, result: Ok(answer.clone().packed()) };
            assert!(encode(&frame).len() > 2, "the page does not fit into a frame");
            let TrackerAnswer::Runs { runs: page, more } = answer else { panic!() };
            numbers.extend(page.iter().map(|run| run.number));
            if !more {
                return numbers;
            }
            assert!(!page.is_empty());
        }
    }

    #[test]
    fn the_last_thousand_runs_are_kept_and_returned_in_pages() {
        let mut runs = ReportedRuns::default();
        assert!(numbers(&runs).is_empty());
        for run in 1..=RUNS_MAX as u64 + 5 {
            runs.add(run, ann(), Incarnation(run), Figures::default());
        }
        assert_eq!(numbers(&runs), (6..=1_005).collect::<Vec<u64>>());
    }

    #[test]
    fn pages_fit_into_a_frame_however_large_the_reports_are() {
        let mut runs = ReportedRuns::default();
        for run in 1..=20 {
            let groups = if run % 3 == 0 { 1 } else { GROUPS_MAX };
            runs.add(run, ann(), Incarnation(run), with_groups(groups));
        }
        assert_eq!(numbers(&runs), (1..=20).collect::<Vec<u64>>());
    }

    #[test]
    fn a_second_report_of_a_node_replaces_the_first() {
        let mut runs = ReportedRuns::default();
        runs.add(1, ann(), Incarnation(1), Figures::default());
        runs.add(2, ann(), Incarnation(2), Figures::default());
        runs.add(3, ann(), Incarnation(1), with_groups(1));
        assert_eq!(numbers(&runs), [2, 3]);
    }
}
