//! Checks the invariants of all layers of a group.

use super::Group;
use crate::base::audit::{Audited, Trend, holds};

impl Group {
    /// Whether this member has promised a view change that has not ended.
    pub(crate) fn is_frozen(&self) -> bool {
        self.membership.is_frozen()
    }

    /// Checks the invariants of the current view. `trend` must be a new one for each view.
    pub fn audit(&self, trend: &mut Trend) -> Audited {
        let Some(live) = &self.live else { return Ok(()) };
        let is_frozen = self.is_frozen();
        holds(
            live.multicast.is_frozen() == is_frozen,
            "a member acknowledges nothing between promise and install",
        )?;
        let sent = live.multicast.audit(trend)?;
        live.order.audit(is_frozen, trend)?;
        self.membership.audit(sent, trend)
    }
}
