//! People who delete conversations, and the two promises about that.
//!
//! A deletion takes no message that is written after it. And a deleted text is in no store of its user, and leaves none of
//! that user's nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::MessageId;
use decury_engine::rig::NodeDisk;
use decury_model::payload::{self, extra::Extra};
use decury_model::{Accepted, Chat};

use super::diary::Diary;
use super::setup::Setup;
use super::texts::{marker, number_in, serial};
use super::{HouseholdRun, Verdict, checks, require};
use crate::sim::HostId;

pub(super) const LATER_STAY: &str = "later messages stay";
pub(super) const DELETED_ARE_GONE: &str = "deleted texts are gone";
/// How far a laptop's clock is ahead for a while. That is less than a night, so it dates nothing after the next evening.
const AHEAD: Duration = Duration::from_secs(2 * 3_600);
/// Time in which the computers that are on hear of a deletion.
const PASSED_ON_WITHIN: Duration = Duration::from_secs(10);

/// All deletions of a year, and what tells the messages before one from those after it.
#[derive(Debug, Default)]
pub(super) struct Deletions {
    all: Vec<Deletion>,
    /// For each message, how many others had reached a disk before it first did.
    ranks: BTreeMap<MessageId, usize>,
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
        for (message, _) in messages {
            let rank = self.ranks.len();
            self.ranks.entry(message.id).or_insert(rank);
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

    /// Promised: "Downloads, exports and backups can remain."
    pub(super) fn note_restored(&mut self, host: HostId) {
        for deletion in self.all.iter_mut().filter(|it| it.host == host) {
            if let Stage::Answered(before) = deletion.stage {
                deletion.stage = Stage::Unsure(before);
            }
        }
    }

    fn is_typed(&self, host: HostId) -> bool {
        self.all.iter().any(|it| (it.host, it.stage) == (host, Stage::Typed))
    }

    fn of(&self, setup: &Setup, host: HostId, chat: Chat) -> impl Iterator<Item = &Deletion> {
        self.all.iter().filter(move |it| setup.owner(it.host) == setup.owner(host) && it.chat == chat)
    }

    /// Whether a computer may lack a message, because it is older than a deletion of its user, or amends one that is.
    pub(super) fn may_take(&self, setup: &Setup, host: HostId, chat: Chat, id: MessageId) -> bool {
        let rank = self.ranks.get(self.targets.get(&id).unwrap_or(&id));
        self.of(setup, host, chat).any(|deletion| match deletion.stage {
            Stage::Typed => true,
            Stage::Answered(before) | Stage::Unsure(before) => rank.is_some_and(|rank| *rank < before),
        })
    }

    /// Returns the promise that is broken if a computer lacks any other message of a conversation.
    pub(super) fn promise(&self, setup: &Setup, host: HostId, chat: Chat, usual: &'static str) -> &'static str {
        if self.of(setup, host, chat).next().is_some() { LATER_STAY } else { usual }
    }

    /// Checks that a disk has nothing of what its user has deleted on one of these computers, which are together.
    pub(super) fn check_disk(&self, setup: &Setup, together: &[HostId], host: HostId, disk: &NodeDisk) -> Verdict {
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
fn numbers_in(bytes: &[u8]) -> Vec<u64> {
    /// More bytes than a marker has.
    const REACH: usize = 16;
    let starts = (0..bytes.len()).filter(|&at| bytes[at..].starts_with(b"text"));
    let number = |at: usize| number_in(&String::from_utf8_lossy(&bytes[at..bytes.len().min(at + REACH)]));
    starts.filter_map(number).collect()
}

impl Diary {
    /// Checks that a text comes to no one after its last copy was deleted.
    pub(super) fn check_recalled(&self, host: HostId, text: u64) -> Verdict {
        require(!self.recalled.contains(&text), DELETED_ARE_GONE, || format!("{host} has got {}", marker(text)))
    }
}

impl HouseholdRun<'_> {
    /// Lets a user delete a conversation, if it has any message.
    pub(super) fn erase(&mut self, host: HostId, chat: Chat) {
        let mut diary = self.diary.borrow_mut();
        let lines = Vec::from_iter(diary.users[host.0].disk.iter().flat_map(|disk| disk.messages(chat)));
        if lines.is_empty() || diary.deletions.is_typed(host) {
            return;
        }
        let texts = lines.iter().filter_map(|line| serial(&line.text)).collect();
        let lines = lines.iter().map(|line| line.id).collect();
        diary.deletions.all.push(Deletion { host, chat, lines, texts, stage: Stage::Typed });
        diary.count("deleted conversations");
        drop(diary);
        self.type_line(host, format!("!erase {}", String::from(chat)));
    }

    /// Deletes a conversation as soon as it has this text, and waits for the answer.
    fn regret(&mut self, host: HostId, chat: Chat, text: u64) -> Verdict {
        self.wait(|run, _| {
            let is_stored = run.id_of(host, chat, text).is_some();
            require(is_stored, "reliability", || format!("{host} does not store {}", marker(text)))
        })?;
        self.erase(host, chat);
        self.wait(|_, diary| {
            require(!diary.deletions.is_typed(host), DELETED_ARE_GONE, || format!("{host} gets no answer"))
        })
    }

    /// Returns the command with which a user writes to a conversation with `reader`.
    fn command_for(&self, chat: Chat, reader: HostId) -> String {
        match chat {
            Chat::Group(_) => String::new(),
            Chat::User(_) => format!("!p {} ", self.setup.name(reader)),
        }
    }

    /// Switches off everything but these computers.
    fn leave_on(&mut self, hosts: &[HostId]) {
        for host in self.setup.all_hosts().chain(self.setup.tracker).filter(|host| !hosts.contains(host)) {
            self.world.kill(host);
        }
        self.morning_of(hosts);
    }

    /// A user deletes a conversation on a laptop whose clock has been ahead. Her desktop gets a later message.
    pub(super) fn wrong_clock(&mut self, laptop: HostId) -> Verdict {
        let desktop = self.setup.owner(laptop);
        let Some(friend) = self.modern_people().into_iter().find(|host| *host != desktop) else { return Ok(()) };
        self.meet(&[desktop, laptop, friend])?;
        self.leave_on(&[friend]);
        self.diary.borrow_mut().users[laptop.0].ahead = AHEAD;
        self.morning_of(&[laptop]);
        self.diary.borrow_mut().users[laptop.0].ahead = Duration::ZERO;
        let early = self.write(laptop, &format!("!p {friend} "), "");
        self.wait(|_, diary| checks::has_text(diary, friend, early, "reliability"))?;
        self.leave_on(&[]);

        self.morning_of(&[laptop]);
        self.regret(laptop, Chat::User(self.setup.name(friend)), early)?;
        self.leave_on(&[desktop, friend]);
        let later = self.write(friend, &format!("!p {desktop} "), "");
        self.wait(|_, diary| checks::has_text(diary, desktop, later, "reliability"))?;
        self.meet(&[laptop])?;
        self.count("deletions after a wrong clock");
        self.night();
        Ok(())
    }

    /// A friend corrects a line that the user has deleted, and writes a new one.
    pub(super) fn late_edit(&mut self) -> Verdict {
        let Some([user, friend, _]) = self.cast() else { return Ok(()) };
        self.meet(&[user, friend])?;
        let chat = self.draw_conversation(friend, 2);
        let command = self.command_for(chat, user);
        let text = self.write(friend, &command, "");
        self.wait(|_, diary| checks::has_text(diary, user, text, "reliability"))?;
        self.world.run_for(Duration::from_secs(1));
        let id = self.id_of(user, chat, text);
        self.regret(user, chat, text)?;
        if let Some(id) = id {
            self.write(friend, &format!("!edit {id} "), "");
        }
        self.write(friend, &command, "");
        self.meet(&self.computers(user))?;
        self.count("edits of deleted lines");
        self.night();
        Ok(())
    }

    /// A user deletes what the reader has not got yet. It is only on her computer, or also with a carrier or in the mailbox.
    pub(super) fn second_thoughts(&mut self) -> Verdict {
        let Some([writer, carrier, reader]) = self.cast() else { return Ok(()) };
        self.meet(&[writer, carrier, reader])?;
        self.night();
        let chat = self.draw_conversation(reader, 2);
        let mut holders = Vec::from_iter(self.setup.tracker.into_iter().chain([carrier]));
        holders.retain(|_| chat.user().is_some() && self.rng.chance(1, 2));
        self.leave_on(&[&holders[..], &[writer]].concat());
        self.world.run_for(PASSED_ON_WITHIN);
        let text = self.write(writer, &self.command_for(chat, reader), "");
        if !holders.is_empty() {
            self.wait(|_, diary| checks::is_on_its_way(diary, writer))?;
        }
        self.regret(writer, chat, text)?;
        self.world.run_for(PASSED_ON_WITHIN);
        self.diary.borrow_mut().recalled.insert(text);
        self.count(if holders.is_empty() { "deleted lines that no one has" } else { "recalled letters" });
        if !holders.is_empty() {
            self.leave_on(&[&holders[..], &[reader]].concat());
            self.world.run_for(PASSED_ON_WITHIN);
        }
        self.meet(&[writer, reader])?;
        self.night();
        Ok(())
    }
}
