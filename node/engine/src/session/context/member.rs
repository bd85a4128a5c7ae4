//! Says what a key is to a group. No other code decides whether a key is in a group, has left it, or may read it.
//!
//! The answer has three sources: the retired keys, the group's facts, and this computer's roster with its view. A [`Member`] is
//! worked out from them at each call, and is never stored.
//!
//! A node often does not know. Say Dee has just joined a group from which Eve was removed, and gets Eve's old subscription with the
//! history, before the facts. She must not take that for a yes, and write to Eve's mailbox. Nor must she take it for a no, and drop
//! Bob's subscription. So [`Belonging::Unheard`] and [`Access::Unknown`] neither grant anything nor delete anything.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName};
use decury::identity::UserKey;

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

impl Member {
    pub(crate) fn is_expected(self) -> bool {
        self.belonging == Belonging::Expected
    }

    /// Whether the user is expected back, and is not here.
    pub(crate) fn is_away(self) -> bool {
        self.is_expected() && !self.is_here
    }

    /// Whether the user is in the group or has been, and no one has shut her out.
    pub(crate) fn is_listed(self) -> bool {
        match self.belonging {
            Belonging::Left | Belonging::Expected | Belonging::Known => true,
            Belonging::Retired | Belonging::Removed | Belonging::Unheard => false,
        }
    }

    /// Whether the user is sure to get none of the group's messages any more.
    pub(crate) fn is_out(self) -> bool {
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

    pub(super) fn of(&self, group: GroupName) -> &Published {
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
        let is_here = self.rosters.is_here(group, key);
        let belonging = if self.people.is_retired(key) {
            Belonging::Retired
        } else if facts.removed.contains(&key) {
            Belonging::Removed
        } else if facts.departed.contains(&key) && !is_here {
            Belonging::Left
        } else {
            match self.rosters.get(group, key) {
                Some(entry) if entry.has_left => Belonging::Known,
                Some(_) => Belonging::Expected,
                None => Belonging::Unheard,
            }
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
        Member { belonging, access, is_here }
    }

    /// Asserts that the roster's entries and [`Core::member`] give the same answers.
    pub(crate) fn assert_agreement(&self) {
        for group in self.rosters.groups() {
            let facts = self.published.of(group);
            let listed = self.rosters.entries(group).map(|(key, _)| key);
            let named = facts.entitled.iter().chain(&facts.removed).chain(&facts.departed).copied();
            for key in listed.chain(named).filter(|key| *key != self.me) {
                let (member, entry) = (self.member(group, key), self.rosters.get(group, key));
                let is_expected = entry.is_some_and(|entry| !entry.has_left);
                let is_entitled = self.is_entitled(group, key);
                assert_eq!(member.is_expected(), is_expected, "{member:?}");
                assert_eq!(member.is_away(), is_expected && !member.is_here, "{member:?}");
                assert!(member.is_listed() || entry.is_none(), "{member:?} has an entry");
                assert_eq!(member.access == Access::Entitled, is_entitled, "{member:?}");
                assert_eq!(member.can_read(), is_entitled || member.is_here, "{member:?}");
                assert!(!member.is_out() || !is_expected, "{member:?}");
            }
        }
    }

    /// Whether a profile or a group says that a key is a visitor's.
    pub(crate) fn is_visitor(&self, key: UserKey) -> bool {
        self.people.get(key).is_some_and(|person| person.host.is_some())
            || self.published.0.values().any(|group| group.visitors.contains(&key))
    }

    /// Whether a user has a secret group's present key, or was promised it.
    pub(crate) fn is_entitled(&self, group: GroupName, user: UserKey) -> bool {
        self.published.of(group).entitled.contains(&user)
    }

    /// Returns the users who have left, unless one of their computers is still in the view.
    pub(super) fn departed(&self, group: GroupName) -> impl Iterator<Item = UserKey> {
        let departed = self.published.of(group).departed.iter().copied();
        departed.filter(move |key| !self.rosters.is_here(group, *key))
    }
}
