//! Hand-written histories, to test that each check detects violations.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MemberId, MessageId, UserName, ViewId};
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::endpoint::{Latency, VectorClock, ViewInfo, ViewMember};
use decury::order::{Order, Placed};

use super::checks::Violation;
use super::history::RunHistory;
use super::host_event::{Delivery, HostEvent, Noticed, ViewDifference};
use super::host_id::HostId;
use super::members::Stay;

/// Duration of a step.
const TICK: Duration = Duration::from_millis(1);

/// A history of group `g`, written step by step.
pub(crate) struct ScriptedHistory {
    now: Instant,
    /// Duration of the next step.
    tick: Duration,
    order: Order,
    /// Whether deliveries are unmarked; `None` if they say nothing about marks.
    uniform: Option<bool>,
    /// The step that fixes the priorities of messages delivered with an install.
    at_install: Placed,
    history: RunHistory,
    /// Hosts that have a notice that another one is not responding, and none yet that it is back.
    ///
    /// `None` if there are no such notices.
    silent: Option<BTreeSet<(usize, usize)>>,
}

fn group() -> GroupName {
    "g".parse().unwrap()
}

fn name(host: usize) -> UserName {
    HostId(host).to_string().parse().unwrap()
}

pub(crate) fn member(host: usize) -> MemberId {
    MemberId { incarnation: Incarnation(host as u64 + 1), join: 0 }
}

fn message(host: usize, count: u64) -> MessageId {
    MessageId { sender: member(host), count }
}

fn text(host: usize, count: u64) -> Bytes {
    Bytes::from(format!("{count} of {host}"))
}

fn view_id(number: u64) -> ViewId {
    ViewId { number, coordinator: member(0) }
}

pub(crate) fn info(number: u64, hosts: &[usize]) -> ViewInfo {
    let members =
        hosts.iter().map(|host| ViewMember { id: member(*host), name: name(*host), key: None }).collect();
    ViewInfo { id: view_id(number), order: Order::Causal, members }
}

/// A delivery in view `view`: message `count` of `from`, as it was sent.
pub(crate) fn delivered(view: u64, from: usize, count: u64) -> Delivery {
    let (clock, payload) = (VectorClock::default(), text(from, count));
    Delivery {
        view: view_id(view),
        from: name(from),
        id: message(from, count),
        position: None,
        uniform: None,
        placed: None,
        clock,
        payload,
        is_doubted: false,
    }
}

impl Delivery {
    pub(crate) fn into_what(self, host: usize) -> HostEvent {
        HostEvent::Delivered { group: group(), member: member(host), delivery: self }
    }
}

impl ScriptedHistory {
    pub(crate) fn new(order: Order) -> ScriptedHistory {
        let uniform = (order == Order::Safe).then_some(true);
        ScriptedHistory {
            now: Instant::ZERO,
            tick: TICK,
            order,
            uniform,
            at_install: Placed::ByTheChange,
            history: RunHistory::default(),
            silent: Some(BTreeSet::new()),
        }
    }

    /// From now on, adds only those notices about silence that the test adds.
    pub(crate) fn keeps_quiet(&mut self) {
        self.silent = None;
    }

    /// Creates a history of a causal group in its first view.
    pub(crate) fn with_view(number: u64, hosts: &[usize]) -> ScriptedHistory {
        let mut story = ScriptedHistory::new(Order::Causal);
        story.view(number, hosts);
        story
    }

    pub(crate) fn tell(&mut self, host: usize, event: HostEvent) {
        self.now += self.tick;
        self.history.record(self.now, HostId(host), event);
    }

    /// Makes all these hosts install a view. New hosts first start and join.
    pub(crate) fn view(&mut self, number: u64, hosts: &[usize]) {
        for host in hosts {
            if self.history.roster().seat(member(*host)).is_none() {
                let (incarnation, name) = (member(*host).incarnation, name(*host));
                self.tell(*host, HostEvent::Started { incarnation, name });
                self.tell(*host, HostEvent::Joining { group: group(), member: member(*host) });
            }
            self.installs(*host, number, hosts);
        }
    }

    fn installs(&mut self, host: usize, number: u64, hosts: &[usize]) {
        self.tell_of_silence(host, hosts);
        let view = ViewInfo { order: self.order, ..info(number, hosts) };
        let seat = self.history.roster().seat(member(host));
        let prior = seat.and_then(|seat| match &seat.stay {
            Stay::In(view) | Stay::Leaving(_, Some(view)) => Some(view),
            _ => None,
        });
        let change = prior.map(|prior| ViewDifference::between(prior, &view));
        self.tell(host, HostEvent::View { group: group(), member: member(host), view, change });
    }

    /// Adds the notices about silence that come with a host's next view.
    ///
    /// Members missing in it are reported as silent, and silent members that are in it as back.
    fn tell_of_silence(&mut self, host: usize, hosts: &[usize]) {
        let Some(silent) = self.silent.clone() else { return };
        let former = match self.history.roster().seat(member(host)).map(|seat| &seat.stay) {
            Some(Stay::In(view)) => view.members.clone(),
            _ => Vec::new(),
        };
        for other in (0..MEMBERS_MAX).filter(|other| *other != host) {
            let was_told = silent.contains(&(host, other));
            let notice = match hosts.contains(&other) {
                false if !was_told && former.iter().any(|ViewMember { id, .. }| *id == member(other)) => {
                    Noticed::Suspected(name(other))
                }
                true if was_told => Noticed::Back(name(other)),
                _ => continue,
            };
            match notice {
                Noticed::Back(_) => _ = self.silent.as_mut().map(|silent| silent.remove(&(host, other))),
                _ => _ = self.silent.as_mut().map(|silent| silent.insert((host, other))),
            }
            self.tell(host, HostEvent::Noticed { group: group(), member: member(host), notice });
        }
    }

    /// Makes only `host` install a view, together with a few deliveries.
    ///
    /// At the same instant, it delivers the first messages of these senders, at the positions from `position` on.
    pub(crate) fn view_with(&mut self, host: usize, view: (u64, &[usize]), senders: &[usize], position: u64) {
        self.tick = Duration::ZERO;
        for (sender, position) in senders.iter().zip(position..) {
            self.deliver_placed(host, (*sender, 1), position, self.at_install);
        }
        self.installs(host, view.0, view.1);
        self.tick = TICK;
    }

    pub(crate) fn send(&mut self, host: usize, count: u64) {
        let (id, payload) = (message(host, count), text(host, count));
        self.tell(host, HostEvent::Sent { group: group(), id, payload });
    }

    /// Makes `host` deliver message `count` of `from` in its current view.
    pub(crate) fn deliver(&mut self, host: usize, from: usize, count: u64) {
        let number = match self.history.roster().seat(member(host)).map(|seat| &seat.stay) {
            Some(Stay::In(view)) => view.id.number,
            _ => 1,
        };
        self.tell(host, delivered(number, from, count).into_what(host));
    }

    /// Like `deliver`, at a position in the sequence.
    pub(crate) fn deliver_at(&mut self, host: usize, from: usize, count: u64, position: u64) {
        self.deliver_placed(host, (from, count), position, Placed::BySender);
    }

    /// Like `deliver_at`, with the step that fixed the position.
    pub(crate) fn deliver_placed(
        &mut self,
        host: usize,
        (from, count): (usize, u64),
        position: u64,
        placed: Placed,
    ) {
        let number = match self.history.roster().seat(member(host)).map(|seat| &seat.stay) {
            Some(Stay::In(view)) => view.id.number,
            _ => 1,
        };
        let (position, uniform) = (Some(position), self.uniform);
        let placed = Some(placed);
        let delivery = Delivery { position, uniform, placed, ..delivered(number, from, count) };
        self.tell(host, delivery.into_what(host));
    }

    /// Sets what fixes the priorities of messages delivered with an install from now on.
    pub(crate) fn placed_at_install(&mut self, placed: Placed) {
        self.at_install = placed;
    }

    /// Sets whether deliveries are marked from now on.
    pub(crate) fn mark(&mut self, marked: bool) {
        self.uniform = Some(!marked);
    }

    /// Makes `host` measure message `count` of `from`: its latency and the clock's error, in milliseconds.
    pub(crate) fn measure(&mut self, host: usize, from: usize, count: u64, (time, error): (u64, u64)) {
        let (time, clock_error) = (Duration::from_millis(time), Duration::from_millis(error));
        let latency = Latency { time, clock_error };
        self.tell(host, HostEvent::Measured { id: message(from, count), latency });
    }

    pub(crate) fn expect_reach(&mut self, patience: Duration) {
        self.history.expect_reach(patience);
    }

    /// Disturbs these links between the first four hosts, and no others, from now on.
    pub(crate) fn disturb(&mut self, wrong: impl Fn(usize, usize) -> bool) {
        let pairs = (0..4).flat_map(|from| (0..4).map(move |to| (from, to)));
        let wrong = pairs.filter(|&(from, to)| wrong(from, to)).map(|(from, to)| (HostId(from), HostId(to)));
        self.tell(0, HostEvent::Disturbed(wrong.collect()));
    }

    pub(crate) fn stop(&mut self, host: usize, duration: Duration) {
        self.tell(host, HostEvent::Stopped(self.now + duration));
    }

    pub(crate) fn suspects(&mut self, host: usize, peer: usize) {
        let notice = Noticed::Suspected(name(peer));
        self.tell(host, HostEvent::Noticed { group: group(), member: member(host), notice });
    }

    pub(crate) fn kill(&mut self, host: usize) {
        self.tell(host, HostEvent::Killed);
    }

    pub(crate) fn leave(&mut self, host: usize) {
        self.tell(host, HostEvent::Leaving { group: group(), member: member(host) });
    }

    pub(crate) fn left(&mut self, host: usize) {
        self.tell(host, HostEvent::Left { group: group(), member: member(host), clean: true });
    }

    /// Ends a leave that has timed out.
    pub(crate) fn left_unheard(&mut self, host: usize) {
        self.tell(host, HostEvent::Left { group: group(), member: member(host), clean: false });
    }

    pub(crate) fn wait(&mut self, duration: Duration) {
        self.now += duration;
    }

    pub(crate) fn end(&mut self) {
        self.history.finish(self.now);
    }

    pub(crate) fn broken(&self) -> Option<&Violation> {
        self.history.violation()
    }

    /// Asserts that no promise is broken so far.
    pub(crate) fn holds(&self) {
        assert_eq!(self.broken(), None);
    }

    /// Asserts that this promise was the first to be broken.
    pub(crate) fn breaks(&self, promise: &str) {
        assert_eq!(self.broken().map(|violation| violation.promise), Some(promise), "{:?}", self.broken());
    }
}
