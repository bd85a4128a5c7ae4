//! Finds a group's pinned message (`model/src/records/pin.rs`), and reports when that changes.

use decury::base::id::{MessageId, UserName};
use decury_model::payload::extra::Extra;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::records::pin::{Pin, PinChange, PinState};
use decury_model::{Chat, StoreReply, payload};
use rusqlite::Error;

use super::batch::Batch;
use super::place::{PLACE, Place};
use super::reading::Talk;
use super::row::{bytes, message_id, parsed};

/// The time for which a message counts as having come together with its pin.
const NEW_FOR_MICROS: u64 = 30_000_000;

/// The last pin of a group, with its message.
pub(super) struct StoredPin {
    pub(super) pin: Pin,
    pub(super) place: Place,
    is_proven: bool,
    is_caught_up: bool,
    /// The message as it was written, if the pin stands.
    message: Option<HistoryEntry>,
}

impl Talk<'_> {
    pub(super) fn last_pin(self) -> Result<Option<StoredPin>, Error> {
        // The partial index is only used if the query repeats its condition.
        let mut select = self.db.prepare_cached(&format!(
            "SELECT incarnation, joined, count, sender, proven, caught_up, text, {PLACE}, number FROM messages INDEXED BY amendments
             WHERE number >> 40 = ? AND amends = 'pin' AND amends > ''
             ORDER BY sort_time DESC, incarnation DESC, joined DESC, count DESC"
        ))?;
        let mut rows = select.query([self.number])?;
        while let Some(row) = rows.next()? {
            let first_row = self.first_shared_row()?;
            let Some(Extra::Pin(target)) = payload::hidden(self.chat, &bytes(row, 6)?) else { continue };
            if row.get::<_, i64>(11)? < first_row {
                continue;
            }
            let place = Place::of_message(row, 7)?;
            let sort_time = place.sort_time().cast_unsigned();
            let pin =
                Pin { id: message_id(row)?, from: parsed(row, 3)?, state: PinState::Unpinned, sort_time };
            let mut stored =
                StoredPin { pin, place, is_proven: row.get(4)?, is_caught_up: row.get(5)?, message: None };
            if let Some(target) = target {
                self.follow(&mut stored, target, first_row)?;
            }
            return Ok(Some(stored));
        }
        Ok(None)
    }

    /// Looks up the message that a pin names.
    fn follow(self, stored: &mut StoredPin, target: MessageId, first_row: i64) -> Result<(), Error> {
        let Some(((row, line), place)) = self.find(target)?.zip(self.place(target)?) else {
            stored.pin.state = PinState::Lacking;
            return Ok(());
        };
        // As with an edit, the author must have made the pin as surely as the message.
        let is_authors =
            |line: &HistoryEntry| line.from == stored.pin.from && (stored.is_proven || !line.proven);
        stored.message =
            line.filter(|line| row >= first_row && is_authors(line) && !line.text.is_withdrawn());
        stored.pin.state = if stored.message.is_some() { PinState::Standing(target) } else { PinState::Void };
        stored.pin.sort_time = place.sort_time().cast_unsigned();
        Ok(())
    }

    /// Returns the pinned message as it is shown.
    pub(super) fn pinned(self, hidden: &[UserName]) -> Result<Option<HistoryEntry>, Error> {
        let Some(id) = self.last_pin()?.and_then(|stored| stored.pin.message()) else { return Ok(None) };
        let Some((_, mut line)) = self.shown(id, hidden)? else { return Ok(None) };
        self.add_quote(&mut line, hidden)?;
        Ok(Some(line))
    }

    /// Returns the last pin, and then its message and that one's edit, as far as they stand.
    pub(super) fn pinned_rows(self) -> Result<Vec<MessageId>, Error> {
        self.last_pin()?.map_or(Ok(Vec::new()), |stored| self.rows_of(stored))
    }

    /// Returns those of them that any member may get. A message needs the proof that its author has pinned it.
    pub(super) fn public_rows(self) -> Result<Vec<MessageId>, Error> {
        let Some(mut stored) = self.last_pin()? else { return Ok(Vec::new()) };
        stored.message.take_if(|message| !(stored.is_proven && message.proven));
        self.rows_of(stored)
    }

    fn rows_of(self, StoredPin { pin, message, .. }: StoredPin) -> Result<Vec<MessageId>, Error> {
        let mut ids = vec![pin.id];
        if let Some(message) = message {
            let edit = message.original(self.chat).latest_edit(self.amendments(message.id)?);
            ids.push(message.id);
            ids.extend(edit.map(|(id, _)| id));
        }
        Ok(ids)
    }
}

impl Batch<'_> {
    /// Remembers a group's pin. Call this before anything that can change it.
    pub(super) fn watch_pin(&mut self, chat: Chat) -> Result<(), Error> {
        if let Chat::Group(group) = chat
            && !self.pins.contains_key(&group)
        {
            let stored = self.talk(chat)?.map(Talk::last_pin).transpose()?.flatten();
            self.pins.insert(group, stored.map(|stored| stored.pin));
        }
        Ok(())
    }

    /// Reports those of these pins that have changed.
    pub(super) fn report_pins(&mut self) -> Result<(), Error> {
        for (group, before) in std::mem::take(&mut self.pins) {
            let Some(talk) = self.talk(Chat::Group(group))? else { continue };
            let stored = talk.last_pin()?;
            let after = stored.as_ref().map(|stored| stored.pin);
            let gist = |pin: Pin| (pin.id, pin.state);
            if before.map(gist) != after.map(gist) {
                let message = talk.pinned(&[])?;
                let has_just_come = |line: &HistoryEntry| {
                    line.caught_up && self.at.cast_unsigned().saturating_sub(line.at) < NEW_FOR_MICROS
                };
                let is_new_here =
                    stored.is_some_and(|it| it.is_caught_up) && message.as_ref().is_some_and(has_just_come);
                let change = PinChange { group, before, after, message, is_new_here };
                self.answers.push(StoreReply::Pinned(Box::new(change)));
            }
        }
        Ok(())
    }
}
