//! Keeps the people at an invitation's tracker away from the user's other groups.
//!
//! Ann has an open group at home, and takes a colleague's tracker for his group alone (`listing`). Its users become her peers, and
//! peers tell each other their open groups and introduce their other peers. So a peer outside her network hears only of the groups
//! that the tracker lists or that he is in, and meets none of her neighbours unless they share one.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use decury::base::id::{GroupName, Incarnation};
use decury::gossip::Sight;

use super::{Core, Listing};

/// The addresses outside this network to which the user has turned herself.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fence {
    /// Those of `--peer` and `!peer`.
    pub(crate) named: BTreeSet<SocketAddr>,
    /// Those in the last invitation to each group.
    pub(crate) inviters: BTreeMap<GroupName, Vec<SocketAddr>>,
}

impl Core {
    /// Tells the endpoint what each peer may see now.
    pub(crate) fn update_fence(&mut self) {
        let Listing::Only(listed) = &self.listing else {
            return self.endpoint.set_sights(self.now, None);
        };
        let mut sights = BTreeMap::new();
        for (node, is_announced) in self.endpoint.announced_peers() {
            sights.insert(node, if is_announced { Sight::All } else { self.sight_of(node, listed) });
        }
        self.endpoint.set_sights(self.now, Some(sights));
    }

    fn sight_of(&self, node: Incarnation, listed: &BTreeSet<GroupName>) -> Sight {
        let address = self.endpoint.direct_address(node);
        let key = self.endpoint.certificate(node).map(|its| its.user);
        let is_inside = |at: SocketAddr| {
            self.is_own_address(at.ip()) || self.is_neighbour(at.ip()) || self.fence.named.contains(&at)
        };
        if key == Some(self.me) || address.is_some_and(is_inside) {
            return Sight::All;
        }
        let mut groups = listed.clone();
        groups.extend(key.into_iter().flat_map(|key| self.groups_of(key)));
        let invited =
            self.fence.inviters.iter().filter(|(_, all)| address.is_some_and(|at| all.contains(&at)));
        groups.extend(invited.map(|(&group, _)| group));
        // An open group may have the name of a secret one.
        groups.retain(|&group| !self.secrets.contains(group));
        Sight::Only(groups.into_iter().map(|group| self.public_name(group)).collect())
    }
}
