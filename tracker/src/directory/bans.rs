//! Bans: keys that the operator has excluded, each with the name that it had.
//!
//! Like accounts, they only change with the store's entries.

use std::collections::BTreeMap;

use decury::base::id::UserName;
use decury::identity::UserKey;

use super::{Directory, SessionId};
use crate::protocol::tracker_key::TrackerKey;
use crate::store::{KeyValue, StoreChange};

/// The first part of a ban's key in the store. The user's key follows, and the value is the name.
pub(super) const BAN: &str = "ban/";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Bans(BTreeMap<UserKey, UserName>);

impl Bans {
    pub(super) fn has(&self, key: UserKey) -> bool {
        self.0.contains_key(&key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (UserName, UserKey)> {
        self.0.iter().map(|(key, name)| (*name, *key))
    }

    /// Returns the keys of all bans in the store.
    pub(super) fn keys(&self) -> impl Iterator<Item = String> {
        self.0.keys().copied().map(entry)
    }

    /// Handles an entry of the store. Returns `None` if it is invalid.
    pub(super) fn handle_stored(&mut self, key: &str, value: Option<&[u8]>) -> Option<()> {
        let key = banned_key(key)?;
        match value.map(postcard::from_bytes).transpose().ok()? {
            Some(name) => _ = self.0.insert(key, name),
            None => _ = self.0.remove(&key),
        }
        Some(())
    }
}

/// Returns the store's key for a ban. A user's key has the same digits there as a tracker's has everywhere.
fn entry(UserKey(key): UserKey) -> String {
    format!("{BAN}{}", TrackerKey(key))
}

fn banned_key(entry: &str) -> Option<UserKey> {
    entry.strip_prefix(BAN)?.parse().ok().map(|TrackerKey(key)| UserKey(key))
}

impl Directory {
    /// Returns the key of a name's account, even of a deleted one, or else that of the guest who has the name.
    fn key_behind(&self, name: UserName, at_us: u64) -> Option<UserKey> {
        self.accounts.owner(name, at_us).or_else(|| Some(self.users.get(&name)?.key))
    }

    /// Returns the change that bans a user, unless the key is unknown or banned already.
    pub(crate) fn plan_ban(&self, name: UserName, at_us: u64) -> Option<StoreChange> {
        let key = self.key_behind(name, at_us).filter(|key| !self.bans.has(*key))?;
        Some(StoreChange::of(entry(key), None, Some(postcard::to_stdvec(&name).unwrap_or_default())))
    }

    /// Returns the change that ends the bans of a name: those under that name, and that of its owner.
    ///
    /// It has no condition, so a cluster at its quota accepts it.
    pub(crate) fn plan_unban(&self, name: UserName, at_us: u64) -> Option<StoreChange> {
        let owner = self.key_behind(name, at_us);
        let bans = self.bans.iter().filter(|&(its, key)| its == name || Some(key) == owner);
        let writes: Vec<KeyValue> = bans.map(|(_, key)| (entry(key), None)).collect();
        (!writes.is_empty()).then(|| StoreChange { writes, ..StoreChange::default() })
    }

    /// Whether a name has a ban.
    pub(crate) fn is_banned(&self, name: UserName, at_us: u64) -> bool {
        self.plan_unban(name, at_us).is_some()
    }

    /// Returns the sessions at this tracker that these new entries of the store ban. Each tracker ends its own.
    pub(crate) fn banned_by(&self, entries: &[KeyValue]) -> Vec<SessionId> {
        let keys = entries.iter().filter(|(_, value)| value.is_some()).filter_map(|(key, _)| banned_key(key));
        let users = keys.flat_map(|key| self.names_of(key)).filter_map(|name| self.users.get(name));
        users.map(|user| user.session).filter(|session| !session.is_elsewhere()).collect()
    }
}
