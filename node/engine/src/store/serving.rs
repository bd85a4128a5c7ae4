//! Answers the queries of another store. Nothing below the asker's floor leaves this one, except for withdrawals, which have
//! no text, and the pinned message. Nor does a private message that was exchanged with another person's key.

use std::collections::BTreeSet;

use decury::base::id::MessageId;
use decury::base::limits::HISTORY_MAX;
use decury::base::list::List;
use decury::endpoint::VectorClock;
use decury::identity::UserKey;
use decury_model::messages::rows::{MessageRange, Receipt};
use decury_model::payload::sync::{
    Answer, Exchange, LISTED_MAX, Listed, PART_SIZE_MAX, Part, Query, RUN_BYTES, RUN_MAX, Run, RunRow, Span,
    Wish,
};
use decury_model::records::sync::Serving;
use decury_model::{Change, Chat, payload};
use rusqlite::{Error, OptionalExtension as _, Row, params};

use super::comparing::PartHash;
use super::digests::{Cut, Digests};
use super::reading::Talk;
use super::row::{
    COUNT_BITS, author_proof, bytes, id_columns, message_id, number, optional_number, parsed, time_column,
};

const OF_SENDER: &str = "FROM messages WHERE number >> 40 = ? AND incarnation = ? AND joined = ?";
/// Selects by the keys of private messages. Its parameters are the fields `keys` and `has_keyless` of a [`Source`].
const BY_KEY: &str = "(:keys IS NULL OR coalesce(instr(:keys, correspondent), :has_keyless))";

pub(super) fn answer(talk: Option<Talk<'_>>, serving: &Serving) -> Result<Answer, Error> {
    let Some(talk) = talk else { return Ok(Answer::Nothing) };
    if talk.is_being_swept()? {
        return Ok(Answer::Later);
    }
    let keys = serving.keys.as_ref().map(|filter| Vec::from_iter(filter.keys.iter().flat_map(|key| key.0)));
    let source = Source {
        talk,
        floor: serving.floor,
        keys: keys.as_deref(),
        has_keyless: serving.keys.as_ref().is_some_and(|filter| filter.has_keyless),
        is_own: serving.is_own,
        first_row: talk.first_shared_row()?,
    };
    let answer = match serving.query {
        Query::Read if serving.is_own => talk.answer_read(),
        Query::Roster | Query::Read => Ok(Answer::Nothing),
        Query::Parts { span, size } => source.parts(span, size),
        Query::List { span: Span::PINNED, .. } => source.pinned(),
        Query::List { span, limit } => source.list(span, limit),
        Query::Withdrawn { span, limit } => source.withdrawn(span, limit),
        Query::Messages { ref ids, wish: Wish::Withdrawals, .. } => source.withdrawals(ids),
        Query::Messages { ref ids, bytes, wish } => {
            source.messages(ids, bytes as usize, wish == Wish::Proofs)
        }
    }?;
    match answer {
        Answer::Messages { done, runs } if serving.is_keyed => {
            let keyed = runs.into_iter().map(|run| talk.exchange(&run).map(|exchange| (run, exchange)));
            Ok(Answer::KeyedMessages { done, runs: keyed.collect::<Result<_, _>>()? })
        }
        answer => Ok(answer),
    }
}

impl Talk<'_> {
    /// Returns what the user's other computers must know about a private message, which is a run of its own.
    fn exchange(self, run: &Run) -> Result<Exchange, Error> {
        let columns =
            "correspondent, (incarnation, joined, count) IN (SELECT incarnation, joined, count FROM outbox)";
        let exchange = self.message(MessageId { sender: run.sender, count: run.first }, columns, |row| {
            Ok(Exchange {
                correspondent: row.get::<_, Option<_>>(0)?.map(UserKey),
                is_unconfirmed: row.get(1)?,
            })
        })?;
        Ok(exchange.unwrap_or_default())
    }

    /// Returns the lowest row number of the present group. Earlier messages belong to another one of its name.
    pub(super) fn first_shared_row(self) -> Result<i64, Error> {
        Ok((self.number << COUNT_BITS) + self.column::<i64>("since")?)
    }
}

/// Adds a message to a list, unless that is long enough. Those with the same time stay together, if a list can hold them.
fn add_listed(listed: &mut List<Listed, LISTED_MAX>, limit: u32, next: Listed) -> bool {
    let is_earlier = listed.last().is_some_and(|last| next.sort_time < last.sort_time);
    let is_enough = listed.len() >= limit as usize && is_earlier;
    !is_enough && listed.try_push(next).is_ok()
}

/// A conversation as far as one asker may read it.
#[derive(Clone, Copy)]
struct Source<'a> {
    talk: Talk<'a>,
    floor: u64,
    /// The bytes of all keys in the filter, if there is one.
    keys: Option<&'a [u8]>,
    has_keyless: bool,
    is_own: bool,
    first_row: i64,
}

impl Source<'_> {
    /// Passes the messages of a span to `more`, the latest first. Returns false if that has ended early.
    fn scan(
        self,
        span: Span,
        columns: &str,
        mut more: impl FnMut(MessageId, u64, &Row<'_>) -> Result<bool, Error>,
    ) -> Result<bool, Error> {
        let mut select = self.talk.db.prepare_cached(&format!(
            "SELECT incarnation, joined, count, sort_time {columns} FROM messages
             WHERE number >> 40 = ? AND sort_time >= ? AND sort_time < ? AND +number >= ? AND {BY_KEY}
             ORDER BY sort_time DESC, incarnation DESC, joined DESC, count DESC"
        ))?;
        let from = time_column(span.from.max(self.floor));
        let mut rows = select.query(params![
            self.talk.number,
            from,
            time_column(span.to),
            self.first_row,
            self.keys,
            self.has_keyless
        ])?;
        while let Some(row) = rows.next()? {
            if !more(message_id(row)?, number(row, 3)?, row)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Cuts a span into parts of at most this size. Messages with the same time stay together.
    ///
    /// The largest parts keep their bounds from one meeting to the next, so that both stores can remember their hashes.
    fn parts(self, span: Span, size: u32) -> Result<Answer, Error> {
        let Source { first_row, keys, has_keyless, .. } = self;
        let digests = Digests::new(self.talk, Cut::Own { first_row, keys, has_keyless })?;
        let is_largest = size == PART_SIZE_MAX;
        let mut rest = Span { from: span.from.max(self.floor), to: span.to };
        let mut parts = List::new();
        while !rest.is_empty() && !parts.is_full() {
            let known = if is_largest { digests.last_within(rest)? } else { None };
            let unknown = Span { from: known.map_or(rest.from, |(_, to)| to), to: rest.to };
            let part = match (self.last_part(unknown, size)?, known) {
                (Some(new), _) if is_largest => digests.add(new, rest.to).map(|()| new)?,
                (Some(part), _) | (None, Some((part, _))) => part,
                (None, None) => return Ok(Answer::Parts { parts, has_more: false }),
            };
            rest.to = part.from;
            let _has_room = parts.try_push(part);
        }
        Ok(Answer::Parts { parts, has_more: !rest.is_empty() })
    }

    /// Hashes about so many of the latest messages in a span, if it has any.
    fn last_part(self, span: Span, size: u32) -> Result<Option<Part>, Error> {
        let (mut hash, mut from) = (PartHash::default(), span.to);
        let is_all = self.scan(span, "", |id, time, _| {
            if hash.count() >= size.max(1) && time < from {
                return Ok(false);
            }
            hash.add(id, time);
            from = time;
            Ok(true)
        })?;
        Ok((hash.count() > 0).then(|| hash.finish(if is_all { span.from } else { from })))
    }

    /// Lists about this many messages of a span.
    fn list(self, span: Span, limit: u32) -> Result<Answer, Error> {
        let mut listed = List::new();
        let is_all = self.scan(span, ", written", |id, sort_time, row| {
            Ok(add_listed(&mut listed, limit, Listed { id, sort_time, written: optional_number(row, 4)? }))
        })?;
        Ok(Answer::List { listed, has_more: !is_all })
    }

    /// Lists the last pin, and then what it makes public.
    fn pinned(self) -> Result<Answer, Error> {
        let mut listed = Vec::new();
        for id in self.talk.public_rows()? {
            listed.extend(self.talk.listed(id)?);
        }
        Ok(Answer::List { listed: listed.into_iter().collect(), has_more: false })
    }

    /// Lists the targets of about this many withdrawals in a span.
    fn withdrawn(self, span: Span, limit: u32) -> Result<Answer, Error> {
        let mut select = self.talk.db.prepare_cached(&format!(
            "SELECT sort_time, text FROM messages INDEXED BY amendments
             WHERE number >> 40 = ? AND amends > '' AND sort_time >= ? AND sort_time < ? AND +number >= ? AND {BY_KEY}
             ORDER BY sort_time DESC"
        ))?;
        let (from, to) = (time_column(span.from), time_column(span.to));
        let mut rows =
            select.query(params![self.talk.number, from, to, self.first_row, self.keys, self.has_keyless])?;
        let mut listed = List::new();
        while let Some(row) = rows.next()? {
            let Some(id) = payload::withdrawn_by(self.talk.chat, &bytes(row, 1)?) else { continue };
            if !add_listed(&mut listed, limit, Listed { id, sort_time: number(row, 0)?, written: None }) {
                return Ok(Answer::List { listed, has_more: true });
            }
        }
        Ok(Answer::List { listed, has_more: false })
    }

    /// Returns the first of these messages that fill so many bytes, each with all others under the same signature.
    fn messages(self, ids: &[MessageId], mut room: usize, only_proven: bool) -> Result<Answer, Error> {
        let (mut runs, mut done) = (List::new(), 0);
        let mut sent = BTreeSet::new();
        // The messages that are known to have no signature that can be checked.
        let mut unsigned = None::<MessageRange>;
        let public = self.talk.public_rows()?;
        for &id in ids {
            if room == 0 && !runs.is_empty() {
                break;
            }
            done += 1;
            if sent.contains(&id) || self.is_withheld(id)? {
                continue;
            }
            let mut run = None;
            if matches!(self.talk.chat, Chat::Group(_)) && !unsigned.is_some_and(|range| range.contains(id)) {
                let (range, is_signed) = self.signed_range(id)?;
                run = if is_signed { self.run(range, only_proven)? } else { None };
                unsigned = run.is_none().then_some(range);
            }
            if run.is_none() {
                // It goes alone, so no other message under its signature passes the floor.
                let floor = if public.contains(&id) { 0 } else { self.floor };
                run = Source { floor, ..self }.run(MessageRange::of(id), only_proven)?;
            }
            let Some(run) = run else { continue };
            sent.extend(run.ids());
            room = room.saturating_sub(run.weight());
            let _has_room = runs.try_push(run);
        }
        Ok(Answer::Messages { done, runs })
    }

    /// Returns the withdrawals of these messages, each alone. Others under its signature may be below the floor.
    fn withdrawals(self, ids: &[MessageId]) -> Result<Answer, Error> {
        let mut runs = List::new();
        let ids = &ids[..ids.len().min(HISTORY_MAX)];
        for &id in ids {
            let amendments = self.talk.amendments(id)?;
            let Some(unsend) = amendments.iter().find(|one| one.amendment.change == Change::Unsend) else {
                continue;
            };
            if let Some(run) = (Source { floor: 0, ..self }).run(MessageRange::of(unsend.id), false)? {
                let _has_room = runs.try_push(run);
            }
        }
        Ok(Answer::Messages { done: ids.len() as u32, runs })
    }

    /// Whether a private message is still on its ordinary way to the asker, or was given up.
    fn is_withheld(self, id: MessageId) -> Result<bool, Error> {
        let Chat::User(user) = self.talk.chat else { return Ok(false) };
        let (incarnation, joined, count) = id_columns(id);
        let sql =
            "SELECT 1 FROM outbox WHERE incarnation = ? AND joined = ? AND count = ? AND NOT is_elsewhere";
        let is_on_its_way = self.talk.db.prepare_cached(sql)?.exists(params![incarnation, joined, count])?;
        if self.talk.receipts(id)?.get(&user) == Some(&Receipt::Failed) {
            // The user's other computers show that it was deleted. They could pass nothing else on.
            let is_deleted =
                self.talk.amendments(id)?.iter().any(|one| one.amendment.change == Change::Unsend);
            return Ok(!(self.is_own && is_deleted));
        }
        Ok(is_on_its_way && !self.is_own)
    }

    /// Returns the messages that one signature covers with this one. Otherwise returns some for which there is none.
    fn signed_range(self, id: MessageId) -> Result<(MessageRange, bool), Error> {
        let (incarnation, joined, count) = id_columns(id);
        let reach = id.count.saturating_add(RUN_MAX as u64);
        let sql = format!(
            "SELECT count, proof {OF_SENDER} AND count >= ? AND count < ? AND proof IS NOT NULL ORDER BY count"
        );
        let row = params![self.talk.number, incarnation, joined, count, time_column(reach)];
        let read = |row: &Row<'_>| Ok((number(row, 0)?, author_proof(row, 1)?));
        let Some((last, Some(proof))) = self.talk.db.prepare_cached(&sql)?.query_row(row, read).optional()?
        else {
            return Ok((MessageRange { last: reach, ..MessageRange::of(id) }, false));
        };
        let first = (last + 1).saturating_sub(proof.messages.into());
        if first > id.count {
            return Ok((MessageRange { last: first - 1, ..MessageRange::of(id) }, false));
        }
        Ok((MessageRange { sender: id.sender, first, last }, true))
    }

    /// Returns the messages of a range, if the asker may read them all and they fit.
    fn run(self, range: MessageRange, only_proven: bool) -> Result<Option<Run>, Error> {
        let mut select = self.talk.db.prepare_cached(&format!(
            "SELECT sender, proof, sort_time, written, clock, text, proven {OF_SENDER} AND count BETWEEN ? AND ?
             AND +sort_time >= ? AND +number >= ? AND proven >= ? AND {BY_KEY} ORDER BY count"
        ))?;
        let (incarnation, joined, first) = id_columns(MessageId { sender: range.sender, count: range.first });
        let (last, floor) = (range.last.cast_signed(), time_column(self.floor));
        let mut rows = select.query(params![
            self.talk.number,
            incarnation,
            joined,
            first,
            last,
            floor,
            self.first_row,
            only_proven,
            self.keys,
            self.has_keyless
        ])?;
        let (mut found, mut weight) = (None::<Run>, 0);
        while let Some(row) = rows.next()? {
            let run = match &mut found {
                Some(run) => run,
                None => found.insert(Run::new(range.sender, range.first, parsed(row, 0)?)),
            };
            run.proof = author_proof(row, 1)?.map(|proof| *proof);
            run.is_proven &= row.get::<_, bool>(6)?;
            let (clock, payload) = (parsed::<VectorClock>(row, 4)?, bytes(row, 5)?);
            let clock = clock.iter().collect();
            let next =
                RunRow { sort_time: number(row, 2)?, written: optional_number(row, 3)?, clock, payload };
            weight += next.weight();
            if weight > RUN_BYTES || run.rows.try_push(next).is_err() {
                return Ok(None);
            }
        }
        Ok(found.filter(|run| run.rows.len() as u64 - 1 == range.last - range.first))
    }
}
