//! Stories of people who delete conversations. `deletions` checks the outcome.

use std::time::Duration;

use decury_model::{Chat, payload};

use super::deletions::DELETED_ARE_GONE;
use super::diary::Diary;
use super::texts::{marker, serial};
use super::{HouseholdRun, Verdict, checks, require};
use crate::sim::HostId;

/// How far a laptop's clock is ahead for a while. That is less than a night, so it dates nothing after the next evening.
const AHEAD: Duration = Duration::from_secs(2 * 3_600);
/// Time in which the computers that are on hear of a deletion.
const PASSED_ON_WITHIN: Duration = Duration::from_secs(10);

impl Diary {
    /// Checks that a text comes to no one after its last copy was deleted.
    pub(super) fn check_recalled(&self, host: HostId, text: u64) -> Verdict {
        require(!self.recalled.contains(&text), DELETED_ARE_GONE, || {
            format!("{host} has got {}", marker(text))
        })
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
        // Promised: "Those that still wait are never sent from here."
        let unsent = Vec::from_iter(diary.users[host.0].disk.iter().flat_map(|disk| disk.restored().unsent));
        let unsent = unsent.iter().filter(|line| line.chat == chat);
        diary.deleted.extend(unsent.filter_map(|line| serial(&payload::text(chat, &line.payload))));
        diary.deletions.note_typed(host, chat, lines, texts);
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
    pub(super) fn leave_on(&mut self, hosts: &[HostId]) {
        for host in self.setup.all_hosts().chain(self.setup.tracker).filter(|host| !hosts.contains(host)) {
            self.world.kill(host);
        }
        self.morning_of(hosts);
    }

    /// A user deletes a conversation on a laptop whose clock has been ahead. Her desktop gets a later message.
    pub(super) fn wrong_clock(&mut self, laptop: HostId) -> Verdict {
        let desktop = self.setup.owner(laptop);
        let Some(friend) = self.syncing_people().into_iter().find(|host| *host != desktop) else {
            return Ok(());
        };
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
