//! Gives each stored message its offer, in a store from before format 24. Those knew only the latest 1,000 files.
//!
//! It goes through the messages in slices, the latest first, and each slice is one transaction. The fact `files_before` says how
//! far it has come, and the table `former_files` has the rows that no message has taken yet. So it goes on after a crash.

use std::path::{Path, PathBuf};
use std::{fs, io};

use decury::base::id::UserName;
use decury_files::platform::sync_name;
use decury_files::private_file;
use decury_model::records::files::{FileClass, FileCopy, Shelf};
use decury_model::{Chat, FileHash, FileOffer, FileReport, FileState, KEPT, Login, UPLOADS, payload};
use rusqlite::{Connection, Error, OptionalExtension as _, Row, params};
use thiserror::Error;

use super::offers::{OfferMessage, Offers, state};
use super::row::{bytes, chat, list, number, optional_number, parsed};

/// The number of messages in a slice.
const SLICE: i64 = 2_048;

/// The reason why a conversion has stopped. The next start goes on from there.
#[derive(Debug, Error)]
pub(super) enum ConversionError {
    #[error(transparent)]
    Store(#[from] Error),
    #[error("cannot move {0}: {1}")]
    Upload(PathBuf, io::Error),
}

/// The conversion of one store.
pub(super) struct Conversion {
    me: UserName,
    uploads: PathBuf,
    /// The rows of `former_files`, by number.
    former: Vec<FileReport>,
}

impl Conversion {
    /// Returns the conversion of the store in this data directory, unless it is done.
    pub(super) fn due(db: &Connection, me: UserName, directory: &Path) -> Result<Option<Conversion>, Error> {
        if !db.table_exists(None, "former_files")? {
            return Ok(None);
        }
        let former = list(db, "SELECT * FROM former_files ORDER BY number", former_file)?;
        Ok(Some(Conversion { me, uploads: directory.join(UPLOADS), former }))
    }

    /// Converts the next slice. Returns whether another one follows.
    pub(super) fn advance(&mut self, connection: &mut Connection) -> Result<bool, ConversionError> {
        let transaction = connection.transaction()?;
        let offers = Offers { db: &transaction, me: self.me };
        let Slice { found, first: before } = read_slice(&transaction)?;
        for (offer, message) in found {
            self.add(offers, &offer, message)?;
        }
        match before {
            Some(row) => offers.execute("INSERT OR REPLACE INTO facts VALUES ('files_before', ?)", [row])?,
            None => self.finish(offers)?,
        }
        transaction.commit()?;
        Ok(before.is_some())
    }

    /// Gives a message the latest former row that fits it, or else a new one.
    fn add(
        &mut self,
        offers: Offers<'_>,
        offer: &FileOffer,
        message: OfferMessage,
    ) -> Result<(), ConversionError> {
        // A former row keeps the names that its author and its conversation had then. So the best one need not have today's.
        let likeness = |file: &FileReport| {
            let is_same_place = file.chat(self.me) == message.chat;
            let is_same_author = Login::from(file.from).is_of(message.from);
            (file.offer == *offer && is_same_author).then_some(is_same_place)
        };
        let fitting =
            self.former.iter().enumerate().filter_map(|(place, file)| Some((likeness(file)?, place)));
        let former = match fitting.max() {
            Some((true, place)) => Some(self.former.remove(place)),
            Some((false, place))
                if message.chat.user().is_some() && self.former[place].to.user().is_some() =>
            {
                Some(self.former.remove(place))
            }
            _ => None,
        };
        let number = match &former {
            Some(file) => file.number,
            None => {
                offers
                    .db
                    .query_row("SELECT value + 1 FROM facts WHERE name = 'last_file'", [], |row| row.get(0))?
            }
        };
        if let Some(file) = former.as_ref().filter(|file| file.is_sent_by(self.me)) {
            offers.insert(file, FileClass::Own, message.time)?;
        }
        offers.add(number, offer, message)?;
        match former {
            Some(file) => self.keep_state(offers, file),
            // It comes before all that the former release has listed.
            None => Ok(offers.execute("UPDATE files SET rank = -number WHERE number = ?", [number])?),
        }
    }

    /// Adds the former rows without a message. That may wait to be sent, or `--history` has deleted it.
    fn finish(&mut self, offers: Offers<'_>) -> Result<(), ConversionError> {
        for file in std::mem::take(&mut self.former) {
            let class = if file.from == self.me { FileClass::Own } else { FileClass::Small };
            offers.insert(&file, class, 0)?;
            self.keep_state(offers, file)?;
        }
        Ok(offers
            .db
            .execute_batch("DROP TABLE former_files; DELETE FROM facts WHERE name = 'files_before'")?)
    }

    fn keep_state(&self, offers: Offers<'_>, mut file: FileReport) -> Result<(), ConversionError> {
        let is_kept = self.move_upload(&mut file)?;
        offers.set_state(&file)?;
        if is_kept {
            offers.use_copy(FileCopy {
                hash: file.offer.hash,
                bytes: file.offer.bytes,
                shelf: Shelf::Kept,
            })?;
        }
        // The former release has served a group's file from any copy, and a private one from its own place.
        if file.to.group().is_some() || file.is_there() {
            offers.set_fetched(file.number)?;
        }
        Ok(offers.execute("DELETE FROM former_files WHERE number = ?", [file.number])?)
    }

    /// Moves a file from `uploads/SOURCE/NUMBER/NAME` to the kept ones. Returns whether it is there now.
    fn move_upload(&self, file: &mut FileReport) -> Result<bool, ConversionError> {
        let Some(upload) = self.present_place(file) else { return Ok(false) };
        if file.state == FileState::Running {
            file.is_in_store = upload.is_dir();
            return Ok(false);
        }
        let folder = self.uploads.join(KEPT);
        let kept = folder.join(file.offer.hash.to_string());
        let is_whole =
            |path: &Path| path.metadata().is_ok_and(|it| it.is_file() && it.len() == file.offer.bytes);
        if file.is_there() && is_whole(&upload) {
            private_file::create_dir_all(&folder)
                .and_then(|()| fs::rename(&upload, &kept))
                .and_then(|()| sync_name(&kept))
                .map_err(|error| ConversionError::Upload(upload, error))?;
        }
        // A crash may have come after the move.
        let is_kept = file.is_there() && is_whole(&kept);
        if is_kept {
            file.is_in_store = true;
            file.modified_us = Some(0);
        }
        Ok(is_kept)
    }

    /// Returns where an upload is now. The data directory may have moved, even to another system.
    fn present_place(&self, file: &FileReport) -> Option<PathBuf> {
        // A file that is still arriving has only its folder.
        let depth = if file.state == FileState::Running { 2 } else { 3 };
        let parts = Vec::from_iter(file.path.as_deref()?.to_str()?.rsplit(['/', '\\']).take(depth + 1));
        if parts.get(depth) != Some(&UPLOADS) || parts.contains(&"..") {
            return None;
        }
        Some(parts[..depth].iter().rev().fold(self.uploads.clone(), |path, part| path.join(part)))
    }
}

/// Some neighbouring messages.
struct Slice {
    found: Vec<(FileOffer, OfferMessage)>,
    /// The row of the first message, unless there is none.
    first: Option<i64>,
}

fn read_slice(db: &Connection) -> Result<Slice, Error> {
    let sql = "SELECT value FROM facts WHERE name = 'files_before'";
    let before = db.query_row(sql, [], |row| row.get(0)).optional()?.unwrap_or(i64::MAX);
    let mut select = db.prepare(
        "SELECT messages.number, kind, name, sender, min(sort_time, at), proven, text
         FROM messages JOIN talks ON talks.number = messages.number >> 40
         WHERE messages.number < ? ORDER BY messages.number DESC LIMIT ?",
    )?;
    let mut rows = select.query(params![before, SLICE])?;
    let (mut found, mut first) = (Vec::new(), None);
    while let Some(row) = rows.next()? {
        let chat: Chat = chat(row, 1)?;
        first = Some(row.get(0)?);
        if let Some(offer) = payload::offer(chat, &bytes(row, 6)?) {
            let (from, time, is_proven) = (parsed(row, 3)?, row.get(4)?, row.get(5)?);
            found.push((offer, OfferMessage { row: row.get(0)?, chat, from, time, is_proven }));
        }
    }
    Ok(Slice { found, first })
}

fn former_file(row: &Row<'_>) -> Result<FileReport, Error> {
    let offer = FileOffer { name: row.get(4)?, bytes: number(row, 5)?, hash: FileHash(row.get(6)?) };
    Ok(FileReport {
        state: state(row, 7)?,
        path: row.get::<_, Option<String>>(8)?.map(Into::into),
        modified_us: optional_number(row, 9)?,
        ..FileReport::new(row.get(0)?, parsed(row, 1)?, chat(row, 2)?, offer)
    })
}
