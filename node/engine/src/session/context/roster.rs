//! The members of each group: who is expected back, from where on each may read, and who has a mailbox.
//!
//! This table is this computer's own. Who has a secret group's key is among the group's facts (`facts/key_holders.rs`).
//! The time of day only orders the entries here. It decides no expiry and no floor.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupId, GroupName, Incarnation, MemberId, UserName, ViewId};
use decury::base::stamp;
use decury::base::time::Instant;
use decury::endpoint::{Cause, Endpoint, ViewInfo};
use decury::identity::UserKey;
use decury::order::Order;
use decury_model::groups::roster::{AwayMember, ROSTER_ENTRIES, Roster, RosterEntry};
use decury_model::people::retirement::Retirement;
use decury_model::records::journal_record::StoredGroup;
use decury_model::{AccountNotice, Chat, JournalRecord, Login, Notice, Restored, Ticket};

use super::sort_times::SortTimes;
use super::{Access, Belonging, Core, Effect, Member};
use crate::session::people::People;

/// The interval at which the store learns who is still here, in case this node crashes.
const SEEN_EVERY: Duration = Duration::from_secs(15 * 60);

/// A time of day that lies in the future is shown as the present one, in steps of so many microseconds, so that screens rest.
const MINUTE: u64 = 60_000_000;

/// The time within which a stale view ends.
const STALE_FOR: Duration = Duration::from_secs(60);

/// The rosters of the groups that this node is in, or returns to.
#[derive(Clone, Debug)]
pub(crate) struct Rosters(pub(super) BTreeMap<GroupName, GroupRoster>);

#[derive(Clone, Debug)]
pub(super) struct GroupRoster {
    /// Another id means another group of this name.
    id: GroupId,
    order: Order,
    /// The other users.
    entries: Roster,
    /// The ticket of this node's user.
    pub(super) ticket: Option<Ticket>,
    view: Option<CurrentView>,
    /// The nodes that have been in a view, and have not shown a card yet. They may have gone again.
    unrecognised: BTreeMap<UserKey, Incarnation>,
    /// The users who are not expected back, but have been with one of the user's computers in this run, and were not seen to leave.
    staying: BTreeSet<UserKey>,
    /// The users who have announced a departure but are in the view, with the time of that news. After a sleep the view
    /// is stale. Otherwise they have come back since.
    doubted: BTreeMap<UserKey, Instant>,
    /// The members in the view who have announced their departure. Their last messages may still wait for their turn.
    departing: BTreeMap<UserKey, MemberId>,
    /// The view that this node has first given up for each key that only its own user has retired.
    avoided: BTreeMap<UserKey, ViewId>,
    /// Whether the user has come back after leaving for good, and has not caught up since.
    is_rejoined: bool,
    /// Whether this node is new in the group, and has not got a member's roster yet.
    awaits_first: bool,
    /// Whether catching up has left a gap, and no sync has ended since. The store may then end years before a member has
    /// joined, and so cannot give that member a floor by itself.
    is_behind: bool,
}

#[derive(Clone, Debug)]
struct CurrentView {
    id: ViewId,
    users: BTreeMap<UserKey, MemberId>,
    /// Whether this node has caught up in it.
    is_settled: bool,
    seen_at: Instant,
}

impl GroupRoster {
    fn new(id: GroupId, order: Order) -> GroupRoster {
        GroupRoster {
            id,
            order,
            entries: Roster::new(),
            ticket: None,
            view: None,
            unrecognised: BTreeMap::new(),
            staying: BTreeSet::new(),
            doubted: BTreeMap::new(),
            departing: BTreeMap::new(),
            avoided: BTreeMap::new(),
            is_rejoined: false,
            awaits_first: false,
            is_behind: false,
        }
    }
}

impl Rosters {
    pub(super) fn new(restored: &mut Restored) -> Rosters {
        let mut groups = BTreeMap::new();
        for (&group, former) in restored.former.iter().filter(|(_, former)| former.is_complete) {
            let place = restored.groups.iter().find(|place| place.group == group);
            // Without its key, the handle of a secret group would stand for the open one of that name.
            let is_secret = restored.conversations.get(&group).is_some_and(|it| it.identity.key.is_some());
            if place.is_none() && is_secret {
                continue;
            }
            // The store has no place for a group that only `--join` returns to. Its id depends on its order.
            let name = restored.conversations.get(&group).map_or(group, |it| it.identity.name);
            let mut orders = [Order::Fifo, Order::Causal, Order::Total, Order::Safe].into_iter();
            let by_id = orders.find(|order| GroupId::of(name, *order) == former.group);
            let order = place.map(|place| place.order).or(by_id).unwrap_or_default();
            let mut entries = restored.rosters.remove(&group).unwrap_or_default();
            let ticket = entries.remove(&restored.user.key()).and_then(|own| own.ticket);
            let is_behind = restored.with_gaps.contains(&group);
            let roster = GroupRoster { entries, ticket, is_behind, ..GroupRoster::new(former.group, order) };
            groups.insert(group, roster);
        }
        Rosters(groups)
    }

    /// Begins and ends rosters as the store does.
    pub(super) fn handle_record(&mut self, record: &JournalRecord, times: &SortTimes, endpoint: &Endpoint) {
        match *record {
            JournalRecord::Joined { group, order, key } => {
                let id = StoredGroup { group: endpoint.public_name(group), order, key }.id();
                let roster = match self.0.remove(&group) {
                    Some(known) if known.id == id => GroupRoster { view: None, ..known },
                    Some(_) => GroupRoster::new(id, order),
                    None => GroupRoster {
                        is_rejoined: times.has_messages(Chat::Group(group)),
                        ..GroupRoster::new(id, order)
                    },
                };
                self.0.insert(group, roster);
            }
            JournalRecord::Rekeyed { group, key } => {
                self.0.entry(group).and_modify(|known| known.id = key.group(known.order));
            }
            JournalRecord::Synced { group } => {
                self.0.entry(group).and_modify(|known| known.is_behind = false);
            }
            JournalRecord::Left { group } => _ = self.0.remove(&group),
            _ => {}
        }
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = GroupName> {
        self.0.keys().copied()
    }

    /// Notes that this node does not know yet who is in a group.
    pub(crate) fn await_first(&mut self, group: GroupName) {
        self.0.entry(group).and_modify(|known| known.awaits_first = true);
    }

    pub(crate) fn awaits_first(&self, group: GroupName) -> bool {
        self.0.get(&group).is_some_and(|known| known.awaits_first)
    }

    /// Returns whether a roster that has come is the first one since then.
    pub(crate) fn take_awaited(&mut self, group: GroupName) -> bool {
        self.0.get_mut(&group).is_some_and(|known| std::mem::take(&mut known.awaits_first))
    }

    /// Notes that catching up has left a gap.
    pub(crate) fn note_gap(&mut self, group: GroupName) {
        self.0.entry(group).and_modify(|known| known.is_behind = true);
    }

    /// Returns when a member with this name and key was last in any group.
    pub(crate) fn last_seen(&self, name: Login, key: UserKey) -> Option<u64> {
        let entries = self.0.values().filter_map(|known| known.entries.get(&key));
        entries.filter(|entry| entry.name == name).map(|entry| entry.seen).max()
    }

    /// Notes that this node gives up the present view for the sake of these keys.
    pub(crate) fn avoid(&mut self, group: GroupName, keys: &BTreeSet<UserKey>) {
        if let Some(GroupRoster { view: Some(view), avoided, .. }) = self.0.get_mut(&group) {
            keys.iter()
                .filter(|key| view.users.contains_key(key))
                .for_each(|key| _ = avoided.entry(*key).or_insert(view.id));
        }
    }

    /// Whether other members have brought such a key into a later view. They don't know better, and this node cannot keep it out alone.
    pub(super) fn is_tolerated(&self, group: GroupName, key: UserKey) -> bool {
        let avoided = self.0.get(&group).and_then(|known| known.avoided.get(&key));
        self.is_here(group, key)
            && avoided.is_some_and(|id| self.view(group).is_some_and(|view| view.id != *id))
    }

    pub(crate) fn id(&self, group: GroupName) -> Option<GroupId> {
        self.0.get(&group).map(|known| known.id)
    }

    pub(crate) fn with_id(&self, id: GroupId) -> Option<GroupName> {
        self.groups().find(|group| self.id(*group) == Some(id))
    }

    pub(crate) fn order(&self, group: GroupName) -> Option<Order> {
        self.0.get(&group).map(|known| known.order)
    }

    /// Returns the login name of a user who is in any roster.
    pub(crate) fn name_of(&self, key: UserKey) -> Option<Login> {
        self.0.values().find_map(|known| Some(known.entries.get(&key)?.name))
    }

    pub(crate) fn entries(&self, group: GroupName) -> impl Iterator<Item = (UserKey, RosterEntry)> {
        self.0.get(&group).into_iter().flat_map(|known| &known.entries).map(|(key, entry)| (*key, *entry))
    }

    pub(crate) fn get(&self, group: GroupName, key: UserKey) -> Option<RosterEntry> {
        self.0.get(&group)?.entries.get(&key).copied()
    }

    /// Returns the last view, once this node has caught up in it.
    pub(crate) fn settled_view(&self, group: GroupName) -> Option<ViewId> {
        self.view(group).filter(|view| view.is_settled).map(|view| view.id)
    }

    fn view(&self, group: GroupName) -> Option<&CurrentView> {
        self.0.get(&group)?.view.as_ref()
    }

    pub(super) fn is_here(&self, group: GroupName, key: UserKey) -> bool {
        self.view(group).is_some_and(|view| view.users.contains_key(&key))
    }

    pub(super) fn is_staying(&self, group: GroupName, key: UserKey) -> bool {
        self.0.get(&group).is_some_and(|known| known.staying.contains(&key))
    }

    /// In a full table, the entry with the lowest rank makes room.
    fn rank(&self, group: GroupName, (key, entry): (UserKey, RosterEntry)) -> (bool, bool, u64) {
        (self.is_here(group, key), !entry.has_left || entry.ticket.is_some(), entry.seen)
    }
}

impl Core {
    /// Whether this node returns to the group after a restart.
    pub(crate) fn returns_to(&self, group: GroupName) -> bool {
        self.rosters.0.contains_key(&group)
    }

    /// Changes, adds or removes an entry. A full table takes a new one only in the place of one with a lower rank.
    pub(super) fn set_entry(&mut self, group: GroupName, key: UserKey, mut entry: Option<RosterEntry>) {
        debug_assert!(key != self.me);
        let before = self.rosters.get(group, key);
        if let Some(entry) = &mut entry {
            if self.people.is_retired(key) {
                return;
            }
            entry.has_left |= self.member(group, key).belonging == Belonging::Left;
            entry.floor = lowest(entry.floor, self.former_floor(group, key));
            entry.met = before.map_or(self.time_of_day(), |before| before.met);
        }
        if before == entry
            || (before.is_none() && entry.is_some_and(|entry| !self.make_room(group, (key, entry))))
        {
            return;
        }
        let Some(known) = self.rosters.0.get_mut(&group) else { return };
        known.entries.remove(&key);
        known.entries.extend(entry.map(|entry| (key, entry)));
        if entry.is_none_or(|entry| !entry.has_left) {
            known.staying.remove(&key);
        }
        self.append(JournalRecord::Roster { group, key, entry });
        if let (None, Some(entry)) = (before, entry) {
            self.tell_namesakes_apart(group, entry.name);
        }
        if let Some(entry) = entry.filter(|entry| !entry.has_left) {
            self.meet_addressee(self.people.name_of(entry.name, key));
        }
        if entry.is_some_and(|entry| entry.floor != before.and_then(|before| before.floor)) {
            self.push(Effect::ShareFloors(group));
        }
        if before.and_then(|before| before.ticket) != entry.and_then(|entry| entry.ticket) {
            self.push(Effect::ShareSubscribers);
        }
    }

    /// Gives the members of one name their handles, which they would otherwise share until they are met.
    fn tell_namesakes_apart(&mut self, group: GroupName, name: Login) {
        let mut namesakes = Vec::from_iter(self.rosters.entries(group).filter(|(_, it)| it.name == name));
        // Whoever was away hears of several at once, and one may be a stranger whom an admin has taken for the member.
        namesakes.sort_by_key(|&(key, entry)| {
            let is_excluded = self.member(group, key).access == Access::Excluded;
            (self.people.is_successor(key), entry.met, is_excluded, Reverse(entry.seen))
        });
        if let [(key, _)] = namesakes[..]
            && People::owns_name(self.people.name_of(name, key))
        {
            return;
        }
        let met = BTreeMap::from_iter(namesakes.iter().map(|(key, entry)| (*key, entry.met)));
        // A view notices a crash sooner than anything else does.
        let mut present = BTreeSet::from_iter(self.company_elsewhere(group));
        present.extend(met.keys().filter(|key| self.rosters.is_here(group, **key)));
        let peers = self.endpoint.certificates().filter(|its| name.is_of(its.name)).map(|its| its.user);
        present.extend(peers.filter(|key| !met.contains_key(key) && self.is_in_reach(*key)));
        self.update_people(|people| {
            namesakes.iter().for_each(|(key, _)| people.know(name, *key));
            for (key, entry) in namesakes {
                // A newcomer hears of the absent members all at once, and has known none of them before another.
                let is_earlier = |other| met.get(&other).is_none_or(|at| *at < entry.met);
                people.note_member(name, key, |other| is_earlier(other) && !present.contains(&other));
            }
        });
    }

    fn make_room(&mut self, group: GroupName, new: (UserKey, RosterEntry)) -> bool {
        while self.rosters.entries(group).count() >= ROSTER_ENTRIES {
            let rank = |entry: &(UserKey, RosterEntry)| self.rosters.rank(group, *entry);
            let lowest = self.rosters.entries(group).min_by_key(rank);
            let Some((key, entry)) = lowest.filter(|lowest| rank(lowest) < rank(&new)) else { return false };
            self.set_entry(group, key, None);
            if entry.ticket.is_some() {
                let user = self.people.name_of(entry.name, key);
                self.notice(None, AccountNotice::KeepFull { group, user });
            }
        }
        true
    }

    fn change_entry(&mut self, group: GroupName, key: UserKey, change: impl FnOnce(&mut RosterEntry)) {
        if let Some(mut entry) = self.rosters.get(group, key) {
            change(&mut entry);
            self.set_entry(group, key, Some(entry));
        }
    }

    /// Notes that another user was in a group at this time of day, unless a later one is known.
    pub(crate) fn note_member(&mut self, group: GroupName, key: UserKey, name: Login, seen: u64) {
        if key != self.me {
            let known = self.rosters.get(group, key).unwrap_or(RosterEntry::new(name, 0));
            self.set_entry(group, key, Some(RosterEntry { seen: known.seen.max(seen), ..known }));
        }
    }

    /// Notes that a user has come into a view of one of the user's computers, or has left the group.
    pub(crate) fn set_staying(&mut self, group: GroupName, key: UserKey, is_staying: bool) {
        let is_expected = self.member(group, key).is_expected();
        let Some(known) = self.rosters.0.get_mut(&group) else { return };
        if is_staying && !is_expected {
            known.staying.insert(key);
        } else {
            known.staying.remove(&key);
        }
    }

    /// Begins a group's next view, or notes that this node is in none.
    pub(crate) fn enrol_view(&mut self, group: GroupName, view: Option<&ViewInfo>, cause: Cause) {
        let (today, me) = (self.time_of_day(), self.me);
        let members = view.iter().flat_map(|view| &view.members);
        let others: Vec<_> =
            members.filter_map(|member| Some((member.key.filter(|key| *key != me)?, member))).collect();
        let Some(known) = self.rosters.0.get_mut(&group) else { return };
        let users: BTreeMap<UserKey, MemberId> =
            others.iter().map(|(key, member)| (*key, member.id)).collect();
        let departed: Vec<UserKey> =
            known.departing.keys().filter(|key| !users.contains_key(key)).copied().collect();
        known.departing.retain(|key, stay| users.get(key) == Some(stay));
        let (mut before, seen_at) =
            known.view.take().map_or((BTreeMap::new(), self.now), |view| (view.users, view.seen_at));
        known.view = view.map(|view| CurrentView { id: view.id, users, is_settled: false, seen_at });
        for (key, member) in others {
            if before.remove(&key) != Some(member.id) {
                let entry =
                    self.rosters.get(group, key).unwrap_or(RosterEntry::new(member.name.into(), today));
                self.set_entry(
                    group,
                    key,
                    Some(RosterEntry { name: member.name.into(), seen: today, ..entry }),
                );
                self.rosters
                    .0
                    .entry(group)
                    .and_modify(|known| _ = known.unrecognised.insert(key, member.id.incarnation));
                self.set_staying(group, key, true);
                self.tell_namesakes_apart(group, member.name.into());
            }
        }
        for key in before.into_keys() {
            self.change_entry(group, key, |entry| entry.seen = today);
            match cause {
                Cause::Leave | Cause::Join => self.set_staying(group, key, false),
                // The user is only cut off.
                Cause::Merge | Cause::Suspected => {}
            }
            let heard = self.rosters.0.get_mut(&group).and_then(|known| known.doubted.remove(&key));
            if heard.is_some_and(|heard| self.now.since(heard) <= STALE_FOR) {
                self.note_departure(group, key, None, today);
            }
        }
        // The other computers may have said where they are before this one was in the group.
        for key in Vec::from_iter(self.company_elsewhere(group)) {
            self.set_staying(group, key, true);
        }
        for key in departed {
            self.report_departure(group, key);
        }
        self.recognise_members();
    }

    /// Expects the users back whose programs turn out to sync. Only those say when their user leaves for good.
    pub(crate) fn recognise_members(&mut self) {
        let mut nodes = Vec::new();
        for (&group, known) in &mut self.rosters.0 {
            known.unrecognised.retain(|_, node| self.endpoint.certificate(*node).is_some());
            nodes.extend(known.unrecognised.iter().map(|(&key, &node)| (group, key, node)));
        }
        for (group, key, node) in nodes {
            if self.is_capable(node) {
                self.expect_back(group, key, true);
            }
        }
    }

    /// Gives floors to the users of the views in which this node has caught up, and notes from time to time who is here.
    pub(crate) fn settle_rosters(&mut self) {
        let is_due = |group: &GroupName| {
            let is_open = |view: &CurrentView| !view.is_settled || self.now.since(view.seen_at) >= SEEN_EVERY;
            self.rosters.view(*group).is_some_and(is_open) && self.endpoint.is_caught_up(*group)
        };
        for group in Vec::from_iter(self.rosters.0.keys().copied().filter(is_due)) {
            self.settle_roster(group);
        }
    }

    fn settle_roster(&mut self, group: GroupName) {
        let (today, above_past) = (self.time_of_day(), self.sort_times.above_past(group));
        let Some(known) = self.rosters.0.get_mut(&group) else { return };
        let GroupRoster { view: Some(view), is_rejoined, is_behind, .. } = known else { return };
        let is_behind = *is_behind;
        let is_stale = self.now.since(view.seen_at) >= SEEN_EVERY;
        if is_stale {
            view.seen_at = self.now;
        }
        view.is_settled = true;
        let users: Vec<UserKey> = view.users.keys().copied().collect();
        // The others still have the user's former floor. In a secret group, her absence takes the place of that.
        if std::mem::take(is_rejoined) && self.absence_end(group).is_none() {
            self.append(JournalRecord::Horizon { chat: Chat::Group(group), sort_time: above_past });
        }
        if !users.is_empty() || self.company_elsewhere(group).next().is_some() {
            self.end_absence(group);
        }
        for key in users {
            // A node that is behind waits for `agree_on_floor`.
            let needs_floor = !is_behind && self.rosters.get(group, key).is_some_and(|it| it.floor.is_none());
            let first_floor = needs_floor.then(|| self.newcomers_floor(group));
            self.change_entry(group, key, |entry| {
                entry.floor = entry.floor.or(first_floor);
                if is_stale {
                    entry.seen = today;
                }
            });
        }
    }

    /// Returns the floor for a user who has just come into the view. Catching up has brought that user the recent messages.
    ///
    /// That takes them from one member, who has not heard of those that follow a gap here. So sync must bring these.
    fn newcomers_floor(&self, group: GroupName) -> u64 {
        let labels = self.endpoint.labels_after_gaps(group);
        let times = labels.into_iter().filter_map(|label| stamp::sort_time(label));
        // An old letter makes its messages the last to arrive, but no recent ones.
        let recent_from = self.sort_times.recent_from(group);
        times.filter(|time| *time >= recent_from).fold(self.sort_times.above_past(group), u64::min)
    }

    /// Returns the roster for a member of the view. If that one has no floor yet, it learns the lowest that it can get.
    pub(crate) fn roster_for(
        &self,
        group: GroupName,
        member: UserKey,
    ) -> impl Iterator<Item = (UserKey, RosterEntry)> {
        self.rosters.entries(group).filter_map(move |(key, mut entry)| {
            if key == member {
                entry.floor.get_or_insert_with(|| self.newcomers_floor(group));
            }
            (entry.floor.is_some() || !entry.has_left).then_some((key, entry))
        })
    }

    /// Gives a floor to a member of the view who has none, because this node is behind. `own` is this user's floor there.
    ///
    /// After a year away, this node's last message may be much older than the member's joining. But `own` lies above what the
    /// member had when the two met, and so above all that was written before the member joined.
    pub(crate) fn agree_on_floor(&mut self, group: GroupName, member: UserKey, own: u64) {
        if self.rosters.get(group, member).is_some_and(|entry| entry.floor.is_some()) {
            return;
        }
        let floor = self.newcomers_floor(group).max(own);
        self.change_entry(group, member, |entry| entry.floor = Some(floor));
    }

    /// Takes in the roster of a member. Returns the users whose floors are lower now, each with the new one.
    ///
    /// The member could hand over all that it may read itself, so it can lower floors down to its own.
    pub(crate) fn merge_roster(
        &mut self,
        group: GroupName,
        member: UserKey,
        theirs: &[(UserKey, RosterEntry)],
    ) -> Vec<(UserKey, u64)> {
        let (today, mut lowered) = (self.time_of_day(), Vec::new());
        let floor =
            if member == self.me { Some(0) } else { self.rosters.get(group, member).and_then(|it| it.floor) };
        let Some(limit) = floor else { return lowered };
        let me = self.me;
        for &(key, told) in theirs.iter().filter(|(key, _)| ![me, member].contains(key)) {
            // A member who has missed a removal may take the removed user's next key for a successor.
            let is_outsider = match self.member(group, key).access {
                Access::Open | Access::Entitled => false,
                Access::Excluded | Access::Unknown => member != me,
            };
            if is_outsider && told.has_left && self.rosters.get(group, key).is_none() {
                continue;
            }
            let mut entry = self.rosters.get(group, key).unwrap_or(RosterEntry::new(told.name, 0));
            // Without a floor, this node has only heard of the user.
            if !self.rosters.is_here(group, key) && (told.seen > entry.seen || entry.floor.is_none()) {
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
        self.rosters.0.entry(group).and_modify(|known| _ = known.unrecognised.remove(&key));
        self.change_entry(group, key, |entry| entry.has_left = !is_expected);
    }

    /// Notes that a user has left a group for good at this time, unless the user is back with another stay.
    pub(crate) fn note_departure(&mut self, group: GroupName, key: UserKey, stay: Option<MemberId>, at: u64) {
        let present = self.rosters.view(group).and_then(|view| view.users.get(&key).copied());
        let Some(entry) = self.rosters.get(group, key) else { return };
        if present.is_some() && present != stay {
            self.rosters.0.entry(group).and_modify(|known| _ = known.doubted.insert(key, self.now));
            return;
        }
        self.expect_back(group, key, false);
        self.set_staying(group, key, false);
        // A roster with an earlier time does not bring the user back.
        let seen = at.min(self.time_of_day()).max(entry.seen);
        self.set_entry(group, key, Some(RosterEntry { has_left: true, ticket: None, seen, ..entry }));
        match present {
            _ if entry.has_left => {}
            // The view without the member comes after its last messages, and the report with that view.
            Some(stay) => {
                _ = self.rosters.0.entry(group).and_modify(|known| _ = known.departing.insert(key, stay))
            }
            None => self.report_departure(group, key),
        }
    }

    fn report_departure(&mut self, group: GroupName, key: UserKey) {
        if let Some(entry) = self.rosters.get(group, key) {
            self.notice(None, Notice::MemberLeft { group, user: self.people.name_of(entry.name, key) });
        }
    }

    /// Ends the entries of a retired key. Its successor inherits the floors, but is not expected before it is let in.
    pub(crate) fn pass_entries_on(&mut self, retirement: &Retirement) {
        let Retirement { old, new, .. } = *retirement;
        let rivals = self.people.descendants(old);
        for group in Vec::from_iter(self.rosters.0.keys().copied()) {
            let own = self.rosters.get(group, old).filter(|it| !it.has_left || self.people.is_successor(old));
            // An earlier statement has ended the old entry already.
            let inherited = own.or_else(|| {
                let others = rivals.iter().filter(|rival| **rival != new);
                others.filter_map(|rival| self.rosters.get(group, *rival)).next()
            });
            if old != self.me {
                self.set_entry(group, old, None);
            }
            let Some(inherited) = inherited.filter(|entry| new != self.me && entry.name == retirement.name)
            else {
                continue;
            };
            match self.rosters.get(group, new) {
                None => self.set_entry(
                    group,
                    new,
                    Some(RosterEntry { has_left: true, ticket: None, ..inherited }),
                ),
                Some(entry) if retirement.is_acceptance() => {
                    self.set_entry(
                        group,
                        new,
                        Some(RosterEntry { floor: lowest(entry.floor, inherited.floor), ..entry }),
                    );
                }
                Some(_) => {}
            }
        }
    }

    /// Ends the entries of these users. One who is invited again is a newcomer.
    pub(crate) fn strike_off(&mut self, group: GroupName, is_out: impl Fn(UserKey, Member) -> bool) {
        let keys = self.rosters.entries(group).map(|(key, _)| key);
        for key in Vec::from_iter(keys.filter(|&key| is_out(key, self.member(group, key)))) {
            self.set_entry(group, key, None);
        }
    }

    /// Takes removed users off the roster again. The last view under the old key, or a member who has missed the news, brings them back.
    pub(crate) fn strike_off_removed(&mut self, group: GroupName) {
        self.strike_off(group, |_, member| member.belonging == Belonging::Removed && !member.is_here);
    }

    /// Makes a member known whom the user names, and has never met.
    pub(crate) fn meet_absent(&mut self, user: UserName) {
        if self.people.key(user).is_some() {
            return;
        }
        let mut expected = self.rosters.groups().flat_map(|group| self.members(group, Member::is_expected));
        let found = expected.find(|(key, entry)| self.people.name_of(entry.name, *key) == user);
        drop(expected);
        if let Some((key, _)) = found {
            self.update_people(|people| people.know(user, key));
        }
    }

    /// Does the same if the user has written to a member before learning of him. Carriers and other computers need his key.
    fn meet_addressee(&mut self, user: UserName) {
        if self.people.key(user).is_none() && self.sort_times.has_messages(Chat::User(user)) {
            self.meet_absent(user);
            self.push(Effect::ShareFacts);
        }
    }

    /// Returns the members who are with none of the user's computers, by name.
    pub(crate) fn away(&self, group: GroupName) -> Vec<AwayMember> {
        self.absent(group, &self.company_elsewhere(group).collect())
    }

    /// Returns the members who are not in this node's view, by name.
    pub(crate) fn outside_view(&self, group: GroupName) -> impl Iterator<Item = UserName> + use<> {
        self.absent(group, &BTreeSet::new()).into_iter().map(|member| member.name)
    }

    fn absent(&self, group: GroupName, except: &BTreeSet<UserKey>) -> Vec<AwayMember> {
        let today = self.time_of_day();
        let mut away = Vec::new();
        for (key, entry) in self.members(group, Member::is_away) {
            if !except.contains(&key) {
                away.push(AwayMember {
                    name: self.people.name_of(entry.name, key),
                    last_seen: if entry.seen > today { today - today % MINUTE } else { entry.seen },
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
