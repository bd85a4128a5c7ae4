//! Limits the groups, accounts and letters that one network adds. Keys cost nothing, so only addresses can limit them.
//!
//! Groups count while they exist. Accounts and letters are stored without an address, so they count for a day. Clients on
//! the tracker's own machine have no quotas.

use std::collections::BTreeMap;

use decury::base::id::GroupName;
use decury::base::time::Instant;

use super::Server;
use crate::directory::DirectoryChange;
use crate::limits::{MAIL_ITEM_COST, QUOTA_NETWORKS_MAX, QUOTA_PERIOD, TrackerLimits};
use crate::network::ClientNetwork;
use crate::protocol::messages::{TrackerAnswer, TrackerRefusal, TrackerRequest};
use crate::store::DirectoryStore;
use crate::stream_machine::StreamId;

/// The quotas that are counted for a day.
#[derive(Clone, Debug)]
pub(super) struct DailyQuotas {
    accounts: DailyQuota,
    mail_bytes: DailyQuota,
}

/// The amount of one thing that each network has requested in the current period.
#[derive(Clone, Debug)]
struct DailyQuota {
    limit: usize,
    /// The option that sets the limit, for the log.
    option: &'static str,
    since: Instant,
    requested: BTreeMap<ClientNetwork, usize>,
}

impl DailyQuotas {
    pub(super) fn new(limits: &TrackerLimits) -> DailyQuotas {
        let quota =
            |limit, option| DailyQuota { limit, option, since: Instant::ZERO, requested: BTreeMap::new() };
        DailyQuotas {
            accounts: quota(limits.network_accounts, "--network-accounts"),
            mail_bytes: quota(limits.network_mail_bytes, "--network-mail"),
        }
    }
}

impl DailyQuota {
    /// Counts an amount. Returns whether the network is still within the limit.
    fn take(&mut self, now: Instant, network: ClientNetwork, amount: usize) -> bool {
        if now.since(self.since) >= QUOTA_PERIOD || self.requested.len() > QUOTA_NETWORKS_MAX {
            (self.since, self.requested) = (now, BTreeMap::new());
        }
        let requested = self.requested.entry(network).or_default();
        let was_within = *requested <= self.limit;
        *requested = requested.saturating_add(amount);
        if was_within && *requested > self.limit {
            log::warn!(
                "a network has used up its quota for today; if it has many users, raise {}",
                self.option
            );
        }
        *requested <= self.limit
    }
}

impl<S: DirectoryStore> Server<S> {
    /// Returns the network of a client, unless it is on this machine.
    fn remote_network(&self, stream: StreamId) -> Option<ClientNetwork> {
        let ip = self.connections.get(&stream)?.peer.ip().to_canonical();
        (!ip.is_loopback()).then(|| ClientNetwork::of(ip))
    }

    /// Counts a request that changes the store. Returns whether the quota of its network allows it.
    pub(super) fn take_quota(&mut self, now: Instant, stream: StreamId, request: &TrackerRequest) -> bool {
        self.remote_network(stream).is_none_or(|network| match request {
            TrackerRequest::SignIn(_) => self.quotas.accounts.take(now, network, 1),
            TrackerRequest::Post { part, .. } => {
                self.quotas.mail_bytes.take(now, network, part.sealed.len() + MAIL_ITEM_COST)
            }
            _ => true,
        })
    }

    /// Applies a join or a report, unless it creates a group beyond the quota of the client's network.
    pub(super) fn enter_group(
        &mut self,
        now: Instant,
        stream: StreamId,
        group: GroupName,
        action: DirectoryChange,
    ) -> Result<TrackerAnswer, TrackerRefusal> {
        let Some(network) = self.remote_network(stream) else { return self.apply(now, stream, action) };
        if !self.directory.has_group(group)
            && self.directory.groups_of(network) >= self.config.limits.network_groups
        {
            return Err(TrackerRefusal::TooManyGroups);
        }
        self.apply(now, stream, action).inspect(|_| self.directory.note_creator(group, network))
    }
}
