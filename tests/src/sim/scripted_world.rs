//! A world for scripted scenarios, with one group and short commands that keep a schedule readable.
//!
//! Every wait has a limit in virtual time. If a scenario times out or breaks a promise, it panics with the end of the
//! trace and the state of every host.

use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName, ViewId};
use decury::base::limits::{RECEIVE_BUFFER, STORE_MESSAGES, SUSPECT_AFTER};
use decury::base::time::Instant;
use decury::endpoint::{Reached, ViewInfo, ViewMember};
use decury::order::Order;

use super::endpoint;
use super::host::Habits;
use super::host_event::{Delivery, HistoryRecord, HostEvent, Noticed};
use super::host_id::HostId;
use super::members::Stay;
use super::network::{Effect, Fault, FrameFilter, Hosts, NetworkRule, RuleId};
use super::plan::Meeting;
use super::run::{CONVERGE_WITHIN, DELIVER_WITHIN};
use super::session;
use super::tracker;
use super::world::World;

/// Number of trace lines that a failed scenario shows.
const TAIL: usize = 200;
/// Time in reach of each other after which members must not suspect each other.
const IN_REACH: Duration = Duration::from_secs(6);
/// Longest wait for an expected event.
const PATIENCE: Duration = Duration::from_secs(60);

/// One group and its hosts.
pub struct GroupStage {
    /// The world itself, for everything that has no command here.
    pub world: World,
    group: GroupName,
    order: Order,
}

impl GroupStage {
    /// Creates hosts that are running but not in the group yet.
    pub fn empty(hosts: usize, order: Order) -> GroupStage {
        GroupStage::started(hosts, order, RECEIVE_BUFFER)
    }

    fn started(hosts: usize, order: Order, buffer: usize) -> GroupStage {
        let mut world = World::new(hosts as u64);
        world.trace(TAIL, false);
        world.history.keep();
        world.history.expect_reach(IN_REACH);
        let mut stage = match "g".parse() {
            Ok(group) => GroupStage { world, group, order },
            Err(error) => unreachable!("{error}"),
        };
        for _ in 0..hosts {
            let starter = endpoint::starter_with_buffer(SUSPECT_AFTER, buffer);
            let host = stage.world.add_host(Habits::default(), starter);
            stage.world.start(host);
        }
        stage
    }

    /// Creates hosts that run whole sessions, and find each other as `meeting` says.
    ///
    /// If the meeting includes a tracker, it runs on an additional last host.
    pub fn of_sessions(hosts: usize, meeting: &Meeting, order: Order) -> GroupStage {
        let mut stage = GroupStage::empty(0, order);
        let tracker = HostId(hosts);
        let has_tracker = !matches!(meeting, Meeting::Peers(_));
        let trackers = has_tracker.then(|| tracker.address()).into_iter().collect();
        let starter = session::starter(trackers, meeting.clone(), SUSPECT_AFTER);
        for _ in 0..hosts {
            stage.world.add_host(Habits::default(), starter.clone());
        }
        if has_tracker {
            stage.world.add_host(Habits::default(), tracker::starter());
            stage.world.start(tracker);
        }
        stage
    }

    /// Adds a running host.
    pub fn add_host(&mut self) -> HostId {
        self.add_host_storing(STORE_MESSAGES)
    }

    /// Adds a running host that stores this number of messages for other members.
    pub fn add_host_storing(&mut self, store: usize) -> HostId {
        let host = self.world.add_host(Habits::default(), endpoint::starter_storing(SUSPECT_AFTER, store));
        self.world.start(host);
        host
    }

    /// Creates hosts that are all in one view. Host 0 has rank 0 and leads it, and so on.
    pub fn with(hosts: usize, order: Order) -> GroupStage {
        GroupStage::with_buffers(hosts, order, RECEIVE_BUFFER)
    }

    /// Like [`GroupStage::with`], for hosts that report a receive buffer of this size.
    pub fn with_buffers(hosts: usize, order: Order, buffer: usize) -> GroupStage {
        let mut stage = GroupStage::started(hosts, order, buffer);
        for host in (0..hosts).map(HostId) {
            stage.join(host);
            stage.until("the next host is in", |stage| stage.members(HostId(0)).len() == host.0 + 1);
        }
        let all: Vec<HostId> = stage.world.hosts().collect();
        stage.until_view(&all);
        assert_eq!(stage.members(HostId(0)), all, "ranks follow the order of joining");
        stage
    }

    /// Creates hosts with these habits that seal their datagrams, and are not in the group yet.
    pub fn of_habits(habits: &[Habits], order: Order) -> GroupStage {
        let mut stage = GroupStage::empty(0, order);
        stage.world.is_sealed = true;
        for &habits in habits {
            let host =
                stage.world.add_host(habits, endpoint::starter_with_buffer(SUSPECT_AFTER, RECEIVE_BUFFER));
            stage.world.start(host);
        }
        stage
    }

    /// Lets all hosts join at once, and waits until they are in one view.
    pub fn gather(&mut self) {
        let all: Vec<HostId> = self.world.hosts().collect();
        for &host in &all {
            self.join(host);
        }
        self.until_view(&all);
    }

    /// Joins the group.
    pub fn join(&mut self, host: HostId) {
        self.world.join(host, self.group, self.order);
    }

    /// Leaves the group.
    pub fn leave(&mut self, host: HostId) {
        self.world.leave(host, self.group);
    }

    /// Sends a short message.
    pub fn says(&mut self, host: HostId) -> Option<MessageId> {
        self.sends(host, 20)
    }

    /// Sends a message of `size` bytes. Returns `None` if it is not accepted at once.
    pub fn sends(&mut self, host: HostId, size: usize) -> Option<MessageId> {
        let before = self.world.history.records().len();
        self.world.send(host, self.group, size);
        let new = &self.world.history.records()[before..];
        new.iter().find_map(|record| match record.event {
            HostEvent::Sent { id, .. } if record.host == host => Some(id),
            _ => None,
        })
    }

    /// Kills a host.
    pub fn kill(&mut self, host: HostId) {
        self.world.kill(host);
    }

    /// Restarts a host that was killed, and joins the group again.
    pub fn restart(&mut self, host: HostId) {
        self.world.start(host);
        self.join(host);
    }

    /// Cuts the link from one host to another. The opposite direction still works.
    pub fn cut(&mut self, from: HostId, to: HostId) -> RuleId {
        self.world.add_rule(NetworkRule::on(from, to, Fault::Cut))
    }

    /// Loses all relayed datagrams. Members that don't hear each other directly are out of reach.
    pub fn cut_detours(&mut self) -> RuleId {
        self.world.add_rule(NetworkRule::everywhere(Effect::NoRelay))
    }

    /// Cuts all links between these hosts except the `open` ones. Each direction is a link of its own.
    pub fn cut_all_but(&mut self, hosts: &[HostId], open: &[(HostId, HostId)]) -> Vec<RuleId> {
        let pairs = hosts.iter().flat_map(|from| hosts.iter().map(move |to| (*from, *to)));
        let cut: Vec<_> = pairs.filter(|link| link.0 != link.1 && !open.contains(link)).collect();
        cut.into_iter().map(|(from, to)| self.cut(from, to)).collect()
    }

    /// Returns how a host reaches another one.
    pub fn reached(&self, host: HostId, other: HostId) -> Option<Reached> {
        let members = self.world.members(host, self.group);
        let name = other.to_string();
        members.iter().find(|member| member.name.as_str() == name).map(|member| member.reached)
    }

    /// Cuts the link between two hosts in both directions.
    pub fn cut_both(&mut self, a: HostId, b: HostId) -> [RuleId; 2] {
        [self.cut(a, b), self.cut(b, a)]
    }

    /// Separates this host from all others.
    pub fn isolate(&mut self, host: HostId) -> Vec<RuleId> {
        self.partition(&[&[host]])
    }

    /// Separates each of these sides from all other hosts.
    pub fn partition(&mut self, sides: &[&[HostId]]) -> Vec<RuleId> {
        let sides: Vec<Hosts> = sides.iter().map(|side| Hosts::of(side)).collect();
        NetworkRule::partition(&sides).into_iter().map(|rule| self.world.add_rule(rule)).collect()
    }

    fn rule(&mut self, from: impl Into<Hosts>, to: impl Into<Hosts>, effect: Effect) -> RuleId {
        self.world.add_rule(NetworkRule { from: from.into(), to: to.into(), effect })
    }

    /// Loses these frames from now on.
    pub fn lose(
        &mut self,
        what: impl Into<FrameFilter>,
        from: impl Into<Hosts>,
        to: impl Into<Hosts>,
    ) -> RuleId {
        self.rule(from, to, Effect::drop(what.into()))
    }

    /// Holds these frames back from now on.
    pub fn hold(
        &mut self,
        what: impl Into<FrameFilter>,
        from: impl Into<Hosts>,
        to: impl Into<Hosts>,
    ) -> RuleId {
        self.rule(from, to, Effect::hold(what.into()))
    }

    /// Counts these frames from now on.
    pub fn watch(
        &mut self,
        what: impl Into<FrameFilter>,
        from: impl Into<Hosts>,
        to: impl Into<Hosts>,
    ) -> RuleId {
        self.rule(from, to, Effect::watch(what.into()))
    }

    /// Loses all frames of groups from now on. Heartbeats still pass, so no member is suspected.
    pub fn mute(&mut self, from: impl Into<Hosts>, to: impl Into<Hosts>) -> RuleId {
        let of_a_group = FrameFilter::new("all frames of groups", |section, _| section.is_some());
        self.rule(from, to, Effect::drop(of_a_group))
    }

    /// Removes a rule, and loses the datagrams that it held.
    pub fn discard(&mut self, rule: RuleId) {
        self.world.discard_rule(rule);
    }

    /// Removes a rule, and delivers the datagrams that it held.
    pub fn release(&mut self, rule: RuleId) {
        self.world.remove_rule(rule);
    }

    /// Removes these rules.
    pub fn release_all(&mut self, rules: impl IntoIterator<Item = RuleId>) {
        for rule in rules {
            self.release(rule);
        }
    }

    /// Waits until a rule has affected this number of datagrams.
    pub fn until_hit(&mut self, rule: RuleId, times: u64) {
        self.until("a rule has taken effect", |stage| stage.world.hits(rule) >= times);
    }

    /// Lets time pass.
    pub fn pass(&mut self, duration: Duration) {
        self.world.run_for(duration);
        self.must_hold("while time passed");
    }

    /// Waits until `done` returns true; `what` describes that condition.
    pub fn until(&mut self, what: &str, done: impl Fn(&GroupStage) -> bool) {
        let limit = self.world.now() + PATIENCE;
        while !done(self) {
            if self.world.violation().is_some() || !self.world.step_to(limit) {
                self.fail(&format!("timeout while waiting until {what}"));
            }
        }
    }

    /// Waits until exactly these hosts are in one view.
    pub fn until_view(&mut self, hosts: &[HostId]) {
        let mut wanted = hosts.to_vec();
        wanted.sort_unstable();
        self.until(&format!("{wanted:?} are in one view"), |stage| stage.are_one_view(&wanted));
    }

    fn are_one_view(&self, wanted: &[HostId]) -> bool {
        let mut ids = wanted.iter().map(|host| self.view_id(*host));
        let Some(Some(first)) = ids.next() else { return false };
        let same = ids.all(|id| id == Some(first));
        let mut members = wanted.first().map(|host| self.members(*host)).unwrap_or_default();
        members.sort_unstable();
        same && members == wanted
    }

    /// Waits until this host has delivered this message.
    pub fn until_delivered(&mut self, host: HostId, message: MessageId) {
        self.until(&format!("{host} delivers {message}"), |stage| stage.has_delivered(host, message));
    }

    /// Returns a host's current view.
    pub fn view(&self, host: HostId) -> Option<&ViewInfo> {
        let group = self.group;
        let seats = self.world.history.roster().seats().map(|(_, seat)| seat);
        let mut here = seats.filter(|seat| seat.host == host && seat.group == group);
        here.find_map(|seat| match &seat.stay {
            Stay::In(view) | Stay::Leaving(_, Some(view)) => Some(view),
            _ => None,
        })
    }

    /// Returns the id of a host's current view.
    pub fn view_id(&self, host: HostId) -> Option<ViewId> {
        self.view(host).map(|view| view.id)
    }

    /// Returns the members of a host's current view, by rank.
    pub fn members(&self, host: HostId) -> Vec<HostId> {
        let number = |name: &UserName| name.as_str().strip_prefix('n').and_then(|number| number.parse().ok());
        let members = self.view(host).into_iter().flat_map(|view| &view.members);
        members.filter_map(|ViewMember { name, .. }| number(name).map(HostId)).collect()
    }

    /// Returns how many views a host has installed.
    pub fn views(&self, host: HostId) -> usize {
        let records = self.world.history.records().iter();
        records.filter(|record| record.host == host && matches!(record.event, HostEvent::View { .. })).count()
    }

    /// Returns how often a host was refused.
    pub fn refusals(&self, host: HostId) -> usize {
        let records = self.world.history.records().iter();
        records
            .filter(|record| record.host == host && matches!(record.event, HostEvent::Refused { .. }))
            .count()
    }

    /// Returns the views of a host that lack some of these hosts, each with its time.
    ///
    /// Only views after one with all of them count.
    pub fn views_without(&self, host: HostId, others: &[HostId]) -> Vec<(Instant, ViewInfo)> {
        let names: Vec<String> = others.iter().map(ToString::to_string).collect();
        let has = |view: &ViewInfo, name: &String| {
            view.members.iter().any(|ViewMember { name: n, .. }| n.as_str() == name)
        };
        let records = self.world.history.records().iter().filter(|record| record.host == host);
        let views = records.filter_map(|record| match &record.event {
            HostEvent::View { view, .. } => Some((record.at, view)),
            _ => None,
        });
        let together = views.skip_while(|(_, view)| !names.iter().all(|name| has(view, name)));
        let apart = together.filter(|(_, view)| !names.iter().all(|name| has(view, name)));
        apart.map(|(at, view)| (at, view.clone())).collect()
    }

    /// Whether a host has delivered a message.
    pub fn has_delivered(&self, host: HostId, message: MessageId) -> bool {
        self.deliveries(host).contains(&message)
    }

    /// Returns the messages that a host has delivered, live or caught up, in order.
    pub fn heard(&self, host: HostId) -> Vec<MessageId> {
        let records = self.world.history.records().iter().filter(|record| record.host == host);
        let heard = records.filter_map(|record| match &record.event {
            HostEvent::Delivered { delivery, .. } | HostEvent::CaughtUp { delivery, .. } => Some(delivery.id),
            _ => None,
        });
        heard.collect()
    }

    /// Returns how often a host has reported a gap in the history.
    pub fn gaps(&self, host: HostId) -> usize {
        let records = self.world.history.records().iter();
        records.filter(|record| record.host == host && matches!(record.event, HostEvent::Gap { .. })).count()
    }

    /// Returns the live messages that a host has delivered, in order.
    pub fn deliveries(&self, host: HostId) -> Vec<MessageId> {
        self.delivered(host).map(|delivery| delivery.id).collect()
    }

    /// Returns the same messages with their positions in the group's sequence, for `total` and `safe`.
    pub fn positions(&self, host: HostId) -> Vec<(MessageId, Option<u64>)> {
        self.delivered(host).map(|delivery| (delivery.id, delivery.position)).collect()
    }

    /// Returns the same messages with whether each was unmarked, for `safe`.
    pub fn marks(&self, host: HostId) -> Vec<(MessageId, bool)> {
        self.delivered(host).map(|delivery| (delivery.id, delivery.uniform != Some(false))).collect()
    }

    /// Returns how many notices of a suspected member there were, at all hosts.
    pub fn suspicions(&self) -> usize {
        let records = self.world.history.records().iter();
        records
            .filter(|record| matches!(record.event, HostEvent::Noticed { notice: Noticed::Suspected(_), .. }))
            .count()
    }

    fn delivered(&self, host: HostId) -> impl Iterator<Item = &Delivery> {
        let records = self.world.history.records().iter().filter(move |record| record.host == host);
        records.filter_map(|record| match &record.event {
            HostEvent::Delivered { delivery, .. } => Some(delivery),
            _ => None,
        })
    }

    /// Returns when a host delivered its own messages.
    pub fn own_deliveries(&self, host: HostId) -> Vec<Instant> {
        let own = |record: &&HistoryRecord| match &record.event {
            HostEvent::Delivered { member, delivery, .. } => {
                record.host == host && delivery.id.sender == *member
            }
            _ => false,
        };
        self.world.history.records().iter().filter(own).map(|record| record.at).collect()
    }

    /// Returns a host's notices about other members, in order.
    pub fn noticed(&self, host: HostId) -> Vec<Noticed> {
        let records = self.world.history.records().iter().filter(|record| record.host == host);
        let notices = records.filter_map(|record| match record.event {
            HostEvent::Noticed { notice, .. } => Some(notice),
            _ => None,
        });
        notices.collect()
    }

    /// Returns how a host left the group: `Some(true)` if it left cleanly.
    pub fn left(&self, host: HostId) -> Option<bool> {
        let records = self.world.history.records().iter().filter(|record| record.host == host);
        records.rev().find_map(|record| {
            if let HostEvent::Left { clean, .. } = record.event { Some(clean) } else { None }
        })
    }

    /// Whether a host was refused.
    pub fn was_refused(&self, host: HostId) -> bool {
        let mut records = self.world.history.records().iter().filter(|record| record.host == host);
        records.any(|record| matches!(record.event, HostEvent::Refused { .. }))
    }

    /// Heals all faults and ends the scenario.
    ///
    /// All hosts that want to be in the group must come into one view, and all messages must arrive.
    pub fn ends_well(mut self) {
        self.world.heal();
        self.world.converge(self.group, CONVERGE_WITHIN);
        let everyone: Vec<HostId> = self.world.hosts().collect();
        for host in everyone {
            self.says(host);
        }
        self.ends_as_it_is();
    }

    /// Ends the scenario without healing. No message may be missing within a view, and no promise may be broken.
    pub fn ends_as_it_is(mut self) {
        if self.world.violation().is_none() {
            self.world.settle(DELIVER_WITHIN);
        }
        if self.world.violation().is_none() {
            self.world.history.finish(self.world.now());
        }
        self.must_hold("at the end");
    }

    fn must_hold(&self, when: &str) {
        if self.world.violation().is_some() {
            self.fail(when);
        }
    }

    /// Ends the scenario with a full report.
    pub fn fail(&self, what: &str) -> ! {
        let (tail, names) = match &self.world.history.trace {
            Some(trace) => (trace.tail().collect::<Vec<_>>().join("\n"), trace.names().clone()),
            None => Default::default(),
        };
        let broken = self.world.violation().map_or_else(|| "no promise".to_owned(), ToString::to_string);
        let text = format!("{}\n{what}; broken: {broken}", self.world.statuses());
        panic!("{tail}\n\n{}", names.translate(&text));
    }
}
