//! The records of a run with replicas, and the promises that they show.

use std::collections::BTreeMap;

use decury::base::id::{UserName, ViewId};
use decury::base::time::Instant;
use decury::replica::Change;
use decury::{NoQuorum, ReplicaInfo};

use super::Broken;
use super::computer::Computer;
use super::histories::Histories;
use crate::linearizable::{Called, Registers};
use crate::sim::HostId;
use crate::sim::people::Reached;

/// The orders of a run to all its hosts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    Working,
    /// The first host forces a recovery. From here on, commands may be lost.
    Recovering,
    Quiet,
}

/// The state of a running replica.
#[derive(Clone, Debug)]
pub(super) struct Standing {
    pub(super) info: ReplicaInfo,
    pub(super) is_leader: bool,
    pub(super) is_holder: bool,
    pub(super) status: Result<(), NoQuorum>,
    /// Its view, and the world's time when that began.
    pub(super) view: Option<(ViewId, Instant)>,
    pub(super) writes: usize,
    pub(super) open: usize,
    /// The number of its commands that were applied.
    pub(super) successes: u64,
}

/// A member's first moment in a view.
#[derive(Clone, Debug)]
pub(super) struct Arrival {
    pub(super) name: UserName,
    pub(super) from: Option<ViewId>,
    pub(super) sides: Vec<Vec<UserName>>,
    pub(super) transitional: Option<Vec<UserName>>,
}

#[derive(Debug, Default)]
pub(super) struct Journal {
    pub(super) phase: Phase,
    /// Whether the clients neither send requests nor ask for the status.
    pub(super) is_lull: bool,
    /// A change of the voters that a host's client is to make, and whether the last one was acknowledged.
    pub(super) ordered_change: Option<(HostId, Change)>,
    pub(super) is_change_done: bool,
    /// The only host whose client makes large commands, if not all do.
    pub(super) only_large_from: Option<HostId>,
    pub(super) calls: Vec<Called>,
    /// The places of the calls that some client should repeat.
    pub(super) unknown: Vec<usize>,
    /// The client of each value that is submitted once, and each client's last value in the sequence.
    pub(super) authors: BTreeMap<u64, u64>,
    latest: BTreeMap<u64, u64>,
    pub(super) computers: BTreeMap<HostId, Computer>,
    pub(super) reached: Reached,
    /// The longest sequence of writes that any replica has had.
    pub(super) writes: Vec<(u8, u64)>,
    /// Their indices and times.
    stamps: Vec<(u64, u64)>,
    /// The writes in a run with a careless operator.
    pub(super) histories: Histories,
    pub(super) has_recovered: bool,
    pub(super) standings: BTreeMap<HostId, Standing>,
    /// The last writes of each replica, once a recovery has made former ones void.
    pub(super) recovered: BTreeMap<HostId, Vec<(u8, u64)>>,
    arrivals: BTreeMap<ViewId, Vec<Arrival>>,
}

impl Journal {
    pub(super) fn reach(&mut self, situation: &'static str) {
        *self.reached.entry(situation).or_default() += 1;
    }

    pub(super) fn leader(&self) -> Option<HostId> {
        self.standings.iter().find(|(_, standing)| standing.is_leader).map(|(host, _)| *host)
    }

    pub(super) fn note(&mut self, host: HostId, standing: Standing) {
        let computer = self.computers.entry(host).or_default();
        computer.remembers = standing.is_holder && (computer.remembers || standing.writes > 0);
        if let Some(former) = self.standings.get(&host).filter(|_| standing.is_leader) {
            if !former.is_leader {
                self.reach("elections");
            } else if former.info.voters != standing.info.voters {
                self.reach("changes of the voters");
            }
        }
        self.standings.insert(host, standing);
    }

    /// Checks that a replica's writes from `checked` on are those of all others, and each client's in its order.
    pub(super) fn observe(
        &mut self,
        host: HostId,
        writes: &[(u8, u64)],
        checked: usize,
    ) -> Result<(), Broken> {
        if self.has_recovered {
            self.recovered.insert(host, writes.to_vec());
            return Ok(());
        }
        let shared = writes.len().min(self.writes.len());
        if let Some(at) = (checked.saturating_sub(1)..shared).find(|&at| writes[at] != self.writes[at]) {
            let what = format!("write {at} is {:?} at {host}, and was {:?}", writes[at], self.writes[at]);
            return Err(("one sequence", what));
        }
        for &(_, value) in &writes[shared..] {
            if self
                .authors
                .get(&value)
                .is_some_and(|&client| self.latest.insert(client, value) >= Some(value))
            {
                return Err(("order of submission", format!("the value {value} comes late, or twice")));
            }
        }
        self.writes.extend(&writes[shared..]);
        Ok(())
    }

    /// Checks that all replicas see the same stamps, and that these rise.
    pub(super) fn observe_stamps(&mut self, state: &Registers, checked: usize) -> Result<(), Broken> {
        if self.has_recovered {
            return Ok(());
        }
        for (place, &stamp) in state.stamps.iter().enumerate().skip(checked.saturating_sub(1)) {
            let goes_back = |last: &(u64, u64)| stamp.0 <= last.0 || stamp.1 < last.1;
            match self.stamps.get(place) {
                Some(&known) if known != stamp => {
                    return Err((
                        "agreed stamps",
                        format!("command {place} has {stamp:?}, and had {known:?}"),
                    ));
                }
                Some(_) => {}
                None if self.stamps.last().is_some_and(goes_back) => {
                    return Err(("agreed stamps", format!("command {place} goes back to {stamp:?}")));
                }
                None => self.stamps.push(stamp),
            }
        }
        Ok(())
    }

    /// Checks what a member was told about the sides of a view.
    pub(super) fn arrive(&mut self, view: ViewId, arrival: Arrival) -> Result<(), String> {
        let side = arrival.sides.iter().find(|side| side.contains(&arrival.name));
        if arrival.transitional.as_ref().is_some_and(|members| Some(members) != side) {
            return Err(format!("the transitional members are not the own side of {view}: {arrival:?}"));
        }
        let others = self.arrivals.entry(view).or_default();
        for other in others.iter() {
            let is_together = side.is_some_and(|side| side.contains(&other.name));
            if other.sides != arrival.sides
                || is_together != (arrival.from.is_some() && other.from == arrival.from)
            {
                return Err(format!("the sides of {view} are wrong: {arrival:?}, {other:?}"));
            }
        }
        others.push(arrival);
        Ok(())
    }
}
