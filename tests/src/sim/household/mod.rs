//! Runs a year of a secret group whose members use `decury` as it comes, and are rarely together.
//!
//! On each *evening*, some users start their programs or open their laptops, write and end, often before sync has finished.
//! A `year` is a `setup` and a list of stories: everyday `stories`, `files`, `albums`, `mishaps`, `regrets`, `strangers`, `lost_keys`, `corrections`, a `club`, `visits`,
//! `turns`, `comebacks`, `plans`, `moves` and other `endings`. `host` runs a session, `program` a member of the library,
//! `answers` lets its user follow the screen, `diary` notes what each user has typed and got, `meetings` who
//! has met whom, and `checks` has what must hold once members have met.

mod albums;
mod answers;
mod authors;
mod checks;
mod club;
mod comebacks;
mod corrections;
mod deletions;
mod diary;
mod endings;
mod files;
mod folders;
mod host;
mod lost_keys;
mod meetings;
mod mishaps;
mod moves;
mod notifications;
mod pins;
mod plans;
mod program;
mod regrets;
mod setup;
mod stories;
mod strangers;
mod texts;
mod turns;
mod visits;
mod year;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use decury::base::limits::SUSPECT_AFTER;
use decury::base::rng::Rng;
use decury::fault::{Fault, Ratio};
use decury_model::Chat;

use super::checks::Violation;
use super::host::Habits;
use super::network::{Hosts, NetworkRule};
use super::people::Reached;
use super::program::UserCommand;
use super::run::{RESTING_BYTES, RESTING_FOR, RunOutcome, conduct_with};
use super::{HostId, World, tracker};
use diary::Diary;
use folders::Folders;
use setup::{FOUNDER, Setup};
use texts::{marker, serial};
use year::Story;
pub use year::Year;

/// Time within which users meet, or have synced. It covers the longest back-off.
const HAPPENS_WITHIN: Duration = Duration::from_secs(150);
const DAY: Duration = Duration::from_secs(24 * 3_600);
/// A closed laptop stays so until its user opens it.
const CLOSED_FOR: Duration = Duration::from_secs(10_000 * 24 * 3_600);

/// A broken promise, and how it is broken.
type Broken = (&'static str, String);
type Verdict = Result<(), Broken>;

fn require(holds: bool, promise: &'static str, what: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err((promise, what())) }
}

/// The number of runs in which each of the [`STORIES`] is sure to occur.
const ALL_STORIES_WITHIN: u64 = 500;
/// The stories, by the names under which they are counted. Each returns early if the household lacks its cast.
const STORIES: [&str; 51] = [
    "a Pi that joined first",
    "accomplices",
    "albums",
    "albums on another computer",
    "comebacks",
    "comebacks with a computer asleep",
    "computers of a user who has left",
    "continuations",
    "corrections with a computer off",
    "crashes alone",
    "crashes while sending",
    "deleted lines that no one has",
    "deletions after a wrong clock",
    "departures",
    "downloads",
    "edits of deleted lines",
    "errands",
    "founders' new keys",
    "fresh starts",
    "full disks",
    "full groups",
    "hosts who leave",
    "interrupted downloads",
    "invitations from a second computer",
    "mail",
    "members' new keys",
    "moves",
    "namesakes by invitation",
    "namesakes on two computers",
    "namesakes who start afresh",
    "namesakes' new keys",
    "old backups",
    "older stores beside newer files",
    "photos sent twice",
    "photos through a third member",
    "plans for newcomers",
    "plans for visitors",
    "plans that are deleted",
    "recalled letters",
    "removals",
    "restored backups",
    "second computers",
    "spoiled copies",
    "strangers with a known name",
    "successors",
    "trips",
    "turns",
    "turns beside a program",
    "turns of three computers",
    "wrong answers",
    "wrong codes",
];

/// Returns the stories that so many runs should have told, and have not. Their checks have then judged nothing.
pub fn untold(runs: u64, reached: &Reached) -> Vec<&'static str> {
    let is_missing = |story: &&str| runs >= ALL_STORIES_WITHIN && !reached.contains_key(story);
    STORIES.into_iter().filter(is_missing).collect()
}

/// Runs the year of a seed. Also returns that year, as far as it has come.
pub fn run(seed: u64, is_printed: bool) -> (RunOutcome, Reached, Year) {
    let mut rng = Rng::from_seed(!seed);
    let mut year = Year { seed, setup: Setup::draw(&mut rng), stories: Vec::new() };
    let (outcome, reached) =
        conduct(seed, year.setup.clone(), is_printed, |run| run.tell_any(&mut rng, &mut year.stories));
    (outcome, reached, year)
}

/// Runs a year again.
pub fn replay(year: &Year, is_printed: bool) -> (RunOutcome, Reached) {
    let tell_all = |run: &mut HouseholdRun<'_>| year.stories.iter().try_for_each(|story| run.tell(*story));
    conduct(year.seed, year.setup.clone(), is_printed, tell_all)
}

/// Founds a household's group, lets `stories` happen, and ends with a reunion.
fn conduct(
    seed: u64,
    setup: Setup,
    is_printed: bool,
    stories: impl FnOnce(&mut HouseholdRun<'_>) -> Verdict,
) -> (RunOutcome, Reached) {
    let (mut world, diary) = (World::new(seed), Rc::<RefCell<Diary>>::default());
    if is_printed {
        world.trace(0, true);
    }
    let (outcome, _) = conduct_with(world, |world| {
        let mut run = HouseholdRun::new(Rc::new(setup), world, Rc::clone(&diary));
        run.found();
        if let Err((promise, what)) = stories(&mut run).and_then(|()| run.reunion()) {
            let what = format!("{what}; {:?}\n{}", run.setup, run.world.statuses());
            world.history.violate(Violation { at: world.now(), promise, what });
        }
    });
    let diary = diary.take();
    let delivered = diary.users.iter().map(|user| user.texts.len() as u64).sum();
    (RunOutcome { delivered, ..outcome }, diary.reached)
}

struct HouseholdRun<'a> {
    world: &'a mut World,
    /// Decides the details of the present story.
    rng: Rng,
    setup: Rc<Setup>,
    diary: Rc<RefCell<Diary>>,
    folders: Rc<Folders>,
    /// The number of texts and files so far.
    serial: u64,
    /// The number of files that pages have uploaded.
    uploads: usize,
}

impl HouseholdRun<'_> {
    fn new(setup: Rc<Setup>, world: &mut World, diary: Rc<RefCell<Diary>>) -> HouseholdRun<'_> {
        world.is_sealed = true;
        let folders = Rc::new(Folders::new(&setup));
        world.add_rule(NetworkRule::everywhere(Fault::Loss(Ratio(setup.loss, 100))));
        let mut run =
            HouseholdRun { world, rng: Rng::from_seed(0), setup, diary, folders, serial: 0, uploads: 0 };
        while run.add_host() < run.setup.visitor() {}
        run
    }

    /// Adds the next computer, which is switched off.
    fn add_host(&mut self) -> HostId {
        let host = HostId(self.diary.borrow().users.len());
        self.diary.borrow_mut().users.push(Default::default());
        if self.setup.tracker == Some(host) {
            return self.world.add_host(Habits::default(), tracker::starter());
        }
        let (setup, diary, folders) = (self.setup.clone(), self.diary.clone(), self.folders.clone());
        let starter = move |boot| host::start(boot, setup.clone(), diary.clone(), &folders);
        self.world.add_host(Habits::default(), Rc::new(starter))
    }

    fn found(&mut self) {
        self.morning(&[FOUNDER]);
        self.type_line(FOUNDER, format!("!j {} {} --secret", self.setup.group, self.setup.order));
        self.diary.borrow_mut().users[FOUNDER.0].joined = Some(0);
    }

    /// Draws one story after another, and adds each to `told` before it begins.
    fn tell_any(&mut self, rng: &mut Rng, told: &mut Vec<(Story, u64)>) -> Verdict {
        let mut tell = |run: &mut Self, story: Story, rng: &mut Rng| {
            let seeded = (story, rng.bits());
            told.push(seeded);
            run.tell(seeded)
        };
        for newcomer in [HostId(1), HostId(2)] {
            tell(self, Story::Invitation(newcomer), rng)?;
        }
        for _ in 0..8 + rng.below(10) {
            tell(self, self.draw_story(rng), rng)?;
        }
        if let Some(ending) = self.draw_ending(rng) {
            tell(self, ending, rng)?;
            tell(self, Story::Evening, rng)?;
        }
        Ok(())
    }

    fn draw_story(&self, rng: &mut Rng) -> Story {
        let mut strangers = self.setup.hosts().filter(|host| !self.has_joined(*host));
        let stranger = strangers.find(|host| !self.setup.is_further_computer(*host));
        let twin = self.setup.twin().into_iter().chain(self.setup.tablet()).find(|it| !self.has_joined(*it));
        let twin = twin.filter(|twin| self.members().contains(&self.setup.owner(*twin)));
        let laptop = self.setup.twin().filter(|twin| self.members().contains(twin));
        match (rng.below(35), stranger, twin) {
            (0 | 1, Some(newcomer), _) => Story::Invitation(newcomer),
            (2, ..) if self.people().len() > 3 => Story::Removal,
            (3 | 4, ..) if self.setup.has_backups => Story::BackupOrRestore,
            (5, ..) => Story::Errand,
            (6, ..) if self.setup.tracker.is_some() => Story::Mail,
            (7..12, _, Some(twin)) => Story::SecondComputer(twin),
            (12, ..) => Story::Namesakes,
            (13, ..) if self.people().len() > 3 => Story::Departure,
            (14, ..) => Story::Stranger,
            (15 | 16, ..) if laptop.is_some() => Story::Trip,
            (17, ..) => Story::Photos,
            (18, ..) => laptop.map_or(Story::LateEdit, Story::WrongClock),
            (19, ..) => Story::LateEdit,
            (20, ..) => Story::SecondThoughts,
            (21 | 22, ..) => Story::Album,
            (23..26, ..) => Story::Mishap,
            (26 | 27, ..) if laptop.is_some() => Story::Turns,
            (28 | 29, ..) => Story::Comeback,
            (32.., newcomer, _) => Story::Plan(newcomer),
            _ => Story::Evening,
        }
    }

    fn tell(&mut self, (story, seed): (Story, u64)) -> Verdict {
        self.rng = Rng::from_seed(seed);
        match story {
            Story::Invitation(newcomer) => self.invite(newcomer),
            Story::Removal => self.remove(),
            Story::BackupOrRestore => {
                self.back_up_or_restore();
                Ok(())
            }
            Story::Errand => self.errand(),
            Story::Mail => self.mail(),
            Story::SecondComputer(twin) => self.add_computer(twin),
            Story::Namesakes => self.namesakes(),
            Story::Departure => self.departure(),
            Story::Evening => self.evening(),
            Story::Theft(laptop) => self.theft(laptop),
            Story::HandOver => self.hand_over(),
            Story::Continuation => self.continuation(),
            Story::Stranger => self.stranger(),
            Story::Trip => self.trip(),
            Story::FreshStart => self.fresh_start(),
            Story::OldBackup => self.old_backup(),
            Story::Photos => self.photos(),
            Story::Album => self.album(),
            Story::Mishap => self.mishap(),
            Story::Club => self.club(),
            Story::Visit => self.host_leaves(),
            Story::WrongClock(laptop) => self.wrong_clock(laptop),
            Story::LateEdit => self.late_edit(),
            Story::SecondThoughts => self.second_thoughts(),
            Story::Correction(laptop) => self.correction(laptop),
            Story::Turns => self.turns(),
            Story::FullGroup => self.full_group(),
            Story::Comeback => self.comeback(),
            Story::Plan(newcomer) => self.plan(newcomer, false),
            Story::PlanWithVisitor => self.plan(None, true),
            Story::Move(laptop) => self.move_to(laptop),
        }
    }

    /// Everyone who has ever joined comes, and all members must end with the same conversation.
    fn reunion(&mut self) -> Verdict {
        let members = self.members();
        let all: Vec<HostId> = self.setup.hosts().filter(|host| self.has_joined(*host)).collect();
        self.morning(&all);
        self.wait(|run, diary| checks::one_view(&run.setup, diary, &members))?;
        // Time for what must not come.
        self.world.run_for(Duration::from_secs(5));
        self.await_agreement(&members)?;
        self.await_notifications()?;
        for host in members {
            self.world.command(host, UserCommand::List);
        }
        self.world.run_for(Duration::from_millis(100));
        self.rest()
    }

    /// Checks that computers at which no one writes come to rest, and then send no more than idle mode allows.
    fn rest(&mut self) -> Verdict {
        self.world.run_for(RESTING_FOR);
        // A download asks for two minutes before it gives up a file that no one has.
        let until = self.world.now() + 4 * RESTING_FOR;
        loop {
            let verdict = self.stay_silent();
            if verdict.is_ok() || self.world.now() >= until {
                return verdict;
            }
        }
    }

    fn stay_silent(&mut self) -> Verdict {
        let before = self.world.figures().bytes;
        self.world.run_for(RESTING_FOR);
        let sent = self.world.figures().bytes - before;
        let awake = self.setup.all_hosts().filter(|host| self.is_awake(*host)).count();
        // A computer looks for the others, also for those that are off.
        let known = self.world.hosts().filter(|host| self.diary.borrow().has_run(*host)).count();
        let pairs = (awake * known.max(self.setup.hosts().count())) as u64;
        require(sent <= pairs * RESTING_BYTES, "silence is free", || {
            format!("{awake} resting computers have sent {sent} bytes in {RESTING_FOR:?}, to {known}")
        })
    }

    fn count(&self, situation: &'static str) {
        self.diary.borrow_mut().count(situation);
    }

    fn has_joined(&self, host: HostId) -> bool {
        self.diary.borrow().users[host.0].joined.is_some()
    }

    fn is_awake(&self, host: HostId) -> bool {
        self.world.is_up(host) && !self.world.is_paused(host)
    }

    /// Returns the members' computers that run now.
    fn present(&self) -> Vec<HostId> {
        self.members().into_iter().filter(|host| self.is_awake(*host)).collect()
    }

    /// Returns the first computers of the members.
    fn people(&self) -> Vec<HostId> {
        self.members().into_iter().filter(|host| !self.setup.is_further_computer(*host)).collect()
    }

    /// Returns the hosts that have joined and are not removed.
    fn members(&self) -> Vec<HostId> {
        let diary = self.diary.borrow();
        self.setup
            .hosts()
            .filter(|host| diary.users[host.0].joined.is_some() && !diary.users[host.0].is_removed)
            .collect()
    }

    /// Whether a member's program is one of the library, which lacks most of what concerns people.
    fn has_library_member(&self) -> bool {
        self.setup.library.is_some_and(|host| self.members().contains(&host))
    }

    fn pick(&mut self, hosts: &[HostId]) -> HostId {
        hosts[self.rng.below(hosts.len() as u64) as usize]
    }

    /// Returns the line that joins the group through a member.
    fn invitation_of(&mut self, inviter: HostId) -> Result<String, Broken> {
        self.wait(|_, diary| checks::can_invite(diary, inviter))?;
        Ok(self.diary.borrow().users[inviter.0].invitation.iter().map(|it| format!("!j {it}")).collect())
    }

    fn type_line(&mut self, host: HostId, line: String) {
        self.world.command(host, UserCommand::Send { group: self.setup.group, payloads: vec![line.into()] });
    }

    /// Runs the world until a check passes.
    fn wait(&mut self, check: impl Fn(&Self, &Diary) -> Verdict) -> Verdict {
        let (until, mut step) = (self.world.now() + HAPPENS_WITHIN, Duration::from_millis(250));
        loop {
            self.world.run_for(step);
            step = (step * 2).min(Duration::from_secs(8));
            self.own_up_to_lost_key();
            self.tend_visit();
            let verdict = check(self, &self.diary.borrow());
            if verdict.is_ok() || self.world.now() >= until || self.world.violation().is_some() {
                return verdict;
            }
        }
    }

    /// Waits until these computers, which are together, have the same conversations.
    fn await_agreement(&mut self, hosts: &[HostId]) -> Verdict {
        self.wait(|run, diary| {
            checks::all(&run.setup, diary, hosts)?;
            run.check_files(diary, hosts)
        })?;
        self.diary.borrow_mut().note_meeting(&self.setup, hosts);
        Ok(())
    }

    fn await_notifications(&mut self) -> Verdict {
        let present = self.present();
        self.wait(|run, diary| {
            present.iter().try_for_each(|host| checks::is_notified(&run.setup, diary, *host))
        })
    }

    /// Starts or wakes these computers, the tracker, and the member who is always on.
    fn morning(&mut self, hosts: &[HostId]) {
        let always_on = self.setup.always_on.filter(|host| self.has_joined(*host));
        self.morning_of(&Vec::from_iter(self.setup.tracker.iter().chain(&always_on).chain(hosts).copied()));
    }

    /// Starts or wakes only these.
    fn morning_of(&mut self, hosts: &[HostId]) {
        // A visitor's session is started by her host.
        for &host in hosts.iter().filter(|host| **host != self.setup.visitor()) {
            if self.world.is_paused(host) {
                self.count("laptops opened");
                self.world.pause(host, Duration::ZERO);
            }
            // Her session has ended with her host's former run.
            let is_her_host = self.diary.borrow().visit.as_ref().is_some_and(|visit| visit.host == host);
            if is_her_host && !self.world.is_up(host) {
                self.world.kill(self.setup.visitor());
            }
            self.world.start(host);
        }
    }

    /// Ends all programs or closes their laptops, and lets some days pass.
    ///
    /// The computers that stay on are stopped too, since simulating their heartbeats for days would take too long.
    fn night(&mut self) {
        let mut hosts: Vec<HostId> = self.setup.all_hosts().filter(|host| self.is_awake(*host)).collect();
        hosts.retain(|host| Some(*host) != self.setup.always_on);
        for &host in &hosts {
            match self.rng.below(6) {
                0 => self.world.pause(host, CLOSED_FOR),
                1 | 2 => self.world.kill(host),
                _ => self.world.quit(host),
            }
        }
        let is_off = |world: &World, host| !world.is_up(host) || world.is_paused(host);
        self.world.run_until(HAPPENS_WITHIN, |world| hosts.iter().all(|&host| is_off(world, host)));
        if let Some(host) = self.setup.always_on {
            self.world.pause(host, CLOSED_FOR);
        }
        if let Some(host) = self.setup.tracker {
            self.world.kill(host);
        }
        self.world.run_for(DAY * (1 + self.rng.below(50) as u32));
        self.diary.borrow_mut().evening += 1;
    }

    fn back_up_or_restore(&mut self) {
        let host = self.pick(&self.members()[1..]);
        self.world.kill(host);
        self.diary.borrow_mut().back_up_or_restore(host);
    }

    fn evening(&mut self) -> Verdict {
        let mut present: Vec<HostId> = self.setup.hosts().filter(|host| self.has_joined(*host)).collect();
        present.retain(|_| self.rng.chance(2, 5));
        if present.is_empty() {
            return Ok(());
        }
        for &host in &present {
            self.morning(&[host]);
            self.world.run_for(self.rng.between(Duration::ZERO, Duration::from_secs(1)));
        }
        for _ in 0..self.rng.below(24) {
            let host = self.pick(&present);
            if self.rng.chance(1, 24) {
                for rule in NetworkRule::partition(&[Hosts::one(host), Hosts::one(host).others()]) {
                    self.world.add_rule_for(rule, 2 * SUSPECT_AFTER);
                }
            }
            // Promised: "Until everyone knows of your new key, some members accept a thief's messages."
            let is_silent = self.diary.borrow().stolen == Some(host);
            let lines = if self.rng.chance(1, 8) { 4 } else { 1 };
            for _ in 0..if is_silent { 0 } else { lines } {
                let line = self.line(host);
                self.type_line(host, line);
            }
            if self.setup.has_deletions && !is_silent && self.rng.chance(1, 24) {
                let other = self.pick(&self.members());
                let chat = self.draw_conversation(other, 2);
                self.erase(host, chat);
            }
            let longest = Duration::from_millis(if self.rng.chance(1, 2) { 10 } else { 600 });
            self.world.run_for(self.rng.between(Duration::ZERO, longest));
        }
        self.world.run_for(self.rng.between(Duration::ZERO, Duration::from_secs(2)));
        if self.rng.chance(1, 4) {
            self.await_notifications()?;
        }
        self.night();
        Ok(())
    }

    /// Returns the private conversation with `other` in one of so many cases, and otherwise the group.
    fn draw_conversation(&mut self, other: HostId, one_in: u64) -> Chat {
        match self.rng.chance(1, one_in) {
            true => Chat::User(self.setup.name(other)),
            false => Chat::Group(self.setup.group),
        }
    }

    fn line(&mut self, host: HostId) -> String {
        self.serial += 1;
        let text = marker(self.serial) + &".".repeat(self.setup.size);
        let other = self.pick(&self.members());
        let chat = self.draw_conversation(other, 4);
        if self.setup.has_files && chat != Chat::User(self.setup.name(host)) {
            match (self.rng.below(16), self.download_line(host, |_| true)) {
                (0, _) => return self.file_line(host, chat),
                (1, Some(line)) => return line,
                _ => {}
            }
        }
        let lines = self.diary.borrow().users[host.0]
            .disk
            .iter()
            .flat_map(|disk| disk.messages(chat))
            .collect::<Vec<_>>();
        let target = lines.get(self.rng.below(lines.len().max(1) as u64) as usize);
        if self.setup.has_pins && chat.group().is_some() && self.rng.chance(1, 8) {
            return self.pin_line(host, &lines, &text);
        }
        match (self.rng.below(8), target, chat) {
            (0, Some(target), _) => format!("!react {} +1", target.id),
            (1, Some(target), _) if target.from == self.setup.name(host) => {
                self.diary.borrow_mut().edited.extend(serial(&target.text).map(|old| (self.serial, old)));
                format!("!edit {} {text}", target.id)
            }
            (2 | 3, Some(target), _) if target.from == self.setup.name(host) => {
                self.diary.borrow_mut().deleted.extend(serial(&target.text));
                format!("!unsend {}", target.id)
            }
            (_, _, Chat::User(user)) if user != self.setup.name(host) => {
                let audience = [host, other].map(|host| self.setup.owner(host));
                self.diary.borrow_mut().audiences.insert(self.serial, audience.into());
                format!("!p {user} {text}")
            }
            (4 | 5, ..) => format!("{text} {}", self.setup.name(other)),
            _ => text,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_batch_must_tell_every_story() {
        let reached = STORIES[1..].iter().map(|story| (*story, 1)).collect();
        assert_eq!(untold(ALL_STORIES_WITHIN, &reached), [STORIES[0]]);
        assert!(untold(4, &reached).is_empty());
    }
}
