//! Saves what the user has deleted. `sweeping` then removes those messages, and what tells new ones from repeated ones stays.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::MessageId;
use decury_model::Chat;
use decury_model::messages::erasure::{self, ErasedRun, Erasure, ErasureDates, Inventory, RUNS_MAX};
use decury_model::payload::sync::PartDigest;
use decury_model::records::journal_record::ErasedOn;
use rusqlite::{Connection, Error, OptionalExtension as _, Row, params};

use super::reading::Talk;
use super::row::{chat, id_columns, list, message_id, number, parsed, time_column};

/// The number of passed parts in all conversations. Each stands for up to 4,096 messages.
const PASSED_MAX: i64 = 4_096;

/// Reads what the user has deleted of each conversation.
pub(super) fn all(db: &Connection) -> Result<BTreeMap<Chat, Erasure>, Error> {
    let sql = "SELECT kind, name, number FROM talks WHERE erased > 0";
    list(db, sql, |row| {
        let talk = Talk { db, chat: chat(row, 0)?, number: row.get(2)? };
        let sql = format!("SELECT incarnation, joined, count, rank FROM erased WHERE talk = {}", talk.number);
        let runs: Vec<_> =
            list(db, &sql, |row| Ok(ErasedRun { last: message_id(row)?, rank: number(row, 3)? }))?;
        let by_dates = Some(talk.dates("dated")?).filter(|dates| dates.sort_time > 0);
        Ok((talk.chat, Erasure::new(runs, talk.dates("erased")?, by_dates)))
    })
}

/// Returns the deletions of which the front ends have not heard.
pub(super) fn unreported(db: &Connection) -> Result<Vec<(Chat, ErasedOn)>, Error> {
    list(db, "SELECT kind, name, unreported_erasure FROM talks WHERE unreported_erasure IS NOT NULL", |row| {
        let place = if row.get(2)? { ErasedOn::AnotherComputer } else { ErasedOn::ThisComputer };
        Ok((chat(row, 0)?, place))
    })
}

impl Talk<'_> {
    /// Finds the stored messages, or those that a deletion of release 0.6.0 covers.
    pub(super) fn inventory(self, within: Option<ErasureDates>) -> Result<Inventory, Error> {
        let sql = "SELECT incarnation, joined, count, sender, sort_time FROM messages
                   WHERE number >= ? AND number < ? ORDER BY number";
        let mut select = self.db.prepare(sql)?;
        let mut rows = select.query([self.whole().start, self.whole().end])?;
        // Each run's last message, and how many rows precede its latest arrival.
        let mut runs = BTreeMap::new();
        let (mut place, mut heard) = (0_u64, None);
        while let Some(row) = rows.next()? {
            let (id, from, sort_time) = (message_id(row)?, parsed(row, 3)?, number(row, 4)?);
            if within.is_some_and(|dates| !dates.covers(self.chat, from, id, Some(sort_time))) {
                continue;
            }
            let run = runs.entry(id.sender.incarnation).or_insert((place, id));
            *run = (place, id.max(run.1));
            place += 1;
            if self.chat == Chat::User(from) {
                heard = erasure::later(heard, Some(id));
            }
        }
        let by_arrival = BTreeSet::from_iter(runs.into_values());
        Ok(Inventory { last: by_arrival.into_iter().map(|(_, id)| id).collect(), heard })
    }

    /// Saves a deletion, and begins its sweep.
    pub(super) fn erase(self, erasure: &Erasure, place: ErasedOn) -> Result<(), Error> {
        for ErasedRun { last, rank } in erasure.runs() {
            if !self.is_erased(last)? {
                let (incarnation, joined, count) = id_columns(last);
                let row = params![self.number, incarnation, joined, count, time_column(rank)];
                self.execute("INSERT OR REPLACE INTO erased VALUES (?, ?, ?, ?, ?)", row)?;
            }
        }
        self.raise_dates("erased", erasure.dates)?;
        if let Some(dates) = erasure.by_dates {
            self.raise_dates("dated", dates)?;
            // Without ids, sync could only tell those messages from others by fetching them.
            self.raise_horizon(time_column(dates.sort_time).saturating_add(1))?;
        }
        let sql = "INSERT OR REPLACE INTO sweeps SELECT number, number << 40, (number << 40) + last FROM talks WHERE number = ?";
        self.execute(sql, [self.number])?;
        if place == ErasedOn::ThisComputer {
            self.execute("UPDATE talks SET unreported_erasure = 0 WHERE number = ?", [self.number])?;
            self.execute("DELETE FROM lines WHERE message >> 40 = ?", [self.number])?;
        }
        Ok(())
    }

    /// Whether a deletion names the message with this id.
    pub(super) fn is_erased(self, id: MessageId) -> Result<bool, Error> {
        let sql = "SELECT incarnation, joined, count FROM erased WHERE talk = ? AND incarnation = ?";
        let (incarnation, ..) = id_columns(id);
        let last =
            self.db.prepare_cached(sql)?.query_row([self.number, incarnation], message_id).optional()?;
        Ok(last.is_some_and(|last| id <= last))
    }

    /// Forgets the runs that a session has forgotten too. A sweep needs them all, so call this after it.
    pub(super) fn forget_oldest_runs(self) -> Result<(), Error> {
        let sql = "DELETE FROM erased WHERE talk = ?1 AND incarnation IN
                   (SELECT incarnation FROM erased WHERE talk = ?1 ORDER BY rank DESC LIMIT -1 OFFSET ?2)";
        self.execute(sql, [self.number, RUNS_MAX as i64])
    }

    /// Notes a part of another store that sync need not list again.
    pub(super) fn pass(self, hash: PartDigest) -> Result<(), Error> {
        self.execute("INSERT OR REPLACE INTO passed (talk, hash) VALUES (?, ?)", params![self.number, hash])?;
        self.execute("DELETE FROM passed WHERE number <= last_insert_rowid() - ?", [PASSED_MAX])
    }

    pub(super) fn has_passed(self, hash: PartDigest) -> Result<bool, Error> {
        let sql = "SELECT 1 FROM passed WHERE talk = ? AND hash = ?";
        self.db.prepare_cached(sql)?.exists(params![self.number, hash])
    }

    /// Reads the three columns whose names begin like this.
    fn dates(self, columns: &str) -> Result<ErasureDates, Error> {
        let sql = format!("SELECT {columns}, {columns}_at, {columns}_heard FROM talks WHERE number = ?");
        self.db.query_row(&sql, [self.number], |row: &Row<'_>| {
            let heard = row.get::<_, Option<Vec<u8>>>(2)?.and_then(|id| MessageId::from_bytes(&id));
            Ok(ErasureDates { sort_time: number(row, 0)?, at: number(row, 1)?, heard })
        })
    }

    fn raise_dates(self, columns: &str, dates: ErasureDates) -> Result<(), Error> {
        let ErasureDates { sort_time, at, heard } = self.dates(columns)?.and(dates);
        let sql =
            format!("UPDATE talks SET {columns} = ?, {columns}_at = ?, {columns}_heard = ? WHERE number = ?");
        let heard = heard.map(|id| id.to_bytes());
        self.execute(&sql, params![time_column(sort_time), time_column(at), heard, self.number])
    }
}
