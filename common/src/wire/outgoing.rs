//! A datagram to one member of a view, while it is being filled.

use super::multicast::{Ack, Newest};
use super::{Frame, Packer, Section, Traffic};
use crate::base::id::Rank;
use crate::base::time::Instant;

/// The place for the frames that are due for one member.
#[derive(Debug)]
pub struct Outgoing<'a> {
    /// The time.
    pub now: Instant,
    /// The member.
    pub to: Rank,
    /// The group and the view that the frames belong to.
    pub section: Section,
    /// The datagram.
    pub packer: &'a mut Packer,
}

impl Outgoing<'_> {
    /// Adds a frame. Returns false if it does not fit.
    #[must_use]
    pub fn push(&mut self, frame: &Frame<'_>) -> bool {
        self.packer.push_in(self.section, frame)
    }

    /// Does the same for a frame about messages.
    #[must_use]
    #[inline(always)]
    pub(crate) fn push_traffic(&mut self, frame: Traffic<'_>) -> bool {
        if matches!(frame, Traffic::Data(data) if data.payload.len() > self.packer.room()) {
            return false;
        }
        self.packer.push_with(self.section, |writer| writer.traffic(frame))
    }

    /// Does the same for a [`Frame::Acks`], whose entries need not be gathered first.
    #[must_use]
    #[inline(always)]
    pub(crate) fn push_acks(
        &mut self,
        stable: u64,
        newest: Option<Newest>,
        of: impl ExactSizeIterator<Item = Ack>,
    ) -> bool {
        self.packer.push_with(self.section, |writer| writer.acks(stable, newest, of))
    }
}
