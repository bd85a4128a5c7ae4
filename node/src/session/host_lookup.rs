//! Resolves the host names of trackers and peers. A name is resolved again while no node answers there.
//!
//! The driver asks the system, since that may block: it takes names from [`Lookups::poll`] and returns the addresses.
//! If a name cannot be resolved, the user gets one notice and the attempts continue, because the network may be down at
//! the start. Known addresses stay in use while the system finds no new ones.

use std::collections::{BTreeMap, VecDeque};
use std::iter;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::address::canonical;
use decury::base::time::Instant;
use decury::machine::Wakeup;

use super::core::Core;
use super::{HostName, Notice, SessionConfig};

/// The number of names that can be resolved.
const NAMES_MAX: usize = 64;
/// The pause between two lookups of a name.
const LOOK_UP_EVERY: Duration = Duration::from_secs(5);

/// All host names and the results of their lookups.
#[derive(Clone, Debug, Default)]
pub(super) struct Lookups {
    names: BTreeMap<String, Lookup>,
    /// Names for the driver to resolve.
    wanted: VecDeque<String>,
}

#[derive(Clone, Debug, Default)]
struct Lookup {
    /// The system's last answer.
    found: Vec<SocketAddr>,
    is_tracker: bool,
    is_peer: bool,
    /// The time of the next lookup, or `None` while one is under way.
    due: Option<Instant>,
    /// Whether the user knows that the name cannot be resolved.
    is_reported: bool,
}

impl Lookups {
    /// Starts to resolve the host names of the configured trackers and peers.
    pub(super) fn start(&mut self, config: &SessionConfig, now: Instant) {
        for host in &config.trackers {
            if let HostName::Name(name) = host {
                self.look_up(now, name).is_tracker = true;
            }
        }
        for host in &config.peers {
            if let HostName::Name(name) = host {
                self.look_up_peer(now, name);
            }
        }
    }

    fn look_up(&mut self, now: Instant, name: &str) -> &mut Lookup {
        let lookup = self.names.entry(name.to_owned()).or_default();
        lookup.due = Some(now);
        lookup
    }

    /// Starts to resolve the host name of a possible peer. Returns false if there are too many names.
    fn look_up_peer(&mut self, now: Instant, name: &str) -> bool {
        let has_room = self.names.len() < NAMES_MAX || self.names.contains_key(name);
        if has_room {
            self.look_up(now, name).is_peer = true;
        }
        has_room
    }

    /// Starts to resolve the host name of a peer that the user has typed.
    pub(super) fn try_name(&mut self, core: &mut Core, now: Instant, re: Option<u64>, name: String) {
        match self.look_up_peer(now, &name) {
            true => core.notice(re, Notice::PeerTried { host: HostName::Name(name) }),
            false => core.too_many_peers(re),
        }
    }

    /// Returns a name with a port for the driver to resolve.
    pub(super) fn poll(&mut self) -> Option<String> {
        self.wanted.pop_front()
    }

    /// Handles the result of a lookup: addresses, or the reason for the failure.
    ///
    /// If the addresses are new, returns those of possible peers, and the trackers may have new ones as well.
    pub(super) fn handle_result(
        &mut self,
        core: &mut Core,
        now: Instant,
        name: &str,
        found: Result<Vec<SocketAddr>, String>,
    ) -> Option<Vec<SocketAddr>> {
        let lookup = self.names.get_mut(name)?;
        lookup.due = Some(now + LOOK_UP_EVERY);
        let found = match found {
            Ok(found) => found.into_iter().map(canonical).collect::<Vec<_>>(),
            Err(why) => {
                log::info!("cannot find {name}: {why}");
                if !std::mem::replace(&mut lookup.is_reported, true) {
                    core.notice(None, Notice::NotFound { name: name.to_owned(), why });
                }
                return None;
            }
        };
        lookup.is_reported = false;
        if lookup.found == found {
            return None;
        }
        lookup.found.clone_from(&found);
        Some(if lookup.is_peer { found } else { Vec::new() })
    }

    /// Returns the known addresses of the trackers with their hosts, in the order of the configuration.
    pub(super) fn trackers(&self, config: &SessionConfig) -> Vec<(SocketAddr, HostName)> {
        let found = |host: &HostName| match host {
            HostName::Address(address) => vec![*address],
            HostName::Name(name) => {
                self.names.get(name).map(|lookup| lookup.found.clone()).unwrap_or_default()
            }
        };
        config
            .trackers
            .iter()
            .flat_map(|host| found(host).into_iter().zip(iter::repeat(host.clone())))
            .collect()
    }

    pub(super) fn timeout(&self) -> Option<Wakeup> {
        let at = self.names.values().filter_map(|lookup| lookup.due).min()?;
        Some(Wakeup { at, reason: "session: look up a host name" })
    }

    /// Requests the lookups that are due, except for names where a tracker or a peer answers.
    pub(super) fn handle_timeout(&mut self, core: &Core, now: Instant) {
        for (name, lookup) in &mut self.names {
            if lookup.due.is_none_or(|due| due > now) {
                continue;
            }
            let has_answer = |address: &SocketAddr| core.endpoint.user_at(*address).is_some();
            let lacks_peer = lookup.is_peer && !lookup.found.iter().any(has_answer);
            if (lookup.is_tracker && !core.is_signed_in()) || lacks_peer {
                lookup.due = None;
                self.wanted.push_back(name.clone());
            } else {
                lookup.due = Some(now + LOOK_UP_EVERY);
            }
        }
    }
}
