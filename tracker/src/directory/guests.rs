//! The latest users without an account, so that they count as away instead of unknown.

use std::collections::BTreeMap;

use decury::base::id::UserName;

use crate::limits::NAMES_MAX;

/// At most [`NAMES_MAX`] names, each with the number of its last sign-in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct RecentGuests {
    numbers: BTreeMap<UserName, u64>,
    names: BTreeMap<u64, UserName>,
}

impl RecentGuests {
    pub(super) fn contains(&self, name: &UserName) -> bool {
        self.numbers.contains_key(name)
    }

    /// Notes a sign-in. If there is no room, the guest with the oldest one is forgotten.
    pub(super) fn insert(&mut self, name: UserName) {
        let number = self.names.last_key_value().map_or(0, |(last, _)| last + 1);
        self.names.insert(number, name);
        if let Some(former) = self.numbers.insert(name, number) {
            self.names.remove(&former);
        }
        if self.names.len() > NAMES_MAX
            && let Some((_, oldest)) = self.names.pop_first()
        {
            self.numbers.remove(&oldest);
        }
    }
}
