//! Addresses in options, with errors that name the wrong part.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};

use decury::base::address::check_host;

/// Returns the addresses of `HOST:PORT`, or of `HOST` with the default port. There is at least one.
pub fn look_up(text: &str, default_port: u16) -> Result<Vec<SocketAddr>, String> {
    const EXPECTED: &str = "expected HOST or HOST:PORT, as in 127.0.0.1 or [::]:7400";
    if let Ok(address) = text.parse() {
        return Ok(vec![address]);
    }
    let (host, port) = split(text).map_err(|why| format!("{why}; {EXPECTED}"))?;
    let port = port.unwrap_or(default_port);
    let found: Vec<SocketAddr> = (host, port).to_socket_addrs().into_iter().flatten().collect();
    match found.is_empty() {
        true if host.is_empty() => Err(format!("the host is missing; {EXPECTED}")),
        true => Err(format!("cannot find a host named '{host}'; {EXPECTED}")),
        false => Ok(found),
    }
}

/// Splits `HOST` or `HOST:PORT`. An IPv6 address loses its brackets.
pub fn split(text: &str) -> Result<(&str, Option<u16>), &'static str> {
    fn bare(host: &str) -> &str {
        host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host)
    }
    if text.contains("://") {
        return Err("this is a URL");
    }
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err("the host is missing");
    }
    // The last group of an IPv6 address is no port.
    if bare(text).parse::<IpAddr>().is_ok() {
        return Ok((bare(text), None));
    }
    let (host, port) = match text.rsplit_once(':') {
        Some((host, port)) => (bare(host), Some(port.parse().map_err(|_| "a port is a number up to 65535")?)),
        None => (bare(text), None),
    };
    check_host(host)?;
    Ok((host, port))
}

/// Whether a word that stands by itself looks like an address or a port.
pub fn is_address(word: &str) -> bool {
    let is_port = |text: &str| text.parse::<u16>().is_ok();
    let has_port = word.rsplit_once(':').is_some_and(|(_, port)| is_port(port));
    word == "localhost" || word.parse::<IpAddr>().is_ok() || is_port(word) || has_port
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_wrong_part() {
        for (text, found) in
            [("10.0.0.1", "10.0.0.1:7"), ("::1", "[::1]:7"), ("[::1]", "[::1]:7"), ("[::]:8", "[::]:8")]
        {
            assert_eq!(look_up(text, 7), Ok(vec![found.parse().unwrap()]));
        }
        for (text, cause) in [
            ("7400", "the host is missing"),
            (":7400", "the host is missing"),
            ("127.0.0.1:99999", "up to 65535"),
            ("tcp://127.0.0.1:1", "this is a URL"),
            ("127.0.0.010", "without leading zeros"),
            ("127.1:7400", "four numbers"),
            ("a b:1", "cannot find a host named 'a b'"),
        ] {
            let error = look_up(text, 7).unwrap_err();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }
}
