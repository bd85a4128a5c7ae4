//! Who has the user's messages, and which messages of others are here: both as ranges.

use std::collections::BTreeMap;

use decury::base::id::{MessageId, UserName};
use decury::base::limits::STORE_MESSAGES;
use decury::identity::UserKey;
use decury_model::Chat;
use decury_model::messages::rows::{ByAuthor, MessageRange, Receipt};
use decury_model::records::journal_record::HistoryEntry;
use rusqlite::{Connection, Error, params};

use super::reading::Talk;
use super::row::{SIGNED_BY, id_columns, message_id, parsed};

const OF_SENDER: &str = "FROM messages WHERE number >> 40 = ?1 AND incarnation = ?2 AND joined = ?3";

/// Returns how far a message has come at each receiver, in whichever conversation it is.
pub(super) fn of(db: &Connection, id: MessageId) -> Result<BTreeMap<UserName, Receipt>, Error> {
    let mut receipts = BTreeMap::new();
    for talk in Talk::all(db)? {
        if talk.place(id)?.is_some() {
            receipts.extend(talk.receipts(id)?);
        }
    }
    Ok(receipts)
}

/// Returns that message, if it is a line.
pub(super) fn message(db: &Connection, id: MessageId) -> Result<Option<Box<HistoryEntry>>, Error> {
    for talk in Talk::all(db)? {
        if let Some((_, line)) = talk.shown(id, &[])? {
            return Ok(Some(Box::new(line)));
        }
    }
    Ok(None)
}

impl Talk<'_> {
    /// Stores a receipt for those messages in a range that are here and from `me`.
    ///
    /// Adjacent ranges become one. The counts of private messages are times, so there only the stored ones show what is adjacent.
    pub(super) fn add_receipt(
        self,
        me: UserName,
        user: UserName,
        range: MessageRange,
        receipt: Receipt,
    ) -> Result<(), Error> {
        let (incarnation, joined, first) = id_columns(MessageId { sender: range.sender, count: range.first });
        let sql = format!(
            "SELECT (SELECT iif(sender = ?6, count, NULL) {OF_SENDER} AND count BETWEEN ?4 AND ?5 ORDER BY count LIMIT 1),
             (SELECT max(count) {OF_SENDER} AND count <= ?5),
             coalesce((SELECT max(count) {OF_SENDER} AND count < ?4), 0),
             coalesce((SELECT min(count) {OF_SENDER} AND count > ?5), ?5)"
        );
        let range = params![self.number, incarnation, joined, first, range.last.cast_signed(), me.as_str()];
        let bounds = self.db.prepare_cached(&sql)?.query_row(range, |row| row.try_into())?;
        let (Some(mut first), Some(mut last), before, after): (Option<i64>, Option<i64>, i64, i64) = bounds
        else {
            return Ok(());
        };
        let (before, after) = if let Chat::Group(_) = self.chat {
            (first.saturating_sub(1), last.saturating_add(1))
        } else {
            (before, after)
        };
        let mut delete = self.db.prepare_cached(
            "DELETE FROM receipts WHERE talk = ? AND incarnation = ? AND joined = ? AND user = ? AND state = ?
             AND last >= ? AND first <= ? RETURNING first, last",
        )?;
        let adjacent = params![self.number, incarnation, joined, user.as_str(), receipt as u8, before, after];
        let mut neighbours = delete.query(adjacent)?;
        while let Some(neighbour) = neighbours.next()? {
            first = first.min(neighbour.get(0)?);
            last = last.max(neighbour.get(1)?);
        }
        let row = params![self.number, incarnation, joined, user.as_str(), receipt as u8, first, last];
        self.execute("INSERT INTO receipts VALUES (?, ?, ?, ?, ?, ?, ?)", row)
    }

    /// Marks the messages that `me` has signed with a key after this time as failed, in the user's own entry.
    pub(super) fn give_up(self, me: UserName, key: UserKey, after: u64) -> Result<(), Error> {
        let sql = format!(
            "INSERT OR REPLACE INTO receipts SELECT ?2, incarnation, joined, ?1, ?4, min(count), max(count) FROM messages
             WHERE number >> 40 = ?2 AND sender = ?1 AND sort_time > ?5 AND {SIGNED_BY} GROUP BY incarnation, joined"
        );
        self.execute(
            &sql,
            params![me.as_str(), self.number, key.0, Receipt::Failed as u8, after.cast_signed()],
        )
    }

    /// Returns how far a message has come at each receiver. A private one is `Sent` while it is in the outbox.
    pub(super) fn receipts(self, id: MessageId) -> Result<BTreeMap<UserName, Receipt>, Error> {
        use Receipt::{Delivered, Failed, Held, Sent, Stored};
        let (incarnation, joined, count) = id_columns(id);
        let mut select = self.db.prepare_cached(
            "SELECT user, state FROM receipts WHERE talk = ?1 AND incarnation = ?2 AND joined = ?3 AND ?4 BETWEEN first AND last
             UNION ALL SELECT recipient, 0 FROM outbox WHERE incarnation = ?2 AND joined = ?3 AND count = ?4 AND NOT is_elsewhere
             ORDER BY 2",
        )?;
        let mut rows = select.query(params![self.number, incarnation, joined, count])?;
        let mut receipts = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let (user, state): (UserName, u8) = (parsed(row, 0)?, row.get(1)?);
            let receipt =
                [Failed, Held, Stored, Delivered].into_iter().find(|receipt| *receipt as u8 == state);
            // A private message can be given up after a mailbox or a carrier has had it.
            let is_recalled = self.chat.user().is_some() && receipts.get(&user) == Some(&Failed);
            if !is_recalled || receipt == Some(Delivered) {
                receipts.insert(user, receipt.unwrap_or(Sent));
            }
        }
        Ok(receipts)
    }

    /// Returns a group's latest messages, as many as a member can catch up on.
    pub(super) fn holdings(self) -> Result<ByAuthor, Error> {
        let mut select = self.db.prepare(
            "SELECT incarnation, joined, count, sender FROM messages WHERE number < (?1 + 1) << 40
             AND number >= (?1 << 40) + (SELECT max(since, last - ?2) FROM talks WHERE number = ?1) ORDER BY number",
        )?;
        let mut rows = select.query([self.number, STORE_MESSAGES as i64])?;
        let mut holdings = ByAuthor::new();
        while let Some(row) = rows.next()? {
            let id = message_id(row)?;
            let ranges = holdings.entry(parsed(row, 3)?).or_default();
            match ranges.last_mut() {
                Some(range) if range.sender == id.sender && range.last.checked_add(1) == Some(id.count) => {
                    range.last = id.count
                }
                _ => ranges.push(MessageRange::of(id)),
            }
        }
        Ok(holdings)
    }
}
