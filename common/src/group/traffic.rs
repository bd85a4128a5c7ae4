//! The frames of messages, while the view stays as it is. They concern neither the membership nor any other layer.

use super::active_view::ActiveView;
use super::leaving::Departure;
use super::{Group, Received};
use crate::base::id::{Incarnation, Rank};
use crate::base::time::Instant;
use crate::wire::{Frame, FurtherFragment, Outgoing, Packer, Section};

impl Group {
    /// Whether there is a view, and no change of it is promised.
    pub(crate) fn is_steady(&self) -> bool {
        self.stage == Departure::Member && self.live.as_ref().is_some_and(|live| !live.multicast.is_frozen())
    }

    /// Returns the view and a member's rank in it, if that is a steady one which the section names.
    #[inline]
    fn steady_view(
        &mut self,
        now: Instant,
        from: Incarnation,
        section: Section,
    ) -> Option<(&mut ActiveView, Rank)> {
        if !self.is_steady() {
            return None;
        }
        let live = self.live.as_mut().filter(|live| Some(live.view) == section.view)?;
        // A secret group admits the members of its view.
        let rank = live.rank(from)?;
        self.now = now;
        Some((live, rank))
    }

    /// Handles a frame about messages. Returns false for all others, which need [`Group::handle_frame`].
    pub(crate) fn handle_traffic(&mut self, now: Instant, received: &Received<'_>) -> bool {
        use Frame::{Acks, Data, Decided, Decisions, PacketNumber, Proposals};
        if !matches!(
            received.frame,
            Data(_) | PacketNumber(_) | Acks(_) | Proposals(_) | Decisions(_) | Decided(_)
        ) {
            return false;
        }
        let Some((live, _)) = self.steady_view(now, received.from, received.section) else { return false };
        live.handle_frame(now, received);
        true
    }

    /// Handles a packet number and a fragment in the same way.
    #[inline]
    pub(crate) fn handle_fragment(
        &mut self,
        now: Instant,
        from: Incarnation,
        section: Section,
        fragment: &FurtherFragment<'_>,
    ) -> bool {
        let Some((live, rank)) = self.steady_view(now, from, section) else { return false };
        live.multicast.handle_packet(now, rank, fragment.number);
        live.multicast.handle_data(now, rank, &fragment.data());
        true
    }

    /// Handles the deadlines of the frames about messages.
    pub(crate) fn handle_traffic_timeout(&mut self, now: Instant) {
        if let Some(live) = &mut self.live {
            live.multicast.handle_timeout(now);
        }
        self.pump(now);
    }

    /// Adds the members for which frames about messages may be due.
    pub(crate) fn find_due(&mut self, now: Instant, due: &mut Vec<Incarnation>) {
        let Some(live) = &mut self.live else { return };
        for rank in live.multicast.others() {
            if live.is_due(now, rank) {
                due.push(live.members[rank].incarnation);
            }
        }
    }

    /// Writes the frames about messages that are due for a node. Returns true if more is due than fitted.
    #[must_use]
    pub(crate) fn write_traffic(&mut self, now: Instant, node: Incarnation, packer: &mut Packer) -> bool {
        let Some((rank, live)) = self.live.as_mut().and_then(|live| Some((live.rank(node)?, live))) else {
            return false;
        };
        let section = Section { group: self.id, view: Some(live.view) };
        live.write(&mut Outgoing { now, to: rank, section, packer })
    }
}
