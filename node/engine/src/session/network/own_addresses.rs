//! Announces this node's addresses, and every change of them.

use std::net::{IpAddr, SocketAddr};

use decury::base::address::Addresses;
use decury_model::{JournalRecord, Notice};

use crate::session::context::Core;

/// The part of this node's addresses that only others can tell.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnAddresses {
    /// The address at which the tracker sees this node.
    observed: Option<IpAddr>,
}

impl OwnAddresses {
    /// Handles a change of this machine's addresses: informs peers and the tracker.
    pub(crate) fn handle_change(&mut self, core: &mut Core, addresses: Addresses, lost: Option<SocketAddr>) {
        let former = core.config.addresses.first().copied();
        let first = addresses.first().copied();
        if let Some(port) = first.map(|address| address.port()).filter(|port| *port != core.config.port) {
            core.config.port = port;
            core.append(JournalRecord::Bound { port });
        }
        core.config.addresses = addresses;
        core.endpoint.set_addresses(core.config.addresses.clone());
        core.tracker.set_addresses(core.now, core.config.addresses.clone());
        if core.config.discover {
            core.endpoint.start_announcing(core.now);
        }
        if let Some(observed) = self.observed {
            self.observe(core, observed);
        }
        match (lost, first) {
            (Some(lost), address) => {
                let address = address.filter(|address| !address.ip().is_loopback());
                core.notice(None, Notice::AddressLost { lost, address });
            }
            (None, Some(address)) if former != first => {
                core.notice(None, Notice::AddressChanged { address });
            }
            _ => {}
        }
    }

    /// Handles the address at which the tracker sees this node. An unknown one reveals a NAT in between.
    pub(crate) fn observe(&mut self, core: &mut Core, observed: IpAddr) {
        self.observed = Some(observed);
        let Some(first) = core.config.addresses.first() else { return };
        let observed = SocketAddr::new(observed, first.port());
        let known = core.config.addresses.contains(&observed);
        if !known && !observed.ip().is_loopback() && core.config.addresses.try_push(observed).is_ok() {
            core.endpoint.set_addresses(core.config.addresses.clone());
        }
    }
}
