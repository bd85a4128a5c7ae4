//! Views that reach each other and do not merge, as when both have a node of one user. Resting nodes then rest too.
//!
//! Nothing but a change of one of the views can end that, and the members of that view then tell the others.

use std::time::Duration;

use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::mesh::Mesh;

/// Number of suspicion times without news after which a merge is no longer expected.
const BEGINS_AFTER: u32 = 5;
/// The time between two requests to merge from then on.
pub(super) const REQUEST_REPEAT: Duration = Duration::from_secs(30);
/// How long such a request counts, while its node stays in its view.
pub(super) const REQUEST_KEPT: Duration = Duration::from_secs(180);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Standoff {
    /// When a view in reach has last changed.
    pub(super) news_at: Instant,
    /// The leader that this node asks to merge.
    pub(super) leader: Option<Incarnation>,
}

impl Standoff {
    pub(super) fn has_begun(&self, now: Instant, mesh: &Mesh) -> bool {
        mesh.rests() && now.since(self.news_at) >= mesh.suspect_after() * BEGINS_AFTER
    }
}
