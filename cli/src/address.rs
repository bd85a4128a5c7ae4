//! Addresses in options, with errors that name the wrong part.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};

/// Returns the addresses of `HOST:PORT`, at least one. The port may be missing if there is a `default_port`.
pub fn look_up(text: &str, default_port: Option<u16>) -> Result<Vec<SocketAddr>, String> {
    const EXPECTED: &str = "expected HOST:PORT, as in 127.0.0.1:7400 or [::]:7400";
    if let Ok(address) = text.parse() {
        return Ok(vec![address]);
    }
    let (host, port) = split(text).map_err(|why| format!("{why}; {EXPECTED}"))?;
    let port = port.or(default_port).ok_or_else(|| format!("the port is missing; {EXPECTED}"))?;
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
    match text.rsplit_once(':').filter(|_| bare(text).parse::<IpAddr>().is_err()) {
        _ if text.contains("://") => Err("this is a URL"),
        Some((host, port)) => match port.parse() {
            Ok(port) => Ok((bare(host), Some(port))),
            Err(_) => Err("a port is a number up to 65535"),
        },
        None => Ok((bare(text), None)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_wrong_part() {
        for (text, found) in
            [("10.0.0.1", "10.0.0.1:7"), ("::1", "[::1]:7"), ("[::1]", "[::1]:7"), ("[::]:8", "[::]:8")]
        {
            assert_eq!(look_up(text, Some(7)), Ok(vec![found.parse().unwrap()]));
        }
        for (text, cause) in [
            ("7400", "the port is missing"),
            (":7400", "the host is missing"),
            ("127.0.0.1:99999", "up to 65535"),
            ("tcp://127.0.0.1:1", "this is a URL"),
            ("a b:1", "cannot find a host named 'a b'"),
        ] {
            let error = look_up(text, None).unwrap_err();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }
}
