//! The store's SQLite database: a file in write-ahead mode that is durable at each commit, or memory.
//!
//! A batch of tasks is one transaction.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use decury::base::id::{GroupName, MemberId, MessageId, UserName};
use decury::base::limits::{KNOWN_SENDERS_MAX, STORE_BYTES, STORE_MESSAGES};
use decury::endpoint::{Former, StoredMessage};
use decury::identity::{GroupKey, UserKey, UserSecret};
use decury_cli::database::{DatabaseError, explain};
use decury_tracker::protocol::token::TrackerToken;
use decury_tracker::protocol::tracker_key::TrackerKey;
use rusqlite::types::Type;
use rusqlite::{Connection, Error, MAIN_DB, OptionalExtension as _, Row, params};

use super::batch::{Batch, StoredChats};
use super::format::FORMAT;
use super::place::{PLACE, Place, Stretch};
use super::reading::Talk;
use super::row::{
    BACKFILLED, COUNT_BITS, author_proof, bytes, chat, decoded, message_id, number, optional_number, parsed,
    pending_invitation, subscription,
};
use super::{limit, offered_files};
use crate::model::choice::DatedChoice;
use crate::model::group_facts::StoredFacts;
use crate::model::journal_record::{
    ExportFormat, ExportRequest, KNOWN_PEERS_MAX, KnownUser, PeerAddress, SENDERS_MAX, StoredGroup,
    UNSHOWN_MAX, UnconfirmedMessage, UnsentLine, UnshownMessages,
};
use crate::model::payload::sync::Listed;
use crate::model::roster::{Roster, RosterEntry};
use crate::model::times::Times;
use crate::model::{Chat, JournalRecord, Person, Restored, StoreReply, StoreTask};
use crate::store::export::{Exportable, export};

/// The most bytes of one conversation's messages in memory, which is what one answer to `!h` can have.
const MEMORY_HISTORY: u64 = 8 << 20;
/// The most pages of 4 KiB in memory. Beyond that, the database behaves like a full disk.
const MEMORY_PAGES: u32 = 1 << 18;
/// The most pages in a database that is rebuilt after a withdrawal. That takes twice its size in memory.
const REBUILT_PAGES: u32 = 2_048;
/// The number of decisions whose times are kept. An older one still holds, but gives way to any on another computer.
const CHOICES_MAX: i64 = 16_384;
/// Room for all statements that are prepared once.
const STATEMENTS: usize = 112;
const FACT: &str = "SELECT value FROM facts WHERE name = ?";

/// An open database. Each task comes with its time of day, in microseconds since 1970.
#[derive(Debug)]
pub struct Database {
    pub(super) connection: Connection,
    pub(super) me: UserName,
    /// The size limit in bytes of one conversation's messages.
    history: u64,
    cache: StoredChats,
    /// The number of this session's records that are committed or given up.
    pub(super) records: u64,
}

impl Database {
    /// Opens the file, and reads the state that a session starts with. If the file is missing, creates it.
    /// If it has no key of the user yet, `fresh` becomes that.
    pub fn open(
        path: &Path,
        me: UserName,
        history: u64,
        fresh: &UserSecret,
    ) -> Result<(Database, Restored), DatabaseError> {
        let (connection, restored) = FORMAT.open(path, |db| start(db, me, history, fresh))?;
        let database = Database::new(connection, me, limit::in_force(history, restored.excess));
        Ok((database.map_err(|error| explain(path, &error))?, restored))
    }

    /// Creates a database in memory, in which a conversation may take `history` bytes, but at most 8 MiB.
    pub fn in_memory(me: UserName, history: u64, user: &UserSecret) -> Result<(Database, Restored), Error> {
        let connection = Connection::open_in_memory()?;
        connection.pragma_update_and_check(None, "max_page_count", MEMORY_PAGES, |_| Ok(()))?;
        connection.execute_batch(FORMAT.schema)?;
        let restored = start(&connection, me, history, user)?;
        Ok((Database::new(connection, me, history.min(MEMORY_HISTORY))?, restored))
    }

    fn new(connection: Connection, me: UserName, history: u64) -> Result<Database, Error> {
        // A withdrawn text must not stay in free space.
        connection.pragma_update(None, "secure_delete", true)?;
        // Only a commit needs room on the disk, so a preview works without any.
        connection.execute_batch("PRAGMA cache_spill = OFF; PRAGMA temp_store = MEMORY")?;
        connection.set_prepared_statement_cache_capacity(STATEMENTS);
        Ok(Database { connection, me, history, cache: StoredChats::default(), records: 0 })
    }

    /// Raises the limit of this run above all that is stored.
    pub(super) fn keep_all(&mut self) -> Result<(), Error> {
        self.history = limit::keeping_all(&self.connection, self.history)?;
        Ok(())
    }

    /// Begins another session, as if the database were closed and opened again.
    pub fn restart(&mut self) -> Result<Restored, Error> {
        self.cache = StoredChats::default();
        self.records = 0;
        let restored = self.restored()?;
        tidy(&self.connection)?;
        Ok(restored)
    }

    /// Returns the bytes that a file with this database would have.
    pub fn image(&mut self) -> Result<Vec<u8>, Error> {
        Ok(self.connection.serialize(MAIN_DB)?.to_vec())
    }

    /// Copies a database in memory.
    pub fn try_clone(&mut self) -> Result<Database, Error> {
        let image = self.image()?;
        let mut connection = Connection::open_in_memory()?;
        connection.deserialize_read_exact(MAIN_DB, &image[..], image.len(), false)?;
        Ok(Database { records: self.records, ..Database::new(connection, self.me, self.history)? })
    }

    /// Whether a message is stored.
    pub fn has(&self, chat: Chat, id: MessageId) -> Result<bool, Error> {
        let Some(talk) = Talk::of(&self.connection, chat)? else { return Ok(false) };
        Ok(talk.find(id)?.is_some())
    }

    /// Returns all messages of a conversation, amendments included, in the order of reading.
    pub fn listed(&self, chat: Chat) -> Result<Vec<Listed>, Error> {
        let Some(talk) = Talk::of(&self.connection, chat)? else { return Ok(Vec::new()) };
        let sql = format!(
            "SELECT incarnation, joined, count, sort_time, written FROM messages WHERE number >> 40 = {} ORDER BY {PLACE}",
            talk.number
        );
        list(&self.connection, &sql, |row| {
            Ok(Listed { id: message_id(row)?, sort_time: number(row, 3)?, written: optional_number(row, 4)? })
        })
    }

    /// Replaces the user's key.
    pub(super) fn set_user(&mut self, user: &UserSecret) -> Result<(), Error> {
        let transaction = self.connection.transaction()?;
        let sql = "INSERT OR REPLACE INTO facts VALUES ('user', ?), ('public_key', ?)";
        transaction.execute(sql, params![user.to_bytes(), user.key().0])?;
        transaction.commit()
    }

    /// Keeps the file from growing, as a full disk does, or lets it grow again.
    #[cfg(test)]
    pub(super) fn set_full(&self, is_full: bool) {
        // A limit below the present size stands for that size.
        let pages = if is_full { 1 } else { i32::MAX };
        self.connection.pragma_update_and_check(None, "max_page_count", pages, |_| Ok(())).unwrap();
    }

    /// Reads the state that a session would start with now.
    pub fn restored(&self) -> Result<Restored, Error> {
        restored(&self.connection, self.me)
    }

    /// Executes any tasks at once, and returns all replies for the session. Exports come last.
    pub fn run(&mut self, tasks: &[(u64, StoreTask)]) -> Result<Vec<StoreReply>, Error> {
        let mut replies = self.commit(tasks)?;
        for (_, task) in tasks {
            if let StoreTask::Export(request) = task {
                replies.push(self.export(request, &AtomicBool::new(false))?);
            }
        }
        Ok(replies)
    }

    /// Does what [`Database::run`] does, except for exports.
    pub(super) fn commit(&mut self, tasks: &[(u64, StoreTask)]) -> Result<Vec<StoreReply>, Error> {
        let mut answers = self.write(tasks.iter())?;
        self.records += tasks.iter().filter(|(_, task)| matches!(task, StoreTask::Append(_))).count() as u64;
        // A session may end once its records are stored, so it must know their effects by then.
        let mut replies: Vec<_> = answers.extract_if(.., |answer| answer.is_about_records()).collect();
        replies.push(StoreReply::Stored(self.records));
        replies.append(&mut answers);
        Ok(replies)
    }

    /// Answers the requests among the tasks as if the records among them were stored, and changes nothing.
    pub(crate) fn preview(&mut self, tasks: &[(u64, StoreTask)]) -> Result<Vec<StoreReply>, Error> {
        let transaction = self.connection.transaction()?;
        let mut cache = StoredChats::default();
        let mut answers = Batch::new(&transaction, self.me, self.history, &mut cache)?.run(tasks.iter())?;
        answers.retain(|answer| !answer.is_about_records());
        Ok(answers)
    }

    /// Executes the tasks in one transaction: all of them, durable on return, or none.
    ///
    /// Returns the answers to the requests among them, in order. Exports are left to [`Database::export`].
    pub(crate) fn write<'a>(
        &mut self,
        tasks: impl Iterator<Item = &'a (u64, StoreTask)>,
    ) -> Result<Vec<StoreReply>, Error> {
        let mut forgets_file = false;
        let tasks = tasks.inspect(|(_, task)| {
            forgets_file |= matches!(task, StoreTask::Append(JournalRecord::FileForgotten { .. }));
        });
        let transaction = self.connection.transaction()?;
        let done = Batch::new(&transaction, self.me, self.history, &mut self.cache)
            .and_then(|batch| batch.run(tasks))
            .and_then(|answers| transaction.commit().map(|()| answers));
        if done.is_err() {
            self.cache = StoredChats::default();
        }
        let (mut erases, mut withdraws) = (forgets_file, false);
        for answer in done.iter().flatten() {
            if let StoreReply::Reviewed(review) = answer {
                erases |= !review.erased.is_empty();
                withdraws |= review.erased.iter().any(|(id, _)| *id == review.original.id);
            }
        }
        if withdraws && let Err(error) = self.rebuild_if_small() {
            log::warn!("a copy of a withdrawn text may stay in the store's free space: {error}");
        }
        if erases
            && let Err(error) = self.connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))
        {
            log::warn!("a withdrawn text stays in the store's log for now: {error}");
        }
        done
    }

    /// When SQLite moves rows between pages, it can leave copies behind that `secure_delete` does not reach.
    fn rebuild_if_small(&self) -> Result<(), Error> {
        let pages: u32 = self.connection.query_row("PRAGMA page_count", [], |row| row.get(0))?;
        if pages <= REBUILT_PAGES { self.connection.execute_batch("VACUUM") } else { Ok(()) }
    }

    /// Writes a conversation to a file as it reads it. Gives up once `is_closing` is set.
    pub(super) fn export(
        &self,
        request: &ExportRequest,
        is_closing: &AtomicBool,
    ) -> Result<StoreReply, Error> {
        let Some(talk) = Talk::of(&self.connection, request.chat)? else {
            return Ok(export(request, 0, |_| Ok(())));
        };
        let sql = "SELECT last - (SELECT count(*) FROM messages WHERE number >> 40 = ?1) FROM talks WHERE number = ?1";
        let missing = self.connection.query_row(sql, [talk.number], |row| number(row, 0))?;
        let mut gaps = talk.gaps()?;
        // ShiViz infers the views from the order of arrival.
        let stretch = match request.format {
            ExportFormat::Shiviz => Stretch::Arrived(talk.whole()),
            _ => Stretch::After(Place::START),
        };
        Ok(export(request, missing, |add| {
            let mut written = Ok(());
            let read = talk.scan(&stretch, &request.hidden, |place, _, line| {
                let mut follows_gap = false;
                while gaps.pop_if(|gap| *gap < place.sort_time()).is_some() {
                    follows_gap = true;
                }
                written = if is_closing.load(Ordering::Relaxed) {
                    Err(io::Error::other("the node ends"))
                } else if follows_gap {
                    add(Exportable::Gap).and_then(|()| add(Exportable::Message(&line)))
                } else {
                    add(Exportable::Message(&line))
                };
                written.is_ok()
            });
            if !gaps.is_empty() {
                written = written.and_then(|()| add(Exportable::Gap));
            }
            read.map_err(|error| io::Error::other(format!("cannot read the stored messages: {error}")))
                .and(written)
        }))
    }
}

/// Reads the state that a session starts with. If there is no key of the user yet, `fresh` becomes that.
fn start(db: &Connection, me: UserName, history: u64, fresh: &UserSecret) -> Result<Restored, Error> {
    db.execute("INSERT OR IGNORE INTO facts VALUES ('user', ?)", params![fresh.to_bytes()])?;
    let restored = Restored { excess: limit::excess(db, history)?, ..restored(db, me)? };
    check_user(db, &restored.user)?;
    tidy(db)?;
    Ok(restored)
}

/// Compares the user's secret key with the public one. Otherwise a disk that changes a bit would give this user another
/// identity.
fn check_user(start: &Connection, user: &UserSecret) -> Result<(), Error> {
    let sql = "INSERT OR IGNORE INTO facts VALUES ('public_key', ?)";
    start.execute(sql, params![user.key().0])?;
    let public: [u8; 32] = start.query_row(FACT, ["public_key"], |row| row.get(0))?;
    if public == user.key().0 {
        return Ok(());
    }
    Err(Error::FromSqlConversionFailure(0, Type::Blob, "the user's key has changed by itself".into()))
}

/// Reads the state that a session starts with.
fn restored(db: &Connection, me: UserName) -> Result<Restored, Error> {
    let user: [u8; 32] = db.query_row(FACT, ["user"], |row| row.get(0))?;
    Ok(Restored {
        user: UserSecret::from_bytes(&user),
        trackers: list(db, "SELECT host, key FROM trackers", |row| {
            Ok((parsed(row, 0)?, TrackerKey(row.get(1)?)))
        })?,
        adopted: db.query_row(FACT, ["tracker"], |row| parsed(row, 0)).optional()?,
        current: db.query_row(FACT, ["current"], |row| parsed(row, 0)).optional()?,
        port: db.query_row(FACT, ["port"], |row| row.get(0)).optional()?,
        tracker_tokens: list(
            db,
            "SELECT substr(name, 7), value FROM facts WHERE name LIKE 'token %'",
            |row| Ok((parsed(row, 0)?, TrackerToken::from_bytes(row.get(1)?))),
        )?,
        pending: list(db, "SELECT value FROM facts WHERE name LIKE 'invited %'", pending_invitation)?,
        known_users: list(db, "SELECT name, key, verified FROM users", |row| {
            Ok(KnownUser { user: parsed(row, 0)?, key: UserKey(row.get(1)?), is_verified: row.get(2)? })
        })?,
        groups: list(
            db,
            "SELECT name, group_order, secret FROM talks WHERE kind = 0 AND joined > 0 ORDER BY joined",
            |row| Ok(StoredGroup { group: parsed(row, 0)?, order: parsed(row, 1)?, key: key(row, 2)? }),
        )?,
        known_peers: list(
            db,
            &format!("SELECT name, address FROM met ORDER BY number DESC LIMIT {KNOWN_PEERS_MAX}"),
            |row| Ok(PeerAddress { user: parsed(row, 0)?, address: parsed(row, 1)? }),
        )?,
        former: former(db)?,
        unsent: unsent(db)?,
        senders: senders(db)?,
        outbox: list(
            db,
            "SELECT incarnation, joined, count, recipient, text FROM outbox ORDER BY number",
            |row| Ok(UnconfirmedMessage { id: message_id(row)?, to: parsed(row, 3)?, text: bytes(row, 4)? }),
        )?,
        last_private: list(db, "SELECT incarnation, joined, count, name FROM heard ORDER BY at", |row| {
            Ok((parsed(row, 3)?, message_id(row)?))
        })?,
        unshown: unshown(db, me)?,
        read: list(db, "SELECT kind, name, read FROM talks WHERE read IS NOT NULL", |row| {
            Ok((chat(row, 0)?, parsed(row, 2)?))
        })?,
        files: offered_files::all(db)?,
        excess: None,
        people: people(db)?,
        facts: facts(db)?,
        times: times(db)?,
        highest: list(
            db,
            "SELECT kind, name, (SELECT coalesce(max(sort_time), 0) FROM messages WHERE messages.number >> 40 = +talks.number)
             FROM talks",
            |row| Ok((chat(row, 0)?, number(row, 2)?)),
        )?,
        rosters: rosters(db)?,
        choices: list(db, "SELECT at, choice FROM choices", |row| {
            Ok(DatedChoice { at: number(row, 0)?, choice: decoded(row, 1)? })
        })?,
        parcels: list(db, "SELECT at, parcel FROM parcels ORDER BY number", |row| {
            Ok((number(row, 0)?, decoded(row, 1)?))
        })?,
        backlogs: list(db, "SELECT incarnation, joined, count, talk, user FROM backlogs", |row| {
            Ok(((parsed(row, 3)?, parsed(row, 4)?), message_id(row)?))
        })?,
        subscriptions: list(db, "SELECT talk, user, subscription FROM subscriptions", |row| {
            Ok(((parsed(row, 0)?, parsed(row, 1)?), subscription(row, 2)?))
        })?,
    })
}

fn unsent(db: &Connection) -> Result<Vec<UnsentLine>, Error> {
    list(
        db,
        "SELECT talk GLOB '@*', ltrim(talk, '@'), group_order, secret, text FROM unsent ORDER BY number",
        |row| {
            let order = row.get::<_, Option<String>>(2)?.map(|_| parsed(row, 2)).transpose()?;
            Ok(UnsentLine { chat: chat(row, 0)?, order, key: key(row, 3)?, payload: bytes(row, 4)? })
        },
    )
}

fn people(db: &Connection) -> Result<Vec<Person>, Error> {
    list(db, "SELECT key, name, display_name, named_at, has_card, blocked FROM people", |row| {
        let display_name = row.get::<_, Option<String>>(2)?.and_then(|name| name.parse().ok());
        let (key, name, named_at) = (UserKey(row.get(0)?), parsed(row, 1)?, number(row, 3)?);
        Ok(Person { key, name, display_name, named_at, has_card: row.get(4)?, is_blocked: row.get(5)? })
    })
}

fn facts(db: &Connection) -> Result<BTreeMap<GroupName, StoredFacts>, Error> {
    list(db, "SELECT name, facts FROM talks WHERE joined > 0 AND facts IS NOT NULL", |row| {
        let facts = StoredFacts::decode(&row.get::<_, Vec<u8>>(1)?);
        Ok((parsed(row, 0)?, facts.map_err(|_| Error::InvalidColumnType(1, "facts".to_owned(), Type::Blob))?))
    })
}

/// Reads when the messages that other members may get were written.
fn times(db: &Connection) -> Result<BTreeMap<MessageId, Times>, Error> {
    let mut times = BTreeMap::new();
    for talk in list::<i64, Vec<_>>(db, "SELECT number FROM talks WHERE joined > 0", |row| row.get(0))? {
        let sql = format!(
            "SELECT incarnation, joined, count, written, sort_time FROM messages WHERE number >= {talk} << 40
             AND number < ({talk} + 1) << 40 AND NOT placement & {BACKFILLED} ORDER BY number DESC LIMIT {STORE_MESSAGES}"
        );
        times.append(&mut list(db, &sql, |row| Ok((message_id(row)?, times_at(row, 3)?)))?);
    }
    Ok(times)
}

/// Reads the columns `written` and `sort_time`.
fn times_at(row: &Row<'_>, column: usize) -> Result<Times, Error> {
    Ok(Times { written: optional_number(row, column)?, sort_time: Some(number(row, column + 1)?) })
}

fn rosters(db: &Connection) -> Result<BTreeMap<GroupName, Roster>, Error> {
    let mut rosters = BTreeMap::<GroupName, Roster>::new();
    let mut select = db.prepare("SELECT talk, key, name, floor, seen, has_left FROM roster")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let (name, floor, seen) = (parsed(row, 2)?, optional_number(row, 3)?, number(row, 4)?);
        let entry = RosterEntry { name, floor, seen, has_left: row.get(5)? };
        rosters.entry(parsed(row, 0)?).or_default().insert(UserKey(row.get(1)?), entry);
    }
    Ok(rosters)
}

/// Reads the key of a secret group.
fn key(row: &Row<'_>, column: usize) -> Result<Option<GroupKey>, Error> {
    Ok(row.get::<_, Option<[u8; 32]>>(column)?.map(GroupKey::from_bytes))
}

/// Reads the history of each group. Only groups that this node had not left have messages for other members.
fn former(db: &Connection) -> Result<BTreeMap<GroupName, Former>, Error> {
    let sql =
        "SELECT name, coalesce(group_order, ''), number, since, joined > 0, secret FROM talks WHERE kind = 0";
    list(db, sql, |row| {
        let name = parsed(row, 0)?;
        let order = row.get::<_, String>(1)?.parse().unwrap_or_default();
        let number: i64 = row.get(2)?;
        let is_joined = row.get(4)?;
        let group = StoredGroup { group: name, order, key: key(row, 5)? }.id();
        let sql = format!("SELECT incarnation, joined, count FROM known WHERE talk = {number}");
        let known = list(db, &sql, |row| message_id(row).map(|id| (id.sender, id.count)))?;
        let messages = if is_joined { last_messages(db, number, row.get(3)?)? } else { Vec::new() };
        Ok((name, Former { group, is_complete: is_joined, known, messages }))
    })
}

/// Reads the known senders of each group, the oldest first.
fn senders(db: &Connection) -> Result<BTreeMap<GroupName, Vec<MemberId>>, Error> {
    let sql =
        "SELECT incarnation, known.joined, count, name FROM known JOIN talks ON talk = number ORDER BY at";
    let mut senders: BTreeMap<GroupName, Vec<MemberId>> = BTreeMap::new();
    for (group, last) in list::<_, Vec<_>>(db, sql, |row| Ok((parsed(row, 3)?, message_id(row)?)))? {
        senders.entry(group).or_default().push(last.sender);
    }
    Ok(senders)
}

/// Returns the latest messages of a conversation from `since` on, as many as a member stores for others.
///
/// Catching up needs each sender's messages in order, so those that sync has brought are left out.
fn last_messages(db: &Connection, chat: i64, since: i64) -> Result<Vec<StoredMessage>, Error> {
    let mut select = db.prepare(
        "SELECT incarnation, joined, count, sender, clock, text, proven, proof FROM messages
         WHERE number >= (?1 << ?3) + ?2 AND number < (?1 + 1) << ?3 AND NOT placement & ?5
         ORDER BY number DESC LIMIT ?4",
    )?;
    let mut rows = select.query(params![chat, since, COUNT_BITS, STORE_MESSAGES as i64, BACKFILLED])?;
    let (mut messages, mut bytes) = (Vec::new(), 0);
    while let Some(row) = rows.next()? {
        let message = stored_message(row)?;
        bytes += message.payload.len();
        if bytes > STORE_BYTES {
            break;
        }
        messages.push(message);
    }
    messages.reverse();
    Ok(messages)
}

/// Reads a message from a row with the columns of its id, sender, clock, text and proof.
fn stored_message(row: &Row<'_>) -> Result<StoredMessage, Error> {
    let (from, clock, text) = (parsed(row, 3)?, parsed(row, 4)?, row.get::<_, Vec<u8>>(5)?);
    let (proven, proof) = (row.get(6)?, author_proof(row, 7)?);
    Ok(StoredMessage { id: message_id(row)?, from, clock, payload: text.into(), proven, proof })
}

/// Returns the messages that the former run may not have shown. Private messages from this user need no showing.
fn unshown(db: &Connection, me: UserName) -> Result<Vec<UnshownMessages>, Error> {
    let sql = "SELECT kind, name, coalesce(group_order, ''), (number << 40) + shown, (number + 1) << 40
               FROM talks WHERE shown < last ORDER BY kind, name";
    let mut select = db.prepare(
        "SELECT incarnation, joined, count, sender, clock, text, proven, proof, placement, written FROM messages
         WHERE number > ?1 AND number < ?2 AND sender IS NOT ?3 ORDER BY number DESC LIMIT ?4",
    )?;
    let mut all: Vec<_> = list(db, sql, |row| {
        let chat = chat(row, 0)?;
        let order = row.get::<_, String>(2)?.parse().unwrap_or_default();
        let after: i64 = row.get(3)?;
        let end: i64 = row.get(4)?;
        let except = matches!(chat, Chat::User(_)).then_some(me.as_str());
        let mut rows = select.query(params![after, end, except, UNSHOWN_MAX as i64 + 1])?;
        let (mut messages, mut backfilled) = (Vec::new(), BTreeMap::new());
        while let Some(row) = rows.next()? {
            messages.push(stored_message(row)?);
            if row.get::<_, u8>(8)? & BACKFILLED != 0 {
                backfilled.insert(message_id(row)?, optional_number(row, 9)?);
            }
        }
        messages.reverse();
        Ok(UnshownMessages { chat, order, messages, backfilled })
    })?;
    all.retain(|unshown| !unshown.messages.is_empty());
    Ok(all)
}

/// Deletes the oldest rows of tables that would otherwise grow without bound.
fn tidy(connection: &Connection) -> Result<(), Error> {
    connection.execute(
        "DELETE FROM heard WHERE (name, incarnation, joined) IN
         (SELECT name, incarnation, joined FROM heard ORDER BY at DESC LIMIT -1 OFFSET ?)",
        params![SENDERS_MAX as i64],
    )?;
    connection.execute(
        "DELETE FROM known WHERE (talk, incarnation, joined) IN
         (SELECT talk, incarnation, joined FROM
          (SELECT *, row_number() OVER (PARTITION BY talk ORDER BY at DESC) AS place FROM known) WHERE place > ?)",
        params![KNOWN_SENDERS_MAX as i64],
    )?;
    connection.execute(
        "DELETE FROM choices WHERE subject IN (SELECT subject FROM choices ORDER BY at DESC LIMIT -1 OFFSET ?)",
        [CHOICES_MAX],
    )?;
    Ok(())
}

fn list<T, C: FromIterator<T>>(
    connection: &Connection,
    sql: &str,
    read: impl FnMut(&Row<'_>) -> Result<T, Error>,
) -> Result<C, Error> {
    connection.prepare(sql)?.query_map([], read)?.collect()
}
