//! The version of the keys and values in a cluster, so that no tracker misreads or overwrites those of a later release.

use super::client::EtcdClient;
use super::error::EtcdError;
use super::messages::{Condition, Entry, Number, Range, RangeAnswer, Transaction, TransactionAnswer};
use super::transaction::{key, read, steps};
use crate::store::StoreChange;

/// The format of the keys and values that this tracker reads and writes in etcd. Keys without a version have format 1.
pub const ETCD_FORMAT: u32 = 1;

/// The name of the entry, whose value is the format in decimal digits.
const NAME: &str = "version";

/// Knows the revision at which the cluster was last seen to have this tracker's format.
#[derive(Debug, Default)]
pub(super) struct FormatGuard {
    written_at: Number,
}

impl FormatGuard {
    /// Fails unless this tracker can use the cluster's keys. If they have no version, they get one.
    pub(super) fn check(&mut self, client: &mut EtcdClient) -> Result<(), EtcdError> {
        let mut stored: RangeAnswer =
            client.ask("/v3/kv/range", &Range { key: key(NAME), ..Range::default() })?;
        let entry = match stored.kvs.pop() {
            Some(entry) => entry,
            None => {
                // A full cluster refuses the offer, but must still accept deletions.
                self.written_at = Number(0);
                offer(client)?
            }
        };
        accept(&entry.value.0)?;
        self.written_at = entry.mod_revision;
        Ok(())
    }

    /// Returns the condition that the format is still the one that was checked.
    pub(super) fn condition(&self) -> Condition {
        Condition::Mod { key: key(NAME), mod_revision: self.written_at }
    }
}

/// Writes this tracker's format, unless another tracker is faster. Returns the entry.
fn offer(client: &mut EtcdClient) -> Result<Entry, EtcdError> {
    let offer = StoreChange::of(NAME.to_owned(), None, Some(ETCD_FORMAT.to_string().into_bytes()));
    let transaction =
        Transaction { success: vec![steps(&offer, Number(0)), read(NAME)], ..Transaction::default() };
    let answer: TransactionAnswer = client.ask("/v3/kv/txn", &transaction)?;
    answer
        .responses
        .into_iter()
        .find_map(|step| step.response_range?.kvs.pop())
        .ok_or(EtcdError::DamagedFormat)
}

fn accept(value: &[u8]) -> Result<(), EtcdError> {
    match std::str::from_utf8(value).ok().and_then(|text| text.trim().parse().ok()) {
        Some(ETCD_FORMAT) => Ok(()),
        Some(found) if found > ETCD_FORMAT => Err(EtcdError::NewerFormat { found, known: ETCD_FORMAT }),
        _ => Err(EtcdError::DamagedFormat),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_own_format_is_accepted() {
        assert!(accept(b"1").is_ok() && accept(b"1\n").is_ok());
        assert!(matches!(accept(b"2"), Err(EtcdError::NewerFormat { found: 2, known: 1 })));
        for damaged in [&b""[..], b"0", b"one", b"\xff"] {
            assert!(matches!(accept(damaged), Err(EtcdError::DamagedFormat)));
        }
    }
}
