//! Files that the user wants to offer.
//!
//! The disk reads several at once, and answers in any order. Each conversation gets them in the order of the commands.
//!
//! A file is among the kept ones before its row is saved, and that comes before its message leaves. So a crash never leaves a
//! message whose file no one has.

use std::path::PathBuf;

use decury_model::records::files::{FileCopy, FileRecord, LISTED_MAX, Shelf};
use decury_model::{
    Chat, ErrorCode, FileNote, FileOffer, FileReport, JournalRecord, Notice, Sentence, SessionEvent,
    sentence, translatable,
};

use super::Files;
use super::task::{FileTask, FoundFile, Job};
use crate::session::context::{Core, Effect};

/// A file that waits for the disk, for the store, or for an earlier file of its conversation.
#[derive(Clone, Debug)]
pub(super) struct UnofferedFile {
    job: Job,
    number: u32,
    re: Option<u64>,
    chat: Chat,
    note: FileNote,
    path: PathBuf,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The disk copies and reads it.
    Reading,
    /// The disk moves it to the kept files.
    Moving(FileOffer),
    Kept(FileOffer, KeptCopy),
    /// Its row is among so many records.
    Saving(FileOffer, u64),
    Failed(String),
}

#[derive(Clone, Copy, Debug)]
struct KeptCopy {
    copy: FileCopy,
    /// Whether this command has made it.
    is_new: bool,
}

/// An offer whose message may still be refused.
#[derive(Clone, Debug)]
pub(super) struct UnansweredOffer {
    pub(super) file: FileReport,
    has_made_copy: bool,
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
        is_original: bool,
    ) {
        let joined =
            chats.iter().find(|chat| chat.group().is_some_and(|group| core.groups.get(group).is_some()));
        let Some(&chat) = joined.or(chats.last()) else { return };
        let Some(uploads) = self.shelves.uploads() else {
            return core.error(re, ErrorCode::NoSuchFile, sentence!("this node has no folder for files"));
        };
        let (job, number) = (self.jobs.next(), core.offer_numbers.next());
        self.tasks.push_back(FileTask::Describe { job, path: path.clone(), uploads, is_original });
        self.unoffered.push(UnofferedFile { job, number, re, chat, note, path, stage: Stage::Reading });
    }

    /// Whether the disk still works on a file that is to be offered.
    pub(crate) fn is_copying(&self) -> bool {
        self.unoffered.iter().any(|file| matches!(file.stage, Stage::Reading | Stage::Moving(_)))
    }

    /// Whether an offer has been reported, and its message waits for the store. A later line would overtake that.
    pub(crate) fn is_about_to_offer(&self) -> bool {
        self.unoffered.iter().any(|file| matches!(file.stage, Stage::Saving(..)))
    }

    pub(super) fn handle_described(
        &mut self,
        core: &mut Core,
        job: Job,
        path: PathBuf,
        found: Result<FoundFile, String>,
    ) {
        let Some(file) = self.unoffered.iter_mut().find(|file| file.job == job) else { return };
        file.path = path;
        file.stage = match found {
            Ok(FoundFile { offer, upload, shape }) => {
                file.note.shape = file.note.shape.or(shape);
                self.tasks.push_back(self.shelves.keep(job, offer.hash, upload));
                Stage::Moving(offer)
            }
            Err(why) => Stage::Failed(why),
        };
        self.offer_ready(core);
    }

    /// Handles that the disk has moved a file. Returns false unless that is one to offer.
    pub(super) fn handle_moved_upload(
        &mut self,
        core: &mut Core,
        job: Job,
        copy: &Result<FileCopy, String>,
        is_new: bool,
    ) -> bool {
        let Some(file) = self.unoffered.iter_mut().find(|file| file.job == job) else { return false };
        debug_assert!(matches!(file.stage, Stage::Moving(_)), "only a file that was read is moved");
        if let Stage::Moving(offer) = &file.stage {
            file.stage = match copy {
                &Ok(copy) => Stage::Kept(offer.clone(), KeptCopy { copy, is_new }),
                Err(why) => Stage::Failed(why.clone()),
            };
        }
        self.offer_ready(core);
        true
    }

    /// Takes each file a step further, as far as the earlier ones of its conversation allow.
    pub(crate) fn offer_ready(&mut self, core: &mut Core) {
        if self.unoffered.is_empty() {
            return;
        }
        let mut waiting = Vec::new();
        for mut file in std::mem::take(&mut self.unoffered) {
            match file.stage.clone() {
                _ if waiting.contains(&file.chat) => {}
                Stage::Reading | Stage::Moving(_) => waiting.push(file.chat),
                Stage::Kept(offer, kept) => {
                    self.save_offer(core, &file, offer.clone(), kept);
                    file.stage = Stage::Saving(offer, core.journal.records());
                }
                // The rows are saved in their order, so later files need not wait for this one.
                Stage::Saving(_, records) if !core.journal.is_released(records) => {}
                Stage::Saving(offer, _) => {
                    // Someone may have cancelled it meanwhile.
                    match self.only_here.contains_key(&file.number) {
                        true => {
                            core.push(Effect::Offer { re: file.re, chat: file.chat, offer, note: file.note })
                        }
                        false => refuse(core, &file, translatable("the offer was not sent")),
                    }
                    continue;
                }
                Stage::Failed(why) => {
                    self.shelves.unpin(file.job);
                    refuse(core, &file, &why);
                    continue;
                }
            }
            self.unoffered.push(file);
        }
        // An export waits for offers, also for those that fail.
        core.push(Effect::RetryLines);
    }

    fn save_offer(&mut self, core: &mut Core, unoffered: &UnofferedFile, offer: FileOffer, kept: KeptCopy) {
        let &UnofferedFile { job, number, re, chat, .. } = unoffered;
        let mut file = FileReport::new(number, core.config.name, chat, offer);
        file.is_in_store = true;
        file.modified_us = Some(0);
        file.locate(&self.shelves.folder(Shelf::Kept));
        core.append(JournalRecord::File(FileRecord::Offered(Box::new(file.clone()))));
        self.lookups.note(&file);
        self.add_copy(core, kept.copy);
        self.shelves.unpin(job);
        if self.only_here.len() == LISTED_MAX {
            self.only_here.pop_first();
        }
        self.only_here.insert(number, file.clone());
        if let Some(line) = re {
            self.unanswered.insert(line, UnansweredOffer { file: file.clone(), has_made_copy: kept.is_new });
        }
        core.emit(SessionEvent::File { re, file: Box::new(file) });
    }

    /// Notes that an offer of the user no longer depends on this computer.
    pub(super) fn note_shared(&mut self, core: &mut Core, number: u32) {
        if self.only_here.remove(&number).is_some() {
            core.append(JournalRecord::File(FileRecord::Shared(number)));
        }
    }

    /// Withdraws a file if an event refuses the message with its offer.
    pub(super) fn note_answer(&mut self, core: &mut Core, event: &SessionEvent) {
        match event {
            SessionEvent::Sent { re: Some(line), .. } | SessionEvent::PrivateSent { re: Some(line), .. } => {
                self.unanswered.remove(line);
            }
            SessionEvent::Error { re: Some(line), id: None, code, .. } => {
                let Some(UnansweredOffer { file, has_made_copy }) = self.unanswered.remove(line) else {
                    return;
                };
                // The next run sends such a message.
                if *code == ErrorCode::Abandoned && core.keeps_unsent() {
                    return;
                }
                let hash = file.offer.hash;
                self.note_shared(core, file.number);
                self.fail(core, file, translatable("the offer was not sent").to_owned());
                if has_made_copy {
                    core.append(JournalRecord::File(FileRecord::Refused(hash)));
                }
                self.pump(core);
            }
            _ => {}
        }
    }

    /// Abandons the files that are not offered yet, and names those of this run that no one has fetched.
    pub(super) fn stop_offering(&mut self, core: &mut Core) {
        for file in std::mem::take(&mut self.unoffered) {
            self.shelves.unpin(file.job);
            self.note_shared(core, file.number);
            core.note_dropped(file.re);
            core.abandoned(file.re);
        }
        let first = std::mem::replace(&mut self.named_up_to, core.offer_numbers.last()) + 1;
        for (_, file) in self.only_here.range(first..) {
            core.notice(None, Notice::FileOnlyHere { name: file.offer.name.clone() });
        }
    }
}

fn refuse(core: &mut Core, file: &UnofferedFile, why: &str) {
    let text =
        sentence!("{path}: {why}; file not sent", path = file.path.display(), why = Sentence::words(why));
    core.error(file.re, ErrorCode::NoSuchFile, text);
}
