//! Runs a plan: a safety phase under its faults, then everything heals and must converge.

pub mod lasting;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::limits::MEMBERS_MAX;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::ViewMember;

use super::checks::Violation;
use super::endpoint;
use super::host::Habits;
use super::host_id::HostId;
use super::members::Stay;
use super::panics;
use super::plan::{Plan, Step};
use super::program::{Starter, UserCommand};
use super::session;
use super::tracker;
use super::world::{RunCost, World};

/// Time after healing within which all members must be in one view.
///
/// It covers the membership's longest back-off (30 s), the suspicion time and some view changes.
pub const CONVERGE_WITHIN: Duration = Duration::from_secs(90);
/// Time within which any two nodes reach each other again. An unresponsive node is probed every two seconds.
const FIND_WITHIN: Duration = Duration::from_secs(3);
/// The same if nodes rest. They also notice a crash within this time, although no one writes.
const RESTING_FIND_WITHIN: Duration = Duration::from_secs(58);
/// Time for which nodes that all rest are observed, and the bytes that each may send to each other host meanwhile.
pub(super) const RESTING_FOR: Duration = Duration::from_secs(60);
pub(super) const RESTING_BYTES: u64 = 3_000;
/// Time within which a session that has lost its tracker signs in again. It retries after at most five seconds.
const SIGN_IN_WITHIN: Duration = Duration::from_secs(6);
/// Time after that within which a message must be delivered everywhere.
pub const DELIVER_WITHIN: Duration = Duration::from_secs(20);
/// Time within which a group recovers from forged datagrams. A stuck view is replaced after ten seconds.
const GET_OVER_WITHIN: Duration = Duration::from_secs(30);
/// Time within which a member leaves or joins if there are no faults.
const LEAVE_WITHIN: Duration = Duration::from_secs(5);
/// Duration of the idle phase after that.
const IDLE_FOR: Duration = Duration::from_secs(3);
/// Datagrams that an idle node may send to each other node within the suspicion time, which paces the heartbeats.
const IDLE_DATAGRAMS: u64 = 40;
/// How long a full view is observed.
const FULL_FOR: Duration = Duration::from_secs(3);
/// Interval at which bounded lengths are checked.
const GAUGE_EVERY: Duration = Duration::from_millis(250);

/// The result of a run.
#[derive(Clone, Debug)]
pub struct RunOutcome {
    /// The first broken promise, if any. A panic counts as one.
    pub violation: Option<Violation>,
    /// The cost of the run.
    pub figures: RunCost,
    /// Number of delivered messages.
    pub delivered: u64,
    /// A fingerprint that is equal for any two runs of one plan.
    pub fingerprint: u64,
    /// The virtual time at the end.
    pub ended: Instant,
}

/// Runs a plan to its end.
pub fn run(plan: &Plan) -> RunOutcome {
    run_hosts(plan, &starter(plan))
}

/// Returns the starter for the programs of a plan's users.
pub(crate) fn starter(plan: &Plan) -> Starter {
    let trackers = plan.tracker().into_iter().map(HostId::address).collect();
    match plan.sessions {
        true => session::starter(trackers, plan.meeting.clone(), plan.suspect_after),
        false => endpoint::starter(plan.suspect_after),
    }
}

/// Runs a plan to its end on hosts that `starter` starts.
pub(crate) fn run_hosts(plan: &Plan, starter: &Starter) -> RunOutcome {
    conduct(plan, starter, World::new(plan.seed)).0
}

/// Runs a plan to its end and prints everything that happens.
pub fn run_printed(plan: &Plan) -> RunOutcome {
    let mut world = World::new(plan.seed);
    world.trace(0, true);
    conduct(plan, &starter(plan), world).0
}

/// Runs a plan to its end. Also returns the final world, with the last `keep` lines of its trace.
pub(crate) fn run_traced(plan: &Plan, starter: &Starter, keep: usize) -> (RunOutcome, World) {
    let mut world = World::new(plan.seed);
    world.trace(keep, false);
    conduct(plan, starter, world)
}

fn conduct(plan: &Plan, starter: &Starter, world: World) -> (RunOutcome, World) {
    conduct_with(world, |world| SimRun::new(plan, starter, world).all())
}

/// Lets `run` use a world. A panic counts as a violation.
pub(super) fn conduct_with(mut world: World, run: impl FnOnce(&mut World)) -> (RunOutcome, World) {
    let panicked = catch_unwind(AssertUnwindSafe(|| run(&mut world))).err();
    let panicked = panicked.map(|payload| {
        let text = payload.downcast_ref::<String>().cloned();
        text.or_else(|| payload.downcast_ref::<&str>().map(|&text| text.to_owned())).unwrap_or_default()
    });
    if let Some(text) = panicked {
        let what = format!("'{}' {}", text, panics::panic_place());
        world.history.violate(Violation { at: world.now(), promise: "no panic", what });
    }
    let outcome = RunOutcome {
        violation: world.violation().cloned(),
        figures: world.figures(),
        delivered: world.history.delivered(),
        fingerprint: world.history.fingerprint(),
        ended: world.now(),
    };
    (outcome, world)
}

struct SimRun<'a> {
    plan: &'a Plan,
    world: &'a mut World,
    /// The host that runs the tracker, if there is one.
    tracker: Option<HostId>,
    directory_until: Option<Instant>,
}

impl SimRun<'_> {
    fn new<'a>(plan: &'a Plan, starter: &Starter, world: &'a mut World) -> SimRun<'a> {
        world.is_sealed = plan.is_sealed;
        let (least, most) = plan.latency;
        world.network().set_latency(least, most);
        for habits in &plan.hosts {
            world.add_host(*habits, starter.clone());
        }
        if let Some(patience) = plan.patience() {
            world.history.expect_reach(patience);
        }
        let tracker = plan.tracker().map(|_| world.add_host(Habits::default(), tracker::starter()));
        SimRun { plan, world, tracker, directory_until: None }
    }

    fn all(&mut self) {
        self.suffer();
        self.world.heal();
        if let Some(tracker) = self.tracker.filter(|_| self.plan.keeps_tracker()) {
            self.world.start(tracker);
        }
        self.start_peers();
        // Within this time, links cut a moment ago lead to suspicion, healed or not. The nodes also find each other
        // and the tracker again.
        let has_tracker = self.tracker.is_some() && self.plan.keeps_tracker();
        let found = if has_tracker { FIND_WITHIN.max(SIGN_IN_WITHIN) } else { FIND_WITHIN };
        let found = if self.plan.has_rest() { RESTING_FIND_WITHIN } else { found };
        self.world.run_for(self.plan.suspect_after + found);
        if self.start_peers() {
            self.world.run_for(self.plan.suspect_after + found);
        }
        self.make_room();
        self.converge();
        self.get_over_forgery();
        let views = self.world.history.views();
        // No new message is sent meanwhile, because it would reveal a gap.
        self.settle();
        self.speak();
        if let (Some(lasting), None) = (&self.plan.lasting, self.world.violation()) {
            lasting::endure(self.plan, lasting, self.world);
        } else {
            self.idle();
            self.rest();
            self.stayed(views);
            self.list();
        }
        if self.world.violation().is_none() {
            self.world.history.finish(self.world.now());
        }
    }

    /// Starts all hosts if they need each other to meet. Returns whether any was down.
    ///
    /// Without a tracker, a node that knows only one other, which is down, would rightly stay alone forever. A host
    /// may be about to end, and be down a moment later.
    fn start_peers(&mut self) -> bool {
        let needs_peers = self.plan.sessions && !self.plan.keeps_tracker();
        let hosts = (0..self.plan.hosts.len()).map(HostId).filter(|_| needs_peers);
        let down: Vec<HostId> = hosts.filter(|host| !self.world.is_up(*host)).collect();
        down.iter().for_each(|host| self.world.start(*host));
        !down.is_empty()
    }

    /// Runs the safety phase under the plan's faults.
    fn suffer(&mut self) {
        for (at, step) in &self.plan.steps {
            self.advance((*at).min(Instant::ZERO + self.plan.length));
            if self.world.violation().is_some() {
                return;
            }
            self.step(step);
        }
        self.advance(Instant::ZERO + self.plan.length);
    }

    /// Runs the world until `until` and checks the bounded lengths on the way.
    fn advance(&mut self, until: Instant) {
        while self.world.now() < until && self.world.violation().is_none() {
            let next = until.min(self.world.now() + GAUGE_EVERY);
            self.world.run_to(self.directory_until.map_or(next, |end| end.min(next)));
            self.world.check_gauges();
            if self.directory_until.is_some_and(|end| end <= self.world.now()) {
                self.directory_until = None;
                self.world.directory.set_down(false);
            }
        }
    }

    fn step(&mut self, step: &Step) {
        let world = &mut *self.world;
        match step {
            Step::Start(host) => world.start(*host),
            Step::Kill(host) => world.kill(*host),
            Step::Pause(host, duration) => world.pause(*host, *duration),
            Step::Stall(host, duration) => world.stall(*host, *duration),
            Step::StallDisk(host, duration) => world.stall_disk(*host, *duration),
            Step::Join(host, group) => {
                let (group, order) = self.plan.groups[*group];
                world.join(*host, group, order);
            }
            Step::Quit(host) => world.quit(*host),
            Step::Leave(host, group) => world.leave(*host, self.plan.groups[*group].0),
            Step::Send(host, group, count, size) => {
                let (turns, together) = if (count + size) % 2 == 0 { (1, *count) } else { (*count, 1) };
                for _ in 0..turns {
                    world.send_together(*host, self.plan.groups[*group].0, together, *size);
                }
            }
            Step::Say(host, to, count, size) => {
                for _ in 0..*count {
                    world.say(*host, *to, *size);
                }
            }
            Step::Rules(rules, duration) => {
                for rule in rules {
                    world.add_rule_for(rule.clone(), *duration);
                }
            }
            Step::Trap(trap) => world.set_trap(trap.clone()),
            Step::Forge(duration, one_in) => world.forge(*duration, *one_in, Rng::from_seed(self.plan.seed)),
            Step::Attack(duration, one_in) => {
                world.attack(*duration, *one_in, Rng::from_seed(self.plan.seed));
            }
            Step::ForgeCasts(duration, one_in) => {
                world.forge_casts(*duration, *one_in, Rng::from_seed(self.plan.seed));
            }
            Step::Directory(duration) => {
                let end = world.now() + *duration;
                world.directory.set_down(true);
                self.directory_until = Some(self.directory_until.map_or(end, |until| until.max(end)));
            }
        }
    }

    fn groups(&self) -> Vec<GroupName> {
        self.plan.groups.iter().map(|(group, _)| *group).collect()
    }

    /// Makes all users fit into groups that more want to join than one view can hold.
    ///
    /// First ten members must be in one view, and all others that have joined in a second one. Then the surplus
    /// members leave.
    fn make_room(&mut self) {
        for group in self.groups() {
            let wanted = self.world.hosts().filter(|host| self.world.wants(*host, group)).count();
            let surplus = wanted.saturating_sub(MEMBERS_MAX);
            if surplus == 0 {
                continue;
            }
            if !self.world.fill(group, CONVERGE_WITHIN) {
                return;
            }
            self.stays_full(group, wanted);
            let roster = self.world.history.roster();
            let full = roster.full_view(group).map(|view| view.members.clone()).unwrap_or_default();
            let hosts: Vec<HostId> = full
                .iter()
                .filter_map(|ViewMember { id, .. }| roster.seat(*id))
                .map(|seat| seat.host)
                .collect();
            hosts.into_iter().take(surplus).for_each(|host| self.world.leave(host, group));
        }
    }

    /// Checks that neither the full view nor the one beside it changes once all users are in a view.
    fn stays_full(&mut self, group: GroupName, wanted: usize) {
        let roster = self.world.history.roster();
        let inside = roster.wanted(group).filter(|(_, seat)| matches!(seat.stay, Stay::In(_))).count();
        let full = |world: &World| world.history.roster().full_view(group).map(|view| view.id);
        let before = full(self.world);
        self.world.run_for(FULL_FOR);
        if inside == wanted && full(self.world) != before && self.world.violation().is_none() {
            let what = format!("the full view of {group} has changed without a reason");
            self.world.history.violate(Violation { at: self.world.now(), promise: "stability", what });
        }
    }

    /// Checks that after healing all users who want to be in a group are in one view of it.
    fn converge(&mut self) {
        for group in self.groups() {
            if !self.world.converge(group, CONVERGE_WITHIN) {
                return;
            }
        }
    }

    /// Recovers from a forger's datagrams, after which every promise must hold again.
    ///
    /// Something may stay stuck until it is needed. So messages are sent first, and then all members must be in one
    /// view.
    fn get_over_forgery(&mut self) {
        if !self.world.history.is_excused() {
            return;
        }
        self.say_something();
        self.world.run_for(GET_OVER_WITHIN);
        self.converge();
        self.renew_views();
        if self.world.violation().is_none() {
            self.world.history.begin_anew(self.world.now());
        }
    }

    /// Lets one member of each group leave and return, so that all are in a view without any messages.
    fn renew_views(&mut self) {
        let groups = self.plan.groups.clone();
        for (group, order) in groups {
            let first = self.world.hosts().find(|host| self.world.wants(*host, group));
            let Some(host) = first.filter(|_| self.world.violation().is_none()) else { continue };
            self.world.leave(host, group);
            self.world.run_for(LEAVE_WITHIN);
            self.world.join(host, group, order);
        }
        self.world.run_for(LEAVE_WITHIN);
        self.converge();
    }

    /// Checks that the messages sent under faults arrive everywhere.
    fn settle(&mut self) {
        if self.world.violation().is_none() {
            self.world.settle(DELIVER_WITHIN);
        }
    }

    /// Checks that messages sent after that arrive everywhere.
    fn speak(&mut self) {
        if self.world.violation().is_none() {
            self.say_something();
            self.settle();
        }
    }

    /// Sends a message from every member to each of its groups, and a private one to another user.
    fn say_something(&mut self) {
        for group in self.groups() {
            let wanted: Vec<_> =
                self.world.history.roster().wanted(group).map(|(_, seat)| seat.host).collect();
            for host in wanted {
                self.world.send(host, group, 100);
                self.world.say(host, HostId((host.0 + 1) % self.plan.hosts.len()), 100);
            }
        }
    }

    /// Checks that without a tracker every host lists all groups with all their members.
    ///
    /// A tracker would still count members that crashed a moment ago.
    fn list(&mut self) {
        if self.world.violation().is_some() || self.plan.keeps_tracker() {
            return;
        }
        for host in self.world.hosts().collect::<Vec<_>>() {
            self.world.command(host, UserCommand::List);
        }
        self.settle();
    }

    /// Checks that views do not change without a reason.
    fn stayed(&mut self, views: u64) {
        if self.world.violation().is_none() && self.world.history.views() != views {
            let what = "views changed again after all had converged".to_owned();
            self.world.history.violate(Violation { at: self.world.now(), promise: "stability", what });
        }
    }

    /// Checks that silence is nearly free if all nodes rest.
    fn rest(&mut self) {
        let is_resting = self.plan.hosts.iter().all(|habits| habits.rests);
        if self.world.violation().is_some() || !is_resting {
            return;
        }
        self.world.run_for(RESTING_FOR);
        let before = self.world.figures().bytes;
        self.world.run_for(RESTING_FOR);
        let sent = self.world.figures().bytes - before;
        let up = (0..self.plan.hosts.len()).filter(|&host| self.world.is_up(HostId(host))).count();
        // Each former run of a host is still looked for.
        let runs = self.plan.steps.iter().filter(|(_, step)| matches!(step, Step::Start(_))).count();
        if sent > (up * runs) as u64 * RESTING_BYTES && self.world.violation().is_none() {
            let what = format!("{up} resting nodes sent {sent} bytes in {RESTING_FOR:?}");
            self.world.history.violate(Violation { at: self.world.now(), promise: "silence is free", what });
        }
    }

    /// Checks that idle nodes send few datagrams.
    fn idle(&mut self) {
        if self.world.violation().is_some() {
            return;
        }
        self.world.run_for(Duration::from_secs(1));
        let before = self.world.figures().sent;
        self.world.run_for(IDLE_FOR);
        let sent = self.world.figures().sent - before;
        let up: BTreeSet<_> = self.world.hosts().filter(|host| self.world.is_up(*host)).collect();
        let links = (up.len() * self.world.hosts().count()) as u64;
        let times = IDLE_FOR.as_millis().div_ceil(self.plan.suspect_after.as_millis().max(1));
        if u128::from(sent) > u128::from(links * IDLE_DATAGRAMS) * times {
            let what =
                format!("{} nodes with nothing to say sent {sent} datagrams in {IDLE_FOR:?}", up.len());
            self.world.history.violate(Violation { at: self.world.now(), promise: "idle traffic", what });
        }
    }
}

impl World {
    /// Waits until all users who want to be in the group share one view, and no change of it is under way. If this
    /// takes too long, termination is violated.
    pub fn converge(&mut self, group: GroupName, within: Duration) -> bool {
        let one_view = |world: &World| {
            let roster = world.history.roster();
            let leaving = roster.seats().any(|(_, seat)| matches!(seat.stay, Stay::Leaving(..)));
            let wanted = world.hosts().filter(|host| world.wants(*host, group)).count();
            // A typed command that still waits may be a leave.
            !leaving
                && world.is_flushed()
                && !world.is_frozen(group)
                && roster.common_view(group).map_or(0, |view| view.members.len()) == wanted
        };
        let converged = self.run_until_checked(within, one_view);
        if !converged && self.violation().is_none() {
            let what =
                format!("{within:?} after all faults were healed, those in {group} are not in one view");
            self.history.violate(Violation { at: self.now(), promise: "termination", what });
        }
        converged
    }

    /// Waits until a group that more than ten users want to join has a full view.
    ///
    /// All others that have joined must share a second view and be informed of it. If this takes too long,
    /// termination is violated.
    fn fill(&mut self, group: GroupName, within: Duration) -> bool {
        let is_full = |world: &World| {
            world.history.roster().full_view(group).is_some() && world.history.are_told_apart(group)
        };
        let is_filled = self.run_until_checked(within, is_full);
        if !is_filled && self.violation().is_none() {
            let what = format!(
                "{within:?} after all faults were healed, {group} is not one full view and one that knows of it"
            );
            self.history.violate(Violation { at: self.now(), promise: "termination", what });
        }
        is_filled
    }

    /// Waits until all messages of remaining members have arrived at all members.
    ///
    /// If this takes too long, termination is violated.
    pub fn settle(&mut self, within: Duration) -> bool {
        let settled = self.run_until_checked(within, |world| {
            world.is_flushed() && world.history.all_delivered() && world.history.all_confirmed()
        });
        if !settled && self.violation().is_none() {
            let what = format!("{within:?} after it was sent, a message is still missing somewhere");
            self.history.violate(Violation { at: self.now(), promise: "termination", what });
        }
        settled
    }

    /// Runs like [`World::run_until`], but checks `done` only every 50 ms, which is much faster.
    fn run_until_checked(&mut self, within: Duration, done: impl Fn(&World) -> bool) -> bool {
        let limit = self.now() + within;
        while self.violation().is_none() {
            if done(self) {
                return true;
            }
            if self.now() >= limit {
                return false;
            }
            self.run_to(limit.min(self.now() + Duration::from_millis(50)));
        }
        false
    }
}
