//! A host whose application uses the queues of a `Node`. It asks, answers and sends, and checks how each call ends.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MemberId, UserName};
use decury::base::limits::MESSAGE_MAX;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::{Config, DirectKind, Endpoint, Event, Opening, RequestNumber, Tag, ViewMember};
use decury::machine::{Machine, Wakeup};
use decury::rig::{Asked, QueuedGroup, QueuedNode};
use decury::{GroupError, GroupEvent, Request};

use super::calls::Call;
use super::journal::{self, Fate, Journal, Phase, Treatment, reply_of, serial_of};
use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::program::{Boot, HostContext, HostProgram, UserCommand};

/// A broken promise, and how it is broken.
type Broken = (&'static str, String);
type Outcome = Result<Bytes, GroupError>;
type AskCall = Call<Question, Result<BTreeMap<UserName, Outcome>, GroupError>>;
type SendCall = Call<Sending, Result<(), GroupError>>;

/// The number of large calls that a host lets wait for the deaf member. They are more than its queue and their line take.
const FLOOD: usize = 60;

pub(super) fn group() -> GroupName {
    "g".parse().unwrap_or_else(|error| unreachable!("{error}"))
}

/// What the caller knows of a call with requests.
#[derive(Clone, Debug)]
struct Question {
    serial: u64,
    to: Vec<ViewMember>,
    deadline: Option<Instant>,
    must_succeed: bool,
}

#[derive(Clone, Copy, Debug)]
struct Sending {
    to: UserName,
    must_succeed: bool,
}

pub(super) struct RequestHost {
    host: HostId,
    journal: Rc<RefCell<Journal>>,
    opening: Opening,
    node: QueuedNode,
    group: QueuedGroup,
    members: Vec<ViewMember>,
    rng: Rng,
    act_at: Instant,
    /// The application reads nothing before this time.
    busy_until: Instant,
    questions: Vec<AskCall>,
    sendings: Vec<SendCall>,
    /// The serial numbers of the requests that have arrived.
    arrived: BTreeMap<(Incarnation, RequestNumber), u64>,
    /// The serial number of the last message or request that it has read from each member.
    last_read: BTreeMap<UserName, u64>,
    flooded: usize,
}

fn name_of(host: HostId) -> UserName {
    host.to_string().parse().unwrap_or_else(|error| unreachable!("{error}"))
}

impl RequestHost {
    pub(super) fn new(
        boot: Boot,
        hosts: usize,
        opening: Opening,
        journal: Rc<RefCell<Journal>>,
    ) -> RequestHost {
        journal.borrow_mut().view_sizes.insert(boot.host, 0);
        let mut config =
            Config { protection: boot.protection, seed: boot.seed, ..Config::new(boot.name, [0; 32]) };
        config.addresses.push(boot.host.address());
        let mut endpoint = Endpoint::new(config, boot.now);
        for peer in (0..hosts).map(HostId).filter(|&peer| peer != boot.host) {
            endpoint.add_peer(boot.now, peer.address());
        }
        let mut node = QueuedNode::new(boot.now, endpoint);
        RequestHost {
            host: boot.host,
            journal,
            opening,
            group: open(&mut node, boot.now, opening),
            node,
            members: Vec::new(),
            rng: Rng::from_seed(boot.seed),
            act_at: boot.now,
            busy_until: boot.now,
            questions: Vec::new(),
            sendings: Vec::new(),
            arrived: BTreeMap::new(),
            last_read: BTreeMap::new(),
            flooded: 0,
        }
    }

    fn me(&self) -> Incarnation {
        self.node.endpoint().incarnation()
    }

    /// Returns whether anything has happened.
    fn turn(&mut self, now: Instant, journal: &mut Journal) -> Result<bool, Broken> {
        let mut has_worked = self.run_node(now, journal);
        let members = self.node.endpoint().view(group()).map(|view| view.members).unwrap_or_default();
        // A newcomer who asks at once can be ahead of the others.
        if members != self.members {
            journal.view_sizes.insert(self.host, members.len());
            self.members = members;
            self.act_at = now;
        }
        has_worked |= self.poll_calls(now, journal)?;
        self.check_waiting(now, journal)?;
        if self.act_at <= now {
            self.act_at = now + self.rng.between(Duration::from_millis(1), Duration::from_millis(400));
            self.act(now, journal);
            has_worked = true;
        }
        Ok(self.read(now, journal)? || has_worked)
    }

    /// Does the work of the node's thread, and notes which requests and withdrawals arrive.
    fn run_node(&mut self, now: Instant, journal: &mut Journal) -> bool {
        let (me, opening) = (self.me(), self.opening);
        self.node.turn(now, |event| {
            let Event::Private { id, payload, .. } = event else { return };
            let from = id.sender.incarnation;
            match Tag::new(opening.id(group()), opening.key, from).decode(payload) {
                Some((DirectKind::Request(number), content)) => {
                    self.arrived.insert((from, number), serial_of(&content));
                    journal.fates.entry((serial_of(&content), me)).or_insert(Fate::Unread);
                    journal.latest.insert(from, (number, me));
                }
                Some((DirectKind::Withdrawal(number), _)) => {
                    if let Some(serial) = self.arrived.remove(&(from, number))
                        && journal.fates.get(&(serial, me)) == Some(&Fate::Unread)
                    {
                        journal.fates.insert((serial, me), Fate::Withdrawn);
                        journal.reach("requests withdrawn unread");
                    }
                }
                _ => {}
            }
        })
    }

    /// Returns whether any call was woken.
    fn poll_calls(&mut self, now: Instant, journal: &mut Journal) -> Result<bool, Broken> {
        let has_any = self.questions.iter().any(Call::is_woken) || self.sendings.iter().any(Call::is_woken);
        for mut call in std::mem::take(&mut self.questions) {
            match call.poll() {
                Poll::Pending => self.questions.push(call),
                Poll::Ready(Ok(outcomes)) => self.judge_all(now, &call.note, &outcomes, journal)?,
                Poll::Ready(Err(error)) if call.note.must_succeed => {
                    return Err(("requests get answers", format!("{:?} fails: {error}", call.note)));
                }
                Poll::Ready(Err(_)) => journal.reach("failed calls"),
            }
        }
        for mut call in std::mem::take(&mut self.sendings) {
            match call.poll() {
                Poll::Pending => self.sendings.push(call),
                Poll::Ready(Err(error)) if call.note.must_succeed => {
                    return Err(("no one holds up another", format!("{:?} fails: {error}", call.note)));
                }
                Poll::Ready(_) => {}
            }
        }
        Ok(has_any)
    }

    fn judge_all(
        &self,
        now: Instant,
        question: &Question,
        outcomes: &BTreeMap<UserName, Outcome>,
        journal: &mut Journal,
    ) -> Result<(), Broken> {
        for to in &question.to {
            let Some(outcome) = outcomes.get(&to.name) else {
                return Err(("a request ends once", format!("{question:?} has no outcome for {}", to.name)));
            };
            self.judge(now, question, to.id, outcome, journal)?;
        }
        Ok(())
    }

    /// Checks that a request has ended with the first word of its member, or else for a reason.
    fn judge(
        &self,
        now: Instant,
        question: &Question,
        to: MemberId,
        outcome: &Outcome,
        journal: &mut Journal,
    ) -> Result<(), Broken> {
        let fate = journal.fates.get(&(question.serial, to.incarnation)).copied();
        let reply = reply_of(to.incarnation, question.serial);
        let broken = |promise| Err((promise, format!("{question:?} gets {outcome:?} after {fate:?}")));
        match (outcome, fate) {
            (Ok(answer), Some(Fate::Read(Treatment::Answer))) if *answer == reply => journal.answers += 1,
            (Ok(_), _) => return broken("an answer is its member's"),
            (Err(GroupError::Declined { reason, .. }), Some(Fate::Read(Treatment::Decline)))
                if *reason == reply =>
            {
                journal.reach("declined requests")
            }
            (Err(GroupError::Declined { reason, .. }), Some(Fate::Read(Treatment::Overflow)))
                if reason.contains("65537") =>
            {
                journal.reach("answers that are too large")
            }
            (Err(GroupError::Declined { .. }), _) => return broken("a refusal is its member's"),
            _ if question.must_succeed => return broken("requests get answers"),
            _ if question.deadline.is_some_and(|at| at <= now) => journal.reach("requests out of time"),
            _ if self.is_member(to) => journal.reach("failed requests to members in the view"),
            _ => journal.reach("failed requests to former members"),
        }
        Ok(())
    }

    fn is_member(&self, id: MemberId) -> bool {
        self.members.iter().any(|member| member.id == id)
    }

    fn check_waiting(&self, now: Instant, journal: &mut Journal) -> Result<(), Broken> {
        let questions = || self.questions.iter().map(|call| &call.note);
        if let Some(question) = questions().find(|it| !it.to.iter().any(|to| self.is_member(to.id))) {
            return Err((
                "a request fails with the next view",
                format!("{question:?} waits in {:?}", self.members),
            ));
        }
        if let Some(question) = questions().find(|it| it.deadline.is_some_and(|at| at <= now)) {
            return Err(("a request fails at its deadline", format!("{question:?} still waits")));
        }
        let (requests, held) = (questions().map(|it| it.to.len()).sum(), self.group.requests());
        if held > requests {
            return Err((
                "a request ends once",
                format!("{requests} requests wait, and the node holds {held}"),
            ));
        }
        let is_deaf = |name| journal.deaf.map(name_of) == Some(name);
        let asking = questions().filter(|it| !it.to.iter().any(|to| is_deaf(to.name))).count();
        let sending = self.sendings.iter().filter(|call| !is_deaf(call.note.to)).count();
        let is_blocked = self.sendings.len() > sending;
        journal.waiting.insert(self.host, asking + sending);
        *journal.blocked.entry(self.host).or_default() |= is_blocked;
        Ok(())
    }

    /// Lets the application begin some calls, and give up on one.
    fn act(&mut self, now: Instant, journal: &mut Journal) {
        if journal.phase == Phase::Quiet || journal.deaf == Some(self.host) {
            return;
        }
        let is_faulty = journal.phase == Phase::Faulty;
        if is_faulty && self.rng.chance(1, 4) && self.questions.pop().is_some() {
            journal.reach("cancelled requests");
        }
        let others = Vec::from_iter(self.members.iter().copied().filter(|it| it.id.incarnation != self.me()));
        if is_faulty && !others.is_empty() && self.rng.chance(1, 4) {
            let time = self.rng.between(Duration::from_millis(1), Duration::from_secs(3));
            self.ask(journal, others.clone(), Some((now, time)), 0);
        }
        // A burst of the largest size overfills the conversation and the queue.
        let (count, size) = if self.rng.chance(1, 200) { (20, MESSAGE_MAX) } else { (1, 0) };
        for to in others {
            if journal.deaf.map(name_of) == Some(to.name) {
                self.flood(journal, to);
                continue;
            }
            for _ in 0..count {
                match self.rng.below(4) {
                    0 | 1 => self.ask(journal, vec![to], None, size),
                    2 => self.send(journal, to.name, size),
                    _ => {}
                }
            }
        }
    }

    fn flood(&mut self, journal: &mut Journal, deaf: ViewMember) {
        while self.flooded < FLOOD {
            self.flooded += 1;
            if self.flooded.is_multiple_of(2) {
                self.send(journal, deaf.name, MESSAGE_MAX);
            } else {
                self.ask(journal, vec![deaf], None, MESSAGE_MAX);
            }
        }
    }

    /// Asks one member, or all others with a time limit.
    fn ask(
        &mut self,
        journal: &mut Journal,
        to: Vec<ViewMember>,
        limit: Option<(Instant, Duration)>,
        size: usize,
    ) {
        let serial = journal.next_serial();
        let asked = limit.map_or(Asked::One(to[0].name), |(_, time)| Asked::Others(time));
        let future = self.group.ask(asked, journal::content(serial, limit.is_some(), size));
        let deadline = limit.map(|(now, time)| now + time);
        let must_succeed = journal.phase == Phase::Healthy;
        self.questions.push(Call::begin(Question { serial, to, deadline, must_succeed }, future));
    }

    fn send(&mut self, journal: &mut Journal, to: UserName, size: usize) {
        let serial = journal.next_serial();
        let must_succeed = journal.phase == Phase::Healthy && journal.deaf.map(name_of) != Some(to);
        if must_succeed {
            journal.unread.insert(serial);
        }
        let future = self.group.send_to(to, journal::content(serial, false, size));
        self.sendings.push(Call::begin(Sending { to, must_succeed }, future));
    }

    /// Lets the application read its events. Returns whether it has read any.
    fn read(&mut self, now: Instant, journal: &mut Journal) -> Result<bool, Broken> {
        let mut has_read = false;
        while self.busy_until <= now && journal.deaf != Some(self.host) {
            match self.group.try_next() {
                Ok(None) => break,
                Ok(Some(GroupEvent::Request(request))) => self.handle_request(now, request, journal)?,
                Ok(Some(GroupEvent::Direct(message))) => {
                    self.check_order(message.from, serial_of(&message.payload))?;
                    journal.messages += u64::from(journal.unread.remove(&serial_of(&message.payload)));
                }
                // A message of a member's former run may follow those of the next one.
                Ok(Some(GroupEvent::View(_))) => self.last_read.clear(),
                Ok(Some(_)) => {}
                Err(_) => {
                    journal.reach("new stays");
                    self.questions.clear();
                    self.sendings.clear();
                    self.group = open(&mut self.node, now, self.opening);
                }
            }
            has_read = true;
        }
        Ok(has_read)
    }

    fn check_order(&mut self, from: UserName, serial: u64) -> Result<(), Broken> {
        match self.last_read.insert(from, serial) {
            Some(before) if before >= serial => {
                Err(("calls keep their order", format!("{serial} follows {before}")))
            }
            _ => Ok(()),
        }
    }

    fn handle_request(
        &mut self,
        now: Instant,
        request: Request,
        journal: &mut Journal,
    ) -> Result<(), Broken> {
        let serial = serial_of(&request.payload);
        let treatment = match self.rng.below(10) {
            0 | 1 => Treatment::Decline,
            2 => Treatment::Overflow,
            3..6 if journal::has_deadline(&request.payload) => Treatment::Ignore,
            _ => Treatment::Answer,
        };
        match journal.fates.insert((serial, self.me()), Fate::Read(treatment)) {
            Some(Fate::Unread) => self.check_order(request.from, serial)?,
            Some(Fate::Withdrawn) => {
                return Err(("a withdrawn request is not read", format!("request {serial} is")));
            }
            _ => return Err(("a request is read once, by its member", format!("request {serial} arrives"))),
        }
        let reply = reply_of(self.me(), serial);
        match treatment {
            Treatment::Answer => self.reply(&request, Ok(reply.into())),
            Treatment::Decline => self.reply(&request, Err(reply)),
            Treatment::Overflow => self.reply(&request, Ok(vec![0; MESSAGE_MAX + 1].into())),
            Treatment::Ignore => return Ok(()),
        }
        if self.rng.chance(1, 20) {
            self.reply(&request, Ok("second thoughts".into()));
            self.confuse(now, request.from, journal);
        }
        if self.rng.chance(1, 30) {
            self.busy_until = now + self.rng.between(Duration::ZERO, Duration::from_secs(3));
        }
        Ok(())
    }

    fn reply(&mut self, request: &Request, reply: Result<Bytes, String>) {
        let sending = Sending { to: request.from, must_succeed: false };
        self.sendings.push(Call::begin(sending, self.group.reply(request.clone(), reply)));
    }

    /// Answers a member's request to another one.
    fn confuse(&mut self, now: Instant, asker: UserName, journal: &Journal) {
        let Some(asker) = self.members.iter().find(|member| member.name == asker) else { return };
        let Some(&(number, asked)) = journal.latest.get(&asker.id.incarnation) else { return };
        if asked != self.me() {
            let tag = Tag::new(self.opening.id(group()), self.opening.key, self.me());
            let answer = tag.encode(DirectKind::Answer(number), b"not mine");
            // Without room, there is no confusion.
            _ = self.node.endpoint_mut().send_direct(now, group(), asker.id, answer);
        }
    }
}

fn open(node: &mut QueuedNode, now: Instant, opening: Opening) -> QueuedGroup {
    node.open(now, group(), opening).unwrap_or_else(|error| unreachable!("{error}"))
}

impl HostProgram for RequestHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(self.node.endpoint_mut())
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(self.node.endpoint())
    }

    /// The user can only leave the group, and then joins it again.
    fn command(&mut self, command: UserCommand, _: &mut HostContext<'_>) {
        if let UserCommand::Leave { .. } = command {
            self.group.leave();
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
        Wakeup::earliest(self.node.poll_timeout(), Some(Wakeup { at: self.act_at, reason: "act" }))
    }

    fn wants(&self, wanted: GroupName) -> bool {
        wanted == group()
    }

    fn status(&self) -> String {
        let questions = Vec::from_iter(self.questions.iter().map(|call| &call.note).take(3));
        let sendings = Vec::from_iter(self.sendings.iter().map(|call| call.note).take(3));
        format!("waits for {questions:?} and {sendings:?} among {:?}", self.members)
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        unreachable!("a run with requests is never forked, since calls cannot be copied")
    }
}
