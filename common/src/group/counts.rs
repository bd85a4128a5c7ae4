//! What a group has sent, summed over its views.

use std::ops::Add;

use super::Group;
use super::active_view::ActiveView;
use crate::base::protocol_counts::ProtocolCounts;
use crate::multicast::Counters;

/// The counters of one view, or the sum of several.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// Those of the multicast alone.
    pub multicast: Counters,
    /// Those of the multicast and the order, by the kind of message.
    pub protocol: ProtocolCounts,
}

impl Add for Counts {
    type Output = Counts;

    fn add(self, other: Counts) -> Counts {
        Counts { multicast: self.multicast.plus(other.multicast), protocol: self.protocol + other.protocol }
    }
}

impl ActiveView {
    pub(crate) fn counts(&self) -> Counts {
        let protocol = self.multicast.protocol_counts() + self.order.protocol_counts();
        Counts { multicast: self.multicast.counters(), protocol }
    }
}

impl Group {
    /// Returns the sum over all views.
    pub(crate) fn counts(&self) -> Counts {
        self.former_counts + self.live.as_ref().map(ActiveView::counts).unwrap_or_default()
    }
}
