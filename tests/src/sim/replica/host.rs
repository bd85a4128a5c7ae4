//! A host that runs a replica of [`Registers`], and a client that keeps reading and writing there.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, UserName};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::{Config, Delivery, Endpoint, Event, Opening, ViewInfo};
use decury::machine::{Machine, Wakeup};
use decury::order::Order;
use decury::replica::{Outcome, Replication};

use super::journal::{Arrival, Journal, Phase, Standing};
use crate::linearizable::{Called, Registers, Seen, Swap};
use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::program::{Boot, HostContext, HostProgram, UserCommand};

/// Open calls from which a client waits. The checker's time grows exponentially with the calls that overlap.
const OPEN_MAX: usize = 8;

/// A broken promise, and how it is broken.
type Broken = (&'static str, String);

/// The settings that all hosts of a run share.
#[derive(Clone, Debug)]
pub(super) struct Setup {
    pub(super) group: GroupName,
    pub(super) hosts: usize,
    pub(super) voters: Vec<UserName>,
    pub(super) suspect_after: Duration,
    pub(super) patience: Duration,
    /// The longest time between two turns of a client.
    pub(super) pause: Duration,
    /// Bytes that are added to the state.
    pub(super) padding: usize,
}

#[derive(Clone)]
pub(super) struct ReplicaHost {
    setup: Rc<Setup>,
    journal: Rc<RefCell<Journal>>,
    name: UserName,
    endpoint: Endpoint,
    replication: Replication<Registers>,
    rng: Rng,
    call_at: Instant,
    /// The open calls: their places in the journal, by ticket.
    open: BTreeMap<u64, usize>,
    successes: u64,
    /// The number of direct messages that were dropped.
    losses: u8,
    /// The number of writes that were compared with the journal.
    checked: usize,
    view: Option<ViewInfo>,
    sides: Vec<Vec<UserName>>,
    transitional: Option<Vec<UserName>>,
    /// The messages that the endpoint had no room for.
    message: Option<Bytes>,
    direct: Option<(UserName, Bytes)>,
    has_ended: bool,
}

impl ReplicaHost {
    pub(super) fn new(boot: Boot, setup: Rc<Setup>, journal: Rc<RefCell<Journal>>) -> ReplicaHost {
        let mut config =
            Config { protection: boot.protection, seed: boot.seed, ..Config::new(boot.name, [0; 32]) };
        config.addresses.push(boot.host.address());
        config.suspect_after = setup.suspect_after;
        let mut endpoint = Endpoint::new(config, boot.now);
        endpoint.limit_capabilities(boot.capabilities);
        for peer in (0..setup.hosts).map(HostId).filter(|&peer| peer != boot.host) {
            endpoint.add_peer(boot.now, peer.address());
        }
        let opening = Opening { history: Some(0), shows_partitions: true, ..Opening::new(Order::Safe) };
        let has_ended = endpoint.open(boot.now, setup.group, opening).is_err();
        // The initial states differ, so a member that keeps its own is noticed.
        let initial = Registers { writes: vec![(u8::MAX, boot.seed)], padding: "x".repeat(setup.padding) };
        ReplicaHost {
            replication: Replication::new(boot.name, setup.voters.clone(), setup.patience, initial),
            setup,
            journal,
            name: boot.name,
            endpoint,
            rng: Rng::from_seed(boot.seed),
            call_at: boot.now,
            open: BTreeMap::new(),
            successes: 0,
            losses: 0,
            checked: 0,
            view: None,
            sides: Vec::new(),
            transitional: None,
            message: None,
            direct: None,
            has_ended,
        }
    }

    fn call(&mut self, context: &HostContext<'_>) {
        self.call_at = context.now + self.rng.between(Duration::from_millis(1), self.setup.pause);
        let mut journal = self.journal.borrow_mut();
        if journal.phase == Phase::Recovering && context.host == HostId(0) {
            self.replication.recover(context.now, 1);
        }
        let calls = if self.rng.chance(1, 8) { 4 } else { 1 };
        for _ in 0..if journal.phase == Phase::Quiet || self.open.len() >= OPEN_MAX { 0 } else { calls } {
            let (register, at) = (self.rng.below(12) as u8, context.world_now.as_micros() as i64);
            let written = self.rng.chance(2, 3).then_some(journal.calls.len() as u64 + 1);
            let padding =
                "y".repeat(if self.rng.chance(1, 40) { self.rng.below(64_000) as usize } else { 0 });
            let command =
                written.and_then(|value| postcard::to_stdvec(&Swap { register, value, padding }).ok());
            self.open.insert(self.replication.submit(context.now, command), journal.calls.len());
            journal.calls.push(Called { register, written, at, seen: Seen::Unknown });
        }
    }

    fn handle(&mut self, delivery: Delivery, context: &HostContext<'_>) -> Result<(), Broken> {
        match delivery {
            Delivery::Batch(batch) => {
                if batch.uniform() != Some(true) && self.transitional.is_none() {
                    return Err(("partitions", "a message that is not uniform had no warning".to_owned()));
                }
                for message in batch {
                    let handled = self.replication.handle_message(context.now, &message);
                    handled.map_err(|error| ("replicas continue", error.to_string()))?;
                    self.finish_calls(context)?;
                }
            }
            Delivery::Transitional(members) => self.transitional = Some(members),
            Delivery::Sides(sides) => self.sides = sides,
            Delivery::Event(Event::Joined { view, .. } | Event::View { view, .. }) => {
                self.replication.handle_view(view.id, view.names());
                let (id, sides) = (view.id, std::mem::take(&mut self.sides));
                let from = self.view.replace(view).map(|view| view.id);
                let arrival =
                    Arrival { name: self.name, from, sides, transitional: self.transitional.take() };
                self.journal.borrow_mut().arrive(id, arrival).map_err(|what| ("partitions", what))?;
            }
            Delivery::Event(Event::Private { from, id, payload, .. }) => {
                self.endpoint.accept_private(context.now, id);
                // A conversation that breaks off loses some messages. Like all faults, that must end.
                if self.rng.chance(1, 200) && self.losses < 2 {
                    self.losses += 1;
                } else {
                    let handled = self.replication.handle_direct(context.now, from, &payload);
                    handled.map_err(|error| ("replicas continue", error.to_string()))?;
                }
            }
            Delivery::Event(event @ (Event::Refused { .. } | Event::Left { .. })) => {
                return Err(("replicas continue", format!("{event:?}")));
            }
            Delivery::Event(_) => {}
        }
        Ok(())
    }

    /// Records the calls that have ended, and the state.
    fn finish_calls(&mut self, context: &HostContext<'_>) -> Result<(), Broken> {
        let (mut journal, now) = (self.journal.borrow_mut(), context.world_now.as_micros() as i64);
        while let Some((ticket, outcome)) = self.replication.poll_outcome() {
            let Some(call) = self.open.remove(&ticket).map(|at| &mut journal.calls[at]) else { continue };
            self.successes += u64::from(matches!(outcome, Outcome::Applied(_)));
            call.seen = match (outcome, self.replication.state()) {
                (Outcome::Applied(former), _) => Seen::Value(now, former),
                (Outcome::Passed(_), Some((state, _))) => Seen::Value(now, state.get(call.register)),
                (Outcome::Refused(_), _) => Seen::Refused,
                (Outcome::Passed(_) | Outcome::Unknown, _) => Seen::Unknown,
            };
        }
        let state = self.replication.state().filter(|(_, applied)| *applied > 0);
        let writes = state.map_or(&[][..], |(state, _)| &state.writes);
        let (status, open, successes) = (self.replication.status(), self.open.len(), self.successes);
        journal.standings.insert(context.host, Standing { status, writes: writes.len(), open, successes });
        let checked = std::mem::replace(&mut self.checked, writes.len());
        journal
            .observe(context.host, writes, checked.min(writes.len()))
            .map_err(|what| ("one sequence", what))
    }

    /// Sends until the endpoint is busy. Returns whether it took anything.
    fn send(&mut self, now: Instant) -> bool {
        let (group, mut has_sent) = (self.setup.group, false);
        while let Some(message) =
            self.message.take().or_else(|| self.replication.poll_message().map(Bytes::from))
        {
            if self.endpoint.send(now, group, message.clone()).is_err() {
                self.message = Some(message);
                break;
            }
            has_sent = true;
        }
        let next =
            |replication: &mut Replication<_>| replication.poll_direct().map(|(to, it)| (to, it.into()));
        while let Some((to, message)) = self.direct.take().or_else(|| next(&mut self.replication)) {
            let member = self.view.iter().flat_map(|view| &view.members).find(|member| member.name == to);
            let Some(node) = member.and_then(|member| self.endpoint.correspondent(group, member.id)) else {
                continue;
            };
            if self.endpoint.send_private(now, &node, message.clone()).is_err() {
                self.direct = Some((to, message));
                break;
            }
            has_sent = true;
        }
        has_sent
    }

    fn turn(&mut self, context: &HostContext<'_>) -> Result<bool, Broken> {
        let mut has_worked = false;
        while let Some(delivery) = self
            .endpoint
            .poll_group(self.setup.group)
            .or_else(|| self.endpoint.poll_private().map(Into::into))
        {
            self.handle(delivery, context)?;
            has_worked = true;
        }
        if self.call_at <= context.now {
            self.call(context);
        }
        self.replication.handle_timeout(context.now);
        self.finish_calls(context)?;
        Ok(self.send(context.now) || has_worked)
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
        Wakeup::earliest(self.replication.poll_timeout(), Some(Wakeup { at: self.call_at, reason: "client" }))
    }

    fn wants(&self, group: GroupName) -> bool {
        group == self.setup.group
    }

    fn status(&self) -> String {
        let view = self.view.as_ref().map(|view| (view.id, view.names().collect::<Vec<_>>()));
        format!(
            "{:?} with {} writes and {} calls, in {view:?}",
            self.replication.status(),
            self.checked,
            self.open.len()
        )
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
