//! Users at other trackers, if several share one store.
//!
//! Each tracker writes an entry for every user who is signed in there: the node's addresses and its groups. The others
//! apply it as if the node had reported to them. So each tracker knows all users and groups, and serves every client.
//! The entries end with their tracker.
//!
//! A user can sign in at another tracker before the former one has noticed the loss. The latest sign-in counts. Its time is
//! also later than that of the known one before, in case the clocks differ.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::address::Addresses;
use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::limits::GROUPS_MAX;
use decury::base::list::List;
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

use super::seats::SEAT;
use super::{Directory, DirectoryOutcome, NodeOfUser, SessionId, SignedInUser};
use crate::protocol::messages::{GroupReport, TrackerContact, TrackerNotice};
use crate::store::{KeyValue, LIVE, StoreChange, TrackerNumber};

/// The part of a key between [`LIVE`] and the name of a user who is signed in.
const USER: &str = "user/";
/// The same for a node that looks for a user.
const SOUGHT: &str = "sought/";
/// Marks the sessions of users at other trackers.
const ELSEWHERE: u64 = 1 << 63;

/// A user who is signed in, as the store has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SharedUser {
    tracker: TrackerNumber,
    /// When the user signed in.
    since_us: u64,
    /// When the node last answered a search from another tracker.
    heard_us: u64,
    key: UserKey,
    incarnation: Incarnation,
    addresses: Addresses,
    /// The last reports of the node. One without members is about a group that the node is joining.
    groups: List<GroupReport, GROUPS_MAX>,
}

/// The store's entries about users who are signed in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct SharedUsers {
    /// This tracker's number, if it shares its store.
    me: Option<TrackerNumber>,
    /// The entries, each with the time of the sign-in.
    entries: BTreeMap<UserName, (u64, Vec<u8>)>,
    /// Users whose entries may have to change.
    changed: BTreeSet<UserName>,
    /// Users whose entries are being changed.
    open: BTreeSet<UserName>,
    /// Number of sessions at other trackers so far.
    sessions: u64,
}

impl SharedUsers {
    /// Returns this tracker's number, if it shares its store.
    pub(super) fn me(&self) -> Option<TrackerNumber> {
        self.me
    }

    /// Notes that something about a user has changed.
    pub(super) fn note_change(&mut self, name: UserName) {
        if self.me.is_some() {
            self.changed.insert(name);
        }
    }

    /// Returns the time that counts for a sign-in now.
    pub(super) fn sign_in_time(&self, name: UserName, at_us: u64) -> u64 {
        self.entries.get(&name).map_or(at_us, |(last_us, _)| at_us.max(last_us + 1))
    }
}

impl SessionId {
    /// Whether the user is signed in at another tracker.
    pub(crate) fn is_elsewhere(self) -> bool {
        self.0 & ELSEWHERE != 0
    }
}

impl Directory {
    /// Makes this directory one of several that share a store.
    pub fn share(&mut self, me: TrackerNumber) {
        self.shared.me = Some(me);
    }

    /// Returns changes that tell other trackers about the users who are signed in here, each with the user's name.
    ///
    /// [`Directory::end_sharing`] must follow for each of them.
    pub fn plan_sharing(&mut self) -> Vec<(UserName, StoreChange)> {
        let due: Vec<UserName> = self.shared.changed.difference(&self.shared.open).copied().collect();
        let mut changes = Vec::new();
        for name in due {
            self.shared.changed.remove(&name);
            if let Some(change) = self.shared_change(name) {
                self.shared.open.insert(name);
                changes.push((name, change));
            }
        }
        changes
    }

    /// Handles the end of a change of [`Directory::plan_sharing`]. If it did not happen, it may be due again.
    pub fn end_sharing(&mut self, name: UserName, is_done: bool) {
        self.shared.open.remove(&name);
        if !is_done {
            self.shared.note_change(name);
        }
    }

    fn shared_change(&self, name: UserName) -> Option<StoreChange> {
        let mut change = self.entry_change(name).unwrap_or_default();
        self.free_seats(name, &mut change);
        (!change.writes.is_empty()).then_some(change)
    }

    fn entry_change(&self, name: UserName) -> Option<StoreChange> {
        let me = self.shared.me?;
        let former = self.shared.entries.get(&name).map(|(_, value)| value.clone());
        let user = self.users.get(&name).filter(|user| user.connected && !user.session.is_elsewhere());
        let value = match user {
            Some(user) => Some(postcard::to_stdvec(&self.shared_user(me, name, user)).unwrap_or_default()),
            // An entry of another tracker is not this one's to remove.
            None if former.as_deref().and_then(decode)?.tracker != me => return None,
            None => None,
        };
        (former != value).then(|| StoreChange::of(format!("{LIVE}{USER}{name}"), former, value))
    }

    fn shared_user(&self, tracker: TrackerNumber, name: UserName, user: &SignedInUser) -> SharedUser {
        let report = |group: &GroupName| {
            let known = self.groups.get(group)?;
            let members = known.view(name)?.iter().copied().collect();
            Some(GroupReport { group: *group, id: known.id, order: known.order, members })
        };
        SharedUser {
            tracker,
            since_us: user.since_us,
            heard_us: user.heard_us,
            key: user.key,
            incarnation: user.incarnation,
            addresses: user.addresses.clone(),
            groups: user.groups.iter().filter_map(report).collect(),
        }
    }

    /// Handles a shared entry, whose key goes on with `rest`. Returns `None` if it is invalid.
    pub(super) fn handle_shared(&mut self, rest: &str, value: Option<&[u8]>) -> Option<DirectoryOutcome> {
        if let Some(name) = rest.strip_prefix(SOUGHT) {
            return self.handle_sought(name.parse().ok()?, value);
        }
        if let Some(seat) = rest.strip_prefix(SEAT) {
            return self.handle_seat(seat, value).map(|()| DirectoryOutcome::default());
        }
        let name = rest.strip_prefix(USER)?.parse().ok()?;
        let is_here = self.users.get(&name).is_some_and(|user| !user.session.is_elsewhere());
        // If this tracker's lease has ended, the entry must come again. If the user has moved, seats become free.
        self.shared.note_change(name);
        let Some(value) = value else {
            self.shared.entries.remove(&name);
            return Some(if is_here { DirectoryOutcome::default() } else { self.sign_out(name) });
        };
        let user = decode(value)?;
        self.shared.entries.insert(name, (user.since_us, value.to_vec()));
        let is_newer_here =
            self.users.get(&name).is_some_and(|here| here.connected && here.since_us > user.since_us);
        // Another tracker may have taken a guest in before it knew the account.
        let is_owner = self.accounts.owner(name, user.since_us).is_none_or(|owner| owner == user.key);
        if Some(user.tracker) == self.shared.me || (is_here && is_newer_here) || !is_owner {
            return Some(DirectoryOutcome::default());
        }
        Some(self.apply_shared(name, user))
    }

    /// Applies what another tracker knows about a user.
    fn apply_shared(&mut self, name: UserName, user: SharedUser) -> DirectoryOutcome {
        let SharedUser { since_us, heard_us, key, incarnation, addresses, groups, .. } = user;
        let mut outcome = DirectoryOutcome::default();
        let is_known =
            |known: &&mut SignedInUser| known.session.is_elsewhere() && known.incarnation == incarnation;
        match self.users.get_mut(&name).filter(is_known) {
            Some(known) if known.addresses == addresses => known.since_us = since_us,
            Some(known) => {
                (known.since_us, known.addresses) = (since_us, addresses);
                outcome.notices =
                    known.groups.clone().into_iter().flat_map(|group| self.introduce(name, group)).collect();
            }
            None => {
                self.shared.sessions += 1;
                let session = SessionId(ELSEWHERE | self.shared.sessions);
                let node = NodeOfUser { name, key, incarnation, addresses };
                outcome =
                    self.enter(session, since_us, node, &groups.iter().map(|report| report.group).collect());
            }
        }
        let mut former = BTreeSet::new();
        if let Some(user) = self.users.get_mut(&name) {
            user.heard_us = heard_us;
            former.clone_from(&user.groups);
        }
        for group in former.into_iter().filter(|group| groups.iter().all(|report| report.group != *group)) {
            outcome.notices.extend(self.leave(name, group).notices);
        }
        for report in groups {
            let known = self.groups.get(&report.group).filter(|known| known.id == report.id);
            if known.and_then(|known| known.view(name)) != Some(&report.members[..]) {
                outcome.notices.extend(self.report(name, report).notices);
            }
        }
        outcome
    }

    /// Returns the change that tells another tracker that a node looks for a user there, or that ends the search.
    pub(crate) fn plan_search(&self, user: UserName, seeker: Option<&TrackerContact>) -> StoreChange {
        let value = seeker.map(|contact| postcard::to_stdvec(contact).unwrap_or_default());
        StoreChange { writes: vec![(format!("{LIVE}{SOUGHT}{user}"), value)], ..StoreChange::default() }
    }

    /// Notes for other trackers that a node has answered their search. Other signs of life stay out of the store.
    pub(crate) fn note_heard(&mut self, name: UserName, at_us: u64) {
        if let Some(user) = self.users.get_mut(&name) {
            user.heard_us = at_us;
            self.shared.note_change(name);
        }
    }

    /// Returns the time of that, by the clock of the node's tracker.
    pub(crate) fn heard_us(&self, name: UserName) -> u64 {
        self.users.get(&name).map_or(0, |user| user.heard_us)
    }

    fn handle_sought(&self, name: UserName, value: Option<&[u8]>) -> Option<DirectoryOutcome> {
        let mut outcome = DirectoryOutcome::default();
        if let (Some(value), Some(user)) = (value, self.users.get(&name)) {
            let contact = postcard::from_bytes(value).ok()?;
            outcome.notices.push((user.session, TrackerNotice::Sought { contact }));
        }
        Some(outcome)
    }

    /// Returns entries that replace everything known from the store: what is not among `all` is gone.
    pub(crate) fn replacement(&self, all: Vec<KeyValue>) -> Vec<KeyValue> {
        let there: BTreeSet<&String> = all.iter().map(|(key, _)| key).collect();
        let users = self.shared.entries.keys().map(|name| format!("{LIVE}{USER}{name}"));
        let known = users.chain(self.accounts.keys()).chain(self.mailboxes.keys()).chain(self.seats.keys());
        let known = known.chain(self.bans.keys());
        let gone: Vec<KeyValue> = known.filter(|key| !there.contains(key)).map(|key| (key, None)).collect();
        gone.into_iter().chain(all).collect()
    }
}

fn decode(value: &[u8]) -> Option<SharedUser> {
    postcard::from_bytes(value).ok()
}
