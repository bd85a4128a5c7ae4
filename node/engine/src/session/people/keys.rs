//! Takes in the statements that retire keys, and answers the session's questions about such keys.

use std::collections::BTreeSet;

use decury::identity::{KeyChange, UserKey};
use decury_model::people::person::{KnownUser, PersonFact};
use decury_model::people::retirement::Retirement;
use thiserror::Error;

use super::{People, RETIREMENTS_MAX, STATEMENTS_MAX};

/// The number of statements for one key. The second one already shows the conflict.
const CLAIMS_MAX: usize = 2;
/// How far the time in a statement may be ahead of all that this node knows, in microseconds: an hour.
const AHEAD_MAX: u64 = 3_600 * 1_000_000;

/// The reason why a statement changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(crate) enum BadStatement {
    #[error("it has come before")]
    Repeated,
    #[error("neither of its keys is known under its name")]
    Stranger,
    #[error("there are too many for its key or its name")]
    TooMany,
    #[error("its signatures are not genuine")]
    Forged,
}

impl People {
    /// Retires the key that a statement names, by whichever route and from whomever that has come.
    ///
    /// `seen` is when the old key was last in a group of the user, and `latest` is a time after all messages so far.
    pub(crate) fn take_statement(
        &mut self,
        statement: KeyChange,
        seen: Option<u64>,
        latest: u64,
    ) -> Result<(), BadStatement> {
        let Retirement { name, old, new, cutoff: at, .. } = Retirement::of(statement);
        // A thief could postdate it in order to keep writing, or backdate it in order to void what the owner has written.
        let cutoff = at.max(seen.unwrap_or(0)).min(latest.saturating_add(AHEAD_MAX));
        let retirement = Retirement { cutoff, ..Retirement::of(statement) };
        let is_member = seen.is_some();
        if self.keys.has(&retirement) {
            return Err(BadStatement::Repeated);
        }
        let statements = || self.keys.iter().filter(|it| it.name == name && it.statement.is_some());
        let is_known =
            |key| self.known.contains_key(&(name, key)) || self.key(name.first_handle()) == Some(key);
        let is_named = statements().any(|it| [it.old, it.new].contains(&old));
        if !(is_member || is_named || is_known(old) || is_known(new)) {
            return Err(BadStatement::Stranger);
        }
        let is_relied_on = self.key(name.first_handle()) == Some(old) || self.is_distinct(name, old);
        let is_close = is_member || self.known.get(&(name, old)).is_some_and(|known| known.is_verified);
        let is_full = statements().filter(|it| it.old == old).count() >= CLAIMS_MAX
            || (self.keys.iter().count() >= RETIREMENTS_MAX && !is_close)
            || (statements().count() >= STATEMENTS_MAX && !is_relied_on);
        if !statement.is_genuine() {
            return Err(BadStatement::Forged);
        }
        if is_full && !self.has_replaced(new, old) {
            // The room may have gone to a thief. If the new key is in reach, the user is asked about it all the same.
            if self.given(name, new).is_some() {
                self.know(name, new);
                self.surplus.insert(new, retirement);
            }
            return Err(BadStatement::TooMany);
        }
        self.retire(retirement);
        Ok(())
    }

    /// Adds a retirement. The name must not fall to whoever shows a key first, and the user must be able to name the new key.
    pub(super) fn retire(&mut self, retirement: Retirement) {
        let Retirement { name, old, new, .. } = retirement;
        self.know(name, self.key(name.first_handle()).unwrap_or(old));
        self.learn(PersonFact::Known(KnownUser::new(self.name_of(name, new), new)));
        self.learn(retirement.into());
    }

    /// Notes that the session has drawn the consequences of a retirement.
    pub(crate) fn set_handled(&mut self, retirement: Retirement) {
        self.learn(Retirement { is_handled: true, ..retirement }.into());
    }
}

/// `Retirements` explains each of these.
impl People {
    pub(crate) fn retirements(&self) -> impl Iterator<Item = &Retirement> {
        self.keys.iter()
    }

    pub(crate) fn is_retired(&self, key: UserKey) -> bool {
        self.keys.is_retired(key)
    }

    pub(crate) fn has_statement(&self, key: UserKey) -> bool {
        self.keys.has_statement(key)
    }

    pub(crate) fn statement_about(&self, key: UserKey) -> Option<KeyChange> {
        self.keys.statement_about(key)
    }

    pub(crate) fn is_successor(&self, key: UserKey) -> bool {
        self.keys.is_successor(key)
    }

    pub(crate) fn is_accepted(&self, key: UserKey) -> bool {
        self.keys.is_accepted(key)
    }

    pub(crate) fn has_replaced(&self, new: UserKey, old: UserKey) -> bool {
        self.keys.has_replaced(new, old)
    }

    pub(crate) fn successors(&self, key: UserKey) -> BTreeSet<UserKey> {
        self.keys.successors(key)
    }

    pub(crate) fn descendants(&self, key: UserKey) -> BTreeSet<UserKey> {
        self.keys.descendants(key)
    }

    pub(crate) fn cutoff(&self, key: UserKey) -> Option<u64> {
        self.keys.cutoff(key)
    }

    pub(crate) fn owners_date(&self, key: UserKey) -> Option<u64> {
        self.keys.owners_date(key, self.me)
    }

    pub(crate) fn leading_to(&self, key: UserKey) -> Vec<KeyChange> {
        self.keys.leading_to(key)
    }

    pub(crate) fn retired(&self) -> &BTreeSet<UserKey> {
        self.keys.retired()
    }
}

#[cfg(test)]
impl People {
    /// Acts as a thief's modified program would.
    pub(crate) fn forget_retirements(&mut self) {
        self.keys = super::Retirements::default();
    }
}
