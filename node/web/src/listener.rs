//! Where the server listens: at the address of `--web`, and in the whole network while browsers there may come in.

use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use decury::io::nearby_address;
use decury_tracker::tcp::Streams;

#[derive(Debug)]
pub(super) struct Listener {
    /// The address that the user has asked for.
    pub(super) asked: Option<IpAddr>,
    /// Whether a proxy brings the network to that address.
    is_proxied: bool,
    /// The address at which the server listens, or has listened last.
    pub(super) bound: SocketAddr,
    is_listening: bool,
}

impl Listener {
    /// Listens at the address that the user has asked for, if any. Without a port there, `usual` comes first.
    pub(super) fn new(
        streams: &mut Streams,
        asked: Option<SocketAddr>,
        usual: u16,
        is_proxied: bool,
    ) -> io::Result<Listener> {
        let wanted = asked.unwrap_or((Ipv6Addr::UNSPECIFIED, 0).into());
        let first = SocketAddr::new(wanted.ip(), if wanted.port() == 0 { usual } else { wanted.port() });
        let bound = match streams.listen(first) {
            Err(_) if first != wanted => streams.listen(wanted)?,
            bound => bound?,
        };
        Ok(Listener { asked: asked.map(|asked| asked.ip()), is_proxied, bound, is_listening: true })
    }

    /// Returns the address at which a phone reaches the server, if any. Phones are surest to have IPv4.
    pub(super) fn nearby(&self, advertised: &[IpAddr]) -> Option<IpAddr> {
        if !self.bound.ip().is_unspecified() {
            return Some(self.bound.ip());
        }
        let has_ipv6 = self.bound.is_ipv6();
        let advertised = advertised.iter().copied().filter(|ip| has_ipv6 || ip.is_ipv4());
        advertised.min_by_key(IpAddr::is_ipv6).or_else(|| nearby_address(has_ipv6))
    }

    /// Whether the server listens although the user wants no page.
    pub(super) fn is_listening_unasked(&self) -> bool {
        self.is_listening && self.asked.is_none()
    }

    /// Listens in the whole network, or only as the user has asked. The port and the open connections stay.
    pub(super) fn set_open(&mut self, streams: &mut Streams, is_open: bool) -> io::Result<()> {
        let ip = match self.asked {
            Some(ip) if !is_open || self.is_proxied || !ip.is_loopback() => Some(ip),
            _ => is_open.then_some(Ipv6Addr::UNSPECIFIED.into()),
        };
        // Without IPv6, `[::]` is bound as `0.0.0.0`.
        let is_bound =
            |ip: IpAddr| ip == self.bound.ip() || (ip.is_unspecified() && self.bound.ip().is_unspecified());
        if self.is_listening && ip.is_some_and(is_bound) {
            return Ok(());
        }
        streams.stop_listening();
        let was_listening = std::mem::take(&mut self.is_listening);
        let Some(ip) = ip else { return Ok(()) };
        let bound = streams.listen(SocketAddr::new(ip, self.bound.port()));
        self.is_listening = bound.is_ok() || (was_listening && streams.listen(self.bound).is_ok());
        self.bound = bound?;
        Ok(())
    }
}
