//! Keeps a fault for good, and checks progress while it lasts, as TigerBeetle's liveness mode does.
//!
//! This phase follows an ordinary run. All hosts gather in one group, an [`Ailment`] begins, and the healthy members keep
//! writing. Their views must settle, and their messages must arrive within bounds that follow from the drawn links and the
//! configured suspicion time, never from the product's timers. Then the fault ends, and all must be back within a minute.

mod waits;

use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::limits::{MEMBERS_MAX, SUSPECT_AFTER};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::order::Order;

use super::CONVERGE_WITHIN;
use crate::sim::checks::Violation;
use crate::sim::host_event::{HistoryRecord, HostEvent, Noticed};
use crate::sim::members::Stay;
use crate::sim::network::Hosts;
use crate::sim::plan::ailment::{Ailment, BadLink, Defect, Lasting, allowed_delay, delays, longest_path};
use crate::sim::plan::{Plan, Step};
use crate::sim::{HostId, World};
use waits::Waits;

/// The time between two messages.
const TALK_EVERY: Duration = Duration::from_millis(250);
/// Time without faults before the ailment, so that nothing of the ordinary run is remembered.
const CALM: Duration = Duration::from_secs(65);
/// The same if no one has to be taken back in time, so that only the links' probation matters.
const LINKS_CALM: Duration = Duration::from_secs(15);
/// The same if nodes rest. They measure their links rarely.
const RESTING_CALM: Duration = Duration::from_secs(150);
/// The trips from one member to another that a message needs at most, which it does in `safe`.
const TRIPS: u32 = 5;
/// Time that a message or a view change may take besides its trips.
const SLACK: Duration = Duration::from_millis(300);
/// Time within which all are in one view again, with all messages, once the fault has ended.
const BACK_WITHIN: Duration = Duration::from_secs(60);

/// A broken promise, and how it is broken.
type Broken = (&'static str, String);

/// Draws the plan of a seed, with a fault that stays.
pub fn plan(seed: u64) -> Plan {
    let mut rng = Rng::from_seed(seed ^ 0x6c61_7374_696e_6700);
    // The cost of a run grows with the square of its hosts, and sessions cost ten times as much as endpoints.
    let hosts_max = if rng.chance(1, 5) { MEMBERS_MAX } else { 5 };
    let has_sessions = rng.chance(1, 16);
    let mut plan = loop {
        let plan = Plan::from_seed(rng.bits());
        // After a forger, the checks know nothing of the earlier messages that a restarted host gets.
        let has_forger = plan.steps.iter().any(|(_, step)| matches!(step, Step::Forge(..)));
        if (3..=hosts_max).contains(&plan.hosts.len()) && plan.sessions == has_sessions && !has_forger {
            break plan;
        }
    };
    plan.seed = seed;
    plan.suspect_after = SUSPECT_AFTER;
    let ailment = Ailment::draw(&mut rng, plan.hosts.len(), !plan.sessions);
    let length = Duration::from_secs(if rng.chance(1, 20) { 600 } else { 40 });
    plan.lasting = Some(Lasting { ailment, length });
    plan
}

/// Runs the phase in a world that has converged.
pub(super) fn endure(plan: &Plan, lasting: &Lasting, world: &mut World) {
    let (group, order) = plan.groups[0];
    let healthy = (0..plan.hosts.len()).map(HostId).collect();
    let rng = Rng::from_seed(plan.seed);
    let mut phase = Phase { plan, lasting, group, order, healthy, rng, began: world.now(), world };
    if let Err((promise, what)) = phase.all() {
        let what = format!("{what}, in {order} with {:?}", lasting.ailment);
        world.history.violate(Violation { at: world.now(), promise, what });
    }
}

struct Phase<'a> {
    plan: &'a Plan,
    lasting: &'a Lasting,
    world: &'a mut World,
    group: GroupName,
    order: Order,
    /// The members that good paths connect.
    healthy: Vec<HostId>,
    rng: Rng,
    /// When the fault began.
    began: Instant,
}

impl Phase<'_> {
    fn all(&mut self) -> Result<(), Broken> {
        self.gather();
        self.world.converge(self.group, CONVERGE_WITHIN);
        self.world.run_for(match self.lasting.ailment {
            _ if self.plan.has_rest() => RESTING_CALM,
            Ailment::AllSlow { .. } | Ailment::Pause { .. } => CALM,
            Ailment::Links(_) | Ailment::Member(..) => LINKS_CALM,
        });
        self.world.history.keep();
        self.began = self.world.now();
        for rule in self.lasting.ailment.rules(Hosts::of(&self.healthy)) {
            self.world.add_rule(rule);
        }
        match self.lasting.ailment {
            Ailment::Links(ref links) => self.bad_links(links),
            Ailment::AllSlow { ref links, is_from_the_start } => self.all_slow(links, is_from_the_start),
            Ailment::Member(host, _, defect) => self.bad_member(host, defect),
            Ailment::Pause { host, length, calm, victim } => self.pause_and_crash(host, length, calm, victim),
        }?;
        self.recover()
    }

    /// Starts all hosts, and lets them join the group.
    fn gather(&mut self) {
        for host in (0..self.plan.hosts.len()).map(HostId) {
            self.world.start(host);
            if !self.world.wants(host, self.group) {
                self.world.join(host, self.group, self.order);
            }
        }
    }

    /// Lets the healthy members write for this time. A few messages need several datagrams.
    fn talk(&mut self, time: Duration) {
        let end = self.world.now() + time;
        while self.world.now() < end && self.world.violation().is_none() {
            let author = self.healthy[self.rng.below(self.healthy.len() as u64) as usize];
            let size = if self.rng.chance(1, 40) { 3_000 } else { 20 + self.rng.below(200) as usize };
            self.world.send(author, self.group, size);
            self.world.run_to(end.min(self.world.now() + TALK_EVERY));
        }
    }

    /// A good path around a bad link keeps the view, and soon carries the messages.
    fn bad_links(&mut self, links: &[BadLink]) -> Result<(), Broken> {
        // A resting member finds even a dead link only by using it.
        for &author in &self.healthy {
            self.world.send(author, self.group, 20);
        }
        self.talk(self.lasting.length);
        self.keeps_view(self.began)?;
        self.keeps_no_one_out()?;
        let hops = longest_path(self.healthy.len(), links).unwrap_or_default();
        let usual = self.latency(self.hop() * hops + allowed_delay(links));
        // The other defects show only in the course of time.
        let is_obvious = |link: &BadLink| matches!(link.defect, Defect::Slow(_) | Defect::Lossy(_));
        if links.iter().any(|link| link.defect == Defect::Narrow) {
            self.delivers_within(SUSPECT_AFTER + usual, self.began)
        } else if links.iter().all(is_obvious) {
            self.delivers_within(usual, self.began + SUSPECT_AFTER)
        } else {
            self.waits_rarely(usual)
        }
    }

    /// If all links are slow, the members form one view, and keep it.
    fn all_slow(&mut self, links: &[BadLink], is_from_the_start: bool) -> Result<(), Broken> {
        if is_from_the_start {
            for &host in &self.healthy {
                self.world.kill(host);
            }
            self.gather();
        }
        let trip = delays(links).max().unwrap_or_default() + self.hop();
        // Promised: "the members form one view within fifteen round trips, and keep it"
        self.talk(trip * 2 * 15);
        self.share_view()?;
        let formed_at = self.world.now();
        // The messages from the time apart come first.
        self.talk(trip * 2 * 10);
        let caught_up_at = self.world.now();
        self.talk(self.lasting.length);
        self.keeps_view(formed_at)?;
        self.keeps_no_one_out()?;
        // After some large messages, the next one waits a round trip for room in the congestion window.
        self.delivers_within(self.latency(trip) + trip * 2, caught_up_at)
    }

    /// A member that cannot keep up costs the others little.
    fn bad_member(&mut self, host: HostId, defect: Defect) -> Result<(), Broken> {
        self.healthy.retain(|&other| other != host);
        let is_ordered = matches!(self.order, Order::Total | Order::Safe);
        let all_rest = self.healthy.iter().all(|host| self.plan.hosts[host.0].rests);
        if let (Defect::Slow(delay), true) = (defect, all_rest) {
            // Promised: "If they are all in idle mode, he may drop out once, and then stays, and sets the pace of `total` and `safe`."
            let trip = if is_ordered { delay + self.hop() } else { self.hop() };
            self.talk(delay * 2 * 10);
            let settled_at = self.world.now();
            self.talk(self.lasting.length);
            self.keeps_view(settled_at)?;
            return self.delivers_within(self.latency(trip), settled_at);
        }
        self.talk(self.lasting.length);
        match defect {
            Defect::Slow(_) => self.tells_why(host)?,
            Defect::Lossy(_) | Defect::Flapping(_) if is_ordered => self.tells_why(host)?,
            // The notice of a narrow path names no group.
            Defect::Lossy(_) | Defect::Flapping(_) | Defect::Narrow => {}
        }
        if defect == Defect::Narrow {
            return self.delivers_within(SUSPECT_AFTER * 2 + self.latency(self.hop()), self.began);
        }
        if !is_ordered {
            // Promised: "he may come and go, and holds the others up for at most six seconds each time"
            return self.delivers_within(SUSPECT_AFTER * 3, self.began);
        }
        self.waits_rarely(self.latency(self.hop()))
    }

    /// A pause does not delay the detection of a crash.
    fn pause_and_crash(
        &mut self,
        host: HostId,
        length: Duration,
        calm: Duration,
        victim: HostId,
    ) -> Result<(), Broken> {
        self.talk(SUSPECT_AFTER);
        self.world.pause(host, length);
        self.talk(length + SUSPECT_AFTER);
        self.share_view()?;
        self.talk(calm);
        self.world.kill(victim);
        self.healthy.retain(|&other| other != victim);
        // A clock may be slow by a twentieth.
        self.talk(SUSPECT_AFTER * 20 / 19 + self.latency(self.hop() * 2));
        self.share_view().map_err(|(_, what)| ("a crash shows in time", what))
    }

    /// Ends the fault.
    fn recover(&mut self) -> Result<(), Broken> {
        if self.world.violation().is_some() {
            return Ok(());
        }
        self.world.heal();
        self.gather();
        let (healed_at, missed) = (self.world.now(), self.waits().messages());
        let told_before = self.exclusions().count();
        // A view change that has just begun must not pass for a group that is whole.
        self.world.run_for(self.latency(self.hop()));
        if self.world.converge(self.group, CONVERGE_WITHIN) {
            // Each member delivers this only after all that he has missed.
            self.talk(TALK_EVERY);
            self.world.settle(BACK_WITHIN);
        }
        let took = self.world.now().since(healed_at);
        if took > BACK_WITHIN {
            return Err(("back within a minute", format!("all were back only after {took:?}")));
        }
        let Ailment::Member(host, ..) = self.lasting.ailment else { return Ok(()) };
        let blames_others = self.exclusions().skip(told_before).any(|(at, who)| at == host && who.is_some());
        if blames_others {
            return Err(("told why", format!("{host} is told that a healthy member is kept out")));
        }
        match waits::count_arrivals(self.records(), host, &missed) {
            count if count == missed.len() || self.has_gap(host) => Ok(()),
            count => {
                Err(("back within a minute", format!("{host} has {count} of {} messages", missed.len())))
            }
        }
    }

    /// Whether a host has reported a gap in a view that did not last.
    ///
    /// Promised: "They arise if no reachable member has the messages, or if the group splits during the transfer."
    fn has_gap(&self, host: HostId) -> bool {
        let mut records = self.records().iter().filter(|record| record.host == host);
        records.any(|record| matches!(record.event, HostEvent::Gap { .. }))
            && records.any(|record| matches!(record.event, HostEvent::View { .. }))
    }

    /// Returns the longest time of a datagram over one good link.
    fn hop(&self) -> Duration {
        let gather = self.plan.hosts.iter().map(|habits| habits.gather).max().unwrap_or_default();
        self.plan.latency.1 + gather
    }

    /// Returns the longest time until all have a message, given that from one member to another.
    fn latency(&self, trip: Duration) -> Duration {
        // A resting member learns what third ones hold only by asking them.
        let trips = if self.plan.has_rest() { TRIPS + 2 } else { TRIPS };
        trip * trips + SLACK
    }

    fn records(&self) -> &[HistoryRecord] {
        self.world.history.records()
    }

    fn waits(&self) -> Waits {
        Waits::of(self.records(), &self.healthy, self.world.now())
    }

    /// Checks that exactly the healthy members are in one view.
    fn share_view(&self) -> Result<(), Broken> {
        let seats = Vec::from_iter(self.world.history.roster().wanted(self.group));
        let view_of = |host: &HostId| match &seats.iter().find(|(_, seat)| seat.host == *host)?.1.stay {
            Stay::In(view) => Some((view.id, view.members.len())),
            _ => None,
        };
        let views = Vec::from_iter(self.healthy.iter().map(view_of));
        let is_whole = views[0].is_some_and(|(_, members)| members == self.healthy.len());
        if is_whole && views.iter().all(|view| *view == views[0]) {
            return Ok(());
        }
        let time = self.world.now().since(self.began);
        Err(("one view", format!("{:?} are not in one view after {time:?}", self.healthy)))
    }

    fn keeps_view(&self, since: Instant) -> Result<(), Broken> {
        let is_view = |record: &&HistoryRecord| {
            record.at > since && matches!(record.event, HostEvent::View { group, .. } if group == self.group)
        };
        let views = Vec::from_iter(self.records().iter().filter(is_view));
        let Some(first) = views.first() else { return Ok(()) };
        Err(("views settle", format!("{} views were reported, the first at {}", views.len(), first.at)))
    }

    /// Returns the hosts' notices that someone is kept out, each with the other user, unless it is the host's own.
    fn exclusions(&self) -> impl Iterator<Item = (HostId, Option<UserName>)> {
        self.records().iter().filter_map(|record| match record.event {
            HostEvent::Noticed { group, notice: Noticed::KeptOut(user), .. } if group == self.group => {
                Some((record.host, user))
            }
            _ => None,
        })
    }

    fn keeps_no_one_out(&self) -> Result<(), Broken> {
        let Some((host, user)) = self.exclusions().next() else { return Ok(()) };
        Err(("told why", format!("{host} says that {user:?} is kept out")))
    }

    /// Checks that a member and all others are told that he is kept out, and no more often than he has been in their view.
    fn tells_why(&self, outsider: HostId) -> Result<(), Broken> {
        for host in self.healthy.iter().copied().chain([outsider]) {
            let expected = if host == outsider { None } else { outsider.to_string().parse().ok() };
            let told = self.exclusions().filter(|&told| told == (host, expected)).count();
            let is_view = |record: &&HistoryRecord| matches!(record.event, HostEvent::View { .. });
            let views = self.records().iter().filter(|record| record.host == host).filter(is_view).count();
            if !(1..=views.div_ceil(2)).contains(&told) {
                return Err(("told why", format!("{host} is told {told} times in {views} views")));
            }
        }
        Ok(())
    }

    fn delivers_within(&self, limit: Duration, since: Instant) -> Result<(), Broken> {
        match self.waits().longest(since) {
            Some(wait) if wait.length() > limit => {
                let (at, took) = (wait.from, wait.length());
                Err(("latency", format!("the message of {at} took {took:?}, and {limit:?} are allowed")))
            }
            _ => Ok(()),
        }
    }

    /// Checks that the healthy wait for two suspicion times at once, and for 3 % of ten minutes in all.
    fn waits_rarely(&self, usual: Duration) -> Result<(), Broken> {
        self.delivers_within(SUSPECT_AFTER * 2 + usual - SLACK, self.began)?;
        // Finding the fault costs the same in a shorter run.
        let limit = (self.lasting.length * 3 / 100).max(SUSPECT_AFTER * 5);
        let total = self.waits().total(usual);
        if total > limit {
            return Err((
                "rare waits",
                format!("the healthy waited for {total:?} of {:?}", self.lasting.length),
            ));
        }
        Ok(())
    }
}
