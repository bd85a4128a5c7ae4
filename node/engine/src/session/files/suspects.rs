//! Who may have spoiled a file. Only the whole file has a hash, so a wrong piece shows at the end, and names no culprit.

use std::collections::BTreeSet;

use decury::base::id::Incarnation;

/// The number of downloads of one file: one from several members, one from the culprit among them, and a good one.
const ATTEMPTS_MAX: usize = 3;

/// The members who have sent pieces in each attempt that has failed.
#[derive(Clone, Debug, Default)]
pub(super) struct Suspects(Vec<BTreeSet<Incarnation>>);

impl Suspects {
    /// Whether no attempt has failed. Later ones take no turns with other members, so that they have few sources.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a node's place among the sources: the later it has been a suspect, the higher.
    pub(super) fn rank(&self, node: Incarnation) -> Option<usize> {
        self.0.iter().rposition(|senders| senders.contains(&node))
    }

    /// Adds the nodes that have sent pieces of a wrong file. Returns `None` after the last attempt.
    pub(super) fn with(mut self, senders: BTreeSet<Incarnation>) -> Option<Suspects> {
        if self.0.len() + 1 >= ATTEMPTS_MAX {
            return None;
        }
        self.0.push(senders);
        Some(self)
    }
}
