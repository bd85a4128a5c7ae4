//! Compares what another store has answered with this one.

use decury::base::id::MessageId;
use decury::identity::UserKey;
use decury_model::payload;
use decury_model::payload::sync::{Listed, Part, Span};
use decury_model::records::sync::{Comparison, Difference, DifferingPart, NAMED_MAX, Theirs};
use ring::digest;
use rusqlite::{Error, params};

use super::digests::{Cut, Digests};
use super::place::{Place, Stretch};
use super::reading::Talk;
use super::row::{BY_ID, bytes, id_columns, message_id, number, optional_number, time_column};

/// The number of latest unproven messages to look at, and how many of them to ask for.
const UNPROVEN_SEEN: i64 = 1_024;
const UNPROVEN_ASKED: usize = 64;

/// The hash of the ids and sort times in a part, the latest first. Contents differ once a store has erased a text.
pub(super) struct PartHash {
    context: digest::Context,
    count: u32,
}

impl Default for PartHash {
    fn default() -> PartHash {
        PartHash { context: digest::Context::new(&digest::SHA256), count: 0 }
    }
}

impl PartHash {
    pub(super) fn add(&mut self, id: MessageId, sort_time: u64) {
        self.context.update(&id.to_bytes());
        self.context.update(&sort_time.to_le_bytes());
        self.count = self.count.saturating_add(1);
    }

    pub(super) fn count(&self) -> u32 {
        self.count
    }

    pub(super) fn finish(self, from: u64) -> Part {
        let hash = self.context.finish().as_ref().first_chunk().copied().unwrap_or_default();
        Part { from, count: self.count, hash }
    }
}

pub(super) fn compare(talk: Option<Talk<'_>>, comparison: &Comparison) -> Result<Difference, Error> {
    let stored = talk.map_or(Ok(0), |talk| talk.column::<i64>("horizon"))?.cast_unsigned();
    let mut difference = Difference { horizon: stored.max(comparison.wanted_from), ..Difference::default() };
    match &comparison.theirs {
        Theirs::Parts { to, parts } => {
            let mut to = *to;
            for &part in parts {
                let span = Span { from: part.from.max(difference.horizon), to };
                to = part.from;
                if span.is_empty() {
                    break;
                }
                let own = talk.map(|talk| talk.part(comparison.source, span, part)).transpose()?;
                let is_passed = || talk.map_or(Ok(false), |talk| talk.has_passed(part.hash));
                if own != Some(part) && !is_passed()? {
                    difference.parts.push(DifferingPart {
                        span,
                        hash: part.hash,
                        theirs: part.count,
                        own: own.map_or(0, |own| own.count),
                    });
                }
            }
        }
        Theirs::List { listed, floor, is_own } => {
            for &theirs in listed {
                match talk.map(|talk| talk.listed(theirs.id)).transpose()?.flatten() {
                    Some(own) => difference.moved.extend(own.moved_by(theirs, *floor)),
                    None if theirs.sort_time < difference.horizon => {}
                    // The user's other computer keeps only the withdrawals among those, and this one may have to pass them on.
                    None if !is_own && talk.map_or(Ok(false), |talk| talk.is_erased(theirs.id))? => {}
                    None => difference.wanted.push(theirs.id),
                }
            }
        }
        Theirs::Proofs => difference.wanted = talk.map(Talk::unproven).transpose()?.unwrap_or_default(),
        &Theirs::Withdrawals { floor } => {
            let end = floor.max(difference.horizon);
            difference.wanted = talk.map(|talk| talk.standing_before(end)).transpose()?.unwrap_or_default();
        }
        Theirs::Pinned(listed) => {
            let all = || Ok(listed.iter().map(|listed| listed.id).collect());
            difference.wanted = talk.map_or_else(all, |talk| talk.lacking_of_pin(listed))?;
        }
        Theirs::Withdrawn(ids) => {
            difference.wanted = talk.map(|talk| talk.standing_among(ids)).transpose()?.unwrap_or_default();
        }
    }
    Ok(difference)
}

impl Talk<'_> {
    /// Gives messages the times that a comparison has found.
    pub(super) fn set_times(self, moved: &[Listed]) -> Result<(), Error> {
        let mut update = self
            .db
            .prepare_cached(&format!("UPDATE messages SET sort_time = ?, written = ? WHERE {BY_ID}"))?;
        for listed in moved {
            let (incarnation, joined, count) = id_columns(listed.id);
            let (sort_time, written) = (time_column(listed.sort_time), listed.written.map(u64::cast_signed));
            update.execute(params![sort_time, written, self.number, incarnation, joined, count])?;
        }
        Ok(())
    }

    /// Hashes a span. It stops once there are more messages than the other store has.
    fn part(self, source: UserKey, span: Span, theirs: Part) -> Result<Part, Error> {
        let digests = Digests::new(self, Cut::Of(source))?;
        if let Some(known) = digests.of(span)? {
            return Ok(known);
        }
        let mut select = self.db.prepare_cached(
            "SELECT incarnation, joined, count, sort_time FROM messages WHERE number >> 40 = ? AND sort_time >= ? AND sort_time < ?
             ORDER BY sort_time DESC, incarnation DESC, joined DESC, count DESC",
        )?;
        let mut rows = select.query([self.number, time_column(span.from), time_column(span.to)])?;
        let mut hash = PartHash::default();
        while hash.count() <= theirs.count
            && let Some(row) = rows.next()?
        {
            hash.add(message_id(row)?, number(row, 3)?);
        }
        let own = hash.finish(span.from);
        // A part that differs is about to change, and may not have been read to its end.
        if own.hash == theirs.hash && own.count == theirs.count {
            digests.add(own, span.to)?;
        }
        Ok(own)
    }

    pub(super) fn listed(self, id: MessageId) -> Result<Option<Listed>, Error> {
        self.message(id, "sort_time, written", |row| {
            Ok(Listed { id, sort_time: number(row, 0)?, written: optional_number(row, 1)? })
        })
    }

    /// Returns what this store lacks of another one's pin, unless it has a later pin. No horizon limits that, but a deletion does.
    fn lacking_of_pin(self, listed: &[Listed]) -> Result<Vec<MessageId>, Error> {
        let is_outdated = self.last_pin()?.zip(listed.first()).is_some_and(|(own, theirs)| {
            own.pin.id != theirs.id && own.place > Place::of(theirs.sort_time, theirs.id)
        });
        let mut lacking = Vec::new();
        for &Listed { id, .. } in listed {
            if is_outdated || self.is_erased(id)? {
                break;
            }
            if self.listed(id)?.is_none() {
                lacking.push(id);
            }
        }
        Ok(lacking)
    }

    /// Returns the latest lines before a sort time that are not withdrawn.
    fn standing_before(self, end: u64) -> Result<Vec<MessageId>, Error> {
        let mut ids = Vec::new();
        let end = Place::of_line(time_column(end).saturating_sub(1), 0);
        self.scan(&Stretch::UpTo(end), &[], |_, _, line| {
            ids.extend((!line.text.is_withdrawn()).then_some(line.id));
            ids.len() <= NAMED_MAX
        })?;
        Ok(ids)
    }

    /// Returns those of these messages that are lines here, and not withdrawn.
    fn standing_among(self, ids: &[MessageId]) -> Result<Vec<MessageId>, Error> {
        let mut standing = Vec::new();
        for &id in ids {
            if self.shown(id, &[])?.is_some_and(|(_, line)| !line.text.is_withdrawn()) {
                standing.push(id);
            }
        }
        Ok(standing)
    }

    /// Returns the latest messages for which another store may have a proof.
    fn unproven(self) -> Result<Vec<MessageId>, Error> {
        let mut select = self.db.prepare_cached(
            "SELECT incarnation, joined, count, text FROM messages INDEXED BY unproven
             WHERE proven = 0 AND number >= ? AND number < ? ORDER BY number DESC LIMIT ?",
        )?;
        let mut rows = select.query([self.whole().start, self.whole().end, UNPROVEN_SEEN])?;
        let mut ids = Vec::new();
        while ids.len() < UNPROVEN_ASKED
            && let Some(row) = rows.next()?
        {
            if !payload::is_erased(self.chat, &bytes(row, 3)?) {
                ids.push(message_id(row)?);
            }
        }
        Ok(ids)
    }
}
