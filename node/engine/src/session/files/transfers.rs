//! The files that the user has asked for, on their way to this computer.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use decury::base::time::Instant;
use decury_model::records::files::{FileCopy, FileRecord, Shelf};
use decury_model::{FileReport, FileState, JournalRecord, SessionEvent, translatable};

use super::Files;
use super::incoming::IncomingFile;
use super::prefetch::Prefetch;
use super::sharing::Arriving;
use super::shelves::SPARE;
use super::suspects::Suspects;
use super::task::{FilePlace, FileTask, Target};
use crate::session::context::Core;

/// The interval at which a file that no node has is sought at the user's own paths. Its disk may be plugged in again.
const FIND_EVERY: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub(super) struct Transfer {
    pub(super) file: FileReport,
    stage: Stage,
    /// The place of an attempt that has failed.
    former: Option<PathBuf>,
    /// The bytes that must stay free on the disk. Once copies have made room, the file may take all.
    spare: u64,
    /// The user's paths at which the file should be, and when to look there again.
    paths: Vec<FilePlace>,
    find_at: Instant,
    /// Whether all of it was on this computer, so that no node has given a piece.
    is_local: bool,
    suspects: Suspects,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The store looks for copies on this computer. Or the file is being fetched unasked, and a second download would only share
    /// the line with that one. Then the disk begins.
    Waiting,
    /// The disk opens the file, or moves a copy. `Arriving` follows, or the end, or `MakingRoom` if the disk is too full.
    Beginning,
    /// Other copies are deleted. Then it waits again.
    MakingRoom,
    Arriving(Box<IncomingFile>),
}

impl Transfer {
    pub(super) fn new(file: FileReport, former: Option<PathBuf>) -> Transfer {
        let (stage, paths) = (Stage::Waiting, Vec::new());
        Transfer {
            file,
            stage,
            former,
            spare: SPARE,
            paths,
            find_at: Instant::ZERO,
            is_local: false,
            suspects: Suspects::default(),
        }
    }

    pub(super) fn incoming(&self) -> Option<&IncomingFile> {
        if let Stage::Arriving(incoming) = &self.stage { Some(incoming) } else { None }
    }

    pub(super) fn arriving(&mut self) -> Option<Arriving<'_>> {
        let Stage::Arriving(incoming) = &mut self.stage else { return None };
        Some(Arriving { incoming, file: &self.file, is_asked: true })
    }

    fn is_waiting(&self) -> bool {
        matches!(self.stage, Stage::Waiting)
    }
}

/// Returns all files whose pieces are requested.
pub(super) fn arriving<'a>(
    transfers: &'a mut BTreeMap<u32, Transfer>,
    prefetch: &'a mut Prefetch,
) -> impl Iterator<Item = Arriving<'a>> {
    transfers.values_mut().filter_map(Transfer::arriving).chain(prefetch.arriving())
}

impl Files {
    /// Continues all transfers to this node.
    pub(super) fn pump(&mut self, core: &mut Core) {
        self.shelves.advance(core);
        if !self.shelves.is_listed() {
            return;
        }
        let is_coming = |hash| self.transfers.values().any(|transfer| transfer.file.offer.hash == hash);
        self.prefetch.note_awaited(is_coming);
        self.sources.pump(core, arriving(&mut self.transfers, &mut self.prefetch).collect());
        self.tasks.extend(self.prefetch.pump(core));
        for number in Vec::from_iter(self.transfers.keys().copied()) {
            self.begin_transfer(core, number);
            self.pump_transfer(core, number);
        }
        if !core.phase.is_over() {
            let is_coming = |hash| self.transfers.values().any(|transfer| transfer.file.offer.hash == hash);
            self.tasks.extend(self.prefetch.advance(core, &mut self.shelves, is_coming));
        }
        self.shelves.advance(core);
    }

    /// Lets the disk begin a file, once nothing else is to be waited for.
    fn begin_transfer(&mut self, core: &mut Core, number: u32) {
        let Some(transfer) = self.transfers.get_mut(&number) else { return };
        if matches!(transfer.stage, Stage::MakingRoom) && self.shelves.is_idle() {
            transfer.stage = Stage::Waiting;
        }
        let hash = transfer.file.offer.hash;
        if !transfer.is_waiting() || self.prefetch.has(hash) {
            return;
        }
        let Some(content) = self.lookups.content(core, hash) else { return };
        transfer.stage = Stage::Beginning;
        let sources = Vec::from_iter(self.shelves.places(content));
        transfer.paths = sources.iter().filter(|place| place.modified_us.is_some()).cloned().collect();
        let offer = transfer.file.offer.clone();
        let task = match content.copy {
            Some(copy) if transfer.file.is_in_store => {
                self.shelves.keep(number, hash, self.shelves.path(hash, copy.shelf))
            }
            None if transfer.file.is_in_store => FileTask::Begin {
                number,
                target: self.shelves.target(hash, Shelf::Kept, transfer.spare),
                offer,
                sources,
            },
            _ => {
                let target =
                    Target::User { path: transfer.file.path.clone(), former: transfer.former.take() };
                FileTask::Begin { number, target, offer, sources }
            }
        };
        self.tasks.push_back(task);
    }

    fn pump_transfer(&mut self, core: &mut Core, number: u32) {
        let Some(transfer) = self.transfers.get_mut(&number) else { return };
        let file = &mut transfer.file;
        let incoming = match (&mut transfer.stage, self.prefetch.incoming_of(file.offer.hash)) {
            (Stage::Arriving(incoming), _) => {
                self.tasks.extend(incoming.poll_tasks(core.now, number));
                if incoming.is_hopeless() {
                    let why = file.not_offered().to_string();
                    return self.fail_transfer(core, number, why);
                }
                if incoming.lacks_source() && !transfer.paths.is_empty() && transfer.find_at <= core.now {
                    transfer.find_at = core.now + FIND_EVERY;
                    self.tasks.push_back(FileTask::Find { number, places: transfer.paths.clone() });
                }
                &mut **incoming
            }
            (Stage::Waiting, Some(fetch)) => fetch,
            _ => return,
        };
        let mut speed = incoming.poll_speed(core.now);
        if incoming.is_finishing || incoming.lacks_source() {
            speed = None;
        }
        let follows = incoming.rival().and_then(|rival| core.endpoint.name_of(rival));
        if speed.is_some() || file.lacks_source != incoming.lacks_source() || file.follows != follows {
            file.follows = follows;
            file.done = incoming.download.done();
            // The rest will come from whoever ends first, so this rate would promise far too long a wait.
            file.bytes_per_s = speed.filter(|_| !incoming.has_company(core.now));
            file.lacks_source = incoming.lacks_source();
            core.emit(SessionEvent::File { re: None, file: Box::new(file.clone()) });
        }
    }

    pub(super) fn handle_begun(&mut self, core: &mut Core, number: u32, path: PathBuf, done: u64) {
        let Some(transfer) = self.transfers.get_mut(&number) else {
            // The user has cancelled it meanwhile.
            return self.tasks.push_back(FileTask::Discard { number, part: None });
        };
        transfer.file.path = Some(path);
        let incoming = IncomingFile::new(core.now, &transfer.file, done, transfer.suspects.clone());
        transfer.stage = Stage::Arriving(Box::new(incoming));
        transfer.is_local = done == transfer.file.offer.bytes;
        core.append(JournalRecord::File(FileRecord::State(Box::new(transfer.file.clone()))));
    }

    /// Begins anew, because the file is back at one of the user's paths.
    pub(super) fn handle_found(&mut self, number: u32) {
        let Some(transfer) = self.transfers.get_mut(&number) else { return };
        if transfer.incoming().is_some_and(IncomingFile::lacks_source) {
            transfer.stage = Stage::Waiting;
            self.tasks.push_back(FileTask::Discard { number, part: None });
        }
    }

    /// Ends a transfer whose file is at this place now, and was last changed at this time.
    pub(super) fn complete(&mut self, core: &mut Core, number: u32, path: PathBuf, modified_us: u64) {
        let Some(transfer) = self.transfers.remove(&number) else { return };
        if let Some(incoming) = transfer.incoming().filter(|_| !transfer.is_local) {
            incoming.say_complete(core, &transfer.file);
            core.append(JournalRecord::File(FileRecord::Fetched(number)));
        }
        let mut file = transfer.file;
        file.path = Some(path);
        file.done = file.offer.bytes;
        file.modified_us = Some(if file.is_in_store { 0 } else { modified_us });
        self.set_state(core, None, file, FileState::Complete);
    }

    /// Handles that the disk has moved the copy of a file that the user opens, or has found none.
    pub(super) fn handle_opened(&mut self, core: &mut Core, number: u32, copy: Option<FileCopy>) {
        let Some(transfer) = self.transfers.get_mut(&number).filter(|it| it.file.is_in_store) else { return };
        let hash = transfer.file.offer.hash;
        if copy.is_some() {
            return self.complete(core, number, self.shelves.path(hash, Shelf::Kept), 0);
        }
        transfer.stage = Stage::Waiting;
        for shelf in [Shelf::Cache, Shelf::Kept] {
            self.lose_copy(core, hash, shelf);
        }
    }

    /// Handles that the disk cannot write a file. If it lacks so many bytes in the data directory, other copies make room first.
    pub(super) fn handle_failed(&mut self, core: &mut Core, number: u32, why: String, lacking: u64) {
        match self.transfers.get_mut(&number) {
            Some(transfer) if transfer.file.is_in_store && lacking > 0 && transfer.spare > 0 => {
                transfer.spare = 0;
                transfer.stage = Stage::MakingRoom;
                self.shelves.make_room(lacking);
            }
            _ => self.fail_transfer(core, number, why),
        }
    }

    /// Handles that a file has arrived with another content. If a member may be to blame, it comes once more from another.
    pub(super) fn handle_spoiled(&mut self, core: &mut Core, number: u32) {
        let Some(transfer) = self.transfers.get_mut(&number) else { return };
        let Some(suspects) = transfer.incoming().and_then(|incoming| incoming.blame(core, &transfer.file))
        else {
            return self.fail_transfer(
                core,
                number,
                translatable("its content is not what was offered").to_owned(),
            );
        };
        log::warn!("file {number} has arrived with another content, and is fetched again");
        transfer.suspects = suspects;
        transfer.stage = Stage::Waiting;
    }

    fn fail_transfer(&mut self, core: &mut Core, number: u32, why: String) {
        let Some(transfer) = self.transfers.remove(&number) else { return };
        if transfer.incoming().is_some() {
            self.tasks.push_back(FileTask::Discard { number, part: None });
        }
        self.fail(core, transfer.file, why);
    }

    /// Stops a download, and deletes what has arrived of it, also in an earlier attempt.
    pub(super) fn discard(&mut self, core: &Core, file: &FileReport) {
        self.transfers.remove(&file.number);
        let has_part = match file.state {
            FileState::Running => true,
            FileState::Failed => file.from != core.config.name,
            FileState::Offered | FileState::Complete | FileState::Cancelled => false,
        };
        if has_part {
            let target = if file.is_in_store {
                self.shelves.target(file.offer.hash, Shelf::Kept, 0)
            } else {
                Target::User { path: file.path.clone(), former: None }
            };
            self.tasks.push_back(FileTask::Discard {
                number: file.number,
                part: Some((target, file.offer.clone())),
            });
        }
    }
}
