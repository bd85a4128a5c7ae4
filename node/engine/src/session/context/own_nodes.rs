//! The user's other computers in reach, and the groups that they are in (`docs/guide/computers.md`).

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName, Incarnation, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::endpoint::{Correspondent, Endpoint};
use decury::identity::UserKey;
use decury_model::Login;
use decury_model::payload::device::{Status, Yields, is_key_request};

use super::{Core, SessionConfig};

/// The other nodes of this user.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnNodes {
    pub(crate) nodes: BTreeMap<Incarnation, OwnNode>,
    /// The time of day at this node's start, as it has told them.
    pub(crate) started: u64,
    /// Whether the user has had another computer, in this run or before. She may have done anything there.
    pub(crate) has_had_any: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct OwnNode {
    pub(crate) node: Correspondent,
    pub(crate) status: Option<Status>,
    yields: Yields,
    pub(super) met_at: Instant,
}

/// What decides whether a computer has the user's place in a group.
#[derive(Clone, Copy, Debug)]
struct Candidate<'a> {
    /// `None` for this computer.
    own: Option<&'a OwnNode>,
    started: (u64, Incarnation),
    yields: Yields,
    /// The number of other users in its view.
    company: usize,
}

impl Candidate<'_> {
    fn is_full(&self) -> bool {
        self.company + 1 >= MEMBERS_MAX
    }
}

impl SessionConfig {
    pub(crate) fn yields(&self) -> Yields {
        if self.is_read_by_program { Yields::UnlessFirst } else { Yields::Always }
    }
}

impl OwnNode {
    pub(crate) fn new(node: Correspondent, now: Instant) -> OwnNode {
        OwnNode { node, status: None, yields: Yields::default(), met_at: now }
    }

    /// Returns the other users in its view of a group, if it is in that group.
    pub(crate) fn company(&self, id: GroupId) -> Option<&[UserKey]> {
        self.status.as_ref()?.groups.iter().find(|(its, _)| *its == id).map(|(_, users)| &users[..])
    }
}

impl OwnNodes {
    pub(crate) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Whether any has been in reach in this run.
    pub(crate) fn has_met_any(&self) -> bool {
        self.started > 0
    }

    pub(crate) fn contains(&self, node: Incarnation) -> bool {
        self.nodes.contains_key(&node)
    }

    pub(crate) fn note_yields(&mut self, node: Incarnation, yields: Yields) {
        self.nodes.entry(node).and_modify(|own| own.yields = yields);
    }

    /// Whether any of them is in this group.
    pub(crate) fn are_in(&self, id: GroupId) -> bool {
        self.nodes.values().any(|own| own.company(id).is_some())
    }
}

/// Whether a key has a node in reach, in a view, or in a view of another computer of the user.
pub(super) fn is_in_reach(endpoint: &Endpoint, own: &OwnNodes, key: UserKey) -> bool {
    let views = endpoint.groups().into_iter().filter_map(|group| endpoint.view(group));
    let mut elsewhere =
        own.nodes.values().flat_map(|node| &node.status).flat_map(|status| status.groups.iter());
    !endpoint.nodes_of(key).is_empty()
        || views.flat_map(|view| view.members).any(|member| member.key == Some(key))
        || elsewhere.any(|(_, users)| users.contains(&key))
}

impl Core {
    pub(crate) fn is_in_reach(&self, key: UserKey) -> bool {
        is_in_reach(&self.endpoint, &self.devices, key)
    }

    /// Gives each peer a handle that is no one else's.
    pub(crate) fn sight_peers(&mut self) {
        let mut peers = Vec::new();
        for its in Vec::from_iter(self.endpoint.certificates().copied()) {
            if !self.shares_a_group(its.user) {
                self.meet_absent(self.people.name_of(its.name, its.user));
            }
            // A guest has another key at each start, and its former node is no second person.
            let is_taken = self.people.key(its.name).is_some();
            if is_taken || (!is_key_request(its.name) && self.is_in_reach(its.user)) {
                peers.push((its.name.into(), its.user));
            }
        }
        self.update_people(|people| people.sight_all(&peers));
    }

    /// Whether a node syncs. One of the library has no card, and its program would get notes as messages.
    pub(crate) fn is_capable(&self, node: Incarnation) -> bool {
        self.config.syncs && self.endpoint.card(node).is_some() && !self.is_retired_node(node)
    }

    /// Whether a node is a messenger, and so reads notes. Its handshake says that before its card comes.
    pub(crate) fn is_messenger(&self, node: Incarnation) -> bool {
        self.endpoint.admits_namesakes(node) == Some(true)
    }

    /// Whether the handshake has shown that a node is a program of the library.
    pub(crate) fn is_library_program(&self, node: Incarnation) -> bool {
        self.endpoint.admits_namesakes(node) == Some(false)
    }

    /// Remembers which of the peers are such programs, for the time when they are away.
    pub(crate) fn note_programs(&mut self) {
        for key in Vec::from_iter(self.endpoint.certificates().map(|its| its.user)) {
            let nodes = self.endpoint.nodes_of(key);
            if nodes.iter().any(|node| self.is_messenger(node.incarnation)) {
                self.programs.remove(&key);
            } else if nodes.iter().any(|node| self.is_library_program(node.incarnation)) {
                self.programs.insert(key, ());
            }
        }
    }

    /// Whether a user was such a program when it was last in reach.
    pub(crate) fn is_known_program(&self, user: UserName) -> bool {
        self.people.key(user).is_some_and(|key| self.programs.contains(&key))
    }

    /// Whether nothing may be sent to a node, or taken from it.
    pub(crate) fn is_retired_node(&self, node: Incarnation) -> bool {
        !self.people.retired().is_empty()
            && self.endpoint.certificate(node).is_some_and(|its| self.people.is_retired(its.user))
    }

    /// Returns another user in reach who has chosen the name of this one, and about whom a script must be told.
    ///
    /// A person's messages wait for the known user.
    pub(crate) fn namesake_in_reach(&self, user: UserName) -> Option<UserName> {
        let mut present = self.users_in_reach().into_iter();
        present.find(|other| {
            *other != user
                && Login::from(user).is_of(*other)
                && self.people.is_unexplained(*other)
                && !self.is_attended
        })
    }

    /// Whether a program in reach may keep two users of one name apart. Without protection, all do.
    pub(crate) fn has_library_peer(&self) -> bool {
        let mut nodes =
            self.endpoint.certificates().flat_map(|its| self.endpoint.nodes_of(its.user)).peekable();
        nodes.peek().is_none() || nodes.any(|node| !self.is_messenger(node.incarnation))
    }

    /// Whether another user in reach has the name of this node's user.
    pub(crate) fn has_namesake_in_reach(&self) -> bool {
        let is_other = |key| key != self.me && !self.people.is_retired(key) && !self.people.is_successor(key);
        let mut namesakes =
            self.endpoint.certificates().filter(|its| its.name == self.config.name && is_other(its.user));
        namesakes.any(|its| !self.endpoint.nodes_of(its.user).is_empty())
    }

    /// Returns the users in reach, without the computers that only ask for a key.
    pub(crate) fn users_in_reach(&self) -> BTreeSet<UserName> {
        let mut users = self.endpoint.users_in_reach();
        users.retain(|user| !is_key_request(*user));
        users
    }

    /// Returns the nodes in reach that have this key and sync.
    pub(crate) fn capable_nodes(&self, key: UserKey) -> Vec<Correspondent> {
        let mut nodes = self.endpoint.nodes_of(key);
        nodes.retain(|node| self.is_capable(node.incarnation));
        nodes
    }

    /// Notes where another computer of the user is, and who has come and gone there.
    pub(crate) fn take_status(&mut self, node: Incarnation, status: Status) {
        let Some(own) = self.devices.nodes.get_mut(&node) else { return };
        let before = own.clone();
        own.status = Some(status.clone());
        for (id, users) in status.groups.iter() {
            let Some(group) = self.rosters.with_id(*id) else { continue };
            for &key in before.company(*id).unwrap_or_default().iter().chain(users.iter()) {
                self.set_staying(group, key, users.contains(&key));
            }
            if !users.is_empty() && !self.endpoint.has_company(group) {
                self.end_absence(group);
            }
        }
        for group in self.groups.joined() {
            self.approach_members(group);
        }
    }

    /// Returns the users who are in a group with another computer of this user, or between two of her computers.
    pub(crate) fn company_elsewhere(&self, group: GroupName) -> impl Iterator<Item = UserKey> {
        let id = self.rosters.id(group);
        let mut reported =
            self.devices.nodes.values().filter_map(move |own| own.company(id?)).flatten().peekable();
        let is_between = reported.peek().is_none()
            && self.turns.is_moving(group)
            && self.view(group).is_none_or(|view| view.members.len() == 1);
        let between = if is_between { self.turns.company(group) } else { &[] };
        reported.chain(between).copied()
    }

    pub(crate) fn names_elsewhere(&self, group: GroupName) -> BTreeSet<UserName> {
        let name = |key| Some(self.people.name_of(self.rosters.get(group, key)?.name, key));
        self.company_elsewhere(group).filter_map(name).collect()
    }

    /// Returns the user's computers in a group, this one included, in the order in which they have started.
    fn candidates(&self, group: GroupName) -> Vec<Candidate<'_>> {
        let mut candidates = vec![Candidate {
            own: None,
            started: (self.devices.started, self.endpoint.incarnation()),
            yields: self.config.yields(),
            company: self.view(group).map_or(0, |view| view.members.len() - 1),
        }];
        for own in self.devices.nodes.values() {
            if let Some(status) = &own.status
                && let Some(users) = self.rosters.id(group).and_then(|id| own.company(id))
            {
                let started = (status.started, own.node.incarnation);
                candidates.push(Candidate {
                    own: Some(own),
                    started,
                    yields: own.yields,
                    company: users.len(),
                });
            }
        }
        candidates.sort_by_key(|candidate| candidate.started);
        candidates
    }

    /// Returns the computer that has the user's place in a group, or is the one to take it, unless that is this one.
    ///
    /// It is the one that has other users in its view, and the time of starting breaks ties. A full view counts first, since a
    /// place in it would be lost. But the computer that has started first always leads if it would not yield.
    fn leading(&self, group: GroupName) -> Option<&OwnNode> {
        if self.devices.is_empty() {
            return None;
        }
        let candidates = self.candidates(group);
        if candidates[0].yields != Yields::Always {
            return candidates[0].own;
        }
        candidates.iter().min_by_key(|candidate| (!candidate.is_full(), candidate.company == 0))?.own
    }

    pub(crate) fn leader(&self, group: GroupName) -> Option<&Correspondent> {
        self.leading(group).map(|own| &own.node)
    }

    /// Returns the other computer that is in a view with other users. The leader counts first.
    pub(super) fn holder(&self, group: GroupName) -> Option<&OwnNode> {
        let id = self.rosters.id(group)?;
        let mut others = self.leading(group).into_iter().chain(self.devices.nodes.values());
        others.find(|own| own.company(id).is_some_and(|users| !users.is_empty()))
    }

    /// Whether a computer has the user's place in a group, and would give it to another one. `None` is this computer.
    ///
    /// In a full view, someone who waits could take the place in between.
    pub(super) fn would_yield(&self, group: GroupName, own: Option<&OwnNode>) -> bool {
        let node = own.map_or(self.endpoint.incarnation(), |own| own.node.incarnation);
        let candidates = self.candidates(group);
        let Some(rank) = candidates.iter().position(|candidate| candidate.started.1 == node) else {
            return false;
        };
        let is_willing = match candidates[rank].yields {
            Yields::Never => false,
            Yields::UnlessFirst => rank > 0,
            Yields::Always => true,
        };
        is_willing && candidates[rank].company > 0 && !candidates[rank].is_full()
    }
}
