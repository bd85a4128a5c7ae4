//! Runs whole sessions in one secret group, whose users write, amend and remove each other under faults.
//!
//! `script` has what users and faults do, `host` runs a session, `journal` checks each record as it is made, and `checks`
//! has what must hold once the faults have ended.
//!
//! A removed user must get nothing new, the others must end under one key, and all must show the same edits. Removed users
//! don't pool their keys.

mod checks;
mod host;
mod journal;
mod script;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::identity::UserSecret;

use super::checks::Violation;
use super::host::Habits;
use super::host_clock::HostClock;
use super::program::UserCommand;
use super::run::{RunOutcome, conduct_with};
use super::{HostId, World, screens, tracker};
use journal::Journal;

/// Time after healing within which all must be in one view. It covers a failed join and the longest back-off.
const CONVERGES_WITHIN: Duration = Duration::from_secs(120);
/// Time in which members of one view exchange history, letters and private messages.
const SETTLES_WITHIN: Duration = Duration::from_secs(60);
const FOUNDER: HostId = HostId(0);
const ADMIN: HostId = HostId(1);

/// A broken promise, and how it is broken.
type Broken = (&'static str, String);
/// How often runs have reached each situation, or used each excuse.
pub type Reached = BTreeMap<&'static str, u64>;

/// Runs the faults and the workload of a seed.
pub fn run(seed: u64, is_printed: bool) -> (RunOutcome, Reached) {
    let (mut world, journal) = (World::new(seed), Rc::<RefCell<Journal>>::default());
    if is_printed {
        world.trace(0, true);
    }
    let (outcome, _) = conduct_with(world, |world| PeopleRun::new(seed, world, Rc::clone(&journal)).all());
    let mut journal = journal.take();
    journal.reached.extend(journal.ledger.take().reached);
    let delivered = journal.users.values().map(|user| user.copies.len() as u64).sum();
    (RunOutcome { delivered, ..outcome }, journal.reached)
}

/// The settings that all hosts of a run share.
#[derive(Clone, Debug)]
struct Setup {
    group: GroupName,
    order: &'static str,
    /// The clock of each user. The last user is the newcomer, who joins late.
    clocks: Vec<HostClock>,
    tracker: Option<HostId>,
    suspect_after: Duration,
    /// The user whose store claims that all messages are the user's own, so that the node sends forged amendments.
    forger: HostId,
    visit: Option<Visit>,
}

/// A member who is the visitor of another one.
#[derive(Clone, Copy, Debug)]
struct Visit {
    visitor: HostId,
    host: HostId,
    /// Whether the visitor's first node names no host, like one whom release 0.2.0 has admitted. It ends before the first removal.
    ///
    /// Otherwise a removed host goes on to use the visitor's key in an ordinary node.
    is_undeclared: bool,
}

impl Visit {
    fn draw(mut rng: Rng, members: usize) -> Option<Visit> {
        (members > 3 && rng.chance(1, 2)).then(|| Visit {
            visitor: HostId(members - 1),
            host: HostId(1 + rng.below(members as u64 - 2) as usize),
            is_undeclared: rng.chance(1, 3),
        })
    }
}

impl Setup {
    fn users(&self) -> impl Iterator<Item = HostId> + use<> {
        (0..self.clocks.len()).map(HostId)
    }

    fn is_visitor(&self, user: HostId) -> bool {
        self.visit.is_some_and(|visit| visit.visitor == user)
    }

    fn visitor_of(&self, host: HostId) -> Option<HostId> {
        self.visit.filter(|visit| visit.host == host).map(|visit| visit.visitor)
    }

    fn newcomer(&self) -> HostId {
        HostId(self.clocks.len() - 1)
    }

    /// Returns the time of day at which a host's clock was zero. The hosts are minutes apart.
    fn epoch(host: HostId) -> u64 {
        1_800_000_000_000_000 + (host.0 as u64 * 3 % 7) * 100_000_000
    }

    fn time_of_day(&self, host: HostId, world: Instant) -> u64 {
        Setup::epoch(host) + self.clocks[host.0].local(world).as_micros()
    }
}

fn name(host: HostId) -> UserName {
    host.to_string().parse().unwrap_or_else(|error| unreachable!("{error}"))
}

fn secret(host: HostId) -> UserSecret {
    UserSecret::from_bytes(&[host.0 as u8; 32])
}

fn host_of(user: UserName) -> HostId {
    HostId(user.as_str()[1..].parse().unwrap_or_else(|error| unreachable!("{user}: {error}")))
}

struct PeopleRun<'a> {
    world: &'a mut World,
    rng: Rng,
    setup: Rc<Setup>,
    journal: Rc<RefCell<Journal>>,
    /// The number of texts so far.
    serial: u64,
    /// The users who have typed `!keep`.
    subscribers: Vec<HostId>,
}

impl PeopleRun<'_> {
    fn new(seed: u64, world: &mut World, journal: Rc<RefCell<Journal>>) -> PeopleRun<'_> {
        let mut rng = Rng::from_seed(!seed);
        let members = 3 + rng.below(4) as usize;
        let setup = Rc::new(Setup {
            group: "g".parse().unwrap_or_else(|error| unreachable!("{error}")),
            order: ["fifo", "causal", "total", "safe"][rng.below(4) as usize],
            clocks: (0..=members).map(|_| HostClock { ppm: rng.below(2_000) as i32 - 1_000 }).collect(),
            tracker: rng.chance(2, 3).then_some(HostId(members + 1)),
            suspect_after: Duration::from_millis([1_000, 2_000, 3_000][rng.below(3) as usize]),
            forger: HostId(rng.below(members as u64) as usize),
            visit: Visit::draw(Rng::from_seed(seed.rotate_left(32)), members),
        });
        world.is_sealed = true;
        for (host, &clock) in setup.users().zip(&setup.clocks) {
            journal.borrow_mut().users.entry(host).or_default();
            let gather = Duration::from_micros(if rng.chance(1, 3) { rng.below(10_000) } else { 0 });
            let (setup, journal) = (setup.clone(), journal.clone());
            let starter = move |boot| host::start(boot, setup.clone(), journal.clone());
            world.add_host(Habits { clock, gather, ..Habits::default() }, Rc::new(starter));
        }
        if setup.tracker.is_some() {
            world.add_host(Habits::default(), tracker::starter());
        }
        PeopleRun { world, rng, setup, journal, serial: 0, subscribers: Vec::new() }
    }

    fn all(mut self) {
        let result = self.gather().and_then(|()| {
            self.suffer();
            self.converge()?;
            let members = checks::members(&self.setup, &self.journal.borrow());
            let ledger = self.journal.borrow().ledger.clone();
            screens::await_marks(self.world, &ledger, &members)?;
            self.block_each_other();
            Ok(())
        });
        if let Err((promise, what)) = result {
            let what = format!("{what}; {:?}\n{}", self.setup, self.world.statuses());
            self.world.history.violate(Violation { at: self.world.now(), promise, what });
        }
    }

    /// Lets a user type lines at once.
    fn type_lines(&mut self, host: HostId, lines: impl IntoIterator<Item = String>) {
        let payloads = lines.into_iter().map(Into::into).collect();
        self.world.command(host, UserCommand::Send { group: self.setup.group, payloads });
    }

    /// Starts all programs that are down, except that of a newcomer without an invitation.
    fn start_all(&mut self) {
        let has_come = self.journal.borrow().users[&self.setup.newcomer()].invitation.is_some();
        for host in self.world.hosts().filter(|host| has_come || *host != self.setup.newcomer()) {
            self.world.start(host);
        }
    }

    /// Gives a user a member's present invitation.
    fn invite(&mut self, host: HostId, by: HostId) {
        let mut journal = self.journal.borrow_mut();
        let Some(invitation) = journal.users[&by].offers.clone() else { return };
        journal.user(host).invitation = Some(invitation);
        drop(journal);
        self.world.kill(host);
        self.world.start(host);
    }

    /// Runs the world until a check passes.
    fn wait(
        &mut self,
        within: Duration,
        check: impl Fn(&Setup, &Journal) -> Result<(), Broken>,
    ) -> Result<(), Broken> {
        let (until, mut step) = (self.world.now() + within, Duration::from_millis(250));
        loop {
            self.world.run_for(step);
            step = (step * 2).min(Duration::from_secs(4));
            let result = check(&self.setup, &self.journal.borrow());
            if result.is_ok() || self.world.now() >= until || self.world.violation().is_some() {
                return result;
            }
            self.start_all();
        }
    }

    /// Founds the group, and brings in all but the newcomer.
    fn gather(&mut self) -> Result<(), Broken> {
        let Setup { group, order, tracker, .. } = *self.setup;
        tracker.into_iter().chain([FOUNDER]).for_each(|host| self.world.start(host));
        self.type_lines(FOUNDER, [format!("!j {group} {order} --secret")]);
        self.world.run_until(CONVERGES_WITHIN, |_| self.journal.borrow().users[&FOUNDER].offers.is_some());
        let members: Vec<HostId> = (0..self.setup.newcomer().0).map(HostId).collect();
        members[1..].iter().for_each(|host| self.invite(*host, FOUNDER));
        self.wait(CONVERGES_WITHIN, |_, journal| checks::one_view(journal, &members))?;
        self.type_lines(FOUNDER, [format!("!admin {ADMIN}")]);
        self.subscribers =
            members.into_iter().filter(|_| tracker.is_some() && self.rng.chance(2, 3)).collect();
        self.subscribers.retain(|user| !self.setup.is_visitor(*user));
        for host in self.subscribers.clone() {
            self.type_lines(host, [format!("!keep {group} on")]);
        }
        self.world.run_for(Duration::from_secs(1));
        if let Some(visit) = self.setup.visit.filter(|visit| visit.is_undeclared) {
            self.world.kill(visit.visitor);
        }
        Ok(())
    }

    /// Checks that a member who has missed a removal gets the new key from another one, while the remover is away.
    fn follow_without_the_remover(&mut self) -> Result<(), Broken> {
        let members = checks::members(&self.setup, &self.journal.borrow());
        let [_, follower, away, user, ..] = members[..] else { return Ok(()) };
        self.world.run_for(Duration::from_secs(1));
        self.world.kill(away);
        self.type_lines(FOUNDER, [format!("!remove {user}")]);
        self.world.run_for(Duration::from_secs(1));
        self.world.kill(FOUNDER);
        self.world.start(away);
        let has_followed = self.world.run_until(CONVERGES_WITHIN, |_| {
            let users = &self.journal.borrow().users;
            let is_together = users[&follower].view.as_ref().is_some_and(|(_, all)| all.contains(&away));
            is_together && users[&away].removed.contains(&user)
        });
        if !has_followed {
            return Err(("members follow", format!("{follower} does not bring {away} to the new key")));
        }
        self.journal.borrow_mut().count("keys passed on without the remover");
        self.wait(CONVERGES_WITHIN, checks::all_follow)
    }

    fn converge(&mut self) -> Result<(), Broken> {
        self.world.heal();
        self.start_all();
        self.world.run_for(Duration::from_secs(2));
        self.wait(CONVERGES_WITHIN, checks::all_follow)?;
        if self.rng.chance(1, 2) {
            self.follow_without_the_remover()?;
        }
        // The removed users try once more, while the others write.
        let gone = self.journal.borrow().gone(&self.setup);
        for host in gone {
            self.world.kill(host);
        }
        self.start_all();
        self.setup.users().for_each(|host| self.write(host));
        self.world.run_for(Duration::from_secs(8));
        self.wait(SETTLES_WITHIN, |setup, journal| checks::all(setup, journal).map(drop))?;
        let newcomer = self.setup.newcomer();
        if self.journal.borrow().users[&newcomer].invitation.is_none() {
            let erased = checks::withdrawn_everywhere(&self.setup, &self.journal.borrow());
            self.journal.borrow_mut().erased = erased;
            self.invite(newcomer, FOUNDER);
            self.wait(SETTLES_WITHIN, |setup, journal| checks::all(setup, journal).map(drop))?;
        }
        let mut journal = self.journal.borrow_mut();
        checks::all(&self.setup, &journal)?.into_iter().for_each(|situation| journal.count(situation));
        Ok(())
    }
}
