//! Two members are in a club with three people called Tom, a Pi and perhaps a visitor. Keys change, and people err.

use std::time::Duration;

use decury::base::id::UserName;
use decury::identity::UserSecret;
use decury_engine::rig::NodeDisk;
use decury_model::Notice;

use super::diary::Backup;
use super::setup::{FOUNDER, SURNAMES};
use super::{HouseholdRun, Verdict, checks, require};
use crate::sim::HostId;

struct Club {
    founder: HostId,
    /// Those who answer questions.
    people: Vec<HostId>,
    /// The Pi and the visitor.
    others: Vec<HostId>,
}

impl Club {
    fn members(&self) -> Vec<HostId> {
        [&self.people[..], &self.others].concat()
    }
}

fn without(hosts: &[HostId], host: HostId) -> Vec<HostId> {
    hosts.iter().copied().filter(|other| *other != host).collect()
}

impl HouseholdRun<'_> {
    pub(super) fn club(&mut self) -> Verdict {
        let Some(&friend) = self.friends_of(FOUNDER).first() else { return Ok(()) };
        let mut club = self.found_club(friend)?;
        let is_about_tom =
            |question: &Notice| question.user().is_some_and(|user| user.unmarked().as_str() == "tom");
        let is_asked = |host: &HostId| self.diary.borrow().users[host.0].questions.iter().any(is_about_tom);
        let asked = club.members().into_iter().find(is_asked);
        for _ in 0..self.rng.below(3) {
            self.change_a_key(&mut club)?;
        }
        if self.rng.chance(1, 2) {
            let mistaken = self.pick(&[friend, FOUNDER]);
            self.answer_wrongly(&club, mistaken)?;
        }
        require(asked.is_none(), "questions", || {
            format!("{asked:?} is asked about namesakes who share a group")
        })?;
        for host in [FOUNDER, friend] {
            self.morning(&[host]);
            self.run_line(host, format!("!w {}", self.setup.group));
        }
        self.night();
        Ok(())
    }

    fn found_club(&mut self, friend: HostId) -> Result<Club, super::Broken> {
        let toms = self.setup.toms();
        let people = [&toms[..], &[FOUNDER, friend]].concat();
        let founder = self.pick(&[toms[0], toms[0], FOUNDER]);
        let admin = self.pick(&[toms[1], friend]);
        let mut club = Club { founder, people, others: vec![self.setup.club_pi()] };
        self.morning(&club.members());
        for tom in toms {
            self.introduce(tom);
        }
        self.run_line(founder, "!j club --secret".to_owned());
        let host = self.rng.chance(1, 3).then(|| self.pick(&toms));
        let mut newcomers = without(&club.members(), founder);
        newcomers.sort_by_cached_key(|_| self.rng.bits());
        self.invite_to_club(founder, &newcomers);
        if let Some(host) = host {
            self.admit_visitor(host, "club")?;
            club.others.push(self.setup.visitor());
        }
        self.talk(&club.members(), "namesakes")?;
        self.run_line(founder, format!("!admin {} #club", self.handle(founder, admin)));
        Ok(club)
    }

    fn introduce(&mut self, tom: HostId) {
        let surname = SURNAMES[tom.0 - self.setup.toms()[0].0];
        self.type_line(tom, format!("!nick Tom {surname}"));
    }

    fn invite_to_club(&mut self, inviter: HostId, newcomers: &[HostId]) {
        self.run_line(inviter, "!invite #club".to_owned());
        let join = format!("!j {}", self.diary.borrow().users[inviter.0].asked_invitation);
        for &host in newcomers {
            self.morning(&[host]);
            self.run_line(host, join.clone());
        }
    }

    /// Returns the name under which a reader has first seen a writer's lines.
    fn handle(&self, reader: HostId, writer: HostId) -> UserName {
        self.diary.borrow().users[reader.0].handles.get(&writer).copied().unwrap_or(self.setup.name(writer))
    }

    /// Each of these writes in the club, and all of them must get it.
    fn talk(&mut self, hosts: &[HostId], promise: &'static str) -> Verdict {
        self.wait(|run, diary| run.check_visit(diary))?;
        let texts = Vec::from_iter(hosts.iter().map(|&writer| self.write(writer, "!p #club ", "")));
        self.wait(|_, diary| {
            let has_all =
                |&reader| texts.iter().try_for_each(|&text| checks::has_text(diary, reader, text, promise));
            hosts.iter().try_for_each(has_all)
        })
    }

    /// A Tom starts afresh or replaces his key, and all do what their screens say.
    fn change_a_key(&mut self, club: &mut Club) -> Verdict {
        let tom = self.pick(&self.setup.toms());
        let mut friends = without(&club.people, tom);
        friends.sort_by_cached_key(|_| self.rng.bits());
        let is_afresh = self.rng.chance(1, 2);
        if is_afresh {
            self.start_afresh(tom, friends[0]);
            for &friend in &friends {
                self.recognise(friend, tom, self.handle(friend, tom))?;
            }
            if tom == club.founder {
                self.press(tom, "That was me")?;
            }
            self.count("namesakes who start afresh");
        } else {
            self.run_line(tom, "!newkey".to_owned());
            friends.iter().try_for_each(|&friend| self.confirm_code(friend, tom))?;
            self.count("namesakes' new keys");
        }
        for reader in self.setup.toms() {
            let command = format!("!p {} ", self.handle(FOUNDER, reader));
            let text = self.write_for(FOUNDER, &command, &[FOUNDER, reader]);
            self.wait(|_, diary| checks::has_text(diary, reader, text, "namesakes"))?;
        }
        self.world.run_for(Duration::from_secs(10));
        // A computer that has started afresh has no visitors.
        if is_afresh && !self.has_visitor() {
            club.others.truncate(1);
        }
        self.talk(&club.members(), "a new key")
    }

    fn start_afresh(&mut self, tom: HostId, inviter: HostId) {
        let secret = UserSecret::from_bytes(&std::array::from_fn(|_| self.rng.bits() as u8));
        self.replace_disk(tom, Backup::empty(NodeDisk::new(self.setup.name(tom), &secret)));
        self.world.run_for(Duration::from_secs(60));
        self.morning(&[tom]);
        self.introduce(tom);
        self.invite_to_club(inviter, &[tom]);
    }

    /// A member, an admin or the founder takes one Tom for another. All others keep their places and their messages.
    fn answer_wrongly(&mut self, club: &Club, mistaken: HostId) -> Verdict {
        const PROMISE: &str = "a wrong answer";
        let [victim, _, other] = self.setup.toms();
        self.diary.borrow_mut().users[mistaken.0].is_misled = true;
        // Promised: "unless you have confirmed a wrong code". Only the letters between these two go to the other Tom.
        for audience in self.diary.borrow_mut().audiences.values_mut() {
            if *audience == [mistaken, victim].into() {
                audience.insert(other);
            }
        }
        let [stranger, person] = [other, victim].map(|tom| self.handle(mistaken, tom));
        self.run_line(mistaken, format!("!trust {stranger} --as {person}"));
        self.await_notice(mistaken, "verified", PROMISE)?;
        let others = without(&club.members(), mistaken);
        self.talk(&others, PROMISE)?;

        // The victim also gets back in when the mistaken member is there first.
        self.world.kill(victim);
        self.world.run_for(Duration::from_secs(60));
        self.morning(&[victim]);
        self.world.run_for(Duration::from_secs(10));
        self.talk(&others, PROMISE)?;
        self.count("wrong answers");
        self.take_back(club, mistaken)
    }

    /// The mistaken member compares codes with the victim, and answers "Someone else". Each Tom then gets his own letters.
    fn take_back(&mut self, club: &Club, mistaken: HostId) -> Verdict {
        const PROMISE: &str = "a wrong answer taken back";
        let [victim, _, other] = self.setup.toms();
        self.run_line(mistaken, format!("!verify {}", self.handle(mistaken, victim)));
        self.press(mistaken, "Someone else")?;
        self.world.run_for(Duration::from_secs(10));
        for reader in [victim, other] {
            let command = format!("!p {} ", self.handle(mistaken, reader));
            let text = self.write_for(mistaken, &command, &[mistaken, reader]);
            self.wait(|_, diary| checks::has_text(diary, reader, text, PROMISE))?;
        }
        self.talk(&club.members(), PROMISE)
    }
}
