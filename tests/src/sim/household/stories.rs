//! Stories that combine routes, computers and front ends. Each lasts some evenings, and checks its own outcome.

use std::time::Duration;

use decury::base::id::MessageId;
use decury_model::Chat;

use super::diary::Diary;
use super::setup::FOUNDER;
use super::texts::{marker, serial};
use super::{HouseholdRun, Verdict, checks, require};
use crate::sim::HostId;

impl HouseholdRun<'_> {
    /// Starts these computers, and waits until they are in step.
    pub(super) fn meet(&mut self, hosts: &[HostId]) -> Verdict {
        self.morning(hosts);
        let present = self.present();
        self.wait(|run, diary| checks::together(&run.setup, diary, &present))?;
        self.world.run_for(Duration::from_secs(2));
        self.await_agreement(&present)
    }

    /// Lets a user write a new text behind a command, if any. Returns the text's number.
    pub(super) fn write(&mut self, host: HostId, command: &str, mention: &str) -> u64 {
        self.serial += 1;
        self.type_line(host, format!("{command}{}{mention}", marker(self.serial)));
        self.serial
    }

    /// Returns the computers of a user that are in the group.
    pub(super) fn computers(&self, user: HostId) -> Vec<HostId> {
        self.members().into_iter().filter(|host| self.setup.owner(*host) == user).collect()
    }

    /// Returns three members whose programs sync, if there are so many.
    pub(super) fn cast(&mut self) -> Option<[HostId; 3]> {
        let mut people = self.people();
        people.retain(|host| Some(*host) != self.setup.library);
        while people.len() > 3 {
            people.swap_remove(self.rng.below(people.len() as u64) as usize);
        }
        let mut cast: [HostId; 3] = people.try_into().ok()?;
        cast.rotate_left(self.rng.below(3) as usize);
        Some(cast)
    }

    /// The founder invites someone, on either computer. The newcomer gets the history, and greetings from both.
    pub(super) fn invite(&mut self, newcomer: HostId) -> Verdict {
        let mut hosts = self.computers(FOUNDER);
        self.meet(&hosts)?;
        if hosts.len() > 1 && self.rng.chance(1, 2) {
            self.night();
            hosts.remove(0);
            self.meet(&hosts)?;
            self.count("invitations from a second computer");
        }
        let inviter = hosts[0];
        let join = self.invitation_of(inviter)?;
        self.diary.borrow_mut().note_invitation(&self.setup, inviter, newcomer);
        self.morning(&[newcomer]);
        self.type_line(newcomer, join);
        self.wait(|run, diary| checks::together(&run.setup, diary, &[&hosts[..], &[newcomer]].concat()))?;
        self.wait(|run, diary| checks::has_history(&run.setup, diary, newcomer))?;
        for &host in &hosts {
            let greeting = self.write(host, "", "");
            self.wait(|_, diary| checks::has_text(diary, newcomer, greeting, "greetings"))?;
        }
        // A removal keeps only those whom the founder's first computer knows.
        self.meet(&[FOUNDER])?;
        self.night();
        Ok(())
    }

    pub(super) fn remove(&mut self) -> Verdict {
        let user = self.pick(&self.people()[1..]);
        self.morning(&[FOUNDER]);
        self.wait(|run, diary| checks::together(&run.setup, diary, &[FOUNDER]))?;
        self.remove_user(FOUNDER, user, "removal")?;
        self.count("removals");
        self.night();
        Ok(())
    }

    /// An admin removes a user, and gives the program that stays a new invitation.
    pub(super) fn remove_user(&mut self, admin: HostId, user: HostId, promise: &'static str) -> Verdict {
        self.wait(|_, diary| checks::can_invite(diary, admin))?;
        let key = |diary: &Diary| Some(diary.users[admin.0].invitation.as_ref()?.key);
        let former = key(&self.diary.borrow());
        self.type_line(admin, format!("!remove {user}"));
        self.wait(|_, diary| {
            let has_moved = key(diary).is_some_and(|key| Some(key) != former);
            require(diary.users[admin.0].removed.contains(&user) && has_moved, promise, || {
                format!("{admin} cannot remove {user}")
            })
        })?;
        self.count_out(user);
        if self.has_library_member()
            && let Some(program) = self.setup.library
        {
            let join = self.invitation_of(admin)?;
            self.morning(&[program]);
            self.type_line(program, join);
            let mut hosts = self.computers(admin);
            hosts.retain(|host| self.is_awake(*host));
            hosts.push(program);
            self.wait(|run, diary| checks::together(&run.setup, diary, &hosts))?;
        }
        Ok(())
    }

    /// Starts an empty computer with a member's key, beside the first one. Its first sync is silent.
    pub(super) fn add_computer(&mut self, twin: HostId) -> Verdict {
        let owner = self.setup.owner(twin);
        self.meet(&[owner])?;
        self.diary.borrow_mut().note_second_computer(owner, twin);
        self.morning(&[twin]);
        self.wait(|_, diary| checks::is_in_group(diary, twin))?;
        if self.rng.chance(2, 3) {
            self.meet(&[])?;
            self.world.run_for(Duration::from_secs(5));
            checks::is_silent(&self.diary.borrow(), twin)?;
        }
        self.count("second computers");
        self.night();
        Ok(())
    }

    /// One member carries messages between two who do not meet, and tells the writer that they have arrived.
    pub(super) fn errand(&mut self) -> Verdict {
        let Some([writer, carrier, reader]) = self.cast() else { return Ok(()) };
        self.meet(&[writer, carrier, reader])?;
        self.night();
        self.meet(&[writer, carrier])?;
        let private = self.write(writer, &format!("!p {reader} "), "");
        let line = self.write(writer, "", &format!(" {reader}"));
        self.wait(|_, diary| checks::is_on_its_way(diary, writer))?;
        self.wait(|_, diary| checks::has_text(diary, carrier, line, "carrying"))?;
        self.world.run_for(Duration::from_secs(1));
        self.night();

        self.morning(&[carrier, reader]);
        for text in [private, line] {
            self.wait(|run, diary| checks::has_text(diary, run.setup.owner(reader), text, "carrying"))?;
        }
        self.await_notifications()?;
        self.world.run_for(Duration::from_secs(3));
        self.night();

        self.morning(&[writer, carrier]);
        let id = self.id_of(writer, Chat::Group(self.setup.group), line);
        self.wait(|run, diary| checks::has_tick(&run.setup, diary, writer, id, reader))?;
        self.count("errands");
        self.night();
        Ok(())
    }

    pub(super) fn id_of(&self, host: HostId, chat: Chat, text: u64) -> Option<MessageId> {
        let lines = self.diary.borrow().users[host.0].disk.as_ref()?.messages(chat);
        lines.iter().find(|line| serial(&line.text) == Some(text)).map(|line| line.id)
    }

    /// A user writes on her computers while no other member is there. The reader finds the texts in the mailbox.
    pub(super) fn mail(&mut self) -> Verdict {
        let Some([writer, _, reader]) = self.cast() else { return Ok(()) };
        let computers = self.computers(writer);
        self.meet(&[&computers[..], &[reader]].concat())?;
        self.night();
        self.meet(&computers)?;
        let host = self.pick(&computers);
        let mut texts = vec![self.write(host, "", &format!(" {reader}"))];
        for &host in &computers {
            texts.push(self.write_for(host, &format!("!p {reader} "), &[writer, reader]));
        }
        self.world.run_for(Duration::from_secs(30));
        self.night();

        self.morning(&[reader]);
        for text in texts {
            self.wait(|_, diary| checks::has_text(diary, reader, text, "mailboxes"))?;
        }
        self.await_notifications()?;
        self.count(if computers.len() > 1 { "mail from two computers" } else { "mail" });
        self.night();
        Ok(())
    }
}
