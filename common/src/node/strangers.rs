//! Finds the named peers that answer, but are in none of this node's groups.
//!
//! A mistyped key, name or order makes a group of its own, and no call fails. Such a peer is the only sign of that.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::id::{Incarnation, UserName};
use crate::base::member::NamedNode;
use crate::base::time::Instant;
use crate::endpoint::Endpoint;

/// How long a peer must share no group. Its program may open them a moment after its start.
const REPORTED_AFTER: Duration = Duration::from_secs(3);

/// A named peer that shares no group with this node. As text, it is a warning for a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Stranger {
    name: UserName,
    address: SocketAddr,
}

impl fmt::Display for Stranger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} answers at {}, but shares no group with this node; if it should, check that both use the same key \
             and order, and for an open group the same name",
            self.name, self.address
        )
    }
}

#[derive(Clone, Copy, Debug)]
enum Watch {
    /// The peer has shared no group since this time.
    Since(Instant),
    /// It has been reported, or has been a member. One that has left a group has not mistyped anything.
    Over,
}

/// The named peers that answer.
#[derive(Debug, Default)]
pub(super) struct Strangers(BTreeMap<Incarnation, Watch>);

impl Strangers {
    /// Looks at the nodes at these addresses, and returns each stranger once. Call this every few seconds.
    pub(super) fn check(
        &mut self,
        now: Instant,
        endpoint: &Endpoint,
        addresses: impl Iterator<Item = SocketAddr>,
    ) -> Vec<Stranger> {
        let mut former = std::mem::take(&mut self.0);
        let groups = endpoint.listings();
        let members =
            Vec::from_iter(groups.iter().flat_map(|group| &group.view).flat_map(|view| &view.members));
        let mut strangers = Vec::new();
        for address in addresses {
            let Some(NamedNode { incarnation: node, name }) = endpoint.node_at(address) else { continue };
            // A node may have several of the addresses.
            let watch = self.0.entry(node).or_insert(former.remove(&node).unwrap_or(Watch::Since(now)));
            let Watch::Since(since) = *watch else { continue };
            if members.iter().any(|member| member.id.incarnation == node) {
                *watch = Watch::Over;
            } else if groups.is_empty() || endpoint.may_share_group(node) {
                *watch = Watch::Since(now);
            } else if now.since(since) >= REPORTED_AFTER {
                *watch = Watch::Over;
                strangers.push(Stranger { name, address });
            }
        }
        strangers
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Sender, channel};

    use log::{LevelFilter, Log, Metadata, Record};

    use super::*;
    use crate::identity::GroupKey;
    use crate::node::{GroupOptions, Node};
    use crate::order::Order;

    struct Lines(Sender<String>);

    impl Log for Lines {
        fn enabled(&self, _: &Metadata<'_>) -> bool {
            true
        }

        fn log(&self, record: &Record<'_>) {
            _ = self.0.send(record.args().to_string());
        }

        fn flush(&self) {}
    }

    #[test]
    #[ignore = "slow: .ci/run"]
    fn only_the_node_with_a_mistyped_key_warns() {
        let (sender, lines) = channel();
        log::set_logger(Box::leak(Box::new(Lines(sender)))).unwrap();
        log::set_max_level(LevelFilter::Warn);
        let start = |name: &str, peer: Option<&Node>, key: u8| {
            let node = Node::builder(name).bind("127.0.0.1:0").start().unwrap();
            if let Some(peer) = peer {
                node.add_peer(&peer.address().to_string()).unwrap();
            }
            let options = GroupOptions::new(Order::Total).key(GroupKey::from_bytes([key; 32]));
            let group = node.open("lobby", options).unwrap();
            (node, group)
        };
        let ann = start("ann", None, 1);
        let bob = start("bob", Some(&ann.0), 1);
        let _cid = start("cid", Some(&bob.0), 2);

        // Bob has started first, so a warning of his about Ann would come first. Other tests may log too.
        let mut lines = std::iter::repeat_with(|| lines.recv_timeout(Duration::from_secs(60)).unwrap());
        let places = [&ann, &bob].map(|(node, _)| format!("{} answers at {},", node.name(), node.address()));
        let warning = lines.find(|line| places.iter().any(|place| line.starts_with(place))).unwrap();
        assert!(warning.starts_with(&places[1]) && warning.contains("the same key"), "{warning}");
    }
}
