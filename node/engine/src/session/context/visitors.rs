//! Tells peers that this node is a visitor's, and recognises the nodes of other visitors.

use bytes::Bytes;
use decury::base::id::{Incarnation, UserName};
use decury_model::payload::stamp::Stamp;
use decury_model::visit::HostTag;

use super::Core;

impl Core {
    /// Encodes this node's card. A visitor's names the host.
    pub(super) fn own_card(&self, stamp: &Stamp) -> Bytes {
        match self.config.host {
            Some(host) => HostTag::of(host).add_to_card(&stamp.encode()),
            None => stamp.encode(),
        }
    }

    /// Returns the host that a node's card names.
    pub(crate) fn host_tag(&self, node: Incarnation) -> Option<HostTag> {
        HostTag::from_card(self.endpoint.card(node)?)
    }

    /// Returns the name of that host, if it is a known user or a peer.
    pub(crate) fn host_name(&self, node: Incarnation) -> Option<UserName> {
        let tag = self.host_tag(node)?;
        let peers = self.endpoint.certificates().map(|its| (its.name, its.user));
        let known = self.known_users.iter().map(|known| (known.user, known.key));
        let mut users = [(self.config.name, self.me)].into_iter().chain(peers).chain(known);
        let (name, key) = users.find(|(_, key)| HostTag::of(*key) == tag)?;
        Some(self.name_of(name, key))
    }
}
