//! A file on its way to this node: from whom it comes, and what the disk has to do.
//!
//! The pieces go in order to a `.part` file, whose length says where to resume. It is renamed only if the hash matches, so a member
//! who sends a wrong piece cannot forge the file. He costs at most two further downloads, which prefer other members.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury_model::{Chat, FileReport};

use super::crowd::{Choice, Crowd};
use super::download::{Download, Pieces, Requests, Ticket};
use super::packet::{FilePacket, OfferTag};
use super::serving::may_get;
use super::sources::Sources;
use super::speed::SpeedMeter;
use super::suspects::Suspects;
use super::task::{FileTask, Job};
use crate::session::context::Core;

/// Interval at which a download without a source looks for one, and one that waits checks its rival.
const SEEK_EVERY: Duration = Duration::from_secs(1);
/// Time for which a node that does not answer may only be behind a full link.
const BUSY_FOR: Duration = Duration::from_secs(120);
/// The least time without any piece after which another node is asked.
const SILENT_FOR: Duration = Duration::from_secs(3);
/// The least time without any piece after which unasked files get their turn.
const STALLED_AFTER: Duration = Duration::from_secs(1);

/// From whom a download requests its pieces.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a download has one route, and mostly the large one")]
enum Route {
    /// From no one. It looks for a source at this time.
    Seeking(Instant),
    /// From this source, until that is silent, lacks the file, or the crowd has a better one.
    Using(NodeContact, Ticket),
    /// From no one, since this member fetches the file first. It looks at him again at this time.
    Waiting(Incarnation, Instant),
}

/// A file on its way to this node.
#[derive(Clone, Debug)]
pub(super) struct IncomingFile {
    pub(super) download: Download,
    speed: SpeedMeter,
    route: Route,
    crowd: Crowd,
    /// Whether the crowd has changed since the last choice.
    has_news: bool,
    suspects: Suspects,
    /// The nodes that have been its source, and those that have sent pieces.
    asked: BTreeSet<Incarnation>,
    senders: BTreeSet<Incarnation>,
    /// Nodes that do not have the file, or did not answer.
    tried: Vec<Incarnation>,
    /// A node of the author that knows of no such offer, and when it first said so.
    denied: Option<(Incarnation, Instant)>,
    /// Whether it has kept saying so.
    is_hopeless: bool,
    /// Whether all nodes in reach have been tried since the last piece.
    lacks_source: bool,
    /// When the source's last piece came, or the first request left after a time without any.
    heard_at: Option<Instant>,
    /// When a node first failed to answer since the last piece.
    unanswered_since: Option<Instant>,
    /// Whether other files have their turn before it.
    is_behind: bool,
    /// Whether the disk checks the whole file.
    pub(super) is_finishing: bool,
}

impl IncomingFile {
    /// Continues a file of which the disk has `done` bytes.
    pub(super) fn new(now: Instant, file: &FileReport, done: u64, suspects: Suspects) -> IncomingFile {
        IncomingFile {
            download: Download::new(now, file.offer.clone(), done),
            speed: SpeedMeter::new(now, done),
            route: Route::Seeking(now),
            crowd: Crowd::default(),
            has_news: false,
            suspects,
            asked: BTreeSet::new(),
            senders: BTreeSet::new(),
            tried: Vec::new(),
            denied: None,
            is_hopeless: false,
            lacks_source: false,
            heard_at: None,
            unanswered_since: None,
            is_behind: false,
            is_finishing: false,
        }
    }

    pub(super) fn source(&self) -> Option<Incarnation> {
        if let Route::Using(source, _) = &self.route { Some(source.incarnation) } else { None }
    }

    pub(super) fn has_ticket(&self, ticket: Ticket) -> bool {
        matches!(self.route, Route::Using(_, own) if own == ticket)
    }

    /// Returns the member who fetches the file first, while this download waits for that.
    pub(super) fn rival(&self) -> Option<Incarnation> {
        if let Route::Waiting(rival, _) = self.route { Some(rival) } else { None }
    }

    /// Whether another member is fetching the file too.
    pub(super) fn has_company(&self, now: Instant) -> bool {
        self.crowd.is_anyone_fetching(now)
    }

    /// Whether it could go faster, but leaves the line to a rival or to other files.
    pub(super) fn is_held_back(&self) -> bool {
        self.rival().is_some() || (self.is_behind && self.source().is_some())
    }

    /// Whether a source has been silent since the last piece.
    pub(super) fn is_doubtful(&self) -> bool {
        self.unanswered_since.is_some()
    }

    /// Whether no pieces come for it, because all have, or because its source is silent.
    pub(super) fn is_stalled(&self, now: Instant, requests: &Requests) -> bool {
        let is_silent = requests.silence(now) >= requests.patience().max(STALLED_AFTER);
        self.download.left() == 0 || self.is_doubtful() || self.lacks_source || is_silent
    }

    /// Chooses the source.
    pub(super) fn steer(
        &mut self,
        core: &mut Core,
        sources: &mut Sources,
        file: &FileReport,
        is_asked: bool,
    ) {
        if self.download.left() == 0 {
            return;
        }
        if self.is_source_silent(core, sources, file) {
            self.unanswered_since.get_or_insert(core.now);
            self.give_up_source(core, sources);
        }
        if self.suspects.is_empty() {
            self.take_turns(core, sources, file, is_asked);
        }
        if matches!(self.route, Route::Seeking(at) if at <= core.now) {
            self.seek(core, sources, file);
        }
    }

    /// Whether the source has not even answered a repeated request, or is gone while this file has waited there.
    fn is_source_silent(&self, core: &Core, sources: &mut Sources, file: &FileReport) -> bool {
        let Route::Using(source, ticket) = &self.route else { return false };
        let Some(requests) = sources.requests(source.incarnation) else { return false };
        let limit = (2 * requests.patience()).max(SILENT_FOR);
        if self.heard_at.is_some_and(|at| core.now.since(at) >= limit) && requests.awaits(*ticket) {
            return true;
        }
        requests.silence(core.now) >= limit && candidate(core, file, source.incarnation).is_none()
    }

    /// Tells the other members how this download does, and follows the rules of the crowd.
    fn take_turns(&mut self, core: &mut Core, sources: &mut Sources, file: &FileReport, is_asked: bool) {
        match &mut self.route {
            Route::Seeking(_) => return,
            Route::Using(source, _) if core.now >= self.crowd.tick_at() => {
                self.has_news = true;
                if self.crowd.tick(core.now, source.incarnation, self.download.left()) {
                    self.report(core, file);
                }
            }
            Route::Waiting(_, at) if core.now >= *at => self.has_news = true,
            Route::Using(..) | Route::Waiting(..) => {}
        }
        if !std::mem::take(&mut self.has_news) {
            return;
        }
        let present = self.source();
        match self.crowd.choose(core.now, core.endpoint.incarnation(), present, is_asked) {
            Choice::GoOn if present.is_some() => return,
            Choice::GoOn => self.route = Route::Seeking(core.now),
            Choice::Use(holder) => match candidate(core, file, holder) {
                Some(source) => self.use_source(core, sources, source),
                None => {
                    self.crowd.drop_holder(holder);
                    self.has_news = true;
                    return self.take_turns(core, sources, file, is_asked);
                }
            },
            Choice::WaitFor(rival) => self.reroute(sources, Route::Waiting(rival, core.now + SEEK_EVERY)),
        }
        if self.source() != present {
            self.report(core, file);
        }
    }

    fn report(&mut self, core: &mut Core, file: &FileReport) {
        let millis = u32::try_from(self.crowd.takes().as_millis()).unwrap_or(u32::MAX);
        let packet = FilePacket::Fetching { hash: file.offer.hash.0, source: self.source(), millis };
        let nodes = BTreeSet::from_iter(candidates(core, file).into_iter().map(|node| node.incarnation));
        for node in nodes {
            if Some(node) != self.source() && self.crowd.reports_to(node) && may_get(core, file, node) {
                core.send_datagram(node, packet.encode_for(file));
            }
        }
    }

    /// Returns the crowd, if a node that says something about the file belongs to it.
    pub(super) fn crowd_of(
        &mut self,
        core: &Core,
        file: &FileReport,
        node: Incarnation,
    ) -> Option<&mut Crowd> {
        candidate(core, file, node)?;
        self.note_distance(core, node);
        self.has_news = true;
        Some(&mut self.crowd)
    }

    /// Chooses anew, because the user now waits for this file.
    pub(super) fn hurry(&mut self) {
        self.has_news = true;
    }

    fn note_distance(&mut self, core: &Core, node: Incarnation) {
        if let Some(round_trip) = core.endpoint.shortest_round_trip(node) {
            self.crowd.note_distance(node, round_trip);
        }
    }

    /// Sends the requests that the source's pace allows.
    pub(super) fn request(&mut self, core: &mut Core, requests: &mut Requests, file: &FileReport) {
        let Route::Using(_, ticket) = self.route else { return };
        self.is_behind = false;
        while let Some(pieces) = requests.poll_request(core.now, ticket, &mut self.download.missing) {
            self.send_request(core, file, pieces);
        }
    }

    pub(super) fn send_request(&mut self, core: &mut Core, file: &FileReport, pieces: Pieces) {
        let Route::Using(source, _) = &self.route else { return };
        self.heard_at.get_or_insert(core.now);
        let packet = FilePacket::Want(self.download.request_for(pieces));
        core.endpoint.send_datagram(core.now, source, packet.encode_for(file));
    }

    /// Notes that other files have their turn. This time says nothing about its source.
    pub(super) fn stand_back(&mut self, now: Instant, requests: &Requests) {
        if self.download.missing.is_empty() {
            return;
        }
        self.is_behind = true;
        self.heard_at = None;
        self.crowd.restart(now, self.download.left());
        // It has a source, which it has not asked yet.
        if requests.is_answering(now) {
            self.lacks_source = false;
        }
    }

    /// Returns what the disk has to do.
    pub(super) fn poll_tasks(&mut self, now: Instant, job: Job) -> Vec<FileTask> {
        if self.download.is_complete() {
            let is_new = !std::mem::replace(&mut self.is_finishing, true);
            return Vec::from_iter(is_new.then_some(FileTask::Finish(job)));
        }
        let parts = std::iter::from_fn(|| self.download.poll_write(now));
        parts.map(|(at, bytes)| FileTask::Write { job, at, bytes }).collect()
    }

    /// Handles a piece. One from a former source may still be welcome.
    pub(super) fn handle_piece(
        &mut self,
        now: Instant,
        sources: &mut Sources,
        from: Incarnation,
        number: u32,
        bytes: &[u8],
    ) {
        let at = match self.route {
            Route::Using(ref source, ticket) if source.incarnation == from => {
                sources.requests(from).map(|requests| (requests, ticket))
            }
            _ => None,
        };
        let is_from_source = at.is_some();
        if !self.asked.contains(&from) || !self.download.handle_piece(now, at, number, bytes) {
            return;
        }
        self.senders.insert(from);
        self.lacks_source = false;
        self.unanswered_since = None;
        if is_from_source {
            self.heard_at = Some(now);
        }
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
        sources: &mut Sources,
        file: &FileReport,
        from: Incarnation,
        tag: Option<OfferTag>,
    ) {
        if self.source() != Some(from) {
            return;
        }
        let is_author = is_authors(core, file, from) && file.from != core.config.name;
        if is_author && tag.is_none() && !awaits_members(core, file) {
            self.note_denial(core, from);
        }
        self.give_up_source(core, sources);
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

    /// Tells the source, the author and the crowd that this node has the whole file. If that is lost, the author sees no end.
    pub(super) fn say_complete(&self, core: &mut Core, file: &FileReport) {
        let authors = self.asked.iter().copied().filter(|node| is_authors(core, file, *node));
        for node in BTreeSet::from_iter(self.crowd.fetchers().chain(authors).chain(self.source())) {
            core.send_datagram(node, FilePacket::Complete { hash: file.offer.hash.0 }.encode_for(file));
        }
    }

    /// Whether any piece has come from another node.
    pub(super) fn has_fetched(&self) -> bool {
        !self.senders.is_empty()
    }

    /// Tells the senders that the file has proved wrong. Returns the suspects for another attempt, unless that is futile.
    pub(super) fn blame(&self, core: &mut Core, file: &FileReport) -> Option<Suspects> {
        for &node in &self.senders {
            core.send_datagram(node, FilePacket::Spoiled { hash: file.offer.hash.0 }.encode_for(file));
        }
        let is_untried = |node: &NodeContact| !self.senders.contains(&node.incarnation);
        let has_other = awaits_members(core, file) || candidates(core, file).iter().any(is_untried);
        // The author is under suspicion only if no one else has sent a piece.
        let others =
            BTreeSet::from_iter(self.senders.iter().copied().filter(|node| !is_authors(core, file, *node)));
        match (others.is_empty(), has_other) {
            (false, _) => self.suspects.clone().with(others),
            (true, true) => self.suspects.clone().with(self.senders.clone()),
            (true, false) => None,
        }
    }

    /// Leaves the present source, if any. Its pieces are requested anew.
    fn reroute(&mut self, sources: &mut Sources, route: Route) {
        if let Route::Using(source, ticket) = std::mem::replace(&mut self.route, route) {
            let under_way = sources.requests(source.incarnation).map(|requests| requests.cancel(ticket));
            under_way.into_iter().flatten().for_each(|pieces| self.download.missing.lose(pieces));
        }
        self.heard_at = None;
    }

    fn use_source(&mut self, core: &Core, sources: &mut Sources, source: NodeContact) {
        let node = source.incarnation;
        let ticket = sources.join(core, node, self.is_doubtful());
        self.reroute(sources, Route::Using(source, ticket));
        self.asked.insert(node);
        self.note_distance(core, node);
        self.crowd.restart(core.now, self.download.left());
    }

    fn give_up_source(&mut self, core: &Core, sources: &mut Sources) {
        let Some(node) = self.source() else { return };
        self.tried.push(node);
        self.crowd.drop_holder(node);
        self.reroute(sources, Route::Seeking(core.now));
    }

    /// Selects the first node that was not tried yet. If there is none, the next search begins anew.
    fn seek(&mut self, core: &Core, sources: &mut Sources, file: &FileReport) {
        let new = candidates(core, file).into_iter().filter(|node| !self.tried.contains(&node.incarnation));
        let rank = |node: &NodeContact| {
            (self.suspects.rank(node.incarnation), !self.crowd.is_holder(node.incarnation))
        };
        if let Some(source) = new.min_by_key(rank) {
            return self.use_source(core, sources, source);
        }
        self.tried.clear();
        self.lacks_source = true;
        self.route = Route::Seeking(core.now + SEEK_EVERY);
    }

    /// Whether the author has withdrawn the file, and no one else in reach has it.
    pub(super) fn is_hopeless(&self) -> bool {
        self.is_hopeless && matches!(self.route, Route::Seeking(_))
    }

    /// Returns the speed, if it is time to report it.
    pub(super) fn poll_speed(&mut self, now: Instant) -> Option<u64> {
        self.speed.poll(now, self.download.done())
    }

    pub(super) fn timeout(&self) -> Option<Instant> {
        match self.route {
            _ if self.download.left() == 0 => None,
            Route::Seeking(at) | Route::Waiting(_, at) => Some(at),
            Route::Using(..) if self.is_behind || !self.suspects.is_empty() => None,
            Route::Using(..) => Some(self.crowd.tick_at()),
        }
    }
}

fn is_authors(core: &Core, file: &FileReport, node: Incarnation) -> bool {
    core.endpoint.name_of(node) == Some(file.from)
}

/// Whether this node is still returning to the file's group. The members that it is about to meet may have good copies.
fn awaits_members(core: &Core, file: &FileReport) -> bool {
    file.to.group().is_some_and(|group| core.is_in_use(group) && !core.groups.is_member(group))
}

fn candidate(core: &Core, file: &FileReport, node: Incarnation) -> Option<NodeContact> {
    candidates(core, file).into_iter().find(|candidate| candidate.incarnation == node)
}

/// Returns the nodes in reach that may have a file: those of its author first.
pub(super) fn candidates(core: &Core, file: &FileReport) -> Vec<NodeContact> {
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
