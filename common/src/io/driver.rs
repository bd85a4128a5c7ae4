//! The steps of the mio event loop: one thread waits for UDP datagrams and timers, and feeds them to the state machines.
//!
//! Each round sends what the protocol has to say, sleeps in mio's `Poll` until a datagram arrives or the next deadline
//! comes, and hands both to the protocol. The page of [`io`](crate::io) shows that loop, and the programs run it in
//! `node/src/runtime/main_loop.rs`.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use mio::event::Event;
use mio::{Events, Poll, Registry, Token};

use super::casts::CastSockets;
use super::clock::SystemClock;
use super::spin_guard::Overdue;
use super::timer::Timer;
use super::token;
use super::udp::{Udp, UdpStats};
use super::waker::Waker;
use crate::base::time::Instant;
use crate::machine::{Machine, Wakeup};

/// Events taken from the poll at once. Further ones wait for the next turn.
const EVENTS: usize = 256;

/// The poll, the sockets and the clock of one event loop.
#[derive(Debug)]
pub struct Driver {
    poll: Poll,
    events: Events,
    clock: SystemClock,
    timer: Timer,
    waker: Waker,
    udp: Option<Udp>,
    casts: Option<CastSockets>,
    now: Instant,
    /// The time of the wakeup that the last wait was given.
    deadline: Option<Instant>,
    turns: u64,
    overdue: Overdue,
    awake: bool,
}

impl Driver {
    /// Creates a loop without sockets and starts its clock.
    pub fn new() -> io::Result<Driver> {
        let poll = Poll::new()?;
        let timer = Timer::new(poll.registry())?;
        let waker = Waker::new(poll.registry())?;
        Ok(Driver {
            poll,
            events: Events::with_capacity(EVENTS),
            clock: SystemClock::start(),
            timer,
            waker,
            udp: None,
            casts: None,
            now: Instant::ZERO,
            deadline: None,
            turns: 0,
            overdue: Overdue::default(),
            awake: false,
        })
    }

    /// Opens the UDP socket and returns its bound address. Port 0 picks any free port.
    ///
    /// Returns the system's error if the address is in use or not one of this machine.
    pub fn bind_udp(&mut self, addr: SocketAddr) -> io::Result<SocketAddr> {
        let udp = Udp::bind(addr, self.poll.registry(), token::UDP)?;
        Ok(self.udp.insert(udp).local_addr())
    }

    /// Opens the sockets for IP multicast. Returns the system's error if that works for neither IP family.
    pub fn open_multicast(&mut self) -> io::Result<()> {
        self.casts = Some(CastSockets::open(self.now, self.poll.registry())?);
        Ok(())
    }

    /// Closes the UDP socket. This frees its port, and nothing is sent until another socket is opened.
    pub fn close_udp(&mut self) {
        self.udp = None;
    }

    /// Returns the size of the UDP receive buffer in bytes, as the system reports it, or zero without a socket.
    pub fn receive_buffer(&self) -> usize {
        self.udp.as_ref().map_or(0, Udp::receive_buffer)
    }

    /// Returns the part of the UDP receive buffer that datagrams can fill, for `Endpoint::set_receive_buffer`.
    pub fn usable_receive_buffer(&self) -> usize {
        // The system's own bookkeeping takes up to half.
        self.receive_buffer() / 2
    }

    /// Returns the UDP socket's counters.
    pub fn udp_stats(&self) -> UdpStats {
        self.udp.as_ref().map(Udp::stats).unwrap_or_default()
    }

    /// Returns the clock behind [`Driver::now`].
    pub fn clock(&self) -> SystemClock {
        self.clock
    }

    /// Returns the time of this turn: when [`Driver::wait`] last returned, or when [`Driver::receive`] finished
    /// reading.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Reads the clock again, because another thread may have given the machine a later time.
    pub(crate) fn renew_now(&mut self) -> Instant {
        self.now = self.clock.now();
        self.now
    }

    /// Returns how often [`Driver::wait`] has returned.
    pub fn turns(&self) -> u64 {
        self.turns
    }

    /// Returns a handle that ends a wait from another thread.
    pub fn waker(&self) -> Waker {
        self.waker.clone()
    }

    /// Returns the registry for the program's own event sources, which use the tokens that [`token`] leaves free.
    pub fn registry(&self) -> &Registry {
        self.poll.registry()
    }

    /// Whether this turn's wait was ended by that token, among others.
    pub fn has_event(&self, token: Token) -> bool {
        self.events.iter().any(|event| event.token() == token)
    }

    /// Returns the events that ended this turn's wait, for the program's own sources.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.events.iter()
    }

    /// Makes the next wait return at once, because the program itself has work left.
    pub fn stay_awake(&mut self) {
        self.awake = true;
    }

    /// Waits for the wakeup, network events, a [`Waker`] or one of the program's own sources.
    ///
    /// Returns the time of the new turn. Does not sleep while work is left from the turn before.
    ///
    /// If a wakeup was already due in the turn before and still is, the wait sleeps briefly and writes to the debug
    /// log. So a machine that forgets to move a deadline is slow, but does not keep a processor busy.
    pub fn wait(&mut self, wakeup: Option<Wakeup>) -> io::Result<Instant> {
        self.deadline = wakeup.map(|wakeup| wakeup.at);
        let timeout = self.prepare_wait(wakeup)?;
        match self.poll.poll(&mut self.events, timeout) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => self.events.clear(),
            result => result?,
        }
        self.awake = false;
        self.turns += 1;
        self.now = self.clock.now();
        for event in &self.events {
            if event.token() == token::UDP
                && let Some(udp) = &mut self.udp
            {
                udp.handle_event(event);
            } else if let Some(casts) = &mut self.casts {
                casts.handle_event(event);
            }
        }
        Ok(self.now)
    }

    /// Feeds the machine received datagrams, then the time if its deadline has passed.
    ///
    /// If the datagrams bring an earlier deadline, the next turn handles it.
    pub fn receive(&mut self, machine: &mut dyn Machine) {
        if let Some(udp) = &mut self.udp {
            udp.receive(&self.clock, machine);
            if let Some(casts) = &mut self.casts {
                casts.receive(&self.clock, machine);
                casts.handle_timeout(self.now);
            }
            self.now = self.clock.now();
        }
        // Asking a machine for its deadline visits all its parts, while the new messages wait.
        let is_early = self.deadline.is_some_and(|deadline| self.now < deadline);
        if !is_early && machine.poll_timeout().is_some_and(|wakeup| wakeup.at <= self.now) {
            machine.handle_timeout(self.now);
        }
    }

    /// Sends the machine's datagrams.
    pub fn transmit(&mut self, machine: &mut dyn Machine) {
        let (Some(udp), now) = (&mut self.udp, self.now) else { return };
        self.awake |= match &mut self.casts {
            Some(casts) => udp.transmit_beside(now, machine, Some(&mut |cast| casts.send(cast))),
            None => udp.transmit(now, machine),
        };
    }

    /// Whether the next wait would return at once.
    fn has_work(&self) -> bool {
        let has_casts = self.casts.as_ref().is_some_and(CastSockets::is_readable);
        self.awake || self.udp.as_ref().is_some_and(|udp| udp.is_readable() || has_casts)
    }

    /// Sets the timer, and returns the poll's timeout.
    fn prepare_wait(&mut self, wakeup: Option<Wakeup>) -> io::Result<Option<Duration>> {
        let overdue = self.overdue.check(wakeup, self.now);
        if self.has_work() {
            return Ok(Some(Duration::ZERO));
        }
        let Some(wakeup) = wakeup else { return Ok(None) };
        let now = self.clock.now();
        self.timer.arm(now, wakeup.at.max(now + overdue))
    }
}
