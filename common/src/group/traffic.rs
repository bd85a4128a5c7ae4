//! The frames of messages, while the view stays as it is. They concern neither the membership nor any other layer.

use super::Group;
use super::leaving::Departure;
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::{Outgoing, Packer, Section, Unpacker};

impl Group {
    /// Whether there is a view, and no change of it is promised.
    pub(crate) fn is_steady(&self) -> bool {
        self.stage == Departure::Member && self.live.as_ref().is_some_and(|live| !live.multicast.is_frozen())
    }

    /// Takes the frames about messages with which a datagram continues, if they are for a steady view. Returns whether they are.
    ///
    /// All other frames need [`Group::handle_frame`].
    pub(crate) fn take_traffic(
        &mut self,
        now: Instant,
        from: Incarnation,
        frames: &mut Unpacker<'_>,
    ) -> bool {
        if !self.is_steady() {
            return false;
        }
        let Some(live) = &mut self.live else { return false };
        // A secret group admits the members of its view.
        let Some(rank) = live.rank(from) else { return false };
        if !frames.enter(&live.section) {
            return false;
        }
        self.now = now;
        frames.take_traffic(|frame| live.handle_traffic(now, rank, frame));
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
        let mut ranks = live.order.due(now);
        live.multicast.add_due(now, &mut ranks);
        if let Some(casting) = &live.casting {
            live.multicast.others().filter(|&rank| casting.is_due(rank)).for_each(|rank| ranks.insert(rank));
        }
        due.extend(ranks.map(|rank| live.members[rank].incarnation));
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
