//! The store's SQLite database: a file in write-ahead mode that is durable at each commit, or memory.
//!
//! A batch of tasks is one transaction.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use decury::base::id::{MessageId, UserName};
use decury::identity::UserSecret;
use decury_files::database::{DatabaseError, FilePlace, check_at_next_start, explain};
use decury_files::room::Room;
use decury_model::payload::{self, sync::Listed};
use decury_model::records::journal_record::{ExportFormat, ExportRequest, StoreTrouble};
use decury_model::session::store_task::Swept;
use decury_model::{Chat, JournalRecord, Restored, StoreReply, StoreTask};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, Error, MAIN_DB, params};

use super::batch::{Batch, Outcome, StoredChats};
use super::export::{Exportable, export};
use super::format::{FORMAT, NOTE_OTHER_COMPUTER};
use super::former_files::{Conversion, ConversionError};
use super::limit;
use super::offers::Offers;
use super::place::{PLACE, Place, Stretch};
use super::reading::Talk;
use super::restoring::{fail_lost_offers, restored, start, tidy};
use super::row::{list, message_id, number, optional_number};
use super::sweeping::{SLICES, Sweep};
use super::trouble::{failure, trouble};

/// The most bytes of one conversation's messages in memory, which is what one answer to `!h` can have.
const MEMORY_HISTORY: u64 = 8 << 20;
/// The most pages of 4 KiB in memory. Beyond that, the database behaves like a full disk.
const MEMORY_PAGES: u32 = 1 << 18;
/// Room for all statements that are prepared once.
const STATEMENTS: usize = 180;
/// With this, only a commit needs room on the disk, so a preview works without any.
pub(super) const NO_SPILLING: &str = "PRAGMA cache_spill = OFF; PRAGMA temp_store = MEMORY";

/// Whether tasks add messages, and withdraw none.
fn only_adds<'a>(tasks: impl Iterator<Item = &'a StoreTask>) -> bool {
    let mut adds = false;
    for task in tasks {
        let StoreTask::Append(JournalRecord::Accepted(accepted)) = task else { continue };
        let mut payloads = accepted.messages.iter().map(|(message, _)| &message.payload);
        if payloads.any(|payload| payload::withdrawn_by(accepted.chat, payload).is_some()) {
            return false;
        }
        adds = true;
    }
    adds
}

/// An open database. Each task comes with its time of day, in microseconds since 1970.
#[derive(Debug)]
pub struct Database {
    pub(super) connection: Connection,
    /// `None` in memory. It follows the connection, so that it is dropped later.
    pub(super) place: Option<FilePlace>,
    pub(super) me: UserName,
    /// The size limit in bytes of one conversation's messages.
    pub(super) history: u64,
    cache: StoredChats,
    /// The number of this session's records that are committed or given up.
    pub(super) records: u64,
    /// While deleted messages may still be stored: the conversations that have lost one so far.
    swept: Option<BTreeSet<Chat>>,
    /// Whether a batch has withdrawn a message since this was last taken, or an earlier run has left that to be wiped.
    pub(super) has_withdrawn: bool,
    /// Whether no write follows the next. Waiting messages then take the spare room rather than be lost.
    pub(super) is_closing: bool,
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
        let (connection, mut restored) = FORMAT.open_growing(path, |db| start(db, me, history, fresh))?;
        let database = Database::new(connection, me, limit::in_force(history, restored.excess));
        let mut database = database.map_err(|error| explain(path, &error))?;
        database.place = Some(FilePlace::of(&database.connection, path)?);
        database.remove_copy();
        let is_converted = database.convert_files(path).map_err(|error| match error {
            ConversionError::Store(error) => explain(path, &error),
            ConversionError::Upload(..) => DatabaseError::Unusable(path.to_owned(), error.to_string()),
        })?;
        if database.resume_deleting().map_err(|error| explain(path, &error))? || is_converted {
            let excess = restored.excess;
            restored = Restored { excess, ..database.restored().map_err(|error| explain(path, &error))? };
        }
        database.make_shrinkable();
        database.wipe_withdrawn_unless_early();
        Ok((database, restored))
    }

    /// Returns the trouble to report for an error. After damage, the next start checks the whole file.
    pub(super) fn note_trouble(&self, error: &Error) -> StoreTrouble {
        let trouble = trouble(error);
        if trouble == StoreTrouble::Damaged {
            check_at_next_start(&self.connection);
        }
        trouble
    }

    /// Gives the messages of an earlier release their offers. Returns whether that was due.
    fn convert_files(&mut self, path: &Path) -> Result<bool, ConversionError> {
        let directory = path.parent().unwrap_or(path);
        let Some(mut conversion) = Conversion::due(&self.connection, self.me, directory)? else {
            return Ok(false);
        };
        while conversion.advance(&mut self.connection)? {}
        Ok(true)
    }

    /// Finishes the deletions of an earlier run, as far as the disk allows. Returns whether messages were left.
    fn resume_deleting(&mut self) -> Result<bool, Error> {
        if Sweep::any(&self.connection)?.is_none() {
            self.wipe_conversations();
            return Ok(false);
        }
        self.swept = Some(BTreeSet::new());
        // The session's first batch tries again, and reports the trouble.
        if let Err(error) = self.run(&[]) {
            log::warn!("cannot finish the deletion of a conversation: {error}");
        }
        Ok(true)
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
        connection.execute_batch(NO_SPILLING)?;
        // Otherwise SQLite compiles some statements anew for each value of their parameters.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
        connection.set_prepared_statement_cache_capacity(STATEMENTS);
        Ok(Database {
            connection,
            place: None,
            me,
            history,
            cache: StoredChats::default(),
            records: 0,
            swept: None,
            has_withdrawn: false,
            is_closing: false,
        })
    }

    /// Whether each batch still has deleted messages to remove.
    pub(super) fn is_sweeping(&self) -> bool {
        self.swept.is_some()
    }

    /// Begins another session, as if the database were closed and opened again.
    pub fn restart(&mut self) -> Result<Restored, Error> {
        self.cache = StoredChats::default();
        self.records = 0;
        fail_lost_offers(&self.connection, self.me)?;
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
    pub(crate) fn set_user(&mut self, user: &UserSecret) -> Result<(), Error> {
        let transaction = self.connection.transaction()?;
        let sql = "INSERT OR REPLACE INTO facts VALUES ('user', ?), ('public_key', ?)";
        transaction.execute(sql, params![user.to_bytes(), user.key().0])?;
        transaction.commit()
    }

    /// Keeps the present key for one more session, which lets it leave its groups if the user has another one by then.
    ///
    /// This computer is then a new one of that user, and waits for her files.
    pub(crate) fn discard_user(&self) -> Result<(), Error> {
        let sql = "INSERT OR REPLACE INTO facts SELECT 'discarded', value FROM facts WHERE name = 'user'";
        self.connection.execute(sql, [])?;
        self.note_other_computer()?;
        // The user has chosen that name for the key that goes.
        self.connection.execute("DELETE FROM choices WHERE subject = 'nick'", [])?;
        self.connection.execute("INSERT OR REPLACE INTO facts VALUES ('awaits_files', 1)", []).map(drop)
    }

    pub(crate) fn note_other_computer(&self) -> Result<(), Error> {
        self.connection.execute(NOTE_OTHER_COMPUTER, []).map(drop)
    }

    /// Reads the state that a session would start with now.
    pub fn restored(&self) -> Result<Restored, Error> {
        restored(&self.connection, self.me)
    }

    /// Executes any tasks at once, and returns all replies for the session. Exports come last.
    pub fn run(&mut self, tasks: &[(u64, StoreTask)]) -> Result<Vec<StoreReply>, Error> {
        let mut replies = self.commit(tasks)?;
        while self.is_sweeping() {
            replies.append(&mut self.commit(&[])?);
        }
        if std::mem::take(&mut self.has_withdrawn) {
            self.wipe_withdrawn();
        }
        for (_, task) in tasks {
            if let StoreTask::Export(request) = task {
                replies.push(self.export(request, &AtomicBool::new(false))?);
            }
        }
        Ok(replies)
    }

    /// Does what [`Database::run`] does, except for exports, and for all but one slice of a deletion.
    pub(super) fn commit(&mut self, tasks: &[(u64, StoreTask)]) -> Result<Vec<StoreReply>, Error> {
        let mut answers = self.write(tasks.iter())?;
        self.records += tasks.iter().filter(|(_, task)| matches!(task, StoreTask::Append(_))).count() as u64;
        // A session may end once its records are stored, so it must know their effects by then.
        let mut replies: Vec<_> = answers.extract_if(.., |answer| answer.is_about_records()).collect();
        replies.extend(self.end_sweeping());
        replies.push(StoreReply::Stored(self.records));
        replies.append(&mut answers);
        Ok(replies)
    }

    /// Wipes the deleted messages and reports that, if the last of them has just been removed.
    fn end_sweeping(&mut self) -> Option<StoreReply> {
        // After an error, the next batch finds out again.
        if !self.is_sweeping() || !matches!(Sweep::any(&self.connection), Ok(None)) {
            return None;
        }
        let chats = self.swept.take()?;
        Some(StoreReply::Swept(Swept { records: self.records, chats, traces: self.wipe_conversations() }))
    }

    /// Answers the requests among the tasks as if the records among them were stored, and changes nothing.
    pub(crate) fn preview(&mut self, tasks: &[(u64, StoreTask)]) -> Result<Vec<StoreReply>, Error> {
        let transaction = self.connection.transaction()?;
        let mut cache = StoredChats::default();
        let mut answers = Batch::new(&transaction, self.me, self.history, &mut cache)?
            .run(tasks.iter(), SLICES[0])?
            .answers;
        answers.retain(|answer| !answer.is_about_records());
        Ok(answers)
    }

    /// Executes the tasks in one transaction: all of them, durable on return, or none.
    ///
    /// Returns the answers to the requests among them, in order. Exports are left to [`Database::export`].
    pub(crate) fn write<'a>(
        &mut self,
        tasks: impl Iterator<Item = &'a (u64, StoreTask)> + Clone,
    ) -> Result<Vec<StoreReply>, Error> {
        let erases =
            |(_, task): &(u64, StoreTask)| matches!(task, StoreTask::Append(JournalRecord::Erased(..)));
        let deletes = self.is_sweeping() || tasks.clone().any(erases);
        if let Some(place) = &self.place {
            place.check(&self.connection)?;
            // The spare room is there for deletions.
            let must_spare = !deletes && !self.is_closing && only_adds(tasks.clone().map(|(_, task)| task));
            if must_spare && Room::at(place.path()).is_some_and(|room| !room.takes_messages()) {
                return Err(failure(&std::io::ErrorKind::StorageFull.into()));
            }
        }
        let answers =
            if deletes { self.write_with_slice(tasks)? } else { self.transact(tasks, SLICES[0])?.answers };
        self.wipe_amended(&answers);
        Ok(answers)
    }

    /// Returns what the session needs to know about a full disk.
    pub(super) fn cramped(&self) -> StoreReply {
        let room = self.place.as_ref().and_then(|place| Room::at(place.path()));
        let largest = Offers { db: &self.connection, me: self.me }.largest_conversation();
        StoreReply::Cramped {
            lacking: room.map_or(0, |room| room.lacking(0)),
            largest: largest.unwrap_or_default(),
        }
    }

    /// Writes a batch that removes deleted messages. It takes as many as the disk has room for.
    fn write_with_slice<'a>(
        &mut self,
        tasks: impl Iterator<Item = &'a (u64, StoreTask)> + Clone,
    ) -> Result<Vec<StoreReply>, Error> {
        let [largest, smaller @ ..] = SLICES;
        let mut done = self.transact(tasks.clone(), largest);
        for slice in smaller {
            if done.as_ref().is_err_and(|error| trouble(error) == StoreTrouble::Full) {
                self.empty_log();
                done = self.transact(tasks.clone(), slice);
            }
        }
        self.empty_log();
        let Outcome { answers, mut swept } = done?;
        self.swept.get_or_insert_default().append(&mut swept);
        Ok(answers)
    }

    fn transact<'a>(
        &mut self,
        tasks: impl Iterator<Item = &'a (u64, StoreTask)>,
        slice: u64,
    ) -> Result<Outcome, Error> {
        let transaction = self.connection.transaction()?;
        let done = Batch::new(&transaction, self.me, self.history, &mut self.cache)
            .and_then(|batch| batch.run(tasks, slice))
            .and_then(|outcome| transaction.commit().map(|()| outcome));
        if done.is_err() {
            self.cache = StoredChats::default();
        }
        done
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
        let sql = "SELECT last - moved - (SELECT count(*) FROM messages WHERE number >> 40 = ?1) FROM talks WHERE number = ?1";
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
