//! Carries out a session's records and questions about files.

use decury_model::records::files::{FileAnswer, FileQuery, FileRecord};
use rusqlite::Error;

use super::offers::Offers;

impl Offers<'_> {
    /// `at` is the time of day.
    pub(super) fn append(self, record: &FileRecord, at: i64) -> Result<(), Error> {
        match record {
            FileRecord::Offered(file) => self.add_own(file, at),
            FileRecord::State(file) => self.set_state(file),
            &FileRecord::Fetched(number) => self.set_fetched(number),
            FileRecord::Shared(number) => {
                self.execute("UPDATE files SET only_here = 0 WHERE number = ?", [number])
            }
            &FileRecord::Copy(copy) => self.use_copy(copy),
            &FileRecord::Read(hash) => self.note_read(hash),
            &FileRecord::CopyGone(hash, shelf) => self.remove_copy(hash, shelf),
            &FileRecord::Damaged(hash) => self.note_damaged(hash),
            &FileRecord::Removed(hash) => self.note_removed(hash),
            &FileRecord::Refused(hash) => self.note_deleted(hash),
            FileRecord::StraysDeleted => self.delete_strays(),
            FileRecord::Found(copies) => self.set_copies(copies),
            FileRecord::OwnFilesCopied => self.execute("DELETE FROM facts WHERE name = 'awaits_files'", []),
        }
    }

    pub(super) fn answer(self, query: &FileQuery) -> Result<FileAnswer, Error> {
        Ok(match query {
            FileQuery::Offers(choice) => FileAnswer::Offers(self.choose(choice)?),
            &FileQuery::Content(hash) => FileAnswer::Content(self.content(hash)?),
            FileQuery::Wanted(wishes) => FileAnswer::Wanted(self.wanted(wishes)?),
            &FileQuery::Surplus(limits) => FileAnswer::Surplus(self.surplus(limits)?, self.room()?),
        })
    }
}
