//! Says what a key is to a group. No other code decides whether a key is in a group, has left it, or may read it.
//!
//! The answer has three sources: the retired keys, the group's facts, and this computer's roster with its view. A [`Member`] is
//! worked out from them at each call, and is never stored.
//!
//! A node often does not know. Say Dee has just joined a group from which Eve was removed, and gets Eve's old subscription with the
//! history, before the facts. She must not take that for a yes, and write to Eve's mailbox. Nor must she take it for a no, and drop
//! Bob's subscription. So [`Belonging::Unheard`] and [`Access::Unknown`] neither grant anything nor delete anything.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName, UserName};
use decury::identity::UserKey;
use decury_model::groups::roster::RosterEntry;

use super::Core;

/// What another user's key is to a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) belonging: Belonging,
    pub(crate) access: Access,
    /// Whether one of the user's computers is in this node's view.
    pub(crate) is_here: bool,
}

/// The first of these that applies to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Belonging {
    /// Another key has replaced it.
    Retired,
    /// An admin has removed the user or her host, and no one has invited her again.
    Removed,
    /// The user has signed her departure, and none of her computers is still in the view.
    Left,
    /// The user is a member until she says otherwise, also while she is away.
    Expected,
    /// The roster has the user, and does not expect her back: a guest, a program, a successor who waits, or one merely heard of.
    Known,
    /// The roster lacks the user. She may have joined in this node's absence.
    Unheard,
}

/// Whether a key may read a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// The group is no secret one.
    Open,
    /// The user has the group's present key, or was promised it.
    Entitled,
    /// The group has got a new key, and the user is not among those who have it.
    Excluded,
    /// As far as this node knows, the group still has its first key, and so has left no one out. The facts may not have arrived.
    Unknown,
}

impl Belonging {
    /// Whether the user is in the group or has been, and no one has shut her out.
    pub(crate) fn is_listed(self) -> bool {
        match self {
            Belonging::Left | Belonging::Expected | Belonging::Known => true,
            Belonging::Retired | Belonging::Removed | Belonging::Unheard => false,
        }
    }
}

impl Member {
    pub(crate) fn is_expected(self) -> bool {
        self.belonging == Belonging::Expected
    }

    /// Whether the user is expected back, and is not here.
    pub(crate) fn is_away(self) -> bool {
        self.is_expected() && !self.is_here
    }

    /// Whether the user is sure to get none of the group's messages any more.
    fn is_out(self) -> bool {
        match self.belonging {
            Belonging::Removed | Belonging::Left => true,
            Belonging::Unheard => self.access == Access::Excluded,
            // The messages for a retired key wait for its successor.
            Belonging::Retired | Belonging::Expected | Belonging::Known => false,
        }
    }

    /// Whether the key is known to read the group now, whatever this user thinks of it.
    pub(crate) fn can_read(self) -> bool {
        match self.access {
            Access::Entitled => true,
            Access::Open | Access::Excluded | Access::Unknown => self.is_here,
        }
    }
}

/// What follows from a group's facts. The part `facts` derives it anew at each change, and nothing else writes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Published {
    /// The ids that the group had under earlier keys.
    pub(crate) earlier: Vec<GroupId>,
    /// The users who have the present key, or were promised it.
    pub(crate) entitled: BTreeSet<UserKey>,
    /// The users whom a removal keeps out, and their visitors.
    pub(crate) removed: BTreeSet<UserKey>,
    /// The users whose last word is that they have left.
    pub(crate) departed: BTreeSet<UserKey>,
    pub(crate) visitors: BTreeSet<UserKey>,
}

/// The same for all groups that have facts.
#[derive(Clone, Debug, Default)]
pub(crate) struct PublishedFacts(BTreeMap<GroupName, Published>);

impl PublishedFacts {
    pub(crate) fn set(&mut self, group: GroupName, published: Published) {
        self.0.insert(group, published);
    }

    pub(crate) fn forget(&mut self, group: GroupName) {
        self.0.remove(&group);
    }

    /// Whether this is what is published of a group.
    pub(crate) fn has(&self, group: GroupName, fresh: &Published) -> bool {
        *self.of(group) == *fresh
    }

    /// Returns the ids that a group had under earlier keys.
    pub(crate) fn earlier_ids(&self, group: GroupName) -> &[GroupId] {
        &self.of(group).earlier
    }

    fn of(&self, group: GroupName) -> &Published {
        static NOTHING: Published = Published {
            earlier: Vec::new(),
            entitled: BTreeSet::new(),
            removed: BTreeSet::new(),
            departed: BTreeSet::new(),
            visitors: BTreeSet::new(),
        };
        self.0.get(&group).unwrap_or(&NOTHING)
    }
}

impl Core {
    pub(crate) fn member(&self, group: GroupName, key: UserKey) -> Member {
        let facts = self.published.of(group);
        let belonging = match self.people.is_retired(key) {
            true => Belonging::Retired,
            false => self.belonging_unless_retired(group, key),
        };
        let access = if !self.secrets.contains(group) {
            Access::Open
        } else if facts.entitled.contains(&key) {
            Access::Entitled
        } else if facts.earlier.is_empty() {
            Access::Unknown
        } else {
            Access::Excluded
        };
        Member { belonging, access, is_here: self.rosters.is_here(group, key) }
    }

    /// Returns how a key would belong to a group if it were not retired. Its entries last until its successor has inherited them.
    pub(crate) fn belonging_unless_retired(&self, group: GroupName, key: UserKey) -> Belonging {
        let facts = self.published.of(group);
        if facts.removed.contains(&key) {
            return Belonging::Removed;
        }
        if facts.departed.contains(&key) && !self.rosters.is_here(group, key) {
            return Belonging::Left;
        }
        match self.rosters.get(group, key) {
            Some(entry) if entry.has_left => Belonging::Known,
            Some(_) => Belonging::Expected,
            None => Belonging::Unheard,
        }
    }

    /// Whether the user with this handle is sure to get none of a group's messages any more.
    pub(crate) fn is_out(&self, group: GroupName, user: UserName) -> bool {
        self.people.key(user).is_some_and(|key| key != self.me && self.member(group, key).is_out())
    }

    /// Returns the entries of a group's roster whose members pass a test.
    pub(crate) fn members(
        &self,
        group: GroupName,
        test: fn(Member) -> bool,
    ) -> impl Iterator<Item = (UserKey, RosterEntry)> {
        self.rosters.entries(group).filter(move |(key, _)| test(self.member(group, *key)))
    }

    /// Returns the users whom people count as a group's members: those who are expected back, and the others while they stay.
    pub(crate) fn company(&self, group: GroupName) -> impl Iterator<Item = (UserKey, RosterEntry)> {
        self.rosters.entries(group).filter(move |&(key, _)| {
            let member = self.member(group, key);
            match member.belonging {
                Belonging::Expected => true,
                Belonging::Known => member.is_here || self.rosters.is_staying(group, key),
                Belonging::Retired | Belonging::Removed | Belonging::Left | Belonging::Unheard => false,
            }
        })
    }

    /// Returns the users who are expected back in any group.
    pub(crate) fn expected(&self) -> BTreeSet<UserKey> {
        let members = self.rosters.groups().flat_map(|group| self.members(group, Member::is_expected));
        members.map(|(key, _)| key).collect()
    }

    /// Returns the users whose access to a group is [`Access::Entitled`].
    pub(crate) fn entitled(&self, group: GroupName) -> impl Iterator<Item = UserKey> {
        self.published.of(group).entitled.iter().copied()
    }

    /// Returns the groups that list a key.
    pub(crate) fn groups_of(&self, key: UserKey) -> impl Iterator<Item = GroupName> {
        self.rosters.groups().filter(move |&group| self.member(group, key).belonging.is_listed())
    }

    /// Whether any group lists a key.
    pub(crate) fn shares_a_group(&self, key: UserKey) -> bool {
        self.groups_of(key).next().is_some()
    }

    /// Whether any group lists a user, whom this computer may never have met.
    pub(crate) fn is_listed_anywhere(&self, user: UserName) -> bool {
        let mut entries = self.rosters.groups().flat_map(|group| self.rosters.entries(group));
        entries.any(|(key, entry)| self.people.name_of(entry.name, key) == user && self.shares_a_group(key))
    }

    /// Returns the users who are in a group with this key, or were until it was retired just now.
    pub(crate) fn companions(&self, key: UserKey) -> BTreeSet<UserKey> {
        let shared =
            self.rosters.groups().filter(|&group| self.belonging_unless_retired(group, key).is_listed());
        let others = shared.flat_map(|group| self.rosters.entries(group));
        others.map(|(other, _)| other).filter(|other| *other != key).collect()
    }

    /// Whether a profile or a group says that a key is a visitor's.
    pub(crate) fn is_visitor(&self, key: UserKey) -> bool {
        self.people.get(key).is_some_and(|person| person.host.is_some())
            || self.published.0.values().any(|group| group.visitors.contains(&key))
    }

    /// Returns the user's visitors who are in any of her groups.
    pub(crate) fn own_visitors(&self) -> BTreeSet<UserName> {
        let members = self.rosters.groups().flat_map(|group| self.company(group));
        let names = members.map(|(key, entry)| self.people.name_of(entry.name, key));
        names.filter(|user| self.people.host_of(*user) == Some(self.config.name)).collect()
    }

    /// Returns the users whom a group must neither hear nor answer.
    ///
    /// These are the retired keys. While one of them has a secret group's key, a thief could also enter with its successor.
    /// And they are the users who have left, unless a program of theirs could not say that they are back.
    pub(crate) fn shunned(&self, group: GroupName) -> BTreeSet<UserKey> {
        let people = &self.people;
        let mut shunned = people.retired().clone();
        for &key in people.retired() {
            if self.rosters.is_tolerated(group, key) && !people.has_statement(key) {
                shunned.remove(&key);
            } else if self.member(group, key).access == Access::Entitled && people.has_statement(key) {
                shunned.extend(people.successors(key));
            }
        }
        for &key in &self.published.of(group).departed {
            let can_answer = self.endpoint.nodes_of(key).iter().all(|it| self.is_messenger(it.incarnation));
            if can_answer && !self.rosters.is_here(group, key) {
                shunned.insert(key);
            }
        }
        shunned.remove(&self.me);
        shunned
    }

    /// Whether such a user is in a group's view.
    pub(crate) fn has_shunned_member(&self, group: GroupName) -> bool {
        !self.people.retired().is_empty()
            && self.shunned(group).into_iter().any(|key| self.rosters.is_here(group, key))
    }
}
