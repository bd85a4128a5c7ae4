//! A client that keeps reading and writing at one replica, repeats commands and changes the voters.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::replica::{Change, CommandId, Engine, Outcome, Request};

use super::journal::{Journal, Phase};
use super::setup::{Setup, choose};
use crate::linearizable::{Called, Registers, Seen, Swap};
use crate::sim::HostId;
use crate::sim::program::HostContext;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attempt {
    Only,
    /// The command has an id, and is repeated if its outcome is unknown.
    First,
    Repeated,
}

#[derive(Clone)]
pub(super) struct Client {
    id: u64,
    host: HostId,
    rng: Rng,
    pub(super) call_at: Instant,
    /// The open calls by ticket, with their places in the journal.
    open: BTreeMap<u64, (usize, Attempt)>,
    /// The ticket of the change that the run has ordered.
    ordered_change: Option<u64>,
    pub(super) successes: u64,
}

impl Client {
    pub(super) fn new(now: Instant, host: HostId, id: u64) -> Client {
        Client {
            id,
            host,
            rng: Rng::from_seed(id),
            call_at: now,
            open: BTreeMap::new(),
            ordered_change: None,
            successes: 0,
        }
    }

    pub(super) fn open(&self) -> usize {
        self.open.len()
    }

    pub(super) fn call(
        &mut self,
        engine: &mut Engine,
        setup: &Setup,
        journal: &mut Journal,
        context: &HostContext<'_>,
    ) {
        let now = context.now;
        self.call_at = now + self.rng.between(Duration::from_millis(1), setup.pause);
        if journal.phase == Phase::Recovering && context.host == HostId(0) {
            engine.submit(now, Request::Recovery(1));
        }
        if let Some((_, change)) = journal.ordered_change.take_if(|(host, _)| *host == context.host) {
            self.ordered_change = Some(engine.submit(now, Request::Change(Box::new(change))));
        }
        if journal.is_lull {
            return;
        }
        engine.watch_health(now);
        if journal.phase == Phase::Quiet || self.open.len() >= setup.open_max {
            return;
        }
        if !setup.changing.is_empty() && self.rng.chance(setup.pause.as_millis() as u64, 4_000) {
            let member = choose(&mut self.rng, &setup.changing);
            let change = choose(&mut self.rng, &[Change::Add(member), Change::Remove(member)]);
            engine.submit(now, Request::Change(Box::new(change)));
        }
        if self.rng.chance(setup.pause.as_millis() as u64, 8_000) {
            engine.submit(now, Request::Comparison);
        }
        // A repeat may come after many other callers.
        if self.rng.chance(1, 4)
            && let Some(place) = journal.unknown.pop()
        {
            return self.submit(engine, now, journal, place, Attempt::Repeated);
        }
        for _ in 0..if self.rng.chance(1, 8) { 4 } else { 1 } {
            let place = journal.calls.len();
            let register = self.rng.below(12) as u8;
            let written = self.rng.chance(2, 3).then_some(place as u64 + 1);
            let at = context.world_now.as_micros() as i64;
            journal.calls.push(Called { register, written, at, seen: Seen::Unknown });
            let has_id = written.is_some() && !setup.is_careless && self.rng.chance(1, 4);
            journal.authors.extend(written.filter(|_| !has_id).map(|value| (value, self.id)));
            self.submit(engine, now, journal, place, if has_id { Attempt::First } else { Attempt::Only });
        }
    }

    fn submit(
        &mut self,
        engine: &mut Engine,
        now: Instant,
        journal: &Journal,
        place: usize,
        attempt: Attempt,
    ) {
        let Called { register, written, .. } = journal.calls[place];
        let is_large = match journal.only_large_from {
            Some(host) => host == self.host && self.rng.chance(1, 4),
            None => self.rng.chance(1, 40),
        };
        let padding = "y".repeat(if is_large { self.rng.below(64_000) as usize } else { 0 });
        let command = written.and_then(|value| postcard::to_stdvec(&Swap { register, value, padding }).ok());
        let id = (attempt != Attempt::Only).then(|| CommandId::new(&place.to_string(), 1));
        let request = command.map_or(Request::Barrier, |command| Request::Command(command, id));
        self.open.insert(engine.submit(now, request), (place, attempt));
    }

    pub(super) fn finish(
        &mut self,
        journal: &mut Journal,
        world_now: Instant,
        state: &Registers,
        (ticket, outcome): (u64, Outcome<u64>),
    ) {
        journal.is_change_done |=
            self.ordered_change == Some(ticket) && matches!(outcome, Outcome::Passed(_));
        let Some((place, attempt)) = self.open.remove(&ticket) else { return };
        let now = world_now.as_micros() as i64;
        let call = &mut journal.calls[place];
        match (outcome, call.written) {
            (Outcome::Applied(former), _) => {
                self.successes += 1;
                call.seen = Seen::Value(now, former);
                // Its answer may be lost on the way to the caller.
                if attempt == Attempt::First && self.rng.chance(1, 8) {
                    call.seen = Seen::Unknown;
                    journal.unknown.insert(0, place);
                }
            }
            (Outcome::Passed(_), None) => call.seen = Seen::Value(now, state.get(call.register)),
            (Outcome::Passed(_), Some(value)) => {
                assert!(
                    state.writes.contains(&(call.register, value)),
                    "{value} was skipped, and never applied"
                );
                journal.reach("repetitions without an effect");
            }
            (Outcome::Refused(_), _) if attempt != Attempt::Repeated => call.seen = Seen::Refused,
            _ if attempt == Attempt::Only => {}
            _ => journal.unknown.push(place),
        }
    }
}
