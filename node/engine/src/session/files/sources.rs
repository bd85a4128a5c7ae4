//! The nodes from which files come, each with one pace for all of its downloads.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;

use super::download::{Requests, Ticket};
use crate::session::context::Core;

/// The round trip to assume until one is measured. A wrong guess costs a few pieces that are requested twice.
const ROUND_TRIP: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(super) struct Source {
    pub(super) requests: Requests,
    /// Whether a download has more to request.
    pub(super) is_wanted: bool,
}

/// The nodes from which files come at present.
#[derive(Clone, Debug, Default)]
pub(super) struct Sources {
    pub(super) of: BTreeMap<Incarnation, Source>,
    tickets: Ticket,
}

impl Sources {
    /// Adds a download at a source, and returns its ticket.
    pub(super) fn join(&mut self, core: &Core, node: Incarnation, follows_silence: bool) -> Ticket {
        let round_trip = core.endpoint.round_trip(node).unwrap_or(ROUND_TRIP);
        let new =
            || Source { requests: Requests::new(core.now, round_trip, follows_silence), is_wanted: true };
        self.of.entry(node).or_insert_with(new);
        self.tickets += 1;
        self.tickets
    }

    pub(super) fn requests(&mut self, node: Incarnation) -> Option<&mut Requests> {
        self.of.get_mut(&node).map(|source| &mut source.requests)
    }

    pub(super) fn timeout(&self) -> Option<Instant> {
        self.of.values().filter_map(|source| source.requests.timeout(source.is_wanted)).min()
    }
}
