//! The history of a run: stores records, tracks the members' states, and passes every record to the checks.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury_model::{JournalRecord, StoreTask};

use super::checks::{Checks, Violation};
use super::forged_numbers::ForgedNumbers;
use super::host_event::{Delivery, HistoryRecord, HostEvent};
use super::host_id::HostId;
use super::members::{SimMembers, Stay};
use super::trace::Trace;

/// Stores records, tracks the members' states, and passes every record to the checks.
#[derive(Clone, Debug, Default)]
pub struct RunHistory {
    roster: SimMembers,
    checks: Checks,
    /// Whether a forger is or was active, so that reports to users prove nothing.
    is_excused: bool,
    forged: ForgedNumbers,
    /// The clocks of all hosts, and the programs that run there.
    programs: Vec<HistoryRecord>,
    violation: Option<Violation>,
    /// Number of deliveries, including private messages and history.
    delivered: u64,
    /// Number of group messages that each host has delivered, without history.
    deliveries: BTreeMap<HostId, u64>,
    /// Number of installed views, summed over all members.
    views: u64,
    /// All records, if they are kept.
    kept: Option<Vec<HistoryRecord>>,
    /// A fingerprint that is equal for any two runs of one seed.
    fingerprint: u64,
    pub(crate) trace: Option<Trace>,
}

impl RunHistory {
    /// Records an event.
    pub fn record(&mut self, at: Instant, host: HostId, event: HostEvent) {
        let record = HistoryRecord { at, host, event };
        if let Some(trace) = &mut self.trace {
            trace.record(&record);
        }
        self.mix(at.as_micros());
        self.views += u64::from(matches!(record.event, HostEvent::View { .. }));
        if let HostEvent::Delivered { delivery: Delivery { id, .. }, .. }
        | HostEvent::CaughtUp { delivery: Delivery { id, .. }, .. }
        | HostEvent::PrivateShown { id, .. } = &record.event
        {
            self.delivered += 1;
            self.mix(id.sender.incarnation.0);
            self.mix(id.count);
        }
        if let HostEvent::Delivered { .. } = &record.event {
            *self.deliveries.entry(host).or_default() += 1;
        }
        // The checks see the members' states from before this event.
        if !self.is_excused
            && let Err(violation) = self.checks.observe(&record, &self.roster)
        {
            self.violate(violation);
        }
        self.roster.note(&record);
        self.forged.observe(&record);
        match record.event {
            HostEvent::Clock(_) | HostEvent::Rests | HostEvent::Started { .. } => {
                self.programs.push(record.clone())
            }
            HostEvent::Killed => {
                self.programs.retain(|it| it.host != host || !matches!(it.event, HostEvent::Started { .. }));
            }
            _ => {}
        }
        if let Some(kept) = &mut self.kept {
            kept.push(record);
        }
    }

    /// Stops checking the promises about messages and views.
    ///
    /// Promised: "so can anyone in the network if a program turns encryption off."
    pub(crate) fn excuse(&mut self) {
        self.is_excused = true;
    }

    /// Whether these checks are stopped.
    pub(crate) fn is_excused(&self) -> bool {
        self.is_excused
    }

    /// Starts checking all promises again, as if the current members had just joined.
    pub(crate) fn begin_anew(&mut self, at: Instant) {
        self.is_excused = false;
        self.checks = Checks::late();
        if self.forged.has_lasted() {
            self.checks.excuse_receipts();
        }
        let former = std::mem::take(&mut self.roster);
        for HistoryRecord { host, event, .. } in std::mem::take(&mut self.programs) {
            self.record(at, host, event);
        }
        for (member, seat) in former.seats() {
            let Stay::In(view) = &seat.stay else { continue };
            let (group, host) = (seat.group, seat.host);
            self.record(at, host, HostEvent::Joining { group, member });
            self.record(at, host, HostEvent::View { group, member, view: view.clone(), change: None });
        }
    }

    /// Starts checking that no node is suspected after it has been in reach for `patience`, directly or through
    /// relays.
    pub fn expect_reach(&mut self, patience: Duration) {
        self.checks.expect_reach(patience);
    }

    /// Keeps all records from now on.
    pub fn keep(&mut self) {
        self.kept.get_or_insert_default();
    }

    /// Returns all records since [`RunHistory::keep`].
    pub fn records(&self) -> &[HistoryRecord] {
        self.kept.as_deref().unwrap_or_default()
    }

    /// Records a broken promise. Only the first one counts.
    pub fn violate(&mut self, violation: Violation) {
        if let Some(trace) = &mut self.trace {
            trace.line(violation.at, format_args!("*** {violation}"));
        }
        self.violation.get_or_insert(violation);
    }

    /// Checks what must be true at the end of a run, after everything has converged.
    pub(crate) fn finish(&mut self, at: Instant) {
        if let Err(violation) = self.checks.finish(at, &self.roster) {
            self.violate(violation);
        }
    }

    /// Returns the first broken promise.
    pub fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    /// Returns all members with their states.
    pub fn roster(&self) -> &SimMembers {
        &self.roster
    }

    /// Whether every remaining member has delivered its own messages, and members of one view the same ones in it.
    pub fn all_delivered(&self) -> bool {
        self.checks.all_delivered(&self.roster)
    }

    /// Whether all members in a view beside a full one of this group were informed.
    pub fn are_told_apart(&self, group: GroupName) -> bool {
        self.checks.are_told_apart(group, &self.roster)
    }

    /// Whether every private message has been confirmed or given up.
    pub fn all_confirmed(&self) -> bool {
        self.checks.all_confirmed()
    }

    /// Returns the number of deliveries.
    pub fn delivered(&self) -> u64 {
        self.delivered
    }

    /// Returns the number of group messages that a host has delivered, without history.
    pub fn deliveries(&self, host: HostId) -> u64 {
        self.deliveries.get(&host).copied().unwrap_or_default()
    }

    /// Returns the number of installed views, summed over all members.
    pub fn views(&self) -> u64 {
        self.views
    }

    /// Returns a fingerprint that is equal for any two runs of one seed.
    pub fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// Adds the records among a store's tasks to the fingerprint.
    pub(crate) fn mix_records(&mut self, tasks: &[StoreTask]) {
        for task in tasks {
            let StoreTask::Append(record) = task else { continue };
            // The paths in these lead into a new temporary folder in each run.
            if matches!(record, JournalRecord::File(_)) {
                continue;
            }
            let mut hasher = DefaultHasher::new();
            format!("{record:?}").hash(&mut hasher);
            self.mix(hasher.finish());
        }
    }

    fn mix(&mut self, value: u64) {
        self.fingerprint = (self.fingerprint ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
    }
}
