//! Stories in which a computer is lost, and its user continues with a new key.

use std::time::Duration;

use decury::identity::UserSecret;
use decury_engine::rig::NodeDisk;

use super::diary::Backup;
use super::setup::{FOUNDER, NAMESAKE};
use super::{HouseholdRun, Verdict, checks};
use crate::sim::HostId;

impl HouseholdRun<'_> {
    /// Returns the first computers of the other members who answer questions, the founder first.
    pub(super) fn friends_of(&self, user: HostId) -> Vec<HostId> {
        let mut friends = self.people();
        friends.retain(|host| *host != user && Some(*host) != self.setup.pi());
        friends
    }

    /// Ends a host's program, and gives its next run other data.
    pub(super) fn replace_disk(&mut self, host: HostId, data: Backup) {
        self.world.kill(host);
        self.diary.borrow_mut().restore(host, data);
    }

    /// A second computer is stolen, and its thief may be the first to make a new key. It keeps coming to the evenings.
    pub(super) fn theft(&mut self, laptop: HostId) -> Verdict {
        let owner = self.setup.owner(laptop);
        let others = Vec::from_iter(self.people().into_iter().filter(|host| *host != owner));
        let witness = self.pick(&others);
        self.meet(&self.members())?;
        self.night();
        self.diary.borrow_mut().steal(laptop);
        let has_accomplice = self.rng.chance(1, 3);
        if has_accomplice {
            self.invite_accomplice(laptop, witness)?;
        }
        if self.rng.chance(1, 3) {
            self.steal_the_name(laptop, witness)?;
        }
        self.morning(&[owner, witness]);
        if self.rng.chance(1, 2) {
            self.morning(&[laptop]);
        }
        self.world.run_for(self.rng.between(Duration::ZERO, Duration::from_secs(4)));
        self.type_line(owner, "!newkey".to_owned());
        self.wait(|_, diary| checks::knows_key(diary, witness, owner))?;
        let texts = [self.write(witness, "", ""), self.write(witness, &format!("!p {owner} "), "")];
        self.world.run_for(Duration::from_secs(8));
        self.night();
        self.evening()?;
        self.evening()?;

        self.morning(&[&self.members()[..], &[laptop]].concat());
        let mut answering = self.friends_of(owner);
        // The accomplice has a vote too, so one follower is no majority, and a person must answer at the Pi.
        if has_accomplice && owner == FOUNDER && answering.len() == 1 {
            answering.extend(self.setup.pi().filter(|pi| self.members().contains(pi)));
        }
        for host in answering {
            self.confirm_code(host, owner)?;
            self.diary.borrow_mut().users[host.0].is_misled = false;
        }
        for text in texts {
            self.wait(|_, diary| checks::has_amended_text(diary, owner, text, "a new key"))?;
        }
        self.meet(&[])?;
        for host in self.members() {
            checks::has_seen_who_stays(&self.diary.borrow(), host)?;
        }
        if has_accomplice {
            self.shut_out_accomplice()?;
        }
        self.count(if owner == FOUNDER { "founders' new keys" } else { "members' new keys" });
        self.night();
        Ok(())
    }

    fn invite_accomplice(&mut self, laptop: HostId, witness: HostId) -> Verdict {
        let accomplice = self.setup.accomplice();
        self.morning(&[laptop, witness, accomplice]);
        let join = self.invitation_of(laptop)?;
        self.type_line(accomplice, join);
        self.wait(|run, diary| checks::together(&run.setup, diary, &[witness, accomplice]))?;
        self.world.run_for(Duration::from_secs(3));
        self.count("accomplices");
        self.night();
        Ok(())
    }

    /// The founder removes the accomplice if the screen lists that one among those who stay. Afterwards no text may reach it.
    fn shut_out_accomplice(&mut self) -> Verdict {
        let accomplice = self.setup.accomplice();
        self.world.run_for(Duration::from_secs(5));
        let name = accomplice.to_string();
        let is_listed = self.diary.borrow().users[FOUNDER.0].lines.iter().any(|line| line.contains(&name));
        if is_listed {
            self.run_line(FOUNDER, format!("!remove {accomplice}"));
            self.meet(&[])?;
        }
        self.morning(&[accomplice]);
        self.write_for(FOUNDER, "", &self.people());
        self.world.run_for(Duration::from_secs(20));
        Ok(())
    }

    /// The thief makes a new key first, and may talk a member who is no admin into confirming it.
    fn steal_the_name(&mut self, laptop: HostId, witness: HostId) -> Verdict {
        self.morning(&[laptop, witness]);
        self.type_line(laptop, "!newkey".to_owned());
        self.wait(|_, diary| checks::knows_key(diary, witness, laptop))?;
        self.count("thieves with new keys");
        let is_harmless = ![witness, self.setup.owner(laptop)].contains(&FOUNDER);
        if is_harmless && Some(witness) != self.setup.pi() && self.rng.chance(2, 3) {
            self.diary.borrow_mut().users[witness.0].is_misled = true;
            self.confirm_code(witness, laptop)?;
            self.count("wrong codes");
        }
        self.night();
        Ok(())
    }

    /// A member loses the only computer, starts afresh under the same name, and is invited again. The finder keeps it running.
    pub(super) fn fresh_start(&mut self) -> Verdict {
        let finder = self.setup.stranger();
        self.meet(&self.members())?;
        self.night();
        let Some(lost) = self.diary.borrow().users[NAMESAKE.0].back_up() else { return Ok(()) };
        self.replace_disk(finder, lost);
        let secret = UserSecret::from_bytes(&[200; 32]);
        self.replace_disk(NAMESAKE, Backup::empty(NodeDisk::new(self.setup.name(NAMESAKE), &secret)));
        self.diary.borrow_mut().afresh = Some(NAMESAKE);

        let others = Vec::from_iter(self.members().into_iter().filter(|host| *host != NAMESAKE));
        self.meet(&others)?;
        let join = self.invitation_of(FOUNDER)?;
        self.morning(&[NAMESAKE]);
        self.run_line(NAMESAKE, join);
        for host in self.friends_of(NAMESAKE) {
            self.recognise(host, NAMESAKE, self.setup.name(NAMESAKE))?;
        }
        self.world.run_for(Duration::from_secs(10));
        // If it is on alone, the lost computer takes the user's place.
        self.world.kill(NAMESAKE);
        self.morning(&[finder]);
        self.world.run_for(Duration::from_secs(10));
        let texts = [
            self.write_for(FOUNDER, "", &self.people()),
            self.write_for(FOUNDER, &format!("!p {NAMESAKE} "), &[FOUNDER, NAMESAKE]),
        ];
        self.world.run_for(Duration::from_secs(10));
        self.morning(&[NAMESAKE]);
        for text in texts {
            self.wait(|_, diary| checks::has_text(diary, NAMESAKE, text, "a new key"))?;
        }
        self.count("fresh starts");
        self.night();
        Ok(())
    }

    /// The founder restores a backup from before a removal and an invitation, and makes a new key while the others are off.
    pub(super) fn old_backup(&mut self) -> Verdict {
        self.meet(&self.members())?;
        self.night();
        let Some(backup) = self.diary.borrow().users[FOUNDER.0].back_up() else { return Ok(()) };
        let before = self.members();
        self.remove()?;
        let removed = before.into_iter().find(|host| !self.members().contains(host));
        let newcomer =
            self.setup.hosts().find(|host| !self.has_joined(*host) && !self.setup.is_further_computer(*host));
        if let Some(newcomer) = newcomer {
            self.invite(newcomer)?;
        }
        self.meet(&self.members())?;
        self.night();

        self.replace_disk(FOUNDER, backup);
        self.world.start(FOUNDER);
        self.run_line(FOUNDER, "!newkey".to_owned());
        self.night();
        if let Some(removed) = removed.filter(|host| Some(*host) != self.setup.pi()) {
            self.morning(&[FOUNDER, removed]);
            self.world.run_for(Duration::from_secs(10));
            if self.diary.borrow().users[removed.0].notices.contains("key_retired") {
                self.confirm_code(removed, FOUNDER)?;
            }
        }
        self.morning(&self.members());
        for host in self.friends_of(FOUNDER) {
            self.confirm_code(host, FOUNDER)?;
        }
        self.world.run_for(Duration::from_secs(10));
        let friend = self.friends_of(FOUNDER)[0];
        self.write_for(friend, "", &self.people());
        self.world.run_for(Duration::from_secs(10));
        if let Some(newcomer) = newcomer {
            self.await_notice(newcomer, "left_behind", "cut off")?;
            self.press(FOUNDER, "Admit")?;
        }
        self.meet(&[])?;
        self.count("old backups");
        self.night();
        Ok(())
    }
}
