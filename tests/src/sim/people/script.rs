//! What the users type, and the faults that they suffer.

use std::time::Duration;

use decury::base::id::MessageId;
use decury::fault::{Fault, Ratio};
use decury_model::Chat;

use super::journal::marker;
use super::{ADMIN, FOUNDER, PeopleRun, name};
use crate::sim::HostId;
use crate::sim::network::{Hosts, NetworkRule};
use crate::sim::program::UserCommand;

impl PeopleRun<'_> {
    pub(super) fn suffer(&mut self) {
        self.chat(6);
        for _ in 0..3 + self.rng.below(8) {
            match self.rng.below(16) {
                0 | 1 => self.remove_someone(),
                2 => self.remove_on_two_sides(),
                3 => self.remove_behind_a_subscriber(),
                4 => self.edit_on_two_sides(),
                5 if self.journal.borrow().users[&self.setup.newcomer()].invitation.is_none() => {
                    let by = self.pick();
                    self.invite(self.setup.newcomer(), by);
                }
                _ => self.disturb(),
            }
            let lines = self.rng.below(8);
            self.chat(lines);
        }
    }

    /// Users quote, block and unblock each other. This comes last, since members then differ in what they show.
    pub(super) fn block_each_other(&mut self) {
        let host = self.pick();
        let other = self.pick_except(&[host]);
        if let Some(id) = self.target(other, true) {
            let line = format!("!re {id} {}", self.text());
            self.type_lines(host, [line]);
        }
        for command in ["!block", "!unblock"] {
            self.type_lines(host, [format!("{command} {other}")]);
            self.world.command(host, UserCommand::List);
            let lines = [format!("@{host} {}", self.text()), format!("!p {host} {}", self.text())];
            self.type_lines(other, lines);
            self.disturb();
            self.chat(4);
            self.world.command(other, UserCommand::List);
        }
    }

    fn pick(&mut self) -> HostId {
        let has_come = self.journal.borrow().users[&self.setup.newcomer()].invitation.is_some();
        HostId(self.rng.below(self.setup.newcomer().0 as u64 + u64::from(has_come)) as usize)
    }

    fn pick_except(&mut self, others: &[HostId]) -> HostId {
        loop {
            let host = self.pick();
            if !others.contains(&host) {
                return host;
            }
        }
    }

    fn text(&mut self) -> String {
        self.serial += 1;
        marker(self.serial)
    }

    pub(super) fn write(&mut self, host: HostId) {
        let line = self.text();
        self.type_lines(host, [line]);
    }

    /// Returns one of the last messages that a user has: one of the user's own, or any.
    fn target(&mut self, host: HostId, is_own: bool) -> Option<MessageId> {
        let journal = self.journal.borrow();
        let lines = journal.users[&host].lines.iter().rev();
        let ids: Vec<_> = lines.filter(|it| !is_own || it.2 == name(host)).map(|it| it.1).take(4).collect();
        ids.get(self.rng.below(ids.len().max(1) as u64) as usize).copied()
    }

    fn line(&mut self, host: HostId) -> String {
        let (text, is_honest) = (self.text(), host != self.setup.forger || self.rng.chance(1, 2));
        match (self.rng.below(16), self.target(host, is_honest), self.target(host, false)) {
            (0..=2, _, Some(id)) => {
                format!("!react {id} {}", ["+1", "-1", "<3", "-"][self.rng.below(4) as usize])
            }
            (3..=5, Some(id), _) => format!("!edit {id} {text}"),
            (6, Some(id), _) => format!("!unsend {id}"),
            (7, ..) => format!("!topic {text}"),
            (8, ..) => format!("!nick Name {}", self.serial),
            (9 | 10, ..) => match self.pick_except(&[host]) {
                // A visitor drops the private messages of a member whom it has not met yet.
                to if self.setup.is_visitor(to) && host == self.setup.newcomer() => text,
                to => format!("!p {to} {text}"),
            },
            _ => text,
        }
    }

    fn chat(&mut self, times: u64) {
        for _ in 0..times {
            let (host, burst) = (self.pick(), if self.rng.chance(1, 5) { 3 } else { 1 });
            let lines: Vec<String> = (0..burst).map(|_| self.line(host)).collect();
            self.type_lines(host, lines);
            let longest =
                if self.rng.chance(1, 2) { Duration::from_millis(20) } else { self.setup.suspect_after };
            self.world.run_for(self.rng.between(Duration::ZERO, longest));
        }
    }

    fn split(&mut self, side: Hosts, time: Duration) {
        for rule in NetworkRule::partition(&[side, side.others()]) {
            self.world.add_rule_for(rule, time);
        }
    }

    fn disturb(&mut self) {
        let (host, other) = (self.pick(), self.pick());
        let time = self.rng.between(Duration::from_millis(50), self.setup.suspect_after * 6);
        match self.rng.below(11) {
            0 => self.world.kill(host),
            1 => self.world.quit(host),
            2 => {
                self.world.kill(host);
                self.world.start(host);
            }
            3 | 4 => self.start_all(),
            5 => self.world.pause(host, time),
            6 | 7 => self.split(Hosts::of(&[host, other]), time),
            8 => self.setup.tracker.into_iter().for_each(|tracker| self.world.kill(tracker)),
            _ => {
                let loss = Fault::Loss(Ratio(1 + self.rng.below(25) as u32, 100));
                self.world.add_rule_for(NetworkRule::everywhere(loss), time);
            }
        }
    }

    fn remove(&mut self, by: HostId, user: HostId) {
        self.type_lines(by, [format!("!remove {user}")]);
    }

    fn remove_someone(&mut self) {
        let by = if self.rng.chance(1, 2) { FOUNDER } else { ADMIN };
        let user = self.pick_except(&[FOUNDER, by]);
        self.remove(by, user);
    }

    /// The founder and the admin each remove a user, on two sides of a partition.
    fn remove_on_two_sides(&mut self) {
        let others = self.world.hosts().skip(2).filter(|_| self.rng.chance(1, 2));
        let side = others.fold(Hosts::one(FOUNDER), Hosts::and);
        self.split(side, self.setup.suspect_after * 6);
        let lines = self.rng.below(4);
        self.chat(lines);
        let (first, second) = (self.pick_except(&[FOUNDER]), self.pick_except(&[FOUNDER, ADMIN]));
        self.remove(FOUNDER, first);
        self.remove(ADMIN, second);
        self.chat(10);
    }

    /// A subscriber misses a removal, and returns to a full mailbox when only the removed user is in reach.
    fn remove_behind_a_subscriber(&mut self) {
        let away = self.subscribers.iter().copied().rfind(|host| *host != FOUNDER);
        let Some((away, tracker)) = away.zip(self.setup.tracker) else { return self.remove_someone() };
        let user = self.pick_except(&[FOUNDER, away]);
        self.world.kill(away);
        self.remove(FOUNDER, user);
        self.world.run_for(self.setup.suspect_after * 3);
        self.write(FOUNDER);
        self.chat(4);
        self.world.run_for(Duration::from_secs(6));
        self.split(Hosts::of(&[away, user, tracker]), Duration::from_secs(30));
        self.start_all();
        self.world.run_for(Duration::from_secs(25));
    }

    /// An author edits a message on one side, forgets that in a crash, and edits it again on the other side.
    fn edit_on_two_sides(&mut self) {
        let (author, time) = (self.pick(), self.setup.suspect_after * 4);
        let (witness, group) = (self.pick_except(&[author]), Chat::Group(self.setup.group));
        let is_own = |line: &&(Chat, MessageId, _)| line.0 == group && line.2 == name(author);
        let Some(id) = self.journal.borrow().users[&author].lines.iter().rfind(is_own).map(|line| line.1)
        else {
            return;
        };
        self.split(Hosts::of(&[author, witness]), time);
        self.world.run_for(time - Duration::from_millis(200));
        let line = format!("!edit {id} {}", self.text());
        self.world.stall_disk(author, time);
        self.type_lines(author, [line]);
        self.world.run_for(Duration::from_millis(100));
        self.world.kill(author);
        self.split(Hosts::one(witness), time * 2);
        self.world.start(author);
        self.world.run_for(time);
        let line = format!("!edit {id} {}", self.text());
        self.type_lines(author, [line]);
        self.world.run_for(time);
    }
}
