//! Seats in groups, if several trackers share one store.
//!
//! News of a join takes a moment, so two trackers could give away the same place. Therefore each group has ten **seats** in
//! the store, and a join takes one. It does so on the condition that all seats which seem free are free. Otherwise the
//! store returns who has them, and the tracker decides again.
//!
//! A tracker frees a seat when its user leaves the group or the tracker. Like entries about users, seats end with their
//! tracker. Until then, the others free those of users who have moved and left the group. Members who only report a group
//! take no seat, but count as well.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, UserName};
use decury::base::limits::{GROUPS_MAX, MEMBERS_MAX};
use serde::{Deserialize, Serialize};

use super::{Directory, SessionId, SignedInUser};
use crate::store::{KeyValue, LIVE, StoreChange, TrackerNumber};

/// The part of a key between [`LIVE`] and a seat's number. The group's name follows.
pub(super) const SEAT: &str = "seat/";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Seat {
    group: GroupName,
    number: usize,
}

/// The value of a seat that is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SeatHolder {
    tracker: TrackerNumber,
    name: UserName,
    /// When the user signed in. It also keeps a late change from taking the seat of a user who has left and returned.
    since_us: u64,
}

/// The seats that are taken, as far as this tracker knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Seats {
    holders: BTreeMap<Seat, SeatHolder>,
    /// The same seats, by user.
    held: BTreeMap<UserName, BTreeSet<Seat>>,
    /// The joins that wait for the store.
    joining: BTreeMap<SessionId, GroupName>,
}

impl Seat {
    fn all(group: GroupName) -> impl Iterator<Item = Seat> {
        (0..MEMBERS_MAX).map(move |number| Seat { group, number })
    }

    fn key(self) -> String {
        format!("{LIVE}{SEAT}{}/{}", self.number, self.group)
    }

    fn entry(self, holder: Option<&SeatHolder>) -> KeyValue {
        (self.key(), holder.map(|holder| postcard::to_stdvec(holder).unwrap_or_default()))
    }
}

impl Seats {
    /// Sets the holder of a seat, and returns the former one.
    fn replace(&mut self, seat: Seat, holder: Option<SeatHolder>) -> Option<SeatHolder> {
        let former = self.holders.remove(&seat);
        if let Some(former) = former
            && let Some(held) = self.held.get_mut(&former.name)
        {
            held.remove(&seat);
            if held.is_empty() {
                self.held.remove(&former.name);
            }
        }
        if let Some(holder) = holder {
            self.holders.insert(seat, holder);
            self.held.entry(holder.name).or_default().insert(seat);
        }
        former
    }

    /// Returns the keys of all seats in the store.
    pub(super) fn keys(&self) -> impl Iterator<Item = String> {
        self.holders.keys().map(|seat| seat.key())
    }
}

impl Directory {
    /// Returns the change that takes a seat for a join; `None` if the join needs none, or is to be refused.
    ///
    /// [`Directory::end_join`] must follow it.
    pub fn plan_join(&mut self, session: SessionId, group: GroupName) -> Option<StoreChange> {
        let (tracker, name) = (self.shared.me()?, *self.sessions.get(&session)?);
        let SignedInUser { ref groups, since_us, .. } = *self.users.get(&name)?;
        if groups.contains(&group) || self.may_join(name, group).is_err() {
            return None;
        }
        let usable: Vec<Seat> = self.seats_for(name, group).collect();
        // The user may still have one from a former tracker, or from an attempt whose answer was lost.
        let seat = usable.iter().find(|seat| self.seat_user(**seat).is_some()).or(usable.first())?;
        let expected = usable.iter().map(|seat| seat.entry(self.seats.holders.get(seat))).collect();
        let writes = vec![seat.entry(Some(&SeatHolder { tracker, name, since_us }))];
        self.seats.joining.insert(session, group);
        Some(StoreChange { expected, writes, ..StoreChange::default() })
    }

    /// Handles the end of a change of [`Directory::plan_join`]. Unless the join is applied now, its seat is freed.
    pub fn end_join(&mut self, session: SessionId) {
        self.seats.joining.remove(&session);
        if let Some(name) = self.sessions.get(&session) {
            self.shared.note_change(*name);
        }
    }

    /// Handles a seat's entry, whose key goes on with `rest`. Returns `None` if it is invalid.
    pub(super) fn handle_seat(&mut self, rest: &str, value: Option<&[u8]>) -> Option<()> {
        let (number, group) = rest.split_once('/')?;
        let seat = Seat { group: group.parse().ok()?, number: number.parse().ok()? };
        let holder = value.map(postcard::from_bytes::<SeatHolder>).transpose().ok()?;
        let former = self.seats.replace(seat, holder);
        former.into_iter().chain(holder).for_each(|holder| self.shared.note_change(holder.name));
        Some(())
    }

    /// Returns the users who have seats in a group.
    pub(super) fn seated(&self, group: GroupName) -> impl Iterator<Item = UserName> {
        Seat::all(group).filter_map(|seat| self.seat_user(seat))
    }

    /// Whether a group has a seat for this user. It may lack one with nine members, since one who moves can have two.
    pub(super) fn has_seat_for(&self, name: UserName, group: GroupName) -> bool {
        self.seats_for(name, group).next().is_some()
    }

    /// Returns the seats of a group that no other user has.
    fn seats_for(&self, name: UserName, group: GroupName) -> impl Iterator<Item = Seat> {
        Seat::all(group).filter(move |seat| self.seat_user(*seat).is_none_or(|user| user == name))
    }

    /// Returns the user who has a seat. There is none if it is certain that the user no longer needs it.
    fn seat_user(&self, seat: Seat) -> Option<UserName> {
        let SeatHolder { tracker, name, since_us, .. } = *self.seats.holders.get(&seat)?;
        let user = self.users.get(&name);
        let is_in_group = |user: &SignedInUser| {
            user.groups.contains(&seat.group) || self.seats.joining.get(&user.session) == Some(&seat.group)
        };
        let is_needed = match Some(tracker) == self.shared.me() {
            true => {
                user.is_some_and(|user| user.connected && !user.session.is_elsewhere() && is_in_group(user))
            }
            // News of the join may still be on its way, unless the user has signed in again since.
            false => user.is_none_or(|user| user.since_us <= since_us || is_in_group(user)),
        };
        is_needed.then_some(name)
    }

    /// Adds to a change that it frees the seats which a user no longer needs.
    pub(super) fn free_seats(&self, name: UserName, change: &mut StoreChange) {
        let held = self.seats.held.get(&name).into_iter().flatten();
        // A transaction has a limited size. Further seats follow in the next one.
        for seat in held.filter(|seat| self.seat_user(**seat).is_none()).take(GROUPS_MAX) {
            change.expected.push(seat.entry(self.seats.holders.get(seat)));
            change.writes.push(seat.entry(None));
        }
    }
}
