//! The system lines about members who join a group or leave it for good.
//!
//! They follow from the difference that a view or another node's roster makes to a group's [company](Core::company). A user whom
//! the roster expects back is in it already. So a restart, a merge or a move to a new key leaves no line.

use std::collections::BTreeSet;

use decury::base::id::GroupName;
use decury::identity::UserKey;
use decury_model::JournalRecord;
use decury_model::messages::rows::SystemLine;

use super::Core;

/// A group's members at one moment.
#[derive(Clone, Debug)]
pub(crate) struct Census {
    company: BTreeSet<UserKey>,
    /// The users who are known to have been in a view. Each of them has got a floor there.
    entered: BTreeSet<UserKey>,
}

impl Core {
    pub(crate) fn census(&self, group: GroupName) -> Census {
        let with_floor = self.rosters.entries(group).filter(|(_, entry)| entry.floor.is_some());
        Census {
            company: self.company(group).map(|(key, _)| key).collect(),
            // A new key inherits its floor.
            entered: with_floor.map(|(key, _)| key).filter(|key| !self.people.is_successor(*key)).collect(),
        }
    }

    /// Records who has joined or left since an earlier census.
    pub(crate) fn record_member_lines(&mut self, group: GroupName, before: &Census) {
        let after = self.census(group);
        let mut entries = Vec::from_iter(self.rosters.entries(group));
        entries.sort_by_key(|(_, entry)| entry.name);
        for (key, entry) in entries {
            // An absent user with this user's name may be her own lost key.
            if entry.name.is_of(self.config.name) && !self.member(group, key).is_here {
                continue;
            }
            let user = self.people.name_of(entry.name, key);
            let was_member = before.company.contains(&key);
            let is_member = after.company.contains(&key);
            let has_entered = after.entered.contains(&key) && !before.entered.contains(&key);
            let has_joined = !was_member && (is_member || has_entered);
            if has_joined {
                self.append(JournalRecord::Line { group, line: SystemLine::Joined(user) });
            }
            if (was_member || has_joined) && !is_member {
                self.append(JournalRecord::Line { group, line: SystemLine::Left(user) });
            }
        }
    }
}
