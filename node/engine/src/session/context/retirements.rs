//! The keys that are retired, and the keys that claim their places (`docs/internals/keys.md`).

use std::collections::BTreeSet;

use decury::base::id::{GroupName, Incarnation, UserName};
use decury::endpoint::StoredMessage;
use decury::identity::{KeyChange, UserKey};
use decury_model::retirement::Retirement;
use decury_model::times::Times;
use decury_model::{Chat, JournalRecord};
use thiserror::Error;

use super::{Core, Effect};

/// The number of statements for one key. The second one already shows the conflict.
const CLAIMS_MAX: usize = 2;
/// The number of statements under one name. Beyond that, only the key that the user trusts can be retired.
const NAME_MAX: usize = 16;
/// How far the time in a statement may be ahead of all that this node knows, in microseconds: an hour.
const AHEAD_MAX: u64 = 3_600 * 1_000_000;

/// The retirements, in the order in which this node has heard of them.
#[derive(Clone, Debug)]
pub(crate) struct Retirements(pub(crate) Vec<Retirement>);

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

impl Retirements {
    pub(crate) fn is_retired(&self, key: UserKey) -> bool {
        self.0.iter().any(|retirement| retirement.old == key)
    }

    pub(crate) fn retired(&self) -> BTreeSet<UserKey> {
        self.0.iter().map(|retirement| retirement.old).collect()
    }

    /// Returns the first statement that retires this key.
    pub(crate) fn statement_about(&self, key: UserKey) -> Option<KeyChange> {
        self.0.iter().filter(|retirement| retirement.old == key).find_map(|retirement| retirement.statement)
    }

    /// Whether a key claims the place of another.
    pub(crate) fn is_successor(&self, key: UserKey) -> bool {
        self.0.iter().any(|retirement| retirement.new == key)
    }

    /// Returns the keys that claim this one's place, also by way of others, and are not retired themselves.
    pub(crate) fn successors(&self, key: UserKey) -> BTreeSet<UserKey> {
        let (mut reached, mut open) = (BTreeSet::new(), vec![key]);
        while let Some(old) = open.pop() {
            let next =
                self.0.iter().filter(|retirement| retirement.old == old).map(|retirement| retirement.new);
            open.extend(next.filter(|new| reached.insert(*new)));
        }
        &reached - &self.retired()
    }

    /// Returns the statements that lead to this key, the oldest first.
    pub(super) fn leading_to(&self, key: UserKey) -> Vec<KeyChange> {
        let mut statements: Vec<KeyChange> = Vec::new();
        while statements.len() < NAME_MAX
            && let new = statements.last().map_or(key, |last| last.old)
            && let Some(statement) = self.0.iter().filter_map(|it| it.statement).find(|it| it.new == new)
        {
            statements.push(statement);
        }
        statements.reverse();
        statements
    }
}

impl Core {
    /// Returns the key to which a login name belongs here.
    pub(crate) fn key_of(&self, name: UserName) -> Option<UserKey> {
        if name == self.config.name { Some(self.me) } else { self.known_users.key(name) }
    }

    /// Whether a name stands for a retired key, so that nothing may be sent to it.
    pub(crate) fn has_retired_key(&self, user: UserName) -> bool {
        self.known_users.key(user).is_some_and(|key| self.retirements.is_retired(key))
    }

    /// Whether a marked name stands for a retired key, or for one that has claimed its place. Either may be a thief's.
    pub(crate) fn is_rejected(&self, marked: UserName) -> bool {
        let is_doubtful = |key| self.retirements.is_retired(key) || self.retirements.is_successor(key);
        self.known_users.key(marked).is_some_and(is_doubtful)
    }

    pub(crate) fn is_retired_node(&self, node: Incarnation) -> bool {
        !self.retirements.0.is_empty()
            && self.endpoint.certificate(node).is_some_and(|its| self.retirements.is_retired(its.user))
    }

    /// Returns the users whom a group must neither hear nor answer.
    ///
    /// These are the retired keys. While one of them has a secret group's key, a thief could also enter with its successor.
    pub(crate) fn shunned(&self, group: GroupName) -> BTreeSet<UserKey> {
        let mut shunned = self.retirements.retired();
        for key in self.retirements.retired().into_iter().filter(|key| self.secrets.is_entitled(group, *key))
        {
            shunned.extend(self.retirements.successors(key));
        }
        shunned.remove(&self.me);
        shunned
    }

    /// Whether such a user is in a group's view.
    pub(crate) fn has_shunned_member(&self, group: GroupName) -> bool {
        !self.retirements.0.is_empty()
            && self.shunned(group).into_iter().any(|key| self.rosters.is_here(group, key))
    }

    /// Whether a key has replaced another one, and the user has accepted it.
    pub(crate) fn is_trusted_successor(&self, key: UserKey) -> bool {
        let is_trusted = |name| self.known_users.get(name).is_some_and(|it| it.key == key && it.is_verified);
        !self.retirements.is_retired(key)
            && self.retirements.0.iter().any(|it| it.new == key && is_trusted(it.name))
    }

    /// Retires the key that a statement names, by whichever route and from whomever that has come.
    pub(crate) fn take_statement(&mut self, statement: KeyChange) -> Result<(), BadStatement> {
        let KeyChange { name, old, new, .. } = statement;
        let known = || self.retirements.0.iter().filter(|retirement| retirement.statement.is_some());
        if known().any(|it| (it.old, it.new) == (old, new)) {
            return Err(BadStatement::Repeated);
        }
        let is_current = self.key_of(name) == Some(old) || self.rosters.name_of(old) == Some(name);
        if !is_current
            && self.key_of(name) != Some(new)
            && !known().any(|it| (it.name, it.new) == (name, old))
        {
            return Err(BadStatement::Stranger);
        }
        if known().filter(|it| it.old == old).count() >= CLAIMS_MAX
            || (self.key_of(name) != Some(old) && known().filter(|it| it.name == name).count() >= NAME_MAX)
        {
            return Err(BadStatement::TooMany);
        }
        if !statement.is_genuine() {
            return Err(BadStatement::Forged);
        }
        let cutoff = statement.at.min(self.latest_time().saturating_add(AHEAD_MAX));
        self.retire(Retirement { cutoff, ..Retirement::of(statement) });
        Ok(())
    }

    /// Returns a time after all messages so far.
    pub(crate) fn latest_time(&self) -> u64 {
        self.time_of_day().max(self.sort_times.highest()).saturating_add(1)
    }

    /// Notes a retirement. [`Effect::Retired`] precedes all other effects, so that nothing more goes to the old key.
    pub(crate) fn retire(&mut self, retirement: Retirement) {
        self.save_retirement(retirement);
        self.effects.push_front(Effect::Retired(Box::new(retirement)));
    }

    pub(crate) fn save_retirement(&mut self, retirement: Retirement) {
        let all = &mut self.retirements.0;
        match all.iter_mut().find(|known| (known.old, known.new) == (retirement.old, retirement.new)) {
            Some(known) => *known = retirement,
            None => all.push(retirement),
        }
        self.append(JournalRecord::Retired(Box::new(retirement)));
    }

    /// Returns false for a message that a retired key has written too late. An earlier one keeps its author's name.
    pub(super) fn vet_author(&self, chat: Chat, message: &mut StoredMessage, times: Times) -> bool {
        let from = message.from;
        let signer = message.proof.as_ref().filter(|_| message.proven).map(|proof| proof.author);
        let is_author = |it: &&Retirement| match signer {
            Some(signer) => it.old == signer,
            None => from == self.name_of(it.name, it.old),
        };
        let Some(last) = self.retirements.0.iter().filter(is_author).max_by_key(|it| it.cutoff) else {
            return true;
        };
        let is_replaced = |key| self.retirements.successors(last.old).contains(&key);
        if chat.group().is_some()
            && from.unmarked() == last.name
            && self.key_of(last.name).is_some_and(is_replaced)
        {
            message.from = last.name;
        }
        last.old == self.me || times.sort_time.or(times.written).is_some_and(|time| time <= last.cutoff)
    }
}
