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
            &FileRecord::Copy(copy) => self.use_copy(copy),
            &FileRecord::Read(hash) => self.copy_of(hash)?.map_or(Ok(()), |copy| self.use_copy(copy)),
            &FileRecord::CopyGone(hash, shelf) => self.remove_copy(hash, shelf),
            FileRecord::PathGone(hash, path) => self.remove_path(*hash, path.to_str()),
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
