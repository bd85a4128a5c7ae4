//! A host that runs an [`Endpoint`] with a minimal user.
//!
//! The user finds groups in the directory, repeats what was refused or was too much at the time, and records what it
//! sees.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MemberId, MessageId};
use decury::base::limits;
use decury::base::payloads::PayloadQueue;
use decury::base::time::Instant;
use decury::endpoint::{
    BadLink, Config, Endpoint, Event, JoinError, JoinGroup, MemberStatus, Message, SendError, Stats,
    ViewMember,
};
use decury::group::HistoryBounds;
use decury::machine::{Machine, Wakeup};
use decury::order::Order;

use super::checks::Violation;
use super::host_event::{Delivery, HostEvent, Noticed, ViewDifference};
use super::host_id::HostId;
use super::limits::HISTORY;
use super::program::{Boot, Gauge, HostContext, HostProgram, Starter, UserCommand};

/// Interval at which a joining node asks the directory again.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// Interval at which a member renews its directory entry.
const RENEW: Duration = Duration::from_secs(5);

/// Largest number of waiting events that are not messages. Plans have less.
const TOLD_MAX: usize = 1_000;

/// Returns how many deliveries may wait. At some nodes they are so few that senders often have to wait.
fn deliveries(seed: u64) -> usize {
    match seed % 4 {
        0 => 1,
        1 => 8,
        2 => 64,
        _ => limits::DELIVERIES_MAX,
    }
}

/// Returns a starter for endpoints with this suspicion time. Each reports a receive buffer of one of several sizes.
pub fn starter(suspect_after: Duration) -> Starter {
    Rc::new(move |boot| {
        let buffer = [32, 208, 208, 1_024, 4_096][(boot.seed / 4 % 5) as usize] * 1_024;
        starter_with_buffer(suspect_after, buffer)(boot)
    })
}

/// Returns a starter for endpoints that report a receive buffer of this size.
pub fn starter_with_buffer(suspect_after: Duration, buffer: usize) -> Starter {
    Rc::new(move |boot| {
        let mut host = EndpointHost::new(boot, suspect_after, limits::STORE_MESSAGES);
        host.endpoint.set_receive_buffer(buffer);
        Box::new(host)
    })
}

/// Returns a starter for endpoints with the usual buffer that each keep `store` messages for others.
pub fn starter_storing(suspect_after: Duration, store: usize) -> Starter {
    Rc::new(move |boot| Box::new(EndpointHost::new(boot, suspect_after, store)))
}

#[derive(Clone)]
struct EndpointHost {
    endpoint: Endpoint,
    incarnation: Incarnation,
    host: HostId,
    /// Whether datagrams are protected.
    is_sealed: bool,
    /// Number of deliveries that may wait.
    deliveries: usize,
    /// The largest number of messages that the user packs into a batch, as a `Node` does.
    batch: usize,
    seats: BTreeMap<GroupName, SeatState>,
    quitting: bool,
}

/// The intent to be in a group, and its progress.
#[derive(Clone, Debug)]
struct SeatState {
    order: Order,
    /// This node's member id there, once the endpoint has been asked to join.
    member: Option<MemberId>,
    state: HostState,
    /// When to ask the directory.
    ask_at: Instant,
    /// Messages that the endpoint was too busy to take.
    outbox: VecDeque<Bytes>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HostState {
    Joining,
    In,
    Leaving,
}

impl EndpointHost {
    fn new(boot: Boot, suspect_after: Duration, store: usize) -> EndpointHost {
        let config = Config {
            protection: boot.protection.clone(),
            name: boot.name,
            addresses: std::iter::once(boot.host.address()).collect(),
            suspect_after,
            history: HISTORY,
            store,
            deliveries: deliveries(boot.seed),
            limits: decury::PeerLimits::default(),
            seed: boot.seed,
        };
        let mut endpoint = Endpoint::new(config, boot.now);
        if boot.rests {
            endpoint.rest_when_idle();
        }
        if boot.multicast {
            endpoint.use_multicast();
        }
        if boot.textbook {
            endpoint.propose_by_the_textbook();
        }
        endpoint.set_history_bounds(HistoryBounds { store, ..boot.bounds });
        EndpointHost {
            endpoint,
            incarnation: boot.incarnation(),
            host: boot.host,
            is_sealed: boot.is_sealed(),
            deliveries: deliveries(boot.seed),
            batch: [1, 20, limits::BATCH_MESSAGES][(boot.seed / 20 % 3) as usize],
            seats: BTreeMap::new(),
            quitting: false,
        }
    }

    /// Asks the directory for a group. Joins it, or adds contacts that the endpoint does not know yet.
    fn ask(&mut self, group: GroupName, context: &mut HostContext<'_>) {
        let Some(seat) = self.seats.get_mut(&group) else { return };
        seat.ask_at = context.now + if seat.state == HostState::In { RENEW } else { ASK_AGAIN };
        let who = (self.incarnation, self.host);
        let Some(answer) = context.directory.ask(context.world_now, group, seat.order, who) else { return };
        if seat.member.is_some() {
            self.endpoint.add_contacts(context.now, group, &answer.contacts);
            return;
        }
        let join = JoinGroup { name: group, id: answer.id, order: answer.order, contacts: answer.contacts };
        match self.endpoint.join_through(context.now, join) {
            Ok(member) => {
                seat.member = Some(member);
                context.record(HostEvent::Joining { group, member });
            }
            // The former stay in the group is not over yet. The node asks again soon.
            Err(JoinError::Already) => {}
            Err(error @ JoinError::TooManyGroups) => {
                let what = format!("{} can't join {group}: {error}", self.host);
                context.history.violate(Violation { at: context.world_now, promise: "joining", what });
            }
        }
    }

    /// Sends the messages in a group's outbox until the endpoint is busy.
    fn flush(&mut self, group: GroupName, context: &mut HostContext<'_>) {
        let Some(seat) = self.seats.get_mut(&group) else { return };
        loop {
            let mut queue = PayloadQueue::default();
            let fitting = seat.outbox.iter().take(self.batch).scan(0, |bytes, payload| {
                (std::mem::replace(bytes, *bytes + payload.len()) < limits::BATCH_BYTES).then_some(payload)
            });
            fitting.for_each(|payload| queue.push(payload));
            let Some(batch) = queue.pop(true) else { return };
            let (len, sent) = (batch.len(), self.endpoint.send_batch(context.now, group, batch));
            if sent == Err(SendError::Busy) {
                return;
            }
            for (after, payload) in (0..len as u64).rev().zip(seat.outbox.drain(..len)) {
                if let Ok(last) = sent {
                    let id = MessageId { count: last.count - after, ..last };
                    context.record(HostEvent::Sent { group, id, payload });
                }
            }
        }
    }

    fn leave(&mut self, group: GroupName, context: &mut HostContext<'_>) {
        let Some(seat) = self.seats.get_mut(&group) else { return };
        seat.outbox.clear();
        context.directory.leave(group, self.incarnation);
        match seat.member {
            Some(member) if self.endpoint.leave(context.now, group).is_ok() => {
                seat.state = HostState::Leaving;
                context.record(HostEvent::Leaving { group, member });
            }
            Some(_) => {}
            None => {
                self.seats.remove(&group);
            }
        }
    }

    fn on_event(&mut self, event: Event, context: &mut HostContext<'_>) {
        match event {
            Event::Joined { group, view } => {
                let Some(seat) = self.seats.get_mut(&group) else { return };
                if seat.state == HostState::Joining {
                    seat.state = HostState::In;
                }
                if let Some(member) = seat.member {
                    context.record(HostEvent::View { group, member, view, change: None });
                }
            }
            Event::View { group, view, joined, left, cause } => {
                if let Some(member) = self.member(group) {
                    let change = Some(ViewDifference { joined, left, cause });
                    context.record(HostEvent::View { group, member, view, change });
                }
            }
            Event::Message(message) => self.on_message(message, context),
            Event::HistoryGap { group } => {
                if let Some(member) = self.member(group) {
                    context.record(HostEvent::Gap { group, member });
                }
            }
            Event::Private { from, id, payload, sent_at } => {
                self.measure(id, sent_at, context);
                context.record(HostEvent::PrivateShown { from, id, payload, again: false });
                self.endpoint.accept_private(context.now, id);
            }
            Event::Confirmed { id, .. } => context.record(HostEvent::Confirmed { id }),
            Event::Unconfirmed { ids, .. } => {
                ids.into_iter().for_each(|id| context.record(HostEvent::Unconfirmed { id }));
            }
            Event::Left { group, clean } => {
                if let Some(member) = self.seats.remove(&group).and_then(|seat| seat.member) {
                    context.record(HostEvent::Left { group, member, clean });
                }
            }
            Event::Refused { group, .. } => self.refused(group, context),
            Event::Writable { group } => self.flush(group, context),
            Event::Suspected { group, .. }
            | Event::Back { group, .. }
            | Event::Alone { group }
            | Event::WaitingFor { group, .. }
            | Event::MergeRefused { group } => self.noticed(group, &event, context),
            Event::PrivateWritable { .. } | Event::HistoryKnown { .. } => {}
        }
    }

    fn on_message(&mut self, message: Message, context: &mut HostContext<'_>) {
        let Message { group, view, from, id, position, uniform, placed, clock, payload, .. } = message;
        self.measure(id, message.sent_at, context);
        let Some(member) = self.member(group) else { return };
        let is_doubted = !message.proven && self.is_sealed;
        let delivery = Delivery { view, from, id, position, uniform, placed, clock, payload, is_doubted };
        context.record(match message.caught_up {
            true => HostEvent::CaughtUp { group, member, delivery },
            false => HostEvent::Delivered { group, member, delivery },
        });
    }

    fn refused(&mut self, group: GroupName, context: &mut HostContext<'_>) {
        let Some(seat) = self.seats.get_mut(&group) else { return };
        seat.ask_at = context.now + ASK_AGAIN;
        if let Some(member) = seat.member.take() {
            context.record(HostEvent::Refused { group, member });
        }
    }

    fn noticed(&self, group: GroupName, event: &Event, context: &mut HostContext<'_>) {
        let notice = match *event {
            Event::Suspected { member, .. } => Noticed::Suspected(member),
            Event::Back { member, .. } => Noticed::Back(member),
            Event::Alone { .. } => Noticed::Alone,
            Event::WaitingFor { member, .. } => Noticed::WaitingFor(member),
            Event::MergeRefused { .. } => Noticed::MergeRefused,
            _ => return,
        };
        if let Some(member) = self.member(group) {
            context.record(HostEvent::Noticed { group, member, notice });
        }
    }

    fn measure(&self, id: MessageId, sent_at: Option<Instant>, context: &mut HostContext<'_>) {
        let latency = |at| self.endpoint.latency(context.now, id.sender.incarnation, at);
        if let Some(latency) = sent_at.and_then(latency) {
            context.record(HostEvent::Measured { id, latency });
        }
    }

    /// Returns how many of a group's unread fragments are history. It reads a copy, because the user may be stalled.
    fn unread_history(&self, group: GroupName) -> usize {
        let mut copy = self.endpoint.clone();
        let fragments = |event| match event {
            Event::Message(message) if message.group == group && message.caught_up => {
                message.payload.len().div_ceil(limits::FRAGMENT_MAX)
            }
            _ => 0,
        };
        std::iter::from_fn(|| copy.poll_event()).map(fragments).sum()
    }

    fn member(&self, group: GroupName) -> Option<MemberId> {
        self.seats.get(&group).and_then(|seat| seat.member)
    }
}

impl HostProgram for EndpointHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(&mut self.endpoint)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(&self.endpoint)
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        match command {
            UserCommand::Join { group, order } => {
                if self.quitting || self.seats.contains_key(&group) {
                    return;
                }
                let state = HostState::Joining;
                let seat =
                    SeatState { order, member: None, state, ask_at: context.now, outbox: VecDeque::new() };
                self.seats.insert(group, seat);
                self.ask(group, context);
            }
            UserCommand::Leave { group } => self.leave(group, context),
            UserCommand::Quit => {
                self.quitting = true;
                let groups: Vec<GroupName> = self.seats.keys().copied().collect();
                groups.into_iter().for_each(|group| self.leave(group, context));
                self.endpoint.close_conversations();
            }
            UserCommand::List => {}
            UserCommand::OpenFile { .. } | UserCommand::FillDisk { .. } => {}
            UserCommand::Say { to, payload } => {
                let Some(node) = self.endpoint.find(to).filter(|_| !self.quitting) else { return };
                if let Ok(id) = self.endpoint.send_private(context.now, &node, payload.clone()) {
                    context.record(HostEvent::PrivateSent { to, id, payload });
                }
            }
            UserCommand::Send { group, payloads } => {
                if let Some(seat) = self.seats.get_mut(&group)
                    && seat.state == HostState::In
                {
                    let was_flushed = seat.outbox.is_empty();
                    seat.outbox.extend(payloads);
                    if was_flushed {
                        self.flush(group, context);
                    }
                }
            }
        }
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut some = false;
        while let Some(event) = self.endpoint.poll_event() {
            some = true;
            self.on_event(event, context);
        }
        while let Some(link) = self.endpoint.poll_bad_link() {
            if let BadLink::KeptOut { group, user, is_own, .. } = link
                && let Some(member) = self.member(group)
            {
                let notice = Noticed::KeptOut((!is_own).then_some(user));
                context.record(HostEvent::Noticed { group, member, notice });
            }
        }
        let due = |(group, seat): (&GroupName, &SeatState)| {
            (seat.state != HostState::Leaving && seat.ask_at <= context.now).then_some(*group)
        };
        let groups: Vec<GroupName> = self.seats.iter().filter_map(due).collect();
        for group in groups {
            some = true;
            self.ask(group, context);
        }
        some
    }

    fn has_ended(&self) -> bool {
        self.quitting && self.seats.is_empty()
    }

    fn wakeup(&self) -> Option<Wakeup> {
        let waiting = self.seats.values().filter(|seat| seat.state != HostState::Leaving);
        waiting.map(|seat| Wakeup { at: seat.ask_at, reason: "directory" }).min_by_key(|wakeup| wakeup.at)
    }

    fn wants(&self, group: GroupName) -> bool {
        self.seats.get(&group).is_some_and(|seat| seat.state != HostState::Leaving)
    }

    fn status(&self) -> String {
        let mut text = format!("next {:?}, {:?}", self.endpoint.poll_timeout(), self.endpoint.stats());
        for (group, seat) in &self.seats {
            let view = self.endpoint.view(*group);
            // Writing into a string cannot fail.
            let _ = write!(
                text,
                "\n    {group}: {:?} as {:?}, outbox {}, view {:?}",
                seat.state,
                seat.member,
                seat.outbox.len(),
                view.map(|view| (
                    view.id,
                    view.members.iter().map(|ViewMember { id, .. }| *id).collect::<Vec<_>>()
                )),
            );
            for member in self.endpoint.members(*group) {
                let _ = write!(text, "\n      {} {:?} rtt {:?}", member.id, member.reached, member.rtt);
            }
            for held in self.endpoint.held(*group).iter().take(10) {
                let _ = write!(text, "\n      holds {} for {}", held.id, held.waits_for);
            }
        }
        text
    }

    fn is_flushed(&self) -> bool {
        self.seats.values().all(|seat| seat.outbox.is_empty())
    }

    fn stats(&self) -> Stats {
        self.endpoint.stats()
    }

    fn members(&self, group: GroupName) -> Vec<MemberStatus> {
        self.endpoint.members(group)
    }

    fn gauges(&self, hosts: usize) -> Vec<Gauge> {
        let held = self.seats.keys().map(|group| self.endpoint.held(*group).len()).max().unwrap_or(0);
        // This covers what may wait in one view of each sender, however many there have been, plus events.
        let senders = hosts.min(limits::MEMBERS_MAX) * limits::UNDELIVERED_MAX;
        let unread_max = self.deliveries + senders + limits::FRAGMENTS_MAX + TOLD_MAX;
        // After a merge or a return, a reader that stalls also gets what it has missed, up to a member's full store.
        let unread = self.seats.keys().map(|&group| match self.endpoint.unread(group) {
            unread if unread <= unread_max => unread,
            unread => unread.saturating_sub(self.unread_history(group).min(2 * limits::STORE_MESSAGES)),
        });
        let unread = unread.max().unwrap_or(0);
        vec![
            Gauge { name: "fragments unread", value: unread, limit: unread_max },
            Gauge { name: "held messages", value: held, limit: limits::MEMBERS_MAX * limits::RING_SLOTS },
            Gauge { name: "groups", value: self.endpoint.groups().len(), limit: limits::GROUPS_MAX },
        ]
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
