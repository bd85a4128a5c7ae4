//! Stores messages, by whichever route they have come.

use std::collections::BTreeSet;

use decury::base::id::{MessageId, UserName};
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury_model::messages::times::{self, Times};
use decury_model::payload::extra::Extra;
use decury_model::payload::{self, group_codec};
use decury_model::records::journal_record::Misplaced;
use decury_model::records::private::UnconfirmedMessage;
use decury_model::{Accepted, Chat, Origin, StoreReply};
use rusqlite::{Error, OptionalExtension as _, params};

use super::batch::Batch;
use super::offers::OfferMessage;
use super::row::{BACKFILLED, BY_ID, SIGNED_BY, bytes, id_columns, message_id, proof_column, time_column};
use super::trimming::MESSAGE_COST;

impl Batch<'_> {
    pub(super) fn accept(&mut self, accepted: &Accepted) -> Result<(), Error> {
        let &Accepted { chat, origin, .. } = accepted;
        let earlier_answers = self.answers.len();
        let mut synced = Vec::new();
        for (message, times) in &accepted.messages {
            // A line that comes in its view precedes its pin.
            if origin.is_caught_up() || payload::hidden(chat, &message.payload).is_some() {
                self.watch_pin(chat)?;
            }
            self.note_private(accepted, message)?;
            match (origin, self.add_message(accepted, message, *times)?) {
                (Origin::Synced { .. }, true) => synced.push(message.id),
                (Origin::Synced { .. }, false) if message.proven => self.prove(accepted, message)?,
                (Origin::Direct(_) | Origin::Stored, false) => {
                    self.answers.push(StoreReply::Repeated(chat, message.id))
                }
                _ => {}
            }
        }
        // Programs hear of each pin that comes in its view, also if the next one is saved in the same batch.
        if !origin.is_caught_up() {
            self.report_pins()?;
        }
        if synced.is_empty() { Ok(()) } else { self.report_added(accepted, &synced, earlier_answers) }
    }

    /// Puts the user's private message into the outbox, or notes another user's as the last one of its sender.
    fn note_private(&mut self, accepted: &Accepted, message: &StoredMessage) -> Result<(), Error> {
        let Chat::User(user) = accepted.chat else { return Ok(()) };
        match accepted.origin {
            Origin::Written => self.add_to_outbox(&UnconfirmedMessage {
                to: user,
                key: accepted.correspondent,
                id: message.id,
                text: message.payload.clone(),
                is_elsewhere: false,
            }),
            Origin::Direct(_) | Origin::Stored => self.note_heard(user, message.id),
            _ => Ok(()),
        }
    }

    /// Adds a message, or replaces the text of another computer's.
    pub(super) fn add_to_outbox(&self, message: &UnconfirmedMessage) -> Result<(), Error> {
        let UnconfirmedMessage { to, key, id, ref text, is_elsewhere } = *message;
        let (incarnation, joined, count) = id_columns(id);
        let sql = "INSERT INTO outbox (incarnation, joined, count, recipient, text, correspondent, is_elsewhere)
                   VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET text = excluded.text WHERE is_elsewhere";
        let key = key.map(|key| key.0);
        self.execute(sql, params![incarnation, joined, count, to.as_str(), &text[..], key, is_elsewhere])
    }

    pub(super) fn note_heard(&mut self, user: UserName, id: MessageId) -> Result<(), Error> {
        let (incarnation, joined, count) = id_columns(id);
        let row = params![user.as_str(), incarnation, joined, count, self.next_recency()?];
        self.execute("INSERT OR REPLACE INTO heard VALUES (?, ?, ?, ?, ?)", row)
    }

    /// Reports new messages as they are after their amendments, and so leaves these out of the answers from `first` on.
    fn report_added(&mut self, accepted: &Accepted, added: &[MessageId], first: usize) -> Result<(), Error> {
        let Accepted { chat, origin, ref hidden, .. } = *accepted;
        let new: BTreeSet<&MessageId> = added.iter().collect();
        for answer in &mut self.answers[first..] {
            if let StoreReply::Reviewed(review) = answer
                && new.contains(&review.original.id)
            {
                review.changes.clear();
            }
        }
        let talk = self.created(chat)?;
        let has_amendments = self.stored(chat)?.has_amendments;
        let mut entries = Vec::new();
        for &id in added {
            let Some((_, Some(entry))) = talk.find(id)? else { continue };
            let amendments = if has_amendments { talk.amendments(id)? } else { Vec::new() };
            entries.push(entry.revised(chat, amendments, hidden));
        }
        entries.retain(|entry| !hidden.contains(&entry.from));
        if !entries.is_empty() {
            self.answers.push(StoreReply::Added(chat, origin, entries));
        }
        Ok(())
    }

    /// Returns the key with which a message is stored.
    ///
    /// The user's withdrawal has that of its message. It has no text, and must reach whoever has that message.
    fn correspondent(
        &mut self,
        accepted: &Accepted,
        message: &StoredMessage,
    ) -> Result<Option<[u8; 32]>, Error> {
        if accepted.origin == Origin::Written
            && let Some(target) = payload::withdrawn_by(accepted.chat, &message.payload)
            && let Some(Some(key)) =
                self.created(accepted.chat)?.message(target, "correspondent", |row| row.get(0))?
        {
            return Ok(Some(key));
        }
        Ok(accepted.correspondent.map(|key| key.0))
    }

    fn add_message(
        &mut self,
        accepted: &Accepted,
        message: &StoredMessage,
        Times { written, sort_time }: Times,
    ) -> Result<bool, Error> {
        let &Accepted { chat, origin, .. } = accepted;
        let correspondent = self.correspondent(accepted, message)?;
        let (at, id, clock) = (self.at, message.id, message.clock.to_string());
        let is_live = !origin.is_caught_up();
        let stored = self.stored(chat)?;
        let place = stored.message(stored.last + 1);
        let after_all =
            || times::after(stored.highest.cast_unsigned(), written.unwrap_or(at.cast_unsigned()));
        let sort_time = time_column(sort_time.unwrap_or_else(after_all));
        stored.is_changed = true;
        // A record about what is known follows history, as something before this message may be missing.
        if matches!(chat, Chat::Group(_)) && is_live {
            stored.note_known(id);
        }
        let (incarnation, joined, count) = id_columns(id);
        let (from, text) = (message.from.as_str(), &message.payload[..]);
        let target = Amends::of(chat, message);
        let row = params![
            place,
            incarnation,
            joined,
            count,
            from,
            at,
            !is_live,
            text,
            clock,
            message.proven,
            proof_column(message.proof.as_deref()),
            written.map(u64::cast_signed),
            target.column(),
            placement_column(origin),
            sort_time,
            correspondent,
        ];
        if self.insert.execute(row)? == 0 {
            return Ok(false);
        }
        self.add_offer(accepted, message, (place, sort_time))?;
        let stored = self.stored(chat)?;
        stored.last += 1;
        stored.bytes += MESSAGE_COST + (text.len() + clock.len()) as u64;
        stored.highest = stored.highest.max(sort_time);
        stored.lowest_added = Some(stored.lowest_added.map_or(sort_time, |lowest| lowest.min(sort_time)));
        stored.has_amendments |= matches!(target, Amends::Message(_));
        let (number, has_amendments) = (stored.number, stored.has_amendments);
        // A line has the time of this computer, whose clock may be ahead of the author's.
        if is_live && stored.highest_line >= sort_time {
            stored.highest_line = sort_time - 1;
            let sql = "UPDATE lines SET sort_time = ?2 - 1 WHERE message >> 40 = ?1 AND sort_time >= ?2";
            self.execute(sql, [number, sort_time])?;
        }
        if let Origin::Live(delivery) = origin
            && target == Amends::IsLine
            && group_codec::subscription(text).is_none()
        {
            self.mark_first_of_view(chat, (sort_time, place), delivery.opens_view)?;
        }
        match target {
            Amends::Message(original) => self.review(chat, original, id)?,
            Amends::IsLine if has_amendments => self.review(chat, id, id)?,
            Amends::IsLine | Amends::Pin | Amends::Nothing => {}
        }
        Ok(true)
    }

    /// Adds the offer of a message that has this row and this sort time, if it makes one.
    fn add_offer(
        &mut self,
        accepted: &Accepted,
        message: &StoredMessage,
        (row, sort_time): (i64, i64),
    ) -> Result<(), Error> {
        let Some(&(_, number)) = accepted.offers.iter().find(|(id, _)| *id == message.id) else {
            return Ok(());
        };
        let chat = accepted.chat;
        let Some(offer) = payload::offer(chat, &message.payload) else { return Ok(()) };
        let (offers, from) = (self.offers(), message.from);
        let is_new = matches!(accepted.origin, Origin::Live(_) | Origin::Direct(_) | Origin::Written);
        let time = if is_new { self.at } else { sort_time.min(self.at) };
        let is_genuine =
            offers.add(number, &offer, OfferMessage { row, chat, from, time, is_proven: message.proven })?;
        // For any other offer, the answer would tell who has a private file.
        if is_genuine && from != self.me && !accepted.origin.is_synced() && offers.has_file(offer.hash)? {
            let held = offers.of_message(row)?.map(Box::new);
            self.answers.extend(held.map(|file| StoreReply::FileHeld(message.id.sender.incarnation, file)));
        }
        Ok(())
    }

    /// Moves the mark from the message that has arrived first in a view to one that is read before it.
    fn mark_first_of_view(&mut self, chat: Chat, new: (i64, i64), is_marked: bool) -> Result<(), Error> {
        let first = &mut self.stored(chat)?.first_of_view;
        let former = first.take_if(|first| !is_marked && new < *first);
        if is_marked || former.is_some() {
            *first = Some(new);
        }
        let Some((_, former)) = former else { return Ok(()) };
        let sql = "UPDATE messages SET placement = (placement & ~1) + (number = ?1) WHERE number IN (?1, ?2)";
        self.execute(sql, [new.1, former])
    }

    pub(super) fn review(&mut self, chat: Chat, original: MessageId, new: MessageId) -> Result<(), Error> {
        if let Some((review, growth)) = self.created(chat)?.review(original, new)? {
            if review.withdraws_file
                && let Some((row, _)) = self.created(chat)?.find(original)?
            {
                self.offers().withdraw(row)?;
            }
            if let Some(tag) = review.unknown_file {
                self.offers().delete_stray(original, tag)?;
            }
            let stored = self.stored(chat)?;
            stored.bytes = stored.bytes.saturating_add_signed(growth);
            stored.is_changed = true;
            self.answers.push(StoreReply::Reviewed(Box::new(review)));
        }
        Ok(())
    }

    /// Gives an author the name of the person whose key it has. Its amendments of that person's messages have been void so far.
    pub(super) fn rename_author(&mut self, chat: Chat, marked: UserName, to: UserName) -> Result<(), Error> {
        self.watch_pin(chat)?;
        let talk = self.created(chat)?;
        let sql = "SELECT incarnation, joined, count, number, text FROM messages \
            WHERE number >> 40 = ? AND sender = ? AND amends = '' ORDER BY number";
        let read = |row: &rusqlite::Row<'_>| Ok((message_id(row)?, row.get::<_, i64>(3)?, bytes(row, 4)?));
        let mut select = talk.db.prepare(sql)?;
        let void: Vec<_> =
            select.query_map(params![talk.number, marked.as_str()], read)?.collect::<Result<_, _>>()?;
        let sql = "UPDATE messages SET sender = ? WHERE number >> 40 = ? AND sender = ?";
        talk.execute(sql, params![to.as_str(), talk.number, marked.as_str()])?;
        for (id, number, text) in void {
            if let Some(Extra::Amendment(amendment)) = payload::hidden(chat, &text) {
                talk.execute(
                    "UPDATE messages SET amends = ? WHERE number = ?",
                    params![amendment.target.to_string(), number],
                )?;
                self.review(chat, amendment.target, id)?;
            }
        }
        Ok(())
    }

    /// Names the author of all that a key has written.
    pub(super) fn attribute(&mut self, chat: Chat, key: UserKey, to: UserName) -> Result<(), Error> {
        self.watch_pin(chat)?;
        let Some(talk) = self.talk(chat)? else { return Ok(()) };
        let sql = format!(
            "UPDATE messages SET sender = ?1 WHERE number >> 40 = ?2 AND sender != ?1 AND {SIGNED_BY}"
        );
        talk.execute(&sql, params![to.as_str(), talk.number, key.0])
    }

    /// Names the author of private messages without a key. Sync has also brought those of the author's own conversation.
    pub(super) fn reattribute(
        &mut self,
        Misplaced { holder, author, during }: &Misplaced,
    ) -> Result<(), Error> {
        let Some(talk) = self.talk(Chat::User(*holder))? else { return Ok(()) };
        let own = self.talk(Chat::User(*author))?.map(|own| own.number);
        let sql = "UPDATE messages SET sender = ?1 WHERE number >> 40 = ?2 AND sender = ?3 AND correspondent IS NULL
            AND (sort_time >= ?4 AND sort_time < ?5
            OR (incarnation, joined, count) IN (SELECT incarnation, joined, count FROM messages WHERE number >> 40 = ?6))";
        let [since, until] = [during.start, during.end].map(u64::cast_signed);
        talk.execute(sql, params![author.as_str(), talk.number, holder.as_str(), since, until, own])
    }

    /// Replaces an unproven copy of a message. What is erased stays so.
    fn prove(&mut self, accepted: &Accepted, message: &StoredMessage) -> Result<(), Error> {
        let chat = accepted.chat;
        let talk = self.created(chat)?;
        let (incarnation, joined, count) = id_columns(message.id);
        let sql = format!(
            "SELECT number, text, sort_time FROM messages WHERE {BY_ID} AND sender = ? AND NOT proven"
        );
        let row = params![talk.number, incarnation, joined, count, message.from.as_str()];
        let read =
            |row: &rusqlite::Row<'_>| Ok((row.get::<_, i64>(0)?, bytes(row, 1)?, row.get::<_, i64>(2)?));
        let Some((number, text, sort_time)) =
            talk.db.prepare_cached(&sql)?.query_row(row, read).optional()?
        else {
            return Ok(());
        };
        if payload::is_erased(chat, &text) {
            return Ok(());
        }
        let target = Amends::of(chat, message);
        let sql = "UPDATE messages SET text = ?, proof = ?, amends = ?, proven = 1 WHERE number = ?";
        let row =
            params![&message.payload[..], proof_column(message.proof.as_deref()), target.column(), number];
        talk.execute(sql, row)?;
        match self.offers().of_message(number)? {
            // The offer keeps its number, and may now count as the user's own.
            Some(file) if text == message.payload => {
                let message = OfferMessage {
                    row: number,
                    chat,
                    from: message.from,
                    time: sort_time.min(self.at),
                    is_proven: true,
                };
                self.offers().add(file.number, &file.offer, message)?;
            }
            _ => {
                self.offers().withdraw(number)?;
                self.add_offer(accepted, message, (number, sort_time))?;
            }
        }
        let stored = self.stored(chat)?;
        stored.bytes = (stored.bytes + message.payload.len() as u64).saturating_sub(text.len() as u64);
        stored.has_amendments |= matches!(target, Amends::Message(_));
        // An unproven withdrawal of a proven message has had no effect so far.
        match target {
            Amends::Message(original) => self.review(chat, original, message.id),
            Amends::IsLine | Amends::Pin | Amends::Nothing => Ok(()),
        }
    }
}

fn placement_column(origin: Origin) -> u8 {
    match origin {
        Origin::Live(delivery) => {
            u8::from(delivery.opens_view) + 2 * u8::from(delivery.uniform == Some(false))
        }
        Origin::Synced { .. } => BACKFILLED,
        _ => 0,
    }
}

/// What a stored message changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Amends {
    /// It is a line of the conversation. All others are hidden.
    IsLine,
    Message(MessageId),
    Pin,
    Nothing,
}

impl Amends {
    fn of(chat: Chat, message: &StoredMessage) -> Amends {
        match payload::hidden(chat, &message.payload) {
            None => Amends::IsLine,
            Some(Extra::Amendment(amendment)) => Amends::Message(amendment.target),
            Some(Extra::Pin(_)) if chat.group().is_some() => Amends::Pin,
            Some(_) => Amends::Nothing,
        }
    }

    fn column(self) -> Option<String> {
        match self {
            Amends::IsLine => None,
            Amends::Message(id) => Some(id.to_string()),
            Amends::Pin => Some("pin".to_owned()),
            Amends::Nothing => Some(String::new()),
        }
    }
}
