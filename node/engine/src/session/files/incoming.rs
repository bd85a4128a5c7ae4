//! A file on its way to this node: from whom it comes, and what the disk has to do.

use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury_model::{Chat, FileReport};

use super::download::Download;
use super::packet::{FilePacket, OfferTag};
use super::speed::SpeedMeter;
use super::task::FileTask;
use crate::session::context::Core;

/// Interval at which a download without a source looks for one.
const SEEK_EVERY: Duration = Duration::from_secs(1);
/// Time for which a node that does not answer may only be behind a full link.
const BUSY_FOR: Duration = Duration::from_secs(120);

/// A file on its way to this node.
#[derive(Clone, Debug)]
pub(super) struct IncomingFile {
    pub(super) download: Download,
    speed: SpeedMeter,
    /// The node that is asked for the file.
    source: Option<NodeContact>,
    /// Nodes that do not have the file, or did not answer.
    tried: Vec<Incarnation>,
    /// A node of the author that knows of no such offer, and when it first said so.
    denied: Option<(Incarnation, Instant)>,
    /// Whether it has kept saying so.
    is_hopeless: bool,
    /// Whether all nodes in reach have been tried since the last piece.
    lacks_source: bool,
    /// When a node first failed to answer since the last piece.
    unanswered_since: Option<Instant>,
    /// When to look for a source, if there is none.
    seek_at: Instant,
    /// Whether it waits for its turn.
    is_paused: bool,
    /// Whether the disk checks the whole file.
    pub(super) is_finishing: bool,
}

impl IncomingFile {
    /// Continues a file of which the disk has `done` bytes.
    pub(super) fn new(now: Instant, file: &FileReport, done: u64) -> IncomingFile {
        let download = Download::new(now, file.offer.clone(), done);
        let speed = SpeedMeter::new(now, done);
        IncomingFile {
            download,
            speed,
            source: None,
            tried: Vec::new(),
            denied: None,
            is_hopeless: false,
            lacks_source: false,
            unanswered_since: None,
            seek_at: now,
            is_paused: false,
            is_finishing: false,
        }
    }

    /// Whether no node sends pieces at the moment, although they are requested.
    pub(super) fn is_stalled(&self, now: Instant) -> bool {
        self.source.is_none() || self.download.is_stalled(now)
    }

    /// Requests what is due, and passes what has arrived to the disk. If it is another file's turn, this one only requests
    /// pieces while that does not help.
    pub(super) fn pump(&mut self, core: &mut Core, file: &FileReport, is_its_turn: bool) -> Vec<FileTask> {
        if self.download.is_complete() {
            let is_new = !std::mem::replace(&mut self.is_finishing, true);
            return Vec::from_iter(is_new.then_some(FileTask::Finish { number: file.number }));
        }
        self.is_paused = !is_its_turn && !self.is_stalled(core.now);
        if self.is_paused {
            self.download.pause(core.now);
            // It has a source, which it has not asked yet.
            self.lacks_source = false;
        }
        if self.source.is_some() && self.download.is_silent(core.now) {
            self.unanswered_since.get_or_insert(core.now);
            self.give_up_source();
        }
        if self.source.is_none() && core.now >= self.seek_at {
            self.seek_at = core.now + SEEK_EVERY;
            self.seek(core, file);
        }
        if let Some(source) = self.source.as_ref().filter(|_| !self.is_paused) {
            while let Some(request) = self.download.poll_request(core.now) {
                core.endpoint.send_datagram(core.now, source, FilePacket::Want(request).encode_for(file));
            }
        }
        let number = file.number;
        let parts = std::iter::from_fn(|| self.download.poll_write(core.now));
        parts.map(|(at, bytes)| FileTask::Write { number, at, bytes }).collect()
    }

    pub(super) fn handle_piece(&mut self, now: Instant, number: u32, bytes: &[u8]) {
        self.lacks_source = false;
        self.unanswered_since = None;
        self.download.handle_piece(now, number, bytes);
    }

    pub(super) fn lacks_source(&self) -> bool {
        self.lacks_source
    }

    /// Whether a node that has not answered may still have the file.
    pub(super) fn may_be_busy(&self, now: Instant) -> bool {
        self.unanswered_since.is_some_and(|since| now < since + BUSY_FOR)
    }

    /// Handles that a node does not have the file. With a `tag`, another computer of its user has.
    pub(super) fn handle_lacking(
        &mut self,
        core: &Core,
        file: &FileReport,
        from: Incarnation,
        tag: Option<OfferTag>,
    ) {
        if self.source.as_ref().is_none_or(|source| source.incarnation != from) {
            return;
        }
        let is_author = core.endpoint.name_of(from) == Some(file.from) && file.from != core.config.name;
        if is_author && tag.is_none() {
            self.note_denial(core, from);
        }
        self.give_up_source();
        self.seek(core, file);
    }

    /// A computer of the author that has just started may not have heard of the offer yet, so one denial is not enough.
    fn note_denial(&mut self, core: &Core, by: Incarnation) {
        match self.denied {
            Some((node, since)) if node == by => {
                self.is_hopeless |= core.now.since(since) >= core.config.suspect_after;
            }
            _ => self.denied = Some((by, core.now)),
        }
    }

    /// Informs the source that this node has the whole file. If that is lost, the source's user sees no end.
    pub(super) fn say_complete(&self, core: &mut Core, file: &FileReport) {
        if let Some(source) = &self.source {
            let packet = FilePacket::Complete { hash: file.offer.hash.0 };
            core.send_datagram(source.incarnation, packet.encode_for(file));
        }
    }

    fn give_up_source(&mut self) {
        self.tried.extend(self.source.take().map(|source| source.incarnation));
    }

    /// Selects the first node that was not tried yet. If there is none, the next search begins anew.
    fn seek(&mut self, core: &Core, file: &FileReport) {
        let is_new = |source: &NodeContact| !self.tried.contains(&source.incarnation);
        self.source = sources(core, file).into_iter().find(is_new);
        if let Some(source) = &self.source {
            self.download.change_source(core.now, core.endpoint.round_trip(source.incarnation));
        } else {
            self.tried.clear();
            self.lacks_source = true;
        }
    }

    /// Whether the author has withdrawn the file, and no one else in reach has it.
    pub(super) fn is_hopeless(&self) -> bool {
        self.is_hopeless && self.source.is_none()
    }

    /// Returns the speed, if it is time to report it.
    pub(super) fn poll_speed(&mut self, now: Instant) -> Option<u64> {
        self.speed.poll(now, self.download.done())
    }

    pub(super) fn timeout(&self) -> Option<Instant> {
        match self.source {
            _ if self.is_finishing => None,
            None => Some(self.seek_at),
            Some(_) => self.download.timeout().filter(|_| !self.is_paused),
        }
    }
}

/// Returns the nodes in reach that may have a file: those of its author first.
pub(super) fn sources(core: &Core, file: &FileReport) -> Vec<NodeContact> {
    let nodes_of = |user| {
        let others = core.people.key(user).into_iter().flat_map(|key| core.endpoint.nodes_of(key));
        core.endpoint.find(user).into_iter().chain(others)
    };
    let mut nodes = Vec::from_iter(nodes_of(file.from));
    match file.to {
        Chat::Group(group) => {
            nodes.extend(core.endpoint.view(group).iter().flat_map(|view| view.names()).flat_map(nodes_of));
            nodes.extend(core.company_elsewhere(group).flat_map(|key| core.endpoint.nodes_of(key)));
        }
        Chat::User(to) => nodes.extend(nodes_of(to)),
    }
    nodes.extend(core.endpoint.nodes_of(core.me));
    nodes.retain(|node| {
        node.incarnation != core.endpoint.incarnation() && !core.is_retired_node(node.incarnation)
    });
    nodes
        .into_iter()
        .map(|node| NodeContact { incarnation: node.incarnation, addresses: node.addresses })
        .collect()
}
