//! Files that users offer each other.
//!
//! An offer is a message with the file's name, size and hash. A file can be opened as long as its message exists, by anyone who
//! may read that message, from any copy. So the store has the offers and knows the copies, and this part holds only what moves:
//!
//! - `offering` makes the user's offers, and `commands` answers about all offers.
//! - `transfers` gets the files that the user asks for, and `prefetch` those that she does not. Each is `incoming`.
//! - `sources` shares each source's pace among them (`download`), and `crowd` lets members take turns.
//! - `serving` gives pieces to other nodes. They travel in datagrams of their own, behind all messages.
//! - `shelves` deletes the copies that must go.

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

use std::collections::{BTreeMap, BTreeSet, VecDeque};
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
pub(crate) use commands::Unanswered;
use lookups::Lookups;
use offering::UnofferedFile;
use outgoing::OutgoingFiles;
use own_files::OwnFilesWait;
use packet::FilePacket;
use prefetch::{Prefetch, is_unasked};
use serving::Question;
use sharing::Arriving;
pub use shelves::FileFolders;
use shelves::Shelves;
use sources::Sources;
pub use task::Asker;
pub use task::{FilePlace, FileReply, FileTask, FoundFile, Target, Unread};
use transfers::{Transfer, arriving};

/// The files of a session.
#[derive(Clone, Debug)]
pub(crate) struct Files {
    lookups: Lookups,
    /// The numbers of the files that a page waits to read.
    locating: BTreeSet<u32>,
    /// The user's own files for which a command waits, each with whether the disk has found it, once that is known.
    sought: BTreeMap<u32, Option<bool>>,
    unoffered: Vec<UnofferedFile>,
    /// The files whose offers may still be refused, by input line.
    unanswered: BTreeMap<u64, FileReport>,
    /// The names of the user's latest offers of this run that no one has fetched.
    unfetched: BTreeMap<u32, String>,
    transfers: BTreeMap<u32, Transfer>,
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
    tasks: VecDeque<FileTask>,
}

impl Files {
    /// Continues the downloads of a former session.
    pub(crate) fn new(restored: &mut Restored) -> Files {
        let running =
            std::mem::take(&mut restored.files).into_iter().filter(|file| file.state == FileState::Running);
        Files {
            lookups: Lookups::new(),
            locating: BTreeSet::new(),
            sought: BTreeMap::new(),
            unoffered: Vec::new(),
            unanswered: BTreeMap::new(),
            unfetched: BTreeMap::new(),
            transfers: running.map(|file| (file.number, Transfer::new(file, None))).collect(),
            prefetch: Prefetch::new(),
            sources: Sources::default(),
            own_files: restored.awaits_own_files.then(OwnFilesWait::default),
            outgoing: OutgoingFiles::default(),
            waiting: VecDeque::new(),
            unread: None,
            shelves: Shelves::default(),
            has_freed_room: false,
            unsaved: 0,
            tasks: VecDeque::new(),
        }
    }

    pub(crate) fn set_folders(&mut self, core: &mut Core, folders: FileFolders) {
        let running = self.transfers.values().map(|transfer| transfer.file.offer.hash).collect();
        self.tasks.extend(self.shelves.set_folders(folders, running));
        let kept = self.kept_folder();
        self.transfers.values_mut().for_each(|transfer| transfer.file.locate(&kept));
        self.handle_peers(core);
    }

    pub(crate) fn kept_folder(&self) -> PathBuf {
        self.shelves.folder(Shelf::Kept)
    }

    pub(crate) fn room(&self) -> FileRoom {
        self.shelves.room
    }

    /// Handles that the user's groups or the nodes in them may have changed.
    pub(crate) fn handle_peers(&mut self, core: &mut Core) {
        if self.shelves.cache_limit() > 0 {
            self.prefetch.look(core);
        }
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
            let mut file =
                self.transfers.get(&stored.number).map_or(stored, |transfer| transfer.file.clone());
            self.discard(core, &file);
            self.withdraw(file.number);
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

    /// Ends all that this node does for an offer by itself. Its copy goes, unless another offer needs that.
    fn withdraw(&mut self, number: u32) {
        self.unfetched.remove(&number);
        self.unanswered.retain(|_, file| file.number != number);
        self.outgoing.forget(number);
        self.tasks.extend(self.prefetch.skip(|its, _| its == number));
        self.has_freed_room = true;
        self.shelves.review();
    }

    /// Handles that an author or a conversation has another name in the store.
    pub(crate) fn handle_renamed(&mut self, core: &mut Core) {
        self.lookups.forget_all();
        self.prefetch.restart_all();
        for &number in self.transfers.keys() {
            self.lookups.offers(core, OfferChoice::Number(number));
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
                    if let Some(transfer) = self.transfers.get_mut(&file.number) {
                        (transfer.file.from, transfer.file.to) = (file.from, file.to);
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
        for number in std::mem::take(&mut self.locating) {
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
            FileReply::Described { number, path, found } => self.handle_described(core, number, path, found),
            FileReply::Found { number, is_there } => {
                self.sought.entry(number).and_modify(|answer| *answer = Some(is_there));
                if is_there {
                    self.handle_found(number);
                }
            }
            FileReply::Kept { number, copy } => self.handle_kept(core, number, copy),
            FileReply::Deleted(copy) => {
                self.shelves.handle_deleted(copy);
                self.lose_copy(core, copy.hash, copy.shelf);
            }
            FileReply::Listed(copies) => {
                self.shelves.handle_listed(core, copies);
                self.lookups.forget_all();
            }
            FileReply::Begun { number, done, .. } if is_unasked(number) => {
                self.tasks.extend(self.prefetch.handle_begun(core.now, number, done));
            }
            FileReply::Begun { number, path, done } => self.handle_begun(core, number, path, done),
            FileReply::Written { number, done } => {
                let all = arriving(&mut self.transfers, &mut self.prefetch);
                for Arriving { incoming, .. } in all.filter(|it| it.file.number == number) {
                    incoming.download.handle_written(done);
                }
            }
            FileReply::Finished { number, path, modified_us, copy } => {
                if let Some(offer) = self.prefetch.finish(core, number) {
                    core.append(JournalRecord::File(FileRecord::Fetched(offer)));
                }
                self.complete(core, number, path, modified_us);
                if let Some(copy) = copy {
                    self.add_copy(core, copy);
                }
            }
            FileReply::Spoiled { number } if is_unasked(number) => {
                self.tasks.push_back(self.prefetch.handle_spoiled(core, &self.shelves, number));
            }
            FileReply::Spoiled { number } => self.handle_spoiled(core, number),
            FileReply::Failed { number, why, .. } if is_unasked(number) => {
                log::info!("gave up a file that was fetched unasked: {why}");
                self.tasks.push_back(self.prefetch.give_up(number));
            }
            FileReply::Failed { number, why, lacking } => self.handle_failed(core, number, why, lacking),
        }
        self.pump(core);
    }

    fn handle_kept(&mut self, core: &mut Core, number: u32, copy: Result<FileCopy, String>) {
        if self.handle_moved(core, number, &copy) {
            return;
        }
        self.shelves.unpin(number);
        let copy = copy.inspect_err(|why| log::info!("a copy of a file is not there: {why}")).ok();
        if let Some(copy) = copy {
            self.prefetch.finish(core, number);
            self.add_copy(core, copy);
        } else if is_unasked(number) {
            self.tasks.push_back(self.prefetch.give_up(number));
        }
        self.handle_opened(core, number, copy);
    }

    /// Notes a copy that has arrived on its shelf. A computer has only one for each hash.
    fn add_copy(&mut self, core: &mut Core, copy: FileCopy) {
        core.append(JournalRecord::File(FileRecord::Copy(copy)));
        if copy.shelf == Shelf::Kept {
            self.tasks.push_back(FileTask::Remove(self.shelves.path(copy.hash, Shelf::Cache)));
        }
        self.tasks.extend(self.prefetch.skip(|_, hash| hash == copy.hash));
        self.lookups.note_change(copy.hash);
        self.shelves.touch(copy.hash);
    }

    /// Notes that a copy has left its shelf. Its offers stay, and the user hears nothing.
    fn lose_copy(&mut self, core: &mut Core, hash: FileHash, shelf: Shelf) {
        core.append(JournalRecord::File(FileRecord::CopyGone(hash, shelf)));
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
        let all = arriving(&mut self.transfers, &mut self.prefetch);
        for Arriving { incoming, file, .. } in all.filter(|it| it.file.offer.hash.short() == short) {
            match packet {
                FilePacket::Want(_) => {}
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
        self.unfetched.remove(&file.number);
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
    pub(crate) fn has_offered_all(&self) -> bool {
        self.unoffered.is_empty()
    }
}

impl Part for Files {
    fn announce(&mut self, core: &mut Core) {
        self.pump(core);
    }

    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let transfers = self.transfers.values().filter_map(|transfer| transfer.incoming()?.timeout());
        let at = transfers
            .chain(self.prefetch.timeout())
            .chain(self.sources.timeout())
            .chain(self.own_files.and_then(|wait| wait.check_at))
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
        self.has_offered_all() && self.shelves.is_idle()
    }

    fn give_up(&mut self, core: &mut Core) {
        self.stop_offering(core);
    }
}
