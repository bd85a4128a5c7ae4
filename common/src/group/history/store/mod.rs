//! A member's store of a group's last messages, from which it serves other members.
//!
//! A member's knowledge is one number for each other member. The numbers of a sender's messages have no gaps, and the
//! known ones (delivered, or never to arrive) are always the first ones. So a requester lacks only stored messages with
//! higher numbers. It may have some of them, if a letter brought them while an earlier one was missing. Then it drops the
//! second copy.
//!
//! Other members may need history after any install, so each leaves a [`Mark`]. It records the length of the store
//! and the knowledge at that time, first for this member's own side, and later, once this member has caught up,
//! for all sides.

mod batch;
mod inserting;
mod labels;
mod removing;
mod serving;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::settings::{HistoryBounds, HistorySettings};
use super::stored::StoredMessage;
use crate::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId, UserName, ViewId};
use crate::base::limits::{BATCH_BYTES, MEMBERS_MAX, STORE_BYTES};
use crate::base::time::Instant;
use crate::group::{Message, VectorClock};
use crate::membership::{Known, KnownSenders, View};
use crate::wire::membership::{Digest, HistoryMessage, HistoryRequest, HistoryScope};
pub(in crate::group) use batch::StoredBatch;
use labels::Labels;

/// How long a [`Mark`] is kept after it was last used.
const KEPT_FOR: Duration = Duration::from_secs(30);
/// Number of marks: all members can come and go twice while one of them still catches up.
const MARKS_MAX: usize = 4 * MEMBERS_MAX;

/// A node's record of a group between two stays in it, in one run or in two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Former {
    /// The group. Members of another group with the same name do not get these messages.
    pub group: GroupId,
    /// Whether this is all that the node needs to continue where it left off: it gets everything later when it returns.
    /// Otherwise it gets the last messages, like a new member.
    pub is_complete: bool,
    /// The number of each member's last known message. These are not delivered again.
    pub known: Known,
    /// The last messages, in the order of delivery. Other members get those that they lack.
    pub messages: Vec<StoredMessage>,
}

impl Former {
    /// Nothing yet.
    pub fn nothing(group: GroupId) -> Former {
        Former { group, is_complete: false, known: Known::new(), messages: Vec::new() }
    }
}

/// A [`Former`], with the ages of its senders.
#[derive(Clone, Debug)]
pub struct Remembered {
    /// The record.
    pub former: Former,
    /// Its senders, the oldest first.
    pub senders: Vec<MemberId>,
}

impl Remembered {
    /// The record with which a stay in this group begins. Messages of another group of its name are left out.
    pub(crate) fn of(remembered: Option<Remembered>, group: GroupId) -> Remembered {
        let mut remembered = remembered.unwrap_or_else(|| Former::nothing(group).into());
        if remembered.former.group != group {
            remembered.former.messages.clear();
            remembered.former.is_complete = false;
        }
        remembered
    }
}

/// Takes the ages from the order of the messages.
impl From<Former> for Remembered {
    fn from(former: Former) -> Remembered {
        let senders = former.messages.iter().map(|message| message.id.sender).collect();
        Remembered { former, senders }
    }
}

/// The stored messages, the messages known, and the installs that other members may ask about.
#[derive(Clone, Debug)]
pub(in crate::group) struct History {
    pub(in crate::group) settings: HistorySettings,
    entries: VecDeque<StoredBatch>,
    messages: usize,
    bytes: usize,
    /// Number of messages dropped from the front of `entries`.
    gone: u64,
    known: KnownSenders,
    /// Whether this node has got what a new member gets, now or in an earlier stay.
    is_complete: bool,
    /// The members of the last view delivered. Knowledge about them is never dropped.
    members: BTreeSet<MemberId>,
    marks: Vec<Mark>,
    pub(in crate::group) labels: Labels,
    /// The last full batch that was dropped. Its memory can take another one.
    pub(in crate::group) given_up: Option<Bytes>,
}

/// An install that other members may ask about.
#[derive(Clone, Debug)]
struct Mark {
    view: ViewId,
    members: Vec<Incarnation>,
    /// The state at the install: everything that this member's side had delivered.
    before: HistoryPosition,
    /// The state once this member had caught up.
    after: Option<HistoryPosition>,
    until: Instant,
}

/// The state of the store at one moment.
#[derive(Clone, Debug)]
struct HistoryPosition {
    /// Number of messages stored until then, dropped ones included.
    end: u64,
    /// The last known message of each sender, the oldest first.
    known: Arc<Vec<(MemberId, u64)>>,
}

impl History {
    /// Creates a store that begins with the messages and the knowledge of an earlier stay.
    pub(in crate::group) fn new(settings: HistorySettings, remembered: Remembered) -> History {
        let Remembered { mut former, senders } = remembered;
        let mut labels = Labels::default();
        labels.take_from(&mut former.messages);
        let mut history = History {
            settings,
            bytes: former.messages.iter().map(|entry| entry.payload.len()).sum(),
            messages: former.messages.len(),
            entries: former.messages.into_iter().map(StoredBatch::from).collect(),
            gone: 0,
            known: KnownSenders::ordered(former.known, senders),
            is_complete: former.is_complete,
            members: BTreeSet::new(),
            marks: Vec::new(),
            labels,
            given_up: None,
        };
        history.set_bounds(settings.bounds);
        history
    }

    /// Sets the bounds, and drops what exceeds them.
    pub(in crate::group) fn set_bounds(&mut self, bounds: HistoryBounds) {
        self.settings.bounds = bounds;
        self.trim(1);
        self.forget();
    }

    fn forget(&mut self) {
        self.known.forget(self.settings.bounds.senders, |member| self.members.contains(&member));
    }

    /// Ends the stay. The result begins the next one.
    pub(in crate::group) fn into_former(self, group: GroupId) -> Remembered {
        let messages =
            self.entries.into_iter().flatten().flat_map(|entry| self.labels.attach(entry)).collect();
        let former =
            Former { group, is_complete: self.is_complete, known: Known::clone(&self.known), messages };
        Remembered { former, senders: self.known.senders() }
    }

    /// Stores delivered messages.
    pub(in crate::group) fn push(&mut self, now: Instant, entry: StoredBatch) {
        self.messages += entry.payloads.len();
        self.bytes += entry.payloads.size();
        self.entries.push_back(entry);
        if self.is_over(1) {
            self.marks.retain(|mark| mark.until > now);
            self.trim(if self.marks.is_empty() { 1 } else { 2 });
        }
    }

    /// Gives a stored message another content, which its author has not signed.
    pub(in crate::group) fn replace(&mut self, id: MessageId, payload: &Bytes) {
        let has_it = |entry: &StoredBatch| entry.id.sender == id.sender && entry.ids().any(|its| its == id);
        let Some(place) = self.entries.iter().rposition(has_it) else { return };
        let Some(batch) = self.entries.remove(place) else { return };
        self.bytes -= batch.payloads.size();
        for (place, mut message) in (place..).zip(batch) {
            if message.id == id {
                (message.payload, message.proof) = (payload.clone(), None);
            }
            self.bytes += message.payload.len();
            self.entries.insert(place, message.into());
        }
    }

    /// Drops the oldest batches that are not needed to keep so many times the limit.
    fn trim(&mut self, times: usize) {
        while self.is_over(times) {
            let Some(first) = self.entries.pop_front() else { return };
            self.messages -= first.payloads.len();
            self.bytes -= first.payloads.size();
            self.gone += first.payloads.len() as u64;
            if first.payloads.size() > BATCH_BYTES / 2 {
                self.given_up = Some(first.payloads.into_wire());
            }
        }
    }

    fn is_over(&self, times: usize) -> bool {
        let Some(first) = self.entries.front() else { return false };
        self.messages - first.payloads.len() >= times * self.settings.bounds.store
            || self.bytes > times * STORE_BYTES
    }

    /// Whether no message is stored.
    pub(in crate::group) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The last known message of each member, from views that are over and from history received.
    pub(in crate::group) fn known(&self) -> &KnownSenders {
        &self.known
    }

    /// Returns the number of each sender's last stored message. This node can serve messages up to there.
    pub(in crate::group) fn stored(&self) -> Digest {
        let last = self.entries.iter().map(|entry| (entry.id.sender, entry.last().count));
        KnownSenders::from_iter(last).digest(self.settings.bounds.digest)
    }

    /// Returns each sender's stored messages since its last signature. Its next signature covers them too.
    pub(in crate::group) fn unsigned(&self) -> BTreeMap<MemberId, Vec<StoredBatch>> {
        let mut unsigned: BTreeMap<MemberId, Vec<StoredBatch>> = BTreeMap::new();
        for entry in &self.entries {
            if entry.proof.is_some() {
                unsigned.remove(&entry.id.sender);
            } else {
                unsigned.entry(entry.id.sender).or_default().push(entry.clone());
            }
        }
        unsigned
    }

    /// Whether this node has got what a new member gets, now or in an earlier stay.
    pub(in crate::group) fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Notes that this node has got what a new member gets, as far as possible.
    pub(in crate::group) fn complete(&mut self) {
        self.is_complete = true;
    }

    /// Returns the ids of the stored messages.
    pub(in crate::group) fn ids(&self) -> BTreeSet<MessageId> {
        self.entries.iter().flat_map(StoredBatch::ids).collect()
    }

    /// Notes each member's last message that was delivered in a view that is over.
    ///
    /// A member's numbers rise, so a stored message with a higher one is forged. It gets the number 0, which no member
    /// requests: otherwise it would hide the later ones.
    pub(in crate::group) fn end_view(&mut self, ended: &[MessageId]) {
        for last in ended.iter().filter(|last| self.known.get(&last.sender) > Some(&last.count)) {
            let forged = |id: MessageId| id.sender == last.sender && id.count > last.count;
            let entries = self.entries.iter_mut().filter(|entry| forged(entry.id));
            entries.for_each(|entry| entry.id.count = 0);
        }
        self.known.note_delivered(ended);
        self.forget();
    }

    /// Notes messages received from before a view as known, up to the first missing one of each sender.
    ///
    /// Messages that came earlier, after a missing one, count too once that is there.
    pub(in crate::group) fn learn_received(&mut self, mut received: BTreeSet<MessageId>) {
        let senders: BTreeSet<MemberId> = received.iter().map(|id| id.sender).collect();
        let stored = self.entries.iter().flat_map(StoredBatch::ids);
        received.extend(stored.filter(|id| senders.contains(&id.sender)));
        self.known.note_received(&received);
        self.forget();
    }

    /// Notes messages from before a view, and all earlier ones of their senders, as known: none of them will arrive later.
    pub(in crate::group) fn learn(&mut self, messages: impl Iterator<Item = MessageId>) {
        self.known.note(messages.map(|id| (id.sender, id.count)));
        self.forget();
    }

    /// Notes the members of a view that begins.
    pub(in crate::group) fn enter(&mut self, view: &View) {
        self.members = view.members.iter().map(|member| member.id).collect();
    }

    /// Adds the [`Mark`] of an install.
    pub(in crate::group) fn mark_before(&mut self, now: Instant, view: &View) {
        self.marks.retain(|mark| mark.until > now);
        if self.marks.len() == MARKS_MAX
            && let Some(idle) = (0..self.marks.len()).min_by_key(|&mark| self.marks[mark].until)
        {
            self.marks.remove(idle);
        }
        let members = view.members.iter().map(|member| member.id.incarnation).collect();
        let before = self.place();
        self.marks.push(Mark { view: view.id, members, before, after: None, until: now + KEPT_FOR });
    }

    /// Notes that this member has caught up on the messages before that view, as far as possible.
    pub(in crate::group) fn mark_after(&mut self, now: Instant, view: ViewId) {
        let place = self.place();
        if let Some(mark) = self.marks.iter_mut().find(|mark| mark.view == view) {
            (mark.after, mark.until) = (Some(place), now + KEPT_FOR);
        }
    }

    /// Returns the positions of marks that move if a message is inserted or removed behind so many.
    fn positions_after(&mut self, earlier: u64) -> impl Iterator<Item = &mut HistoryPosition> {
        let positions = self.marks.iter_mut().flat_map(|mark| [Some(&mut mark.before), mark.after.as_mut()]);
        positions.flatten().filter(move |position| position.end > earlier)
    }

    fn place(&self) -> HistoryPosition {
        HistoryPosition { end: self.gone + self.messages as u64, known: Arc::clone(self.known.by_age()) }
    }

    /// Whether to serve this request now. `None` if there is no [`Mark`] for its view.
    pub(in crate::group) fn may_answer(&self, node: Incarnation, request: &HistoryRequest) -> Option<bool> {
        let mark = self.marks.iter().find(|mark| mark.view == request.view)?;
        Some(mark.members.contains(&node) && (request.scope == HistoryScope::Side || mark.after.is_some()))
    }
}

impl StoredMessage {
    /// Creates a message without a clock that the sender itself has sent here.
    pub fn direct(id: MessageId, from: UserName, payload: Bytes) -> StoredMessage {
        StoredMessage { id, from, clock: VectorClock::default(), payload, proven: true, proof: None }
    }

    /// Copies what is stored of a message.
    pub fn of(message: &Message) -> StoredMessage {
        let Message { id, from, clock, payload, proven, proof, .. } = message;
        StoredMessage {
            id: *id,
            from: *from,
            clock: clock.clone(),
            payload: payload.clone(),
            proven: *proven,
            proof: proof.clone(),
        }
    }

    /// Estimated size on the wire, in bytes.
    fn weight(&self) -> usize {
        let clock: usize = self.clock.iter().map(|(name, _)| name.as_str().len() + 6).sum();
        let proof = if self.proof.is_some() { 100 } else { 0 };
        self.payload.len() + self.from.as_str().len() + clock + proof + 32
    }

    pub(in crate::group) fn to_wire(&self) -> HistoryMessage {
        HistoryMessage {
            id: self.id,
            from: self.from,
            clock: self.clock.iter().collect(),
            payload: self.payload.iter().copied().collect(),
            proof: self.proof.as_deref().copied().map(Box::new),
        }
    }

    /// Converts the message into its delivery as history, before `view`.
    pub fn caught_up(self, group: GroupName, view: ViewId) -> Message {
        Message {
            group,
            view,
            from: self.from,
            id: self.id,
            clock: self.clock,
            position: None,
            uniform: None,
            placed: None,
            caught_up: true,
            sent_at: None,
            payload: self.payload,
            proven: self.proven,
            proof: self.proof,
        }
    }

    /// Converts a message that another member has sent as history. Nothing proves it yet.
    pub(in crate::group) fn from_wire(said: HistoryMessage) -> StoredMessage {
        let HistoryMessage { id, from, clock, payload, proof } = said;
        StoredMessage {
            id,
            from,
            clock: clock.iter().copied().collect(),
            payload: Bytes::copy_from_slice(&payload),
            proven: false,
            proof: proof.map(Arc::from),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::limits::{KNOWN_SENDERS_MAX, STORE_MESSAGES};
    use crate::base::list::List;
    use crate::identity::Member;

    const NOW: Instant = Instant::ZERO;
    const NODE: Incarnation = Incarnation(1);

    fn member() -> MemberId {
        MemberId { incarnation: NODE, join: 0 }
    }

    fn view() -> View {
        let me =
            Member { id: member(), name: "ann".parse().unwrap(), addresses: Default::default(), proof: None };
        View { id: ViewId { number: 1, coordinator: member() }, members: vec![me] }
    }

    fn store(limit: usize, store: usize) -> History {
        History::new(HistorySettings::new(limit, store), Former::nothing(GroupId(1)).into())
    }

    fn say(history: &mut History, now: Instant, counts: std::ops::RangeInclusive<u64>) {
        for count in counts {
            let (id, from) = (MessageId { sender: member(), count }, "ann".parse().unwrap());
            let (clock, payload) = (VectorClock::default(), Bytes::from(vec![0; 10_000]));
            history.push(now, StoredMessage { id, from, clock, payload, proven: true, proof: None }.into());
        }
    }

    fn ask(history: &mut History, scope: HistoryScope, known: u64) -> (Vec<u64>, bool) {
        let known = [(member(), known)].into_iter().collect();
        let chunk = history.answer(NOW, &HistoryRequest { view: view().id, part: 1, scope, known }, None);
        (chunk.said.iter().map(|said| said.id.count).collect(), chunk.more)
    }

    #[test]
    fn inserted_messages_take_their_places_once_and_move_no_mark() {
        let message = |count: u64| {
            let message = StoredMessage::direct(
                MessageId { sender: member(), count },
                "ann".parse().unwrap(),
                "x".into(),
            );
            (message, Some(crate::base::stamp::label(&[], count, count)))
        };
        let mut history = store(3, 100);
        history.insert([2, 5].map(message).into());
        history.mark_before(NOW, &view());
        history.mark_after(NOW, view().id);
        history.insert([1, 2, 4, 6].map(message).into());
        let stored = history.entries.iter().flat_map(StoredBatch::ids).map(|id| id.count);
        assert_eq!(Vec::from_iter(stored), [1, 2, 4, 5, 6]);
        let (mut told, _) = ask(&mut history, HistoryScope::Latest, 0);
        told.dedup();
        assert_eq!(told, [2, 4, 5]);
    }

    #[test]
    fn members_get_all_messages_before_the_mark_in_parts_and_newcomers_the_last() {
        use HistoryScope::{Latest, Missed, Side};
        let mut history = store(3, 100);
        say(&mut history, NOW, 1..=9);
        history.mark_before(NOW, &view());
        let request = |scope| HistoryRequest { view: view().id, part: 1, scope, known: List::new() };
        assert_eq!(history.may_answer(NODE, &request(Latest)), Some(false), "it has not caught up itself");
        say(&mut history, NOW, 10..=10);
        history.mark_after(NOW, view().id);
        say(&mut history, NOW, 11..=12);
        assert_eq!(history.may_answer(NODE, &request(Latest)), Some(true));
        assert_eq!(history.may_answer(Incarnation(2), &request(Side)), Some(false), "another view");
        assert_eq!(ask(&mut history, Side, 0), ((1..=7).collect(), true));
        assert_eq!(ask(&mut history, Side, 7), (vec![8, 9], false));
        assert_eq!(ask(&mut history, Latest, 0), (vec![8, 9, 10], false));
        assert_eq!(ask(&mut history, Missed, 4), ((5..=10).collect(), false));
    }

    #[test]
    fn labels_follow_their_messages_into_answers_and_later_stays_and_a_replaced_content_is_gone() {
        let mut history = store(3, 100);
        say(&mut history, NOW, 1..=3);
        let second = MessageId { sender: member(), count: 2 };
        history.labels.insert(second, "at noon".into());
        history.replace(second, &"gone".into());
        let mut history = History::new(HistorySettings::new(3, 100), history.into_former(GroupId(1)));
        history.mark_before(NOW, &view());
        let request =
            HistoryRequest { view: view().id, part: 1, scope: HistoryScope::Side, known: List::new() };
        let said = history.answer(NOW, &request, None).said.into_iter().map(StoredMessage::from_wire);
        let said: Vec<_> = said.map(|said| (said.id.count, said.is_label(), said.payload.len())).collect();
        assert_eq!(said, [(1, false, 10_000), (2, false, 4), (2, true, 7), (3, false, 10_000)]);
        assert_eq!((history.messages, history.bytes), (3, 20_004));
    }

    #[test]
    fn removed_messages_are_not_passed_on_and_move_no_mark() {
        let mut history = store(3, 100);
        say(&mut history, NOW, 1..=5);
        history.mark_before(NOW, &view());
        say(&mut history, NOW, 6..=8);
        history.remove(&|message| [1, 2, 4, 7].contains(&message.id.count));
        assert_eq!(ask(&mut history, HistoryScope::Side, 0), (vec![3, 5], false));
        assert_eq!((history.messages, history.bytes), (4, 40_000));
    }

    #[test]
    fn a_mark_in_use_is_neither_replaced_nor_too_old() {
        let mut history = store(3, 100);
        say(&mut history, NOW, 1..=2);
        let numbered = |number| View { id: ViewId { number, ..view().id }, ..view() };
        let second = |n| NOW + 2 * Duration::from_secs(n);
        let known = || List::new();
        for n in 0..3 * MARKS_MAX as u64 {
            history.mark_before(second(n), &numbered(n));
            let request =
                HistoryRequest { view: numbered(0).id, part: 1, scope: HistoryScope::Side, known: known() };
            assert_eq!(history.answer(second(n), &request, None).said.len(), 2, "after {n} further changes");
        }
    }

    #[test]
    fn messages_of_an_earlier_stay_are_served_as_far_as_there_is_room() {
        let mut history = store(3, 100);
        say(&mut history, NOW, 1..=9);
        let former = history.into_former(GroupId(1));
        let mut history = History::new(HistorySettings::new(3, 6), former);
        assert_eq!(history.stored()[..], [(member(), 9)]);
        assert_eq!(history.ids().first().map(|id| id.count), Some(4), "there is no room for more");
        history.mark_before(NOW, &view());
        assert_eq!(ask(&mut history, HistoryScope::Side, 0), ((4..=9).collect(), false));
        history.mark_after(NOW, view().id);
        assert_eq!(ask(&mut history, HistoryScope::Latest, 0), (vec![7, 8, 9], false));
    }

    #[test]
    fn knowledge_about_former_members_never_replaces_that_about_current_ones() {
        let mut history = store(0, 10);
        history.enter(&view());
        history.learn([MessageId { sender: member(), count: 7 }].into_iter());
        let gone = |n| MemberId { incarnation: Incarnation(n), join: 0 };
        history.learn((2..KNOWN_SENDERS_MAX as u64 + 9).map(|n| MessageId { sender: gone(n), count: 1 }));
        assert_eq!(history.known().get(&member()), Some(&7));
        assert_eq!(history.known().len(), KNOWN_SENDERS_MAX);
    }

    #[test]
    fn the_store_doubles_while_other_members_may_ask() {
        let mut history = store(0, 10);
        say(&mut history, NOW, 1..=15);
        assert_eq!(history.entries.len(), 10);
        history.mark_before(NOW, &view());
        say(&mut history, NOW, 16..=30);
        assert_eq!(history.entries.len(), 20);
        assert_eq!(ask(&mut history, HistoryScope::Side, 0), ((11..=15).collect(), false));
        say(&mut history, NOW + KEPT_FOR, 31..=31);
        assert_eq!(history.entries.len(), 10);
        let mut large = store(0, STORE_MESSAGES);
        say(&mut large, NOW, 1..=1_000);
        assert!(large.bytes <= STORE_BYTES && large.bytes > STORE_BYTES - 10_000);
    }
}
