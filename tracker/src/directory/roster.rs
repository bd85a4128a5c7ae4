//! Lists the users for the operator: those who are signed in, have accounts, or are banned.

use std::collections::BTreeSet;
use std::ops::Bound;

use decury::base::id::UserName;
use decury::identity::UserKey;

use super::Directory;
use crate::limits::ROSTER_PAGE_MAX;
use crate::protocol::messages::TrackerAnswer;
use crate::protocol::roster::RosterEntry;

impl Directory {
    /// Returns a page of the entries after this position.
    pub(crate) fn roster(&self, after: Option<(UserName, UserKey)>) -> TrackerAnswer {
        // The position's name may follow once more, with another key.
        let first = after.map(|(name, _)| name);
        let present = self.users.range((first.map_or(Bound::Unbounded, Bound::Included), Bound::Unbounded));
        let present = present.map(|(name, user)| (*name, user.key)).take(ROSTER_PAGE_MAX + 2);
        let owners = self.accounts.after(first).map(|(name, _)| name).take(ROSTER_PAGE_MAX + 1);
        let owners = owners.chain(first).filter_map(|name| Some((name, self.account_key(name)?)));
        let all = present.chain(owners).chain(self.bans.iter());
        let behind: BTreeSet<_> = all.filter(|position| Some(*position) > after).collect();
        let users = behind.iter().take(ROSTER_PAGE_MAX).map(|&(name, key)| self.roster_entry(name, key));
        TrackerAnswer::Roster { users: users.collect(), more: behind.len() > ROSTER_PAGE_MAX }
    }

    fn roster_entry(&self, name: UserName, key: UserKey) -> RosterEntry {
        let account = self.accounts.get(name).filter(|_| self.account_key(name) == Some(key));
        RosterEntry {
            name,
            key,
            is_online: self.users.get(&name).is_some_and(|user| user.connected && user.key == key),
            seen_us: account.map(|account| account.seen_us),
            is_banned: self.bans.has(key),
        }
    }
}
