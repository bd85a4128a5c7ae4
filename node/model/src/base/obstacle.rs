//! The obstacles between two nodes, and what helps.

use std::fmt;
use std::time::Duration;

use decury::membership::Exclusion;

use crate::{Argument, Sentence, sentence};

/// The obstacle between two nodes, as far as one of them can know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// One node has only IPv4 addresses and the other only IPv6 addresses.
    Family {
        /// Whether this node's addresses are IPv4.
        is_mine_ipv4: bool,
    },
    /// The other node names only loopback addresses.
    Loopback,
    /// Both nodes name only loopback addresses, so they probably run on one computer.
    BothLoopback,
    /// Datagrams are lost on the way, or a node drops them because of its limits.
    ///
    /// The user is told after about two seconds. By then, a slow link looks the same.
    Blocked {
        /// This node's UDP port.
        port: u16,
    },
    /// The nodes hear each other, but too badly to be in one view.
    BadLink(Exclusion),
    /// The other node is of a release that gets no connection.
    Outdated,
}

/// The reason why a node is out of reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AbsenceCause {
    /// The node is running, but the network prevents contact.
    Unreachable(Obstacle),
    /// The same, but the nodes share a group, so they may meet again in a moment.
    CutOff(Obstacle),
    /// The node does not contact the tracker either: its machine is asleep or gone.
    Silent,
}

impl Argument for Obstacle {
    fn to_sentence(&self) -> Sentence {
        match self {
            Obstacle::Family { is_mine_ipv4 } => {
                let (mine, theirs) = if *is_mine_ipv4 { ("IPv4", "IPv6") } else { ("IPv6", "IPv4") };
                sentence!("you have only {mine}, and they have only {theirs}; use a network or VPN with both")
            }
            Obstacle::Outdated => sentence!("they must update Decury"),
            Obstacle::Loopback => sentence!(
                "their node names only a loopback address, which other computers cannot reach; probably their \
                 computer is in no network, or they have started with --bind",
            ),
            Obstacle::BothLoopback => sentence!(
                "no answer has come so far; probably a rule of !fault delays or drops packets. On different \
                 computers, you both need a network, and no loopback address in --bind",
            ),
            Obstacle::Blocked { port } => sentence!(
                "no answer has come over UDP so far; probably a firewall or router blocks it, the link is very slow, or \
                 a node has reached a limit for peers. If this lasts, use a VPN, open UDP port {port} at your router, or \
                 see the limits in --help"
            ),
            Obstacle::BadLink(Exclusion::Slow(trip)) => {
                sentence!(
                    "an answer takes {seconds} s, which is too long for the group",
                    seconds = in_tenths(*trip)
                )
            }
            Obstacle::BadLink(Exclusion::Lossy(percent)) => {
                sentence!("{percent}% of the packets are lost, which is too much for the group")
            }
            Obstacle::BadLink(Exclusion::Unsteady(wait)) => {
                sentence!(
                    "the connection has kept failing, and must stay good for {seconds} s",
                    seconds = wait.as_secs()
                )
            }
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_sentence().fmt(f)
    }
}

/// Returns seconds with one decimal.
pub(crate) fn in_tenths(duration: Duration) -> Sentence {
    let seconds = format!("{:.1}", duration.as_secs_f64());
    let (whole, tenths) = seconds.split_once('.').unwrap_or_default();
    // Translators: a number, with the decimal separator of your language.
    sentence!("{whole}.{tenths}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_seen_comes_before_its_likely_causes() {
        for (obstacle, seen, cause) in [
            (Obstacle::Loopback, "loopback address", "--bind"),
            (Obstacle::BothLoopback, "no answer", "!fault"),
            (Obstacle::Blocked { port: 7 }, "no answer", "firewall"),
            (Obstacle::Blocked { port: 7 }, "so far", "slow"),
        ] {
            let text = obstacle.to_string();
            let (fact, guess) = text.split_once("; probably ").unwrap();
            assert!(fact.contains(seen) && guess.contains(cause), "{text}");
        }
    }
}
