//! Requests the messages that others delivered before a view.
//!
//! A newcomer asks the earlier members, one after the other, until one has sent the group's last messages. A member
//! that continues an earlier stay asks for all that it has missed. After a merge, a member asks a member of each other
//! side for all messages that it lacks. If the asked one did not store all messages that it knew of, the next is asked.
//! Newcomers that were in the group before may have kept messages that this side never received: they are asked while a
//! message is missing. So are the members of its own side, which may have read a message from a mailbox.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::Group;
use super::history::StoredMessage;
use super::history_check::HistoryCheck;
use super::merge_history::merge_lists;
use crate::base::id::{GroupId, Incarnation, MemberId, UserName, ViewId};
use crate::base::limits::{HISTORY_MAX, STORE_BYTES, STORE_MESSAGES};
use crate::base::time::Instant;
use crate::membership::{Installed, Known, View, digest, note, note_received};
use crate::mesh::Mesh;
use crate::wire::membership::{HistoryChunk, HistoryMessage, HistoryRequest, HistoryScope};

/// Interval at which an unanswered request is repeated.
const ASK_REPEAT: Duration = Duration::from_millis(100);
/// How long to wait for a source that has left the requester's view but can still be reached.
const GONE_AFTER: Duration = Duration::from_secs(1);

/// The members that may know what was sent before a view.
#[derive(Clone, Debug)]
pub(super) struct Sources {
    pub(super) view: ViewId,
    /// Whether the requester was in no view before.
    is_new: bool,
    /// The members of each other side, by rank. Those of one side have delivered the same messages. For a newcomer,
    /// all members form one side.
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
    pub(super) fn new(
        group: GroupId,
        installed: &Installed,
        former: Option<ViewId>,
        me: MemberId,
    ) -> Option<Sources> {
        let members = || installed.view.members.iter().zip(&installed.origins).filter(|(m, _)| m.id != me);
        let origins: BTreeSet<ViewId> = members().filter_map(|(_, &origin)| origin).collect();
        let side = |is_of: &dyn Fn(Option<ViewId>) -> bool| {
            let here = members().filter(|&(_, &origin)| is_of(origin));
            here.map(|(member, _)| member.id.incarnation).collect::<VecDeque<Incarnation>>()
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
        let known = installed.known.iter().copied().collect();
        let (view, is_new) = (installed.view.id, former.is_none());
        let members = installed.view.members.iter().map(|member| (member.id, member.name)).collect();
        let is_any = !is_new || !others.is_empty();
        let check = HistoryCheck::new(group, &installed.view);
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

    /// Whether to ask at all. Newcomers and mates say beforehand what they know.
    pub(super) fn may_have_news(&self, known: &Known) -> bool {
        let lacks = |(sender, count): (&MemberId, &u64)| known.get(sender).unwrap_or(&0) < count;
        !self.others.is_empty() || self.known.iter().any(lacks)
    }
}

/// The state of the requests for one view.
#[derive(Clone, Debug)]
pub(super) struct CatchUp {
    view: ViewId,
    members: BTreeMap<MemberId, UserName>,
    scope: HistoryScope,
    /// The members left to ask on each side; the last two sides are the newcomers and this member's own.
    sides: Vec<VecDeque<Incarnation>>,
    /// Other sides of which no member has sent everything it had.
    silent: BTreeSet<usize>,
    /// The side whose first member is being asked.
    asking: Option<usize>,
    /// Messages that this member knew before. The sources leave them out, unless it has kept none of them.
    known: Known,
    /// Messages that at least one member knew at the install.
    wanted: Known,
    /// Messages known to the sources that have sent everything.
    claimed: Known,
    /// The messages received, one list for each source; the last list is still growing.
    answers: Vec<Vec<StoredMessage>>,
    /// Checks who wrote the messages of the last list.
    check: HistoryCheck,
    messages: usize,
    bytes: usize,
    /// Messages that the current source need not send.
    digest: Known,
    /// Messages that the current source knew.
    source_knew: Known,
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
pub(super) struct RecoveredHistory {
    /// In the order in which the others delivered them, with each sender's messages in sequence.
    pub(super) entries: Vec<StoredMessage>,
    /// Messages known to the sources that sent everything. The missing ones will not come any more.
    pub(super) claimed: Known,
    /// Whether messages may be missing: no longer stored, or known only to members out of reach.
    pub(super) has_gap: bool,
}

/// A request for history that must be sent now.
#[derive(Debug)]
pub(super) struct DueRequest {
    pub(super) to: Incarnation,
    pub(super) request: HistoryRequest,
    /// Whether the same request has had no answer before.
    pub(super) is_repeated: bool,
}

impl CatchUp {
    /// Starts the requests; `known` is what this member knows after all deliveries before that view, and
    /// `is_continued` whether it continues an earlier stay.
    pub(super) fn new(now: Instant, sources: Sources, known: Known, is_continued: bool) -> CatchUp {
        let scope = sources.scope(is_continued);
        let Sources { view, others: mut sides, newcomers, mates, known: wanted, members, check, .. } =
            sources;
        let silent = (0..sides.len()).collect();
        sides.extend([newcomers, mates]);
        let mut catch_up = CatchUp {
            view,
            members,
            scope,
            silent,
            sides,
            asking: None,
            known,
            wanted,
            claimed: Known::new(),
            answers: Vec::new(),
            check,
            messages: 0,
            bytes: 0,
            digest: Known::new(),
            source_knew: Known::new(),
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
    pub(super) fn handle_history_chunk(&mut self, now: Instant, from: Incarnation, chunk: HistoryChunk) {
        let is_awaited = chunk.view == self.view && chunk.part == self.part && self.is_asked;
        let Some(side) = self.asking.filter(|&side| is_awaited && self.sides[side].front() == Some(&from))
        else {
            return;
        };
        let Some(known) = chunk.known else { return self.give_up_source(now) };
        note(&mut self.source_knew, known, |member| self.members.contains_key(&member));
        let before = self.messages;
        chunk.said.into_iter().for_each(|said| self.take(said));
        if let Some(list) = self.answers.last_mut() {
            self.check.check(list);
        }
        if !chunk.more || (self.scope == HistoryScope::Latest && self.messages >= HISTORY_MAX) {
            self.silent.remove(&side);
            let knew = std::mem::take(&mut self.source_knew);
            note(&mut self.claimed, knew, |member| self.members.contains_key(&member));
            self.next_source(now);
        } else if self.messages == before {
            self.give_up_source(now);
        } else {
            self.ask(now);
        }
    }

    /// Stores a message if it is new and there is room.
    fn take(&mut self, said: HistoryMessage) {
        let has_room = self.messages < 2 * STORE_MESSAGES && self.bytes < 2 * STORE_BYTES;
        let known = self.digest.get(&said.id.sender).copied().unwrap_or(0);
        if !has_room || said.id.count <= known {
            return;
        }
        self.digest.insert(said.id.sender, said.id.count);
        (self.messages, self.bytes) = (self.messages + 1, self.bytes + said.payload.len());
        if let Some(list) = self.answers.last_mut() {
            list.push(StoredMessage::from_wire(said));
        }
    }

    /// Returns the next request, if one is due, and whether it repeats an earlier one.
    ///
    /// `current` is the requester's view.
    pub(super) fn advance(&mut self, now: Instant, mesh: &Mesh, current: &View) -> Option<DueRequest> {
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
            let (view, part, scope, known) = (self.view, self.part, self.scope, digest(&self.digest));
            let request = HistoryRequest { view, part, scope, known };
            return Some(DueRequest { to: source, request, is_repeated: self.is_repeated });
        }
        None
    }

    /// Returns the current source, if it has not answered in time.
    pub(super) fn late_source(&self) -> Option<UserName> {
        let source = *self.sides[self.asking?].front().filter(|_| self.is_repeated)?;
        self.members.iter().find(|(member, _)| member.incarnation == source).map(|(_, &name)| name)
    }

    /// When the next request is due.
    pub(super) fn ask_at(&self) -> Instant {
        self.ask_at
    }

    /// The view that all requested messages precede.
    pub(super) fn view(&self) -> ViewId {
        self.view
    }

    /// Returns the result once there is no member left to ask.
    pub(super) fn poll_history(&mut self) -> Option<RecoveredHistory> {
        if self.asking.is_some() {
            return None;
        }
        let has_gap = !self.silent.is_empty() || self.has_holes();
        if self.scope == HistoryScope::Missed {
            // A list with holes does not show where the missing messages belong. So the fullest one gives the order.
            self.answers.sort_by_key(|list| std::cmp::Reverse(list.len()));
        }
        let entries = merge_lists(std::mem::take(&mut self.answers));
        Some(RecoveredHistory { entries, claimed: std::mem::take(&mut self.claimed), has_gap })
    }

    /// Moves on from a source that has not sent everything.
    ///
    /// Its list ends before the first message that follows a missing one. A later merge may bring the missing one, which
    /// would then be delivered out of order.
    fn give_up_source(&mut self, now: Instant) {
        let mut reach = self.reach();
        note(&mut reach, self.claimed.clone(), |_| true);
        if let Some(list) = self.answers.last_mut() {
            let is_in_order = |entry: &&StoredMessage| reach.get(&entry.id.sender) >= Some(&entry.id.count);
            let dropped = list.split_off(list.iter().take_while(is_in_order).count());
            self.messages -= dropped.len();
            self.bytes -= dropped.iter().map(|entry| entry.payload.len()).sum::<usize>();
        }
        self.next_source(now);
    }

    /// Moves on from the current source, which has sent everything or will not.
    ///
    /// A newcomer asks the next source from the beginning, because that one may have delivered in another order.
    fn next_source(&mut self, now: Instant) {
        if let Some(side) = self.asking {
            self.sides[side].pop_front();
        }
        if self.scope != HistoryScope::Side && !self.silent.is_empty() {
            self.answers.clear();
            (self.messages, self.bytes) = (0, 0);
        }
        self.begin(now);
    }

    /// Turns to the next source.
    ///
    /// The first choice is a side of which no member has sent everything. After that it is any member, while messages
    /// are missing.
    fn begin(&mut self, now: Instant) {
        let is_left = |side: &usize| !self.sides[*side].is_empty();
        self.asking = self.silent.iter().copied().find(is_left).or_else(|| {
            let left = (0..self.sides.len()).find(is_left)?;
            (self.scope != HistoryScope::Latest && self.has_holes()).then_some(left)
        });
        self.source_knew.clear();
        self.digest = match self.scope {
            HistoryScope::Latest => Known::new(),
            HistoryScope::Missed => self.known.clone(),
            HistoryScope::Side => self.reach(),
        };
        self.answers.push(Vec::new());
        self.check.restart();
        self.ask(now);
    }

    fn ask(&mut self, now: Instant) {
        self.part += 1;
        (self.ask_at, self.is_asked, self.is_repeated, self.gone_since) = (now, false, false, None);
    }

    /// Returns how far each member's known and received messages reach without a gap.
    fn reach(&self) -> Known {
        let mut reach = self.known.clone();
        note_received(&mut reach, &self.answers.iter().flatten().map(|entry| entry.id).collect());
        reach
    }

    /// Whether messages are missing that this member should have. A newcomer need not have any.
    fn has_holes(&self) -> bool {
        let reach = self.reach();
        let lacks = |(&sender, &count): (&MemberId, &u64)| reach.get(&sender).copied().unwrap_or(0) < count;
        match self.scope {
            HistoryScope::Latest if self.known.is_empty() => false,
            HistoryScope::Latest | HistoryScope::Missed => self.claimed.iter().any(lacks),
            HistoryScope::Side => {
                let answers = self.answers.iter().flatten();
                self.wanted.iter().chain(&self.claimed).any(lacks)
                    || answers.map(|entry| (&entry.id.sender, &entry.id.count)).any(lacks)
            }
        }
    }
}

impl Group {
    /// Handles a request for history. This node ignores it until it has delivered the requested view itself.
    pub(super) fn handle_history_request(
        &mut self,
        now: Instant,
        from: Incarnation,
        request: &HistoryRequest,
    ) {
        let Some(view) = self.membership.view() else { return };
        let is_member = view.rank_of_node(from).is_some();
        let may_answer = match self.deliveries.history.may_answer(from, request) {
            None => is_member && view.id >= request.view && !self.deliveries.will_come_to(request.view),
            Some(may_answer) => may_answer,
        };
        if may_answer {
            let history = &mut self.deliveries.history;
            self.membership.send_history(from, || history.answer(now, request));
        }
    }

    /// Handles a part of the history that this node has requested.
    pub(super) fn handle_history_chunk(&mut self, now: Instant, from: Incarnation, chunk: HistoryChunk) {
        self.deliveries.handle_history_chunk(now, from, chunk);
        self.learn_counts();
    }

    /// Sends the next request for history, if one is due.
    pub(super) fn advance_catch_up(&mut self, now: Instant, mesh: &Mesh) {
        let Some(view) = self.membership.view() else { return };
        if let Some(DueRequest { to, request, is_repeated }) = self.deliveries.advance(now, mesh, view) {
            self.membership.request_history(to, request, is_repeated);
        }
        self.learn_counts();
    }

    /// Notes the messages that the view's members sent before it, as far as the history tells.
    fn learn_counts(&mut self) {
        let (Some(view), known) = (self.membership.view(), self.deliveries.history.known()) else { return };
        let counts = view.members.iter().filter_map(|member| Some((member.id, *known.get(&member.id)?)));
        note(&mut self.before, counts, |_| true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::MessageId;
    use crate::base::list::List;

    const SOURCE: Incarnation = Incarnation(1);
    const MATE: Incarnation = Incarnation(2);
    const NOW: Instant = Instant::ZERO;

    fn speaker() -> MemberId {
        MemberId { incarnation: Incarnation(7), join: 0 }
    }

    fn view() -> ViewId {
        ViewId { number: 5, coordinator: speaker() }
    }

    fn check() -> HistoryCheck {
        HistoryCheck::new(GroupId(1), &View { id: view(), members: Vec::new() })
    }

    /// Creates a member that knows the speaker's first message. It asks a source on the other side, and may ask
    /// one on its own.
    fn asking() -> CatchUp {
        let (others, mates) = (vec![VecDeque::from([SOURCE])], VecDeque::from([MATE]));
        let (known, members) = (Known::new(), BTreeMap::new());
        let newcomers = VecDeque::new();
        let sources =
            Sources { view: view(), is_new: false, others, newcomers, mates, known, members, check: check() };
        let mut catch_up = CatchUp::new(NOW, sources, Known::from([(speaker(), 1)]), true);
        catch_up.is_asked = true;
        catch_up
    }

    fn chunk(part: u32, known: u64, counts: &[u64], more: bool) -> HistoryChunk {
        let said = counts.iter().map(|&count| HistoryMessage {
            id: MessageId { sender: speaker(), count },
            from: "ann".parse().unwrap(),
            clock: List::new(),
            payload: List::new(),
            proof: None,
        });
        let known = [(speaker(), known)].into_iter().collect();
        HistoryChunk { view: view(), part, known: Some(known), said: said.collect(), more }
    }

    fn answers(catch_up: &mut CatchUp) -> Option<(Vec<u64>, bool)> {
        let answers = catch_up.poll_history()?;
        Some((answers.entries.iter().map(|entry| entry.id.count).collect(), answers.has_gap))
    }

    #[test]
    fn only_requested_and_new_messages_are_accepted() {
        let mut catch_up = asking();
        catch_up.handle_history_chunk(NOW, MATE, chunk(1, 9, &[9], false));
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(7, 9, &[9], false));
        catch_up.handle_history_chunk(
            NOW,
            SOURCE,
            HistoryChunk { view: ViewId { number: 4, ..view() }, ..chunk(1, 9, &[9], false) },
        );
        assert_eq!(answers(&mut catch_up), None);
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 3, &[1, 2, 2, 3, 1], false));
        assert_eq!(answers(&mut catch_up), Some((vec![2, 3], false)));
    }

    #[test]
    fn messages_that_one_source_lacks_are_requested_from_others_or_reported_as_a_gap() {
        for (stored, gap) in [(&[2, 3][..], false), (&[], true)] {
            let mut catch_up = asking();
            catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 4, &[4], false));
            assert_eq!(answers(&mut catch_up), None, "the next source is asked");
            assert_eq!(catch_up.digest, Known::from([(speaker(), 1)]), "for all missing messages");
            catch_up.is_asked = true;
            catch_up.handle_history_chunk(NOW, MATE, chunk(2, 4, stored, false));
            assert_eq!(answers(&mut catch_up), Some(([stored, &[4]].concat(), gap)));
        }
    }

    #[test]
    fn a_member_without_messages_of_its_earlier_stay_learns_of_a_gap_if_it_missed_more_than_newcomers_get() {
        for (known, gap) in [(None, false), (Some(1), true), (Some(7), false), (Some(9), false)] {
            let (others, known) = (vec![VecDeque::from([SOURCE])], known.map(|count| (speaker(), count)));
            let (newcomers, mates, members) = Default::default();
            let sources = Sources {
                view: view(),
                is_new: true,
                others,
                newcomers,
                mates,
                known: Known::new(),
                members,
                check: check(),
            };
            let mut catch_up = CatchUp::new(NOW, sources, known.into_iter().collect(), false);
            catch_up.is_asked = true;
            catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[8, 9], false));
            assert_eq!(answers(&mut catch_up), Some((vec![8, 9], gap)));
        }
    }

    #[test]
    fn a_newcomer_gets_the_last_messages_of_one_source_only() {
        let (others, none) = (vec![VecDeque::from([SOURCE, MATE])], VecDeque::new());
        let (known, members) = (Known::new(), BTreeMap::new());
        let (newcomers, mates) = (none.clone(), none);
        let sources =
            Sources { view: view(), is_new: true, others, newcomers, mates, known, members, check: check() };
        let mut catch_up = CatchUp::new(NOW, sources, Known::new(), false);
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 5, &[3, 4], true));
        catch_up.next_source(NOW);
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, MATE, chunk(catch_up.part, 5, &[4, 5], false));
        assert_eq!(answers(&mut catch_up), Some((vec![4, 5], false)));
    }

    #[test]
    fn messages_of_a_source_that_disappeared_do_not_count() {
        let (others, known) = (vec![VecDeque::from([SOURCE, MATE])], Known::new());
        let (newcomers, mates, members) = Default::default();
        let sources =
            Sources { view: view(), is_new: true, others, newcomers, mates, known, members, check: check() };
        let mut catch_up = CatchUp::new(NOW, sources, Known::new(), false);
        let (half, all) = (HISTORY_MAX as u64 / 2, HISTORY_MAX as u64);
        let counts: Vec<u64> = (1..=all).collect();
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, all, &counts[..half as usize], true));
        catch_up.next_source(NOW);
        for part in counts.chunks(half as usize) {
            catch_up.is_asked = true;
            let is_last = part.last() == Some(&all);
            catch_up.handle_history_chunk(NOW, MATE, chunk(catch_up.part, all, part, !is_last));
        }
        assert_eq!(answers(&mut catch_up), Some((counts, false)));
    }

    #[test]
    fn a_member_that_returns_asks_for_all_it_has_missed_until_one_source_has_it() {
        let (others, known) = (vec![VecDeque::from([SOURCE, MATE])], Known::new());
        let (newcomers, mates, members) = Default::default();
        let sources =
            Sources { view: view(), is_new: true, others, newcomers, mates, known, members, check: check() };
        let mut catch_up = CatchUp::new(NOW, sources, Known::from([(speaker(), 2)]), true);
        assert_eq!(catch_up.digest, Known::from([(speaker(), 2)]), "what it knows is not sent again");
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[7, 8, 9], false));
        assert_eq!(answers(&mut catch_up), None, "the first source came later, and lacks older messages");
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, MATE, chunk(2, 9, &[3, 4, 5, 6, 7, 8, 9], false));
        assert_eq!(answers(&mut catch_up), Some(((3..=9).collect(), false)));
    }

    #[test]
    fn an_unfinished_answer_counts_only_up_to_the_first_missing_message() {
        let mut catch_up = asking();
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[2, 5, 6], true));
        let mesh = Mesh::new(MATE, GONE_AFTER, 0);
        assert!(catch_up.advance(NOW, &mesh, &View { id: view(), members: Vec::new() }).is_none());
        assert_eq!(catch_up.messages, 1, "the dropped ones leave room for other sources");
        assert_eq!(answers(&mut catch_up), Some((vec![2], true)));
    }

    #[test]
    fn a_source_that_announces_more_but_sends_nothing_new_is_dropped() {
        let mut catch_up = asking();
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[2], true));
        assert_eq!(answers(&mut catch_up), None);
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(2, 9, &[2], true));
        assert_eq!(answers(&mut catch_up), Some((vec![2], true)));
    }
}
