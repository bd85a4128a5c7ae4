//! The tracker's knowledge as a deterministic state machine, without clock, I/O or randomness.
//!
//! Users are known by name, each with the one running node that is signed in. A group is known by the reports of the
//! nodes in it. Each of these has a **place** in the group, with its view once it has one; a place without a view is
//! a join in progress. The group's members are the union of all reports: a node's own report counts for itself, and
//! the views count for nodes that are not signed in here, after a restart or while they cannot reach the tracker. A
//! group ends with its last place.
//!
//! A user who loses the connection keeps the name and the places until the lease runs out or another node takes the
//! name. Users have accounts and mailboxes, which the store keeps. Guests have none, and are remembered while the
//! tracker runs.

mod accounts;
mod bans;
mod command;
mod creators;
#[cfg(test)]
mod fixed_tests;
mod group;
mod guests;
mod key_names;
mod mailbox;
mod mailboxes;
mod roster;
mod runs;
mod seats;
mod shared_users;

pub use command::{DirectoryChange, DirectoryCommand, DirectoryOutcome, SessionId};

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use crate::limits::LISTING_MAX;
use crate::protocol::figures::Figures;
use crate::protocol::messages::{
    GroupEntry, GroupReport, Joined, OpenGroup, SignIn, TrackerAnswer, TrackerContact, TrackerNotice,
    TrackerRefusal, UserEntry,
};
use crate::protocol::status::TrackerStatus;
use decury::base::address::Addresses;
use decury::base::address::IpNetwork;
use decury::base::id::{GroupId, GroupName, Incarnation, UserName};
use decury::base::limits::{GROUPS_MAX, MEMBERS_MAX};
use decury::base::member::NamedNode;
use decury::identity::{Certificate, UserKey};
use decury::order::Order;

use crate::limits::{ALL_GROUPS_MAX, NAMES_IN_PAGE, USERS_MAX};
use accounts::Accounts;
use bans::Bans;
use group::TrackedGroup;
use guests::RecentGuests;
use mailbox::MailSize;
use mailboxes::Mailboxes;
use runs::ReportedRuns;
use seats::Seats;
use shared_users::SharedUsers;

/// A user and the running node behind the name.
#[derive(Clone, Debug, PartialEq, Eq)]
struct SignedInUser {
    session: SessionId,
    /// When the user signed in, in microseconds since 1970.
    since_us: u64,
    /// When the node last answered a search from another tracker.
    heard_us: u64,
    connected: bool,
    incarnation: Incarnation,
    key: UserKey,
    /// The former node of the same user, from which this one has taken the name.
    superseded: Option<Incarnation>,
    addresses: Addresses,
    /// The groups in which the user has a place.
    groups: BTreeSet<GroupName>,
}

/// A node that signs in.
#[derive(Clone, Debug)]
struct NodeOfUser {
    name: UserName,
    key: UserKey,
    incarnation: Incarnation,
    addresses: Addresses,
}

/// All users and groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Directory {
    users: BTreeMap<UserName, SignedInUser>,
    /// The names of these users, by key.
    key_names: BTreeMap<UserKey, Vec<UserName>>,
    /// The newest connection of each user.
    sessions: BTreeMap<SessionId, UserName>,
    groups: BTreeMap<GroupName, TrackedGroup>,
    /// The number of these groups that each network has created.
    created: BTreeMap<IpNetwork, usize>,
    accounts: Accounts,
    bans: Bans,
    mailboxes: Mailboxes,
    guests: RecentGuests,
    runs: ReportedRuns,
    shared: SharedUsers,
    seats: Seats,
}

impl Directory {
    pub fn new() -> Directory {
        Directory::default()
    }

    pub fn apply(&mut self, command: DirectoryCommand) -> DirectoryOutcome {
        let DirectoryCommand { session, at_us, action } = command;
        let known = self.sessions.get(&session).copied();
        let (action, name) = match (action, known) {
            (DirectoryChange::SignIn(sign_in), None) => return self.sign_in(session, at_us, *sign_in),
            (_, None) => return DirectoryOutcome::of(Err(TrackerRefusal::NotSignedIn)),
            (action, Some(name)) => (action, name),
        };
        self.shared.note_change(name);
        match action {
            DirectoryChange::SignIn(sign_in) => self.move_node(name, *sign_in),
            DirectoryChange::Report(report) => self.report(name, report),
            DirectoryChange::Join { group, order } => self.join(name, group, order),
            DirectoryChange::Leave { group } => self.leave(name, group),
            DirectoryChange::Run(figures) => self.run(name, figures, at_us),
            DirectoryChange::Disconnect => self.disconnect(name),
            DirectoryChange::Expire => self.expire(name),
            DirectoryChange::SignOut => self.sign_out(name),
            DirectoryChange::Delete => {
                self.runs.forget(name);
                self.sign_out(name)
            }
        }
    }

    /// Returns the groups after `after`, sorted by name, without the secret ones.
    fn listed(&self, after: Option<GroupName>) -> impl Iterator<Item = (&GroupName, &TrackedGroup)> {
        let behind = self.groups.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        behind.filter(|(name, _)| !name.is_alias())
    }

    /// Returns the first of them with the names of their members.
    pub fn open_groups(&self, after: Option<GroupName>) -> TrackerAnswer {
        let mut behind = self.listed(after);
        let mut groups = Vec::new();
        let mut names = 0;
        while names < NAMES_IN_PAGE
            && let Some((&name, group)) = behind.next()
        {
            let group =
                OpenGroup { name, order: group.order, members: self.members(group).into_iter().collect() };
            names += 1 + group.members.len();
            groups.push(group);
        }
        let groups = groups.into_iter().collect();
        TrackerAnswer::OpenGroups { groups, more: behind.next().is_some() }
    }

    /// Returns the first of them with the numbers of their members.
    pub fn groups(&self, after: Option<GroupName>) -> TrackerAnswer {
        let mut behind = self.listed(after);
        let entry = |(name, group): (&GroupName, &TrackedGroup)| {
            let members = u8::try_from(self.members(group).len()).unwrap_or(u8::MAX);
            GroupEntry { name: *name, id: group.id, order: group.order, members }
        };
        let groups = behind.by_ref().take(LISTING_MAX).map(entry).collect();
        TrackerAnswer::Groups { groups, more: behind.next().is_some() }
    }

    /// Returns what the directory contributes to the tracker's status.
    pub fn status(&self) -> TrackerStatus {
        let (MailSize { messages, bytes, .. }, accounts) =
            (self.mailboxes.size(), self.accounts.after(None).count());
        TrackerStatus {
            users: self.users.len() as u64,
            accounts: accounts as u64,
            groups: self.groups.len() as u64,
            waiting_messages: messages as u64,
            waiting_bytes: bytes as u64,
            ..TrackerStatus::default()
        }
    }

    /// Returns a group's members, sorted by name.
    pub fn members_of(&self, name: GroupName) -> Result<TrackerAnswer, TrackerRefusal> {
        let group = self.groups.get(&name).ok_or(TrackerRefusal::NoSuchGroup)?;
        Ok(TrackerAnswer::Members { group: name, members: self.members(group).into_iter().collect() })
    }

    /// Returns the users after `after`, sorted by name: those who are signed in, and those with accounts.
    pub fn users(&self, after: Option<UserName>) -> TrackerAnswer {
        let present = self.users.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        let present = present.map(|(name, _)| (*name, None)).take(LISTING_MAX + 1);
        let away = self.accounts.after(after).filter(|(name, _)| !self.users.contains_key(name));
        let away = away.map(|(name, account)| (name, Some(account.seen_us))).take(LISTING_MAX + 1);
        let behind: BTreeMap<UserName, Option<u64>> = present.chain(away).collect();
        let more = behind.len() > LISTING_MAX;
        let entry = |(name, seen_us)| UserEntry { name, seen_us };
        TrackerAnswer::Users { users: behind.into_iter().take(LISTING_MAX).map(entry).collect(), more }
    }

    /// Returns a user's node and its connection.
    pub fn find(&self, name: UserName) -> Result<(SessionId, TrackerContact), TrackerRefusal> {
        match self.users.get(&name) {
            Some(user) if user.connected => Ok((user.session, contact(name, user))),
            Some(_) => Err(TrackerRefusal::Away),
            None if self.has_account(name) || self.guests.contains(&name) => Err(TrackerRefusal::Away),
            None => Err(TrackerRefusal::NoSuchUser),
        }
    }

    /// Returns the user behind a connection, if that user has a place in the group.
    pub(crate) fn user_in(&self, group: GroupName, session: SessionId) -> Option<UserName> {
        let name = *self.sessions.get(&session)?;
        self.groups.get(&group)?.has(name).then_some(name)
    }

    /// Returns the node behind a connection.
    pub fn contact(&self, session: SessionId) -> Option<TrackerContact> {
        let name = *self.sessions.get(&session)?;
        Some(contact(name, self.users.get(&name)?))
    }

    /// Returns the connection of a user who is connected with this key.
    pub(crate) fn session_of(&self, name: UserName, key: UserKey) -> Option<SessionId> {
        self.users.get(&name).filter(|user| user.connected && user.key == key).map(|user| user.session)
    }

    /// Returns the user behind a connection and the connected members of that user's groups, with their nodes and connections.
    pub(crate) fn companions(
        &self,
        session: SessionId,
    ) -> impl Iterator<Item = (UserName, Incarnation, SessionId)> {
        let name = self.sessions.get(&session).copied();
        let groups = name.and_then(|name| self.users.get(&name)).into_iter().flat_map(|user| &user.groups);
        let members = groups.filter_map(|group| self.groups.get(group)).flat_map(TrackedGroup::names);
        members.chain(name).filter_map(|name| {
            let user = self.users.get(&name).filter(|user| user.connected)?;
            Some((name, user.incarnation, user.session))
        })
    }

    /// Returns the runs after this number, as many as fit one frame.
    pub fn runs(&self, after: Option<u64>) -> TrackerAnswer {
        self.runs.page(after)
    }

    fn run(&mut self, name: UserName, figures: Figures, at_us: u64) -> DirectoryOutcome {
        let incarnation = self.users.get(&name).map(|user| user.incarnation);
        match incarnation {
            Some(incarnation) => self.runs.add(at_us, name, incarnation, figures),
            None => return DirectoryOutcome::of(Err(TrackerRefusal::NotSignedIn)),
        }
        DirectoryOutcome::default()
    }

    /// Whether a node may sign in on a new connection.
    ///
    /// A restarted node of the same user is admitted although its former connection may look open. If both nodes run,
    /// the former one is not admitted again.
    fn admits(&self, at_us: u64, sign_in: &SignIn) -> Result<(), TrackerRefusal> {
        let Certificate { name, user: key, .. } = sign_in.certificate;
        if self.bans.has(key) {
            return Err(TrackerRefusal::Banned);
        }
        let owner = self.accounts.owner(name, at_us);
        if owner.is_some_and(|owner| owner != key) {
            return Err(TrackerRefusal::NameTaken);
        }
        match self.users.get(&name) {
            Some(user) if user.incarnation == sign_in.incarnation => Ok(()),
            Some(user) if user.connected && user.key != key && owner.is_none() => {
                Err(TrackerRefusal::NameTaken)
            }
            Some(user) if user.connected && user.superseded == Some(sign_in.incarnation) => {
                Err(TrackerRefusal::SignedInElsewhere)
            }
            None if self.users.len() >= USERS_MAX => Err(TrackerRefusal::TrackerFull),
            _ => Ok(()),
        }
    }

    fn sign_in(&mut self, session: SessionId, at_us: u64, sign_in: SignIn) -> DirectoryOutcome {
        if let Err(refusal) = self.admits(at_us, &sign_in) {
            return DirectoryOutcome::of(Err(refusal));
        }
        let SignIn {
            certificate: Certificate { name, user: key, .. }, incarnation, addresses, groups, ..
        } = sign_in;
        let since_us = self.shared.sign_in_time(name, at_us);
        self.shared.note_change(name);
        let node = NodeOfUser { name, key, incarnation, addresses };
        self.enter(session, since_us, node, &groups.into_iter().collect())
    }

    /// Gives a user's name to a node. It keeps its places in these groups, if it had them before.
    fn enter(
        &mut self,
        session: SessionId,
        since_us: u64,
        node: NodeOfUser,
        groups: &BTreeSet<GroupName>,
    ) -> DirectoryOutcome {
        let NodeOfUser { name, key, incarnation, addresses } = node;
        let mut superseded = None;
        let mut outcome = DirectoryOutcome::default();
        if let Some(user) = self.users.get_mut(&name) {
            outcome.replaced = Some(user.session);
            if user.incarnation == incarnation {
                self.sessions.remove(&user.session);
                self.sessions.insert(session, name);
                (user.session, user.since_us) = (session, since_us);
                let has_moved = user.addresses != addresses;
                (user.connected, user.addresses) = (true, addresses);
                let (kept, void): (Vec<GroupName>, _) =
                    user.groups.iter().partition(|group| groups.contains(group));
                void.into_iter().for_each(|group| self.remove_place(name, group));
                if has_moved {
                    outcome.notices =
                        kept.into_iter().flat_map(|group| self.introduce(name, group)).collect();
                }
                return outcome;
            }
            if user.connected {
                superseded = Some(user.incarnation);
                outcome.notices = self.gone(name);
            }
            self.remove_user(name);
        }
        if !self.has_account(name) {
            self.guests.insert(name);
        }
        let groups = BTreeSet::new();
        let connected = true;
        let user = SignedInUser {
            session,
            since_us,
            heard_us: since_us,
            connected,
            incarnation,
            key,
            superseded,
            addresses,
            groups,
        };
        self.users.insert(name, user);
        self.key_names.entry(key).or_default().push(name);
        self.sessions.insert(session, name);
        outcome
    }

    /// Updates the addresses of a signed-in node and informs the others in its groups.
    fn move_node(&mut self, name: UserName, sign_in: SignIn) -> DirectoryOutcome {
        let is_same = |user: &&mut SignedInUser| {
            (name, user.incarnation) == (sign_in.certificate.name, sign_in.incarnation)
        };
        let Some(user) = self.users.get_mut(&name).filter(is_same) else {
            return DirectoryOutcome::of(Err(TrackerRefusal::AlreadySignedIn));
        };
        user.addresses = sign_in.addresses;
        let groups = user.groups.clone();
        let notices = groups.into_iter().flat_map(|group| self.introduce(name, group)).collect();
        DirectoryOutcome { notices, ..DirectoryOutcome::default() }
    }

    fn join(&mut self, name: UserName, group: GroupName, order: Option<Order>) -> DirectoryOutcome {
        let created = !self.groups.contains_key(&group);
        if let Err(refusal) = self.may_join(name, group) {
            return DirectoryOutcome::of(Err(refusal));
        }
        let new =
            || TrackedGroup::new(GroupId::of(group, order.unwrap_or_default()), order.unwrap_or_default());
        let known = self.groups.entry(group).or_insert_with(new);
        let (id, kept) = (known.id, known.order);
        let newcomer = known.add(name);
        let contacts = self.contacts(name, group).into_iter().collect();
        let order_differs = order.is_some_and(|order| order != kept);
        let joined = Joined { group, id, order: kept, created, order_differs, contacts };
        let mut outcome = DirectoryOutcome::of(Ok(TrackerAnswer::Joined(joined)));
        if newcomer {
            self.note_place(name, group);
            outcome.notices = self.introduce(name, group);
        }
        outcome
    }

    /// Whether there is room in the group, in the user's list of groups, and in the directory.
    ///
    /// The group's size follows from its members' last reports and the joins in progress.
    fn may_join(&self, name: UserName, group: GroupName) -> Result<(), TrackerRefusal> {
        match self.groups.get(&group) {
            Some(known) if known.has(name) => return Ok(()),
            None if self.groups.len() >= ALL_GROUPS_MAX => return Err(TrackerRefusal::TooManyGroups),
            _ => {}
        }
        let taken = self.taken_places(group);
        if (taken.len() >= MEMBERS_MAX && !taken.contains(&name)) || !self.has_seat_for(name, group) {
            return Err(TrackerRefusal::GroupFull);
        }
        let full = self.users.get(&name).is_some_and(|user| user.groups.len() >= GROUPS_MAX);
        if full { Err(TrackerRefusal::TooManyGroups) } else { Ok(()) }
    }

    /// Returns the users who count when another one wants to join a group.
    fn taken_places(&self, group: GroupName) -> BTreeSet<UserName> {
        let members = self.groups.get(&group).into_iter().flat_map(|known| self.certain_members(known));
        members.chain(self.seated(group)).collect()
    }

    fn leave(&mut self, name: UserName, group: GroupName) -> DirectoryOutcome {
        match self.groups.get(&group) {
            None => DirectoryOutcome::of(Err(TrackerRefusal::NoSuchGroup)),
            Some(known) if !known.has(name) => DirectoryOutcome::of(Err(TrackerRefusal::NotAMember)),
            Some(_) => {
                let incarnation = self.users.get(&name).map(|user| user.incarnation);
                let gone = incarnation.map(|incarnation| TrackerNotice::MemberGone { group, incarnation });
                let notices = gone.iter().flat_map(|gone| self.to_others(name, group, gone)).collect();
                self.remove_place(name, group);
                DirectoryOutcome { notices, ..DirectoryOutcome::default() }
            }
        }
    }

    /// Applies a member's report on its group.
    ///
    /// An unknown group is added. In this way a restarted tracker learns the groups again.
    fn report(&mut self, name: UserName, report: GroupReport) -> DirectoryOutcome {
        let GroupReport { group, id, order, members } = report;
        let mut notices = Vec::new();
        if self.groups.get(&group).is_some_and(|known| known.id != id) {
            self.remove_place(name, group);
            if let Some(known) = self.groups.get(&group) {
                if known.id < id {
                    let replaced = TrackerNotice::GroupReplaced { group, id: known.id };
                    notices.extend(self.users.get(&name).map(|user| (user.session, replaced)));
                    return DirectoryOutcome { notices, ..DirectoryOutcome::default() };
                }
                notices = self.to_others(name, group, &TrackerNotice::GroupReplaced { group, id });
                self.remove_group(group);
            }
        }
        let newcomer = !self.groups.get(&group).is_some_and(|known| known.has(name));
        if newcomer && let Err(refusal) = self.check_reported_place(name, group) {
            return DirectoryOutcome { notices, ..DirectoryOutcome::of(Err(refusal)) };
        }
        notices.extend(self.missing(name, group, &members));
        let known = self.groups.entry(group).or_insert_with(|| TrackedGroup::new(id, order));
        known.add(name);
        known.set_view(name, members);
        if newcomer {
            self.note_place(name, group);
            notices.extend(self.introduce(name, group));
        }
        DirectoryOutcome { notices, ..DirectoryOutcome::default() }
    }

    /// Whether there is room to remember a place that exists anyway.
    ///
    /// After a partition a group may have more than ten members.
    fn check_reported_place(&self, name: UserName, group: GroupName) -> Result<(), TrackerRefusal> {
        match self.groups.get(&group) {
            Some(known) if known.is_full() => return Err(TrackerRefusal::GroupFull),
            None if self.groups.len() >= ALL_GROUPS_MAX => return Err(TrackerRefusal::TooManyGroups),
            _ => {}
        }
        let full = self.users.get(&name).is_some_and(|user| user.groups.len() >= GROUPS_MAX);
        if full { Err(TrackerRefusal::TooManyGroups) } else { Ok(()) }
    }

    fn disconnect(&mut self, name: UserName) -> DirectoryOutcome {
        if let Some(user) = self.users.get_mut(&name) {
            user.connected = false;
        }
        DirectoryOutcome { notices: self.gone(name), ..DirectoryOutcome::default() }
    }

    fn expire(&mut self, name: UserName) -> DirectoryOutcome {
        if self.users.get(&name).is_some_and(|user| !user.connected) {
            self.remove_user(name);
        }
        DirectoryOutcome::default()
    }

    fn sign_out(&mut self, name: UserName) -> DirectoryOutcome {
        let notices = self.gone(name);
        self.remove_user(name);
        DirectoryOutcome { notices, ..DirectoryOutcome::default() }
    }

    /// Returns the names of a group's members, including users who are joining.
    ///
    /// These are the connected users with a place, and the users named in their last reports. A user who is signed in
    /// but has no place has left. If no user who has reported is connected, the last reports of all of them count.
    fn members(&self, group: &TrackedGroup) -> BTreeSet<UserName> {
        let connected = |name: &UserName| self.users.get(name).is_some_and(|user| user.connected);
        let has_no_report = !group.views().any(|(name, view)| connected(&name) && !view.is_empty());
        let heard = || group.views().filter(move |(name, _)| has_no_report || connected(name));
        let reported = heard().flat_map(|(_, view)| view).map(|peer| peer.name);
        let reported = reported.filter(|name| group.has(*name) || !self.users.contains_key(name));
        heard().map(|(name, _)| name).chain(reported).collect()
    }

    /// Returns the members that certainly have a place: connected ones, and those whom all reports name.
    ///
    /// So one client that invents members does not close a group. The group itself refuses an eleventh member anyway.
    fn certain_members(&self, group: &TrackedGroup) -> BTreeSet<UserName> {
        let connected = |name: &UserName| self.users.get(name).is_some_and(|user| user.connected);
        let reports = || group.views().filter(|(name, view)| connected(name) && !view.is_empty());
        let is_in_all =
            |name: &UserName| reports().all(|(_, view)| view.iter().any(|peer| peer.name == *name));
        let is_there = |name: &UserName| (group.has(*name) && connected(name)) || is_in_all(name);
        self.members(group).into_iter().filter(is_there).collect()
    }

    /// Returns the nodes that `name` may contact in a group.
    ///
    /// Members come first, then joining nodes, then those that lost their connection.
    fn contacts(&self, name: UserName, group: GroupName) -> Vec<TrackerContact> {
        let Some(known) = self.groups.get(&group) else { return Vec::new() };
        let users = known.names().filter(|other| *other != name);
        let users = users.filter_map(|other| Some((other, self.users.get(&other)?)));
        let mut users: Vec<(UserName, &SignedInUser)> = users.collect();
        users.sort_by_key(|(other, user)| (!user.connected, known.is_joining(*other)));
        users.into_iter().map(|(other, user)| contact(other, user)).collect()
    }

    /// Returns a notice for each connected node in a group, except that of `name`.
    fn to_others(
        &self,
        name: UserName,
        group: GroupName,
        notice: &TrackerNotice,
    ) -> Vec<(SessionId, TrackerNotice)> {
        let others =
            self.groups.get(&group).into_iter().flat_map(TrackedGroup::names).filter(|other| *other != name);
        let users = others.filter_map(|other| self.users.get(&other)).filter(|user| user.connected);
        users.map(|user| (user.session, notice.clone())).collect()
    }

    /// Returns notices that introduce a new node to the others in a group.
    fn introduce(&self, name: UserName, group: GroupName) -> Vec<(SessionId, TrackerNotice)> {
        let Some(user) = self.users.get(&name) else { return Vec::new() };
        self.to_others(name, group, &TrackerNotice::Contact { group, contact: contact(name, user) })
    }

    /// Returns notices of the nodes in a group that a member's view lacks.
    ///
    /// Earlier notices may have been lost with a connection. Or there were none, because the tracker knew no nodes
    /// when it started.
    fn missing(
        &self,
        name: UserName,
        group: GroupName,
        view: &[NamedNode],
    ) -> Vec<(SessionId, TrackerNotice)> {
        let Some(known) = self.groups.get(&group) else { return Vec::new() };
        let Some(session) = self.users.get(&name).map(|user| user.session) else { return Vec::new() };
        let users = known.names().filter(|other| *other != name);
        let users = users.filter_map(|other| Some((other, self.users.get(&other)?)));
        let lacked = |user: &SignedInUser| view.iter().all(|peer| peer.incarnation != user.incarnation);
        users
            .filter(|(_, user)| user.connected && lacked(user))
            .map(|(other, user)| (session, TrackerNotice::Contact { group, contact: contact(other, user) }))
            .collect()
    }

    /// Returns notices to all groups of a user whose node is gone.
    fn gone(&self, name: UserName) -> Vec<(SessionId, TrackerNotice)> {
        let Some(user) = self.users.get(&name) else { return Vec::new() };
        let incarnation = user.incarnation;
        let groups = user.groups.iter().copied();
        groups
            .flat_map(|group| self.to_others(name, group, &TrackerNotice::MemberGone { group, incarnation }))
            .collect()
    }

    fn note_place(&mut self, name: UserName, group: GroupName) {
        if let Some(user) = self.users.get_mut(&name) {
            user.groups.insert(group);
        }
    }

    fn remove_place(&mut self, name: UserName, group: GroupName) {
        if let Some(user) = self.users.get_mut(&name) {
            user.groups.remove(&group);
        }
        if let Some(known) = self.groups.get_mut(&group) {
            known.remove(name);
            if known.is_empty() {
                self.remove_group(group);
            }
        }
    }

    fn remove_group(&mut self, group: GroupName) {
        let Some(known) = self.groups.remove(&group) else { return };
        self.forget_creator(&known);
        for name in known.names() {
            self.shared.note_change(name);
            if let Some(user) = self.users.get_mut(&name) {
                user.groups.remove(&group);
            }
        }
    }

    fn remove_user(&mut self, name: UserName) {
        self.release_name(name);
        let Some(user) = self.users.get(&name) else { return };
        self.sessions.remove(&user.session);
        user.groups.clone().into_iter().for_each(|group| self.remove_place(name, group));
        self.users.remove(&name);
    }
}

fn contact(name: UserName, user: &SignedInUser) -> TrackerContact {
    TrackerContact { incarnation: user.incarnation, name, addresses: user.addresses.clone() }
}

#[cfg(test)]
mod tests;
