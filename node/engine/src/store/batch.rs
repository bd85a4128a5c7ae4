//! A transaction with a batch of tasks.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, MessageId, UserName};
use decury::identity::{GroupKey, UserKey};
use decury::membership::KnownSenders;
use decury::order::Order;
use decury_model::groups::roster::RosterEntry;
use decury_model::messages::erasure::Erasure;
use decury_model::messages::rows::{GroupChange, Quote, SystemLine};
use decury_model::people::person::{KnownUser, Replacement};
use decury_model::people::retirement::{Recantation, Retirement};
use decury_model::records::files::FileRecord;
use decury_model::records::journal_record::{ErasedOn, KNOWN_PEERS_MAX, PeerAddress, UnsentLine};
use decury_model::records::pin::Pin;
use decury_model::{Chat, JournalRecord, Person, StoreReply, StoreTask};
use rusqlite::{CachedStatement, Error, Params, ToSql, Transaction, params};

use super::format::NOTE_OTHER_COMPUTER;
use super::offers::Offers;
use super::reading::{self, Talk};
use super::row::{COUNT_BITS, chat_key, encoded_column, id_columns, number, time_column};
use super::search::Search;
use super::sweeping::{Sweep, TRACES, WITHDRAWN};
use super::{comparing, limit, receipts, restoring, rows, serving, unread};

/// The number of conversations whose rows are cached.
const CACHED_MAX: usize = 256;

/// The rows of conversations as they are in the file, with the changes of this batch.
#[derive(Debug, Default)]
pub(super) struct StoredChats {
    rows: BTreeMap<Chat, StoredChat>,
    /// The highest `at` in the tables `heard` and `known`, once it is read.
    recency: Option<i64>,
}

#[derive(Debug)]
pub(super) struct StoredChat {
    pub(super) number: i64,
    pub(super) last: i64,
    pub(super) bytes: u64,
    /// The highest sort times of its messages and of its lines.
    pub(super) highest: i64,
    pub(super) highest_line: i64,
    /// The lowest sort time of the messages that were added since the batch last settled.
    pub(super) lowest_added: Option<i64>,
    /// The line of the gap that the current catch-up has reported.
    gap: Option<i64>,
    /// The sort time and the row number of the message that is marked as the first of the current view.
    pub(super) first_of_view: Option<(i64, i64)>,
    known: KnownSenders,
    pub(super) is_changed: bool,
    /// Whether an amendment may have come before its message.
    pub(super) has_amendments: bool,
}

impl StoredChat {
    /// Notes this message and all earlier ones of its sender as known.
    pub(super) fn note_known(&mut self, MessageId { sender, count }: MessageId) {
        self.known.note([(sender, count)]);
        self.is_changed = true;
    }

    /// Returns the row number of the message with this count.
    pub(super) fn message(&self, count: i64) -> i64 {
        (self.number << COUNT_BITS) + count
    }
}

/// What a batch has done.
pub(super) struct Outcome {
    /// The answers to its requests, and the effects of its records.
    pub(super) answers: Vec<StoreReply>,
    /// The conversations from which it has removed deleted messages.
    pub(super) swept: BTreeSet<Chat>,
}

/// An open transaction.
pub(super) struct Batch<'a> {
    transaction: &'a Transaction<'a>,
    pub(super) insert: CachedStatement<'a>,
    pub(super) me: UserName,
    history: u64,
    cache: &'a mut StoredChats,
    /// The time of the last task.
    pub(super) at: i64,
    pub(super) answers: Vec<StoreReply>,
    /// The pins that may have changed, as they were before.
    pub(super) pins: BTreeMap<GroupName, Option<Pin>>,
}

impl<'a> Batch<'a> {
    pub(super) fn new(
        transaction: &'a Transaction<'a>,
        me: UserName,
        history: u64,
        cache: &'a mut StoredChats,
    ) -> Result<Batch<'a>, Error> {
        let insert = transaction.prepare_cached(
            "INSERT OR IGNORE INTO messages VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0, ?, ?, ?)",
        )?;
        if cache.rows.len() > CACHED_MAX {
            cache.rows.clear();
        }
        Ok(Batch {
            transaction,
            insert,
            me,
            history,
            cache,
            at: 0,
            answers: Vec::new(),
            pins: BTreeMap::new(),
        })
    }

    /// Executes all tasks. If deleted messages are still stored, it also goes through a slice of so many.
    pub(super) fn run<'t>(
        mut self,
        tasks: impl Iterator<Item = &'t (u64, StoreTask)>,
        slice: u64,
    ) -> Result<Outcome, Error> {
        let db = self.transaction;
        let mut swept = BTreeSet::from_iter(self.sweep(slice)?);
        let mut file_queries = Vec::new();
        for (at, task) in tasks {
            self.at = i64::try_from(*at).unwrap_or(i64::MAX);
            // An answer must not depend on whether the records before it are in the same batch.
            if !matches!(task, StoreTask::Append(_)) {
                self.settle()?;
            }
            let answer = match task {
                StoreTask::Append(record) => {
                    self.append(record)?;
                    // The requests that follow must not see a small conversation any more.
                    if let JournalRecord::Erased(..) = record {
                        swept.extend(self.sweep(slice)?);
                    }
                    continue;
                }
                // An export follows the commit, since its file cannot be rolled back.
                StoreTask::Export(_) | StoreTask::Commit => continue,
                // The news of deleted offers overtakes all answers, so no answer may still have them.
                StoreTask::Files(query) => {
                    file_queries.push((self.answers.len(), query));
                    continue;
                }
                StoreTask::Query(query) => StoreReply::History(Ok(reading::query(db, query)?)),
                StoreTask::Search(query) => {
                    StoreReply::Found(Ok(Search::start(db, query.clone())?.finish(db)?))
                }
                StoreTask::Lookup(lookup) => StoreReply::LookedUp(Ok(reading::look_up(db, self.me, lookup)?)),
                StoreTask::Rows(query) => StoreReply::Rows(Ok(rows::read(self.offers(), query)?)),
                StoreTask::Quote(chat, id, hidden) => {
                    let quote = self.talk(*chat)?.map(|talk| talk.quote(*id, hidden)).transpose()?;
                    StoreReply::Quote(*chat, quote.unwrap_or(Quote::missing(*id)))
                }
                &StoreTask::Holdings(group) => {
                    let holdings = self.talk(Chat::Group(group))?.map(Talk::holdings).transpose()?;
                    StoreReply::Holdings(group, holdings.unwrap_or_default())
                }
                &StoreTask::Receipts(id) => {
                    StoreReply::Receipts(receipts::of(db, id)?, receipts::message(db, id)?)
                }
                StoreTask::Alerts(query) => {
                    let answer =
                        self.talk(query.chat)?.map(|talk| unread::alerts(talk, query)).transpose()?;
                    StoreReply::Alerts(query.chat, Box::new(answer.unwrap_or_default()))
                }
                StoreTask::Backlog(group, user, ids) => {
                    StoreReply::Backlog(*group, *user, Ok(self.created(Chat::Group(*group))?.backlog(ids)?))
                }
                &StoreTask::LastWords(group) => {
                    StoreReply::LastWords(group, self.created(Chat::Group(group))?.last_words(self.me)?)
                }
                &StoreTask::Inventory(chat, within) => {
                    let inventory = self.talk(chat)?.map(|talk| talk.inventory(within)).transpose()?;
                    StoreReply::Inventory(Ok(inventory.unwrap_or_default()))
                }
                StoreTask::Restore => StoreReply::Restored(Ok(Box::new(restoring::restored(db, self.me)?))),
                StoreTask::Serve(serving) => {
                    let answer = serving::answer(self.talk(serving.chat)?, serving)?;
                    StoreReply::Served(serving.node, serving.number, Box::new(answer))
                }
                StoreTask::Compare(comparison) => {
                    let difference = comparing::compare(self.talk(comparison.chat)?, comparison)?;
                    StoreReply::Compared(comparison.number, Some(Box::new(difference)))
                }
            };
            self.answers.push(answer);
        }
        self.settle()?;
        for (place, query) in file_queries.into_iter().rev() {
            let answer = self.offers().answer(query)?;
            self.answers.insert(place, StoreReply::Files(query.clone(), Ok(answer)));
        }
        self.report_pins()?;
        if self.answers.iter().any(withdraws) {
            self.execute("INSERT OR IGNORE INTO facts VALUES (?, unixepoch())", [WITHDRAWN])?;
        }
        Ok(Outcome { answers: self.answers, swept })
    }

    /// Goes through the next slice of a deletion, if there is one. Returns its conversation if that has lost a message.
    fn sweep(&mut self, slice: u64) -> Result<Option<Chat>, Error> {
        let Some(sweep) = Sweep::any(self.transaction)? else { return Ok(None) };
        self.watch_pin(sweep.talk.chat)?;
        if !sweep.advance(slice)? {
            return Ok(None);
        }
        let chat = sweep.talk.chat;
        self.uncache(chat);
        self.set_fact(TRACES, Some(true))?;
        // Another computer's deletion is news only if it takes something here.
        let sql = "UPDATE talks SET unreported_erasure = coalesce(unreported_erasure, 1) WHERE number = ?";
        self.execute(sql, [sweep.talk.number])?;
        Ok(Some(chat))
    }

    pub(super) fn execute(&self, sql: &str, params: impl Params) -> Result<(), Error> {
        self.transaction.prepare_cached(sql)?.execute(params).map(drop)
    }

    pub(super) fn talk(&self, chat: Chat) -> Result<Option<Talk<'a>>, Error> {
        Talk::of(self.transaction, chat)
    }

    pub(super) fn offers(&self) -> Offers<'a> {
        Offers { db: self.transaction, me: self.me }
    }

    pub(super) fn talks(&self) -> Result<Vec<Talk<'a>>, Error> {
        Talk::all(self.transaction)
    }

    fn append(&mut self, record: &JournalRecord) -> Result<(), Error> {
        match record {
            JournalRecord::Joined { group, order, key } => self.joined(*group, *order, *key),
            JournalRecord::Rekeyed { group, key } => self.set_of_group("secret", *group, key.to_bytes()),
            JournalRecord::Facts { group, facts } => self.set_of_group("facts", *group, facts.encode()),
            JournalRecord::Named { group, name } => self.set_of_group("public_name", *group, name.as_str()),
            JournalRecord::Renamed { from, to } => self.renamed(*from, *to),
            JournalRecord::Trusted(group, from, to) => self.rename_author(Chat::Group(*group), *from, *to),
            JournalRecord::Attributed(group, key, user) => self.attribute(Chat::Group(*group), *key, *user),
            &JournalRecord::Voided(group, key, cutoff) => {
                self.talk(Chat::Group(group))?.map_or(Ok(()), |talk| talk.give_up(self.me, key, cutoff))
            }
            &JournalRecord::Filed(known, user) => self.file(known, user),
            JournalRecord::Misplaced(misplaced) => self.reattribute(misplaced),
            JournalRecord::Recanted(recantation) => self.recanted(recantation),
            JournalRecord::Retired(retirement) => self.retired(retirement),
            JournalRecord::NewKey(new) => {
                let (secret, retirement) = &**new;
                self.set_fact("user", Some(secret.to_bytes()))?;
                self.set_fact("public_key", Some(secret.key().0))?;
                self.retired(retirement)
            }
            JournalRecord::Person(person) => self.person(person),
            JournalRecord::Left { group } => self.left(*group),
            JournalRecord::Invited { group, addresses, tracker } => {
                self.set_fact(&format!("pending {group}"), tracker.map(|at| at.to_string()))?;
                let words =
                    |all: &Vec<_>| all.iter().fold(group.to_string(), |words, at| format!("{words} {at}"));
                self.set_fact(&format!("invited {group}"), addresses.as_ref().map(words))
            }
            JournalRecord::UsedAt { group, addresses } => {
                self.set_fact(&format!("used {group}"), Some(encoded_column(addresses)?))
            }
            JournalRecord::Absence { group, until } => {
                self.set_fact(&format!("absent {group}"), until.map(u64::cast_signed))
            }
            JournalRecord::Current { group } => {
                self.set_fact("current", group.as_ref().map(GroupName::as_str))
            }
            JournalRecord::PeerSeen(peer) => self.peer_seen(peer),
            JournalRecord::TrackerMet { tracker, key } => {
                let sql = "INSERT OR REPLACE INTO trackers VALUES (?, ?)";
                self.execute(sql, params![tracker.to_string(), key.0])
            }
            JournalRecord::UserKeyKnown(KnownUser {
                user,
                key,
                is_verified,
                is_distinct,
                verified_under,
            }) => {
                let sql = "INSERT OR REPLACE INTO users VALUES (?, ?, ?, ?, ?)";
                self.execute(
                    sql,
                    params![user.as_str(), key.0, is_verified, is_distinct, verified_under.map(|own| own.0)],
                )
            }
            JournalRecord::Namesake(key) => {
                self.execute("INSERT OR IGNORE INTO namesakes VALUES (?)", params![key.0])
            }
            &JournalRecord::Replaced(key, said) => self.replaced(key, said),
            JournalRecord::DiscardedKeyGone => self.set_fact("discarded", None::<&[u8]>),
            JournalRecord::OwnComputerMet => self.execute(NOTE_OTHER_COMPUTER, []),
            JournalRecord::TokenKnown(tracker, token) => {
                self.set_fact(&format!("token {tracker}"), Some(token.to_bytes()))
            }
            JournalRecord::TrackerAdopted { group, tracker } => {
                let name = group.map_or("tracker".to_owned(), |group| format!("tracker {group}"));
                self.set_fact(&name, tracker.map(|at| at.to_string()))
            }
            JournalRecord::LimitAnnounced { limit } => self.set_fact("history", Some(limit.cast_signed())),
            JournalRecord::Bound { port } => self.set_fact("port", Some(port)),
            JournalRecord::Accepted(accepted) => self.accept(accepted),
            JournalRecord::Moved(chat, moved) => {
                self.watch_pin(*chat)?;
                self.created(*chat)?.set_times(moved)
            }
            JournalRecord::Erased(chat, erasure, place) => self.erased(*chat, erasure, *place),
            JournalRecord::ErasuresReported => self.execute(
                "UPDATE talks SET unreported_erasure = NULL WHERE number NOT IN (SELECT talk FROM sweeps)",
                [],
            ),
            &JournalRecord::Heard(user, id) => self.note_heard(user, id),
            &JournalRecord::Passed(chat, hash) => self.created(chat)?.pass(hash),
            &JournalRecord::Synced { group } => {
                self.talk(Chat::Group(group))?.map_or(Ok(()), Talk::close_gaps)
            }
            &JournalRecord::Horizon { chat, sort_time } => {
                self.created(chat)?.raise_horizon(time_column(sort_time))
            }
            JournalRecord::ReadElsewhere { chat, sort_time, ranges } => {
                self.created(*chat)?.add_read(*sort_time, ranges)
            }
            JournalRecord::Chosen(chosen) => {
                let row =
                    params![chosen.choice.subject(), time_column(chosen.at), encoded_column(&chosen.choice)?];
                self.execute("INSERT OR REPLACE INTO choices VALUES (?, ?, ?)", row)
            }
            JournalRecord::ParcelTaken(parcel) => {
                let row = params![parcel.id(), self.at, encoded_column(parcel)?];
                let sql = "INSERT INTO parcels (id, at, parcel) VALUES (?, ?, ?) \
                    ON CONFLICT (id) DO UPDATE SET at = excluded.at, parcel = excluded.parcel";
                self.execute(sql, row)
            }
            JournalRecord::ParcelDropped(id) => self.execute("DELETE FROM parcels WHERE id = ?", [id]),
            &JournalRecord::Roster { group, key, entry } => self.roster(group, key, entry),
            JournalRecord::FormerFloors { group, floors } => {
                self.set_fact(&format!("floors {}", group.0), Some(encoded_column(&(group, floors))?))
            }
            JournalRecord::Line { group, line } => self.line(*group, line),
            &JournalRecord::KeyInUse { group, sort_time } => {
                let talk = self.talk(Chat::Group(group))?;
                talk.map_or(Ok(()), |talk| talk.lift_key_changes(time_column(sort_time)))
            }
            &JournalRecord::Receipt { chat, user, range, receipt } => {
                self.talk(chat)?.map_or(Ok(()), |talk| talk.add_receipt(self.me, user, range, receipt))
            }
            JournalRecord::Known { group, last } => self.known(*group, last),
            JournalRecord::Unsent { kept, added } => self.unsent(*kept, added),
            JournalRecord::Unconfirmed(message) => self.add_to_outbox(message),
            JournalRecord::MailRecall(user, Some(recall)) => {
                let row = params![user.as_str(), encoded_column(recall)?];
                self.execute("INSERT OR REPLACE INTO mail_recalls VALUES (?, ?)", row)
            }
            JournalRecord::MailRecall(user, None) => {
                self.execute("DELETE FROM mail_recalls WHERE name = ?", [user.as_str()])
            }
            JournalRecord::Settled { id } => {
                let sql = "DELETE FROM outbox WHERE incarnation = ? AND joined = ? AND count = ?";
                self.execute(sql, id_columns(*id))
            }
            JournalRecord::Backlog { group, user, first } => self.backlog(*group, *user, *first),
            JournalRecord::File(record) => {
                // On a full disk, a deletion and the removal of its file are saved together, and must keep their order.
                if matches!(record, FileRecord::Removed(_)) {
                    self.settle()?;
                }
                self.offers().append(record, self.at)
            }
            JournalRecord::Read { chat, id } => {
                let (kind, name) = chat_key(chat);
                let sql = "UPDATE talks SET read = ? WHERE kind = ? AND name = ?";
                self.execute(sql, params![id.to_string(), kind, name])
            }
            JournalRecord::Shown { chat, id } => self.shown(*chat, *id),
        }
    }

    fn line(&mut self, group: GroupName, line: &SystemLine) -> Result<(), Error> {
        let Some(talk) = self.talk(Chat::Group(group))? else { return Ok(()) };
        if let SystemLine::Change(GroupChange::Expelled(_)) = line {
            self.set_of_group("removed", group, true)?;
        }
        let (at, is_gap) = (self.at, *line == SystemLine::Gap);
        let stored = self.stored(talk.chat)?;
        // The messages of a gap are older than those that are caught up with it.
        let sort_time = if is_gap { stored.highest } else { at.max(stored.highest).max(stored.highest_line) };
        stored.highest_line = stored.highest_line.max(sort_time);
        let number = talk.add_line(stored.message(stored.last), at, sort_time, line)?;
        stored.gap = is_gap.then_some(number);
        Ok(())
    }

    fn known(&mut self, group: GroupName, last: &[MessageId]) -> Result<(), Error> {
        let talk = self.created(Chat::Group(group))?;
        if let Some(line) = self.stored(talk.chat)?.gap.take() {
            self.settle()?;
            for &id in last {
                talk.add_to_gap(line, id)?;
            }
        }
        let stored = self.stored(talk.chat)?;
        for &id in last {
            stored.note_known(id);
        }
        Ok(())
    }

    fn roster(&self, group: GroupName, key: UserKey, entry: Option<RosterEntry>) -> Result<(), Error> {
        let Some(RosterEntry { name, floor, seen, has_left, ticket, met }) = entry else {
            return self
                .execute("DELETE FROM roster WHERE talk = ? AND key = ?", params![group.as_str(), key.0]);
        };
        let row = params![
            group.as_str(),
            key.0,
            name.as_str(),
            floor.map(time_column),
            time_column(seen),
            has_left,
            ticket.map(|ticket| ticket.0),
            time_column(met),
        ];
        self.execute("INSERT OR REPLACE INTO roster VALUES (?, ?, ?, ?, ?, ?, ?, ?)", row)
    }

    fn unsent(&self, kept: usize, added: &[UnsentLine]) -> Result<(), Error> {
        self.execute("DELETE FROM unsent WHERE number >= ?", [kept as i64])?;
        for (number, line) in (kept as i64..).zip(added) {
            let order = line.order.map(|order| order.as_str());
            let key = line.key.map(GroupKey::to_bytes);
            let chat = match line.chat {
                Chat::Group(group) => group.to_string(),
                Chat::User(user) => format!("@{user}"),
            };
            let (id, sent_at) = (line.id.map(|id| id.to_string()), line.sent_at.map(u64::cast_signed));
            let row = params![number, chat, order, key, &line.payload[..], id, sent_at];
            self.execute("INSERT INTO unsent VALUES (?, ?, ?, ?, ?, ?, ?)", row)?;
        }
        Ok(())
    }

    fn set_of_group(&self, column: &str, group: GroupName, value: impl ToSql) -> Result<(), Error> {
        let sql = format!("UPDATE talks SET {column} = ? WHERE kind = 0 AND name = ?");
        self.execute(&sql, params![value, group.as_str()])
    }

    fn renamed(&mut self, from: GroupName, to: GroupName) -> Result<(), Error> {
        self.settle()?;
        self.uncache(Chat::Group(from));
        let sql = "UPDATE talks SET name = ?, public_name = coalesce(public_name, name) WHERE kind = 0 AND name = ?";
        self.execute(sql, [to.as_str(), from.as_str()])
    }

    fn erased(&mut self, chat: Chat, erasure: &Erasure, place: ErasedOn) -> Result<(), Error> {
        self.settle()?;
        self.created(chat)?.erase(erasure, place)?;
        self.uncache(chat);
        if let Chat::Group(group) = chat {
            self.set_of_group("removed", group, false)?;
        }
        if place == ErasedOn::ThisComputer {
            self.offers().withdraw_unsent(chat)?;
        }
        Ok(())
    }

    /// Lets a conversation's row be read again, after a change past the cache.
    pub(super) fn uncache(&mut self, chat: Chat) {
        let cached = self.cache.rows.remove(&chat);
        debug_assert!(cached.is_none_or(|stored| !stored.is_changed), "the batch has settled before");
    }

    fn retired(&self, retirement: &Retirement) -> Result<(), Error> {
        if let Retirement { name, old, new, cutoff, statement: None, is_handled } = *retirement {
            let row = params![name.as_str(), old.0, new.0, cutoff.cast_signed(), is_handled];
            return self.execute("INSERT OR REPLACE INTO decisions VALUES (?, ?, ?, ?, ?)", row);
        }
        let sql = "INSERT INTO retirements (keys, retirement) VALUES (?, ?) \
            ON CONFLICT (keys) DO UPDATE SET retirement = excluded.retirement";
        self.execute(sql, params![[retirement.old.0, retirement.new.0].concat(), encoded_column(retirement)?])
    }

    fn replaced(&self, old: UserKey, said: Option<Replacement>) -> Result<(), Error> {
        let Some(said) = said else { return self.execute("DELETE FROM replacements WHERE old = ?", [old.0]) };
        let new = if let Replacement::By(new) = said { Some(new.0) } else { None };
        self.execute(
            "INSERT OR REPLACE INTO replacements VALUES (?, ?, ?)",
            params![old.0, new, said == Replacement::Refuted],
        )
    }

    fn recanted(&self, &Recantation { name, old, new, since, at }: &Recantation) -> Result<(), Error> {
        let (since, at) = (since.cast_signed(), at.cast_signed());
        self.execute(
            "DELETE FROM decisions WHERE old = ? AND new = ? AND at <= ?",
            params![old.0, new.0, at],
        )?;
        let row = params![name.as_str(), old.0, new.0, since, at];
        self.execute("INSERT OR REPLACE INTO recantations VALUES (?, ?, ?, ?, ?)", row)
    }

    fn person(&self, person: &Person) -> Result<(), Error> {
        let row = params![
            person.key.0,
            person.name.as_str(),
            person.display_name.as_ref().map(|name| name.as_str()),
            person.named_at.cast_signed(),
            person.has_card,
            person.is_blocked,
            person.is_unattended,
            person.host.map(|host| host.0),
            person.typed_at.cast_signed(),
            person.page_seen_at.cast_signed(),
        ];
        self.execute("INSERT OR REPLACE INTO people VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", row)
    }

    /// Returns the time that ranks a sender as the latest one. It rises even if the clock is set back.
    pub(super) fn next_recency(&mut self) -> Result<i64, Error> {
        let sql = "SELECT coalesce(max(at), 0) FROM (SELECT at FROM heard UNION ALL SELECT at FROM known)";
        let last = match self.cache.recency {
            Some(last) => last,
            None => self.transaction.query_row(sql, [], |row| row.get(0))?,
        };
        Ok(*self.cache.recency.insert(self.at.max(last.saturating_add(1))))
    }

    fn left(&self, group: GroupName) -> Result<(), Error> {
        let name = [group.as_str()];
        self.execute("UPDATE talks SET joined = 0, facts = NULL WHERE kind = 0 AND name = ?", name)?;
        self.execute("DELETE FROM roster WHERE talk = ?", name)?;
        self.execute(
            "DELETE FROM facts WHERE name IN ('used ' || ?1, 'absent ' || ?1, 'tracker ' || ?1)",
            name,
        )?;
        self.execute("DELETE FROM backlogs WHERE talk = ?", name)
    }

    fn backlog(&self, group: GroupName, user: UserName, first: Option<MessageId>) -> Result<(), Error> {
        let (group, user) = (group.as_str(), user.as_str());
        let Some((incarnation, joined, count)) = first.map(id_columns) else {
            let sql = "DELETE FROM backlogs WHERE talk = ? AND user = ?";
            return self.execute(sql, [group, user]);
        };
        let sql = "INSERT OR REPLACE INTO backlogs VALUES (?, ?, ?, ?, ?)";
        self.execute(sql, params![group, user, incarnation, joined, count])
    }

    /// Records that this node is in a group. The group keeps its place in the order of joining.
    ///
    /// If the name now belongs to another group with another order, the new group's members do not get the former
    /// group's messages. The last known number of each member stays: a member is never in both groups, and members of
    /// the former group may return.
    fn joined(&mut self, group: GroupName, order: Order, key: Option<GroupKey>) -> Result<(), Error> {
        self.watch_pin(Chat::Group(group))?;
        let &mut StoredChat { number, last, .. } = self.stored(Chat::Group(group))?;
        let key = key.map(GroupKey::to_bytes);
        let sql = "DELETE FROM roster WHERE talk IN
                   (SELECT name FROM talks WHERE number = ? AND (group_order IS NOT ? OR secret IS NOT ?))";
        self.execute(sql, params![number, order.as_str(), key])?;
        let sql = "UPDATE talks SET group_order = ?1, secret = ?4, facts = iif(joined, facts, NULL), removed = removed AND joined,
                   since = CASE WHEN group_order IS ?1 AND secret IS ?4 THEN since ELSE ?2 + 1 END,
                   joined = CASE joined WHEN 0 THEN (SELECT max(joined) + 1 FROM talks) ELSE joined END
                   WHERE number = ?3";
        self.execute(sql, params![order.as_str(), last, number, key])
    }

    fn set_fact(&self, name: &str, value: Option<impl ToSql>) -> Result<(), Error> {
        match value {
            Some(value) => self.execute("INSERT OR REPLACE INTO facts VALUES (?, ?)", params![name, value]),
            None => self.execute("DELETE FROM facts WHERE name = ?", [name]),
        }
    }

    fn peer_seen(&mut self, peer: &PeerAddress) -> Result<(), Error> {
        let sql = "INSERT OR REPLACE INTO met (name, address) VALUES (?, ?)";
        self.execute(sql, params![peer.user.as_str(), peer.address.to_string()])?;
        let sql = "DELETE FROM met WHERE number NOT IN (SELECT number FROM met ORDER BY number DESC LIMIT ?)";
        self.execute(sql, params![KNOWN_PEERS_MAX as i64])
    }

    /// Records that this message is shown. If it is no longer stored, nothing changes: a later run may show too much,
    /// and never too little.
    fn shown(&mut self, chat: Chat, id: MessageId) -> Result<(), Error> {
        let number = self.stored(chat)?.number;
        let (incarnation, joined, count) = id_columns(id);
        let sql = "UPDATE talks SET shown = max(shown, message.number - (talks.number << 40)) FROM messages AS message
                   WHERE talks.number = ?1 AND message.number >> 40 = ?1
                   AND message.incarnation = ?2 AND message.joined = ?3 AND message.count = ?4";
        self.execute(sql, params![number, incarnation, joined, count])
    }

    /// Returns a conversation, which begins now if it is new.
    pub(super) fn created(&mut self, chat: Chat) -> Result<Talk<'a>, Error> {
        Ok(Talk { db: self.transaction, chat, number: self.stored(chat)?.number })
    }

    pub(super) fn stored(&mut self, chat: Chat) -> Result<&mut StoredChat, Error> {
        use std::collections::btree_map::Entry;
        match self.cache.rows.entry(chat) {
            Entry::Occupied(known) => Ok(known.into_mut()),
            Entry::Vacant(new) => {
                let (kind, name) = chat_key(&chat);
                let sql = "INSERT OR IGNORE INTO talks (kind, name) VALUES (?, ?)";
                self.transaction.execute(sql, params![kind, name])?;
                let sql = "SELECT number, last, bytes,
                           EXISTS (SELECT 1 FROM messages WHERE messages.number >> 40 = +talks.number AND amends > '' AND amends < 'pin'),
                           max(erased, (SELECT coalesce(max(sort_time), 0) FROM messages WHERE messages.number >> 40 = +talks.number)),
                           (SELECT coalesce(max(sort_time), 0) FROM lines WHERE message >> 40 = +talks.number)
                           FROM talks WHERE kind = ? AND name = ?";
                let stored = self.transaction.query_row(sql, params![kind, name], |row| {
                    let (number, last, bytes) = (row.get(0)?, row.get(1)?, number(row, 2)?);
                    Ok(StoredChat {
                        number,
                        last,
                        bytes,
                        highest: row.get(4)?,
                        highest_line: row.get(5)?,
                        lowest_added: None,
                        gap: None,
                        first_of_view: None,
                        known: KnownSenders::default(),
                        is_changed: false,
                        has_amendments: row.get(3)?,
                    })
                })?;
                Ok(new.insert(stored))
            }
        }
    }

    /// Writes the changed rows of the conversations, and deletes the oldest messages of those that are too large.
    ///
    /// It also removes the offers of all deleted messages, and reports them.
    pub(super) fn settle(&mut self) -> Result<(), Error> {
        let mut at = self.next_recency()?;
        let mut update =
            self.transaction.prepare_cached("UPDATE talks SET last = ?, bytes = ? WHERE number = ?")?;
        let mut know = self.transaction.prepare_cached(
            "INSERT INTO known VALUES (?, ?, ?, ?, ?) ON CONFLICT DO UPDATE \
             SET count = excluded.count, at = excluded.at WHERE excluded.count > count",
        )?;
        let mut trimmed = None;
        for (chat, stored) in self.cache.rows.iter_mut().filter(|(_, stored)| stored.is_changed) {
            let talk = Talk { db: self.transaction, chat: *chat, number: stored.number };
            if let Some(sort_time) = stored.lowest_added.take() {
                talk.forget_digests(sort_time)?;
            }
            if stored.bytes > self.history {
                stored.bytes = talk.trim(stored.bytes, self.history)?;
                trimmed = Some(*chat);
            }
            update.execute(params![stored.last, stored.bytes.cast_signed(), stored.number])?;
            for &(sender, count) in std::mem::take(&mut stored.known).by_age().iter() {
                at = at.saturating_add(1);
                let (incarnation, joined, count) = id_columns(MessageId { sender, count });
                know.execute(params![stored.number, incarnation, joined, count, at])?;
            }
            stored.is_changed = false;
        }
        drop((update, know));
        self.cache.recency = Some(at);
        if let Some(chat) = trimmed
            && limit::note_loss(self.transaction, self.history)?
        {
            self.answers.push(StoreReply::Trimmed(chat, self.history));
        }
        let gone = self.offers().take_gone()?;
        if !gone.is_empty() {
            self.answers.push(StoreReply::OffersGone(gone));
        }
        Ok(())
    }
}

/// Whether an answer says that a message was withdrawn.
pub(super) fn withdraws(answer: &StoreReply) -> bool {
    matches!(answer, StoreReply::Reviewed(review) if review.withdraws)
}
