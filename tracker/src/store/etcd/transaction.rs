//! Puts many changes into one transaction, and reads their results from its answer.

use std::collections::{BTreeSet, VecDeque};

use super::messages::{
    Base64, Condition, Number, Operation, OperationAnswer, Put, Range, RangeAnswer, Transaction,
    TransactionAnswer,
};
use crate::store::{ChangeResult, KeyValue, LIVE, SEALED, StoreChange};

/// The beginning of all of Decury's keys in the cluster.
const ROOT: &str = "decury/";
/// The name of the entry that keeps watches current.
pub(super) const PULSE: &str = SEALED;
/// Steps that etcd allows in a transaction and the transactions in it.
const ALL_STEPS_MAX: usize = 128;
/// Changes in one transaction. The other steps are for those within a change.
const CHANGES_MAX: usize = 48;
/// Steps in one of many changes.
const STEPS_OF_ONE: usize = ALL_STEPS_MAX - CHANGES_MAX - 1;
/// Steps in a change that is alone in its transaction, beside the tracker's number.
const STEPS_MAX: usize = ALL_STEPS_MAX - 2;
/// Bytes of values in one transaction. etcd allows 1.5 MiB, in which a sealed part takes a third more than here.
const BYTES_MAX: usize = 768 * 1024;

/// Returns a key as it is in the cluster.
pub(super) fn key(name: &str) -> Base64 {
    Base64(format!("{ROOT}{name}").into_bytes())
}

/// Returns a key's name. Only this program writes keys with this beginning.
pub(super) fn name(Base64(key): &Base64) -> String {
    let key = String::from_utf8_lossy(key);
    key.strip_prefix(ROOT).unwrap_or(&key).to_owned()
}

/// Whether a change only deletes and reads keys, under no condition.
///
/// It is safe to repeat, and etcd accepts it even at its quota.
pub(super) fn adds_nothing(change: &StoreChange) -> bool {
    change.expected.is_empty() && change.writes.iter().all(|(_, value)| value.is_none())
}

/// Takes the next changes that can share a transaction.
///
/// All its conditions are checked before its first step, so no change may depend on another one in it. Changes that add
/// nothing stay apart from the others, which a full cluster refuses.
pub(super) fn take_batch(waiting: &mut VecDeque<StoreChange>) -> Vec<StoreChange> {
    let (mut batch, mut written, mut bytes) = (Vec::new(), BTreeSet::new(), 0);
    while let Some(change) = waiting.front() {
        let mut touched = change.expected.iter().chain(&change.writes).map(|(key, _)| key);
        let values = change.expected.iter().chain(&change.writes).filter_map(|(_, value)| value.as_ref());
        bytes += values.map(Vec::len).sum::<usize>();
        let is_small = |change: &StoreChange| change.writes.len() + change.reads.len() <= STEPS_OF_ONE;
        let has_room =
            batch.len() < CHANGES_MAX && bytes <= BYTES_MAX && is_small(change) && batch.iter().all(is_small);
        let is_alike = batch.first().is_none_or(|first| adds_nothing(first) == adds_nothing(change));
        let has_room = has_room && is_alike;
        if !batch.is_empty() && (!has_room || touched.any(|key| written.contains(key))) {
            break;
        }
        written.extend(change.writes.iter().map(|(key, _)| key.clone()));
        batch.extend(waiting.pop_front());
    }
    batch
}

/// Splits off deletions that exceed a transaction. They are a user's mailbox, which goes before its account.
///
/// Each part has the conditions of the whole, so that a change that etcd refuses deletes nothing.
pub(super) fn split_off_deletions(change: &mut StoreChange) -> Vec<StoreChange> {
    if change.writes.len() <= STEPS_MAX {
        return Vec::new();
    }
    let is_condition = |key: &String| change.expected.iter().any(|(expected, _)| expected == key);
    let is_free = |(key, value): &KeyValue| value.is_none() && !is_condition(key);
    let (deletions, rest) = std::mem::take(&mut change.writes).into_iter().partition::<Vec<_>, _>(is_free);
    change.writes = rest;
    let part = |part: &[KeyValue]| StoreChange {
        expected: change.expected.clone(),
        writes: part.to_vec(),
        ..StoreChange::default()
    };
    deletions.chunks(STEPS_MAX).map(part).collect()
}

/// Returns the steps of a change. `lease` is for entries that end with this tracker.
pub(super) fn steps(change: &StoreChange, lease: Number) -> Operation {
    let condition = |(name, value): &KeyValue| match value {
        Some(value) => Condition::Value { key: key(name), value: Base64(value.clone()) },
        None => Condition::Version { key: key(name), version: Number(0) },
    };
    let write = |(name, value): &KeyValue| match value {
        Some(value) => {
            let lease = if name.starts_with(LIVE) { lease } else { Number(0) };
            Operation::Put(Put { key: key(name), value: Base64(value.clone()), lease })
        }
        None => Operation::Delete(Range { key: key(name), ..Range::default() }),
    };
    Operation::All(Transaction {
        compare: change.expected.iter().map(condition).collect(),
        success: change.writes.iter().map(write).chain(change.reads.iter().map(|name| read(name))).collect(),
        failure: change.expected.iter().map(|(name, _)| read(name)).collect(),
    })
}

/// Returns the step that reads a key.
pub(super) fn read(name: &str) -> Operation {
    Operation::Read(Range { key: key(name), ..Range::default() })
}

/// Returns the step that gives every watch an event.
pub(super) fn pulse() -> Operation {
    Operation::Put(Put { key: key(PULSE), value: Base64::default(), lease: Number(0) })
}

/// Returns the result of a change from the answer to its steps.
pub(super) fn result(change: &StoreChange, answer: OperationAnswer) -> ChangeResult {
    let TransactionAnswer { succeeded, responses } = answer.response_txn.unwrap_or_default();
    let ranges = responses.into_iter().filter_map(|step| step.response_range);
    match succeeded {
        true => ChangeResult::Done(values(change.reads.iter(), ranges)),
        false => ChangeResult::Conflict(values(change.expected.iter().map(|(key, _)| key), ranges)),
    }
}

/// Pairs keys with the answers to the steps that read them.
pub(super) fn values<'a>(
    names: impl Iterator<Item = &'a String>,
    ranges: impl Iterator<Item = RangeAnswer>,
) -> Vec<KeyValue> {
    let value = |range: RangeAnswer| range.kvs.into_iter().next().map(|entry| entry.value.0);
    names.zip(ranges).map(|(name, range)| (name.clone(), value(range))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(name: &str) -> StoreChange {
        StoreChange::of(name.to_owned(), None, Some(vec![1]))
    }

    #[test]
    fn changes_that_depend_on_each_other_do_not_share_a_transaction() {
        let mut waiting = VecDeque::from([set("a"), set("b"), set("a"), set("c")]);
        assert_eq!(take_batch(&mut waiting).len(), 2);
        assert_eq!(take_batch(&mut waiting).len(), 2);
        assert_eq!(take_batch(&mut waiting).len(), 0);
        let mut many: VecDeque<StoreChange> = (0..100).map(|n| set(&n.to_string())).collect();
        assert_eq!(take_batch(&mut many).len(), CHANGES_MAX);
    }

    #[test]
    fn reads_and_deletions_share_no_transaction_with_changes_that_a_full_cluster_refuses() {
        let delete = StoreChange { writes: vec![("b".to_owned(), None)], ..StoreChange::default() };
        let read = StoreChange { reads: vec!["c".to_owned()], ..StoreChange::default() };
        let mut waiting = VecDeque::from([set("a"), delete.clone(), read.clone(), set("d")]);
        let batches = [(); 3].map(|()| take_batch(&mut waiting));
        assert_eq!(batches, [vec![set("a")], vec![delete, read], vec![set("d")]]);
        assert_eq!(batches.map(|batch| batch.iter().all(adds_nothing)), [false, true, false]);
    }

    #[test]
    fn a_long_deletion_is_split_and_loses_nothing() {
        let mail: Vec<KeyValue> = (0..2_001).map(|n| (format!("mail/{n}"), None)).collect();
        let mut change = set("account");
        change.writes.extend(mail.clone());
        let parts = split_off_deletions(&mut change);
        assert_eq!(change, set("account"));
        assert!(parts.iter().all(|part| part.writes.len() <= STEPS_MAX && part.expected == change.expected));
        assert_eq!(parts.into_iter().flat_map(|part| part.writes).collect::<Vec<_>>(), mail);
    }
}
