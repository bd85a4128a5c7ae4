//! The UDP socket, with batched I/O and segmentation offload in both directions where the kernel supports it.
//!
//! Reading is edge-triggered. A flag remembers the poll's event until the socket returns `WouldBlock`, so a turn may
//! stop early and lose nothing. The poll watches for writability only while the socket's buffer is full. During that
//! time the socket keeps the current transmit and requests no other from the machine, so nothing is lost. After any
//! other send error the datagram is lost, which the protocol repairs anyway. No send error is fatal.
//!
//! A socket that is bound to all addresses answers each peer from the address that the peer has sent to.

use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr, SocketAddrV6};

use mio::{Interest, Registry, Token};
use quinn_udp::{RecvMeta, UdpSockRef, UdpSocketState};
use socket2::{SockRef, Socket, Type};

use super::bind::bind;
use super::clock::SystemClock;
use super::denial;
use super::limits::{
    SOCKET_BUFFER_BYTES, UDP_BUFFER_BYTES, UDP_BUFFERS, UDP_BUFFERS_PER_TURN, UDP_PAYLOAD_MAX,
    UDP_TRANSMITS_PER_TURN,
};
use super::multicast_group::GroupSocket;
use super::overflow::OverflowWatch;
use super::sources::AskedAddresses;
use crate::base::address::{canonical, is_dialable, is_multicast_address};
use crate::base::logging;
use crate::base::time::Instant;
use crate::machine::{Machine, Transmit};

/// Whether a batch with fewer datagrams than buffers means that no more are waiting.
///
/// This holds where one system call fills as many buffers as there are datagrams; the next arrival then raises a new
/// edge. On other systems one call reads one datagram.
const SHORT_BATCH_IS_LAST: bool = cfg!(any(target_os = "linux", target_os = "android"));

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UdpStats {
    /// System calls that sent at least one datagram.
    pub sends: u64,
    /// Datagrams passed to the kernel.
    pub datagrams_sent: u64,
    /// Datagrams that the kernel refused to send for a reason other than a full buffer.
    pub datagrams_lost: u64,
    /// Datagrams passed to the machine.
    pub datagrams_received: u64,
    /// Reads that failed.
    pub receive_errors: u64,
    /// How often the send buffer was full.
    pub blocked: u64,
}

/// A bound UDP socket, registered with a poll.
#[derive(Debug)]
pub struct Udp {
    socket: mio::net::UdpSocket,
    offload: UdpSocketState,
    registry: Registry,
    token: Token,
    local: SocketAddr,
    receive_buffer: usize,
    overflow: OverflowWatch,
    buffers: Vec<u8>,
    readable: bool,
    blocked: Option<Blocked>,
    sources: AskedAddresses,
    /// Whether the log has the advice for a denied local network.
    has_reported_denial: bool,
    stats: UdpStats,
}

/// A transmit that was interrupted by a full socket buffer, and how much of it had been sent.
#[derive(Debug)]
struct Blocked {
    transmit: Transmit,
    sent: usize,
}

impl GroupSocket for Udp {
    fn options(&self) -> SockRef<'_> {
        SockRef::from(&self.socket)
    }
}

impl Udp {
    /// Binds to `addr` (port 0: any free one) and registers with the poll under `token`.
    ///
    /// `[::]` receives datagrams of both IP families, and means `0.0.0.0` if the system has no IPv6. Returns the
    /// system's error if the address is in use or not one of this machine.
    pub fn bind(addr: SocketAddr, registry: &Registry, token: Token) -> io::Result<Udp> {
        Udp::of(bind(addr, Type::DGRAM, |_| Ok(()))?, registry, token)
    }

    /// Takes a bound socket that does not block.
    pub(super) fn of(socket: Socket, registry: &Registry, token: Token) -> io::Result<Udp> {
        enlarge(|bytes| socket.set_recv_buffer_size(bytes));
        enlarge(|bytes| socket.set_send_buffer_size(bytes));
        let receive_buffer = socket.recv_buffer_size()?;

        let mut socket = mio::net::UdpSocket::from_std(socket.into());
        let offload = prepare(&socket)?;
        registry.register(&mut socket, token, Interest::READABLE)?;
        Ok(Udp {
            local: socket.local_addr()?,
            socket,
            offload,
            registry: registry.try_clone()?,
            token,
            receive_buffer,
            overflow: OverflowWatch::new(receive_buffer),
            buffers: vec![0; UDP_BUFFERS * UDP_BUFFER_BYTES],
            readable: true,
            blocked: None,
            sources: AskedAddresses::default(),
            has_reported_denial: false,
            stats: UdpStats::default(),
        })
    }

    /// Returns the bound address. The IP address may be the wildcard; the port is the real one.
    pub fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// Returns the size of the receive buffer in bytes, as the system reports it.
    ///
    /// Linux reports twice the granted size, which includes its own bookkeeping.
    pub fn receive_buffer(&self) -> usize {
        self.receive_buffer
    }

    /// Returns the counters since the start.
    pub fn stats(&self) -> UdpStats {
        self.stats
    }

    /// Handles an event that the poll reported for this socket.
    pub fn handle_event(&mut self, event: &mio::event::Event) {
        self.readable |= event.is_readable() || event.is_error();
        if event.is_writable() || event.is_error() {
            self.unblock();
        }
    }

    /// Whether there may be datagrams to read.
    pub fn is_readable(&self) -> bool {
        self.readable
    }

    /// Whether the socket would accept a transmit. False while its buffer is full.
    pub fn is_writable(&self) -> bool {
        self.blocked.is_none()
    }

    /// Passes received datagrams to the machine, at most [`UDP_BUFFERS_PER_TURN`] buffers.
    ///
    /// Each datagram comes with the time at which it was read. With the time of the turn's start, a datagram that
    /// arrived during the turn would seem to have arrived too early: measured round trips would be too short, and
    /// clock offsets would be wrong by more than their stated error. Returns whether more datagrams may be waiting.
    pub fn receive(&mut self, clock: &SystemClock, machine: &mut dyn Machine) -> bool {
        let mut budget = UDP_BUFFERS_PER_TURN;
        let mut failed = 0;
        while self.readable && budget > 0 {
            let mut metas = [RecvMeta::default(); UDP_BUFFERS];
            match self.read(&mut metas) {
                Ok(count) => {
                    self.hand_over(clock.now(), &metas[..count], machine);
                    budget = budget.saturating_sub(count.max(1));
                    self.readable = !(SHORT_BATCH_IS_LAST && count < UDP_BUFFERS);
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.readable = false,
                // Windows reports each datagram to a closed port in this way, and raises no event before `WouldBlock`.
                Err(error) if error.kind() == io::ErrorKind::ConnectionReset => {
                    self.stats.receive_errors += 1;
                    budget -= 1;
                }
                Err(error) => {
                    // This is usually the late report of a datagram that could not be delivered, and reading it
                    // clears it. A socket that always fails must not keep the loop awake.
                    logging::debug!("udp {}: receive failed: {error}", self.local);
                    self.stats.receive_errors += 1;
                    failed += 1;
                    budget = budget.saturating_sub(UDP_BUFFERS);
                    self.readable = failed * UDP_BUFFERS < UDP_BUFFERS_PER_TURN;
                    if cfg!(windows) && !self.readable && self.is_writable() {
                        self.watch(Interest::READABLE);
                    }
                }
            }
        }
        self.readable
    }

    /// Sends the machine's datagrams while the socket accepts them, at most [`UDP_TRANSMITS_PER_TURN`] transmits.
    ///
    /// Returns whether there may be more that the socket would accept.
    pub fn transmit(&mut self, now: Instant, machine: &mut dyn Machine) -> bool {
        self.transmit_beside(now, machine, None)
    }

    /// Like [`Udp::transmit`], and passes casts to `cast`.
    pub(super) fn transmit_beside(
        &mut self,
        now: Instant,
        machine: &mut dyn Machine,
        mut cast: Option<&mut dyn FnMut(Transmit)>,
    ) -> bool {
        self.sources.expire(now);
        if let Some(warning) = self.overflow.check(now, self.stats.datagrams_received, &self.socket) {
            logging::warn!("{warning}");
        }
        for _ in 0..UDP_TRANSMITS_PER_TURN {
            if !self.is_writable() {
                return false;
            }
            let Some(transmit) = machine.poll_transmit(now) else { return false };
            match &mut cast {
                Some(cast) if is_multicast_address(&transmit.to) => cast(transmit),
                _ => self.send(transmit),
            }
        }
        self.is_writable()
    }

    /// Sends all datagrams of a transmit, with a single system call if the kernel can.
    ///
    /// If the buffer is full, the rest is kept and sent when there is room. Until then [`Udp::is_writable`] is false,
    /// and a further transmit is lost.
    pub fn send(&mut self, mut transmit: Transmit) {
        transmit.to = canonical(transmit.to);
        if !self.is_writable() || !self.can_reach(transmit.to) {
            logging::debug!("udp {}: nothing sent to {}", self.local, transmit.to);
            self.stats.datagrams_lost += transmit.datagrams().count() as u64;
            return;
        }
        self.send_from(transmit, 0);
    }

    /// Sends casts to a multicast group. They are lost while the buffer is full.
    pub(super) fn send_to_group(&mut self, transmit: Transmit) {
        if self.is_writable() {
            self.send_from(transmit, 0);
        }
    }

    /// Whether the kernel accepts this destination.
    ///
    /// If the kernel rejected one as invalid, quinn-udp would stop using offload for all destinations.
    fn can_reach(&self, to: SocketAddr) -> bool {
        let is_both = self.local.is_ipv6() && self.local.ip().is_unspecified();
        is_dialable(&to) && (is_both || to.is_ipv4() == self.local.is_ipv4())
    }

    fn send_from(&mut self, transmit: Transmit, mut sent: usize) {
        let segment = transmit.segment.unwrap_or(transmit.bytes.len()).max(1);
        let mut at_once = UDP_PAYLOAD_MAX / segment;
        let mut source = self.sources.answer(transmit.to);
        while sent < transmit.bytes.len() {
            let together = self.offload.max_gso_segments().min(at_once).max(1);
            let end = transmit.bytes.len().min(sent + together * segment);
            let contents = &transmit.bytes[sent..end];
            let datagrams = contents.len().div_ceil(segment) as u64;
            match self.send_once(source, transmit.to, contents, segment) {
                Ok(()) => {
                    self.stats.sends += 1;
                    self.stats.datagrams_sent += datagrams;
                    sent = end;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.block(Blocked { transmit, sent });
                    return;
                }
                // The device can't segment, or not to this size because the segments exceed its MTU. Single datagrams
                // may pass.
                Err(error) if datagrams > 1 && self.is_refused_together(&error) => at_once = 1,
                // This machine may have lost the address.
                Err(_) if source.take().is_some() => self.forget_source(transmit.to),
                Err(error) => {
                    self.report_loss(transmit.to, &error);
                    self.stats.datagrams_lost += datagrams;
                    sent = end;
                }
            }
        }
    }

    fn report_loss(&mut self, to: SocketAddr, error: &io::Error) {
        logging::debug!("udp {}: a datagram to {to} is lost: {error}", self.local);
        if !self.has_reported_denial && denial::is_likely(error, to.ip()) {
            self.has_reported_denial = true;
            logging::warn!("cannot send to {to}: {error}. If that computer is on, {}", denial::ADVICE);
        }
    }

    /// Lets the system choose the source address for a peer, because sending from the one that it asked has failed.
    ///
    /// quinn-udp takes some such failures for a device that cannot segment, so its state begins anew.
    fn forget_source(&mut self, peer: SocketAddr) {
        self.sources.forget(peer);
        if self.offload.max_gso_segments() == 1
            && let Ok(offload) = prepare(&self.socket)
        {
            self.offload = offload;
        }
    }

    /// Whether the datagrams might pass one at a time. quinn-udp itself detects a device that cannot segment.
    fn is_refused_together(&self, error: &io::Error) -> bool {
        quinn_udp::is_msg_size_err(error) || self.offload.max_gso_segments() == 1
    }

    fn send_once(
        &self,
        src_ip: Option<IpAddr>,
        to: SocketAddr,
        contents: &[u8],
        segment: usize,
    ) -> io::Result<()> {
        let destination = if self.local.is_ipv6() { mapped(to) } else { to };
        if contents.len() <= segment && src_ip.is_none() {
            // A single datagram needs no control messages, which the kernel would have to copy and parse.
            return self.socket.send_to(contents, destination).map(drop);
        }
        let segment_size = (contents.len() > segment).then_some(segment);
        let transmit = quinn_udp::Transmit { destination, ecn: None, contents, segment_size, src_ip };
        self.socket.try_io(|| self.offload.try_send(UdpSockRef::from(&self.socket), &transmit))
    }

    fn block(&mut self, blocked: Blocked) {
        self.stats.blocked += 1;
        self.blocked = Some(blocked);
        self.watch(Interest::READABLE | Interest::WRITABLE);
    }

    fn unblock(&mut self) {
        if let Some(Blocked { transmit, sent }) = self.blocked.take() {
            self.watch(Interest::READABLE);
            self.send_from(transmit, sent);
        }
    }

    /// Sets the events that the poll reports.
    ///
    /// Writability is watched only while the buffer is full. Linux reports it for every datagram that has left, which
    /// would wake the loop once for each.
    fn watch(&mut self, interest: Interest) {
        if let Err(error) = self.registry.reregister(&mut self.socket, self.token, interest) {
            // Without the watch, a kept transmit would stay forever. Dropping it is ordinary packet loss.
            logging::debug!("udp {}: cannot watch the socket: {error}", self.local);
            self.blocked = None;
        }
    }

    fn read(&mut self, metas: &mut [RecvMeta; UDP_BUFFERS]) -> io::Result<usize> {
        let mut chunks = self.buffers.chunks_exact_mut(UDP_BUFFER_BYTES);
        let mut slices: [IoSliceMut; UDP_BUFFERS] =
            std::array::from_fn(|_| IoSliceMut::new(chunks.next().unwrap_or_default()));
        let (socket, offload) = (&self.socket, &self.offload);
        socket.try_io(|| offload.recv(UdpSockRef::from(socket), &mut slices, metas))
    }

    fn hand_over(&mut self, now: Instant, metas: &[RecvMeta], machine: &mut dyn Machine) {
        for (meta, buffer) in metas.iter().zip(self.buffers.chunks_exact_mut(UDP_BUFFER_BYTES)) {
            let from = canonical(meta.addr);
            if let Some(local) =
                meta.dst_ip.filter(|ip| self.local.ip().is_unspecified() && !ip.is_multicast())
            {
                self.sources.note(from, local);
            }
            let filled = meta.len.min(buffer.len());
            for datagram in buffer[..filled].chunks_mut(meta.stride.max(1)) {
                self.stats.datagrams_received += 1;
                machine.handle_datagram(now, from, datagram);
            }
        }
    }
}

/// Sets the socket's options, and finds out which offloads it has.
fn prepare(socket: &mio::net::UdpSocket) -> io::Result<UdpSocketState> {
    let offload = UdpSocketState::new(UdpSockRef::from(socket))?;
    allow_fragments(socket);
    // quinn-udp asks for the congestion marks of each datagram. Nothing here reads them.
    _ = SockRef::from(socket).set_recv_tos_v4(false);
    Ok(offload)
}

/// Requests the full size, then smaller ones if the system refuses (macOS) instead of granting what it allows
/// (Linux).
fn enlarge(set: impl Fn(usize) -> io::Result<()>) {
    let mut bytes = SOCKET_BUFFER_BYTES;
    while bytes >= 128 * 1024 && set(bytes).is_err() {
        bytes /= 2;
    }
}

/// Allows fragmentation on IPv4, which quinn-udp forbids because QUIC probes the path's MTU.
///
/// No datagram exceeds the size that every IPv6 path carries, so there is nothing to probe. An IPv4 link may still
/// have a smaller MTU, and two fragments that arrive are better than a datagram that never does.
fn allow_fragments(socket: &mio::net::UdpSocket) {
    #[cfg(any(target_os = "linux", target_os = "android"))]
    {
        use rustix::net::sockopt::{Ipv4PathMtuDiscovery, set_ip_mtu_discover};
        if let Err(error) = set_ip_mtu_discover(socket, Ipv4PathMtuDiscovery::DONT) {
            logging::debug!("datagrams larger than a link's MTU will be lost: {error}");
        }
    }
    #[cfg(not(any(target_os = "linux", target_os = "android")))]
    let _ = socket;
}

/// Returns the address as a dual-stack socket writes it.
fn mapped(addr: SocketAddr) -> SocketAddr {
    match addr {
        SocketAddr::V4(v4) => SocketAddrV6::new(v4.ip().to_ipv6_mapped(), v4.port(), 0, 0).into(),
        SocketAddr::V6(_) => addr,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Wakeup;

    #[test]
    fn an_ipv4_peer_of_an_ipv6_socket_keeps_its_plain_address() {
        let plain: SocketAddr = "192.0.2.7:9".parse().unwrap();
        assert_ne!(mapped(plain), plain);
        assert_eq!(canonical(mapped(plain)), plain);
        let v6: SocketAddr = "[2001:db8::1]:9".parse().unwrap();
        assert_eq!(canonical(mapped(v6)), v6);
    }

    /// A machine that stores received datagrams and sends nothing.
    #[derive(Default)]
    struct Listener(Vec<Vec<u8>>);

    impl Machine for Listener {
        fn handle_datagram(&mut self, _now: Instant, _from: SocketAddr, bytes: &mut [u8]) {
            self.0.push(bytes.to_vec());
        }

        fn handle_timeout(&mut self, _now: Instant) {}

        fn poll_transmit(&mut self, _now: Instant) -> Option<Transmit> {
            None
        }

        fn poll_timeout(&self) -> Option<Wakeup> {
            None
        }
    }

    #[test]
    fn datagrams_that_met_a_full_buffer_are_sent_later() {
        let mut poll = mio::Poll::new().unwrap();
        let any = "127.0.0.1:0".parse().unwrap();
        let mut sender = Udp::bind(any, poll.registry(), Token(1)).unwrap();
        let mut receiver = Udp::bind(any, poll.registry(), Token(2)).unwrap();
        let transmit = Transmit { to: receiver.local_addr(), bytes: b"onetwosix".to_vec(), segment: Some(3) };

        // Loopback delivers within the system call, so its buffer is never full. This is the state that a full one
        // leaves.
        sender.block(Blocked { transmit: transmit.clone(), sent: 3 });
        assert!(!sender.is_writable());
        sender.send(transmit);
        assert_eq!(sender.stats().datagrams_lost, 3);

        let mut listener = Listener::default();
        let mut events = mio::Events::with_capacity(8);
        for _ in 0..100 {
            poll.poll(&mut events, Some(std::time::Duration::from_millis(100))).unwrap();
            for event in &events {
                let udp = if event.token() == Token(1) { &mut sender } else { &mut receiver };
                udp.handle_event(event);
            }
            receiver.receive(&SystemClock::start(), &mut listener);
            if listener.0.len() == 2 {
                break;
            }
        }
        assert_eq!(listener.0, [b"two", b"six"]);
        assert!(sender.is_writable());
    }
}
