//! A host that asks and answers as the queues of a `Node` do, and checks how each of its requests ends.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MemberId, MessageId};
use decury::base::limits::MESSAGE_MAX;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::{
    Config, Delivery, DirectKind, Endpoint, Event, Opening, RequestNumber, Requests, SendError, Tag, ViewInfo,
};
use decury::machine::{Machine, Wakeup};

use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::people::Reached;
use crate::sim::program::{Boot, HostContext, HostProgram, UserCommand};

/// A broken promise, and how it is broken.
type Broken = (&'static str, String);

pub(super) fn group() -> GroupName {
    "g".parse().unwrap_or_else(|error| unreachable!("{error}"))
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    Faulty,
    /// No one begins a request.
    Quiet,
    /// Each new request must get its answer.
    Healthy,
}

/// A request that its caller waits for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    /// Unique in the run. The request's content begins with it.
    serial: u64,
    to: MemberId,
    deadline: Option<Instant>,
    must_succeed: bool,
}

/// What all hosts of a run share.
#[derive(Debug, Default)]
pub(super) struct Journal {
    pub(super) phase: Phase,
    /// The calls of each host's current stay.
    pub(super) waiting: BTreeMap<HostId, BTreeMap<RequestNumber, Call>>,
    pub(super) view_sizes: BTreeMap<HostId, usize>,
    pub(super) answers: u64,
    pub(super) reached: Reached,
    serials: u64,
    /// The requests that no one has read, each with the node that it is for, and whether that one will answer.
    unread: BTreeMap<u64, (Incarnation, bool)>,
    hosts: BTreeMap<Incarnation, HostId>,
}

impl Journal {
    fn reach(&mut self, situation: &'static str) {
        *self.reached.entry(situation).or_default() += 1;
    }

    fn calls(&mut self, host: HostId) -> &mut BTreeMap<RequestNumber, Call> {
        self.waiting.entry(host).or_default()
    }
}

/// Returns the one true answer of a node to a request.
fn answer_of(node: Incarnation, serial: u64) -> Bytes {
    [node.0.to_le_bytes(), serial.to_le_bytes()].concat().into()
}

#[derive(Clone)]
pub(super) struct RequestHost {
    host: HostId,
    journal: Rc<RefCell<Journal>>,
    opening: Opening,
    endpoint: Endpoint,
    requests: Requests,
    view: Option<ViewInfo>,
    rng: Rng,
    ask_at: Instant,
    /// The private messages that are not confirmed, each with the request that it has.
    arrivals: VecDeque<(MessageId, Option<(RequestNumber, Bytes)>)>,
    /// The application reads no request before this time.
    busy_until: Instant,
    answers: VecDeque<(Incarnation, RequestNumber, Bytes)>,
}

impl RequestHost {
    pub(super) fn new(
        boot: Boot,
        hosts: usize,
        opening: Opening,
        journal: Rc<RefCell<Journal>>,
    ) -> RequestHost {
        journal.borrow_mut().hosts.insert(boot.incarnation(), boot.host);
        journal.borrow_mut().calls(boot.host).clear();
        journal.borrow_mut().view_sizes.insert(boot.host, 0);
        let mut config =
            Config { protection: boot.protection, seed: boot.seed, ..Config::new(boot.name, [0; 32]) };
        config.addresses.push(boot.host.address());
        let mut endpoint = Endpoint::new(config, boot.now);
        for peer in (0..hosts).map(HostId).filter(|&peer| peer != boot.host) {
            endpoint.add_peer(boot.now, peer.address());
        }
        RequestHost {
            host: boot.host,
            journal,
            opening,
            requests: open(&mut endpoint, boot.now, opening),
            endpoint,
            view: None,
            rng: Rng::from_seed(boot.seed),
            ask_at: boot.now,
            arrivals: VecDeque::new(),
            busy_until: boot.now,
            answers: VecDeque::new(),
        }
    }

    fn tag(&self, sender: Incarnation) -> Tag {
        Tag::new(self.opening.id(group()), self.opening.key, sender)
    }

    /// Returns whether anything has happened.
    fn turn(&mut self, now: Instant, journal: &mut Journal) -> Result<bool, Broken> {
        let mut has_worked = self.receive(now, journal);
        let view = self.endpoint.view(group());
        let is_new = view != self.view;
        if is_new {
            self.requests.handle_view(&self.endpoint);
            journal.view_sizes.insert(self.host, view.as_ref().map_or(0, |view| view.members.len()));
            self.view = view;
        }
        self.requests.handle_timeout(now);
        self.finish(now, journal)?;
        self.check_waiting(now, journal)?;

        if self.ask_at <= now {
            self.ask_at = now + self.rng.between(Duration::from_millis(1), Duration::from_millis(400));
            self.ask(now, journal);
        }
        has_worked |= self.read(now, journal)?;
        has_worked |= self.send(now);
        // A newcomer who asks at once can be ahead of the others.
        if is_new {
            self.ask_at = now;
        }
        Ok(has_worked || is_new)
    }

    fn receive(&mut self, now: Instant, journal: &mut Journal) -> bool {
        let mut has_any = false;
        while let Some(event) = self.endpoint.poll_private() {
            has_any = true;
            match event {
                Event::Private { id, payload, .. } => {
                    let node = id.sender.incarnation;
                    let request = match self.tag(node).decode(&payload) {
                        Some((DirectKind::Request(number), content)) => Some((number, content)),
                        Some((DirectKind::Answer(number), content)) => {
                            self.requests.handle_answer(node, number, content);
                            None
                        }
                        other => unreachable!("no member sends {other:?}"),
                    };
                    self.arrivals.push_back((id, request));
                }
                Event::Unconfirmed { ids, .. } => self.requests.handle_unconfirmed(&ids),
                _ => {}
            }
        }
        while let Some(delivery) = self.endpoint.poll_group(group()) {
            has_any = true;
            if let Delivery::Event(Event::Left { .. } | Event::Refused { .. }) = delivery {
                // The end of a stay fails its calls.
                journal.calls(self.host).clear();
                journal.reach("new stays");
                self.requests = open(&mut self.endpoint, now, self.opening);
            }
        }
        has_any
    }

    /// Judges the requests that have ended.
    fn finish(&mut self, now: Instant, journal: &mut Journal) -> Result<(), Broken> {
        while let Some((number, answer)) = self.requests.poll_ended() {
            let Some(call) = journal.calls(self.host).remove(&number) else {
                return Err(("a request ends once", format!("no one waits for {number:?}")));
            };
            match answer {
                Some(answer) if answer == answer_of(call.to.incarnation, call.serial) => journal.answers += 1,
                Some(answer) => {
                    return Err(("an answer is its member's", format!("{call:?} gets {answer:?}")));
                }
                None if call.must_succeed => return Err(("requests get answers", format!("{call:?} fails"))),
                None if call.deadline.is_some_and(|at| at <= now) => journal.reach("requests out of time"),
                None if self.is_member(call.to) => journal.reach("failed requests to members in the view"),
                None => journal.reach("failed requests to former members"),
            }
        }
        Ok(())
    }

    fn is_member(&self, id: MemberId) -> bool {
        self.view.iter().flat_map(|view| &view.members).any(|member| member.id == id)
    }

    fn check_waiting(&self, now: Instant, journal: &mut Journal) -> Result<(), Broken> {
        let calls = journal.calls(self.host);
        if let Some(call) = calls.values().find(|call| !self.is_member(call.to)) {
            return Err(("a request fails with the next view", format!("{call:?} waits in {:?}", self.view)));
        }
        if let Some(call) = calls.values().find(|call| call.deadline.is_some_and(|at| at <= now)) {
            return Err(("a request fails at its deadline", format!("{call:?} still waits")));
        }
        // A request is open, and may be unsent and have a deadline.
        if self.requests.entries() > 3 * calls.len() {
            return Err(("bounded memory", format!("{} calls hold {:?}", calls.len(), self.requests)));
        }
        Ok(())
    }

    fn ask(&mut self, now: Instant, journal: &mut Journal) {
        let me = self.endpoint.incarnation();
        let Some(view) = self.view.as_ref().filter(|_| journal.phase != Phase::Quiet) else { return };
        let is_faulty = journal.phase == Phase::Faulty;
        if is_faulty
            && self.rng.chance(1, 10)
            && let Some((number, _)) = journal.calls(self.host).pop_last()
        {
            self.requests.cancel(number);
            journal.reach("cancelled requests");
        }
        // A burst of the largest size overfills the conversation.
        let (count, size) = if self.rng.chance(1, 200) { (12, MESSAGE_MAX) } else { (1, 8) };
        let asked = view.members.iter().filter(|it| it.id.incarnation != me && self.rng.chance(1, 2));
        for to in Vec::from_iter(asked.copied()).repeat(count) {
            journal.serials += 1;
            let serial = journal.serials;
            let time = self.rng.between(Duration::from_millis(1), Duration::from_secs(3));
            let deadline = (is_faulty && self.rng.chance(1, 3)).then_some(now + time);
            let is_answered = deadline.is_none() || self.rng.chance(1, 2);
            journal.unread.insert(serial, (to.id.incarnation, is_answered));
            let mut content = serial.to_le_bytes().to_vec();
            content.resize(size, 0);
            let number = self.requests.ask(to, view.id, content.into(), deadline);
            journal
                .calls(self.host)
                .insert(number, Call { serial, to: to.id, deadline, must_succeed: !is_faulty });
        }
    }

    /// Lets the application read requests and answer them. Returns whether it has read any.
    fn read(&mut self, now: Instant, journal: &mut Journal) -> Result<bool, Broken> {
        let me = self.endpoint.incarnation();
        let mut has_read = false;
        while self.busy_until <= now
            && let Some((id, request)) = self.arrivals.pop_front()
        {
            has_read = true;
            self.endpoint.accept_private(now, id);
            let Some((number, content)) = request else { continue };
            let serial = content.first_chunk().copied().map_or(0, u64::from_le_bytes);
            let Some((_, is_answered)) = journal.unread.remove(&serial).filter(|&(to, _)| to == me) else {
                return Err(("a request is read once, by its member", format!("request {serial} arrives")));
            };
            let asker = id.sender.incarnation;
            let mut numbers = BTreeSet::from_iter(is_answered.then_some(number));
            // A confused member also answers a request to another one.
            if self.rng.chance(1, 20) {
                let host = journal.hosts[&asker];
                let to_others = journal.calls(host).iter().filter(|(_, call)| call.to.incarnation != me);
                numbers.extend(to_others.map(|(&number, _)| number).take(1));
            }
            for number in numbers {
                let times = if self.rng.chance(1, 20) { 2 } else { 1 };
                self.answers.extend(vec![(asker, number, answer_of(me, serial)); times]);
            }
            if self.rng.chance(1, 30) {
                self.busy_until = now + self.rng.between(Duration::ZERO, Duration::from_secs(3));
            }
        }
        Ok(has_read)
    }

    /// Returns whether the endpoint has got anything.
    fn send(&mut self, now: Instant) -> bool {
        let tag = self.tag(self.endpoint.incarnation());
        let mut has_sent = false;
        while let Some((node, number, content)) = self.answers.front()
            && let Poll::Ready(asker) = self.endpoint.poll_asker(group(), *node)
        {
            let payload = tag.encode(DirectKind::Answer(*number), content);
            if asker.is_some_and(|to| {
                self.endpoint.send_direct(now, group(), to.id, payload) == Err(SendError::Busy)
            }) {
                break;
            }
            self.answers.pop_front();
            has_sent = true;
        }
        self.requests.send(self.requests.next_number(), |to, number, content| {
            let payload = tag.encode(DirectKind::Request(number), content);
            let sent = self.endpoint.send_direct(now, group(), to.id, payload);
            has_sent |= sent != Err(SendError::Busy);
            sent.map(Some)
        });
        has_sent
    }
}

fn open(endpoint: &mut Endpoint, now: Instant, opening: Opening) -> Requests {
    let me = endpoint.open(now, group(), opening).unwrap_or_else(|error| unreachable!("{error}"));
    Requests::new(group(), me)
}

impl HostProgram for RequestHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(&mut self.endpoint)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(&self.endpoint)
    }

    /// The user can only leave the group, and then joins it again at once.
    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        if let UserCommand::Leave { group } = command {
            // An error means that it is leaving already.
            _ = self.endpoint.leave(context.now, group);
        }
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        let journal = self.journal.clone();
        self.turn(context.now, &mut journal.borrow_mut()).unwrap_or_else(|(promise, what)| {
            let what = format!("{}: {what}", self.host);
            context.history.violate(Violation { at: context.world_now, promise, what });
            false
        })
    }

    fn wakeup(&self) -> Option<Wakeup> {
        let read = self.arrivals.front().map(|_| Wakeup { at: self.busy_until, reason: "read" });
        let ask = Some(Wakeup { at: self.ask_at, reason: "ask" });
        [read, ask].into_iter().fold(self.requests.poll_timeout(), Wakeup::earliest)
    }

    fn wants(&self, wanted: GroupName) -> bool {
        wanted == group()
    }

    fn status(&self) -> String {
        format!("waits for {:?} in {:?}", self.journal.borrow().waiting.get(&self.host), self.view)
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
