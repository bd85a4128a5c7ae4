//! Keeps each private message in the conversation of its key's person.
//!
//! A message's key never changes, and it alone decides who may get the message. Its conversation only follows from the user's
//! present answers about keys. So filing can be repeated, and a later answer undoes it completely.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{MemberId, MessageId, UserName};
use decury::identity::UserKey;
use decury_model::messages::rows::{MessageRange, Receipt};
use decury_model::payload::extra::Extra;
use decury_model::people::person::KnownUser;
use decury_model::records::private::Filed;
use decury_model::{Chat, Login, StoreReply, payload};
use rusqlite::{Error, params};

use super::batch::Batch;
use super::reading::Talk;
use super::row::{bytes, id_columns, message_id, number};
use super::trimming::MESSAGE_COST;

/// A message that stands in another person's conversation.
struct Misfiled {
    row: i64,
    id: MessageId,
    is_own: bool,
    sort_time: u64,
    bytes: u64,
    /// The message that it changes, if any.
    amends: Option<MessageId>,
}

impl Batch<'_> {
    /// Brings the messages that were exchanged with a key to the conversation with this user.
    pub(super) fn file(&mut self, known: KnownUser, user: UserName) -> Result<(), Error> {
        let key = known.key;
        self.settle()?;
        for source in self.talks()? {
            let Some(other) = source.chat.user().filter(|other| Login::from(user).is_of(*other)) else {
                continue;
            };
            if other == user {
                // An earlier answer may have named the key as the author of messages that have none.
                let sql = "UPDATE messages SET sender = ?1 WHERE number >> 40 = ?2 AND sender = ?3 AND sender != ?1";
                source.execute(sql, params![user.as_str(), source.number, known.user.as_str()])?;
                continue;
            }
            let messages = source.exchanged_with(key, self.me)?;
            let Some(highest) = messages.iter().map(|message| message.sort_time).max() else { continue };
            let target = self.created(Chat::User(user))?;
            source.hand_over(&messages, (target, user), self.me)?;
            self.uncache(source.chat);
            self.uncache(target.chat);
            let filed = Filed { from: other, is_emptied: source.is_empty()?, to: user, highest };
            self.answers.push(StoreReply::Filed(Box::new(filed)));
            self.review_joined(target, &messages)?;
            self.settle()?;
        }
        self.execute("UPDATE outbox SET recipient = ? WHERE correspondent = ?", params![user.as_str(), key.0])
    }

    /// Applies the amendments that meet their messages only now. Bob may have deleted an old one before Ann accepted his new key.
    fn review_joined(&mut self, target: Talk<'_>, moved: &[Misfiled]) -> Result<(), Error> {
        let ids = BTreeSet::from_iter(moved.iter().map(|message| message.id));
        for &Misfiled { id, amends, .. } in moved {
            let has_met = match amends {
                Some(original) => !ids.contains(&original),
                None => target.amendments(id)?.iter().any(|amendment| !ids.contains(&amendment.id)),
            };
            if has_met {
                self.review(target.chat, amends.unwrap_or(id), id)?;
            }
        }
        Ok(())
    }
}

impl Talk<'_> {
    /// Returns the messages with a key in the order of arrival. Those that a deletion is about to remove stay here.
    fn exchanged_with(self, key: UserKey, me: UserName) -> Result<Vec<Misfiled>, Error> {
        let mut select = self.db.prepare(
            "SELECT incarnation, joined, count, number, sender = ?, sort_time, text FROM messages
             WHERE number >= ? AND number < ? AND correspondent = ? ORDER BY number",
        )?;
        let mut rows = select.query(params![me.as_str(), self.whole().start, self.whole().end, key.0])?;
        let (mut messages, is_being_swept) = (Vec::new(), self.is_being_swept()?);
        while let Some(row) = rows.next()? {
            let (id, text) = (message_id(row)?, bytes(row, 6)?);
            if is_being_swept && self.is_erased(id)? {
                continue;
            }
            messages.push(Misfiled {
                row: row.get(3)?,
                id,
                is_own: row.get(4)?,
                sort_time: number(row, 5)?,
                bytes: MESSAGE_COST + text.len() as u64,
                amends: match payload::hidden(self.chat, &text) {
                    Some(Extra::Amendment(amendment)) => Some(amendment.target),
                    _ => None,
                },
            });
        }
        Ok(messages)
    }

    /// Appends messages to another conversation, with their ticks. What is read or shown stays so.
    fn hand_over(
        self,
        messages: &[Misfiled],
        (target, user): (Talk<'_>, UserName),
        me: UserName,
    ) -> Result<(), Error> {
        // 1. Note what depends on the places of the messages.
        let (read_mark, last_read) = (self.read_mark()?, self.last_read(messages)?);
        let was_read =
            !target.has_incoming_after(target.read_mark()?.unwrap_or(0), target.column("read_time")?, me)?;
        let was_shown =
            !target.has_incoming_after(target.whole().start + target.column::<i64>("shown")?, 0, me)?;
        let own = Vec::from_iter(messages.iter().filter(|message| message.is_own).map(|message| message.id));
        // A range of receipts in the target could come to cover one of the new messages, so those of their senders are made anew.
        let mut receipts = self.highest_receipts(&own)?;
        for sender in BTreeSet::from_iter(own.iter().map(|id| id.sender)) {
            receipts.append(&mut target.take_receipts(sender)?);
        }

        // 2. Move the messages.
        for message in messages {
            self.move_message(message, target, if message.is_own { me } else { user })?;
        }

        // 3. Restore the rest.
        for (id, receipt) in receipts {
            target.add_receipt(me, user, MessageRange::of(id), receipt)?;
        }
        if let Some(read_mark) = read_mark {
            self.keep_read_mark(read_mark)?;
        }
        target.add_read(0, &self.read_marks()?.ranges)?;
        // One mark can't say that these are read while earlier arrivals are not.
        if was_read && let Some((row, _)) = last_read.map(|id| target.find(id)).transpose()?.flatten() {
            target.keep_read_mark(row.max(target.read_mark()?.unwrap_or(0)))?;
        }
        if was_shown {
            target.execute("UPDATE talks SET shown = last WHERE number = ?", [target.number])?;
        }
        Ok(())
    }

    fn move_message(self, message: &Misfiled, target: Talk<'_>, sender: UserName) -> Result<(), Error> {
        let bytes = message.bytes.cast_signed();
        let sql = "UPDATE talks SET moved = moved + 1, bytes = max(0, bytes - ?) WHERE number = ?";
        self.execute(sql, [bytes, self.number])?;
        // Sync may have brought the target a copy.
        if target.place(message.id)?.is_some() {
            return self.execute("DELETE FROM messages WHERE number = ?", [message.row]);
        }
        target.execute(
            "UPDATE talks SET last = last + 1, bytes = bytes + ? WHERE number = ?",
            [bytes, target.number],
        )?;
        let row = target.whole().start + target.column::<i64>("last")?;
        let sql = "UPDATE messages SET number = ?, sender = ? WHERE number = ?";
        self.execute(sql, params![row, sender.as_str(), message.row])
    }

    /// Returns the last of these messages that the user has read, on any computer.
    fn last_read(self, messages: &[Misfiled]) -> Result<Option<MessageId>, Error> {
        let marks = self.read_marks()?;
        let last = messages.iter().rfind(|it| marks.has(it.row, it.sort_time.cast_signed(), it.id));
        Ok(last.map(|message| message.id))
    }

    /// Whether the other person has written a line that follows both a row and a sort time.
    fn has_incoming_after(self, row: i64, sort_time: i64, me: UserName) -> Result<bool, Error> {
        let sql = "SELECT 1 FROM messages WHERE number > ? AND number < ? AND sort_time > ? AND sender != ? AND amends IS NULL";
        self.db.prepare(sql)?.exists(params![
            row.max(self.whole().start),
            self.whole().end,
            sort_time,
            me.as_str()
        ])
    }

    fn is_empty(self) -> Result<bool, Error> {
        let sql = "SELECT 1 FROM messages WHERE number >> 40 = ?";
        Ok(!self.db.prepare(sql)?.exists([self.number])?)
    }

    /// Returns how far each of these messages has come, unless it is only sent. The outbox says that.
    fn highest_receipts(self, ids: &[MessageId]) -> Result<BTreeMap<MessageId, Receipt>, Error> {
        let mut highest = BTreeMap::new();
        for &id in ids {
            let receipt = self.receipts(id)?.into_values().max_by_key(|receipt| *receipt as u8);
            if let Some(receipt) = receipt.filter(|receipt| *receipt != Receipt::Sent) {
                highest.insert(id, receipt);
            }
        }
        Ok(highest)
    }

    /// Removes the receipts for a sender's messages, and returns them.
    fn take_receipts(self, sender: MemberId) -> Result<BTreeMap<MessageId, Receipt>, Error> {
        let (incarnation, joined, _) = id_columns(MessageId { sender, count: 0 });
        let of_sender = params![self.number, incarnation, joined];
        let sql = "SELECT incarnation, joined, count FROM messages WHERE number >> 40 = ? AND incarnation = ? AND joined = ?";
        let ids: Vec<MessageId> =
            self.db.prepare(sql)?.query_map(of_sender, message_id)?.collect::<Result<_, _>>()?;
        let receipts = self.highest_receipts(&ids)?;
        self.execute("DELETE FROM receipts WHERE talk = ? AND incarnation = ? AND joined = ?", of_sender)?;
        Ok(receipts)
    }
}
