//! Everything between the hosts: datagrams and connections on their way.

use decury::base::address::is_multicast_address;
use decury::base::limits::{CAST_MAX, DATAGRAM_MAX};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::Endpoint;
use decury::machine::Transmit;
use decury_tracker::stream_machine::StreamAction;

use super::adversary::{Adversary, HostileDatagram};
use super::cast_forger::CastForger;
use super::checks::Violation;
use super::forger::Forger;
use super::history::RunHistory;
use super::host::{Host, HostInput};
use super::host_id::HostId;
use super::network::{HeldDatagram, Network};
use super::program::HostProgram;
use super::queue::SimQueue;
use super::tcp::{self, Connectivity, Effects, Tcp};

/// Largest number of datagrams and actions on connections in one turn: several full windows to nine peers.
const SENT_PER_TURN: usize = 50_000;

/// The cost of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RunCost {
    /// Number of turns that hosts have taken.
    pub turns: u64,
    /// Number of datagrams sent.
    pub sent: u64,
    /// Their bytes, without the headers of UDP and IP.
    pub bytes: u64,
    /// Number of datagrams that have arrived.
    pub arrived: u64,
}

/// Something on its way to a host.
#[derive(Clone)]
pub(super) enum SimArrival {
    Datagram { from: HostId, to: HostId, bytes: Vec<u8> },
    Stream(tcp::ConnectionNumber, tcp::Side),
}

/// The network, and everything on its way.
#[derive(Clone)]
pub(super) struct Wire {
    pub(super) network: Network,
    pub(super) queue: SimQueue<SimArrival>,
    pub(super) figures: RunCost,
    pub(super) forger: Option<Forger>,
    pub(super) adversary: Option<Adversary>,
    pub(super) cast_forger: Option<CastForger>,
    /// The hosts that listen to IP multicast.
    pub(super) listeners: Vec<HostId>,
    tcp: Tcp,
}

impl Wire {
    pub(super) fn new(rng: Rng) -> Wire {
        let tcp = Tcp::new(rng.clone().fork());
        let (network, queue, figures) = (Network::new(rng), SimQueue::new(), RunCost::default());
        Wire {
            network,
            queue,
            figures,
            forger: None,
            adversary: None,
            cast_forger: None,
            listeners: Vec::new(),
            tcp,
        }
    }

    /// Sends datagrams on that a rule has held back.
    pub(super) fn let_go(&mut self, now: Instant, held: Vec<HeldDatagram>) {
        for HeldDatagram { from, to, bytes } in held {
            let at = now + self.network.travel();
            self.queue.push(at, SimArrival::Datagram { from, to, bytes });
        }
    }

    /// Delivers the next arrival, if there is one. It must be due.
    pub(super) fn arrive(&mut self, now: Instant, hosts: &mut [Host], history: &mut RunHistory) {
        match self.queue.pop() {
            Some((_, SimArrival::Datagram { from, to, bytes })) => {
                let traced = history.trace.is_some().then(|| bytes.clone());
                let input = HostInput::Datagram(from.address(), bytes);
                let heard = hosts.get_mut(to.0).is_some_and(|host| host.arrive(now, input));
                self.figures.arrived += u64::from(heard);
                if let (Some(trace), Some(bytes)) = (&mut history.trace, traced) {
                    let what = if heard { "arrives" } else { "finds no program" };
                    trace.datagram(now, (from, to), what, &bytes);
                }
            }
            Some((_, SimArrival::Stream(number, side))) => {
                let network = &mut self.network;
                let accepts = |host: HostId| {
                    let program = hosts.get(host.0).and_then(|host| host.program.as_ref());
                    program.is_some_and(|program| program.accepts())
                };
                let mut travel = |from, to| network.stream_travel(from, to);
                let mut reach = Connectivity { travel: &mut travel, accepts: &accepts };
                let mut effects = Effects::default();
                self.tcp.arrive(now, (number, side), &mut reach, &mut effects);
                self.apply(now, hosts, effects, history);
            }
            None => {}
        }
    }

    /// Applies the effects of an action on connections.
    pub(super) fn apply(
        &mut self,
        now: Instant,
        hosts: &mut [Host],
        effects: Effects,
        history: &mut RunHistory,
    ) {
        for (at, number, side) in effects.due {
            self.queue.push(at, SimArrival::Stream(number, side));
        }
        for (to, input) in effects.inputs {
            if let Some(trace) = &mut history.trace {
                trace.line(now, format_args!("{to} reads {}", describe(&input)));
            }
            if let Some(host) = hosts.get_mut(to.0) {
                host.arrive(now, input);
            }
        }
    }

    /// Closes the connections of a program that has ended.
    pub(super) fn host_down(
        &mut self,
        now: Instant,
        host: HostId,
        hosts: &mut [Host],
        history: &mut RunHistory,
    ) {
        let mut effects = Effects::default();
        self.tcp.host_down(now, host, &mut effects);
        self.apply(now, hosts, effects, history);
    }

    /// Sends everything that a program's machines want to send. Effects on its connections go to `effects`.
    pub(super) fn drain(
        &mut self,
        now: Instant,
        local: Instant,
        from: HostId,
        program: &mut dyn HostProgram,
        effects: &mut Effects,
        history: &mut RunHistory,
    ) {
        let mut sent = 0;
        while sent <= SENT_PER_TURN
            && let Some(transmit) = program.machine().and_then(|machine| machine.poll_transmit(local))
        {
            for datagram in transmit.datagrams() {
                sent += 1;
                self.send(now, (from, program.endpoint()), &transmit, datagram, history);
            }
        }
        if let Some(streams) = program.streams() {
            while sent <= SENT_PER_TURN
                && let Some(action) = streams.poll_stream(local)
            {
                sent += 1;
                if let Some(trace) = &mut history.trace {
                    trace.line(now, format_args!("{from} wants stream {}", describe_action(&action)));
                }
                self.tcp.act(now, from, action, effects);
            }
        }
        if sent > SENT_PER_TURN {
            let what = format!("{from} sends {sent} datagrams in one turn");
            history.violate(Violation { at: now, promise: "no storms", what });
        }
    }

    fn send(
        &mut self,
        now: Instant,
        (from, endpoint): (HostId, Option<&Endpoint>),
        transmit: &Transmit,
        bytes: &[u8],
        history: &mut RunHistory,
    ) {
        self.figures.sent += 1;
        self.figures.bytes += bytes.len() as u64;
        let is_cast = is_multicast_address(&transmit.to);
        if bytes.len() > if is_cast { CAST_MAX } else { DATAGRAM_MAX } {
            let what = format!("{from} sends a datagram of {} bytes", bytes.len());
            history.violate(Violation { at: now, promise: "datagrams fit", what });
        }
        if !is_cast {
            if let Some(to) = HostId::at(transmit.to) {
                self.carry(now, (from, endpoint), to, bytes, history);
            }
            return;
        }
        let forged = self
            .cast_forger
            .as_mut()
            .zip(endpoint)
            .and_then(|(forger, sender)| forger.forge(now, sender, bytes));
        self.network.begin_cast();
        for to in self.listeners.clone().into_iter().filter(|&to| to != from) {
            if let Some(bytes) = forged.clone().filter(|_| !self.network.is_cut(from, to)) {
                self.queue.push(now, SimArrival::Datagram { from, to, bytes });
            }
            self.carry(now, (from, endpoint), to, bytes, history);
        }
    }

    /// Carries a datagram to one host, past all rules and enemies.
    fn carry(
        &mut self,
        now: Instant,
        (from, endpoint): (HostId, Option<&Endpoint>),
        to: HostId,
        bytes: &[u8],
        history: &mut RunHistory,
    ) {
        let is_watched = history.trace.is_some() || self.network.inspects(from, to);
        let plain = endpoint.filter(|_| is_watched).and_then(|endpoint| endpoint.reveal(bytes));
        if let Some((trace, plain)) = history.trace.as_mut().zip(plain.as_ref()) {
            trace.reveal(bytes, plain);
        }
        if let Some(bytes) = self.forger.as_mut().and_then(|forger| forger.forge(now, bytes)) {
            if let Some(trace) = &mut history.trace {
                trace.datagram(now, (from, to), "forged", &bytes);
            }
            let at = now + self.network.travel();
            self.queue.push(at, SimArrival::Datagram { from, to, bytes });
        }
        if let Some(attack) = self.adversary.as_mut().and_then(|one| one.watch(now, from, to, bytes)) {
            if let Some(trace) = &mut history.trace {
                trace.datagram(now, (attack.from, attack.to), "by the adversary", &attack.bytes);
            }
            let (at, HostileDatagram { origin, from, to, bytes }) = (now + self.network.travel(), attack);
            // Otherwise the adversary would turn a cut link into a bad one, for which reach is not promised.
            if !self.network.is_cut(from, to) && !self.network.is_cut(origin, to) {
                self.queue.push(at, SimArrival::Datagram { from, to, bytes });
            }
        }
        let mut bytes = bytes.to_vec();
        let fate = self.network.judge(now, from, to, &mut bytes, plain.as_deref());
        if let (Some(why), Some(trace)) = (fate.lost, &mut history.trace) {
            trace.datagram(now, (from, to), &format!("lost ({why})"), &bytes);
        }
        if fate.lost.is_some() {
            return;
        }
        for delay in &fate.copies {
            self.queue.push(now + *delay, SimArrival::Datagram { from, to, bytes: bytes.clone() });
        }
        self.queue.push(now + fate.delay, SimArrival::Datagram { from, to, bytes });
    }
}

fn describe(input: &HostInput) -> String {
    match input {
        HostInput::Datagram(from, bytes) => format!("{} bytes from {from}", bytes.len()),
        HostInput::Opened(stream, peer) => format!("stream {}: open to {peer}", stream.0),
        HostInput::Bytes(stream, bytes) => format!("stream {}: {} bytes", stream.0, bytes.len()),
        HostInput::Closed(stream) => format!("stream {}: closed", stream.0),
    }
}

fn describe_action(action: &StreamAction) -> String {
    match action {
        StreamAction::Open { stream, to } => format!("{} opened to {to}", stream.0),
        StreamAction::Write { stream, bytes } => format!("{} to carry {} bytes", stream.0, bytes.len()),
        StreamAction::Close { stream } => format!("{} closed", stream.0),
    }
}
