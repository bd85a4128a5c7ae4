//! Real endpoints, the network between them, and their clock.
//!
//! A student holds a packet for as long as it takes to understand. Nodes in real time would repeat it, relay around the link and
//! suspect a member, so the clock moves only with actions. An action names a packet by sender, receiver, kind and message, which
//! has a meaning in all four orders. A change of the timers can make an old link name a packet that is not in flight.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::time::Instant;
use decury::endpoint::{Config, Endpoint, Event, Protection, VectorClock, ViewInfo};
use decury::machine::Machine as _;
use decury::order::Order;
use decury::wire::Header;

use super::action::{Action, MESSAGES_MAX, NAMES, PacketKind, PacketName, Refusal, TEXT_MAX};
use super::packets::Numbering;
use super::trace::{Fate, Happening, Packet, Trace, Written};

/// The time that an action takes. It is enough for an acknowledgement, and all actions together get no one suspected.
const STEP: Duration = Duration::from_millis(3);
const SUSPECT_AFTER: Duration = Duration::from_secs(4);
/// The longest wait for something to happen, and the wait after a new view for what follows from it.
const WAIT_MAX: Duration = Duration::from_secs(10);
const AFTERMATH: Duration = Duration::from_millis(300);
/// The length of a run on its own clock. It bounds the work that a link can ask for.
const RUN_MAX: Duration = Duration::from_secs(600);
/// The number of rounds of delivering and waiting within which a run ends.
const ROUNDS_MAX: usize = 200;
const FIRST_PORT: u16 = 7_001;

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) order: Order,
    pub(super) group: GroupName,
    pub(super) members: Vec<Member>,
    pub(super) trace: Trace,
    pub(super) numbering: Numbering,
    waits: Waits,
    /// Whether the student lets a timer run out. At all other times, the network loses what is sent again.
    is_waiting: bool,
    /// The column of the diagram at which the student has last done so.
    waited_at: usize,
    now: Instant,
    /// The datagrams that pass unseen, each with its sender and its receiver.
    unseen: VecDeque<(usize, usize, Vec<u8>)>,
}

/// The packets that wait for the student. All others arrive at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Waits {
    All,
    /// Messages, proposals and decisions.
    Priorities,
    Messages,
}

impl Waits {
    /// Returns what waits in the run of `order`, while the student plays `chosen`.
    ///
    /// `total` and `safe` sort alike. They agree on the same priorities only if these arrive alike too.
    pub(super) fn beside(chosen: Order, order: Order) -> Waits {
        match (chosen, order) {
            _ if order == chosen => Waits::All,
            (Order::Total | Order::Safe, Order::Total | Order::Safe) => Waits::Priorities,
            _ => Waits::Messages,
        }
    }

    fn includes(self, kind: PacketKind) -> bool {
        match self {
            Waits::All => true,
            Waits::Priorities => !kind.is_receipt(),
            Waits::Messages => kind == PacketKind::Message,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) endpoint: Endpoint,
    pub(super) is_running: bool,
    /// Its side of a partition.
    pub(super) is_cut_off: bool,
}

/// Returns a member's address. No socket is bound to it.
fn address(member: usize) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, FIRST_PORT + member as u16).into()
}

pub(super) fn index_of(name: UserName) -> usize {
    NAMES.iter().position(|known| *known == name.as_str()).unwrap_or_default()
}

pub(super) fn members_of(view: &ViewInfo) -> Vec<usize> {
    let mut members = Vec::from_iter(view.names().map(index_of));
    members.sort_unstable();
    members
}

impl Run {
    /// Lets members form a group. Seeds are fixed, so that a replay is exact, and datagrams are plain, so that they can be split.
    pub(super) fn new(order: Order, members: usize, waits: Waits) -> Result<Run, Refusal> {
        if !(2..=NAMES.len()).contains(&members) {
            return Err(Refusal::Members);
        }
        let mut run = Run {
            order,
            group: "playground".parse().map_err(|_| Refusal::Malformed)?,
            members: Vec::new(),
            trace: Trace::default(),
            numbering: Numbering::default(),
            waits,
            is_waiting: false,
            waited_at: 0,
            now: Instant::ZERO,
            unseen: VecDeque::new(),
        };
        for (index, name) in NAMES.into_iter().enumerate().take(members) {
            let mut config = Config::new(name.parse().map_err(|_| Refusal::Malformed)?, [index as u8; 32]);
            config.protection = Protection::Plain(Incarnation(index as u64 + 1));
            config.addresses.push(address(index));
            config.suspect_after = SUSPECT_AFTER;
            let mut endpoint = Endpoint::new(config, run.now);
            // Without batches, each message is a packet, also if several have waited for a view change.
            endpoint.refuse_batches();
            endpoint.propose_by_the_textbook();
            for peer in 0..index {
                endpoint.add_peer(run.now, address(peer));
            }
            endpoint.join(run.now, run.group, order).map_err(|_| Refusal::Malformed)?;
            run.members.push(Member { endpoint, is_running: true, is_cut_off: false });
            run.pass(WAIT_MAX, Run::is_settled);
        }
        run.pass(AFTERMATH, |_| false);
        run.trace = Trace::default();
        Ok(run)
    }

    pub(super) fn apply(&mut self, action: &Action) -> Result<(), Refusal> {
        match *action {
            Action::Write(member, ref text) => self.write(member, text)?,
            Action::Deliver(name) => self.deliver(self.find(name)?),
            Action::Drop(name) => self.lose(self.find(name)?),
            Action::Duplicate(name) => {
                let copy = Packet { is_repeat: true, ..self.trace.packets[self.find(name)?].clone() };
                self.trace.packets.push(copy);
            }
            Action::Acknowledge => self.deliver_all(|name| name.2.is_receipt()),
            Action::TimeOut => self.wait()?,
            Action::Crash(member) => {
                self.running(member)?.is_running = false;
                self.trace.mark(member, Happening::Crashed);
                self.lose_blocked();
            }
            Action::Cut(member) => {
                let member = self.running(member)?;
                member.is_cut_off = !member.is_cut_off;
                self.lose_blocked();
            }
            Action::Heal => {
                for member in &mut self.members {
                    member.is_cut_off = false;
                }
            }
            Action::Finish => {
                for _ in 0..ROUNDS_MAX {
                    self.deliver_all(|_| true);
                    if self.is_settled() {
                        break;
                    }
                    self.wait()?;
                }
            }
        }
        Ok(())
    }

    /// Delivers the proposals and decisions that have reached their receivers in the student's run, and wait only here.
    ///
    /// That happens after a loss, since the two runs may repeat a packet at different times.
    pub(super) fn keep_up_with(&mut self, chosen: &Run) {
        let has_arrived = |name: PacketName| {
            chosen.trace.packets.iter().any(|it| it.name == name && matches!(it.fate, Fate::Arrived(_)))
        };
        let is_late = |name: PacketName| name.2 != PacketKind::Message && has_arrived(name);
        self.deliver_all(is_late);
    }

    /// Whether nothing is in flight, and no member waits for anything.
    pub(super) fn is_settled(&self) -> bool {
        let is_done = |(index, Member { endpoint, .. }): (usize, &Member)| {
            let reached = (0..self.members.len()).filter(|other| self.reaches(index, *other));
            endpoint.view(self.group).is_some_and(|view| reached.eq(members_of(&view)))
                && endpoint.is_caught_up(self.group)
                && endpoint.outstanding(self.group).is_some_and(|own| own.queued + own.unconfirmed == 0)
                && endpoint.held(self.group).is_empty()
        };
        let mut running = self.members.iter().enumerate().filter(|(_, member)| member.is_running);
        self.trace.in_flight().next().is_none() && running.all(is_done)
    }

    /// Writes a clock with an entry for each member, in the order of the columns. One outside of the view has a dash.
    pub(super) fn clock_text(&self, clock: &VectorClock) -> String {
        let mut entries = vec!["–".to_owned(); self.members.len()];
        for (name, count) in clock.iter() {
            entries[index_of(name)] = count.to_string();
        }
        format!("[{}]", entries.join(", "))
    }

    pub(super) fn is_cut(&self) -> bool {
        self.members.iter().any(|member| member.is_cut_off)
    }

    /// Whether a member's view still has one that it cannot reach.
    fn misses_a_member(&self, member: usize) -> bool {
        let view = self.members[member].endpoint.view(self.group);
        view.is_some_and(|view| members_of(&view).iter().any(|other| !self.reaches(member, *other)))
    }

    fn reaches(&self, from: usize, to: usize) -> bool {
        self.members[to].is_running && self.members[from].is_cut_off == self.members[to].is_cut_off
    }

    fn running(&mut self, member: usize) -> Result<&mut Member, Refusal> {
        self.members.get_mut(member).filter(|member| member.is_running).ok_or(Refusal::NoSuchMember)
    }

    fn find(&self, name: PacketName) -> Result<usize, Refusal> {
        let found = self.trace.in_flight().find(|(_, packet)| packet.name == name);
        found.map(|(index, _)| index).ok_or(Refusal::NoSuchPacket)
    }

    fn write(&mut self, from: usize, text: &str) -> Result<(), Refusal> {
        let is_break = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}');
        if text.trim().is_empty() || text.chars().count() > TEXT_MAX || text.contains(is_break) {
            return Err(Refusal::Text);
        }
        let (message, now, group) = (self.trace.messages.len(), self.now, self.group);
        if message == MESSAGES_MAX {
            return Err(Refusal::TooManyMessages);
        }
        let endpoint = &mut self.running(from)?.endpoint;
        let id = endpoint.send(now, group, text.to_owned().into()).map_err(|_| Refusal::NoSuchMember)?;
        let after = self.trace.past_of(from);
        self.trace.messages.push(Written {
            from,
            text: text.to_owned(),
            clock: None,
            agreed: None,
            id,
            after,
            view: None,
        });
        self.trace.mark(from, Happening::Wrote { message });
        self.pass(STEP, |_| false);
        Ok(())
    }

    fn deliver(&mut self, index: usize) {
        self.hand_over(index);
        self.pass(STEP, |_| false);
    }

    fn hand_over(&mut self, index: usize) {
        self.trace.note_arrival(index);
        let Packet { name: PacketName(_, to, ..), datagram: (via, bytes), .. } = &self.trace.packets[index];
        let (to, via, mut bytes) = (*to, *via, bytes.clone());
        self.members[to].endpoint.handle_datagram(self.now, address(via), &mut bytes);
        self.observe(to);
    }

    /// Delivers some of the packets, also those that follow from them.
    fn deliver_all(&mut self, is_meant: impl Fn(PacketName) -> bool) {
        loop {
            let Some((index, _)) = self.trace.in_flight().find(|(_, packet)| is_meant(packet.name)) else {
                return;
            };
            self.deliver(index);
        }
    }

    fn lose(&mut self, index: usize) {
        self.trace.tick += usize::from(!self.trace.packets[index].kind().is_receipt());
        self.trace.packets[index].fate = Fate::Lost(self.trace.tick);
    }

    fn lose_blocked(&mut self) {
        let blocked =
            self.trace.in_flight().filter(|(_, packet)| !self.reaches(packet.name.0, packet.name.1));
        for index in Vec::from_iter(blocked.map(|(index, _)| index)) {
            self.lose(index);
        }
    }

    /// Lets time pass until there is a new packet, or a new view and its deliveries.
    fn wait(&mut self) -> Result<(), Refusal> {
        if self.now.since(Instant::ZERO) > RUN_MAX {
            return Err(Refusal::TooLong);
        }
        let (packets, marks) = (self.trace.packets.len(), self.trace.marks.len());
        let has_packet = |run: &Run| run.trace.in_flight().any(|(index, _)| index >= packets);
        self.is_waiting = true;
        self.waited_at = self.trace.tick;
        self.pass(WAIT_MAX, |run| has_packet(run) || run.trace.marks.len() > marks || run.is_settled());
        self.pass(AFTERMATH, |run| has_packet(run) || run.is_settled());
        self.is_waiting = false;
        Ok(())
    }

    /// Runs the members from deadline to deadline, for this long or until `is_done`.
    fn pass(&mut self, time: Duration, is_done: impl Fn(&Run) -> bool) {
        let end = self.now + time;
        self.exchange();
        while self.now < end && !is_done(self) {
            let running = self.members.iter().filter(|member| member.is_running);
            let next = running.filter_map(|member| Some(member.endpoint.poll_timeout()?.at)).min();
            self.now = next.unwrap_or(end).clamp(end.min(self.now + Duration::from_millis(1)), end);
            for Member { endpoint, .. } in self.members.iter_mut().filter(|member| member.is_running) {
                if endpoint.poll_timeout().is_some_and(|wakeup| wakeup.at <= self.now) {
                    endpoint.handle_timeout(self.now);
                }
            }
            self.exchange();
        }
    }

    /// Lets the members send, and passes on all that does not wait for the student.
    fn exchange(&mut self) {
        loop {
            for member in 0..self.members.len() {
                if self.members[member].is_running {
                    self.transmit(member);
                }
            }
            let is_due = |packet: &Packet| !self.waits.includes(packet.kind());
            let due =
                Vec::from_iter(self.trace.in_flight().filter(|(_, it)| is_due(it)).map(|(index, _)| index));
            if due.is_empty() && self.unseen.is_empty() {
                return;
            }
            while let Some((from, to, mut bytes)) = self.unseen.pop_front() {
                self.members[to].endpoint.handle_datagram(self.now, address(from), &mut bytes);
            }
            for index in due {
                self.hand_over(index);
            }
        }
    }

    fn transmit(&mut self, via: usize) {
        self.observe(via);
        while let Some(transmit) = self.members[via].endpoint.poll_transmit(self.now) {
            if let Some(view) = self.members[via].endpoint.view(self.group) {
                let members =
                    || view.members.iter().map(|member| (member.id, index_of(member.name))).collect();
                self.numbering.views.entry(view.id).or_insert_with(members);
            }
            let to = usize::from(transmit.to.port() - FIRST_PORT);
            for bytes in transmit.datagrams() {
                self.send(via, to, bytes);
            }
        }
        // A member delivers by its own decision only once that has left.
        self.observe(via);
    }

    fn send(&mut self, via: usize, to: usize, bytes: &[u8]) {
        let (packets, rest) = match Header::decode(bytes) {
            Ok((_, Header { from, to: Some(receiver), .. }))
                if receiver == self.members[to].endpoint.incarnation() =>
            {
                self.numbering.split(
                    &self.trace,
                    [from.0 as usize - 1, via, to],
                    bytes,
                    self.order == Order::Safe,
                )
            }
            // A relay gets the whole datagram.
            _ => (Vec::new(), bytes.to_vec()),
        };
        if !self.reaches(via, to) {
            return;
        }
        self.unseen.push_back((via, to, rest));
        for packet in packets {
            self.launch(packet);
        }
    }

    /// Puts a packet in flight, unless it would only clutter the list. The network may lose any packet.
    fn launch(&mut self, mut packet: Packet) {
        let alike = || self.trace.packets.iter().filter(|other| other.is_like(&packet));
        let copies = alike().filter(|other| other.fate == Fate::InFlight).count();
        let is_repeat = alike().next().is_some();
        // While a failure goes unnoticed, repeats of what has arrived would end each wait before the view change.
        let is_idle = alike().any(|other| matches!(other.fate, Fate::Arrived(_)))
            && self.misses_a_member(packet.name.0);
        // A timer may always run out just after a wait has ended, and an answer to a repeat always comes then.
        let is_overdue =
            alike().all(|other| matches!(other.fate, Fate::Lost(tick) if tick <= self.waited_at));
        if packet.kind().is_receipt() {
            if copies > 0 {
                return;
            }
            // It says all that the earlier ones do.
            for earlier in
                self.trace.packets.iter_mut().filter(|it| it.name == packet.name && it.fate == Fate::InFlight)
            {
                earlier.fate = Fate::Lost(self.trace.tick);
            }
        } else if is_repeat && !is_overdue && (!self.is_waiting || copies > 1 || is_idle) {
            return;
        }
        if is_repeat && !packet.kind().is_receipt() {
            self.trace.tick += 1;
            packet.sent_at = self.trace.tick;
        }
        if let PacketName(.., PacketKind::Decision, Some(message)) = packet.name {
            self.trace.messages[message].agreed = packet.priority.map(|priority| priority.to_string());
        }
        self.trace.packets.push(Packet { is_repeat, ..packet });
    }

    /// Records a member's events.
    fn observe(&mut self, member: usize) {
        while let Some(event) = self.members[member].endpoint.poll_event() {
            match event {
                Event::Joined { view, .. } | Event::View { view, .. } => {
                    self.trace.mark(member, Happening::View { members: members_of(&view), id: view.id });
                }
                Event::Message(delivered) => {
                    let Some(message) = self.trace.index_of(delivered.id) else { continue };
                    if !delivered.caught_up {
                        let clock = (!delivered.clock.is_empty()).then(|| self.clock_text(&delivered.clock));
                        self.trace.messages[message].clock = clock;
                        self.trace.messages[message].view = Some(delivered.view);
                    }
                    let event = Happening::Delivered {
                        message,
                        caught_up: delivered.caught_up,
                        placed: delivered.placed,
                    };
                    self.trace.mark(member, event);
                }
                _ => {}
            }
        }
    }
}
