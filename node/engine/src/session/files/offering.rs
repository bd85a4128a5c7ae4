//! Files that the user wants to offer.
//!
//! The disk reads several at once, and answers in any order. Each conversation gets them in the order of the commands.

use std::path::PathBuf;

use decury_model::records::files::{FileCopy, FileRecord, LISTED_MAX, Shelf};
use decury_model::{
    Chat, ErrorCode, FileNote, FileReport, JournalRecord, Notice, Sentence, SessionEvent, sentence,
    translatable,
};

use super::Files;
use super::task::{FileTask, FoundFile};
use crate::session::context::{Core, Effect};

/// A file that waits for the disk, or for an earlier file of its conversation.
#[derive(Clone, Debug)]
pub(super) struct UnofferedFile {
    number: u32,
    re: Option<u64>,
    chat: Chat,
    note: FileNote,
    path: PathBuf,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The disk reads it. A file at the user's own path is ready then.
    Reading,
    /// An upload is moved to the kept files.
    Moving(FoundFile),
    /// It has this copy, if it was an upload.
    Ready(Result<(FoundFile, Option<FileCopy>), String>),
}

impl Files {
    /// Reads a file in order to offer it. [`Effect::Offer`] follows.
    ///
    /// `chats` are the meanings of a name. It stands for a group that this node is in, or else for a user.
    pub(crate) fn prepare(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        chats: &[Chat],
        path: PathBuf,
        note: FileNote,
    ) {
        let joined =
            chats.iter().find(|chat| chat.group().is_some_and(|group| core.groups.get(group).is_some()));
        let Some(&chat) = joined.or(chats.last()) else { return };
        let number = core.offer_numbers.next();
        self.tasks.push_back(FileTask::Describe { number, path: path.clone() });
        self.unoffered.push(UnofferedFile { number, re, chat, note, path, stage: Stage::Reading });
    }

    pub(super) fn handle_described(
        &mut self,
        core: &mut Core,
        number: u32,
        path: PathBuf,
        found: Result<FoundFile, String>,
    ) {
        let Some(file) = self.unoffered.iter_mut().find(|file| file.number == number) else { return };
        file.stage = match found {
            Ok(found) if self.shelves.has_path(&path, found.offer.hash) => {
                let hash = found.offer.hash;
                self.tasks.extend(self.prefetch.skip(|_, its| its == hash));
                self.tasks.push_back(self.shelves.keep(number, hash, path.clone()));
                Stage::Moving(found)
            }
            found => Stage::Ready(found.map(|found| (found, None))),
        };
        file.path = path;
        self.offer_ready(core);
    }

    /// Handles that the disk has moved a file. Returns false unless that is an upload.
    pub(super) fn handle_moved(
        &mut self,
        core: &mut Core,
        number: u32,
        copy: &Result<FileCopy, String>,
    ) -> bool {
        let Some(file) = self.unoffered.iter_mut().find(|file| file.number == number) else { return false };
        if let Stage::Moving(found) = &file.stage {
            file.stage = Stage::Ready(copy.clone().map(|copy| (found.clone(), Some(copy))));
        }
        self.offer_ready(core);
        true
    }

    /// Offers each file that is ready, and the next of its conversation.
    fn offer_ready(&mut self, core: &mut Core) {
        let mut waiting = Vec::new();
        for file in std::mem::take(&mut self.unoffered) {
            match &file.stage {
                Stage::Ready(found) if !waiting.contains(&file.chat) => {
                    self.shelves.unpin(file.number);
                    match found.clone() {
                        Ok(found) => self.offer(core, file, found),
                        Err(why) => {
                            let text = sentence!(
                                "{path}: {why}; file not sent",
                                path = file.path.display(),
                                why = Sentence::words(why)
                            );
                            core.error(file.re, ErrorCode::NoSuchFile, text);
                        }
                    }
                }
                _ => {
                    waiting.push(file.chat);
                    self.unoffered.push(file);
                }
            }
        }
        // An export waits for offers, also for those that fail.
        core.push(Effect::RetryLines);
    }

    fn offer(
        &mut self,
        core: &mut Core,
        unoffered: UnofferedFile,
        (found, copy): (FoundFile, Option<FileCopy>),
    ) {
        let UnofferedFile { number, re, chat, note, path, .. } = unoffered;
        let FoundFile { offer, modified_us, shape } = found;
        let mut file = FileReport {
            path: Some(path),
            is_in_store: copy.is_some(),
            modified_us: Some(if copy.is_some() { 0 } else { modified_us }),
            ..FileReport::new(number, core.config.name, chat, offer.clone())
        };
        file.locate(&self.shelves.folder(Shelf::Kept));
        core.append(JournalRecord::File(FileRecord::Offered(Box::new(file.clone()))));
        self.lookups.note(&file);
        if let Some(copy) = copy {
            self.add_copy(core, copy);
        }
        if self.unfetched.len() == LISTED_MAX {
            self.unfetched.pop_first();
        }
        self.unfetched.insert(number, offer.name.clone());
        self.unanswered.extend(re.map(|line| (line, file.clone())));
        core.emit(SessionEvent::File { re, file: Box::new(file) });
        let note = FileNote { shape: note.shape.or(shape), ..note };
        core.push(Effect::Offer { re, chat, offer, note });
    }

    /// Withdraws a file if an event refuses the message with its offer.
    pub(super) fn note_answer(&mut self, core: &mut Core, event: &SessionEvent) {
        match event {
            SessionEvent::Sent { re: Some(line), .. } | SessionEvent::PrivateSent { re: Some(line), .. } => {
                self.unanswered.remove(line);
            }
            SessionEvent::Error { re: Some(line), id: None, .. } => {
                if let Some(file) = self.unanswered.remove(line) {
                    self.fail(core, file, translatable("the offer was not sent").to_owned());
                    self.pump(core);
                }
            }
            _ => {}
        }
    }

    /// Abandons the files that are not offered yet, and names those that no one has fetched.
    pub(super) fn stop_offering(&mut self, core: &mut Core) {
        for file in self.unoffered.drain(..) {
            core.note_dropped(file.re);
            core.abandoned(file.re);
        }
        for name in std::mem::take(&mut self.unfetched).into_values() {
            core.notice(None, Notice::FileOnlyHere { name });
        }
    }
}
