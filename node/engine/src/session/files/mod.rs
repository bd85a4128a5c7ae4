//! Files that users offer each other.
//!
//! An offer is a message with the file's name, size and hash. A file can be opened as long as its message exists, by anyone who
//! may read that message, from any copy. So the store has the offers and knows the copies, and this part holds only what moves:
//!
//! - `offering` makes the user's offers, and `commands` answers about all offers.
//! - `transfers` gets files: those that the user asks for, and those that `prefetch` chooses. Each is `incoming`.
//! - `sources` shares each source's pace among them (`download`), and `crowd` lets members take turns.
//! - `serving` gives pieces to other nodes. They travel in datagrams of their own, behind all messages.
//! - `checks` finds damaged copies, and `shelves` deletes those that must go.

mod checks;
mod commands;
mod crowd;
mod download;
mod incoming;
mod lookups;
mod offering;
mod outgoing;
mod own_files;
mod packet;
mod prefetch;
mod serving;
mod sharing;
mod shelves;
mod sources;
mod speed;
mod suspects;
mod task;
mod transfers;
mod wanted;
mod wish;

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::time::Duration;

use decury::base::time::Instant;
use decury::endpoint::ReceivedDatagram;
use decury::machine::Wakeup;
use decury_model::records::files::{
    CopyNews, FileAnswer, FileCopy, FileQuery, FileRecord, FileRoom, OfferChoice, Shelf,
};
use decury_model::records::journal_record::StoreTrouble;
use decury_model::{
    Accepted, Arrival, Chat, FileHash, FileReport, FileState, JournalRecord, Restored, SessionEvent,
    StoreTask, payload,
};

use crate::session::context::{Core, Effect, Part};
use checks::Checks;
pub(crate) use commands::Unanswered;
use lookups::Lookups;
use offering::{UnansweredOffer, UnofferedFile};
use outgoing::OutgoingFiles;
use own_files::OwnFilesWait;
use packet::FilePacket;
use prefetch::Prefetch;
use serving::Question;
use sharing::Arriving;
pub use shelves::FileFolders;
use shelves::Shelves;
use sources::Sources;
pub use task::Asker;
pub use task::{FilePlace, FileReply, FileTask, FoundFile, Job, Margin, Target, Unread};
use transfers::{Transfer, Transfers};
use wish::{Wish, Wisher};

/// The files of a session.
#[derive(Clone, Debug)]
pub(crate) struct Files {
    lookups: Lookups,
    checks: Checks,
    unoffered: Vec<UnofferedFile>,
    /// The offers that may still be refused, by input line.
    unanswered: BTreeMap<u64, UnansweredOffer>,
    /// The user's latest offers whose files no other node is known to have.
    only_here: BTreeMap<u32, FileReport>,
    /// The last number among those of which the user has been told at the end of a run.
    named_up_to: u32,
    transfers: Transfers,
    prefetch: Prefetch,
    sources: Sources,
    own_files: Option<OwnFilesWait>,
    outgoing: OutgoingFiles,
    /// The questions of other nodes that wait for the store.
    waiting: VecDeque<Question>,
    /// Until when the places that could not be read are left alone.
    unread: Option<Instant>,
    shelves: Shelves,
    /// Whether an offer has gone since the last round of the shelves.
    has_freed_room: bool,
    /// The number of records at the store's last failure to save them.
    unsaved: u64,
    /// The last job for the disk.
    jobs: Job,
    tasks: VecDeque<FileTask>,
}

impl Files {
    /// Continues the downloads of a former session.
    pub(crate) fn new(restored: &mut Restored) -> Files {
        let mut transfers = Transfers::default();
        for file in
            std::mem::take(&mut restored.files).into_iter().filter(|it| it.state == FileState::Running)
        {
            transfers.add(Wish { file, by: Wisher::User { former: None } });
        }
        Files {
            lookups: Lookups::new(),
            checks: Checks::new(),
            unoffered: Vec::new(),
            unanswered: BTreeMap::new(),
            only_here: restored.only_here.drain(..).map(|file| (file.number, file)).collect(),
            named_up_to: restored.last_file,
            transfers,
            prefetch: Prefetch::new(),
            sources: Sources::default(),
            own_files: restored.awaits_own_files.then(OwnFilesWait::default),
            outgoing: OutgoingFiles::default(),
            waiting: VecDeque::new(),
            unread: None,
            shelves: Shelves::default(),
            has_freed_room: false,
            unsaved: 0,
            jobs: Job::default(),
            tasks: VecDeque::new(),
        }
    }

    pub(crate) fn set_folders(&mut self, core: &mut Core, folders: FileFolders) {
        let running = self.transfers.iter().map(|transfer| transfer.hash).collect();
        self.tasks.extend(self.shelves.set_folders(folders, running));
        let kept = self.kept_folder();
        self.transfers.asked_mut().for_each(|file| file.locate(&kept));
        self.handle_peers(core);
    }

    pub(crate) fn kept_folder(&self) -> PathBuf {
        self.shelves.folder(Shelf::Kept)
    }

    pub(crate) fn room(&self) -> FileRoom {
        self.shelves.room
    }

    /// Returns the names of the user's files that no other node is known to have, by number.
    pub(crate) fn only_here(&self) -> BTreeMap<u32, String> {
        self.only_here.iter().map(|(&number, file)| (number, file.offer.name.clone())).collect()
    }

    /// Handles that the user's groups or the nodes in them may have changed.
    pub(crate) fn handle_peers(&mut self, core: &mut Core) {
        self.prefetch.look(core);
        self.await_own_files(core);
        self.pump(core);
    }

    /// Handles messages on their way to the store.
    pub(crate) fn handle_accepted(&mut self, core: &mut Core, accepted: &Accepted) {
        if accepted.offers.is_empty() {
            return;
        }
        for (message, _) in &accepted.messages {
            if let Some(offer) = payload::offer(accepted.chat, &message.payload) {
                self.lookups.note_change(offer.hash);
            }
        }
        // A copy without a message may have one now.
        if self.shelves.room.stray > 0 {
            self.shelves.review();
        }
        self.prefetch.restart();
        self.pump(core);
    }

    /// Reports the offer in the event of a message. Withdraws the user's own if an event refuses it.
    pub(crate) fn note_event(&mut self, core: &mut Core, event: &SessionEvent) {
        let &SessionEvent::Message(Arrival { chat, to, ref message, again, .. }) = event else {
            return self.note_answer(core, event);
        };
        let Some(offer) = message.text.offer() else { return };
        if let Some(number) = core.offer_numbers.take_unshown(chat, message.id) {
            let file = FileReport::new(number, message.from, to.map_or(chat, Chat::User), offer.clone());
            // The user may have found it in a list already.
            if self.lookups.note_new(&file) {
                core.emit(SessionEvent::File { re: None, file: Box::new(file) });
            }
        } else if again {
            // A crash has come before the user saw the message, and so before its number.
            let query = FileQuery::Offers(OfferChoice::OfMessage(chat, message.id));
            core.journal.request(StoreTask::Files(query));
        }
    }

    /// Handles that offers have gone with their messages. A copy that the user has saved stays on the disk.
    pub(crate) fn handle_gone(&mut self, core: &mut Core, files: Vec<FileReport>) {
        for stored in files {
            let mut file = self.transfers.report(stored.number).cloned().unwrap_or(stored);
            self.discard(core, &file);
            self.withdraw(core, file.number);
            self.lookups.forget(&file);
            if core.offer_numbers.forget(file.number) && !core.people.is_blocked(file.from, None) {
                file.locate(&self.kept_folder());
                let last = FileReport { state: FileState::Cancelled, is_forgotten: true, ..file };
                let last = FileReport {
                    bytes_per_s: None,
                    modified_us: None,
                    why: None,
                    lacks_source: false,
                    follows: None,
                    ..last
                };
                core.emit(SessionEvent::File { re: None, file: Box::new(last) });
            }
        }
        self.pump(core);
    }

    /// Handles that the store cannot save so many records yet. On a full disk, it can save a deletion only once the file is gone.
    pub(crate) fn handle_unsaved(&mut self, core: &mut Core, records: u64) {
        if std::mem::replace(&mut self.unsaved, records) != records {
            self.shelves.review();
            self.shelves.advance(core);
        }
    }

    /// Lets other people's files go for the bytes that messages lack. Returns false if they are too few, and stay.
    pub(crate) fn make_room(&mut self, core: &mut Core, lacking: u64) -> bool {
        let is_enough = self.shelves.make_room(lacking);
        self.shelves.advance(core);
        is_enough
    }

    /// Ends all that this node does for an offer by itself. Its copy goes, unless another offer needs that.
    fn withdraw(&mut self, core: &mut Core, number: u32) {
        self.note_shared(core, number);
        self.unanswered.retain(|_, offer| offer.file.number != number);
        self.outgoing.forget(number);
        self.prefetch.skip(|file| file.number == number);
        self.has_freed_room = true;
        self.shelves.review();
    }

    /// Handles that an author or a conversation has another name in the store.
    pub(crate) fn handle_renamed(&mut self, core: &mut Core) {
        self.lookups.forget_all();
        self.prefetch.restart_all();
        for file in self.transfers.asked().chain(self.only_here.values()) {
            self.lookups.offers(core, OfferChoice::Number(file.number));
        }
    }

    /// Handles an answer of the store.
    pub(crate) fn handle_answer(
        &mut self,
        core: &mut Core,
        query: FileQuery,
        answer: Result<FileAnswer, StoreTrouble>,
    ) {
        match (query, answer) {
            (FileQuery::Offers(OfferChoice::OfMessage(..)), Ok(FileAnswer::Offers(files))) => {
                for file in files.into_iter().filter(FileReport::is_elsewhere) {
                    core.emit(SessionEvent::File { re: None, file: Box::new(file) });
                }
            }
            (FileQuery::Offers(choice), Ok(FileAnswer::Offers(files))) => {
                for file in &files {
                    let asked = self.transfers.asked_mut().find(|asked| asked.number == file.number);
                    for known in asked.into_iter().chain(self.only_here.get_mut(&file.number)) {
                        known.from = file.from;
                        known.to = file.to;
                    }
                }
                self.lookups.handle_offers(choice, Ok(files), &self.kept_folder());
            }
            (FileQuery::Content(hash), Ok(FileAnswer::Content(content))) => {
                self.lookups.handle_content(hash, content)
            }
            (FileQuery::Wanted(wishes), Ok(FileAnswer::Wanted(files))) => {
                self.prefetch.handle_wanted(wishes.class, files)
            }
            (FileQuery::Surplus(limits), Ok(FileAnswer::Surplus(copies, room))) => {
                // Older files may fit where deleted ones have been.
                if copies.is_empty() && std::mem::take(&mut self.has_freed_room) {
                    self.prefetch.restart_all();
                }
                self.tasks.extend(self.shelves.handle_surplus(core, limits, (copies, room)));
            }
            (query, answer) => self.handle_unreadable(core, query, answer.err()),
        }
        for number in std::mem::take(&mut self.checks.unlocated) {
            self.locate(core, number);
        }
        self.retry_requests(core);
        self.pump(core);
    }

    /// Goes on as if the store had nothing. The user has had a notice of its trouble.
    fn handle_unreadable(&mut self, core: &mut Core, query: FileQuery, trouble: Option<StoreTrouble>) {
        log::warn!("the store has no answer about files: {trouble:?}");
        match query {
            FileQuery::Offers(choice) => {
                self.lookups.handle_offers(choice, trouble.map_or(Ok(Vec::new()), Err), &self.kept_folder());
            }
            FileQuery::Content(hash) => {
                self.lookups.handle_content(hash, Default::default());
                self.note_unread(core);
            }
            FileQuery::Wanted(wishes) => self.prefetch.handle_wanted(wishes.class, Vec::new()),
            FileQuery::Surplus(limits) => {
                _ = self.shelves.handle_surplus(core, limits, (Vec::new(), self.room()))
            }
        }
    }

    /// Returns the next task for the disk.
    pub(crate) fn poll_task(&mut self) -> Option<FileTask> {
        self.tasks.pop_front()
    }

    /// Handles an answer of the disk.
    pub(crate) fn handle_reply(&mut self, core: &mut Core, reply: FileReply) {
        match reply {
            FileReply::Read { place, asker, bytes } => return self.handle_read(core, place, asker, bytes),
            FileReply::Described { job, path, found } => self.handle_described(core, job, path, found),
            FileReply::Checked { hash, place, result } => self.handle_checked(core, hash, place, result),
            FileReply::Kept { job, copy, is_new } => self.handle_kept(core, job, copy, is_new),
            FileReply::Removed { copy, is_gone } => {
                self.shelves.handle_removed(copy, is_gone);
                self.checks.end_damage(core, copy.hash);
                if is_gone {
                    self.lose_copy(core, FileRecord::Removed(copy.hash), copy.hash, Shelf::Kept);
                }
            }
            FileReply::Listed(copies) => {
                self.shelves.handle_listed(core, copies);
                self.lookups.forget_all();
            }
            FileReply::Begun { job, path, done } => self.handle_begun(core, job, path, done),
            FileReply::Written { job, done } => self.handle_written(job, done),
            FileReply::Finished { job, path, modified_us, copy } => {
                self.shelves.unpin(job);
                self.handle_finished(core, job, path, modified_us);
                if let Some(copy) = copy {
                    self.checks.note_sound(copy.hash, modified_us);
                    self.add_copy(core, copy);
                }
            }
            FileReply::Spoiled(job) => {
                self.shelves.unpin(job);
                self.handle_spoiled(core, job);
            }
            FileReply::Failed { job, why, lacking } => {
                self.shelves.unpin(job);
                self.handle_failed(core, job, why, lacking);
            }
        }
        self.pump(core);
    }

    fn handle_kept(&mut self, core: &mut Core, job: Job, copy: Result<FileCopy, String>, is_new: bool) {
        if self.handle_moved_upload(core, job, &copy, is_new) {
            return;
        }
        self.shelves.unpin(job);
        let copy = copy.inspect_err(|why| log::info!("a copy of a file cannot be kept: {why}")).ok();
        self.handle_moved_copy(core, job, copy);
        if let Some(copy) = copy {
            self.add_copy(core, copy);
        }
    }

    /// Notes a sound copy that has arrived on its shelf. A computer has only one for each hash.
    fn add_copy(&mut self, core: &mut Core, copy: FileCopy) {
        core.append(JournalRecord::File(FileRecord::Copy(copy)));
        self.checks.end_damage(core, copy.hash);
        if copy.shelf == Shelf::Kept {
            self.tasks.push_back(self.shelves.remove_cached(copy.hash));
        }
        self.prefetch.skip(|file| file.offer.hash == copy.hash);
        self.tasks.extend(self.transfers.drop_wishes(|it| !it.is_asked() && it.file.offer.hash == copy.hash));
        self.lookups.note_change(copy.hash);
        self.shelves.touch(copy.hash);
    }

    /// Stores that the copy on a shelf is gone or damaged. Its offers stay, and the user hears nothing.
    fn lose_copy(&mut self, core: &mut Core, record: FileRecord, hash: FileHash, shelf: Shelf) {
        core.append(JournalRecord::File(record));
        self.lookups.note_change(hash);
        self.shelves.review();
        if shelf == Shelf::Kept {
            self.lookups.lose_copy(hash);
            core.emit(SessionEvent::Copies(CopyNews::Gone(hash)));
        }
    }

    /// Handles a datagram about a file.
    pub(crate) fn handle_datagram(&mut self, core: &mut Core, datagram: &ReceivedDatagram) {
        let node = datagram.from;
        let Some((packet, tag)) = FilePacket::decode(&datagram.payload) else {
            return log::debug!("dropped a datagram about a file that does not decode");
        };
        let short = match packet {
            FilePacket::Want(request) => return self.handle_request(core, Asker { node, request, tag }),
            FilePacket::Spoiled { hash } => return self.handle_complaint(core, node, FileHash(hash), tag),
            FilePacket::Piece { file, .. } | FilePacket::Lacking { file } => file,
            FilePacket::Complete { hash } => {
                self.handle_complete(core, node, FileHash(hash), tag);
                FileHash(hash).short()
            }
            FilePacket::Fetching { hash, .. } => {
                self.handle_fetching(core, node, FileHash(hash), tag);
                FileHash(hash).short()
            }
        };
        for Arriving { incoming, file, .. } in
            self.transfers.arriving().filter(|it| it.file.offer.hash.short() == short)
        {
            match packet {
                FilePacket::Want(_) | FilePacket::Spoiled { .. } => {}
                FilePacket::Piece { number, bytes, .. } => {
                    incoming.handle_piece(core.now, &mut self.sources, node, number, bytes);
                }
                FilePacket::Lacking { .. } => {
                    incoming.handle_lacking(core, &mut self.sources, file, node, tag)
                }
                FilePacket::Complete { .. } => {
                    let Some(crowd) = incoming.crowd_of(core, file, node) else { continue };
                    crowd.handle_complete(node);
                }
                FilePacket::Fetching { source, millis, .. } => {
                    let Some(crowd) = incoming.crowd_of(core, file, node) else { continue };
                    crowd.handle_report(core.now, node, source, Duration::from_millis(millis.into()));
                }
            }
        }
        self.pump(core);
    }

    fn fail(&mut self, core: &mut Core, file: FileReport, why: String) {
        self.shelves.review();
        self.set_state(
            core,
            None,
            FileReport { why: Some(why), done: 0, modified_us: None, ..file },
            FileState::Failed,
        );
    }

    /// Stores and reports a new state of an offer. Returns the offer as it is then.
    fn set_state(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        mut file: FileReport,
        state: FileState,
    ) -> FileReport {
        file.state = state;
        file.bytes_per_s = None;
        file.lacks_source = false;
        file.follows = None;
        if state != FileState::Failed {
            file.why = None;
        }
        self.record_state(core, &file);
        core.emit(SessionEvent::File { re, file: Box::new(file.clone()) });
        file
    }

    fn record_state(&mut self, core: &mut Core, file: &FileReport) {
        core.append(JournalRecord::File(FileRecord::State(Box::new(file.clone()))));
        self.lookups.note(file);
    }

    /// Whether no file waits to be offered.
    pub(crate) fn has_offered_all(&self, core: &Core) -> bool {
        self.unoffered.is_empty() && !core.has_unrouted_offer()
    }
}

impl Part for Files {
    fn announce(&mut self, core: &mut Core) {
        self.pump(core);
    }

    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let transfers = self.transfers.iter().filter_map(Transfer::incoming).filter_map(|it| it.timeout());
        let at = transfers
            .chain(self.prefetch.timeout())
            .chain(self.sources.timeout())
            .chain(self.own_files.as_ref().and_then(|wait| wait.check_at))
            .min()?;
        Some(Wakeup { at, reason: "session: request a file again" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.timeout(core).is_none_or(|wakeup| wakeup.at > core.now) {
            return;
        }
        if let Some(wait) = &mut self.own_files
            && wait.check_at.take_if(|at| *at <= core.now).is_some()
        {
            core.push(Effect::OwnFilesDue);
        }
        self.pump(core);
    }

    /// Whether no file waits to be offered, and no deleted one is still on the disk.
    fn is_idle(&self, _: &Core) -> bool {
        self.unoffered.is_empty() && self.shelves.is_idle()
    }

    fn give_up(&mut self, core: &mut Core) {
        self.stop_offering(core);
    }
}
