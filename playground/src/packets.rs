//! Takes datagrams apart, so that each message, proposal, decision and acknowledgement is a packet of its own.
//!
//! Heartbeats, view changes and catching up stay together, and pass unseen.

use std::collections::BTreeMap;

use decury::base::id::{MemberId, MessageId, ViewId};
use decury::wire::multicast::Ack;
use decury::wire::order::{Agreed, Decisions, Proposals};
use decury::wire::{Frame, Header, Packer, Section, Unpacker};

use super::action::{MessageSet, PacketKind, PacketName};
use super::trace::{Fate, Packet, Priority, Trace};

/// Translates the ranks and numbers in frames, which hold only in their view.
#[derive(Clone, Debug, Default)]
pub(super) struct Numbering {
    /// The members of each view, by rank, each with its index.
    pub(super) views: BTreeMap<ViewId, Vec<(MemberId, usize)>>,
    /// Each message, by its view, its author and its number there.
    messages: BTreeMap<(ViewId, usize, u64), usize>,
}

/// A datagram that is being taken apart.
struct Datagram<'a> {
    header: Header,
    from: usize,
    to: usize,
    via: usize,
    trace: &'a Trace,
    packets: Vec<Packet>,
}

impl Numbering {
    pub(super) fn message(&self, view: ViewId, author: usize, number: u64) -> Option<usize> {
        self.messages.get(&(view, author, number)).copied()
    }

    /// Returns the author's messages up to this number.
    fn up_to(&self, view: ViewId, author: usize, last: u64) -> MessageSet {
        self.messages
            .range((view, author, 0)..=(view, author, last))
            .fold(0, |set, (_, message)| set | 1 << message)
    }

    fn acknowledged(&self, view: ViewId, author: usize, ack: &Ack) -> MessageSet {
        let (mut set, mut last) = (self.up_to(view, author, ack.contiguous), ack.contiguous);
        for span in &ack.beyond {
            let missing = last + u64::from(span.gap);
            last = missing + u64::from(span.len);
            set |= self.up_to(view, author, last) & !self.up_to(view, author, missing);
        }
        set
    }

    /// Splits a datagram from `from` that `via` sends to `to`. Returns its packets, and a datagram with all other frames.
    pub(super) fn split(
        &mut self,
        trace: &Trace,
        [from, via, to]: [usize; 3],
        bytes: &[u8],
        is_safe: bool,
    ) -> (Vec<Packet>, Vec<u8>) {
        let Ok((header, mut frames)) = Unpacker::new(bytes) else { return (Vec::new(), bytes.to_vec()) };
        let mut datagram = Datagram { header, from, to, via, trace, packets: Vec::new() };
        let (mut rest, mut number) = (Packer::new(header), None);
        while let Ok(Some((section, frame))) = frames.next_frame() {
            let fits = match (section, frame) {
                (_, frame @ Frame::PacketNumber(_)) => {
                    number = Some(frame);
                    true
                }
                (Some(section), frame) => {
                    let is_taken =
                        self.take(&mut datagram, section, (&frame, number.as_ref()), is_safe).is_some();
                    is_taken || rest.push_in(section, &frame)
                }
                (None, frame) => rest.push(&frame),
            };
            debug_assert!(fits, "a part of a datagram fits a datagram");
        }
        (datagram.packets, rest.finish())
    }

    /// Makes packets of a frame, unless it passes unseen.
    fn take(
        &mut self,
        datagram: &mut Datagram<'_>,
        section: Section,
        (frame, number): (&Frame<'_>, Option<&Frame<'_>>),
        is_safe: bool,
    ) -> Option<()> {
        let (view, to) = (section.view?, datagram.to);
        let members = self.views.get(&view)?;
        let rank = members.iter().position(|(_, member)| *member == to)?;
        let (kind, author, ranges) = match frame {
            Frame::Data(data) => {
                let (sender, author) = *members.get(usize::from(data.sender))?;
                let message =
                    datagram.trace.index_of(MessageId { sender, count: data.head.as_ref()?.count })?;
                self.messages.insert((view, author, data.seq), message);
                let number = if author == datagram.from { number } else { None };
                let frames = number.into_iter().chain([frame]);
                datagram.add(section, (PacketKind::Message, Some(message)), 1 << message, None, frames);
                return Some(());
            }
            Frame::Acks(acks) => {
                let about = self.acknowledged(view, to, acks.of.get(rank)?);
                return datagram.add_receipt(section, PacketKind::Acknowledgement, about, frame);
            }
            Frame::Decided(decided) => {
                // In `safe`, a member waits for the others to hold anyone's decisions.
                let counted =
                    members.iter().zip(&decided.upto).filter(|((_, author), _)| is_safe || *author == to);
                let about =
                    counted.fold(0, |set, ((_, author), last)| set | self.up_to(view, *author, *last));
                return datagram.add_receipt(section, PacketKind::Confirmation, about, frame);
            }
            Frame::Proposals(proposals) => (PacketKind::Proposal, to, &proposals.ranges),
            Frame::Decisions(decisions) => (PacketKind::Decision, datagram.from, &decisions.ranges),
            _ => return None,
        };
        for range in ranges {
            for first in range.first..=range.last() {
                let message = self.message(view, author, first)?;
                let ranges = [Agreed { first, len: 1, ..*range }].into_iter().collect();
                let frame = match kind {
                    PacketKind::Proposal => Frame::Proposals(Proposals { ranges }),
                    _ => Frame::Decisions(Decisions { ranges }),
                };
                let priority =
                    Priority { counter: range.counter, by: members.get(usize::from(range.rank))?.1 };
                datagram.add(section, (kind, Some(message)), 1 << message, Some(priority), [&frame]);
            }
        }
        Some(())
    }
}

impl Datagram<'_> {
    fn add<'f, 'b: 'f>(
        &mut self,
        section: Section,
        (kind, message): (PacketKind, Option<usize>),
        about: MessageSet,
        priority: Option<Priority>,
        frames: impl IntoIterator<Item = &'f Frame<'b>>,
    ) {
        let (Some(view), mut packer) = (section.view, Packer::new(self.header)) else { return };
        for frame in frames {
            packer.push_in(section, frame);
        }
        self.packets.push(Packet {
            name: PacketName(self.from, self.to, kind, message),
            view,
            about,
            priority,
            is_repeat: false,
            sent_at: self.trace.tick,
            fate: Fate::InFlight,
            datagram: (self.via, packer.finish()),
            clock: self.trace.clock(self.from),
        });
    }

    /// Adds an acknowledgement or a confirmation. Heartbeats repeat those, and one without news passes with them.
    fn add_receipt(
        &mut self,
        section: Section,
        kind: PacketKind,
        about: MessageSet,
        frame: &Frame<'_>,
    ) -> Option<()> {
        let name = PacketName(self.from, self.to, kind, None);
        let arrived =
            self.trace.packets.iter().filter(|it| it.name == name && matches!(it.fate, Fate::Arrived(_)));
        let known = arrived.fold(0, |known, packet| known | packet.about);
        (about & !known != 0).then(|| self.add(section, (kind, None), about, None, [frame]))
    }
}
