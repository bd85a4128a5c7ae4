//! The other users of each group: who is expected back, and from where on each may read (`docs/internals/sync.md`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupId, GroupName, UserName, ViewId};
use decury::base::time::Instant;
use decury::endpoint::ViewInfo;
use decury::identity::UserKey;
use decury::order::Order;

use super::Core;
use crate::model::journal_record::StoredGroup;
use crate::model::roster::{AwayMember, ROSTER_ENTRIES, Roster, RosterEntry};
use crate::model::{JournalRecord, Restored};

/// The absence in microseconds after which a user of an open group is no longer expected back: 90 days.
const EXPECTED_FOR: u64 = 90 * 24 * 3_600 * 1_000_000;
/// The interval at which the store learns who is still here, in case this node crashes.
const SEEN_EVERY: Duration = Duration::from_secs(15 * 60);

/// The rosters of the groups that this node is in, or returns to.
#[derive(Clone, Debug)]
pub(crate) struct Rosters(BTreeMap<GroupName, GroupRoster>);

#[derive(Clone, Debug)]
struct GroupRoster {
    /// Another id means another group of this name.
    id: GroupId,
    order: Order,
    entries: Roster,
    view: Option<CurrentView>,
}

#[derive(Clone, Debug)]
struct CurrentView {
    id: ViewId,
    users: BTreeSet<UserKey>,
    /// The time of day at which it began, until its users have their floors.
    began: Option<u64>,
    seen_at: Instant,
}

impl Rosters {
    pub(super) fn new(restored: &mut Restored) -> Rosters {
        let mut groups = BTreeMap::new();
        for (&group, former) in restored.former.iter().filter(|(_, former)| former.is_complete) {
            let place = restored.groups.iter().find(|place| place.group == group);
            let order = place.map(|place| place.order).unwrap_or_default();
            let entries = restored.rosters.remove(&group).unwrap_or_default();
            groups.insert(group, GroupRoster { id: former.group, order, entries, view: None });
        }
        Rosters(groups)
    }

    /// Begins and ends rosters as the store does.
    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match *record {
            JournalRecord::Joined { group, order, key } => {
                let id = StoredGroup { group, order, key }.id();
                let known = self.0.remove(&group).filter(|known| known.id == id);
                let entries = known.map(|known| known.entries).unwrap_or_default();
                self.0.insert(group, GroupRoster { id, order, entries, view: None });
            }
            JournalRecord::Rekeyed { group, key } => {
                self.0.entry(group).and_modify(|known| known.id = key.group(known.order));
            }
            JournalRecord::Left { group } => _ = self.0.remove(&group),
            _ => {}
        }
    }

    pub(super) fn id(&self, group: GroupName) -> Option<GroupId> {
        self.0.get(&group).map(|known| known.id)
    }

    /// Returns the users who are in a group with the one who has this key.
    pub(crate) fn companions(&self, key: UserKey) -> BTreeSet<UserKey> {
        let shared = self.0.values().filter(|known| known.entries.contains_key(&key));
        shared.flat_map(|known| known.entries.keys().copied()).filter(|other| *other != key).collect()
    }

    /// Whether the user with this key is in any roster.
    pub(crate) fn lists(&self, key: UserKey) -> bool {
        self.0.values().any(|known| known.entries.contains_key(&key))
    }

    pub(crate) fn entries(&self, group: GroupName) -> impl Iterator<Item = (UserKey, RosterEntry)> {
        self.0.get(&group).into_iter().flat_map(|known| &known.entries).map(|(key, entry)| (*key, *entry))
    }

    pub(crate) fn get(&self, group: GroupName, key: UserKey) -> Option<RosterEntry> {
        self.0.get(&group)?.entries.get(&key).copied()
    }

    /// Returns the last view, once this node has caught up in it and its users have their floors.
    pub(crate) fn settled_view(&self, group: GroupName) -> Option<ViewId> {
        self.view(group).filter(|view| view.began.is_none()).map(|view| view.id)
    }

    fn view(&self, group: GroupName) -> Option<&CurrentView> {
        self.0.get(&group)?.view.as_ref()
    }

    fn is_here(&self, group: GroupName, key: UserKey) -> bool {
        self.view(group).is_some_and(|view| view.users.contains(&key))
    }
}

impl Core {
    fn set_entry(&mut self, group: GroupName, key: UserKey, entry: Option<RosterEntry>) {
        let Some(known) = self.rosters.0.get_mut(&group) else { return };
        let before = match entry {
            Some(entry) => known.entries.insert(key, entry),
            None => known.entries.remove(&key),
        };
        if before != entry {
            self.append(JournalRecord::Roster { group, key, entry });
        }
    }

    fn change_entry(&mut self, group: GroupName, key: UserKey, change: impl FnOnce(&mut RosterEntry)) {
        if let Some(mut entry) = self.rosters.get(group, key) {
            change(&mut entry);
            self.set_entry(group, key, Some(entry));
        }
    }

    /// Begins a group's next view, or notes that this node is in none.
    pub(crate) fn enrol_view(&mut self, now: Instant, group: GroupName, view: Option<&ViewInfo>) {
        // The last view may have ended before this node had caught up in it.
        self.settle_roster(now, group);
        let (today, me) = (self.time_of_day(now), self.me);
        let members = view.iter().flat_map(|view| &view.members);
        let others: BTreeMap<UserKey, UserName> =
            members.filter_map(|member| Some((member.key.filter(|key| *key != me)?, member.name))).collect();
        let Some(known) = self.rosters.0.get_mut(&group) else { return };
        let users: BTreeSet<UserKey> = others.keys().copied().collect();
        let (before, seen_at) =
            known.view.take().map_or((BTreeSet::new(), now), |view| (view.users, view.seen_at));
        known.view =
            view.map(|view| CurrentView { id: view.id, users: users.clone(), began: Some(today), seen_at });
        for &key in before.symmetric_difference(&users) {
            self.change_entry(group, key, |entry| entry.seen = today);
        }
        for (key, name) in others {
            // Only a program that syncs says when its user leaves for good.
            let new = RosterEntry { name: name.unmarked(), floor: None, seen: today, has_left: true };
            let entry = RosterEntry { name: new.name, ..self.rosters.get(group, key).unwrap_or(new) };
            self.set_entry(group, key, Some(entry));
        }
        while self.rosters.entries(group).count() > ROSTER_ENTRIES {
            let rank =
                |(key, entry): &(UserKey, RosterEntry)| (users.contains(key), !entry.has_left, entry.seen);
            let Some((key, _)) = self.rosters.entries(group).min_by_key(rank) else { break };
            self.set_entry(group, key, None);
        }
    }

    /// Gives floors to the users of the views in which this node has caught up, and notes from time to time who is here.
    pub(crate) fn settle_rosters(&mut self, now: Instant) {
        let is_due = |group: GroupName, view: &CurrentView| {
            (view.began.is_some() || now.since(view.seen_at) >= SEEN_EVERY)
                && self.endpoint.is_caught_up(group)
        };
        let due = self
            .rosters
            .0
            .iter()
            .filter(|(group, known)| known.view.as_ref().is_some_and(|view| is_due(**group, view)));
        for group in due.map(|(group, _)| *group).collect::<Vec<_>>() {
            self.settle_roster(now, group);
        }
    }

    fn settle_roster(&mut self, now: Instant, group: GroupName) {
        let (today, above_past) = (self.time_of_day(now), self.sort_times.above_past(group));
        let Some(view) = self.rosters.0.get_mut(&group).and_then(|known| known.view.as_mut()) else { return };
        // The clock covers the messages that this node lacks so far. The store covers a clock that is behind.
        let floor = view.began.take().map(|began| began.max(above_past));
        let is_stale = now.since(view.seen_at) >= SEEN_EVERY;
        if is_stale {
            view.seen_at = now;
        }
        for key in view.users.clone() {
            self.change_entry(group, key, |entry| {
                entry.floor = lowest(entry.floor, floor);
                if is_stale {
                    entry.seen = today;
                }
            });
        }
    }

    /// Takes in the roster of a member. Returns the users whose floors are lower now, each with the new one.
    ///
    /// The member could hand over all that it may read itself, so it can lower floors down to its own.
    pub(crate) fn merge_roster(
        &mut self,
        now: Instant,
        group: GroupName,
        member: UserKey,
        theirs: &[(UserKey, RosterEntry)],
    ) -> Vec<(UserKey, u64)> {
        let (today, mut lowered) = (self.time_of_day(now), Vec::new());
        let floor =
            if member == self.me { Some(0) } else { self.rosters.get(group, member).and_then(|it| it.floor) };
        let Some(limit) = floor else { return lowered };
        for &(key, told) in theirs {
            let known = self.rosters.get(group, key);
            if key == self.me
                || key == member
                || (known.is_none() && self.rosters.entries(group).count() >= ROSTER_ENTRIES)
            {
                continue;
            }
            let mut entry = known.unwrap_or(RosterEntry {
                name: told.name.unmarked(),
                floor: None,
                seen: 0,
                has_left: true,
            });
            if !self.rosters.is_here(group, key) && told.seen > entry.seen {
                entry.seen = told.seen.min(today).max(entry.seen);
                entry.has_left = told.has_left;
            }
            let floor = lowest(entry.floor, told.floor.map(|floor| floor.max(limit)));
            if floor != entry.floor {
                entry.floor = floor;
                lowered.extend(floor.map(|floor| (key, floor)));
            }
            self.set_entry(group, key, Some(entry));
        }
        lowered
    }

    /// Notes whether a user will be back after the present stay.
    pub(crate) fn expect_back(&mut self, group: GroupName, key: UserKey, is_expected: bool) {
        self.change_entry(group, key, |entry| entry.has_left = !is_expected);
    }

    /// Ends the entries of these users. One who is invited again is a newcomer.
    pub(crate) fn strike_off(&mut self, group: GroupName, is_out: impl Fn(&UserKey) -> bool) {
        let keys: Vec<UserKey> = self.rosters.entries(group).map(|(key, _)| key).filter(is_out).collect();
        for key in keys {
            self.set_entry(group, key, None);
        }
    }

    /// Makes a member known whom the user names, and has never met.
    pub(crate) fn meet_absent(&mut self, user: UserName) {
        let mut entries = self.rosters.0.values().flat_map(|known| &known.entries);
        if self.known_users.key(user).is_none()
            && let Some((&key, _)) = entries.find(|(_, entry)| entry.name == user && !entry.has_left)
        {
            self.note_key(user, key);
        }
    }

    /// Whether the user with this name is expected back.
    pub(crate) fn is_expected(&self, group: GroupName, user: UserName) -> bool {
        self.rosters
            .entries(group)
            .any(|(key, entry)| !entry.has_left && self.name_of(entry.name, key) == user)
    }

    /// Returns the members who are with none of the user's computers, by name.
    pub(crate) fn away(&self, now: Instant, group: GroupName) -> Vec<AwayMember> {
        self.absent(now, group, &self.company_elsewhere(group).collect())
    }

    /// Returns the members who are not in this node's view, by name.
    pub(crate) fn outside_view(
        &self,
        now: Instant,
        group: GroupName,
    ) -> impl Iterator<Item = UserName> + use<> {
        self.absent(now, group, &BTreeSet::new()).into_iter().map(|member| member.name)
    }

    fn absent(&self, now: Instant, group: GroupName, except: &BTreeSet<UserKey>) -> Vec<AwayMember> {
        let today = self.time_of_day(now);
        let oldest = if self.secrets.contains(group) { 0 } else { today.saturating_sub(EXPECTED_FOR) };
        let mut away = Vec::new();
        for (key, entry) in self.rosters.entries(group) {
            let is_here = self.rosters.is_here(group, key) || except.contains(&key);
            if !entry.has_left && entry.seen >= oldest && !is_here {
                away.push(AwayMember {
                    name: self.name_of(entry.name, key),
                    last_seen: entry.seen.min(today),
                });
            }
        }
        away.sort_by_key(|member| member.name);
        away
    }
}

fn lowest(one: Option<u64>, other: Option<u64>) -> Option<u64> {
    one.into_iter().chain(other).min()
}
