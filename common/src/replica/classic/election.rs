//! Finds the copy that counts in a view, from the reports of its voters. All members come to the same result.
//!
//! A request is applied once a majority holds it. A voter that has restarted has forgotten what it held. So the reports
//! must come from more voters *with a copy* than a majority leaves out: then one of them was in every such majority.

use std::collections::BTreeMap;

use super::stamp::{Point, Report, Stamp};
use crate::base::id::{UserName, ViewId};
use crate::replica::errors::NoQuorum;
use crate::replica::voters::Voters;

/// The copy that counts.
#[derive(Clone, Debug)]
pub(super) struct Elected {
    pub(super) stamp: Stamp,
    pub(super) end: Point,
    /// The voters that have it, by name. If the log is founded now, that is the first voter with its initial state.
    pub(super) holders: Vec<UserName>,
}

#[derive(Clone, Debug)]
pub(super) struct Election {
    /// The voters in the view that have not reported.
    awaited: Vec<UserName>,
    reports: BTreeMap<UserName, Option<Report>>,
    has_strangers: bool,
    /// The era that a forced recovery asks for.
    pub(super) forced: Option<u64>,
}

impl Election {
    pub(super) fn new(voters: &Voters, members: impl Iterator<Item = UserName>) -> Election {
        let awaited = members.filter(|&name| voters.has(name)).collect();
        Election { awaited, reports: BTreeMap::new(), has_strangers: false, forced: None }
    }

    /// Counts a member's report. One with another list of voters is an answer, but no vote.
    pub(super) fn handle_report(&mut self, from: UserName, report: Option<Report>, has_same_voters: bool) {
        self.has_strangers |= !has_same_voters;
        if let Some(at) = self.awaited.iter().position(|&name| name == from) {
            self.awaited.swap_remove(at);
            self.reports.extend(has_same_voters.then_some((from, report)));
        }
    }

    pub(super) fn result(&self, voters: &Voters, view: ViewId) -> Result<Elected, NoQuorum> {
        let (present, all) = (self.reports.len(), voters.len());
        let copies = || self.reports.values().flatten();
        match () {
            () if !self.awaited.is_empty() => return Err(NoQuorum::Forming),
            () if present < voters.majority() && self.has_strangers => return Err(NoQuorum::OtherVoters),
            () if present < voters.majority() => return Err(NoQuorum::Minority { present, voters: all }),
            () => {}
        }
        let newest = copies().max_by_key(|copy| (copy.stamp, copy.end.count));
        let era = newest.map_or(0, |copy| copy.stamp.era);
        let is_used = copies().any(|copy| copy.is_used);
        let era = match self.forced {
            _ if copies().count() >= voters.witnesses() => era,
            _ if present == all && !is_used => era,
            Some(forced) => forced.max(era.saturating_add(1)),
            None if is_used => return Err(NoQuorum::Forgotten),
            None if self.has_strangers => return Err(NoQuorum::OtherVoters),
            None => return Err(NoQuorum::FirstStart),
        };
        let stamp = Stamp { era, view };
        let Some(&Report { end, .. }) = newest else {
            let holders = self.reports.keys().take(1).copied().collect();
            return Ok(Elected { stamp, end: Point::origin(view), holders });
        };
        let holders = self.reports.iter().filter(|(_, copy)| copy.is_some_and(|copy| copy.end == end));
        Ok(Elected { stamp, end, holders: holders.map(|(&name, _)| name).collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{Incarnation, MemberId};

    fn view(number: u64) -> ViewId {
        ViewId { number, coordinator: MemberId { incarnation: Incarnation(1), join: 0 } }
    }

    /// Returns the holders if ann and bob have copies with these eras, views and lengths, and cid is away.
    fn holders(copies: [(u64, u64, u64); 2]) -> Vec<String> {
        let names = ["ann", "bob", "cid"].map(|name| name.parse().unwrap());
        let voters = Voters::new(names.to_vec());
        let mut election = Election::new(&voters, names.into_iter().take(2));
        for (name, (era, number, count)) in names.into_iter().zip(copies) {
            let (stamp, mut end) = (Stamp { era, view: view(number) }, Point::origin(view(1)));
            end.count = count;
            election.handle_report(name, Some(Report { stamp, end, is_used: true }), true);
        }
        election.result(&voters, view(99)).unwrap().holders.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_later_era_counts_before_a_later_view_and_that_before_a_longer_log() {
        assert_eq!(holders([(1, 2, 5), (0, 9, 8)]), ["ann"]);
        assert_eq!(holders([(0, 3, 5), (0, 2, 8)]), ["ann"]);
        assert_eq!(holders([(0, 3, 5), (0, 3, 8)]), ["bob"]);
        assert_eq!(holders([(0, 3, 5), (0, 2, 5)]), ["ann", "bob"]);
    }
}
