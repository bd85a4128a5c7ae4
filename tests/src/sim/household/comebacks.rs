//! The story of a member who leaves the group and joins it again. None of her computers gets what was written meanwhile.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::MessageId;

use super::setup::FOUNDER;
use super::{HouseholdRun, Verdict, checks};
use crate::sim::HostId;

/// Time in which a computer enters the group, catches up and syncs.
const VISIT: Duration = Duration::from_secs(20);

impl HouseholdRun<'_> {
    pub(super) fn comeback(&mut self) -> Verdict {
        // Promised: "An absence from a secret group goes by the clocks too."
        if self.setup.has_wrong_clock() {
            return Ok(());
        }
        let mut others = self.syncing_people();
        let mut candidates = others.clone();
        candidates.retain(|host| ![Some(FOUNDER), self.setup.always_on].contains(&Some(*host)));
        candidates.sort_by_key(|host| Some(*host) != self.setup.twin_of);
        if others.len() < 3 || candidates.is_empty() {
            return Ok(());
        }
        let eve = candidates[0];
        others.retain(|host| *host != eve);
        let (ann, cid) = (others[0], self.pick(&others[1..]));
        let computers = self.computers(eve);
        self.meet(&self.members())?;
        self.night();

        let leaver = self.pick(&computers);
        let mut aware = computers.clone();
        aware.retain(|host| *host == leaver || self.rng.chance(1, 2));
        self.leave_together(leaver, &aware, &[ann, cid])?;
        self.talk_about(eve, ann, cid)?;
        let returner = self.pick(&aware);
        self.come_back(returner, cid)?;

        // Each of her other computers first meets the writer, with or without the one that has come back.
        for &computer in computers.iter().filter(|host| **host != returner) {
            self.diary.borrow_mut().users[computer.0].is_removed = false;
            let company = if self.rng.chance(1, 2) { returner } else { cid };
            self.morning(&[ann, company]);
            self.world.run_for(self.rng.between(Duration::ZERO, VISIT));
            self.morning(&[computer]);
            self.world.run_for(VISIT);
            self.night();
        }
        // Those that she has yet to get belong to her too.
        for host in self.setup.hosts().filter(|host| self.setup.owner(*host) == eve) {
            self.diary.borrow_mut().users[host.0].is_removed = false;
        }
        self.meet(&self.members())?;
        self.count(if aware == computers { "comebacks" } else { "comebacks with a computer asleep" });
        self.night();
        Ok(())
    }

    /// A user leaves on one computer, while some of her computers and these members are there.
    fn leave_together(&mut self, leaver: HostId, computers: &[HostId], members: &[HostId]) -> Verdict {
        let user = self.setup.owner(leaver);
        self.meet(&[computers, members].concat())?;
        self.count_out(user);
        self.type_line(leaver, format!("!e {}", self.setup.group));
        for &computer in computers {
            self.wait(|run, diary| checks::has_left(&run.setup, diary, computer))?;
        }
        for &member in members {
            self.wait(|run, diary| checks::knows_departure(&run.setup, diary, member, user))?;
        }
        self.world.run_for(VISIT);
        self.night();
        Ok(())
    }

    /// A member writes what the user must never read. Her next inviter may miss it.
    fn talk_about(&mut self, user: HostId, writer: HostId, inviter: HostId) -> Verdict {
        let company = if self.rng.chance(1, 2) { inviter } else { writer };
        self.meet(&[writer, company])?;
        self.write_behind(writer, user);
        self.world.run_for(VISIT);
        self.night();
        Ok(())
    }

    fn come_back(&mut self, computer: HostId, inviter: HostId) -> Verdict {
        self.meet(&[inviter])?;
        let user = self.setup.owner(computer);
        let earlier = self.all_messages();
        self.diary.borrow_mut().users[user.0].before_return.extend(earlier);
        self.diary.borrow_mut().users[computer.0].is_removed = false;
        let join = self.invitation_of(inviter)?;
        self.morning(&[computer]);
        self.type_line(computer, join);
        self.wait(|run, diary| checks::together(&run.setup, diary, &[inviter, computer]))?;
        let greeting = self.write(inviter, "", "");
        self.wait(|_, diary| checks::has_text(diary, computer, greeting, "greetings"))?;
        self.world.run_for(self.rng.between(Duration::ZERO, VISIT));
        self.night();
        Ok(())
    }

    /// Returns the group's messages that any computer has.
    fn all_messages(&self) -> BTreeSet<MessageId> {
        let diary = self.diary.borrow();
        self.setup.hosts().flat_map(|host| checks::times_at(&self.setup, &diary, host).into_keys()).collect()
    }
}
