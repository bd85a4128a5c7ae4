//! The parts of etcd's JSON interface that a tracker uses. Keys and values travel in base64, numbers as strings.

use data_encoding::BASE64;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Bytes in base64.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Base64(pub(super) Vec<u8>);

impl Serialize for Base64 {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Base64 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Base64, D::Error> {
        let text = String::deserialize(deserializer)?;
        BASE64.decode(text.as_bytes()).map(Base64).map_err(serde::de::Error::custom)
    }
}

/// A number that JSON has as a string, because it may exceed what JavaScript can hold. Missing ones are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Number(pub(super) i64);

impl Serialize for Number {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Number {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Number, D::Error> {
        String::deserialize(deserializer)?.parse().map(Number).map_err(serde::de::Error::custom)
    }
}

/// A condition of a transaction.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "target", rename_all = "UPPERCASE")]
pub(super) enum Condition {
    /// The key has this value.
    Value { key: Base64, value: Base64 },
    /// The key has had so many values since it was created; 0 if it is missing.
    Version { key: Base64, version: Number },
    /// The key has last changed with this revision; 0 if it is missing.
    Mod { key: Base64, mod_revision: Number },
}

/// A step of a transaction.
#[derive(Clone, Debug, Serialize)]
pub(super) enum Operation {
    #[serde(rename = "request_put")]
    Put(Put),
    #[serde(rename = "request_delete_range")]
    Delete(Range),
    #[serde(rename = "request_range")]
    Read(Range),
    #[serde(rename = "request_txn")]
    All(Transaction),
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Put {
    pub(super) key: Base64,
    pub(super) value: Base64,
    pub(super) lease: Number,
}

/// One key, or those from `key` up to `range_end`.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Range {
    pub(super) key: Base64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) range_end: Option<Base64>,
    pub(super) limit: Number,
    pub(super) revision: Number,
}

/// Steps that depend on conditions. All conditions of a transaction, also those of the transactions in it, are checked
/// before its first step.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Transaction {
    pub(super) compare: Vec<Condition>,
    pub(super) success: Vec<Operation>,
    pub(super) failure: Vec<Operation>,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct TransactionAnswer {
    #[serde(default)]
    pub(super) succeeded: bool,
    #[serde(default)]
    pub(super) responses: Vec<OperationAnswer>,
}

/// The answer to a step. Only the field for its kind is there.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct OperationAnswer {
    pub(super) response_range: Option<RangeAnswer>,
    pub(super) response_txn: Option<TransactionAnswer>,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct RangeAnswer {
    pub(super) header: EtcdHeader,
    #[serde(default)]
    pub(super) kvs: Vec<Entry>,
    #[serde(default)]
    pub(super) more: bool,
    /// All keys in the range, whatever the limit. etcd visits each of them.
    #[serde(default)]
    pub(super) count: Number,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct EtcdHeader {
    #[serde(default)]
    pub(super) revision: Number,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct Entry {
    #[serde(default)]
    pub(super) key: Base64,
    #[serde(default)]
    pub(super) value: Base64,
    /// The revision of the cluster with which the entry changed last.
    #[serde(default)]
    pub(super) mod_revision: Number,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct EtcdLease {
    #[serde(rename = "ID", default)]
    pub(super) id: Number,
    /// Seconds; 0 if the lease has ended.
    #[serde(rename = "TTL", default)]
    pub(super) ttl: Number,
}

/// The form of answers that come in a stream.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct Streamed<T> {
    pub(super) result: T,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Watch {
    pub(super) create_request: WatchedRange,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct WatchedRange {
    pub(super) key: Base64,
    pub(super) range_end: Base64,
    pub(super) start_revision: Number,
    /// Asks for answers without events, which say how far a quiet watch has come.
    pub(super) progress_notify: bool,
    /// Lets etcd split a long answer.
    pub(super) fragment: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct WatchAnswer {
    #[serde(default)]
    pub(super) header: EtcdHeader,
    #[serde(default)]
    pub(super) events: Vec<WatchedChange>,
    #[serde(default)]
    pub(super) created: bool,
    /// Whether the next answer continues this one.
    #[serde(default)]
    pub(super) fragment: bool,
    #[serde(default)]
    pub(super) canceled: bool,
    #[serde(default)]
    pub(super) cancel_reason: String,
    #[serde(default)]
    pub(super) compact_revision: Number,
}

impl WatchAnswer {
    /// Whether the watch has ended because the cluster has forgotten the changes that it asks for.
    pub(super) fn is_compacted(&self) -> bool {
        self.compact_revision > Number(0)
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct WatchedChange {
    /// `DELETE`, or missing.
    #[serde(rename = "type", default)]
    pub(super) kind: String,
    #[serde(default)]
    pub(super) kv: Entry,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct LogIn<'a> {
    pub(super) name: &'a str,
    pub(super) password: &'a str,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Token {
    pub(super) token: String,
}
