//! The table that gives each user a name of their own.

use std::collections::BTreeMap;

use crate::base::id::UserName;
use crate::identity::UserKey;

/// The names that belong to keys. A key without one gets its user's name with the first mark that is free.
///
/// A mark has 32 bits, so anyone can make a key with another one's mark. That key then gets the next mark.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct Handles {
    owners: BTreeMap<UserName, UserKey>,
    /// The marked name that each key was given last, by the name that its user has chosen.
    marked: BTreeMap<(UserName, UserKey), UserName>,
}

impl Handles {
    /// Returns the key to which a name belongs.
    pub fn owner(&self, handle: UserName) -> Option<UserKey> {
        self.owners.get(&handle).copied()
    }

    /// Returns what the user with this name and this key is called.
    pub fn of(&self, name: UserName, key: UserKey) -> UserName {
        let chosen = name.unmarked();
        match self.owner(chosen) {
            None => name,
            Some(owner) if owner == key => chosen,
            Some(_) => self.marked.get(&(chosen, key)).copied().unwrap_or_else(|| self.free(chosen, key)),
        }
    }

    fn free(&self, name: UserName, key: UserKey) -> UserName {
        let mut mark = key.mark();
        while self.owners.contains_key(&name.marked(mark)) {
            mark = mark.wrapping_add(1);
        }
        name.marked(mark)
    }

    /// Gives a name to a key, or to none.
    pub fn give(&mut self, handle: UserName, key: Option<UserKey>) {
        let chosen = handle.unmarked();
        if let Some(former) = self.owners.remove(&handle)
            && self.marked.get(&(chosen, former)) == Some(&handle)
        {
            self.marked.remove(&(chosen, former));
        }
        let Some(key) = key else { return };
        self.owners.insert(handle, key);
        if handle.is_marked() {
            self.marked.insert((chosen, key), handle);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_with_the_mark_of_another_one_does_not_get_its_name() {
        let bob: UserName = "bob".parse().unwrap();
        let (first, second, mut forged) = (UserKey([1; 32]), UserKey([2; 32]), UserKey([2; 32]));
        forged.0[31] = 3;
        let mut handles = Handles::default();
        for key in [first, second, forged] {
            handles.give(handles.of(bob, key), Some(key));
        }
        let names = [first, second, forged].map(|key| handles.of(bob, key).to_string());
        assert_eq!(names, ["bob", "bob~02020202", "bob~02020203"]);
    }
}
