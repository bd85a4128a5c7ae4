//! Resolves the host names of trackers and peers. If a name cannot be resolved, the user gets one notice.

use std::collections::BTreeSet;
use std::iter;
use std::net::SocketAddr;

use decury::base::time::Instant;
use decury::gossip::{HostLookups, LookupNews};
use decury::machine::Wakeup;
use decury_model::{HostName, Notice};

use crate::session::context::{Core, Part, SessionConfig};

/// All host names, and what they stand for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lookups {
    hosts: HostLookups,
    trackers: BTreeSet<String>,
    peers: BTreeSet<String>,
}

impl Lookups {
    /// Starts to resolve the host names of the configured trackers and peers.
    pub(crate) fn start(&mut self, config: &SessionConfig, now: Instant) {
        for host in &config.trackers {
            if let HostName::Name(name) = host
                && self.hosts.add(now, name)
            {
                self.trackers.insert(name.clone());
            }
        }
        for host in &config.peers {
            if let HostName::Name(name) = host {
                self.look_up_peer(now, name);
            }
        }
    }

    /// Starts to resolve the host name of a possible peer. Returns false if there are too many names.
    fn look_up_peer(&mut self, now: Instant, name: &str) -> bool {
        let has_room = self.hosts.add(now, name);
        if has_room {
            self.peers.insert(name.to_owned());
        }
        has_room
    }

    /// Starts to resolve the host name of a peer that the user has typed.
    pub(crate) fn try_name(&mut self, core: &mut Core, re: Option<u64>, name: String) {
        match self.look_up_peer(core.now, &name) {
            true => core.notice(re, Notice::PeerTried { host: HostName::Name(name) }),
            false => core.too_many_peers(re),
        }
    }

    /// Returns a name with a port for the driver to resolve.
    pub(crate) fn poll(&mut self) -> Option<String> {
        self.hosts.poll()
    }

    /// Handles the result of a lookup: addresses, or the reason for the failure.
    ///
    /// If the addresses are new, returns those of possible peers, and the trackers may have new ones as well.
    pub(crate) fn handle_result(
        &mut self,
        core: &mut Core,
        name: &str,
        found: Result<Vec<SocketAddr>, String>,
    ) -> Option<Vec<SocketAddr>> {
        match self.hosts.handle_result(core.now, name, found)? {
            LookupNews::NotFound(why) => {
                core.notice(None, Notice::NotFound { name: name.to_owned(), why });
                None
            }
            LookupNews::Moved { .. } if !self.peers.contains(name) => Some(Vec::new()),
            LookupNews::Moved { gone } => {
                for address in gone.into_iter().filter(|&gone| !core.config.peers.contains(&gone.into())) {
                    core.endpoint.release_peer(core.now, address);
                }
                Some(self.hosts.addresses(name).to_vec())
            }
        }
    }

    /// Returns the known addresses of the trackers with their hosts, in the order of the configuration.
    pub(crate) fn trackers(&self, config: &SessionConfig) -> Vec<(SocketAddr, HostName)> {
        let found = |host: &HostName| match host {
            HostName::Address(address) => vec![*address],
            HostName::Name(name) => self.hosts.addresses(name).to_vec(),
        };
        config
            .trackers
            .iter()
            .flat_map(|host| found(host).into_iter().zip(iter::repeat(host.clone())))
            .collect()
    }
}

impl Part for Lookups {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.hosts.poll_timeout()
    }

    /// Requests the lookups that are due, except for names where a tracker or a peer answers.
    fn handle_timeout(&mut self, core: &mut Core) {
        let has_answer = |address: &SocketAddr| core.endpoint.user_at(*address).is_some();
        self.hosts.handle_timeout(core.now, |name, found| {
            (self.trackers.contains(name) && !core.is_signed_in())
                || (self.peers.contains(name) && !found.iter().any(has_answer))
        });
    }
}
