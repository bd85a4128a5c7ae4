//! Works out the sort times of messages as they are delivered (`model/src/messages/times.rs`).

use std::collections::{BTreeMap, VecDeque};

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::limits::{HISTORY_MAX, UNDELIVERED_MAX};
use decury::endpoint::StoredMessage;
use decury_model::messages::times;
use decury_model::{Chat, Restored};

/// The number of each member's latest messages whose times are kept. An earlier cause counts as the first of them.
const KEPT: usize = UNDELIVERED_MAX;

/// The sort times that the next messages must exceed.
#[derive(Clone, Debug)]
pub(crate) struct SortTimes {
    chats: BTreeMap<Chat, ChatTimes>,
    /// The conversations in which other nodes may have found lower times, and from which time on.
    unsure: BTreeMap<Chat, u64>,
    /// The groups in which messages have come by catching up, and the lowest time among those.
    caught_up: BTreeMap<GroupName, u64>,
    /// The number of messages that a newcomer gets.
    pub(crate) recent_max: usize,
}

#[derive(Clone, Debug, Default)]
struct ChatTimes {
    highest: u64,
    /// The highest one among the messages that do not belong to the current view. Any of them can be a cause.
    past: u64,
    /// By their places in a vector clock. A member's handle can change within a view, when the user accepts a key.
    members: BTreeMap<usize, MemberTimes>,
    /// A group's [`HISTORY_MAX`] messages with the highest times, sorted.
    recent: VecDeque<(u64, MessageId)>,
}

/// A member's messages in the current view.
#[derive(Clone, Debug, Default)]
struct MemberTimes {
    count: u64,
    latest: VecDeque<u64>,
}

impl MemberTimes {
    fn push(&mut self, time: u64) {
        self.count += 1;
        if self.latest.len() == KEPT {
            self.latest.pop_front();
        }
        self.latest.push_back(time);
    }
}

impl ChatTimes {
    /// Returns the highest time among the messages that must be read before this one.
    fn latest_cause(&self, message: &StoredMessage, has_position: bool) -> u64 {
        // A position follows all earlier ones, and in `fifo` nothing says what the author had read.
        if has_position || message.clock.is_empty() {
            return self.highest;
        }
        let of_member = |(index, count): (usize, u64)| {
            let member = self.members.get(&index).filter(|_| count > 0)?;
            let later = usize::try_from(member.count.saturating_sub(count)).unwrap_or(usize::MAX);
            member.latest.iter().nth_back(later).or(member.latest.front()).copied()
        };
        let counts = message.clock.iter().map(|(_, count)| count);
        counts.enumerate().filter_map(of_member).fold(self.past, u64::max)
    }
}

impl SortTimes {
    pub(super) fn new(restored: &Restored) -> SortTimes {
        let mut chats = BTreeMap::new();
        for (&chat, &highest) in &restored.highest {
            let recent = restored.recent.get(&chat).cloned().unwrap_or_default().into();
            chats.insert(chat, ChatTimes { highest, past: highest, members: BTreeMap::new(), recent });
        }
        SortTimes { chats, unsure: BTreeMap::new(), caught_up: BTreeMap::new(), recent_max: HISTORY_MAX }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.chats.values().all(|times| times.highest == 0)
    }

    pub(crate) fn has_messages(&self, chat: Chat) -> bool {
        self.highest_in(chat) > 0
    }

    pub(super) fn highest(&self) -> u64 {
        self.chats.values().map(|times| times.highest).max().unwrap_or(0)
    }

    /// Returns the highest sort time in a conversation, deleted messages included, or 0.
    pub(crate) fn highest_in(&self, chat: Chat) -> u64 {
        self.chats.get(&chat).map_or(0, |times| times.highest)
    }

    pub(super) fn rename(&mut self, from: Chat, to: Chat) {
        let moved = self.chats.remove(&from);
        self.chats.extend(moved.map(|times| (to, times)));
    }

    /// Notes that all messages of a conversation have gone to another one.
    pub(crate) fn forget(&mut self, chat: Chat) {
        self.chats.remove(&chat);
    }

    /// Returns the conversations that have had messages, each with its highest sort time.
    pub(crate) fn conversations(&self) -> impl Iterator<Item = (Chat, u64)> {
        self.chats.iter().map(|(chat, times)| (*chat, times.highest)).filter(|(_, highest)| *highest > 0)
    }

    /// Returns the users with whom there are private messages.
    pub(crate) fn correspondents(&self) -> impl Iterator<Item = UserName> {
        self.conversations().filter_map(|(chat, _)| chat.user())
    }

    pub(super) fn begin_view(&mut self, group: GroupName) {
        let times = self.chats.entry(Chat::Group(group)).or_default();
        times.past = times.highest;
        times.members.clear();
    }

    /// Returns the lowest time above all messages from before a group's current view.
    pub(crate) fn above_past(&self, group: GroupName) -> u64 {
        self.chats.get(&Chat::Group(group)).map_or(0, |times| times.past).saturating_add(1)
    }

    /// Notes a message that goes to the store. A mailbox may bring it once more.
    pub(super) fn note_stored(&mut self, group: GroupName, time: u64, id: MessageId) {
        let recent = &mut self.chats.entry(Chat::Group(group)).or_default().recent;
        if recent.back() < Some(&(time, id)) {
            recent.push_back((time, id));
        } else if let Err(place) = recent.binary_search(&(time, id)) {
            recent.insert(place, (time, id));
        }
        if recent.len() > HISTORY_MAX {
            recent.pop_front();
        }
    }

    /// Returns the time at which a group's recent messages begin, in whichever order they have come.
    pub(super) fn recent_from(&self, group: GroupName) -> u64 {
        let recent = self.chats.get(&Chat::Group(group)).map(|times| &times.recent);
        let first = recent.and_then(|recent| recent.iter().nth_back(self.recent_max.saturating_sub(1)));
        first.map_or(0, |(time, _)| *time)
    }

    /// Returns the time of a message in the current view. `today` stands in for an unknown time of writing.
    pub(super) fn of_live(
        &mut self,
        group: GroupName,
        message: &StoredMessage,
        has_position: bool,
        written: Option<u64>,
        today: u64,
    ) -> u64 {
        let chat = Chat::Group(group);
        let times = self.chats.entry(chat).or_default();
        let time = times::after(times.latest_cause(message, has_position), written.unwrap_or(today));
        times.highest = times.highest.max(time);
        if let Some(index) = message.clock.iter().position(|(name, _)| name == message.from) {
            times.members.entry(index).or_default().push(time);
        }
        self.note_doubt(chat, written, time);
        time
    }

    /// Returns the time of a message that nothing places, so that it follows all others.
    pub(super) fn of_last(&mut self, chat: Chat, written: Option<u64>, today: u64) -> u64 {
        let time = times::after(self.highest_in(chat), written.unwrap_or(today));
        self.note_past(chat, time);
        self.note_doubt(chat, written, time);
        time
    }

    /// Notes a message that has its time from another node.
    pub(crate) fn note_past(&mut self, chat: Chat, time: u64) {
        let times = self.chats.entry(chat).or_default();
        times.past = times.past.max(time);
        times.highest = times.highest.max(time);
    }

    /// No node can find a time below that of writing.
    fn note_doubt(&mut self, chat: Chat, written: Option<u64>, time: u64) {
        if written != Some(time) {
            self.note_unsure(chat, written.unwrap_or(0).min(time));
        }
    }

    /// Notes that other nodes may have lower times, from this one on.
    pub(crate) fn note_unsure(&mut self, chat: Chat, time: u64) {
        let from = self.unsure.entry(chat).or_insert(time);
        *from = time.min(*from);
    }

    /// Returns a conversation whose times may differ at other nodes, and the lowest one concerned.
    pub(crate) fn poll_unsure(&mut self) -> Option<(Chat, u64)> {
        self.unsure.pop_first()
    }

    pub(super) fn note_caught_up(&mut self, group: GroupName, time: u64) {
        let from = self.caught_up.entry(group).or_insert(time);
        *from = time.min(*from);
    }

    pub(crate) fn poll_caught_up(&mut self) -> Option<(GroupName, u64)> {
        self.caught_up.pop_first()
    }
}
