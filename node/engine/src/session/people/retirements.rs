//! The keys that are retired, and the keys that claim or have their places.
//!
//! A thief could postdate an announcement to keep writing. So its date is capped at an hour after this node's clock or its newest
//! message, whichever is later. The earliest announcement counts, but never from before its user was last seen in a group. Once a
//! new key is accepted, its announcement counts instead, and every message that the owner's clock dates before it is taken.
//!
//! If another new key appears after that, the user is warned, and her messages still go to the accepted one. The rival counts as
//! another person. It is not retired, so she can correct a wrong choice. The owner's node forgets whom his other computers have verified.

use std::collections::BTreeSet;

use decury::identity::{KeyChange, UserKey};
use decury_model::people::retirement::{Recantation, Retirement, UNDATED};

use super::STATEMENTS_MAX;

/// The statements and the user's decisions, in the order in which this node has heard of them.
#[derive(Clone, Debug, Default)]
pub(super) struct Retirements {
    all: Vec<Retirement>,
    retired: BTreeSet<UserKey>,
    /// The latest one for each pair of keys. The decisions that they void are not in `all`.
    recanted: Vec<Recantation>,
}

fn is_same(one: &Retirement, other: &Retirement) -> bool {
    let subject = |it: &Retirement| (it.name, it.old, it.new, it.statement.is_some());
    subject(one) == subject(other)
}

/// Returns the keys that these steps lead to from `start`.
fn reached(start: UserKey, steps: impl Iterator<Item = (UserKey, UserKey)> + Clone) -> BTreeSet<UserKey> {
    let (mut reached, mut open) = (BTreeSet::new(), vec![start]);
    while let Some(key) = open.pop() {
        let next = steps.clone().filter(|(from, _)| *from == key).map(|(_, to)| to);
        open.extend(next.filter(|to| *to != start && reached.insert(*to)));
    }
    reached
}

impl Retirements {
    pub(super) fn iter(&self) -> impl Iterator<Item = &Retirement> + Clone {
        self.all.iter()
    }

    pub(super) fn has(&self, retirement: &Retirement) -> bool {
        self.all.iter().any(|known| is_same(known, retirement))
    }

    /// Adds a retirement. Returns what is known of it, if that has changed.
    pub(super) fn insert(&mut self, new: Retirement) -> Option<Retirement> {
        if self.is_void(&new) {
            return None;
        }
        self.retired.insert(new.old);
        let Some(known) = self.all.iter_mut().find(|known| is_same(known, &new)) else {
            self.all.push(new);
            return Some(new);
        };
        let before = *known;
        known.cutoff = known.cutoff.min(new.cutoff);
        known.is_handled |= new.is_handled;
        (*known != before).then_some(*known)
    }

    pub(super) fn is_void(&self, retirement: &Retirement) -> bool {
        self.recanted.iter().any(|it| it.voids(retirement))
    }

    /// Adds a recantation, and drops the decision that it voids. Returns whether it is news.
    pub(super) fn recant(&mut self, new: Recantation) -> bool {
        if self.recanted_at(new.old, new.new) >= Some(new.at) {
            return false;
        }
        self.recanted.retain(|it| (it.old, it.new) != (new.old, new.new));
        self.recanted.push(new);
        self.all.retain(|it| !new.voids(it));
        self.retired = self.all.iter().map(|it| it.old).collect();
        true
    }

    pub(super) fn recantations(&self) -> impl Iterator<Item = &Recantation> {
        self.recanted.iter()
    }

    pub(super) fn recanted_at(&self, old: UserKey, new: UserKey) -> Option<u64> {
        self.recanted.iter().find(|it| (it.old, it.new) == (old, new)).map(|it| it.at)
    }

    /// Returns a key together with those that statements link to it, in either direction.
    pub(super) fn lineage(&self, key: UserKey) -> BTreeSet<UserKey> {
        let statements = self.iter().filter(|it| !it.is_acceptance());
        let mut keys = reached(key, statements.flat_map(|it| [(it.old, it.new), (it.new, it.old)]));
        keys.insert(key);
        keys
    }

    pub(super) fn is_retired(&self, key: UserKey) -> bool {
        self.retired.contains(&key)
    }

    pub(super) fn retired(&self) -> &BTreeSet<UserKey> {
        &self.retired
    }

    /// Returns a statement that retires this key.
    pub(super) fn statement_about(&self, key: UserKey) -> Option<KeyChange> {
        self.iter().filter(|retirement| retirement.old == key).find_map(|retirement| retirement.statement)
    }

    /// Whether a key claims the place of another, or has it.
    pub(super) fn is_successor(&self, key: UserKey) -> bool {
        self.iter().any(|retirement| retirement.new == key)
    }

    /// Whether the user has accepted a key in the place of another, and it is not retired itself.
    pub(super) fn is_accepted(&self, key: UserKey) -> bool {
        !self.is_retired(key) && self.acceptances().any(|acceptance| acceptance.new == key)
    }

    /// Whether the user has accepted a key in the place of this very one. A statement alone can link any stolen key to it.
    pub(super) fn has_replaced(&self, new: UserKey, old: UserKey) -> bool {
        new != old && self.is_accepted(new) && self.of_person(new).contains(&old)
    }

    /// Whether a key is retired for all who hear of it, and not only by the user's word.
    pub(super) fn has_statement(&self, key: UserKey) -> bool {
        self.statement_about(key).is_some()
    }

    pub(super) fn acceptances(&self) -> impl Iterator<Item = &Retirement> + Clone {
        self.iter().filter(|retirement| retirement.is_acceptance())
    }

    /// Returns the keys that have claimed this one's place, also by way of others.
    pub(super) fn descendants(&self, key: UserKey) -> BTreeSet<UserKey> {
        reached(key, self.iter().map(|it| (it.old, it.new)))
    }

    /// Returns those of them that are not retired themselves.
    pub(super) fn successors(&self, key: UserKey) -> BTreeSet<UserKey> {
        &self.descendants(key) - &self.retired
    }

    /// Returns the keys whose places this one has claimed, also by way of others.
    pub(super) fn ancestors(&self, key: UserKey) -> BTreeSet<UserKey> {
        reached(key, self.iter().map(|it| (it.new, it.old)))
    }

    /// Returns the keys of the person who has this one.
    pub(super) fn of_person(&self, key: UserKey) -> BTreeSet<UserKey> {
        let mut keys = reached(key, self.acceptances().flat_map(|it| [(it.old, it.new), (it.new, it.old)]));
        keys.insert(key);
        keys
    }

    /// Returns the current key of that person. If two computers have accepted different ones, the later decision counts.
    pub(super) fn current(&self, key: UserKey) -> UserKey {
        let keys = self.of_person(key);
        let accepted = self.acceptances().filter(|it| keys.contains(&it.new));
        accepted.max_by_key(|it| (!self.is_retired(it.new), it.cutoff, it.new)).map_or(key, |it| it.new)
    }

    /// Returns the time up to which the messages of a retired key count.
    ///
    /// A thief can put a key of its own before the stolen one, so a key that is no person's outlasts none that has followed it.
    pub(super) fn cutoff(&self, key: UserKey) -> Option<u64> {
        let own = self.own_cutoff(key)?;
        if self.of_person(key).len() > 1 {
            return Some(own);
        }
        Some(self.descendants(key).into_iter().filter_map(|later| self.own_cutoff(later)).fold(own, u64::min))
    }

    /// The statement for the accepted key decides, or else the earliest time. So a thief can neither raise nor lower the owner's.
    fn own_cutoff(&self, key: UserKey) -> Option<u64> {
        let all = self.iter().filter(|retirement| retirement.old == key);
        let owners = all.clone().filter(|it| self.leads_to(it, |new| self.is_accepted(new)));
        let dates = owners.filter_map(|it| Some(it.cutoff.min(it.statement?.at)));
        dates.min().or_else(|| all.map(|it| it.cutoff).min())
    }

    /// Returns when the owner of a key has retired it, by the owner's clock. It is known once the successor is accepted, or is `me`.
    pub(super) fn owners_date(&self, key: UserKey, me: UserKey) -> Option<u64> {
        let is_owners = |new| new == me || self.is_accepted(new);
        let owners = self.iter().filter(|it| it.old == key && self.leads_to(it, is_owners));
        let date = |it: &Retirement| match it.statement?.at {
            UNDATED => Some(it.cutoff),
            at => Some(at),
        };
        owners.filter_map(date).min()
    }

    /// Whether a retirement's new key is a wanted one, or is followed by one, without a way back to its old key.
    fn leads_to(
        &self,
        &Retirement { old, new, .. }: &Retirement,
        is_wanted: impl Fn(UserKey) -> bool,
    ) -> bool {
        let steps = self.iter().filter(|it| it.new != old).map(|it| (it.old, it.new));
        is_wanted(new) || reached(new, steps).into_iter().any(is_wanted)
    }

    /// Returns the statements that lead to this key, the oldest first.
    pub(super) fn leading_to(&self, key: UserKey) -> Vec<KeyChange> {
        let mut statements: Vec<KeyChange> = Vec::new();
        while statements.len() < STATEMENTS_MAX
            && let new = statements.last().map_or(key, |last| last.old)
            && let Some(statement) = self.iter().filter_map(|it| it.statement).find(|it| it.new == new)
        {
            statements.push(statement);
        }
        statements.reverse();
        statements
    }
}
