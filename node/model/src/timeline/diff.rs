//! The changes of a list whose entries have keys.

use std::collections::BTreeSet;

use serde::Serialize;

/// One change. Its index counts after all earlier changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "op", rename_all = "snake_case")]
pub(super) enum Diff<T> {
    Reset { values: Vec<T> },
    Insert { index: usize, value: T },
    Update { index: usize, value: T },
    Remove { index: usize },
}

/// Returns the changes from one list to another: a `Reset` if no entry stays, or if entries have changed places.
pub(super) fn between<T: Clone + PartialEq, K: Ord>(old: &[T], new: &[T], key: fn(&T) -> K) -> Vec<Diff<T>> {
    let keys: BTreeSet<K> = new.iter().map(key).collect();
    let mut diffs = Vec::new();
    let mut kept = Vec::new();
    for value in old {
        match keys.contains(&key(value)) {
            true => kept.push(value),
            false => diffs.push(Diff::Remove { index: kept.len() }),
        }
    }
    let is_replaced = kept.is_empty() && old != new;
    let mut kept = kept.into_iter().peekable();
    for (index, value) in new.iter().enumerate() {
        match kept.next_if(|former| key(former) == key(value)) {
            Some(former) if former == value => {}
            Some(_) => diffs.push(Diff::Update { index, value: value.clone() }),
            None => diffs.push(Diff::Insert { index, value: value.clone() }),
        }
    }
    if is_replaced || kept.peek().is_some() { vec![Diff::Reset { values: new.to_vec() }] } else { diffs }
}

pub(super) fn apply<T>(list: &mut Vec<T>, diffs: Vec<Diff<T>>) {
    for diff in diffs {
        match diff {
            Diff::Reset { values } => *list = values,
            Diff::Insert { index, value } => list.insert(index, value),
            Diff::Update { index, value } => list[index] = value,
            Diff::Remove { index } => _ = list.remove(index),
        }
    }
}
