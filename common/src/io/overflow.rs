//! Notices when a receive buffer that is smaller than requested costs datagrams.
//!
//! Most systems grant less than [`SOCKET_BUFFER_BYTES`], and flow control adapts to that. So only losses are worth a warning.

use std::time::Duration;

use mio::net::UdpSocket;

use super::limits::SOCKET_BUFFER_BYTES;
use crate::base::time::Instant;

/// Shortest time between two checks.
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// Fewest received datagrams between two checks, so that an idle node rarely checks.
const CHECK_AFTER: u64 = 128;

/// Watches one socket until its first losses.
#[derive(Debug)]
pub(super) struct OverflowWatch {
    /// The size of the buffer, while it is watched.
    granted: Option<usize>,
    check_at: Instant,
    checked_datagrams: u64,
}

impl OverflowWatch {
    /// Takes the size that Linux reports, which is twice the granted one. Other systems report no losses.
    pub(super) fn new(reported: usize) -> OverflowWatch {
        let granted = Some(reported / 2).filter(|granted| *granted < SOCKET_BUFFER_BYTES);
        OverflowWatch { granted, check_at: Instant::ZERO, checked_datagrams: 0 }
    }

    /// Returns a warning, once, if the system has dropped datagrams. `received` counts the others.
    pub(super) fn check(&mut self, now: Instant, received: u64, socket: &UdpSocket) -> Option<String> {
        if self.granted.is_none() || now < self.check_at || received < self.checked_datagrams + CHECK_AFTER {
            return None;
        }
        self.check_at = now + CHECK_EVERY;
        self.checked_datagrams = received;
        let dropped = dropped(socket).filter(|dropped| *dropped > 0)?;
        Some(format!(
            "the UDP receive buffer of {} KiB has dropped {dropped} datagrams, which slows delivery; \
             sysctl net.core.rmem_max={SOCKET_BUFFER_BYTES} allows a larger one",
            self.granted.take()? / 1024
        ))
    }
}

/// Reads the socket's counter from the kernel's table. The socket option for it would need unsafe code.
#[cfg(target_os = "linux")]
fn dropped(socket: &UdpSocket) -> Option<u64> {
    use std::os::fd::AsRawFd as _;
    use std::os::unix::fs::MetadataExt as _;

    const INODE_COLUMN: usize = 9;
    const DROPS_COLUMN: usize = 12;
    let inode = std::fs::metadata(format!("/proc/self/fd/{}", socket.as_raw_fd())).ok()?.ino().to_string();
    let table = if socket.local_addr().ok()?.is_ipv4() { "/proc/net/udp" } else { "/proc/net/udp6" };
    let table = std::fs::read_to_string(table).ok()?;
    let row = table.lines().find(|row| row.split_whitespace().nth(INODE_COLUMN) == Some(&inode))?;
    row.split_whitespace().nth(DROPS_COLUMN)?.parse().ok()
}

#[cfg(not(target_os = "linux"))]
fn dropped(_: &UdpSocket) -> Option<u64> {
    None
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn a_small_buffer_gets_one_warning_and_only_after_losses() {
        let socket = UdpSocket::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        socket2::SockRef::from(&socket).set_recv_buffer_size(8 * 1024).unwrap();
        let mut watch = OverflowWatch::new(2 * 8 * 1024);
        let mut check = |round: u32| {
            watch.check(Instant::ZERO + round * CHECK_EVERY, u64::from(round) * CHECK_AFTER, &socket)
        };
        assert_eq!(check(1), None);
        let sender = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let warning = (2..10_000).find_map(|round| {
            sender.send_to(&[0; 1_000], socket.local_addr().unwrap()).unwrap();
            check(round)
        });
        assert!(warning.unwrap().contains("of 8 KiB has dropped"));
        assert_eq!(check(10_000), None);
    }
}
