//! A store in memory, for tests, simulations, and users who want to keep nothing on the disk.

mod conversation;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use decury::base::id::{GroupId, GroupName, MessageId, UserName};
use decury::base::limits::{GROUPS_MAX, KNOWN_SENDERS_MAX, STORE_BYTES, STORE_MESSAGES};
use decury::base::recent::Recent;
use decury::endpoint::{Former, Known, StoredMessage};
use decury::identity::{GroupKey, UserSecret};
use decury::membership::KnownSenders;
use decury::order::Order;

use crate::model::journal_record::{
    FoundMessage, HistoryEntry, HistoryQuery, HistoryResult, KNOWN_PEERS_MAX, Lookup, SENDERS_MAX,
    SearchQuery, StoredGroup, UNSHOWN_MAX, UnconfirmedMessage, UnshownMessages,
};
use crate::model::{Chat, JournalRecord, Original, Restored, Review, StoreReply};
use conversation::StoredChat;

/// The number of conversations with stored messages. The one that has been silent longest goes first.
const CHATS_MAX: usize = 4 * GROUPS_MAX;

/// A session's records in memory.
#[derive(Clone, Debug)]
pub struct Memory {
    me: UserName,
    restored: Restored,
    chats: Recent<Chat, StoredChat>,
    reviews: Vec<Review>,
    known: BTreeMap<GroupName, KnownSenders>,
    /// The latest messages of each group, for other members.
    recent: BTreeMap<GroupName, RecentMessages>,
    /// The messages that the user may not have seen.
    unshown: BTreeMap<Chat, VecDeque<StoredMessage>>,
    /// The order of each group that this node was in.
    orders: BTreeMap<GroupName, Order>,
}

#[derive(Clone, Debug, Default)]
struct RecentMessages {
    messages: VecDeque<StoredMessage>,
    bytes: usize,
}

impl Memory {
    /// Creates an empty store for a user.
    pub fn new(me: UserName, user: UserSecret) -> Memory {
        Memory {
            me,
            restored: Restored::nothing(user),
            chats: Recent::new(CHATS_MAX),
            reviews: Vec::new(),
            known: BTreeMap::new(),
            recent: BTreeMap::new(),
            unshown: BTreeMap::new(),
            orders: BTreeMap::new(),
        }
    }

    /// Returns the state that a session starts with.
    pub fn restored(&self) -> Restored {
        let mut restored = self.restored.clone();
        for (&group, known) in &self.known {
            restored.former.entry(group).and_modify(|former| former.known = Known::clone(known));
            restored.senders.insert(group, known.senders());
        }
        for place in &self.restored.groups {
            if let Some(former) = restored.former.get_mut(&place.group) {
                let recent = self.recent.get(&place.group);
                former.messages = recent.into_iter().flat_map(|recent| &recent.messages).cloned().collect();
                former.is_complete = true;
            }
        }
        let unshown = self.unshown.iter().map(|(&chat, messages)| {
            let order = match chat {
                Chat::Group(group) => self.orders.get(&group).copied().unwrap_or_default(),
                Chat::User(_) => Order::default(),
            };
            UnshownMessages { chat, order, messages: messages.iter().cloned().collect() }
        });
        restored.unshown = unshown.collect();
        restored
    }

    /// Stores a record. Returns false if it is a message that is already stored.
    pub fn append(&mut self, at: u64, record: JournalRecord) -> bool {
        let restored = &mut self.restored;
        match record {
            JournalRecord::Joined { group, order, key } => self.joined(group, order, key),
            JournalRecord::Rekeyed { group, key } => self.rekeyed(group, key),
            JournalRecord::Facts { group, facts } => _ = restored.facts.insert(group, *facts),
            JournalRecord::Person(person) => {
                replace(&mut restored.people, (*person).clone(), |old| old.key == person.key)
            }
            JournalRecord::Read { chat, id } => {
                restored.read.extend(self.chats.get(&chat).map(|_| (chat, id)))
            }
            JournalRecord::Left { group } => self.left(group),
            JournalRecord::Invited { group, addresses: Some(addresses) } => {
                _ = restored.pending.insert(group, addresses)
            }
            JournalRecord::Invited { group, addresses: None } => _ = restored.pending.remove(&group),
            JournalRecord::Current { group } => restored.current = group,
            JournalRecord::PeerSeen(peer) => {
                restored.known_peers.retain(|known| known.user != peer.user);
                restored.known_peers.insert(0, peer);
                restored.known_peers.truncate(KNOWN_PEERS_MAX);
            }
            JournalRecord::TrackerMet { tracker, key } => {
                replace(&mut restored.trackers, (tracker.clone(), key), |known| known.0 == tracker);
            }
            JournalRecord::UserKeyKnown(known) => {
                replace(&mut restored.known_users, known, |other| other.user == known.user);
            }
            JournalRecord::TrackerAdopted(tracker) => restored.adopted = tracker,
            JournalRecord::TokenKnown(at, token) => _ = restored.tracker_tokens.insert(at, token),
            JournalRecord::Bound { port } => restored.port = Some(port),
            JournalRecord::Delivered { group, message, caught_up, written_at } => {
                return self.delivered(at, group, *message, caught_up, written_at);
            }
            JournalRecord::Unsent { kept, added } => {
                restored.unsent.truncate(kept);
                restored.unsent.extend(added);
            }
            JournalRecord::Known { group, last } => self.note_known(group, &last),
            JournalRecord::PrivateSent { to, id, text } => {
                restored.outbox.push(UnconfirmedMessage { to, id, text: text.clone() });
                return self.add_message(
                    Chat::User(to),
                    &StoredMessage::direct(id, self.me, text),
                    at,
                    false,
                    None,
                );
            }
            JournalRecord::Settled { id } => restored.outbox.retain(|message| message.id != id),
            JournalRecord::PrivateReceived { from, id, text } => return self.received(at, from, id, text),
            JournalRecord::Subscription { group, user, subscription } => {
                restored.subscriptions.remove(&(group, user));
                restored.subscriptions.extend(subscription.map(|subscription| ((group, user), subscription)));
            }
            JournalRecord::Backlog { group, user, first } => {
                restored.backlogs.remove(&(group, user));
                restored.backlogs.extend(first.map(|first| ((group, user), first)));
            }
            JournalRecord::File(file) => {
                restored.files.retain(|known| known.number != file.number);
                restored.files.push(*file);
            }
            JournalRecord::FileForgotten { number } => restored.files.retain(|known| known.number != number),
            JournalRecord::Shown { chat, id } => self.note_shown(chat, id),
            JournalRecord::LimitAnnounced { .. } => {}
        }
        true
    }

    /// Stores a private message from another user. Returns whether it is new.
    fn received(&mut self, at: u64, from: UserName, id: MessageId, text: Bytes) -> bool {
        let restored = &mut self.restored;
        restored.last_private.retain(|known| (known.0, known.1.sender) != (from, id.sender));
        restored.last_private.push((from, id));
        if restored.last_private.len() > SENDERS_MAX {
            restored.last_private.remove(0);
        }
        let message = StoredMessage::direct(id, from, text);
        let is_new = self.add_message(Chat::User(from), &message, at, false, None);
        if is_new {
            self.note_unshown(Chat::User(from), message);
            self.erase(Chat::User(from));
        }
        is_new
    }

    fn delivered(
        &mut self,
        at: u64,
        group: GroupName,
        message: StoredMessage,
        caught_up: bool,
        written_at: Option<u64>,
    ) -> bool {
        // A record about what is known follows history.
        if !caught_up {
            self.note_known(group, &[message.id]);
        }
        let is_new = self.add_message(Chat::Group(group), &message, at, caught_up, written_at);
        if is_new {
            self.restored.written.extend(written_at.map(|at| (message.id, at)));
            self.note_unshown(Chat::Group(group), message.clone());
            self.add_recent(group, message);
            self.erase(Chat::Group(group));
        }
        is_new
    }

    /// Erases the other copies of the texts that the last review has erased.
    fn erase(&mut self, chat: Chat) {
        for (id, content) in self.reviews.last().into_iter().flat_map(|review| &review.erased) {
            let mut recent = if let Chat::Group(group) = chat { self.recent.get_mut(&group) } else { None };
            let copies = recent.iter_mut().flat_map(|recent| &mut recent.messages);
            for message in
                copies.chain(self.unshown.get_mut(&chat).into_iter().flatten()).filter(|copy| copy.id == *id)
            {
                (message.payload, message.proof) = (content.clone(), None);
            }
            if let Some(recent) = recent {
                recent.bytes = recent.messages.iter().map(|message| message.payload.len()).sum();
            }
        }
    }

    /// Returns the answers that follow from the records since the last call.
    pub fn take_reviews(&mut self) -> impl Iterator<Item = StoreReply> + use<> {
        std::mem::take(&mut self.reviews).into_iter().map(|review| StoreReply::Reviewed(Box::new(review)))
    }

    fn left(&mut self, group: GroupName) {
        let restored = &mut self.restored;
        restored.facts.remove(&group);
        restored.groups.retain(|place| place.group != group);
        restored.subscriptions.retain(|(its, _), _| *its != group);
        restored.backlogs.retain(|(its, _), _| *its != group);
    }

    fn rekeyed(&mut self, group: GroupName, key: GroupKey) {
        if let Some(place) = self.restored.groups.iter_mut().find(|place| place.group == group) {
            place.key = Some(key);
            self.restored.former.entry(group).and_modify(|former| former.group = place.id());
        }
    }

    fn joined(&mut self, group: GroupName, order: Order, key: Option<GroupKey>) {
        let (place, id) = stored(group, order, key);
        self.orders.insert(group, order);
        let former = self.restored.former.entry(group).or_insert_with(|| Former::nothing(id));
        if std::mem::replace(&mut former.group, id) != id {
            self.recent.remove(&group);
        }
        match self.restored.groups.iter_mut().find(|known| known.group == group) {
            Some(known) => *known = place,
            None => self.restored.groups.push(place),
        }
    }

    fn add_recent(&mut self, group: GroupName, message: StoredMessage) {
        let recent = self.recent.entry(group).or_default();
        recent.bytes += message.payload.len();
        recent.messages.push_back(message);
        while (recent.messages.len() > STORE_MESSAGES || recent.bytes > STORE_BYTES)
            && let Some(first) = recent.messages.pop_front()
        {
            recent.bytes -= first.payload.len();
            self.restored.written.remove(&first.id);
        }
    }

    /// Notes these messages of a group, and all earlier ones of their senders, as known.
    fn note_known(&mut self, group: GroupName, last: &[MessageId]) {
        self.restored
            .former
            .entry(group)
            .or_insert_with(|| Former::nothing(GroupId::of(group, Order::default())));
        let known = self.known.entry(group).or_default();
        known.note(last.iter().map(|id| (id.sender, id.count)));
        known.forget(KNOWN_SENDERS_MAX, |_| false);
    }

    fn note_shown(&mut self, chat: Chat, id: MessageId) {
        if let Some(unshown) = self.unshown.get_mut(&chat)
            && let Some(place) = unshown.iter().position(|message| message.id == id)
        {
            unshown.drain(..=place);
            if unshown.is_empty() {
                self.unshown.remove(&chat);
            }
        }
    }

    fn add_message(
        &mut self,
        chat: Chat,
        message: &StoredMessage,
        at: u64,
        caught_up: bool,
        written_at: Option<u64>,
    ) -> bool {
        let mut stored = self.chats.remove(&chat).unwrap_or_else(|| StoredChat::new(chat));
        let is_new = !stored.has(message.id);
        if is_new {
            self.reviews.extend(stored.add(message, at, caught_up, written_at));
        }
        self.chats.insert(chat, stored);
        is_new
    }

    /// Returns the lines of a conversation, oldest first, and the number of dropped ones.
    pub fn messages(&self, chat: Chat, hidden: &[UserName]) -> (Vec<HistoryEntry>, u64) {
        self.chats
            .get(&chat)
            .map(|stored| (stored.lines(hidden).collect(), stored.dropped))
            .unwrap_or_default()
    }

    /// Returns the latest messages that match, oldest first.
    pub fn search(&self, query: &SearchQuery) -> Vec<FoundMessage> {
        let all = self.chats.iter().flat_map(|(&chat, stored)| {
            stored.lines(&query.hidden).map(move |message| FoundMessage { chat, message })
        });
        query.latest(all.filter(|found| query.matches(&found.message.text)).collect())
    }

    /// Finds earlier messages.
    pub fn query(&self, query: &HistoryQuery) -> HistoryResult {
        Ok(query.chats.iter().find_map(|chat| Some((*chat, self.chats.get(chat)?.read(query)?))))
    }

    /// Finds one message, and the highest version among the user's own amendments of it.
    pub fn look_up(&self, lookup: Lookup) -> Option<(Original, u64)> {
        self.chats.iter().find_map(|(_, stored)| stored.look_up(self.me, &lookup))
    }

    fn note_unshown(&mut self, chat: Chat, message: StoredMessage) {
        let unshown = self.unshown.entry(chat).or_default();
        unshown.push_back(message);
        if unshown.len() > UNSHOWN_MAX + 1 {
            unshown.pop_front();
        }
    }
}

/// Adds an item in place of the one that it replaces.
fn replace<T>(all: &mut Vec<T>, item: T, is_replaced: impl Fn(&T) -> bool) {
    all.retain(|old| !is_replaced(old));
    all.push(item);
}

/// Returns a group as the next session finds it, and its identity.
fn stored(group: GroupName, order: Order, key: Option<GroupKey>) -> (StoredGroup, GroupId) {
    let place = StoredGroup { group, order, key };
    (place, place.id())
}
