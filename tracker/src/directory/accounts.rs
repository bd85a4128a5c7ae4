//! Accounts: a name belongs to the key that first signed in with it.
//!
//! They only change with the store's entries, so the directory never knows more than what is durable. The `plan_*`
//! methods only return a [`StoreChange`]. Once it is stored, [`Directory::handle_stored`] applies it.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::time::Duration;

use decury::base::id::UserName;
use decury::identity::{Certificate, KeyChange, UserKey};
use serde::{Deserialize, Serialize};

use super::bans::BAN;
use super::mailboxes::MAIL;
use super::{Directory, DirectoryOutcome, SessionId};
use crate::limits::{DORMANT_AFTER, NAMES_MAX, RESERVED_FOR, SEEN_EVERY};
use crate::protocol::messages::{SignIn, TrackerRefusal};
use crate::store::{KeyValue, LIVE, SEALED, StoreChange};

/// The first part of an account's key in the store. The name follows.
const PREFIX: &str = "account/";

/// A user's account, as it is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Account {
    key: UserKey,
    /// When it was created, in microseconds since 1970.
    created_us: u64,
    /// When the user was last known to be signed in, or has deleted the account.
    pub(super) seen_us: u64,
    /// Whether the user has deleted it. The name stays reserved for a while.
    is_deleted: bool,
}

impl Account {
    /// Whether it is deleted, and its name no longer reserved.
    fn has_expired(&self, at_us: u64) -> bool {
        self.is_deleted && Duration::from_micros(at_us.saturating_sub(self.seen_us)) >= RESERVED_FOR
    }
}

/// All accounts, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Accounts(BTreeMap<UserName, Account>);

impl Accounts {
    pub(super) fn get(&self, name: UserName) -> Option<&Account> {
        self.0.get(&name).filter(|account| !account.is_deleted)
    }

    /// Returns the accounts behind this name, sorted by name.
    pub(super) fn after(&self, name: Option<UserName>) -> impl Iterator<Item = (UserName, &Account)> {
        let behind = self.0.range((name.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        behind.filter(|(_, account)| !account.is_deleted).map(|(name, account)| (*name, account))
    }

    /// Returns the keys of all accounts in the store.
    pub(super) fn keys(&self) -> impl Iterator<Item = String> {
        self.0.keys().map(|name| format!("{PREFIX}{name}"))
    }

    /// Returns the key to which a name belongs.
    pub(super) fn owner(&self, name: UserName, at_us: u64) -> Option<UserKey> {
        self.0.get(&name).filter(|account| !account.has_expired(at_us)).map(|account| account.key)
    }

    /// Handles an entry of the store. Returns its name, or `None` if it is invalid.
    fn handle_stored(&mut self, name: &str, value: Option<&[u8]>) -> Option<UserName> {
        let name = name.parse().ok()?;
        match value.map(postcard::from_bytes::<Account>).transpose().ok()? {
            Some(account) => _ = self.0.insert(name, account),
            None => _ = self.0.remove(&name),
        }
        Some(name)
    }

    /// Returns the change of an account to `new`.
    fn change(&self, name: UserName, new: Option<Account>) -> StoreChange {
        let encode = |account: &Account| postcard::to_stdvec(account).unwrap_or_default();
        let (old, new) = (self.0.get(&name).map(encode), new.as_ref().map(encode));
        StoreChange::of(format!("{PREFIX}{name}"), old, new)
    }
}

impl Directory {
    /// Returns the change that must be stored before this sign-in, because it creates the user's account.
    ///
    /// Guests get none. If there are too many accounts, no new user gets one.
    pub fn plan_registration(&self, session: SessionId, at_us: u64, sign_in: &SignIn) -> Option<StoreChange> {
        let Certificate { name, user: key, .. } = sign_in.certificate;
        let is_other_user = self.sessions.get(&session).is_some_and(|known| *known != name);
        let has_room = self.accounts.0.len() < NAMES_MAX || self.accounts.0.contains_key(&name);
        let is_new = self.accounts.get(name).is_none() && has_room && !sign_in.is_guest && !is_other_user;
        let account = Account { key, created_us: at_us, seen_us: at_us, is_deleted: false };
        let change = (is_new && self.admits(at_us, sign_in).is_ok())
            .then(|| self.accounts.change(name, Some(account)))?;
        // Letters that were on their way to a former owner of the name may still be there.
        let is_back = self.accounts.0.get(&name).is_some_and(|former| former.key == key);
        Some(if is_back { change } else { self.with_mail(name, change) })
    }

    /// Returns the change that notes that a user is signed in, unless the last one was stored a moment ago.
    pub fn plan_last_seen(&self, name: UserName, at_us: u64) -> Option<StoreChange> {
        let account = self.accounts.get(name)?;
        let seen_every = u64::try_from(SEEN_EVERY.as_micros()).unwrap_or(u64::MAX);
        let is_due = at_us >= account.seen_us.saturating_add(seen_every);
        is_due.then(|| self.accounts.change(name, Some(Account { seen_us: at_us, ..*account })))
    }

    /// Returns the change that deletes the account of a signed-in user. The name stays reserved for its owner.
    pub fn plan_deletion(&self, session: SessionId, at_us: u64) -> Option<StoreChange> {
        let name = *self.sessions.get(&session)?;
        let account = self.accounts.get(name)?;
        let deleted = Account { seen_us: at_us, is_deleted: true, ..*account };
        Some(self.with_mail(name, self.accounts.change(name, Some(deleted))))
    }

    /// Returns the change that gives an account to its key's successor. A later statement for that key finds no account.
    pub fn plan_move(&self, change: &KeyChange) -> Option<StoreChange> {
        let account = self.accounts.get(change.name).filter(|account| account.key == change.old)?;
        if self.bans.has(change.old) || !change.is_genuine() {
            return None;
        }
        let moved = Account { key: change.new, ..*account };
        // The letters are sealed for the old key. Their senders post them again once they trust the new one.
        Some(self.with_mail(change.name, self.accounts.change(change.name, Some(moved))))
    }

    /// Returns the change that removes an account and its mailbox. The name is then free.
    pub fn plan_removal(&self, name: UserName) -> Option<StoreChange> {
        let is_known = self.accounts.0.contains_key(&name);
        is_known.then(|| self.with_mail(name, self.accounts.change(name, None)))
    }

    /// Returns the changes that remove what deleted accounts leave behind.
    ///
    /// These are names whose reservation has ended, and letters that were on their way during a deletion.
    pub fn plan_sweep(&self, at_us: u64) -> impl Iterator<Item = StoreChange> {
        let expired = self.accounts.0.iter().filter(move |(_, account)| account.has_expired(at_us));
        let expired = expired.map(|(name, _)| self.accounts.change(*name, None));
        let ownerless = self.mailboxes.names().filter(|name| !self.has_account(*name));
        // Another tracker may have created the account again, so the change expects it as it is here.
        let unchanged = |name| StoreChange { writes: Vec::new(), ..self.accounts.change(name, None) };
        expired.chain(ownerless.map(move |name| self.with_mail(name, unchanged(name))))
    }

    /// Returns the change that reads the account of an unknown user. Another tracker may just have created it.
    pub fn plan_look_up(&self, session: SessionId, name: UserName) -> Option<StoreChange> {
        let is_due =
            self.sessions.contains_key(&session) && self.find(name) == Err(TrackerRefusal::NoSuchUser);
        is_due.then(|| StoreChange { reads: vec![format!("{PREFIX}{name}")], ..StoreChange::default() })
    }

    /// Adds the end of a user's mailbox to a change.
    fn with_mail(&self, name: UserName, mut change: StoreChange) -> StoreChange {
        change.writes.extend(self.mailboxes.clear(name));
        change
    }

    /// Returns the key of a user with an account.
    pub fn account_key(&self, name: UserName) -> Option<UserKey> {
        self.accounts.get(name).map(|account| account.key)
    }

    /// Returns the number of accounts, including deleted ones whose names are reserved.
    pub(crate) fn stored_accounts(&self) -> usize {
        self.accounts.0.len()
    }

    /// Whether the owner of an account has not been signed in for a long time.
    pub(super) fn is_dormant(&self, name: UserName, at_us: u64) -> bool {
        let away = |account: &Account| Duration::from_micros(at_us.saturating_sub(account.seen_us));
        !self.users.contains_key(&name) && self.accounts.get(name).is_some_and(|it| away(it) >= DORMANT_AFTER)
    }

    /// Whether a name has an account.
    pub fn has_account(&self, name: UserName) -> bool {
        self.accounts.get(name).is_some()
    }

    /// Signs out a guest who has the name of another user's account. A tracker may admit one before it knows the account.
    fn evict_guest(&mut self, name: UserName) -> Option<DirectoryOutcome> {
        let owner = self.accounts.0.get(&name)?.key;
        let guest = self.users.get(&name).filter(|user| user.key != owner)?.session;
        Some(DirectoryOutcome { replaced: Some(guest), ..self.sign_out(name) })
    }

    /// Handles entries that the store has, or no longer has. Those that change who is signed in have an outcome.
    pub fn handle_stored(&mut self, entries: impl IntoIterator<Item = KeyValue>) -> Vec<DirectoryOutcome> {
        let mut outcomes = Vec::new();
        for (key, value) in entries {
            let is_valid = if let Some(name) = key.strip_prefix(PREFIX) {
                let name = self.accounts.handle_stored(name, value.as_deref());
                outcomes.extend(name.and_then(|name| self.evict_guest(name)));
                name.filter(|name| !self.has_account(*name))
                    .into_iter()
                    .for_each(|name| self.runs.forget(name));
                name.is_some()
            } else if let Some(place) = key.strip_prefix(MAIL) {
                self.mailboxes.handle_stored(place, value.as_deref())
            } else if key.starts_with(BAN) {
                self.bans.handle_stored(&key, value.as_deref()).is_some()
            } else if let Some(shared) = key.strip_prefix(LIVE) {
                let outcome = self.handle_shared(shared, value.as_deref());
                outcome.map(|outcome| outcomes.push(outcome)).is_some()
            } else {
                key.starts_with(SEALED)
            };
            if !is_valid {
                log::warn!("ignoring an invalid entry in the store: {key}");
            }
        }
        outcomes
    }
}
