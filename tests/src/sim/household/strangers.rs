//! Stories in which two people have one name, or one person is in two places.

use std::time::Duration;

use decury::fault::Fault;

use super::setup::{FOUNDER, NAMESAKE};
use super::{HouseholdRun, Verdict, checks};
use crate::sim::HostId;
use crate::sim::network::{Effect, Hosts, NetworkRule};

impl HouseholdRun<'_> {
    /// A stranger with the name of a member writes to the founder, who then invites both to a group.
    pub(super) fn stranger(&mut self) -> Verdict {
        let stranger = self.setup.stranger();
        if !self.members().contains(&NAMESAKE) || self.diary.borrow().users[stranger.0].disk.is_some() {
            return Ok(());
        }
        self.meet(&[FOUNDER, NAMESAKE])?;
        self.night();
        self.meet(&[FOUNDER])?;
        self.morning(&[stranger]);
        self.world.run_for(Duration::from_secs(10));
        let greeting = self.write_for(stranger, &format!("!p {FOUNDER} "), &[stranger, FOUNDER]);
        self.wait(|_, diary| checks::has_text(diary, FOUNDER, greeting, "namesakes"))?;
        // Without an answer, the stranger is treated as someone else too.
        if self.rng.chance(3, 4) {
            self.answer_about_stranger(FOUNDER, stranger)?;
        }
        let for_member = self.write_for(FOUNDER, &format!("!p {NAMESAKE} "), &[FOUNDER, NAMESAKE]);
        let handle = self.setup.name(stranger).marked(self.key_on(stranger).mark());
        let for_stranger = self.write_for(FOUNDER, &format!("!p {handle} "), &[FOUNDER, stranger]);
        self.wait(|_, diary| checks::has_text(diary, stranger, for_stranger, "namesakes"))?;
        self.morning(&[NAMESAKE]);
        self.wait(|_, diary| checks::has_text(diary, NAMESAKE, for_member, "namesakes"))?;
        self.share_a_group(stranger)?;
        self.count("strangers with a known name");
        self.night();
        Ok(())
    }

    /// The stranger joins while the member is away. Then the member is either in, or told why not.
    fn share_a_group(&mut self, stranger: HostId) -> Verdict {
        let name = format!("n{}", self.serial);
        let invites_library = self.has_library_member() && self.rng.chance(1, 2);
        let library = if invites_library { self.setup.library } else { None };
        self.run_line(FOUNDER, format!("!j {name} --secret"));
        self.run_line(FOUNDER, "!invite".to_owned());
        let join = format!("!j {}", self.diary.borrow().users[FOUNDER.0].asked_invitation);
        for host in library.into_iter().chain([NAMESAKE]) {
            self.morning(&[host]);
            self.run_line(host, join.clone());
        }
        self.world.kill(NAMESAKE);
        self.world.run_for(Duration::from_secs(10));
        self.run_line(stranger, join);
        self.morning(&[NAMESAKE]);
        if library.is_some() {
            self.await_notice(NAMESAKE, "merge_refused", "cut off")?;
            self.await_notice(FOUNDER, "merge_refused", "cut off")?;
        } else {
            for (writer, reader) in [(stranger, NAMESAKE), (NAMESAKE, stranger)] {
                let text = self.write(writer, &format!("!p #{name} "), "");
                self.wait(|_, diary| checks::has_text(diary, reader, text, "namesakes"))?;
            }
        }
        for host in [NAMESAKE, stranger].into_iter().chain(library).chain([FOUNDER]) {
            self.type_line(host, format!("!w {}", self.setup.group));
            self.run_line(host, format!("!e {name}"));
        }
        self.world.run_for(Duration::from_secs(25));
        Ok(())
    }

    /// A user's first computer stays on at home, while the second one is behind a hotel's router.
    pub(super) fn trip(&mut self) -> Verdict {
        let Some(laptop) = self.setup.twin() else { return Ok(()) };
        let desktop = self.setup.owner(laptop);
        let others = Vec::from_iter(self.people().into_iter().filter(|host| *host != desktop));
        let friend = self.pick(&others);
        self.meet(&[desktop, laptop, friend])?;
        self.night();
        self.world.kill(laptop);
        self.meet(&[desktop, friend])?;

        // Some routers let no datagram through, so that only the tracker can relay.
        // A program of the library uses no tracker.
        let is_strict =
            self.setup.tracker.is_some() && !self.setup.is_program(friend) && self.rng.chance(1, 2);
        let blocked = if is_strict { Hosts::of(&self.present()) } else { Hosts::one(desktop) };
        let router = Effect::Router { inside: laptop, forgets_after: Duration::from_secs(30) };
        let cut = |from, to| NetworkRule { from, to, effect: Effect::Fault(Fault::Cut) };
        let rules =
            [cut(laptop.into(), blocked), cut(blocked, laptop.into()), NetworkRule::everywhere(router)];
        let rules = Vec::from_iter(rules.into_iter().map(|rule| self.world.add_rule(rule)));
        self.morning(&[laptop]);
        if self
            .present()
            .iter()
            .any(|host| self.setup.owner(*host) != desktop && Some(*host) != self.setup.library)
        {
            for (writer, reader) in [(friend, laptop), (laptop, friend)] {
                let text = self.write(writer, "", "");
                self.wait(|_, diary| checks::has_text(diary, reader, text, "trips"))?;
            }
        } else {
            self.wait(|_, diary| checks::is_in_or_told(diary, laptop))?;
        }
        for rule in rules {
            self.world.remove_rule(rule);
        }
        self.count("trips");
        self.night();
        Ok(())
    }
}
