//! Merges the message lists that several members have sent into one.
//!
//! Each list keeps its order, the sequence numbers of each sender rise, and no message appears twice. The function
//! takes the heads of the lists, from the first list as long as possible. A head waits while another list contains a
//! lower number of the same sender, or a message before this one. (Classes are merged into one resolution order in
//! the same way: K. Barrett et al., *A Monotonic Superclass Linearization for Dylan*, OOPSLA 1996.) If all heads wait
//! for each other, the lists contradict each other. Then the senders' numbers count more than the lists, and earlier
//! lists more than later ones.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::stored::StoredMessage;
use crate::base::id::{MemberId, MessageId};

/// Merges the lists into one.
pub(in crate::group) fn merge_lists(lists: Vec<Vec<StoredMessage>>) -> Vec<StoredMessage> {
    let mut lists: Vec<VecDeque<StoredMessage>> = lists.into_iter().map(VecDeque::from).collect();
    let ids = |list: &VecDeque<StoredMessage>| list.iter().map(|entry| entry.id).collect();
    let contents: Vec<BTreeSet<MessageId>> = lists.iter().map(ids).collect();
    let mut left: BTreeMap<MemberId, BTreeSet<u64>> = BTreeMap::new();
    for entry in lists.iter().flatten() {
        left.entry(entry.id.sender).or_default().insert(entry.id.count);
    }
    let mut merged = Vec::new();
    loop {
        for list in &mut lists {
            while list.front().is_some_and(|head| !stands(&left, head)) {
                list.pop_front();
            }
        }
        let Some(entry) = next(&mut lists, &contents, &left) else { return merged };
        if let Some(counts) = left.get_mut(&entry.id.sender) {
            counts.remove(&entry.id.count);
        }
        merged.push(entry);
    }
}

fn stands(left: &BTreeMap<MemberId, BTreeSet<u64>>, entry: &StoredMessage) -> bool {
    left.get(&entry.id.sender).is_some_and(|counts| counts.contains(&entry.id.count))
}

/// Returns the next message; `contents` has the original contents of each list.
fn next(
    lists: &mut [VecDeque<StoredMessage>],
    contents: &[BTreeSet<MessageId>],
    left: &BTreeMap<MemberId, BTreeSet<u64>>,
) -> Option<StoredMessage> {
    let lowest =
        |entry: &StoredMessage| left.get(&entry.id.sender).and_then(|counts| counts.first()).copied();
    let is_lowest = |head: &StoredMessage| lowest(head) == Some(head.id.count);
    let waits_for = |head: &StoredMessage| {
        let awaited = MessageId { count: lowest(head)?, ..head.id };
        let n = lists.iter().zip(contents).position(|(list, contents)| {
            contents.contains(&awaited) && list.front().is_some_and(|first| first.id != head.id)
        })?;
        Some((n, lists[n].front()?))
    };
    let heads = || lists.iter().map(VecDeque::front).enumerate().filter_map(|(n, head)| Some((n, head?)));
    // The list that the first one waits for comes before the others, which may depend on the first one.
    let awaited = std::iter::successors(heads().next(), |(_, head)| waits_for(head)).take(lists.len());
    let free = awaited.chain(heads()).find(|(_, head)| is_lowest(head) && waits_for(head).is_none());
    if let Some((n, _)) = free.or_else(|| heads().find(|(_, head)| is_lowest(head))) {
        return lists.get_mut(n)?.pop_front();
    }
    let head = lists.iter().filter_map(VecDeque::front).min_by_key(|head| lowest(head))?;
    let (sender, count) = (head.id.sender, lowest(head)?);
    let awaited = |entry: &&StoredMessage| entry.id.sender == sender && entry.id.count == count;
    lists.iter().flatten().find(awaited).cloned()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::base::id::Incarnation;
    use crate::group::VectorClock;

    /// Parses a list: `a3` is the third message of a.
    fn list(ids: &str) -> Vec<StoredMessage> {
        let entry = |id: &str| StoredMessage {
            id: MessageId {
                sender: MemberId { incarnation: Incarnation(u64::from(id.as_bytes()[0])), join: 0 },
                count: id[1..].parse().unwrap(),
            },
            from: id[..1].parse().unwrap(),
            clock: VectorClock::default(),
            payload: Bytes::new(),
            proven: true,
            proof: None,
        };
        ids.split_whitespace().map(entry).collect()
    }

    /// Lists, and the expected result of merging them.
    const CASES: &[(&[&str], &str)] = &[
        (&[], ""),
        (&["a1 b1 a2"], "a1 b1 a2"),
        (&["a1 a2", "b1 b2"], "a1 a2 b1 b2"),
        (&["a1 b1 a2", "a1 b1 c1 a2"], "a1 b1 c1 a2"),
        (&["a1 a2 a3", "a1 b1 a2 a3 b2 a4"], "a1 b1 a2 a3 b2 a4"),
        (&["a1 b1", "b1 a1 c1"], "a1 b1 c1"),
        (&["a2 b1", "a1 c1"], "a1 a2 b1 c1"),
        (&["c1 a2", "b1 a1"], "c1 b1 a1 a2"),
        (&["a2 b1", "b2 a1"], "a1 a2 b1 b2"),
        (&["c1 a1", "b1", "h1 c1 a1"], "h1 c1 a1 b1"),
        (&["a3 a4", "a2 a3", "a1 a4"], "a1 a2 a3 a4"),
    ];

    #[test]
    fn merged_lists_keep_their_order_and_have_rising_numbers_and_no_duplicates() {
        for (lists, expected) in CASES {
            let merged = merge_lists(lists.iter().map(|ids| list(ids)).collect());
            assert_eq!(merged, list(expected), "{lists:?}");
        }
    }
}
