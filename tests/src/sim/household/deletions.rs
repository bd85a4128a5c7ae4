//! The two promises about deleted conversations. `regrets` has the people who delete them.
//!
//! A deletion takes no message that is written after it. And a deleted text is in no store of its user, and leaves none of
//! that user's nodes.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::MessageId;
use decury_engine::rig::NodeDisk;
use decury_model::payload::{self, extra::Extra};
use decury_model::{Accepted, Chat};

use super::setup::Setup;
use super::texts::{marker, number_in};
use super::{Verdict, require};
use crate::sim::HostId;

pub(super) const LATER_STAY: &str = "later messages stay";
pub(super) const DELETED_ARE_GONE: &str = "deleted texts are gone";

/// All deletions of a year, and what tells the messages before one from those after it.
#[derive(Debug, Default)]
pub(super) struct Deletions {
    all: Vec<Deletion>,
    /// For each message, how many others had reached a disk before it first did.
    ranks: BTreeMap<MessageId, usize>,
    /// All messages of the group with their first sort times, also those that no disk has any more.
    of_group: BTreeSet<(u64, MessageId)>,
    /// The message that each amendment changes.
    targets: BTreeMap<MessageId, MessageId>,
    /// The text of each edit.
    edits: BTreeMap<u64, MessageId>,
}

#[derive(Debug)]
struct Deletion {
    host: HostId,
    chat: Chat,
    /// The lines that the computer had when the command was typed, and their texts.
    lines: BTreeSet<MessageId>,
    texts: BTreeSet<u64>,
    stage: Stage,
}

/// A deletion begins as `Typed`. The other two stages have the number of messages that existed when that one ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Typed,
    Answered(usize),
    /// The program has ended without an answer, or a backup has been restored since.
    Unsure(usize),
}

impl Deletions {
    pub(super) fn note_accepted(&mut self, Accepted { chat, messages, .. }: &Accepted) {
        for (message, times) in messages {
            if !self.ranks.contains_key(&message.id) {
                self.ranks.insert(message.id, self.ranks.len());
                if chat.group().is_some() {
                    self.of_group.insert((times.sort_time.unwrap_or(0), message.id));
                }
            }
            if let Some(Extra::Amendment(amendment)) = payload::hidden(*chat, &message.payload) {
                self.targets.insert(message.id, amendment.target);
                for text in numbers_in(&message.payload) {
                    self.edits.insert(text, amendment.target);
                }
            }
        }
    }

    pub(super) fn note_answer(&mut self, host: HostId) {
        self.end_typed(host, Stage::Answered(self.ranks.len()));
    }

    pub(super) fn note_restart(&mut self, host: HostId) {
        self.end_typed(host, Stage::Unsure(self.ranks.len()));
    }

    fn end_typed(&mut self, host: HostId, stage: Stage) {
        for deletion in self.all.iter_mut().filter(|it| (it.host, it.stage) == (host, Stage::Typed)) {
            deletion.stage = stage;
        }
    }

    /// Promised: "Downloads, exports, backups and other people's copies remain"
    pub(super) fn note_restored(&mut self, host: HostId) {
        for deletion in self.all.iter_mut().filter(|it| it.host == host) {
            if let Stage::Answered(before) = deletion.stage {
                deletion.stage = Stage::Unsure(before);
            }
        }
    }

    /// Notes the command with which a user deletes these lines and their texts.
    pub(super) fn note_typed(
        &mut self,
        host: HostId,
        chat: Chat,
        lines: BTreeSet<MessageId>,
        texts: BTreeSet<u64>,
    ) {
        self.all.push(Deletion { host, chat, lines, texts, stage: Stage::Typed });
    }

    pub(super) fn is_typed(&self, host: HostId) -> bool {
        self.all.iter().any(|it| (it.host, it.stage) == (host, Stage::Typed))
    }

    /// Whether a text was in a conversation when the user deleted that on this computer.
    pub(super) fn has_taken(&self, host: HostId, text: u64) -> bool {
        self.all.iter().any(|it| it.host == host && it.texts.contains(&text))
    }

    fn of(&self, setup: &Setup, host: HostId, chat: Chat) -> impl Iterator<Item = &Deletion> {
        self.all.iter().filter(move |it| setup.owner(it.host) == setup.owner(host) && it.chat == chat)
    }

    /// Whether a computer may lack a message, because it is older than a deletion of its user, or amends one that is.
    ///
    /// Promised: "It never takes a message that was written afterwards."
    pub(super) fn may_take(&self, setup: &Setup, host: HostId, chat: Chat, id: MessageId) -> bool {
        let rank = self.ranks.get(self.targets.get(&id).unwrap_or(&id));
        self.of(setup, host, chat).any(|deletion| match deletion.stage {
            Stage::Typed => true,
            Stage::Answered(before) | Stage::Unsure(before) => rank.is_some_and(|rank| *rank < before),
        })
    }

    /// Returns how many of a computer's messages of the group are recent ones, which a newcomer gets.
    ///
    /// Deleted messages keep their places among those. So what a deletion has left does not become recent by it.
    ///
    /// Promised: "If Dee meets only members who have deleted the conversation, she doesn't get the messages that they have deleted."
    pub(super) fn count_recent(&self, setup: &Setup, host: HostId, messages: &[MessageId]) -> usize {
        if self.of(setup, host, Chat::Group(setup.group)).next().is_none() {
            return messages.len().min(setup.history());
        }
        self.of_group.iter().rev().take(setup.history()).filter(|(_, id)| messages.contains(id)).count()
    }

    /// Returns the promise that is broken if a computer lacks any other message of a conversation.
    pub(super) fn promise(
        &self,
        setup: &Setup,
        host: HostId,
        chat: Chat,
        usual: &'static str,
    ) -> &'static str {
        if self.of(setup, host, chat).next().is_some() { LATER_STAY } else { usual }
    }

    /// Checks that a disk has nothing of what its user has deleted on one of these computers, which are together.
    pub(super) fn check_disk(
        &self,
        setup: &Setup,
        together: &[HostId],
        host: HostId,
        disk: &NodeDisk,
    ) -> Verdict {
        let is_known = |deletion: &&Deletion| {
            matches!(deletion.stage, Stage::Answered(_))
                && setup.owner(deletion.host) == setup.owner(host)
                && together.contains(&deletion.host)
        };
        let known: Vec<&Deletion> = self.all.iter().filter(is_known).collect();
        if known.is_empty() {
            return Ok(());
        }
        let is_deleted = |text: &u64| {
            let edited = self.edits.get(text);
            known.iter().any(|it| it.texts.contains(text) || edited.is_some_and(|id| it.lines.contains(id)))
        };
        let left = numbers_in(&disk.image()).into_iter().find(is_deleted);
        require(left.is_none(), DELETED_ARE_GONE, || format!("{host} still has {:?}", left.map(marker)))
    }
}

/// Returns the numbers of all texts among some bytes.
pub(super) fn numbers_in(bytes: &[u8]) -> Vec<u64> {
    /// More bytes than a marker has.
    const REACH: usize = 16;
    let starts = (0..bytes.len()).filter(|&at| bytes[at..].starts_with(b"text"));
    let number = |at: usize| number_in(&String::from_utf8_lossy(&bytes[at..bytes.len().min(at + REACH)]));
    starts.filter_map(number).collect()
}
