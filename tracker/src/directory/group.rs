//! A group, as its nodes report it.

use std::collections::BTreeMap;

use decury::base::address::IpNetwork;
use decury::base::id::{GroupId, UserName};
use decury::base::limits::{CONTACTS_MAX, MEMBERS_MAX};
use decury::base::list::List;
use decury::base::member::NamedNode;
use decury::order::Order;

/// The members of a node's view, by its last report. Empty while the node is joining.
type ReportedView = List<NamedNode, MEMBERS_MAX>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TrackedGroup {
    pub(super) id: GroupId,
    pub(super) order: Order,
    /// The network of the first client here that had a place in the group.
    pub(super) creator: Option<IpNetwork>,
    /// The signed-in nodes that are in the group or joining it.
    places: BTreeMap<UserName, ReportedView>,
}

impl TrackedGroup {
    /// Creates a group without nodes.
    pub(super) fn new(id: GroupId, order: Order) -> TrackedGroup {
        TrackedGroup { id, order, creator: None, places: BTreeMap::new() }
    }

    /// Adds a node that is joining. Returns false if it was known already.
    pub(super) fn add(&mut self, name: UserName) -> bool {
        let newcomer = !self.has(name);
        self.places.entry(name).or_default();
        newcomer
    }

    /// Stores the view that a node has reported.
    pub(super) fn set_view(&mut self, name: UserName, view: ReportedView) {
        if let Some(place) = self.places.get_mut(&name) {
            *place = view;
        }
    }

    pub(super) fn remove(&mut self, name: UserName) {
        self.places.remove(&name);
    }

    pub(super) fn has(&self, name: UserName) -> bool {
        self.places.contains_key(&name)
    }

    pub(super) fn is_joining(&self, name: UserName) -> bool {
        self.places.get(&name).is_some_and(|view| view.is_empty())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Whether there is no room for another node.
    pub(super) fn is_full(&self) -> bool {
        self.places.len() >= CONTACTS_MAX
    }

    /// Returns the names of all nodes.
    pub(super) fn names(&self) -> impl Iterator<Item = UserName> {
        self.places.keys().copied()
    }

    /// Returns the members of the view that a node has reported. There are none while it is joining.
    pub(super) fn view(&self, name: UserName) -> Option<&[NamedNode]> {
        self.places.get(&name).map(|view| &view[..])
    }

    /// Returns all nodes, each with the members of its reported view.
    pub(super) fn views(&self) -> impl Iterator<Item = (UserName, &[NamedNode])> {
        self.places.iter().map(|(&name, view)| (name, &view[..]))
    }
}
