//! Connects two computers of one user that cannot reach each other, such as a laptop in a hotel and a desktop at home.
//!
//! Only one of them is in a group, and the other gets all from that one. A member who reaches both tells each of the other, and
//! relays for them. It uses datagrams, since a node has only one conversation with each user.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::endpoint::ReceivedDatagram;
use decury::identity::UserKey;
use decury::machine::Wakeup;

use super::NODES_MAX;
use crate::session::context::{Core, Part};

/// The first byte of such a datagram.
pub(crate) const INTRODUCTION: u8 = 0xfd;
/// The first and the last pause between two introductions. They begin again when one of the computers comes or goes.
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(32);

/// The members who are in reach with several computers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Introductions(BTreeMap<UserKey, Computers>);

#[derive(Clone, Debug)]
struct Computers {
    nodes: BTreeSet<Incarnation>,
    pause: Duration,
    next_at: Option<Instant>,
}

fn computers(core: &Core, user: UserKey) -> Vec<NodeContact> {
    let nodes = core.endpoint.nodes_of(user).into_iter().filter(|node| core.is_messenger(node.incarnation));
    nodes
        .map(|node| NodeContact { incarnation: node.incarnation, addresses: node.addresses })
        .take(NODES_MAX + 1)
        .collect()
}

impl Introductions {
    /// Notes which computers have come or gone.
    pub(crate) fn look(&mut self, core: &mut Core) {
        let mut seen = BTreeSet::new();
        let repeated = core.endpoint.certificates().map(|its| its.user).filter(|user| !seen.insert(*user));
        let mut former = std::mem::take(&mut self.0);
        for user in BTreeSet::from_iter(repeated.filter(|user| core.shares_a_group(*user))) {
            let nodes = BTreeSet::from_iter(computers(core, user).iter().map(|node| node.incarnation));
            if nodes.len() > 1 {
                let known = former.remove(&user).filter(|known| known.nodes == nodes);
                self.0.insert(
                    user,
                    known.unwrap_or(Computers { nodes, pause: PAUSE_MIN, next_at: Some(core.now) }),
                );
            }
        }
        core.watch_relayed(self.0.keys().copied().collect());
    }

    /// Looks for another computer of the user by way of the member who has introduced it.
    pub(crate) fn handle_datagram(core: &mut Core, datagram: &ReceivedDatagram) {
        let is_listed =
            core.endpoint.certificate(datagram.from).is_some_and(|its| core.shares_a_group(its.user));
        // A member who has joined while this computer was off is in no roster, until the other computer says so.
        let is_member = is_listed || core.endpoint.may_take_part(datagram.from);
        let other = datagram.payload.get(1..).and_then(|bytes| postcard::from_bytes(bytes).ok());
        let other = other.map(|(incarnation, addresses)| NodeContact { incarnation, addresses });
        if let Some(other) = other.filter(|other| is_member && !core.devices.contains(other.incarnation)) {
            core.endpoint.look_behind(core.now, datagram.from, &other);
        }
    }
}

impl Part for Introductions {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let at = self.0.values().filter_map(|known| known.next_at).min()?;
        Some(Wakeup { at, reason: "session: introduce a member's computers" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        for (&user, known) in &mut self.0 {
            if known.next_at.take_if(|at| *at <= core.now).is_none() {
                continue;
            }
            known.next_at = (known.pause <= PAUSE_MAX).then(|| core.now + known.pause);
            known.pause *= 2;
            let nodes = computers(core, user);
            for (to, other) in nodes.iter().flat_map(|to| nodes.iter().map(move |other| (to, other))) {
                if to.incarnation != other.incarnation {
                    // Encoding into memory cannot fail.
                    let payload =
                        postcard::to_extend(&(other.incarnation, &other.addresses), vec![INTRODUCTION])
                            .unwrap_or_default();
                    core.send_datagram(to.incarnation, payload.into());
                }
            }
        }
    }
}
