//! Lets the simulator look into a node: at its invariants, and at the frames that it seals.

use std::collections::BTreeMap;

use super::Endpoint;
use crate::base::audit::{Audited, Trend};
use crate::base::id::{GroupId, GroupName, Incarnation, ViewId};

/// The state that the last audit of a node has seen.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct LastAudit {
    node: Option<Incarnation>,
    mesh: Trend,
    groups: BTreeMap<GroupId, (Option<ViewId>, Trend)>,
}

impl Endpoint {
    /// Checks the invariants of all layers, and those of their changes since the last audit.
    #[doc(hidden)]
    pub fn audit(&self, last: &mut LastAudit) -> Audited {
        // A program that replaces its key goes on as another node.
        let node = Some(self.incarnation());
        if last.node != node {
            *last = LastAudit { node, ..LastAudit::default() };
        }
        self.mesh.audit(last.mesh.rewind())?;
        for (id, group) in self.groups.iter() {
            let (view, trend) = last.groups.entry(*id).or_default();
            if std::mem::replace(view, group.view_id()) != group.view_id() {
                *trend = Trend::default();
            }
            group.audit(trend.rewind())?;
        }
        Ok(())
    }

    /// Whether this node is in the middle of a change of this group's view.
    #[doc(hidden)]
    pub fn is_frozen(&self, group: GroupName) -> bool {
        self.group(group).is_some_and(|group| group.is_frozen())
    }

    /// Returns a datagram that this node has just sealed as it would be without protection.
    #[doc(hidden)]
    pub fn reveal(&self, datagram: &[u8]) -> Option<Vec<u8>> {
        self.channel
            .reveal(datagram)
            .or_else(|| self.cast_sealers().find_map(|sealer| sealer.reveal(datagram)))
    }
}
