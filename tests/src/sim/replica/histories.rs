//! The histories of a run with a careless operator, in which they may part.

use std::collections::BTreeMap;

use super::Broken;
use crate::linearizable::Registers;
use crate::sim::HostId;

/// A command's value and index. A proposal that is sent again may be in two histories, at different places.
type Applied = (u64, u64);

/// All histories of a run, as a tree.
#[derive(Debug, Default)]
pub(super) struct Histories {
    /// The value of the command before each one.
    parents: BTreeMap<Applied, u64>,
    /// The writes of each running replica, and the initial value of the first state that was used.
    pub(super) writes: BTreeMap<HostId, Vec<(u8, u64)>>,
    first_start: Option<u64>,
}

impl Histories {
    /// Checks a replica's state. Its first `checked` writes were checked before.
    pub(super) fn observe(
        &mut self,
        host: HostId,
        state: &Registers,
        checked: usize,
        is_join_only: bool,
    ) -> Result<(), Broken> {
        for place in checked.max(1)..state.writes.len() {
            let (value, parent) = (state.writes[place].1, state.writes[place - 1].1);
            if *self.parents.entry((value, state.stamps[place - 1].0)).or_insert(parent) != parent {
                return Err(("no mixed histories", format!("{value} follows {parent} only at {host}")));
            }
        }
        let former = self.writes.entry(host).or_default();
        if checked == 0 && !state.writes.starts_with(former) {
            return Err((
                "a differing member keeps its data",
                format!("{host} has lost commands to a snapshot"),
            ));
        }
        former.extend(&state.writes[former.len()..]);
        if *self.first_start.get_or_insert(state.writes[0].1) != state.writes[0].1 && is_join_only {
            return Err(("join_only founds nothing", format!("{host} has a second state")));
        }
        Ok(())
    }

    pub(super) fn has_state(&self) -> bool {
        self.first_start.is_some()
    }
}
