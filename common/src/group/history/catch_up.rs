//! Requests the messages that others delivered before a view.
//!
//! A newcomer asks the earlier members, one after the other, until one has sent the group's last messages. If that one
//! has deleted some of them, it asks on, and keeps the fullest answer.
//!
//! A member that continues an earlier stay asks for all that it has missed. After a merge, a member asks a member of each
//! other side for all messages that it lacks. If the asked one did not store all that it knew of, the next is asked.
//! Newcomers that were in the group before may have kept messages that this side never received: they are asked while a
//! message is missing. So are the members of its own side, which may have read a message from a mailbox.
//!
//! A request names what the member knows in a digest. In a group that has outgrown those, the two compare senders first.
//!
//! Reactions, edits and titles don't count towards a newcomer's hundred messages. If a signature also covers earlier
//! messages, the newcomer fetches up to 2,048 more, only to check it. An answer depends only on earlier views, so members
//! can't deadlock. Two messages may be out of order if no source has both.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::answers::HistoryAnswers;
use super::check::HistoryCheck;
use super::comparison::{Comparing, Listed};
use super::lineage;
use super::settings::HistorySettings;
use super::store::History;
use super::stored::StoredMessage;
use crate::base::id::{GroupId, Incarnation, MemberId, UserName, ViewId};
use crate::base::limits::HISTORY_MAX;
use crate::base::time::Instant;
use crate::group::Group;
use crate::membership::{Installed, Known, KnownSenders, View, latest};
use crate::mesh::Mesh;
use crate::wire::membership::{
    BulkMessage, Comparison, HistoryChunk, HistoryMessage, HistoryRequest, HistoryScope,
};

/// Interval at which an unanswered request is repeated.
const ASK_REPEAT: Duration = Duration::from_millis(100);
/// How long to wait for a source that has left the requester's view but can still be reached.
const GONE_AFTER: Duration = Duration::from_secs(1);

/// The members that may know what was sent before a view.
#[derive(Clone, Debug)]
pub(in crate::group) struct Sources {
    pub(in crate::group) view: ViewId,
    /// Whether the requester was in no view before.
    is_new: bool,
    /// The members of each other side, by rank, and those with a card first. Those of one side have delivered the same
    /// messages. For a newcomer, all members form one side.
    others: Vec<VecDeque<Incarnation>>,
    /// Members that were in no view, and then those of the requester's own side. They are asked only while a message is
    /// missing.
    newcomers: VecDeque<Incarnation>,
    mates: VecDeque<Incarnation>,
    /// The last message of each member that at least one of them knew of.
    known: Known,
    /// All members of that view.
    members: BTreeMap<MemberId, UserName>,
    check: HistoryCheck,
}

impl Sources {
    /// Returns `None` for a newcomer if no other member comes from any view.
    pub(in crate::group) fn new(
        lineage: Vec<GroupId>,
        installed: &Installed,
        mesh: &Mesh,
        former: Option<ViewId>,
        me: MemberId,
        digest_max: usize,
    ) -> Option<Sources> {
        let members = || installed.view.members.iter().zip(&installed.origins).filter(|(m, _)| m.id != me);
        let origins: BTreeSet<ViewId> = members().filter_map(|(_, &origin)| origin).collect();
        let side = |is_of: &dyn Fn(Option<ViewId>) -> bool| {
            let here = members().filter(|&(_, &origin)| is_of(origin));
            let mut nodes: Vec<Incarnation> = here.map(|(member, _)| member.id.incarnation).collect();
            // A program without a card writes no labels, so its messages come without their times of writing.
            nodes.sort_by_key(|&node| mesh.card(node).is_none());
            VecDeque::from(nodes)
        };
        let others: Vec<_> = match former {
            None if origins.is_empty() => Vec::new(),
            None => vec![side(&|origin| origin.is_some())],
            Some(_) => {
                let others = origins.iter().map(|&view| Some(view)).filter(|&view| view != former);
                others.map(|other| side(&|origin| origin == other)).collect()
            }
        };
        let (newcomers, mates) = match former {
            None => Default::default(),
            Some(_) => (side(&|origin| origin.is_none()), side(&|origin| origin == former)),
        };
        let known = latest(&installed.known, digest_max).iter().copied().collect();
        let (view, is_new) = (installed.view.id, former.is_none());
        let members = installed.view.members.iter().map(|member| (member.id, member.name)).collect();
        let is_any = !is_new || !others.is_empty();
        let check = HistoryCheck::new(lineage, &installed.view);
        is_any.then_some(Sources { view, is_new, others, newcomers, mates, known, members, check })
    }

    /// Returns which messages to ask for. `is_continued` says whether the requester continues an earlier stay.
    fn scope(&self, is_continued: bool) -> HistoryScope {
        match (self.is_new, is_continued) {
            (false, _) => HistoryScope::Side,
            (true, false) => HistoryScope::Latest,
            (true, true) => HistoryScope::Missed,
        }
    }

    /// Whether to ask at all. Newcomers and mates say beforehand what they know, as far as a digest holds it.
    pub(in crate::group) fn may_have_news(&self, history: &History) -> bool {
        let lacks = |(&sender, &count): (&MemberId, &u64)| !history.known().covers(sender, count);
        let is_cut_short = self.known.len() >= history.settings.bounds.digest;
        !self.others.is_empty()
            || self.known.iter().any(lacks)
            || (is_cut_short && !self.newcomers.is_empty())
    }
}

/// The state of the requests for one view.
#[derive(Clone, Debug)]
pub(in crate::group) struct CatchUp {
    view: ViewId,
    members: BTreeMap<MemberId, UserName>,
    scope: HistoryScope,
    settings: HistorySettings,
    /// The members left to ask on each side; the last two sides are the newcomers and this member's own.
    sides: Vec<VecDeque<Incarnation>>,
    /// Other sides of which no member has sent everything it had.
    silent: BTreeSet<usize>,
    /// The side whose first member is being asked.
    asking: Option<usize>,
    /// Messages that this member knew before. The sources leave them out, unless it has kept none of them.
    known: KnownSenders,
    /// Messages that at least one member knew at the install.
    wanted: Known,
    /// Messages known to the sources that have sent everything.
    claimed: KnownSenders,
    answers: HistoryAnswers,
    /// Checks who wrote the messages of the current answer.
    check: HistoryCheck,
    /// Messages that the current source need not send.
    digest: KnownSenders,
    /// The comparison with the current source, if there is one.
    comparing: Option<Comparing>,
    /// Whether an answer has named as many senders as a digest holds.
    has_seen_full_digest: bool,
    /// Messages that the current source knew.
    source_knew: KnownSenders,
    part: u32,
    ask_at: Instant,
    /// Whether the current part has been requested.
    is_asked: bool,
    /// Whether that request had to be repeated.
    is_repeated: bool,
    /// Since when the source has been missing from the requester's view.
    gone_since: Option<Instant>,
}

/// The messages recovered from before a view.
#[derive(Clone, Debug)]
pub(in crate::group) struct RecoveredHistory {
    /// In the order in which the others delivered them, with each sender's messages in sequence.
    pub(in crate::group) entries: Vec<StoredMessage>,
    /// Messages known to the sources that sent everything. The missing ones will not come any more.
    pub(in crate::group) claimed: KnownSenders,
    /// Whether messages may be missing: no longer stored, or known only to members out of reach.
    pub(in crate::group) has_gap: bool,
    /// Whether the sources knew of messages that have not come, if only because a newcomer gets no older ones.
    pub(in crate::group) lacks_some: bool,
}

/// A request for history that must be sent now.
#[derive(Debug)]
pub(in crate::group) struct DueRequest {
    pub(in crate::group) to: Incarnation,
    pub(in crate::group) request: BulkMessage,
    /// Whether the same request has had no answer before.
    pub(in crate::group) is_repeated: bool,
}

impl CatchUp {
    /// Starts the requests. `history` has all that this member has delivered before that view.
    pub(in crate::group) fn new(now: Instant, sources: Sources, history: &History) -> CatchUp {
        let scope = sources.scope(history.is_complete());
        let Sources { view, others: mut sides, newcomers, mates, known: wanted, members, mut check, .. } =
            sources;
        check.begun = history.unsigned();
        let silent = (0..sides.len()).collect();
        sides.extend([newcomers, mates]);
        let mut catch_up = CatchUp {
            view,
            members,
            scope,
            silent,
            sides,
            asking: None,
            settings: history.settings,
            known: history.known().clone(),
            wanted,
            claimed: KnownSenders::default(),
            answers: HistoryAnswers::default(),
            check,
            digest: KnownSenders::default(),
            source_knew: KnownSenders::default(),
            comparing: None,
            has_seen_full_digest: false,
            part: 0,
            ask_at: now,
            is_asked: false,
            is_repeated: false,
            gone_since: None,
        };
        catch_up.begin(now);
        catch_up
    }

    /// Handles a part of the history from a source.
    pub(in crate::group) fn handle_history_chunk(
        &mut self,
        now: Instant,
        from: Incarnation,
        chunk: HistoryChunk,
    ) {
        let is_awaited = chunk.view == self.view && chunk.part == self.part && self.is_asked;
        let Some(side) = self.asking.filter(|&side| is_awaited && self.sides[side].front() == Some(&from))
        else {
            return;
        };
        let Some(known) = chunk.known else { return self.give_up_source(now) };
        // The install does not show senders whose first messages came with its cut. Only a comparison names them all.
        if !self.is_old() && known.len() >= self.settings.bounds.digest {
            self.has_seen_full_digest = true;
            return self.ask(now);
        }
        self.source_knew.note(known.iter().copied());
        self.source_knew.forget(self.settings.bounds.senders, |member| self.members.contains_key(&member));
        // A digest may not name all senders that are partly known, so a page without news can be progress too.
        let mut has_advanced = false;
        if let Some(comparing) = &mut self.comparing {
            if comparing.is_listing() {
                return match comparing.handle_senders(&self.digest, &known, chunk.more) {
                    Listed::Continues => self.ask(now),
                    Listed::NoNews => self.finish_source(now, side),
                    Listed::Invalid => self.give_up_source(now),
                };
            }
            if let Some(last) = chunk.said.last() {
                has_advanced = comparing.continue_after(last.id) && self.answers.has_room();
            }
        }
        let before = self.answers.len();
        for said in chunk.said {
            self.take(said);
        }
        self.check.check(self.answers.current());
        if !chunk.more {
            self.finish_source(now, side);
        } else if self.answers.len() == before && !has_advanced {
            self.give_up_source(now);
        } else {
            self.ask(now);
        }
    }

    /// Moves on from a source that has sent everything.
    fn finish_source(&mut self, now: Instant, side: usize) {
        if self.scope == HistoryScope::Latest {
            let payloads = self.answers.current().iter().map(|entry| &entry.payload);
            let surplus = self.settings.start_of_last(HISTORY_MAX, payloads);
            self.answers.skip(surplus);
        }
        // A newcomer asks further sources only for messages. Their senders would upset the order in which it forgets them.
        let is_first = self.silent.remove(&side);
        if is_first || self.scope != HistoryScope::Latest {
            self.claimed.note(self.source_knew.by_age().iter().copied());
        }
        self.next_source(now, true);
    }

    /// Stores a message if it is new and there is room.
    fn take(&mut self, said: HistoryMessage) {
        let known = self.digest.get(&said.id.sender).copied().unwrap_or(0);
        if !self.answers.has_room() || said.id.count <= known {
            return;
        }
        self.digest.note([(said.id.sender, said.id.count)]);
        self.answers.push(StoredMessage::from_wire(said));
    }

    /// Returns the next request, if one is due, and whether it repeats an earlier one.
    ///
    /// `current` is the requester's view.
    pub(in crate::group) fn advance(
        &mut self,
        now: Instant,
        mesh: &Mesh,
        current: &View,
    ) -> Option<DueRequest> {
        while let Some(side) = self.asking {
            let source = *self.sides[side].front()?;
            match current.rank_of_node(source) {
                Some(_) => self.gone_since = None,
                None => _ = self.gone_since.get_or_insert(now),
            }
            let may_answer = |since| !mesh.suspects(source) && now.since(since) < GONE_AFTER;
            let is_gone = self.gone_since.is_some_and(|since| !may_answer(since));
            if is_gone || !mesh.knows(source) {
                self.give_up_source(now);
                continue;
            }
            if mesh.suspects(source) && self.sides[side].iter().any(|&other| !mesh.suspects(other)) {
                self.sides[side].push_back(source);
                self.give_up_source(now);
                continue;
            }
            if self.ask_at > now {
                return None;
            }
            self.ask_at = now + ASK_REPEAT;
            self.is_repeated = std::mem::replace(&mut self.is_asked, true);
            if self.is_old() && self.comparing.is_none() {
                self.comparing = Some(Comparing::new(&self.digest, self.settings.bounds.senders));
            }
            return Some(DueRequest { to: source, request: self.request(), is_repeated: self.is_repeated });
        }
        None
    }

    /// Whether the group may have had more senders than a digest holds.
    fn is_old(&self) -> bool {
        self.has_seen_full_digest || self.known.len() + self.wanted.len() >= self.settings.bounds.digest
    }

    fn request(&self) -> BulkMessage {
        let named = self.comparing.as_ref().map_or(&self.digest, |comparing| &comparing.partly_known);
        let known = named.digest(self.settings.bounds.digest);
        let request = HistoryRequest { view: self.view, part: self.part, scope: self.scope, known };
        match &self.comparing {
            Some(comparing) => BulkMessage::ComparingRequest(request, comparing.request.clone()),
            None => BulkMessage::HistoryRequest(request),
        }
    }

    /// Returns the current source, if it has not answered in time.
    pub(in crate::group) fn late_source(&self) -> Option<UserName> {
        let source = *self.sides[self.asking?].front().filter(|_| self.is_repeated)?;
        self.members.iter().find(|(member, _)| member.incarnation == source).map(|(_, &name)| name)
    }

    /// When the next request is due.
    pub(in crate::group) fn ask_at(&self) -> Instant {
        self.ask_at
    }

    /// The view that all requested messages precede.
    pub(in crate::group) fn view(&self) -> ViewId {
        self.view
    }

    /// Returns the result once there is no member left to ask.
    pub(in crate::group) fn poll_history(&mut self) -> Option<RecoveredHistory> {
        if self.asking.is_some() {
            return None;
        }
        let has_gap = !self.silent.is_empty() || self.has_holes();
        let lacks_some = self.lacks_claimed();
        let entries = std::mem::take(&mut self.answers).merge(self.scope);
        Some(RecoveredHistory { entries, claimed: std::mem::take(&mut self.claimed), has_gap, lacks_some })
    }

    /// Moves on from a source that has not sent everything.
    ///
    /// Its list ends before the first message that follows a missing one. A later merge may bring the missing one, which
    /// would then be delivered out of order.
    fn give_up_source(&mut self, now: Instant) {
        let mut reach = self.reach();
        reach.note(self.claimed.by_age().iter().copied());
        let is_in_order = |entry: &&StoredMessage| reach.get(&entry.id.sender) >= Some(&entry.id.count);
        let in_order = self.answers.current().iter().take_while(is_in_order).count();
        self.answers.truncate(in_order);
        self.next_source(now, false);
    }

    /// Moves on from the current source, which has sent everything or will not.
    ///
    /// A newcomer asks the next source from the beginning, because that one may have delivered in another order.
    fn next_source(&mut self, now: Instant, is_finished: bool) {
        if let Some(side) = self.asking {
            self.sides[side].pop_front();
        }
        self.answers.end_current(is_finished);
        if self.scope != HistoryScope::Side && !self.silent.is_empty() {
            self.answers = HistoryAnswers::default();
        }
        if self.scope == HistoryScope::Latest {
            self.answers.keep_fullest();
        }
        self.begin(now);
    }

    /// Turns to the next source.
    ///
    /// The first choice is a side of which no member has sent everything. After that it is any member, while messages
    /// are missing. A full digest may not show all that the newcomers have, so then each of them is asked.
    fn begin(&mut self, now: Instant) {
        let is_left = |side: &usize| !self.sides[*side].is_empty();
        self.asking = self.silent.iter().copied().find(is_left).or_else(|| {
            let left = (0..self.sides.len()).find(is_left)?;
            let wants_more = match self.scope {
                HistoryScope::Latest => self.has_too_few(),
                HistoryScope::Missed | HistoryScope::Side => self.has_holes(),
            };
            wants_more.then_some(left)
        });
        if self.asking.is_none() && self.wanted.len() >= self.settings.bounds.digest {
            let newcomers = self.sides.len() - 2;
            self.asking = Some(newcomers).filter(is_left);
        }
        self.source_knew = KnownSenders::default();
        self.comparing = None;
        let is_for_holes = self.asking.is_some_and(|side| !self.silent.contains(&side));
        self.digest = match self.scope {
            HistoryScope::Latest => KnownSenders::default(),
            HistoryScope::Missed => self.known.clone(),
            // Only the messages around those that fill a hole show where these belong.
            HistoryScope::Side if is_for_holes && self.answers.has_room_for_store() => self.known.clone(),
            HistoryScope::Side => self.reach(),
        };
        self.check.restart();
        self.ask(now);
    }

    fn ask(&mut self, now: Instant) {
        self.part += 1;
        (self.ask_at, self.is_asked, self.is_repeated, self.gone_since) = (now, false, false, None);
    }

    /// Returns how far each member's known and received messages reach without a gap.
    fn reach(&self) -> KnownSenders {
        let mut reach = self.known.clone();
        reach.note_received(&self.answers.ids());
        reach
    }

    /// Whether a newcomer has got fewer messages than it would pass on itself, although its sources knew of more.
    fn has_too_few(&self) -> bool {
        let counted = self.answers.ended().filter(|message| (self.settings.is_counted)(&message.payload));
        counted.count() < self.settings.latest && self.lacks_claimed()
    }

    /// Whether the sources knew of messages that this member has not got.
    fn lacks_claimed(&self) -> bool {
        let reach = self.reach();
        self.claimed.iter().any(|(&sender, &count)| !reach.covers(sender, count))
    }

    /// Whether messages are missing that this member should have. A newcomer need not have any.
    fn has_holes(&self) -> bool {
        let reach = self.reach();
        let lacks = |(&sender, &count): (&MemberId, &u64)| reach.get(&sender).copied().unwrap_or(0) < count;
        match self.scope {
            HistoryScope::Latest if self.known.is_empty() => false,
            HistoryScope::Latest => self.claimed.iter().any(lacks),
            HistoryScope::Missed => self.wanted.iter().chain(self.claimed.iter()).any(lacks),
            HistoryScope::Side => {
                self.wanted.iter().chain(self.claimed.iter()).any(lacks)
                    || self.answers.ids().iter().map(|id| (&id.sender, &id.count)).any(lacks)
            }
        }
    }
}

impl Group {
    /// Handles a request for history. This node ignores it until it has delivered the requested view itself.
    pub(in crate::group) fn handle_history_request(
        &mut self,
        now: Instant,
        from: Incarnation,
        request: &HistoryRequest,
        comparison: Option<&Comparison>,
    ) {
        let Some(view) = self.membership.view() else { return };
        let is_member = view.rank_of_node(from).is_some();
        let may_answer = match self.deliveries.history.may_answer(from, request) {
            None => is_member && view.id >= request.view && !self.deliveries.will_come_to(request.view),
            Some(may_answer) => may_answer,
        };
        let is_unread = self.deliveries.has_unread_message() && !self.deliveries.history.is_empty();
        if may_answer && !(is_unread && self.deliveries.history.labels.are_awaited(now, request.view)) {
            let history = &mut self.deliveries.history;
            self.membership.send_history(from, || {
                let mut chunk = history.answer(now, request, comparison);
                if request.scope == HistoryScope::Latest {
                    lineage::attach(&mut chunk, &self.earlier);
                }
                chunk
            });
        }
    }

    /// Handles a part of the history that this node has requested.
    pub(in crate::group) fn handle_history_chunk(
        &mut self,
        now: Instant,
        from: Incarnation,
        chunk: HistoryChunk,
    ) {
        // With the id of another group, a stranger could pass that group's messages off as this one's.
        let is_member = self.membership.view().is_some_and(|view| view.rank_of_node(from).is_some());
        if self.is_secret() && is_member {
            lineage::learn(&chunk, &mut self.earlier);
            let lineage = self.lineage();
            if let Some(catch_up) = &mut self.deliveries.catch_up {
                catch_up.check.lineage = lineage;
            }
        }
        self.deliveries.handle_history_chunk(now, from, chunk);
        self.learn_counts();
    }

    /// Sends the next request for history, if one is due.
    pub(in crate::group) fn advance_catch_up(&mut self, now: Instant, mesh: &Mesh) {
        let Some(view) = self.membership.view() else { return };
        if let Some(DueRequest { to, request, is_repeated }) = self.deliveries.advance(now, mesh, view) {
            self.membership.request_history(to, &request, is_repeated);
        }
        self.learn_counts();
    }

    /// Notes the messages that the view's members sent before it, as far as the history tells.
    fn learn_counts(&mut self) {
        let (Some(view), known) = (self.membership.view(), self.deliveries.history.known()) else { return };
        let counts = view.members.iter().filter_map(|member| Some((member.id, *known.get(&member.id)?)));
        for (member, count) in counts {
            let before = self.before.entry(member).or_default();
            *before = count.max(*before);
        }
    }
}

#[cfg(test)]
mod tests;
