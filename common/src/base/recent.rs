//! A map of bounded size that forgets by age.
//!
//! Peers choose many of the keys. `hashlink::LruCache` would need a secret for its hasher, and a state machine draws none itself.

use std::collections::BTreeMap;

/// The entries that were inserted last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recent<K, V> {
    limit: usize,
    entries: BTreeMap<K, (u64, V)>,
    by_age: BTreeMap<u64, K>,
}

impl<K: Ord + Copy, V> Recent<K, V> {
    /// Creates a map for at most `limit` entries.
    pub fn new(limit: usize) -> Self {
        Recent { limit, entries: BTreeMap::new(), by_age: BTreeMap::new() }
    }

    /// Changes the limit, and forgets the oldest entries beyond it.
    pub fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
        while self.entries.len() > limit
            && let Some((_, oldest)) = self.by_age.pop_first()
        {
            self.entries.remove(&oldest);
        }
    }

    /// Adds or replaces an entry, which is then the newest one.
    pub fn insert(&mut self, key: K, value: V) {
        let age = self.by_age.last_key_value().map_or(0, |(newest, _)| newest + 1);
        if let Some((former, _)) = self.entries.insert(key, (age, value)) {
            self.by_age.remove(&former);
        }
        self.by_age.insert(age, key);
        self.set_limit(self.limit);
    }

    /// Removes an entry.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let (age, value) = self.entries.remove(key)?;
        self.by_age.remove(&age);
        Some(value)
    }

    /// Whether there is an entry for this key.
    pub fn contains(&self, key: &K) -> bool {
        self.entries.contains_key(key)
    }

    /// Returns an entry.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.entries.get(key).map(|(_, value)| value)
    }

    /// Returns an entry to change. Its age stays.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.entries.get_mut(key).map(|(_, value)| value)
    }

    /// Iterates over the keys in their order.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.entries.keys()
    }

    /// Iterates over the entries in the order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.entries.iter().map(|(key, (_, value))| (key, value))
    }

    /// Iterates over the entries in the order in which they would be forgotten.
    pub fn oldest_first(&self) -> impl Iterator<Item = (&K, &V)> {
        self.by_age.values().filter_map(|key| Some((key, self.get(key)?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_entry_that_was_inserted_longest_ago_goes_whatever_its_key() {
        let mut recent = Recent::new(3);
        for key in ['c', 'z', 'b', 'c', 'a'] {
            recent.insert(key, ());
        }
        assert_eq!(recent.iter().map(|(key, ())| key).collect::<String>(), "abc");
        recent.remove(&'a');
        recent.set_limit(1);
        assert_eq!(recent.iter().map(|(key, ())| key).collect::<String>(), "c");
    }
}
