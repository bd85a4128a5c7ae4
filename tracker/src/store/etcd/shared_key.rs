//! The key that all trackers of a cluster share, so that a node accepts each of them.

use decury::identity::KeyPair;

use super::client::EtcdClient;
use super::error::EtcdError;
use super::messages::{Number, Range, RangeAnswer, Transaction, TransactionAnswer};
use super::transaction::{key, read, steps, values};
use crate::store::StoreChange;

/// The name of the entry. It is behind those that trackers watch.
const NAME: &str = "tracker-key";

/// Returns the cluster's key. If it has none yet, it gets `own`.
pub(super) fn agree(client: &mut EtcdClient, own: &KeyPair) -> Result<KeyPair, EtcdError> {
    // Read first, because a full cluster refuses the offer.
    let mut stored: RangeAnswer =
        client.ask("/v3/kv/range", &Range { key: key(NAME), ..Range::default() })?;
    if let Some(entry) = stored.kvs.pop() {
        return entry.value.0.try_into().ok().map(KeyPair::from_bytes).ok_or(EtcdError::DamagedKey);
    }
    let name = NAME.to_owned();
    let offer = StoreChange::of(name.clone(), None, Some(own.to_bytes().to_vec()));
    let transaction =
        Transaction { success: vec![steps(&offer, Number(0)), read(NAME)], ..Transaction::default() };
    let answer: TransactionAnswer = client.ask("/v3/kv/txn", &transaction)?;
    let ranges = answer.responses.into_iter().filter_map(|step| step.response_range);
    let secret = values([&name].into_iter(), ranges).pop().and_then(|(_, value)| value?.try_into().ok());
    secret.map(KeyPair::from_bytes).ok_or(EtcdError::DamagedKey)
}
