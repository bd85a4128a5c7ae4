//! Sends pieces of this node's files to the nodes that request them.

use std::collections::BTreeMap;

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury_model::{FileHash, FileReport, FileState};

use super::packet::{FilePacket, OfferTag, PIECE, PieceRequest};
use super::speed::SpeedMeter;
use crate::session::context::Core;

/// Requests that may wait for the disk. Further ones are dropped and come again.
const READS_MAX: usize = 256;
/// Transfers whose speed is measured. Each member may have begun some dozens.
const RECEIVERS_MAX: usize = 1_024;

/// The transfers from this node to others.
#[derive(Clone, Debug, Default)]
pub(super) struct OutgoingFiles {
    /// Requests that wait for the disk.
    reads: usize,
    /// How far each node has come with each file.
    receivers: BTreeMap<(u32, Incarnation), (FileReport, SpeedMeter)>,
}

impl OutgoingFiles {
    /// Notes a request, and returns whether the disk can take it.
    pub(super) fn begin_read(&mut self) -> bool {
        let has_room = self.reads < READS_MAX;
        self.reads += usize::from(has_room);
        has_room
    }

    /// Notes that the disk has answered.
    pub(super) fn end_read(&mut self) {
        self.reads = self.reads.saturating_sub(1);
    }

    /// Sends the pieces that the disk has read for a node.
    pub(super) fn send(&self, core: &mut Core, to: Incarnation, request: &PieceRequest, bytes: &Bytes) {
        let file = request.hash().short();
        let pieces: Vec<&[u8]> = bytes.chunks(PIECE).collect();
        for (number, bytes) in request.pieces_of(&pieces) {
            core.send_datagram(to, FilePacket::Piece { file, number, bytes }.encode());
        }
    }

    /// Returns how far a node has come with a file, if it is time to report that.
    pub(super) fn note_progress(
        &mut self,
        core: &Core,
        file: &FileReport,
        by: Incarnation,
        done: u64,
    ) -> Option<FileReport> {
        if self.receivers.len() >= RECEIVERS_MAX {
            self.receivers.clear();
        }
        let (_, speed) = self
            .receivers
            .entry((file.number, by))
            .or_insert_with(|| (file.clone(), SpeedMeter::new(core.now, done)));
        let bytes_per_s = Some(speed.poll(core.now, done)?);
        let by = Some(core.endpoint.name_of(by)?);
        Some(FileReport { state: FileState::Running, by, done, bytes_per_s, ..file.clone() })
    }

    /// Forgets the transfer of a file to a node. Returns its offer, if the transfer was known.
    pub(super) fn finish(
        &mut self,
        hash: FileHash,
        tag: Option<OfferTag>,
        by: Incarnation,
    ) -> Option<FileReport> {
        let is_it =
            |file: &FileReport| file.offer.hash == hash && tag.is_none_or(|tag| tag == OfferTag::of(file));
        let (&key, _) = self.receivers.iter().rfind(|((_, node), (file, _))| *node == by && is_it(file))?;
        self.receivers.remove(&key).map(|(file, _)| file)
    }

    /// Forgets the transfers of a file that is no longer on offer.
    pub(super) fn forget(&mut self, number: u32) {
        self.receivers.retain(|(its, _), _| *its != number);
    }
}
