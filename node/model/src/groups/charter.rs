//! Who may remove users from a secret group, who has been removed, and the key that follows from that.
//!
//! A charter is a set of signed entries that only grows, so members who exchange theirs end with the same one. Each
//! removal brings a secret that the removed user does not get, and the group's key is a hash of all of them. So removals
//! on two sides of a partition need no agreement. Each key ends in a hash of the founder's key, which proves the founder to
//! all who have it.

use std::collections::BTreeSet;

use crate::Login;
use decury::base::id::GroupId;
use decury::identity::{GroupKey, Signature, UserKey, UserSecret};
use decury::order::Order;
use ring::digest;
use serde::{Deserialize, Serialize};

/// The number of entries in a charter, so that it fits one message.
pub const CHARTER_MAX: usize = 24;
/// The number of users who get a group's new key.
pub const KEY_HOLDERS_MAX: usize = 32;
/// The room for entries that were made at the same time as the last ones.
const CONCURRENT_MAX: usize = 8;
/// The number of combinations of removals whose keys are worked out.
const STATES_MAX: usize = 128;
const PURPOSE: &str = "charter";

type Half = [u8; 16];

/// The founder of a secret group, and what has been decided since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Charter {
    founder: UserKey,
    /// Tells the founder's groups apart.
    lineage: Half,
    entries: Vec<Entry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    by: UserKey,
    decision: Decision,
    signature: Signature,
}

/// The content of an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    /// The founder, or an admin who leaves, lets this user remove others.
    Admin(UserKey, Login),
    /// A user is removed.
    Removal(Removal),
}

/// The removal of a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    pub key: UserKey,
    pub name: Login,
    /// The id that the group had before.
    pub left: GroupId,
    /// The part of the next keys that the user lacks.
    pub secret: Half,
    /// The users who get those keys. The removed key itself gets none, and [says something else](Removal::is_replacement).
    pub stay: Vec<UserKey>,
    /// The users who were removed before, once for each removal. They stay so if the admin who did it is removed. One who is
    /// also in `stay` has been invited again.
    pub gone: Vec<UserKey>,
}

impl Removal {
    /// Notes that the key goes only because its user has a new one.
    ///
    /// All releases sign and pass on the same fields, so the key stands among those who stay. That lets it in nowhere, unless
    /// it is also in `gone`. The new key, if it is among them, stands there twice.
    pub fn set_replacement(&mut self, is_successor: impl Fn(UserKey) -> bool) {
        if self.stay.len() < KEY_HOLDERS_MAX && !self.gone.contains(&self.key) {
            self.stay.push(self.key);
            self.stay.extend(self.stay.iter().copied().find(|key| is_successor(*key)));
            self.stay.truncate(KEY_HOLDERS_MAX);
        }
    }

    /// Returns the key that the admin has accepted in the place of the removed one, if the removal names it.
    pub fn successor(&self) -> Option<UserKey> {
        let (last, others) = self.stay.split_last()?;
        (self.is_replacement() && others.contains(last)).then_some(*last)
    }

    /// Whether the key goes only because its user has a new one.
    pub fn is_replacement(&self) -> bool {
        self.stay.contains(&self.key)
    }
}

fn hash(parts: &[&[u8]]) -> Half {
    let mut half = [0; 16];
    half.copy_from_slice(&digest::digest(&digest::SHA256, &parts.concat()).as_ref()[..16]);
    half
}

fn first_half(key: GroupKey) -> Half {
    key.to_bytes().first_chunk().copied().unwrap_or_default()
}

impl Charter {
    /// Returns the first key of a new group.
    pub fn first_key(founder: UserKey, random: Half) -> GroupKey {
        Charter::empty(founder, random).key_with(random)
    }

    /// Returns the charter of a group that still has its first key, if this user has founded it.
    pub fn founded(founder: UserKey, key: GroupKey) -> Option<Charter> {
        Some(Charter::empty(founder, first_half(key))).filter(|charter| charter.fits(key))
    }

    fn empty(founder: UserKey, random: Half) -> Charter {
        Charter { founder, lineage: hash(&[b"decury lineage", &random]), entries: Vec::new() }
    }

    /// Returns this charter without entries, to merge checked ones into.
    pub fn blank(&self) -> Charter {
        Charter { entries: Vec::new(), ..*self }
    }

    fn key_with(&self, secret: Half) -> GroupKey {
        let mut key = [0; 32];
        key[..16].copy_from_slice(&secret);
        key[16..].copy_from_slice(&hash(&[b"decury founder", &self.founder.0, &self.lineage, &secret]));
        GroupKey::from_bytes(key)
    }

    /// Whether this is a key that the group has had, or may get.
    pub fn fits(&self, key: GroupKey) -> bool {
        self.key_with(first_half(key)) == key
    }

    /// Returns the group's key, unless it still has its first one.
    pub fn key(&self) -> Option<GroupKey> {
        let secrets: BTreeSet<Half> = self.removals().map(|(_, removal)| removal.secret).collect();
        let secrets: Vec<u8> = secrets.into_iter().flatten().collect();
        (!secrets.is_empty()).then(|| self.key_with(hash(&[b"decury key", &secrets])))
    }

    /// Returns the ids that the group can have had at members who knew only some of the removals.
    ///
    /// Signatures and letters name these ids, and may arrive before anything that their authors tell.
    pub fn ids(&self, order: Order) -> BTreeSet<GroupId> {
        let removals = || self.entries.iter().filter(|entry| matches!(entry.decision, Decision::Removal(_)));
        let id = |known: u64| {
            let entries =
                removals().zip(0..).filter(|(_, at)| known >> at & 1 == 1).map(|(it, _)| it.clone());
            Charter { entries: entries.collect(), ..*self }.key().map(|key| key.group(order))
        };
        // Each state has a bit for each known removal. A removal comes with those that its author knew.
        let (mut states, mut next) = (vec![(0, None)], 0);
        while let Some(&(known, _)) = states.get(next).filter(|_| states.len() < STATES_MAX) {
            // The first id does not follow from the charter, so each author's first removal may have left it.
            let mut authors = BTreeSet::new();
            for ((by, removal), at) in self.all_removals().zip(0..) {
                let is_left = |&(part, id): &(u64, _)| part & !known == 0 && id == Some(removal.left);
                let more = known | 1 << at;
                if (authors.insert(by) || states.iter().any(is_left)) && states.iter().all(|it| it.0 != more)
                {
                    states.push((more, id(more)));
                }
            }
            next += 1;
        }
        let left = self.all_removals().map(|(_, removal)| removal.left);
        states.into_iter().filter_map(|(_, id)| id).chain(left).collect()
    }

    pub fn founder(&self) -> UserKey {
        self.founder
    }

    /// Returns the users who were made admins, also removed ones.
    pub fn admins(&self) -> impl Iterator<Item = (UserKey, Login)> {
        self.entries.iter().filter_map(|entry| match entry.decision {
            Decision::Admin(key, name) => Some((key, name)),
            Decision::Removal(_) => None,
        })
    }

    fn has_office(&self, user: UserKey) -> bool {
        user == self.founder || self.admins().any(|(admin, _)| admin == user)
    }

    /// Whether a user may remove others.
    pub fn may_remove(&self, user: UserKey) -> bool {
        self.has_office(user) && !self.dismissed().contains(&user) && !self.gone().contains(&user)
    }

    fn all_removals(&self) -> impl Iterator<Item = (UserKey, &Removal)> {
        self.entries.iter().filter_map(|entry| match &entry.decision {
            Decision::Removal(removal) => Some((entry.by, removal)),
            Decision::Admin(..) => None,
        })
    }

    /// Returns the users whom the founder has removed, and the admins who owe their office to those alone.
    fn dismissed(&self) -> BTreeSet<UserKey> {
        let by_founder = self.all_removals().filter(|(by, _)| *by == self.founder);
        let mut dismissed: BTreeSet<UserKey> = by_founder.map(|(_, removal)| removal.key).collect();
        let mut in_office = vec![self.founder];
        let mut next = 0;
        while let Some(&by) = in_office.get(next) {
            for entry in self.entries.iter().filter(|entry| entry.by == by) {
                if let Decision::Admin(admin, _) = entry.decision
                    && !dismissed.contains(&admin)
                    && !in_office.contains(&admin)
                {
                    in_office.push(admin);
                }
            }
            next += 1;
        }
        dismissed.extend(self.admins().map(|(admin, _)| admin).filter(|admin| !in_office.contains(admin)));
        dismissed
    }

    /// Returns the removals that count, each with its author. Those of an admin whom the founder has removed do not.
    pub fn removals(&self) -> impl Iterator<Item = (UserKey, &Removal)> {
        let dismissed = self.dismissed();
        self.all_removals().filter(move |(by, _)| !dismissed.contains(by))
    }

    /// Returns this charter without the entries of some users.
    #[must_use]
    pub fn without(&self, is_left_out: impl Fn(UserKey) -> bool) -> Charter {
        Charter {
            entries: self.entries.iter().filter(|entry| !is_left_out(entry.by)).cloned().collect(),
            ..*self
        }
    }

    /// Returns the removed users, except those who were members again at a later removal.
    pub fn gone(&self) -> BTreeSet<UserKey> {
        let ratified =
            self.removals().filter(|(by, _)| *by == self.founder).flat_map(|(_, removal)| &removal.gone);
        let ever = self.removals().map(|(_, removal)| removal.key).chain(ratified.copied());
        ever.filter(|user| !self.is_back(*user)).collect()
    }

    fn times_removed(&self, user: UserKey) -> usize {
        self.all_removals().filter(|(_, removal)| removal.key == user).count().max(1)
    }

    /// Whether someone who knew of all removals of a user has promised that user a key.
    fn is_back(&self, user: UserKey) -> bool {
        let knows_all = |removal: &Removal| {
            removal.gone.iter().filter(|key| **key == user).count() >= self.times_removed(user)
        };
        self.removals().any(|(_, removal)| removal.stay.contains(&user) && knows_all(removal))
    }

    /// Returns [`Removal::gone`] for a new removal.
    pub fn removed_so_far(&self) -> Vec<UserKey> {
        let gone =
            self.gone().into_iter().flat_map(|user| std::iter::repeat_n(user, self.times_removed(user)));
        gone.take(CHARTER_MAX + CONCURRENT_MAX).collect()
    }

    /// Returns the users whom removals have promised the new key, and who have not been removed since.
    pub fn staying(&self) -> BTreeSet<UserKey> {
        let named: BTreeSet<UserKey> =
            self.removals().flat_map(|(_, removal)| &removal.stay).copied().collect();
        &named - &self.gone()
    }

    /// Whether there is room for a new decision.
    pub fn has_room(&self) -> bool {
        self.entries.len() < CHARTER_MAX
    }

    /// Adds a decision of this user, who must be entitled to it.
    pub fn decide(&mut self, user: &UserSecret, decision: Decision) {
        let signature = user.sign(PURPOSE, &self.signed(&decision));
        self.entries.push(Entry { by: user.key(), decision, signature });
    }

    fn signed(&self, decision: &Decision) -> Vec<u8> {
        postcard::to_stdvec(&(self.founder, self.lineage, decision)).unwrap_or_default()
    }

    /// Adds the genuine entries of another member's charter for the same group.
    ///
    /// An admin's entries leave room for the founder's, so that the founder can still remove that admin. Returns whether
    /// there was room for all.
    pub fn merge(&mut self, other: &Charter) -> bool {
        let mut is_whole = true;
        let (founders, admins): (Vec<&Entry>, _) =
            other.entries.iter().partition(|entry| entry.by == self.founder);
        for entry in founders.into_iter().chain(admins) {
            let is_founders = entry.by == self.founder;
            let is_entitled = match &entry.decision {
                Decision::Admin(..) => self.has_office(entry.by),
                Decision::Removal(removal) => removal.key != self.founder && self.has_office(entry.by),
            };
            let room = CHARTER_MAX + if is_founders { CONCURRENT_MAX } else { CONCURRENT_MAX / 2 };
            if is_entitled
                && !self.entries.contains(entry)
                && entry.by.verifies(PURPOSE, &self.signed(&entry.decision), &entry.signature)
            {
                if self.entries.len() < room {
                    self.entries.push(entry.clone());
                } else {
                    is_whole = false;
                }
            }
        }
        is_whole
    }

    /// Whether the founder may still add a removal, although there is no room for other decisions.
    pub fn has_reserve(&self) -> bool {
        self.entries.len() < CHARTER_MAX + CONCURRENT_MAX
    }

    pub(crate) fn is_bounded(&self) -> bool {
        let most = CHARTER_MAX + CONCURRENT_MAX;
        let fits = |removal: &Removal| removal.stay.len() <= KEY_HOLDERS_MAX && removal.gone.len() <= most;
        self.entries.len() <= most && self.all_removals().all(|(_, removal)| fits(removal))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(n: u8) -> UserSecret {
        UserSecret::from_bytes(&[n; 32])
    }

    fn removing(charter: &Charter, by: u8, whom: u8) -> Charter {
        let stay = (1..=6).map(|n| user(n).key()).filter(|key| !charter.gone().contains(key)).collect();
        removing_with(charter, by, whom, stay)
    }

    fn removing_with(charter: &Charter, by: u8, whom: u8, stay: Vec<UserKey>) -> Charter {
        let gone = charter.removed_so_far();
        let (key, name) = (user(whom).key(), "x".parse().unwrap());
        let mut charter = charter.clone();
        let removal = Removal { key, name, left: GroupId(1), secret: [16 * by + whom; 16], stay, gone };
        charter.decide(&user(by), Decision::Removal(removal));
        charter
    }

    fn merged(one: &Charter, other: &Charter) -> Charter {
        let mut both = one.clone();
        both.merge(other);
        both
    }

    /// User 1 has founded the group, and user 2 is an admin.
    fn with_admin() -> Charter {
        let mut charter =
            Charter::founded(user(1).key(), Charter::first_key(user(1).key(), [7; 16])).unwrap();
        charter.decide(&user(1), Decision::Admin(user(2).key(), "bob".parse().unwrap()));
        charter
    }

    #[test]
    fn a_merge_says_when_concurrent_removals_do_not_fit() {
        let side =
            |by, users: std::ops::Range<u8>| users.fold(with_admin(), |it, whom| removing(&it, by, whom));
        let mut full = side(1, 10..33);
        assert!(!full.has_room());
        assert!(full.merge(&side(2, 40..44)));
        assert!(!full.merge(&side(2, 40..45)));
        assert!(full.has_reserve() && full.is_bounded());
    }

    #[test]
    fn a_user_who_was_invited_again_stays_until_removed_again() {
        let (eve, first) = (user(3).key(), removing(&with_admin(), 1, 3));
        let unaware = removing(&with_admin(), 2, 4);
        assert!(merged(&first, &unaware).gone().contains(&eve));
        let back = removing_with(&first, 1, 5, vec![eve]);
        assert!(back.staying().contains(&eve));
        let again = removing(&back, 2, 3);
        assert!(again.gone().contains(&eve) && removing(&again, 1, 6).gone().contains(&eve));
        assert!(removing_with(&again, 1, 6, vec![eve]).staying().contains(&eve));
    }

    #[test]
    fn every_key_proves_the_founder() {
        let first = Charter::first_key(user(1).key(), [7; 16]);
        assert_eq!(Charter::founded(user(2).key(), first), None);
        assert_eq!(Charter::founded(user(1).key(), GroupKey::from_bytes([7; 32])), None);
        let later = removing(&with_admin(), 1, 3).key().unwrap();
        assert!(later != first && with_admin().fits(later));
        assert!(!with_admin().fits(Charter::first_key(user(1).key(), [8; 16])));
    }

    #[test]
    fn removals_on_two_sides_give_a_key_that_neither_removed_user_has_had() {
        let (left, right) = (removing(&with_admin(), 1, 3), removing(&with_admin(), 2, 4));
        let both = merged(&left, &right);
        assert_eq!(both.key(), merged(&right, &left).key());
        assert!(both.key() != left.key() && both.key() != right.key());
        let ids = both.ids(Order::Fifo);
        assert!([&left, &right].iter().all(|side| ids.contains(&side.key().unwrap().group(Order::Fifo))));
        assert_eq!(both.gone(), [3, 4].map(|n| user(n).key()).into());
        assert!(both.staying().is_disjoint(&both.gone()) && both.staying().len() == 4);
    }

    #[test]
    fn an_admin_names_a_successor_who_falls_with_that_admin() {
        let mut handed_on = with_admin();
        handed_on.decide(&user(2), Decision::Admin(user(3).key(), "cid".parse().unwrap()));
        let both = merged(&with_admin(), &removing(&handed_on, 3, 4));
        assert_eq!(both.gone(), [user(4).key()].into());
        let dismissed = merged(&both, &removing(&with_admin(), 1, 2));
        assert!(!dismissed.may_remove(user(3).key()));
        assert_eq!(dismissed.gone(), [user(2).key()].into());
    }

    #[test]
    fn only_the_founder_and_admins_remove_and_a_removed_admin_cannot_strike_back() {
        let charter = with_admin();
        let mut usurped = charter.clone();
        usurped.decide(&user(3), Decision::Admin(user(3).key(), "eve".parse().unwrap()));
        for forged in [removing(&usurped, 3, 4), removing(&charter, 2, 1)] {
            assert_eq!(merged(&charter, &forged), charter);
        }
        let earlier = removing(&charter, 2, 5);
        let dismissed = removing(&earlier, 1, 2);
        let both = merged(&dismissed, &removing(&earlier, 2, 6));
        assert_eq!((both.key(), both.gone()), (dismissed.key(), [2, 5].map(|n| user(n).key()).into()));
        assert!(!both.may_remove(user(2).key()));
    }
}
