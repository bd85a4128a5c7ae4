//! The simulated world. Its virtual time jumps from one arrival or deadline to the next.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::{Endpoint, LastAudit, MemberStatus, Stats, Traffic};
use decury::order::Order;
use serde::{Deserialize, Serialize};

use super::adversary::Adversary;
use super::cast_forger::CastForger;
use super::checks::Violation;
use super::directory::SimDirectory;
use super::forger::Forger;
use super::history::RunHistory;
use super::host::{Habits, Host, fire, read};
use super::host_event::HostEvent;
use super::host_id::HostId;
use super::inspection;
use super::logs;
use super::network::{Network, NetworkRule, RuleId};
use super::payload::payload;
use super::program::{Boot, Disk, HostContext, Starter, UserCommand};
use super::tcp::Effects;
use super::trace::Trace;
use super::transport::Wire;

pub use super::transport::RunCost;

/// Turns that a host's own deadlines alone may cause in one millisecond. More count as spinning.
const WAKEUPS_PER_MILLISECOND: u32 = 200;
/// How long after healing a datagram may still arrive that a fault has delayed.
const LATE: Duration = Duration::from_secs(1);

/// A fault that happens once an event has been counted often enough.
///
/// Traps reach the moments that chance alone hardly hits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Trap {
    /// The event to count.
    pub trigger: Trigger,
    /// The count at which the trap springs.
    pub count: u64,
    /// The fault.
    pub what: Mishap,
}

/// The event that springs a trap.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Trigger {
    /// Frames that match a watching rule.
    Frames(NetworkRule),
    /// A host delivers a message of a group.
    Delivery(HostId),
}

/// The fault that a trap causes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Mishap {
    /// Kills a host.
    Kill(HostId),
    /// Stops a host's process for a time.
    Pause(HostId, Duration),
    /// Applies rules for a time.
    Rules(Vec<NetworkRule>, Duration),
}

/// A trap that is set.
#[derive(Clone, Debug)]
struct Set {
    counter: Counter,
    /// The count at which it springs.
    at: u64,
    what: Mishap,
}

#[derive(Clone, Copy, Debug)]
enum Counter {
    Frames(RuleId),
    Deliveries(HostId),
}

/// One run: hosts, the network between them, and the time.
#[derive(Clone)]
pub struct World {
    now: Instant,
    hosts: Vec<Host>,
    wire: Wire,
    rng: Rng,
    payloads: u64,
    /// Whether new programs seal their datagrams. Rules for frames then apply to whole datagrams.
    pub is_sealed: bool,
    /// When temporary rules end.
    ends: Vec<(Instant, RuleId)>,
    traps: Vec<Set>,
    /// Disturbed links, as last reported to the checks.
    disturbed: BTreeSet<(HostId, HostId)>,
    /// The directory in which groups are found.
    pub directory: SimDirectory,
    /// The history of the run.
    pub history: RunHistory,
}

impl World {
    /// Creates a world without hosts, whose random events follow from `seed`.
    pub fn new(seed: u64) -> World {
        let mut rng = Rng::from_seed(seed);
        World {
            now: Instant::ZERO,
            hosts: Vec::new(),
            wire: Wire::new(rng.fork()),
            payloads: 0,
            is_sealed: false,
            ends: Vec::new(),
            traps: Vec::new(),
            disturbed: BTreeSet::new(),
            directory: SimDirectory::new(),
            history: RunHistory::default(),
            rng,
        }
    }

    /// Starts a trace that keeps the last `keep` lines, and prints all lines if `print` is set.
    pub fn trace(&mut self, keep: usize, print: bool) {
        self.history.trace = Some(Trace::new(keep, print));
    }

    /// Returns the time.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Returns the cost of the run so far.
    pub fn figures(&self) -> RunCost {
        self.wire.figures
    }

    /// Returns the first broken promise.
    pub fn violation(&self) -> Option<&Violation> {
        self.history.violation()
    }

    /// Returns all hosts.
    pub fn hosts(&self) -> impl Iterator<Item = HostId> + use<> {
        (0..self.hosts.len()).map(HostId)
    }

    /// Returns the protocol's counters of the program that runs on a host now.
    pub fn stats(&self, host: HostId) -> Stats {
        self.hosts[host.0].program.as_ref().map(|program| program.stats()).unwrap_or_default()
    }

    /// Returns the bytes that the endpoint on a host has sent and received.
    pub fn traffic(&self, host: HostId) -> Traffic {
        let endpoint = self.hosts[host.0].program.as_ref().and_then(|program| program.endpoint());
        endpoint.map(Endpoint::traffic).unwrap_or_default()
    }

    /// Returns how a host reaches each member of a group.
    pub fn members(&self, host: HostId, group: GroupName) -> Vec<MemberStatus> {
        self.hosts[host.0].program.as_ref().map(|program| program.members(group)).unwrap_or_default()
    }

    /// Whether the host's program is running or merely stopped.
    pub fn is_up(&self, host: HostId) -> bool {
        self.hosts[host.0].program.is_some()
    }

    /// Adds a host without starting it. Its user has the host's name, `n0`, `n1`, ...
    pub fn add_host(&mut self, habits: Habits, starter: Starter) -> HostId {
        let id = HostId(self.hosts.len());
        if habits.multicast {
            self.wire.listeners.push(id);
        }
        match id.to_string().parse() {
            Ok(name) => self.hosts.push(Host::new(id, name, habits, starter)),
            Err(error) => unreachable!("{id}: {error}"),
        }
        self.history.record(self.now, id, HostEvent::Clock(habits.clock));
        if habits.rests {
            self.history.record(self.now, id, HostEvent::Rests);
        }
        id
    }

    /// Returns a host's habits. Change them only while it is down.
    pub fn habits(&mut self, id: HostId) -> &mut Habits {
        &mut self.hosts[id.0].habits
    }

    /// Starts a host's program, unless it runs. Each start has a new incarnation.
    pub fn start(&mut self, id: HostId) {
        let (now, random @ [_, seed]) = (self.now, [self.rng.bits(), self.rng.bits()]);
        let host = &mut self.hosts[id.0];
        if host.program.is_some() {
            return;
        }
        let name = host.name;
        let disk = host.disk.take();
        let protection = Boot::protection(id, name, self.is_sealed, random);
        let incarnation = protection.incarnation();
        let local = host.habits.clock.local(now);
        let bounds = host.habits.bounds();
        let Habits { rests, multicast, textbook, .. } = host.habits;
        let boot =
            Boot { host: id, name, protection, bounds, rests, multicast, textbook, seed, now: local, disk };
        let remembers = match &boot.disk {
            Some(Disk::Node(disk)) => Some(HostEvent::Restored { former: disk.restored().former }),
            Some(Disk::Tracker(_)) | None => None,
        };
        host.program = Some((host.starter)(boot));
        host.last_audit = LastAudit::default();
        host.boots += 1;
        self.history.record(now, id, HostEvent::Started { incarnation, name });
        remembers.into_iter().for_each(|what| self.history.record(now, id, what));
        self.turn(id);
    }

    /// Kills a host's program, as kill -9 does.
    ///
    /// All that it knew is gone. Data that its kernel has taken still leaves.
    pub fn kill(&mut self, id: HostId) {
        let host = &mut self.hosts[id.0];
        if let Some(program) = host.program.take() {
            host.disk = program.disk();
            host.inbox.clear();
            (host.paused_until, host.stalled_until, host.due) = (None, None, None);
            self.history.record(self.now, id, HostEvent::Killed);
            self.wire.host_down(self.now, id, &mut self.hosts, &mut self.history);
        }
    }

    /// Lets a host's user end the program.
    pub fn quit(&mut self, host: HostId) {
        self.command(host, UserCommand::Quit);
    }

    /// Stops a host's process for a time. Input waits in its socket meanwhile.
    pub fn pause(&mut self, id: HostId, duration: Duration) {
        let until = self.now + duration;
        let host = &mut self.hosts[id.0];
        if host.program.is_some() {
            host.paused_until = Some(until);
            host.due = Some(until);
            self.note(format_args!("{id} is stopped until {until}"));
            self.history.record(self.now, id, HostEvent::Stopped(until));
        }
    }

    /// Whether a host's program is stopped.
    pub fn is_paused(&self, id: HostId) -> bool {
        self.hosts[id.0].paused_until.is_some_and(|until| self.now < until)
    }

    /// Lets a host's user read nothing for a time, while its protocol continues.
    pub fn stall(&mut self, id: HostId, duration: Duration) {
        let until = self.now + duration;
        self.hosts[id.0].stalled_until = Some(until);
        self.note(format_args!("{id} reads nothing until {until}"));
        // The host's reports come late, which is as good as a stopped host.
        self.history.record(self.now, id, HostEvent::Stopped(until));
    }

    /// Lets a host's disk commit nothing for a time. A crash loses what is written meanwhile.
    pub fn stall_disk(&mut self, id: HostId, duration: Duration) {
        self.note(format_args!("the disk of {id} stalls for {duration:?}"));
        let host = &mut self.hosts[id.0];
        if let Some(program) = &mut host.program {
            program.stall_disk(host.habits.clock.local(self.now + duration));
            self.history.record(self.now, id, HostEvent::DiskStalled(self.now + duration));
        }
    }

    /// Lets a host's user join a group.
    pub fn join(&mut self, host: HostId, group: GroupName, order: Order) {
        self.command(host, UserCommand::Join { group, order });
    }

    /// Lets a host's user leave a group.
    pub fn leave(&mut self, host: HostId, group: GroupName) {
        self.command(host, UserCommand::Leave { group });
    }

    /// Sends a message of `size` bytes, different from all others.
    ///
    /// Does nothing if the host's user is not in the group.
    pub fn send(&mut self, host: HostId, group: GroupName, size: usize) {
        self.send_together(host, group, 1, size);
    }

    /// Sends `count` such messages in one turn, so that short ones travel in batches.
    pub fn send_together(&mut self, host: HostId, group: GroupName, count: usize, size: usize) {
        let payloads = (self.payloads + 1..).take(count).map(|serial| payload(serial, size)).collect();
        self.payloads += count as u64;
        self.command(host, UserCommand::Send { group, payloads });
    }

    /// Sends a private message of `size` bytes from one host's user to another's.
    ///
    /// Does nothing if the receiver is not known to be in reach.
    pub fn say(&mut self, host: HostId, to: HostId, size: usize) {
        self.payloads += 1;
        let to = self.hosts[to.0].name;
        self.command(host, UserCommand::Say { to, payload: payload(self.payloads, size) });
    }

    /// Gives a host a command, unless it is down or stopped.
    pub fn command(&mut self, id: HostId, command: UserCommand) {
        let now = self.now;
        let host = &mut self.hosts[id.0];
        if host.paused_until.is_some_and(|until| now < until) {
            return;
        }
        if let Some(program) = &mut host.program {
            let (directory, history) = (&mut self.directory, &mut self.history);
            let local = host.habits.clock.local(now);
            program.command(
                command,
                &mut HostContext { now: local, world_now: now, host: id, directory, history },
            );
            // Like a datagram, a command may cause a turn of its own.
            host.wakeups = (0, 0);
            self.turn(id);
        }
    }

    /// Returns the network between the hosts.
    pub fn network(&mut self) -> &mut Network {
        &mut self.wire.network
    }

    /// Adds a rule.
    pub fn add_rule(&mut self, rule: NetworkRule) -> RuleId {
        self.note(format_args!("RULE {rule:?}"));
        let id = self.wire.network.add(rule);
        self.record_links();
        id
    }

    /// Reports to the checks which links are disturbed.
    fn record_links(&mut self) {
        let links = self.wire.network.disturbed(self.hosts.len());
        if links != self.disturbed {
            self.disturbed.clone_from(&links);
            self.history.record(self.now, HostId(0), HostEvent::Disturbed(links));
        }
    }

    /// Adds a rule for a time.
    pub fn add_rule_for(&mut self, rule: NetworkRule, duration: Duration) -> RuleId {
        let id = self.add_rule(rule);
        self.ends.push((self.now + duration, id));
        id
    }

    /// Sets a trap.
    pub fn set_trap(&mut self, trap: Trap) {
        let counter = match trap.trigger {
            Trigger::Frames(rule) => Counter::Frames(self.add_rule(rule)),
            Trigger::Delivery(host) => Counter::Deliveries(host),
        };
        let at = self.count(counter) + trap.count;
        self.traps.push(Set { counter, at, what: trap.what });
    }

    fn count(&self, counter: Counter) -> u64 {
        match counter {
            Counter::Frames(rule) => self.hits(rule),
            Counter::Deliveries(host) => self.history.deliveries(host),
        }
    }

    fn spring_traps(&mut self) {
        while let Some(index) = self.traps.iter().position(|trap| self.count(trap.counter) >= trap.at) {
            let Set { counter, what, .. } = self.traps.swap_remove(index);
            self.note(format_args!("A TRAP: {what:?}"));
            if let Counter::Frames(rule) = counter {
                self.remove_rule(rule);
            }
            match what {
                Mishap::Kill(host) => self.kill(host),
                Mishap::Pause(host, duration) => self.pause(host, duration),
                Mishap::Rules(rules, duration) => {
                    rules.into_iter().for_each(|rule| {
                        self.add_rule_for(rule, duration);
                    });
                }
            }
        }
    }

    /// Removes a rule. Datagrams that it held are delivered now.
    pub fn remove_rule(&mut self, id: RuleId) {
        self.note(format_args!("rule {id:?} ends"));
        let held = self.wire.network.remove(id);
        self.record_links();
        self.wire.let_go(self.now, held);
    }

    /// Removes a rule. Datagrams that it held are lost.
    pub fn discard_rule(&mut self, id: RuleId) {
        self.note(format_args!("rule {id:?} ends, with what it held"));
        self.wire.network.remove(id);
        self.record_links();
    }

    /// For a time, follows one in `one_in` datagrams with a forged copy. Promises are not checked meanwhile.
    pub fn forge(&mut self, duration: Duration, one_in: u64, rng: Rng) {
        self.note(format_args!("A FORGER copies one in {one_in} for {duration:?}"));
        self.wire.forger = Some(Forger::new(rng, self.now + duration, one_in));
        self.history.excuse();
    }

    /// For a time, adds a datagram of an adversary without keys after one in `one_in`. All promises hold meanwhile.
    pub fn attack(&mut self, duration: Duration, one_in: u64, rng: Rng) {
        self.note(format_args!("AN ADVERSARY answers one in {one_in} for {duration:?}"));
        self.wire.adversary = Some(Adversary::new(rng, self.now + duration, one_in));
    }

    /// For a time, a member forges one in `one_in` casts with the key that it shares. All promises hold meanwhile.
    pub fn forge_casts(&mut self, duration: Duration, one_in: u64, rng: Rng) {
        self.note(format_args!("A MEMBER forges one in {one_in} casts for {duration:?}"));
        self.wire.cast_forger = Some(CastForger::new(rng, self.now + duration, one_in));
    }

    /// Removes all rules, loses the datagrams that they have delayed for long, and resumes all stopped hosts.
    pub fn heal(&mut self) {
        self.note(format_args!("ALL IS HEALED"));
        self.wire.forger = None;
        self.wire.adversary = None;
        self.wire.cast_forger = None;
        self.wire.queue.cut_off(self.now + LATE);
        self.traps.clear();
        self.ends.clear();
        let held = self.wire.network.heal();
        self.record_links();
        self.wire.let_go(self.now, held);
        self.directory.set_down(false);
        for index in 0..self.hosts.len() {
            self.hosts[index].paused_until = None;
            self.hosts[index].stalled_until = None;
            if let Some(program) = &mut self.hosts[index].program {
                program.stall_disk(Instant::ZERO);
            }
            self.turn(HostId(index));
        }
    }

    /// Adds a line to the trace.
    pub fn note(&mut self, text: std::fmt::Arguments<'_>) {
        if let Some(trace) = &mut self.history.trace {
            trace.line(self.now, text);
        }
    }

    /// Runs the world up to and including `until`, or until a promise is broken.
    pub fn run_to(&mut self, until: Instant) {
        while self.violation().is_none() && self.step(until) {}
        self.now = self.now.max(until);
    }

    /// Runs the world for this duration.
    pub fn run_for(&mut self, duration: Duration) {
        self.run_to(self.now + duration);
    }

    /// Runs the world until `done`, for `within` at most.
    ///
    /// Returns whether it was done without a broken promise.
    pub fn run_until(&mut self, within: Duration, mut done: impl FnMut(&World) -> bool) -> bool {
        let limit = self.now + within;
        loop {
            if self.violation().is_some() {
                return false;
            }
            if done(self) {
                return true;
            }
            if !self.step(limit) {
                self.now = self.now.max(limit);
                return self.violation().is_none() && done(self);
            }
        }
    }

    /// Processes the next event unless it lies after `limit`. Returns whether there was one.
    pub fn step_to(&mut self, limit: Instant) -> bool {
        self.step(limit)
    }

    /// Returns how many datagrams a rule has affected.
    pub fn hits(&self, rule: RuleId) -> u64 {
        self.wire.network.hits(rule)
    }

    /// Returns how many datagrams a rule holds back.
    pub fn held(&self, rule: RuleId) -> usize {
        self.wire.network.held(rule)
    }

    /// Processes the next arrival or deadline unless it lies after `limit`. Returns whether there was one.
    fn step(&mut self, limit: Instant) -> bool {
        let turn = self.hosts.iter().filter_map(|host| Some((host.due?, host.id))).min();
        let arrival = self.wire.queue.next_at();
        let next = arrival.into_iter().chain(turn.map(|(due, _)| due)).min();
        if let Some((end, id)) = self.ends.iter().copied().min().filter(|end| end.0 <= limit)
            && next.is_none_or(|next| end <= next)
        {
            self.now = self.now.max(end);
            self.ends.retain(|other| other.1 != id);
            self.remove_rule(id);
            return true;
        }
        match (arrival, turn) {
            // Arrivals come first, so that one turn reads everything that arrives at the same time.
            (Some(at), turn) if at <= limit && turn.is_none_or(|(due, _)| at <= due) => {
                self.now = self.now.max(at);
                self.wire.arrive(self.now, &mut self.hosts, &mut self.history);
            }
            (_, Some((due, host))) if due <= limit => {
                self.now = self.now.max(due);
                self.turn(host);
                if !self.traps.is_empty() {
                    self.spring_traps();
                }
            }
            _ => return false,
        }
        true
    }

    /// Takes a host's turn: reads input, does what is due, sends, and lets its user read the reports.
    fn turn(&mut self, id: HostId) {
        let now = self.now;
        let World { hosts, wire, directory, history, rng, .. } = self;
        let host = &mut hosts[id.0];
        if host.paused_until.is_some_and(|until| now < until) {
            return;
        }
        host.paused_until = None;
        host.due = None;
        let Some(mut program) = host.program.take() else { return };
        wire.figures.turns += 1;
        let local = host.habits.clock.local(now);
        let reads = !host.inbox.is_empty();
        for input in host.inbox.drain(..) {
            read(&mut *program, local, input);
        }
        let nudge = host.habits.nudges && rng.chance(1, 8);
        if reads {
            host.wakeups = (0, 0);
        }
        if let Some(due) = fire(&mut *program, local, nudge)
            && host.count_wakeup(now) > WAKEUPS_PER_MILLISECOND
        {
            let what = format!("{id} spins on its deadline '{}'", due.reason);
            history.violate(Violation { at: now, promise: "no spinning", what });
        }
        let mut effects = Effects::default();
        wire.drain(now, local, id, &mut *program, &mut effects, history);
        if host.stalled_until.is_none_or(|until| until <= now) {
            host.stalled_until = None;
            // This follows the programs' loops: reading may make room, or cause something to be sent.
            while program.attend(&mut HostContext {
                now: local,
                world_now: now,
                host: id,
                directory,
                history,
            }) {
                wire.drain(now, local, id, &mut *program, &mut effects, history);
            }
        }
        let ended = program.has_ended();
        host.program = Some(program);
        host.plan_turn(now);
        inspection::audit(now, host, history);
        wire.apply(now, hosts, effects, history);
        for line in logs::take() {
            self.note(format_args!("{id} logs: {line}"));
        }
        if ended {
            self.kill(id);
        }
    }

    /// Checks every host's bounded lengths.
    pub fn check_gauges(&mut self) {
        inspection::check_gauges(self.now, &self.hosts, &mut self.history);
    }

    /// Whether the machines have taken all commands of their users.
    pub fn is_flushed(&self) -> bool {
        self.hosts.iter().filter_map(|host| host.program.as_ref()).all(|program| program.is_flushed())
    }

    /// Whether any node is in the middle of a change of the group's view.
    pub fn is_frozen(&self, group: GroupName) -> bool {
        let programs = self.hosts.iter().filter_map(|host| host.program.as_ref());
        programs.filter_map(|program| program.endpoint()).any(|endpoint| endpoint.is_frozen(group))
    }

    /// Whether the user of a running host wants to be in the group.
    pub fn wants(&self, host: HostId, group: GroupName) -> bool {
        self.hosts[host.0].program.as_ref().is_some_and(|program| program.wants(group))
    }

    /// Describes every host's state for a failure report.
    pub fn statuses(&self) -> String {
        let status = |host: &Host| match &host.program {
            None => format!("{}: down\n", host.id),
            Some(program) => {
                let stopped =
                    host.paused_until.map_or_else(String::new, |until| format!("stopped until {until}, "));
                format!("{}: {stopped}{}\n", host.id, program.status())
            }
        };
        self.hosts.iter().map(status).collect()
    }
}
