//! Looks for peers at known addresses and in the local network, and reports whether they answer.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::time::Instant;
use decury::machine::Wakeup;

use crate::model::{ErrorCode, HostName, Notice};
use crate::session::context::{Core, Part};

/// Time after which the user learns that a named peer, or the local network, has not answered.
const SILENT_AFTER: Duration = Duration::from_secs(3);

/// The pending searches for peers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Peers {
    /// Addresses from which no peer has answered yet, each with the time of the notice about it, if that is still to
    /// come.
    tried: BTreeMap<SocketAddr, Option<Instant>>,
    /// When to report that no node in the local network has answered.
    called_until: Option<Instant>,
}

impl Peers {
    /// Starts to look for the configured peers whose addresses are known, and for peers in the local network.
    pub(crate) fn start(&mut self, core: &mut Core, now: Instant) {
        for host in core.config.peers.clone() {
            if let HostName::Address(address) = host {
                self.look_for(core, now, address);
            }
        }
        if core.config.discover {
            core.endpoint.start_announcing(now);
            // An empty list of who is nearby says the same.
            self.called_until = (!core.config.lists_nearby).then_some(now + SILENT_AFTER);
        }
    }

    /// Looks for a peer at a configured or resolved address.
    pub(crate) fn look_for(&mut self, core: &mut Core, now: Instant, address: SocketAddr) {
        if core.endpoint.add_peer(now, address) && !core.config.addresses.contains(&address) {
            self.tried.insert(address, Some(now + SILENT_AFTER));
        }
    }

    /// Looks for the node that wrote an invitation. The user gets notices about its first address only.
    pub(crate) fn look_for_inviter(&mut self, core: &mut Core, now: Instant, addresses: &[SocketAddr]) {
        let mut others = addresses.iter().copied();
        if let Some(first) = others.next() {
            self.look_for(core, now, first);
        }
        others.for_each(|address| _ = core.endpoint.add_peer(now, address));
    }

    /// Looks for a peer at an address that the user has typed.
    pub(crate) fn try_address(
        &mut self,
        core: &mut Core,
        now: Instant,
        re: Option<u64>,
        address: SocketAddr,
    ) {
        if core.config.addresses.contains(&address) {
            let text = format!("{address} is your own address; use the address of a peer");
            core.error(re, ErrorCode::BadCommand, text);
        } else if !core.endpoint.add_peer(now, address) {
            core.too_many_peers(re);
        } else if let Some(user) = core.endpoint.user_at(address) {
            core.notice(re, Notice::PeerMet { user, address });
        } else {
            self.tried.insert(address, Some(now + SILENT_AFTER));
            core.notice(re, Notice::PeerTried { host: HostName::Address(address) });
        }
    }

    /// Reports the peers that have answered.
    pub(crate) fn update(&mut self, core: &mut Core) {
        let met = self.tried.keys().filter_map(|&address| Some((address, core.endpoint.user_at(address)?)));
        for (address, user) in met.collect::<Vec<_>>() {
            self.tried.remove(&address);
            core.notice(None, Notice::PeerMet { user, address });
        }
    }
}

impl Part for Peers {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let silent = self.tried.values().flatten().map(|&at| (at, "session: a peer has not answered"));
        let called = self.called_until.map(|at| (at, "session: no answer in the local network"));
        let next = silent.chain(called).min()?;
        Some(Wakeup { at: next.0, reason: next.1 })
    }

    /// Reports the searches that have had no result in time. They continue.
    fn handle_timeout(&mut self, core: &mut Core, now: Instant) {
        for (address, at) in &mut self.tried {
            if at.take_if(|at| *at <= now).is_some() {
                let same_family = |own: &&SocketAddr| own.is_ipv4() == address.is_ipv4();
                let from = core.config.addresses.iter().find(same_family).copied();
                core.notice(None, Notice::PeerSilent { address: *address, from });
            }
        }
        if self.called_until.take_if(|at| *at <= now).is_some() && !core.endpoint.has_peers() {
            core.notice(None, Notice::NoLocalPeers { from: core.config.addresses.first().copied() });
        }
    }
}
