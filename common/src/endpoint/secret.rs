//! Secret groups, which peers do not mention.

use super::{Endpoint, JoinError, JoinGroup};
use crate::base::id::{GroupId, GroupName, MemberId};
use crate::base::limits::MEMBERS_MAX;
use crate::base::member::NodeContact;
use crate::base::time::Instant;
use crate::group::Group;
use crate::identity::GroupKey;

/// Number of peers to ask at first whether they are in a secret group.
const ASKED_MAX: usize = 2 * MEMBERS_MAX;

impl Endpoint {
    /// Joins a secret group, or creates it. Only nodes with its key can take part.
    ///
    /// No peer says that it is in the group. So this node asks its peers, which learn the group's number, but neither
    /// its name nor its key. The group's id is [`GroupKey::group`].
    pub fn join_secret(
        &mut self,
        now: Instant,
        join: JoinGroup,
        key: GroupKey,
    ) -> Result<MemberId, JoinError> {
        self.join_successor(now, join, key, Vec::new())
    }

    /// Joins a secret group that had these ids under earlier keys. Its history continues.
    #[doc(hidden)]
    pub fn join_successor(
        &mut self,
        now: Instant,
        mut join: JoinGroup,
        key: GroupKey,
        earlier: Vec<GroupId>,
    ) -> Result<MemberId, JoinError> {
        let mut peers = self.peers_to_ask();
        peers.retain(|peer| join.contacts.iter().all(|known| known.incarnation != peer.incarnation));
        join.contacts.extend(peers);
        self.start_secret(now, join, key, earlier)
    }

    /// Founds such a group at once, and only then asks the peers. Its view merges with theirs when it can.
    #[doc(hidden)]
    pub fn found_successor(
        &mut self,
        now: Instant,
        join: JoinGroup,
        key: GroupKey,
        earlier: Vec<GroupId>,
    ) -> Result<MemberId, JoinError> {
        let name = join.name;
        let member = self.start_secret(now, join, key, earlier)?;
        self.add_contacts(now, name, &self.peers_to_ask());
        Ok(member)
    }

    fn start_secret(
        &mut self,
        now: Instant,
        join: JoinGroup,
        key: GroupKey,
        earlier: Vec<GroupId>,
    ) -> Result<MemberId, JoinError> {
        self.former.succeed(join.name, &earlier, join.id);
        self.start_group(now, join, None, |group| {
            group.keep_secret(key);
            group.succeed(earlier);
        })
    }

    pub(super) fn peers_to_ask(&self) -> Vec<NodeContact> {
        let peers = self.gossip.peers().take(ASKED_MAX);
        peers.map(|(incarnation, peer)| NodeContact { incarnation, addresses: peer.addresses() }).collect()
    }

    /// Returns a group that is not secret. Peers can only mean such a group by a name.
    pub(super) fn open_group(&self, name: GroupName) -> Option<&Group> {
        self.groups.values().find(|group| !group.is_secret() && self.public_name(group.name()) == name)
    }
}
