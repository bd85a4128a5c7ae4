//! Decides who may use the page: browsers that opened it at its own address, and know its secret.
//!
//! A page of another site could ask a browser on this machine to connect here, even under a name that the site has
//! pointed at this machine (DNS rebinding). So requests must name a host of this list, and a socket must come from
//! this very page. Other users of the machine can do both, but they do not know the secret.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use data_encoding::BASE64URL_NOPAD;
use decury::base::recent::Recent;
use decury::io::reachable_at;

use super::browsers::KnownBrowsers;
use super::public_url::{PublicUrl, WebOrigin};
use super::ticket::{self, TicketId};

/// The number of spent tickets that are remembered. Only the user can make one, and it expires long before so many follow.
const TICKETS_MAX: usize = 1_024;

/// The hosts and the secret of a page.
#[derive(Debug)]
pub(super) struct Access {
    /// The addresses at which this server listens, the best one first.
    own: Vec<WebOrigin>,
    /// The port, while the server listens at all addresses of this computer, which can change.
    open_at: Option<u16>,
    /// The address at which phones reach this server.
    nearby: Option<WebOrigin>,
    is_secure: bool,
    /// Whether the server has a self-signed certificate for the network, and speaks plain HTTP on loopback.
    pub(super) has_both_schemes: bool,
    public: Option<PublicUrl>,
    /// The secret of this run.
    secret: String,
    /// Whether the user has named a way to her own page from other computers. Otherwise the secret works only on loopback.
    pub(super) is_for_remote_owner: bool,
    spent_tickets: Recent<TicketId, ()>,
    pub(super) browsers: KnownBrowsers,
}

impl Access {
    /// Creates the rules for a server that is bound to this address, and perhaps has a public one.
    pub(super) fn new(
        bound: SocketAddr,
        public: Option<PublicUrl>,
        secret: &[u8; 32],
        is_secure: bool,
    ) -> Access {
        let secret = BASE64URL_NOPAD.encode(secret);
        let mut access = Access {
            own: Vec::new(),
            open_at: None,
            nearby: None,
            is_secure,
            has_both_schemes: false,
            is_for_remote_owner: public.is_some(),
            public,
            secret,
            spent_tickets: Recent::new(TICKETS_MAX),
            browsers: KnownBrowsers::default(),
        };
        access.rebind(bound);
        access
    }

    /// Notes where the server listens now.
    pub(super) fn rebind(&mut self, bound: SocketAddr) {
        let port = bound.port();
        self.open_at = bound.ip().is_unspecified().then_some(port);
        let without_scope = |at: &SocketAddr| SocketAddr::new(at.ip(), port).to_string();
        let mut hosts: Vec<String> = reachable_at(bound).iter().map(without_scope).collect();
        if bound.ip().is_loopback() || bound.ip().is_unspecified() {
            let loopback = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port).to_string();
            hosts.extend([loopback, format!("localhost:{port}"), format!("[::1]:{port}")]);
        }
        self.own = hosts.iter().filter_map(|host| WebOrigin::new(self.is_secure, host)).collect();
    }

    /// Returns the page's address with its secret. A browser never sends the part after `#`.
    pub(super) fn url(&self) -> String {
        let is_secure = |own: &WebOrigin| self.is_secure || own.ip().is_some_and(|ip| !ip.is_loopback());
        self.url_at(self.own.first().map(|own| own.with_security(is_secure(own))).as_ref(), &self.secret)
    }

    /// Notes the address at which phones reach this server, if there is one.
    pub(super) fn set_nearby(&mut self, address: Option<SocketAddr>) {
        self.nearby = address.and_then(|address| WebOrigin::new(self.is_secure, &address.to_string()));
    }

    /// Returns the address at which a browser in the network names this secret.
    pub(super) fn url_for_others(&self, secret: &str) -> String {
        let origin = self.nearby.as_ref().or(self.own.first());
        self.url_at(origin.map(|origin| origin.with_security(true)).as_ref(), secret)
    }

    fn url_at(&self, own: Option<&WebOrigin>, secret: &str) -> String {
        let own = || own.map(|own| format!("{own}/")).unwrap_or_default();
        format!("{}#{secret}", self.public.as_ref().map_or_else(own, PublicUrl::to_string))
    }

    /// Whether browsers open the page at another address than this server's.
    pub(super) fn is_public(&self) -> bool {
        self.public.is_some()
    }

    /// No other site has an IP address of this computer for its name.
    fn is_own(&self, origin: &WebOrigin) -> bool {
        let origin =
            &origin.with_security(if self.has_both_schemes { self.is_secure } else { origin.is_secure });
        let is_address = origin.ip().is_some_and(|ip| !ip.is_unspecified())
            && self.open_at == Some(origin.port)
            && origin.is_secure == self.is_secure;
        is_address || self.own.contains(origin)
    }

    /// Reads a header `Host` that names this server. If it has no port, that depends on the scheme.
    fn own_origin(&self, host: &str) -> Option<WebOrigin> {
        let schemes = [self.is_secure, self.is_secure || self.has_both_schemes];
        schemes
            .into_iter()
            .filter_map(|is_secure| WebOrigin::new(is_secure, host))
            .find(|origin| self.is_own(origin))
    }

    /// Whether the header `Host` names this server. A proxy may drop or replace the port of the public address.
    pub(super) fn allows_host(&self, host: &str) -> bool {
        let public = self.public.as_ref().map(|public| &public.origin);
        self.own_origin(host).is_some() || public.is_some_and(|public| public.has_name(host))
    }

    /// Whether the header `Origin` names the page at this host, or at its public address.
    ///
    /// A proxy passes on the public host, or puts this server's own in its place.
    pub(super) fn allows_origin(&self, origin: &str, host: &str) -> bool {
        let Some(origin) = WebOrigin::of_header(origin).filter(|_| self.allows_host(host)) else {
            return false;
        };
        let is_public = self.public.as_ref().is_some_and(|public| public.origin == origin);
        is_public || (self.is_own(&origin) && origin.has_host(host))
    }

    /// Returns the origins of the socket for a content security policy, each after a space. Before Safari 15.4, `'self'`
    /// does not cover them. A policy cannot name an IPv6 address.
    pub(super) fn socket_sources(&self, host: Option<&str>) -> String {
        let mut own = Vec::from_iter(host.and_then(|host| self.own_origin(host)));
        if self.has_both_schemes {
            own.extend(own.first().map(|plain| plain.with_security(true)));
        }
        let origins = own.iter().chain(self.public.as_ref().map(|public| &public.origin));
        let named = origins.filter(|origin| origin.ip().is_none_or(|ip| ip.is_ipv4()));
        named.map(|origin| origin.to_string().replacen("http", " ws", 1)).collect()
    }

    /// Returns the paths that a request may mean. Some proxies remove the public address's path, and others do not.
    pub(super) fn paths<'a>(&self, path: &'a str) -> impl Iterator<Item = &'a str> {
        let below = self.public.as_ref().and_then(|public| path.strip_prefix(&public.path));
        [path].into_iter().chain(below)
    }

    /// Returns the secret as a page names it.
    pub(super) fn secret(&self) -> &str {
        &self.secret
    }

    /// Replaces the secret, and forgets the browsers that could get the new one.
    pub(super) fn renew(&mut self, secret: &[u8; 32]) {
        self.secret = BASE64URL_NOPAD.encode(secret);
        self.browsers.clear();
    }

    /// Whether this is a ticket that works at this time of day. It then works no more.
    pub(super) fn redeem(&mut self, guess: &str, unix_us: u64) -> bool {
        let fresh = ticket::check(&self.secret, guess, unix_us).filter(|id| !self.spent_tickets.contains(id));
        fresh.inspect(|id| self.spent_tickets.insert(*id, ())).is_some()
    }

    /// Whether this is the secret.
    pub(super) fn opens(&self, guess: &str) -> bool {
        is_same(&self.secret, guess)
    }
}

/// Compares a guess with a secret, in a time that does not depend on the guess.
pub(super) fn is_same(secret: &str, guess: &str) -> bool {
    let differences = secret.bytes().zip(guess.bytes()).map(|(a, b)| a ^ b);
    guess.len() == secret.len() && differences.fold(0, |all, one| all | one) == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(bound: &str) -> Access {
        Access::new(bound.parse().unwrap(), None, &[7; 32], false)
    }

    #[test]
    fn the_address_has_the_secret_of_256_bits_where_browsers_keep_it_to_themselves() {
        let access = at("127.0.0.1:8000");
        let url = access.url();
        let secret = url.strip_prefix("http://127.0.0.1:8000/#").unwrap();
        assert_eq!(BASE64URL_NOPAD.decode(secret.as_bytes()).unwrap(), [7; 32]);
        assert!(access.opens(secret));
        for wrong in ["", &secret[1..], &format!("{secret}A"), &secret.replacen('B', "C", 1)] {
            assert!(!access.opens(wrong), "{wrong}");
        }
    }

    #[test]
    fn only_names_of_this_server_are_allowed() {
        let access = at("127.0.0.1:8000");
        for host in ["127.0.0.1:8000", "localhost:8000", "LocalHost:8000", "[::1]:8000"] {
            assert!(access.allows_host(host), "{host}");
        }
        for host in ["", "127.0.0.1", "localhost:8001", "evil.example:8000", "127.0.0.1.evil.example:8000"] {
            assert!(!access.allows_host(host), "{host}");
        }
        let everywhere = at("0.0.0.0:8000");
        assert!(everywhere.allows_host("localhost:8000") && !everywhere.allows_host("0.0.0.0:8000"));
        assert!(!at("192.0.2.7:8000").allows_host("localhost:8000"));
    }

    #[test]
    fn every_address_beyond_loopback_has_https() {
        assert!(at("192.0.2.7:8000").url().starts_with("https://192.0.2.7:8000/#"));
        let mut access = at("0.0.0.0:443");
        access.has_both_schemes = true;
        access.set_nearby("192.0.2.7:443".parse().ok());
        assert_eq!(access.url_for_others("code"), "https://192.0.2.7/#code");
        assert!(access.allows_origin("https://192.0.2.7", "192.0.2.7"));
    }

    #[test]
    fn browsers_leave_out_port_80() {
        let access = at("127.0.0.1:80");
        assert!(access.url().starts_with("http://127.0.0.1/#"));
        for host in ["127.0.0.1", "127.0.0.1:80", "localhost", "[::1]", "[0:0::1]:80"] {
            assert!(access.allows_origin(&format!("http://{host}"), host), "{host}");
        }
        assert!(access.allows_origin("http://localhost", "localhost:80"));
        assert!(!access.allows_origin("https://localhost", "localhost"));
    }

    #[test]
    fn a_public_address_is_the_page_itself() {
        let public = "https://chat.example.org/ann".parse().ok();
        let access = Access::new("127.0.0.1:8000".parse().unwrap(), public, &[7; 32], false);
        assert!(access.url().starts_with("https://chat.example.org/ann/#"));
        for host in ["chat.example.org", "chat.example.org:443", "127.0.0.1:8000"] {
            assert!(access.allows_origin("https://chat.example.org", host), "{host}");
            for origin in ["http://chat.example.org", "https://chat.example.org:8443", "https://example.org"]
            {
                assert!(!access.allows_origin(origin, host), "{origin}");
            }
        }
        assert!(access.allows_origin("http://localhost:8000", "localhost:8000"));
        assert!(!access.allows_origin("https://chat.example.org", "other.example.org"));
    }

    #[test]
    fn a_proxy_may_drop_the_public_port_from_the_host_but_not_from_the_origin() {
        let public = "https://example.org:8443".parse().ok();
        let access = Access::new("127.0.0.1:8000".parse().unwrap(), public, &[7; 32], false);
        assert!(access.allows_origin("https://example.org:8443", "example.org"));
        assert!(!access.allows_origin("https://example.org", "example.org"));
    }

    #[test]
    fn a_server_at_all_addresses_answers_at_a_new_one() {
        let access = at("0.0.0.0:8000");
        assert!(access.allows_origin("http://192.0.2.99:8000", "192.0.2.99:8000"));
        assert!(!access.allows_origin("http://192.0.2.98:8000", "192.0.2.99:8000"));
    }

    #[test]
    fn a_socket_must_come_from_the_page_itself() {
        let access = at("127.0.0.1:8000");
        assert!(access.allows_origin("http://localhost:8000", "localhost:8000"));
        for origin in ["null", "", "http://localhost:3000", "https://localhost:8000", "http://127.0.0.1:8000"]
        {
            assert!(!access.allows_origin(origin, "localhost:8000"), "{origin}");
        }
        // A site that has pointed its own name at this machine.
        assert!(!access.allows_origin("http://evil.example:8000", "evil.example:8000"));
    }
}
