//! The story of a user with two computers who takes a stranger for a member, and then takes that answer back.
//!
//! Each text has its audience: the person of the key that it was written to. Only what was written before the wrong yes may
//! also reach the stranger.

use std::time::Duration;

use super::setup::NAMESAKE;
use super::{HouseholdRun, Verdict, checks};
use crate::sim::HostId;

const PROMISE: &str = "a wrong answer taken back";
/// Time in which the computers that are on meet and sync.
const VISIT: Duration = Duration::from_secs(20);

impl HouseholdRun<'_> {
    /// One computer gives both answers. The other may be off during either, and meets both namesakes before its sibling.
    pub(super) fn correction(&mut self, laptop: HostId) -> Verdict {
        let (user, stranger) = (self.setup.owner(laptop), self.setup.stranger());
        let [answering, sibling] = if self.rng.chance(1, 2) { [user, laptop] } else { [laptop, user] };
        self.meet(&[user, laptop, NAMESAKE])?;
        self.exchange(answering, NAMESAKE, &[user, NAMESAKE])?;
        self.meet(&[])?;
        self.night();

        let hears_yes = self.rng.chance(3, 4);
        self.visit(&[answering, stranger], hears_yes.then_some(sibling));
        self.say_yes(answering)?;

        let hears_correction = self.rng.chance(1, 4);
        self.visit(&[answering], hears_correction.then_some(sibling));
        if self.rng.chance(1, 3) {
            // This one still waits for the stranger's key at the correction.
            self.write_for(answering, &format!("!p {NAMESAKE} "), &[user, stranger]);
        }
        self.run_line(answering, format!("!verify {NAMESAKE}"));
        self.press(answering, "Someone else")?;
        self.world.run_for(VISIT);
        for reader in [stranger, NAMESAKE] {
            self.visit(&[answering, reader], None);
            self.exchange(answering, reader, &[user, reader])?;
        }

        let believed = if hears_yes && !hears_correction { stranger } else { NAMESAKE };
        let order = if self.rng.chance(1, 2) { [stranger, NAMESAKE] } else { [NAMESAKE, stranger] };
        for namesake in order {
            self.visit(&[sibling, namesake], None);
            self.write_for(sibling, &format!("!p {NAMESAKE} "), &[user, believed]);
            self.world.run_for(VISIT);
        }

        self.visit(&[answering, sibling], None);
        let mut diary = self.diary.borrow_mut();
        diary.users[user.0].is_misled = false;
        for computer in [user, laptop] {
            diary.users[computer.0].authors.clear();
        }
        drop(diary);
        for reader in order {
            self.visit(&[sibling, reader], None);
            self.exchange(sibling, reader, &[user, reader])?;
        }
        self.world.kill(stranger);
        self.meet(&self.members())?;
        self.count("corrections with a computer off");
        self.night();
        Ok(())
    }

    /// Lets only these computers meet, with or without the tracker.
    fn visit(&mut self, hosts: &[HostId], other: Option<HostId>) {
        let has_tracker = self.setup.tracker.is_some() && self.rng.chance(1, 2);
        let tracker = if has_tracker { self.setup.tracker } else { None };
        self.leave_on(&Vec::from_iter(hosts.iter().copied().chain(other).chain(tracker)));
        self.world.run_for(VISIT);
    }

    /// The stranger writes, and the user takes him for the member.
    fn say_yes(&mut self, computer: HostId) -> Verdict {
        let (user, stranger) = (self.setup.owner(computer), self.setup.stranger());
        let greeting = self.write_for(stranger, &format!("!p {user} "), &[user, stranger]);
        self.wait(|_, diary| checks::has_text(diary, computer, greeting, PROMISE))?;
        let mut diary = self.diary.borrow_mut();
        diary.users[user.0].is_misled = true;
        // Promised: "A private message reaches only the person of the key that you wrote it to, unless you have confirmed a wrong code."
        for audience in diary.audiences.values_mut().filter(|audience| **audience == [user, NAMESAKE].into())
        {
            audience.insert(stranger);
        }
        drop(diary);
        self.run_line(computer, format!("!trust {} --as {NAMESAKE}", self.address_of(stranger)));
        self.exchange(computer, stranger, &[user, stranger])?;
        self.world.run_for(VISIT);
        Ok(())
    }

    /// Returns the name under which the user writes to the member or to the stranger.
    fn address_of(&self, reader: HostId) -> String {
        match reader {
            NAMESAKE => NAMESAKE.to_string(),
            _ => self.setup.name(reader).marked(self.key_on(reader).mark()).to_string(),
        }
    }

    /// A computer of the user and one of the namesakes each send the other a text.
    fn exchange(&mut self, computer: HostId, other: HostId, audience: &[HostId]) -> Verdict {
        let question = self.write_for(computer, &format!("!p {} ", self.address_of(other)), audience);
        self.wait(|_, diary| checks::has_text(diary, other, question, PROMISE))?;
        let answer = self.write_for(other, &format!("!p {} ", self.setup.owner(computer)), audience);
        self.wait(|_, diary| checks::has_text(diary, computer, answer, PROMISE))
    }
}
