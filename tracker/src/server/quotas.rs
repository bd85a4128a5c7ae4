//! Limits the names, groups, accounts and letters that one network or one key adds.
//!
//! Keys cost nothing, so only the limits for networks stop an attacker. Those for keys protect the users of a network from
//! each other.
//!
//! Names and groups count while they exist. Accounts and letters are stored without an address, so they count for a day.
//! Clients on the tracker's own machine have no quotas.

use std::collections::BTreeMap;

use decury::base::address::IpNetwork;
use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury::identity::{Certificate, UserKey};

use super::Server;
use crate::directory::DirectoryChange;
use crate::limits::{MAIL_ITEM_COST, QUOTA_HOLDERS_MAX, QUOTA_PERIOD, TrackerLimits};
use crate::protocol::messages::{TrackerAnswer, TrackerRefusal, TrackerRequest};
use crate::store::DirectoryStore;
use crate::stream_machine::StreamId;

/// The quotas that are counted for a day.
#[derive(Clone, Debug)]
pub(super) struct DailyQuotas {
    accounts: DailyQuota,
    mail_bytes: DailyQuota,
}

/// The quota of one thing, for networks and for keys.
#[derive(Clone, Debug)]
struct DailyQuota {
    networks: DailyUsage<IpNetwork>,
    keys: DailyUsage<UserKey>,
}

/// The amount that each holder, a network or a key, has requested in the current period.
#[derive(Clone, Debug)]
struct DailyUsage<H> {
    limit: usize,
    /// The option that sets the limit, for the log.
    option: &'static str,
    since: Instant,
    requested: BTreeMap<H, usize>,
}

impl DailyQuotas {
    pub(super) fn new(limits: &TrackerLimits) -> DailyQuotas {
        DailyQuotas {
            accounts: DailyQuota {
                networks: DailyUsage::new(limits.network_accounts, "--network-accounts"),
                keys: DailyUsage::new(limits.user_accounts, "--user-accounts"),
            },
            mail_bytes: DailyQuota {
                networks: DailyUsage::new(limits.network_mail_bytes, "--network-mail"),
                keys: DailyUsage::new(limits.user_mail_bytes, "--user-mail"),
            },
        }
    }
}

impl DailyQuota {
    /// Counts an amount. Returns whether both limits allow it.
    ///
    /// If the key or the network is beyond its limit, the amount does not count for the other one.
    fn take(&mut self, now: Instant, network: IpNetwork, key: UserKey, amount: usize) -> bool {
        let is_network_within = self.networks.take(now, network, 0);
        is_network_within && self.keys.take(now, key, amount) && self.networks.take(now, network, amount)
    }
}

impl<H: Ord> DailyUsage<H> {
    fn new(limit: usize, option: &'static str) -> DailyUsage<H> {
        DailyUsage { limit, option, since: Instant::ZERO, requested: BTreeMap::new() }
    }

    /// Counts an amount. Returns whether the holder is still within the limit.
    fn take(&mut self, now: Instant, holder: H, amount: usize) -> bool {
        if now.since(self.since) >= QUOTA_PERIOD || self.requested.len() > QUOTA_HOLDERS_MAX {
            (self.since, self.requested) = (now, BTreeMap::new());
        }
        let requested = self.requested.entry(holder).or_default();
        let was_within = *requested <= self.limit;
        *requested = requested.saturating_add(amount);
        if was_within && *requested > self.limit {
            log::warn!("a client has reached a quota for today; to allow more, raise {}", self.option);
        }
        *requested <= self.limit
    }
}

impl<S: DirectoryStore> Server<S> {
    /// Returns the network of a client, unless it is on this machine.
    fn remote_network(&self, stream: StreamId) -> Option<IpNetwork> {
        let ip = self.connections.get(&stream)?.peer.ip().to_canonical();
        (!ip.is_loopback()).then(|| IpNetwork::of(ip))
    }

    /// Whether the limit of names for one key allows a sign-in.
    pub(super) fn has_room_for_name(&self, stream: StreamId, certificate: &Certificate) -> bool {
        let names = self.directory.names_of(certificate.user);
        self.remote_network(stream).is_none()
            || names.contains(&certificate.name)
            || names.len() < self.config.limits.user_names
    }

    /// Counts a request that changes the store. Returns whether the quotas of its key and its network allow it.
    pub(super) fn take_quota(&mut self, now: Instant, stream: StreamId, request: &TrackerRequest) -> bool {
        self.remote_network(stream).is_none_or(|network| match request {
            TrackerRequest::SignIn(sign_in) => {
                self.has_room_for_name(stream, &sign_in.certificate)
                    && self.quotas.accounts.take(now, network, sign_in.certificate.user, 1)
            }
            TrackerRequest::Post { part, .. } => {
                self.directory.key_of(self.user_session(stream)).is_some_and(|key| {
                    self.quotas.mail_bytes.take(now, network, key, part.sealed.len() + MAIL_ITEM_COST)
                })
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
