//! A bounded map that forgets the entry that was written longest ago.

use std::collections::BTreeMap;

/// The number of entries. It exceeds the number of users that a session knows.
const ENTRIES_MAX: usize = 8_192;

#[derive(Debug)]
pub(super) struct RecentMap<K, V> {
    /// Each value with the number of its write.
    entries: BTreeMap<K, (u64, V)>,
    writes: u64,
}

impl<K, V> Default for RecentMap<K, V> {
    fn default() -> Self {
        RecentMap { entries: BTreeMap::new(), writes: 0 }
    }
}

impl<K: Copy + Ord, V: Copy> RecentMap<K, V> {
    pub(super) fn insert(&mut self, key: K, value: V) {
        self.writes += 1;
        self.entries.insert(key, (self.writes, value));
        if self.entries.len() > ENTRIES_MAX
            && let Some((&oldest, _)) = self.entries.iter().min_by_key(|(_, (write, _))| *write)
        {
            self.entries.remove(&oldest);
        }
    }

    pub(super) fn contains(&self, key: &K) -> bool {
        self.entries.contains_key(key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (K, V)> {
        self.entries.iter().map(|(key, (_, value))| (*key, *value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_map_takes_changes_and_new_keys() {
        let mut map = RecentMap::default();
        for key in 0..ENTRIES_MAX {
            map.insert(key, "old");
        }
        map.insert(0, "changed");
        map.insert(ENTRIES_MAX, "new");
        assert_eq!(Vec::from_iter(map.iter().take(2)), [(0, "changed"), (2, "old")]);
        assert_eq!(map.iter().last(), Some((ENTRIES_MAX, "new")));
    }
}
