//! Recognises that macOS keeps this program out of the local network.
//!
//! Since macOS 15, a program needs the user's consent for that network, and one without a window is often denied it
//! unasked. Sending then fails with "No route to host", even to a broadcast address, which needs no route.

use std::io;
use std::net::IpAddr;

/// The cause, and what to do.
pub(super) const ADVICE: &str = "macOS denies this program the local network; allow it in System Settings, under \
    Privacy & Security > Local Network, or start it from Terminal";

/// Whether a failure to send to this address may be a denial. For a broadcast address, it can be nothing else.
pub(super) fn is_likely(error: &io::Error, to: IpAddr) -> bool {
    cfg!(target_os = "macos") && looks_like_denial(error, to)
}

/// Returns the error that names the cause.
pub(super) fn error() -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, ADVICE)
}

fn looks_like_denial(error: &io::Error, to: IpAddr) -> bool {
    let is_local = match to {
        IpAddr::V4(to) => to.is_private() || to.is_link_local() || to.is_broadcast(),
        IpAddr::V6(to) => to.is_unique_local() || to.is_unicast_link_local(),
    };
    is_local && error.kind() == io::ErrorKind::HostUnreachable
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_route_to_a_local_host_looks_like_a_denial() {
        let looks = |kind: io::ErrorKind, to: &str| looks_like_denial(&kind.into(), to.parse().unwrap());
        for local in ["192.168.1.7", "169.254.0.7", "255.255.255.255", "fe80::7", "fd00::7"] {
            assert!(looks(io::ErrorKind::HostUnreachable, local), "{local}");
            assert!(!looks(io::ErrorKind::NetworkUnreachable, local), "{local}");
        }
        for other in ["192.0.2.7", "127.0.0.1", "2001:db8::7"] {
            assert!(!looks(io::ErrorKind::HostUnreachable, other), "{other}");
        }
    }
}
