//! Reads the columns of rows. The file is not trusted.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MemberId, MessageId};
use decury::identity::AuthorProof;
use decury_model::Chat;
use decury_model::payload::{self, private_codec};
use decury_model::records::journal_record::HistoryEntry;
use rusqlite::types::Type;
use rusqlite::{Error, Row};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The number of bits for a message's number within its conversation.
pub(super) const COUNT_BITS: u32 = 40;

/// The condition for one message. Its parameters are the conversation's number and the [`id_columns`].
pub(super) const BY_ID: &str = "number >> 40 = ? AND incarnation = ? AND joined = ? AND count = ?";
/// Selects the messages of the key `?3` in the conversation `?2`. A proof begins with the key, and only the last message of a
/// run has one.
pub(super) const SIGNED_BY: &str = "(incarnation, joined) IN
    (SELECT incarnation, joined FROM messages WHERE number >> 40 = ?2 AND proven AND substr(proof, 1, 32) = ?3)";
/// The bit of the column `placement` for a message that sync has brought.
pub(super) const BACKFILLED: u8 = 4;

/// Parses a column that contains a name.
pub(super) fn parsed<T: std::str::FromStr>(row: &Row<'_>, column: usize) -> Result<T, Error> {
    let text: String = row.get(column)?;
    text.parse().map_err(|_| Error::InvalidColumnType(column, text.clone(), Type::Text))
}

/// Reads a group's name and the inviter's addresses, which are separated by spaces.
pub(super) fn pending_invitation(row: &Row<'_>) -> Result<(GroupName, Vec<SocketAddr>), Error> {
    let text: String = row.get(0)?;
    let mut words = text.split(' ');
    let group = words.next().and_then(|group| group.parse().ok());
    let addresses = words.map(|address| address.parse().ok()).collect();
    group.zip(addresses).ok_or_else(|| Error::InvalidColumnType(0, text.clone(), Type::Text))
}

pub(super) fn bytes(row: &Row<'_>, column: usize) -> Result<Bytes, Error> {
    row.get::<_, Vec<u8>>(column).map(Bytes::from)
}

pub(super) fn number(row: &Row<'_>, column: usize) -> Result<u64, Error> {
    row.get::<_, i64>(column).map(i64::cast_unsigned)
}

pub(super) fn optional_number(row: &Row<'_>, column: usize) -> Result<Option<u64>, Error> {
    Ok(row.get::<_, Option<i64>>(column)?.map(i64::cast_unsigned))
}

/// Returns the column of a time by which rows are ordered.
pub(super) fn time_column(time: u64) -> i64 {
    i64::try_from(time).unwrap_or(i64::MAX)
}

/// Returns the column of an author's signature.
pub(super) fn proof_column(proof: Option<&AuthorProof>) -> Option<Vec<u8>> {
    // A vector would grow four times for each message. A proof has a fixed size, and its encoding adds a few bytes at most.
    let mut buffer = [0; 2 * size_of::<AuthorProof>()];
    Some(postcard::to_slice(proof?, &mut buffer).ok()?.to_vec())
}

/// Reads the column of an author's signature.
pub(super) fn author_proof(row: &Row<'_>, column: usize) -> Result<Option<Arc<AuthorProof>>, Error> {
    let Some(bytes) = row.get::<_, Option<Vec<u8>>>(column)? else { return Ok(None) };
    let proof = postcard::from_bytes(&bytes);
    let proof = proof.map_err(|_| Error::InvalidColumnType(column, "proof".to_owned(), Type::Blob))?;
    Ok(Some(Arc::new(proof)))
}

/// Reads a conversation from the columns of its kind and its name.
pub(super) fn chat(row: &Row<'_>, column: usize) -> Result<Chat, Error> {
    let kind: i64 = row.get(column)?;
    Ok(if kind == 0 { Chat::Group(parsed(row, column + 1)?) } else { Chat::User(parsed(row, column + 1)?) })
}

/// Reads the message id in the first three columns.
pub(super) fn message_id(row: &Row<'_>) -> Result<MessageId, Error> {
    let sender = MemberId { incarnation: Incarnation(number(row, 0)?), join: row.get(1)? };
    Ok(MessageId { sender, count: number(row, 2)? })
}

/// The columns that [`entry`] reads.
pub(super) const ENTRY: &str =
    "incarnation, joined, count, sender, at, caught_up, text, proven, clock, written";

/// Reads a message as it was written.
pub(super) fn entry(row: &Row<'_>, chat: Chat) -> Result<HistoryEntry, Error> {
    let id = message_id(row)?;
    let written =
        if chat.group().is_some() { optional_number(row, 9)? } else { private_codec::written_at(id) };
    let text = payload::text(chat, &bytes(row, 6)?).written(written);
    let (from, at, clock) = (parsed(row, 3)?, number(row, 4)?, parsed(row, 8)?);
    Ok(HistoryEntry { id, from, at, caught_up: row.get(5)?, text, proven: row.get(7)?, clock })
}

/// Returns the columns `kind` and `name` of a conversation.
pub(super) fn chat_key(chat: &Chat) -> (i64, &str) {
    match chat {
        Chat::Group(group) => (0, group.as_str()),
        Chat::User(user) => (1, user.as_str()),
    }
}

/// Returns the columns `incarnation`, `joined` and `count` of an id.
pub(super) fn id_columns(id: MessageId) -> (i64, u32, i64) {
    (id.sender.incarnation.0.cast_signed(), id.sender.join, id.count.cast_signed())
}

/// Encodes a value for a column in postcard.
pub(super) fn encoded_column(value: &impl Serialize) -> Result<Vec<u8>, Error> {
    postcard::to_stdvec(value).map_err(|error| Error::ToSqlConversionFailure(error.into()))
}

/// Reads such a column.
pub(super) fn decoded<T: DeserializeOwned>(row: &Row<'_>, column: usize) -> Result<T, Error> {
    postcard::from_bytes(&bytes(row, column)?)
        .map_err(|error| Error::FromSqlConversionFailure(column, Type::Blob, error.into()))
}

/// Reads all rows of a query.
pub(super) fn list<T, C: FromIterator<T>>(
    connection: &rusqlite::Connection,
    sql: &str,
    read: impl FnMut(&Row<'_>) -> Result<T, Error>,
) -> Result<C, Error> {
    connection.prepare(sql)?.query_map([], read)?.collect()
}
