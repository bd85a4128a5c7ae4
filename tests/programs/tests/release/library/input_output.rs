//! The module `io`.

use super::*;

const _: Duration = decury::io::limits::OVERDUE_SLEEP;

fn resolved_name(it: ResolvedName) -> (String, io::Result<Vec<SocketAddr>>) {
    it
}

const _: mio::Token = decury::io::token::SIGNALS;

const _: usize = decury::io::limits::SOCKET_BUFFER_BYTES;

const _: mio::Token = decury::io::token::TIMER;

const _: mio::Token = decury::io::token::UDP;

const _: usize = decury::io::limits::UDP_BUFFERS;

const _: usize = decury::io::limits::UDP_BUFFERS_PER_TURN;

const _: usize = decury::io::limits::UDP_BUFFER_BYTES;

const _: usize = decury::io::limits::UDP_PAYLOAD_MAX;

const _: usize = decury::io::limits::UDP_TRANSMITS_PER_TURN;

const _: mio::Token = decury::io::token::WAKER;

fn bind(
    addr: SocketAddr,
    kind: socket2::Type,
    prepare: impl Fn(&socket2::Socket) -> io::Result<()>,
) -> io::Result<socket2::Socket> {
    decury::io::bind(addr, kind, prepare)
}

fn dialable(bound: SocketAddr, advertised: &[SocketAddr]) -> Addresses {
    decury::io::dialable(bound, advertised)
}

fn is_own(ip: IpAddr) -> bool {
    decury::io::is_own(ip)
}

fn random_bytes() -> Result<[u8; 32], NoEntropy> {
    decury::random_bytes()
}

fn random_u64() -> Result<u64, NoEntropy> {
    decury::io::random_u64()
}

fn reachable_at(bound: SocketAddr) -> Vec<SocketAddr> {
    decury::io::reachable_at(bound)
}

mod driver {
    use super::*;

    implements!(Driver: Debug + Send + Sync);
    fn new() -> io::Result<Driver> {
        Driver::new()
    }
    fn bind_udp(it: &mut Driver, addr: SocketAddr) -> io::Result<SocketAddr> {
        Driver::bind_udp(it, addr)
    }
    fn close_udp(it: &mut Driver) {
        Driver::close_udp(it)
    }
    fn receive_buffer(it: &Driver) -> usize {
        Driver::receive_buffer(it)
    }
    fn udp_stats(it: &Driver) -> UdpStats {
        Driver::udp_stats(it)
    }
    fn clock(it: &Driver) -> SystemClock {
        Driver::clock(it)
    }
    fn now(it: &Driver) -> Instant {
        Driver::now(it)
    }
    fn turns(it: &Driver) -> u64 {
        Driver::turns(it)
    }
    fn waker(it: &Driver) -> Waker {
        Driver::waker(it)
    }
    fn registry(it: &Driver) -> &mio::Registry {
        Driver::registry(it)
    }
    fn has_event(it: &Driver, token: mio::Token) -> bool {
        Driver::has_event(it, token)
    }
    fn events(it: &Driver) -> impl Iterator<Item = &mio::event::Event> {
        Driver::events(it)
    }
    fn stay_awake(it: &mut Driver) {
        Driver::stay_awake(it)
    }
    fn wait(it: &mut Driver, wakeup: Option<Wakeup>) -> io::Result<Instant> {
        Driver::wait(it, wakeup)
    }
    fn receive(it: &mut Driver, machine: &mut dyn Machine) {
        Driver::receive(it, machine)
    }
    fn transmit(it: &mut Driver, machine: &mut dyn Machine) {
        Driver::transmit(it, machine)
    }
}

mod local_network {
    use super::*;

    implements!(LocalNetwork: Debug + Send + Sync);
    fn open(bound: IpAddr, registry: &mio::Registry, token: mio::Token) -> io::Result<LocalNetwork> {
        LocalNetwork::open(bound, registry, token)
    }
    fn send(it: &mut LocalNetwork, bytes: &[u8]) -> Option<io::Error> {
        LocalNetwork::send(it, bytes)
    }
    fn receive(it: &mut LocalNetwork, is_readable: bool, hand_over: impl FnMut(SocketAddr, &[u8])) -> bool {
        LocalNetwork::receive(it, is_readable, hand_over)
    }
}

mod no_entropy {
    use super::*;

    implements!(NoEntropy: Clone + Debug + Display + Send + Sync + std::error::Error);
}

mod resolver {
    use super::*;

    implements!(Resolver: Debug + Send);
    fn new(waker: Waker) -> Resolver {
        Resolver::new(waker)
    }
    fn look_up(it: &Resolver, name: String) {
        Resolver::look_up(it, name)
    }
    fn poll(it: &Resolver) -> Option<ResolvedName> {
        Resolver::poll(it)
    }
}

mod system_clock {
    use super::*;

    implements!(SystemClock: Clone + Copy + Debug + Send + Sync);
    fn start() -> SystemClock {
        SystemClock::start()
    }
    fn now(it: &SystemClock) -> Instant {
        SystemClock::now(it)
    }
    fn unix_micros(it: &SystemClock, instant: Instant) -> u64 {
        SystemClock::unix_micros(it, instant)
    }
}

mod udp {
    use super::*;

    implements!(Udp: Debug + Send + Sync);
    fn bind(addr: SocketAddr, registry: &mio::Registry, token: mio::Token) -> io::Result<Udp> {
        Udp::bind(addr, registry, token)
    }
    fn local_addr(it: &Udp) -> SocketAddr {
        Udp::local_addr(it)
    }
    fn receive_buffer(it: &Udp) -> usize {
        Udp::receive_buffer(it)
    }
    fn stats(it: &Udp) -> UdpStats {
        Udp::stats(it)
    }
    fn handle_event(it: &mut Udp, event: &mio::event::Event) {
        Udp::handle_event(it, event)
    }
    fn is_readable(it: &Udp) -> bool {
        Udp::is_readable(it)
    }
    fn is_writable(it: &Udp) -> bool {
        Udp::is_writable(it)
    }
    fn receive(it: &mut Udp, clock: &SystemClock, machine: &mut dyn Machine) -> bool {
        Udp::receive(it, clock, machine)
    }
    fn transmit(it: &mut Udp, now: Instant, machine: &mut dyn Machine) -> bool {
        Udp::transmit(it, now, machine)
    }
    fn send(it: &mut Udp, transmit: Transmit) {
        Udp::send(it, transmit)
    }
}

mod udp_stats {
    use super::*;

    implements!(UdpStats: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync);
    fn fields(it: UdpStats) {
        let UdpStats { sends, datagrams_sent, datagrams_lost, datagrams_received, receive_errors, blocked } =
            it;
        is::<u64>(sends);
        is::<u64>(datagrams_sent);
        is::<u64>(datagrams_lost);
        is::<u64>(datagrams_received);
        is::<u64>(receive_errors);
        is::<u64>(blocked);
    }
}

mod waker {
    use super::*;

    implements!(Waker: Clone + Debug + Send + Sync);
    fn wake(it: &Waker) {
        Waker::wake(it)
    }
}
