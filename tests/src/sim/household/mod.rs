//! Runs a year of a secret group whose members are rarely together, and checks that they end with the same conversation.
//!
//! Members keep only a few messages for catching up, so most absences leave holes. On each *evening*, some users start
//! their programs, write and end, often before sync has finished. `host` runs a session, `diary` notes what each user
//! has typed and got, and `checks` has what must hold once all have met.

mod checks;
mod diary;
mod host;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::rng::Rng;
use decury::base::version::Capabilities;
use decury::fault::{Fault, Ratio};
use decury::wire::{BATCHES, CARDS, LONG_HISTORY, RECEIPTS};
use decury_node::model::Chat;

use super::checks::Violation;
use super::host::Habits;
use super::network::{Hosts, NetworkRule};
use super::people::Reached;
use super::program::UserCommand;
use super::run::{RunOutcome, conduct_with};
use super::{HostId, World};
use diary::{Diary, marker};
use host::MemberHost;

/// The capabilities of a program that does not sync.
pub(super) const WITHOUT_SYNC: Capabilities =
    Capabilities::NEGOTIATION.with(BATCHES).with(CARDS).with(LONG_HISTORY).with(RECEIPTS);
const SUSPECT_AFTER: Duration = Duration::from_secs(2);
/// Time within which users meet, or have synced. It covers the longest back-off.
const HAPPENS_WITHIN: Duration = Duration::from_secs(150);
const DAY: Duration = Duration::from_secs(24 * 3_600);
/// The founder invites and removes the others, and has a sound clock and disk.
const FOUNDER: HostId = HostId(0);

/// A broken promise, and how it is broken.
type Verdict = Result<(), (&'static str, String)>;

/// Runs the year of a seed.
pub fn run(seed: u64, is_printed: bool) -> (RunOutcome, Reached) {
    let (mut world, diary) = (World::new(seed), Rc::<RefCell<Diary>>::default());
    if is_printed {
        world.trace(0, true);
    }
    let (outcome, _) = conduct_with(world, |world| {
        let mut run = HouseholdRun::new(seed, world, Rc::clone(&diary));
        if let Err((promise, what)) = run.all() {
            let what = format!("{what}; {:?}\n{}", run.setup, run.world.statuses());
            world.history.violate(Violation { at: world.now(), promise, what });
        }
    });
    let diary = diary.take();
    let delivered = diary.users.iter().map(|user| user.texts.len() as u64).sum();
    (RunOutcome { delivered, ..outcome }, diary.reached)
}

/// The settings that all hosts of a run share.
#[derive(Clone, Debug)]
struct Setup {
    group: GroupName,
    order: &'static str,
    /// The number of messages that a member keeps for catching up.
    store: usize,
    /// How far each user's clock is ahead, in seconds.
    clocks: Vec<i64>,
    /// The user whose program does not sync.
    outdated: Option<HostId>,
    /// The user who gets a second computer, which is the last host.
    twin_of: Option<HostId>,
    has_backups: bool,
    /// The size of a text. Large ones make answers come in pieces.
    size: usize,
}

impl Setup {
    fn hosts(&self) -> impl Iterator<Item = HostId> + use<> {
        (0..self.clocks.len()).map(HostId)
    }

    fn twin(&self) -> Option<HostId> {
        self.twin_of.and(self.hosts().last())
    }

    /// Returns the first computer of a host's user.
    fn owner(&self, host: HostId) -> HostId {
        self.twin_of.filter(|_| self.twin() == Some(host)).unwrap_or(host)
    }

    /// Returns the name of a host's user.
    fn name(&self, host: HostId) -> UserName {
        self.owner(host).to_string().parse().unwrap_or_else(|error| unreachable!("{error}"))
    }

    fn has_wrong_clock(&self) -> bool {
        self.clocks.iter().any(|ahead| ahead.unsigned_abs() > 3_600)
    }
}

struct HouseholdRun<'a> {
    world: &'a mut World,
    rng: Rng,
    setup: Rc<Setup>,
    diary: Rc<RefCell<Diary>>,
    /// The number of texts so far.
    serial: u64,
}

impl HouseholdRun<'_> {
    fn new(seed: u64, world: &mut World, diary: Rc<RefCell<Diary>>) -> HouseholdRun<'_> {
        let mut rng = Rng::from_seed(!seed);
        let twin_of = rng.chance(1, 2).then(|| HostId(rng.below(2) as usize));
        let hosts = 4 + rng.below(3) as usize + usize::from(twin_of.is_some());
        let mut clocks: Vec<i64> = (0..hosts).map(|_| rng.below(240) as i64 - 120).collect();
        if rng.chance(1, 5) {
            clocks[1] = [400, -400][rng.below(2) as usize] * DAY.as_secs() as i64;
        }
        let setup = Rc::new(Setup {
            group: "g".parse().unwrap_or_else(|error| unreachable!("{error}")),
            order: ["fifo", "causal", "total", "safe"][rng.below(4) as usize],
            store: 3 + rng.below(12) as usize,
            clocks,
            outdated: rng.chance(1, 4).then_some(HostId(2)),
            twin_of,
            has_backups: rng.chance(1, 2),
            size: if rng.chance(1, 8) { 9_000 } else { 0 },
        });
        world.is_sealed = true;
        diary.borrow_mut().users.resize_with(hosts, Default::default);
        for _ in setup.hosts() {
            let (setup, diary) = (setup.clone(), diary.clone());
            let starter = move |boot| Box::new(MemberHost::new(boot, setup.clone(), diary.clone())) as _;
            world.add_host(Habits { rests: seed % 2 == 1, ..Habits::default() }, Rc::new(starter));
        }
        world.add_rule(NetworkRule::everywhere(Fault::Loss(Ratio(rng.below(4) as u32, 100))));
        HouseholdRun { world, rng, setup, diary, serial: 0 }
    }

    fn all(&mut self) -> Verdict {
        self.world.start(FOUNDER);
        self.type_line(FOUNDER, format!("!j {} {} --secret", self.setup.group, self.setup.order));
        self.invite(&[HostId(1), HostId(2)])?;
        for _ in 0..8 + self.rng.below(10) {
            let is_new = |host: &HostId| self.diary.borrow().users[host.0].joined.is_none();
            let stranger = self.setup.hosts().filter(|host| self.setup.twin() != Some(*host)).find(is_new);
            let twin = self
                .setup
                .twin()
                .filter(is_new)
                .filter(|twin| self.members().contains(&self.setup.owner(*twin)));
            match (self.rng.below(14), stranger) {
                (0 | 1, Some(newcomer)) => self.invite(&[newcomer])?,
                (2, _) if self.people().len() > 3 => self.remove()?,
                (5, _) => self.errand()?,
                (6..10, _) if twin.is_some() => self.add_computer()?,
                (3 | 4, _) if self.setup.has_backups => self.back_up_or_restore(),
                _ => self.evening(),
            }
        }
        let members = self.members();
        for host in self.setup.hosts().filter(|host| self.diary.borrow().users[host.0].joined.is_some()) {
            self.world.start(host);
        }
        self.wait(|run| checks::one_view(&run.setup, &run.diary.borrow(), &members))?;
        // Time for what must not come.
        self.world.run_for(Duration::from_secs(5));
        self.wait(|run| checks::all(&run.setup, &run.diary.borrow(), &members))?;
        for host in members {
            self.world.command(host, UserCommand::List);
        }
        self.world.run_for(Duration::from_millis(100));
        Ok(())
    }

    /// Returns the first computers of the members.
    fn people(&self) -> Vec<HostId> {
        self.members().into_iter().filter(|host| self.setup.twin() != Some(*host)).collect()
    }

    /// Returns the hosts that have joined and are not removed.
    fn members(&self) -> Vec<HostId> {
        let diary = self.diary.borrow();
        self.setup
            .hosts()
            .filter(|host| diary.users[host.0].joined.is_some() && !diary.users[host.0].is_removed)
            .collect()
    }

    fn pick(&mut self, hosts: &[HostId]) -> HostId {
        hosts[self.rng.below(hosts.len() as u64) as usize]
    }

    fn type_line(&mut self, host: HostId, line: String) {
        self.world.command(host, UserCommand::Send { group: self.setup.group, payloads: vec![line.into()] });
    }

    /// Runs the world until a check passes.
    fn wait(&mut self, check: impl Fn(&Self) -> Verdict) -> Verdict {
        let (until, mut step) = (self.world.now() + HAPPENS_WITHIN, Duration::from_millis(250));
        loop {
            self.world.run_for(step);
            step = (step * 2).min(Duration::from_secs(8));
            let verdict = check(self);
            if verdict.is_ok() || self.world.now() >= until || self.world.violation().is_some() {
                return verdict;
            }
        }
    }

    /// Ends all programs, and lets some days pass.
    fn night(&mut self) {
        let hosts: Vec<HostId> = self.setup.hosts().collect();
        for &host in &hosts {
            if self.rng.chance(1, 3) { self.world.kill(host) } else { self.world.quit(host) }
        }
        self.world.run_until(HAPPENS_WITHIN, |world| hosts.iter().all(|&host| !world.is_up(host)));
        self.world.run_for(DAY * (1 + self.rng.below(50) as u32));
        self.diary.borrow_mut().evening += 1;
    }

    fn invite(&mut self, newcomers: &[HostId]) -> Verdict {
        self.world.start(FOUNDER);
        self.wait(|run| checks::one_view(&run.setup, &run.diary.borrow(), &[FOUNDER]))?;
        for &host in newcomers {
            let invitation = self.diary.borrow().users[FOUNDER.0].invitation.clone();
            self.world.start(host);
            self.type_line(host, format!("!j {invitation}"));
        }
        let present = [&[FOUNDER], newcomers].concat();
        self.wait(|run| checks::one_view(&run.setup, &run.diary.borrow(), &present))?;
        self.world.run_for(Duration::from_secs(5));
        let mut diary = self.diary.borrow_mut();
        let evening = diary.evening;
        for host in present {
            diary.users[host.0].joined.get_or_insert(evening);
        }
        drop(diary);
        self.night();
        Ok(())
    }

    fn remove(&mut self) -> Verdict {
        let user = self.pick(&self.people()[1..]);
        self.world.start(FOUNDER);
        self.type_line(FOUNDER, format!("!remove {user}"));
        self.wait(|run| match run.diary.borrow().users[FOUNDER.0].removed.contains(&user) {
            true => Ok(()),
            false => Err(("removal", format!("the founder cannot remove {user}"))),
        })?;
        for host in self.setup.hosts().filter(|host| self.setup.owner(*host) == user) {
            self.diary.borrow_mut().users[host.0].is_removed = true;
        }
        self.diary.borrow_mut().count("removals");
        self.night();
        Ok(())
    }

    /// Starts an empty computer with a member's key, beside the first one.
    fn add_computer(&mut self) -> Verdict {
        let Some((twin, owner)) = self.setup.twin().zip(self.setup.twin_of) else { return Ok(()) };
        let joined = self.diary.borrow().users[owner.0].joined;
        self.diary.borrow_mut().users[twin.0].joined = joined;
        self.world.start(owner);
        self.world.start(twin);
        self.wait(|run| checks::is_in_group(&run.diary.borrow(), twin))?;
        self.diary.borrow_mut().count("second computers");
        self.night();
        Ok(())
    }

    /// Lets one member carry a private message between two who do not meet.
    fn errand(&mut self) -> Verdict {
        let mut people = self.people();
        people.retain(|host| Some(*host) != self.setup.outdated);
        let [writer, carrier, reader] = [(); 3].map(|()| self.pick(&people));
        let knows = |one, other| checks::lists(&self.setup, &self.diary.borrow(), one, other);
        if !(knows(writer, carrier)
            && knows(writer, reader)
            && knows(carrier, writer)
            && knows(reader, carrier))
        {
            return Ok(());
        }
        self.serial += 1;
        let serial = self.serial;
        self.world.start(writer);
        self.world.start(carrier);
        self.type_line(writer, format!("!p {reader} {}", marker(serial)));
        self.wait(|run| checks::is_carried(&run.diary.borrow(), writer))?;
        self.night();
        self.world.start(carrier);
        self.world.start(reader);
        self.wait(|run| checks::has_text(&run.diary.borrow(), reader, serial))?;
        self.diary.borrow_mut().count("errands");
        self.night();
        Ok(())
    }

    fn back_up_or_restore(&mut self) {
        let host = self.pick(&self.members()[1..]);
        self.diary.borrow_mut().back_up_or_restore(host);
    }

    fn evening(&mut self) {
        let mut present: Vec<HostId> = self.setup.hosts().collect();
        present.retain(|host| self.diary.borrow().users[host.0].joined.is_some() && self.rng.chance(2, 5));
        if present.is_empty() {
            return;
        }
        for &host in &present {
            self.world.start(host);
            self.world.run_for(self.rng.between(Duration::ZERO, Duration::from_secs(1)));
        }
        for _ in 0..self.rng.below(24) {
            let host = self.pick(&present);
            if self.rng.chance(1, 24) {
                for rule in NetworkRule::partition(&[Hosts::one(host), Hosts::one(host).others()]) {
                    self.world.add_rule_for(rule, 2 * SUSPECT_AFTER);
                }
            }
            for _ in 0..if self.rng.chance(1, 8) { 4 } else { 1 } {
                let line = self.line(host);
                self.type_line(host, line);
            }
            let longest = Duration::from_millis(if self.rng.chance(1, 2) { 10 } else { 600 });
            self.world.run_for(self.rng.between(Duration::ZERO, longest));
        }
        self.world.run_for(self.rng.between(Duration::ZERO, Duration::from_secs(2)));
        self.night();
    }

    fn line(&mut self, host: HostId) -> String {
        self.serial += 1;
        let text = marker(self.serial) + &".".repeat(self.setup.size);
        let other = self.pick(&self.members());
        let chat = if self.rng.chance(1, 4) {
            Chat::User(self.setup.name(other))
        } else {
            Chat::Group(self.setup.group)
        };
        let lines = self.diary.borrow().users[host.0]
            .disk
            .iter()
            .flat_map(|disk| disk.messages(chat))
            .collect::<Vec<_>>();
        let target = lines.get(self.rng.below(lines.len().max(1) as u64) as usize);
        match (self.rng.below(8), target, chat) {
            (0, Some(target), _) => format!("!react {} +1", target.id),
            (1, Some(target), _) if target.from == self.setup.name(host) => {
                format!("!edit {} {text}", target.id)
            }
            (2 | 3, Some(target), _) if target.from == self.setup.name(host) => {
                format!("!unsend {}", target.id)
            }
            (_, _, Chat::User(user)) if user != self.setup.name(host) => format!("!p {user} {text}"),
            _ => text,
        }
    }
}
