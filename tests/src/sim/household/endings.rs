//! Stories in which a membership, a founder or a key ends, and of groups that share a name.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::limits::MEMBERS_MAX;
use decury::base::rng::Rng;

use super::setup::{FOUNDER, NAMESAKE};
use super::year::Story;
use super::{DAY, HouseholdRun, Verdict, checks};
use crate::sim::HostId;

impl HouseholdRun<'_> {
    /// Returns the members whose programs sync, in the order in which they have joined.
    pub(super) fn syncing_people(&self) -> Vec<HostId> {
        let mut people = self.people();
        people.retain(|host| Some(*host) != self.setup.library);
        people
    }

    /// Counts all computers of a user out of the group.
    pub(super) fn count_out(&mut self, user: HostId) {
        for host in self.setup.hosts().filter(|host| self.setup.owner(*host) == user) {
            self.diary.borrow_mut().users[host.0].is_removed = true;
        }
    }

    /// Waits until a host has reported a notice of this kind in its present run.
    pub(super) fn await_notice(
        &mut self,
        host: HostId,
        kind: &'static str,
        promise: &'static str,
    ) -> Verdict {
        self.wait(|_, diary| checks::has_notice(diary, host, kind, promise))
    }

    /// Types a line, and lets it take effect.
    pub(super) fn run_line(&mut self, host: HostId, line: String) {
        self.type_line(host, line);
        self.world.run_for(Duration::from_secs(4));
    }

    /// Writes a text that only these users may ever get.
    pub(super) fn write_for(&mut self, host: HostId, command: &str, audience: &[HostId]) -> u64 {
        let text = self.write(host, command, "");
        self.diary.borrow_mut().audiences.insert(text, BTreeSet::from_iter(audience.iter().copied()));
        text
    }

    /// Writes a text in the group that one user may never get. Those who join later get it as history.
    pub(super) fn write_behind(&mut self, host: HostId, user: HostId) {
        let everyone = (0..self.setup.visitor().0 + MEMBERS_MAX).map(HostId);
        self.write_for(host, "", &Vec::from_iter(everyone.filter(|other| *other != user)));
    }

    /// A user gets into two groups of one name: on two computers, or by an invitation.
    pub(super) fn namesakes(&mut self) -> Verdict {
        let Some([user, friend, _]) = self.cast() else { return Ok(()) };
        let (name, computers) = (format!("p{}", self.serial), self.computers(user));
        self.morning(&[user]);
        self.run_line(user, format!("!j {name} --secret"));
        let first = self.write_for(user, "", &[user]);
        self.world.run_for(Duration::from_secs(1));
        self.night();

        let other = if let [_, .., laptop] = computers[..] {
            self.morning(&[laptop, friend]);
            self.run_line(friend, format!("!j {name}"));
            self.run_line(laptop, format!("!j {name}"));
            self.night();
            let is_told = checks::is_in_secret_group(&self.diary.borrow(), laptop, &name);
            self.morning(&[user, laptop, friend]);
            self.wait(|_, diary| checks::has_text(diary, laptop, first, "namesakes"))?;
            let other = self.write(friend, &format!("!p #{name} "), "");
            // A computer that is always on, or a datagram that has waited for the laptop to wake, has told it what the name means.
            if self.setup.always_on != Some(user) && !is_told {
                self.wait(|_, diary| checks::has_text(diary, user, other, "namesakes"))?;
            }
            self.count("namesakes on two computers");
            other
        } else {
            self.morning(&[user, friend]);
            self.run_line(friend, format!("!j {name} --secret"));
            self.run_line(friend, "!invite".to_owned());
            let invitation = self.diary.borrow().users[friend.0].asked_invitation.clone();
            self.run_line(user, format!("!j {invitation}"));
            let other = self.write_for(user, "", &[user, friend]);
            self.wait(|_, diary| checks::has_text(diary, friend, other, "namesakes"))?;
            self.count("namesakes by invitation");
            other
        };
        self.write_for(user, &format!("!p #{name} "), &[user]);
        self.world.run_for(Duration::from_secs(3));
        checks::are_apart(&self.diary.borrow(), user, [first, other])?;
        for host in [&computers[..], &[friend]].concat() {
            for line in [format!("!w {}", self.setup.group), format!("!e {name}"), format!("!e {name}-2")] {
                self.type_line(host, line);
            }
        }
        self.world.run_for(Duration::from_secs(25));
        self.night();
        Ok(())
    }

    /// A user says goodbye and leaves while the reader is off. They meet later, unless a mailbox makes that unnecessary.
    fn leave(&mut self, leaver: HostId, reader: HostId) -> Verdict {
        self.meet(&[leaver, reader])?;
        self.night();
        self.meet(&[leaver])?;
        let goodbye = self.write(leaver, "", "");
        self.count_out(leaver);
        self.type_line(leaver, format!("!e {}", self.setup.group));
        self.world.run_for(Duration::from_secs(30));
        self.night();
        self.morning(&[reader]);
        if self.setup.tracker.is_none() {
            self.morning(&[leaver]);
        }
        self.wait(|_, diary| checks::has_text(diary, reader, goodbye, "last words"))?;
        self.wait(|run, diary| checks::knows_departure(&run.setup, diary, reader, leaver))?;
        self.night();
        Ok(())
    }

    pub(super) fn departure(&mut self) -> Verdict {
        let people = self.syncing_people();
        let leaver = self.pick(&people[1..]);
        if Some(leaver) == self.setup.always_on {
            return Ok(());
        }
        let computers = self.computers(leaver);
        if computers.len() > 1 {
            self.meet(&computers)?;
        }
        self.count("departures");
        self.leave(leaver, FOUNDER)?;
        computers[1..].iter().try_for_each(|&other| self.return_unaware(other))
    }

    /// A computer starts that has not heard of its user's departure. It must get nothing new, and leave too.
    fn return_unaware(&mut self, computer: HostId) -> Verdict {
        self.meet(&self.members())?;
        self.write_behind(FOUNDER, self.setup.owner(computer));
        self.morning(&[computer]);
        self.wait(|run, diary| checks::has_left(&run.setup, diary, computer))?;
        self.count("computers of a user who has left");
        self.night();
        Ok(())
    }

    /// Draws one of the stories after which the founder no longer invites or removes anyone, or none.
    pub(super) fn draw_ending(&self, rng: &mut Rng) -> Option<Story> {
        let members = self.members();
        let laptop = self.setup.twin().filter(|twin| members.contains(twin));
        // After a new key, a tablet would have to be added again.
        let has_tablet = self.setup.tablet().is_some_and(|tablet| self.has_joined(tablet));
        let stolen = if has_tablet { None } else { laptop };
        let has_one_computer = |user| self.computers(user).len() == 1;
        match (rng.below(11), stolen) {
            _ if self.syncing_people().len() < 2 => None,
            (8, _) if laptop.is_some() => Some(Story::FullGroup),
            (9, _) if laptop.is_some() => laptop.map(Story::Move),
            (10, _) => Some(Story::PlanWithVisitor),
            (3, _) => Some(Story::HandOver),
            (4, _) => Some(Story::Continuation),
            // A member whose program knows nothing of retired keys passes messages on to them.
            _ if self.has_library_member() => {
                [Some(Story::HandOver), Some(Story::Continuation), None][rng.below(3) as usize]
            }
            (0..3, Some(laptop)) => Some(Story::Theft(laptop)),
            (6 | 7, Some(laptop)) if members.contains(&NAMESAKE) => Some(Story::Correction(laptop)),
            (0 | 5, _) if has_one_computer(NAMESAKE) => Some(Story::FreshStart),
            (1 | 6, _) if has_one_computer(FOUNDER) && self.people().len() > 3 => Some(Story::OldBackup),
            (2 | 7 | 8, _) => Some(Story::Club),
            (0 | 1 | 5, _) => Some(Story::Visit),
            _ => None,
        }
    }

    /// Whether a program of the library may have let in a computer that has not heard of its user's departure.
    fn may_have_returned(&self) -> bool {
        self.setup.library.is_some()
            && self.setup.twin_of.is_some_and(|user| self.diary.borrow().users[user.0].is_removed)
    }

    /// The founder leaves without naming anyone, and the person who has joined first can remove others.
    pub(super) fn hand_over(&mut self) -> Verdict {
        // That user could be the heir.
        if self.may_have_returned() {
            return Ok(());
        }
        let mut people = self.syncing_people();
        people.retain(|host| *host != FOUNDER && Some(*host) != self.setup.pi());
        let Some(&first) = people.first() else { return Ok(()) };
        self.meet(&self.members())?;
        self.night();
        self.leave(FOUNDER, first)?;
        // A desktop that is always on counts as a person's once someone has written on one of that user's screens.
        let heir = self.diary.borrow().users[FOUNDER.0].admin;
        let is_due = |heir: &HostId| {
            *heir == first || (self.setup.always_on == Some(first) && people.get(1) == Some(heir))
        };
        let Some(heir) = heir.filter(is_due) else {
            return match (heir, &people[..]) {
                (None, &[only]) if self.setup.always_on == Some(only) => Ok(()),
                _ => Err(("succession", format!("the office has passed to {heir:?}, and not to {first}"))),
            };
        };
        if self.setup.pi() == Some(HostId(1)) {
            self.count("a Pi that joined first");
        }
        self.meet(&self.members())?;
        let others = Vec::from_iter(self.people().into_iter().filter(|host| *host != heir));
        if others.len() > 1 {
            let user = self.pick(&others);
            self.remove_user(heir, user, "succession")?;
        }
        self.count("successors");
        self.night();
        Ok(())
    }

    /// The founder vanishes. One member continues the group, the others follow one by one, and an unattended node by itself.
    pub(super) fn continuation(&mut self) -> Verdict {
        // That user would count for the majority.
        if self.may_have_returned() && self.setup.always_on.is_some() {
            return Ok(());
        }
        self.meet(&self.members())?;
        let is_same_evening = self.rng.chance(1, 2);
        if !is_same_evening {
            self.night();
        }
        for host in self.computers(FOUNDER) {
            self.world.kill(host);
            self.diary.borrow_mut().users[host.0].joined = None;
        }
        let mut people = self.syncing_people();
        let unattended = people.iter().position(|host| Some(*host) == self.setup.pi() && people.len() > 1);
        let unattended = unattended.map(|place| people.remove(place));
        let founder = people[0];
        self.meet(&[founder])?;
        if let Some(library) = self.setup.library {
            self.count_out(library);
        }
        // A laptop that has just been opened, or that rests, still believes that the founder is there.
        self.world.run_for(Duration::from_secs(10));
        self.wait(|_, diary| checks::is_without(diary, founder, FOUNDER))?;
        self.run_line(founder, "!secret".to_owned());
        for (followers, &member) in (1..).zip(&people[1..]) {
            if let Some(host) = unattended.filter(|_| 2 * followers <= people.len()) {
                checks::has_not_followed(&self.diary.borrow(), host)?;
            }
            self.night();
            self.morning(&[founder, member]);
            self.press(member, "Follow")?;
            self.wait(|run, diary| checks::together(&run.setup, diary, &[founder, member]))?;
            self.world.run_for(Duration::from_secs(2));
        }
        if let Some(host) = unattended {
            if people.len() == 1 {
                self.follow_one_person(host, founder, is_same_evening)?;
            }
            self.await_notice(host, "followed", "following")?;
            self.count("unattended followers");
        }
        self.count("continuations");
        self.night();
        Ok(())
    }

    /// An unattended node follows a single person only once the founder has been away for a week.
    fn follow_one_person(&mut self, unattended: HostId, person: HostId, is_same_evening: bool) -> Verdict {
        if is_same_evening {
            self.world.run_for(Duration::from_secs(10));
            checks::has_not_followed(&self.diary.borrow(), unattended)?;
        }
        self.night();
        self.world.run_for(7 * DAY);
        self.morning(&[person]);
        Ok(())
    }
}
