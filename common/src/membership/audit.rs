//! The invariants behind `docs/internals/membership.md`.

use super::Membership;
use super::attempt::part;
use crate::base::audit::{Audited, Trend, holds};
use crate::base::limits::MEMBERS_MAX;

impl Membership {
    /// Checks the invariants of a member that has sent this many fragments in its view.
    pub fn audit(&self, sent: u64, trend: &mut Trend) -> Audited {
        let Some(view) = &self.view else { return Ok(()) };
        holds(view.members.len() <= MEMBERS_MAX, "a view has at most ten members")?;
        holds(self.promised >= Some(view.id), "an installed attempt was promised")?;
        trend.rises(self.promised.map(|promised| promised.number.into()), "promises rise")?;
        let Some(change) = &self.change else { return Ok(()) };
        let is_highest = self.promised == Some(change.prepare.attempt)
            && change.ready.as_ref().is_none_or(|ready| ready.prepare.attempt <= change.prepare.attempt);
        holds(is_highest, "a member takes part only in the highest attempt that it has promised")?;
        let own = change.cut.as_ref().and_then(|cut| part(cut, view.id)?.upto.get(view.rank(self.me.id)?));
        holds(
            own.is_none_or(|&upto| upto == sent),
            "a member's own messages are in every cut that it takes part in",
        )
    }
}
