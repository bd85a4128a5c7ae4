//! IP multicast: passes casts to and from the groups. `group/casting.rs` decides who gets them.

use std::net::SocketAddr;

use super::Endpoint;
use crate::base::id::{GroupName, UserName};
use crate::base::time::Instant;
use crate::channel::CastSealer;
use crate::group::{Group, Received};
use crate::machine::Transmit;
use crate::mesh::Arrival;
use crate::wire::{DatagramKind, Frame, Header, Unpacker};

impl Endpoint {
    /// Sends messages by IP multicast to the members that prove to receive it, in the groups that are joined from now on.
    ///
    /// Such a [`Transmit`] has port 0, and the IP address of a member. The program sends it to a multicast group in that
    /// member's network, and passes all that arrives there to [`Machine::handle_datagram`](crate::Machine::handle_datagram).
    /// Its datagrams have up to 1,340 bytes.
    pub fn use_multicast(&mut self) {
        self.uses_casts = true;
    }

    /// Returns the members of a group that get this node's messages by IP multicast.
    pub fn reached_by_multicast(&self, group: GroupName) -> Vec<UserName> {
        let reached = self.group(group).into_iter().flat_map(Group::reached_by_cast);
        reached
            .filter(|&(node, _)| !self.mesh.suspects(node))
            .map(|(node, name)| self.translated(node, name))
            .collect()
    }

    /// Returns the address of the node that a cast names as its sender. The cast itself comes from another socket.
    #[doc(hidden)]
    pub fn cast_source(&self, datagram: &[u8]) -> Option<SocketAddr> {
        let Ok((DatagramKind::Cast, header)) = Header::decode(datagram) else { return None };
        self.mesh.direct_address(header.from)
    }

    /// Returns the keys of this node's casts in each group, for tests that read and forge them.
    #[doc(hidden)]
    pub fn cast_sealers(&self) -> impl Iterator<Item = &CastSealer> {
        self.groups.values().filter_map(Group::cast_sealer)
    }

    /// Returns the next casts. They come first, since what leaves by cast is no longer due for single members.
    #[inline]
    pub(super) fn poll_cast(&mut self, now: Instant) -> Option<Transmit> {
        if !self.uses_casts {
            return None;
        }
        self.groups.quietly().values_mut().find_map(|group| group.poll_cast(now, &self.mesh))
    }

    /// Handles a cast. Those of other groups arrive too, and are no error.
    pub(super) fn handle_cast(&mut self, now: Instant, address: SocketAddr, header: Header, cast: &mut [u8]) {
        let from = header.from;
        let mut groups = self.groups.quietly().values_mut();
        let Some((sender, group)) = groups.find_map(|group| Some((group.cast_sender(cast, from)?, group)))
        else {
            return;
        };
        let Some((section, frames)) = group.open_cast(sender, cast) else {
            self.stats.datagrams_refused += 1;
            return;
        };
        let (mut frames, mut is_frozen) = (Unpacker::of(frames), false);
        self.schedule.handle_traffic();
        if group.take_traffic(now, from, &mut frames) && !frames.has_more() {
            return;
        }
        while let Ok(Some((named, frame))) = frames.next_frame() {
            let is_allowed = matches!(
                frame,
                Frame::Data(_)
                    | Frame::PacketNumber(_)
                    | Frame::Acks(_)
                    | Frame::Decisions(_)
                    | Frame::CastProbe
            );
            if is_allowed && named == Some(section) {
                let received = Received { from, arrival: Arrival::Direct(address), section, frame };
                is_frozen |= group.handle_frame(now, &self.mesh, received);
            }
        }
        self.advance(now, |group| is_frozen && group.id() == section.group);
    }
}
