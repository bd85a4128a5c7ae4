//! Stores what sync has brought: missing messages, proven copies of unproven ones, and lower sort times.

use std::collections::BTreeSet;

use decury::base::id::MessageId;
use decury::endpoint::StoredMessage;
use rusqlite::{Error, OptionalExtension as _, params};

use super::batch::{Arrival, Batch, amended, amends_column};
use super::reading::Talk;
use super::row::{BY_ID, bytes, id_columns, proof_column, time_column};
use crate::model::StoreReply;
use crate::model::payload;
use crate::model::sync::Backfill;

impl Batch<'_> {
    pub(super) fn backfill(&mut self, backfill: &Backfill) -> Result<(), Error> {
        let (talk, earlier_answers) = (self.created(backfill.chat)?, self.answers.len());
        for listed in &backfill.moved {
            let (incarnation, joined, count) = id_columns(listed.id);
            let sql = format!("UPDATE messages SET sort_time = ?, written = ? WHERE {BY_ID}");
            let (sort_time, written) = (time_column(listed.sort_time), listed.written.map(u64::cast_signed));
            let row = params![sort_time, written, talk.number, incarnation, joined, count];
            talk.db.prepare_cached(&sql)?.execute(row)?;
        }
        let mut added = Vec::new();
        for (message, times) in &backfill.messages {
            if self.add_message(talk.chat, message, *times, Arrival::Backfilled)? {
                added.push(message.id);
            } else if message.proven {
                self.prove(talk, message)?;
            }
        }
        // A new message is reported as it is after its amendments.
        let new: BTreeSet<MessageId> = added.iter().copied().collect();
        for answer in &mut self.answers[earlier_answers..] {
            if let StoreReply::Reviewed(review) = answer
                && new.contains(&review.original.id)
            {
                review.changes.clear();
            }
        }
        let has_amendments = self.stored(talk.chat)?.has_amendments;
        let mut entries = Vec::new();
        for id in added {
            let Some((_, Some(entry))) = talk.find(id)? else { continue };
            let amendments = if has_amendments { talk.amendments(id)? } else { Vec::new() };
            entries.push(entry.revised(talk.chat, amendments, &backfill.hidden));
        }
        entries.retain(|entry| !backfill.hidden.contains(&entry.from));
        if !entries.is_empty() {
            self.answers.push(StoreReply::Backfilled(talk.chat, entries));
        }
        Ok(())
    }

    /// Replaces an unproven copy of a message. What is erased stays so.
    fn prove(&mut self, talk: Talk<'_>, message: &StoredMessage) -> Result<(), Error> {
        let (incarnation, joined, count) = id_columns(message.id);
        let sql = format!("SELECT number, text FROM messages WHERE {BY_ID} AND sender = ? AND NOT proven");
        let row = params![talk.number, incarnation, joined, count, message.from.as_str()];
        let read = |row: &rusqlite::Row<'_>| Ok((row.get::<_, i64>(0)?, bytes(row, 1)?));
        let Some((number, text)) = talk.db.prepare_cached(&sql)?.query_row(row, read).optional()? else {
            return Ok(());
        };
        if payload::is_erased(talk.chat, &text) {
            return Ok(());
        }
        let target = amended(talk.chat, message);
        let sql = "UPDATE messages SET text = ?, proof = ?, amends = ?, proven = 1 WHERE number = ?";
        let row = params![
            &message.payload[..],
            proof_column(message.proof.as_deref()),
            amends_column(target),
            number
        ];
        talk.db.prepare_cached(sql)?.execute(row)?;
        let stored = self.stored(talk.chat)?;
        stored.bytes = (stored.bytes + message.payload.len() as u64).saturating_sub(text.len() as u64);
        stored.has_amendments |= target.is_some();
        // An unproven withdrawal of a proven message has had no effect so far.
        match target {
            Some(Some(original)) => self.review(talk.chat, original, message.id),
            _ => Ok(()),
        }
    }
}
