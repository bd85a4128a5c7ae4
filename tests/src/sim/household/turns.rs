//! Stories in which a user's computers take turns in her place: in a calm group, with a failure on the way, and in a full group.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::limits::MEMBERS_MAX;
use decury_model::{Chat, payload};

use super::diary::Diary;
use super::setup::FOUNDER;
use super::texts::{marker, serial};
use super::{HouseholdRun, Verdict, checks, require};
use crate::sim::HostId;
use crate::sim::network::{Hosts, NetworkRule};

/// Time in which the last handover ends, and all computers are back in their views.
const SETTLED_AFTER: Duration = Duration::from_secs(15);
/// The time that a handover takes, unless datagrams get lost.
const HANDOVER_WITHIN: Duration = Duration::from_millis(100);

/// Returns the number of users in a computer's view.
fn view_size(diary: &Diary, host: HostId) -> usize {
    diary.users[host.0].view.as_ref().map_or(0, |(_, users)| users.len())
}

impl HouseholdRun<'_> {
    /// Returns the computers of the user who has several in the group.
    fn several_computers(&self) -> Option<Vec<HostId>> {
        self.setup.twin_of.map(|user| self.computers(user)).filter(|computers| computers.len() > 1)
    }

    /// Returns those that are in a view with this member, and those that are not.
    fn by_place(&self, computers: &[HostId], member: HostId) -> (Vec<HostId>, Vec<HostId>) {
        let users = &self.diary.borrow().users;
        computers.iter().partition(|host| users[host.0].view == users[member.0].view)
    }

    /// A user writes now on this computer and now on that one. Everyone gets each line in the group's order, programs too.
    pub(super) fn turns(&mut self) -> Verdict {
        let Some(computers) = self.several_computers() else { return Ok(()) };
        let mut readers = self.people();
        readers.retain(|host| !computers.contains(host));
        let Some(&friend) = readers.first() else { return Ok(()) };
        readers.retain(|host| *host == friend || self.setup.is_program(*host) || self.rng.chance(1, 3));
        // The founder has the latest key.
        self.meet(&[&computers[..], &readers, &[FOUNDER]].concat())?;
        self.world.run_for(SETTLED_AFTER);
        let readers = Vec::from_iter(self.present().into_iter().filter(|host| !computers.contains(host)));

        let mut lines = Vec::new();
        for _ in 0..2 + self.rng.below(6) {
            let writer = self.pick(&computers);
            lines.push((writer, self.write(writer, "", "")));
            if self.rng.chance(1, 3) {
                self.write(friend, "", "");
            }
            let longest = Duration::from_millis(if self.rng.chance(1, 2) { 100 } else { 8_000 });
            self.world.run_for(self.rng.between(Duration::ZERO, longest));
        }
        for (writer, text) in lines {
            self.wait(|_, diary| checks::is_live(diary, &[&readers[..], &[writer]].concat(), text))?;
        }

        self.world.run_for(SETTLED_AFTER);
        let before = self.diary.borrow().users[friend.0].view.clone();
        self.world.run_for(2 * SETTLED_AFTER);
        require(self.diary.borrow().users[friend.0].view == before, "places stay", || {
            format!("the view of {friend} changes, although no one writes")
        })?;

        self.disturb_handover(&computers, &readers)?;
        self.count("turns");
        if readers.iter().any(|host| self.setup.is_program(*host)) {
            self.count("turns beside a program");
        }
        if computers.len() > 2 {
            self.count("turns of three computers");
        }
        self.night();
        Ok(())
    }

    /// One of the two computers is killed or cut off while the place passes between them. The line comes once all the same.
    fn disturb_handover(&mut self, computers: &[HostId], readers: &[HostId]) -> Verdict {
        let (holders, others) = self.by_place(computers, readers[0]);
        let [holder] = holders[..] else { return Err(("one view", format!("{holders:?} have one place"))) };
        let writer = self.pick(&others);
        let text = self.write(writer, "", "");
        self.await_saved(writer, text)?;
        self.world.run_for(self.rng.between(Duration::ZERO, HANDOVER_WITHIN));
        let victim = self.pick(&[holder, writer]);
        let outage = self.rng.between(Duration::ZERO, SETTLED_AFTER);
        if self.rng.chance(1, 2) {
            self.world.kill(victim);
        } else {
            for rule in NetworkRule::partition(&[Hosts::one(victim), Hosts::one(victim).others()]) {
                self.world.add_rule_for(rule, outage);
            }
        }
        self.world.run_for(outage);
        self.morning(&[victim]);
        let mut stores = [computers, readers].concat();
        stores.retain(|host| !self.setup.is_program(*host));
        self.wait(|_, diary| {
            stores.iter().try_for_each(|&host| checks::has_text(diary, host, text, "handovers"))
        })?;
        self.world.run_for(SETTLED_AFTER);
        self.meet(&[])?;
        let doubled = stores.iter().find(|host| self.copies(**host, text) > 1);
        require(doubled.is_none(), "handovers", || format!("{doubled:?} has {} twice", marker(text)))
    }

    /// Waits for the first step of a handover, which puts the line on its writer's disk.
    fn await_saved(&mut self, writer: HostId, text: u64) -> Verdict {
        let until = self.world.now() + SETTLED_AFTER;
        while self.copies(writer, text) == 0 && !self.is_waiting(writer, text) {
            require(self.world.now() < until, "handovers", || {
                format!("{writer} does not save {}", marker(text))
            })?;
            self.world.run_for(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Returns how many of a computer's messages in the group have a text.
    fn copies(&self, host: HostId, text: u64) -> usize {
        let diary = self.diary.borrow();
        let lines =
            diary.users[host.0].disk.iter().flat_map(|disk| disk.messages(Chat::Group(self.setup.group)));
        lines.filter(|line| serial(&line.text) == Some(text)).count()
    }

    fn is_waiting(&self, host: HostId, text: u64) -> bool {
        let diary = self.diary.borrow();
        let mut unsent = diary.users[host.0].disk.iter().flat_map(|disk| disk.restored().unsent);
        unsent.any(|line| serial(&payload::text(line.chat, &line.payload)) == Some(text))
    }

    /// Programs fill the group, and an eleventh member waits. Whatever the user's computers do, no other member loses his place.
    pub(super) fn full_group(&mut self) -> Verdict {
        let Some(computers) = self.several_computers() else { return Ok(()) };
        let mut others = self.syncing_people();
        others.retain(|host| !computers.contains(host));
        others.sort_by_key(|host| Some(*host) != self.setup.always_on);
        let [friend, .., eleventh] = others[..] else { return Ok(()) };
        self.meet(&self.members())?;
        self.night();
        self.meet(&[&computers[..], &[friend]].concat())?;
        self.world.run_for(SETTLED_AFTER);

        let join = self.invitation_of(friend)?;
        let mut seated =
            BTreeSet::from_iter(self.present().into_iter().filter(|host| !computers.contains(host)));
        let programs = Vec::from_iter((seated.len() + 1..MEMBERS_MAX).map(|_| self.add_host()));
        for &program in &programs {
            self.morning(&[program]);
            self.type_line(program, join.clone());
        }
        let is_full = |diary: &Diary| {
            require(view_size(diary, friend) == MEMBERS_MAX, "one view", || {
                "the group does not fill".to_owned()
            })
        };
        self.wait(|_, diary| is_full(diary))?;
        self.morning(&[eleventh]);
        self.await_notice(eleventh, "merge_refused", "cut off")?;
        seated.extend(&programs);
        self.diary.borrow_mut().seated = seated;

        let (holders, others) = self.by_place(&computers, friend);
        let writer = self.pick(&others);
        let text = self.write(writer, "", "");
        self.wait(|_, diary| checks::has_text(diary, friend, text, "full groups"))?;
        for holder in holders {
            self.world.quit(holder);
        }
        self.world.run_for(SETTLED_AFTER);
        self.wait(|_, diary| is_full(diary))?;

        self.diary.borrow_mut().seated.clear();
        for program in programs {
            self.world.quit(program);
        }
        self.world.run_for(SETTLED_AFTER);
        self.count("full groups");
        self.night();
        Ok(())
    }
}
