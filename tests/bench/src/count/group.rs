//! Ten real endpoints, with real encryption, in one thread and in virtual time. Every run does exactly the same.

use std::collections::VecDeque;
use std::error::Error;
use std::hint::black_box;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::payloads::{PayloadQueue, Payloads};
use decury::endpoint::Delivery;
use decury::{Config, Endpoint, GroupName, Instant, Machine as _, Order, Transmit, Wakeup};

use super::{Work, counted};

pub(super) const MEMBERS: usize = 10;
/// What the library's thread does in one turn: buffers read, rounds of sending and delivering, and transmits in each.
const READS: usize = 32;
const ROUNDS: usize = 4;
const TRANSMITS: usize = 64;
/// The time that a turn takes without any data.
const TURN: Duration = Duration::from_micros(20);
const LONE_EVERY: Duration = Duration::from_millis(5);

struct Member {
    endpoint: Endpoint,
    inbox: VecDeque<(usize, Transmit)>,
    outbox: PayloadQueue,
    /// The batch that the endpoint had no room for.
    refused: Option<Payloads>,
    wakeup: Option<Wakeup>,
    /// The number of deliveries, and a digest of their order.
    delivered: (u64, u64),
}

struct VirtualGroup {
    name: GroupName,
    members: Vec<Member>,
    now: Instant,
    work: Work,
    /// The bytes that members have been given. A cast counts for each.
    carried: u64,
}

pub(super) fn address(member: usize) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, member as u8 + 1], 7401))
}

/// All members send messages of this size as fast as they can. The unit is one delivery at one member.
pub(super) fn burst(size: usize, uses_multicast: bool) -> Result<Work, Box<dyn Error>> {
    let units = if size > 500 { (150_000, 100_000) } else { (200_000, 200_000) };
    run(VirtualGroup::form(uses_multicast)?, units, |group| group.flood(size))
}

/// One member sends 64 bytes now and then. The unit is all that all members do for one message.
pub(super) fn lone() -> Result<Work, Box<dyn Error>> {
    run(VirtualGroup::form(false)?, (50, 100), |group| {
        group.members[0].outbox.push(&[7; 64]);
        group.settle(LONE_EVERY);
        group.work.units += 1;
    })
}

/// Repeats a step for so many units to warm the group up, and then for those that count.
fn run(
    mut group: VirtualGroup,
    (warm, units): (u64, u64),
    step: impl Fn(&mut VirtualGroup),
) -> Result<Work, Box<dyn Error>> {
    let mut repeat = |units| {
        group.work = Work::default();
        while group.work.units < units {
            step(&mut group);
        }
        group.work
    };
    repeat(warm);
    let work = counted(&mut || Ok(repeat(units)))?;
    group.settle(Duration::from_secs(2));
    if group.members.iter().any(|member| member.delivered != group.members[0].delivered) {
        return Err("the members have delivered different messages".into());
    }
    Ok(work)
}

impl VirtualGroup {
    fn form(uses_multicast: bool) -> Result<VirtualGroup, Box<dyn Error>> {
        let (name, now) = ("race".parse()?, Instant::ZERO);
        let mut group = VirtualGroup { name, members: Vec::new(), now, work: Work::default(), carried: 0 };
        for number in 0..MEMBERS {
            let mut config = Config::new(format!("m{number}").parse()?, [number as u8; 32]);
            config.addresses.push(address(number));
            config.deliveries = 512;
            let mut endpoint = Endpoint::new(config, now);
            endpoint.set_receive_buffer(4 << 20);
            if uses_multicast {
                endpoint.use_multicast();
            }
            if number > 0 {
                endpoint.add_peer(now, address(0));
            }
            endpoint.join(now, name, Order::Total)?;
            let (inbox, outbox) = Default::default();
            group.members.push(Member {
                endpoint,
                inbox,
                outbox,
                refused: None,
                wakeup: None,
                delivered: (0, 0),
            });
        }
        let is_in =
            |member: &Member| member.endpoint.view(name).is_some_and(|view| view.members.len() == MEMBERS);
        while !group.members.iter().all(is_in) {
            group.settle(Duration::from_millis(1_001));
        }
        group.settle(Duration::from_millis(1_001));
        let is_reached = |member: &Member| member.endpoint.reached_by_multicast(name).len() == MEMBERS - 1;
        if uses_multicast && !group.members.iter().all(is_reached) {
            return Err("IP multicast does not reach all members".into());
        }
        Ok(group)
    }

    /// Gives each member a turn with a full outbox. Time passes about as on a real machine.
    fn flood(&mut self, size: usize) {
        let (payload, nanos_each) = (vec![7; size], if size > 500 { 3_000 } else { 350 });
        for number in 0..MEMBERS {
            let outbox = &mut self.members[number].outbox;
            while outbox.len() < 256 || outbox.size() < 128 << 10 {
                outbox.push(&payload);
            }
            let before = self.carried;
            self.work.units += self.turn(number);
            self.now += TURN + Duration::from_nanos((self.carried - before) * nanos_each / size as u64);
        }
    }

    /// Gives turns to the members that have a reason, until this time has passed.
    fn settle(&mut self, time: Duration) {
        let until = self.now + time;
        while self.now < until {
            for number in (1..MEMBERS).chain([0]) {
                let member = &self.members[number];
                let has_input =
                    !member.inbox.is_empty() || !member.outbox.is_empty() || member.refused.is_some();
                if has_input || member.wakeup.is_none_or(|wakeup| wakeup.at <= self.now) {
                    self.turn(number);
                }
            }
            self.now += Duration::from_micros(if time > Duration::from_secs(1) { 2_000 } else { 200 });
        }
    }

    /// Does what the library's thread does after a wake-up. Returns the number of deliveries.
    fn turn(&mut self, number: usize) -> u64 {
        let (now, member) = (self.now, &mut self.members[number]);
        let before = member.delivered.0;
        for (from, mut transmit) in member.inbox.drain(..member.inbox.len().min(READS)) {
            for datagram in transmit.datagrams_mut() {
                member.endpoint.handle_datagram(now, address(from), datagram);
            }
        }
        let is_due = |wakeup: Wakeup| wakeup.at <= now;
        if member.wakeup.is_none_or(is_due) && member.endpoint.poll_timeout().is_some_and(is_due) {
            member.endpoint.handle_timeout(now);
        }
        for _ in 0..ROUNDS {
            self.transmit(number);
            if !self.members[number].deliver(self.name) {
                break;
            }
        }
        let member = &mut self.members[number];
        member.wakeup = member.endpoint.poll_timeout();
        member.delivered.0 - before
    }

    fn transmit(&mut self, number: usize) {
        let member = &mut self.members[number];
        while let Some(batch) = member.refused.take().or_else(|| member.outbox.pop(true)) {
            if member.endpoint.send_batch(self.now, self.name, batch.clone()).is_err() {
                member.refused = Some(batch);
                break;
            }
        }
        for _ in 0..TRANSMITS {
            let Some(transmit) = self.members[number].endpoint.poll_transmit(self.now) else { break };
            self.work.add(&transmit);
            if transmit.to.port() == 0 {
                for other in (0..MEMBERS).filter(|&other| other != number) {
                    self.carry(number, other, transmit.clone());
                }
            } else if let SocketAddr::V4(to) = transmit.to {
                self.carry(number, usize::from(to.ip().octets()[3]) - 1, transmit);
            }
        }
    }

    fn carry(&mut self, from: usize, to: usize, transmit: Transmit) {
        self.carried += transmit.bytes.len() as u64;
        self.members[to].inbox.push_back((from, transmit));
    }
}

impl Member {
    /// Takes all events, message by message. Returns whether there were any.
    fn deliver(&mut self, group: GroupName) -> bool {
        let mut has_any = false;
        while let Some(delivery) = self.endpoint.poll_group(group) {
            has_any = true;
            let Delivery::Batch(batch) = delivery else { continue };
            for message in batch {
                let (count, digest) = self.delivered;
                let id = message.id.count ^ message.id.sender.incarnation.0;
                self.delivered = (count + 1, (digest ^ id).wrapping_mul(1_099_511_628_211));
                black_box(&message);
            }
        }
        has_any
    }
}
