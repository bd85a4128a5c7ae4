//! One run with the library alone, without tracker, JSON and pipes.
//!
//! Each member is an endpoint on its own thread, with its own socket and the loop of the feature `io`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::sync::mpsc::channel;
use std::thread;
use std::time::Instant;

use bytes::Bytes;
use decury::base::address::Addresses;
use decury::base::id::{GroupId, GroupName, Incarnation, UserName};
use decury::base::limits::{DELIVERIES_MAX, HISTORY_MAX, STORE_MESSAGES, SUSPECT_AFTER};
use decury::base::member::NodeContact;
use decury::endpoint::{Config, Endpoint, Event, JoinGroup, Message, Protection, SendError};
use decury::io::{Driver, Waker};
use decury::machine::{Machine as _, Wakeup};

use super::checks::DeliveredMessage;
use super::conductor::Conductor;
use super::event::{Counts, MemberNumber};
use super::figures::BenchFigures;
use super::options::{BenchRun, Mode};
use super::process;
use super::witness::{Bye, Shared, Witness, WitnessNews};
use super::workload::{self, push_text, read_text};

/// The run's only group.
const GROUP: GroupId = GroupId(1);
/// Largest number of messages sent in one turn.
///
/// The network must not wait for a sender that is late.
const SENT_PER_TURN: usize = 256;

/// Executes a run. The error says what went wrong.
pub(crate) fn run(run: &BenchRun) -> Result<BenchFigures, String> {
    let mut drivers = Vec::new();
    for _ in 0..run.members {
        let mut driver = Driver::new().map_err(|error| error.to_string())?;
        let host: IpAddr = if run.dual { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::LOCALHOST.into() };
        let bound = driver.bind_udp((host, 0).into()).map_err(|error| error.to_string())?;
        drivers.push((driver, (Ipv4Addr::LOCALHOST, bound.port()).into()));
    }
    let addresses: Vec<SocketAddr> = drivers.iter().map(|&(_, address)| address).collect();
    let wakers: Vec<Waker> = drivers.iter().map(|(driver, _)| driver.waker()).collect();
    let wake_all = || wakers.iter().for_each(Waker::wake);
    let (shared, start) = (Shared::new(run), OnceLock::new());
    process::forget_own_peak();
    let (news, reports) = channel();
    let mut members = Vec::new();
    for (me, (driver, _)) in drivers.into_iter().enumerate() {
        members.push((
            LibraryMember::join(driver, &addresses, run, me)?,
            Witness::new(me, run, &shared, &news)?,
        ));
    }
    drop(news);
    let conductor = Conductor { run, shared: &shared, reports };
    thread::scope(|scope| {
        for (node, witness) in members {
            scope.spawn(|| node.live(witness, &start));
        }
        let result = conduct(&conductor, &start, &wake_all);
        // The threads end with the run, however it ends.
        shared.over.store(true, Ordering::Release);
        wake_all();
        result
    })
}

fn conduct(
    conductor: &Conductor<'_>,
    start: &OnceLock<Instant>,
    wake_all: &dyn Fn(),
) -> Result<BenchFigures, String> {
    conductor.assemble()?;
    let cpu = process::own_cpu();
    start.get_or_init(Instant::now);
    wake_all();
    let sent = conductor.await_deliveries()?;
    let cpu = process::own_cpu().saturating_sub(cpu);
    let peak_kib = process::own_peak_kib() / conductor.run.members as u64;

    conductor.shared.over.store(true, Ordering::Release);
    wake_all();
    let outputs = conductor.await_ends()?;
    conductor.figures(&sent, outputs, cpu, peak_kib)
}

/// A member: an endpoint and the loop around it.
struct LibraryMember {
    driver: Driver,
    endpoint: Endpoint,
    group: GroupName,
    sent: u64,
    received: u64,
    /// Whether the window is full.
    is_blocked: bool,
    all_sent: bool,
}

impl LibraryMember {
    fn join(
        driver: Driver,
        addresses: &[SocketAddr],
        run: &BenchRun,
        me: usize,
    ) -> Result<LibraryMember, String> {
        let now = driver.now();
        let protection = |member: usize| -> Result<Protection, String> {
            Ok(match run.plain {
                true => Protection::Plain(Incarnation(member as u64 + 1)),
                false => Config::new(name(member)?, [member as u8; 32]).protection,
            })
        };
        let address = |member: usize| Addresses::from_iter([addresses[member]]);
        let config = Config {
            protection: protection(me)?,
            name: name(me)?,
            addresses: address(me),
            suspect_after: SUSPECT_AFTER,
            history: HISTORY_MAX,
            store: STORE_MESSAGES,
            deliveries: DELIVERIES_MAX,
            limits: decury::PeerLimits::default(),
            seed: me as u64,
        };
        let mut endpoint = Endpoint::new(config, now);
        let group = "bench".parse().map_err(|bad| format!("{bad}"))?;
        let contact = |member| {
            let (incarnation, addresses) = (protection(member)?.incarnation(), address(member));
            Ok(NodeContact { incarnation, addresses })
        };
        let contacts = (0..me).map(contact).collect::<Result<_, String>>()?;
        let join = JoinGroup { name: group, id: GROUP, order: run.order.kind(), contacts };
        endpoint.join_through(now, join).map_err(|error| error.to_string())?;
        let all_sent = me >= run.senders();
        Ok(LibraryMember { driver, endpoint, group, sent: 0, received: 0, is_blocked: false, all_sent })
    }

    fn live(mut self, mut witness: Witness<'_>, start: &OnceLock<Instant>) {
        let result = self.turns(&mut witness, start);
        let stats = self.endpoint.stats();
        let bye = Bye {
            sent: self.sent,
            received: self.received,
            datagrams: stats.datagrams_sent,
            retransmitted: stats.data_repeated,
        };
        witness.end(result.map(|()| bye));
    }

    fn turns(&mut self, witness: &mut Witness<'_>, start: &OnceLock<Instant>) -> Result<(), String> {
        let mut next_message = None;
        while !witness.shared.is_over() {
            let wakeup = Wakeup::earliest(self.endpoint.poll_timeout(), next_message.take());
            self.driver.wait(wakeup).map_err(|error| error.to_string())?;
            self.driver.receive(&mut self.endpoint);
            loop {
                if let Some(&start) = start.get().filter(|_| !self.all_sent && !self.is_blocked) {
                    next_message = self.send(witness, start)?;
                }
                self.driver.transmit(&mut self.endpoint);
                if !self.handle_events(witness)? {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Sends the messages that are due, and returns when the next one is due.
    fn send(&mut self, witness: &Witness<'_>, start: Instant) -> Result<Option<Wakeup>, String> {
        let run = witness.run;
        for _ in 0..SENT_PER_TURN {
            let time = start.elapsed();
            let due = workload::due(run, witness.me, self.sent + 1);
            if due >= run.duration() || (run.mode == Mode::Burst && time >= run.duration()) {
                self.all_sent = true;
                witness.report(WitnessNews::Sent(witness.me, self.sent));
                return Ok(None);
            }
            if let Some(left) = due.checked_sub(time).filter(|left| !left.is_zero()) {
                return Ok(Some(Wakeup { at: self.driver.clock().now() + left, reason: "a message is due" }));
            }
            let mut text = Vec::with_capacity(run.size);
            push_text(&mut text, self.sent + 1, run.size);
            witness.shared.stamps.stamp(witness.me, self.sent + 1);
            match self.endpoint.send(self.driver.now(), self.group, Bytes::from(text)) {
                Ok(_) => self.sent += 1,
                Err(SendError::Busy) => {
                    self.is_blocked = true;
                    return Ok(None);
                }
                Err(error) => return Err(error.to_string()),
            }
        }
        self.driver.stay_awake();
        Ok(None)
    }

    /// Handles all events that have occurred; returns whether there were any.
    fn handle_events(&mut self, witness: &mut Witness<'_>) -> Result<bool, String> {
        let at = Instant::now();
        let mut some = false;
        while let Some(event) = self.endpoint.poll_event() {
            some = true;
            match event {
                Event::Message(Message { from, id, clock, position, payload, .. }) => {
                    self.received += 1;
                    let mut counts = Counts::default();
                    for (name, count) in clock.iter() {
                        counts[member(name)?] = count;
                    }
                    let (from, seq) = (member(from)?, id.count);
                    let number = read_text(&payload, witness.run.size);
                    witness.message(at, &DeliveredMessage { from, seq, number, clock: counts, position })?;
                }
                Event::Joined { view, .. } | Event::View { view, .. } => witness.view(view.members.len())?,
                Event::Writable { .. } => self.is_blocked = false,
                Event::Refused { reason, .. } => return Err(format!("not taken in: {reason:?}")),
                _ => {}
            }
        }
        Ok(some)
    }
}

fn name(member: usize) -> Result<UserName, String> {
    format!("m{member}").parse().map_err(|bad| format!("{bad}"))
}

fn member(name: UserName) -> Result<usize, String> {
    MemberNumber::named(name.as_str())
        .map(|member| member.0)
        .ok_or_else(|| format!("{name} is none of the members"))
}
