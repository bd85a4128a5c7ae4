//! What the node has reported, as far as the screen shows it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use decury::base::id::{GroupName, MessageId, UserName};
use decury::endpoint::{Spread, ViewInfo};
use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};

use super::conversation::Conversation;
use crate::model::journal_record::HistoryEntry;
use crate::model::mentions::Me;
use crate::model::{Chat, DisplayName, FileReport, GroupSummary, Restored};
use crate::ui::model::Model;

/// The number of files, and of messages whose way to the others is known.
const REMEMBERED_MAX: usize = 2_000;

/// A file's state here (`None`), and at each user who fetches it from here.
pub(super) type FileStates = BTreeMap<Option<UserName>, FileReport>;

/// A person in a browser who waits for an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Knock {
    pub(super) group: GroupName,
    pub(super) user: UserName,
    pub(super) name: DisplayName,
    /// The visitor who has this name already.
    pub(super) seat: Option<UserName>,
}

#[derive(Debug)]
pub(super) struct State {
    pub(super) model: Model,
    pub(super) chats: BTreeMap<Chat, Conversation>,
    /// What is shown while no conversation is open. It has only notes.
    home: Conversation,
    pub(super) open: Option<Chat>,
    pub(super) nearby: Vec<GroupSummary>,
    pub(super) knocks: Vec<Knock>,
    pub(super) blocked: BTreeSet<UserName>,
    files: BTreeMap<u32, FileStates>,
    spreads: BTreeMap<MessageId, BTreeMap<UserName, Spread>>,
    /// The keys of `spreads`, the oldest first.
    spread_order: VecDeque<MessageId>,
    zone: TimeZone,
    /// The time in microseconds since 1970.
    pub(super) now: u64,
}

impl State {
    pub(super) fn new(restored: &Restored, open: Option<Chat>, zone: TimeZone) -> State {
        let open = open.or(restored.groups.last().map(|place| Chat::Group(place.group)));
        let mut state = State {
            model: Model::restore(restored),
            chats: BTreeMap::new(),
            home: Conversation::default(),
            open,
            nearby: Vec::new(),
            knocks: Vec::new(),
            blocked: restored
                .people
                .iter()
                .filter(|person| person.is_blocked)
                .map(|person| person.name)
                .collect(),
            files: BTreeMap::new(),
            spreads: BTreeMap::new(),
            spread_order: VecDeque::new(),
            zone,
            now: 0,
        };
        let groups = restored.groups.iter().map(|place| Chat::Group(place.group));
        groups.clone().for_each(|chat| state.chat(chat).is_introduced = true);
        groups.chain(open).for_each(|chat| state.chat(chat).is_joining = true);
        restored.correspondents().for_each(|user| _ = state.chat(Chat::User(user)));
        restored.read.iter().for_each(|(chat, id)| state.chat(*chat).note_read(*id, &Me::default()));
        restored.files.iter().for_each(|file| state.note_file(file));
        restored.outbox.iter().for_each(|message| state.note_spread(message.id, message.to, Spread::Sent));
        state
    }

    pub(super) fn chat(&mut self, chat: Chat) -> &mut Conversation {
        self.chats.entry(chat).or_default()
    }

    pub(super) fn current(&self) -> &Conversation {
        self.open.and_then(|chat| self.chats.get(&chat)).unwrap_or(&self.home)
    }

    pub(super) fn current_mut(&mut self) -> &mut Conversation {
        match self.open {
            Some(chat) => self.chat(chat),
            None => &mut self.home,
        }
    }

    /// Returns the open conversation if it is a group that this node is in.
    pub(super) fn joined_group(&self) -> Option<GroupName> {
        let Some(Chat::Group(group)) = self.open else { return None };
        self.model.group(group).map(|_| group)
    }

    /// Returns the conversations of the list: the user's groups, and then the private ones that have begun.
    pub(super) fn listed(&self) -> impl Iterator<Item = (Chat, &Conversation)> {
        self.chats.iter().map(|(chat, talk)| (*chat, talk)).filter(|(chat, talk)| {
            let is_used = match chat {
                Chat::Group(group) => {
                    talk.is_joining || talk.is_removed || self.model.group(*group).is_some()
                }
                Chat::User(_) => {
                    !talk.messages.is_empty() || !talk.pending.is_empty() || !talk.draft.is_empty()
                }
            };
            is_used || self.open == Some(*chat)
        })
    }

    /// Returns the open groups nearby that the user is not in.
    pub(super) fn others_groups(&self) -> impl Iterator<Item = &GroupSummary> {
        self.nearby.iter().filter(|group| self.listed().all(|(chat, _)| chat != Chat::Group(group.name)))
    }

    pub(super) fn label(&self, chat: Chat) -> String {
        match chat {
            Chat::Group(group) => format!("#{group}"),
            Chat::User(user) => self.model.short_name(user),
        }
    }

    pub(super) fn note_file(&mut self, file: &FileReport) {
        self.files.entry(file.number).or_default().insert(file.by, file.clone());
        if self.files.len() > REMEMBERED_MAX {
            self.files.pop_first();
        }
    }

    /// Returns the file that a message offers. If the same one is offered again, the latest offer counts.
    pub(super) fn file(&self, entry: &HistoryEntry) -> Option<&FileStates> {
        let offer = entry.text.offer()?;
        let is_it = |file: &FileReport| file.from == entry.from && file.offer == *offer;
        self.files.values().rfind(|states| states.get(&None).is_some_and(is_it))
    }

    pub(super) fn note_spread(&mut self, id: MessageId, user: UserName, spread: Spread) {
        if !self.spreads.contains_key(&id) {
            self.spread_order.push_back(id);
        }
        self.spreads.entry(id).or_default().insert(user, spread);
        if self.spread_order.len() > REMEMBERED_MAX {
            self.spread_order.pop_front().map(|oldest| self.spreads.remove(&oldest));
        }
    }

    /// Notes a new view of a group. Its members have all earlier messages, and the node no longer reports on those.
    pub(super) fn note_view(&mut self, group: GroupName, view: &ViewInfo) {
        for entry in self.chats.get(&Chat::Group(group)).into_iter().flat_map(|talk| &talk.messages) {
            let known = self.spreads.get_mut(&entry.id).into_iter().flatten();
            known
                .filter(|(user, _)| view.names().any(|name| name == **user))
                .for_each(|(_, spread)| *spread = Spread::Delivered);
        }
    }

    /// Returns the receiver of a private message of the user.
    pub(super) fn receiver(&self, id: MessageId) -> Option<UserName> {
        self.spreads.get(&id)?.keys().next().copied()
    }

    /// Returns how far a message has come at a user, if that is known.
    pub(super) fn spread(&self, id: MessageId, user: UserName) -> Option<Spread> {
        self.spreads.get(&id)?.get(&user).copied()
    }

    /// Converts microseconds since 1970. An author's clock may show anything.
    pub(super) fn local(&self, at: u64) -> Zoned {
        let time = i64::try_from(at).ok().and_then(|micros| Timestamp::from_microsecond(micros).ok());
        time.unwrap_or_default().to_zoned(self.zone.clone())
    }

    /// Returns the time at which a message was written.
    pub(super) fn written(&self, entry: &HistoryEntry) -> Zoned {
        self.local(entry.text.written_at.unwrap_or(entry.at))
    }
}
