//! The options of `tracker` that limit what clients may take.

use clap::{Args, value_parser};

use crate::limits::{RELAYED_PER_SECOND, TrackerLimits};

/// The limits that an operator can set.
#[derive(Debug, Args)]
#[command(next_help_heading = "Limits (a network is an IPv4 address or an IPv6 /64)")]
pub(crate) struct LimitArgs {
    /// Largest number of nodes that are connected at a time. One network can have a quarter of them
    #[arg(long, value_name = "N", env = "DECURY_TRACKER_CONNECTIONS", default_value = "16384")]
    connections: usize,

    /// Requests that a node may send in a second, on average
    #[arg(long, value_name = "N", env = "DECURY_TRACKER_REQUEST_RATE", default_value = "512", value_parser = value_parser!(u32).range(1..))]
    request_rate: u32,

    /// KiB that a node may relay in a second, on average. Nodes never send more than the default
    #[arg(long, value_name = "KIB", env = "DECURY_TRACKER_RELAY_RATE", default_value = "64", value_parser = value_parser!(u32).range(1..=i64::from(RELAYED_PER_SECOND / 1024)))]
    relay_rate: u32,

    /// MiB that may wait in all mailboxes together
    #[arg(long, value_name = "MIB", env = "DECURY_TRACKER_MAIL_BUDGET", default_value = "1024", value_parser = mebibytes)]
    mail_budget: usize,

    /// Groups created by one network that may exist at a time
    #[arg(long, value_name = "N", env = "DECURY_TRACKER_NETWORK_GROUPS", default_value = "4096")]
    network_groups: usize,

    /// Accounts that one network may create in a day. Further users are guests
    #[arg(long, value_name = "N", env = "DECURY_TRACKER_NETWORK_ACCOUNTS", default_value = "4096")]
    network_accounts: usize,

    /// MiB that one network may put into mailboxes in a day
    #[arg(long, value_name = "MIB", env = "DECURY_TRACKER_NETWORK_MAIL", default_value = "256", value_parser = mebibytes)]
    network_mail: usize,

    /// Names under which one user's key is signed in at a time
    #[arg(long, value_name = "N", env = "DECURY_TRACKER_USER_NAMES", default_value = "16")]
    user_names: usize,

    /// Accounts that one user's key may create in a day
    #[arg(long, value_name = "N", env = "DECURY_TRACKER_USER_ACCOUNTS", default_value = "64")]
    user_accounts: usize,

    /// MiB that one user's key may put into mailboxes in a day
    #[arg(long, value_name = "MIB", env = "DECURY_TRACKER_USER_MAIL", default_value = "64", value_parser = mebibytes)]
    user_mail: usize,
}

impl LimitArgs {
    /// Returns the limits, with all sizes in bytes.
    pub(crate) fn limits(&self) -> TrackerLimits {
        TrackerLimits {
            connections: self.connections,
            requests_per_second: self.request_rate,
            relayed_per_second: self.relay_rate * 1024,
            mail_bytes: self.mail_budget.saturating_mul(1024 * 1024),
            network_groups: self.network_groups,
            network_accounts: self.network_accounts,
            network_mail_bytes: self.network_mail.saturating_mul(1024 * 1024),
            user_names: self.user_names,
            user_accounts: self.user_accounts,
            user_mail_bytes: self.user_mail.saturating_mul(1024 * 1024),
        }
    }
}

fn mebibytes(text: &str) -> Result<usize, &'static str> {
    text.parse().map_err(|_| "expected a whole number of MiB, without a unit, as in 1024")
}
