//! A host that runs a replica of [`Registers`] and its client.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::{GroupName, UserName, ViewId};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::{Config, Delivery, Endpoint, Event, Opening, ViewInfo};
use decury::machine::{Machine, Wakeup};
use decury::order::Order;
use decury::replica::{Applier, Broken as Stop, Engine, Job, Links, Outcome, Settings};

use super::Broken;
use super::client::Client;
use super::journal::{Arrival, Journal, Standing};
use super::setup::{Kind, Setup};
use crate::linearizable::Registers;
use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::program::{Boot, HostContext, HostProgram, UserCommand};

/// The time for which a member may report Ok while none of its requests succeeds.
const FALSE_HOPE_MAX: Duration = Duration::from_secs(4);

#[derive(Clone)]
pub(super) struct ReplicaHost {
    setup: Rc<Setup>,
    journal: Rc<RefCell<Journal>>,
    name: UserName,
    endpoint: Endpoint,
    engine: Engine,
    links: Links,
    applier: Applier<Registers>,
    client: Client,
    rng: Rng,
    /// When the write that is under way is synced.
    synced_at: Option<Instant>,
    /// The number of private messages that were dropped.
    losses: u8,
    /// The number of writes that were compared with the journal.
    checked: usize,
    view: Option<ViewInfo>,
    /// The world's time when it first saw that view.
    view_since: Option<(ViewId, Instant)>,
    /// Since when it reports Ok while its client waits in vain, and its last turn.
    hopeful_since: Option<Instant>,
    turned_at: Instant,
    sides: Vec<Vec<UserName>>,
    transitional: Option<Vec<UserName>>,
    has_ended: bool,
}

impl ReplicaHost {
    pub(super) fn new(boot: Boot, setup: Rc<Setup>, journal: Rc<RefCell<Journal>>) -> ReplicaHost {
        let mut config =
            Config { protection: boot.protection, seed: boot.seed, ..Config::new(boot.name, [0; 32]) };
        config.addresses.push(boot.host.address());
        config.suspect_after = setup.suspect_after;
        let mut endpoint = Endpoint::new(config, boot.now);
        if boot.host.0 < setup.resting {
            endpoint.rest_when_idle();
        }
        for peer in (0..setup.hosts).map(HostId).filter(|&peer| peer != boot.host) {
            endpoint.add_peer(boot.now, peer.address());
        }
        let opening = Opening { history: Some(0), shows_partitions: true, ..Opening::new(Order::Safe) };
        let has_ended = endpoint.open(boot.now, setup.group, opening).is_err();
        // The initial states differ, so a member that keeps its own is noticed.
        let initial = Registers {
            writes: vec![(u8::MAX, boot.seed)],
            stamps: Vec::new(),
            padding: "x".repeat(setup.padding),
        };
        let mut rng = Rng::from_seed(boot.seed);
        let Setup { patience, limits, .. } = *setup;
        let voters = setup.voters.clone();
        let has_state = journal.borrow().histories.has_state() || !journal.borrow().writes.is_empty();
        let is_join_only = setup.is_join_only && has_state;
        let settings =
            Settings { me: boot.name, voters, is_join_only, version: 0, patience, limits, seed: rng.bits() };
        let stored = journal.borrow_mut().computers.entry(boot.host).or_default().stored.clone();
        let mut engine = Engine::new(boot.now, settings, (setup.kind == Kind::Durable).then_some(stored));
        // Each start finds its clock wrong by up to two minutes.
        engine.set_time_of_day(boot.now, 1_800_000_000_000_000 + rng.below(120_000_000));
        ReplicaHost {
            engine,
            links: Links::new(setup.group),
            applier: Applier::new(initial, limits.callers),
            client: Client::new(boot.now, boot.host, rng.bits()),
            setup,
            journal,
            name: boot.name,
            endpoint,
            rng,
            synced_at: None,
            losses: 0,
            checked: 0,
            view: None,
            view_since: None,
            hopeful_since: None,
            turned_at: boot.now,
            sides: Vec::new(),
            transitional: None,
            has_ended,
        }
    }

    /// Checks what the group says about partitions.
    fn check(&mut self, delivery: &Delivery, journal: &mut Journal) -> Result<(), Broken> {
        match delivery {
            Delivery::Batch(batch) if batch.uniform() != Some(true) && self.transitional.is_none() => {
                return Err(("partitions", "a message that is not uniform had no warning".to_owned()));
            }
            Delivery::Transitional(members) => self.transitional = Some(members.clone()),
            Delivery::Sides(sides) => self.sides.clone_from(sides),
            Delivery::Event(Event::Joined { view, .. } | Event::View { view, .. }) => {
                let sides = std::mem::take(&mut self.sides);
                let from = self.view.replace(view.clone()).map(|view| view.id);
                let arrival =
                    Arrival { name: self.name, from, sides, transitional: self.transitional.take() };
                journal.arrive(view.id, arrival).map_err(|what| ("partitions", what))?;
            }
            Delivery::Event(event @ (Event::Refused { .. } | Event::Left { .. })) => {
                return Err(("replicas continue", format!("{event:?}")));
            }
            Delivery::Batch(_) | Delivery::Event(_) => {}
        }
        Ok(())
    }

    /// Returns whether anything has arrived.
    fn receive(&mut self, now: Instant, journal: &mut Journal) -> Result<bool, Broken> {
        let mut has_any = false;
        while let Some(delivery) = self.endpoint.poll_group(self.setup.group) {
            self.check(&delivery, journal)?;
            self.links.handle_delivery(&mut self.engine, now, &self.endpoint, delivery);
            has_any = true;
        }
        while let Some(event) = self.endpoint.poll_private() {
            has_any = true;
            let Event::Private { from, id, payload, .. } = event else { continue };
            self.endpoint.accept_private_quietly(now, id);
            if self.losses < self.setup.losses
                && self.rng.chance(1, if payload.len() > 50_000 { 20 } else { 200 })
            {
                self.losses += 1;
            } else {
                let from = (from, id.sender.incarnation);
                self.links.handle_direct(&mut self.engine, now, &self.endpoint, from, &payload);
            }
        }
        Ok(has_any)
    }

    /// Ends and begins writes. Returns whether one has ended.
    fn write(&mut self, journal: &mut Journal, context: &HostContext<'_>) -> bool {
        let computer = journal.computers.entry(context.host).or_default();
        let is_due = self.synced_at.is_some_and(|at| at <= context.now);
        if is_due && computer.is_full {
            computer.has_stopped = true;
            self.has_ended = true;
            journal.reach("full disks");
            return false;
        }
        if is_due && context.world_now < computer.disk_hangs_until {
            self.synced_at = Some(context.now + Duration::from_millis(100));
            return false;
        }
        if is_due {
            computer.sync();
            self.synced_at = None;
            self.engine.handle_written();
        }
        if let Some(write) = self.engine.poll_write(context.now) {
            computer.cached = Some(write);
            self.synced_at = Some(context.now + self.rng.between(self.setup.sync / 10, self.setup.sync));
        }
        is_due
    }

    /// Runs the jobs, unless the application hangs. Returns whether there were any.
    fn apply(&mut self, journal: &mut Journal, context: &HostContext<'_>) -> Result<bool, Broken> {
        let hangs = context.world_now < journal.computers[&context.host].apply_hangs_until;
        let has_any = !hangs && self.engine.has_job();
        while has_any && let Some(job) = self.engine.poll_job() {
            match job {
                Job::Save(_) => journal.reach("saved snapshots"),
                Job::Load(_) => self.checked = 0,
                Job::Apply { .. } | Job::Hash(_) => {}
            }
            let mut outcomes = Vec::new();
            let done = self.applier.run(job, &mut outcomes);
            self.engine.handle_done(done.map_err(|error| ("replicas continue", error.to_string()))?);
            self.finish(journal, context, outcomes)?;
            // Until its first command, another first start may replace a state.
            if let Some((state, _)) = self.applier.state().filter(|(state, _)| state.writes.len() > 1) {
                if self.setup.is_careless {
                    journal.histories.observe(context.host, state, self.checked, self.setup.is_join_only)?;
                } else {
                    journal.observe(context.host, &state.writes, self.checked)?;
                    journal.observe_stamps(state, self.checked)?;
                }
                self.checked = state.writes.len();
            }
        }
        Ok(has_any)
    }

    fn finish(
        &mut self,
        journal: &mut Journal,
        context: &HostContext<'_>,
        outcomes: Vec<(u64, Outcome<u64>)>,
    ) -> Result<(), Broken> {
        let Some((state, _)) = self.applier.state() else { return Ok(()) };
        for outcome in outcomes {
            match &outcome.1 {
                Outcome::Compared(comparison) if comparison.groups.len() > 1 && !self.setup.is_careless => {
                    return Err(("equal states", format!("{comparison:?}")));
                }
                Outcome::Compared(_) => journal.reach("comparisons of the states"),
                Outcome::Applied(_) | Outcome::Passed(_) => self.hopeful_since = None,
                Outcome::Refused(_) | Outcome::Declined(_) | Outcome::Unknown => {}
            }
            self.client.finish(journal, context.world_now, state, outcome);
        }
        Ok(())
    }

    /// Checks that a member does not keep reporting Ok while all its requests fail.
    fn check_status(&mut self, now: Instant) -> Result<(), Broken> {
        let was_paused = now.since(std::mem::replace(&mut self.turned_at, now)) > Duration::from_millis(200);
        if was_paused || self.engine.status().is_err() {
            self.hopeful_since = None;
        } else if self.client.open() > 0 {
            self.hopeful_since.get_or_insert(now);
        }
        if self.client.open() > 0 && self.hopeful_since.is_some_and(|since| now.since(since) > FALSE_HOPE_MAX)
        {
            return Err(("Ok means that a request can succeed", "all its requests fail".to_owned()));
        }
        Ok(())
    }

    fn turn(&mut self, context: &HostContext<'_>) -> Result<bool, Broken> {
        let journal = self.journal.clone();
        let journal = &mut *journal.borrow_mut();
        let mut has_worked = self.receive(context.now, journal)?;
        if self.client.call_at <= context.now {
            self.client.call(&mut self.engine, &self.setup, journal, context);
        }
        has_worked |= self.links.exchange(&mut self.engine, context.now, &mut self.endpoint, &[]);
        match self.engine.broken() {
            Some(Stop::Diverged) if self.setup.is_careless => {
                journal.reach("members that stop because they differ");
                journal.computers.entry(context.host).or_default().has_stopped = true;
                journal.standings.remove(&context.host);
                self.has_ended = true;
                return Ok(false);
            }
            Some(broken) => return Err(("replicas continue", broken.to_string())),
            None => {}
        }
        let outcomes = std::iter::from_fn(|| self.engine.poll_outcome()).collect();
        self.finish(journal, context, outcomes)?;
        has_worked |= self.write(journal, context);
        has_worked |= self.apply(journal, context)?;
        if !has_worked {
            self.check_status(context.now)?;
            let view = self.view.as_ref().map(|view| view.id);
            if self.view_since.map(|(id, _)| id) != view {
                self.view_since = view.map(|id| (id, context.world_now));
            }
            let info = self.engine.info();
            let standing = Standing {
                status: self.engine.status(),
                is_leader: info.leader == Some(self.name),
                is_holder: info.holders.contains(&self.name),
                info,
                view: self.view_since,
                writes: self.checked,
                open: self.client.open(),
                successes: self.client.successes,
            };
            journal.note(context.host, standing);
        }
        Ok(has_worked)
    }
}

impl HostProgram for ReplicaHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(&mut self.endpoint)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(&self.endpoint)
    }

    fn has_ended(&self) -> bool {
        self.has_ended
    }

    fn command(&mut self, _command: UserCommand, _context: &mut HostContext<'_>) {}

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        self.turn(context).unwrap_or_else(|(promise, what)| {
            let what = format!("{}: {what}", context.host);
            context.history.violate(Violation { at: context.world_now, promise, what });
            false
        })
    }

    fn wakeup(&self) -> Option<Wakeup> {
        let disk = self.synced_at.map(|at| Wakeup { at, reason: "disk" });
        let client = Wakeup { at: self.client.call_at, reason: "client" };
        Wakeup::earliest(Wakeup::earliest(Some(self.engine.poll_timeout()), disk), Some(client))
    }

    fn wants(&self, group: GroupName) -> bool {
        group == self.setup.group
    }

    fn status(&self) -> String {
        let view = self.view.as_ref().map(|view| (view.id, view.names().collect::<Vec<_>>()));
        let (status, info) = (self.engine.status(), self.engine.info());
        format!(
            "{status:?} with {} writes, {} successes and {} calls, {info:?}, in {view:?}",
            self.checked,
            self.client.successes,
            self.client.open()
        )
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
