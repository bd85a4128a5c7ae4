//! What the users have typed, seen and stored, and the promises that each record must keep.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use decury::base::id::{Incarnation, MessageId, UserName, ViewId};
use decury::base::time::Instant;
use decury::endpoint::StoredMessage;
use decury_engine::rig::NodeDisk;
use decury_model::groups::charter::Charter;
use decury_model::payload::extra::Extra;
use decury_model::{Change, Chat, Invitation, Text};

use super::{ADMIN, Broken, FOUNDER, Reached, Setup, host_of, name, secret};
use crate::sim::HostId;
use crate::sim::screens::Ledger;

/// The microseconds for which a burst of messages shares the sending time of its first one.
const BURST: u64 = 1_000;

/// Returns a text that can be found in any encoding of a message.
pub(super) fn marker(serial: u64) -> String {
    format!("text{serial}end")
}

/// Returns the number of the text in these bytes.
pub(super) fn serial(bytes: &[u8]) -> Option<u64> {
    String::from_utf8_lossy(bytes).split_once("text")?.1.split_once("end")?.0.parse().ok()
}

/// Returns the content of a private or group message that is no plain text.
pub(super) fn extra(payload: &Bytes) -> Option<Extra> {
    // In a group, a byte for the kind comes first.
    Extra::decode(&payload.slice(usize::from(payload.first().is_some_and(|kind| *kind < 8))..))
}

/// What has happened to a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Revision {
    pub(super) edit: Option<u64>,
    pub(super) is_withdrawn: bool,
    pub(super) reactions: BTreeMap<UserName, String>,
}

impl Revision {
    pub(super) fn of(text: &Text) -> Revision {
        Revision {
            edit: serial(text.safe().as_bytes()).filter(|_| text.is_edited()),
            is_withdrawn: text.is_withdrawn(),
            reactions: text.reactions().iter().map(|(by, emoji)| (*by, emoji.as_str().to_owned())).collect(),
        }
    }

    pub(super) fn apply(&mut self, by: UserName, change: &Change) {
        match change {
            _ if self.is_withdrawn => {}
            Change::React(None) => _ = self.reactions.remove(&by),
            Change::React(Some(emoji)) => _ = self.reactions.insert(by, emoji.as_str().to_owned()),
            Change::Edit(text) => self.edit = serial(text),
            Change::Unsend => *self = Revision { is_withdrawn: true, ..Revision::default() },
        }
    }
}

/// A text that a user has typed for the group.
#[derive(Clone, Debug)]
pub(super) struct Typed {
    at: Instant,
    /// The users whose removal the writer had been told.
    pub(super) hidden_from: BTreeSet<HostId>,
}

/// A message as it has reached a user's disk.
#[derive(Clone, Debug)]
pub(super) struct StoredCopy {
    pub(super) message: StoredMessage,
    pub(super) written_at: Option<u64>,
    pub(super) is_caught_up: bool,
}

/// A removal that its author has reported.
#[derive(Clone, Debug)]
pub(super) struct Removal {
    pub(super) by: HostId,
    pub(super) user: HostId,
    /// The users whom the author's node had had in a view.
    pub(super) known: BTreeSet<HostId>,
}

/// One user's records.
#[derive(Debug, Default)]
pub(super) struct User {
    /// The invitation that the user has got, and the one that the user's node would write now.
    pub(super) invitation: Option<Invitation>,
    pub(super) offers: Option<Invitation>,
    pub(super) view: Option<(ViewId, BTreeSet<HostId>)>,
    pub(super) disk: Option<NodeDisk>,
    pub(super) copies: BTreeMap<(Chat, MessageId), StoredCopy>,
    /// The stored messages that can be amended, with their authors, oldest first.
    pub(super) lines: Vec<(Chat, MessageId, UserName)>,
    /// What a front end shows that has read the store at the last start, and the events since.
    pub(super) shown: BTreeMap<(Chat, MessageId), Revision>,
    pub(super) title: Option<String>,
    /// The numbers of all texts that the node has reported or wanted to store.
    pub(super) texts: BTreeSet<u64>,
    /// The users whose removal the node has reported.
    pub(super) removed: BTreeSet<HostId>,
    /// Whether the last node was stopped because it wanted to obey its removal.
    pub(super) has_resisted: bool,
    /// Whether the user has deleted the charter in order to resist. Such a node cannot follow a later key.
    pub(super) has_dropped_charter: bool,
}

#[derive(Debug, Default)]
pub(super) struct Journal {
    pub(super) users: BTreeMap<HostId, User>,
    pub(super) typed: BTreeMap<u64, Typed>,
    pub(super) removals: Vec<Removal>,
    /// The nodes that have ended without leaving.
    pub(super) crashed: BTreeSet<Incarnation>,
    /// The private messages that their authors' nodes have reported as sent.
    pub(super) reported_as_sent: BTreeSet<MessageId>,
    /// The messages that have reached a node before any card with their sender's time of day.
    pub(super) before_card: BTreeSet<MessageId>,
    /// The time of writing of each message, as the first node had it.
    times: BTreeMap<MessageId, u64>,
    /// The texts that all members had erased before the newcomer came.
    pub(super) erased: BTreeSet<u64>,
    pub(super) reached: Reached,
    pub(super) ledger: Rc<RefCell<Ledger>>,
}

impl Journal {
    pub(super) fn user(&mut self, host: HostId) -> &mut User {
        self.users.entry(host).or_default()
    }

    pub(super) fn count(&mut self, situation: &'static str) {
        *self.reached.entry(situation).or_default() += 1;
    }

    pub(super) fn charter(&self, setup: &Setup, host: HostId) -> Option<Charter> {
        self.users[&host].disk.as_ref()?.restored().facts.remove(&setup.group)?.facts.charter
    }

    /// Returns the removed users, as the founder has them, and their visitors. An admin's removal is void if the founder has
    /// removed that admin without knowing of it.
    pub(super) fn gone(&self, setup: &Setup) -> BTreeSet<HostId> {
        let gone = self.charter(setup, FOUNDER).map(|charter| charter.gone()).unwrap_or_default();
        let removed = setup.users().filter(|host| gone.contains(&secret(*host).key()));
        removed.flat_map(|host| [Some(host), setup.visitor_of(host)]).flatten().collect()
    }

    /// Notes a removal. If it follows a void one of the same user, only this one hides texts from that user.
    pub(super) fn note_removal(&mut self, removal: Removal) {
        let has = |by, user| self.removals.iter().any(|it| (it.by, it.user) == (by, user));
        if removal.by == FOUNDER && has(FOUNDER, ADMIN) && has(ADMIN, removal.user) {
            self.typed.values_mut().for_each(|typed| _ = typed.hidden_from.remove(&removal.user));
            let others = self.users.iter_mut().filter(|(host, _)| **host != FOUNDER);
            others.for_each(|(_, user)| _ = user.removed.remove(&removal.user));
        }
        self.removals.push(removal);
    }

    pub(super) fn note_typed(&mut self, host: HostId, at: Instant, line: &[u8]) {
        let Some(serial) = serial(line).filter(|_| !line.starts_with(b"!p ")) else { return };
        let user = &self.users[&host];
        let is_private = |it: &(Chat, MessageId, _)| {
            matches!(it.0, Chat::User(_)) && line.starts_with(format!("!edit {} ", it.1).as_bytes())
        };
        if !user.lines.iter().any(is_private) {
            let hidden_from = user.removed.clone();
            if !hidden_from.is_empty() {
                self.count("texts after a removal");
            }
            self.typed.insert(serial, Typed { at, hidden_from });
        }
    }

    /// Notes a message that is on a user's disk now.
    pub(super) fn note_stored(&mut self, host: HostId, chat: Chat, copy: StoredCopy) {
        let (user, StoredMessage { id, from, payload, .. }) = (self.user(host), &copy.message);
        if serial(payload).is_some() && extra(payload).is_none() {
            user.lines.push((chat, *id, *from));
        }
        user.copies.insert((chat, *id), copy);
    }

    /// Checks that a message's time of writing lies between its typing and now, and is the same everywhere.
    pub(super) fn check_time(
        &mut self,
        setup: &Setup,
        now: Instant,
        copy: &StoredCopy,
    ) -> Result<(), Broken> {
        let StoredMessage { id, from, ref payload, .. } = copy.message;
        let Some(written_at) = copy.written_at else { return Ok(()) };
        let first = *self.times.entry(id).or_insert(written_at);
        let typed =
            serial(payload).and_then(|serial| self.typed.get(&serial)).map_or(Instant::ZERO, |it| it.at);
        let [earliest, latest] = [typed, now].map(|at| setup.time_of_day(host_of(from), at));
        if first != written_at || !(earliest - BURST..=latest).contains(&written_at) {
            let what =
                format!("{id} of {from} has {written_at}, first had {first}, and was typed at {earliest}");
            return Err(("time of writing", what));
        }
        Ok(())
    }

    /// Returns the conversation in which `other` has what `host` has in `chat`, if `other` takes part.
    pub(super) fn same_chat(host: HostId, chat: Chat, other: HostId) -> Option<Chat> {
        match chat {
            Chat::User(user) if other != host => (user == name(other)).then(|| Chat::User(name(host))),
            _ => Some(chat),
        }
    }
}
