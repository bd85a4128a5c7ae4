//! The locations of trackers and peers, as users write them.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use thiserror::Error;

use crate::base::address::{canonical, check_host};

/// The longest host name in bytes (RFC 1035).
const HOST_MAX: usize = 253;

/// The location of a tracker or a peer: an IP address, or a host name to resolve.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HostName {
    /// An IP address with a port.
    Address(SocketAddr),
    /// A host name with a port, as in `ann.example:7401`.
    Name(String),
}

/// The error for a text that is no [`HostName`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("expected HOST:PORT, as in 192.0.2.7:7401 or ann.example:7401; a peer's port has no default")]
pub struct BadHost;

impl HostName {
    /// Parses a user's input. `port` is the default port.
    pub fn parse(text: &str, port: u16) -> Result<HostName, BadHost> {
        let ip = text.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        match ip {
            Ok(ip) => HostName::from_str(&SocketAddr::new(ip, port).to_string()),
            Err(_) if text.contains(':') => text.parse(),
            Err(_) => HostName::from_str(&format!("{text}:{port}")),
        }
    }
}

impl FromStr for HostName {
    type Err = BadHost;

    fn from_str(text: &str) -> Result<HostName, BadHost> {
        if let Ok(address) = text.parse::<SocketAddr>() {
            return if address.port() == 0 { Err(BadHost) } else { Ok(address.into()) };
        }
        let (name, port) = text.rsplit_once(':').ok_or(BadHost)?;
        let is_name = |c: char| c.is_alphanumeric() || matches!(c, '.' | '-' | '_');
        let is_valid = !name.is_empty() && name.len() <= HOST_MAX && name.chars().all(is_name);
        match port.parse::<u16>() {
            Ok(1..) if is_valid && check_host(name).is_ok() => Ok(HostName::Name(text.to_owned())),
            _ => Err(BadHost),
        }
    }
}

impl From<SocketAddr> for HostName {
    fn from(address: SocketAddr) -> HostName {
        HostName::Address(canonical(address))
    }
}

impl fmt::Display for HostName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HostName::Address(address) => address.fmt(f),
            HostName::Name(name) => f.write_str(name),
        }
    }
}
