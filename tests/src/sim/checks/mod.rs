//! The checks of the protocol's promises, one file each.
//!
//! Every record of a run is checked against all promises. Some checks also look at the end state, when the run is
//! over and the group has converged.

mod agreement;
mod authorship;
mod causal;
mod creation;
mod delivery_sequences;
mod disks;
mod fifo;
mod latency;
mod leaving;
mod listing;
mod mail_readers;
mod merges;
mod newcomers;
mod notices;
mod private;
mod reachability;
mod self_delivery;
mod total_order;
mod undisturbed;
mod uniformity;
mod views;

use std::fmt;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::time::Instant;

use super::host_event::HistoryRecord;
use super::members::SimMembers;

/// A broken promise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The time at which it was detected.
    pub at: Instant,
    /// The name of the promise.
    pub promise: &'static str,
    /// How the promise was broken, in one sentence.
    pub what: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.promise, self.what)
    }
}

/// The result of a check. The error says how the promise is broken.
type Verdict = Result<(), String>;

/// A promise that can be checked against the records of a run.
trait Check {
    /// The promise's name.
    fn promise(&self) -> &'static str;

    /// Checks a record. `before` has the state of all members before it.
    fn observe(&mut self, record: &HistoryRecord, before: &SimMembers) -> Verdict;

    /// Checks the end of the run, when all faults are healed and nothing is under way.
    fn finish(&mut self, _roster: &SimMembers) -> Verdict {
        Ok(())
    }
}

/// All checks.
#[derive(Clone, Debug, Default)]
pub(crate) struct Checks {
    creation: creation::Creation,
    own: self_delivery::SelfDelivery,
    agreement: agreement::Agreement,
    fifo: fifo::FifoOrder,
    causal: causal::CausalOrder,
    views: views::Views,
    stay: leaving::Leaves,
    sequence: total_order::Sequence,
    uniformity: uniformity::Uniformity,
    newcomers: newcomers::Newcomers,
    private: private::PrivateCheck,
    latency: latency::LatencyCheck,
    listing: listing::Listings,
    merges: merges::MergeCheck,
    reach: reachability::ReachCheck,
    notices: notices::NoticeCheck,
    authorship: authorship::Authorship,
}

impl Checks {
    fn all(&mut self) -> [&mut dyn Check; 17] {
        [
            &mut self.creation,
            &mut self.views,
            &mut self.fifo,
            &mut self.causal,
            &mut self.agreement,
            &mut self.own,
            &mut self.stay,
            &mut self.sequence,
            &mut self.uniformity,
            &mut self.newcomers,
            &mut self.private,
            &mut self.latency,
            &mut self.listing,
            &mut self.merges,
            &mut self.reach,
            &mut self.notices,
            &mut self.authorship,
        ]
    }

    /// From now on, forbids suspicions of members in reach for this long.
    pub(crate) fn expect_reach(&mut self, patience: Duration) {
        self.reach.expect(patience);
    }

    /// Checks groups whose former life is not known.
    pub(crate) fn late() -> Checks {
        let mut checks = Checks::default();
        checks.sequence.begin_late();
        checks
    }

    /// From now on, allows a receipt for a private message that its receiver took for a duplicate.
    pub(crate) fn excuse_receipts(&mut self) {
        self.private.are_receipts_excused = true;
    }

    pub(crate) fn observe(&mut self, record: &HistoryRecord, before: &SimMembers) -> Result<(), Violation> {
        for check in self.all() {
            let promise = check.promise();
            check.observe(record, before).map_err(|what| Violation { at: record.at, promise, what })?;
        }
        Ok(())
    }

    /// Whether nothing is under way any more.
    pub(crate) fn all_delivered(&self, roster: &SimMembers) -> bool {
        self.own.complete(roster).is_ok() && self.agreement.complete(roster).is_ok()
    }

    /// Whether all members in a view beside a full one of this group have a notice of that.
    pub(crate) fn are_told_apart(&self, group: GroupName, roster: &SimMembers) -> bool {
        self.notices.are_told_apart(group, roster).is_ok()
    }

    /// Whether every private message has been confirmed or given up.
    pub(crate) fn all_confirmed(&self) -> bool {
        self.private.is_settled()
    }

    pub(crate) fn finish(&mut self, at: Instant, roster: &SimMembers) -> Result<(), Violation> {
        for check in self.all() {
            let promise = check.promise();
            check.finish(roster).map_err(|what| Violation { at, promise, what })?;
        }
        Ok(())
    }
}
