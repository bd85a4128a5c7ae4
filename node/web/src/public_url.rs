//! The address at which browsers open the page if a proxy stands between them and the node (`--web-url`).

use std::fmt;
use std::net::Ipv6Addr;
use std::str::FromStr;

use thiserror::Error;
use tungstenite::http::Uri;

/// The scheme, host and port of an address, in the one spelling that browsers send as `Origin`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct WebOrigin {
    pub(super) is_secure: bool,
    host: String,
    pub(super) port: u16,
}

/// The page's public address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicUrl {
    pub(super) origin: WebOrigin,
    /// The page's path without a slash at its end. It is empty for the root.
    pub(super) path: String,
}

/// The reason why a text is no public address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BadPublicUrl {
    /// The scheme is missing, or browsers open no page with it.
    #[error("expected an address that begins with https:// or http://, as in https://chat.example.org/")]
    Scheme,
    /// Browsers would send the address in another spelling.
    #[error("write the address in ASCII, as browsers send it: the host as xn--..., and the path with %")]
    NotAscii,
    /// The address has parts that the page cannot keep.
    #[error("the address must not have a user (@), a query (?) or a fragment (#)")]
    Extra,
    /// The host or the port is wrong.
    #[error(
        "expected a host, perhaps with a port from 1 to 65535 and a path, as in https://example.org:8443/chat/"
    )]
    Host,
}

impl WebOrigin {
    /// Returns the same host and port with HTTPS, or with plain HTTP.
    pub(super) fn with_security(&self, is_secure: bool) -> WebOrigin {
        WebOrigin { is_secure, ..self.clone() }
    }

    /// Reads a host with an optional port, as in the header `Host`. Without a port, that of the scheme counts.
    pub(super) fn new(is_secure: bool, authority: &str) -> Option<WebOrigin> {
        let (host, port) =
            authority.rsplit_once(':').filter(|_| !authority.ends_with(']')).unwrap_or((authority, ""));
        let port = match port {
            "" => usual_port(is_secure),
            _ if port.starts_with('+') => return None,
            _ => port.parse().ok().filter(|&port| port != 0)?,
        };
        let is_name =
            !host.is_empty() && host.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._".contains(&b));
        let host = match is_name {
            true => host.to_ascii_lowercase(),
            false => format!("[{}]", host.strip_prefix('[')?.strip_suffix(']')?.parse::<Ipv6Addr>().ok()?),
        };
        Some(WebOrigin { is_secure, host, port })
    }

    /// Returns the host if it is an IP address.
    pub(super) fn ip(&self) -> Option<std::net::IpAddr> {
        self.host.trim_matches(['[', ']']).parse().ok()
    }

    /// Reads the header `Origin`.
    pub(super) fn of_header(origin: &str) -> Option<WebOrigin> {
        let (is_secure, authority) = split_scheme(origin)?;
        WebOrigin::new(is_secure, authority)
    }

    /// Whether the header `Host` names this origin's host, at any port.
    pub(super) fn has_name(&self, host: &str) -> bool {
        WebOrigin::new(self.is_secure, host).is_some_and(|other| other.host == self.host)
    }

    /// Whether the header `Host` names this origin.
    pub(super) fn has_host(&self, host: &str) -> bool {
        WebOrigin::new(self.is_secure, host).as_ref() == Some(self)
    }
}

fn usual_port(is_secure: bool) -> u16 {
    if is_secure { 443 } else { 80 }
}

fn split_scheme(url: &str) -> Option<(bool, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    let is_secure = scheme.eq_ignore_ascii_case("https");
    (is_secure || scheme.eq_ignore_ascii_case("http")).then_some((is_secure, rest))
}

impl fmt::Display for WebOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", if self.is_secure { "https" } else { "http" }, self.host)?;
        if self.port == usual_port(self.is_secure) { Ok(()) } else { write!(f, ":{}", self.port) }
    }
}

impl FromStr for PublicUrl {
    type Err = BadPublicUrl;

    fn from_str(text: &str) -> Result<PublicUrl, BadPublicUrl> {
        let text = text.trim();
        let (is_secure, _) = split_scheme(text).ok_or(BadPublicUrl::Scheme)?;
        if !text.is_ascii() {
            return Err(BadPublicUrl::NotAscii);
        }
        let uri: Uri = text.parse().map_err(|_| BadPublicUrl::Host)?;
        let authority = uri.authority().ok_or(BadPublicUrl::Host)?.as_str();
        if text.contains(['?', '#']) || authority.contains('@') {
            return Err(BadPublicUrl::Extra);
        }
        let origin = WebOrigin::new(is_secure, authority).ok_or(BadPublicUrl::Host)?;
        Ok(PublicUrl { origin, path: uri.path().trim_end_matches('/').to_owned() })
    }
}

impl fmt::Display for PublicUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}/", self.origin, self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_gets_the_spelling_of_browsers() {
        for (typed, url) in [
            ("https://chat.example.org", "https://chat.example.org/"),
            (" HTTPS://Chat.Example.org:443/Ann\r", "https://chat.example.org/Ann/"),
            ("http://example.org:443/a/b/", "http://example.org:443/a/b/"),
            ("http://[2001:DB8:0::1]:80", "http://[2001:db8::1]/"),
        ] {
            assert_eq!(typed.parse::<PublicUrl>().unwrap().to_string(), url);
        }
    }

    #[test]
    fn a_wrong_address_is_refused_with_the_cause() {
        for (typed, cause) in [
            ("chat.example.org", BadPublicUrl::Scheme),
            ("wss://chat.example.org", BadPublicUrl::Scheme),
            ("https://bücher.example", BadPublicUrl::NotAscii),
            ("https://ann@example.org", BadPublicUrl::Extra),
            ("https://example.org/#secret", BadPublicUrl::Extra),
            ("https://example.org/?a", BadPublicUrl::Extra),
            ("https://", BadPublicUrl::Host),
            ("https://example.org:99999", BadPublicUrl::Host),
            ("https://example.org:0", BadPublicUrl::Host),
            ("https://exam ple.org", BadPublicUrl::Host),
        ] {
            assert_eq!(typed.parse::<PublicUrl>(), Err(cause), "{typed}");
        }
    }
}
