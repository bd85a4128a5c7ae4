//! Opens datagrams, and passes their frames to the layers.

use std::net::SocketAddr;

use super::conversations::FrameFate;
use super::refusals::UnsentRefusal;
use super::relay::RelayedDatagram;
use super::{Endpoint, ForeignDatagram};
use crate::base::address::outside_node;
use crate::base::id::{GroupId, Incarnation, MemberId};
use crate::base::time::Instant;
use crate::channel::{OpenError, Opened};
use crate::group::Received;
use crate::mesh::Arrival;
use crate::wire::membership::{JoinRefused, Refusal};
use crate::wire::{DatagramKind, Frame, Header, Section, Unpacker};

impl Endpoint {
    pub(super) fn receive(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        self.now = now;
        self.schedule.handle_input();
        self.stats.datagrams_received += 1;
        self.traffic.bytes_received += bytes.len() as u64;
        if bytes.get(Header::KIND) == Some(&(DatagramKind::Cast as u8))
            && let Ok((_, header)) = Header::decode(bytes)
        {
            return self.handle_cast(now, from, header, bytes);
        }
        if outside_node(&from).is_some() {
            // So all parts of this node see that the datagram was relayed.
            Header::count_hop(bytes);
        }
        match self.channel.open(now, from, bytes) {
            Ok(Opened::Mine(header, frames)) => self.handle_frames(now, from, header, frames),
            Ok(Opened::Handshake) => {
                self.schedule.handle_change();
                self.note_outdated(now, from);
                self.meet_opened(now, from);
            }
            Ok(Opened::ForOther { from: sender, to, hops }) => {
                self.handle_for_other(
                    now,
                    RelayedDatagram { from: sender, to, hops, came_from: from, bytes },
                );
            }
            // A lossy link gets copies over a relay, so this is no sign of trouble.
            Err(OpenError::Repeated) => {}
            Err(error) => {
                self.stats.datagrams_refused += 1;
                // Others are late, forged, or were sent by this node to a former one at its address.
                if matches!(error, OpenError::Decode(_)) && outside_node(&from).is_none() {
                    self.foreign = Some(ForeignDatagram::unproven(from, Header::other_version(bytes)));
                }
            }
        }
    }

    fn handle_frames(&mut self, now: Instant, address: SocketAddr, header: Header, frames: &[u8]) {
        let from = header.from;
        let is_usual = header.hops == 0 && self.mesh.quietly().handle_heard_again(now, from, address);
        let mut frames = Unpacker::of(frames);
        if is_usual {
            self.take_traffic(now, from, &mut frames);
            if !frames.has_more() {
                return;
            }
        }
        let arrival = if header.hops == 0 { Arrival::Direct(address) } else { Arrival::Relayed(address) };
        if !is_usual && !self.mesh.handle_heard(now, from, arrival) {
            return;
        }
        let mut membership_changed = self.route(now, from, arrival, frames);
        if self.has_changes() {
            self.look_for_members(now, &mut membership_changed);
            self.advance(now, |group| membership_changed.contains(&group.id()));
        }
    }

    /// Takes the frames about the messages of steady views with which a datagram continues. Most datagrams have no others.
    #[inline]
    pub(super) fn take_traffic(&mut self, now: Instant, from: Incarnation, frames: &mut Unpacker<'_>) {
        for group in self.groups.quietly().values_mut() {
            let is_shunned = self.rules.shuns_any() && self.rules.shuns(group.name(), &self.channel, from);
            if !is_shunned && group.take_traffic(now, from, frames) {
                self.schedule.handle_traffic();
                if !frames.has_more() {
                    return;
                }
            }
        }
    }

    /// Routes the frames of one datagram.
    ///
    /// Returns the groups that must be evaluated again, because they got more than messages.
    #[inline(never)]
    fn route(
        &mut self,
        now: Instant,
        from: Incarnation,
        arrival: Arrival,
        mut frames: Unpacker<'_>,
    ) -> Vec<GroupId> {
        let mut membership_changed: Vec<GroupId> = Vec::new();
        let mut report = None;
        loop {
            if frames.may_have_traffic() {
                self.take_traffic(now, from, &mut frames);
            }
            let (section, frame) = match frames.next_frame() {
                Ok(Some(frame)) => frame,
                Ok(None) => break,
                Err(_) => {
                    self.stats.datagrams_refused += 1;
                    self.foreign = arrival.address().map(|from| ForeignDatagram::unproven(from, None));
                    break;
                }
            };
            // A change of the view finds all that has come before it ordered and delivered.
            self.pump_queued(now);
            if !self.speaks_for_itself(from, &frame) {
                self.stats.datagrams_refused += 1;
                continue;
            }
            match &frame {
                Frame::LinkReport(it) => report = Some(*it),
                Frame::Hello(hello) => {
                    self.mesh.set_admits_namesakes(from, self.channel.admits_namesakes(from) == Some(true));
                    self.mesh.handle_hello(now, from, arrival, hello, report);
                }
                // A probe tests one address. Its echo must not prove that of a relay.
                Frame::Ping(_) if arrival.address().is_none() => break,
                Frame::Ping(ping) => self.mesh.handle_ping(now, from, *ping, report),
                Frame::Links(links) if arrival.may_have_links() => self.mesh.handle_links(now, from, links),
                Frame::App(datagram) => self.datagrams.handle(from, datagram.payload),
                Frame::Buffer(bytes) => self.handle_buffer(from, *bytes),
                Frame::Card(card) => self.handle_card(from, card.payload),
                Frame::Brief(brief) => self.handle_brief(from, *brief),
                Frame::Rests => self.mesh.handle_rests(from),
                _ => {}
            }
            if matches!(
                frame,
                Frame::Hello(_)
                    | Frame::Ping(_)
                    | Frame::Links(_)
                    | Frame::App(_)
                    | Frame::Buffer(_)
                    | Frame::Card(_)
                    | Frame::Brief(_)
                    | Frame::Rests
                    | Frame::LinkReport(_)
            ) {
                continue;
            }
            if matches!(frame, Frame::PeerInfo(_) | Frame::GroupInfo(_) | Frame::PeerHint(_)) {
                self.handle_gossip(now, from, arrival, frame);
                continue;
            }
            let Some(section) = section else {
                self.stats.datagrams_refused += 1;
                continue;
            };
            let received = Received { from, arrival, section, frame };
            match self.groups.get_mut(&section.group) {
                Some(group) if self.rules.shuns(group.name(), &self.channel, from) => {
                    self.rules.turned_away = Some((group.name(), from));
                }
                Some(group) => {
                    if !group.handle_frame(now, &self.mesh, received) {
                        self.schedule.handle_traffic();
                    } else if !membership_changed.contains(&section.group) {
                        membership_changed.push(section.group);
                    }
                }
                None => self.handle_outside(now, &received),
            }
        }
        membership_changed
    }

    /// Handles a frame of a group that this node is not in.
    ///
    /// It belongs to a conversation, or its sender takes this node for a member.
    fn handle_outside(&mut self, now: Instant, received: &Received<'_>) {
        let heard = self.conversations.handle_frame(now, &mut self.mesh, received);
        let Received { from, section, ref frame, .. } = *received;
        let (section, member) = match (heard, frame) {
            (FrameFate::Taken, _) => return,
            (FrameFate::Refused, _) => (section, MemberId { incarnation: from, join: 0 }),
            (FrameFate::Unknown, Frame::Join(join)) => (Section { view: None, ..section }, join.member.id),
            (FrameFate::Unknown, Frame::Beacon(beacon)) => (Section { view: None, ..section }, beacon.member),
            (FrameFate::Unknown, _) => return,
        };
        let refusal = JoinRefused { member, reason: Refusal::NotHere };
        self.refusals.push(&self.mesh, UnsentRefusal { to: from, section, refusal });
    }
}
