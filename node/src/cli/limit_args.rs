//! The options of `node` that limit what other nodes may take.

use clap::Args;
use decury::PeerLimits;

/// The limits that a user can set.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Limits (a network is an IPv4 address or an IPv6 /64)")]
pub struct PeerLimitArgs {
    /// Nodes of one network that may connect to yours. Those on this computer, and up to 50 members of your groups,
    /// always can
    #[arg(long, env = "DECURY_NETWORK_NODES", value_name = "N", value_parser = positive,
        default_value_t = PeerLimits::default().network_nodes)]
    network_nodes: u32,

    /// Nodes with one user's key that may connect to yours, unless your groups need more
    #[arg(long, env = "DECURY_USER_NODES", value_name = "N", value_parser = positive,
        default_value_t = PeerLimits::default().user_nodes)]
    user_nodes: u32,

    /// Handshakes that other nodes may begin in a second
    #[arg(long, env = "DECURY_HANDSHAKES", value_name = "N", value_parser = positive,
        default_value_t = PeerLimits::default().handshakes)]
    handshakes: u32,

    /// Handshakes that the nodes of one network may begin in a second
    #[arg(long, env = "DECURY_NETWORK_HANDSHAKES", value_name = "N", value_parser = positive,
        default_value_t = PeerLimits::default().network_handshakes)]
    network_handshakes: u32,
}

impl From<PeerLimitArgs> for PeerLimits {
    fn from(args: PeerLimitArgs) -> PeerLimits {
        let PeerLimitArgs { network_nodes, user_nodes, handshakes, network_handshakes } = args;
        PeerLimits { network_nodes, user_nodes, handshakes, network_handshakes }
    }
}

fn positive(text: &str) -> Result<u32, &'static str> {
    text.parse().ok().filter(|&number| number > 0).ok_or("expected a whole number from 1 to 4294967295")
}
